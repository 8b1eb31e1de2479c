//! The configuration file and its variables, the system's settings for DNS, and the default directories.
//!
//! It only reads and checks settings, also those of features, and does not know a running node.
//!
//! Environment variables are read through a function, so that tests can set their own.

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsString,
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

use serde::Deserialize;
use toml::{
    Spanned,
    de::{DeTable, DeValue},
};

pub mod block;
pub mod connections;
mod contact;
pub mod content;
pub mod dht;
pub mod directories;
pub mod dnssec;
pub mod door;
pub mod draft;
pub mod edit;
pub mod errors;
mod features;
pub mod file;
pub mod gateway;
pub mod home_network;
pub mod hosts;
pub mod http_names;
pub mod in_use;
pub mod last_good;
pub mod limits;
pub mod local_edit;
pub mod local_value;
pub mod paths;
pub mod patterns;
pub mod peers;
mod public;
pub mod public_address;
mod relay;
pub mod resolv_conf;
mod resolvconf_records;
pub mod resolved_conf;
pub mod secret_paths;
pub mod settings;
pub mod sites;
pub mod size;
mod source;
pub mod streams;
pub mod system_dns;
mod system_files;
pub mod time_servers;
pub mod tls;
pub mod transfer;
pub mod unused;
mod upstream;
mod validate;
pub mod variables;
pub mod watch;
pub mod web;

use djdns_base::util::{message::Message, text_file};
use djdns_diagnostics::{settings::ConfigFault, upstream::Reason};
use djdns_dns::{Upstream, access::Prefix, transfer::Rules, upstream::UpstreamOrder};
use djdns_os::platform::Platform;
use djdns_page::{apex::Nameservers, name::Name};
use door::HttpListen;
use local_value::LocalValue;
use peers::Peers;
use public::PublicDomain;
use settings::Origin;
use source::ConfigSource;
use tls::CertificateFiles;
use transfer::Transfer;
use upstream::{Domain, LocalValues, OneName, Servers, TopLevel};

/// An example file that explains every setting. Its active lines are the defaults.
pub const EXAMPLE: &str = include_str!("example.toml");

/// Reads an environment variable.
pub type Environment<'e> = &'e dyn Fn(&str) -> Option<OsString>;

/// The configuration for users without a file of their own, on Linux.
pub const SYSTEM_FILE: &str = "/etc/djdns/djdns.toml";

