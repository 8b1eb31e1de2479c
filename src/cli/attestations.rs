//! `djdns attestations`: which seal of a page other nodes confirm as the newest (T6).

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{
    draft::PageSelector,
    report::{CandidateReport, Contradiction, FieldReport, VoiceReport},
};
use djdns_base::{
    id::Id,
    util::plural::{format_padded_percent, join_displayed},
};
use djdns_client::{Result, signing::KeyNames};

use super::{
    args,
    context::CommandContext,
    output::{self, TerminalStyle, TextColor, sanitize},
    table::{TextTable, number_cell, text_cell},
};

/// Show whether other nodes confirm that a page is up to date.
///
/// A seal is the signed record that makes changes final; HEIGHT is its number. The nodes that
/// members named with `djdns host` attest four times a day which seal is the newest they know.
/// STRENGTH is the share of all power (the weight of members' votes) that confirms a seal or one
/// that follows it. Coherence is the same share, counted only among the nodes that attested.
///
/// A page is fresh when enough power confirms the newest seal on this machine: as much power as a name change needs.
/// The names of a stale page still resolve, but are cached only briefly and with a warning for the client (EDE 3).
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns attestations ff.ct")]
#[command(add = prints::<FieldReport>())]
pub(crate) struct AttestationsCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
}

impl AttestationsCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let report = context.attestations_report(&self.page)?;
        if context.json {
            return output::print_json(&report);
        }
        let known = KeyNames::load(context);
        let text = render(&report, &known, context.style);
        context.print_paged(&text)
    }
}

fn render(report: &FieldReport, known: &KeyNames, style: TerminalStyle) -> String {
    let (paint, word) =
        if report.fresh { (TextColor::Good, "fresh") } else { (TextColor::Notice, "stale") };
    let mut out = format!(
        "{} is {}: {}\n{} strength, {} coherence\n",
        sanitize(&report.page.to_string()),
        style.paint(paint, word),
        sanitize(&report.freshness.to_string()),
        format_padded_percent(report.strength_bp),
        format_padded_percent(report.coherence_bp)
    );
    let mut table = TextTable::new(["HEIGHT", "SEAL", "SUPPORT", "STRENGTH", "REMARKS"]);
    for candidate in &report.candidates {
        table.add_row([
            number_cell(candidate.height),
            text_cell(candidate.seal.short()).with_color(TextColor::Bold),
            number_cell(format!("{} of {}", candidate.support, report.total_power)),
            number_cell(format_padded_percent(candidate.share_bp)),
            text_cell(describe_candidate_seal(candidate, report)),
        ]);
    }
    let (head, rows) = table.lines(style);
    out.extend(head.into_iter().map(|head| head + "\n"));
    for (row, candidate) in rows.into_iter().zip(&report.candidates) {
        out += &(row + "\n");
        out.extend(candidate.voices.iter().map(|voice| format_attestation(voice, known)));
    }
    out.extend(report.contradictions.iter().map(describe_contradiction));
    out
}

fn describe_candidate_seal(candidate: &CandidateReport, report: &FieldReport) -> &'static str {
    match candidate.held {
        true if candidate.seal == report.seal => "newest here",
        true => "older, also here",
        false => "not here",
    }
}

/// The line for one node's attestation, below the seal that it names.
fn format_attestation(voice: &VoiceReport, known: &KeyNames) -> String {
    let mut seats: Vec<String> = voice.seats.iter().map(|key| known.display_name(key)).collect();
    if voice.seats_count > seats.len() {
        seats.push(format!("{} more", voice.seats_count - seats.len()));
    }
    let how = if voice.commit { "sealed it" } else { "confirmed it" };
    let line = format!(
        "    {} for {} (power {}): {how} {}\n",
        voice.node,
        seats.join(", "),
        voice.power,
        voice.time
    );
    sanitize(line.trim_end()) + "\n"
}

fn describe_contradiction(contradiction: &Contradiction) -> String {
    let seal = |(height, seal): &(u64, Id)| format!("{} at height {height}", seal.short());
    format!(
        "- {} contradicted itself at {}: it confirmed {}. A copy of its key may be in use\n",
        contradiction.node,
        contradiction.time,
        join_displayed(contradiction.seals.iter().map(seal), " and ")
    )
}

#[cfg(test)]
mod tests {
    use djdns_api::{
        freshness::{FreshnessReason, PageFreshness},
        problem::StaleReason,
    };
    use djdns_base::{key::SecretKey, time::Timestamp, util::people::DisplayNames};
    use djdns_page::name::Name;

    use super::*;

    #[test]
    fn lists_nodes_per_seal_and_contradictions() {
        let [me, x, y] = [1, 2, 3].map(|seed| SecretKey::from_seed(&[seed; 32]).public());
        let id = |byte| Id::from_bytes([byte; 32]);
        let voice = |node, commit| VoiceReport {
            node,
            power: 3,
            seats: vec![me],
            seats_count: 3,
            time: Timestamp(0),
            commit,
        };
        let candidate = |height, seal, held, voices| CandidateReport {
            height,
            seal: id(seal),
            support: 3,
            share_bp: 3750,
            held,
            voices,
        };
        let report = FieldReport {
            page: Name::parse("ct").unwrap(),
            page_id: Id::ZERO,
            height: 2,
            seal: id(0xbb),
            total_power: 8,
            attested: 6,
            strength_bp: 3750,
            coherence_bp: 5000,
            fresh: false,
            freshness: PageFreshness {
                reason: FreshnessReason::Stale(StaleReason::Forked { height: 3 }),
                postponed: None,
            },
            candidates: vec![
                candidate(3, 0xaa, false, vec![voice(x, false)]),
                candidate(2, 0xbb, true, vec![voice(y, true)]),
                candidate(1, 0xcc, true, vec![]),
            ],
            contradictions: vec![Contradiction {
                node: x,
                time: Timestamp(60),
                seals: vec![(3, id(0xaa)), (3, id(0xdd))],
            }],
        };
        let known = KeyNames(DisplayNames::new([(me, "me".to_owned())]));
        let why = &report.freshness;
        assert_eq!(
            render(&report, &known, TerminalStyle::plain()),
            format!(
                "\
ct. is stale: {why}
37.50 % strength, 50.00 % coherence
HEIGHT  SEAL      SUPPORT  STRENGTH  REMARKS
     3  aaaaaaaa   3 of 8   37.50 %  not here
    {x} for me, 2 more (power 3): confirmed it 1970-01-01T00:00:00Z
     2  bbbbbbbb   3 of 8   37.50 %  newest here
    {y} for me, 2 more (power 3): sealed it 1970-01-01T00:00:00Z
     1  cccccccc   3 of 8   37.50 %  older, also here
- {x} contradicted itself at 1970-01-01T00:01:00Z: it confirmed aaaaaaaa at height 3 and dddddddd \
at height 3. A copy of its key may be in use
"
            )
        );
    }
}
