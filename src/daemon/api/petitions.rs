//! The answers about petitions (G13).
//!
//! A petition is in the inbox of a host or the outbox of a sender.

use std::{cmp::Reverse, time::Duration};

use super::{
    Api, batch, operations, petition_changes,
    quorum::{Attendance, Seats},
    removed, superseded, survey,
};
use crate::{
    api::{
        change::{EntryChange, Subject},
        error::proposal::ProposalError,
        inbox::{Inbox, PageInbox},
        petition::{
            HostResponse, Origin, Petition as Reported, PetitionList, PetitionState, Purpose,
        },
        proposal::ProposalState,
    },
    control::{proposals::ProposalAnswer, request::Failure},
    governance::{
        Governance, Proposal, State,
        history::Outcome,
        petition::{
            Petition, Refusal,
            edit::Edit,
            inbox::{Fate, Row, Source},
            request::Words,
        },
        seal::quorum,
    },
    id::Id,
    key::{PublicKey, RawKey},
    limits::INBOX_OPERATIONS_MAX,
    node::{
        Node,
        petitions::{
            decided,
            hosts::{is_elsewhere, other_hosts},
            inbox, outbox, requested,
        },
    },
    page::{entry::Rdata, record::RecordType},
    sync::{
        message::PetitionAnswer,
        outbox::{Sent, SentFate},
    },
    text::change::diff::full,
};

#[doc(hidden)]
pub use crate::compat::paths::petitions::*;

/// Accepts a petition made on this machine. It waits here if this node hosts the page or none does, and is sent to all others
/// that do, now or later.
pub(crate) fn submit(node: &Node, petition: &Rdata, now: u64) -> Result<ProposalAnswer, Failure> {
    let (page, petition) = inbox::judged(node, &petition.0)?;
    node.note_used(&petition.page());
    if is_elsewhere(node, &page) {
        return send(node, &page, &petition, now);
    }
    let row = inbox::put(node, &petition, now)?;
    // A host may have been named meanwhile, and the inbox searched before this petition was in it.
    let page = node.page(&petition.page()).unwrap_or(page);
    if !other_hosts(node, &page).is_empty()
        && let Err(failure) = outbox::share(node, &petition, now)
    {
        inbox::take_back(node, &petition)?;
        return Err(failure);
    }
    answer(node, &page, &row, now)
}

/// Puts a petition into the outbox, for the hosts of its page.
pub(crate) fn send(
    node: &Node,
    page: &Governance,
    petition: &Petition,
    now: u64,
) -> Result<ProposalAnswer, Failure> {
    Ok(answer_of_sent(page, &outbox::put(node, petition, now)?, now))
}

/// The petition whose id starts with `prefix`, on any page.
pub(crate) fn find(node: &Node, prefix: &str, now: u64) -> Result<ProposalAnswer, Failure> {
    let mut found = Vec::new();
    for page in node.pages() {
        let rows = inbox::with_prefix(node, &page.page().id(), prefix)?;
        for row in &rows {
            found.push(answer(node, &page, row, now)?);
        }
        found.extend(find_sent(node, &page, prefix, now)?);
    }
    match (found.len(), found.pop()) {
        (1, Some(only)) => Ok(only),
        (_, None) => Err(ProposalError::NoPetition { prefix: prefix.to_owned() }.into()),
        (count, Some(last)) => {
            let ids: Vec<String> = found.iter().chain([&last]).take(5).filter_map(id_of).collect();
            Err(Failure::refused(format!(
                "`{prefix}` matches {count} petitions, including {}: give more digits",
                ids.join(", ")
            )))
        }
    }
}

fn id_of(answer: &ProposalAnswer) -> Option<String> {
    match answer {
        ProposalAnswer::Petition(petition, _) => Some(petition.id.to_string()),
        _ => None,
    }
}

/// The sent petitions to a page whose ids start with `prefix`, except petitions in the local inbox.
pub(crate) fn find_sent(
    node: &Node,
    page: &Governance,
    prefix: &str,
    now: u64,
) -> Result<Vec<ProposalAnswer>, Failure> {
    let rows = sent_only(node, outbox::hurried(node, &page.page().id(), prefix)?)?;
    Ok(rows.iter().map(|row| answer_of_sent(page, row, now)).collect())
}

