//! The everyday view of proposals, batches and requests: the sentence, the votes by name, and the state.
//!
//! With `--details`, commands print tables instead.

use std::sync::LazyLock;

use djdns_api::{
    item::VotableItem,
    limits::REVIEW_PARTS_MAX,
    people::ProposalWithSetback,
    proposal::any_awaits_seal,
    report::machines::PageMachines,
    review::FinalChange,
    sentence::{ChangeReview, SentencePart},
    text::{
        change::{diff, own_proposal, quote_user_text},
        plain_text::format_list_item,
        proposal::format_state_counts,
        request,
        review::standing,
        sentence::{ReaderContext, words},
        shell_word::quote_page_name,
    },
};
use djdns_base::{
    key::PublicKey,
    time::{left, since},
};
use djdns_client::{
    Batch, Petition, Proposal, ProposalState, Result, notices::ObjectedProposal,
    review::ReviewsById, signing::KeyNames,
};
use djdns_os::clock;

use super::diff_line_color;
use crate::{
    context::CommandContext,
    output::{TerminalStyle, TextColor, sanitize},
    sentences,
};

pub(crate) struct TerminalCardRenderer<'a> {
    pub known: &'a KeyNames,
    pub reviews: &'a ReviewsById,
    pub style: TerminalStyle,
}

