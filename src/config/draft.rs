//! Checks the next text of a configuration file, before the text is saved.

use std::path::Path;

use super::{Config, ConfigError, Environment, dnssec, source::ConfigSource, variables};

/// The settings that `file` would have with this text. Also checks `allow` and the trust anchors.
///
/// The variables of settings are ignored, so that they cannot hide a wrong value.
pub fn load_unsaved_text(
    file: &Path,
    text: &str,
    env: Environment<'_>,
) -> Result<Config, ConfigError> {
    let overrides = variables::list_set_variables(env);
    let env = |name: &str| env(name).filter(|_| overrides.iter().all(|(set, _)| set != name));

    let config = ConfigSource::with_text(Some(file), text.to_owned()).into_config(&env)?;
    config.check_reach()?;
    dnssec::load(&config, &env)?;
    Ok(config)
}
