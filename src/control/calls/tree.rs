//! The calls about the hierarchy of pages (N14).

use crate::{
    api::{
        internal::{InternalAnswer, InternalRequest},
        tree::{Hierarchy, TreeRequest},
    },
    control::calls::declare_calls,
};

declare_calls! {
    internal;
    tree(request: TreeRequest) -> Hierarchy = InternalRequest::Tree(request), InternalAnswer::Tree(hierarchy) => hierarchy;
}
