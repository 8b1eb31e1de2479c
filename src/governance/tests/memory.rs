//! Tests that a node's own memory changes no verdict on a seal, and how it changes the age of an operation (S4, S6).

use super::{
    sealing::{hosted, pass, sealed},
    *,
};
use crate::{seal::Seal, seal_date::OperationAgeSource, sealing::Unready};

const DAY: u64 = 24 * 3600;

/// S4 accepts: a seal with a needless ballot, whether or not the node remembers the ballot's operation.
/// S4 refuses: a prevote for that seal as a new value.
#[test]
fn a_needless_ballot_gets_one_verdict() {
    let mut forgetful = hosted(4, 4);
    let loser = set(&forgetful, 3, 0, "brick", brick(&forgetful), a(8));
    let winner = set(&forgetful, 0, 0, "brick", brick(&forgetful), a(9));
    pass(&mut forgetful, &winner, &[0, 1]);
    let mut mindful = forgetful.clone();
    mindful.admit(&loser).unwrap();

    for (page, remembers) in [(forgetful, false), (mindful, true)] {
        let (mut page, _) = sealed(&page, 100);
        assert_eq!(page.outcome(&loser.id()).is_some(), remembers);
        let next = set(&page, 0, 0, "brick", brick(&page), a(7));
        pass(&mut page, &next, &[0, 1]);

        let needless = ballot(&page, 3, 1, &[(loser.id(), Approve)]);
        let honest = page.propose(200).unwrap();
        let mut contents = honest.contents.clone();
        contents.ballots.push(needless.id());
        contents.ballots.sort_unstable();
        let seal = Seal { contents: contents.root(), ..honest.seal.clone() };

        let mut said = page.said();
        said.insert(needless.id(), needless);
        let find = |id: &Id| said.get(id).cloned();
        assert!(page.judge(&seal, &contents, &find, None).is_ok());
        assert!(page.judge(&seal, &contents, &find, Some(200)).is_err());
        assert!(page.judge(&honest.seal, &honest.contents, &find, Some(200)).is_ok());
    }
}

/// S6 refuses: the expiry of an operation that has just arrived, although its ballot is dated 40 days ago.
/// S6 accepts: its expiry 30 days after it arrived, and another node's earlier expiry.
#[test]
fn an_operation_is_as_old_as_its_arrival() {
    let (mut page, _) = sealed(&hosted(4, 4), 100);
    let operation = set(&page, 0, 0, "brick", brick(&page), a(9));
    pass(&mut page, &operation, &[0]);
    assert_eq!(page.check_ready(41 * DAY), Ok(()));

    page.record_arrival_times(41 * DAY, &|_| Some(41 * DAY));
    page.record_arrival_times(50 * DAY, &|_| unreachable!("the arrival is known"));
    assert_eq!(page.check_ready(70 * DAY), Err(Unready::Nothing));
    assert_eq!(page.expiry(page.proposal(&operation.id()).unwrap()), 71 * DAY);
    assert_eq!(page.check_ready(71 * DAY), Ok(()));
    assert!(!page.would_expire_recent(41 * DAY, 41 * DAY, OperationAgeSource::Ballots));
}
