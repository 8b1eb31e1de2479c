//! Tests of five nodes that exchange incremental bundles. Each node is started for one action, as by a command.

use std::assert_matches;
use std::collections::BTreeMap;

use djdns_api::increment::{IncrementReport, NotSigningReason};
use djdns_base::key::RawKey;
use djdns_governance::increment::IncrementalBundle;
use djdns_store::files;

use super::*;
use djdns_node::visit;

const DAY: u64 = 86_400;

/// Home `n` has the seat of `key(n + 1)`.
struct Club {
    homes: Vec<Home>,
    id: Id,
    clock: Arc<AtomicU64>,
    /// The seal of each signed message in any file, by node, height, round and step. A proposal has step 0.
    signed: BTreeMap<(RawKey, u64, u32, u8), Id>,
}

impl Club {
    /// A club that has sealed its presences, by files alone.
    fn found(name: &str) -> Club {
        let clock = Arc::new(AtomicU64::new(BEGIN + 100));
        let (id, raw) = found(name);

        let mut homes = Vec::new();
        for n in 1..=5 {
            let home = Home::on(FakeDisk::new(), 10 + n, &clock);
            home.hold(&raw);
            let mut presence = Presence::new(key(n).public().raw(), BEGIN);
            presence.node = vec![home.node.key().raw()];
            let said = Statement::sign(&id, Body::Presence(presence), &key(n)).unwrap();
            home.node.submit(&[said]).unwrap();
            homes.push(home);
        }

        let mut club = Club { homes, id, clock, signed: BTreeMap::new() };
        club.travel(0, 0, None);
        assert_eq!(club.heights(), [1; 5]);
        club
    }

    fn wait(&self, seconds: u64) {
        self.clock.fetch_add(seconds, Ordering::Relaxed);
    }

    fn heights(&self) -> Vec<u64> {
        self.homes.iter().map(|home| home.page(&self.id).page().height()).collect()
    }

    fn restart(&mut self, n: usize) {
        self.homes[n] = self.homes[n].again();
    }

    /// Fails if the file shows that a node has signed twice.
    fn export(&mut self, n: usize, since: u64) -> (Vec<u8>, IncrementReport) {
        self.restart(n);
        let (file, report) = visit::export_increment(&self.homes[n].node, self.id, since).unwrap();

        let messages = IncrementalBundle::decode(&file).unwrap().messages;
        let votes = messages.votes.iter().map(|vote| (vote.node, vote.round, vote.step, vote.seal));
        let proposals = messages
            .proposals
            .iter()
            .map(|proposal| (proposal.node, proposal.round, 0, proposal.seal));
        for (node, round, step, seal) in votes.chain(proposals) {
            let first =
                self.signed.entry((node, messages.place.height, round, step)).or_insert(seal);
            assert_eq!(*first, seal, "a node has signed twice");
        }
        (file, report)
    }

    fn import(&mut self, n: usize, file: &[u8]) -> Result<IncrementReport, String> {
        self.restart(n);
        visit::import_increment(&self.homes[n].node, file).map_err(|failure| failure.to_string())
    }

    /// Carries one file along the named route, a day for each visit, until no present machine needs it. Returns the visits.
    fn travel(&mut self, mut at: usize, mut since: u64, absent: Option<usize>) -> usize {
        for visits in 0..150 {
            let (file, report) = self.export(at, since);
            let home_of =
                |member: PublicKey| (0..5).position(|n: u8| key(n + 1).public() == member);
            let mut stops = report.route.stops.iter().filter_map(|stop| home_of(stop.member));
            let Some(next) = stops.find(|next| Some(*next) != absent) else { return visits };

            self.wait(DAY + 60);
            since = self.import(next, &file).unwrap().route.since;
            at = next;
        }
        panic!("the file travels for ever: {:?}", self.heights());
    }

