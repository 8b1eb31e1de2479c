//! Value types of the forwarding settings in the configuration file.
//!
//! Each value is checked while it is parsed, so that errors have a line. [`super::settings`] combines
//! them.

use std::net::IpAddr;

use djdns_dns::Upstream;
use djdns_page::{name, name::Name};
use serde::Deserialize;

use super::local_value::LocalValue;

/// A domain name in any script.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
#[serde(try_from = "String")]
pub struct Domain(pub Name);

impl TryFrom<String> for Domain {
    type Error = String;

    fn try_from(text: String) -> Result<Domain, String> {
        // DNS allows such names (RFC 2181 section 11), but here it is a typing error.
        if text.chars().any(|c| c.is_whitespace() || c.is_control()) {
            return Err(format!(
                "`{}` is not a domain name: it contains a space",
                text.escape_debug()
            ));
        }
        name::to_ascii(&text)
            .and_then(|ascii| Name::parse(&ascii))
            .map(Domain)
            .map_err(|refusal| format!("`{text}` is not a domain name: {refusal}"))
    }
}

/// The public nameservers of a page, each once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicServers(pub Vec<Name>);

impl TryFrom<Vec<String>> for PublicServers {
    type Error = String;

    fn try_from(texts: Vec<String>) -> Result<PublicServers, String> {
        let mut servers = Vec::new();
        for text in texts {
            let Domain(name) = Domain::try_from(text.clone())?;
            let is_host =
                |label: &[u8]| label.iter().all(|c| c.is_ascii_alphanumeric() || *c == b'-');
            let is_address = text.trim_end_matches('.').parse::<IpAddr>().is_ok();
            if is_address || name.labels().count() < 2 || !name.labels().all(is_host) {
                return Err(format!(
                    "`{text}` is not the name of a public nameserver, such as ns1.example.net"
                ));
            }
            if !servers.contains(&name) {
                servers.push(name);
            }
        }
        match servers.is_empty() {
            true => Err("a public domain needs a nameserver, such as ns1.example.net".to_owned()),
            false => Ok(PublicServers(servers)),
        }
    }
}

/// A single name, or a wildcard such as `*.home.example`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
#[serde(try_from = "String")]
pub struct OneName(pub Name);

impl TryFrom<String> for OneName {
    type Error = String;

    fn try_from(text: String) -> Result<OneName, String> {
        if text == "*" || text == "*." {
            return Err(format!(
                "`{text}` would override all names. Write a domain, such as \"*.home.example\""
            ));
        }
        Domain::try_from(text).map(|Domain(name)| OneName(name))
    }
}

/// A top-level domain: one label.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct TopLevel(pub Name);

impl TryFrom<String> for TopLevel {
    type Error = String;

    fn try_from(text: String) -> Result<TopLevel, String> {
        let Domain(name) = Domain::try_from(text.trim_start_matches('.').to_owned())?;
        if name.is_root() {
            return Err(format!("`{text}` is not a domain, such as \"dev\" or \"example.org\""));
        }
        Ok(TopLevel(name))
    }
}

/// A list with at least one value.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Vec<T>", bound(deserialize = "T: Deserialize<'de>"))]
pub struct AtLeastOne<T>(pub Vec<T>);

impl<T> TryFrom<Vec<T>> for AtLeastOne<T> {
    type Error = &'static str;

    fn try_from(list: Vec<T>) -> Result<AtLeastOne<T>, &'static str> {
        match list.is_empty() {
            true => Err("the list is empty. Add at least one entry, or remove the line"),
            false => Ok(AtLeastOne(list)),
        }
    }
}

/// The resolvers of one rule.
pub(crate) type Servers = AtLeastOne<Upstream>;

/// The values of one local name.
pub(crate) type LocalValues = AtLeastOne<LocalValue>;
