//! The settings of forwarding in force: arguments, configuration and files of this machine combined.
//!
//! After a change of a file the settings are read again from the start.

use std::{
    fmt, io,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

use djdns_base::util::text_file;
use djdns_diagnostics::{
    settings::SettingProblem,
    upstream::{LeftOut, Reason},
};
use djdns_dns::{
    Upstream, Upstreams,
    local::{LocalNames, LocalNamesBuilder, Precedence},
    upstream::UpstreamOrder,
};
use djdns_os::platform::Platform;
use djdns_page::name::Name;

use super::{
    Config,
    block::ListSource,
    file,
    home_network::{self, DefaultUpstreams, LocalIpv6Subnets},
    hosts::Hosts,
    local_value::LocalValue,
    system_dns::{self, NothingFound},
    system_files,
};
use crate::limits::HOSTS_BYTES_MAX;

/// The hosts file (hosts(5)).
pub(crate) const HOSTS_FILE: &str = system_files::HOSTS_FILE;

/// The source of a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    Arguments,
    /// The configuration file, or a variable such as `$DJDNS_UPSTREAMS`.
    Configuration(PathBuf),
    /// A file of this machine.
    System(PathBuf),
    Default,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Origin::Arguments => f.write_str("the command line"),
            Origin::Configuration(file) | Origin::System(file) => file.display().fmt(f),
            Origin::Default => f.write_str("the default"),
        }
    }
}

/// The settings of forwarding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    pub upstreams: Upstreams,
    /// The source of the default upstreams.
    pub upstreams_from: Origin,
    /// Zones that the resolver of this network knows best, although their names are special.
    pub network_zones: Vec<Name>,
    /// Domains with upstreams of their own.
    pub rules: Vec<(Name, Vec<Upstream>)>,
    /// The names of `[overrides]` and of the hosts file, with the blocks, exceptions and rules.
    pub local_names: Arc<LocalNames>,
    /// The number of names from the hosts file.
    pub hosts_names: usize,
    /// Configured servers that are not used.
    pub left_out: Vec<LeftOut>,
    /// Why there is no default upstream.
    pub nobody: Option<NothingFound>,
    /// Skipped lines of the hosts file, and the reasons; line 0 stands for the whole file.
    pub hosts_faults: Vec<(usize, String)>,
}

impl Settings {
    /// Reads the settings. `arguments` are the values of `--upstream`, `own` the addresses of djdns.
    pub fn read(
        config: &Config,
        arguments: &[Upstream],
        root: &Path,
        own: &[SocketAddr],
    ) -> Settings {
        let mut left_out = Vec::new();
        let named = match (arguments, &config.upstreams[..]) {
            ([], []) => None,
            ([], named) => Some((named, config.setting_origin("upstreams"))),
            (named, _) => Some((named, Origin::Arguments)),
        };
        let mut trusts_ad = config.trust_ad == Some(true);
        let (default, upstreams_from, nothing) = match named {
            Some((named, from)) => {
                let kept = filter_out_self(named, own, &from, &mut left_out);
                let nothing = kept.is_empty().then(|| NothingFound { left_out: left_out.clone() });
                (kept, from, nothing)
            }
            None => match system_dns::find(root, own) {
                Ok(found) => {
                    left_out = found.left_out;
                    trusts_ad |= found.conf.trust_ad && config.trust_ad.is_none();
                    (found.upstreams, Origin::System(found.from), None)
                }
                Err(nothing) => {
                    left_out.clone_from(&nothing.left_out);
                    (Vec::new(), Origin::Default, Some(nothing))
                }
            },
        };
        let rules = config.rules.iter().map(|(suffix, servers)| {
            let kept =
                filter_out_self(&servers.0, own, &config.setting_origin("rules"), &mut left_out);
            (suffix.0.clone(), kept)
        });
        let rules: Vec<(Name, Vec<Upstream>)> = rules.collect();
        let mut upstreams = Upstreams::new(default, rules.clone());
        upstreams.set_trust_ad(trusts_ad);
        let defaults = match upstreams_from {
            Origin::System(_) => DefaultUpstreams::OfSystem(upstreams.usual()),
            _ => DefaultUpstreams::Chosen(upstreams.usual()),
        };
        upstreams.home = home_network::read_home_network(
            root,
            own,
            defaults,
            &LocalIpv6Subnets::from_interfaces(),
        );
        upstreams.home.consent = config.network_resolver;
        upstreams.order = config.upstream_order.unwrap_or_else(|| default_order(&upstreams_from));
        let hosts = match config.hosts {
            Some(false) => Hosts::default(),
            _ => read_hosts(root),
        };
        let local_names = Arc::new(build_local_names(config, &upstreams, hosts.names));
        upstreams.set_host_addresses(&|host| local_names.addresses(host));
        Settings {
            network_zones: upstreams.network_zones(),
            upstreams,
            upstreams_from,
            rules,
            hosts_names: local_names.hosts_name_count(),
            local_names,
            left_out,
            nobody: nothing,
            hosts_faults: hosts.faults,
        }
    }

