//! The set-up of the machine: djdns as a service, as the nameserver, and on the ports of https.
//!
//! It knows nothing of votes or peers. No other crate changes the system's resolver or trusted roots.

#![warn(clippy::unwrap_used, unreachable_pub)]

pub mod api;
mod cli;
pub mod client;
mod console;
mod daemon;
mod hooks;
pub(crate) mod limits;
mod text;

pub use self::hooks::FEATURE;

#[cfg(test)]
const TEST_FEATURES: djdns_base::features::FeatureList =
    djdns_base::features::FeatureList(&[FEATURE]);
