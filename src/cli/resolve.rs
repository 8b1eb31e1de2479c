//! `djdns resolve`: looks a name up and shows where the answer comes from.

use std::net::IpAddr;

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{
    failure::Failure,
    lookup::{AnswerNote, AnswerOrigin, AnswerRecord, ForwardTrace, LookupPathPage, LookupResult},
    text::{answer_source, steps},
};
use djdns_base::util::{
    message::{Message, message, step},
    plural::format_padded_percent,
};
use djdns_client::{ClientError, ResponseCode, Result};
use djdns_page::{name::Name, outside_use::allows_https, record::RecordType};

use super::{
    args,
    context::CommandContext,
    json,
    output::{self, TerminalStyle, TextColor, sanitize},
    table::{TextTable, label_cell, text_cell},
};

/// Resolve a name as the daemon does.
///
/// Prints records as `dig` does. Names outside the pages are sent to your upstream resolvers by the
/// running daemon. Exit code 3 means that the name does not exist, 4 that no upstream resolver responds.
///
/// --trace shows how the answer was found. It starts at the anchor, the page that this machine trusts by
/// its id, and follows the links to subpages. For each page it shows the newest seal, which is the signed
/// record that makes changes final, with its number (height), and what proves the page.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns resolve brickwindows.ff.ct AAAA --trace")]
#[command(add = prints::<json::lookup::LookupJson>())]
pub(crate) struct ResolveCommand {
    /// The domain name, or an IP address for its reverse name
    #[arg(value_parser = args::parse_name)]
    name: Name,
    /// The record type, such as A, MX or TYPE65280
    #[arg(value_name = "TYPE", default_value = "A")]
    rtype: RecordType,
    /// Show each page on the way, and what proves it
    #[arg(long)]
    trace: bool,
    /// Use only pages on this machine, and query no other server
    #[arg(long)]
    offline: bool,
}

impl ResolveCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let ResolveCommand { name, rtype, trace, offline } = self;
        let (name, rtype) = build_question(context, name, rtype);
        let resolution = context.look_up(&name, rtype, offline)?;
        if context.json {
            json::lookup::print_lookup(&resolution)?;
        } else {
            output::print(&render(&resolution, trace, context.style))?;
        }
        let is_address = [RecordType::A, RecordType::AAAA].contains(&rtype);
        let lacks_address =
            is_address && resolution.code == ResponseCode::NoError && resolution.records.is_empty();
        if lacks_address && let Some(web) = context.find_web_target(&name)? {
            let host = name.to_host();
            let label = host.rsplit('.').next().unwrap_or_default();
            context.show_note(web.lines(&host));

            let others = if allows_https(&name) {
                format!("find it only with `djdns system enable` and `djdns system https {label}`")
            } else {
                format!(
                    "cannot open it by its name, because djdns makes no certificates below `{label}`"
                )
            };
            context.show_note(format!(
                "It needs no address, so it has no {rtype} record\nOther programs {others}"
            ));
            return Ok(());
        }
        suggest_full_name(context, &name, &resolution);
        check_response_code(context, &resolution)
    }
}

/// The name and the type to look up. An IP address means the PTR record of its reverse name.
pub(super) fn build_question(
    context: &CommandContext,
    name: Name,
    rtype: RecordType,
) -> (Name, RecordType) {
    let reverse = name.to_host().parse().ok().and_then(|address: IpAddr| {
        Name::parse(&hickory_proto::rr::Name::from(address).to_ascii()).ok()
    });
    let Some(reverse) = reverse else { return (name, rtype) };

    context.show_note(
        message!("this looks up the reverse name")
            .step(step!("For your names that lead to the address: " ["djdns names --find {}", name.to_host()]))
            .joined(". "),
    );
    (reverse, RecordType::PTR)
}

