//! The file in which the service lists its DNS address and the suffixes of its pages.
//!
//! The daemon has no privileges. A privileged process reads the file and sets the machine's routes, so the format is minimal: the
//! address on the first line, then one suffix on each line. The file exists while the daemon runs, which renews its date
//! every second.

use std::{
    fs, io,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
    path::{Path, PathBuf},
    sync::{
        Arc,
        mpsc::{self, RecvTimeoutError},
    },
    thread::{self, JoinHandle},
    time::{Duration, UNIX_EPOCH},
};

use djdns_api::{
    problem::{Problem, ProblemKind},
    upstream::ResolverRequirements,
};
use djdns_base::util::sort::CompactSort;
use djdns_daemon::DaemonSlot;
use djdns_dns::{PageView, View, packed_name::PackedName};
use djdns_node::{Node, anchors::Anchors};
use djdns_os::{clock, pending_file::PendingFile, platform::Platform};
use djdns_page::{
    name::{Name, Owner},
    reverse_name,
};

use super::limits::{ROUTED_SUFFIXES_MAX, ROUTES_UPDATE_INTERVAL, SERVICE_POLL_INTERVAL};

/// The name of the file, in the daemon's directory of the service.
pub(crate) const SUFFIX_LIST_FILE: &str = "suffixes";

/// On Linux, the files beside it with the cause of the daemon's failure, and with how systemd saw the daemon end.
pub(crate) const ERROR_FILE: &str = "error";
pub(crate) const ENDED_FILE: &str = "ended";

/// The variable that names that directory to the daemon of an existing unit.
pub(crate) const SERVICE_DIR_VARIABLE: &str = "DJDNS_SERVICE_DIR";

/// The lines for [`SuffixList::needs`]. They are no valid suffixes.
const RESOLVER_NEEDS_LINES: [&str; 3] = ["!protected", "!encrypted", "!all"];

/// The suffix below which all page names resolve, too.
pub(crate) const COMMON_SUFFIX: &str = "djdns.alt";

/// The contents of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SuffixList {
    /// Always a loopback address.
    pub address: SocketAddr,
    /// Each passes [`is_valid_suffix`].
    pub suffixes: Vec<String>,
    pub needs: ResolverRequirements,
    /// Whether resolv.conf may list the containers' relay. The reader of the file clears it while no relay runs.
    pub with_relay: bool,
}

impl SuffixList {
    /// Reads a file that is not trusted. Skips invalid suffixes. `None` without a loopback address.
    pub(crate) fn parse(bytes: &[u8]) -> Option<SuffixList> {
        let mut lines = str::from_utf8(bytes).ok()?.lines();
        let written: SocketAddr = lines.next()?.parse().ok()?;
        // This drops the scope of an IPv6 address.
        let address = SocketAddr::new(written.ip(), written.port());
        if !address.ip().is_loopback() || address.port() == 0 {
            return None;
        }

        let [is_protected, is_encrypted, wants_all_names] =
            RESOLVER_NEEDS_LINES.map(|need| lines.clone().any(|line| line == need));
        let needs = ResolverRequirements { is_protected, is_encrypted, wants_all_names };

        let suffixes = lines.filter(|line| is_valid_suffix(line)).take(ROUTED_SUFFIXES_MAX);
        Some(SuffixList {
            address,
            suffixes: suffixes.map(str::to_owned).collect(),
            needs,
            with_relay: true,
        })
    }

    fn to_text(&self) -> String {
        let ResolverRequirements { is_protected, is_encrypted, wants_all_names } = self.needs;

        let mut text = format!("{}\n{}\n", self.address, self.suffixes.join("\n"));
        for (line, is_set) in
            RESOLVER_NEEDS_LINES.iter().zip([is_protected, is_encrypted, wants_all_names])
        {
            if is_set {
                text += &format!("{line}\n");
            }
        }
        text
    }
}

/// Whether a text is a domain in lower case without a final dot. Such a text is safe as a file name, and is never the root.
pub(crate) fn is_valid_suffix(text: &str) -> bool {
    let is_allowed = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit() || b"-_".contains(&c);
    let is_label = |label: &str| (1..=63).contains(&label.len()) && label.bytes().all(is_allowed);
    let is_number = |label: &str| label.bytes().all(|c| c.is_ascii_digit());
    text.len() <= 253
        && text.split('.').all(is_label)
        && !text.rsplit('.').next().is_some_and(is_number)
}

