//! Limits for meeting nodes behind routers (D8 to D10).

use std::time::Duration;

/// The interval while callers are expected, and how long that is after an invitation or a start (choice).
pub(crate) const DOORBELL_EAGER_POLL_INTERVAL: Duration = Duration::from_secs(4);

pub(crate) const MEETING_PUNCH_INTERVAL: Duration = Duration::from_secs(10);
/// When a caller that was not called back sends ordinary packets (choice: two polls).
pub(crate) const MEETING_CALL_AFTER: Duration = Duration::from_secs(30);
/// How long a node has to be unreachable before background meetings do that too (choice).
pub(crate) const MEETING_CALL_AFTER_UNREACHABLE: Duration = Duration::from_secs(300);
/// How long meetings fail until there is only one in a slot (choice: announcements of a stopped node have expired by then).
pub(crate) const MEETING_BACKOFF_AFTER: Duration = Duration::from_secs(3600);
/// Unanswered calls back to one address in that time, after which there is only one in a slot (choice: an old ring is
/// heard 16 times at most).
pub(crate) const CALLBACKS_BEFORE_BACKOFF: usize = 20;
/// How long `djdns connect` waits for a call back (choice: one poll and a lookup).
pub(crate) const MEETING_CALLBACK_TIMEOUT: Duration = Duration::from_secs(25);
/// Addresses of one short beacon whose doorbells are rung (choice: the present one and the one before).
pub(crate) const SHORT_BEACON_DOORBELLS_MAX: usize = 2;
/// Addresses whose meetings are remembered (choice).
pub(crate) const MEETINGS_REMEMBERED_MAX: usize = 256;
/// How long an invitation waits for the public address after the node began to enter the DHT (choice).
pub(crate) const INVITATION_ADDRESS_TIMEOUT: Duration = Duration::from_secs(15);
/// How long it waits for a first introducer, counted from the same moment (choice: a lookup and a probe).
pub(crate) const INVITATION_INTRODUCER_TIMEOUT: Duration = Duration::from_secs(5);

/// Interval at which the public address is checked (choice: 1 MB a day; it also keeps the router's port).
pub(crate) const ADDRESS_CHECK_INTERVAL: Duration = Duration::from_secs(15);
/// DHT nodes that are asked for it when it may have changed, and the timeout (choice).
pub(crate) const ADDRESS_CHECK_NODES: usize = 5;
pub(crate) const ADDRESS_CHECK_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval at which peers are asked whether they reach this node (choice).
pub(crate) const REACHABILITY_CHECK_INTERVAL: Duration = Duration::from_secs(1800);
/// Pause between opening the own router and calling an introduced node (choice: the neighbour's message may take longer
/// to one side).
pub(crate) const INTRODUCTION_HEAD_START: Duration = Duration::from_millis(300);