/// The settings of a configuration file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Config {
    /// The data directory, relative to the file.
    pub data_dir: Option<PathBuf>,
    /// Addresses for DNS.
    #[serde(default, deserialize_with = "errors::addresses")]
    pub dns: Vec<SocketAddr>,
    /// Addresses for DNS over TLS, HTTPS and QUIC.
    #[serde(default, deserialize_with = "errors::tls_addresses")]
    pub dot: Vec<SocketAddr>,
    #[serde(default, deserialize_with = "errors::https_addresses")]
    pub doh: Vec<SocketAddr>,
    #[serde(default, deserialize_with = "errors::tls_addresses")]
    pub doq: Vec<SocketAddr>,
    /// The certificate for these and its key, relative to the file. By default djdns makes its own.
    pub tls_cert: Option<PathBuf>,
    pub tls_key: Option<PathBuf>,
    /// Clients that may query djdns, besides this machine.
    #[serde(default)]
    pub allow: Vec<Prefix>,
    /// Resolvers for names outside the pages. By default those of this machine.
    #[serde(default)]
    pub upstreams: Vec<Upstream>,
    /// Whether the first upstream of a list is preferred, or the fastest.
    pub upstream_order: Option<UpstreamOrder>,
    /// Whether the resolver of the current network may be asked. By default it is, unless an upstream is encrypted.
    pub network_resolver: Option<bool>,
    /// Whether the AD bit of all resolvers is passed on. By default the system's settings decide for its resolvers.
    pub trust_ad: Option<bool>,
    /// Whether answers from outside the pages are validated. The default is no.
    pub dnssec: Option<bool>,
    #[serde(default)]
    pub dnssec_exempt: Vec<dnssec::ExemptDomain>,
    /// The file that replaces the built-in keys of the root, as it is written.
    pub trust_anchor_file: Option<PathBuf>,
    /// Resolvers for single domains and all names below them.
    #[serde(skip)]
    pub rules: BTreeMap<Domain, Servers>,
    /// The local names: single names, and wildcards such as `*.home.example`.
    #[serde(skip)]
    pub overrides: BTreeMap<OneName, LocalValues>,
    /// The local names that are written as one plain name: no wildcard, and no part of a pattern.
    #[serde(skip)]
    pub exact_overrides: BTreeSet<Name>,
    /// Blocked names, exceptions and blocklists.
    #[serde(default)]
    pub block: block::BlockSettings,
    /// Whether the hosts file is read. The default is yes.
    pub hosts: Option<bool>,
    /// Domains that pages may use although the public DNS has them, too.
    #[serde(default)]
    pub allow_tld: Vec<TopLevel>,
    /// The address for HTTP.
    pub http: Option<HttpListen>,
    /// The host names under which reverse proxies pass requests to the HTTP servers.
    #[serde(default, deserialize_with = "http_names::deserialize")]
    pub http_names: Vec<String>,
    /// Whether the daemon keeps its newest queries in memory.
    #[serde(default)]
    pub query_log: bool,
    /// Connections to peers.
    #[serde(default)]
    pub peers: Peers,
    /// Content that pages list.
    #[serde(default)]
    pub content: content::Content,
    /// Zone transfers to secondaries.
    #[serde(default)]
    pub transfer: Transfer,
    /// Pages that are public domains, and their nameservers.
    #[serde(default)]
    pub public: BTreeMap<Domain, PublicDomain>,
    /// The settings of features.
    #[serde(skip)]
    pub features: features::FeatureSettings,
    /// The path of the file.
    #[serde(skip)]
    pub file: Option<PathBuf>,
    /// The text as it was read, by which later checks name the line or the variable of a setting.
    #[serde(skip)]
    pub source: Arc<ConfigSource>,
}

/// Why a configuration file is refused.
#[derive(Debug, thiserror::Error)]
#[error("{}", ConfigFault::from(self))]
pub enum ConfigError {
    Unreadable(PathBuf, io::Error),
    Wrong { file: PathBuf, line: usize, message: String },
    WrongVariable { name: String, message: String },
    NoHome(&'static str, &'static str),
}

impl ConfigError {
    pub fn message(&self) -> Message {
        ConfigFault::from(self).message()
    }
}

impl From<&ConfigError> for ConfigFault {
    fn from(error: &ConfigError) -> ConfigFault {
        match error {
            ConfigError::Unreadable(file, cause) => ConfigFault::Unreadable {
                file: file.display().to_string(),
                cause: cause.to_string(),
            },
            ConfigError::WrongVariable { name, message } => {
                ConfigFault::Unusable { cause: format!("the variable ${name}: {message}") }
            }
            ConfigError::Wrong { file, line, message } => ConfigFault::Wrong {
                file: file.display().to_string(),
                line: *line,
                message: message.clone(),
            },
            ConfigError::NoHome(variable, option) => ConfigFault::NoHome {
                home: directories::HOME_VARIABLE.to_owned(),
                variable: variable.to_string(),
                option: option.to_string(),
            },
        }
    }
}

/// A feature's setting, as `djdns config show` lists it.
pub struct SettingRow {
    pub name: String,
    pub value: Vec<String>,
    /// Whether the file has the setting. Otherwise the value is the default.
    pub is_set: bool,
}

impl Config {
    /// The rules for zone transfers; `None` if they are off. Reads the secret.
    ///
    /// # Errors
    /// Any [`TransferError`](transfer::TransferError).
    pub fn transfer_rules(&self) -> Result<Option<Rules>, transfer::TransferError> {
        let public = || self.public.keys().map(|zone| (zone.0.clone(), self.nameservers(&zone.0)));
        let rules = self.transfer.rules()?;
        Ok(rules.map(|rules| {
            rules.with_public(public().collect()).with_pages(self.transferable_pages())
        }))
    }

    /// The nameservers of a zone that is made of this page.
    pub fn nameservers(&self, page: &Name) -> Nameservers {
        self.public.get(&Domain(page.clone())).map_or_default(PublicDomain::nameservers)
    }

