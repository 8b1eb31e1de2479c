//! Proposes what requests ask for, with the records of their names' owners (G13, G15).

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{
    control::calls,
    draft::Draft,
    error::{
        action::ActionError,
        owner::{OwnerError, OwnerNote},
    },
    links::NewLink,
};
use djdns_base::{id::Id, key::SecretKey};
use djdns_governance::{
    ballot::Choice,
    known_seal::find_seal_only_change,
    operation::{Change, NewParticipant, Replacement, RosterChange, SetEntry, Track},
    owners::{
        AuthorRelation, OwnerRegistry, owned_name_for_record, plan,
        plan::{GrantBatchPlan, RelinkRequest, RequestSkipReason, VerifiedRequest},
    },
    petition::{JoinPetition, Petition, citation::RequestCitation, edit::Edit},
    reason::{Purpose, Reason},
    statement::Statement,
};
use djdns_page::name::Owner;

use super::{
    batch::{NameChange, ProposedBatch},
    diff::EntryDiff,
    proposer::Proposer,
};
use crate::{
    Client, ClientError, ErrorKind, PetitionState, Proposal, ProposalState, Result, signing,
};

/// The result of granting requests together.
pub(crate) struct ApprovalResults {
    /// `None` if at most one operation was new.
    pub batch: Option<Id>,
    /// The operations outside that batch.
    pub proposals: Vec<Id>,
    /// For each request, in the given order: its operations, or why it is left out.
    pub results: Vec<(Id, Result<Vec<Id>>)>,
}

/// The statements that grant some requests.
#[derive(Default)]
pub(crate) struct ApprovalStatements {
    pub statements: Vec<Statement>,
    batch: Option<Id>,
    /// The new or equal open operation for each changed entry.
    operations: BTreeMap<Owner, Id>,
}

/// A request that is approved, with the entries that it changes.
pub(crate) struct ApprovedRequest {
    citation: RequestCitation,
    names: Vec<Owner>,
}

/// Submitted requests.
struct SubmittedRequests {
    registry: OwnerRegistry,
    plan: GrantBatchPlan,
    signed: ApprovalStatements,
}

impl Client {
    /// Proposes requests for records as one batch. With `approval` as its reason, the key also approves each of them.
    ///
    /// # Errors
    /// If nothing could be submitted. The failure of a single request is in the result.
    pub(crate) fn grant_requests(
        &mut self,
        page: &str,
        ids: &[Id],
        key: &SecretKey,
        approval: Option<&str>,
    ) -> Result<ApprovalResults> {
        let proposer = Proposer::new(self, page, key.clone(), approval.map(Reason::new))?;
        let draft = signing::fetch_participant_draft(self, page, &key.public(), Vec::new(), 0)?;
        let mut requests = Vec::new();
        let mut failures = Vec::new();
        for id in ids {
            let parts = load_pending_parts(self, &proposer, &draft, &id.to_string(), false);
            match parts.and_then(|parts| verify_request(self, &proposer, parts)) {
                Ok(request) => {
                    requests.push(request);
                    failures.push(None);
                }
                Err(error) if error.kind() == ErrorKind::Unreachable => return Err(error),
                Err(error) => failures.push(Some(error)),
            }
        }
        let proposed = submit_requests(self, &proposer, draft.page, &requests)?;
        let mut planned =
            (0..requests.len()).map(|n| proposed.finish_request(self, &proposer, &requests, n));
        let result = |(id, failure): (&Id, Option<ClientError>)| {
            Some((*id, failure.map(Err).or_else(|| planned.next())?))
        };
        let results: Vec<_> = ids.iter().zip(failures).filter_map(result).collect();

        let batches = proposed.signed.statements.iter().filter_map(Statement::as_batch);
        let mut seen: BTreeSet<Id> = batches.flat_map(|batch| &batch.operations).copied().collect();
        let operations = results.iter().filter_map(|(_, result)| result.as_ref().ok()).flatten();
        let proposals = operations.copied().filter(|id| seen.insert(*id)).collect();

        Ok(ApprovalResults { batch: proposed.signed.batch, proposals, results })
    }
}

/// Proposes the change that a request asks for. Other changes of its entries since then stay.
///
/// Returns the first operation, and the batch if the request changes several names.
///
/// # Errors
/// When there is no such request, it is decided, or it is for another page; or the node's refusal.
pub(super) fn propose_requested_change(
    client: &mut Client,
    proposer: Proposer,
    prefix: &str,
) -> Result<(Proposal, Option<ProposedBatch>)> {
    let draft = signing::fetch_participant_draft(
        client,
        &proposer.page,
        &proposer.key.public(),
        Vec::new(),
        0,
    )?;
    let parts = load_pending_parts(client, &proposer, &draft, prefix, false)?;
    if let [petition] = &parts[..]
        && let Some(joining) = petition.joining()
    {
        return Ok((propose_admission(client, proposer, petition, &joining)?, None));
    }
    let requests = [verify_request(client, &proposer, parts)?];
    propose_verified(client, &proposer, draft.page, &requests)
}

