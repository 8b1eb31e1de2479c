//! Answers queries without a socket, so that `benches/answer_instructions.sh` can count the instructions.
//!
//! ```text
//! answers local NAMES ROUNDS      by the fast path
//! answers general NAMES ROUNDS    the same queries, as if they had left the fast path
//! ```

#![expect(clippy::disallowed_methods, reason = "it measures time")]

use std::{error::Error, net::Ipv4Addr, sync::Arc, time::Instant};

use arc_swap::ArcSwap;
use djdns_base::id::Id;
use djdns_dns::{
    fast_path,
    options::Client,
    query_name::QueryName,
    service::{Reply, Service},
    view::{PageMeta, View},
    wire::Transport,
};
use djdns_page::{
    entry::RecordSets,
    name::{Name, Owner},
    record::{PageLink, RecordType},
};

#[path = "load/src/queries.rs"]
mod queries;

use queries::{Dice, QUESTIONS, question};

fn main() -> Result<(), Box<dyn Error>> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    match &words[..] {
        [command, names, rounds] if command == "local" => local(names.parse()?, rounds.parse()?)?,
        [command, names, rounds] if command == "general" => {
            general(names.parse()?, rounds.parse()?)?;
        }
        // Plain `cargo bench` runs this without arguments.
        _ => println!("benches/answer_instructions.sh measures this"),
    }
    Ok(())
}

/// Answers 65,536 queries `rounds` times by the fast path.
fn local(names: u64, rounds: usize) -> Result<(), Box<dyn Error>> {
    let view = view(names)?;
    let (mut path, mut buffer) = (QueryName::ROOT, [0; 1232]);

    measure(names, rounds, |query| {
        fast_path::answer(&view, query, true, &mut path, &mut buffer).map(|written| written.len)
    })
}

/// Does the same through the service, which leaves the fast path of UDP to its caller.
fn general(names: u64, rounds: usize) -> Result<(), Box<dyn Error>> {
    let service = Service::new(Arc::new(ArcSwap::from_pointee(view(names)?)), None);
    let client = Client { address: Ipv4Addr::LOCALHOST.into(), transport: Transport::Udp };

    measure(names, rounds, |query| match service.reply(query, client) {
        Reply::Now(response) => Some(response.len()),
        Reply::Silence | Reply::Later => None,
    })
}

/// A page with `names` names below the root page.
fn view(names: u64) -> Result<View, Box<dyn Error>> {
    let (root, bench) = (Name::root(), Name::parse("bench")?);
    let [above, page] = [&root, &bench].map(|name| Id::hash(&[name.wire()]));
    let meta = |name: &Name, id| PageMeta {
        name: name.clone(),
        id,
        serial: 1,
        fresh: true,
        absence_ttl: u32::MAX,
    };
    let entry = |owner: &str, name: &Name, rtype, data: Vec<u8>| -> Result<_, Box<dyn Error>> {
        let owner = Owner::parse(owner, name)?;
        let sets = RecordSets::gather([(rtype, 3600, data)], &owner, name)?;
        Ok((owner, sets))
    };
    let link = entry(
        "bench",
        &root,
        RecordType::PAGE,
        PageLink { page, beacons: vec![] }.to_rdata().ok_or("a link")?,
    )?;
    let all = (1..=names).map(|n| {
        let [_, a, b, c] = (n as u32).to_be_bytes();
        entry(&format!("n{n:07}"), &bench, RecordType::A, vec![10, a, b, c])
    });
    let view = View::new()
        .with_anchor(&root, above)
        .with_page(meta(&root, above), [link])
        .with_page(meta(&bench, page), all.collect::<Result<Vec<_>, _>>()?);
    Ok(view)
}

/// Passes each query to `answer`, which returns the length of the response.
fn measure(
    names: u64,
    rounds: usize,
    mut answer: impl FnMut(&[u8]) -> Option<usize>,
) -> Result<(), Box<dyn Error>> {
    let mut dice = Dice(0x9e37_79b9_7f4a_7c15);
    let questions: Vec<Vec<u8>> = (0..QUESTIONS).map(|n| question(n, names, &mut dice)).collect();
    let begun = Instant::now();
    let mut octets = 0;
    for _ in 0..rounds {
        for question in &questions {
            octets += answer(question).ok_or("a usual question was not answered")?;
        }
    }
    let each = begun.elapsed().as_nanos() as f64 / (rounds.max(1) * QUESTIONS) as f64;
    println!("{each:.0} ns each, {octets} octets");
    Ok(())
}
