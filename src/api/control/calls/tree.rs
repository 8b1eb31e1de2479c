//! The calls about the hierarchy of pages (N14).

use djdns_base::id::Id;

use crate::{
    control::call::declare_calls,
    tree::{PageHierarchy, UnservedRootNames},
};

declare_calls! {
    /// The trusted pages with the pages below them, and the followed trees.
    ListHierarchy -> PageHierarchy;
    /// Keeps every page below a page. `None` keeps the size limit, or sets the default.
    FollowTree { page: String, bytes_max: Option<u64> } -> PageHierarchy;
    /// Stops following the tree at a page.
    UnfollowTree { page: String } -> PageHierarchy;
    /// The unserved entries of a root page, after the user's answer about its reverse names is stored.
    ListUnservedRootNames { root: Id, agrees: Option<bool> } -> UnservedRootNames;
}
