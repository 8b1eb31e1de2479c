//! Finds the servers that this machine would ask without djdns, in the machine's order.
//!
//! They are the servers of `/etc/resolv.conf`. If that file names only djdns or the stub of systemd-resolved, they are in the file
//! that djdns has replaced, or in the list of the machine's resolver manager. On Windows, the adapters have them.

use std::{
    collections::BTreeSet,
    fs,
    net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV6},
    path::{Path, PathBuf},
};

use djdns_diagnostics::{
    settings::SettingProblem,
    upstream::{CONTAINER_NAMESERVER, LeftOut, Reason, describe_no_upstream},
};
use djdns_dns::Upstream;
use djdns_os::{interfaces, resolver_settings};

pub(crate) use super::system_files::place;
pub use super::system_files::{hosts_file, read};
use super::{
    file,
    resolv_conf::{Nameserver, ResolvConf},
    resolvconf_records,
    resolved_conf::{self, ResolvedConf},
    system_files::is_windows,
};
use crate::limits::CONFIG_BYTES_MAX;

/// The upstream resolvers of this machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SystemUpstreams {
    pub upstreams: Vec<Upstream>,
    /// Servers that are not used, from all files that were read.
    pub left_out: Vec<LeftOut>,
    /// The file or directory with the servers, as a path below the root.
    pub from: PathBuf,
    /// The other settings of that file.
    pub conf: ResolvConf,
}

/// The failure to find any upstream resolver.
#[derive(Clone, Debug, Default, PartialEq, Eq, thiserror::Error)]
#[error("{}", describe_no_upstream(.left_out).to_text())]
pub struct NothingFound {
    pub left_out: Vec<LeftOut>,
}

/// A file or directory that can name servers.
#[derive(Clone, Copy)]
struct NameserverSource {
    path: &'static str,
    kind: NameserverSourceKind,
}

/// How a source is read.
#[derive(Clone, Copy)]
enum NameserverSourceKind {
    File,
    /// The records of resolvconf or dhcpcd.
    Directory,
    /// The settings of a running systemd-resolved, with drop-in files.
    Resolved,
    /// The fallback servers of systemd-resolved.
    ResolvedFallback,
    /// The network adapters of Windows.
    Adapters,
}

const fn file_source(path: &'static str) -> NameserverSource {
    NameserverSource { path, kind: NameserverSourceKind::File }
}

const fn directory_source(path: &'static str) -> NameserverSource {
    NameserverSource { path, kind: NameserverSourceKind::Directory }
}

/// The servers of systemd-resolved: first those of its settings, then those of the interfaces.
///
/// A VPN for single domains is not among them (systemd-resolved.service(8), "/etc/resolv.conf"). If the
/// settings name djdns, only the servers of the interfaces are left.
const RESOLVED_UPLINKS_FILE: &str = "/run/systemd/resolve/resolv.conf";

pub const RESOLV_CONF: &str = "/etc/resolv.conf";

/// The file or link that `djdns system enable` has replaced.
pub const SAVED_RESOLV_CONF: &str = "/etc/resolv.conf.before-djdns";

/// What NetworkManager would write without a local resolver (NetworkManager.conf(5), rc-manager).
pub const NETWORK_MANAGER: &str = "/run/NetworkManager/no-stub-resolv.conf";

/// The guard's copy of systemd-resolved's link settings, which only root can read. It has the servers of links that take all
/// names, as a full VPN does. The search list has the domains of all links except the link of djdns.
pub const RESOLVED_LINKS: &str = "/run/djdns-guard/links.conf";

const RESOLVED_SOURCES: [NameserverSource; 4] = [
    file_source(RESOLVED_LINKS),
    NameserverSource { path: "/etc/systemd/resolved.conf", kind: NameserverSourceKind::Resolved },
    file_source(RESOLVED_UPLINKS_FILE),
    NameserverSource {
        path: "/etc/systemd/resolved.conf",
        kind: NameserverSourceKind::ResolvedFallback,
    },
];

/// The lists of the other managers. resolvconf comes first, because it merges the other lists.
const MANAGER_SOURCES: [NameserverSource; 5] = [
    directory_source("/run/resolvconf/interface"),
    // openresolv, since 3.16 and before.
    directory_source("/run/resolvconf/keys"),
    directory_source("/run/resolvconf/interfaces"),
    file_source(NETWORK_MANAGER),
    directory_source("/run/dhcpcd/hook-state/resolv.conf"),
];