/// [`propose_requested_change`] for the requests of a failed proposal. With `has_lost`, that proposal need not have ended yet.
pub(super) fn propose_requests_again(
    client: &mut Client,
    proposer: &Proposer,
    ids: &[Id],
    has_lost: bool,
) -> Result<(Proposal, Option<ProposedBatch>)> {
    let author = proposer.key.public();
    let draft = signing::fetch_participant_draft(client, &proposer.page, &author, Vec::new(), 0)?;
    let mut requests = Vec::new();
    for id in ids {
        let parts = load_pending_parts(client, proposer, &draft, &id.to_string(), has_lost)?;
        requests.push(verify_request(client, proposer, parts)?);
    }
    propose_verified(client, proposer, draft.page, &requests)
}

fn propose_verified(
    client: &mut Client,
    proposer: &Proposer,
    page: Id,
    requests: &[VerifiedRequest],
) -> Result<(Proposal, Option<ProposedBatch>)> {
    let proposed = submit_requests(client, proposer, page, requests)?;
    let mut operations = Vec::new();
    for place in 0..requests.len() {
        operations.extend(proposed.finish_request(client, proposer, requests, place)?);
    }
    let first =
        client.fetch_proposal(&proposer.page, operations.first().copied().unwrap_or_default())?;
    let names =
        proposed.plan.changes.keys().filter(|name| owned_name_for_record(name).is_none()).count();
    let is_batch = names > 1 || operations.len() > 2;
    Ok((first, is_batch.then(|| proposed.to_proposed_batch(proposer, operations))))
}

/// The verified parts of a request to this page that can still be granted.
fn load_pending_parts(
    client: &mut Client,
    proposer: &Proposer,
    draft: &Draft,
    prefix: &str,
    has_lost: bool,
) -> Result<Vec<Petition>> {
    let (report, parts) = client.fetch_verified_request(prefix)?;
    if parts.iter().any(|part| part.page() != draft.page) {
        return Err(ActionError::PetitionOfOtherPage {
            petition: report.id,
            its_page: Box::new((report.page, report.page_id)),
            name: draft.name.clone(),
            id: draft.page,
        }
        .into());
    }
    let is_free = report.has_lapsed() || has_lost && report.state == PetitionState::TakenUp;
    if report.state != PetitionState::Waiting && !is_free {
        let is_open = report.proposal_state == Some(ProposalState::Open);
        let page = proposer.page.clone();
        let open_proposal = report.proposal.filter(|_| is_open);
        return Err(
            ActionError::PetitionDecided { page, state: report.state, open_proposal }.into()
        );
    }
    Ok(parts)
}

/// Proposes to add the author of a request to join, or to replace a lost key with the author's.
fn propose_admission(
    client: &mut Client,
    proposer: Proposer,
    petition: &Petition,
    joining: &JoinPetition,
) -> Result<Proposal> {
    client.check_may_admit(&proposer.page, &proposer.key.public())?;
    // The operation has only a key. The other participants read the name with this vote.
    let approval = proposer.approval.clone().map(|own| own.with_newcomer(&joining.name));
    let proposer = Proposer { approval, petition: Some(petition.id()), ..proposer };
    let key = petition.asking().author;
    let acceptance = joining.acceptance;
    let change = match petition.lost_key() {
        Some(lost) => RosterChange::Replace(Replacement { old: lost.raw(), new: key, acceptance }),
        None => RosterChange::Add(NewParticipant { key, power: 1, acceptance }),
    };
    proposer.propose_roster_change(client, &change)
}

/// Finds the edit of each part, and checks the subpages that the parts link.
fn verify_request(
    client: &mut Client,
    proposer: &Proposer,
    parts: Vec<Petition>,
) -> Result<VerifiedRequest> {
    let mut edited = Vec::new();
    for part in parts {
        if part.joining().is_some() {
            let page = proposer.page.clone();
            let request = part.id();
            return Err(OwnerError::JoinInBatch { page, request }.into());
        }
        let link = NewLink::in_records(&proposer.name, &part.asking().owner, &part.asking().sets);
        client.check_links(&proposer.page, Vec::from_iter(link))?;

        let edit = requested_edit(client, &part)?;
        edited.push((part, edit));
    }
    VerifiedRequest::new(edited).ok_or(ClientError::UnexpectedResponse)
}