    /// Lets two nodes meet as peers.
    fn sync(&mut self, a: usize, b: usize) {
        let id = self.id;
        for (from, to) in [(a, b), (b, a), (a, b)] {
            let sender = &self.homes[from];
            let receiver = &self.homes[to];
            let peer = sender.node.key();

            if sender.page(&id).page().height() == receiver.page(&id).page().height() + 1 {
                receiver.node.follow(&id, &peer, vec![sender.sealed(&id)]).unwrap();
            }
            let open: Vec<Statement> = sender.page(&id).said().into_values().collect();
            receiver.node.note_page_peers(&id, &[peer]);
            receiver.node.admit(&id, &peer, bytes(&open));

            self.wait(3);
            sender.node.run_rounds(&id);
            let other = receiver.node.key();
            let Some(request) = sender.node.round_request(&id, &other) else { continue };
            let response = receiver.node.take_round_messages(&id, &peer, &request, false).unwrap();
            if let Some(response) = response {
                sender.node.take_round_messages(&id, &other, &response, true).unwrap();
            }
        }
    }

    fn proposer(&self) -> usize {
        let node = self.homes[0].page(&self.id).electorate().proposer(0);
        self.homes.iter().position(|home| Some(home.node.key().raw()) == node).unwrap()
    }

    fn assert_one_history(&self) {
        let mut seals = BTreeMap::new();
        for home in &self.homes {
            let page = home.page(&self.id);
            for head in page.known_seals() {
                assert_eq!(*seals.entry(head.height).or_insert(head.seal), head.seal);
            }
            assert!(home.node.double_vote_problems().is_empty());
        }
    }
}

/// S10 accepts: a seal whose signatures travel only in files.
#[test]
fn a_change_is_final_everywhere_within_15_visits() {
    let mut club = Club::found("club.ct");
    for author in 0..3 {
        club.wait(DAY);
        let height = club.heights()[author];
        club.homes[author].pass(&club.id, author as u8, &[1, 2]);

        let visits = club.travel(author, height, None);
        assert!(visits <= 15, "{visits} visits");
        assert_eq!(club.heights(), [height + 1; 5]);
    }
    club.assert_one_history();
}

#[test]
fn an_old_date_costs_no_seal_by_file() {
    let mut club = Club::found("club.ct");
    club.homes[0].pass(&club.id, 7, &[1]);
    club.wait(100 * DAY);

    for n in 0..10 {
        let (file, report) = club.export(n % 5, 1);
        assert!(report.next_seal.is_none());
        assert_eq!(club.import((n + 1) % 5, &file).unwrap().signed, None);
    }
}

#[test]
fn a_seal_ends_without_its_proposer() {
    let mut club = Club::found("club.ct");
    let absent = club.proposer();
    let author = (absent + 1) % 5;
    club.homes[author].pass(&club.id, 7, &[1, 2]);

    let visits = club.travel(author, 1, Some(absent));
    assert!(visits > 7, "{visits} visits");
    assert_eq!(club.heights().iter().filter(|height| **height == 2).count(), 4);
}

/// `DJDNS_SEEDS` is the number of stories.
#[test]
fn random_orders_of_files_end_with_one_history() {
    let seeds: u8 =
        std::env::var("DJDNS_SEEDS").map_or(2, |seeds| seeds.parse().unwrap_or(u8::MAX));
    for seed in 0..seeds {
        let mut club = Club::found(&format!("club{seed}.ct"));
        let mut draws = 0_u32;
        let mut draw = |below: usize| {
            draws += 1;
            let hash = Id::hash(&[&[seed], &draws.to_be_bytes()]);
            usize::from(hash.as_bytes()[0]) % below
        };

        let mut written = vec![club.export(0, 1).0];
        for step in 0..120_u8 {
            let n = draw(5);
            club.wait([1, 3600, DAY, 9 * DAY][draw(4)]);
            match draw(10) {
                _ if step % 30 == 0 => drop(club.homes[0].pass(&club.id, step, &[1, 2])),
                0 => club.sync(n, (n + 1 + draw(4)) % 5),
                // Mostly a recent file, and sometimes any file.
                kind => {
                    let age = draw(if kind < 3 { written.len() } else { written.len().min(3) });
                    club.import(n, &written[written.len() - 1 - age]).unwrap();
                    written.push(club.export(n, 1).0);
                }
            }
        }
        club.assert_one_history();

        // A tour of all machines spreads what only some machines know.
        for n in 0..10 {
            let file = club.export(n % 5, 1).0;
            club.import((n + 1) % 5, &file).unwrap();
        }
        club.travel(0, 1, None);
        club.assert_one_history();
        assert!(club.heights().iter().all(|height| *height > 1), "{:?}", club.heights());
    }
}

