//! Limits of connections between nodes (N1, N6).

use std::time::Duration;

/// Time for a direct connection before peers are asked for an introduction (choice: a slow handshake).
pub(crate) const INTRODUCTION_AFTER: Duration = Duration::from_secs(1);
/// Time for both before the introducers of a node are looked up in the DHT (choice: most introductions have worked by then).
pub(crate) const INTRODUCER_LOOKUP_DELAY: Duration = Duration::from_secs(2);
/// The longest wait for a peer that is asked for an introduction (choice: its sync engine may be busy for 2 s).
pub(crate) const INTRODUCTION_PATIENCE: Duration = Duration::from_secs(3);
/// Peers asked for one introduction at a time (choice: each that knows the node asks it to call).
pub(crate) const INTRODUCTION_ASKED: usize = 3;
/// Addresses at which one node is called, if neighbours see several (choice: one neighbour may lie).
pub(crate) const INTRODUCTION_ADDRESSES: usize = 2;

/// The longest wait of a user for the answers (choice: most peers answer in a tenth of it).
pub(crate) const MEMBERSHIP_PATIENCE: Duration = Duration::from_secs(1);
/// The longest wait for the answer of one peer (choice: a late one still shows that the peer understands the question).
pub(crate) const MEMBERSHIP_ANSWER_PATIENCE: Duration = Duration::from_secs(5);
/// Pages of peers that a user is offered at once, those that most peers have first (choice: some lines).
pub(crate) const MEMBERSHIPS_OFFERED_MAX: usize = 32;
