//! What a node tells peers that do not know its pages (N21).

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::codec;

use super::{people::*, town::*, turnover::Lone};
use crate::{
    Event, Input, LookupTerms, Output, answer,
    limits::TELL_AGAIN,
    message::{Follow, Notice, Request, Standing},
};

/// The messages for one peer.
fn messages_to(key: &PublicKey, outputs: Vec<Output>) -> Vec<Vec<u8>> {
    let message = |output| match output {
        Output::SendNotice { peer, notice } if peer == *key => Some(notice),
        Output::SendRequest { peer, request, .. } if peer == *key => Some(request),
        _ => None,
    };
    outputs.into_iter().filter_map(message).collect()
}

fn names_page(messages: &[Vec<u8>], page: &Id) -> bool {
    messages.iter().any(|bytes| bytes.windows(32).any(|part| part == page.as_bytes()))
}

fn want(page: Id) -> Input {
    Input::Want { page, terms: LookupTerms::for_chosen_page(name()), beacons: Vec::new() }
}

fn follow(peer: PublicKey, page: Id) -> Input {
    let standings = vec![Standing { page, height: 0, seal: page, open: Id::ZERO }];
    Input::Notice { peer, notice: Notice::Follow(Follow { live: true, standings }).encode() }
}

/// N21 refuses: a stranger gets the id of neither a held nor a wanted page, whatever she sends back.
#[test]
fn a_stranger_gets_no_page_id() {
    let stranger = node_key(1).public();
    let missing = Id::hash(&[b"missing"]);
    let mut lone = Lone::new();
    let held = lone.page();

    let mut outputs = lone.input(want(missing));
    outputs.extend(lone.join(1, address(1), false));
    outputs.extend(lone.input(follow(stranger, Id::hash(&[b"her own page"]))));
    lone.house.shelf.say(&proposal(&page(3), 0, 0, "brick", 1));
    outputs.extend(lone.input(Input::Changed { page: held }));
    lone.ticks += 2 * TELL_AGAIN.as_millis() as u64;
    outputs.extend(lone.input(Input::Wake));

    let mut received = messages_to(&stranger, outputs);
    let mut masks = 0;
    for message in received.clone() {
        if let Ok(Notice::MaskedFollow(masked)) = Notice::decode(&message) {
            masks += 1;
            let outputs = lone.input(Input::Notice { peer: stranger, notice: message });
            received.extend(messages_to(&stranger, outputs));
            assert_eq!(masked.standings.rows.len(), 1);
        } else if let Ok(Request::MaskedStandings(_)) = Request::decode(&message) {
            masks += 1;
            let House { shelf, handed, .. } = &lone.house;
            let response = answer(&stranger, address(1), &message, shelf, handed).unwrap();
            assert_eq!(response, codec::encode(&Vec::<Standing>::new()));
        }
    }

    assert!(!names_page(&received, &held) && !names_page(&received, &missing));
    assert!(masks > 0);
}

/// N21 accepts: a newcomer who has only the id, and wants the page before or after she connects.
#[test]
fn the_id_is_enough_to_get_the_page() {
    for is_connected_first in [false, true] {
        let page = page(3);
        let id = page.page().id();
        let mut town = Town::new(2, 1);
        town.houses[0].shelf.put(&page);

        if is_connected_first {
            town.join(1, 0);
            town.run(1000);
        }
        town.input(1, want(id));
        town.join(1, 0);
        town.until(2000, |town| town.said(1, &Event::Ready { page: id }));
    }
}