/// Every file and directory that [`find`] reads, for [`watch`](super::watch).
pub(crate) fn places() -> impl Iterator<Item = &'static str> {
    let files = [RESOLV_CONF, SAVED_RESOLV_CONF, RESOLVED_LINKS, RESOLVED_UPLINKS_FILE];
    files
        .into_iter()
        .chain(MANAGER_SOURCES.map(|source| source.path))
        .chain(resolved_conf::places())
}

/// The way of a query on this machine. A source counts only if the sources before it lead back to djdns, or name no server.
fn sources_in_query_order(root: &Path) -> Vec<NameserverSource> {
    if is_windows(root) {
        return vec![NameserverSource {
            path: "the network adapters",
            kind: NameserverSourceKind::Adapters,
        }];
    }
    let at = |path| place(root, Path::new(path)).filter(|at| at.exists());
    let text = |path| read(root, Path::new(path)).unwrap_or_default();

    let first = ResolvConf::parse(&text(RESOLV_CONF)).nameservers.into_iter().next();
    let is_stub = first.is_some_and(|first| refusal((first.ip, first.port).into(), &[]).is_some());
    let is_asked = at(RESOLV_CONF) == at(RESOLVED_UPLINKS_FILE)
        || nsswitch_uses_resolved(&text("/etc/nsswitch.conf"));
    if is_stub || at(RESOLVED_UPLINKS_FILE).is_some() && is_asked {
        return [
            &RESOLVED_SOURCES[..],
            &[file_source(RESOLV_CONF), file_source(SAVED_RESOLV_CONF)],
        ]
        .concat();
    }

    [
        &[file_source(RESOLV_CONF), file_source(saved_resolv_conf_path(root))][..],
        &RESOLVED_SOURCES,
        &MANAGER_SOURCES,
    ]
    .concat()
}

/// The file with the servers that djdns has replaced in resolv.conf.
fn saved_resolv_conf_path(root: &Path) -> &'static str {
    // A copy of NetworkManager's file has the servers of an earlier network.
    let copy = read(root, Path::new(SAVED_RESOLV_CONF)).unwrap_or_default();
    let is_outdated = copy.starts_with("# Generated by NetworkManager");
    let has_list = place(root, Path::new(NETWORK_MANAGER)).is_some_and(|at| at.exists());

    if is_outdated && has_list { NETWORK_MANAGER } else { SAVED_RESOLV_CONF }
}

/// Reads a source. Where resolv.conf lists djdns beside another server, the saved servers stand in for djdns.
///
/// OpenVPN puts its server above the lines of the file, and a power cut leaves it there. Without djdns, programs would ask the
/// router next.
fn read_with_saved_servers(
    root: &Path,
    source: &NameserverSource,
    own: &[SocketAddr],
) -> Option<ResolvConf> {
    let mut listed = read_source(root, source)?;
    if source.path != RESOLV_CONF {
        return Some(listed);
    }

    let verdict = |server: &Nameserver| classify_nameserver(root, server, own).1;
    let has_other = listed.nameservers.iter().any(|server| verdict(server).is_ok());
    let position =
        listed.nameservers.iter().position(|server| verdict(server) == Err(Reason::Itself));
    if let Some(position) = position.filter(|_| has_other)
        && let Some(saved) = read_source(root, &file_source(saved_resolv_conf_path(root)))
    {
        let later = listed.nameservers.split_off(position);
        listed.nameservers.extend(saved.nameservers.into_iter().chain(later));
    }
    Some(listed)
}

/// Whether the C library asks systemd-resolved for hosts, by the text of nsswitch.conf(5).
pub fn nsswitch_uses_resolved(text: &str) -> bool {
    let mut lines = text.lines().filter_map(|line| line.trim().strip_prefix("hosts:"));
    lines.any(|line| line.split_whitespace().any(|word| word == "resolve"))
}