/// The sent petitions that are not in an inbox here as well.
fn sent_only(node: &Node, rows: Vec<Sent>) -> Result<Vec<Sent>, Failure> {
    let rows = rows.into_iter().map(|row| Ok((inbox::has(node, &row.petition)?, row)));
    let rows = rows.filter(|row| !matches!(row, Ok((true, _))));
    rows.map(|row| row.map(|(_, row)| row)).collect()
}

/// The petitions to a page in order of arrival, then those sent from here to its hosts.
pub(crate) fn list(
    node: &Node,
    page: &Governance,
    all: bool,
    now: u64,
) -> Result<PetitionList, Failure> {
    let mut petitions = petitions(node, page, all, now)?;
    petitions.extend(list_sent(node, page, all, now)?);
    Ok(PetitionList { page: page.page().name().to_string(), petitions })
}

/// The sent petitions to a page, except petitions in the local inbox: undecided only, or `all`.
pub(crate) fn list_sent(
    node: &Node,
    page: &Governance,
    all: bool,
    now: u64,
) -> Result<Vec<Reported>, Failure> {
    let mut rows = sent_only(node, outbox::rows(node, &page.page().id(), all, now)?)?;
    rows.retain(|row| all || !inbox::has_joined(page, &row.petition));
    Ok(rows.iter().map(|row| report_of_sent(page, row, now)).collect())
}

/// The petitions made on this machine, to any page, newest first.
pub(crate) fn list_own(node: &Node, now: u64) -> Result<PetitionList, Failure> {
    let mut own = Vec::new();
    for page in survey::in_order(node) {
        let local = |one: &Reported| one.origin == Origin::Local;
        own.extend(petitions(node, &page, true, now)?.into_iter().filter(local));
        own.extend(list_sent(node, &page, true, now)?);
    }
    own.sort_by_key(|petition| (Reverse(petition.received), petition.id));
    Ok(PetitionList { page: String::new(), petitions: own })
}

/// Records a participant's refusal of a petition.
pub(crate) fn decline(node: &Node, refusal: &Rdata, now: u64) -> Result<ProposalAnswer, Failure> {
    let (page, row) = inbox::decline(node, &refusal.0, now)?;
    answer(node, &page, &row, now)
}

impl Api<'_> {
    /// Everything that waits for this participant, on all pages.
    ///
    /// # Errors
    /// [`Failure`] when the key is invalid, or an inbox cannot be read.
    pub(crate) fn awaiting(self, key: RawKey, now: u64) -> Result<Inbox, Failure> {
        let node = self.node;
        let key = PublicKey::admit(key).map_err(Failure::refused)?;
        let (mut pages, mut unsealed, mut unhosted, mut gone) =
            <(Vec<_>, Vec<_>, Vec<_>, Vec<_>)>::default();
        let attendance = Attendance::of(self);
        for page in survey::in_order(node) {
            if node.successor_page(page.page()).is_some() {
                continue;
            }
            if page.page().roster().power(&key).is_none() {
                gone.extend(removed::of(node, &page, &key, now));
                continue;
            }
            let seats = Seats::of(&page, &attendance);
            let (batches, batched) =
                batch::awaiting(node, &page, &seats, |proposal| awaits(&page, proposal, &key));
            let alone = page.proposals().filter(|one| !batched.contains(&one.statement().id()));
            let open: Vec<&Proposal> =
                alone.filter(|proposal| awaits(&page, proposal, &key)).collect();
            let listed = open.iter().take(INBOX_OPERATIONS_MAX);
            let missing = survey::obstacle(&page, &attendance);
            let is_sealed = missing.is_none() && page.seating().power() > 0;
            unsealed.extend(missing.filter(|_| page.speaker(&key).is_none()));
            let waits_for_host = is_sealed && page.presence(&key).is_none();
            unhosted.extend(waits_for_host.then(|| node.name_selector(page.page())));
            let awaiting = PageInbox {
                page: node.name_selector(page.page()),
                page_id: page.page().id(),
                name: page.page().name().clone(),
                batches,
                proposals: listed
                    .map(|proposal| operations::operation(&page, &seats, proposal))
                    .collect(),
                more: open.len().saturating_sub(INBOX_OPERATIONS_MAX),
                petitions: petitions(node, &page, false, now)?,
                superseded: superseded::of(node, &page, &key, now),
            };
            if awaiting.ids().next().is_some() || !awaiting.superseded.is_empty() {
                pages.push(awaiting);
            }
        }
        Ok(Inbox { key, pages, obstacles: unsealed, unhosted, removed: gone, offered: Vec::new() })
    }
}

