//! The policy on a machine that gives djdns no processor for a while.

use super::*;

/// A filter in the home network, and one on the internet. Only the first gets pings.
const FILTERS_AND_SPARE: [&[&str]; 2] = [&["192.168.1.1", "192.0.2.2"], TWO];

/// Stalls of several lengths, which begin at each point of a query's first seconds.
fn stalls() -> impl Iterator<Item = Range<u64>> {
    let starts = (1..2500).step_by(37);
    starts.flat_map(|start| [300, 600, 900, 2000, 5000].map(|length| start..start + length))
}

#[test]
fn a_stall_gives_no_name_of_a_filter_to_the_spare() {
    for upstreams in FILTERS_AND_SPARE {
        for stall in stalls() {
            // It drops all datagrams, and its connections serve one query after the other.
            let link = |packet: Packet| match packet.server {
                0 if packet.is_ping => answer_after(5),
                0 if packet.transmit.adds_tcp => answer_after(5 + 100 * packet.lookup as u64),
                0 => None,
                _ => answer_after(10),
            };
            let stalled = Scenario { stall: stall.clone(), ..scenario(upstreams, Box::new(link)) };
            let run = simulate(&stalled, &lookups_at(&[0; 15]), 1);
            assert_eq!(run.failures(), 0, "{upstreams:?}, {stall:?}");
            assert!(
                run.packets.iter().all(|packet| packet.server == 0),
                "{upstreams:?}, {stall:?}"
            );
        }
    }
}

#[test]
fn a_stall_sends_no_late_copy_of_a_slow_name() {
    for upstreams in [&FILTERS_AND_SPARE[0][..1], FILTERS_AND_SPARE[0]] {
        for stall in stalls().filter(|stall| stall.end < 4500) {
            let link = |packet: Packet| match packet.server {
                0 => answer_after(if packet.is_ping { 5 } else { 3000 }),
                _ => Some((Reply::Denial, 10)),
            };
            let stalled = Scenario { stall: stall.clone(), ..scenario(upstreams, Box::new(link)) };
            let run = simulate(&stalled, &lookups_at(&[0]), 1);

            let is_late_copy = |packet: &Packet| {
                let is_datagram = !packet.is_ping && !packet.transmit.omits_datagram;
                packet.server == 0 && is_datagram && (950..5000).contains(&packet.at)
            };
            assert!(!run.packets.iter().any(is_late_copy), "{upstreams:?}, {stall:?}");
        }
    }
}

#[test]
fn a_dead_upstream_is_replaced_after_a_stall() {
    for upstreams in FILTERS_AND_SPARE {
        for stall in stalls() {
            let link = |packet: Packet| answer_after(10).filter(|_| packet.server == 1);
            let stalled = Scenario { stall: stall.clone(), ..scenario(upstreams, Box::new(link)) };
            let run = simulate(&stalled, &lookups_at(&[0]), 1);
            assert_eq!(run.outcomes[0].result, Ok(1));
            assert!(run.slowest() <= 1050 + stall.end - stall.start, "{upstreams:?}, {stall:?}");
        }
    }
}
