//! Which peers' word counts when nothing arrives (N3).

use djdns_governance::Governance;

use super::{people::*, town::*};
use crate::{Input, limits::SYNC_STALL_TIMEOUT};

const HOST: usize = 0;
const MAILBOX: usize = 1;
const LAPTOP: usize = 2;

/// Three houses at the same seal. The laptop is connected to the mailbox, whose responses get lost from now on.
fn town_with_silent_mailbox(page: &Governance) -> Town {
    let id = page.page().id();
    let mut town = Town::new(3, 1);
    let shelf = &town.houses[HOST].shelf;
    shelf.put(page);
    hosting(page).iter().for_each(|presence| shelf.say(presence));
    shelf.seal(&id, &node_key(HOST), BEGIN - 1000);

    for house in [MAILBOX, LAPTOP] {
        town.houses[house].shelf.copy(&town.houses[HOST].shelf, &id);
    }
    town.join(MAILBOX, LAPTOP);
    town.run(10_000);
    town.houses[MAILBOX].lie = Some(Box::new(|_, _| None));
    town
}

fn is_stalled_after_a_while(town: &mut Town) -> bool {
    town.run(SYNC_STALL_TIMEOUT.as_millis() as u64 + 20_000);
    let stalls = town.houses[LAPTOP].sync.stalled_pages();

    assert!(stalls.iter().all(|(_, stall)| stall.peer == node_key(MAILBOX).public()));
    !stalls.is_empty()
}

/// N3 accepts: any peer's claim of a seal or a statement, while no node with a seat is connected.
/// N3 refuses: that claim beside a node with a seat.
#[test]
fn a_claim_counts_only_without_a_seat() {
    for is_sealed in [false, true] {
        let page = page(3);
        let id = page.page().id();
        let mut town = town_with_silent_mailbox(&page);
        assert!(!is_stalled_after_a_while(&mut town));

        let shelf = &town.houses[MAILBOX].shelf;
        shelf.say(&host(&page, 0, 2));
        if is_sealed {
            shelf.seal(&id, &node_key(HOST), BEGIN);
        }
        town.input(MAILBOX, Input::Changed { page: id });
        assert!(is_stalled_after_a_while(&mut town), "sealed: {is_sealed}");

        town.join(HOST, LAPTOP);
        assert!(!is_stalled_after_a_while(&mut town), "sealed: {is_sealed}");
    }
}