/// Names the club's name that a single label may mean. Programs get no answer for that label, so the lookup still fails.
pub(super) fn suggest_full_name(
    context: &mut CommandContext,
    name: &Name,
    lookup: &LookupResult,
) -> bool {
    if lookup.code == ResponseCode::NoError {
        return false;
    }

    let whole = context.qualify_with_club(name);
    let exists = whole != *name
        && context
            .look_up(&whole, RecordType::A, true)
            .is_ok_and(|found| found.code == ResponseCode::NoError);
    if exists {
        context.show_note(format!(
            "a name ends in the name of its club. Did you mean {}?",
            whole.to_host()
        ));
    }
    exists
}

fn render(lookup: &LookupResult, trace: bool, style: TerminalStyle) -> String {
    let mut out = String::new();
    if trace {
        out.extend(lookup.pages.iter().map(|step| render_trace_page(step, style, true)));
        out.extend(lookup.forwarded.iter().map(describe_forwarding));
        out += &style.paint(
            TextColor::Bold,
            &format!("{} {}\n", lookup.code, describe_answer_status(lookup)),
        );
    }
    for AnswerRecord { name, rtype, ttl, data } in &lookup.records {
        out += &sanitize(&format!("{name} {ttl} IN {rtype} {data}\n"));
    }
    out
}

/// The status of the answer, or why there is none.
fn describe_answer_status(lookup: &LookupResult) -> String {
    let status = lookup.status_word();
    match lookup.forwarded.as_ref().map(|step| step.origin) {
        Some(AnswerOrigin::Expired) => format!("{status}, expired (stale)"),
        Some(AnswerOrigin::Failed) => format!("no answer{}", sanitize(&format_notes(lookup))),
        _ if lookup.is_fresh => format!("{status}, fresh"),
        _ if lookup.pages.iter().any(|step| step.stale.is_some()) => format!("{status}, stale"),
        _ => format!("{status}, as last known on this machine"),
    }
}

/// The notes after a colon, or nothing.
fn format_notes(lookup: &LookupResult) -> String {
    if lookup.notes.is_empty() {
        String::new()
    } else {
        format!(": {}", lookup.note_texts().join("; "))
    }
}

/// A page on the way to a name.
pub(crate) fn render_trace_page(
    step: &LookupPathPage,
    style: TerminalStyle,
    with_seal: bool,
) -> String {
    let mut out = style.paint(TextColor::Bold, &sanitize(&step.name.to_string())) + "\n";
    let mut table = TextTable::new(["", "", ""]);
    let mut row = |what: &str, value: String| {
        table.add_row([text_cell(""), label_cell(what), text_cell(value)]);
    };
    row("page", step.page.short());
    if with_seal {
        row("seal", format!("{} at height {}", step.seal.short(), step.height));
    }
    // Without attestations both are zero and mean nothing.
    if with_seal && (step.strength_bp > 0 || step.coherence_bp > 0) {
        let strength = format_padded_percent(step.strength_bp);
        let coherence = format_padded_percent(step.coherence_bp);
        row("support", format!("{strength} strength, {coherence} coherence"));
    }
    if let Some(why) = step.stale.as_ref().filter(|_| step.forked.is_none()) {
        row("stale", sanitize(&why.to_string()));
    }
    if let Some(height) = step.forked {
        row(
            "forked",
            match with_seal {
                true => format!("two seals of height {height} contradict each other"),
                false => "two histories of this page contradict each other".to_owned(),
            },
        );
    }
    row("proof", step.proof_text());
    if let Some(operation) = &step.operation {
        row("operation", operation.short());
    }
    out += &table.render(style);
    out
}

/// The line about an answer from outside the pages.
fn describe_forwarding(step: &ForwardTrace) -> String {
    sanitize(&(answer_source::describe_origin(step) + "\n"))
}

