//! The settings `dnssec`, `dnssec-exempt` and `trust-anchor-file`, which control validation.

use std::{io, path::Path};

use djdns_dns::forward::dnssec::ValidationSettings;
use djdns_os::clock;
use djdns_page::name::{Name, to_ascii};
use serde::Deserialize;

use super::{Config, ConfigError, Environment, SettingRow, file};
use crate::limits::TRUST_ANCHOR_BYTES_MAX;

const TRUST_ANCHOR_SETTING: &str = "trust-anchor-file";
const NAMES: [&str; 3] = ["dnssec", "dnssec-exempt", TRUST_ANCHOR_SETTING];

/// A domain other than the root, without patterns.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct ExemptDomain(Name);

impl TryFrom<String> for ExemptDomain {
    type Error = String;

    fn try_from(text: String) -> Result<ExemptDomain, String> {
        if text == "." {
            return Err("the root cannot be exempt: set `dnssec = false` instead".to_owned());
        }

        let ascii = to_ascii(&text).map_err(|refusal| refusal.to_string())?;
        let name = Name::from_host(ascii.strip_suffix('.').unwrap_or(&ascii));
        name.map(ExemptDomain).ok_or_else(|| {
            format!(
                "`{text}` is not a domain: write it as in \"example.org\", which includes the names below it"
            )
        })
    }
}

/// Reads the trust anchors. `None` if validation is off.
pub fn load(
    config: &Config,
    env: Environment<'_>,
) -> Result<Option<ValidationSettings>, ConfigError> {
    if config.dnssec != Some(true) {
        return Ok(None);
    }

    let path = config
        .trust_anchor_file
        .as_ref()
        .map(|named| config.source.resolve_path(TRUST_ANCHOR_SETTING, named, env));
    let mut validation = read_anchors(path.as_deref()).map_err(|error| {
        let message = format!(
            "the trust anchor file {} cannot be used: {error}\n\
             Name a file with DS or DNSKEY records, or remove the line to use the built-in keys",
            path.clone().unwrap_or_default().display()
        );
        config.source.error_for_setting(TRUST_ANCHOR_SETTING, message)
    })?;

    for ExemptDomain(domain) in &config.dnssec_exempt {
        validation.exempt_domain(domain);
    }
    Ok(Some(validation))
}

fn read_anchors(path: Option<&Path>) -> io::Result<ValidationSettings> {
    let bytes = path.map(|path| file::read(path, TRUST_ANCHOR_BYTES_MAX)).transpose()?;
    let text = bytes.as_deref().map(String::from_utf8_lossy);
    ValidationSettings::new(text.as_deref(), clock::wall_clock_now).map_err(io::Error::other)
}

/// The rows of `djdns config show`.
pub fn setting_rows(config: &Config) -> [SettingRow; 3] {
    let Config { dnssec, dnssec_exempt, trust_anchor_file, .. } = config;
    let domains: Vec<String> = dnssec_exempt.iter().map(|domain| domain.0.to_host()).collect();
    let path = trust_anchor_file.as_ref().map(|path| path.display().to_string());

    let [switch, exempt, anchors] = NAMES.map(str::to_owned);
    [
        SettingRow {
            name: switch,
            value: vec![dnssec.unwrap_or(false).to_string()],
            is_set: dnssec.is_some(),
        },
        SettingRow { name: exempt, is_set: !domains.is_empty(), value: domains },
        SettingRow { name: anchors, is_set: path.is_some(), value: Vec::from_iter(path) },
    ]
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::fs;

    use super::*;

    #[test]
    fn validation_is_off_by_default() {
        let dir = tempfile::tempdir().unwrap();
        let read = |text: &str| {
            let path = dir.path().join("djdns.toml");
            fs::write(&path, text).unwrap();
            load(&Config::load(Some(&path), &|_| None)?, &|_| None)
        };
        assert!(read("").unwrap().is_none() && read("dnssec = false").unwrap().is_none());
        assert!(read("dnssec = true").unwrap().is_some());
        assert_matches!(read("dnssec = \"yes\""), Err(ConfigError::Wrong { line: 1, .. }));
        let named = "dnssec = true\ntrust-anchor-file = \"root.key\"";
        assert_matches!(read(named), Err(ConfigError::Wrong { line: 2, .. }));
        let key = format!(". 3600 IN DNSKEY 257 3 15 {}=\n", "A".repeat(43));
        fs::write(dir.path().join("root.key"), key).unwrap();
        assert_ne!(read(named).unwrap(), read("dnssec = true").unwrap());
    }

    #[test]
    fn only_plain_domains_can_be_exempt() {
        let read = |domain: &str| Config::parse(&format!("dnssec-exempt = [\"{domain}\"]"));

        assert_eq!(read("Bücher.org.").unwrap().dnssec_exempt[0].0.to_host(), "xn--bcher-kva.org");
        for domain in [".", "", "*.example.org", "~example.org", "https://example.org"] {
            assert!(read(domain).is_err(), "{domain}");
        }
    }
}
