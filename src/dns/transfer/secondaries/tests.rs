//! Secondaries that accept pages, decline them, fail, and do not answer.

use std::sync::atomic::{AtomicU16, Ordering};

use djdns_base::util::plural::to_strings;
use djdns_diagnostics::transfer_refusal::Refusal;

use super::*;
use crate::{
    limits::NOTIFY_SILENCE,
    transfer::{
        tsig,
        tsig::{Algorithm, Fault},
    },
};

const ADDRESS: &str = "127.0.0.1:5301";

fn key() -> Arc<Key> {
    let name = Name::parse("mirror").unwrap();
    Arc::new(Key::new(name, Algorithm::Sha256, &[7; 32]).unwrap())
}

/// The moment this many milliseconds after 2027-01-15T08:00:00Z.
fn at(ticks: u64) -> Moment {
    Moment { ticks, seconds: 1_800_000_000 + ticks / 1000 }
}

fn page(text: &str) -> Name {
    Name::parse(text).unwrap()
}

/// One secondary, with what it is sent and what is reported about it.
struct Story {
    secondaries: Secondaries,
    secondary: SocketAddr,
}

impl Story {
    fn new(pages: &[&str]) -> Story {
        let secondary = ADDRESS.parse().unwrap();
        let mut story = Story { secondaries: Secondaries::new([secondary]), secondary };
        pages.iter().for_each(|name| story.secondaries.begin(&page(name), 1, 0));
        story
    }

    /// Messages that are due, each with the name of its page.
    fn sent(&mut self, now: u64) -> Vec<(String, Vec<u8>)> {
        static ID: AtomicU16 = AtomicU16::new(0);
        let messages = self.secondaries.due(at(now), &key(), || ID.fetch_add(1, Ordering::Relaxed));
        let name = |message: &[u8]| {
            let len = 1 + message[12..].iter().position(|octet| *octet == 0).unwrap();
            Name::from_wire(&message[12..12 + len]).unwrap().to_string()
        };
        messages.into_iter().map(|(_, message)| (name(&message), message)).collect()
    }

    /// Answers every message that is due with the response code that `rcode` gives for its page.
    fn answers(&mut self, now: u64, rcode: impl Fn(&str) -> u8) -> Vec<String> {
        let mut names = Vec::new();
        for (name, message) in self.sent(now) {
            let asked = tsig::take(&message).unwrap().unwrap();
            let mut answer = asked.message.clone();
            (answer[2], answer[3]) = (answer[2] | 0x80, rcode(&name));
            asked.signer(key()).sign(&mut answer, at(now).seconds);
            self.secondaries.on_notify_response(self.secondary, &answer, at(now), &key());
            names.push(name);
        }
        names
    }

    fn reported(&mut self, now: u64) -> Vec<String> {
        let reports = self.secondaries.take_state_changes(at(now), &key());
        let is_problem = |report: &SecondaryReport| matches!(report, SecondaryReport::Problem(_));
        reports.iter().map(|report| format!("{} {report}", is_problem(report))).collect()
    }

    fn troubles(&self, now: u64) -> Vec<String> {
        to_strings(self.secondaries.all_states(at(now), &key()).remove(0).1.problems)
    }

    /// Refuses a request for the page `ct`.
    fn refuse(&mut self, from: IpAddr, now: u64) {
        let fault = SecondaryFault::Refused { page: page("ct"), from, refusal: Refusal::Busy };
        self.secondaries.record_refusal(from, &page("ct"), (1, fault), Tick(now));
    }
}

const CALM: u64 = NOTIFY_CALM.as_millis() as u64;
const SILENCE: u64 = NOTIFY_SILENCE.as_millis() as u64;

