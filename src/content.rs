//! Content that pages list: its hash tree, its pieces, and how they are fetched and served (C1, C3).
//!
//! A piece has a mebibyte. The hashes of all pieces lead to the root that a TRACK record names, so every piece is
//! checked by itself. This module decides; `crate::store::content` keeps the bytes, and
//! `crate::peers` moves them.

pub(crate) mod budget;
pub(crate) mod claims;
pub(crate) mod digest;
pub(crate) mod fetch;
pub(crate) mod message;
pub(crate) mod pieces;
pub(crate) mod replicas;
pub(crate) mod tree;
pub(crate) mod uploads;
