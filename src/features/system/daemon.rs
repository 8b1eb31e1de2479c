//! The file in which the service on Windows and macOS lists its DNS address and the suffixes of its pages.
//!
//! The daemon has no privileges. A privileged process reads the file and sets the machine's routes, so the format is minimal: the
//! address on the first line, then one suffix on each line. The file exists while the daemon runs.

use std::{
    fs, io,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
    path::{Path, PathBuf},
    sync::{
        Arc,
        mpsc::{self, RecvTimeoutError},
    },
    thread::{self, JoinHandle},
};

use super::limits::{ROUTED_SUFFIXES_MAX, ROUTES_INTERVAL};
use crate::{
    api::problem::{Problem, ProblemKind},
    dns::{PageView, View, packed_name::PackedName},
    node::{Node, anchors::Anchors},
    page::name::{Name, Owner},
};

/// The name of the file, in the daemon's directory of the service.
pub(crate) const FILE: &str = "suffixes";

/// The suffix below which all page names resolve, too.
pub(crate) const COMMON_SUFFIX: &str = "djdns.alt";

/// The contents of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SuffixList {
    /// Always a loopback address.
    pub address: SocketAddr,
    /// Each passes [`is_suffix`].
    pub suffixes: Vec<String>,
}

impl SuffixList {
    /// Reads a file that is not trusted. Skips invalid suffixes. `None` without a loopback address.
    pub fn parse(bytes: &[u8]) -> Option<SuffixList> {
        let mut lines = str::from_utf8(bytes).ok()?.lines();
        let written: SocketAddr = lines.next()?.parse().ok()?;
        // This drops the scope of an IPv6 address.
        let address = SocketAddr::new(written.ip(), written.port());
        let suffixes = lines.filter(|line| is_suffix(line)).take(ROUTED_SUFFIXES_MAX);
        (address.ip().is_loopback() && address.port() != 0)
            .then(|| SuffixList { address, suffixes: suffixes.map(str::to_owned).collect() })
    }

    fn text(&self) -> String {
        format!("{}\n{}\n", self.address, self.suffixes.join("\n"))
    }
}

/// Whether a text is a domain in lower case without a final dot. Such a text is safe as a file name, and is never the root.
pub(crate) fn is_suffix(text: &str) -> bool {
    let is_allowed = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit() || b"-_".contains(&c);
    let is_label = |label: &str| (1..=63).contains(&label.len()) && label.bytes().all(is_allowed);
    let is_number = |label: &str| label.bytes().all(|c| c.is_ascii_digit());
    text.len() <= 253
        && text.split('.').all(is_label)
        && !text.rsplit('.').next().is_some_and(is_number)
}

/// The names of the trusted pages, then the top-level names that are served from the root page.
fn of_pages(view: &View, anchors: &Anchors) -> Vec<String> {
    let text = |name: &Name| name.to_string().trim_end_matches('.').to_owned();
    let root = anchors.get(&Name::root()).and_then(|id| view.page(id));
    let owners = root.into_iter().flat_map(PageView::nodes).map(PackedName::owner);
    let is_one_label =
        |owner: &&[u8]| owner.first().is_some_and(|length| usize::from(*length) + 1 == owner.len());
    let name = |owner| Owner::from_wire(owner).ok()?.at(&Name::root()).ok();
    let served = owners.filter(is_one_label).filter_map(name);
    let served = served.filter(|name| !anchors.contains_key(name) && !view.collides(name));
    let mut top_level: Vec<String> = served.map(|name| text(&name)).collect();
    top_level.sort();
    let all = [COMMON_SUFFIX.to_owned()].into_iter().chain(anchors.keys().map(text));
    all.chain(top_level).filter(|suffix| is_suffix(suffix)).take(ROUTED_SUFFIXES_MAX).collect()
}

/// The address at which this machine reaches the daemon. Port 53 comes first, because Windows can use no other port.
fn local_address(bound: &[SocketAddr]) -> Option<SocketAddr> {
    let local = bound.iter().map(|address| match (address.ip().is_unspecified(), address) {
        (true, SocketAddr::V4(_)) => (Ipv4Addr::LOCALHOST, address.port()).into(),
        (true, SocketAddr::V6(_)) => (Ipv6Addr::LOCALHOST, address.port()).into(),
        (false, _) => *address,
    });
    let local = local.filter(|address: &SocketAddr| address.ip().is_loopback());
    local.min_by_key(|address| (address.port() != 53, address.is_ipv6()))
}

