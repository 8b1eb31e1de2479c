//! The hash trees of songs and sites, the rules for serving their pieces, and the one scheduler that decides what is fetched from which
//! peer (C1, C3).
//!
//! It does not know what a file means or where it is kept, and uses no runtime.
//!
//! A piece has a mebibyte. The hashes of all pieces lead to the root that a TRACK record names, so every piece is
//! checked by itself, and so is any range of its blocks. This module decides; `djdns_store::content` keeps the bytes, and
//! `djdns::peers` moves them.

#![warn(clippy::unwrap_used, unreachable_pub)]

pub mod blocks;
pub mod budget;
pub mod claims;
pub mod digest;
pub mod first_copies;
pub mod limits;
pub mod message;
pub mod pieces;
pub mod replicas;
pub mod scheduler;
pub mod tree;
pub mod uploads;