    /// Whether the user has a setting that takes effect only if djdns gets the names outside the pages.
    pub fn affect_non_page_names(&self, config: &Config) -> bool {
        matches!(self.upstreams_from, Origin::Arguments | Origin::Configuration(_))
            || self.upstreams.validation.is_some()
            || !config.rules.is_empty()
            || !config.overrides.is_empty()
            || !config.block.is_empty()
            || !config.allow_tld.is_empty()
            || config.hosts == Some(true)
            || config.query_log
    }

    /// The files of this machine that exist, would count, and cannot be read.
    pub fn unreadable_file_problems(&self, root: &Path) -> Vec<SettingProblem> {
        let mut files = match &self.upstreams_from {
            Origin::System(used) => system_dns::find_unreadable_files(root, Some(used)),
            Origin::Default if self.upstreams.usual().is_empty() => {
                system_dns::find_unreadable_files(root, None)
            }
            _ => Vec::new(),
        };
        let hosts = self.hosts_faults.iter().filter(|(line, _)| *line == 0);
        let hosts_file = system_dns::hosts_file();
        files.extend(hosts.map(|(_, why)| SettingProblem::FileUnreadable {
            file: hosts_file.display().to_string(),
            cause: why.clone(),
        }));
        files
    }
}

/// The first upstream may be a filter, so the default keeps the order. Windows asks all adapters.
fn default_order(from: &Origin) -> UpstreamOrder {
    let are_adapters = matches!(from, Origin::System(_)) && Platform::CURRENT == Platform::Windows;
    if are_adapters { UpstreamOrder::Fastest } else { UpstreamOrder::Listed }
}

/// Adds what the configuration says about names to those of the hosts file.
fn build_local_names(
    config: &Config,
    upstreams: &Upstreams,
    mut names: LocalNamesBuilder,
) -> LocalNames {
    for (name, values) in &config.overrides {
        let name = &name.0;
        let precedence = if config.override_wins_over_pages(name) {
            Precedence::OverPages
        } else {
            Precedence::BelowPages
        };
        for value in &values.0 {
            match value {
                LocalValue::Address(address) => names.add_address(name, precedence, *address),
                LocalValue::Only => names.hide_other_types(name),
                LocalValue::Record { rtype, ttl, rdata } => {
                    names.add_record(name, precedence, *rtype, *ttl, rdata);
                }
            }
        }
    }

    config.block.names.iter().for_each(|domain| names.block(&domain.0));
    config.block.allow.iter().for_each(|domain| names.allow(&domain.0));
    config.rules.keys().for_each(|domain| names.add_rule(&domain.0));

    let hosts_of_lists = config.block.lists.iter().filter_map(ListSource::host);
    hosts_of_lists.chain(upstreams.host_names()).for_each(|host| names.add_needed_host(&host));
    names.finish()
}

/// This machine's host name, or nothing on a system without that file.
fn read_machine_name(root: &Path) -> String {
    let file = system_dns::place(root, Path::new("/etc/hostname"));
    let text = file.and_then(|file| file::read(&file, HOSTS_BYTES_MAX).ok()).unwrap_or_default();
    String::from_utf8_lossy(&text).trim().to_owned()
}

/// Reads the hosts file; empty if it does not exist.
fn read_hosts(root: &Path) -> Hosts {
    let Some(at) = system_dns::place(root, Path::new(HOSTS_FILE)) else { return Hosts::default() };
    match file::read(&at, HOSTS_BYTES_MAX) {
        Ok(bytes) => match text_file::decode(&bytes) {
            Ok(text) => Hosts::parse(&String::from_utf8_lossy(&text), &read_machine_name(root)),
            Err(fault) => Hosts { faults: vec![(0, fault.to_string())], ..Hosts::default() },
        },
        Err(error) if error.kind() == io::ErrorKind::NotFound => Hosts::default(),
        Err(error) => Hosts { faults: vec![(0, error.to_string())], ..Hosts::default() },
    }
}

