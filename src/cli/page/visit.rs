//! Prints the result of reading or writing an incremental bundle, for `djdns page carry` and `djdns page export --since` (S10).
//!
//! With `--json`, `page carry` prints `page`, `page_id`, `height`, the numbers of new `seals`, `statements` and `signatures`, `signed`,
//! the `since` for the next file, and `next`. That list has the members to visit, best first. Each has a `participant`, a `name` and a
//! `purpose`: `vote`, `propose`, `sign`, `catch-up`, `host` or `pass-on`.

use std::path::Path;

use djdns_api::{
    increment::IncrementReport,
    text::{increment as text, shell_word::shell_quote},
};
use djdns_client::Result;
use djdns_governance::route::BundleTask;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{context::CommandContext, output};

/// The result of an import as JSON.
#[derive(Serialize, JsonSchema)]
pub(crate) struct IncrementImportJson {
    page: String,
    page_id: String,
    height: u64,
    /// What was new in the file.
    seals: usize,
    statements: usize,
    signatures: usize,
    /// Whether this machine has voted on the next seal.
    signed: bool,
    /// The best stop first.
    next: Vec<NextRecipientJson>,
    /// The value of `--since` for the next file.
    since: u64,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct NextRecipientJson {
    participant: String,
    name: Option<String>,
    purpose: &'static str,
}

/// Prints what an import has changed, and how to go from there. The next file is meant to replace `file`.
pub(super) fn report_import(
    context: &mut CommandContext,
    report: &IncrementReport,
    file: &Path,
) -> Result<()> {
    let known = context.load_key_names();
    if let Some(silence) = text::explain_not_signing(report) {
        context.warn(silence);
    }

    if context.json {
        let mut next = Vec::new();
        for stop in &report.route.stops {
            let participant = stop.member.to_string();
            let name = known.name(&stop.member).map(str::to_owned);
            next.push(NextRecipientJson { participant, name, purpose: errand_label(stop.errand) });
        }

        let received = report.received.unwrap_or_default();
        return output::print_json(&IncrementImportJson {
            page: report.name.to_string(),
            page_id: report.page.to_string(),
            height: report.height,
            seals: received.seals,
            statements: received.statements,
            signatures: received.signatures,
            signed: report.signed.is_some(),
            next,
            since: report.route.since,
        });
    }

    let mut lines = text::describe_changes(report);
    if report.route.lacks_own_vote {
        lines.push(
            "A proposal waits for your vote. Before you write the file, run: djdns inbox"
                .to_owned(),
        );
    }
    lines.extend(text::describe_next_recipients(report, known.people()));

    let mut command = text::export_command(report);
    if file.as_os_str() != "-" {
        command += &format!(" -o {}", shell_quote(file.display()));
    }
    let is_idle = report.route.stops.is_empty() && report.next_seal.is_none();
    lines.push(match is_idle {
        true => format!("After the next change, write the file with: {command}"),
        false => format!("Write the file with: {command}"),
    });
    output::print(&(lines.join("\n") + "\n"))
}

/// Says on standard error where a written file should go. A vote since the import may have changed that.
pub(super) fn report_export(context: &mut CommandContext, report: &IncrementReport) {
    let known = context.load_key_names();
    if let Some(silence) = text::explain_not_signing(report) {
        context.warn(silence);
    }

    let mut lines = text::describe_changes(report);
    lines.extend(text::describe_next_recipients(report, known.people()));
    context.show_note(lines.join("\n"));
}

fn errand_label(errand: BundleTask) -> &'static str {
    match errand {
        BundleTask::Propose => "propose",
        BundleTask::Sign => "sign",
        BundleTask::Host => "host",
        BundleTask::Vote => "vote",
        BundleTask::CatchUp => "catch-up",
        BundleTask::PassOn => "pass-on",
    }
}
