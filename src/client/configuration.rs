//! Checks the configuration file, and lists the settings in effect. Needs no node.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

use djdns_base::util::plural::to_strings;
use djdns_config::{
    content, dht,
    dht::DhtListen,
    door::HttpListen,
    limits::CONTENT_STORE_BYTES,
    settings::{Origin, Settings},
    size::{Size, size_words},
    streams::StreamEndpointSetting,
    system_dns,
    transfer::KeyName,
};
use djdns_daemon::{
    certificate, ports,
    ports::{FallbackPorts, ListenerAddresses},
};
use djdns_os::clock;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    error::{ClientError, Result, config_error},
    location::{LocationSource, NodeLocation},
    session::{Client, read_env_var},
};

/// A configuration that passed [`Client::check_config`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ConfigCheck {
    /// The file that was checked. `None` if there is no configuration file.
    pub file: Option<PathBuf>,
    /// A remark about the TLS certificate.
    pub note: Option<String>,
}

/// The settings that a daemon would start with.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct EffectiveConfig {
    /// All settings, including defaults.
    pub settings: Vec<Setting>,
    /// Remarks about settings, files and resolvers that are not used.
    pub notes: Vec<String>,
}

/// A setting and its source.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Setting {
    /// Its name in the configuration file, such as `peers.listen`.
    #[serde(rename = "setting")]
    pub name: String,
    /// Its values as text, or the single word `none`.
    pub value: Vec<String>,
    /// The file, option or variable that sets it, or `the default`.
    #[serde(rename = "from")]
    pub source: String,
}

impl Client {
    /// Checks a configuration file and the files that it names. `None` checks the file that this client reads.
    pub fn check_config(&self, file: Option<&Path>) -> Result<ConfigCheck> {
        let read = match file {
            Some(_) => djdns_config::Config::load(file, &read_env_var).map_err(config_error)?,
            None => self.config()?,
        };
        if file.is_none() {
            self.describe_ignored_config(&read).inspect(|note| self.warn(note));
        }
        read.check_reach().map_err(config_error)?;
        let mut unused = to_strings(read.find_ineffective_settings(&read_env_var));
        unused.extend(to_strings(read.find_overlooked_files(&read_env_var)));
        let dns = [&read.dns, &read.dot, &read.doh, &read.doq].map(Vec::as_slice).concat();
        unused.extend(to_strings(read.check_open_resolver(&dns)));
        // systemd sets this for the check before a reload, which a file that older versions accepted has to pass.
        let is_reload = read_env_var("MAINPID").is_some();
        if !unused.is_empty() && !is_reload {
            return Err(ClientError::refused(unused.join("\n")));
        }
        for line in unused {
            self.warn(line);
        }
        read.transfer_rules().map_err(ClientError::refused)?;
        djdns_config::dnssec::load(&read, &read_env_var).map_err(ClientError::refused)?;
        let files = read.tls_files();
        let note = files.map(|files| certificate::look(&files, clock::now())).transpose();
        let note = note.map_err(ClientError::refused)?.flatten();
        Ok(ConfigCheck { file: read.file, note })
    }

    /// Returns all settings with their values and sources.
    pub fn effective_config(&self) -> Result<EffectiveConfig> {
        let config = self.config()?;
        let NodeLocation { data_dir, source } = self.location()?;
        // The user's file may name the service's directory, and the service reads another file.
        let data_from = match source {
            LocationSource::Configuration => {
                let own = djdns_config::Config::load(
                    self.options().config_file.as_deref(),
                    &read_env_var,
                );
                own.map_err(ClientError::refused)?.origin().to_string()
            }
            source => source.label().to_owned(),
        };

        let mut report = build_effective_config(&config, (&data_dir, &data_from), Path::new("/"));
        apply_moved_ports(&mut report.settings, &config, &data_dir);
        report.notes.extend(self.describe_ignored_config(&config));
        Ok(report)
    }

    /// The file that this client's node reads. It may be missing, or have errors.
    pub fn config_path(&self) -> Result<PathBuf> {
        let named = self.options().config_file.as_deref();
        if named.is_none() && self.location().is_ok_and(|location| location.is_foreign_service()) {
            return Ok(djdns_config::SYSTEM_FILE.into());
        }
        djdns_config::find_file(named, &read_env_var)
            .map_or_else(|| djdns_config::own_file(&read_env_var).map_err(config_error), Ok)
    }

