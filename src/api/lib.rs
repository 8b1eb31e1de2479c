//! The calls of a node, their plain data, the sentences that are made from that data, and the control socket that carries it.
//!
//! It does not know how a call is answered or shown. Of features it has only the data that reports contain.
//!
//! [`text`] has the sentences, and [`control`] the calls and their socket. All other modules are data, and hold no sentences.

#![warn(clippy::unwrap_used, unreachable_pub)]

pub mod absence;
pub mod admissions;
pub mod block;
pub mod carry_over;
pub mod change;
pub mod content;
pub mod control;
pub mod copied_home;
pub mod draft;
pub mod effect;
pub mod error;
mod examples;
pub mod excerpt;
pub mod failure;
pub mod fate;
pub mod features;
pub mod files;
pub mod freshness;
pub mod grants;
pub mod history;
pub mod inbox;
pub mod increment;
pub mod item;
pub mod light;
pub mod limits;
pub mod links;
pub mod lookup;
pub mod machines;
pub mod memory;
pub mod message_json;
pub mod missing_key;
pub mod names;
pub mod news;
pub mod old_key;
pub mod owners;
pub mod page;
pub mod peers;
pub mod people;
pub mod petition;
pub mod plan;
mod prevalidated;
pub mod problem;
pub mod proposal;
pub mod public_names;
pub mod queries;
pub mod quorum;
pub mod reader_news;
pub mod report;
pub mod review;
pub mod search;
pub mod seats;
pub mod sentence;
pub mod shares;
pub mod side_effect;
pub mod space;
pub mod status;
mod subject;
pub mod successors;
pub mod testing;
pub mod text;
pub mod timeline;
pub mod totals;
pub mod trace;
pub mod tree;
pub mod trust;
pub mod undo;
pub mod uninstall;
pub mod upstream;
pub mod user_files;
pub mod vote;
pub mod vote_flow;
pub mod zone_sender;
