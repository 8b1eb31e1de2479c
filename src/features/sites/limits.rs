//! Limits of sites: their files and parts, and what a node keeps of them (W1).

use std::time::Duration;

use djdns_base::limits::{KIB, MIB};
use djdns_content::limits::CONTENT_PIECE_BYTES;

/// Bytes of a part (choice: a change replaces at most two parts of the files and two of the index, besides its own bytes).
pub const SITE_PART_BYTES_MAX: usize = 512 * KIB;
/// Bytes of a manifest, which is fetched as one piece.
pub(crate) const SITE_MANIFEST_BYTES_MAX: usize = CONTENT_PIECE_BYTES;

/// Bytes that all archives of a small site may unpack to in the search for secrets (choice: seconds of work for files that never end).
pub(crate) const SITE_UNPACKED_BYTES_BASE: u64 = 1024 * MIB as u64;
/// Further unpacked bytes for each byte of the site (choice: a large site of ordinary archives is searched to its end).
pub(crate) const SITE_UNPACKED_RATIO_MAX: u64 = 4;
/// Bytes that a file in an archive counts for at least (choice: searching as many bytes takes as long as beginning a file).
pub(crate) const SITE_ARCHIVE_ENTRY_BYTES_MIN: u64 = 4 * KIB as u64;
/// Bytes of a ZIP archive inside another archive, which is searched in memory (choice: office documents fit).
pub(crate) const SITE_INNER_ZIP_BYTES_MAX: u64 = 64 * MIB as u64;
/// Layers of archives and compression that are searched for secrets (choice: a document in a compressed tar file in a ZIP archive, and
/// one more).
pub(crate) const SITE_ARCHIVE_DEPTH_MAX: usize = 5;

/// Bytes at the start of a text file that decide its encoding (choice: the head of a page fits, and a slow line brings them at once).
pub(crate) const SITE_INSPECTED_BYTES: usize = 64 * KIB;
/// Bytes of a compressed copy that is sent in place of its file (choice: the first visitor waits until all of it is checked, which is
/// a minute at 5 Mbit/s).
pub(crate) const SITE_COMPRESSED_COPY_BYTES_MAX: u64 = 32 * MIB as u64;
/// Compressed copies of several parts that are in memory at a time for their check (choice: 64 MiB at most).
pub(crate) const SITE_LARGE_COPIES_MAX: usize = 2;
/// Files that are unpacked at a time for visitors (choice: large copies leave room for small ones, and each takes 16 MiB at most).
pub(crate) const SITE_CONCURRENT_UNPACKS_MAX: usize = 4;
/// Bytes of memory for the formats of visited files (choice: about 30,000 files).
pub(crate) const SITE_FORMATS_BYTES_MAX: usize = 8 * MIB;

