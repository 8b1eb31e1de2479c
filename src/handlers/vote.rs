//! Handles the requests of a vote: prepares a ballot, submits it, and reports the new tally.
//!
//! People pass on a `vote` command, and run it days later. Its effect depends on what has happened since:
//!
//! | meanwhile | the approval |
//! |---|---|
//! | the author has corrected the proposal | is not cast, with a warning |
//! | a batch has lost some changes, or shares only some with its correction | counts for the rest, and the command exits with 1 |
//! | the same, but the rest removes a name, changes an owner, or may be half of a rename | is not cast, with a warning |
//! | the author has taken the proposal back | reopens it, after a question or a warning |
//! | the proposal is final, has lost or has expired | is not cast, and the command exits with 1 |
//!
//! Once its author has taken a proposal back, cards and the history say so, and present the change as the wish of a member who has
//! approved it. The console refuses an approval from a card that did not show the withdrawal yet.

mod coverage;

use djdns_api::{
    change::RequestOrigin,
    control::calls::vote as calls,
    failure::{Failure, FailureKind},
    people::ChosenNames,
    petition::{Petition, PetitionOrigin},
    proposal,
    proposal::{Proposal, ProposalList, ProposalState},
    report::machines::MachinesQuery,
    vote::{BallotDraft, NameScope, NotVotableReason, TallyOverview, TallyReport, TallyRequest},
};
use djdns_base::{key::RawKey, util::message::message};
use djdns_governance::{Governance, agenda, limits::BALLOT_ROWS_MAX, owners::direct};

use self::coverage::VoteCoverage;
use super::{
    Api, keys, machines, name_ends, petitions, problems, proposal_list, proposals,
    registry::Handlers,
    requested,
    review::{self, past},
    statements,
    survey::NodeSurvey,
};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::PrepareBallot { page, voter, prefixes }| {
        prepare_ballot(cx.api, &cx.api.select_or_fetch_page(&page)?, voter, &prefixes)
    });
    handlers.add(|cx, calls::CastBallots { ballots, report }| {
        let ballots = statements::verify_statements(cx.node, &ballots)?;
        if let Err(error) = cx.node.try_submit(&ballots)? {
            return Ok(Err(Box::new(error)));
        }

        let mut tally = report_tally(cx.api, report)?;
        tally.ends = name_ends::list_ends_for_ballots(cx.api, &ballots);
        tally.is_unsent = ballots
            .first()
            .is_some_and(|ballot| super::transfer::has_unsent_statements(cx.api, ballot.page()));
        Ok(Ok(tally))
    });
    handlers.add(|cx, calls::ReadTally { request }| report_tally(cx.api, request));
    handlers.add(|cx, calls::CountAwaitedProposals { page }| {
        Ok(problems::proposals_awaiting_votes(&cx.node.select(&page)?).len())
    });
    handlers.add(|cx, calls::CountOpenProposals { page }| {
        let pages = match page {
            Some(page) => vec![cx.node.select(&page)?],
            None => NodeSurvey::collect(cx.api).own,
        };
        Ok(pages.iter().map(|page| agenda::list_items(page).len()).sum())
    });
}

fn prepare_ballot(
    api: Api<'_>,
    page: &Governance,
    voter: RawKey,
    prefixes: &[String],
) -> Result<Result<Box<BallotDraft>, NotVotableReason>, Failure> {
    let mut targets = Vec::new();
    for prefix in prefixes {
        let found = match proposal_list::find_proposal_by_prefix(api, page, prefix) {
            Err(unknown) if unknown.kind == FailureKind::NotFound => {
                if let Ok(request) =
                    petitions::find_by_prefix(api.node, prefix, api.node.timestamp())
                {
                    check_proposal_fits(api, page, &request)?;
                    return Ok(Err(NotVotableReason::Petition(Box::new(request))));
                }
                let Some(id) = requested::find_proposal(api.node, page, prefix)? else {
                    return forgotten(api, page, prefix).map(Err).ok_or(unknown);
                };
                proposal_list::find_proposal_by_prefix(api, page, &id.to_string())?
            }
            found => found?,
        };
        if let Some(closed) = closed(page, &found) {
            return Ok(Err(closed));
        }

        let id = proposal::vote_target_ids(&found.batches, &found.proposals).next();
        let unknown = || Failure::not_found(format!("no operation has the id `{prefix}`"));
        targets.push(id.ok_or_else(unknown)?);
    }

    let mut coverage = VoteCoverage::compute(api.node, page, voter, &targets);

    // A longer list comes from a program, which has listed all operations.
    let mut companions = Vec::new();
    if targets.len() <= BALLOT_ROWS_MAX {
        let mut current = targets.clone();
        current.retain(|target| coverage.remainders.iter().all(|(replaced, _)| replaced != target));
        companions = direct::find_owner_record_changes(page, &current);
    }

    let mut covered = targets.clone();
    covered.extend(companions.iter().map(|companion| companion.id));
    coverage.record_partial_batches(page, voter, &covered);
    coverage.record_overwritten_marks(page, voter, &covered);

    let draft = statements::prepare_draft(api.node, page, voter, &[], 0)?;
    Ok(Ok(Box::new(BallotDraft {
        targets,
        companions,
        remainders: coverage.remainders,
        cautions: coverage.cautions,
        taken_back: coverage.taken_back,
        own_corrections: coverage.own_corrections,
        replacements: coverage.replacements,
        dropped: coverage.dropped,
        marks: coverage.marks,
        draft,
    })))
}

