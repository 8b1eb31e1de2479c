//! The setting `http-names`: the host names under which reverse proxies pass requests to the HTTP servers.

use std::net::IpAddr;

use djdns_page::name;
use serde::{Deserialize, Deserializer};

/// The name of the setting.
pub const NAME: &str = "http-names";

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

pub(super) fn deserialize<'de, D: Deserializer<'de>>(reader: D) -> Result<Vec<String>, D::Error> {
    Ok(Vec::<HostName>::deserialize(reader)?.into_iter().map(|name| name.0).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    #[test]
    fn names_are_read_as_browsers_send_them() {
        let text = "http-names = [\"DNS.example.org.\", \"bücher.lan\", \"2001:DB8::1\"]";
        assert_eq!(
            Config::parse(text).unwrap().http_names,
            ["dns.example.org", "xn--bcher-kva.lan", "[2001:db8::1]"]
        );
        for wrong in ["https://a.example", "a.example:443", "*.example", "a.example/dns", "", "a,b"]
        {
            let (line, message) = Config::parse(&format!("\n{NAME} = [\"{wrong}\"]")).unwrap_err();
            assert!(line == 2 && message.contains("is not a host name"), "{wrong}: {message}");
        }
    }
}
