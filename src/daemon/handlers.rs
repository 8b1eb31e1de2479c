//! The handlers of calls, and the reports of the HTTP API.
//!
//! A report that needs only pages takes a [`Node`]. A report that also needs sockets or peers takes an `Api`.

use djdns_api::{
    error::daemon::DaemonError, failure::Failure, text::error::peer::describe_peers_off,
};
use djdns_node::Node;
use djdns_peers::PeersService;

use super::handle::DaemonHandle;

mod absences;
mod admissions;
mod after_restore;
pub mod attestations;
pub(crate) mod batch;
pub(crate) mod beacon;
mod block;
pub(crate) mod carry_over;
mod clock;
mod content;
mod copied_home;
pub(crate) mod effect;
pub mod entry_version;
pub(crate) mod excerpt;
pub(crate) mod explain;
mod export;
mod fates;
mod files;
pub mod forget;
pub mod grants;
pub(crate) mod history;
pub mod hooks;
mod host_addresses;
pub(crate) mod invitations;
pub mod keys;
mod light;
mod light_successors;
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
mod objections;
mod old_node;
pub(crate) mod open_already;
pub(crate) mod operations;
mod overridden_votes;
mod owners;
pub mod pages;
mod participant_inbox;
mod people;
mod petition_changes;
pub(crate) mod petitions;
pub mod plan;
pub mod problems;
mod proofs;
pub mod proposal_list;
mod proposals;
mod queries;
pub mod quorum;
mod reader_news;
pub(crate) mod reading;
pub(crate) mod references;
pub mod registry;
mod removed;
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
pub(crate) mod stats;
pub(crate) mod status;
mod stops;
mod successor_summary;
pub(crate) mod successors;
mod survey;
#[cfg(test)]
mod tests;
mod transfer;
mod tree;
pub(crate) mod trust;
mod unchosen;
mod undo;
pub(crate) mod undone;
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
