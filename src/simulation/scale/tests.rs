//! Attackers that adapt to the places for newcomers and to the visits of followers (N7).

use super::{
    attacks::{Sybil, run_withholding_attack},
    network::ScaleNetwork,
    page::HOST_COUNT,
};

/// Lets nine of ten nodes withhold a change, while each host is called by so many of them in a second.
fn crowd_hosts(nodes: usize, calls: u64, before: u64) -> Sybil {
    let run = |network: &mut ScaleNetwork, end: u64| {
        let honest = network.nodes.iter().take_while(|node| node.engine.is_some()).count();
        let attackers = (network.nodes.len() - honest) as u64;
        while network.now < end {
            for host in 0..HOST_COUNT {
                let from = honest + network.chance.next_below(attackers) as usize;
                network.connect_nodes(from, host);
            }
            network.run_until(network.now + 1000 / calls);
        }
    };
    run_withholding_attack(nodes, 1, before, run).unwrap()
}

/// N7 accepts: a change for all honest nodes within an hour, although attackers keep calling the hosts.
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_change_passes_attackers_that_keep_calling() {
    let is_full = std::env::var_os("DJDNS_FULL").is_some_and(|full| full == "1");
    let (nodes, before) = if is_full { (10_000, 3_600_000) } else { (200, 0) };
    let sybil = crowd_hosts(nodes, 1, before);
    println!("{sybil:?}");
    assert_eq!(sybil.reached, sybil.honest, "{sybil:?}");
}
