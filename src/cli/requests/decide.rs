//! `djdns requests PAGE --approve` and `--refuse`: decides many requests with one command.
//!
//! Several requests of one key are applied in the order of their dates. In JSON, `batch` has the id of the new batch, and `proposals` the
//! changes that had to be proposed separately.

use djdns_api::{
    petition::mark::TriageMark,
    text::{request::format_mark_counts, shell_word::shell_quote},
};
use djdns_base::util::{
    message::step,
    plural::{format_count, singular_or_plural, to_strings},
};
use djdns_client::{
    ClientError, Id, Petition, QuestionKind, Result, Risk, SignOptions,
    moderation::{DecisionReport, RequestFilter},
    signing::KeyNames,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::render;
use crate::{context::CommandContext, output, output::sanitize};

/// The requests that are left out and listed with their cause (choice: a screen. `--json` has all).
const FAILURES_SHOWN: usize = 10;

pub(super) struct BulkDecision {
    pub is_approval: bool,
    pub options: SignOptions,
    pub limit: usize,
    /// Whether the user wants no question.
    pub yes: bool,
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct BulkDecisionJson {
    batch: Option<String>,
    /// The proposals outside that batch.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    proposals: Vec<String>,
    decided: Vec<String>,
    /// The requests that are decided only by their id or mark.
    skipped: Vec<String>,
    failed: Vec<FailedDecisionJson>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct FailedDecisionJson {
    id: String,
    error: String,
}

impl BulkDecision {
    /// Decides the waiting requests that match `filter`.
    pub(super) fn run(
        &self,
        context: &mut CommandContext,
        page: &str,
        filter: &RequestFilter,
        matching: Vec<Petition>,
    ) -> Result<()> {
        let (mut chosen, skipped): (Vec<_>, Vec<_>) = matching
            .into_iter()
            .partition(|request| filter.includes_in_decision(request, self.is_approval));
        chosen.truncate(self.limit);
        if !chosen.is_empty() && filter.ids.is_empty() && !self.yes {
            self.confirm(context, &chosen)?;
        }
        let ids: Vec<Id> = chosen.iter().map(|request| request.id).collect();
        let result = if ids.is_empty() {
            DecisionReport::default()
        } else if self.is_approval {
            context.approve_requests(page, &ids, &self.options)?
        } else {
            context.refuse_requests(page, &ids, &self.options)?
        };
        if context.json {
            let failed = result.failed.iter();
            output::print_json(&BulkDecisionJson {
                batch: result.batch.map(|batch| batch.to_string()),
                proposals: to_strings(&result.proposals),
                decided: to_strings(&result.decided),
                skipped: to_strings(skipped.iter().map(|request| request.id)),
                failed: failed
                    .map(|(id, error)| FailedDecisionJson {
                        id: id.to_string(),
                        error: error.to_string(),
                    })
                    .collect(),
            })?;
        } else {
            self.show(context, page, &result, &skipped)?;
        }
        match result.failed.len() {
            0 => Ok(()),
            failed => Err(ClientError::refused(format!(
                "{} {} left out",
                format_count(failed, "request"),
                singular_or_plural(failed, "was", "were")
            ))),
        }
    }

    /// Requests arrive at any time, so the user reads the very list that is decided.
    fn confirm(&self, context: &mut CommandContext, chosen: &[Petition]) -> Result<()> {
        let verb = if self.is_approval { "Approve" } else { "Refuse" };
        let requests = format_count(chosen.len(), "request");
        if context.may_ask(QuestionKind::Dialogue) {
            let known = KeyNames::load_with_key_suffixes(context);
            context.print_paged(&render(chosen, &known, context.style, true))?;
        }
        let facts = format!(
            "this decides all that match: {requests}\nTo decide only some, name them by their ids"
        );
        context.require_consent(&Risk::new(facts, format!("{verb} {requests}?")), false)
    }

    fn show(
        &self,
        context: &CommandContext,
        page: &str,
        result: &DecisionReport,
        skipped: &[Petition],
    ) -> Result<()> {
        for (id, error) in result.failed.iter().take(FAILURES_SHOWN) {
            context.show_note(sanitize(&format!("{} is left out: {error}", id.short())));
        }
        let verb = if self.is_approval { "approved" } else { "refused" };
        if !result.decided.is_empty() {
            context
                .show_note(format!("you {verb} {}", format_count(result.decided.len(), "request")));
        } else if result.failed.is_empty() {
            context.show_note(format!("no request was {verb}"));
        }
        if let Some(batch) = result.batch {
            output::print(&format!("{batch}\n"))?;
            let vote = format!("djdns vote {} {}", shell_quote(page), batch.short());
            context.show_note(step!("The other members vote on the batch with "["{vote}"]));
        }
        for proposal in &result.proposals {
            output::print(&format!("{proposal}\n"))?;
        }
        if !result.proposals.is_empty() {
            let ids: Vec<String> = result.proposals.iter().map(Id::short).collect();
            let vote = format!("djdns vote {} {}", shell_quote(page), ids.join(" "));
            context.show_note(step!("The other members vote with "["{vote}"]));
        }
        if !skipped.is_empty() {
            let needs_ids = skipped
                .iter()
                .any(|petition| petition.triage_mark() == Some(TriageMark::UnprovedSeal));
            context.show_note(format!(
                "{} still {} ({})\nDecide such a request by its id{}",
                format_count(skipped.len(), "request"),
                singular_or_plural(skipped.len(), "waits", "wait"),
                format_mark_counts(skipped),
                if needs_ids { "" } else { ", or with --only" }
            ));
        }
        Ok(())
    }
}
