//! `djdns resolve`: looks a name up and shows where the answer comes from.

use clap::Args;

use super::{
    args,
    context::Context,
    output::{self, Paint, Style, clean},
    table::{Table, label, text},
};
use crate::{
    client::{self, ClientError, ResponseCode, Result, text::short},
    control::{
        report::{ForwardedStep, PageStep, Resolution},
        request::Failure,
    },
    dns::Source,
    page::{name::Name, record::RecordType},
    util::plural::padded_percent,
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
pub struct Resolve {
    /// The domain name
    #[arg(value_parser = args::name)]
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

impl Resolve {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let Resolve { name, rtype, trace, offline } = self;
        let resolution = match offline {
            true => context.resolve_offline(&name, rtype)?,
            false => context.resolve(&name, rtype)?,
        };
        if context.json {
            output::print_json(&resolution.report)?;
        } else {
            output::print(&render(&resolution.report, trace, context.style))?;
        }
        let is_address = [RecordType::A, RecordType::AAAA].contains(&rtype);
        let lacks_address =
            is_address && resolution.code == ResponseCode::NoError && resolution.records.is_empty();
        if lacks_address && let Some(web) = context.trace(&name).web {
            context.note(web.lines(&name.to_host()));
            context.note(format!("It needs no address, so it has no {rtype} record"));
            return Ok(());
        }
        judge(context, &resolution)
    }
}

fn render(resolution: &Resolution, trace: bool, style: Style) -> String {
    let mut out = String::new();
    if trace {
        for step in &resolution.pages {
            out += &step_text(step, style);
        }
        out += &resolution.forwarded.iter().map(forwarded_text).collect::<String>();
        let line = format!("{} {}\n", resolution.rcode, outcome(resolution));
        out += &style.paint(Paint::Bold, &line);
    }
    for row in &resolution.answers {
        out += &clean(&format!("{} {} IN {} {}", row.name, row.ttl, row.rtype, row.data));
        out.push('\n');
    }
    out
}

/// The status of the answer, or why there is none.
fn outcome(resolution: &Resolution) -> String {
    let source = resolution.forwarded.as_ref().and_then(source);
    let status = &resolution.status;
    match source {
        Some(Source::Stale) => format!("{status}, expired (stale)"),
        Some(Source::Failed) => match &resolution.notes[..] {
            [] => "no answer".to_owned(),
            notes => format!("no answer: {}", clean(&notes.join("; "))),
        },
        _ if resolution.fresh => format!("{status}, fresh"),
        _ if resolution.pages.iter().any(|step| step.stale.is_some()) => format!("{status}, stale"),
        _ => format!("{status}, as last known on this machine"),
    }
}

/// A page on the way to a name, with its seal, as `--trace` shows it.
fn step_text(step: &PageStep, style: Style) -> String {
    page_text(step, style, true)
}

/// A page on the way to a name, without its seal.
pub fn proof_text(step: &PageStep, style: Style) -> String {
    page_text(step, style, false)
}

fn page_text(step: &PageStep, style: Style, with_seal: bool) -> String {
    let mut out = style.paint(Paint::Bold, &clean(&step.name)) + "\n";

    let mut table = Table::new(["", "", ""]);
    let mut row = |what: &str, value: String| table.row([text(""), label(what), text(value)]);
    row("page", short(&step.page_id));
    if with_seal {
        row("seal", format!("{} at height {}", short(&step.seal), step.height));
    }
    // Without attestations both are zero and mean nothing.
    if with_seal && (step.strength_bp > 0 || step.coherence_bp > 0) {
        let (strength, coherence) =
            (padded_percent(step.strength_bp), padded_percent(step.coherence_bp));
        row("support", format!("{strength} strength, {coherence} coherence"));
    }
    if let Some(why) = step.stale.as_ref().filter(|_| step.forked.is_none()) {
        row("stale", clean(why));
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
    row("proof", step.proof.clone());
    if let Some(operation) = &step.operation {
        row("operation", short(operation));
    }
    out += &table.render(style);
    out
}

/// The source of an answer; `None` for a word of a newer version.
fn source(step: &ForwardedStep) -> Option<Source> {
    Source::ALL.into_iter().find(|source| source.word() == step.source)
}

/// The line about an answer from outside the pages.
fn forwarded_text(step: &ForwardedStep) -> String {
    let upstream = step.upstream.as_deref().unwrap_or("an upstream resolver");
    let ago = step.age.map_or_else(String::new, |age| format!(", {age} s ago"));
    clean(&match source(step) {
        Some(Source::Override) => "from this machine's overrides or hosts file\n".to_owned(),
        Some(Source::Cache) => format!("from the cache: answered by {upstream}{ago}\n"),
        Some(Source::Stale) => format!("from the cache, expired: answered by {upstream}{ago}\n"),
        Some(Source::Forwarded) => format!("answered by {upstream}\n"),
        _ => "no upstream resolver responds\n".to_owned(),
    })
}

/// Turns the response code into a remark, or into a failure with its exit code.
fn judge(context: &Context, resolution: &client::Resolution) -> Result<()> {
    let Resolution { name, rtype, rcode, .. } = &resolution.report;
    let notes = match &resolution.notes[..] {
        [] => String::new(),
        notes => format!(": {}", notes.join("; ")),
    };
    match resolution.code {
        ResponseCode::NoError => {
            if !resolution.referral.is_empty() {
                let servers = resolution.referral.join(", ");
                context.note(format!(
                    "{name} is delegated to {servers}, and this command does not query those servers"
                ));
            } else if resolution.records.is_empty() {
                context.note(format!("{name} exists and has no {rtype} record{notes}"));
            } else if !resolution.notes.is_empty() {
                context.note(resolution.notes.join("; "));
            }
            Ok(())
        }
        ResponseCode::NxDomain => {
            Err(ClientError::not_found(format!("{name} does not exist (NXDOMAIN){notes}")))
        }
        _ => {
            let message = format!("{name} cannot be resolved ({rcode}){notes}");
            Err(match resolution.upstream_failed {
                true => Failure::unreachable(message + ". See `djdns status`").into(),
                false => ClientError::refused(message),
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::report::AnswerRow;

    fn resolution() -> Resolution {
        let answer = AnswerRow {
            name: "a.ct.".into(),
            rtype: "A".into(),
            ttl: 60,
            data: "192.0.2.1".into(),
        };
        let step = PageStep {
            name: "ct.".into(),
            page_id: "0123456789".into(),
            height: 0,
            seal: "0123456789".into(),
            strength_bp: 10_000,
            coherence_bp: 5,
            stale: None,
            forked: None,
            proof: "linked from .".into(),
            operation: Some("abcdef0123".into()),
        };
        Resolution {
            name: "a.ct.".into(),
            rtype: "A".into(),
            rcode: "NOERROR".into(),
            answers: vec![answer],
            status: "sealed".into(),
            forwarded: None,
            fresh: true,
            pages: vec![step],
            referral: Vec::new(),
            notes: Vec::new(),
        }
    }

    #[test]
    fn answers_are_printed_as_dig_prints_them() {
        let text = render(&resolution(), false, Style::plain());
        assert_eq!(text, "a.ct. 60 IN A 192.0.2.1\n");
    }

    #[test]
    fn a_trace_shows_the_pages_first() {
        let expect = "\
ct.
  page       01234567
  seal       01234567 at height 0
  support    100.00 % strength, 0.05 % coherence
  proof      linked from .
  operation  abcdef01
NOERROR sealed, fresh
a.ct. 60 IN A 192.0.2.1
";
        assert_eq!(render(&resolution(), true, Style::plain()), expect);
    }

    #[test]
    fn a_trace_names_the_upstream_resolver() {
        let check = |source: &str, age, expect: &str| {
            let upstream = Some("192.0.2.53".to_owned());
            let step = ForwardedStep { source: source.to_owned(), upstream, age };
            let shown = Resolution { forwarded: Some(step), pages: vec![], ..resolution() };
            assert_eq!(render(&shown, true, Style::plain()).lines().next(), Some(expect));
        };
        check("forwarded", Some(0), "answered by 192.0.2.53");
        check("cache", Some(7), "from the cache: answered by 192.0.2.53, 7 s ago");
        check("failed", None, "no upstream resolver responds");
    }

    #[test]
    fn a_trace_ends_with_the_status() {
        let check = |source: &str, expect: &str| {
            let step = ForwardedStep { source: source.to_owned(), upstream: None, age: None };
            let shown = Resolution {
                status: "forwarded".into(),
                forwarded: Some(step),
                pages: vec![],
                answers: vec![],
                notes: vec!["no upstream answers: 192.0.2.1: it is silent".into()],
                ..resolution()
            };
            assert_eq!(render(&shown, true, Style::plain()).lines().nth(1), Some(expect));
        };
        check("stale", "NOERROR forwarded, expired (stale)");
        check("failed", "NOERROR no answer: no upstream answers: 192.0.2.1: it is silent");
        check("forwarded", "NOERROR forwarded, fresh");
    }
}
