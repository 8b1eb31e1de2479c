//! The setting `light-copies` of `[peers]`, which allows or forbids light copies (N12).
//!
//! It is read separately from [`Config`], whose fields are part of the library's released interface.

use serde::Deserialize;

use super::{Config, ConfigError};

pub(crate) const NAME: &str = "light-copies";

#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct LightCopiesSection {
    light_copies: Option<bool>,
}

#[derive(Deserialize)]
struct LightCopiesFile {
    #[serde(default)]
    peers: LightCopiesSection,
}

/// Reads the setting from the file of a configuration. None if it is not written: light copies are then allowed.
pub(crate) fn load(config: &Config) -> Result<Option<bool>, ConfigError> {
    config.load_settings(parse)
}

pub(super) fn parse(text: &str) -> Result<Option<bool>, toml::de::Error> {
    toml::from_str::<LightCopiesFile>(text).map(|file| file.peers.light_copies)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn light_copies_are_allowed_or_forbidden() {
        let forbidden = "[peers]\nlight-copies = false";
        assert_eq!((parse("").unwrap(), parse(forbidden).unwrap()), (None, Some(false)));
        assert!(Config::parse(forbidden).is_ok());
        assert_eq!(Config::parse("[peers]\nlight-copies = \"no\"").unwrap_err().0, 2);
        let (_, message) = Config::parse("[peers]\nlight-copie = false").unwrap_err();
        assert!(message.contains("`light-copies`"), "{message}");
    }
}