/// The names of the trusted pages, then the domains that are served from the root page.
fn collect_page_suffixes(view: &View, anchors: &Anchors) -> Vec<String> {
    let text = |name: &Name| name.to_string().trim_end_matches('.').to_owned();
    let root = anchors.get(&Name::root()).and_then(|id| view.page(id));
    let owners = root.into_iter().flat_map(PageView::nodes).map(PackedName::owner);
    let is_one_label =
        |owner: &&[u8]| owner.first().is_some_and(|length| usize::from(*length) + 1 == owner.len());
    let name = |owner| Owner::from_wire(owner).ok()?.at(&Name::root()).ok();
    let served = owners.filter(is_one_label).filter_map(name);
    let served = served.filter(|name| !anchors.contains_key(name) && !view.collides(name));
    let mut top_level: Vec<String> = served.map(|name| text(&name)).collect();
    let entries = root.map(|root| view.entries_in_public_domains(&root.meta().id));
    for entry in entries.unwrap_or_default().iter().filter(|entry| view.serves_entry(entry)) {
        let zone = routed_zone(entry);
        // An allowed top-level domain is in the list already.
        if zone.labels().count() > 1 {
            top_level.push(text(&zone));
        }
    }

    // Reverse zones give way if the list is too long.
    top_level.sort_compact_by_cached_key(|suffix| (suffix.contains('.'), suffix.clone()));
    top_level.dedup();
    let all = [COMMON_SUFFIX.to_owned()].into_iter().chain(anchors.keys().map(text));
    all.chain(top_level)
        .filter(|suffix| is_valid_suffix(suffix))
        .take(ROUTED_SUFFIXES_MAX)
        .collect()
}

/// The names of single addresses share the route of their subnet, a /24 or a /64.
fn routed_zone(entry: &Name) -> Name {
    let labels_max = match entry.labels().nth_back(1) {
        _ if !reverse_name::is_private(entry.wire()) => usize::MAX,
        Some(b"ip6") => 2 + 16,
        _ => 2 + 3,
    };
    let mut names = std::iter::successors(Some(entry.clone()), Name::parent);
    names.find(|name| name.labels().count() <= labels_max).unwrap_or_else(Name::root)
}

/// The address at which this machine reaches the daemon. Port 53 comes first, because Windows can use no other port.
pub(crate) fn loopback_dns_address(bound: &[SocketAddr]) -> Option<SocketAddr> {
    let local = bound.iter().map(|address| match (address.ip().is_unspecified(), address) {
        (true, SocketAddr::V4(_)) => (Ipv4Addr::LOCALHOST, address.port()).into(),
        (true, SocketAddr::V6(_)) => (Ipv6Addr::LOCALHOST, address.port()).into(),
        (false, _) => *address,
    });
    let local = local.filter(|address: &SocketAddr| address.ip().is_loopback());
    local.min_by_key(|address| (address.port() != 53, address.is_ipv6()))
}

