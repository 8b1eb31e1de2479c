//! The public DHT and a provider's resolver, inside a test's internet: `public_dht.py` with real libtorrent nodes.

use std::{
    fs::{self, File},
    io::{BufRead, BufReader},
    net::Ipv4Addr,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::{Arc, Mutex},
    thread,
};

use super::{homes::Internet, lan::Machine, tools::tool};

/// The resolver, which leads the names of the shipped entries to nodes of this DHT.
const RESOLVER: &str = "203.0.113.253";

/// Runs `$@` with the file `$0` as its resolv.conf, and without the files of systemd-resolved. It needs a mount
/// namespace of its own, which `ip netns exec` makes.
const WITH_RESOLV_CONF: &str = r#"set -e
    target=$(readlink -m /etc/resolv.conf)
    mount -t tmpfs tmpfs /run
    case $target in /run/*) install -D /dev/null "$target" ;; esac
    mount --bind "$0" "$target"
    exec "$@""#;

/// The running DHT, until this is dropped.
pub struct PublicDht {
    machine: Machine,
    child: Child,
    folder: tempfile::TempDir,
    /// The client and the name of each DNS query.
    queries: Arc<Mutex<Vec<String>>>,
}

impl PublicDht {
    /// Starts it, and waits until its nodes know each other.
    pub fn start(internet: &mut Internet) -> PublicDht {
        let machine = internet.data_centre();
        let folder = tempfile::tempdir().expect("a directory");
        let (resolv_conf, log) = (folder.path().join("resolv.conf"), folder.path().join("log"));
        fs::write(resolv_conf, format!("nameserver {RESOLVER}\n")).expect("it is written");
        // Counts packets of each source, except DNS queries.
        let counter = "table ip counted {
            set sources { type ipv4_addr; flags dynamic; }
            chain arriving {
                type filter hook prerouting priority filter
                udp dport 53 accept
                iifname eth0 add @sources { ip saddr }
            }
        }";
        machine.namespace().run(&[&tool("nft").display().to_string(), counter]);
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/support/public_dht.py");
        // Debian's packages are installed for its own Python only.
        let mut child = Command::new(tool("ip"))
            .args(machine.inside())
            .args(["/usr/bin/python3", "-B"])
            .arg(script)
            .env("PATH", "/usr/bin:/bin:/usr/sbin:/sbin")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(File::create(&log).expect("a file"))
            .spawn()
            .expect("it starts");
        let mut lines = BufReader::new(child.stdout.take().expect("it is piped")).lines();
        let is_ready = lines.next().is_some_and(|line| line.is_ok_and(|line| line == "ready"));
        let queries = Arc::new(Mutex::new(Vec::new()));
        let dht = PublicDht { machine, child, folder, queries: queries.clone() };
        assert!(
            is_ready,
            "the DHT does not start. It needs python3-libtorrent, which `tests/run` installs: {}",
            fs::read_to_string(log).unwrap_or_default()
        );
        thread::spawn(move || {
            for line in lines.map_while(Result::ok) {
                queries.lock().expect("no thread has panicked").push(line);
            }
        });
        dht
    }

    /// The words before a command, so that it runs with this resolver in its resolv.conf.
    pub fn with_resolver(&self) -> [PathBuf; 4] {
        let resolv_conf = self.folder.path().join("resolv.conf");
        ["sh".into(), "-c".into(), WITH_RESOLV_CONF.into(), resolv_conf]
    }

    /// The names that this address has queried.
    pub fn names_queried_by(&self, client: Ipv4Addr) -> Vec<String> {
        let queries = self.queries.lock().expect("no thread has panicked");
        let prefix = format!("{client} ");
        queries.iter().filter_map(|query| query.strip_prefix(&prefix)).map(str::to_owned).collect()
    }

    /// Whether this address has sent anything but DNS queries to the DHT's nodes or the strangers.
    pub fn was_contacted_by(&self, client: Ipv4Addr) -> bool {
        let nft = tool("nft").display().to_string();
        let set = self.machine.namespace().run(&[&nft, "list set ip counted sources"]);
        set.split([' ', ',', '\n', '\t']).any(|word| word == client.to_string())
    }
}

impl Drop for PublicDht {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