/// The operation or batch that was found, if it has ended. A batch counts as final if one of its changes is.
fn closed(page: &Governance, found: &ProposalList) -> Option<NotVotableReason> {
    let id = proposal::vote_target_ids(&found.batches, &found.proposals).next()?;
    if page.proposal(&id).is_some() || page.batch(&id).is_some() {
        return None;
    }

    let states = match found.batches.first() {
        Some(batch) => Vec::from_iter(batch.states.iter().map(|(state, _)| *state)),
        None => Vec::from_iter(found.proposals.iter().map(|proposal| proposal.state)),
    };
    let state = states.iter().find(|state| **state == ProposalState::Sealed).or(states.first())?;
    Some(NotVotableReason::Closed { id, state: *state })
}

/// An ended proposal that only the log has.
fn forgotten(api: Api<'_>, page: &Governance, prefix: &str) -> Option<NotVotableReason> {
    let id = past::proposal::find(api.node, Some(page), prefix).ok()?.id;
    let state = past::proposal::card(api, page, id).ok()?.state;
    Some(NotVotableReason::Closed { id, state: state.unwrap_or(ProposalState::Unknown) })
}

/// The id of a request stands for its open proposal only if that does what the request asks for. Any member can cite a request.
fn check_proposal_fits(api: Api<'_>, page: &Governance, request: &Petition) -> Result<(), Failure> {
    let mut open = Vec::from_iter(request.parts.iter().filter_map(|part| part.proposal));
    open.retain(|id| request.origin != PetitionOrigin::Sent && page.proposal(id).is_some());

    for change in review::describe_changes(api, page, open, &[])? {
        let of_requester = |it: &&RequestOrigin| it.requester == request.author.raw();
        let mut cited = change.requests.listed.iter().filter(of_requester).peekable();
        if cited.peek().is_some() && cited.all(|it| it.claimed_by.is_some()) {
            let fact = message!(
                "the proposal {} differs from the request {} that it cites",
                change.id.short(),
                request.id.short()
            );
            return Err(Failure::refused(fact.step("Read the proposal, and vote with its own id")));
        }
    }
    Ok(())
}

fn report_tally(api: Api<'_>, request: TallyRequest) -> Result<Box<TallyReport>, Failure> {
    let page = api.node.select(&request.page)?;

    let mut list = ProposalList {
        page: page.page().name().to_string(),
        batches: Vec::new(),
        proposals: Vec::new(),
        more: 0,
    };
    for target in &request.targets {
        let found = proposal_list::find_proposal_by_prefix(api, &page, &target.to_string())?;
        if found.batches.is_empty() {
            list.proposals.extend(found.proposals);
        }
        list.batches.extend(found.batches);
    }
    let list = proposals::add_change_details(api, &page, list)?;

    let overview =
        request.names.map(|scope| build_overview(api, &page, &list, scope)).transpose()?;
    Ok(Box::new(TallyReport { is_unsent: false, ends: Vec::new(), list, overview }))
}

fn build_overview(
    api: Api<'_>,
    page: &Governance,
    list: &ProposalList,
    scope: NameScope,
) -> Result<TallyOverview, Failure> {
    let selector = page.page().id().to_string();

    // A change of participants may name a person who is known only from another page.
    let has_all_names =
        scope == NameScope::All || !list.proposals.iter().all(Proposal::changes_records);
    let names = ChosenNames(if has_all_names {
        keys::list_key_names(api.node)
    } else {
        keys::list_key_names_on_page(api.node, page)
    });

    let ids = proposal::vote_target_ids(&list.batches, &list.proposals).collect();
    let reviews = review::pack_reviews(review::describe_changes(api, page, ids, &[])?);

    let mut machines = None;
    if proposal::any_awaits_seal(&list.batches, &list.proposals) {
        machines = machines::report_machines(api, &MachinesQuery::Page(selector))?.pages.pop();
    }

    Ok(TallyOverview { names, has_all_names, reviews, machines })
}
