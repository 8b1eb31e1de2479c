//! Upstream resolvers that are configured and not used.

use std::{
    fmt::{self, Display, Formatter},
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
};

use djdns_base::util::{
    message::{Message, message, step},
    plural::join_displayed,
    serde_text,
};
use serde::{Deserialize, Serialize};

/// The containers' nameserver, which passes queries back to this machine's nameserver. No network uses 198.18.0.0/15 (RFC 2544),
/// and proxies take their stand-in addresses from its first half.
pub const CONTAINER_NAMESERVER: Ipv4Addr = Ipv4Addr::new(198, 19, 0, 53);

/// A server that is not used.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeftOut {
    pub address: SocketAddr,
    pub reason: Reason,
    #[serde(serialize_with = "serde_text::path")]
    pub file: PathBuf,
}

/// Why a server is not used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reason {
    /// The address of djdns.
    Itself,
    /// The stub of systemd-resolved, which may query djdns. Its servers are read from its own files.
    Stub,
    /// The interface in the address does not exist.
    NoInterface,
}

impl Display for LeftOut {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} from {} is not used: {}", self.address.ip(), self.file.display(), self.reason)
    }
}

impl Display for Reason {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Reason::Itself => "it is djdns itself",
            Reason::Stub => "it is systemd-resolved, which may forward queries back to djdns",
            Reason::NoInterface => "its network interface does not exist",
        })
    }
}

/// Says that no upstream resolver is known, and why these configured resolvers are not used.
pub fn describe_no_upstream(left_out: &[impl Display]) -> Message {
    message!("names outside the pages do not resolve, because no upstream resolver is known")
        .cause(join_displayed(left_out, "\n"))
        .step(step!("Set a resolver with " {"--upstream"} ", or with `upstreams = [\"192.0.2.53\"]` in the configuration"))
}
