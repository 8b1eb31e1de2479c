//! Tests of the nodes that replace a lost node with half of the power (S5).

use djdns_api::problem::{InternalProblem, stop::PageStall};
use djdns_store::backup::mark_restored;

use super::{network::TestNetwork, *};

const ANN: usize = 0;
const BEN: usize = 1;
const CLEO: usize = 2;

/// A club of five in which Ann's node signs for the seats 1 to 3, Ben's for 4, and Cleo's for 5. A seal needs four seats.
struct Club {
    network: TestNetwork,
    id: Id,
    clock: Arc<AtomicU64>,
    /// Ann's disk after the first seal.
    backup: FakeDisk,
}

impl Club {
    fn found() -> Club {
        let (id, raw) = found("club.ct");
        let clock = Arc::new(AtomicU64::new(BEGIN + 100));
        let homes = [101, 102, 103].map(|number| Home::on(FakeDisk::new(), number, &clock));
        for home in &homes {
            home.hold(&raw);
        }
        for (who, home) in (1..=5).zip([ANN, ANN, ANN, BEN, CLEO]) {
            let node = vec![homes[home].node.key().raw()];
            let presence = Presence { node, ..Presence::new(key(who).public().raw(), BEGIN) };
            homes[ANN]
                .node
                .submit(&[Statement::sign(&id, Body::Presence(presence), &key(who)).unwrap()])
                .unwrap();
        }

        let mut club =
            Club { network: TestNetwork::new(homes), id, clock, backup: FakeDisk::new() };
        club.meet(BEN, 0);
        club.meet(CLEO, 20);
        assert_eq!(club.heights(), [1; 3]);

        club.backup = club.home(ANN).disk.reboot(KEPT);
        club
    }

    /// The club after Ann and Ben have made a second seal, which Cleo lacks. No node is connected.
    fn with_cleo_behind() -> Club {
        let mut club = Club::found();
        club.network.disconnect(ANN, CLEO);
        club.home(ANN).pass(&club.id, 7, &[1, 2, 3]);
        club.wait(100);
        assert_eq!(club.heights(), [2, 2, 1]);

        club.network.disconnect(ANN, BEN);
        club
    }

    fn home(&self, who: usize) -> &Home {
        &self.network.members[who].home
    }

    fn heights(&self) -> [u64; 3] {
        [ANN, BEN, CLEO].map(|who| self.network.height(who, &self.id).unwrap())
    }

    fn meet(&mut self, other: usize, seconds: u64) {
        self.network.connect(ANN, other);
        self.wait(seconds);
    }

    fn wait(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.clock.fetch_add(1, Ordering::Relaxed);
            for member in &self.network.members {
                member.home.node.seal_due();
            }
            self.network.run(1);
        }
    }

    /// Ann's node has to be unconnected.
    fn replace_ann(&mut self, home: Home) {
        let member = &mut self.network.members[ANN];
        member.sync = djdns_sync::SyncEngine::new(home.node.key(), 9, None);
        member.home = home;
    }

    fn restore_ann(&mut self) {
        let restored = Home::on(self.backup.reboot(KEPT), 101, &self.clock);
        mark_restored(&restored.node.store, true).unwrap();
        self.replace_ann(restored.again());
    }

    fn restart_ann(&mut self) {
        self.replace_ann(self.home(ANN).again());
    }

    /// Gives Ann a node with a new key, which takes over her three seats.
    fn take_over(&mut self) {
        let (_, raw) = found("club.ct");
        let new = Home::on(FakeDisk::new(), 104, &self.clock);
        new.hold(&raw);
        self.replace_ann(new);
        self.meet(CLEO, 5);

        for who in 1..=3 {
            self.move_seat(who, ANN);
        }
    }

    /// Lets a node sign for a seat at once.
    fn move_seat(&self, who: u8, to: usize) {
        let mut presence = Presence::new(key(who).public().raw(), BEGIN + 1);
        presence.node = vec![self.home(to).node.key().raw()];
        presence.set_old_node_lost(true);
        let statement = Statement::sign(&self.id, Body::Presence(presence), &key(who)).unwrap();
        self.home(CLEO).node.submit(&[statement]).unwrap();
    }

    /// The members whom Ann's node reports that it waits for.
    fn awaited(&self) -> Option<Vec<PublicKey>> {
        let problem = self.home(ANN).node.witness_problem(&self.id)?;
        let Some(InternalProblem::Stop(stop)) = problem.as_internal() else { panic!("{problem}") };
        let PageStall::AwaitsWitnesses { members, .. } = &**stop else { panic!("{problem}") };
        Some(members.clone())
    }

    fn check_seals_nothing_without_ben(&mut self) {
        self.home(CLEO).pass(&self.id, 8, &[1, 2, 3]);
        self.wait(100);
        assert_eq!(self.heights(), [1, 2, 1]);
        assert_eq!(self.awaited(), Some(vec![key(4).public()]));
    }

    /// Checks that Ann and Cleo seal nothing, and that the club has one history once Ben is back.
    fn check_waits_for_ben(&mut self) {
        self.check_seals_nothing_without_ben();

        self.meet(BEN, 200);
        self.network.check_equal(ANN, BEN, &self.id);
        self.network.check_equal(ANN, CLEO, &self.id);
        assert!(self.heights()[ANN] >= 2 && self.home(BEN).node.fork_problems().is_empty());
        assert_eq!(self.awaited(), None);
    }
}