    /// Reads `file`, or else the user's file, or else the system's. Variables such as `$DJDNS_DNS` override its settings.
    ///
    /// # Errors
    /// Any [`ConfigError`]. Only `file` has to exist.
    pub fn load(file: Option<&Path>, env: Environment<'_>) -> Result<Config, ConfigError> {
        ConfigSource::read(find_file(file, env).as_deref(), env)?.into_config(env)
    }

    /// The values of a local name. Empty if there is no entry for exactly this name.
    pub fn override_values(&self, name: &Name) -> &[LocalValue] {
        self.overrides.get(&OneName(name.clone())).map_or(&[], |values| values.0.as_slice())
    }

    /// Whether a local name is written as one plain name.
    pub fn is_exact_override(&self, name: &Name) -> bool {
        self.exact_overrides.contains(name)
    }

    /// Whether a local name answers in place of a page's name. Only an exact name with records does.
    pub fn override_wins_over_pages(&self, name: &Name) -> bool {
        self.is_exact_override(name) && self.override_values(name).iter().any(LocalValue::is_record)
    }

    /// The configured certificate and its key.
    pub fn tls_files(&self) -> Option<CertificateFiles> {
        let certificate = self.tls_cert.clone()?;
        let key = self.tls_key.clone()?;
        Some(CertificateFiles { certificate, key })
    }

    /// The source of the settings in this configuration.
    pub fn origin(&self) -> Origin {
        self.file.clone().map_or(Origin::Default, Origin::Configuration)
    }

    /// The source of one setting that is not the default: its variable, or else the file.
    fn setting_origin(&self, setting: &str) -> Origin {
        let variable = variables::variable_for_setting(setting, &|name| std::env::var_os(name));

        variable.map_or_else(|| self.origin(), |name| Origin::Configuration(name.into()))
    }

    /// Parses a configuration file.
    ///
    /// # Errors
    /// The line of the first error, counted from 1, and a message.
    pub fn parse(text: &str) -> Result<Config, (usize, String)> {
        let refused = |error: toml::de::Error| {
            let line = line_number_at(text, error.span().map_or(0, |span| span.start));
            let parser_message = error.message().trim().to_owned();
            // Characters that look right on the screen are reported first.
            let found = text.lines().nth(line - 1).and_then(text_file::in_line);
            let message = found.map(|found| found.to_string());
            (
                line,
                errors::redact_credentials(
                    message.unwrap_or_else(|| errors::plain(&parser_message, text, line)),
                ),
            )
        };
        if let Some(misplaced) = errors::misplaced(text) {
            return Err(misplaced);
        }
        let positioned = |(at, message)| (line_number_at(text, at), message);

        let mut document = DeTable::parse(text).map_err(refused)?;
        let top = document.get_mut();
        let places: SettingPlaces = top
            .iter()
            .map(|(key, value)| (key.get_ref().to_string(), value.span().start))
            .collect();

        // These two kinds of settings have parsers of their own.
        let sections = take_settings(Some(&mut *top), &["rules", "overrides"]);
        let sections = patterns::RawPatternSections::deserialize(sections).map_err(refused)?;
        let patterns::NamePatterns { rules, overrides, exact_overrides, .. } =
            sections.expand_keys().map_err(positioned)?;
        let content = match top.get_mut("content").map(Spanned::get_mut) {
            Some(DeValue::Table(content)) => Some(content),
            _ => None,
        };
        let of_content = take_settings(content, &sites::SETTING_NAMES);
        let of_top = take_settings(Some(top), &features::TOP_LEVEL_NAMES);

        let config = Config::deserialize(toml::Deserializer::from(document)).map_err(refused)?;
        let features = features::FeatureSettings::parse(of_top, of_content).map_err(refused)?;
        match config.find_contradiction(&places) {
            Some(contradiction) => Err(positioned(contradiction)),
            None => Ok(Config { rules, overrides, exact_overrides, features, ..config }),
        }
    }

