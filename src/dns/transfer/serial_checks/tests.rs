//! Secondaries that follow, stand still, are ahead, or sign the zone.

use djdns_page::apex;

use super::*;
use crate::transfer::Algorithm;

const LAG: u64 = SECONDARY_LAG_MAX.as_millis() as u64;

fn key() -> Arc<Key> {
    Arc::new(Key::new(page(), Algorithm::Sha256, &[7; 32]).unwrap())
}

fn page() -> Name {
    Name::parse("example.org").unwrap()
}

fn address() -> SocketAddr {
    "192.0.2.1:53".parse().unwrap()
}

fn at(ticks: u64) -> Moment {
    Moment { ticks, seconds: 1_800_000_000 + ticks / 1000 }
}

/// A secondary that has accepted the NOTIFY of serial 7.
struct Story {
    checks: SerialChecks,
    now: u64,
    signs_zone: bool,
    has_key: bool,
}

impl Story {
    fn new() -> Story {
        let mut checks = SerialChecks::default();
        checks.set_secondaries(&[address()]);
        let mut story = Story { checks, now: 0, signs_zone: false, has_key: true };
        story.change(7);
        story
    }

    fn change(&mut self, serial: u32) {
        self.checks.set_newest_serial(&page(), serial);
        self.checks.on_notify_accepted(address(), page(), Tick(self.now));
    }

    /// Answers the next query with this serial, or with SERVFAIL.
    fn answer(&mut self, serial: Option<u32>) -> Option<SerialCheckResult> {
        self.now = self.checks.next_query_at().unwrap().0;
        let (_, query) = self.checks.take_due_queries(at(self.now), &key(), || 9).remove(0);
        let record = |rtype: u8, data: &[u8]| {
            [&[0xc0, 12, 0, rtype, 0, 1, 0, 0, 0, 60, 0, data.len() as u8][..], data].concat()
        };
        let mut records = Vec::from_iter(serial.map(|serial| record(6, &apex::soa_rdata(serial))));
        let signature = [0, 6, 13, 2, 0, 0, 0, 60, 0, 0, 0, 9, 0, 0, 0, 1, 0, 1, 0, 1, 2];
        records.extend(self.signs_zone.then(|| record(46, &signature)));
        let rcode = if serial.is_some() { 0 } else { 2 };
        let header = [0, 9, 0x84, rcode, 0, 1, 0, records.len() as u8, 0, 0, 0, 0];
        let mut answer = [&header[..], page().wire(), &[0, 6, 0, 1], &records.concat()].concat();
        if self.has_key {
            let asked = tsig::take(&query).unwrap().unwrap();
            asked.signer(key()).sign(&mut answer, at(self.now).seconds);
        }
        self.checks.on_soa_response(address(), &answer, at(self.now), &key())
    }

    /// Gives the same answer until a problem is reported, and describes the problem.
    fn stand_still(&mut self, serial: Option<u32>) -> String {
        let start = self.now;
        while !matches!(self.answer(serial), Some(SerialCheckResult::Problem(_))) {
            assert!(self.problem().is_none() && self.now < start + 2 * LAG);
        }
        assert!(self.now >= start + LAG);
        self.problem().unwrap()
    }

    fn problem(&self) -> Option<String> {
        self.checks.find_lag_problem(address(), at(self.now)).map(|problem| problem.to_string())
    }
}

#[test]
fn secondary_is_named_while_it_stands_still() {
    let mut story = Story::new();
    let expect = "the secondary 192.0.2.1:53 is behind on example.org since 08:00 UTC, 15 seconds ago: \
                  it has serial 6, and this machine has serial 7";
    assert_eq!(story.stand_still(Some(6)).lines().next(), Some(expect));
    assert_eq!(story.answer(Some(6)), None, "it is logged once");
    assert_eq!((story.answer(Some(7)), story.problem()), (None, None));
    assert_eq!(story.checks.next_query_at(), Some(Tick(story.now) + SERIAL_CHECK_INTERVAL));
    story.change(8);
    assert!(story.stand_still(None).contains("it has no copy"));
    story.checks.forget_page(&page());
    assert_eq!((story.problem(), story.checks.next_query_at()), (None, None));
}

#[test]
fn secondary_of_a_busy_page_is_not_behind() {
    let mut story = Story::new();
    for serial in 7..40 {
        story.change(serial + 1);
        assert_eq!((story.answer(Some(serial)), story.problem()), (None, None));
    }
}

#[test]
fn higher_serial_counts_once_and_only_signed() {
    let mut story = Story { has_key: false, ..Story::new() };
    assert_eq!(story.answer(Some(50)), None);
    story.has_key = true;
    assert_eq!(story.answer(Some(50)), Some(SerialCheckResult::Ahead(page(), 50)));
    story.change(51);
    assert_eq!(story.answer(Some(90)), None);
    story.now -= 1000;
    assert!(story.stand_still(Some(90)).contains("its serial 90 is higher than"));
}

#[test]
fn signing_secondary_is_judged_by_its_transfers() {
    let mut story = Story { signs_zone: true, ..Story::new() };
    for (newest, theirs) in [(7, 3), (9, 20)] {
        story.change(newest);
        story.checks.on_transfer_completed(address().ip(), &page(), newest, Tick(story.now));
        assert_eq!((story.answer(Some(theirs)), story.problem()), (None, None));
    }
    // It may transfer from another address.
    story.change(10);
    assert_eq!((story.answer(Some(21)), story.problem()), (None, None));
    story.change(30);
    assert!(story.stand_still(Some(21)).contains("is behind"));
}
