//! The waiting requests of one page as a list, in which a moderator filters them and decides many at once.

use djdns_api::text::spelling::to_unicode_name;
use djdns_api::{petition::mark::TriageMark, sentence::ChangeReview, text::request};
use djdns_client::{Petition, PetitionList, Result, moderation::RequestFilter};
use maud::{Html, html};

use super::{
    Console, ConsoleView, FormFields,
    form::TextInput,
    markup::{
        StatusTone, badge, format_count, format_number, render_untrusted_text, strip_root_dot,
    },
    proposals::{SentenceRenderer, contents, hidden_field, render_details},
    ui::{Icon, back_link, empty_state, equivalent_command, icon, labelled_field, page_header},
};

/// The requests in one view (choice: with their owners, they fit into the default number of slots).
const REQUESTS_SHOWN: usize = 100;

/// The mark of a request as a badge.
pub(crate) fn render_request_badge(request: &Petition) -> Html {
    let tone = |mark: TriageMark| match mark {
        TriageMark::FromOwner | TriageMark::ProvedSeal => StatusTone::Good,
        TriageMark::NotFromOwner | TriageMark::UnprovedSeal => StatusTone::Bad,
        TriageMark::Contested | TriageMark::Outdated | TriageMark::NoOwner => StatusTone::Notice,
        TriageMark::New | TriageMark::Join => StatusTone::Dim,
    };
    let mark = request.triage_mark().filter(|mark| *mark != TriageMark::Join);
    html! { @if let Some(mark) = mark { (badge(tone(mark), mark.label())) } }
}

pub(crate) fn view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let id = query.get("requests");
    let text = query.get("find").to_owned();
    let PetitionList { page, mut petitions } = console.client.petitions(id, false)?;
    petitions.retain(|request| request.standing.is_some());
    let filter = RequestFilter {
        mark: TriageMark::parse(query.get("only")),
        text,
        ..RequestFilter::default()
    };
    let matching: Vec<&Petition> =
        petitions.iter().filter(|petition| filter.matches(petition)).collect();
    let shown = &matching[..matching.len().min(REQUESTS_SHOWN)];
    let reviews = console.client.fetch_reviews(id, shown.iter().map(|request| request.id))?;
    let seats = console.own_participant_keys(id);
    let form = console.form_state("requests");
    let voice = SentenceRenderer::for_console(console);
    let lead = html! { @if !petitions.is_empty() { (format_count(petitions.len(), "request")) " (" (request::format_mark_counts(&petitions)) ")" } };
    let is_checked = |request: &Petition| {
        let is_kept = || form.has_value("request", &request.id.to_string());
        if form.is_refused() { is_kept() } else { filter.includes_in_decision(request, true) }
    };
    let title = format!("Requests to {}", djdns_api::text::display_domain(&page));
    let main = html! {
        (back_link("inbox", "Votes"))
        (page_header(&title, lead, html! {}))
        (render_filters(id, &filter))
        @if shown.is_empty() {
            (empty_state(Icon::Success, if petitions.is_empty() { "No request waits" } else { "No request matches" }, "", html! {}))
        } @else {
            // The list must not change between reading and deciding.
            form .card method="post" action="do" data-still {
                button disabled hidden {}
                (hidden_field("page", id)) (form.render_form_name_field())
                ul .rows {
                    @for request in shown {
                        (render_request_row(voice, request, reviews.get(request.id), (!seats.is_empty()).then(|| is_checked(request))))
                    }
                }
                @if matching.len() > REQUESTS_SHOWN { p .dim { (format_number(matching.len() - REQUESTS_SHOWN)) " more will appear as you decide." } }
                @if !seats.is_empty() {
                    (form.render_text_input(TextInput::new("reason", "Reason").with_hint("Needed to refuse. The senders of refused requests can read it.")))
                    (form.render_signing_fields(&seats))
                    div .buttons {
                        button name="act" value="approve-requests" { (icon(Icon::Check)) "Approve the selected" }
                        button .secondary name="act" value="refuse-requests" { (icon(Icon::Cross)) "Refuse the selected" }
                    }
                }
            }
        }
        (equivalent_command(&["requests", strip_root_dot(&page)]))
    };
    Ok(ConsoleView::new(super::markup::sanitize(&title), main))
}

fn render_filters(page: &str, filter: &RequestFilter) -> Html {
    let marks = html! {
        select name="only" {
            option value="" { "all requests" }
            @for mark in TriageMark::ALL.into_iter().filter(|mark| *mark != TriageMark::Join) {
                option value=(mark.as_str()) selected[filter.mark == Some(mark)] { (mark.label()) }
            }
        }
    };
    html! {
        form .find role="search" action="inbox" {
            (hidden_field("requests", page))
            (labelled_field("Name, address or words", html! { input type="search" name="find" value=(filter.text) autocomplete="off"; }, "", ""))
            (labelled_field("Show", marks, "", ""))
            button .secondary { (icon(Icon::Search)) "Filter" }
        }
    }
}

/// `is_checked` is `None` for a user who cannot decide.
fn render_request_row(
    voice: SentenceRenderer<'_>,
    request: &Petition,
    review: Option<&ChangeReview>,
    is_checked: Option<bool>,
) -> Html {
    let sentence = review.map_or_else(
        || render_untrusted_text(&request.describe_goal_with(to_unicode_name)),
        |review| voice.render_proposal_sentence(review),
    );
    // The badge says enough about a routine request.
    let is_routine = request.triage_mark() == Some(TriageMark::New)
        && request.related.is_empty()
        && request.side_effects.is_empty()
        && request.zone_sender.is_none()
        && request.rejected_in.is_none();
    html! {
        li .row id={ "p" (request.id.short()) } {
            div .row-text {
                @match is_checked {
                    Some(is_checked) => {
                        label .check { input type="checkbox" name="request" value=(request.id) checked[is_checked]; span { (sentence) } }
                    }
                    None => { p { (sentence) } }
                }
                div .row-details {
                    @if !request.message.is_empty() { blockquote { (render_untrusted_text(&request.message)) } }
                    @if let Some(review) = review { (render_details(voice, review)) }
                    @if !is_routine || !request.checked_links.is_empty() { (contents::render_notes(voice, &request::build_request_notes(request), true)) }
                }
            }
            div .row-end { code { (request.id.short()) } (render_request_badge(request)) }
        }
    }
}
