//! Tests of updates on a node with a simulated disk and clock.

use std::{
    path::Path,
    sync::atomic::{AtomicU64, Ordering},
};

use djdns_node::{env::Environment, publish, testing::BEGIN};
use djdns_page::{name::Owner, rdata, record::RecordType};
use djdns_store::fake::{FakeDisk, Survival};

use super::*;
use crate::{
    WireRecord,
    node::{
        commit_update_batch,
        credentials::{create_credential, find_credential, revoke_credential},
        current_update_page, unsealed_entries,
    },
};

/// A node that serves the page `home.`, with a credential for all of it.
struct Home {
    node: Arc<Node>,
    disk: FakeDisk,
    key: Arc<NameKey>,
    credential: Arc<Credential>,
}

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

fn open(disk: &FakeDisk) -> Arc<Node> {
    let counter = AtomicU64::new(0);
    let next = move || counter.fetch_add(1, Ordering::Relaxed).to_be_bytes();
    let env = Environment {
        disk: Arc::new(disk.clone()),
        milliseconds: Arc::new(|| BEGIN * 1000),
        ticks: Arc::new(|| 0),
        random: Arc::new(move || *Id::hash(&[&next()]).as_bytes()),
        demonstration: false,
        ends_with_process: false,
        features: crate::TEST_FEATURES,
    };
    Node::open_in(env, Path::new("/data"), "a test", &mut |_, _, _| {}).unwrap()
}

/// Reads records as `NAME CLASS TYPE [TTL DATA]`, separated by `;`. Those after `?` are prerequisites.
fn message(text: &str) -> Result<DnsUpdate, UpdateRefusal> {
    let zone = name("home");
    let record = |line: &str| {
        let words: Vec<&str> = line.trim_start_matches(['?', ' ']).splitn(5, ' ').collect();
        let rtype: RecordType = words[2].parse().unwrap();
        let class = [("IN", 1), ("CH", 3), ("NONE", 254), ("ANY", 255)];
        let data = |text: &&str| rdata::parse_text(rtype, text, &zone).unwrap();
        WireRecord {
            name: name(words[0]),
            class: class.iter().find(|(word, _)| *word == words[1]).unwrap().1,
            rtype,
            ttl: words.get(3).map_or(0, |ttl| ttl.parse().unwrap()),
            rdata: words.get(4).map_or_default(data),
        }
    };
    let (prerequisites, changes): (Vec<&str>, Vec<&str>) =
        text.split(';').partition(|line| line.trim().starts_with('?'));
    let read = |lines: Vec<&str>| lines.into_iter().map(record).collect();
    DnsUpdate::from_sections(zone.clone(), read(prerequisites), read(changes))
}

impl Home {
    fn new() -> Home {
        let disk = FakeDisk::new();
        let node = open(&disk);
        let key = node.found_name_page(&name("home"), Vec::new()).unwrap();
        node.host_name_page(&key).unwrap();
        node.join(key.name(), &key.page()).unwrap();
        node.view();
        let credential = create_credential(&node, &key, name("home"), vec![]).unwrap();
        Home { node, disk, key, credential }
    }

    fn commit(&self, credential: &Arc<Credential>, messages: &[&str]) -> Vec<UpdateResult> {
        let job = |text: &&str| UpdateJob {
            update: message(text).unwrap(),
            credential: Some(credential.clone()),
        };
        commit_update_batch(
            &self.node,
            &self.key.page(),
            &messages.iter().map(job).collect::<Vec<_>>(),
        )
    }

    /// The response code of one message.
    fn send(&self, text: &str) -> u16 {
        let applied = message(text).and_then(|_| self.commit(&self.credential, &[text]).remove(0));
        applied.map_or_else(|refusal| refusal.rcode(), |_| 0)
    }

    fn page(&self) -> Governance {
        self.node.page(&self.key.page()).unwrap()
    }

    /// The types at an owner, each with its TTL and number of records.
    fn sets(&self, owner: &str) -> String {
        let (sets, _) = self.page().ratified(&Owner::parse(owner, self.key.name()).unwrap());
        let words = sets.iter().map(|set| format!("{} {} {}", set.rtype, set.ttl, set.rdata.len()));
        words.collect::<Vec<_>>().join(", ")
    }