    /// The first contradiction between settings, with its place in the text.
    fn find_contradiction(&self, places: &SettingPlaces) -> Option<(usize, String)> {
        let place = |setting: &str| places.get(setting).copied().unwrap_or(0);
        if self.data_dir.as_ref().is_some_and(|dir| dir.as_os_str().is_empty()) {
            let message = "`data-dir` is empty. Name a directory, or remove the line";
            return Some((place("data-dir"), message.to_owned()));
        }
        let lists =
            [(&self.dns, "dns"), (&self.dot, "dot"), (&self.doh, "doh"), (&self.doq, "doq")];
        for (list, setting) in lists {
            // For port 0 the system chooses a free port each time.
            let twice = list
                .iter()
                .enumerate()
                .find(|(n, address)| address.port() != 0 && list[..*n].contains(address));
            if let Some((_, address)) = twice {
                let message = format!("{address} is listed twice. Remove the duplicate");
                return Some((place(setting), message));
            }
        }
        match (&self.tls_cert, &self.tls_key) {
            (Some(_), None) => {
                let message = "`tls-cert` needs a key. Name its file in `tls-key`";
                return Some((place("tls-cert"), message.to_owned()));
            }
            (None, Some(_)) => {
                let message = "`tls-key` needs a certificate. Name its file in `tls-cert`";
                return Some((place("tls-key"), message.to_owned()));
            }
            _ => {}
        }
        if let Some(message) = self.transfer.contradiction() {
            return Some((place("transfer"), message));
        }
        let itself = self.upstreams.iter().find(|upstream| {
            system_dns::refusal(upstream.address, &self.dns) == Some(Reason::Itself)
        })?;
        let message = format!(
            "the upstream {itself} is djdns itself, because `dns` has the same address\nName another resolver"
        );
        Some((place("upstreams"), message))
    }
}

/// The file that [`Config::load`] reads. A default file that exists counts even if it cannot be read.
pub fn find_file(named: Option<&Path>, env: Environment<'_>) -> Option<PathBuf> {
    if let Some(file) = named {
        return Some(file.to_owned());
    }

    let mut defaults = own_file(env).ok().into_iter().chain(directories::trusted_system_file(env));
    defaults.find(|file| !file.metadata().is_err_and(|error| is_not_found(&error)))
}

/// The `data-dir` of a configuration that may have errors in other lines.
pub fn data_dir_despite_errors(named: Option<&Path>, env: Environment<'_>) -> Option<PathBuf> {
    let file = find_file(named, env)?;
    let text = file::read_text(&file).ok()?;
    let mut candidates = text.lines().filter(|line| line.contains("data-dir"));
    let dir = candidates.find_map(|line| Config::parse(line).ok()?.data_dir)?;

    Some(paths::resolve(file.parent()?, &dir, env))
}

/// Where the value of each top-level setting or section begins in the text.
type SettingPlaces = BTreeMap<String, usize>;

/// Moves settings out of a table, if there is one. They keep their places in the text.
fn take_settings<'t>(table: Option<&mut DeTable<'t>>, names: &[&str]) -> toml::Deserializer<'t> {
    let taken: DeTable<'t> = table.map_or_default(|table| {
        names.iter().filter_map(|name| table.remove_entry(*name)).collect()
    });
    Spanned::new(0..0, taken).into()
}

/// The line of a place in a text, counted from 1.
fn line_number_at(text: &str, at: usize) -> usize {
    let before = &text.as_bytes()[..at.min(text.len())];
    1 + before.iter().filter(|byte| **byte == b'\n').count()
}

/// The line ends of a text, for finding the lines of many places.
struct LineIndex(Vec<usize>);

impl LineIndex {
    fn new(text: &str) -> LineIndex {
        LineIndex(text.match_indices('\n').map(|(at, _)| at).collect())
    }

    /// As [`line_number_at`].
    fn line_at(&self, at: usize) -> usize {
        1 + self.0.partition_point(|end| *end < at)
    }
}

