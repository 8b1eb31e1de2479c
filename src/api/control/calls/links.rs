//! The calls about the links between pages.

use djdns_base::id::Id;
use djdns_page::{
    entry::RecordSet,
    name::{Name, Owner},
};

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
    /// The entries that a link at this name would hide in a stored parent, relative to that name.
    ListNamesToMove { parent: String, name: Name } -> Vec<(Owner, Vec<RecordSet>)>;
    /// Checks links, and waits some seconds for peers that have their pages.
    CheckLinks { parent: String, links: Vec<NewLink> } -> Vec<CheckedLink>;
}
