//! Handles the requests of a vote: prepares a ballot, submits it, and reports the new tally.

use super::{Api, keys, machines, petitions, proposal_list, proposals, review, statements};
use crate::{
    api::{
        decisions::ProposalAnswer,
        proposal::{self, Proposal, ProposalList},
        report::machines::MachinesOf,
        request::{Failure, FailureKind},
        sentence::Review,
        vote::{
            BallotDraft, NameScope, NotVotable, Overview, Reviewed, TallyReport, TallyRequest,
            VoteAnswer, VoteRequest,
        },
    },
    governance::{Governance, owners::direct},
    id::Id,
    key::RawKey,
    limits::BALLOT_ROWS_MAX,
    node::petitions::inbox::objections::is_outdated_zone_file,
};

pub(super) fn handle(api: Api<'_>, request: VoteRequest) -> Result<VoteAnswer, Failure> {
    Ok(match request {
        VoteRequest::Prepare { page, voter, prefixes } => {
            VoteAnswer::Prepared(prepare(api, &api.select(&page)?, voter, &prefixes)?)
        }
        VoteRequest::Cast { ballots, report } => {
            let ballots = statements::verify(api.node, &ballots)?;
            match api.node.try_submit(&ballots)? {
                Ok(()) => {
                    let mut tally = tally(api, report)?;
                    tally.is_unsent = ballots
                        .first()
                        .is_some_and(|ballot| super::transfer::is_unsent(api, ballot.page()));
                    VoteAnswer::Cast(Ok(tally))
                }
                Err(error) => VoteAnswer::Cast(Err(Box::new(error))),
            }
        }
        VoteRequest::Tally(request) => VoteAnswer::Tally(tally(api, request)?),
    })
}

fn prepare(
    api: Api<'_>,
    page: &Governance,
    voter: RawKey,
    prefixes: &[String],
) -> Result<Result<Box<BallotDraft>, NotVotable>, Failure> {
    let mut targets = Vec::new();
    for prefix in prefixes {
        let found = match proposal_list::proposal(api, page, prefix) {
            Err(unknown) if unknown.kind == FailureKind::NotFound => {
                return petition(api, prefix).map(Err).ok_or(unknown);
            }
            found => found?,
        };

        // Among several targets, an ended operation is refused when the ballot is submitted.
        if let ([], [only], [_]) = (&found.batches[..], &found.proposals[..], prefixes)
            && only.ended_at().is_some()
        {
            return Ok(Err(NotVotable::Closed { id: only.id, state: only.state }));
        }

        let id = proposal::ids(&found.batches, &found.proposals).next();
        let unknown = || Failure::not_found(format!("no operation has the id `{prefix}`"));
        targets.push(id.ok_or_else(unknown)?);
    }

    let mut remainders = Vec::new();
    for target in &targets {
        if is_outdated(api, page, target, voter) {
            remainders.push((*target, Vec::new()));
        } else if let Some(remainder) = page.remainder_of(target) {
            remainders.push((*target, remainder));
        }
    }

    // A longer list comes from a program, which has listed all operations.
    let mut companions = Vec::new();
    if targets.len() <= BALLOT_ROWS_MAX {
        let mut current = targets.clone();
        current.retain(|target| remainders.iter().all(|(replaced, _)| replaced != target));
        companions = direct::companions(page, &current);
    }

    let draft = statements::draft(api.node, page, voter, &[], 0)?;
    Ok(Ok(Box::new(BallotDraft { targets, companions, remainders, draft })))
}

/// Whether a later change has replaced an operation, or all open operations of a batch. Their author may return to them.
fn is_outdated(api: Api<'_>, page: &Governance, target: &Id, voter: RawKey) -> bool {
    let batch = page.batch(target).and_then(|batch| batch.as_batch());
    let ids = batch.map_or(std::slice::from_ref(target), |batch| &batch.operations);

    let mut is_open = false;
    for proposal in ids.iter().filter_map(|id| page.proposal(id)) {
        let is_replaced = proposal.is_replaced() || is_outdated_zone_file(api.node, proposal);
        if !is_replaced || proposal.operation().author == voter {
            return false;
        }
        is_open = true;
    }
    is_open
}

/// The petition that a voter has taken for a proposal.
fn petition(api: Api<'_>, prefix: &str) -> Option<NotVotable> {
    match petitions::find(api.node, prefix, api.node.timestamp()) {
        Ok(ProposalAnswer::Petition(petition, _)) => Some(NotVotable::Petition(petition)),
        _ => None,
    }
}

fn tally(api: Api<'_>, request: TallyRequest) -> Result<Box<TallyReport>, Failure> {
    let page = api.node.select(&request.page)?;

    let mut list = ProposalList {
        page: page.page().name().to_string(),
        batches: Vec::new(),
        proposals: Vec::new(),
        more: 0,
    };
    for target in &request.targets {
        let found = proposal_list::proposal(api, &page, &target.to_string())?;
        if found.batches.is_empty() {
            list.proposals.extend(found.proposals);
        }
        list.batches.extend(found.batches);
    }
    let list = proposals::with_changes(api, &page, list)?;

    let overview = request.names.map(|scope| overview(api, &page, &list, scope)).transpose()?;
    Ok(Box::new(TallyReport { is_unsent: false, list, overview }))
}

fn overview(
    api: Api<'_>,
    page: &Governance,
    list: &ProposalList,
    scope: NameScope,
) -> Result<Overview, Failure> {
    let selector = page.page().id().to_string();

    // A change of participants may name a person who is known only from another page.
    let has_all_names =
        scope == NameScope::All || !list.proposals.iter().all(Proposal::changes_records);
    let names = if has_all_names { keys::names(api.node) } else { keys::names_on(api.node, page) };

    let ids = proposal::ids(&list.batches, &list.proposals).collect();
    let changes = review::describe(api, page, ids, &[])?;
    let reviews = if review::fits_message(&changes) {
        Reviewed::Data(changes)
    } else {
        Reviewed::Sentences(Review::all(changes))
    };

    let mut machines = None;
    if proposal::any_awaits_seal(&list.batches, &list.proposals) {
        machines = machines::report(api, &MachinesOf::Page(selector))?.pages.pop();
    }

    Ok(Overview { names, has_all_names, reviews, machines })
}
