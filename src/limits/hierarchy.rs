//! Limits for linked pages: the search for their hosts (D11), and followed trees (N14).

use std::time::Duration;

use djdns_base::limits::MIB;
use djdns_sync::limits::WANTS_MAX;

/// The pause between two checks of one peer (choice: half of the requests that a peer accepts).
pub(crate) const CLAIM_CHECK_PAUSE: Duration = Duration::from_millis(20);
/// The bytes of a genesis or of certificates in such a check (choice: thousands of participants).
pub(crate) const CLAIM_CHECK_BYTES_MAX: usize = 4 * MIB;

/// When a call for a missing page asks for an introduction (choice: a query waits three seconds for several pages).
pub(crate) const HOST_INTRODUCTION_AFTER: Duration = Duration::from_millis(250);
/// The pause before the parent of a page is reported to a peer again, first and at most (choice: doubled each time).
pub(crate) const PARENT_REPORT_RETRY: Duration = Duration::from_secs(2);
pub(crate) const PARENT_REPORT_RETRY_MAX: Duration = Duration::from_secs(3600);

/// The size of a followed tree, unless the user sets one (choice: as for the pages that queries bring).
pub(crate) const TREE_DEFAULT_BYTES: u64 = 1024 * MIB as u64;
/// The followed trees (choice: a tree covers a whole hierarchy).
pub(crate) const TREES_MAX: usize = 64;
/// The pages of one tree, and the links in them (choice: several times the largest registry that was tried).
pub(crate) const TREE_PAGES_MAX: u64 = 10_000;
pub(crate) const TREE_LINKS_MAX: u64 = 100_000;
/// The pages of trees that are requested at once, and that are downloaded at once (choice: queries come first).
pub(crate) const TREE_LOOKUPS_MAX: usize = WANTS_MAX / 4;
pub(crate) const TREE_DOWNLOADS_MAX: usize = 4;
/// After this long without a source, a page leaves its download's place to the next page (choice: some round trips).
pub(crate) const TREE_SOURCE_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause before a page of a tree is requested again, first and at most (choice: doubled each time).
pub(crate) const TREE_RETRY_DELAY: Duration = Duration::from_secs(15);
pub(crate) const TREE_RETRY_DELAY_MAX: Duration = Duration::from_secs(3600);
/// The least pause between two passes over the trees (choice: a small page arrives in that time).
pub(crate) const TREE_PASS_PAUSE: Duration = Duration::from_millis(100);