/// Whether the participant can vote on this operation and has not. A withdrawn ballot can be
/// replaced.
pub(super) fn awaits(page: &Governance, proposal: &Proposal, key: &PublicKey) -> bool {
    page.state(proposal) == State::Open
        && !proposal.is_taken_back()
        && proposal.cast_of(key).is_none()
        && !page.has_failed_parent(proposal)
}

/// The petitions in the inbox of a page: undecided only, or `all`.
pub(super) fn petitions(
    node: &Node,
    page: &Governance,
    all: bool,
    now: u64,
) -> Result<Vec<Reported>, Failure> {
    let mut rows = inbox::rows(node, &page.page().id(), all, now)?;
    rows.retain(|row| all || !inbox::is_answered(node, page, row));
    let reports = rows.iter().map(|row| row_report(node, page, row, now));
    let mut reports = reports.collect::<Result<Vec<Reported>, Failure>>()?;
    // Another host may have reported a decision.
    reports.retain(|report| all || report.state == PetitionState::Waiting);
    Ok(reports)
}

fn answer(node: &Node, page: &Governance, row: &Row, now: u64) -> Result<ProposalAnswer, Failure> {
    let signed = Rdata(row.petition.bytes().into());
    Ok(ProposalAnswer::Petition(Box::new(row_report(node, page, row, now)?), signed))
}

fn answer_of_sent(page: &Governance, row: &Sent, now: u64) -> ProposalAnswer {
    let signed = Rdata(row.petition.bytes().into());
    ProposalAnswer::Petition(Box::new(report_of_sent(page, row, now)), signed)
}

/// Reports a petition in an inbox. One that was made here may have been decided at another host of the page.
fn row_report(node: &Node, page: &Governance, row: &Row, now: u64) -> Result<Reported, Failure> {
    let (origin, sent) = match row.source {
        Source::Local => {
            (Origin::Local, outbox::row(node, &row.petition.page(), &row.petition.id())?)
        }
        Source::Address(address) => (Origin::Peer(address), None),
    };
    let fate = outbox::fate(row, sent.as_ref(), now);
    let (state, operation, refusal) = match &fate {
        Fate::Waiting => (PetitionState::Waiting, None, None),
        Fate::TakenUp(operation) => (PetitionState::TakenUp, Some(*operation), None),
        Fate::Refused(refusal) => (PetitionState::Refused, None, Some(refusal)),
        Fate::Expired => (PetitionState::Expired, None, None),
    };
    let (received, expires) = (row.received, row.expires());
    let responses = sent.iter().flat_map(responses).collect();
    let progress = Progress { origin, state, received, operation, refusal, expires, responses };
    let edit = requested::edit(node, page, row);
    let mut report = with_progress(page, &row.petition, edit.as_ref(), progress, now);
    let is_undecided =
        inbox::proposed(page, &row.petition).is_none() && !inbox::has_joined(page, &row.petition);
    // A rejected proposal ends as superseded or expired, which would offer the request again.
    if let Some(rejected) =
        is_undecided.then(|| decided::rejection(node, page, &row.petition)).flatten()
    {
        report.state = PetitionState::TakenUp;
        (report.proposal, report.proposal_state) = (Some(rejected), Some(ProposalState::Defeated));
    }
    Ok(report)
}

