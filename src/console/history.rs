//! The history of a page, newest first: its final changes as sentences, or every signed statement.
//!
//! Why? and Votes show the same rows.

use djdns_api::{
    change::ChangeTense,
    excerpt::{HistoryCursor, HistoryFilter, HistoryQuery},
    history::{HistoryRow, HistoryRowContents, HistoryRows},
    lookup::NameExplanation,
    report::{PageSummary, history::RowKind},
    review::{FinalChange, Timeline},
    sentence::ChangeReview,
    text::{display_domain, display_domain_ascii, display_page_name},
    timeline::UnseenChanges,
};
use djdns_base::id::Id;
use djdns_client::{
    ClientError, HistoryOptions, Result, pages::history::HistoryPager, timeline, timeline::seen,
};
use djdns_page::name::Owner;
use maud::{Html, html};

use super::{
    Console, FormFields, OwnKey,
    form::TextInput,
    markup::{
        StatusTone, build_url, format_count, format_number, render_domain_name, render_timestamp,
        render_untrusted_text, strip_root_dot,
    },
    proposals::{
        ReviewsById, SentenceRenderer, VotingContext, hidden_field, render_details,
        render_votes_and_details,
    },
    ui::{Icon, avatar, card, equivalent_command, icon, icon_tile, notice, row},
};

/// Changes or events in one view (choice: some screens).
const ENTRIES_SHOWN: usize = 30;
/// Events in the history of one name (choice: a change every week for years).
const NAME_EVENTS_SHOWN: usize = 500;
/// The changes that are listed with a seal among all events (choice: a few lines).
const CHANGES_PER_SEAL_SHOWN: usize = 10;
/// The history of a page with more names and participants is updated rarely (choice: a log of about a megabyte).
const LARGE_PAGE_THRESHOLD: usize = 10_000;

/// A list of the newest final changes of a page. Empty if there are none.
pub(crate) fn render_recent_changes(
    console: &mut Console<'_>,
    page: &PageSummary,
    most: usize,
) -> Html {
    let changes = console
        .client
        .fetch_timeline(&page.page_id.to_string(), None, most)
        .map_or(Vec::new(), |timeline| timeline.changes);
    // Without seats, the rows offer no undo.
    let name = page.name.to_string();
    let id = page.page_id.to_string();
    let place = VotingContext { page: &name, id: &id, back: "", seats: &[] };
    html! {
        @if !changes.is_empty() {
            ul .rows .history { @for change in changes.iter().take(most) { (change_row(console, place, change)) } }
        }
    }
}

/// The rows that have set or removed a name, as items of a `ul.rows`.
pub(crate) fn render_name_history(
    console: &mut Console<'_>,
    explained: &NameExplanation,
    seats: &[OwnKey],
) -> Html {
    let Some(step) = &explained.page else { return html! {} };
    let id = step.page.to_string();
    let name = step.name.to_string();
    let place = VotingContext { page: &name, id: &id, back: "", seats };

    let changes = timeline::fetch_last_changes(console.client, explained);
    html! {
        @for last in &changes {
            @match &last.row {
                Some(change) => (change_row(console, place, change)),
                None => (row(icon_tile(Icon::Info, StatusTone::Dim), html! { "The last change of this name is not stored on this machine" }, html! {}, html! {})),
            }
        }
    }
}

/// A card for each club with the changes that the user has not marked as seen.
pub(crate) fn render_unseen_changes(console: &mut Console<'_>) -> Html {
    let pages = console
        .load_or_default(|client| timeline::fetch_unseen_changes(client, None, ENTRIES_SHOWN));
    html! { @for page in &pages { (render_unseen_card(console, page)) } }
}

fn render_unseen_card(console: &mut Console<'_>, page: &UnseenChanges<ChangeReview>) -> Html {
    let id = page.mark.page.to_string();
    let name = page.name.to_string();
    let seats = console.own_participant_keys(&id);
    let place = VotingContext { page: &name, id: &id, back: "inbox", seats: &seats };

    let history = build_url("page", &[("id", &id), ("show", "history")]);
    let body = html! {
        ul .rows .history { @for change in &page.changes { (change_row(console, place, change)) } }
        @if page.has_more { p { a href=(history) { "Earlier changes" } } }
        form method="post" action="do" {
            (hidden_field("mark", &seen::format_line(&page.mark))) (hidden_field("back", "inbox"))
            button .secondary .small name="act" value="mark-seen" { "Mark as seen" }
        }
    };
    let title = format!("Changed in {} since you last looked", display_page_name(&page.name));
    card(&title, html! {}, body)
}