/// The default data directory: the one that systemd prepared, or else the user's.
///
/// # Errors
/// [`ConfigError::NoHome`].
pub fn default_data_dir(env: Environment<'_>) -> Result<PathBuf, ConfigError> {
    let prepared = non_empty_var(env, "STATE_DIRECTORY").and_then(|dirs| {
        // systemd separates several directories by colons.
        let dirs = dirs.into_string().ok()?;
        dirs.split(':').next().map(PathBuf::from)
    });
    if let Some(dir) = prepared {
        return Ok(dir);
    }
    directories::data_dir(Platform::CURRENT, env)
        .ok_or(ConfigError::NoHome("$XDG_DATA_HOME", "--data-dir"))
}

/// The directory of identity keys: `$DJDNS_KEYS`, or else beside the user's configuration.
///
/// # Errors
/// [`ConfigError::NoHome`].
pub fn key_dir(env: Environment<'_>) -> Result<PathBuf, ConfigError> {
    match non_empty_var(env, "DJDNS_KEYS") {
        Some(dir) => Ok(paths::resolve(Path::new(""), Path::new(&dir), env)),
        None => config_dir(env)
            .map(|dir| dir.join("keys"))
            .map_err(|_| ConfigError::NoHome("$XDG_CONFIG_HOME", "$DJDNS_KEYS")),
    }
}

/// The configuration file of the user, which need not exist.
///
/// # Errors
/// [`ConfigError::NoHome`].
pub fn own_file(env: Environment<'_>) -> Result<PathBuf, ConfigError> {
    Ok(config_dir(env)?.join(directories::CONFIG_FILE_NAME))
}

fn config_dir(env: Environment<'_>) -> Result<PathBuf, ConfigError> {
    directories::config_dir(Platform::CURRENT, env)
        .ok_or(ConfigError::NoHome("$XDG_CONFIG_HOME", "--config"))
}

/// A variable that is set and not empty.
fn non_empty_var(env: Environment<'_>, variable: &str) -> Option<OsString> {
    env(variable).filter(|value| !value.is_empty())
}