fn report_of_sent(page: &Governance, row: &Sent, now: u64) -> Reported {
    let fate = row.fate(now);
    let (state, operation, refusal) = match &fate {
        SentFate::OnItsWay => (PetitionState::OnItsWay, None, None),
        SentFate::NotTaken(_) => (PetitionState::NotTaken, None, None),
        SentFate::Waiting => (PetitionState::Waiting, None, None),
        SentFate::TakenUp(operation) => (PetitionState::TakenUp, Some(*operation), None),
        SentFate::Refused(refusal) => (PetitionState::Refused, None, Some(refusal)),
        SentFate::Expired => (PetitionState::Expired, None, None),
    };
    let (received, expires, responses) = (row.kept, row.expires(), responses(row).collect());
    let progress =
        Progress { origin: Origin::Sent, state, received, operation, refusal, expires, responses };
    with_progress(page, &row.petition, Edit::read(row.petition.asking()).1.as_ref(), progress, now)
}

fn responses(sent: &Sent) -> impl Iterator<Item = HostResponse> {
    sent.words().map(|(host, word)| {
        let (state, reason) = match &word.answer {
            PetitionAnswer::Waiting(_) => (PetitionState::Waiting, ""),
            PetitionAnswer::TakenUp(_) => (PetitionState::TakenUp, ""),
            PetitionAnswer::Refused(_) => (PetitionState::Refused, ""),
            PetitionAnswer::Expired(_) => (PetitionState::Expired, ""),
            PetitionAnswer::Unknown(_) => (PetitionState::Unknown, ""),
            PetitionAnswer::NotTaken(why) => (PetitionState::NotTaken, why.as_str()),
        };
        HostResponse { host: *host, state, at: word.at, reason: reason.to_owned() }
    })
}

/// How far a petition is, according to an inbox or an outbox.
pub(crate) struct Progress<'a> {
    pub origin: Origin,
    pub state: PetitionState,
    pub received: u64,
    pub operation: Option<Id>,
    pub refusal: Option<&'a Refusal>,
    pub expires: u64,
    pub responses: Vec<HostResponse>,
}

/// Reports a petition. What the page shows takes precedence over `status`.
pub(crate) fn with_progress(
    page: &Governance,
    petition: &Petition,
    edit: Option<&Edit>,
    status: Progress<'_>,
    now: u64,
) -> Reported {
    let (asking, refusal) = (petition.asking(), status.refusal);
    // Another participant may have proposed it, also on another node.
    let proposed = inbox::proposed(page, petition);
    // After a failed proposal, a second proposal may have admitted the author.
    let is_current = |id: &Id| {
        matches!(page.outcome(id), None | Some(Outcome::Sealed(_)))
            || !inbox::has_joined(page, petition)
    };
    let operation = proposed.or(status.operation.filter(is_current));
    let joins_as = inbox::applicant_name(page, petition);
    let (purpose, lines, link, message) = match &joins_as {
        Some(_) if petition.lost_key().is_some() => (Purpose::ReplaceKey, Vec::new(), None, ""),
        Some(name) => (Purpose::Join(name.clone()), Vec::new(), None, ""),
        None => {
            let diff = petition_changes::diff(page, petition, edit, operation);
            let EntryChange { before, after, .. } = &diff.entry;
            let is_new = before.as_ref().and_then(|old| old.get(RecordType::PAGE))
                != after.get(RecordType::PAGE);
            let link = after.page_link().filter(|_| is_new).map(|link| link.page);
            (
                Purpose::Records(Subject::of_entry(&diff.entry)),
                full(&diff),
                link,
                Words::read(asking).message,
            )
        }
    };
    let is_taken_up = proposed.is_some() || inbox::has_joined(page, petition);
    Reported {
        id: petition.id(),
        page: page.page().name().clone(),
        page_id: page.page().id(),
        author: petition.author(),
        owner: asking.owner.clone(),
        purpose,
        lines,
        link,
        message: message.to_owned(),
        joins_as,
        created: asking.created,
        received: status.received,
        state: if is_taken_up { PetitionState::TakenUp } else { status.state },
        proposal: operation,
        proposal_state: operation.and_then(|id| operations::state(page, &id)),
        final_from: operation.and_then(|id| final_from(page, &id)),
        refused_by: refusal.map(Refusal::author),
        reason: refusal.map_or("", |refusal| refusal.words()).to_owned(),
        expires_at: status.expires,
        expires_in: Duration::from_secs(status.expires.saturating_sub(now)),
        origin: status.origin,
        responses: status.responses,
        summary: String::new(),
        diff: Vec::new(),
    }
}

