//! Limits of the services that `djdns system enable` installs.

use std::time::Duration;

/// Routed suffixes (choice: a person is in a few clubs, and macOS needs a file for each suffix).
pub(crate) const ROUTED_SUFFIXES_MAX: usize = 256;
/// The daemon's list of suffixes: a line for each suffix, one for the address, and one for the protection.
pub(crate) const SUFFIX_LIST_BYTES_MAX: u64 = (ROUTED_SUFFIXES_MAX as u64 + 2) * 256;
/// Namespaces in one NRPT rule. Microsoft documents no limit, but Tailscale's source reports this one.
pub(crate) const NRPT_RULE_NAMESPACES_MAX: usize = 50;
/// Interval at which the daemon updates its list of suffixes, and the routes follow the list (choice: joining takes longer).
pub(crate) const ROUTES_UPDATE_INTERVAL: Duration = Duration::from_secs(1);
/// Intervals after which routes that another program removed are written again (choice: half a minute).
pub(crate) const ROUTES_REPAIR_INTERVALS: u32 = 30;
/// Time for a change that follows within moments: new routes, the start of a process, or the release of its files (choice).
pub(crate) const SERVICE_SETTLE_TIMEOUT: Duration = Duration::from_secs(15);
/// Pause between two checks during these times (choice: a check may start `launchctl`).
pub(crate) const SERVICE_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Time until Windows restarts a service that failed (choice: the default of launchd).
pub(crate) const SERVICE_RESTART_DELAY: Duration = Duration::from_secs(10);
/// Time for the user to answer a password dialog of macOS (choice: without a desktop, the command may wait forever).
pub(crate) const PASSWORD_DIALOG_TIMEOUT: Duration = Duration::from_secs(120);
/// Suffixes of which a name is asked of the system's resolver (choice: a person is in a few clubs).
pub(crate) const RESOLVER_CHECK_NAMES_MAX: usize = 4;
/// Checks of the system's resolver after a change of the routes, a second apart (choice: it reads them within moments).
pub(crate) const RESOLVER_CHECK_TRIES: u32 = 4;
/// Pause before each query that checks AdGuard Home (choice: it answers 20 a second by default, and other programs need some).
pub(super) const ADGUARD_QUERY_INTERVAL: Duration = Duration::from_millis(70);
/// Timeout of the guard's query (choice: far longer than an answer takes).
pub(crate) const GUARD_PROBE_TIMEOUT: Duration = Duration::from_millis(400);
/// Lost queries in a row after which the daemon counts as silent (choice: names are back within 5 s even if it freezes).
pub(crate) const GUARD_MISSES_MAX: u32 = 3;
/// Intervals between two queries of the guard while the daemon renews its list (choice: as often as the daemon queries itself).
pub(crate) const GUARD_PROBE_INTERVALS: u32 = 15;
/// Intervals after which the guard tries a failed change again (choice: a full disk is not freed within a second).
pub(crate) const GUARD_RETRY_INTERVALS: u32 = 3;
/// The cause of a failure that the service leaves for `status` (choice: a message has a few lines).
pub(crate) const SERVICE_REPORT_BYTES_MAX: u64 = 16 * 1024;
/// Seconds for which `status` mentions a crash from which the service has recovered (choice: time to wonder about the gap).
pub(crate) const RESTART_NOTICE_SECONDS: u64 = 3600;
/// Time for which the boot waits for the daemon (choice: a small board opens its pages, and a person does not yet worry).
pub(crate) const BOOT_TIMEOUT: Duration = Duration::from_secs(8);
/// Time for the daemon's start (choice: a small board opens a page with a million names).
pub(crate) const SERVICE_START_TIMEOUT: Duration = Duration::from_mins(5);
/// Queries that find out whether a VPN's resolver forwards to djdns, one in each interval (choice: it starts within seconds).
pub(crate) const FORWARDER_PROBES: u32 = 10;
/// Time after which dhclient has saved the lease for a resolv.conf that it has written (choice: its script ends within moments).
pub(crate) const DHCP_LEASE_SAVE_DELAY: Duration = Duration::from_secs(2);
/// Time for one run of `nft` (choice: an old version first reads all sets of a large firewall).
pub(crate) const NFT_TIMEOUT: Duration = Duration::from_secs(20);
/// Interval at which an nftables table is compared with its file (choice: a firewall's reload is noticed at once).
pub(crate) const NFT_TABLE_CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// Time for which the containers' relay waits for one server (the default `timeout` of resolv.conf(5)).
pub(crate) const RELAY_SERVER_TIMEOUT: Duration = Duration::from_secs(5);
/// Queries over UDP for which the relay waits at once (choice: the limit of Docker's own resolver).
pub(crate) const RELAY_QUERIES_MAX: usize = 1024;
/// A datagram that the relay passes on (RFC 6891 section 6.2.5).
pub(crate) const RELAY_DATAGRAM_BYTES_MAX: usize = 4096;
/// TCP connections that the relay serves at once (choice: clients use TCP only for large answers).
pub(crate) const RELAY_CONNECTIONS_MAX: usize = 128;
/// Bridges of one engine that are probed, and its networks that are named as cut off (choice: Docker's default address pools have 31).
pub(crate) const ENGINE_NETWORKS_MAX: usize = 64;
/// Seconds for one command of a container engine (choice: it answers within a second, unless it hangs).
pub(crate) const ENGINE_COMMAND_TIMEOUT_SECONDS: u32 = 10;
/// Time after which the relay closes a connection (choice: longer than a client waits for three servers).
pub(crate) const RELAY_CONNECTION_TIME_MAX: Duration = Duration::from_secs(30);
