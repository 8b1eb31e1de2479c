//! The setting `http-names`: the host names under which reverse proxies pass requests to the HTTP servers.
//!
//! It is read separately from [`Config`], whose fields are part of the library's released interface.

use std::net::IpAddr;

use serde::Deserialize;

use super::{Config, ConfigError};
use crate::page::name;

/// The name of the setting.
pub(crate) const NAME: &str = "http-names";

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct HttpNamesFile {
    #[serde(default)]
    http_names: Vec<HostName>,
}

/// A host as the Host header has it, in lower case and without a port.
#[derive(Deserialize)]
#[serde(try_from = "String")]
struct HostName(String);

impl TryFrom<String> for HostName {
    type Error = String;

    fn try_from(text: String) -> Result<HostName, String> {
        match text.trim_matches(['[', ']']).parse::<IpAddr>() {
            Ok(IpAddr::V4(address)) => return Ok(HostName(address.to_string())),
            Ok(IpAddr::V6(address)) => return Ok(HostName(format!("[{address}]"))),
            Err(_) => {}
        }
        let is_label = |label: &str| {
            let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
            !label.is_empty() && label.bytes().all(is_plain)
        };
        match name::to_ascii(text.strip_suffix('.').unwrap_or(&text)) {
            Ok(host) if host.split('.').all(is_label) => Ok(HostName(host.to_ascii_lowercase())),
            _ => Err(format!(
                "`{text}` is not a host name\n\
                 Write one name without scheme, port, path or `*`, such as \"dns.example.org\""
            )),
        }
    }
}

/// Reads the names from the file of a configuration.
pub(crate) fn load(config: &Config) -> Result<Vec<String>, ConfigError> {
    config.load_settings(parse)
}

pub(super) fn parse(text: &str) -> Result<Vec<String>, toml::de::Error> {
    let file: HttpNamesFile = toml::from_str(text)?;
    Ok(file.http_names.into_iter().map(|name| name.0).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_read_as_browsers_send_them() {
        let text = "http-names = [\"DNS.example.org.\", \"bücher.lan\", \"2001:DB8::1\"]";
        Config::parse(text).unwrap();
        assert_eq!(parse(text).unwrap(), ["dns.example.org", "xn--bcher-kva.lan", "[2001:db8::1]"]);
        for wrong in ["https://a.example", "a.example:443", "*.example", "a.example/dns", "", "a,b"]
        {
            let (line, message) = Config::parse(&format!("\n{NAME} = [\"{wrong}\"]")).unwrap_err();
            assert!(line == 2 && message.contains("is not a host name"), "{wrong}: {message}");
        }
    }
}
