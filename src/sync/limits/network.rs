//! Limits of connections between nodes (N1, N6).

use std::time::Duration;

use djdns_page::limits::NAME_BYTES_MAX;

/// Silence after which a peer is shown as silent (choice: one keep-alive and one check missed).
pub const NETWORK_SILENT: Duration = Duration::from_secs(8);

/// Pauses before a page with few or no peers looks for more: after a new peer, then, and at most
/// (choice).
pub(crate) const MEET_FIRST: Duration = Duration::from_secs(4);
pub(crate) const MEET_INTERVAL_MAX: Duration = Duration::from_secs(3600);

/// Introductions for one peer: at once, and then one in each interval (N9, choice: a few a minute).
pub const INTRODUCTIONS_PER_PEER: u64 = 12;
pub const INTRODUCTIONS_PER_PEER_EVERY: Duration = Duration::from_secs(5);
/// Introductions for all peers together (N9, choice: four busy peers).
pub(crate) const INTRODUCTIONS_ALL: u64 = 48;
pub(crate) const INTRODUCTIONS_ALL_EVERY: Duration = Duration::from_secs(1);
/// Of its introductions, those that a node keeps for its users and does not use by itself (choice: half).
pub const INTRODUCTIONS_KEPT: u64 = INTRODUCTIONS_PER_PEER / 2;
/// When each of two introduced nodes calls the other, from the introduction on (N9, choice: the second call makes good for
/// one lost packet before QUIC does after a second, the third for a slow neighbour).
pub(crate) const INTRODUCTION_CALLS: [Duration; 3] =
    [Duration::ZERO, Duration::from_millis(250), Duration::from_millis(1500)];
/// The longest time until two introduced nodes are connected (choice: the last call, with a lost packet).
pub(crate) const INTRODUCTION_TIME: Duration = Duration::from_secs(4);

/// Octets of the salt in a question for the pages of keys (N10, choice: 128 bits never repeat by chance).
pub(crate) const MEMBERSHIP_SALT_BYTES: usize = 16;
/// Keys in one such question (N10, choice: people have a few).
pub const MEMBERSHIP_KEYS_MAX: usize = 16;
/// Memberships in one answer (N10, choice: more pages than most people take part in).
pub(crate) const MEMBERSHIPS_MAX: usize = 32;
/// Bytes of one answer: a page id, the longest name, and their heads, for each membership.
pub const MEMBERSHIP_ANSWER_BYTES_MAX: usize = MEMBERSHIPS_MAX * (NAME_BYTES_MAX + 40) + 4;
/// Participants that are compared for one question (N10, choice: some hundredths of a second).
pub(crate) const MEMBERSHIP_COMPARED_MAX: usize = 65_536;
/// Questions that one peer may ask: at once, and then one in each interval (N10, choice: `watch djdns inbox`).
pub(crate) const MEMBERSHIP_QUESTIONS_PER_PEER: u64 = 30;
pub(crate) const MEMBERSHIP_QUESTIONS_PER_PEER_EVERY: Duration = Duration::from_secs(2);
/// Questions of all peers together (N10, choice: a few hundredths of one processor).
pub(crate) const MEMBERSHIP_QUESTIONS_ALL: u64 = 60;
pub(crate) const MEMBERSHIP_QUESTIONS_ALL_EVERY: Duration = Duration::from_millis(500);
