//! How the core reaches the features without importing them.
//!
//! Each layer declares what it needs from features as a small trait in its own `hooks` module, and calls that trait on
//! [`Features`]. The top of the program implements the traits in `crate::wiring`. They are bound when the program is compiled,
//! so a query pays for no dynamic call.
//!
//! A feature keeps its state in the [`Extensions`](djdns_base::util::extensions::Extensions) of the node, the network, the peers or the daemon.

/// All features of the program.
pub(crate) struct Features;
