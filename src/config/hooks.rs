//! What the configuration needs from features.

use std::net::SocketAddr;

use crate::hooks::Features;

/// Implemented by [`Features`].
pub(crate) trait ConfigHooks {
    /// The settings of all features.
    type Settings;

    /// The names of their settings at the top of the file.
    const NAMES: &[&str];
    /// The names in `[gateway]`.
    const GATEWAY_NAMES: &[&str];
    /// The names in `[content]`.
    const CONTENT_NAMES: &[&str];

    /// Parses the settings with these names, from the top of the file and from `[content]`.
    fn parse_settings(
        top: toml::Deserializer<'_>,
        content: toml::Deserializer<'_>,
    ) -> Result<Self::Settings, toml::de::Error>;

    /// The configured addresses at which features serve clients, each with its setting.
    fn list_listeners(settings: &Self::Settings) -> Vec<(&'static str, SocketAddr)>;
}

pub(crate) type Settings = <Features as ConfigHooks>::Settings;
