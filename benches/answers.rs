//! Answers queries without a socket, so that `benches/answer_instructions.sh` can count the instructions.
//!
//! ```text
//! answers local NAMES ROUNDS
//! ```

#![expect(clippy::disallowed_methods, reason = "it measures time")]

use std::{error::Error, time::Instant};

use djdns::{
    dns::{PageMeta, View, fast_path, query_name::QueryName},
    id::Id,
    page::{
        entry::RecordSets,
        name::{Name, Owner},
        record::{PageLink, RecordType},
    },
};

#[path = "load/src/queries.rs"]
mod queries;

use queries::{Dice, QUESTIONS, question};

fn main() -> Result<(), Box<dyn Error>> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    match &words[..] {
        [command, names, rounds] if command == "local" => local(names.parse()?, rounds.parse()?)?,
        // Plain `cargo bench` runs this without arguments.
        _ => println!("benches/answer_instructions.sh measures this"),
    }
    Ok(())
}

/// Answers 65,536 queries `rounds` times from a page with `names` names below the root page.
fn local(names: u64, rounds: usize) -> Result<(), Box<dyn Error>> {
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
    let mut dice = Dice(0x9e37_79b9_7f4a_7c15);
    let questions: Vec<Vec<u8>> = (0..QUESTIONS).map(|n| question(n, names, &mut dice)).collect();
    let (mut path, mut buffer) = (QueryName::ROOT, [0; 1232]);
    let begun = Instant::now();
    let mut octets = 0;
    for _ in 0..rounds {
        for question in &questions {
            let written = fast_path::answer(&view, question, true, &mut path, &mut buffer);
            octets += written.ok_or("a usual question was not answered")?.len;
        }
    }
    let each = begun.elapsed().as_nanos() as f64 / (rounds.max(1) * QUESTIONS) as f64;
    println!("{each:.0} ns each, {octets} octets");
    Ok(())
}
