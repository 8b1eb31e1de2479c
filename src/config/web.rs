//! The setting `web`: the address at which the gateway serves `NAME.localhost` (W2).
//!
//! If another program has that port, the daemon starts without it. The setting does not affect https.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use crate::{SettingRow, door::HttpListen};

/// The name of the setting.
pub const SETTING_NAME: &str = "web";

/// The default addresses. Browsers try both for a name below `localhost`.
const DEFAULT_ADDRESSES: [SocketAddr; 2] = [
    SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 8055),
    SocketAddr::new(IpAddr::V6(Ipv6Addr::LOCALHOST), 8055),
];

/// The addresses for a setting. Without one, `http = "off"` turns the gateway's port off, too.
pub fn listen_addresses(web: Option<HttpListen>, http: HttpListen) -> Vec<SocketAddr> {
    match (web, http) {
        (Some(web), _) => web.address().into_iter().collect(),
        (None, HttpListen::Off) => Vec::new(),
        (None, HttpListen::At(_)) => DEFAULT_ADDRESSES.to_vec(),
    }
}

/// The row for `djdns config show`.
pub(crate) fn setting_row(web: Option<HttpListen>, http: HttpListen) -> SettingRow {
    let addresses: Vec<String> =
        listen_addresses(web, http).iter().map(ToString::to_string).collect();
    let value = if addresses.is_empty() { vec![HttpListen::Off.to_string()] } else { addresses };
    SettingRow { name: SETTING_NAME.to_owned(), value, is_set: web.is_some() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    #[test]
    fn http_off_turns_only_the_default_off() {
        let check = |text: &str, expect: &[&str]| {
            let config = Config::parse(text).unwrap();
            let found = listen_addresses(config.features.web, config.http.unwrap_or_default());
            assert_eq!(found.iter().map(ToString::to_string).collect::<Vec<_>>(), expect);
        };
        check("", &["127.0.0.1:8055", "[::1]:8055"]);
        check("http = 'off'", &[]);
        check("web = 'off'", &[]);
        check("http = 'off'\nweb = '127.0.0.1:80'", &["127.0.0.1:80"]);
        assert_eq!(Config::parse("\nweb = '8055'").unwrap_err().0, 2);
    }
}
