//! A node never signs two seals at one height, and waits after its clock has jumped.

use djdns_api::{control::calls, failure::FailureKind, page::ImportOutcome};
use djdns_governance::{ballot::Choice::Approve, limits::SEAL_AHEAD};
use djdns_page::RawPage;

use super::{
    home::{Home, found, key, name},
    scripted_page::ScriptedPage,
};

const ZONE: &str = "@ 60 A 192.0.2.1\nbrick 60 A 192.0.2.10\n";

/// Admits this page, with the presences of four of its five participants.
fn host(home: &mut Home, raw: RawPage) -> Vec<u64> {
    home.admit(raw, vec![]).unwrap();
    let node = home.node.key();
    (1..=4)
        .map(|n| {
            let presence = home.presence("own.ct", &key(n), &node);
            home.submit(&[&presence]).unwrap();
            home.page("own.ct").height
        })
        .collect()
}

fn held(home: &Home) -> String {
    home.node.held().into_iter().map(|(_, why)| why).collect()
}

/// S5 accepts: the seal of a height at which this node signed nothing.
/// S5 refuses: another one at a height that it signed, though the page was forgotten in between.
#[test]
fn a_forgotten_page_is_not_signed_again_at_a_height() {
    let mut home = Home::new();
    let (page, raw) = found("own.ct", ZONE, "signed once");
    assert_eq!(host(&mut home, raw.clone()), [0, 0, 0, 1]);
    let (newer, _) = home.bundle("own.ct");
    let forget = calls::ForgetPage { page: page.id().to_string(), untrust: false };
    home.call(forget).unwrap();
    let mut home = home.reopened();
    assert_eq!(host(&mut home, raw), [0, 0, 0, 0]);
    assert!(held(&home).contains("signed a seal of own.ct at height 1 already"), "{}", held(&home));
    let trusted = calls::TrustPage { name: name("own.ct"), page: page.id() };
    home.call(trusted).unwrap();
    let change = home.change("own.ct", &key(1), "brick", &["60 A 192.0.2.77"]);
    let refusal = home.submit(&[&change]).unwrap_err().to_string();
    assert!(refusal.contains("at height 1 already"), "{refusal}");
    let carried = home.carry(&newer).unwrap();
    assert_eq!((carried.outcome, carried.page.height), (ImportOutcome::Newer, 1));
    let change = home.propose("own.ct", &key(1), "brick", &["60 A 192.0.2.77"]);
    home.vote("own.ct", &key(2), change, Approve);
    home.node.seal_due();
    assert_eq!(held(&home), "", "it is past that height");
}

/// S5 accepts: a seal by a new key at a height where another key of this directory signed.
/// S5 refuses: another seal by the first key, when that comes back.
#[test]
fn a_vote_binds_only_its_own_key() {
    let mut home = Home::new();
    let (page, raw) = found("own.ct", ZONE, "two keys");
    let keys = home.node.data_dir().to_owned();
    let [key, first] = ["node.key", "first.key"].map(|file| keys.join(file));
    let forget = || calls::ForgetPage { page: page.id().to_string(), untrust: false };
    assert_eq!(host(&mut home, raw.clone()), [0, 0, 0, 1]);
    home.call(forget()).unwrap();
    std::fs::rename(&key, &first).unwrap();
    let mut home = home.reopened();
    assert_eq!(host(&mut home, raw.clone()), [0, 0, 0, 1]);
    assert_eq!(held(&home), "");
    home.call(forget()).unwrap();
    std::fs::rename(&first, &key).unwrap();
    let mut home = home.reopened();
    assert_eq!(host(&mut home, raw), [0, 0, 0, 0]);
    assert!(held(&home).contains("signed a seal of own.ct at height 1 already"), "{}", held(&home));
}

/// After a clock jumped by years nothing ends at once: there is time to correct it.
#[test]
fn a_seal_waits_after_a_clock_jump() {
    let mut home = Home::new();
    let (_, raw) = found("own.ct", ZONE, "a leap");
    home.admit(raw, vec![]).unwrap();
    // The page was founded years ago, so this operation is as old as possible when it is sealed. With a vote, it would count as new.
    let change = home.change("own.ct", &key(5), "brick", &["60 A 192.0.2.77"]);
    home.submit(&[&change]).unwrap();
    let open = change.id();
    let node = home.node.key();
    for n in 1..=4 {
        let presence = home.presence("own.ct", &key(n), &node);
        home.submit(&[&presence]).unwrap();
    }
    assert_eq!(home.page("own.ct").height, 0);
    assert!(held(&home).contains("If the clock is wrong, set it"), "{}", held(&home));
    // An operation that the seal applies does not expire by it.
    let approvals = [1, 5].map(|n| home.ballot("own.ct", &key(n), open, Approve));
    home.submit(&approvals.each_ref()).unwrap();
    assert_eq!(home.page("own.ct").height, 1);
    assert_eq!(held(&home), "");
}

/// T7 accepts: a seal whose time is a little ahead of the clock here.
/// T7 refuses: one that is far ahead, of a page that is here and of one that is not.
#[test]
fn a_seal_from_the_future_is_refused() {
    let now = djdns_os::clock::now();
    let mut scripted = ScriptedPage::of("future.ct", &key(9));
    scripted.pass("brick", 1);
    scripted.seal_at(now + SEAL_AHEAD.as_secs() / 2);
    let mut home = Home::new();
    assert_eq!(home.carry(&scripted.bundle()).unwrap().page.height, 1);
    scripted.pass("brick", 2);
    scripted.seal_at(now + 365 * 24 * 3600);
    for mut home in [home, Home::new()] {
        let failure = home.carry(&scripted.bundle()).unwrap_err();
        assert_eq!(failure.kind, FailureKind::Refused);
        assert!(
            failure.to_string().contains("Set the clock, or import the bundle again"),
            "{failure:?}"
        );
    }
}