/// When an accepted change of participants becomes final. `None` while too few of them have named a node.
fn final_from(page: &Governance, operation: &Id) -> Option<u64> {
    let state = page.proposal(operation).map(|proposal| page.state(proposal));
    let (roster, parameters) = (page.page().roster(), page.page().parameters());
    let seated = roster.iter().filter(|(key, _)| page.speaker(key).is_some());
    let seated: u64 = seated.map(|(_, power)| u64::from(power)).sum();
    let is_due =
        state == Some(State::Passed) && seated >= quorum(parameters.track2_bp, roster.total());
    let due = page.page().head().time.saturating_add(u64::from(parameters.seal_interval));
    is_due.then_some(due)
}

#[cfg(test)]
mod tests {
    use std::{net::IpAddr, path::Path, sync::Arc};

    use super::*;
    use crate::{
        control::request::Answer,
        governance::{
            ballot::{Ballot, Choice},
            operation::{Change, NewParticipant, Operation, RosterChange, SetRoster, accept},
            petition::{Asking, Joining, Refusing},
            presence::Presence,
            statement::{Body, Statement},
        },
        key::SecretKey,
        limits::{PETITION_FATE_INTERVAL, PETITIONS_PER_ADDRESS_MAX, PETITIONS_PER_KEY_MAX},
        node::{env::Environment, log::replay::PageLog},
        page::{
            Page,
            genesis::{Parameters, RawGenesis},
            name::{Name, Owner},
            roster_rows,
        },
        store::fake::{FakeDisk, Survival},
    };

    const NOW: u64 = 1_800_000_000;

    fn key(n: u8) -> SecretKey {
        SecretKey::from_seed(&[n; 32])
    }

    /// The node with key number `n`, on this disk.
    fn node(n: u8, disk: &FakeDisk) -> Arc<Node> {
        let surroundings = Environment {
            disk: Arc::new(disk.clone()),
            milliseconds: Arc::new(|| NOW * 1000),
            ticks: Arc::new(|| 0),
            random: Arc::new(move || [n; 32]),
            demonstration: false,
            ends_with_process: false,
        };
        Node::open_in(surroundings, Path::new("/data"), "a test", &mut |_, _, _| {}).unwrap()
    }

    /// Stores a page of participants 1 and 2. The first named node 7.
    fn hold(node: &Node) -> Id {
        hold_since(node, NOW - 9)
    }

    fn hold_since(node: &Node, created: u64) -> Id {
        let page = hold_unhosted(node, created);
        name_host(node, &page, 1, 7);
        page
    }

    /// Stores a page of participants 1 and 2, who named no node.
    fn hold_unhosted(node: &Node, created: u64) -> Id {
        let roster = roster_rows([1, 2].map(|n| (key(n).public(), 1)));
        let name = Name::parse("ff.ct").unwrap();
        let raw = RawGenesis::new(name, roster, Parameters::default(), created, Id::ZERO);
        let (page, raw) = Page::found(raw, []).unwrap();
        node.admit_page(PageLog { raw, ..PageLog::default() }, &mut |_, _, _| {}).unwrap();
        page.id()
    }

    /// Notifies `node` that a participant named the node with key number `host`.
    fn name_host(node: &Node, page: &Id, participant: u8, host: u8) {
        let said = Presence {
            node: vec![key(host).public().raw()],
            ..Presence::new(key(participant).public().raw(), 1)
        };
        let said = Statement::sign(page, Body::Presence(said), &key(participant)).unwrap();
        node.submit(&[said]).unwrap();
    }

    fn petition(page: &Id, by: u8, words: usize) -> Petition {
        let asking = Asking {
            author: key(by).public().raw(),
            owner: Owner::parse("friend", &Name::parse("ff.ct").unwrap()).unwrap(),
            sets: Vec::new(),
            created: NOW,
            words: words.to_string(),
        };
        Petition::sign(page, &asking, &key(by)).unwrap()
    }

    fn state(answer: Result<Answer, Failure>) -> (String, String, usize) {
        match answer.unwrap() {
            Answer::Petition { petition, .. } => {
                (petition.source, petition.state, petition.hosts.len())
            }
            other => panic!("{other:?}"),
        }
    }