fn history_url(page: &PageSummary, query: &[(&str, &str)]) -> String {
    build_url("page", &[&[("id", &*page.page_id.to_string()), ("show", "history")], query].concat())
}

pub(crate) fn render_history_section(
    console: &mut Console<'_>,
    page: &PageSummary,
    seats: &[OwnKey],
    query: &FormFields,
) -> Result<Html> {
    if ["events", "from", "name"].iter().any(|field| !query.get(field).is_empty()) {
        return render_event_log(console, page, query);
    }
    let below = query.get("below").parse().ok();
    let Timeline { changes, next, founded, has_gap } =
        console.client.fetch_timeline(&page.page_id.to_string(), below, ENTRIES_SHOWN)?;
    let name = page.name.to_string();
    let id = page.page_id.to_string();
    let place = VotingContext { page: &name, id: &id, back: "", seats };
    let all = html! { a href=(history_url(page, &[("events", "all")])) { "All events" } };
    let founding = html! { (render_domain_name(&page.name)) " was founded with " (format_count(founded.1, "member")) };
    // An update can read the founding of a large page. Earlier changes stay as they are.
    let is_large = page.entries + page.participants > LARGE_PAGE_THRESHOLD;
    let body = html! {
        ul .rows .history data-still[below.is_some()] data-live=[is_large.then_some("30000")] {
            @for change in &changes { (change_row(console, place, change)) }
            @if next.is_none() {
                @if has_gap { (row(icon_tile(Icon::Info, StatusTone::Dim), html! { "Earlier changes are not stored on this machine" }, html! {}, html! {})) }
                (row(icon_tile(Icon::Page, StatusTone::Good), founding, render_timestamp(founded.0, console.now), html! {}))
            }
        }
        @if let Some(next) = next {
            a .button .secondary href=(history_url(page, &[("below", &next.to_string())])) { "Earlier changes" }
        }
    };
    Ok(html! {
        @if page.soft_entries > 0 && below.is_none() {
            (notice(StatusTone::Dim, "", html! { p {
                (format_count(page.soft_entries, "changed name")) " will be listed here once final. "
                a href=(build_url("page", &[("id", &page.page_id.to_string()), ("show", "people")])) { "See how far that is" }
            } }))
        }
        (card("Final changes", all, body))
        (equivalent_command(&["page", "history", &display_domain_ascii(&page.name), "--diff"]))
    })
}

fn change_row(
    console: &Console<'_>,
    place: VotingContext<'_>,
    change: &FinalChange<ChangeReview>,
) -> Html {
    let people = console.people.with_replaced_keys(&change.replaced_keys);
    let voice = SentenceRenderer::for_console(console).with_people(&people);

    let review = &change.review;
    let about = html! {
        p { (render_timestamp(change.time, console.now)) }
        (render_votes_and_details(voice, review))
        @if change.can_undo && !place.seats.is_empty() { (render_undo_form(console, place, review.id)) }
    };
    row(
        avatar(&voice.person_name(&review.sponsor_key())),
        voice.render_proposal_sentence(review),
        about,
        html! {},
    )
}

fn render_undo_form(console: &Console<'_>, place: VotingContext<'_>, id: Id) -> Html {
    let form = console.form_state(&format!("undo-{id}"));
    html! {
        details .fold .undo id={ "undo-" (id.short()) } open[form.is_refused()] {
            summary { "Undo" }
            div {
                form method="post" action="do" {
                    (hidden_field("act", "revert")) (hidden_field("page", place.id)) (hidden_field("id", &id)) (form.render_form_name_field())
                    (hidden_field("back", place.back))
                    (form.render_text_input(TextInput::new("reason", "Reason (optional)")))
                    (form.render_signing_fields(place.seats))
                    button .secondary .small { (icon(Icon::Undo)) "Propose to undo this change" }
                }
                (equivalent_command(&["propose", strip_root_dot(place.page), "revert", &id.short()]))
            }
        }
    }
}

