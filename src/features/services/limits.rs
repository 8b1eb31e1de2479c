//! Limits of shared services, and of the connections that carry their streams (W4).

use std::time::Duration;

use djdns_base::limits::{KIB, MIB};

/// Services that one machine shares (choice).
pub(crate) const SERVICES_MAX: usize = 256;
/// Names that one service allows as origins (choice: a login for all applications of a club).
pub(crate) const SERVICE_ORIGINS_MAX: usize = 32;
/// Public gateways that one service admits (choice: a club has one or two).
pub(crate) const SERVICE_GATEWAYS_MAX: usize = 8;

/// Open streams on one connection (choice: a browser opens 6 for each name, and its WebSockets).
pub const SERVICE_STREAMS_MAX: u32 = 128;
/// Streams of this machine's programs to one service (choice: a stalled service leaves streams for the machine's other services).
pub(crate) const STREAMS_PER_SERVICE_MAX: u32 = 112;
/// The limit that QUIC enforces. It is higher, since quinn returns the credit of closed streams only after an eighth of it is
/// due, and a visitor would wait for that.
pub(crate) const SERVICE_STREAM_CREDIT: u32 = SERVICE_STREAMS_MAX * 5 / 4;
/// Connections of a public gateway to one sharing node (choice: with the connection of its own programs, as many as that node accepts).
pub const SERVICE_GATEWAY_CONNECTIONS: usize = SERVICE_CONNECTIONS_PER_PEER_MAX - 1;
/// Open streams of a sharing node: of participants' nodes, and of all other nodes (choice: each needs a file descriptor and
/// two buffers). The guests of admitted gateways have the second number again.
pub(crate) const SERVICE_PARTICIPANT_STREAMS_MAX: usize = 1024;
pub const SERVICE_STRANGER_STREAMS_MAX: usize = 256;
/// Connections that a sharing node accepts: of participants' nodes, and of all other nodes (choice: with their windows,
/// strangers can fill at most 256 MiB).
pub(crate) const SERVICE_PARTICIPANT_CONNECTIONS_MAX: usize = 64;
pub(crate) const SERVICE_STRANGER_CONNECTIONS_MAX: usize = 32;
/// Connections of one node, and of strangers at one address (choice: a relayed connection, a direct connection, and
/// the connections of a daemon that was killed).
pub(crate) const SERVICE_CONNECTIONS_PER_PEER_MAX: usize = 4;
/// Sharing nodes that a visiting node uses or calls at a time (choice).
pub(crate) const SERVICE_DIALED_NODES_MAX: usize = 32;
/// Running `djdns pipe` commands (choice: each has two threads in the daemon, whose unit allows 512).
pub(crate) const SERVICE_PIPES_MAX: usize = 64;

/// Unread bytes of one stream to the visitor (choice: 1 Gbit/s at a round trip of 30 ms).
pub(crate) const SERVICE_DOWNLOAD_WINDOW_BYTES: u32 = 4 * MIB as u32;
/// The same at a public gateway (choice: 140 Mbit/s at 30 ms, and hundreds of slow phones fit into memory).
pub(crate) const SERVICE_GATEWAY_DOWNLOAD_WINDOW_BYTES: u32 = 512 * KIB as u32;
/// Unread bytes of all streams of a gateway's connection (choice: more than they can have, so that no phone blocks another).
pub(crate) const SERVICE_GATEWAY_WINDOW_BYTES: u32 =
    2 * SERVICE_STREAMS_MAX * SERVICE_GATEWAY_DOWNLOAD_WINDOW_BYTES;
/// Unread bytes of one stream to the service (choice: half of a stranger's window, so that one stalled upload blocks nothing).
pub(crate) const SERVICE_UPLOAD_WINDOW_BYTES: u32 = 2 * MIB as u32;
/// Unread bytes of all streams of a connection, and unacknowledged bytes (choice: six paused films block no other stream).
pub(crate) const SERVICE_WINDOW_BYTES: u32 = 32 * MIB as u32;
/// The same at a sharing node for a stranger's connection (choice).
pub(crate) const SERVICE_STRANGER_WINDOW_BYTES: u32 = 4 * MIB as u32;
/// Stalled uploads for which a sharing node enlarges windows: of participants' nodes, and of all other nodes (choice: all
/// uploads to one service, and 32 MiB for strangers).
pub(crate) const SERVICE_PARTICIPANT_STALLS_MAX: usize = STREAMS_PER_SERVICE_MAX as usize;
pub(crate) const SERVICE_STRANGER_STALLS_MAX: usize = 16;
/// Bytes that are copied in one step (choice: what the kernel sends as one segment).
pub(crate) const SERVICE_BUFFER_BYTES: usize = 64 * KIB;

