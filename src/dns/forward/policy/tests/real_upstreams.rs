//! The policy beside models of dnsmasq, of filters with limits, and of servers with few connections.

use std::cell::RefCell;

use super::*;

const ROUTER: &[&str] = &["192.168.1.1"];
const ROUTER_AND_SPARE: &[&str] = &["192.168.1.1", "192.0.2.2"];

/// Lookup 1 takes three seconds.
fn one_slow_name(packet: Packet) -> Option<(Reply, u64)> {
    answer_after(if packet.lookup == 1 && !packet.is_ping { 3000 } else { 5 })
}

#[test]
fn a_slow_name_is_sent_only_in_its_first_second() {
    let alone = lookups_at(&[0, 5000]);
    for lookups in [alone, steady(1, 5)] {
        let run = simulate(&scenario(ROUTER, Box::new(one_slow_name)), &lookups, 1);
        assert_eq!(run.failures(), 0);
        assert!(run.sends(1, 0).iter().all(|at| *at < 950), "{:?}", run.sends(1, 0));
        assert!(run.packets.iter().filter(|packet| packet.is_ping).count() <= 2);
    }
}

#[test]
fn late_timers_do_not_prevent_the_hold() {
    for timer_delay_max in [3, 20, 100] {
        for seed in 1..200 {
            let late = Scenario { timer_delay_max, ..scenario(ROUTER, Box::new(one_slow_name)) };
            let sends = simulate(&late, &lookups_at(&[0, 5000]), seed).sends(1, 0);
            assert!(
                sends.iter().all(|at| *at < 950),
                "{timer_delay_max} ms, seed {seed}: {sends:?}"
            );
        }
    }
}

#[test]
fn a_held_query_is_sent_again_when_glibc_would() {
    let link = |packet: Packet| answer_after(5).filter(|_| packet.is_ping || packet.at >= 1000);
    let run = simulate(&scenario(ROUTER, Box::new(link)), &lookups_at(&[0]), 1);
    assert!((5000..5010).contains(&run.slowest()), "{}", run.slowest());
}

#[test]
fn gaps_hold_no_query() {
    for length in (100..3000).step_by(50) {
        let link = move |packet: Packet| {
            answer_after(5).filter(|_| !(1000..1000 + length).contains(&packet.at))
        };
        for lookups in [lookups_at(&[0, 1000]), steady(length, 5)] {
            let run = simulate(&scenario(ROUTER, Box::new(link)), &lookups, 1);
            assert!(run.slowest() <= length + 1100, "{length}: {} ms", run.slowest());
        }
    }
}

/// The price of holding: a query that has lost all its early sends waits for 5 s.
#[test]
fn losses_hold_at_most_one_query_in_a_hundred() {
    for loss in [5, 20, 50] {
        let mut held = 0;
        for seed in SEEDS {
            let run = simulate(
                &Scenario { loss, ..scenario(ROUTER, gaps(&[])) },
                &steady(seed, 20),
                seed,
            );
            held += run.outcomes.iter().filter(|outcome| outcome.took >= 5000).count();
        }
        println!("{loss} % of the sends are lost: {held} of 4000 queries take 5 s");
        assert!(held <= 40, "{loss} %: {held}");
    }
}

#[test]
fn heavy_loss_costs_less_than_half_a_second() {
    for upstreams in [ROUTER, ONE] {
        // A query and its response are each lost with 30 %.
        let lossy = Scenario { loss: 51, ..scenario(upstreams, gaps(&[])) };
        let runs = SEEDS.map(|seed| simulate(&lossy, &steady(seed, 20), seed));
        let outcomes: Vec<Outcome> = runs.flat_map(|run| run.outcomes).collect();

        // A lookup has two queries, and 95 % of the lookups have to be fast. The loss is not known in the first seconds.
        let slow = outcomes.iter().filter(|it| it.took > 500).count();
        let held = outcomes.iter().filter(|it| it.at > 3000 && it.took > 4000).count();
        println!("{upstreams:?}: of 4000 queries, {slow} take over 500 ms, and {held} over 4 s");
        assert!(slow <= 100 && held <= 4, "{upstreams:?}: {slow}, {held}");
    }
}

