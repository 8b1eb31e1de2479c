//! The section `[gateway]`, which turns the public gateway on (W6).

pub mod public;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use djdns_page::{name::Name, web_host::is_valid_gateway_domain};
use serde::{Deserialize, Deserializer};

use crate::{
    SettingRow,
    errors::{GATEWAY_SETTINGS, address_with},
    gateway::public::PublicSettings,
    upstream::Domain,
};

/// The name of the section.
pub(crate) const SECTION: &str = "gateway";

const DEFAULT_LISTEN_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 8056);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawPublicSettings {
    domain: Option<Domain>,
    #[serde(default)]
    pages: Vec<Domain>,
    listen: Option<ListenAddress>,
}

#[derive(Deserialize)]
#[serde(try_from = "String")]
struct ListenAddress(SocketAddr);

impl TryFrom<String> for ListenAddress {
    type Error = String;

    fn try_from(text: String) -> Result<ListenAddress, String> {
        address_with(&text, DEFAULT_LISTEN_ADDRESS.port()).map(ListenAddress)
    }
}

/// The checked section. It is `None` without a domain and pages.
#[derive(Deserialize)]
#[serde(try_from = "RawPublicSettings")]
struct ValidatedSection(Option<PublicSettings>);

impl TryFrom<RawPublicSettings> for ValidatedSection {
    type Error = String;

    fn try_from(
        RawPublicSettings { domain, pages, listen }: RawPublicSettings,
    ) -> Result<ValidatedSection, String> {
        let domain = match (domain, &pages[..]) {
            (None, []) => return Ok(ValidatedSection(None)),
            (None, _) => {
                return Err("[gateway] needs a domain. Add `domain = \"club.example\"`".to_owned());
            }
            (Some(_), []) => {
                return Err("[gateway] needs a page. Add `pages = [\"ourclub\"]`".to_owned());
            }
            (Some(Domain(domain)), _) => domain,
        };
        if !is_valid_gateway_domain(&domain) {
            return Err(format!(
                "`{domain}` cannot be the gateway's domain. Write a domain of the internet, such as club.example"
            ));
        }
        let mut names = Vec::new();
        for Domain(page) in pages {
            if Name::from_host(&page.to_host()).is_none() {
                return Err(format!(
                    "the gateway cannot serve the page `{page}`. Write a page's name, such as ourclub"
                ));
            }
            if !names.contains(&page) {
                names.push(page);
            }
        }
        let listen = listen.map_or(DEFAULT_LISTEN_ADDRESS, |listen| listen.0);
        Ok(ValidatedSection(Some(PublicSettings { domain, pages: names, listen })))
    }
}

pub(crate) fn deserialize_section<'de, D: Deserializer<'de>>(
    reader: D,
) -> Result<Option<PublicSettings>, D::Error> {
    ValidatedSection::deserialize(reader).map(|section| section.0)
}

/// The rows for `djdns config show`.
pub(crate) fn setting_rows(settings: Option<&PublicSettings>) -> [SettingRow; 3] {
    let row = |at: usize, value, is_set| SettingRow {
        name: format!("{SECTION}.{}", GATEWAY_SETTINGS[at]),
        value,
        is_set,
    };
    let domain = Vec::from_iter(settings.map(|settings| settings.domain.to_host()));
    let pages = settings.iter().flat_map(|settings| &settings.pages).map(Name::to_host).collect();
    let listen = settings.map_or(DEFAULT_LISTEN_ADDRESS, |settings| settings.listen);
    [
        row(0, domain, settings.is_some()),
        row(1, pages, settings.is_some()),
        row(2, vec![listen.to_string()], listen != DEFAULT_LISTEN_ADDRESS),
    ]
}

#[cfg(test)]
mod tests {
    use djdns_page::name::Name;

    use crate::{Config, EXAMPLE};

    #[test]
    fn a_gateway_needs_a_domain_and_pages() {
        let whole = "[gateway]\ndomain = 'Club.Example.'\npages = ['ourclub', 'ourclub']";
        let settings = super::PublicSettings {
            domain: Name::parse("club.example").unwrap(),
            pages: vec![Name::parse("ourclub").unwrap()],
            listen: "127.0.0.1:8056".parse().unwrap(),
        };
        assert_eq!(Config::parse(whole).unwrap().features.public, Some(settings));
        assert_eq!(Config::parse(EXAMPLE).unwrap().features.public, None);
        for (lines, words) in [
            ("domain = 'club.example'", "needs a page"),
            ("pages = ['ourclub']", "needs a domain"),
            ("domain = 'a.localhost'\npages = ['ourclub']", "cannot be the gateway's domain"),
            ("domain = '192.0.2.1'\npages = ['ourclub']", "cannot be the gateway's domain"),
            ("domain = 'club.example'\npages = ['.']", "page"),
            ("listen = '127.0.0.1'", "write 127.0.0.1:8056"),
            ("page = ['ourclub']", "Did you mean `pages`?"),
        ] {
            let (_, message) = Config::parse(&format!("[gateway]\n{lines}")).unwrap_err();
            assert!(message.contains(words), "{message}");
        }
    }
}