/// S10 refuses: a signature of a restored node, and a node's own file as its peer.
#[test]
fn no_file_makes_a_restored_node_sign() {
    let mut club = Club::found("club.ct");
    let proposer = club.proposer();
    let other = (proposer + 1) % 5;
    club.wait(2 * DAY);
    club.homes[proposer].pass(&club.id, 7, &[1, 2]);
    let backup = club.homes[proposer].again();

    let (own, _) = club.export(proposer, 1);
    assert_eq!(club.import(proposer, &own).unwrap().signed, None);
    club.import(other, &own).unwrap();
    let (file, _) = club.export(other, 1);
    assert!(club.import(proposer, &file).unwrap().signed.is_some());
    club.export(proposer, 1);

    // The backup lacks that proposal, and a later proposal would have another date.
    backup.node.store.save(files::RECALL, &[]).unwrap();
    club.homes[proposer] = backup;
    for _ in 0..3 {
        club.wait(9 * DAY);
        let report = club.import(proposer, &file).unwrap();
        assert_matches!(report.silence, Some(NotSigningReason::Restored));

        let written = IncrementalBundle::decode(&club.export(proposer, 1).0).unwrap();
        assert!(written.messages.votes.is_empty() && written.messages.proposals.is_empty());
    }
}

/// S10 refuses: a file from too high a seal, and a file with any wrong signature.
#[test]
fn a_bad_file_changes_nothing() {
    let mut club = Club::found("club.ct");
    let proposer = club.proposer();
    let [author, reader] = [1, 2].map(|n| (proposer + n) % 5);
    club.wait(DAY);
    club.homes[author].pass(&club.id, 7, &[1, 2]);
    let (file, _) = club.export(author, 1);
    club.import(proposer, &file).unwrap();
    let (file, _) = club.export(proposer, 0);

    let mut check = |change: fn(&mut IncrementalBundle), expect: &str| {
        let mut forged = IncrementalBundle::decode(&file).unwrap();
        change(&mut forged);
        let message = club.import(reader, &forged.encode().unwrap()).unwrap_err();
        assert!(message.contains(expect), "{message}");
        assert!(club.homes[reader].page(&club.id).said().is_empty());
    };
    check(|bundle| bundle.messages.votes[0].round += 1, "forged");
    check(|bundle| bundle.messages.proposals[0].round += 1, "forged");
    check(|bundle| *bundle.open[0].0.last_mut().unwrap() ^= 1, "forged");
    check(|bundle| bundle.since = 1, "forged");
    check(
        |bundle| {
            bundle.seals.clear();
            bundle.since = 1;
            bundle.messages.place.previous = Id::ZERO;
        },
        "another history",
    );
    check(
        |bundle| {
            bundle.seals.clear();
            bundle.since = 2;
            bundle.messages = RoundMessages::new(bundle.messages.place);
            bundle.messages.place.height = 3;
        },
        "--since 1",
    );

    assert!(club.import(reader, &file[..file.len() - 1]).unwrap_err().contains("cut off"));
    assert!(club.import(reader, &file).unwrap().signed.is_some());
    assert_eq!(club.import(reader, &file).unwrap().signed, None);
}

/// S4 accepts: a file's ballots are read before its proposal is judged.
#[test]
fn a_file_brings_a_withdrawal_before_the_prevote() {
    let mut club = Club::found("club.ct");
    let id = club.id;
    let proposer = club.proposer();
    let [author, reader] = [1, 2].map(|n| (proposer + n) % 5);
    club.wait(DAY);
    let operation = club.homes[author].pass(&id, 7, &[1, 2])[0].id();
    let (file, _) = club.export(author, 1);
    club.import(proposer, &file).unwrap();

    let rows = vec![(operation, Choice::Withdraw)];
    let sequence = club.homes[proposer].node.milliseconds() + 1;
    let ballot = Ballot { voter: key(2).public().raw(), sequence, rows, reason: String::new() };
    let ballot = Statement::sign(&id, Body::Ballot(ballot), &key(2)).unwrap();
    club.homes[proposer].node.submit(&[ballot]).unwrap();

    let (file, _) = club.export(proposer, 1);
    assert_eq!(IncrementalBundle::decode(&file).unwrap().listed.len(), 1);
    assert_eq!(club.import(reader, &file).unwrap().signed, None);
}