/// dnsmasq takes a repeated id for a client's timeout.
#[test]
fn a_slow_name_has_an_id_for_each_send_under_light_loss() {
    // From the second half on, one name in ten gets no answer before the hold.
    let is_slow = |lookup: usize| lookup >= 100 && lookup.is_multiple_of(10);
    for upstreams in [ROUTER, ROUTER_AND_SPARE] {
        for round_trip in [5, 30, 45, 70, 120] {
            let link = move |packet: Packet| {
                answer_after(round_trip).filter(|_| packet.is_ping || !is_slow(packet.lookup))
            };
            let lossy = Scenario { loss: 12, ..scenario(upstreams, Box::new(link)) };
            let run = simulate(&lossy, &steady(1, 20), 1);

            let early = |lookup| run.sends(lookup, 0).into_iter().filter(|at| *at < 950).count();
            let most = (0..200).filter(|lookup| is_slow(*lookup)).map(early).max().unwrap();
            assert!(most <= QUERY_IDS_MAX, "{upstreams:?}, {round_trip} ms: {most}");
        }
    }
}

#[test]
fn a_gap_in_a_lossy_link_gets_few_resends() {
    for seed in SEEDS {
        let lossy = Scenario { loss: 30, ..scenario(ROUTER, gaps(&[(5000, u64::MAX)])) };
        let run = simulate(&lossy, &steady(seed, 10), seed);
        let is_resend = |packet: &&Packet| !packet.is_first && !packet.is_ping;
        let in_gap = run.packets.iter().filter(|packet| (6500..10_000).contains(&packet.at));
        assert!(in_gap.filter(is_resend).count() <= 3500 / 50 + 1, "seed {seed}");
    }
}

#[test]
fn a_spares_denial_waits_for_a_slow_first_upstream() {
    let result = |first_takes: u64| {
        let link = move |packet: Packet| match packet.server {
            0 => answer_after(if packet.is_ping { 5 } else { first_takes }),
            _ => Some((Reply::Denial, 10)),
        };
        let run = simulate(&scenario(ROUTER_AND_SPARE, Box::new(link)), &lookups_at(&[0]), 1);
        (run.outcomes[0].result.clone(), run.slowest())
    };
    assert_eq!(result(3000).0, Ok(0));
    assert_eq!(result(20_000), (Ok(1), 5000));

    let link = |packet: Packet| (packet.server == 1).then_some((Reply::Denial, 10));
    let run = simulate(&scenario(ROUTER_AND_SPARE, Box::new(link)), &lookups_at(&[0]), 1);
    assert!(run.slowest() < 1100, "a dead upstream delays no denial");
}

#[test]
fn a_filter_that_drops_datagrams_is_asked_over_tcp() {
    // Its connections serve one query after the other, so the last answer takes over two seconds.
    let link = |packet: Packet| match packet.server {
        0 if packet.transmit.adds_tcp => answer_after(5 + 30 * packet.lookup as u64),
        0 => None,
        _ => answer_after(10),
    };
    let run = simulate(&scenario(ROUTER_AND_SPARE, Box::new(link)), &lookups_at(&[0; 75]), 1);
    assert!(run.outcomes.iter().all(|outcome| outcome.result == Ok(0)));
    assert!(run.packets.iter().all(|packet| packet.server == 0));
}

#[test]
fn a_full_upstream_gets_a_burst_bit_by_bit() {
    // The end of each lookup that has had a place. The link varies delays by 30 %, and no answer may arrive before its place is free.
    let ends: RefCell<Vec<Option<u64>>> = RefCell::new(vec![None; 600]);
    let link = move |packet: Packet| {
        let mut ends = ends.borrow_mut();
        let open = ends.iter().flatten().filter(|end| **end > packet.at + 180).count();
        if packet.is_ping {
            return answer_after(2);
        }
        if ends[packet.lookup].is_none() && open >= 150 {
            return Some((Reply::Refusal, 2));
        }
        let end = *ends[packet.lookup].get_or_insert(packet.at + 600);
        answer_after(end.saturating_sub(packet.at) + 2)
    };
    let times: Vec<u64> = (0..600).map(|n| n / 2).collect();
    let run = simulate(&scenario(ROUTER, Box::new(link)), &lookups_at(&times), 1);

    assert_eq!(run.failures(), 0);
    let tries = run.packets.iter().filter(|packet| packet.is_first).count();
    assert!(tries <= 600 + 450 + 50, "{tries}");
}

