//! Limits for linked pages: the search for their hosts (D11), and followed trees (N14).

use std::time::Duration;

use djdns_beacon::limits::NETWORK_OUTBOUND_MAX;

use super::{PAGES_TOLD_MAX, WANTS_MAX};

/// The nodes that a parent's host remembers for one link (choice: a few of a club's machines).
pub(crate) const LINK_HOSTS_MAX: usize = 4;
/// The links for which a host remembers nodes (choice: several times the largest registry that was tried; at most 20 MB).
pub(crate) const LINKS_REMEMBERED_MAX: usize = 16_384;
/// After this long without contact, a remembered node gives way to another node of its rank (choice: a holiday).
pub(crate) const LINK_HOST_REPLACEABLE_AFTER: Duration = Duration::from_hours(14 * 24);
/// How exact the time of that contact is (choice: the file is rarely written).
pub(crate) const LINK_HOST_TIME_RESOLUTION: Duration = Duration::from_secs(86_400);
/// The pages that one peer can claim to hold (choice: all that it lists when it connects, and as many later).
pub(crate) const PAGE_CLAIMS_MAX: usize = 2 * PAGES_TOLD_MAX;
/// How soon one claim is checked again (choice: peers repeat their claims every 15 minutes).
pub(crate) const CLAIM_CHECK_INTERVAL: Duration = Duration::from_secs(600);
/// After this many failed checks, the other claims of a connection are ignored (choice: a page may just have been removed).
pub(crate) const CLAIM_FAILURES_MAX: u32 = 8;
/// The pause before a host searches again for a lost page, first and at most (choice: doubled each time).
pub(crate) const LOST_PAGE_SEARCH_PAUSE: Duration = Duration::from_secs(15);
pub(crate) const LOST_PAGE_SEARCH_PAUSE_MAX: Duration = Duration::from_secs(600);
/// The searches for all lost pages, as a burst and then one in each period (choice: the DHT allows no more).
pub(crate) const LOST_PAGE_SEARCHES_BURST: u64 = 16;
pub(crate) const LOST_PAGE_SEARCHES_PERIOD: Duration = Duration::from_secs(2);

/// The peers of the parent that one round of a search asks (choice: one of them may be old or dishonest).
pub(crate) const HOST_SEARCH_PEERS: usize = 4;
/// The nodes of one response that are called (choice: one of them may be off).
pub(crate) const HOST_SEARCH_CALLS: usize = 3;
/// The pause between rounds, first and at most (choice: doubled each time).
pub(crate) const HOST_SEARCH_PAUSE: Duration = Duration::from_secs(1);
pub(crate) const HOST_SEARCH_PAUSE_MAX: Duration = Duration::from_secs(8);
/// The rounds of a search for a missing page (choice: about a minute), and for a stored page.
pub(crate) const HOST_SEARCH_ROUNDS: u32 = 10;
pub(crate) const HOST_REFRESH_ROUNDS: u32 = 2;
/// The searches that may run when a search for a stored page begins. Missing pages have the limit [`WANTS_MAX`].
pub(crate) const HOST_REFRESHES_MAX: usize = WANTS_MAX / 2;
/// With more outbound peers, a host of a page that the user did not choose is disconnected (choice: space for the next calls).
pub(crate) const OUTBOUND_WITH_HOSTS_MAX: usize = NETWORK_OUTBOUND_MAX * 5 / 8;
/// How long queries wait for the open statements of a page that has arrived (choice: the timeout of one request).
pub(crate) const NEW_PAGE_HOLD_BACK_TIMEOUT: Duration = Duration::from_secs(10);

/// The least time for which queries wait for a host after a stranger has sent a small page (choice: a connection on a LAN).
pub(crate) const HOST_WAIT_MIN: Duration = Duration::from_millis(50);
/// Rounds of a search in which one source of a missing page is enough (choice: 7 s).
pub(crate) const HOST_SEARCH_ONE_SOURCE_ROUNDS: u32 = 3;
