//! Collects the news of the user's clubs. Nothing is stored for it: a client remembers what it has sent.

pub(crate) mod decisions;

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use djdns_api::{
    control::calls,
    failure::Failure,
    news::{ClubNews, NewsItem, NewsKind, NewsSection, OwnSealingMachine},
    petition::{Petition, PetitionState, RequestProgress},
    proposal::ProposalState,
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::{
    Governance, Proposal, State, agenda, agenda::AgendaItem, history::EndedOperation,
    operation::Track, statement::Statement, tally::Tally,
};
use djdns_history::{Fate, Records};
use djdns_node::Node;

use super::{
    Api, absences, copied_home, fates, membership_news, name_news, objections, overridden_votes,
    people::own_proposals,
    petitions,
    quorum::{NodeAttendance, SeatAvailability},
    registry::Handlers,
    survey,
};

/// The longest wait for a change (choice). Expiry raises no event, and the session of a client that has left must end.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// Seconds before its expiry at which a proposal is news (choice: time to remind friends).
const EXPIRY_WARNING_SECONDS: Duration = Duration::from_hours(3 * 24);
/// Seconds after a request's expiry for which its answer is news (choice: a proposal is open for 30 days).
const ANSWER_NEWS_SECONDS: Duration = Duration::from_hours(30 * 24);
/// Seconds that a daemon has to find its peers before a machine counts as missing (choice).
const PEER_SEARCH_SECONDS: Duration = Duration::from_secs(60);
/// The most clubs, and the most proposals of each (choice: far more than a person reads).
const CLUBS_MAX: usize = 32;
const ITEMS_MAX: usize = 1000;
/// The newest ended proposals of a page whose results are news (choice: a month of a busy club, in milliseconds).
const ENDED_MAX: usize = 256;
/// The most members whose missing machines are named (choice: one line).
const OFFLINE_MEMBERS_MAX: usize = 4;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::AwaitChange { known, milliseconds }| {
        Ok(await_change(cx.node, known, milliseconds))
    });
    handlers.add(|cx, calls::ListNews { keys, sections }| {
        let mut clubs = Vec::new();
        for section in sections {
            clubs.extend(match section {
                NewsSection::Clubs => {
                    [copied_home::collect_news(cx.node), collect_news(cx.api, &keys)?].concat()
                }
                NewsSection::Names => name_news::collect_news(cx.node, &keys)?,
                NewsSection::Membership => membership_news::collect_news(cx.node, &keys),
                NewsSection::Objections => objections::collect_news(cx.node, &keys),
                NewsSection::OutvotedObjections => objections::collect_outvoted(cx.node, &keys)?,
                NewsSection::OverriddenVotes => overridden_votes::collect_news(cx.node, &keys)?,
            });
        }
        Ok(clubs)
    });
}

/// Waits until the count of changes differs from `known`, and returns the count.
pub(crate) fn await_change(node: &Node, known: Option<u64>, milliseconds: u64) -> u64 {
    node.change_counter.wait_for_change(known, Duration::from_millis(milliseconds).min(WAIT_MAX))
}

/// The news for these keys. Without keys, the news for all members.
pub fn collect_news(api: Api<'_>, keys: &[PublicKey]) -> Result<Vec<ClubNews>, Failure> {
    let node = api.node;
    let mut clubs = Vec::new();
    let setbacks = own_proposals::list_setbacks(api, keys)?;
    for page in survey::in_order(node) {
        let id = page.page().id();
        let is_member = |key: &PublicKey| page.page().roster().power(key).is_some();
        let own: Vec<PublicKey> = keys.iter().copied().filter(is_member).collect();
        if own.is_empty() && !keys.is_empty()
            || page.page().is_demonstration()
            || !survey::concerns_user(node, &page)
            || !node.page_role(page.page()).is_user_asked_to_vote()
            || node.name_key(&id).is_some()
        {
            continue;
        }
        let asked: Vec<PublicKey> = own
            .iter()
            .copied()
            .filter(|key| absences::should_ask_to_vote(api, &page, key))
            .collect();
        let mut items = collect_proposal_news(node, &page, &own, &asked)?;
        items.extend(setbacks.iter().filter(|proposal| proposal.page == id).map(|proposal| {
            NewsItem { id: proposal.change.id, kind: NewsKind::Setback(Box::new(proposal.clone())) }
        }));
        for (member, id) in page.contested_keys() {
            items.push(NewsItem { id, kind: NewsKind::ContestedKey { member } });
        }
        let mut requests = Vec::new();
        if own.is_empty() || !asked.is_empty() {
            requests = petitions::list_inbox_petitions(node, &page, false, node.timestamp())?;
        }
        for request in requests {
            let kind = match request.joins_as.clone() {
                Some(name) if !request.replaces_key() => NewsKind::Join { name },
                _ => NewsKind::Request,
            };
            items.push(NewsItem { id: request.id, kind });
        }
        let seal = page.page().head().seal;
        items.extend(
            news_for_offline_machines(api, &page, &own).map(|kind| NewsItem { id: seal, kind }),
        );
        clubs.push(ClubNews::new(&page, items));
        if clubs.len() == CLUBS_MAX {
            break;
        }
    }
    add_request_answers(node, keys, &mut clubs)?;
    Ok(clubs)
}

