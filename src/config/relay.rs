//! The settings of `[peers]` that limit what this node relays for other nodes (N11).
//!
//! They are read separately from [`Config`], whose fields are part of the library's released interface.

use serde::Deserialize;

use super::{Config, ConfigError, size::Size};
use crate::{limits::*, network::relay::RelayLimits};

/// The names of these settings.
pub(super) const NAMES: [&str; 6] = [
    "relay",
    "relay-rate",
    "relay-pair-rate",
    "relay-stranger-rate",
    "relay-stranger-pair-rate",
    "relay-stranger-daily",
];

/// The settings, as far as they are written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct RelaySettings {
    /// Whether this node relays. The default is yes.
    pub relay: Option<bool>,
    relay_rate: Option<Size>,
    relay_pair_rate: Option<Size>,
    relay_stranger_rate: Option<Size>,
    relay_stranger_pair_rate: Option<Size>,
    relay_stranger_daily: Option<Size>,
}

#[derive(Deserialize)]
struct RelaySettingsFile {
    #[serde(default)]
    peers: RelaySettings,
}

impl RelaySettings {
    /// Reads the settings from the file of a configuration.
    pub(crate) fn load(config: &Config) -> Result<RelaySettings, ConfigError> {
        config.load_settings(RelaySettings::parse)
    }

    pub(super) fn parse(text: &str) -> Result<RelaySettings, toml::de::Error> {
        toml::from_str::<RelaySettingsFile>(text).map(|file| file.peers)
    }

    /// Each limit: its name, its value, and whether it is written.
    pub(crate) fn limit_values(&self) -> [(&'static str, u64, bool); 5] {
        let row = |at: usize, set: Option<Size>, default| {
            (NAMES[at], set.map_or(default, |size| size.0), set.is_some())
        };
        [
            row(1, self.relay_rate, RELAY_RATE),
            row(2, self.relay_pair_rate, RELAY_PAIR_RATE),
            row(3, self.relay_stranger_rate, RELAY_STRANGER_RATE),
            row(4, self.relay_stranger_pair_rate, RELAY_STRANGER_PAIR_RATE),
            row(5, self.relay_stranger_daily, RELAY_STRANGER_DAILY_BYTES),
        ]
    }

    /// The limits; `None` if relaying is off.
    pub(crate) fn limits(&self) -> Option<RelayLimits> {
        let [rate, pair_rate, stranger_rate, stranger_pair_rate, stranger_daily] =
            self.limit_values().map(|(_, bytes, _)| bytes);
        let limits =
            RelayLimits { rate, pair_rate, stranger_rate, stranger_pair_rate, stranger_daily };
        self.relay.unwrap_or(true).then_some(limits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::EXAMPLE;

    #[test]
    fn relaying_is_limited_or_turned_off() {
        let limits = |text: &str| {
            Config::parse(text).unwrap();
            RelaySettings::parse(text).unwrap().limits()
        };
        let default = limits("").unwrap();
        assert_eq!(limits(EXAMPLE), Some(default));
        assert_eq!(limits("[peers]\nrelay = false"), None);
        let set =
            limits("[peers]\nlan = false\nrelay-rate = \"none\"\nrelay-stranger-daily = \"1K\"");
        assert_eq!(set, Some(RelayLimits { rate: 0, stranger_daily: 1024, ..default }));
    }

    #[test]
    fn wrong_settings_are_refused_with_their_line() {
        let check = |setting: &str, expect: &str| {
            let (line, message) = Config::parse(&format!("[peers]\n{setting}\n")).unwrap_err();
            assert!(line == 2 && message.contains(expect), "{setting}: line {line}: {message}");
        };
        check("relay = \"off\"", "true");
        check("relay-rate = \"fast\"", "is not a size");
        check("relay-rate = \"0\"", "or `none`");
        check("relay-rat = \"1M\"", "relay-rate");
    }
}
