//! The calls about the hierarchy of pages (N14).

use crate::{
    api::{
        internal::{InternalAnswer, InternalRequest},
        tree::{PageHierarchy, TreeRequest, UnservedRootNames},
    },
    control::calls::declare_calls,
    id::Id,
};

declare_calls! {
    internal;
    tree(request: TreeRequest) -> PageHierarchy = InternalRequest::Tree(request), InternalAnswer::Tree(hierarchy) => hierarchy;
    root_names(root: Id, agrees: Option<bool>) -> UnservedRootNames
        = InternalRequest::RootNames(root, agrees), InternalAnswer::RootNames(names) => names;
}
