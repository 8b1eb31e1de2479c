//! The setting `upstream-order`, which makes the first upstream of a list the preferred one.
//!
//! It is read separately from [`Config`], whose fields are part of the library's released interface.

use serde::Deserialize;

use super::{Config, ConfigError};
use crate::dns::upstream::UpstreamOrder;

pub(crate) const NAME: &str = "upstream-order";

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct UpstreamOrderFile {
    upstream_order: Option<UpstreamOrder>,
}

/// Reads the setting from the file of a configuration. `None` if it is not written.
pub(crate) fn load(config: &Config) -> Result<Option<UpstreamOrder>, ConfigError> {
    config.load_settings(parse)
}

pub(super) fn parse(text: &str) -> Result<Option<UpstreamOrder>, toml::de::Error> {
    toml::from_str::<UpstreamOrderFile>(text).map(|file| file.upstream_order)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_is_fastest_or_listed() {
        let listed = "upstream-order = \"listed\"";
        assert_eq!(parse("").unwrap(), None);
        assert_eq!(parse(listed).unwrap(), Some(UpstreamOrder::Listed));
        assert!(Config::parse(listed).is_ok());

        let (line, message) = Config::parse("\nupstream-order = \"strict\"").unwrap_err();
        assert_eq!(line, 2);
        assert!(message.contains("\"fastest\" or \"listed\""), "{message}");
    }
}