fn is_not_found(error: &io::Error) -> bool {
    [io::ErrorKind::NotFound, io::ErrorKind::NotADirectory].contains(&error.kind())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::peers::{Lan, PeerListen};

    #[test]
    fn errors_are_reported_with_their_line() {
        let check = |text: &str, line: usize, expect: &str| {
            let (found, message) = Config::parse(text).unwrap_err();
            assert_eq!(found, line, "{message}");
            assert!(message.contains(expect), "{message}");
        };
        check("dns = []\ndata_dir = \"x\"\n", 2, "Did you mean `data-dir`?");
        check("\n\ndns = [\"localhost\"]", 3, "`localhost` is not an address with a port");
        check("dns = [", 1, "array");
        check("allow = [\"192.0.2.1/24\"]", 1, "Write 192.0.2.0/24 for the prefix");
        check(r#"data-dir = "C:\Users\ann""#, 1, r"single quotes: 'C:\Users\ann'");
        check("data-dir = 5", 1, "expected a quoted string");
        // An error in a list has the line where the list begins; the message has the value.
        check("hosts = true\nupstreams = [\n\"192.0.2.1\",\n\"dns.example\"]", 2, "`dns.example`");
        check("[rules]\n\"a\" = [\"192.0.2.1\"]\n\"b\" = [\"x\"]", 3, "`x`");
        check("[rules]\n\"corp.example\" = []", 2, "at least one");
        check("[rules]\n\"a..b\" = [\"192.0.2.1\"]", 2, "not a domain name");
        check(
            "[overrides]\n\n\"printer.lan\" = [\"nas.lan\"]",
            3,
            "`nas.lan` is not an IP address",
        );
        check("[overrides]\n\"*\" = [\"192.168.1.9\"]", 2, "such as \"*.home.example\"");
        check("allow-tld = [\"a..dev\"]", 1, "a..dev");
        check(
            "[rules]\n\"a.b\" = [\"192.0.2.1\"]\n\"A.b.\" = [\"192.0.2.2\"]",
            3,
            "a.b. is listed twice",
        );
        check(
            "[overrides]\n\"a\" = [\"192.0.2.1\"]\n\"A\" = [\"192.0.2.2\"]",
            3,
            "a. is listed twice",
        );
        check(
            "[overrides]\n\"a\" = [\"192.0.2.1\"]\n\"b..c\" = [\"192.0.2.2\"]",
            3,
            "not a domain name",
        );
        check("[overrides]\n\"my printer\" = [\"192.0.2.1\"]", 2, "contains a space");
        for wrong in ["192.0.2.1", "ns1.example.net:53", "a.net,b.net", "ns1", "*.a.net"] {
            let text = format!("[public]\n\"example.org\" = [\"{wrong}\"]");
            check(&text, 2, "not the name of a public nameserver");
        }
        check("[public]\n\"example.org\" = []", 2, "needs a nameserver");
        check("[rules]\n\"a\\tb\" = [\"192.0.2.1\"]", 2, "contains a space");
        check("\ndata-dir = \"\"", 2, "`data-dir` is empty");
        check(
            "\ndns = [\"127.0.0.1:5300\", \"127.0.0.1:5300\"]",
            2,
            "127.0.0.1:5300 is listed twice",
        );
        let itself = "dns = [\"127.0.0.1:53\"]\nupstreams = [\"192.0.2.1\", \"127.0.0.1\"]";
        check(itself, 2, "the upstream 127.0.0.1 is djdns itself");
        check("upstreams = [\"255.255.255.255\"]", 1, "a server cannot have this address");
        check("hosts = \"no\"", 1, "expected true or false");
        check("\ndot = [\"127.0.0.1\"]", 2, "127.0.0.1:853");
        check("\ndoh = [\"x\"]", 2, "such as 127.0.0.1:443");
        let twice = "doq = [\"127.0.0.1:853\", \"127.0.0.1:853\"]";
        check(twice, 1, "127.0.0.1:853 is listed twice");
        check("hosts = true\ntls-cert = \"x\"", 2, "in `tls-key`");
        check("hosts = true\ntls-key = \"x\"", 2, "in `tls-cert`");
        check("\nhttp = \"8053\"", 2, "such as 127.0.0.1:8053, or off");
    }

    #[test]
    fn plain_choices_are_fields_with_errors_by_line() {
        let text =
            "upstream-order = 'listed'\nnetwork-resolver = true\n[peers]\nlight-copies = false";
        let config = Config::parse(text).unwrap();
        assert_eq!(config.upstream_order, Some(UpstreamOrder::Listed));
        assert_eq!((config.network_resolver, config.peers.light_copies), (Some(true), Some(false)));

        for (text, expect) in [
            ("\nupstream-order = 'strict'", "\"fastest\" or \"listed\""),
            ("\nnetwork-resolver = 'yes'", "expected true or false"),
            ("[peers]\nlight-copies = 'no'", "expected true or false"),
            ("[peers]\nlight-copie = false", "`light-copies`"),
        ] {
            let (line, message) = Config::parse(text).unwrap_err();
            assert!(line == 2 && message.contains(expect), "{text}: line {line}: {message}");
        }
    }

    #[test]
    fn the_example_is_valid_and_has_the_defaults() {
        let example = Config::parse(EXAMPLE).unwrap();
        let http = Some(HttpListen::default());
        let listen = Some(PeerListen::default());
        let lan = Some(Lan::Both);
        let port_mapping = Some(true);
        let dht = Some(dht::DhtListen::At(dht::USUAL));
        let size = |bytes| Some(size::Size(bytes));
        let peers = Peers {
            listen,
            lan,
            port_mapping,
            dht,
            light_copies: Some(true),
            udp: Some(true),
            max_inbound: (djdns_beacon::limits::PEERS_MAX as i64).try_into().ok(),
            relay: Some(true),
            relay_rate: size(djdns_beacon::limits::RELAY_RATE),
            relay_pair_rate: size(djdns_beacon::limits::RELAY_PAIR_RATE),
            relay_stranger_rate: size(djdns_beacon::limits::RELAY_STRANGER_RATE),
            relay_stranger_pair_rate: size(djdns_beacon::limits::RELAY_STRANGER_PAIR_RATE),
            relay_stranger_daily: size(djdns_beacon::limits::RELAY_STRANGER_DAILY_BYTES),
            ..Peers::default()
        };
        let content = content::Content {
            listen: Some(HttpListen::At(content::USUAL)),
            max_size: size(limits::CONTENT_STORE_BYTES),
            upload: size(0),
            download: size(0),
            argument: None,
        };
        // The features test their own defaults.
        let features = example.features.clone();
        let said =
            Config { hosts: Some(true), http, peers, content, features, ..Config::default() };
        assert_eq!(example, said);
        // A commented setting has a name, ` = ` and a value.
        let line = |line: &'static str| match line.strip_prefix("# ") {
            Some(setting) if setting.contains(" = ") => setting,
            _ => line,
        };
        let full = EXAMPLE.lines().map(line).collect::<Vec<_>>().join("\n");
        let full = Config::parse(&full).unwrap();
        assert!(
            full.data_dir.is_some()
                && full.tls_files().is_some()
                && (full.dot.len(), full.doh.len(), full.doq.len()) == (1, 1, 1)
                && full.dns.len() == 2
                && full.allow.len() == 2
                && full.upstreams.len() == 2
        );
        assert_eq!((full.peers.contact.len(), full.peers.dht_bootstrap.len()), (2, 2));
        assert!(full.transfer.key.is_some() && full.transfer.notify.len() == 1);
        assert!(full.rules.len() == 2 && full.overrides.len() == 3 && full.allow_tld.len() == 1);
    }

    #[test]
    #[expect(clippy::join_absolute_paths, reason = "on Windows the path keeps the drive")]
    fn paths_are_relative_to_the_file() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("djdns.toml");
        let text = "data-dir = \"pages\"\ndns = [\"127.0.0.1:5300\"]\n";
        let text = text.to_owned() + "tls-cert = \"tls/c.pem\"\ntls-key = \"/k.pem\"\n";
        fs::write(&file, text).unwrap();
        let config = Config::load(Some(&file), &|_| None).unwrap();
        assert_eq!(config.data_dir, Some(dir.path().join("pages")));
        let files = config.tls_files().unwrap();
        assert_eq!(files.certificate, dir.path().join("tls/c.pem"));
        assert_eq!(files.key, dir.path().join("/k.pem"));
        assert_eq!(config.dns, ["127.0.0.1:5300".parse().unwrap()]);
    }

    #[test]
    #[expect(clippy::join_absolute_paths, reason = "on Windows the path keeps the drive")]
    fn only_a_named_file_must_exist() {
        let dir = tempfile::tempdir().unwrap();
        let home = dir.path().as_os_str().to_owned();
        let env = |name: &str| ["HOME", "USERPROFILE"].contains(&name).then(|| home.clone());
        let absent = dir.path().join("absent.toml");
        assert!(Config::load(Some(&absent), &env).is_err());
        let own = config_dir(&env).unwrap();
        assert!(own.starts_with(dir.path()));
        fs::create_dir_all(&own).unwrap();
        fs::write(own.join("djdns.toml"), "data-dir = \"/own\"").unwrap();
        let config = Config::load(None, &env).unwrap();
        assert_eq!(config.data_dir, Some(own.join("/own")));
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn directories_follow_the_environment() {
        let check = |env: &[(&str, &str)], data: Option<&str>, keys: Option<&str>| {
            let get = |name: &str| {
                env.iter().find(|(n, _)| *n == name).map(|(_, value)| OsString::from(value))
            };
            assert_eq!(default_data_dir(&get).ok(), data.map(PathBuf::from), "{env:?}");
            assert_eq!(key_dir(&get).ok(), keys.map(PathBuf::from), "{env:?}");
        };
        check(&[], None, None);
        let home = ("HOME", "/h");
        check(&[home], Some("/h/.local/share/djdns"), Some("/h/.config/djdns/keys"));
        let xdg = [home, ("XDG_DATA_HOME", "/d"), ("XDG_CONFIG_HOME", "/c")];
        check(&xdg, Some("/d/djdns"), Some("/c/djdns/keys"));
        check(
            &[home, ("XDG_DATA_HOME", "")],
            Some("/h/.local/share/djdns"),
            Some("/h/.config/djdns/keys"),
        );
        let systemd = [("STATE_DIRECTORY", "/var/lib/djdns:/var/lib/x"), ("DJDNS_KEYS", "/k")];
        check(&systemd, Some("/var/lib/djdns"), Some("/k"));
    }
}
