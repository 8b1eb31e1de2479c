//! Lists proposals and batches with their votes.

use super::{Client, ClientError, Proposal, ProposalList, Result, parse};
use crate::{
    control::calls::{self, Call},
    id::Id,
};

const UNSUPPORTED: &str = "cannot report proposals and requests";

impl Client {
    /// Lists the open proposals of a page. With `all`, also the proposals that have ended.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn proposals(&mut self, page: &str, all: bool) -> Result<ProposalList> {
        let mut list = self.proposals_after(page, all, 0)?;
        while list.more > 0 {
            let next = self.proposals_after(page, all, list.proposals.len())?;
            if next.proposals.is_empty() {
                break;
            }
            list.proposals.extend(next.proposals);
            list.more = next.more;
        }
        Ok(list)
    }

    /// The part of [`Client::proposals`] that fits one response, after skipping `after` proposals.
    pub(crate) fn proposals_after(
        &mut self,
        page: &str,
        all: bool,
        after: usize,
    ) -> Result<ProposalList> {
        self.call_about_proposals(calls::proposals(page, all, after))
    }

    /// Lists one batch and its proposals. `id` is the batch's id, or its first six or more digits.
    ///
    /// # Errors
    /// If the page has no such batch.
    pub fn batch(&mut self, page: &str, id: &str) -> Result<ProposalList> {
        let prefix = parse::prefix(id).map_err(ClientError::invalid)?;
        self.call_about_proposals(calls::batch(page, &prefix))
    }

    /// The proposal whose id begins with these digits, or the batch with some of its proposals.
    pub(crate) fn find_proposal(&mut self, page: &str, prefix: &str) -> Result<ProposalList> {
        self.call_about_proposals(calls::proposal(page, prefix))
    }

    /// The proposal with this id.
    pub(crate) fn proposal(&mut self, page: &str, id: Id) -> Result<Proposal> {
        self.find_proposal(page, &id.to_string())?
            .proposals
            .pop()
            .ok_or(ClientError::UnexpectedResponse)
    }

    /// Sends a call about proposals, petitions or the inbox. Version 0.3 does not know these calls.
    pub(super) fn call_about_proposals<T>(&mut self, call: Call<T>) -> Result<T> {
        self.call_or_explain(call, UNSUPPORTED)
    }

    /// Fails if the daemon could store a change, but could not report it afterwards. The user would then repeat the change.
    pub(super) fn require_reports(&mut self) -> Result<()> {
        // No page has this name, so a daemon that knows the call refuses it without any work.
        match self.call(calls::proposal("-", "")) {
            Err(error) if error.kind() == super::ErrorKind::Unreachable => {
                Err(self.explain_old_daemon(error, UNSUPPORTED))
            }
            _ => Ok(()),
        }
    }
}
