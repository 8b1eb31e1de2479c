//! The everyday view of proposals, batches and requests: the sentence, the votes by name, and the state.
//!
//! With `--details`, commands print tables instead.

use std::sync::LazyLock;

use super::diff_paint;
use crate::{
    api::{
        item::VotableItem,
        people::ProposalWithSetback,
        proposal::any_awaits_seal,
        report::machines::PageMachines,
        review::FinalChange,
        sentence::{ChangeReview, SentencePart},
    },
    cli::{
        context::Context,
        output::{Paint, Style, clean},
        sentences,
    },
    client::{
        Batch, Petition, Proposal, ProposalState, Result, notices::ObjectedProposal, review::ReviewsById,
        signing::KeyNames,
    },
    clock,
    limits::REVIEW_PARTS_MAX,
    text::{
        change::{diff, key_text, own_proposal, quoted},
        plain_text::list_item,
        proposal::states,
        request,
        review::standing,
        sentence::{Reader, words},
        shell_word::typed_page,
    },
    time::{left, since},
};

pub(crate) struct Cards<'a> {
    pub known: &'a KeyNames,
    pub reviews: &'a ReviewsById,
    pub style: Style,
}

impl<'a> Cards<'a> {
    /// For cards whose reviews the caller passes.
    pub(crate) fn new(known: &'a KeyNames, style: Style) -> Cards<'a> {
        static NONE: LazyLock<ReviewsById> = LazyLock::new(ReviewsById::default);
        Cards { known, reviews: &NONE, style }
    }

    /// A card for each item. `None` if an item has no review.
    pub(crate) fn all(
        &self,
        page: &str,
        batches: &[Batch],
        operations: &[Proposal],
        petitions: &[Petition],
    ) -> Option<String> {
        let card = |item| match item {
            VotableItem::Batch(batch) => self.batch(page, batch),
            VotableItem::Operation(operation) => self.alone(operation),
            VotableItem::Petition(petition) => self.petition(petition),
        };
        VotableItem::list_all(batches, operations, petitions).into_iter().map(card).collect()
    }

    /// The card of an operation outside a list. If a batch decides it, the card has the batch's id, and its review if that is loaded.
    pub(crate) fn operation(&self, operation: &Proposal) -> Option<String> {
        let Some(batch) = operation.deciding_batch() else { return self.alone(operation) };
        let review = self.reviews.get(batch).or(self.reviews.get(operation.id))?;

        let state = if operation.is_stranded {
            standing::INCOMPLETE
        } else {
            "is the batch with this change. One vote decides all its changes"
        };
        Some(self.operation_with(operation, review, &format!("{} {state}", batch.short())))
    }

    fn alone(&self, operation: &Proposal) -> Option<String> {
        Some(self.operation_with(operation, self.reviews.get(operation.id)?, &state(operation)))
    }

    fn operation_with(&self, operation: &Proposal, review: &ChangeReview, last_line: &str) -> String {
        let mut out = self.change(review);
        if let Some(warning) = warning(operation, self.known) {
            out += &self.lines(Paint::Notice, &format!("Warning: {warning}"));
        }
        out += &self.conflicts(VotableItem::Operation(operation));
        out + &self.lines(Paint::Dim, last_line)
    }

    fn conflicts(&self, item: VotableItem<'_>) -> String {
        let mut out = String::new();
        for rival in item.rivals() {
            let author = self.known.display_name(&rival.author);
            let id = rival.listed_id().short();
            let conflict = format!(
                "This conflicts with {author}'s proposal {id}. Only one of them can become final."
            );
            out += &self.lines(Paint::Notice, &conflict);
        }
        out
    }

    fn batch(&self, page: &str, batch: &Batch) -> Option<String> {
        let mut out = self.change(self.reviews.get(batch.id)?);
        let id = batch.id.short();
        if batch.size() > REVIEW_PARTS_MAX {
            let all = format!(
                "To list every change: `djdns proposals {} --batch {id}`",
                typed_page(page)
            );
            out += &self.lines(Paint::Dim, &all);
        }
        out += &self.conflicts(VotableItem::Batch(batch));

        let has_effect = batch.states.iter().any(|(state, _)| state.is_accepted());
        let state = match batch.states[..] {
            _ if batch.is_stranded && !has_effect => standing::INCOMPLETE.to_owned(),
            [(only, _)] if only != ProposalState::Unknown => {
                standing::state(only, batch.expires_in)
            }
            _ => format!("has changes in several states: {}", states(batch)),
        };
        Some(out + &self.lines(Paint::Dim, &format!("{id} {state}")))
    }

    fn petition(&self, petition: &Petition) -> Option<String> {
        let mut out = self.change(self.reviews.get(petition.id)?);
        out += &sentences::notes(&request::notes(petition), "  ", self.known, self.style);
        if !petition.message.is_empty() {
            out += &self.remark(&petition.author.to_string(), &petition.message);
        }
        let id = petition.id.short();
        let left = left(petition.expires_in.as_secs());
        Some(out + &self.lines(Paint::Dim, &format!("{id} is a request, and expires in {left}")))
    }

    /// The sentence with its notes, the files of a site, and the votes.
    pub(crate) fn change(&self, review: &ChangeReview) -> String {
        let sentence = sentences::line(&review.sentence(self.known.reader()), self.known);
        format!("{}\n{}", self.style.paint(Paint::Bold, &sentence), self.body(review))
    }

    /// All that a card has below its first line: the changes, the notes, and the votes with their reasons.
    pub(crate) fn body(&self, review: &ChangeReview) -> String {
        let mut out = sentences::contents(review, self.known, self.style);
        for line in review.diffs.iter().flat_map(|diff| &diff.site).flat_map(diff::site_files) {
            let line = self.style.paint(diff_paint(&line), &clean(line.to_string().trim_start()));
            out += &format!("  {line}\n");
        }
        let Some(votes) = &review.votes else { return out };
        out += &self.lines(Paint::Plain, &votes.line(self.known.reader()));
        for reason in votes.reasons() {
            out += &self.lines(Paint::Plain, &sentences::line(&reason, self.known));
        }
        out
    }

    /// A row of the timeline: the change, its votes, and when it became final.
    pub(crate) fn final_change(&self, change: &FinalChange<ChangeReview>) -> String {
        let since = since(change.time.0, clock::now());
        let state = format!("{} is final since {since}", change.review.id.short());
        let known = &self.known.with_replaced_keys(&change.replaced_keys);
        Cards { known, ..*self }.change(&change.review) + &self.lines(Paint::Dim, &state)
    }

    /// The user's proposal that has failed or is held up, with the cause and the command that takes it further.
    pub(crate) fn setback(&self, own: &ProposalWithSetback) -> String {
        let author = key_text(own.change.author);
        let reader = Reader { people: self.known.people(), own: Some(&author) };
        let lines = own_proposal::setback(own).into_iter().map(|text| text.line(reader));
        let lines = Vec::from_iter(lines).join("\n");

        let mut out = self.style.paint(Paint::Notice, &list_item(&lines));
        out += &self.body(&own_proposal::card(own));
        out + &self.lines(Paint::Notice, &own_proposal::remedy(own).unwrap_or_default())
    }

    /// The user's open proposal that a member has rejected.
    pub(crate) fn objected(&self, ObjectedProposal { page, review, .. }: &ObjectedProposal) -> String {
        let id = review.id.short();
        let withdraw = format!("djdns vote {} {id} --withdraw", typed_page(page));
        let last_line = format!(
            "{id} waits for votes. Correct it with a new change, or take it back: `{withdraw}`"
        );

        let mut out = self.style.paint(Paint::Notice, &list_item(own_proposal::OBJECTION));
        out += &format!("  {}", self.change(review));
        out + &self.lines(Paint::Dim, &last_line)
    }

    /// A proposal that waits for votes or for its seal, as an item of a list.
    pub(crate) fn waiting(&self, review: &ChangeReview) -> String {
        let is_accepted = review.votes.as_ref().is_some_and(|votes| votes.is_accepted);
        let state =
            if is_accepted { "has its votes, and is not final yet" } else { "waits for votes" };
        let last_line = format!("{} {state}", review.id.short());
        format!("- {}{}", self.change(review), self.lines(Paint::Dim, &last_line))
    }

    /// Lines below a card.
    pub(crate) fn footer(&self, text: &str) -> String {
        self.lines(Paint::Dim, text)
    }

    /// The text that a person wrote with a request.
    fn remark(&self, key: &str, text: &str) -> String {
        let remark = words![SentencePart::Person(key.to_owned()), ": ", quoted(text)];
        self.lines(Paint::Plain, &sentences::line(&remark, self.known))
    }

    fn lines(&self, paint: Paint, text: &str) -> String {
        clean(text).lines().map(|line| format!("  {}\n", self.style.paint(paint, line))).collect()
    }
}

/// The id of a proposal and its state.
pub(crate) fn state(operation: &Proposal) -> String {
    let id = operation.id.short();
    let state = standing::state(operation.state, operation.expires_in);
    match operation.state {
        ProposalState::Open if operation.is_stranded => format!("{id} {}", standing::WOULD_SPLIT),
        ProposalState::Faulty | ProposalState::Unknown => {
            format!("{id} {state}: {}", operation.cause)
        }
        _ => format!("{id} {state}"),
    }
}

/// How a proposal would make it harder for changes to become final.
pub(crate) fn warning(operation: &Proposal, known: &KeyNames) -> Option<String> {
    let warning = operation.quorum_warning.as_ref()?;
    Some(standing::warning(warning, known.reader()).to_string())
}

/// The progress of the page's next seal, if one of these changes waits for it.
pub(crate) fn next_seal(
    context: &mut Context,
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
pub(crate) fn delay(machines: &PageMachines, known: &KeyNames) -> Option<String> {
    let seal = &machines.seal;
    let why = match seal.blocked(known.reader()).or_else(|| seal.held_back(known.people())) {
        Some(advice) => Some(advice.to_string()),
        None if seal.awaited.is_empty() => None,
        None => standing::signatures(&machines.page, seal, clock::timestamp(), known.reader()),
    };
    why.map(|why| clean(&why))
}
