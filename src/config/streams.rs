//! The settings of `[peers]` for networks that block UDP (N17).
//!
//! They are read separately from [`Config`], whose fields are part of the library's released interface.

use std::net::{Ipv4Addr, SocketAddr};

use serde::Deserialize;

use crate::{
    beacon::web_address::WebAddress,
    config::{Config, ConfigError},
    network::stream::dial::ProxyUrl,
};

pub(super) const NAMES: [&str; 3] = ["proxy", "web-address", "web-listen"];
const DEFAULT_PORT: u16 = 8057;

#[derive(Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(crate) struct StreamSettings {
    pub proxy: Option<ProxyUrl>,
    pub web_address: StreamEndpointSetting,
    pub web_listen: Option<SocketAddr>,
    contact: Vec<WebContact>,
}

/// Where this node accepts streams.
#[derive(Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) enum StreamEndpointSetting {
    /// At the domain of its public gateway, if it has one.
    #[default]
    Gateway,
    Off,
    At(WebAddress),
}

/// `None` for a contact that is no URL.
#[derive(Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
struct WebContact(Option<WebAddress>);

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

impl TryFrom<String> for WebContact {
    type Error = String;

    fn try_from(text: String) -> Result<WebContact, String> {
        WebAddress::looks_like_url(&text).then(|| text.parse()).transpose().map(WebContact)
    }
}

impl StreamSettings {
    pub(crate) fn load(config: &Config) -> Result<StreamSettings, ConfigError> {
        config.load_settings(StreamSettings::parse)
    }

    pub(super) fn parse(text: &str) -> Result<StreamSettings, toml::de::Error> {
        #[derive(Deserialize)]
        struct File {
            #[serde(default)]
            peers: StreamSettings,
        }

        toml::from_str::<File>(text).map(|file| file.peers)
    }

    pub(crate) fn contacts(&self) -> Vec<WebAddress> {
        self.contact.iter().filter_map(|contact| contact.0.clone()).collect()
    }

    /// The address to which a web server passes the streams.
    pub(crate) fn listen_address(&self) -> Option<SocketAddr> {
        let default = (Ipv4Addr::LOCALHOST, DEFAULT_PORT).into();
        matches!(self.web_address, StreamEndpointSetting::At(_))
            .then_some(self.web_listen.unwrap_or(default))
    }
}
