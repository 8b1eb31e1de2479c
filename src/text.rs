//! Turns the data of [`crate::api`] into sentences, for the command line, the console and MCP alike.

pub mod problem;