/// The longest time to find a node and open a stream (choice: a direct call, an introduction and a relay).
pub(crate) const SERVICE_OPEN_TIMEOUT: Duration = Duration::from_secs(25);
/// The longest time for a stream's request to arrive, and for the local port to accept (choice).
pub(crate) const SERVICE_REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a public gateway retries while a sharing node has no free stream, and its pause (choice: streams that the gateway has
/// ended take a round trip to end there).
pub(crate) const SERVICE_BUSY_RETRY_TIMEOUT: Duration = Duration::from_secs(10);
pub(crate) const SERVICE_BUSY_RETRY_DELAY: Duration = Duration::from_millis(200);
/// Time without any packet after a request, after which the node is called again (choice: several retransmissions).
pub(crate) const SERVICE_REDIAL_TIMEOUT: Duration = Duration::from_secs(4);
/// Silence after which a connection and its streams count as lost (choice: with one keep-alive, after which QUIC begins to
/// count, the streams of a machine that has vanished end within 30 s).
pub(crate) const SERVICE_SILENCE_TIMEOUT: Duration = Duration::from_secs(24);
/// Time without open streams after which the sharing node closes a connection (choice: the pause between two clicks).
pub(crate) const SERVICE_IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// Time in which a service may still read the data of a visitor that has gone (choice: with the time to notice that, less
/// than 30 s).
pub(crate) const SERVICE_LINGER: Duration = Duration::from_secs(20);
/// How often a pipe that has been blocked for [`SERVICE_LINGER`] checks that its command still runs (choice).
pub(crate) const SERVICE_PIPE_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Time without progress after which an upload counts as stalled (choice: the longest that it delays other streams).
pub(crate) const SERVICE_UPLOAD_STALL_THRESHOLD: Duration = Duration::from_millis(250);
/// Time, besides three round trips, for the last data of a service to arrive before its reset does (choice).
pub(crate) const SERVICE_RESET_DELAY: Duration = Duration::from_millis(100);
/// How long a visitor waits for a machine that is known to be away (choice: a machine that is back responds in this time).
pub(crate) const SERVICE_OFFLINE_NODE_TIMEOUT: Duration = Duration::from_secs(2);
/// Time after a failed call, or the end of a member's connection, in which a machine counts as away (choice).
pub(crate) const SERVICE_RECENT_DISCONNECT_WINDOW: Duration = Duration::from_secs(60);

/// Addresses of a URL that are tried (choice: what fits into [`SERVICE_REQUEST_TIMEOUT`]).
pub(crate) const SERVICE_ADDRESSES_MAX: usize = 3;
/// Host names of URLs that are resolved at a time (choice: each occupies a thread).
pub(crate) const SERVICE_LOOKUPS_MAX: usize = 8;
/// The longest time for one address of a URL to accept (choice: one lost packet, and the system's search for an absent neighbour).
pub(crate) const SERVICE_CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
/// The longest wait of a URL's proxy for the head of a request (choice: longer than the visitor's gateway keeps a connection).
pub(crate) const SERVICE_REQUEST_HEAD_TIMEOUT: Duration = Duration::from_secs(120);

/// The longest time for a trial of a share (choice: a person waits for it).
pub(crate) const TRIAL_TIMEOUT: Duration = Duration::from_secs(30);
/// The longest wait for one response of a trial (choice: the first page of an application on a small machine).
pub(crate) const TRIAL_RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a trial waits for a server that speaks first (choice: sshd starts a process before it greets).
pub(crate) const TRIAL_GREETING_TIMEOUT: Duration = Duration::from_millis(200);
/// Redirects that a trial follows (choice: a front page, a default view and a login need three).
pub(crate) const TRIAL_REDIRECTS_MAX: usize = 5;
/// Bytes of a page in which a trial looks for the application's name (choice: the title comes early).
pub(crate) const TRIAL_BODY_BYTES_MAX: usize = 16 * KIB;
/// Trials that run at a time (choice).
pub(crate) const CONCURRENT_TRIALS_MAX: usize = 32;
/// The age at which a failed visit is repeated, and a successful visit (choice: health checks must not fill an application's log).
pub(crate) const TRIAL_INTERVAL_AFTER_FAILURE: Duration = Duration::from_secs(15);
pub(crate) const TRIAL_INTERVAL_AFTER_SUCCESS: Duration = Duration::from_secs(300);
/// The longest pause between the trials of a failing share, while the list of problems is not read (choice).
pub(crate) const TRIAL_RETRY_PAUSE_MAX: Duration = Duration::from_secs(3600);

/// How long `djdns forward` waits for a program's first bytes before it lets the service speak first, and for the rest of
/// bytes that may be a browser's (choice: a browser sends its request at once, and a person hardly notices the delay).
pub(crate) const FORWARD_FIRST_BYTES_TIMEOUT: Duration = Duration::from_millis(200);
/// Bytes after which it decides on a first line that has not ended (choice: a browser's method or path may be longer).
pub(crate) const FORWARD_LINE_BYTES_MAX: usize = 4 * KIB;
/// Its failures that wait to be shown (choice: a web page can cause any number).
pub(crate) const FORWARD_FAILURES_MAX: usize = 16;
