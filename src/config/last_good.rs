//! The copy of the last configuration that worked, with which a service starts if its file has become unreadable or wrong.
//!
//! Relative paths in the copy still lead beside the original, and variables still apply.
//!
//! The copy is also used if the file has an address for other machines but no `allow`, or names a secret, certificate or trust anchor
//! that cannot be used. It does not help against a mistake in a variable. If the file was deleted from its default place, the defaults
//! apply instead of the copy.

use std::path::{Path, PathBuf};

use djdns_diagnostics::settings::ConfigFault;
use djdns_store::{atomic_file, disk::RealDisk};

use super::{
    Config, ConfigError, Environment, dnssec, file, find_file, non_empty_var,
    source::{ConfigSource, LastGoodFallback},
};

/// The name of the copy in the data directory.
const COPY_FILE_NAME: &str = "last-good.toml";

impl Config {
    /// The fault of the original, if this configuration comes from the copy.
    pub fn original_file_fault(&self) -> Option<ConfigFault> {
        self.source.fallback.as_ref().map(|fallback| fallback.fault.clone())
    }

    /// The file to give to [`Config::load`] for a reload. It is never the copy.
    pub fn file_to_reload(&self) -> Option<PathBuf> {
        self.source.fallback.as_ref().map_or(&self.file, |fallback| &fallback.named).clone()
    }
}

/// Whether systemd runs this process.
pub fn has_service_manager(env: Environment<'_>) -> bool {
    non_empty_var(env, "NOTIFY_SOCKET").is_some()
}

/// [`Config::load`] for a daemon that a service manager runs. It falls back to the copy, which [`save`] keeps.
///
/// # Errors
/// The error of the file, if there is no usable copy.
pub fn load_with_fallback(
    file: Option<&Path>,
    data_dir: &Path,
    env: Environment<'_>,
) -> Result<Config, ConfigError> {
    let copy = data_dir.join(COPY_FILE_NAME);
    let loaded = Config::load(file, env);
    let fault = match &loaded {
        Ok(config) => check_usable(config, env).err(),
        Err(error) => Some(error.into()),
    };
    let (Some(fault), Some(original)) = (fault, find_file(file, env)) else { return loaded };

    // The same text would have the same fault.
    let Ok(saved) = file::read_text(&copy) else { return loaded };
    if file::read_text(&original).is_ok_and(|text| text == saved) {
        return loaded;
    }

    let Ok(mut source) = ConfigSource::read(Some(&copy), env) else { return loaded };
    source.fallback = Some(LastGoodFallback { named: file.map(Path::to_owned), original, fault });
    source.into_config(env).or(loaded)
}

/// Finds the faults of a valid file that would still end the start.
fn check_usable(config: &Config, env: Environment<'_>) -> Result<(), ConfigFault> {
    config.check_reach().map_err(|error| ConfigFault::from(&error))?;
    dnssec::load(config, env).map_err(|error| ConfigFault::from(&error))?;
    config.transfer_rules().map_err(|error| ConfigFault::Unusable { cause: error.to_string() })?;

    if [&config.dot, &config.doh, &config.doq].iter().all(|addresses| addresses.is_empty()) {
        return Ok(());
    }
    for path in config.tls_cert.iter().chain(&config.tls_key) {
        file::read_text(path).map_err(|error| ConfigFault::Unusable {
            cause: format!("the TLS file {} cannot be read: {error}", path.display()),
        })?;
    }

    Ok(())
}

/// Saves the text of a configuration that a service has applied.
pub fn save(config: &Config, data_dir: &Path, env: Environment<'_>) {
    let copy = data_dir.join(COPY_FILE_NAME);
    if config.source.fallback.is_some() {
        return;
    }

    // A reload accepts a wrong address, because only a start uses it.
    if check_usable(config, env).is_err() {
        return;
    }

    let text = &config.source.file_text;
    if file::read_text(&copy).is_ok_and(|saved| saved == *text) {
        return;
    }

    if let Err(error) = atomic_file::replace(&RealDisk, &copy, text.as_bytes()) {
        tracing::warn!(%error, "cannot save a copy of the configuration");
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::fs;

    use super::*;

    const GOOD: &str = "tls-cert = 'c.pem'\ntls-key = 'k.pem'\n[peers]\nlight-copies = false\n";

    /// A directory with a configuration file, and a data directory.
    struct Service {
        file: PathBuf,
        data: tempfile::TempDir,
        _settings: tempfile::TempDir,
    }

    impl Service {
        fn new() -> Service {
            let settings = tempfile::tempdir().unwrap();
            let file = settings.path().join("djdns.toml");
            Service { file, data: tempfile::tempdir().unwrap(), _settings: settings }
        }

        fn start(&self, text: &str) -> Result<Config, ConfigError> {
            fs::write(&self.file, text).unwrap();
            let config = load_with_fallback(Some(&self.file), self.data.path(), &|_| None)?;
            save(&config, self.data.path(), &|_| None);
            Ok(config)
        }

        fn copy(&self) -> Option<String> {
            fs::read_to_string(self.data.path().join(COPY_FILE_NAME)).ok()
        }
    }

    #[test]
    fn a_wrong_file_falls_back_to_the_copy() {
        let service = Service::new();
        assert!(service.start("dns = [").is_err());
        assert_eq!(service.start(GOOD).unwrap().original_file_fault(), None);

        for wrong in [
            "dns = [",
            "dns = ['0.0.0.0:53']",
            "web = '0.0.0.0:8055'",
            "dnssec = true\ntrust-anchor-file = 'none'",
            "dot = ['127.0.0.1:853']\ntls-cert = 'none'\ntls-key = 'none'",
            "[transfer]\nkey = 'a'\nsecret-file = 'none'",
        ] {
            let config = service.start(wrong).unwrap();
            assert!(config.original_file_fault().is_some(), "{wrong}");
            assert_eq!(config.tls_cert, Some(service.file.with_file_name("c.pem")));
            assert_eq!(config.peers.light_copies, Some(false));
            assert_eq!(config.file_to_reload().as_ref(), Some(&service.file));
            assert_eq!(service.copy().as_deref(), Some(GOOD));
        }
    }

    #[test]
    fn a_damaged_copy_leaves_the_error_of_the_file() {
        let service = Service::new();
        fs::write(service.data.path().join(COPY_FILE_NAME), "hosts =").unwrap();

        let error = service.start("\ndns = [").unwrap_err();
        assert_matches!(error, ConfigError::Wrong { file, line: 2, .. } if file == service.file);
    }

    #[test]
    fn only_an_applied_and_usable_text_is_saved() {
        let service = Service::new();
        let applied = service.start(GOOD).unwrap();
        fs::write(&service.file, "hosts = false").unwrap();
        save(&applied, service.data.path(), &|_| None);
        assert_eq!(service.copy().as_deref(), Some(GOOD));

        fs::write(&service.file, "dns = ['0.0.0.0:53']").unwrap();
        let reloaded = Config::load(Some(&service.file), &|_| None).unwrap();
        save(&reloaded, service.data.path(), &|_| None);
        assert_eq!(service.copy().as_deref(), Some(GOOD));

        save(&Config::default(), service.data.path(), &|_| None);
        assert_eq!(service.copy().as_deref(), Some(""));
    }
}