    fn log_bytes(&self) -> u64 {
        self.node.store.bytes(&self.key.page()).unwrap()
    }
}

/// U2 accepts: the four kinds of change, in the order of the message.
#[test]
fn changes_follow_rfc_2136() {
    let home = Home::new();
    for (text, owner, expect) in [
        ("a.home IN A 60 192.0.2.2; a.home IN A 90 192.0.2.1", "a", "A 90 2"),
        ("a.home IN MX 60 1 Mail.home.; a.home IN MX 60 1 mail.home.", "a", "A 90 2, MX 60 1"),
        ("a.home IN TXT 60 x; a.home IN TXT 60 X", "a", "A 90 2, MX 60 1, TXT 60 2"),
        ("a.home NONE MX 0 1 MAIL.home.; a.home NONE A 0 192.0.2.1", "a", "A 90 1, TXT 60 2"),
        ("a.home IN CNAME 60 b.home.; a.home ANY TXT", "a", "A 90 1"),
        ("a.home ANY ANY; a.home IN CNAME 60 b.home.", "a", "CNAME 60 1"),
        ("a.home IN A 60 192.0.2.1; a.home IN CNAME 30 c.home.", "a", "CNAME 30 1"),
        ("home IN CNAME 60 a.home.; home IN NS 60 ns.example.; home IN TXT 60 x", "@", "TXT 60 1"),
        ("home IN SOA 60 a. b. 9 1 1 1 1; home ANY NS; home ANY SOA", "@", "TXT 60 1"),
        ("sub.home IN NS 60 ns.example.", "sub", "NS 60 1"),
        ("home ANY ANY", "@", ""),
    ] {
        assert_eq!((home.send(text), home.sets(owner).as_str()), (0, expect), "{text}");
    }
    let view = home.node.view().load();
    assert!(publish::shows(view.page(&home.key.page()).unwrap(), &home.page()));
}

/// U2 refuses: a malformed update, a failed prerequisite, and a change that P8 forbids.
#[test]
fn a_refused_update_writes_nothing() {
    let home = Home::new();
    assert_eq!(home.send("?home IN SOA 0 localhost. nobody.invalid. 0 3600 600 604800 60"), 0);
    assert_eq!(home.send("a.b.home IN A 60 192.0.2.1; a.b.home IN A 60 192.0.2.2"), 0);
    let before = home.log_bytes();
    let link = format!("p.home IN PAGE 60 {}", home.key.page());
    for (text, code) in [
        ("?a.b.home ANY A 60", 1),
        ("?a.b.home NONE A 0 192.0.2.1", 1),
        ("x.home CH A 60 192.0.2.1", 1),
        ("x.home IN ANY 60", 1),
        ("x.home IN A 60", 1),
        ("x.home ANY A 60", 1),
        ("x.home NONE ANY", 1),
        ("?b.home ANY ANY", 3),
        ("?home NONE ANY", 6),
        ("?home NONE NS", 7),
        ("?a.b.home ANY MX", 8),
        ("?a.b.home IN A 0 192.0.2.1", 8),
        ("?home IN SOA 0 localhost. nobody.invalid. 0 3600 600 604800 60", 8),
        ("?x.example ANY ANY", 10),
        ("x.example IN A 60 192.0.2.1", 10),
        ("x.home IN A 604801 192.0.2.1", 5),
        ("x.*.home IN A 60 192.0.2.1", 5),
        (link.as_str(), 5),
    ] {
        assert_eq!(home.send(&format!("first.home IN TXT 60 x; {text}")), code, "{text}");
    }
    let same = "?a.b.home IN A 0 192.0.2.2; ?a.b.home IN A 0 192.0.2.1; ?b.home NONE ANY; \
                a.b.home ANY A; a.b.home IN A 60 192.0.2.2; a.b.home IN A 60 192.0.2.1";
    assert_eq!(home.commit(&home.credential, &[same]), [Ok(UpdateOutcome::Unchanged)]);
    assert_eq!((home.log_bytes(), home.sets("first").as_str()), (before, ""));
}