    /// Delivers what is due from one node to the other, as the network would.
    fn carry(from: &Node, to: &Node, now: u64) -> usize {
        let deliveries = outbox::due(from, &[], now);
        for outbox::Delivery { errand, .. } in &deliveries {
            let address: IpAddr = [192, 0, 2, 1].into();
            let answer = match &errand.request {
                crate::sync::message::Request::Petition(bytes) => {
                    inbox::hand_in(to, address, &bytes.0, now)
                }
                _ => inbox::fate(to, &errand.page, &errand.petition, now),
            };
            let bytes = crate::page::codec::encode(&answer);
            assert_eq!(outbox::told(from, errand, Some(&bytes), now), Ok(()));
        }
        deliveries.len()
    }

    /// G13 accepts: a petition made on a node that is no host reaches a host, and its outcome comes back.
    #[test]
    fn a_petition_reaches_its_host_and_is_answered() {
        let disks = [FakeDisk::new(), FakeDisk::new()];
        let (host, mine) = (node(7, &disks[0]), node(8, &disks[1]));
        let page = hold(&host);
        assert_eq!(hold(&mine), page);
        let asked = petition(&page, 9, 1);
        let bytes = Rdata(asked.bytes().into());
        let sent = |state: &str, hosts| ("sent".to_owned(), state.to_owned(), hosts);
        assert_eq!(state(ask(&mine, &bytes, NOW)), sent("on its way", 0));
        drop(mine);
        // The petition survives a crash.
        let mine = node(8, &disks[1].reboot(Survival::all().next().unwrap()));
        let listed = |node: &Node, all: bool| {
            let page = node.page(&page).unwrap();
            let sources = |answer| match answer {
                Answer::Petitions { petitions, .. } => {
                    petitions.into_iter().map(|one| one.source).collect::<Vec<String>>()
                }
                other => panic!("{other:?}"),
            };
            (sources(of(node, &page, all, NOW).unwrap()), sources(own(node, NOW).unwrap()))
        };
        let sent_from_here = vec!["sent".to_owned()];
        assert_eq!(listed(&mine, false), (sent_from_here.clone(), sent_from_here.clone()));
        let prefix = asked.id().to_string();
        let status = |now| state(one(&mine, &prefix, now));
        assert_eq!(status(NOW), sent("on its way", 0));
        assert_eq!(carry(&mine, &host, NOW), 1);
        assert_eq!(status(NOW), sent("waiting", 1));
        let of_host = state(one(&host, &prefix, NOW));
        assert_eq!(of_host, ("192.0.2.1".to_owned(), "waiting".to_owned(), 0));
        let said = Refusing {
            participant: key(1).public().raw(),
            petition: asked.id(),
            words: "ours".to_owned(),
        };
        let refusal = Refusal::sign(&page, &said, &key(1)).unwrap();
        refuse(&host, &Rdata(refusal.bytes().into()), NOW).unwrap();
        let later = NOW + PETITION_FATE_INTERVAL.as_secs();
        assert_eq!(carry(&mine, &host, later), 1);
        assert_eq!(status(later), sent("refused", 1));
        assert_eq!(listed(&mine, false), (vec![], sent_from_here.clone()), "it is decided");
        assert_eq!(listed(&mine, true).0, sent_from_here);
        assert_eq!(listed(&host, true), (vec!["192.0.2.1".to_owned()], vec![]));
        assert_eq!((carry(&mine, &host, later + 9999), outbox::next(&mine, later)), (0, None));
    }