#[test]
fn declined_pages_are_notified_once_without_warning() {
    let mut story = Story::new(&["ff.ct"]);
    let only = |name: &str| if name == "ff.ct." { 0 } else { 9 };
    story.answers(0, only);
    for name in [".", "ct", "music.ct"] {
        story.secondaries.begin(&page(name), 1, 10);
        assert_eq!(story.answers(10, only).len(), 1);
    }
    assert_eq!(story.reported(CALM), [""; 0]);
    assert_eq!(story.secondaries.next(), Some(10 + CALM));
    let line = "false the secondary 127.0.0.1:5301 accepts NOTIFY for 1 of 4 pages. It has no zones for the \
                remaining pages, so it gets no more NOTIFY for them";
    assert_eq!(story.reported(10 + CALM), [line]);
    assert_eq!((story.secondaries.next(), story.troubles(10 + CALM)), (None, vec![]));
    // The next seals.
    for name in [".", "ct", "music.ct", "ff.ct"] {
        story.secondaries.begin(&page(name), 2, 60_000);
    }
    assert_eq!(story.answers(60_000, only), ["ff.ct."]);
    assert_eq!(story.reported(100_000), [""; 0]);
    // A request with the key makes a page notified again, but only from the secondary's own address.
    story.secondaries.asked([127, 0, 0, 2].into(), &page("ct"), 2, 100_000);
    story.secondaries.asked([127, 0, 0, 1].into(), &page("music.ct"), 2, 100_000);
    for name in ["ct", "music.ct"] {
        story.secondaries.begin(&page(name), 3, 100_000);
    }
    assert_eq!(story.answers(100_000, |_| 0), ["music.ct."]);
    assert!(story.reported(200_000)[0].contains("accepts NOTIFY for 2 of 4 pages"));
    story.secondaries.forget(&page("."));
    story.secondaries.forget(&page("ct"));
    assert!(story.reported(300_000)[0].ends_with("accepts NOTIFY for all 2 pages"));
}

#[test]
fn problem_is_reported_once_for_all_pages() {
    let check = |rcode: fn(&str) -> u8, expect: &str| {
        let mut story = Story::new(&["ct"]);
        story.answers(0, rcode);
        story.secondaries.begin(&page("ff.ct"), 1, 1);
        story.answers(1, rcode);
        let line = format!("true the secondary 127.0.0.1:5301 {expect}");
        let found = story.reported(CALM + 1);
        assert!(found.len() == 1 && found[0].starts_with(&line), "{line} {found:?}");
        assert!(story.troubles(120_000)[0].contains(" since 08:00 UTC, 1 minute ago. "));
        // Once only.
        assert_eq!(story.reported(200_000), [""; 0]);
    };
    check(|_| 9, "rejects NOTIFY for every page (2 so far, NOTAUTH). ");
    check(|_| 5, "rejects NOTIFY for every page (2 so far, REFUSED). ");
    check(|name| if name == "ct." { 2 } else { 9 }, "fails on NOTIFY for ct (SERVFAIL). ");
    check(|_| 4, "fails on NOTIFY for ct and 1 more (NOTIMP). ");
}

#[test]
fn silence_is_reported_once_until_an_answer() {
    let mut story = Story::new(&["ct", "ff.ct"]);
    let mut now = 0;
    // New seals do not restart the time.
    while now < SILENCE {
        assert_eq!((story.reported(now), story.troubles(now)), (vec![], vec![]));
        story.sent(now);
        story.secondaries.begin(&page("ct"), now as u32, now);
        now += 500;
    }
    let words = "the secondary 127.0.0.1:5301 has not responded since 08:00 UTC, ";
    let line = story.reported(SILENCE).remove(0);
    assert!(line.starts_with(&format!("true {words}")) && line.contains("`notify`"), "{line}");
    assert!(story.troubles(120_000)[0].starts_with(&format!("{words}2 minutes ago")));
    while story.secondaries.next().is_some_and(|next| next < 120_000) {
        story.sent(story.secondaries.next().unwrap());
        assert_eq!(story.reported(120_000), [""; 0]);
    }
    // A request shows that it is back: it is notified of that page once.
    let asks = |story: &mut Story| {
        story.secondaries.asked([127, 0, 0, 1].into(), &page("ct"), 9, 120_000);
    };
    asks(&mut story);
    asks(&mut story);
    assert_eq!(story.answers(120_000, |_| 0), ["ct."]);
    assert_eq!(
        story.reported(120_000 + CALM),
        ["false the secondary 127.0.0.1:5301 accepts NOTIFY for 1 page"]
    );
    assert_eq!(story.troubles(130_000), [""; 0]);
    // The other page is still to be told, now and then.
    assert!(story.secondaries.next().is_some_and(|next| next > 130_000));
    asks(&mut story);
    assert!(story.sent(130_000).is_empty());
}

/// Answers a message without a signature, or with the TSIG error `fault`.
fn unsigned(message: &[u8], rcode: u8, fault: Option<Fault>) -> Vec<u8> {
    let asked = tsig::take(message).unwrap().unwrap();
    let mut answer = asked.message.clone();
    (answer[2], answer[3]) = (answer[2] | 0x80, rcode);
    fault
        .inspect(|fault| asked.append_tsig_error(*fault, Some(&key()), at(0).seconds, &mut answer));
    answer
}

