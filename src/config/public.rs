//! The table form of a domain in `[public]`, which sets its SOA, and the setting `pages` of `[transfer]`.

use std::{collections::BTreeSet, fmt};

use djdns_base::util::plural::to_strings;
use djdns_page::{
    apex::{Nameservers, SoaFields},
    name::Name,
};
use serde::{
    Deserialize, Deserializer,
    de::{
        self, MapAccess, SeqAccess,
        value::{MapAccessDeserializer, SeqAccessDeserializer},
    },
};

use super::{
    Config, SettingRow,
    upstream::{Domain, PublicServers},
};

/// The settings of a domain's table. The timers are in the order of the SOA.
pub(super) const NAMES: [&str; 6] =
    ["nameservers", "mailbox", "refresh", "retry", "expire", "negative-ttl"];
/// The setting of `[transfer]`.
const TRANSFER_PAGES_SETTING: &str = "pages";

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Vec<Domain>")]
pub struct TransferablePages(BTreeSet<Name>);

/// A domain: a list of nameservers, or a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicDomain {
    pub servers: PublicServers,
    soa: SoaFields,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct PublicDomainTable {
    nameservers: Option<PublicServers>,
    mailbox: Option<SoaMailbox>,
    refresh: Option<SoaSeconds>,
    retry: Option<SoaSeconds>,
    expire: Option<SoaSeconds>,
    negative_ttl: Option<SoaSeconds>,
}

/// An email address as the SOA has it: the part before `@` is one label.
#[derive(Deserialize)]
#[serde(try_from = "String")]
struct SoaMailbox(Name);

#[derive(Deserialize)]
#[serde(try_from = "toml::Value")]
struct SoaSeconds(u32);

impl Config {
    /// The pages that the transfer key may copy. `None`: all pages.
    pub(super) fn transferable_pages(&self) -> Option<BTreeSet<Name>> {
        if let Some(pages) = &self.transfer.pages {
            return Some(pages.0.clone());
        }

        // The nameservers of a public domain have the key, and often belong to a provider.
        let domains = self.public.keys().map(|domain| domain.0.clone());
        (!self.public.is_empty()).then(|| domains.collect())
    }

    pub fn transfer_pages_row(&self) -> SettingRow {
        let name = format!("transfer.{TRANSFER_PAGES_SETTING}");
        let pages = self.transferable_pages();
        let is_set = self.transfer.pages.is_some();
        SettingRow { name, value: pages.map_or_else(|| vec!["all".to_owned()], to_strings), is_set }
    }
}

impl PublicDomain {
    pub(super) fn nameservers(&self) -> Nameservers {
        Nameservers::new(self.servers.0.clone()).with_soa(self.soa.clone())
    }

    /// The settings of a domain's SOA that differ from the defaults.
    pub fn soa_rows(&self, domain: &Domain) -> Vec<SettingRow> {
        let values = |soa: SoaFields| {
            let timers = soa.timers.map(|seconds| seconds.to_string());
            [soa.mailbox.map_or_default(|name| name.to_string())].into_iter().chain(timers)
        };
        let rows =
            NAMES[1..].iter().zip(values(self.soa.clone()).zip(values(SoaFields::default())));
        let row = |(name, (value, _))| SettingRow {
            name: format!("public.\"{}\".{name}", domain.0),
            value: vec![value],
            is_set: true,
        };
        rows.filter(|(_, (value, default))| value != default).map(row).collect()
    }
}

impl TryFrom<Vec<Domain>> for TransferablePages {
    type Error = &'static str;

    fn try_from(names: Vec<Domain>) -> Result<TransferablePages, &'static str> {
        if names.is_empty() {
            return Err(
                "`pages` is empty. List the pages that the key may copy, or remove the line",
            );
        }
        Ok(TransferablePages(names.into_iter().map(|name| name.0).collect()))
    }
}

impl TryFrom<String> for SoaMailbox {
    type Error = String;

    fn try_from(text: String) -> Result<SoaMailbox, String> {
        let name = text.rsplit_once('@').and_then(|(user, domain)| {
            let Domain(domain) = Domain::try_from(domain.to_owned()).ok()?;
            let length = u8::try_from(user.len()).ok().filter(|length| (1..64).contains(length))?;
            let is_plain =
                user.bytes().all(|byte| byte.is_ascii_graphic() && !b"@:<".contains(&byte));
            let wire = [&[length][..], user.as_bytes(), domain.wire()].concat();
            Name::from_wire(&wire).ok().filter(|_| is_plain && !domain.is_root())
        });
        name.map(SoaMailbox)
            .ok_or_else(|| format!("`{text}` is not an email address, such as dns@example.org"))
    }
}

impl TryFrom<toml::Value> for SoaSeconds {
    type Error = String;

