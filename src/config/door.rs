//! The `http` setting: an address, or `off`.

use std::{
    fmt,
    net::{Ipv4Addr, SocketAddr},
    str::FromStr,
};

use serde::Deserialize;

/// The address for HTTP, or `off`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum HttpListen {
    Off,
    At(SocketAddr),
}

/// The refusal of a text that is neither.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{0}` cannot be used for HTTP. Write an address with a port, such as 127.0.0.1:8053, or off"
)]
pub struct HttpDoorRefusal(String);

impl HttpListen {
    /// The default address.
    const DEFAULT_ADDRESS: SocketAddr =
        SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 8053);

    /// The address; `None` for `off`.
    pub fn address(self) -> Option<SocketAddr> {
        match self {
            HttpListen::Off => None,
            HttpListen::At(address) => Some(address),
        }
    }
}

impl Default for HttpListen {
    fn default() -> HttpListen {
        HttpListen::At(HttpListen::DEFAULT_ADDRESS)
    }
}

impl FromStr for HttpListen {
    type Err = HttpDoorRefusal;

    fn from_str(text: &str) -> Result<HttpListen, HttpDoorRefusal> {
        match text {
            "off" => Ok(HttpListen::Off),
            _ => text.parse().map(HttpListen::At).map_err(|_| HttpDoorRefusal(text.to_owned())),
        }
    }
}

impl TryFrom<String> for HttpListen {
    type Error = HttpDoorRefusal;

    fn try_from(text: String) -> Result<HttpListen, HttpDoorRefusal> {
        text.parse()
    }
}

impl fmt::Display for HttpListen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HttpListen::Off => f.write_str("off"),
            HttpListen::At(address) => address.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn http_is_an_address_or_off() {
        let check = |text: &str, expect: Option<HttpListen>| {
            let read = text.parse::<HttpListen>();
            assert_eq!(read.clone().ok(), expect, "{text}");
            if let Ok(read) = read {
                assert_eq!(read.to_string(), text);
            }
        };
        check("off", Some(HttpListen::Off));
        check("127.0.0.1:8053", Some(HttpListen::default()));
        check("[::1]:80", Some(HttpListen::At("[::1]:80".parse().unwrap())));
        for text in ["", "Off", "8053", "127.0.0.1", "localhost:8053"] {
            check(text, None);
        }
    }
}