    /// G13 accepts: a petition made on a host of the page reaches the other hosts, and the first decision counts.
    #[test]
    fn a_host_sends_its_petitions_to_the_others() {
        let (host, mine) = (node(7, &FakeDisk::new()), node(8, &FakeDisk::new()));
        let page = hold(&host);
        hold(&mine);
        [&host, &mine].iter().for_each(|node| name_host(node, &page, 2, 8));
        let asked = petition(&page, 9, 1);
        let local = |state: &str, hosts| ("local".to_owned(), state.to_owned(), hosts);
        let bytes = Rdata(asked.bytes().into());
        assert_eq!(state(ask(&mine, &bytes, NOW)), local("waiting", 0));
        assert!(ask(&mine, &bytes, NOW).is_err(), "it is known");
        assert_eq!(carry(&mine, &host, NOW), 1);
        let status = |node: &Node, now| state(one(node, &asked.id().to_string(), now));
        assert_eq!(status(&mine, NOW), local("waiting", 1));
        assert_eq!(status(&host, NOW).1, "waiting");
        let waiting = |node: &Node, now| {
            let page = node.page(&page).unwrap();
            let listed = match of(node, &page, false, now).unwrap() {
                Answer::Petitions { petitions, .. } => petitions.len(),
                other => panic!("{other:?}"),
            };
            (listed, inbox::waiting(node, &page, now).unwrap())
        };
        assert_eq!(waiting(&mine, NOW), (1, 1), "it is listed once");
        let said = Refusing {
            participant: key(1).public().raw(),
            petition: asked.id(),
            words: "ours".to_owned(),
        };
        let refusal = Refusal::sign(&page, &said, &key(1)).unwrap();
        refuse(&host, &Rdata(refusal.bytes().into()), NOW).unwrap();
        let later = NOW + PETITION_FATE_INTERVAL.as_secs();
        assert_eq!(carry(&mine, &host, later), 1);
        assert_eq!(status(&mine, later), local("refused", 1));
        assert_eq!(waiting(&mine, later), (0, 0));
    }

    /// G13 accepts: a petition is sent once another node hosts the page.
    #[test]
    fn petitions_wait_for_the_first_other_host() {
        for is_host in [false, true] {
            let disk = FakeDisk::new();
            let (host, mine) = (node(7, &FakeDisk::new()), node(8, &disk));
            let page = hold_unhosted(&host, NOW - 9);
            assert_eq!(hold_unhosted(&mine, NOW - 9), page);
            if is_host {
                [&host, &mine].iter().for_each(|node| name_host(node, &page, 2, 8));
            }
            let [asked, refused] = [1, 2].map(|words| petition(&page, 9, words));
            let local = |state: &str, hosts| ("local".to_owned(), state.to_owned(), hosts);
            for petition in [&asked, &refused] {
                let bytes = Rdata(petition.bytes().into());
                assert_eq!(state(ask(&mine, &bytes, NOW)), local("waiting", 0));
            }
            let said = Refusing {
                participant: key(2).public().raw(),
                petition: refused.id(),
                words: "ours".to_owned(),
            };
            let refusal = Refusal::sign(&page, &said, &key(2)).unwrap();
            refuse(&mine, &Rdata(refusal.bytes().into()), NOW).unwrap();
            assert_eq!((carry(&mine, &host, NOW), outbox::next(&mine, NOW)), (0, None));
            drop(mine);
            let mine = node(8, &disk.reboot(Survival::all().next().unwrap()));
            [&host, &mine].iter().for_each(|node| name_host(node, &page, 1, 7));
            let status = |node: &Node, id: Id| state(one(node, &id.to_string(), NOW));
            assert_eq!(carry(&mine, &host, NOW), 1, "the other one is decided");
            assert_eq!(status(&mine, asked.id()), local("waiting", 1));
            assert_eq!(status(&host, asked.id()).1, "waiting");
            assert!(one(&host, &refused.id().to_string(), NOW).is_err());
        }
    }

    /// G13 refuses: petitions to a page that its participants founded again.
    #[test]
    fn a_renewed_page_sends_petitions_to_its_successor() {
        let host = node(7, &FakeDisk::new());
        let page = hold(&host);
        let [before, after] = [1, 2].map(|words| petition(&page, 9, words));
        let hand = |petition: &Petition| {
            inbox::hand_in(&host, [192, 0, 2, 1].into(), petition.bytes(), NOW)
        };
        assert_eq!(hand(&before), PetitionAnswer::Waiting(NOW));
        let next = hold_since(&host, NOW - 1);
        host.set_anchor(&Name::parse("ff.ct").unwrap(), Some(next)).unwrap();
        for answer in [inbox::fate(&host, &page, &before.id(), NOW), hand(&after)] {
            match answer {
                PetitionAnswer::NotTaken(why) => {
                    assert!(why.contains("`djdns page invite ff.ct.`"), "{why}");
                }
                other => panic!("{other:?}"),
            }
        }
    }

