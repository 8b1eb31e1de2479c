//! The calls about the hierarchy of pages (N14).

use crate::{
    api::{
        request::{Answer, Request},
        tree::{Hierarchy, TreeRequest},
    },
    control::calls::declare_calls,
};

declare_calls! {
    tree(request: TreeRequest) -> Hierarchy = Request::Tree(request), Answer::Tree(hierarchy) => hierarchy;
}