#[test]
fn unsigned_answers_do_not_end_notifications() {
    let check = |rcode: u8, fault: Option<Fault>, expect: &str| {
        let mut story = Story::new(&["ct"]);
        for now in [0, 1000, 3000, 7000] {
            let (_, message) = story.sent(now).remove(0);
            let answer = unsigned(&message, rcode, fault);
            story.secondaries.on_notify_response(story.secondary, &answer, at(now), &key());
        }
        assert_eq!(story.sent(SILENCE).len(), 1, "it is notified again");
        let line = story.reported(SILENCE).remove(0);
        let words =
            format!("responds with {} and no valid signature since 08:00 UTC", Rcode(rcode.into()));
        assert!(line.contains(&words) && line.contains(expect), "{line}");
    };
    check(0, None, "check that it has the key mirror with the same secret");
    check(9, Some(Fault::BadSignature), "its secret for the key mirror differs (BADSIG)");
    check(9, Some(Fault::BadKey), "it has no key mirror for hmac-sha256 (BADKEY)");
}

/// NSD and Knot sign only answers for zones that they have.
#[test]
fn repeated_unsigned_decline_counts() {
    for rcode in [Rcode::NXDOMAIN, Rcode::NOTAUTH] {
        let mut story = Story::new(&["ct", "ff.ct", "new"]);
        for now in [0, 1000] {
            for (name, message) in story.sent(now) {
                let answer = match &*name {
                    "ff.ct." => {
                        let asked = tsig::take(&message).unwrap().unwrap();
                        let mut answer = asked.message.clone();
                        answer[2] |= 0x80;
                        asked.signer(key()).sign(&mut answer, at(now).seconds);
                        answer
                    }
                    _ => unsigned(&message, rcode.0 as u8, None),
                };
                // A duplicate of the answer changes nothing.
                for _ in 0..2 {
                    story.secondaries.on_notify_response(story.secondary, &answer, at(now), &key());
                }
            }
        }
        assert_eq!(story.secondaries.next(), Some(1000 + CALM));
        let line = story.reported(1000 + CALM).remove(0);
        assert!(
            line.starts_with("false") && line.contains("accepts NOTIFY for 1 of 3 pages"),
            "{line}"
        );
        assert_eq!((story.troubles(30_000), story.secondaries.next()), (vec![], None));
    }
}

#[test]
fn refusal_is_shown_for_an_hour_or_until_transfer() {
    let mut story = Story::new(&[]);
    let shown = MIRROR_REFUSED_TOLD.as_millis() as u64;
    let home: IpAddr = [127, 0, 0, 1].into();
    story.refuse([127, 0, 0, 2].into(), 0);
    assert_eq!(story.troubles(0), [""; 0]);
    story.refuse(home, 0);
    story.refuse(home, 60_000);
    let line = format!("refused to transfer ct to {home}: {}", Refusal::Busy);
    assert_eq!(story.troubles(120_000), [line + " (since 08:00 UTC, 2 minutes ago)"]);
    assert_eq!(story.troubles(60_000 + shown), [""; 0]);
    story.secondaries.asked(home, &page("ff.ct"), 1, 120_000);
    assert_eq!(story.troubles(120_000).len(), 1);
    story.secondaries.asked(home, &page("ct"), 1, 120_000);
    assert_eq!(story.troubles(120_000), [""; 0]);
}

/// RFC 8945 section 5.2.3: a BADTIME answer is signed, but its response code says nothing about the page.
#[test]
fn wrong_clock_is_reported_and_retried() {
    let mut story = Story::new(&["ct"]);
    for now in [0, 1000, 3000, 7000] {
        for (_, message) in story.sent(now) {
            let asked = tsig::take(&message).unwrap().unwrap();
            let mut answer = asked.message.clone();
            (answer[2], answer[3]) = (answer[2] | 0x80, 9);
            asked.append_tsig_error(
                Fault::BadTime,
                Some(&key()),
                at(now).seconds + 1000,
                &mut answer,
            );
            story.secondaries.on_notify_response(story.secondary, &answer, at(now), &key());
        }
    }
    let line = story.reported(SILENCE).remove(0);
    assert!(line.starts_with("true") && line.contains("clock is wrong (BADTIME)"), "{line}");
}

#[test]
fn dropped_page_leaves_no_silence_behind() {
    let mut story = Story::new(&["ct"]);
    story.sent(0);
    story.secondaries.forget(&page("ct"));
    assert_eq!((story.reported(SILENCE), story.secondaries.next()), (vec![], None));
    assert_eq!(story.troubles(SILENCE), [""; 0]);
}