/// Finds the servers of the first source that names a usable one. `own` are the addresses of djdns.
///
/// # Errors
/// [`NothingFound`].
pub fn find(root: &Path, own: &[SocketAddr]) -> Result<SystemUpstreams, NothingFound> {
    let mut left_out = Vec::new();
    for place in &sources_in_query_order(root) {
        let from = PathBuf::from(place.path);
        let Some(conf) = read_with_saved_servers(root, place, own) else { continue };
        let mut upstreams = Vec::new();
        for server in &conf.nameservers {
            let (address, verdict) = classify_nameserver(root, server, own);
            match verdict {
                Ok(upstream) if upstreams.contains(&upstream) => {}
                Ok(upstream) => upstreams.push(upstream),
                Err(reason) => left_out.push(LeftOut { address, reason, file: from.clone() }),
            }
        }
        if !upstreams.is_empty() {
            return Ok(SystemUpstreams { upstreams, left_out, from, conf });
        }
    }
    Err(NothingFound { left_out })
}

/// What DHCP, router advertisements or a VPN have announced.
#[derive(Debug, Default)]
pub(super) struct AnnouncedResolvers {
    pub resolvers: Vec<Upstream>,
    pub search: Vec<String>,
}

/// Finds the network's own resolvers. Unlike [`find`], it leaves out the servers in the settings of systemd-resolved, and
/// resolvers at loopback addresses, which may forward to djdns.
pub(super) fn find_announced_resolvers(root: &Path, own: &[SocketAddr]) -> AnnouncedResolvers {
    let configured = ResolvedConf::read(root).servers;
    let is_elsewhere = |upstream: &Upstream| {
        let ip = upstream.address.ip().to_canonical();
        let is_wildcard =
            |own: &SocketAddr| own.ip().is_unspecified() && own.port() == upstream.address.port();
        !(ip.is_loopback() || own.iter().any(is_wildcard) && interfaces::is_local(ip))
    };

    for place in &sources_in_query_order(root) {
        if matches!(
            place.kind,
            NameserverSourceKind::Resolved | NameserverSourceKind::ResolvedFallback
        ) {
            continue;
        }
        let Some(conf) = read_with_saved_servers(root, place, own) else { continue };

        let servers = conf.nameservers.iter();
        let servers = servers
            .filter(|server| place.path != RESOLVED_UPLINKS_FILE || !configured.contains(server));
        let mut resolvers = Vec::new();
        for upstream in servers.filter_map(|server| classify_nameserver(root, server, own).1.ok()) {
            if is_elsewhere(&upstream) && !resolvers.contains(&upstream) {
                resolvers.push(upstream);
            }
        }
        if !resolvers.is_empty() {
            return AnnouncedResolvers { resolvers, search: conf.search };
        }
    }
    AnnouncedResolvers::default()
}

/// The search domains of this machine, also if its only resolver is djdns itself.
pub(super) fn search_domains(root: &Path, own: &[SocketAddr]) -> Vec<String> {
    let of_upstreams = find(root, own).ok().map(|found| found.conf);
    let of_clients = read(root, Path::new("/etc/resolv.conf")).map(|text| ResolvConf::parse(&text));

    of_upstreams.into_iter().chain(of_clients).flat_map(|conf| conf.search).collect()
}

/// The files that [`find`] skipped because they cannot be read, up to the place that is used.
pub(super) fn find_unreadable_files(root: &Path, used: Option<&Path>) -> Vec<SettingProblem> {
    let sources = sources_in_query_order(root);
    let last = sources.iter().position(|place| Some(Path::new(place.path)) == used);
    let mut files: Vec<PathBuf> = Vec::new();
    for NameserverSource { path, kind } in &sources[..last.map_or(sources.len(), |last| last + 1)] {
        let path = Path::new(path);
        match (kind, place(root, path)) {
            (NameserverSourceKind::Directory, Some(at)) => {
                let entries = fs::read_dir(at).into_iter().flatten().flatten();
                files.extend(entries.map(|entry| path.join(entry.file_name())));
            }
            (NameserverSourceKind::ResolvedFallback | NameserverSourceKind::Adapters, _) => {}
            _ => files.push(path.to_owned()),
        }
    }
    // Some of these paths lead to the same file.
    let mut seen = BTreeSet::new();
    let problem = |path: PathBuf| {
        let at = place(root, &path).filter(|at| at.exists() && seen.insert(at.clone()))?;
        let error = file::read(&at, CONFIG_BYTES_MAX).err()?;
        Some(SettingProblem::FileUnreadable {
            file: path.display().to_string(),
            cause: error.to_string(),
        })
    };
    files.into_iter().filter_map(problem).collect()
}