/// Keeps the file current. Removes it when dropped.
pub(crate) struct SuffixListPublisher {
    stop: mpsc::Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl SuffixListPublisher {
    /// `bound` has the daemon's addresses for DNS.
    ///
    /// # Errors
    /// If this machine cannot reach any of them by loopback.
    pub(crate) fn start(
        node: Arc<Node>,
        daemon: DaemonSlot,
        bound: &[SocketAddr],
        file: PathBuf,
    ) -> io::Result<SuffixListPublisher> {
        let address = loopback_dns_address(bound).ok_or_else(|| {
            io::Error::other(
                "the service needs a loopback address for DNS\n\
                 Add one to `dns` in the configuration, or remove that setting",
            )
        })?;
        let (stop, stopped) = mpsc::channel();
        let mut writer =
            SuffixListWriter { node, daemon, address, file, current: None, has_failed: false };
        let follow = move || {
            loop {
                let has_started = writer.update();
                let interval =
                    if has_started { ROUTES_UPDATE_INTERVAL } else { SERVICE_POLL_INTERVAL };
                if stopped.recv_timeout(interval) != Err(RecvTimeoutError::Timeout) {
                    // If this fails, the routes stay until the next start.
                    let _ = fs::remove_file(&writer.file);
                    return;
                }
            }
        };
        let thread = thread::Builder::new().name("suffixes".to_owned()).spawn(follow)?;
        Ok(SuffixListPublisher { stop, thread: Some(thread) })
    }
}

impl Drop for SuffixListPublisher {
    fn drop(&mut self) {
        let _ = self.stop.send(());
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

struct SuffixListWriter {
    node: Arc<Node>,
    daemon: DaemonSlot,
    address: SocketAddr,
    file: PathBuf,
    /// The list in the file, and the view that it was made from.
    current: Option<(SuffixList, Arc<View>)>,
    has_failed: bool,
}

impl SuffixListWriter {
    /// Returns false while the daemon has not read its settings.
    fn update(&mut self) -> bool {
        let Some(daemon) = self.daemon.get() else { return false };
        let Some(needs) = daemon.resolver_needs() else { return false };

        self.publish(needs);
        true
    }

    fn publish(&mut self, needs: ResolverRequirements) {
        let view = self.node.view().load_full();
        let suffixes = match &self.current {
            Some((list, seen)) if Arc::ptr_eq(seen, &view) => list.suffixes.clone(),
            _ => collect_page_suffixes(&view, &self.node.anchors()),
        };
        let list = SuffixList { address: self.address, suffixes, needs, with_relay: true };

        let is_written = self.current.take().is_some_and(|(written, _)| written == list);
        let result = match is_written && touch_file(&self.file).is_ok() {
            true => Ok(()),
            false => write_public(&self.file, &list.to_text()),
        };
        self.current = result.is_ok().then_some((list, view));

        let failure = result.err().map(|error| ProblemKind::RoutesNotWritten {
            file: self.file.display().to_string(),
            cause: error.to_string(),
        });
        if let Some(kind) = failure.as_ref().filter(|_| !self.has_failed) {
            tracing::warn!("{}", Problem::new(kind.clone()));
        }
        self.has_failed = failure.is_some();
        self.node.record_task_result(SUFFIX_LIST_FILE, failure);
    }
}

/// Sets the file's date. Only the guard on Linux reads it, and there the file is in memory.
fn touch_file(file: &Path) -> io::Result<()> {
    if Platform::CURRENT != Platform::Linux {
        return Ok(());
    }
    let now = UNIX_EPOCH + Duration::from_millis(clock::milliseconds());
    fs::File::options().write(true).open(file)?.set_modified(now)
}

/// Replaces a file in the directory of a service. Only the mode of that directory limits who reads it.
pub(crate) fn write_public(file: &Path, text: &str) -> io::Result<()> {
    PendingFile::stage_public(file, text.as_bytes(), 0o644)?.finish_replacing()
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;
    use djdns_dns::PageMeta;
    use djdns_page::{entry::RecordSets, record::RecordType};

    use super::*;

    #[test]
    fn only_domains_and_loopback_are_accepted() {
        let long = "a".repeat(64);
        let text =
            format!("127.0.0.1:53\nct\n.\n\n../hosts\na/b\n*\nUp\na b\n{long}\n1.2\nff.ct\n");
        let list = SuffixList::parse(text.as_bytes()).unwrap();
        assert_eq!(list.suffixes, ["ct", "ff.ct"]);
        assert_eq!(SuffixList::parse(list.to_text().as_bytes()), Some(list));
        for head in
            [&b""[..], b"192.0.2.1:53", b"0.0.0.0:53", b"127.0.0.1:0", b"127.0.0.1", b"\xff"]
        {
            assert_eq!(SuffixList::parse(&[head, b"\nct\n"].concat()), None);
        }
        let many = format!("[::1]:5300\n{}", "a\n".repeat(1000));
        assert_eq!(SuffixList::parse(many.as_bytes()).unwrap().suffixes.len(), ROUTED_SUFFIXES_MAX);
    }

    #[test]
    fn names_that_the_public_dns_hides_are_left_out() {
        let root = Name::root();
        let id = Id::ZERO;
        let entry = |text| {
            let owner = Owner::parse(text, &root).unwrap();
            let records = [(RecordType::A, 60, vec![192, 0, 2, 1])];
            let sets = RecordSets::gather(records, &owner, &root).unwrap();
            (owner, sets)
        };
        let meta = PageMeta { name: root.clone(), id, serial: 1, fresh: true, absence_ttl: 60 };
        let entries = ["www.ct", "com", "*", "ourclub"].map(entry);
        let view = View::new().with_page(meta, entries).with_anchor(&root, id);
        let anchors = [".", "ourclub", "org"].map(|name| (Name::parse(name).unwrap(), id));
        let mut suffixes = collect_page_suffixes(&view, &anchors.into());
        suffixes.sort();
        assert_eq!(suffixes, ["ct", "djdns.alt", "org", "ourclub"]);
    }

    #[test]
    fn an_unwritten_file_is_a_problem() {
        let (node, ..) = djdns_node::testing::home();
        let dir = tempfile::tempdir().unwrap();
        let address = "127.0.0.1:53".parse().unwrap();
        let file = dir.path().join("new").join(SUFFIX_LIST_FILE);
        let mut writer = SuffixListWriter {
            node: node.clone(),
            daemon: DaemonSlot::default(),
            address,
            file: file.clone(),
            current: None,
            has_failed: false,
        };

        writer.publish(ResolverRequirements::default());
        assert_eq!(node.task_failures().len(), 1);

        fs::create_dir(dir.path().join("new")).unwrap();
        writer.publish(ResolverRequirements { is_protected: true, ..Default::default() });
        assert!(node.task_failures().is_empty());
        assert!(SuffixList::parse(&fs::read(file).unwrap()).unwrap().needs.is_protected);
    }

    #[test]
    fn port_53_of_loopback_is_preferred() {
        let check = |bound: &[&str], expect: Option<&str>| {
            let bound: Vec<SocketAddr> = bound.iter().map(|text| text.parse().unwrap()).collect();
            assert_eq!(
                loopback_dns_address(&bound).map(|found| found.to_string()).as_deref(),
                expect
            );
        };
        check(&["127.0.0.1:5300", "[::1]:53", "0.0.0.0:53"], Some("127.0.0.1:53"));
        check(&["192.0.2.1:53", "[::]:5300"], Some("[::1]:5300"));
        check(&["192.0.2.1:53"], None);
    }
}
