//! Shows the result of proposing many changes together: `names import`, `propose revert` and `track add`.

use clap::Args;
use djdns_api::text::shell_word::quote_page_name;
use djdns_base::{
    id::Id,
    util::{
        message::{message, step},
        plural::{join_displayed, singular_or_plural, to_strings},
    },
};
use djdns_client::{ProposedBatch, Result, propose::batch::format_first_names};
use djdns_page::limits::OPEN_OPERATIONS_MAX;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    context::CommandContext,
    json::side_effects::{SideEffectJson, list_side_effects},
    output,
    output::TextColor,
    proposals::render_diff_line,
};

/// Changes of several names. In a dry run, `changes` has the differences, and nothing is proposed.
#[derive(Serialize, JsonSchema)]
pub struct ProposedBatchJson<'a> {
    page: String,
    batches: Vec<String>,
    operations: Vec<String>,
    changes: Vec<ChangeJson<'a>>,
    left: usize,
    raise: Option<String>,
    kept_links: &'a [String],
    /// What the change does to the answers of other names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    side_effects: Vec<SideEffectJson>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ChangeJson<'a> {
    owner: &'a str,
    diff: &'a [String],
}

fn batch_to_json(applied: &ProposedBatch) -> ProposedBatchJson<'_> {
    let changes =
        applied.changes.iter().map(|change| ChangeJson { owner: &change.name, diff: &change.diff });
    ProposedBatchJson {
        page: applied.page.to_string(),
        batches: to_strings(&applied.batches),
        operations: to_strings(&applied.proposals),
        changes: changes.collect(),
        left: applied.left_out,
        raise: applied.raise.as_ref().map(|raise| raise.step("").to_text()),
        kept_links: &applied.kept_links,
        side_effects: list_side_effects(&applied.side_effects),
    }
}

/// The options that only compare a file with a page.
#[derive(Args, Clone, Copy)]
pub(crate) struct DryRunArgs {
    /// Show the differences, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Like --dry-run, and exit with 5 if anything differs
    #[arg(long)]
    pub exit_code: bool,
}

impl DryRunArgs {
    pub(crate) fn is_set(self) -> bool {
        self.dry_run || self.exit_code
    }

    pub(crate) fn show(self, context: &mut CommandContext, preview: &ProposedBatch) -> Result<()> {
        context.has_differences = self.exit_code && !preview.changes.is_empty();
        if !context.json {
            show_differences(context, preview)?;
        }
        show(context, preview, true)
    }
}

/// Prints all differences, as the result of a dry run.
pub(crate) fn show_differences(
    context: &mut CommandContext,
    applied: &ProposedBatch,
) -> Result<()> {
    let fits = applied.changes.len() - applied.left_out;
    let mut text = String::new();
    for (n, change) in applied.changes.iter().enumerate() {
        if n == fits {
            let left = format!("; no slot is free for the {} changes below", applied.left_out);
            text += &(context.style.paint(TextColor::Notice, &left) + "\n");
        }
        text.extend(change.lines.iter().map(|line| render_diff_line(line, context.style) + "\n"));
    }
    context.print_paged(&text)
}

/// The first names of the changes without a free slot, and how many more there are.
fn format_left_out_names(applied: &ProposedBatch) -> String {
    let left = &applied.changes[applied.changes.len() - applied.left_out..];
    format_first_names(left.iter().map(|change| change.name.as_str()))
}

/// The beginning of the advice on more slots. One slot stays free, and their number has a limit.
fn describe_slots_needed(changes: usize) -> String {
    let most = OPEN_OPERATIONS_MAX as usize - 1;
    match changes <= most {
        true => "To get a slot for each".to_owned(),
        false => format!("To get {most} slots, which is the limit"),
    }
}

/// Reports the changes that have no free slot, and what to do.
fn report_left_out(context: &CommandContext, applied: &ProposedBatch, dry_run: bool) {
    let Some(raise) = &applied.raise else { return };
    let changes = applied.changes.len();
    let fits = changes - applied.left_out;
    let are = if dry_run { "would be" } else { "are" };
    let message = message!("{fits} of {changes} changes {are} proposed")
        .cause("You have no free slots for the rest")
        .joined(". ")
        .cause(format!("Left out: {}", format_left_out_names(applied)))
        .step(raise.step(&format!("{}: ", describe_slots_needed(changes))))
        .step("Or run this again when these changes are final");
    if dry_run { context.show_note(message) } else { context.report_omission(message) }
}

/// Prints the ids to vote on, and notes about what was proposed.
pub fn show(context: &mut CommandContext, applied: &ProposedBatch, dry_run: bool) -> Result<()> {
    if dry_run {
        context.warn_of_omissions();
    } else {
        report_left_out(context, applied, dry_run);
    }
    if !applied.kept_links.is_empty() {
        let links = applied.kept_links.join(", ");
        context.show_note(format!(
            "these links to subpages are missing from the file, but stay in the page: {links}"
        ));
    }
    if context.json {
        return output::print_json(&batch_to_json(applied));
    }
    let changes = applied.changes.len();
    if changes == 0 {
        context.show_note(format!("{} already equals the file. Nothing to propose", applied.page));
        return Ok(());
    }
    if dry_run {
        let differ = singular_or_plural(changes, "entry differs", "entries differ");
        context.show_note(format!("{changes} {differ}. Nothing was proposed"));
        report_left_out(context, applied, dry_run);
        return Ok(());
    }
    if applied.vote_on.is_empty() {
        return Ok(());
    }
    output::print(&(to_strings(&applied.vote_on).join("\n") + "\n"))?;
    let count = applied.proposals.len();
    let page = applied.page.to_string();
    if applied.has_voted
        && context.fetch_page_seal_status(&page).is_ok_and(|page| page.participants == 1)
    {
        context.show_note(format!(
            "{count} {} taken effect",
            singular_or_plural(count, "change has", "changes have")
        ));
        return Ok(());
    }

    let are = singular_or_plural(count, "change is", "changes are");
    let all = singular_or_plural(count, "it", "all of them");
    context.show_note(
        message!(
            "{} {are} proposed{}",
            applied.proposals.len(),
            if applied.has_voted { " with your vote" } else { "" }
        )
        .step(step!(
            "The other members vote on {all} with "
            ["djdns vote {} {}", quote_page_name(&applied.page), join_displayed(applied.vote_on.iter().map(Id::short), " ")]
        )),
    );
    Ok(())
}