/// The servers that programs ask by `/etc/resolv.conf`, also if they are djdns or the stub of systemd-resolved.
pub fn resolv_conf_servers(root: &Path) -> Vec<SocketAddr> {
    let mut servers = Vec::new();
    for server in read_source(root, &file_source(RESOLV_CONF)).unwrap_or_default().nameservers {
        let (address, verdict) = classify_nameserver(root, &server, &[]);
        if verdict != Err(Reason::NoInterface) {
            servers.push(address);
        }
    }
    servers
}

/// Reads a source without the relay, which would only send a query back.
fn read_source(root: &Path, place: &NameserverSource) -> Option<ResolvConf> {
    let mut conf = parse_source(root, place)?;
    conf.nameservers.retain(|server| server.ip != CONTAINER_NAMESERVER);
    Some(conf)
}

fn parse_source(root: &Path, place: &NameserverSource) -> Option<ResolvConf> {
    let path = Path::new(place.path);
    let uplinks = || Some(ResolvConf::parse(&read(root, Path::new(RESOLVED_UPLINKS_FILE))?));
    match place.kind {
        NameserverSourceKind::Adapters => {
            read_adapter_servers(root).as_deref().map(ResolvConf::parse)
        }
        NameserverSourceKind::File => Some(ResolvConf::parse(&read(root, path)?)),
        NameserverSourceKind::Directory => {
            Some(ResolvConf::parse(&resolvconf_records::merge_records(root, path)))
        }
        NameserverSourceKind::Resolved => {
            let mut uplinks = uplinks()?;
            let configured = ResolvedConf::read(root);
            if configured.servers.is_empty() {
                return None;
            }
            let others = if configured.alone { Vec::new() } else { uplinks.nameservers };
            uplinks.nameservers = [configured.servers, others].concat();
            Some(uplinks)
        }
        NameserverSourceKind::ResolvedFallback => {
            let nameservers = ResolvedConf::read(root).fallback;
            Some(ResolvConf { nameservers, ..uplinks()? })
        }
    }
}

/// The servers of the network adapters, in the format of resolv.conf. Only Windows has them.
pub(super) fn read_adapter_servers(root: &Path) -> Option<String> {
    is_windows(root).then(resolver_settings::adapter_servers)
}

fn classify_nameserver(
    root: &Path,
    server: &Nameserver,
    own: &[SocketAddr],
) -> (SocketAddr, Result<Upstream, Reason>) {
    let mut upstream = Upstream::plain(server.ip);
    upstream.address.set_port(server.port);
    if let (IpAddr::V6(ip), Some(scope)) = (server.ip, &server.scope) {
        match interface_index(root, scope) {
            Some(index) => upstream.address = SocketAddrV6::new(ip, server.port, 0, index).into(),
            None => return (upstream.address, Err(Reason::NoInterface)),
        }
    }
    let address = upstream.address;
    let verdict = match refusal(address, own) {
        Some(reason) => Err(reason),
        None => Ok(upstream),
    };
    (address, verdict)
}

/// Why `address` cannot be an upstream of a djdns that answers on `own`.
pub(crate) fn refusal(address: SocketAddr, own: &[SocketAddr]) -> Option<Reason> {
    let itself = own.iter().any(|own| {
        let any = own.ip().is_unspecified() && address.ip().to_canonical().is_loopback();
        let same = own.ip().to_canonical() == address.ip().to_canonical();
        own.port() == address.port() && (same || any)
    });
    // The two addresses of systemd-resolved(8).
    let stubs = [Ipv4Addr::new(127, 0, 0, 53), Ipv4Addr::new(127, 0, 0, 54)];
    match address.ip().to_canonical() {
        _ if itself => Some(Reason::Itself),
        IpAddr::V4(ip) if address.port() == 53 && stubs.contains(&ip) => Some(Reason::Stub),
        _ => None,
    }
}