/// Every statement and seal, with proposals that did not become final, forks and snapshots.
fn render_event_log(
    console: &mut Console<'_>,
    page: &PageSummary,
    query: &FormFields,
) -> Result<Html> {
    let position = |text: &str| {
        let (log, before) = text.split_once('-')?;
        Some(HistoryCursor { log: log.parse().ok()?, before: before.parse().ok()? })
    };
    let from = position(query.get("events"));
    let of = HistoryQuery { from, count: ENTRIES_SHOWN, ..HistoryQuery::default() };
    let (id, name) = (page.page_id.to_string(), query.get("name"));
    let (part, title) = if name.is_empty() {
        (console.client.fetch_history_chunk(&id, of)?, "All events".to_owned())
    } else {
        let owner = Owner::parse(name, &page.name).map_err(ClientError::refused)?;
        let title = format!(
            "Changes of {}",
            display_domain(owner.at(&page.name).map_err(ClientError::refused)?)
        );
        let options = HistoryOptions { diff: false, limit: Some(NAME_EVENTS_SHOWN) };
        let rows = HistoryPager::new(&id, &options)
            .with_filter(HistoryFilter::Name(owner))
            .fetch_remaining(console.client)?;
        (HistoryRows { rows, next: None }, title)
    };
    let ids = part.rows.iter().flat_map(|event| {
        event.described(CHANGES_PER_SEAL_SHOWN).chain(is_ballot(event).then_some(event.id))
    });
    let reviews = console.client.fetch_reviews(&page.page_id.to_string(), ids)?;
    let body = html! {
        ul .rows .history { @for event in &part.rows { (event_row(console, event, &reviews)) } }
        @if part.rows.is_empty() { p .dim { "The history on this machine has no change of this name." } }
        @if part.rows.len() == NAME_EVENTS_SHOWN { p .dim { "Earlier changes are under “Final changes”." } }
        @if let Some(HistoryCursor { log, before }) = part.next {
            a .button .secondary href=(history_url(page, &[("events", &format!("{log}-{before}"))])) { "Earlier events" }
        }
    };
    Ok(html! {
        (card(&title, html! { a href=(history_url(page, &[])) { "Final changes" } }, body))
        (equivalent_command(&["page", "history", &display_domain_ascii(&page.name), "--diff"]))
    })
}

fn is_ballot(event: &HistoryRow) -> bool {
    event.kind == RowKind::Ballot
}

fn event_row(console: &Console<'_>, event: &HistoryRow, reviews: &ReviewsById) -> Html {
    let voice = SentenceRenderer::for_console(console);
    let people = console.people;
    let describe = |id: Id, tense: ChangeTense, summary: String| match reviews.get(id) {
        Some(review) => voice.render_proposal_sentence(&ChangeReview { tense, ..review.clone() }),
        None => render_untrusted_text(&summary),
    };
    let in_words = |contents: &HistoryRowContents| match contents {
        HistoryRowContents::Operation { subject, .. } => Some(subject.in_plain_words(people)),
        HistoryRowContents::Founding { name, participants } => Some(format!(
            "{} was founded with {}",
            display_page_name(name),
            format_count(*participants, "member")
        )),
        _ => None,
    };
    let applied = event.seal.as_ref().map_or(&[][..], |seal| &seal.applied);
    let about = html! {
        p {
            (render_untrusted_text(event.kind.as_str())) " " code { (event.id.short()) }
            @if let Some(author) = &event.author { " by " (render_untrusted_text(&people.person(author))) }
            @if let Some(request) = &event.request { " · request " code { (request.id.short()) } }
            @if let Some(at) = event.time { " · " (render_timestamp(at, console.now)) }
        }
        @if let Some(review) = reviews.get(event.id) { (render_details(voice, &ChangeReview { tense: ChangeTense::Wanted, ..review.clone() })) }
        @if !applied.is_empty() {
            ul {
                @for (id, contents) in applied.iter().take(CHANGES_PER_SEAL_SHOWN) { li { (describe(*id, ChangeTense::Done, in_words(contents).unwrap_or_else(|| contents.summary(people)))) } }
                @if applied.len() > CHANGES_PER_SEAL_SHOWN { li { "and " (format_number(applied.len() - CHANGES_PER_SEAL_SHOWN)) " more" } }
            }
        }
    };
    let picture = match &event.author {
        Some(author) => avatar(&people.person(author)),
        None if event.kind == RowKind::Fork => icon_tile(Icon::Warning, StatusTone::Bad),
        None => icon_tile(Icon::Page, StatusTone::Dim),
    };
    let tense = if is_ballot(event) { ChangeTense::Done } else { ChangeTense::Wanted };
    row(
        picture,
        describe(
            event.id,
            tense,
            in_words(&event.contents).unwrap_or_else(|| event.summary(people)),
        ),
        about,
        html! {},
    )
}