#[test]
fn a_spares_denial_waits_for_a_full_upstream() {
    let link = |packet: Packet| match packet.server {
        0 if packet.lookup >= 50 && packet.at < 1400 => Some((Reply::Refusal, 2)),
        0 => answer_after(2000u64.saturating_sub(packet.at) + 2),
        _ => Some((Reply::Denial, 10)),
    };
    let times: Vec<u64> = (0..70).collect();
    let run = simulate(&scenario(ROUTER_AND_SPARE, Box::new(link)), &lookups_at(&times), 1);
    assert!(run.outcomes[50..].iter().all(|outcome| outcome.result == Ok(0)));
}

#[test]
fn a_refused_resend_does_not_end_its_query() {
    let link = |packet: Packet| match packet.is_first {
        true => answer_after(1500),
        false => Some((Reply::Refusal, 2)),
    };
    let times: Vec<u64> = (0..100).collect();
    let run = simulate(&scenario(ROUTER, Box::new(link)), &lookups_at(&times), 1);
    assert_eq!(run.failures(), 0);
    assert!(run.packets.len() <= 110, "{}", run.packets.len());
}

#[test]
fn a_query_outlasts_a_restart() {
    let restart = |ends_at: u64| {
        let link = move |packet: Packet| match packet.at {
            ..100 => None,
            at if at < ends_at => Some((Reply::NoRoute, 1)),
            _ => answer_after(5),
        };
        simulate(&scenario(ONE, Box::new(link)), &lookups_at(&[0, 200]), 1).outcomes
    };
    let outcomes = restart(2000);
    assert!(outcomes[0].result.is_ok() && outcomes[0].took < 2300);
    assert!(outcomes[1].took < 10, "a closed port fails a new query at once");
    assert!(restart(u64::MAX)[0].took < 5300);
}

#[test]
fn a_ban_gets_each_query_once() {
    let link =
        |packet: Packet| Some((if packet.lookup == 0 { Reply::Answer } else { Reply::Refusal }, 5));
    let mut times = vec![0, 100, 200, 300];
    times.extend((0..200).map(|n| 1000 + n / 20));
    let run = simulate(&scenario(ROUTER, Box::new(link)), &lookups_at(&times), 1);

    assert_eq!(run.outcomes[9].result, Err(NoAnswerReason::Refusal));
    // This link reorders. A refusal that overtakes those of many older queries looks like a full upstream.
    let sends = run.packets.iter().filter(|packet| packet.lookup >= 4).count();
    assert!(sends <= 205, "{sends}");
}

#[test]
fn a_pause_leaves_one_query_a_second() {
    let limited = |seconds: u64, ends_at: u64| {
        let link = move |packet: Packet| {
            Some((
                if (1000..ends_at).contains(&packet.at) {
                    Reply::Pause(seconds)
                } else {
                    Reply::Answer
                },
                10,
            ))
        };
        let times: Vec<u64> = (0..100).map(|n| n * 100).collect();
        let run = simulate(&scenario(ONE, Box::new(link)), &lookups_at(&times), 1);

        let in_pause = run.packets.iter().filter(|packet| (1000..ends_at).contains(&packet.at));
        assert!(in_pause.count() as u64 <= ends_at / 1000);
        run
    };
    assert_eq!(limited(2, 3000).failures(), 0, "queries wait for a short pause");

    let run = limited(3600, 5000);
    assert!(run.slowest() < 20, "no query waits in vain");
    assert!(run.outcomes.iter().all(|outcome| outcome.at < 6100 || outcome.result.is_ok()));
}

#[test]
fn slow_names_open_one_connection_each() {
    // Each name is ready six seconds after its lookup.
    let link = |packet: Packet| {
        let end = packet.lookup as u64 * 10_000 + 6000;
        answer_after(if packet.lookup == 0 { 20 } else { end.saturating_sub(packet.at) + 20 })
    };
    let run = simulate(
        &scenario(ENCRYPTED, Box::new(link)),
        &lookups_at(&[0, 10_000, 20_000, 30_000]),
        1,
    );
    assert_eq!((run.failures(), run.connections), (0, 4));
}
