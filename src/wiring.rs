//! The list of features. Each file implements the hooks of one part of the core, by calling the features that have a part in it.
//!
//! No other module imports this one. [`crate::hooks`] explains how the core reaches it.

mod cli;
mod client;
mod config;
mod console;
mod daemon;
mod handlers;
mod node;
mod peers;
mod text;
