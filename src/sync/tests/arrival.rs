//! A page that is fetched while its host changes it (N2).

use super::{people::*, town::*};
use crate::Input;

#[test]
fn a_seal_during_the_arrival_hides_no_name() {
    let page = page(3);
    let id = page.page().id();
    let statements = [hosting(&page), talk(&page, 1)].concat();

    for seed in 0..120 {
        let mut town = Town::new(2, seed);
        town.houses[0].shelf.put(&page);
        statements.iter().for_each(|statement| town.houses[0].shelf.say(statement));
        town.join(1, 0);
        town.run(1000);
        town.input(1, Input::Want { page: id, terms: subpage_terms(name()), beacons: vec![] });

        // A busy host serves its new state before it announces the seal.
        for millisecond in 0..5000 {
            if millisecond == seed * 5 {
                town.houses[0].shelf.seal(&id, &node_key(0), BEGIN);
            } else if millisecond == seed * 5 + 500 {
                town.input(0, Input::Changed { page: id });
            }
            town.run(1);
            if !town.houses[1].sync.is_page_arriving(&id) {
                break;
            }
        }

        let arrived = town.houses[1].shelf.page(&id);
        assert!(!town.houses[1].sync.is_page_arriving(&id), "seed {seed}");
        assert!(
            arrived.page().height() > 0 || arrived.soft_owners().next().is_some(),
            "seed {seed}"
        );
    }
}

#[test]
fn a_page_is_passed_on_only_with_its_open_statements() {
    let page = page(3);
    let id = page.page().id();
    let statements = [hosting(&page), talk(&page, 1)].concat();

    for delay in 0..40 {
        let mut town = Town::new(3, delay);
        town.houses[0].shelf.put(&page);
        statements.iter().for_each(|statement| town.houses[0].shelf.say(statement));
        town.is_open = false;
        town.line();
        town.run(1000);

        // The node in the middle fetches from a slow host, and the last node asks at any moment of that download.
        let want = || Input::Want { page: id, terms: subpage_terms(name()), beacons: vec![] };
        town.houses[0].lag = 500;
        town.input(1, want());
        town.run(delay * 100);
        town.input(2, want());
        town.until(20_000, |town| !town.houses[2].sync.is_page_arriving(&id));

        let arrived = town.houses[2].shelf.page(&id);
        assert!(arrived.soft_owners().next().is_some(), "after {delay}00 ms");
    }
}
