//! The section `[content]`: the server for players, and how much content takes.

use std::net::{Ipv4Addr, SocketAddr};

use serde::Deserialize;

use super::{door::HttpListen, size::Size};
use crate::limits::CONTENT_STORE_BYTES;

/// The section `[content]`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Content {
    /// The address for players; [`USUAL`] if it is not set.
    pub listen: Option<HttpListen>,
    /// Bytes that all content may take.
    pub max_size: Option<Size>,
    /// Bytes per second to all peers together.
    pub upload: Option<Size>,
    /// Bytes per second from all peers together.
    pub download: Option<Size>,
    /// The address from the command line, which comes before [`Content::listen`].
    #[serde(skip)]
    pub argument: Option<HttpListen>,
}

/// The address for players, unless another one is set.
pub const USUAL: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 8054);

impl Content {
    /// The address for players, if one is set.
    pub fn door(&self) -> Option<HttpListen> {
        self.argument.or(self.listen)
    }

    /// Bytes that all content may take.
    pub fn bytes_max(&self) -> u64 {
        match self.max_size {
            None => CONTENT_STORE_BYTES,
            Some(Size(0)) => u64::MAX,
            Some(Size(bytes)) => bytes,
        }
    }

    /// Bytes per second that are sent and received; `None` without a limit.
    pub fn rates(&self) -> (Option<u64>, Option<u64>) {
        let rate = |size: Option<Size>| size.map(|size| size.0).filter(|rate| *rate > 0);
        (rate(self.upload), rate(self.download))
    }
}
