//! Tests of small pages in one response (N16).

use djdns_sync::SmallPage;

use super::*;

/// Two peers, of which the first has sealed the page.
fn lab(names: u32) -> Lab {
    let mut lab = Lab::new(2, hosts(names));
    lab.has_small_pages = true;
    lab.host(0, 1);
    lab.connect(0);
    lab
}

fn height(lab: &Lab) -> Option<u64> {
    lab.node.page(&lab.page).map(|page| page.page().height())
}

/// N16 accepts: a small page in one response.
#[test]
fn only_a_small_page_takes_one_request() {
    for (names, is_small) in [(300, true), (3000, false)] {
        let mut lab = lab(names);
        lab.want(LookupTerms::for_query);

        lab.exchanges.retain(|exchange| {
            !matches!(
                exchange.request,
                Request::Standings(_) | Request::MaskedStandings(_) | Request::Peers(_)
            )
        });
        assert_eq!((height(&lab), lab.exchanges.len() == 1), (Some(1), is_small));
        assert!(!lab.engine.is_page_arriving(&lab.page));
    }
}

/// N16 refuses: a changed page.
#[test]
fn after_a_false_page_the_next_peer_is_asked() {
    fn spoil(items: &mut [Rdata]) {
        items[0].0[items[0].0.len() / 2] ^= 1;
    }
    let forgeries: [fn(&mut SmallPage); 6] = [
        |small| spoil(&mut small.genesis),
        |small| spoil(&mut small.chain),
        |small| spoil(&mut small.state),
        |small| small.window = small.genesis.clone(),
        |small| small.standing.page = Id::ZERO,
        |small| small.state.push(Rdata(vec![0; 1 << 20].into())),
    ];

    for (n, forge) in forgeries.into_iter().enumerate() {
        let mut lab = lab(50);
        lab.forge = Some(forge);
        lab.want(LookupTerms::for_chosen_page);
        assert!(height(&lab).is_none() && lab.engine.refuses(&lab.peers[0].key()).is_some(), "{n}");

        lab.host(1, 1);
        lab.connect(1);
        lab.wait(20);
        assert_eq!(height(&lab), Some(1), "{n}");
    }
}

#[test]
fn a_strangers_old_page_waits_for_a_host() {
    let mut lab = Lab::new(2, hosts(50));
    lab.has_small_pages = true;
    lab.host(0, 1);
    lab.want(LookupTerms::for_query);
    lab.engine.set_parent_page(&lab.page, Some(Id::ZERO));

    lab.connect(1);
    assert!(height(&lab) == Some(0) && lab.engine.is_page_arriving(&lab.page));
    lab.wait(1);
    assert!(!lab.engine.is_page_arriving(&lab.page));
}
