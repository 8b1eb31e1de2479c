//! Finds the people whose wish a proposal is, if it only carries out their requests (G13).

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{
    change::{ChangeTense, RequestOrigin, Requesters},
    failure::Failure,
    limits::REVIEW_PEOPLE_MAX,
    proposal::{Batch, Proposal},
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{Governance, ballot::Choice, operation::Register, statement::Statement};

use super::ChangeDescriber;
use crate::{Api, requested};

/// A request, and the described operations that carry it out.
pub(super) struct RequestShare {
    pub request: Id,
    pub origin: RequestOrigin,
    pub operations: Vec<Id>,
}

impl ChangeDescriber<'_> {
    /// `None` unless each of these operations was requested.
    pub(super) fn find_requesters(
        &self,
        ids: &[Id],
        shares: &[RequestShare],
        tense: ChangeTense,
    ) -> Option<Requesters> {
        let last = shares.last()?;
        let first = self.find_statement(ids.first()?)?;
        if first.as_operation()?.change.register() == Register::Roster {
            return None;
        }

        // Another voter must not be able to rename the author's wish by a claim of his own.
        let author = first.author().raw();
        let credible =
            shares.iter().filter(|it| it.origin.claimed_by.is_none_or(|by| by == author));
        let covered: BTreeSet<&Id> = credible.clone().flat_map(|it| &it.operations).collect();
        if !ids.iter().all(|id| covered.contains(id)) {
            return None;
        }
        let is_checked = credible.clone().all(|it| it.origin.claimed_by.is_none());
        let keys: BTreeSet<_> = credible.map(|it| it.origin.requester).collect();

        // People vote by the id, and only the signed request ties a request's id to a change.
        let is_whole = || {
            let records = self.api.node.records(&self.page.page().id());
            records.and_then(|records| requested::is_whole_request(&records, &last.request, ids))
        };
        let is_open = tense == ChangeTense::Wants;
        let has_its_id =
            shares.len() == 1 && (is_checked || !is_open) && is_whole().unwrap_or(false);

        let named = keys.iter().take(REVIEW_PEOPLE_MAX);
        Some(Requesters {
            named: named.map(|key| PublicKey::from_prevalidated(*key)).collect(),
            more: keys.len().saturating_sub(REVIEW_PEOPLE_MAX),
            is_checked,
            request: has_its_id.then_some(last.request),
        })
    }

    /// The ballots in which the authors of ended operations cite requests. A damaged log is a problem of the page, and gives none.
    pub(super) fn read_citing_ballots(&self, ids: &[Id]) -> Vec<Statement> {
        let page = self.page.page().id();
        let mut ended = ids.iter().filter(|id| self.page.proposal(id).is_none()).peekable();
        let Some(Ok(records)) = ended.peek().map(|_| self.api.node.records(&page)) else {
            return Vec::new();
        };

        let votes = ended.filter_map(|id| records.proposal(id).ok()??.author_vote);
        let citing = votes
            .filter(|vote| vote.choice == Choice::Approve && vote.reason.marks.citation.is_some());
        let ballots: BTreeSet<Id> = citing.map(|vote| vote.ballot).collect();
        ballots.iter().filter_map(|id| self.api.node.stored_statement(&page, id)).collect()
    }
}

/// Adds the request and the requester to the reports of batches and operations, and to their rivals.
pub(crate) fn add_to_reports(
    api: Api<'_>,
    page: &Governance,
    batches: &mut [Batch],
    proposals: &mut [Proposal],
) -> Result<(), Failure> {
    // Each report's id, with its fields for the request and the requester.
    let mut fields = Vec::new();
    let mut rivals = Vec::new();
    for batch in batches {
        fields.push((batch.id, &mut batch.request, &mut batch.requester));
        rivals.extend(&mut batch.rivals);
    }
    for proposal in proposals {
        fields.push((proposal.id, &mut proposal.request, &mut proposal.requester));
        rivals.extend(&mut proposal.rivals);
    }
    for rival in rivals {
        fields.push((rival.listed_id(), &mut rival.request, &mut rival.requester));
    }
    if fields.is_empty() {
        return Ok(());
    }

    let mut describer = ChangeDescriber::new(api, page);
    let records = api.node.records(&page.page().id())?;
    let mut cited = BTreeMap::new();
    for (id, ..) in &fields {
        // Most proposals cite nothing, and an open operation shows that without any reading.
        if page.proposal(id).is_some_and(|open| open.citations().next().is_none()) {
            continue;
        }
        if let Some(record) = records.proposal(id)?.filter(|record| record.request.is_some()) {
            cited.insert(*id, describer.covered_operations(&record.statement));
        }
    }
    describer.load_ended_operations(cited.values().flatten().copied().collect())?;

    for (id, request, requester) in fields {
        let Some(ids) = cited.get(&id) else { continue };
        let tense = describer.tense_for_operations(ids);
        if let Some(found) = describer.find_requests(ids, tense).requesters {
            *request = found.request;
            *requester = found.checked_key();
        }
    }
    Ok(())
}
