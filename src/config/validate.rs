//! Checks that addresses for other machines come with a list of allowed clients, and that the list limits them.

use std::net::SocketAddr;

use djdns_diagnostics::settings::SettingProblem;
use djdns_dns::Access;

use super::{Config, ConfigError, door::HttpListen};

impl Config {
    /// Refuses an address that other machines can reach, if `allow` is empty. `djdns serve` refuses it,
    /// too.
    ///
    /// # Errors
    /// An error with the line or variable that has the address.
    pub fn check_reach(&self) -> Result<(), ConfigError> {
        let access = Access::new(self.allow.clone());
        let check = |setting: &str, addresses: &[SocketAddr]| {
            let checked = access.check(addresses);
            checked.map_err(|fault| self.source.error_for_setting(setting, fault.to_string()))
        };

        for (setting, addresses) in
            [("dns", &self.dns), ("dot", &self.dot), ("doh", &self.doh), ("doq", &self.doq)]
        {
            check(setting, addresses)?;
        }
        check("http", self.http.and_then(HttpListen::address).as_slice())?;
        for (setting, address) in self.features.list_listeners() {
            check(setting, &[address])?;
        }
        check("content.listen", self.content.listen.and_then(HttpListen::address).as_slice())
    }

    /// The problem if `allow` lets much of the internet query DNS on one of these addresses (RFC 5358).
    pub fn check_open_resolver(&self, dns: &[SocketAddr]) -> Option<SettingProblem> {
        let address = *dns.iter().find(|address| !address.ip().to_canonical().is_loopback())?;
        let prefix = self.allow.iter().find(|prefix| prefix.is_too_broad())?;
        Some(SettingProblem::OpenResolver { prefix: prefix.to_string(), address })
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn only_a_wide_prefix_makes_an_open_resolver() {
        let check = |prefixes: &str, address: &str, expect: bool| {
            for prefix in prefixes.split(' ') {
                let config = Config { allow: vec![prefix.parse().unwrap()], ..Config::default() };
                let found = config.check_open_resolver(&[address.parse().unwrap()]);
                assert_eq!(found.is_some(), expect, "{prefix}");
            }
        };
        check("0.0.0.0/0 128.0.0.0/1 8.0.0.0/7 ::/0 ::/1 2000::/3 2a00::/12", "0.0.0.0:53", true);
        check(
            "10.0.0.0/8 100.64.0.0/10 192.0.2.0/24 fc00::/7 fe80::/10 2001:db8::/32",
            "[::]:53",
            false,
        );
        check("0.0.0.0/0", "127.0.0.1:53", false);
    }

    #[test]
    fn public_addresses_need_allowed_clients() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("djdns.toml");
        let check = |text: &str, expect: Option<&str>| {
            fs::write(&file, text).unwrap();
            let read = Config::load(Some(&file), &|_| None).unwrap();
            let said = read.check_reach().err().map(|error| error.to_string());
            assert_eq!(said.is_some(), expect.is_some(), "{said:?}");
            let said = said.unwrap_or_default();
            assert!(said.contains(expect.unwrap_or_default()), "{said}");
        };
        check("dns = [\"127.0.0.1:53\", \"[::1]:53\"]\nhttp = \"off\"", None);
        check("\ndns = [\"0.0.0.0:53\"]", Some("line 2: 0.0.0.0:53 can be reached from other"));
        check("hosts = true\ndoq = [\"192.0.2.1:853\"]", Some("line 2: 192.0.2.1:853 can be"));
        check("hosts = true\nhttp = \"192.0.2.1:80\"", Some("line 2: 192.0.2.1:80 can be reached"));
        let players = "[peers]\nlisten = \"off\"\n[content]\nlisten = \"0.0.0.0:8054\"";
        check(players, Some("line 4: 0.0.0.0:8054 can be reached"));
        check("\nweb = '0.0.0.0:8055'", Some("line 2: 0.0.0.0:8055 can be reached"));
        check("[gateway]\nlisten = '0.0.0.0:8056'", None);
        let gateway = "[gateway]\nlisten = '0.0.0.0:8056'\ndomain = 'club.example'\npages = ['a']";
        check(gateway, Some("line 2: 0.0.0.0:8056 can be reached"));
        check("dns = [\"0.0.0.0:53\"]\nallow = [\"192.0.2.0/24\"]", None);
    }
}
