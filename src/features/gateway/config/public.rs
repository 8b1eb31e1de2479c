//! The section `[gateway]`, which turns the public gateway on (W6).

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use serde::Deserialize;

use crate::{
    config::{SettingRow, errors::address_with, upstream::Domain},
    features::{gateway::public::PublicSettings, web::host::is_domain},
    page::name::Name,
};

/// The name of the section, and of its settings.
pub(crate) const SECTION: &str = "gateway";
pub(crate) const NAMES: [&str; 3] = ["domain", "pages", "listen"];

const DEFAULT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 8056);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    domain: Option<Domain>,
    #[serde(default)]
    pages: Vec<Domain>,
    listen: Option<Listen>,
}

#[derive(Deserialize)]
#[serde(try_from = "String")]
struct Listen(SocketAddr);

impl TryFrom<String> for Listen {
    type Error = String;

    fn try_from(text: String) -> Result<Listen, String> {
        address_with(&text, DEFAULT.port()).map(Listen)
    }
}

/// The checked section. It is `None` without a domain and pages.
#[derive(Default, Deserialize)]
#[serde(try_from = "Written")]
struct Section(Option<PublicSettings>);

impl TryFrom<Written> for Section {
    type Error = String;

    fn try_from(Written { domain, pages, listen }: Written) -> Result<Section, String> {
        let domain = match (domain, &pages[..]) {
            (None, []) => return Ok(Section(None)),
            (None, _) => {
                return Err("[gateway] needs a domain. Add `domain = \"club.example\"`".to_owned());
            }
            (Some(_), []) => {
                return Err("[gateway] needs a page. Add `pages = [\"ourclub\"]`".to_owned());
            }
            (Some(Domain(domain)), _) => domain,
        };
        if !is_domain(&domain) {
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
        let listen = listen.map_or(DEFAULT, |listen| listen.0);
        Ok(Section(Some(PublicSettings { domain, pages: names, listen })))
    }
}

pub(crate) fn parse(text: &str) -> Result<Option<PublicSettings>, toml::de::Error> {
    #[derive(Deserialize)]
    struct File {
        #[serde(default)]
        gateway: Section,
    }
    Ok(toml::from_str::<File>(text)?.gateway.0)
}

/// The rows for `djdns config show`.
pub(crate) fn rows(settings: Option<&PublicSettings>) -> [SettingRow; 3] {
    let row = |at: usize, value, is_set| SettingRow {
        name: format!("{SECTION}.{}", NAMES[at]),
        value,
        is_set,
    };
    let domain = Vec::from_iter(settings.map(|settings| settings.domain.to_host()));
    let pages = settings.iter().flat_map(|settings| &settings.pages).map(Name::to_host).collect();
    let listen = settings.map_or(DEFAULT, |settings| settings.listen);
    [
        row(0, domain, settings.is_some()),
        row(1, pages, settings.is_some()),
        row(2, vec![listen.to_string()], listen != DEFAULT),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        config::{Config, EXAMPLE},
        features::gateway::public::tests::settings,
    };

    #[test]
    fn a_gateway_needs_a_domain_and_pages() {
        let whole = "[gateway]\ndomain = 'Club.Example.'\npages = ['ourclub', 'ourclub']";
        Config::parse(whole).unwrap();
        assert_eq!(parse(whole).unwrap(), Some(settings()));
        assert_eq!(parse(EXAMPLE).unwrap(), None);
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