    /// Says that the user's own file has no effect, if this client means the system's service.
    fn describe_ignored_config(&self, in_force: &djdns_config::Config) -> Option<String> {
        let own = djdns_config::own_file(&read_env_var).ok().filter(|file| file.is_file())?;
        let is_ignored =
            self.options().config_file.is_none() && in_force.file.as_ref() != Some(&own);

        is_ignored.then(|| {
            format!("the system service reads {}, not {}", djdns_config::SYSTEM_FILE, own.display())
        })
    }
}

/// Replaces the default ports that the daemon has left to another program.
fn apply_moved_ports(settings: &mut [Setting], config: &djdns_config::Config, data_dir: &Path) {
    let ports = FallbackPorts::load(data_dir);
    let configured = ListenerAddresses::new(config, &read_env_var);
    let default = Origin::Default.to_string();

    for setting in settings {
        let Some(port) = ports.get(&setting.name) else { continue };
        let addresses = setting.value.iter().map(|address| {
            address.parse().map(|default: SocketAddr| SocketAddr::new(default.ip(), port))
        });
        let Ok(mut addresses) = addresses.collect::<Result<Vec<_>, _>>() else { continue };
        if setting.source != default && !configured.uses_movable_default(&setting.name) {
            continue;
        }

        if setting.name == ports::DNS_LISTENER {
            addresses.retain(SocketAddr::is_ipv4);
        }
        setting.value = to_strings(&addresses);
        setting.source = FallbackPorts::path(data_dir).display().to_string();
    }
}

