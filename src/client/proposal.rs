//! Lists proposals and batches with their votes.

use djdns_api::{
    control::calls,
    error::page::NO_SUCH_PAGE,
    timeline::{ProposalCard, ProposalPlace},
};
use djdns_base::{id::Id, util::message::message};

use super::{Client, ClientError, ErrorKind, Petition, Proposal, ProposalList, Result, parse};

/// What a typed id stands for. A request that a member has approved stands for its proposal.
pub enum NamedItem {
    Proposal(ProposalPlace),
    Request(Box<Petition>),
}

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

    /// Lists one batch and its proposals. `id` is the id of the batch or of its request, or its first six or more digits.
    pub fn batch(&mut self, page: &str, id: &str) -> Result<ProposalList> {
        let prefix = parse::parse_id_prefix(id).map_err(ClientError::invalid)?;
        let prefix = self.resolve_request_id(&prefix);
        self.call(calls::FindBatch { page: page.to_owned(), prefix })
    }

    /// The proposal whose id begins with these digits, or the batch with some of its proposals.
    pub fn find_proposal(&mut self, page: &str, prefix: &str) -> Result<ProposalList> {
        self.call(calls::FindProposal { page: page.to_owned(), prefix: prefix.to_owned() })
    }

    /// The proposal that the arguments `PAGE [ID]` name. Without `id`, digits that name no page mean a proposal.
    ///
    /// `None` if only a page is meant, which may be missing.
    pub fn named_proposal(&mut self, page: &str, id: Option<&str>) -> Result<Option<NamedItem>> {
        if let Some(id) = id {
            return self.locate_proposal(Some(page), id).map(Some);
        }
        if parse::parse_id_prefix(page).is_err() {
            return Ok(None);
        }

        // A page that is awaited, damaged or a light copy keeps its precedence too.
        let is_unknown = |error: ClientError| error.message().code() == Some(NO_SUCH_PAGE);
        if !self.page_name(page).is_err_and(is_unknown) {
            return Ok(None);
        }

        match self.locate_proposal(None, page) {
            Err(error) if error.kind() == ErrorKind::NotFound => Err(ClientError::not_found(
                message!("there is no page `{page}` here, and ").because(error.message()),
            )),
            found => found.map(Some),
        }
    }

    /// The proposal, batch or request whose id begins with these digits, in any state. Without a page, in the user's pages.
    pub fn locate_proposal(&mut self, page: Option<&str>, id: &str) -> Result<NamedItem> {
        let digits = parse::parse_id_prefix(id).map_err(ClientError::invalid)?;
        let found =
            self.call(calls::timeline::LocateProposal { page: page.map(str::to_owned), digits });

        if found.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound)
            && let Ok(request) = self.petition(id)
        {
            return Ok(match self.locate_proposal_of(&request) {
                Some(place) => NamedItem::Proposal(place),
                None => NamedItem::Request(Box::new(request)),
            });
        }
        found.map(NamedItem::Proposal)
    }

    /// The id of the proposal or batch that was made from a request. Any other id is returned as it is.
    pub fn resolve_request_id(&mut self, id: &str) -> String {
        match self.locate_proposal(None, id) {
            Ok(NamedItem::Proposal(place)) if !place.id.has_hex_prefix(id) => place.id.to_string(),
            _ => id.to_owned(),
        }
    }

    /// The batch of a request's proposals, or its proposal. `None` also if a batch has its names among those of other requests.
    pub(crate) fn locate_proposal_of(&mut self, request: &Petition) -> Option<ProposalPlace> {
        let page = request.page_id.to_string();
        let operation = request.proposal?;
        let locate = |client: &mut Client, id: Id| {
            client
                .call(calls::timeline::LocateProposal {
                    page: Some(page.clone()),
                    digits: id.to_string(),
                })
                .ok()
        };

        let batch = self.call(calls::timeline::FindBatchOf { page: request.page_id, operation });
        let whole = locate(self, batch.ok()?.unwrap_or(operation))?;
        if self.proposal_card(&whole).ok()?.change.requests.listed.len() <= 1 {
            return Some(whole);
        }
        locate(self, operation).filter(|_| request.parts.len() == 1)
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
