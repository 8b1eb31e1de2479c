//! The calls of the core. The calls of a feature are in that feature's `calls.rs`.
//!
//! An argument `page` of the type `String` is a page's name, or the first digits of its id.

pub mod block;
pub mod carry_over;
pub mod content;
mod copies;
mod files;
pub mod grants;
pub mod links;
mod names;
mod news;
mod node;
pub mod owners;
mod pages;
pub mod people;
pub mod plan;
mod proposals;
mod reviews;
pub mod seats;
pub mod successors;
pub mod timeline;
pub mod transfer;
pub mod tree;
pub mod trust;
pub mod vote;
pub mod vote_flow;

pub use self::{
    copies::*, files::*, names::*, news::*, node::*, pages::*, proposals::*, reviews::*,
};
