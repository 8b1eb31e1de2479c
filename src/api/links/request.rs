//! Requests and responses about the links between pages.

use serde::{Deserialize, Serialize};

use super::{CheckedLink, NewLink, ParentPage};
use crate::{api::news::ClubNews, id::Id, key::PublicKey, page::name::Name};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LinksRequest {
    /// Fetches the trusted pages above a name, and finds the page that can link it.
    Parent { name: Name },
    /// The trusted parent of a stored page, or else the parent that another member has reported (N15).
    WatchedParent { page: Id },
    /// The beacons for a new link. With an invitation, the node also connects to the inviting node.
    Beacons { parent: String, page: Id, invitation: Option<String> },
    /// Checks links, and waits some seconds for peers that have their pages.
    Check { parent: String, links: Vec<NewLink> },
    /// What other pages have lately decided about the pages and names of these keys. Without keys, about all own pages.
    News { keys: Vec<PublicKey> },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LinksAnswer {
    Parent(ParentPage),
    Beacons(Vec<String>),
    Checked(Vec<CheckedLink>),
    News(Vec<ClubNews>),
}