/// The index of an interface, which is given as a number or as a name.
fn interface_index(root: &Path, scope: &str) -> Option<u32> {
    scope.parse().ok().or_else(|| interfaces::index_of(scope, |path| read(root, path)))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// A machine's files, made of pairs of path and text.
    pub(crate) fn machine(files: &[(&str, &str)]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let at = root.path().join(path.trim_start_matches('/'));
            fs::create_dir_all(at.parent().unwrap()).unwrap();
            fs::write(at, text).unwrap();
        }
        root
    }

    #[cfg(unix)]
    fn link(root: &Path, from: &str, to: &str) {
        let at = root.join(from.trim_start_matches('/'));
        fs::create_dir_all(at.parent().unwrap()).unwrap();
        std::os::unix::fs::symlink(to, at).unwrap();
    }

    fn own() -> [SocketAddr; 2] {
        ["127.0.0.1:53".parse().unwrap(), "[::1]:53".parse().unwrap()]
    }

    #[track_caller]
    fn check(root: &Path, expect: &[&str], from: &str) -> Vec<LeftOut> {
        let found = find(root, &own()).unwrap();
        let upstreams: Vec<String> = found.upstreams.iter().map(ToString::to_string).collect();
        assert_eq!(
            (upstreams, found.from.to_str()),
            (expect.iter().map(ToString::to_string).collect(), Some(from))
        );
        found.left_out
    }

    #[cfg(unix)]
    #[test]
    fn systemd_resolved_names_its_uplinks() {
        let root = machine(&[
            (
                "/run/systemd/resolve/resolv.conf",
                "nameserver 192.168.1.1\nnameserver 2001:db8::1\nsearch lan\n",
            ),
            (
                "/run/systemd/resolve/stub-resolv.conf",
                "nameserver 127.0.0.53\noptions edns0 trust-ad\n",
            ),
        ]);
        link(root.path(), "/etc/resolv.conf", "../run/systemd/resolve/stub-resolv.conf");
        let left =
            check(root.path(), &["192.168.1.1", "2001:db8::1"], "/run/systemd/resolve/resolv.conf");
        assert!(left.is_empty());
        assert_eq!(find(root.path(), &own()).unwrap().conf.search, ["lan"]);
    }

    #[test]
    fn network_manager_is_read_after_systemd_resolved() {
        let root = machine(&[
            ("/run/systemd/resolve/resolv.conf", "nameserver 127.0.0.1\nnameserver ::1\n"),
            (
                "/run/NetworkManager/no-stub-resolv.conf",
                "# Generated by NetworkManager\nnameserver 10.1.1.1\n",
            ),
        ]);
        let left = check(root.path(), &["10.1.1.1"], "/run/NetworkManager/no-stub-resolv.conf");
        assert_eq!(left.len(), 2);
        assert!(left.iter().all(|left| left.reason == Reason::Itself));
    }

    #[cfg(unix)]
    #[test]
    fn older_network_managers_are_supported() {
        let debian = machine(&[
            ("/run/resolvconf/interface/eth0.dhclient", "nameserver 10.0.0.1\n"),
            ("/run/resolvconf/interface/lo.djdns", "nameserver 127.0.0.1\n"),
            ("/run/resolvconf/interface/tun0.openvpn", "nameserver 10.8.0.1"),
        ]);
        let left = check(debian.path(), &["10.8.0.1", "10.0.0.1"], "/run/resolvconf/interface");
        assert_eq!(left.len(), 1);
        let openresolv = machine(&[("/run/resolvconf/keys/eth0.dhcp", "nameserver 10.0.0.2\n")]);
        check(openresolv.path(), &["10.0.0.2"], "/run/resolvconf/keys");
        let dhcpcd = machine(&[
            ("/run/dhcpcd/hook-state/resolv.conf/eth0.dhcp", "nameserver 10.0.0.3\n"),
            ("/etc/resolv.conf", "nameserver 127.0.0.1\n"),
        ]);
        check(dhcpcd.path(), &["10.0.0.3"], "/run/dhcpcd/hook-state/resolv.conf");
    }

    #[cfg(all(target_os = "linux", not(feature = "portable")))]
    #[test]
    fn a_plain_file_names_all_servers_with_interfaces() {
        let root = machine(&[
            (
                "/etc/resolv.conf",
                "nameserver 192.0.2.1\nnameserver 192.0.2.2\nnameserver 192.0.2.3\n\
              nameserver fe80::1%eth0\nnameserver fe80::2%gone\nnameserver 192.0.2.1\n",
            ),
            ("/sys/class/net/eth0/ifindex", "7\n"),
        ]);
        let found = find(root.path(), &own()).unwrap();
        assert_eq!(found.upstreams.len(), 4);
        assert_eq!(found.upstreams[3].address.to_string(), "[fe80::1%7]:53");
        assert_eq!(found.left_out[0].reason, Reason::NoInterface);
    }

    #[test]
    fn resolv_conf_decides_before_any_manager() {
        let manager = (NETWORK_MANAGER, "nameserver 10.0.0.1\n");
        let own = (RESOLV_CONF, "nameserver 127.0.0.1\n");
        let chosen = "nameserver 10.8.0.1\n";
        let copy = (SAVED_RESOLV_CONF, "# Generated by NetworkManager\nnameserver 10.1.1.1\n");

        check(machine(&[manager, (RESOLV_CONF, chosen)]).path(), &["10.8.0.1"], RESOLV_CONF);
        check(
            machine(&[manager, own, (SAVED_RESOLV_CONF, chosen)]).path(),
            &["10.8.0.1"],
            SAVED_RESOLV_CONF,
        );
        check(machine(&[manager, own, copy]).path(), &["10.0.0.1"], NETWORK_MANAGER);
    }

    #[test]
    fn saved_servers_stand_in_for_djdns() {
        let saved = (SAVED_RESOLV_CONF, "nameserver 192.168.1.1\n");
        let above = (RESOLV_CONF, "nameserver 10.8.0.1\nnameserver 127.0.0.1\n");
        let below = (RESOLV_CONF, "nameserver 127.0.0.1\nnameserver 10.8.0.1\n");

        check(machine(&[saved, above]).path(), &["10.8.0.1", "192.168.1.1"], RESOLV_CONF);
        check(machine(&[saved, below]).path(), &["192.168.1.1", "10.8.0.1"], RESOLV_CONF);
        check(machine(&[above]).path(), &["10.8.0.1"], RESOLV_CONF);

        // A VPN that has replaced the whole file gets all names.
        let alone = (RESOLV_CONF, "nameserver 10.8.0.1\n");
        check(machine(&[saved, alone]).path(), &["10.8.0.1"], RESOLV_CONF);
    }

    #[test]
    fn the_relay_is_no_upstream() {
        let listed = (RESOLV_CONF, "nameserver 127.0.0.1\nnameserver 198.19.0.53\n");
        let root = machine(&[listed, (SAVED_RESOLV_CONF, "nameserver 192.168.1.1\n")]);

        check(root.path(), &["192.168.1.1"], SAVED_RESOLV_CONF);
        assert_eq!(resolv_conf_servers(root.path()), own()[..1]);

        // A second daemon asks only the first, whose user may have refused the router.
        assert_eq!(find(root.path(), &[]).unwrap().upstreams.len(), 1);
    }

    #[test]
    fn another_local_resolver_is_used() {
        let root = machine(&[("/etc/resolv.conf", "nameserver 127.0.1.1\n")]);
        check(root.path(), &["127.0.1.1"], "/etc/resolv.conf");
        let all: SocketAddr = "0.0.0.0:53".parse().unwrap();
        assert!(find(root.path(), &[all]).is_err());
        // On another port djdns is not that resolver.
        let other: SocketAddr = "127.0.1.1:5300".parse().unwrap();
        assert!(find(root.path(), &[other]).is_ok());
    }

    #[test]
    fn the_refusal_lists_unused_servers_and_settings() {
        let root = machine(&[
            ("/run/systemd/resolve/resolv.conf", "# No DNS servers known.\n"),
            ("/etc/resolv.conf", "nameserver 127.0.0.53\nnameserver ::1\n"),
        ]);
        let nothing = find(root.path(), &own()).unwrap_err();
        let reasons: Vec<Reason> = nothing.left_out.iter().map(|left| left.reason).collect();
        assert_eq!(reasons, [Reason::Stub, Reason::Itself]);
        let said = nothing.to_string();
        for expect in ["127.0.0.53 from /etc/resolv.conf", "upstreams = [", "--upstream"] {
            assert!(said.contains(expect), "{said}");
        }
        let empty = tempfile::tempdir().unwrap();
        assert!(find(empty.path(), &own()).unwrap_err().left_out.is_empty());
    }

    #[cfg(unix)]
    #[test]
    fn links_stay_below_the_root_and_end() {
        let root = machine(&[("/run/real.conf", "nameserver 192.0.2.9\n")]);
        link(root.path(), "/etc/resolv.conf", "/run/real.conf");
        check(root.path(), &["192.0.2.9"], "/etc/resolv.conf");
        link(root.path(), "/a", "/b");
        link(root.path(), "/b", "a");
        assert_eq!(place(root.path(), Path::new("/a")), None);
        link(root.path(), "/up", "../../../../run/real.conf");
        assert!(read(root.path(), Path::new("/up")).is_some());
    }
}
