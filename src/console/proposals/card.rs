//! The card of one proposal, batch or request.
//!
//! Of a batch it shows ten changes, beginning with the changes of members and of who controls a name. If members have unequal or lent
//! votes, the missing votes depend on who votes, so the card has a range or an estimate. A requested album or site can be previewed only
//! once a member has proposed it.

use djdns_api::{
    sentence::{ChangeReview, SentencePart},
    text::{
        request,
        review::standing,
        sentence::{ReaderContext, words},
        spelling::to_unicode_name,
    },
};
use djdns_base::{key::PublicKey, time::left};
use djdns_client::{Petition, Proposal, ProposalState};
use djdns_governance::owners::owned_name_for_record;
use djdns_page::name::Owner;
use maud::{Html, html};

use super::{
    ReviewsById, SentenceRenderer, VotableItem, VotingContext, contents, forms, tally::render_tally,
};
use crate::{
    Console,
    markup::{
        StatusTone, badge, build_url, format_number, is_blank, render_sentence, render_timestamp,
        render_untrusted_text, strip_root_dot,
    },
    message::render_notice,
    requests::render_request_badge,
    ui::{avatar, collapsible, equivalent_command, notice},
};

/// The data that the cards of one page share.
pub(crate) struct CardRenderer<'c, 's> {
    pub console: &'c Console<'s>,
    pub place: VotingContext<'c>,
    pub reviews: &'c ReviewsById,
    /// The address of the content server.
    pub media: Option<&'c str>,
}

impl CardRenderer<'_, '_> {
    pub(crate) fn render_card(&self, item: VotableItem<'_>) -> Html {
        let voice = SentenceRenderer::for_console(self.console);
        let people = self.console.people;
        let id = item.id();
        let review = self.reviews.get(item.vote_target_id()).or(self.reviews.get(id));
        let (author, summary, diffs) = match item {
            VotableItem::Operation(one) => {
                (one.author, one.subject.in_plain_words(people), vec![(one.id, &one.lines[..])])
            }
            VotableItem::Petition(one) => (
                one.author,
                one.describe_goal_with(to_unicode_name),
                vec![(one.id, &one.lines[..])],
            ),
            VotableItem::Batch(batch) => {
                let diffs =
                    batch.first.iter().map(|proposal| (proposal.id, &proposal.lines[..])).collect();
                (batch.author, format!("{} changes", batch.size()), diffs)
            }
        };
        let expires_in = item.expires_in();
        let votes = review.and_then(|review| review.votes.as_ref());
        let own = votes.map_or(&[][..], |votes| &votes.own);
        let message = match item {
            VotableItem::Petition(petition) => petition.message.as_str(),
            _ => "",
        };
        let is_taken_back = review.is_some_and(|review| review.is_taken_back);
        let needs_votes = votes.is_none_or(|votes| votes.needed.is_some());
        // The lines of a request have all its names.
        let is_several =
            matches!(item, VotableItem::Petition(petition) if petition.parts.len() > 1);
        let records = contents::render_record_changes(review.filter(|_| !is_several), &diffs);
        html! {
            article .card .proposal id={ "p" (id.short()) } tabindex="-1" {
                header {
                    (avatar(&voice.person_name(&review.map_or(author, ChangeReview::sponsor_key))))
                    div {
                        h3 {
                            @match review {
                                Some(review) => { (voice.render_proposal_sentence(review)) }
                                None => { (render_untrusted_text(&voice.person_name(&author))) ": " (render_untrusted_text(&summary)) }
                            }
                        }
                        p .dim .small {
                            (state_badge(item))
                            @if let Some(time) = expires_in.filter(|_| needs_votes) { " Expires in " (left(time.as_secs())) }
                        }
                    }
                }
                @if !message.is_empty() { blockquote { (render_untrusted_text(message)) } }
                @match review {
                    Some(review) => { (self.render_contents(item, review)) }
                    None => {}
                }
                @if let VotableItem::Petition(petition) = item { (contents::render_notes(voice, &request::build_request_notes(petition), true)) }
                (self.render_conflicts(item))
                @if let VotableItem::Operation(operation) = item { (self.render_warnings(operation)) }
                @if let Some(votes) = votes { (render_tally(voice, votes)) }
                (forms::render_own_votes(voice, own))
                @match item {
                    VotableItem::Petition(petition) => { (forms::render_request_decision_form(self.console, self.place, petition)) }
                    _ if item.is_stranded() => {
                        p .dim .small {
                            "This " @if matches!(item, VotableItem::Operation(Proposal { batch: None, .. })) { (standing::WOULD_SPLIT_BATCH_LABEL) } @else { (standing::INCOMPLETE_BATCH_LABEL) }
                            ". Its author can propose it again."
                        }
                    }
                    VotableItem::Operation(Proposal { batch: Some(batch), .. }) => {
                        p {
                            "This is a batch, and one vote decides all its changes. "
                            a href={ (build_url("page", &[("id", self.place.id)])) "#p" (batch.short()) } { "See the whole proposal" }
                        }
                    }
                    _ => { @if expires_in.is_some() { (forms::render_vote_form(self.console, self.place, &id.to_string(), own, is_taken_back)) } }
                }
                @if !is_taken_back { (self.render_correction_link(item, author)) }
                footer {
                    @if !is_blank(&records) { (collapsible(records_title(item), records)) }
                    (self.render_cli_command(item))
                }
            }
        }
    }

