//! Plain typed data that the daemon returns to the command line, the console and MCP.
//!
//! It holds no sentences: [`crate::text`] makes them.

pub mod calls;
pub mod change;
pub mod effect;
pub mod error;
pub mod freshness;
pub mod history;
pub mod inbox;
pub mod links;
pub mod lookup;
pub mod machines;
pub mod news;
pub mod owners;
pub mod page;
pub mod peers;
pub mod people;
pub mod petition;
pub mod problem;
pub mod proposal;
pub mod quorum;
pub mod status;
pub mod trace;
pub mod tree;
pub mod undo;
pub mod uninstall;
pub mod upstream;
pub mod user_files;
