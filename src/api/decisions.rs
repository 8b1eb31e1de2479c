//! Requests and responses about proposals, petitions and the inbox.

use serde::{Deserialize, Serialize};

use crate::{
    api::{
        inbox::Inbox,
        page::JoinProgress,
        petition::{Petition, PetitionList, RequestDraft},
        proposal::ProposalList,
    },
    id::Id,
    key::RawKey,
    page::{
        entry::Rdata,
        name::{Name, Owner},
    },
};

/// `page` is a page's name, or the first digits of its id.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ProposalRequest {
    /// A part of a page's open proposals, after the first `after`. `all` includes ended proposals.
    List {
        page: String,
        all: bool,
        after: usize,
    },
    /// A proposal, or a batch with its first proposals, by id prefix.
    Find {
        page: String,
        prefix: String,
    },
    /// A batch with all its proposals, by id prefix.
    Batch {
        page: String,
        prefix: String,
    },
    Inbox {
        key: RawKey,
    },
    /// Submits a signed petition from this machine (G13).
    Ask {
        petition: Rdata,
    },
    /// Submits a participant's signed refusal of a petition.
    Refuse {
        refusal: Rdata,
    },
    /// A petition to any stored page, by id prefix.
    Petition {
        prefix: String,
    },
    /// Waiting petitions to a page. `all` includes decided and expired petitions.
    Petitions {
        page: String,
        all: bool,
    },
    /// Petitions to any page that were made on this machine.
    OwnPetitions,
    /// The present records of the names that a request is to change. The page may be a light copy.
    DraftRequest {
        page: String,
        author: RawKey,
        owners: Vec<Owner>,
    },
    /// Fetches a page for a request, without trusting it.
    FetchForRequest {
        name: Name,
        page: Id,
    },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ProposalAnswer {
    List(ProposalList),
    /// One proposal, or one batch with its proposals.
    Found(ProposalList),
    Inbox(Inbox),
    /// A petition, and the statement of its author.
    Petition(Box<Petition>, Rdata),
    Petitions(PetitionList),
    RequestDraft(RequestDraft),
    /// `None` if the page was here before.
    Fetched(Option<JoinProgress>),
}