/// U2 refuses: a name or a type outside the grant, and a credential that was revoked or whose name was released.
#[test]
fn a_credential_changes_only_its_grant() {
    let home = Home::new();
    let nas =
        create_credential(&home.node, &home.key, name("nas.home"), vec![RecordType::A]).unwrap();
    assert_eq!(home.send("nas.home IN TXT 60 x"), 0);
    let inside = "x.nas.home IN A 60 192.0.2.1";
    let messages = ["xnas.home ANY A", "nas.home ANY TXT", "nas.home ANY ANY", inside];
    let outside =
        UpdateRefusal::OutsideGrant { name: name("xnas.home"), granted: nas.name.clone() };
    let text = Err(UpdateRefusal::TypeNotGranted(RecordType::TXT));
    let expect = [Err(outside), text.clone(), text, Ok(UpdateOutcome::Changed)];
    assert_eq!(home.commit(&nas, &messages), expect);
    assert!(current_update_page(&home.node, &nas, home.key.name()).is_err());
    revoke_credential(&home.node, &nas.id.to_string()).unwrap();
    assert_eq!(home.commit(&nas, &[inside]), [Err(UpdateRefusal::Revoked)]);
    home.node.remove_name_key(&home.key.page()).unwrap();
    assert_eq!(
        (
            find_credential(&home.node, &home.credential.id),
            credentials::credentials(&home.node).unwrap()
        ),
        (None, vec![])
    );
}

#[test]
fn a_group_is_one_write_and_keeps_its_order() {
    let home = Home::new();
    let take = "?lock.home NONE ANY; lock.home IN TXT 60 x";
    let writes = || home.node.store.verify(&home.key.page()).unwrap().changes;
    let before = writes();
    let results = home.commit(&home.credential, &[take, take, "b.home IN A 60 192.0.2.1"]);
    let in_use = Err(UpdateRefusal::NameInUse(name("lock.home")));
    assert_eq!(results, [Ok(UpdateOutcome::Changed), in_use, Ok(UpdateOutcome::Changed)]);
    assert_eq!((writes(), home.page().batches().count()), (before + 1, 1));
    let current = current_update_page(&home.node, &home.credential, home.key.name()).unwrap();
    assert_eq!((current.entry_count(), home.page().page().entry_count()), (2, 0));
}

#[test]
fn an_update_is_on_disk_or_not_served() {
    let home = Home::new();
    let text = "a.home IN A 60 192.0.2.1; b.home IN A 60 192.0.2.2";
    home.disk.set_space(Some(home.disk.used()));
    assert_eq!((home.send(text), home.page().operation_count()), (2, 0));
    home.disk.set_space(None);
    assert_eq!(home.send(text), 0);
    for survival in Survival::all().take(2) {
        let again = open(&home.disk.reboot(survival));
        assert_eq!(again.page(&home.key.page()).unwrap().contents().len(), 2);
        let credentials = credentials::credentials(&again).unwrap();
        assert_eq!(credentials, std::slice::from_ref(&home.credential));
    }
}

/// U2 accepts: more changes within one second than a chain or the batch slots hold.
#[test]
fn a_full_chain_is_sealed_early() {
    let home = Home::new();
    for n in 0..=BATCH_SLOTS {
        let text = format!("a{n}.home IN A 60 192.0.2.1; b.home ANY A; b.home IN A 60 192.0.2.{n}");
        assert_eq!(home.send(&text), 0, "{n}");
    }
    assert_eq!((home.page().page().height(), home.page().operation_count()), (1, 2));
    assert_eq!(home.page().evidence().count(), 0);
}

/// U2 accepts: a zone above the credential's page, if all names are in that page.
#[test]
fn a_zone_above_the_page_stands_for_the_page() {
    let home = Home::new();
    let send = |text: &str| {
        let update = DnsUpdate { zone: Name::root(), ..message(text).unwrap() };
        let job = UpdateJob { update, credential: Some(home.credential.clone()) };
        commit_update_batch(&home.node, &home.key.page(), &[job]).remove(0)
    };
    assert_eq!(send("nas.home IN A 3600 192.0.2.1"), Ok(UpdateOutcome::Changed));
    let refusal = UpdateRefusal::OutsideGrant { name: name("club"), granted: name("home") };
    assert_eq!(send("nas.home ANY A; club IN A 60 192.0.2.1"), Err(refusal));
    let unsealed = unsealed_entries(&home.node, &home.key.page(), &name("nas.home")).unwrap();
    let ttls = unsealed.iter().flat_map(|(_, sets)| sets.iter()).map(|set| set.ttl);
    assert!(ttls.eq([3600]));
}
