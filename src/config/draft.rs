//! Checks the next text of a configuration file, before the text is saved.

use std::path::Path;

use super::{Config, ConfigError, Environment, dnssec, source::Source, variables};

/// The settings that `file` would have with this text. Also checks `allow` and the trust anchors.
///
/// The variables of settings are ignored, so that they cannot hide a wrong value.
pub(crate) fn load(file: &Path, text: &str, env: Environment<'_>) -> Result<Config, ConfigError> {
    let overrides = variables::list(env);
    let env = |name: &str| env(name).filter(|_| overrides.iter().all(|(set, _)| set != name));

    let source = Source::with_text(Some(file), text.to_owned());
    let config = source.config(&env)?;
    config.check_reach_in(&source)?;
    dnssec::load_from(&source, &env)?;
    Ok(config)
}