/// The edit that a petition states, or else the edit that the node finds in the entry's history.
fn requested_edit(client: &mut Client, petition: &Petition) -> Result<Edit> {
    if let Some(edit) = petition.message().edit {
        return Ok(edit);
    }
    let call = calls::FindRequestedEdit { page: petition.page(), petition: petition.id() };
    client.call(call)?.map_err(ClientError::refused)
}

/// Plans the requests on the present page, and submits the requests that fit. Warns of foreign and outdated requests among them.
fn submit_requests(
    client: &mut Client,
    proposer: &Proposer,
    page: Id,
    requests: &[VerifiedRequest],
) -> Result<SubmittedRequests> {
    let names: Vec<Owner> = requests.iter().flat_map(VerifiedRequest::names).cloned().collect();
    let registry = client.call(calls::owners::ReadOwnerRegistry { page, names })?;
    let mut plan = plan::plan_batch(&registry, requests, usize::MAX);
    let key = &proposer.key;
    let wanted = plan.changes.len();
    let mut signed = ApprovalStatements::default();
    if wanted > 0 {
        if proposer.approval.is_some() {
            let equal =
                plan.changes.values().filter_map(|change| registry.find_equal_open_change(change));
            let kept: Vec<Id> = equal.map(|open| open.id).collect();
            withdraw_outdated_proposals(client, key, page, &kept)?;
        }
        proposer.seal_first_if_needed(client, wanted + 1, Track::One)?;
        signing::build_and_submit(client, &mut |client| {
            let draft = signing::fetch_draft_for_names(
                client,
                &proposer.page,
                &key.public(),
                Vec::new(),
                wanted,
            )?;
            if draft.slots.len() < plan.changes.len() {
                plan = plan::plan_batch(&registry, requests, draft.slots.len());
            }
            let granted = requests.iter().zip(&plan.results).filter_map(|(request, result)| {
                let granted = result.as_ref().ok()?;
                Some(ApprovedRequest::new(request, granted.standing, granted.names.clone(), false))
            });
            let cited = granted.collect();
            let approval = proposer.approval.as_ref();
            signed =
                sign_approvals(&draft, key, &registry, plan.changes.values(), cited, approval)?;
            Ok(signed.statements.clone())
        })?;
    }

    // Any member of a linked page may ask for a newer known seal (T9).
    let is_new_seal = |name: &Owner| {
        let change = plan.changes.get(name);
        change.is_some_and(|change| {
            find_seal_only_change(registry.record_sets(name), &change.sets).is_some()
        })
    };
    for (request, result) in requests.iter().map(|request| request.id).zip(&plan.results) {
        if let Ok(granted) = result
            && !granted.names.iter().all(is_new_seal)
        {
            warn_of_author_relation(client, request, granted.standing);
        }
    }
    Ok(SubmittedRequests { registry, plan, signed })
}

/// Withdraws a participant's grants of replaced requests, which would keep her slots. She approves the operations in `kept` again.
pub(crate) fn withdraw_outdated_proposals(
    client: &mut Client,
    key: &SecretKey,
    page: Id,
    kept: &[Id],
) -> Result<()> {
    let author = key.public();
    let mut outdated = client.call(calls::plan::ListOutdatedGrants { page, author })?;
    outdated.retain(|operation| !kept.contains(operation));
    if outdated.is_empty() {
        return Ok(());
    }

    let withdraw = &mut |client: &mut Client| {
        let draft =
            signing::fetch_draft_unchecked(client, &page.to_string(), &author, Vec::new(), 0)?;
        signing::sign_ballots(
            &draft,
            key,
            outdated.clone(),
            Choice::Withdraw,
            &Reason::for_purpose(Purpose::Replacement),
        )
    };
    signing::build_and_submit(client, withdraw).map(drop)
}

fn warn_of_author_relation(client: &mut Client, request: Id, standing: AuthorRelation) {
    match standing {
        AuthorRelation::NotFromOwner(owner) => {
            client.warn(client.format_owner_note(&OwnerNote::NotFromOwner { request, owner }));
        }
        AuthorRelation::Outdated => client.warn(OwnerNote::Outdated { request }),
        _ => {}
    }
}