/// Turns the response code into a remark, or into a failure with its exit code.
fn check_response_code(context: &CommandContext, resolution: &LookupResult) -> Result<()> {
    let LookupResult { name, rtype, code, .. } = resolution;
    let notes = format_notes(resolution);
    match resolution.code {
        ResponseCode::NoError => {
            if !resolution.referral.is_empty() {
                let servers = resolution.referral.join(", ");
                context.show_note(format!(
                    "{name} is delegated to {servers}, and this command does not query those servers"
                ));
            } else if resolution.notes.iter().any(|note| matches!(note, AnswerNote::MayBeAbsent)) {
                context.show_note(format!("{name} has no records of its own{notes}"));
            } else if resolution.records.is_empty() {
                context.show_note(format!("{name} exists and has no {rtype} record{notes}"));
            } else if !resolution.notes.is_empty() {
                context.show_note(resolution.note_texts().join("; "));
            }
            Ok(())
        }
        ResponseCode::NxDomain => {
            Err(ClientError::not_found(format!("{name} does not exist (NXDOMAIN){notes}")))
        }
        _ => {
            let message = format!("{name} cannot be resolved ({code}){notes}");
            Err(match resolution.forwarded {
                Some(ForwardTrace { origin: AnswerOrigin::Failed, .. }) => Failure::unreachable(
                    Message::new(message).step(steps::see_status()).joined(". "),
                )
                .into(),
                _ => ClientError::refused(message),
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_api::lookup::{AnswerStatus, LinkProofResult};
    use djdns_base::id::Id;

    use super::*;

    fn resolution() -> LookupResult {
        let name = Name::parse("a.ct").unwrap();
        let rtype = RecordType::A;
        let record = AnswerRecord { name: name.clone(), rtype, ttl: 60, data: "192.0.2.1".into() };
        let step = LookupPathPage {
            name: Name::parse("ct").unwrap(),
            page: Id::from_bytes([1; 32]),
            is_light: false,
            height: 0,
            seal: Id::from_bytes([2; 32]),
            strength_bp: 10_000,
            coherence_bp: 5,
            stale: None,
            forked: None,
            proof: LinkProofResult::NotFinal { parent: Name::root() },
            operation: Some(Id::from_bytes([3; 32])),
        };
        LookupResult {
            name,
            rtype,
            code: ResponseCode::NoError,
            records: vec![record],
            status: AnswerStatus::Final,
            forwarded: None,
            is_fresh: true,
            pages: vec![step],
            referral: Vec::new(),
            notes: Vec::new(),
        }
    }

    #[test]
    fn answers_are_printed_as_dig_prints_them() {
        let text = render(&resolution(), false, TerminalStyle::plain());
        assert_eq!(text, "a.ct. 60 IN A 192.0.2.1\n");
    }

    #[test]
    fn a_trace_shows_the_pages_first() {
        let expect = "\
ct.
  page       01010101
  seal       02020202 at height 0
  support    100.00 % strength, 0.05 % coherence
  proof      linked by ., ratified, not sealed yet
  operation  03030303
NOERROR sealed, fresh
a.ct. 60 IN A 192.0.2.1
";
        assert_eq!(render(&resolution(), true, TerminalStyle::plain()), expect);
    }

    #[test]
    fn a_trace_names_the_upstream_and_the_status() {
        let check = |origin, expect: [&str; 2]| {
            let shown = LookupResult {
                status: AnswerStatus::OutsidePages,
                forwarded: Some(ForwardTrace { origin, by: Some(("192.0.2.53".into(), 7)) }),
                pages: vec![],
                records: vec![],
                notes: vec![AnswerNote::Extended("it is silent".into())],
                ..resolution()
            };
            assert_eq!(
                render(&shown, true, TerminalStyle::plain()).lines().collect::<Vec<_>>(),
                expect
            );
        };
        check(AnswerOrigin::Upstream, ["answered by 192.0.2.53", "NOERROR forwarded, fresh"]);
        check(
            AnswerOrigin::Cache,
            ["from the cache: answered by 192.0.2.53, 7 s ago", "NOERROR forwarded, fresh"],
        );
        let expired = "from the cache, expired: answered by 192.0.2.53, 7 s ago";
        check(AnswerOrigin::Expired, [expired, "NOERROR forwarded, expired (stale)"]);
        check(
            AnswerOrigin::Failed,
            ["no upstream resolver responds", "NOERROR no answer: it is silent"],
        );
    }
}
