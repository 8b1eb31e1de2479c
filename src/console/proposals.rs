//! Proposals, batches and requests as cards: a sentence, what to look at, the votes as people, and the form that decides.

mod card;
pub mod contents;
mod forms;
mod tally;
mod words;

pub(crate) use card::state_badge;
pub(crate) use contents::{render_details, render_votes_and_details};
pub(crate) use djdns_api::item::VotableItem;
use djdns_api::{proposal::RivalProposal, report::PageSummary, text::display_domain_ascii};
use djdns_base::{id::Id, key::RawKey};
pub(super) use djdns_client::review::ReviewsById;
use djdns_client::{Batch, ClientError, Petition, Proposal, ProposalList, Result};
pub use forms::hidden_field;
pub(crate) use forms::{VotingContext, render_signing_fields};
use maud::{Html, html};
pub(crate) use words::SentenceRenderer;

use super::{
    Console, ConsoleView, FormFields, OwnKey, founding,
    markup::{build_url, format_count, format_number},
    ui::{Icon, back_link, equivalent_command, icon, page_header},
};

/// The most proposals, and the most requests, that are shown for one page (choice: each fills half a screen).
pub(crate) const ITEMS_SHOWN: usize = djdns_api::limits::SHORT_LIST_ROWS;
/// The changes of a batch in one view (choice: some screens).
const BATCH_CHANGES_SHOWN: usize = 100;

/// A short list of the proposals and batches, and the first [`ITEMS_SHOWN`] requests.
pub(crate) fn select_displayed_items<'r>(
    batches: &'r [Batch],
    operations: &'r [Proposal],
    petitions: &'r [Petition],
) -> Vec<VotableItem<'r>> {
    let mut items = VotableItem::list_for_one_screen(batches, operations);
    items.extend(petitions.iter().take(ITEMS_SHOWN).map(VotableItem::Petition));
    items
}

/// Keys as requests have them.
pub(crate) fn to_raw_keys(keys: &[OwnKey]) -> Vec<RawKey> {
    keys.iter().map(|own| own.public.raw()).collect()
}

/// A card for each item.
pub(crate) fn render_cards(
    console: &mut Console<'_>,
    place: VotingContext<'_>,
    items: &[VotableItem<'_>],
) -> Html {
    let rivals = items.iter().flat_map(|item| item.rivals());
    let ids: Vec<Id> = items
        .iter()
        .map(|item| item.vote_target_id())
        .chain(rivals.map(RivalProposal::listed_id))
        .collect();
    let reviews = console.load_or_default(|client| {
        client.fetch_reviews_for_viewers(place.id, &ids, &to_raw_keys(place.seats))
    });
    render_cards_with_reviews(console, place, items, &reviews)
}

/// [`render_cards`] with reviews that the caller has.
pub(crate) fn render_cards_with_reviews(
    console: &mut Console<'_>,
    place: VotingContext<'_>,
    items: &[VotableItem<'_>],
    reviews: &ReviewsById,
) -> Html {
    let media = if reviews.has_albums() { console.find_media_server() } else { None };
    let cards = card::CardRenderer { console, place, reviews, media: media.as_deref() };
    html! { @for item in items { (cards.render_card(*item)) } }
}

/// The open proposals and requests of a page. Empty if there are none.
pub(crate) fn render_open_proposals(
    console: &mut Console<'_>,
    page: &PageSummary,
    seats: &[OwnKey],
) -> Result<Html> {
    let ProposalList { batches, proposals: operations, more, .. } =
        console.client.list_proposals_from_offset(&page.page_id.to_string(), false, 0)?;
    let mut petitions = console.client.petitions(&page.page_id.to_string(), false)?.petitions;
    // During a founding, only the founder decides who joins.
    if petitions.iter().any(|petition| petition.joins_as.is_some())
        && let Some(info) = founding::load_page_if_small(console, page)
        && info.find_founder().is_some()
        && founding::founder_keys(&info, seats).is_empty()
    {
        petitions.retain(|petition| petition.joins_as.is_none());
    }
    let items = select_displayed_items(&batches, &operations, &petitions);
    let unlisted = batches.len() + operations.len() + more + petitions.len() - items.len();
    let name = page.name.to_string();
    let id = page.page_id.to_string();
    let place = VotingContext { page: &name, id: &id, back: "", seats };
    Ok(html! {
        @if !items.is_empty() {
            section .stack #proposals {
                h2 { "Proposals" }
                (requests_link(&page.page_id.to_string(), &petitions))
                (render_cards(console, place, &items))
                @if unlisted > 0 {
                    p .dim { (format_number(unlisted)) " more are not shown. " a href="inbox" { "Votes" } " shows the next proposals as you decide." }
                    (equivalent_command(&["proposals", &display_domain_ascii(&page.name)]))
                }
            }
        }
    })
}

/// Every change of a batch as a sentence.
pub(crate) fn batch_view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let page = query.get("page");
    let id = query.get("batch");
    let batch = Id::from_hex(id).ok_or_else(|| ClientError::not_found("there is no such batch"))?;
    let from: usize = query.get("from").parse().unwrap_or(0);
    let (reviews, total) =
        console.client.fetch_batch_reviews(page, batch, from, BATCH_CHANGES_SHOWN)?;
    let voice = SentenceRenderer::for_console(console);
    let next = from.saturating_add(BATCH_CHANGES_SHOWN);
    let starting = |from: usize| {
        build_url("inbox", &[("page", page), ("batch", id), ("from", &from.to_string())])
    };
    let missing = total.saturating_sub(from).min(BATCH_CHANGES_SHOWN).saturating_sub(reviews.len());
    let lead = html! { "One vote decides all " (format_number(total)) " changes." };
    let main = html! {
        (back_link("inbox", "Votes"))
        (page_header("Changes in this proposal", lead, html! {}))
        ul .card .rows data-still {
            @for review in &reviews {
                li .row { div .row-text .stack { p { (voice.render_proposal_sentence(review)) } (render_details(voice, review)) } }
            }
            @if missing > 0 { li .row { (format_number(missing)) " of these changes have not reached this machine." } }
            @if from >= total { li .row { "There are no more changes." } }
        }
        @if total > BATCH_CHANGES_SHOWN {
            nav .buttons aria-label="More changes" {
                @if from > 0 { a .button .secondary href=(starting(from.min(total).saturating_sub(BATCH_CHANGES_SHOWN))) { (icon(Icon::Back)) "Previous" } }
                @if next < total { a .button .secondary href=(starting(next)) { "Next" (icon(Icon::Forward)) } }
            }
        }
    };
    Ok(ConsoleView::new("Changes in this proposal", main))
}

/// The link to the list of requests, if several for records wait.
pub(crate) fn requests_link(page: &str, requests: &[Petition]) -> Html {
    let count = requests.iter().filter(|request| request.standing.is_some()).count();
    html! {
        @if count > 1 {
            p { a .button .secondary href=(build_url("inbox", &[("requests", page)])) { "Decide " (format_count(count, "request")) " together" } }
        }
    }
}
