//! The calls about the links between pages.

use djdns_base::id::Id;
use djdns_page::name::Name;

use crate::{
    control::call::declare_calls,
    links::{CheckedLink, NewLink, ParentPage},
};

declare_calls! {
    /// Fetches the trusted pages above a name, and finds the page that can link it.
    FindParent { name: Name } -> ParentPage;
    /// The trusted parent of a stored page, or else the parent that another member has reported (N15).
    FindWatchedParent { page: Id } -> ParentPage;
    /// The beacons for a new link. With an invitation, the node also connects to the inviting node.
    ListLinkBeacons { parent: String, page: Id, invitation: Option<String> } -> Vec<String>;
    /// Checks links, and waits some seconds for peers that have their pages.
    CheckLinks { parent: String, links: Vec<NewLink> } -> Vec<CheckedLink>;
}