    fn render_contents(&self, item: VotableItem<'_>, review: &ChangeReview) -> Html {
        html! {
            (contents::render_details(SentenceRenderer::for_console(self.console), review))
            @if let VotableItem::Batch(batch) = item {
                @if batch.size() > 2 {
                    p { a href=(build_url("inbox", &[("page", self.place.id), ("batch", &batch.id.to_string())])) { "Read all " (format_number(batch.size())) " changes" } }
                }
            }
            @for feature in self.console.features() { (feature.render_proposal_extras(review, self.media)) }
        }
    }

    /// The link by which the user corrects her own proposal of names.
    fn render_correction_link(&self, item: VotableItem<'_>, author: PublicKey) -> Html {
        if self.place.seats.iter().all(|seat| seat.public != author) {
            return html! {};
        }

        let mut names = item.affected_names();
        names.retain(|name| owned_name_for_record(name).is_none());

        let page = ("id", self.place.id);
        let form = |name: &Owner| {
            build_url("page", &[page, ("show", "name"), ("name", &name.to_string())])
        };
        match &names[..] {
            [] => html! {},
            [name] => html! { p { a href=(form(name)) { "Correct this proposal" } } },
            _ => collapsible(
                "Correct one of its names",
                html! { p .cluster { @for name in &names { a href=(form(name)) { (render_untrusted_text(&to_unicode_name(&name.to_string()))) } } } },
            ),
        }
    }

    fn render_conflicts(&self, item: VotableItem<'_>) -> Html {
        let voice = SentenceRenderer::for_console(self.console);
        html! {
            @for rival in item.rivals() {
                (notice(StatusTone::Dim, "", html! { p {
                    (voice.render_text(&words!["This conflicts with ", SentencePart::Possessive(rival.requester.unwrap_or(rival.author)), " "]))
                    a href={ "#p" (rival.listed_id().short()) } {
                        @if rival.requester.is_some() { "request " } @else { "proposal " }
                        @match self.reviews.get(rival.listed_id()) {
                            Some(other) => { (voice.render_proposal_purpose(other)) }
                            None => { (render_untrusted_text(&rival.subject.in_plain_words(self.console.people))) }
                        }
                    }
                    ". Only one of the two can take effect."
                } }))
            }
        }
    }

