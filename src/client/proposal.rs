//! Lists proposals and batches with their votes.

use super::{Client, ClientError, Proposal, ProposalList, Result, parse};
use crate::{control::calls, id::Id};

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
        self.call(calls::proposals(page, all, after))
    }

    /// Lists one batch and its proposals. `id` is the batch's id, or its first six or more digits.
    ///
    /// # Errors
    /// If the page has no such batch.
    pub fn batch(&mut self, page: &str, id: &str) -> Result<ProposalList> {
        let prefix = parse::prefix(id).map_err(ClientError::invalid)?;
        self.call(calls::batch(page, &prefix))
    }

    /// The proposal whose id begins with these digits, or the batch with some of its proposals.
    pub(crate) fn find_proposal(&mut self, page: &str, prefix: &str) -> Result<ProposalList> {
        self.call(calls::proposal(page, prefix))
    }

    /// The proposal with this id.
    pub(crate) fn proposal(&mut self, page: &str, id: Id) -> Result<Proposal> {
        self.find_proposal(page, &id.to_string())?
            .proposals
            .pop()
            .ok_or(ClientError::UnexpectedResponse)
    }
}
