//! The calls about the hierarchy of pages (N14).

use super::{Hierarchy, TreeRequest};
use crate::{
    api::calls::declare_calls,
    control::request::{Answer, Request},
};

declare_calls! {
    tree(request: TreeRequest) -> Hierarchy = Request::Tree(request), Answer::Tree(hierarchy) => hierarchy;
}