    /// Warnings, and what an operation waits for besides votes.
    fn render_warnings(&self, operation: &Proposal) -> Html {
        use ProposalState::{Faulty, Outvoted, Passed, Ratified, Withdrawn};
        let state = operation.state;
        let reader = ReaderContext::new(self.console.people);
        let due = operation.seal_due.filter(|due| *due > self.console.now);
        html! {
            @if let Some(warning) = &operation.quorum_warning { (render_notice(StatusTone::Notice, &standing::describe_quorum_warning(warning, reader))) }
            @match state {
                Ratified | Passed => {
                    p .dim .small {
                        @if state == Ratified { "This is in effect. It becomes final " } @else { "This has enough votes. It takes effect " }
                        @match due {
                            Some(due) => { (render_timestamp(due, self.console.now)) "." }
                            None => { "when enough machines have signed it. " a href=(build_url("page", &[("id", self.place.id), ("show", "people")])) { "See how far that is" } }
                        }
                    }
                }
                Outvoted => { p .dim .small { "Another change of the same name takes precedence. To apply this change as well, propose it again." } }
                Withdrawn => { p .dim .small { "An approval opens this proposal again." } }
                Faulty => {
                    (notice(StatusTone::Dim, "This change is not possible", collapsible("Details", html! { p { (render_sentence(&operation.cause.to_string())) } })))
                }
                _ => {}
            }
        }
    }

    /// The command that decides the item, for users who can run it.
    fn render_cli_command(&self, item: VotableItem<'_>) -> Html {
        let page = strip_root_dot(self.place.page);
        let id = self.reviews.get(item.id()).map_or(item.id(), ChangeReview::shown_id).short();
        match item {
            _ if self.console.keys.is_some() && self.place.seats.is_empty() => html! {},
            _ if item.is_stranded() => html! {},
            VotableItem::Operation(Proposal { batch: Some(batch), .. }) => {
                equivalent_command(&["vote", page, &batch.short()])
            }
            VotableItem::Petition(Petition { joins_as: Some(_), author, .. }) => {
                equivalent_command(&["admit", page, &author.to_string()])
            }
            VotableItem::Petition(_) => {
                equivalent_command(&["propose", page, "--from-request", &id])
            }
            _ => equivalent_command(&["vote", page, &id]),
        }
    }
}

fn records_title(item: VotableItem<'_>) -> &'static str {
    match item {
        VotableItem::Batch(batch) if batch.first.len() < batch.size() => {
            "Details of the first changes"
        }
        _ => "Details",
    }
}

/// How far an item is, in a word or two. A batch has a badge for each state of its operations.
pub(crate) fn state_badge(item: VotableItem<'_>) -> Html {
    let of = |state: ProposalState| match state {
        ProposalState::Open => (StatusTone::Dim, "needs votes"),
        ProposalState::Ratified => (StatusTone::Good, "in effect"),
        ProposalState::Passed => (StatusTone::Good, "accepted"),
        ProposalState::Sealed => (StatusTone::Good, "final"),
        ProposalState::Defeated => (StatusTone::Bad, "rejected"),
        ProposalState::Faulty | ProposalState::Dropped => (StatusTone::Bad, "not possible"),
        ProposalState::Outvoted => (StatusTone::Notice, "outvoted"),
        ProposalState::Displaced | ProposalState::Superseded => (StatusTone::Notice, "replaced"),
        ProposalState::Withdrawn => (StatusTone::Dim, "withdrawn"),
        ProposalState::Expired => (StatusTone::Dim, "expired"),
        ProposalState::Waiting | ProposalState::Unknown => (StatusTone::Notice, "waiting"),
    };
    html! {
        @match item {
            _ if item.is_stranded() => { (badge(StatusTone::Notice, "no longer offered")) }
            VotableItem::Petition(petition) => { (badge(StatusTone::Notice, "request")) " " (render_request_badge(petition)) }
            VotableItem::Operation(operation) => { @let (tone, words) = of(operation.state); (badge(tone, words)) }
            VotableItem::Batch(batch) => {
                @for (state, count) in &batch.states {
                    @let (tone, words) = of(*state);
                    @if batch.states.len() == 1 { (badge(tone, words)) } @else { (badge(tone, &format!("{words}: {}", format_number(*count)))) " " }
                }
            }
        }
    }
}
