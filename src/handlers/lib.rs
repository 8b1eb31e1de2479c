//! The handlers of calls, which turn the state of a node and its records of proposals into reports and reviews.
//!
//! They never have an identity key, cannot read a log, and do not know who shows a report. They run in the daemon, or in a command's process
//! if no daemon runs.
//!
//! A report that needs only pages takes a [`Node`]. A report that also needs sockets or peers takes an `Api`.

#![warn(clippy::unwrap_used, unreachable_pub)]

use djdns_api::{
    error::daemon::DaemonError, failure::Failure, text::error::peer::describe_peers_off,
};
use djdns_daemon::handle::DaemonHandle;
use djdns_node::Node;
use djdns_peers::PeersService;

mod absences;
mod admissions;
mod after_restore;
pub mod attestations;
mod batch;
mod beacon;
mod block;
mod carry_over;
mod clock;
mod content;
mod copied_home;
mod effect;
pub mod entry_version;
mod excerpt;
mod explain;
mod export;
mod fates;
mod files;
pub mod forget;
pub mod grants;
mod history;
pub mod hooks;
mod host_addresses;
mod invitations;
pub mod keys;
mod light;
mod light_successors;
pub mod limits;
mod link_checks;
mod link_endorsements;
mod link_requests;
mod link_seals;
mod link_standing;
mod linked_page;
mod links;
mod machines;
mod marks;
mod member_grants;
mod membership_news;
mod name_ends;
mod name_news;
pub mod names;
mod newcomers;
pub mod news;
mod node_state;
#[cfg(test)]
mod node_tests;
mod objections;
mod old_node;
mod open_already;
mod operations;
mod overridden_votes;
mod owners;
pub mod pages;
mod participant_inbox;
mod people;
mod petition_changes;
mod petitions;
pub mod plan;
pub mod problems;
mod proofs;
pub mod proposal_list;
mod proposals;
mod queries;
pub mod quorum;
mod reader_news;
mod reading;
mod references;
pub mod registry;
mod removed;
pub mod reporter;
mod requested;
pub mod resolve;
pub mod review;
mod seal_progress;
mod seats;
pub mod session;
pub mod session_state;
mod side_effects;
mod silent_voters;
mod statements;
mod stats;
mod status;
pub mod status_server;
mod stops;
mod successor_summary;
mod successors;
mod survey;
#[cfg(test)]
mod tests;
mod transfer;
mod tree;
mod trust;
mod unchosen;
mod undo;
mod undone;
pub mod upload;
mod vote;
mod vote_flow;

/// The sources of reports: a node, and the daemon that serves it.
#[derive(Clone, Copy)]
pub struct Api<'a> {
    pub node: &'a Node,
    /// `None` if a command has opened the data directory itself.
    pub daemon: Option<&'a DaemonHandle>,
}

impl<'a> Api<'a> {
    /// The API of a node that a daemon serves.
    pub fn new(node: &'a Node, daemon: &'a DaemonHandle) -> Api<'a> {
        Api { node, daemon: Some(daemon) }
    }

    /// The API of a node without a daemon.
    pub fn offline(node: &'a Node) -> Api<'a> {
        Api { node, daemon: None }
    }

    /// The daemon's peers, once they have started.
    pub fn peers(self) -> Option<&'a PeersService> {
        self.daemon?.peers()
    }

    /// The running daemon.
    pub fn require_daemon(self) -> Result<&'a DaemonHandle, Failure> {
        self.daemon.ok_or_else(|| DaemonError::NotRunning.into())
    }

    /// The peers of the running daemon.
    fn require_peers(self) -> Result<&'a PeersService, Failure> {
        self.require_daemon()?.peers().ok_or_else(|| Failure::unreachable(describe_peers_off()))
    }
}

/// Adds the handlers of the core.
fn register(handlers: &mut registry::Handlers) {
    block::register(handlers);
    carry_over::register(handlers);
    content::register(handlers);
    excerpt::register(handlers);
    export::register(handlers);
    files::register(handlers);
    history::register(handlers);
    invitations::register(handlers);
    light::register(handlers);
    links::register(handlers);
    member_grants::register(handlers);
    name_ends::register(handlers);
    names::register(handlers);
    news::register(handlers);
    node_state::register(handlers);
    owners::register(handlers);
    pages::register(handlers);
    people::register(handlers);
    plan::register(handlers);
    proofs::register(handlers);
    proposals::register(handlers);
    queries::register(handlers);
    review::register(handlers);
    seats::register(handlers);
    successors::register(handlers);
    transfer::register(handlers);
    tree::register(handlers);
    trust::register(handlers);
    upload::register(handlers);
    vote::register(handlers);
    vote_flow::register(handlers);
}