    fn try_from(value: toml::Value) -> Result<SoaSeconds, String> {
        // The highest TTL (RFC 2181 section 8).
        let seconds = value.as_integer().and_then(|seconds| i32::try_from(seconds).ok());
        let seconds = seconds.filter(|seconds| *seconds > 0).map(i32::cast_unsigned);
        seconds.map(SoaSeconds).ok_or_else(|| {
            format!("expected a number of seconds from 1 to {}, without quotes or a unit", i32::MAX)
        })
    }
}

impl TryFrom<PublicDomainTable> for PublicDomain {
    type Error = String;

    fn try_from(table: PublicDomainTable) -> Result<PublicDomain, String> {
        let servers = table.nameservers.ok_or(
            "a public domain needs its nameservers, as in `nameservers = [\"ns1.example.net\"]`",
        )?;
        let mut timers = SoaFields::default().timers;
        let written = [table.refresh, table.retry, table.expire, table.negative_ttl];
        for (timer, written) in timers.iter_mut().zip(written) {
            *timer = written.map_or(*timer, |seconds| seconds.0);
        }
        let [refresh, retry, expire, _] = timers;
        if expire <= refresh + retry {
            return Err(format!(
                "`expire` is {expire} s, so secondaries would drop the domain after one failed refresh\n\
                 It must be longer than `refresh` and `retry` together, which are {} s",
                refresh + retry
            ));
        }
        Ok(PublicDomain {
            servers,
            soa: SoaFields { mailbox: table.mailbox.map(|name| name.0), timers },
        })
    }
}

impl<'de> Deserialize<'de> for PublicDomain {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<PublicDomain, D::Error> {
        deserializer.deserialize_any(ListOrTableVisitor)
    }
}

impl<'de> Deserialize<'de> for PublicServers {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<PublicServers, D::Error> {
        PublicDomain::deserialize(deserializer).map(|entry| entry.servers)
    }
}

struct ListOrTableVisitor;

impl<'de> de::Visitor<'de> for ListOrTableVisitor {
    type Value = PublicDomain;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a sequence")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<PublicDomain, A::Error> {
        let names = Vec::<String>::deserialize(SeqAccessDeserializer::new(list))?;
        let servers = PublicServers::try_from(names).map_err(de::Error::custom)?;
        Ok(PublicDomain { servers, soa: SoaFields::default() })
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<PublicDomain, A::Error> {
        PublicDomain::try_from(PublicDomainTable::deserialize(MapAccessDeserializer::new(table))?)
            .map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use djdns_page::{rdata, record::RecordType};

    use super::*;

    const TABLE: &str = "[public.\"example.org\"]\nnameservers = [\"ns1.example.net\"]\n";

    #[test]
    fn a_table_sets_the_mailbox_and_the_timers() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("djdns.toml");
        let text = "mailbox = \"ann.lee@example.net\"\nretry = 300\nnegative-ttl = 900";
        std::fs::write(&file, format!("{TABLE}{text}")).unwrap();
        let config = Config::load(Some(&file), &|_| None).unwrap();
        let name = Name::parse("example.org").unwrap();
        let mut text = String::new();
        let soa = config.nameservers(&name).soa_rdata(&name, 7);
        rdata::write_text(RecordType::SOA, &soa, rdata::Style::Mnemonic, &mut text);
        assert_eq!(text, r"ns1.example.net. ann\.lee.example.net. 7 3600 300 604800 900");
        let domain = Domain(name);
        let rows = config.public[&domain].soa_rows(&domain);
        assert_eq!((rows.len(), &*rows[1].name), (3, "public.\"example.org.\".retry"));
    }

    #[test]
    fn wrong_settings_say_what_to_write() {
        for (text, expect) in [
            (format!("{TABLE}mailbox = \"example.org\""), "is not an email address"),
            (format!("{TABLE}mailbox = \"a b@example.org\""), "is not an email address"),
            (format!("{TABLE}refresh = \"1h\""), "a number of seconds"),
            (format!("{TABLE}retry = 0"), "a number of seconds"),
            (format!("{TABLE}expire = 4200"), "longer than `refresh` and `retry`"),
            (format!("{TABLE}refesh = 60"), "Did you mean `refresh`?"),
            (format!("{TABLE}allow = []"), "Move it above the first section"),
            ("[public.\"example.org\"]\nretry = 60".into(), "needs its nameservers"),
            (
                "[public]\nexample.org = [\"ns1.example.net\"]".into(),
                "a name with dots needs quotes",
            ),
            ("[transfer]\npages = []".into(), "`pages` is empty"),
            ("[transfer]\npage = [\"a\"]".into(), "Did you mean `pages`?"),
        ] {
            let (_, message) = Config::parse(&text).unwrap_err();
            assert!(message.contains(expect), "{text}: {message}");
        }
    }
}