/// Bytes of memory for the indexes of open sites (choice: four of the largest sites, or thousands of small sites).
pub(crate) const SITE_OPEN_BYTES_MAX: usize = 64 * MIB;
/// Bytes of memory for verified parts (choice: a part holds many small files, which a browser requests together).
pub(crate) const SITE_CACHED_BYTES_MAX: usize = 16 * MIB;
/// Disk space that a part counts for at least (the block of most file systems).
pub(crate) const SITE_PART_DISK_BYTES_MIN: u64 = 4 * KIB as u64;
/// Previous versions of a name that a node keeps for `revert` (choice: the version before a bad one and its correction).
pub(crate) const SITE_PREVIOUS_VERSIONS_MAX: usize = 2;
/// How long a node keeps a version that is no longer served or proposed (choice: a holiday).
pub(crate) const SITE_UNUSED_RETENTION: Duration = Duration::from_hours(30 * 24);
/// How long any peer still gets a version that is no longer served or proposed (choice: a download that has begun can end).
pub(crate) const SITE_REPLACED_PUBLIC_PERIOD: Duration = Duration::from_secs(86_400);
/// How long a version that was published here and is not proposed is never removed for space (choice: time to store it).
pub(crate) const SITE_DRAFT_PROTECTION_PERIOD: Duration = Duration::from_secs(3600);
/// Changes of a name that are searched for earlier versions of its site (choice: a lookup each).
pub(crate) const SITE_HISTORY_STEPS_MAX: usize = 32;
/// Missing parts after which a copy of a site takes only stored parts (choice: each takes [`SITE_SOURCE_TIMEOUT`]).
pub(crate) const SITE_COPY_FAILURES_MAX: usize = 3;
/// Versions of sites that a node keeps track of (choice: a list of less than a megabyte).
pub(crate) const SITE_VERSIONS_MAX: usize = 4096;
/// Parts that a host wants at a time, and that are read ahead for a download (choice: about the largest window of a peer).
pub const SITE_PARTS_AHEAD: usize = 16;
/// Parts that are completed without a reader (choice: 32 MiB of memory at most).
pub(crate) const SITE_LINGERING_PARTS_MAX: usize = 64;
/// How long a fetch continues without a caller (choice: on a slow line it outlasts the reload of the gateway's error page).
pub(crate) const SITE_FETCH_LINGER: Duration = Duration::from_secs(20);
/// How long a visitor waits for a peer that has a part (choice: two rounds of calls to hosts).
pub(crate) const SITE_SOURCE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a visitor waits for the first bytes from such a peer (choice: she should see an explanation by then).
pub(crate) const SITE_SILENCE_TIMEOUT: Duration = Duration::from_secs(15);
/// Versions that a host fetches at a time (choice: an absent version delays no other).
pub(crate) const SITE_CONCURRENT_VERSIONS_MAX: usize = 2;
/// How long a report about proposals waits for missing indexes (choice: a list of proposals stays quick).
pub(crate) const SITE_REVIEW_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a review waits for missing indexes (choice: the report of its proposals has just waited for them).
pub(crate) const SITE_REVIEW_REPEAT_TIMEOUT: Duration = Duration::from_millis(200);
/// Proposals of one response whose files are compared (choice: each needs two indexes in memory).
pub(crate) const SITE_REVIEWS_MAX: usize = 8;
/// Changed files that the report of a proposal lists (choice: a few screens; the counts are always complete).
pub(crate) const SITE_CHANGES_LISTED_MAX: usize = 100;
/// Left-out files, bad links or ignored rules of each kind that a note names (choice: a few lines).
pub(crate) const SITE_NOTE_ITEMS_MAX: usize = 8;
/// Bytes of `_redirects`, and of `_headers` (choice: the limit of IPFS gateways, about a thousand rules).
pub(crate) const SITE_RULES_BYTES_MAX: usize = 64 * KIB;
/// Bytes of one line of those files, and of a path that rules match (choice: a long content security policy fits).
pub(crate) const SITE_RULE_BYTES_MAX: usize = 4 * KIB;
/// Bytes of a text file that is searched for hosts and links, also after unpacking (choice: large bundles of scripts fit).
pub(crate) const SITE_SEARCHED_FILE_BYTES_MAX: u64 = 8 * MIB as u64;
/// Bytes that a voter's node fetches, and bytes that it reads, to search one version (choice: 13 seconds at 40 Mbit/s).
pub(crate) const SITE_SEARCHED_BYTES_MAX: u64 = 64 * MIB as u64;
/// How long that search continues after a look at the proposal (choice: the most bytes arrive in this time).
pub(crate) const SITE_HOST_SCAN_TIMEOUT: Duration = Duration::from_secs(25);

/// Different hosts or links of each kind that are counted (choice: a few megabytes of memory).
pub(crate) const SITE_FINDINGS_COUNTED_MAX: usize = 10_000;
/// Segments of a base path that publishing recognises (choice: `/GROUP/SUBGROUP/PROJECT/VERSION/`).
pub(crate) const SITE_BASE_PATH_SEGMENTS_MAX: usize = 4;
/// The shortest pause between two checks of which sites to keep (choice: votes often come in a row).
pub(crate) const SITE_CLEANUP_INTERVAL_MIN: Duration = Duration::from_millis(250);
/// The longest such pause, after a slow check (choice: a new version still reaches its hosts within seconds).
pub(crate) const SITE_CLEANUP_INTERVAL_MAX: Duration = Duration::from_secs(2);
/// How long the preview of a version works after it was last listed (choice: a tab may stay open all day).
pub(crate) const SITE_PREVIEW_TTL: Duration = Duration::from_hours(24);
/// The longest pause before a host retries an incomplete site (choice: a new peer causes a retry too).
pub(crate) const SITE_RETRY_DELAY_MAX: Duration = Duration::from_secs(3600);

/// How long an unchanged file of a part is sent without being hashed again (choice: it is still in the kernel's cache).
pub(crate) const SITE_VERIFICATION_TTL: Duration = Duration::from_secs(60);
/// Parts whose verification is remembered (choice: several gigabytes of files).
pub(crate) const SITE_VERIFIED_PARTS_MAX: usize = 16_384;