/// S5 refuses: a seal of a restored node and a node that is behind, although they hold a quorum.
#[test]
fn a_restored_delegate_waits_for_a_witness() {
    let mut club = Club::with_cleo_behind();
    club.restore_ann();
    club.meet(CLEO, 5);

    // The responses have ended the wait of an ordinary restore, so only the added wait outlasts a restart.
    club.network.disconnect(ANN, CLEO);
    club.restart_ann();
    club.meet(CLEO, 5);
    club.check_waits_for_ben();
}

/// S2 refuses: the same after a take-over.
#[test]
fn a_new_node_of_a_delegate_waits_for_a_witness() {
    let mut club = Club::with_cleo_behind();
    club.take_over();
    club.check_waits_for_ben();
    assert!(club.heights()[ANN] > 2, "the take-over is sealed");
}

/// S5 refuses: the same after a seat has left or joined the restored node.
#[test]
fn a_moved_seat_does_not_end_the_wait() {
    for (seat, to) in [(3, CLEO), (5, ANN)] {
        let mut club = Club::with_cleo_behind();
        club.restore_ann();
        club.move_seat(seat, to);
        club.meet(CLEO, 5);
        club.check_seals_nothing_without_ben();
    }
}

/// S5 accepts: a seal without further witnesses, if one seat is taken from a node that still runs.
#[test]
fn a_node_that_responds_is_not_lost() {
    let mut club = Club::found();
    club.network.disconnect(ANN, BEN);
    club.move_seat(3, CLEO);
    club.wait(100);
    assert_eq!(club.heights(), [2, 1, 2]);
}

/// S5 refuses: the same if the clock was behind at the restore.
#[test]
fn a_wrong_clock_does_not_end_the_wait() {
    let mut club = Club::with_cleo_behind();
    let now = club.clock.swap(BEGIN - 3600, Ordering::Relaxed);
    club.restore_ann();
    club.clock.store(now, Ordering::Relaxed);

    club.restart_ann();
    club.meet(CLEO, 5);
    club.check_waits_for_ben();
}

/// S5 refuses: the same if the backup is older than the page.
#[test]
fn a_page_that_the_backup_lacks_is_doubted() {
    let mut club = Club::with_cleo_behind();
    club.backup = Home::on(FakeDisk::new(), 101, &club.clock).disk;
    club.restore_ann();

    club.network.connect(ANN, CLEO);
    club.network.want(ANN, club.id, "club.ct");
    club.wait(10);
    club.check_waits_for_ben();
}

/// S5 accepts: witnesses that are met one by one, while no seal is due.
#[test]
fn witnesses_need_not_be_online_together() {
    let mut club = Club::found();
    club.network.disconnect(ANN, BEN);
    club.network.disconnect(ANN, CLEO);
    club.restore_ann();
    for witness in [CLEO, BEN] {
        club.meet(witness, 5);
        club.network.disconnect(ANN, witness);
        club.restart_ann();
    }

    club.meet(CLEO, 5);
    for height in [2, 3] {
        club.home(CLEO).pass(&club.id, height as u8, &[1, 2, 3]);
        club.wait(100);
        assert_eq!(club.heights(), [height, 1, height]);
    }
    assert!(
        club.home(ANN)
            .node
            .store
            .read_page_file(&club.id, djdns_store::page_files::PageFile::Replacement)
            .is_none()
    );
}

/// S5 accepts: a seal without a witness who never returns, once a person has accepted the risk.
#[test]
fn a_person_can_end_the_wait() {
    for is_restore in [true, false] {
        let mut club = Club::found();
        assert!(!club.home(ANN).node.accept_fork_risk(&club.id).unwrap());
        club.network.disconnect(ANN, BEN);
        club.network.disconnect(ANN, CLEO);

        if is_restore {
            club.restore_ann();
            club.meet(CLEO, 5);
        } else {
            club.take_over();
        }
        club.home(CLEO).pass(&club.id, 8, &[1, 2, 3]);
        club.wait(100);
        assert_eq!(club.heights(), [1; 3]);

        club.network.disconnect(ANN, CLEO);
        assert!(club.home(ANN).node.accept_fork_risk(&club.id).unwrap());
        club.restart_ann();
        club.meet(CLEO, 100);
        assert!(club.heights()[CLEO] > 1 && club.awaited().is_none());
    }
}