/// Removes djdns itself from configured upstreams. A stub resolver is kept, since the user named it.
fn filter_out_self(
    named: &[Upstream],
    own: &[SocketAddr],
    from: &Origin,
    left_out: &mut Vec<LeftOut>,
) -> Vec<Upstream> {
    let itself = |upstream: &&Upstream| match system_dns::refusal(upstream.address, own) {
        Some(reason @ Reason::Itself) => {
            let file = PathBuf::from(from.to_string());
            left_out.push(LeftOut { address: upstream.address, reason, file });
            false
        }
        _ => true,
    };
    named.iter().filter(itself).cloned().collect()
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::fs;

    use djdns_page::record::RecordType;

    use super::*;
    use crate::system_dns::tests::machine;

    fn config(text: &str) -> Config {
        Config::parse(text).unwrap()
    }

    fn default(settings: &Settings) -> Vec<String> {
        settings.upstreams.usual().iter().map(ToString::to_string).collect()
    }

    #[test]
    fn arguments_come_before_configuration_and_machine() {
        let root = machine(&[("/etc/resolv.conf", "nameserver 192.0.2.3\n")]);
        let own = ["127.0.0.1:53".parse().unwrap()];
        let said = config("upstreams = [\"192.0.2.2\", \"127.0.0.1\"]");
        let argument = ["192.0.2.1".parse().unwrap()];
        let settings = Settings::read(&said, &argument, root.path(), &own);
        assert_eq!(default(&settings), ["192.0.2.1"]);
        assert_eq!(settings.upstreams_from, Origin::Arguments);
        let settings = Settings::read(&said, &[], root.path(), &own);
        assert_eq!(default(&settings), ["192.0.2.2"]);
        assert_eq!(settings.left_out.len(), 1);
        let settings = Settings::read(&config(""), &[], root.path(), &own);
        assert_eq!(default(&settings), ["192.0.2.3"]);
        assert_eq!(settings.upstreams_from, Origin::System("/etc/resolv.conf".into()));
    }

    #[cfg(unix)]
    #[test]
    fn files_that_are_left_out_are_named() {
        let huge = "#".repeat(crate::limits::CONFIG_BYTES_MAX as usize + 1);
        let root = machine(&[
            ("/run/resolvconf/interface/eth0", &huge),
            ("/run/NetworkManager/no-stub-resolv.conf", "nameserver 192.0.2.3\n"),
            ("/run/dhcpcd/hook-state/resolv.conf/eth0", &huge),
            ("/etc/hosts/file", ""),
        ]);
        let of = |text| {
            let files = Settings::read(&config(text), &[], root.path(), &[])
                .unreadable_file_problems(root.path());
            files.iter().map(ToString::to_string).collect::<Vec<_>>()
        };
        let expect = [
            "/run/resolvconf/interface/eth0 cannot be read: it is longer than 1024 KiB",
            "/etc/hosts cannot be read: it is not a regular file",
        ];
        assert_eq!(of(""), expect);
        assert!(of("hosts = false\nupstreams = [\"192.0.2.1\"]").is_empty());
    }

    #[test]
    fn trust_ad_false_beats_the_option_of_resolv_conf() {
        let with = |option: &str, text: &str| {
            let conf = format!("nameserver 192.0.2.3\noptions {option}\n");
            let root = machine(&[("/etc/resolv.conf", &conf), ("/djdns.toml", text)]);
            let config = Config::load(Some(&root.path().join("djdns.toml")), &|_| None).unwrap();
            Settings::read(&config, &[], root.path(), &[]).upstreams
        };
        assert_eq!(with("trust-ad", "trust-ad = false"), with("edns0", ""));
        assert_ne!(with("trust-ad", ""), with("edns0", ""));
    }

    #[test]
    fn a_wildcard_overrides_the_names_below_its_domain() {
        let root = machine(&[("/etc/hosts", "192.0.2.3 nas.home.example\n")]);
        let text = "[overrides]\n'*.home.example' = ['192.0.2.1', 'only']\n\
                    '*.lab.home.example' = ['192.0.2.2']";
        let names = Settings::read(&config(text), &[], root.path(), &[]).local_names;
        let view = djdns_dns::View::new().with_local(&|local| local.set_names(names.clone()));
        let of = |name: &str, qtype| {
            let answer =
                djdns_dns::Answer::look_up(&view, &(&Name::parse(name).unwrap()).into(), qtype);
            let records = answer.answer.iter().flat_map(djdns_dns::answer::Part::iter);
            let data: Vec<Vec<u8>> = records.map(|record| record.rdata.to_vec()).collect();
            (answer.source == djdns_dns::Source::Local).then_some(data)
        };
        let address = |last: u8| Some(vec![vec![192, 0, 2, last]]);
        assert_eq!(of("a.b.home.example", RecordType::A), address(1));
        assert_eq!(of("lab.home.example", RecordType::A), address(1));
        assert_eq!(of("a.lab.home.example", RecordType::A), address(2));
        assert_eq!(of("nas.home.example", RecordType::A), address(3));
        assert_eq!(of("home.example", RecordType::A), None);
        assert_eq!(of("a.home.example", RecordType::TXT), Some(Vec::new()));
        assert_eq!(of("a.lab.home.example", RecordType::TXT), None);
        assert_eq!(of("1.2.0.192.in-addr.arpa", RecordType::PTR), None);
    }

    #[test]
    fn a_named_router_is_asked_for_the_homes_names() {
        let root = machine(&[("/etc/resolv.conf", "nameserver 192.0.2.3\nsearch corp.local\n")]);
        let check = |upstreams: &str, expect: bool| {
            let said = config(&format!("upstreams = [{upstreams}]"));
            let zones = Settings::read(&said, &[], root.path(), &[]).network_zones;
            for zone in ["home.arpa", "168.192.in-addr.arpa", "corp.local"] {
                assert_eq!(
                    zones.contains(&Name::parse(zone).unwrap()),
                    expect,
                    "{upstreams} {zone}"
                );
            }
        };
        check("\"192.168.1.1\", \"fd00::1\"", true);
        check("\"192.168.1.1\", \"192.0.2.53\"", true);
        check("\"192.0.2.53\"", false);
        check("\"127.0.0.1:5353\"", false);
    }

    #[test]
    fn rules_work_without_a_default_upstream() {
        let root = tempfile::tempdir().unwrap();
        let own = ["127.0.0.1:53".parse().unwrap()];
        let said = config("[rules]\n\"corp.example\" = [\"10.0.0.1\"]");
        let settings = Settings::read(&said, &[], root.path(), &own);
        assert!(settings.nobody.is_some());
        let asked = Name::parse("www.corp.example").unwrap();
        assert_eq!(settings.upstreams.for_name(asked.wire()).len(), 1);
        let only_itself = config("upstreams = [\"127.0.0.1\"]");
        let settings = Settings::read(&only_itself, &[], root.path(), &own);
        assert!(settings.nobody.unwrap().to_string().contains("it is djdns itself"));
    }

    #[test]
    fn overrides_come_before_the_hosts_file() {
        let hosts = "192.168.1.8 printer.lan\n192.168.1.7 nas.lan\nrubbish\n";
        let root = machine(&[("/etc/hosts", hosts)]);
        let text = "[overrides]\n\"printer.lan\" = [\"192.168.1.9\"]\n";
        let settings = Settings::read(&config(text), &[], root.path(), &[]);
        let of = |settings: &Settings, name: &str| {
            Some(settings.local_names.addresses(&Name::parse(name).unwrap()))
                .filter(|all| !all.is_empty())
        };
        assert_eq!(of(&settings, "printer.lan"), Some(vec!["192.168.1.9".parse().unwrap()]));
        assert!(of(&settings, "nas.lan").is_some());
        assert_eq!((settings.hosts_names, settings.hosts_faults[0].0), (2, 3));
        fs::remove_file(root.path().join("etc/hosts")).unwrap();
        fs::create_dir(root.path().join("etc/hosts")).unwrap();
        let unread = Settings::read(&config(text), &[], root.path(), &[]);
        assert_matches!(&unread.hosts_faults[..], [(0, why)] if why.contains("not a regular file"));
        let text = format!("hosts = false\n{text}");
        let settings = Settings::read(&config(&text), &[], root.path(), &[]);
        assert_eq!((of(&settings, "nas.lan"), settings.hosts_names), (None, 0));
    }
}
