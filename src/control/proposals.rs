//! Requests and responses about proposals, petitions and the inbox. Version 0.3 does not know them.

use serde::{Deserialize, Serialize};

use crate::{
    api::{
        inbox::Inbox,
        petition::{Petition, PetitionList},
        proposal::ProposalList,
    },
    key::RawKey,
    page::entry::Rdata,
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
}