/// Keeps the file current. Removes it when dropped.
pub(crate) struct Publisher {
    stop: mpsc::Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl Publisher {
    /// `bound` has the daemon's addresses for DNS.
    ///
    /// # Errors
    /// If this machine cannot reach any of them by loopback.
    pub fn start(node: Arc<Node>, bound: &[SocketAddr], file: PathBuf) -> io::Result<Publisher> {
        let address = local_address(bound).ok_or_else(|| {
            io::Error::other(
                "the service needs a loopback address for DNS\n\
                 Add one to `dns` in the configuration, or remove that setting",
            )
        })?;
        let (stop, stopped) = mpsc::channel();
        let follow = move || {
            let (mut seen, mut written, mut has_failed) = (None, None, false);
            loop {
                let view = node.view().load_full();
                if !seen.as_ref().is_some_and(|seen| Arc::ptr_eq(seen, &view)) {
                    let list = SuffixList { address, suffixes: of_pages(&view, &node.anchors()) };
                    let is_written = written.as_ref() == Some(&list);
                    let error = if is_written { None } else { write(&file, &list).err() };
                    let failure = error.map(|error| ProblemKind::RoutesNotWritten {
                        file: file.display().to_string(),
                        cause: error.to_string(),
                    });
                    match &failure {
                        None => (seen, written) = (Some(view), Some(list)),
                        Some(kind) if !has_failed => {
                            tracing::warn!("{}", Problem::new(kind.clone()));
                        }
                        Some(_) => {}
                    }
                    has_failed = failure.is_some();
                    node.record_task_result(FILE, failure);
                }
                if stopped.recv_timeout(ROUTES_INTERVAL) != Err(RecvTimeoutError::Timeout) {
                    // If this fails, the routes stay until the next start.
                    let _ = fs::remove_file(&file);
                    return;
                }
            }
        };
        let thread = thread::Builder::new().name("suffixes".to_owned()).spawn(follow)?;
        Ok(Publisher { stop, thread: Some(thread) })
    }
}

impl Drop for Publisher {
    fn drop(&mut self) {
        let _ = self.stop.send(());
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn write(file: &Path, list: &SuffixList) -> io::Result<()> {
    let new = file.with_extension("new");
    fs::write(&new, list.text())?;
    fs::rename(new, file)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        dns::PageMeta,
        id::Id,
        page::{entry::RecordSets, record::RecordType},
    };

    #[test]
    fn only_domains_and_loopback_are_accepted() {
        let long = "a".repeat(64);
        let text =
            format!("127.0.0.1:53\nct\n.\n\n../hosts\na/b\n*\nUp\na b\n{long}\n1.2\nff.ct\n");
        let list = SuffixList::parse(text.as_bytes()).unwrap();
        assert_eq!(list.suffixes, ["ct", "ff.ct"]);
        assert_eq!(SuffixList::parse(list.text().as_bytes()), Some(list));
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
        let (root, id) = (Name::root(), Id::ZERO);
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
        let mut suffixes = of_pages(&view, &anchors.into());
        suffixes.sort();
        assert_eq!(suffixes, ["ct", "djdns.alt", "org", "ourclub"]);
    }

    #[test]
    fn an_unwritten_file_is_a_problem() {
        let (node, ..) = crate::node::freshness::tests::home();
        let dir = tempfile::tempdir().unwrap();
        let (address, file) = ("127.0.0.1:53".parse().unwrap(), dir.path().join("new").join(FILE));
        let _publisher = Publisher::start(node.clone(), &[address], file.clone()).unwrap();
        let wait_for = |count: usize| {
            while node.task_failures().len() != count {
                crate::clock::pause(ROUTES_INTERVAL / 100);
            }
        };
        wait_for(1);
        fs::create_dir(dir.path().join("new")).unwrap();
        wait_for(0);
        assert!(file.exists());
    }

    #[test]
    fn port_53_of_loopback_is_preferred() {
        let check = |bound: &[&str], expect: Option<&str>| {
            let bound: Vec<SocketAddr> = bound.iter().map(|text| text.parse().unwrap()).collect();
            assert_eq!(local_address(&bound).map(|found| found.to_string()).as_deref(), expect);
        };
        check(&["127.0.0.1:5300", "[::1]:53", "0.0.0.0:53"], Some("127.0.0.1:53"));
        check(&["192.0.2.1:53", "[::]:5300"], Some("[::1]:5300"));
        check(&["192.0.2.1:53"], None);
    }
}
