//! Blocklists: their formats, and the table that a query is looked up in. It uses no clock, files or sockets.
//!
//! [`ListParser`] turns the chunks of a download into a [`CompiledList`], which has a stored form. [`BlockTable`] merges the lists.
//!
//! A list keeps no names, only a sorted array with eight bytes for each rule. A lookup hashes a name, and reads about two cache
//! lines, however long the list is. A finite state transducer (the crate `fst`) would be exact. But it follows a transition for each
//! byte of a name, is built from all names in sorted order, and shares little among the random names that fill large lists.
//!
//! The price is that a list cannot be printed, and that two names can have the same 52 bits of hash. With a million rules, one in
//! 4.5 billion names matches by accident, and with 20 million one in 225 million. A query tries its name and the few names above it.
//! The hash needs no secret: an author who wants to block a name can simply list it.

mod formats;
mod lines;
mod list;
mod parser;
mod refusal;
mod rule;
mod rule_set;
mod table;
#[cfg(test)]
mod tests;

pub use self::{
    list::{CompiledList, ListCounts, StoredListError},
    parser::{ListBudget, ListParser},
    refusal::ListRefusal,
    table::{BlockTable, ListMatch},
};
