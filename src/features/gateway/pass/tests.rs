//! Tests of the decisions on passes. `tests/suites/phones` uses passes in a browser.

use std::time::Duration;

use djdns_base::id::Kind;

use super::{PassRefusal::*, *};

const NOW: Timestamp = Timestamp(1_800_000_000);
const SECOND: Duration = Duration::from_secs(1);
const ANN: u8 = 1;
const BEN: u8 = 2;
const STRANGER: u8 = 3;

fn key(person: u8) -> SecretKey {
    SecretKey::from_seed(&[person; 32])
}

fn domain() -> Name {
    Name::parse("club.example").unwrap()
}

fn pass(person: u8, issued: Timestamp) -> Pass {
    Pass::sign(&key(person), &domain(), issued)
}

fn bearer(person: u8, issued: Timestamp) -> PassBearer {
    PassBearer { key: key(person).public(), issued, pages: vec![Id::ZERO] }
}

fn admit(register: &UsedPassRegister, passes: &[Pass]) -> Result<PassBearer, PassRefusal> {
    let pages_of =
        |of: &PublicKey| Vec::from_iter((*of != key(STRANGER).public()).then_some(Id::ZERO));
    register.admit_passes(passes, &domain(), &pages_of, NOW)
}

/// W7 accepts: a member's pass for the domain, from its date until it expires.
#[test]
fn a_pass_is_read_back_and_admitted() {
    for issued in [NOW, NOW + PASS_CLOCK_SKEW_MAX, NOW - PASS_LIFETIME + SECOND] {
        let link = pass(ANN, issued).format_link(&domain()).to_ascii_lowercase();
        let text = link.strip_prefix("https://club.example/#").unwrap();
        let read = Pass::parse(text.as_bytes()).unwrap();
        assert_eq!(admit(&UsedPassRegister::default(), &[read]), Ok(bearer(ANN, issued)));
        assert!(Pass::parse(&text.as_bytes()[1..]).is_none());
    }
}

/// W7 refuses: a pass that is forged, for another domain, expired, dated ahead, or of a stranger.
#[test]
fn forged_old_and_foreign_passes_are_refused() {
    let check =
        |pass: Pass, expect| assert_eq!(admit(&UsedPassRegister::default(), &[pass]), Err(expect));
    let good = pass(ANN, NOW);
    check(Pass { key: key(BEN).public().raw(), ..good }, Invalid);
    check(Pass { issued: NOW + SECOND, ..good }, Invalid);
    check(Pass { key: RawKey([0; 32]), ..good }, Invalid);
    check(Pass::sign(&key(ANN), &Name::parse("other.example").unwrap(), NOW), Invalid);
    for kind in Kind::ALL {
        let body = signed_body(&good.key, NOW, &domain());
        check(Pass { signature: key(ANN).sign(kind, &Id::ZERO, &body), ..good }, Invalid);
    }
    check(pass(ANN, NOW - PASS_LIFETIME), Expired);
    check(pass(ANN, NOW + PASS_CLOCK_SKEW_MAX + SECOND), Ahead);
    check(pass(ANN, Timestamp(u64::MAX)), Ahead);
    check(pass(STRANGER, NOW), NotAMember);
    assert_eq!(admit(&UsedPassRegister::default(), &[]), Err(Absent));
}

#[test]
fn a_newer_pass_ends_the_older_passes() {
    let mut register = UsedPassRegister::default();
    let old = NOW - SECOND;
    assert_eq!(register.record_use(&bearer(ANN, old), NOW), Ok(true));
    assert_eq!(register.record_use(&bearer(ANN, old), NOW), Ok(false));
    assert_eq!(admit(&register, &[pass(ANN, old), pass(ANN, NOW)]), Ok(bearer(ANN, NOW)));
    assert_eq!(register.record_use(&bearer(ANN, NOW), NOW), Ok(true));
    let register = UsedPassRegister::decode(&register.encode());
    assert_eq!(admit(&register, &[pass(ANN, old)]), Err(Replaced));
    assert_eq!(admit(&register, &[pass(BEN, old)]), Ok(bearer(BEN, old)));
}

#[test]
fn cookies_before_a_pass_do_not_hide_it() {
    let register = UsedPassRegister::default();
    let own = pass(ANN, NOW);
    let mut passes = vec![pass(STRANGER, NOW); PASSES_TRIED_MAX - 1];
    passes.push(own);
    assert_eq!(admit(&register, &passes), Ok(bearer(ANN, NOW)));
    passes.push(own);
    assert_eq!(admit(&register, &passes), Err(TooManyPasses));
    assert_eq!(admit(&register, &[pass(BEN, NOW + SECOND), own]), Ok(bearer(ANN, NOW)));
}

#[test]
fn only_expired_passes_make_room() {
    let row = |n: usize| (RawKey(*Id::hash(&[&n.to_be_bytes()]).as_bytes()), NOW);
    let mut register = UsedPassRegister((1..PASS_MEMBERS_MAX).map(row).collect());
    assert_eq!(register.record_use(&bearer(ANN, NOW), NOW), Ok(true));
    assert_eq!(register.record_use(&bearer(BEN, NOW), NOW), Err(TooManyMembers));
    assert_eq!(register.record_use(&bearer(ANN, NOW + SECOND), NOW), Ok(true));
    assert_eq!(register.record_use(&bearer(BEN, expiry_time(NOW)), expiry_time(NOW)), Ok(true));
    assert_eq!(register.rows().count(), 2);
}

#[test]
fn each_pass_has_its_own_password() {
    let node = key(9);
    let ann = key(ANN).public().raw();
    let other = Name::root();
    let passwords = std::collections::BTreeSet::from([
        derive_player_password(&node, &domain(), &ann, NOW),
        derive_player_password(&node, &domain(), &ann, NOW + SECOND),
        derive_player_password(&node, &domain(), &key(BEN).public().raw(), NOW),
        derive_player_password(&node, &other, &ann, NOW),
        derive_player_password(&key(8), &domain(), &ann, NOW),
    ]);
    assert_eq!(passwords.iter().map(String::len).collect::<Vec<_>>(), [20; 5]);
}
