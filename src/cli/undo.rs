//! `djdns undo`: takes back a proposal, or proposes to revert it.

use std::io::{self, IsTerminal};

use crate::json::{contract::prints, petitions::PetitionJson};
use clap::Args;
use djdns_api::{draft::PageSelector, sentence::ChangeReview};
use djdns_base::util::message::message;
use djdns_client::{
    ClientError, Id, Petition, Result, Risk,
    proposal::NamedItem,
    signing::KeyNames,
    undo::{UndoPlan, UndoRequest},
};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    args::{self, SignerArgs},
    context::CommandContext,
    output::{self, TerminalStyle},
    proposals::cards::TerminalCardRenderer,
    request,
};

#[derive(Serialize, JsonSchema)]
pub(crate) struct UndoJson {
    page_id: String,
    proposal: Id,
    step: &'static str,
    /// False in a dry run.
    done: bool,
    /// The proposals that revert it.
    proposed: Vec<String>,
}

/// Take back your proposal, or propose to revert a change.
///
/// It first shows the proposal with its changes, says what it will do, and asks. An open proposal is taken back. If other members have already voted yes, your
/// vote becomes no. If the proposal has passed, the opposite is proposed, which needs votes like any change. A site or a batch
/// of names is undone as a whole.
///
/// With the id of a proposal, it takes back that open proposal of yours, or proposes to revert that change of any member. The id of a
/// request stands for its proposal, and a request that still waits is withdrawn.
///
/// Without an id it is about your latest proposal. Proposals that you have taken back or undone are skipped, so the next
/// `djdns undo` is about the proposal before. But a revert with an id or a reason counts as your latest proposal.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns undo --dry-run\n  djdns undo 1f2e3d4c --reason 'that address is not theirs'"
)]
#[command(add = prints::<UndoJson>().or::<PetitionJson>("for a request that waits"))]
pub(crate) struct UndoCommand {
    /// The club, or the id of a proposal [default: the club of your latest proposal]
    #[arg(value_name = "CLUB", value_parser = args::parse_page_selector)]
    page: Option<PageSelector>,
    /// The proposal in that club: its id, or its first six or more digits [default: your latest proposal]
    #[arg(value_name = "ID", value_parser = args::parse_id_prefix)]
    id: Option<String>,
    /// A reason, for the other members
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    /// Only say what would be done
    #[arg(long)]
    dry_run: bool,
    /// Do not ask
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    #[command(flatten)]
    author: SignerArgs,
}

impl UndoCommand {
    fn take_back_request(self, context: &mut CommandContext, request: &Petition) -> Result<()> {
        if request.is_withdrawn() {
            return request::show(context, request);
        }
        context.check_request_withdrawal(request, self.author.key.as_deref())?;
        if self.dry_run {
            return request::show(context, request);
        }

        let risk = Risk::new(
            format!("this withdraws the request to {}", request.describe_goal()),
            "Withdraw it?",
        );
        context.require_consent(&risk, self.yes)?;
        let withdrawn =
            context.withdraw_request(&request.id.to_string(), self.author.key.as_deref())?;
        request::show(context, &withdrawn)
    }

    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let named = self
            .page
            .as_ref()
            .map(|page| context.named_proposal(page, self.id.as_deref()))
            .transpose()?;
        let place = match named.flatten() {
            Some(NamedItem::Request(request)) => return self.take_back_request(context, &request),
            Some(NamedItem::Proposal(place)) => Some(place),
            None => None,
        };
        let request = UndoRequest {
            page: self.page.as_deref(),
            proposal: place.as_ref(),
            key: self.author.key.as_deref(),
            reason: self.reason.as_deref(),
        };
        let UndoPlan { undo, is_own } = context.plan_undo(request)?;

        let people = KeyNames::load(context);
        let reader = people.reader();
        let subject = if place.is_some() { undo.subject_by_id() } else { undo.subject() };
        let subject = subject.line(reader);
        if let Some(obstacle) = undo.obstacle(is_own).filter(|_| place.is_some()) {
            return Err(ClientError::refused(
                message!("nothing was undone").cause(subject).then(obstacle),
            ));
        }

        let plan = undo.plan().line(reader);
        let Some(action) = undo.step.action() else {
            let refusal =
                message!("nothing was undone").cause(subject).cause(plan).step(undo.remedy());
            return Err(ClientError::refused(refusal));
        };

        let card = TerminalCardRenderer::new(&people, TerminalStyle::plain())
            .render_body(&ChangeReview::of(undo.proposal.clone()));
        let description = format!("{subject}\n{card}{plan}");
        let is_given = self.yes || self.dry_run;
        if is_given {
            context.show_note(&description);
        }
        context.require_consent(&Risk::new(description, format!("{action}?")), is_given)?;
        let page = undo.page.to_string();
        let id = undo.proposal.id;
        let step = undo.step.word();
        let mut proposals = Vec::new();
        if !self.dry_run {
            let undone =
                context.execute_undo((id, step), UndoRequest { page: Some(&page), ..request })?;
            context.show_note(undone.message);
            proposals = undone.proposals.iter().map(Id::to_string).collect();
        }
        if context.json {
            return output::print_json(&UndoJson {
                page_id: page,
                proposal: id,
                step,
                done: !self.dry_run,
                proposed: proposals,
            });
        }
        // As `djdns propose` prints them: a person at a terminal needs no id.
        proposals.retain(|_| context.details || context.quiet || !io::stdout().is_terminal());
        proposals.iter().try_for_each(|id| output::print(&format!("{id}\n")))
    }
}
