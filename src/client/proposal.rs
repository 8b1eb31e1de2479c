//! Lists proposals and batches with their votes.

use djdns_api::{
    control::calls,
    error::page::PageError,
    text::review::standing,
    timeline::{ProposalCard, ProposalPlace},
};
use djdns_base::id::Id;

use super::{Client, ClientError, ErrorKind, Proposal, ProposalList, Result, parse};

impl Client {
    /// Lists the open proposals of a page. With `all`, also the proposals that have ended.
    pub fn proposals(&mut self, page: &str, all: bool) -> Result<ProposalList> {
        let mut list = self.list_proposals_from_offset(page, all, 0)?;
        while list.more > 0 {
            let next = self.list_proposals_from_offset(page, all, list.proposals.len())?;
            if next.proposals.is_empty() {
                break;
            }
            list.proposals.extend(next.proposals);
            list.more = next.more;
        }
        Ok(list)
    }

    /// The part of [`Client::proposals`] that fits one response, after skipping `after` proposals.
    pub fn list_proposals_from_offset(
        &mut self,
        page: &str,
        all: bool,
        after: usize,
    ) -> Result<ProposalList> {
        self.call(calls::ListProposals { page: page.to_owned(), all, after })
    }

    /// Lists one batch and its proposals. `id` is the batch's id, or its first six or more digits.
    pub fn batch(&mut self, page: &str, id: &str) -> Result<ProposalList> {
        let prefix = parse::parse_id_prefix(id).map_err(ClientError::invalid)?;
        self.call(calls::FindBatch { page: page.to_owned(), prefix: prefix.clone() })
    }

    /// The proposal whose id begins with these digits, or the batch with some of its proposals.
    pub fn find_proposal(&mut self, page: &str, prefix: &str) -> Result<ProposalList> {
        self.call(calls::FindProposal { page: page.to_owned(), prefix: prefix.to_owned() })
    }

    /// The proposal that the arguments `PAGE [ID]` name. Without `id`, digits that name no page mean a proposal.
    ///
    /// `None` if only a page is meant, which may be missing.
    pub fn named_proposal(
        &mut self,
        page: &str,
        id: Option<&str>,
    ) -> Result<Option<ProposalPlace>> {
        if let Some(id) = id {
            return self.locate_proposal(Some(page), id).map(Some);
        }
        if parse::parse_id_prefix(page).is_err() {
            return Ok(None);
        }

        // A page that is awaited, damaged or a light copy keeps its precedence too.
        let unknown = PageError::Unknown { selector: page.to_owned() }.to_string();
        let is_unknown =
            |error: ClientError| error.to_string().lines().next() == unknown.lines().next();
        if !self.page_name(page).is_err_and(is_unknown) {
            return Ok(None);
        }

        match self.locate_proposal(None, page) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                Err(ClientError::not_found(format!("there is no page `{page}` here, and {error}")))
            }
            found => found.map(Some),
        }
    }

    /// The proposal or batch whose id begins with these digits, in any state. Without a page, in the user's pages.
    pub fn locate_proposal(&mut self, page: Option<&str>, id: &str) -> Result<ProposalPlace> {
        let digits = parse::parse_id_prefix(id).map_err(ClientError::invalid)?;
        let found =
            self.call(calls::timeline::LocateProposal { page: page.map(str::to_owned), digits });

        // The card of a request ends in an id too.
        if found.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound)
            && let Ok(petition) = self.petition(id)
        {
            return Err(ClientError::refused(standing::request_instead(&petition)));
        }
        found
    }

    /// A proposal or batch with its votes, in any state.
    pub fn proposal_card(&mut self, place: &ProposalPlace) -> Result<ProposalCard> {
        Ok(*self.call(calls::timeline::ReadProposalCard { page: place.page, id: place.id })?)
    }

    /// The proposal with this id.
    pub fn fetch_proposal(&mut self, page: &str, id: Id) -> Result<Proposal> {
        self.find_proposal(page, &id.to_string())?
            .proposals
            .pop()
            .ok_or(ClientError::UnexpectedResponse)
    }
}
