//! Limits of port mapping and of this node's own addresses (D7).

use std::time::Duration;

/// Interval at which a mapping by PCP or NAT-PMP is renewed (choice: a router's restart is noticed
/// within a minute, for 0.4 MB a day).
pub(crate) const MAPPING_RENEW_INTERVAL: Duration = Duration::from_secs(45);
/// Time without a response after which a mapping no longer counts (choice: the rest of that minute).
pub(crate) const MAPPING_SILENCE_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeouts of the transmissions of one PCP or NAT-PMP request (RFC 6886 section 3.1, cut short so
/// that UPnP is tried soon).
pub(crate) const MAPPING_RETRANSMIT_TIMEOUTS: [Duration; 3] =
    [Duration::from_millis(250), Duration::from_millis(500), Duration::from_secs(1)];
/// The longest lifetime of a PCP error that is obeyed (RFC 6887 section 7.4 recommends it for long errors).
pub(crate) const PCP_ERROR_LIFETIME_MAX: Duration = Duration::from_secs(30 * 60);
/// Retries without backoff after a mapping was lost (choice: a router starts within some minutes).
pub(crate) const MAPPING_QUICK_RETRIES: u32 = 20;
/// The longest pause after a failed request for an IPv6 pinhole (choice: few routers offer one).
pub(crate) const PINHOLE_RETRY_DELAY_MAX: Duration = Duration::from_secs(2 * 3600);
/// Bytes of a router's response to a request for a pinhole (choice: they have about 500).
pub(crate) const PINHOLE_RESPONSE_BYTES_MAX: usize = 16 * 1024;

/// Renewals that the announcements of SSDP, and of PCP, may cause: in a burst, and then one in each interval (choice: a
/// renewal by UPnP takes 4 kB, so 0.2 MB a day).
pub(crate) const ANNOUNCEMENT_RENEWALS_BURST: u64 = 12;
pub(crate) const ANNOUNCEMENT_RENEWALS_INTERVAL: Duration = Duration::from_secs(1800);
/// Remembered announcements (choice: a router has up to three root devices).
pub(crate) const ANNOUNCEMENTS_KEPT_MAX: usize = 8;
/// Announcements within this time are one burst, and intervals that differ by less are equal (choice).
pub(crate) const ANNOUNCEMENT_BURST_WINDOW: Duration = Duration::from_secs(5);
/// Pause after an announcement caused a renewal (choice).
pub(crate) const ANNOUNCEMENT_PAUSE: Duration = Duration::from_secs(1);

/// Time from a change of the interfaces until they are read (choice: addresses and routes arrive one
/// by one).
pub(crate) const INTERFACES_SETTLE_DELAY: Duration = Duration::from_millis(200);
/// Addresses that fit a beacon even if all are IPv6 (D1).
pub(crate) const BEACON_ADDRESSES_ALWAYS_FITTING: usize = 5;
/// The longest pause after the host name of `public-address` could not be resolved (choice).
pub(crate) const PUBLIC_ADDRESS_RETRY_DELAY_MAX: Duration = Duration::from_secs(30);
