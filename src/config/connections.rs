//! The settings `udp` and `max-inbound` of `[peers]`.
//!
//! They are read separately from [`Config`], whose fields are part of the library's released interface.

use serde::Deserialize;

use super::{Config, ConfigError};
use crate::limits::PEERS_MAX;

pub(super) const NAMES: [&str; 2] = ["udp", "max-inbound"];

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(crate) struct ConnectionSettings {
    pub udp: Option<bool>,
    pub max_inbound: Option<InboundLimit>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(try_from = "i64")]
pub(crate) struct InboundLimit(usize);

impl TryFrom<i64> for InboundLimit {
    type Error = String;

    fn try_from(count: i64) -> Result<InboundLimit, String> {
        let valid = usize::try_from(count).ok().filter(|count| (1..=PEERS_MAX).contains(count));
        valid.map(InboundLimit).ok_or_else(|| {
            format!("`max-inbound` cannot be {count}. Write a number from 1 to {PEERS_MAX}")
        })
    }
}

impl ConnectionSettings {
    pub(crate) fn load(config: &Config) -> Result<ConnectionSettings, ConfigError> {
        config.load_settings(ConnectionSettings::parse)
    }

    pub(super) fn parse(text: &str) -> Result<ConnectionSettings, toml::de::Error> {
        #[derive(Deserialize)]
        struct File {
            #[serde(default)]
            peers: ConnectionSettings,
        }
        toml::from_str::<File>(text).map(|file| file.peers)
    }

    pub(crate) fn has_udp(self) -> bool {
        self.udp.unwrap_or(true)
    }

    pub(crate) fn inbound_limit(self) -> usize {
        self.max_inbound.map_or(PEERS_MAX, |places| places.0)
    }

    /// The names of the settings that differ. Both need a restart.
    pub(crate) fn changed_settings(
        self,
        before: ConnectionSettings,
    ) -> impl Iterator<Item = &'static str> {
        let udp = (self.has_udp() != before.has_udp()).then_some("peers.udp");
        udp.into_iter()
            .chain((self.inbound_limit() != before.inbound_limit()).then_some("peers.max-inbound"))
    }
}