impl<'a> TerminalCardRenderer<'a> {
    /// For cards whose reviews the caller passes.
    pub(crate) fn new(known: &'a KeyNames, style: TerminalStyle) -> TerminalCardRenderer<'a> {
        static NONE: LazyLock<ReviewsById> = LazyLock::new(ReviewsById::default);
        TerminalCardRenderer { known, reviews: &NONE, style }
    }

    /// A card for each item. `None` if an item has no review.
    pub(crate) fn render_all(
        &self,
        page: &str,
        batches: &[Batch],
        operations: &[Proposal],
        petitions: &[Petition],
    ) -> Option<String> {
        let card = |item| match item {
            VotableItem::Batch(batch) => self.render_batch(page, batch),
            VotableItem::Operation(operation) => self.render_single_operation(operation),
            VotableItem::Petition(petition) => self.render_petition(petition),
        };
        VotableItem::list_all(batches, operations, petitions).into_iter().map(card).collect()
    }

    /// The card of an operation outside a list. If a batch decides it, the card has the batch's id, and its review if that is loaded.
    pub(crate) fn render_operation(&self, operation: &Proposal) -> Option<String> {
        let Some(batch) = operation.deciding_batch() else {
            return self.render_single_operation(operation);
        };
        let review = self.reviews.get(batch).or(self.reviews.get(operation.id))?;

        let state = if operation.is_stranded {
            standing::INCOMPLETE_BATCH_LABEL
        } else {
            "is the batch with this change. One vote decides all its changes"
        };
        let id = self.reviews.get(batch).map_or(batch, ChangeReview::shown_id).short();
        Some(self.render_operation_with(operation, review, &format!("{id} {state}")))
    }

    fn render_single_operation(&self, operation: &Proposal) -> Option<String> {
        Some(self.render_operation_with(
            operation,
            self.reviews.get(operation.id)?,
            &format_id_and_state(operation),
        ))
    }

    fn render_operation_with(
        &self,
        operation: &Proposal,
        review: &ChangeReview,
        last_line: &str,
    ) -> String {
        let mut out = self.render_change(review);
        if let Some(warning) = describe_quorum_warning(operation, self.known) {
            out += &self.render_indented_lines(TextColor::Notice, &format!("Warning: {warning}"));
        }
        out += &self.render_conflicts(VotableItem::Operation(operation));
        out + &self.render_indented_lines(TextColor::Dim, last_line)
    }

    fn render_conflicts(&self, item: VotableItem<'_>) -> String {
        let mut out = String::new();
        for rival in item.rivals() {
            let person = self.known.display_name(&rival.requester.unwrap_or(rival.author));
            let noun = if rival.requester.is_some() { "request" } else { "proposal" };
            let id = rival.shown_id().short();
            let conflict = format!(
                "This conflicts with {person}'s {noun} {id}. Only one of them can become final."
            );
            out += &self.render_indented_lines(TextColor::Notice, &conflict);
        }
        out
    }

    fn render_batch(&self, page: &str, batch: &Batch) -> Option<String> {
        let mut out = self.render_change(self.reviews.get(batch.id)?);
        let id = batch.shown_id().short();
        if batch.size() > REVIEW_PARTS_MAX {
            let all = format!(
                "To list every change: `djdns proposals {} --batch {id}`",
                quote_page_name(page)
            );
            out += &self.render_indented_lines(TextColor::Dim, &all);
        }
        out += &self.render_conflicts(VotableItem::Batch(batch));

        let has_effect = batch.states.iter().any(|(state, _)| state.is_accepted());
        let state = match batch.states[..] {
            _ if batch.is_stranded && !has_effect => standing::INCOMPLETE_BATCH_LABEL.to_owned(),
            [(only, _)] if only != ProposalState::Unknown => {
                standing::describe_proposal_state(only, batch.expires_in)
            }
            _ => format!("has changes in several states: {}", format_state_counts(batch)),
        };
        Some(out + &self.render_indented_lines(TextColor::Dim, &format!("{id} {state}")))
    }

    fn render_petition(&self, petition: &Petition) -> Option<String> {
        let mut out = self.render_change(self.reviews.get(petition.id)?);
        out += &sentences::render_notes(
            &request::build_request_notes(petition),
            "  ",
            self.known,
            self.style,
        );
        if !petition.message.is_empty() {
            out += &self.render_request_message(petition.author, &petition.message);
        }
        let id = petition.id.short();
        let left = left(petition.expires_in.as_secs());
        Some(
            out + &self.render_indented_lines(
                TextColor::Dim,
                &format!("{id} is a request, and expires in {left}"),
            ),
        )
    }

    /// The sentence with its notes, the files of a site, and the votes.
    pub(crate) fn render_change(&self, review: &ChangeReview) -> String {
        let sentence = sentences::render_text(&review.sentence(self.known.reader()), self.known);
        format!("{}\n{}", self.style.paint(TextColor::Bold, &sentence), self.render_body(review))
    }

    /// All that a card has below its first line: the changes, the notes, and the votes with their reasons.
    pub(crate) fn render_body(&self, review: &ChangeReview) -> String {
        let mut out = sentences::render_review_body(review, self.known, self.style);
        for line in
            review.diffs.iter().flat_map(|diff| &diff.site).flat_map(diff::describe_site_files)
        {
            let line =
                self.style.paint(diff_line_color(&line), &sanitize(line.to_string().trim_start()));
            out += &format!("  {line}\n");
        }
        let Some(votes) = &review.votes else { return out };
        out += &self.render_indented_lines(TextColor::Plain, &votes.line(self.known.reader()));
        for reason in votes.describe_reasons() {
            out += &self.render_indented_lines(
                TextColor::Plain,
                &sentences::render_text(&reason, self.known),
            );
        }
        out
    }

    /// A row of the timeline: the change, its votes, and when it became final.
    pub(crate) fn render_final_change(&self, change: &FinalChange<ChangeReview>) -> String {
        let since = since(change.time.0, clock::now());
        let state = format!("{} is final since {since}", change.review.shown_id().short());
        let known = &self.known.with_replaced_keys(&change.replaced_keys);
        TerminalCardRenderer { known, ..*self }.render_change(&change.review)
            + &self.render_indented_lines(TextColor::Dim, &state)
    }

    /// The user's proposal that has failed or is held up, with the cause and the command that takes it further.
    pub(crate) fn render_setback(&self, own: &ProposalWithSetback) -> String {
        let author = PublicKey::from_prevalidated(own.change.author);
        let reader = ReaderContext { people: self.known.people(), own: Some(author) };
        let lines = own_proposal::describe_setback(own).into_iter().map(|text| text.line(reader));
        let lines = Vec::from_iter(lines).join("\n");

        let mut out = self.style.paint(TextColor::Notice, &format_list_item(&lines));
        out += &self.render_body(&own_proposal::build_review(own));
        out + &self.render_indented_lines(
            TextColor::Notice,
            &own_proposal::suggest_remedy(own).unwrap_or_default(),
        )
    }

    /// The user's open proposal that a member has rejected.
    pub(crate) fn render_objected_proposal(
        &self,
        ObjectedProposal { page, review, .. }: &ObjectedProposal,
    ) -> String {
        let id = review.shown_id().short();
        let withdraw = format!("djdns vote {} {id} --withdraw", quote_page_name(page));
        let last_line = format!(
            "{id} waits for votes. Correct it with a new change, or take it back: `{withdraw}`"
        );

        let mut out =
            self.style.paint(TextColor::Notice, &format_list_item(own_proposal::OBJECTION_HEADING));
        out += &format!("  {}", self.render_change(review));
        out + &self.render_indented_lines(TextColor::Dim, &last_line)
    }

    /// A proposal that waits for votes or for its seal, as an item of a list.
    pub(crate) fn render_waiting_proposal(&self, review: &ChangeReview) -> String {
        let is_accepted = review.votes.as_ref().is_some_and(|votes| votes.is_accepted);
        let state =
            if is_accepted { "has its votes, and is not final yet" } else { "waits for votes" };
        let last_line = format!("{} {state}", review.shown_id().short());
        format!(
            "- {}{}",
            self.render_change(review),
            self.render_indented_lines(TextColor::Dim, &last_line)
        )
    }

    /// Lines below a card.
    pub(crate) fn footer(&self, text: &str) -> String {
        self.render_indented_lines(TextColor::Dim, text)
    }

    /// The text that a person wrote with a request.
    fn render_request_message(&self, key: PublicKey, text: &str) -> String {
        let remark = words![SentencePart::Person(key), ": ", quote_user_text(text)];
        self.render_indented_lines(TextColor::Plain, &sentences::render_text(&remark, self.known))
    }

    fn render_indented_lines(&self, paint: TextColor, text: &str) -> String {
        sanitize(text)
            .lines()
            .map(|line| format!("  {}\n", self.style.paint(paint, line)))
            .collect()
    }
}

/// The id of a proposal and its state.
pub(crate) fn format_id_and_state(operation: &Proposal) -> String {
    let id = operation.shown_id().short();
    let state = standing::describe_proposal_state(operation.state, operation.expires_in);
    match operation.state {
        ProposalState::Open if operation.is_stranded => {
            format!("{id} {}", standing::WOULD_SPLIT_BATCH_LABEL)
        }
        ProposalState::Faulty | ProposalState::Unknown => {
            format!("{id} {state}: {}", operation.cause)
        }
        _ => format!("{id} {state}"),
    }
}

/// How a proposal would make it harder for changes to become final.
pub(crate) fn describe_quorum_warning(operation: &Proposal, known: &KeyNames) -> Option<String> {
    let warning = operation.quorum_warning.as_ref()?;
    Some(standing::describe_quorum_warning(warning, known.reader()).to_text())
}

/// The progress of the page's next seal, if one of these changes waits for it.
pub(crate) fn fetch_next_seal_status(
    context: &mut CommandContext,
    page: &str,
    batches: &[Batch],
    operations: &[Proposal],
) -> Result<Option<PageMachines>> {
    if !any_awaits_seal(batches, operations) {
        return Ok(None);
    }
    context.fetch_page_seal_status(page).map(Some)
}

/// Why accepted changes are not final yet, if there is a known reason.
pub(crate) fn describe_finality_delay(machines: &PageMachines, known: &KeyNames) -> Option<String> {
    let seal = &machines.seal;
    let why = match seal.blocked(known.reader()).or_else(|| seal.held_back(known.people())) {
        Some(advice) => Some(advice.to_text()),
        None if seal.awaited.is_empty() => None,
        None => standing::describe_awaited_signatures(
            &machines.page,
            seal,
            clock::wall_clock_now(),
            known.reader(),
        ),
    };
    why.map(|why| sanitize(&why))
}
