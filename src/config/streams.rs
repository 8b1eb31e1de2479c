//! The settings of `[peers]` for networks that block UDP (N17).

use std::net::{Ipv4Addr, SocketAddr};

use djdns_beacon::web_address::WebAddress;
use djdns_http::proxy_url::ProxyUrl;
use serde::Deserialize;

use crate::contact::Contact;

const DEFAULT_PORT: u16 = 8057;

#[derive(Clone, Default)]
pub struct StreamSettings {
    pub proxy: Option<ProxyUrl>,
    pub web_address: StreamEndpointSetting,
    pub web_listen: Option<SocketAddr>,
    pub(super) contacts: Vec<WebAddress>,
}

/// Where this node accepts streams.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum StreamEndpointSetting {
    /// At the domain of its public gateway, if it has one.
    #[default]
    Gateway,
    Off,
    At(WebAddress),
}

/// An item of the setting `contact`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum ContactSetting {
    Node(Contact),
    Web(WebAddress),
}

impl TryFrom<String> for StreamEndpointSetting {
    type Error = String;

    fn try_from(text: String) -> Result<StreamEndpointSetting, String> {
        if text == "off" {
            Ok(StreamEndpointSetting::Off)
        } else {
            text.parse().map(StreamEndpointSetting::At)
        }
    }
}

impl TryFrom<String> for ContactSetting {
    type Error = String;

    fn try_from(text: String) -> Result<ContactSetting, String> {
        match WebAddress::looks_like_url(&text) {
            true => text.parse().map(ContactSetting::Web),
            false => text.parse().map(ContactSetting::Node),
        }
    }
}

impl StreamSettings {
    pub fn contacts(&self) -> Vec<WebAddress> {
        self.contacts.clone()
    }

    /// The address to which a web server passes the streams.
    pub fn listen_address(&self) -> Option<SocketAddr> {
        let default = (Ipv4Addr::LOCALHOST, DEFAULT_PORT).into();
        matches!(self.web_address, StreamEndpointSetting::At(_))
            .then_some(self.web_listen.unwrap_or(default))
    }
}
