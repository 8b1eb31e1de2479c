//! The features. `crate::wiring` connects them with the core.
//!
//! A feature has one folder. A file that is named like a layer of the core holds the feature's part of that layer, and may
//! import what that layer may import. All other files are pure.
//!
//! | file | holds |
//! |---|---|
//! | `limits` | limits, each with its unit and reason |
//! | `api`, `calls` | requests and replies as plain data, and the table that pairs them |
//! | `text` | the sentences of failures and notes |
//! | `config` | settings |
//! | `store`, `node` | files, and the state that belongs to a [`Node`] |
//! | `network`, `dns`, `http`, `peers`, `daemon` | what runs in the daemon |
//! | `handlers` | the daemon's side of the calls |
//! | `client` | the methods of [`crate::client::Client`] |
//! | `cli`, `console`, `mcp` | commands, views and tools |
//!
//! A feature may import only the features before it: `web`, `updates`, `music`, `agents`, `sites`, `services`, `gateway`, `system`.
//! `docs/internals/development.md` describes how to add a command.

pub(crate) mod agents;
pub(crate) mod gateway;
pub(crate) mod music;
pub(crate) mod services;
pub(crate) mod sites;
pub(crate) mod system;
pub(crate) mod updates;
pub(crate) mod web;