fn build_effective_config(
    config: &djdns_config::Config,
    (data_dir, data_from): (&Path, &str),
    root: &Path,
) -> EffectiveConfig {
    let own: Vec<SocketAddr> = match config.dns.is_empty() {
        true => ["127.0.0.1:53", "[::1]:53"].iter().filter_map(|text| text.parse().ok()).collect(),
        false => config.dns.clone(),
    };
    let settings = Settings::read(config, &[], root, &own);
    let origin = |origin: bool| if origin { config.origin() } else { Origin::Default };
    let mut rows = Vec::new();
    let mut row = |setting: &str, value: Vec<String>, from: &dyn std::fmt::Display| {
        let value = if value.is_empty() { vec!["none".to_owned()] } else { value };
        let variable = djdns_config::variables::variable_for_setting(setting, &read_env_var);
        let source = variable.filter(|_| setting != "data-dir").unwrap_or_else(|| from.to_string());
        rows.push(Setting { name: setting.to_owned(), value, source });
    };
    row("data-dir", vec![data_dir.display().to_string()], &data_from);
    row("dns", to_strings(&own), &origin(!config.dns.is_empty()));
    for (way, places) in [("dot", &config.dot), ("doh", &config.doh), ("doq", &config.doq)] {
        row(way, to_strings(places), &origin(!places.is_empty()));
    }
    for (setting, path) in [("tls-cert", &config.tls_cert), ("tls-key", &config.tls_key)] {
        let path: Vec<String> = path.iter().map(|path| path.display().to_string()).collect();
        row(setting, path.clone(), &origin(!path.is_empty()));
    }
    row("allow", to_strings(&config.allow), &origin(!config.allow.is_empty()));
    row("upstreams", to_strings(settings.upstreams.usual()), &settings.upstreams_from);
    let word = settings.upstreams.order.config_value().to_owned();
    row("upstream-order", vec![word], &origin(config.upstream_order.is_some()));
    let may_ask = settings.upstreams.may_use_network_resolver().to_string();
    row("network-resolver", vec![may_ask], &origin(config.network_resolver.is_some()));
    row(
        "trust-ad",
        vec![config.trust_ad.unwrap_or(false).to_string()],
        &origin(config.trust_ad.is_some()),
    );
    for setting in djdns_config::dnssec::setting_rows(config) {
        row(&setting.name, setting.value, &origin(setting.is_set));
    }
    for suffix in config.rules.keys() {
        let servers = settings.upstreams.for_name(suffix.0.wire());
        row(&format!("rules.\"{}\"", suffix.0), to_strings(servers), &config.origin());
    }
    for (page, domain) in &config.public {
        row(&format!("public.\"{}\"", page.0), to_strings(&domain.servers.0), &config.origin());
        for setting in domain.soa_rows(page) {
            row(&setting.name, setting.value, &config.origin());
        }
    }
    for (name, values) in &config.overrides {
        row(&format!("overrides.\"{}\"", name.0), to_strings(&values.0), &config.origin());
    }
    for (setting, values) in config.block.rows() {
        let is_set = !values.is_empty();
        row(setting, values, &origin(is_set));
    }
    let hosts = config.hosts.unwrap_or(true);
    row("hosts", vec![hosts.to_string()], &origin(config.hosts.is_some()));
    let allowed = config.allow_tld.iter().map(|tld| tld.0.to_string()).collect();
    row("allow-tld", allowed, &origin(!config.allow_tld.is_empty()));
    row("http", vec![config.http.unwrap_or_default().to_string()], &origin(config.http.is_some()));
    let names = &config.http_names;
    row(djdns_config::http_names::NAME, names.clone(), &origin(!names.is_empty()));
    for setting in config.features.top_level_rows(config) {
        row(&setting.name, setting.value, &origin(setting.is_set));
    }
    row("query-log", vec![config.query_log.to_string()], &origin(config.query_log));
    let peers = &config.peers;
    let listen = peers.listen.clone().unwrap_or_default();
    row("peers.listen", vec![listen.to_string()], &origin(peers.listen.is_some()));
    let streams = peers.streams();
    let contacts = [to_strings(peers.node_contacts()), to_strings(streams.contacts())].concat();
    row("peers.contact", contacts.clone(), &origin(!contacts.is_empty()));
    row("peers.lan", vec![peers.lan.unwrap_or_default().to_string()], &origin(peers.lan.is_some()));
    let port_mapping = vec![peers.port_mapping.unwrap_or(true).to_string()];
    row("peers.port-mapping", port_mapping, &origin(peers.port_mapping.is_some()));
    let dht = peers.dht.unwrap_or(DhtListen::At(dht::USUAL)).to_string();
    row("peers.dht", vec![dht], &origin(peers.dht.is_some()));
    let first = &peers.dht_bootstrap;
    row("peers.dht-bootstrap", to_strings(first), &origin(!first.is_empty()));
    let public = &peers.public_address;
    row("peers.public-address", to_strings(public.as_slice()), &origin(public.is_some()));
    row(
        "peers.light-copies",
        vec![peers.allows_light_copies().to_string()],
        &origin(peers.light_copies.is_some()),
    );
    row(
        "peers.relay",
        vec![peers.relay.unwrap_or(true).to_string()],
        &origin(peers.relay.is_some()),
    );
    for (name, bytes, is_set) in peers.relay_limit_values() {
        let size = (bytes > 0).then(|| size_words(bytes));
        row(&format!("peers.{name}"), size.into_iter().collect(), &origin(is_set));
    }
    row("peers.proxy", to_strings(streams.proxy.as_slice()), &origin(streams.proxy.is_some()));
    let web_address = match &streams.web_address {
        StreamEndpointSetting::Gateway => None,
        StreamEndpointSetting::Off => Some("off".to_owned()),
        StreamEndpointSetting::At(address) => Some(address.to_string()),
    };
    row("peers.web-address", to_strings(web_address.as_slice()), &origin(web_address.is_some()));
    row(
        "peers.web-listen",
        to_strings(streams.listen_address().as_slice()),
        &origin(streams.web_listen.is_some()),
    );
    let connections = peers.connections();
    row("peers.udp", vec![connections.has_udp().to_string()], &origin(connections.udp.is_some()));
    row(
        "peers.max-inbound",
        vec![connections.inbound_limit().to_string()],
        &origin(connections.max_inbound.is_some()),
    );
    let content = &config.content;
    let listen = content.listen.unwrap_or(HttpListen::At(content::USUAL)).to_string();
    row("content.listen", vec![listen], &origin(content.listen.is_some()));
    let max_size = content.max_size.unwrap_or(Size(CONTENT_STORE_BYTES));
    let sizes = [
        ("content.max-size", Some(max_size), content.max_size),
        ("content.upload", content.upload, content.upload),
        ("content.download", content.download, content.download),
    ];
    for (setting, size, set) in sizes {
        let size = size.filter(|size| size.0 > 0).map(|size| size_words(size.0));
        row(setting, size.into_iter().collect(), &origin(set.is_some()));
    }
    for setting in config.features.content_rows() {
        row(&setting.name, setting.value, &origin(setting.is_set));
    }
    let transfer = &config.transfer;
    let of_key = |text: Option<String>| text.into_iter().collect::<Vec<_>>();
    let key = of_key(transfer.key.as_ref().map(KeyName::called));
    row("transfer.key", key, &origin(transfer.key.is_some()));
    let algorithm = transfer.algorithm.map_or_default(|word| word.0).to_string();
    row("transfer.algorithm", vec![algorithm], &origin(transfer.algorithm.is_some()));
    let secret = of_key(transfer.secret_file.as_ref().map(|file| file.display().to_string()));
    row("transfer.secret-file", secret, &origin(transfer.secret_file.is_some()));
    row("transfer.allow", to_strings(&transfer.allow), &origin(!transfer.allow.is_empty()));
    row("transfer.notify", to_strings(&transfer.notify), &origin(!transfer.notify.is_empty()));
    let pages = config.transfer_pages_row();
    row(&pages.name, pages.value, &origin(pages.is_set));
    let mut notes = Vec::new();
    match &settings.nobody {
        Some(nothing) => notes.push(nothing.to_string()),
        None => notes.extend(settings.left_out.iter().map(ToString::to_string)),
    }
    let hosts_file = system_dns::hosts_file().display().to_string();
    if settings.hosts_names > 0 {
        notes.push(format!("{hosts_file} has {} names", settings.hosts_names));
    }
    notes.extend(to_strings(settings.unreadable_file_problems(root)));
    let errors = settings.hosts_faults.iter().filter(|(line, _)| *line > 0);
    notes.extend(errors.map(|(line, why)| format!("{hosts_file}, line {line}: {why}")));
    notes.extend(to_strings(config.find_ineffective_settings(&read_env_var)));
    EffectiveConfig { settings: rows, notes }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The settings of the example file, with their section.
    fn explained() -> Vec<String> {
        let mut section = String::new();
        let mut settings = Vec::new();
        for line in djdns_config::EXAMPLE.lines() {
            if let Some(name) = line.strip_prefix('[').and_then(|line| line.strip_suffix(']')) {
                section = format!("{name}.");
            }
            let line = line.strip_prefix("# ").unwrap_or(line);
            let Some((name, _)) = line.split_once(" = ") else { continue };
            if name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-') {
                settings.push(format!("{section}{name}"));
            }
        }
        settings
    }

    #[test]
    fn no_setting_of_the_example_file_is_left_out() {
        let config = djdns_config::Config::parse("").unwrap();
        let report =
            build_effective_config(&config, (Path::new("/d"), "--data-dir"), Path::new("/none"));
        let shown: Vec<&str> = report.settings.iter().map(|row| &*row.name).collect();
        let explained = explained();
        assert!(explained.len() > 25, "{explained:?}");
        for setting in explained {
            assert!(shown.contains(&&*setting), "{setting}");
        }
    }

    #[test]
    fn every_setting_is_shown_with_its_source() {
        let root = tempfile::tempdir().unwrap();
        let file = root.path().join("djdns.toml");
        let text = "dns = [\"127.0.0.1:5300\"]\nallow = [\"192.0.2.0/24\", \"2001:db8::1\"]\n[rules]\n\"corp.example\" = [\"10.0.0.1\"]\n";
        std::fs::write(&file, text).unwrap();
        std::fs::create_dir(root.path().join("etc")).unwrap();
        std::fs::write(root.path().join("etc/resolv.conf"), "nameserver 192.0.2.1\n").unwrap();
        std::fs::write(root.path().join("etc/hosts"), "x y\n").unwrap();
        let config = djdns_config::Config::load(Some(&file), &|_| None).unwrap();
        let report = build_effective_config(&config, (Path::new("/d"), "--data-dir"), root.path());
        let from = |setting: &str| {
            let row = report.settings.iter().find(|row| row.name == setting).unwrap();
            (row.value.join(" "), row.source.clone())
        };
        let file = file.display().to_string();
        let pair = |value: &str, from: &str| (value.to_owned(), from.to_owned());
        assert_eq!(from("data-dir"), pair("/d", "--data-dir"));
        assert_eq!(from("dns"), pair("127.0.0.1:5300", &file));
        assert_eq!(from("dot"), pair("none", "the default"));
        assert_eq!(from("allow"), pair("192.0.2.0/24 2001:db8::1/128", &file));
        assert_eq!(from("upstreams"), pair("192.0.2.1", "/etc/resolv.conf"));
        assert_eq!(from("rules.\"corp.example.\""), pair("10.0.0.1", &file));
        assert_eq!(from("hosts"), pair("true", "the default"));
        assert_eq!(from("peers.listen"), pair("[::]:31415", "the default"));
        assert_eq!(from("peers.lan"), pair("true", "the default"));
        assert_eq!(from("allow-tld"), pair("none", "the default"));
        for (setting, value) in [
            ("peers.dht", "0.0.0.0:31417"),
            ("content.listen", "127.0.0.1:8054"),
            ("content.max-size", "20G"),
            ("content.upload", "none"),
        ] {
            assert_eq!(from(setting), pair(value, "the default"));
        }
        let hosts = system_dns::hosts_file().display().to_string();
        assert_eq!(report.notes, [hosts + ", line 1: `x` is not an IP address: line skipped"]);
    }
}