/// Proposes the change of a link by itself, with a ballot that cites the request.
fn propose_link_change(
    client: &mut Client,
    proposer: &Proposer,
    request: &VerifiedRequest,
    change: RelinkRequest,
) -> Result<Id> {
    let ApprovedRequest { citation, .. } =
        ApprovedRequest::new(request, change.standing, Vec::new(), false);
    let approval = proposer.approval.clone().map(|own| own.with_citation(citation));
    let proposer = Proposer { approval, ..proposer.clone() };

    let proposal = proposer.propose_relink(client, change.name, Vec::from_iter(change.page))?;
    warn_of_author_relation(client, request.id, change.standing);
    Ok(proposal.id)
}

/// Signs an operation for each change without an equal open operation, their batch, and a ballot for each request.
///
/// `draft` has a slot for each new operation. Without `approval`, there are no ballots.
pub(crate) fn sign_approvals<'a>(
    draft: &Draft,
    key: &SecretKey,
    registry: &OwnerRegistry,
    changes: impl Iterator<Item = &'a SetEntry>,
    requests: Vec<ApprovedRequest>,
    approval: Option<&Reason>,
) -> Result<ApprovalStatements> {
    let mut signed = ApprovalStatements::default();
    let mut slots = draft.slots.iter();

    for change in changes {
        let id = if let Some(open) = registry.find_equal_open_change(change) {
            open.id
        } else {
            let slot = *slots.next().ok_or(ClientError::UnexpectedResponse)?;
            let operation =
                signing::sign_operation(draft, key, slot, Change::SetEntry(change.clone()))?;
            let id = operation.id();
            signed.statements.push(operation);
            id
        };
        signed.operations.insert(change.owner.clone(), id);
    }
    // The ballots name the operations, so a busy moderator without a slot for a batch can do without.
    if signed.statements.len() > 1 && !draft.batch_slots.is_empty() {
        let new = signed.statements.iter().map(Statement::id).collect();
        let batches = signing::sign_batches(draft, key, new)?;
        signed.batch = batches.first().map(Statement::id);
        signed.statements.extend(batches);
    }
    if let Some(reason) = approval {
        let rows =
            |cited: ApprovedRequest| (cited.citation, signed.operations_for_names(&cited.names));
        let rows: Vec<(RequestCitation, Vec<Id>)> = requests.into_iter().map(rows).collect();
        signed.statements.extend(signing::sign_citing_ballots(draft, key, &rows, reason)?);
    }
    Ok(signed)
}

impl ApprovedRequest {
    pub(crate) fn new(
        request: &VerifiedRequest,
        standing: AuthorRelation,
        names: Vec<Owner>,
        by_rule: bool,
    ) -> ApprovedRequest {
        let from_owner = standing.is_from_owner();
        ApprovedRequest {
            citation: RequestCitation {
                from_owner,
                by_rule,
                ..RequestCitation::from_petition(&request.parts[0].0)
            },
            names,
        }
    }
}

impl ApprovalStatements {
    fn operations_for_names(&self, names: &[Owner]) -> Vec<Id> {
        names.iter().filter_map(|name| self.operations.get(name)).copied().collect()
    }
}

impl SubmittedRequests {
    /// The operations of the request at this position, or why it is left out. The change of a link is proposed only now.
    fn finish_request(
        &self,
        client: &mut Client,
        proposer: &Proposer,
        requests: &[VerifiedRequest],
        n: usize,
    ) -> Result<Vec<Id>> {
        if let Err(RequestSkipReason::Linked { .. }) = &self.plan.results[n]
            && let Some(change) = RelinkRequest::from_request(&requests[n], &self.registry)
        {
            return Ok(vec![propose_link_change(client, proposer, &requests[n], change)?]);
        }

        let granted = self.plan.results[n].as_ref().map_err(|obstacle| OwnerError::LeftOut {
            page: proposer.page.clone(),
            request: requests[n].id,
            obstacle: Box::new(obstacle.clone()),
        })?;
        Ok(self.signed.operations_for_names(&granted.names))
    }

    fn to_proposed_batch(&self, proposer: &Proposer, proposals: Vec<Id>) -> ProposedBatch {
        let change = |change: &SetEntry| {
            let owner = change.owner.clone();
            let after = change.sets.clone();
            NameChange::from_diff(&EntryDiff {
                before: self.registry.record_sets(&owner).to_vec(),
                owner,
                after,
            })
        };
        let batches = Vec::from_iter(self.signed.batch);
        ProposedBatch {
            changes: self.plan.changes.values().map(change).collect(),
            vote_on: if batches.is_empty() { proposals.clone() } else { batches.clone() },
            batches,
            groups: proposals.len(),
            proposals,
            ..ProposedBatch::empty(proposer.name.clone(), proposer.approval.is_some())
        }
    }
}
