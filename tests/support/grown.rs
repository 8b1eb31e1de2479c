//! A node with many pages or many seals, made quickly: with its own clock, and without syncing the disk.

#![allow(dead_code, reason = "a test and a bench share it, and each uses a part")]

use std::{
    io,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use djdns_base::{id::Id, key::SecretKey};
use djdns_governance::{
    ballot::{Ballot, Choice},
    operation::{Change, Operation, Register, SetEntry},
    presence::Presence,
    statement::{Body, Statement},
};
use djdns_node::{Node, env::Environment, log::replay::PageLog};
use djdns_page::{
    Page,
    entry::RecordSets,
    genesis::{Parameters, RawGenesis},
    name::{Name, Owner},
    record::RecordType,
    roster_rows,
};
use djdns_store::disk::{Access, Disk, DiskFile};

/// The names of each page: `n0` and so on. Changes take turns among them, so that a page does not grow.
pub const NAMES: u32 = 100;

/// A node that seals its pages alone.
pub struct Grown {
    pub node: Arc<Node>,
    /// Seconds since 1970.
    pub clock: Arc<AtomicU64>,
    /// Bytes that the node has read from its files.
    pub read: Arc<AtomicU64>,
}

/// The only participant of the page `bench.`.
pub fn author() -> SecretKey {
    djdns_demo::key("alice").expect("a person of the demonstration")
}

impl Grown {
    /// Opens a data directory at this time. Each seal advances the clock by one second.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path, time: u64) -> Grown {
        let (clock, read) = (Arc::new(AtomicU64::new(time)), Arc::<AtomicU64>::default());
        let seconds = clock.clone();
        let milliseconds = Arc::new(move || seconds.load(Relaxed) * 1000);
        let env = Environment {
            disk: Arc::new(Unsynced(disk, read.clone())),
            ticks: milliseconds.clone(),
            milliseconds,
            demonstration: false,
            ends_with_process: false,
            ..Environment::real(djdns::FEATURES)
        };
        let node = Node::open_in(env, dir, "a test", &mut |_, _, _| {}).expect("it opens");
        Grown { node, clock, read }
    }

    /// Makes the page `bench.` with this many seals, and other pages with one seal each. Returns the id of `bench.`.
    pub fn grow(&self, pages: u32, seals: u32) -> Id {
        for n in 1..pages {
            let key = SecretKey::from_seed(Id::hash(&[&n.to_be_bytes()]).as_bytes());
            self.found(&format!("page{n}"), &key, 1);
        }
        let page = self.found("bench", &author(), NAMES);
        (1..seals).for_each(|n| self.seal(&self.change(&page, n)));
        assert_eq!(self.node.page(&page).map(|page| page.page().height()), Some(seals.into()));
        page
    }

    /// Founds, trusts and hosts a page of one participant, whose own name is the page's name.
    pub fn found(&self, label: &str, key: &SecretKey, names: u32) -> Id {
        let name = Name::parse(label).expect("a name");
        let parameters = Parameters { seal_interval: 1, ..Parameters::default() };
        let roster = roster_rows([(key.public(), 1)]);
        let genesis = RawGenesis::new(name.clone(), roster, parameters, self.node.now(), Id::ZERO);
        let entries = (0..names).map(|n| entry(&name, n));
        let (page, raw) = Page::found(genesis, entries).expect("the contents are valid");
        let log = PageLog { raw, ..PageLog::default() };
        self.node.admit_page(log, &mut |_, _, _| {}).expect("the page is valid");
        self.node.join(&name, &page.id()).expect("the page is here");
        let presence = Presence {
            node: vec![self.node.key().raw()],
            beacons: vec![format!("name:{label}")],
            ..Presence::new(key.public().raw(), 1)
        };
        self.seal(&[sign(&page.id(), Body::Presence(presence), key)]);
        page.id()
    }

    /// An operation of [`author`] that gives a name the address number `n`, and its approval.
    pub fn change(&self, id: &Id, n: u32) -> [Statement; 2] {
        let (page, key) = (self.node.page(id).expect("the page is here"), author());
        let (owner, sets) = entry(page.page().name(), NAMES + n);
        let parent = page.version(&Register::Entry(owner.clone()));
        let change = Change::SetEntry(SetEntry { owner, parent, sets: sets.into_vec() });
        let (author, base) = (key.public().raw(), page.page().seal());
        let operation =
            sign(id, Body::Operation(Operation { author, slot: 0, base, change }), &key);
        let (sequence, rows) =
            (page.next_sequence(&key.public()), vec![(operation.id(), Choice::Approve)]);
        let ballot = Ballot { voter: author, sequence, rows, reason: String::new() };
        [operation, sign(id, Body::Ballot(ballot), &key)]
    }

    /// Submits statements one second later, when a seal is due.
    pub fn seal(&self, statements: &[Statement]) {
        self.clock.fetch_add(1, Relaxed);
        self.node.submit(statements).expect("they are admitted");
    }
}

fn entry(page: &Name, n: u32) -> (Owner, RecordSets) {
    let owner = Owner::parse(&format!("n{}", n % NAMES), page).expect("a name");
    let record = (RecordType::A, 3600, (0x0a00_0000 + n).to_be_bytes().to_vec());
    let sets = RecordSets::gather([record], &owner, page).expect("an address fits anywhere");
    (owner, sets)
}

fn sign(page: &Id, body: Body, key: &SecretKey) -> Statement {
    Statement::sign(page, body, key).expect("it is well formed")
}

/// A disk or a file that skips every sync, and counts the bytes that are read.
struct Unsynced<T>(T, Arc<AtomicU64>);

impl Disk for Unsynced<Arc<dyn Disk>> {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        Ok(Box::new(Unsynced(self.0.open(path, access)?, self.1.clone())))
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        self.0.create_dir(path)
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.0.remove(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        self.0.list(path)
    }

    fn free(&self, path: &Path) -> io::Result<u64> {
        self.0.free(path)
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        self.0.exists(path)
    }

    fn on_host(&self, path: &Path) -> Option<PathBuf> {
        self.0.on_host(path)
    }
}

impl DiskFile for Unsynced<Box<dyn DiskFile>> {
    fn length(&self) -> io::Result<u64> {
        self.0.length()
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read_at(offset, buffer).inspect(|count| _ = self.1.fetch_add(*count as u64, Relaxed))
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.write_at(offset, bytes)
    }

    fn truncate(&self, length: u64) -> io::Result<()> {
        self.0.truncate(length)
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }
}