/// Adds the answers to the requests that these keys have made on this machine.
fn add_request_answers(
    node: &Node,
    keys: &[PublicKey],
    clubs: &mut Vec<ClubNews>,
) -> Result<(), Failure> {
    let now = node.timestamp();
    let mut own = petitions::list_own(node, now)?.petitions;
    own.retain(|request| {
        keys.contains(&request.author)
            && request.joins_as.is_none()
            && now < request.expires_at + ANSWER_NEWS_SECONDS
    });
    for request in own.into_iter().take(ITEMS_MAX) {
        let Some(progress) = find_answer(&request) else { continue };
        let Petition { id, page, page_id, owner: name, parts, reason, .. } = request;
        let more = parts.len().saturating_sub(1);
        let item = NewsItem { id, kind: NewsKind::Answered { name, more, progress, reason } };
        match clubs.iter_mut().find(|club| club.page_id == page_id) {
            Some(club) => club.items.push(item),
            None => clubs.push(ClubNews { page, page_id, items: vec![item] }),
        }
    }
    Ok(())
}

/// How far a request is, if that is news. A later request that has replaced it brings its own news.
fn find_answer(request: &Petition) -> Option<RequestProgress> {
    let progress = request.progress();
    let is_news = match progress {
        RequestProgress::Granted
        | RequestProgress::Refused
        | RequestProgress::Other(PetitionState::Expired) => true,
        RequestProgress::BeingVotedOn => request.proposal_state == Some(ProposalState::Open),
        // An outvoted proposal may be one of several that grant the request.
        RequestProgress::NotAccepted => request.proposal_state != Some(ProposalState::Outvoted),
        _ => false,
    };
    is_news.then_some(progress)
}

/// The batch of each operation that has one, with the batch's size.
type BatchIndex = HashMap<Id, (Id, usize)>;

/// The news about open and recently ended proposals. A batch counts as one proposal. Only `asked` are asked to vote,
/// and hear of other members' decisions.
fn collect_proposal_news(
    node: &Node,
    page: &Governance,
    own: &[PublicKey],
    asked: &[PublicKey],
) -> Result<Vec<NewsItem>, Failure> {
    let records = node.records(&page.page().id())?;
    let agenda = agenda::list_items(page);

    // A new member's machine fetches the history from before her admission, which is no news for her.
    let admitted_at = node.first_admission(page, own).and_then(|admission| admission.height);
    let oldest = page.first_seal_since(0).map_or(0, |head| head.height);
    let lowest = admitted_at.map_or(oldest, |height| oldest.max(height + 1));
    let mut batch_of = BatchIndex::new();
    let ended_kinds = collect_ended_news(&records, page, own, lowest, &mut batch_of)?;

    let now = node.timestamp().max(Timestamp(page.page().head().time));
    let mut open_kinds = Vec::new();
    for item in &agenda {
        index_batch(item.statement, &mut batch_of);
        let is_asked = asked.iter().any(|key| petitions::awaits_vote_of(node, item, key));
        for open in &item.operations {
            let kind = news_for_open_operation(page, own, is_asked, item, open, now);
            open_kinds.extend(kind.map(|kind| (open.statement().id(), kind)));
        }
    }

    // Each item with the number of its batch's operations that have other news.
    let mut items: BTreeMap<(Id, &str), (NewsKind, usize)> = BTreeMap::new();
    for (operation, kind) in open_kinds.into_iter().chain(ended_kinds) {
        let (id, size) = batch_of.get(&operation).copied().unwrap_or((operation, 1));
        let key = (id, kind.topic());
        if !items.contains_key(&key) {
            if items.len() == ITEMS_MAX || kind.is_decision_of_others() && asked.is_empty() {
                continue;
            }
            if kind.is_decision_of_others()
                && !records.proposal(&operation)?.is_some_and(|it| decisions::is_notable(page, &it))
            {
                continue;
            }
        }
        let (_, others) = items.entry(key).or_insert((kind, size));
        *others = others.saturating_sub(1);
    }
    let mut news = Vec::new();
    for ((id, _), (mut kind, others)) in items {
        if let NewsKind::Decided { is_partial, .. } = &mut kind {
            *is_partial = others > 0;
        }
        news.push(NewsItem { id, kind });
    }
    Ok(news)
}

fn index_batch(statement: &Statement, batch_of: &mut BatchIndex) {
    let Some(batch) = statement.as_batch() else { return };
    let whole = (statement.id(), batch.operations.len());
    batch_of.extend(batch.operations.iter().map(|id| (*id, whole)));
}

