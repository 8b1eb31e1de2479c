//! What a page's report says about whether a key can act on this machine.

use djdns_api::report::{PageReport, peers::Alongside};
use djdns_base::key::PublicKey;

/// Whether the other members together have too little power to change the members or to seal, as in a club of two or three (G12).
pub(crate) fn is_indispensable(page: &PageReport, member: &PublicKey) -> bool {
    let seat = page.find_member(member);
    seat.is_some_and(|seat| page.total_power - u64::from(seat.power) < page.quorum)
}

/// Whether a peer confirms that this machine has the newest statements of a page.
pub(crate) fn is_in_sync(others: &Alongside) -> bool {
    others.in_step && others.lacking == 0 && others.peers > others.silent + others.elsewhere
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_peer_that_answers_shows_the_sync() {
        let synced = Alongside { peers: 1, in_step: true, ..Alongside::default() };
        assert!(is_in_sync(&synced));
        for other in [
            Alongside { peers: 0, ..synced.clone() },
            Alongside { silent: 1, ..synced.clone() },
            Alongside { lacking: 1, ..synced.clone() },
            Alongside { in_step: false, ..synced },
        ] {
            assert!(!is_in_sync(&other), "{other:?}");
        }
    }
}