    #[test]
    fn a_request_that_any_node_proposed_is_taken_up() {
        let mine = node(8, &FakeDisk::new());
        let page = hold(&mine);
        let (acceptance, name) = (accept(&page, &key(9)), "zoe".to_owned());
        let asking = Joining { acceptance, name }.asking(key(9).public().raw(), NOW);
        let asked = Petition::sign(&page, &asking, &key(9)).unwrap();
        let found = |answer: Result<Answer, Failure>| match answer.unwrap() {
            Answer::Petition { petition, .. } => (petition.state, petition.final_from),
            other => panic!("{other:?}"),
        };
        let bytes = Rdata(asked.bytes().into());
        assert_eq!(found(ask(&mine, &bytes, NOW)), ("on its way".to_owned(), None));

        let held = mine.page(&page).unwrap();
        let (author, parent) = (key(1).public().raw(), held.version_for_newcomer());
        let new = NewParticipant { key: key(9).public().raw(), power: 1, acceptance };
        let change = Change::SetRoster(SetRoster { parent, change: RosterChange::Add(new) });
        let operation = Operation { author, slot: 0, base: page, change };
        let operation = Statement::sign(&page, Body::Operation(operation), &key(1)).unwrap();
        let rows = vec![(operation.id(), Choice::Approve)];
        let ballot = |n| {
            let (voter, rows) = (key(n).public().raw(), rows.clone());
            let ballot = Ballot { voter, sequence: 1, rows, reason: String::new() };
            Statement::sign(&page, Body::Ballot(ballot), &key(n)).unwrap()
        };
        // Enough seats have a node, so the next seal makes it final.
        let seated = Presence {
            node: vec![key(7).public().raw()],
            ..Presence::new(key(2).public().raw(), 1)
        };
        let seated = Statement::sign(&page, Body::Presence(seated), &key(2)).unwrap();
        mine.submit(&[operation, ballot(1), ballot(2), seated]).unwrap();
        let prefix = asked.id().to_string();
        assert_eq!(found(one(&mine, &prefix, NOW)), ("taken up".to_owned(), Some(NOW - 9 + 60)));
    }

    /// G13 refuses: petitions of a peer beyond the limits of its key and address, and those to a node that
    /// is no host.
    #[test]
    fn petitions_of_peers_have_limits() {
        let (host, mine) = (node(7, &FakeDisk::new()), node(8, &FakeDisk::new()));
        let page = hold(&host);
        hold(&mine);
        let hand = |by: u8, words: usize, last: u8| {
            let bytes = petition(&page, by, words).bytes().to_vec();
            inbox::hand_in(&host, [192, 0, 2, last].into(), &bytes, NOW)
        };
        let is_full = |answer: PetitionAnswer, expect: &str| match answer {
            PetitionAnswer::NotTaken(why) => assert!(why.contains(expect), "{why}"),
            other => panic!("{other:?}"),
        };
        for n in 0..PETITIONS_PER_ADDRESS_MAX {
            let by = 20 + (n / PETITIONS_PER_KEY_MAX) as u8;
            assert_eq!(hand(by, n, 1), PetitionAnswer::Waiting(NOW), "{n}");
        }
        assert_eq!(hand(20, 0, 1), PetitionAnswer::Waiting(NOW), "the same again is known");
        is_full(hand(20, 99, 2), "from this key are already pending");
        is_full(hand(99, 99, 1), "from this address are already pending");
        assert_eq!(hand(99, 99, 2), PetitionAnswer::Waiting(NOW));
        is_full(hand(1, 0, 2), "is a participant of this page");
        let bytes = petition(&page, 9, 0).bytes().to_vec();
        is_full(
            inbox::hand_in(&mine, [192, 0, 2, 1].into(), &bytes, NOW),
            "does not host the page",
        );
        is_full(inbox::hand_in(&host, [192, 0, 2, 1].into(), b"rubbish", NOW), "refused");
        let unknown = inbox::fate(&host, &page, &Id::ZERO, NOW);
        assert_eq!(unknown, PetitionAnswer::Unknown(Id::ZERO));
    }
}