/// The news about the operations of the newest proposals that have ended at `lowest` or later.
fn collect_ended_news(
    records: &Records<'_>,
    page: &Governance,
    own: &[PublicKey],
    lowest: u64,
    batch_of: &mut BatchIndex,
) -> Result<Vec<(Id, NewsKind)>, Failure> {
    let mut kinds = Vec::new();
    let mut proposals = 0;
    for (id, ended) in page.closed().take_while(|(_, ended)| ended.outcome.height() >= lowest) {
        // A batch ends after its operations, so it is met before them.
        proposals += usize::from(!batch_of.contains_key(id));
        if proposals > ENDED_MAX {
            break;
        }
        if ended.author.is_none()
            && let Some(batch) = records.proposal(id)?
        {
            index_batch(&batch.statement, batch_of);
        }
        kinds.extend(news_for_ended_operation(page, own, id, &ended).map(|kind| (*id, kind)));
    }
    Ok(kinds)
}

/// The news about an operation of an item. `is_asked`: the item waits for the user's vote.
fn news_for_open_operation(
    page: &Governance,
    own: &[PublicKey],
    is_asked: bool,
    item: &AgendaItem<'_>,
    open: &Proposal,
    now: Timestamp,
) -> Option<NewsKind> {
    let is_author = own.contains(&open.statement().author());
    let is_of_others = !is_author && !own.is_empty();
    let state = page.state(open);
    let is_decided = fates::is_accepted(page, open) || state == State::Defeated;

    match state {
        _ if is_of_others && !is_decided => is_asked.then_some(NewsKind::Vote),
        State::Open if item.is_operation_stranded(open) => None,
        State::Open if now + EXPIRY_WARNING_SECONDS >= Timestamp(page.expiry(open)) => {
            Some(NewsKind::Expiring)
        }
        State::Open => (!is_author).then_some(NewsKind::Vote),
        State::Waiting | State::Passed if !is_decided => None,
        state => {
            let state = ProposalState::from(&Fate::Pending(state));
            news_for_result(state, Some(open.tally()), is_author, is_of_others)
        }
    }
}

fn news_for_ended_operation(
    page: &Governance,
    own: &[PublicKey],
    id: &Id,
    ended: &EndedOperation,
) -> Option<NewsKind> {
    let is_author = own.contains(&ended.author?);
    // A proposal that its author has withdrawn has no approval.
    if ended.tally.is_some_and(|tally| tally.approve == 0) {
        return None;
    }

    let mut state = ProposalState::from(&Fate::Ended(ended.outcome));
    if state.has_failed() && page.was_rejected(id, Track::One) {
        state = ProposalState::Defeated;
    }
    news_for_result(state, ended.tally, is_author, !is_author && !own.is_empty())
}

fn news_for_result(
    state: ProposalState,
    tally: Option<Tally>,
    is_author: bool,
    is_of_others: bool,
) -> Option<NewsKind> {
    let is_news = if is_author {
        // She learns of a failure as a setback, and knows the result of a vote that needed no other member.
        state.is_accepted() && tally.is_none_or(|tally| tally.approvers > 1)
    } else {
        // Other members do not hear of a proposal that has ended without a decision.
        !is_of_others || state.is_accepted() || state == ProposalState::Defeated
    };
    is_news.then_some(NewsKind::Decided { state, is_partial: false, is_of_others })
}

/// The news that a change waits for its seal while too few machines are online (S8).
fn news_for_offline_machines(
    api: Api<'_>,
    page: &Governance,
    own: &[PublicKey],
) -> Option<NewsKind> {
    let node = api.node;
    if api.peers().is_none() || !survey::waits_for_a_seal(page) {
        return None;
    }
    let attendance = NodeAttendance::collect(api);
    let online = node.online_sealers(&page.page().id());
    let is_settled = online.as_ref().is_some_and(|online| online.is_settled);
    let is_searching = !is_settled && node.timestamp() < node.started_at() + PEER_SEARCH_SECONDS;
    if is_searching || SeatAvailability::new(page, &attendance).has_quorum_online {
        return None;
    }
    let is_online = |machine: &PublicKey| {
        *machine == node.key()
            || online.as_ref().is_some_and(|online| online.nodes.contains(&machine.raw()))
    };
    let machine_of = |key: &PublicKey| match page.speaker(key) {
        None => Some(OwnSealingMachine::Unnamed),
        Some(speaker) if speaker.node == node.key() => Some(OwnSealingMachine::This),
        // A lender cannot switch her delegate's machine on.
        Some(_) if page.is_seat_lent(key) => None,
        Some(speaker) => (!is_online(&speaker.node)).then_some(OwnSealingMachine::Offline),
    };
    let machine = own.iter().find_map(machine_of);
    let members = page.page().roster().iter().map(|(key, _)| *key);
    let is_missing =
        |key: &PublicKey| !matches!(machine_of(key), None | Some(OwnSealingMachine::This));
    let offline = members.filter(is_missing).take(OFFLINE_MEMBERS_MAX).collect();
    (own.is_empty() || machine.is_some())
        .then_some(NewsKind::MachineNeeded { own: machine, offline })
}
