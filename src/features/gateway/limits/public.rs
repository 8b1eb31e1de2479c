//! Limits of the public gateway (W6). A client is a member with a pass, or else an IPv4 address or an IPv6 /64.

use std::{num::NonZeroUsize, time::Duration};

use djdns_services::limits::{
    SERVICE_GATEWAY_CONNECTIONS, SERVICE_STRANGER_STREAMS_MAX, SERVICE_STREAMS_MAX,
};

/// A limit on the requests of all clients, and on the part of them that guests have.
#[derive(Clone, Copy)]
pub(crate) struct RequestCapacity {
    pub all: usize,
    pub guests: usize,
}

/// Connections of the reverse proxy, each of which carries one waiting or open request (choice: thirty albums of 200 photos).
pub(crate) const PUBLIC_CONNECTIONS_MAX: usize = 8192;
/// Waiting requests of one client (choice: twenty phones with such an album, behind one router).
pub(crate) const PUBLIC_CLIENT_WAITING_MAX: usize = 4096;
/// Bytes of a head for which a waiting request counts once more (choice: the smallest read buffer).
pub(crate) const PUBLIC_WEIGHT_UNIT_BYTES: usize = 8 * 1024;
/// Open requests, of which guests get three quarters (choice: each may hold 1 MB, and most are quiet event streams).
pub(crate) const PUBLIC_OPEN_REQUESTS_MAX: usize = 1024;
/// Open requests that transfer data (choice: ten for each of twenty phones).
pub(crate) const PUBLIC_TURNS_MAX: RequestCapacity = RequestCapacity { all: 256, guests: 192 };
/// A flow holds at most the free turns divided by this number (choice: a lone phone gets about forty).
pub(crate) const PUBLIC_TURNS_DIVISOR: usize = 4;
/// Requests that a flow may open without free turns, and from a reserve (choice: two event streams and two transfers).
pub(crate) const PUBLIC_FLOW_OPEN_MIN: usize = 4;
/// The reserve of a capacity is the guests' part divided by this number (choice: one guest can have 200 event streams).
pub(crate) const PUBLIC_RESERVE_DIVISOR: usize = 6;
/// Open requests to the services of one machine (choice: what a sharing node accepts, less the streams that are kept or ending).
pub(crate) const PUBLIC_MACHINE_REQUESTS_MAX: RequestCapacity = RequestCapacity {
    all: SERVICE_GATEWAY_CONNECTIONS * SERVICE_STREAMS_MAX as usize - 32,
    guests: SERVICE_STRANGER_STREAMS_MAX - 8,
};
/// One service has at most this many times the requests that are still free at its machine (choice: about twenty stay free).
pub(crate) const PUBLIC_SERVICE_FACTOR: usize = 12;
/// Uploads to one machine (choice: fewer than the stalled uploads for which a sharing node enlarges its windows).
pub(crate) const PUBLIC_MACHINE_UPLOADS_MAX: RequestCapacity =
    RequestCapacity { all: 96, guests: 48 };
/// A body up to this length is no such upload (choice: the bodies of all requests fit into a connection's window).
pub(crate) const PUBLIC_SMALL_UPLOAD_BYTES: u64 = 64 * 1024;
/// Requests whose passes are being checked (choice: they keep the workers busy, and the others wait in a fair order).
pub(crate) const PUBLIC_PASS_CHECKS_MAX: RequestCapacity = RequestCapacity { all: 16, guests: 8 };
/// Addresses of members that are remembered (choice: a few for each member).
pub(crate) const PUBLIC_MEMBER_ADDRESSES_MAX: NonZeroUsize = NonZeroUsize::new(4096).unwrap();
/// Silence of a service after which its request gives up its turn (choice: long polls block nothing).
pub(crate) const PUBLIC_QUIET_TIME: Duration = Duration::from_millis(500);
/// How long a request waits in a flow that does not move (choice: nginx's `proxy_read_timeout`).
pub(crate) const PUBLIC_QUEUE_TIMEOUT: Duration = Duration::from_secs(60);
/// Requests that wait longer than that behind slow transfers of their flow (choice: Caddy lets a browser send 250).
pub(crate) const PUBLIC_STUCK_WAITING_MAX: usize = 256;
/// The longest time for which the proxy may read nothing of a response that is in no other client's way (choice: with HTTP/2 a
/// photo waits for all photos that the browser prefers, such as forty of 5 MB at 1 Mbit/s).
pub(crate) const PUBLIC_STALL_TIMEOUT: Duration = Duration::from_secs(1800);
/// Bytes of an HTML tag that are held back to rewrite its links (choice: only tags with inline data are longer).
pub(crate) const PUBLIC_TAG_BYTES_MAX: usize = 16 * 1024;
/// Bytes of a site's page that is read twice to get an entity tag (choice: even a HEAD request costs that reading).
pub(crate) const PUBLIC_MEASURED_PAGE_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// The longest wait for a connection of `djdns gateway`, and for a response (choice: Caddy first gets the certificate).
pub(crate) const CHECK_CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
pub(crate) const CHECK_RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
