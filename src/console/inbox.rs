//! Proposals that wait for the user's vote, the user's own votes, and the user's requests.

use std::collections::HashSet;

use djdns_api::text::spelling::to_unicode_name;
use djdns_api::{
    petition::RequestProgress,
    proposal::VotedProposals,
    report::RemovalReport,
    sentence::ChangeReview,
    text::{review::standing, sentence::ReaderContext},
};
use djdns_base::util::{message::Message, sort::CompactSort};
use djdns_client::{Id, Inbox, PageInbox, Petition, PetitionState, PublicKey, Result};
use maud::{Html, html};

use super::{
    Console, ConsoleView, FormFields, KEY_LOOKUPS_MAX, OwnKey,
    markup::{
        StatusTone, badge, build_url, format_count, format_number, is_blank, render_domain_name,
        render_untrusted_text, strip_root_dot,
    },
    proposals,
    proposals::{
        ReviewsById, SentenceRenderer, VotableItem, VotingContext, hidden_field,
        render_signing_fields, render_votes_and_details, to_raw_keys,
    },
    ui::{
        Icon, avatar, card, collapsible, copy_box, empty_state, equivalent_command, icon, notice,
        page_header, row,
    },
};
use crate::message::render_notice;

/// The user's requests that are listed (choice: a screen).
const REQUESTS_SHOWN: usize = 10;

fn own_keys<'s>(console: &Console<'s>) -> &'s [OwnKey] {
    let keys = console.keys.unwrap_or_default();
    &keys[..keys.len().min(KEY_LOOKUPS_MAX)]
}

/// The inboxes of the user's keys.
fn load_inboxes(console: &mut Console<'_>) -> Result<Vec<Inbox>> {
    let mut inboxes = Vec::new();
    for key in to_raw_keys(own_keys(console)) {
        inboxes.push(console.client.inbox_for_key(key)?);
    }
    Ok(inboxes)
}

/// The number of proposals, batches and requests that wait for the user's keys.
pub(crate) fn count_waiting_items(console: &mut Console<'_>) -> usize {
    let keys = to_raw_keys(own_keys(console));
    console.load_or_default(|client| client.count_waiting(keys))
}

/// The items that wait on one page for any of the user's keys.
struct PageInboxItems<'i> {
    page: &'i PageInbox,
    items: Vec<VotableItem<'i>>,
    /// The number of items that are left out.
    more: usize,
}

fn group_by_page(inboxes: &[Inbox]) -> Vec<PageInboxItems<'_>> {
    let mut pages: Vec<PageInboxItems<'_>> = Vec::new();
    for page in inboxes.iter().flat_map(|inbox| &inbox.pages) {
        let mut items =
            proposals::select_displayed_items(&page.batches, &page.proposals, &page.petitions);
        let all = page.batches.len() + page.proposals.len() + page.petitions.len();
        let more = all + page.more - items.len();
        match pages.iter_mut().find(|known| known.page.page_id == page.page_id) {
            Some(known) => {
                items.retain(|item| known.items.iter().all(|other| other.id() != item.id()));
                known.items.extend(items);
                known.more = known.more.max(more);
            }
            None => pages.push(PageInboxItems { page, items, more }),
        }
    }
    pages.retain(|page| !page.items.is_empty());
    pages
}

/// A list of the first things that wait. Each leads to its card. Empty if nothing waits.
pub(crate) fn render_waiting_rows(console: &mut Console<'_>, most: usize) -> Html {
    let inboxes = load_inboxes(console).unwrap_or_default();
    let keys = to_raw_keys(own_keys(console));
    let mut rows = Vec::new();
    for PageInboxItems { page, items, .. } in group_by_page(&inboxes) {
        let ids: Vec<Id> = items.iter().take(most - rows.len()).map(|item| item.id()).collect();
        let reviews = console.load_or_default(|client| {
            client.fetch_reviews_for_viewers(&page.page_id.to_string(), &ids, &keys)
        });
        let voice = SentenceRenderer::for_console(console);
        for (id, review) in ids.iter().filter_map(|id| Some((id, reviews.get(*id)?))) {
            let title = html! { a href={ "inbox#p" (id.short()) } { (voice.render_proposal_sentence(review)) } };
            let about = html! {
                @if review.votes.is_none() { p { "A request to " (render_domain_name(&page.name)) } }
                (render_votes_and_details(voice, review))
            };
            let picture = avatar(&voice.person_name(&review.sponsor_key()));
            rows.push(row(picture, title, about, icon(Icon::Forward)));
        }
    }
    html! { @if !rows.is_empty() { ul .rows .waiting { @for row in rows { (row) } } } }
}

pub(crate) fn view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    if !query.get("batch").is_empty() {
        return proposals::batch_view(console, query);
    }
    if !query.get("requests").is_empty() {
        return super::requests::view(console, query);
    }
    if console.keys.is_none() {
        let text = "To vote with your keys, open the console with this command.";
        let main = html! {
            (page_header("Votes", html! {}, html! {}))
            (empty_state(Icon::Vote, "This address is read-only", text, copy_box("the command", "djdns open")))
        };
        return Ok(ConsoleView::new("Votes", main));
    }
    let inboxes = load_inboxes(console)?;
    let requests = console.client.own_petitions()?;
    let pages = group_by_page(&inboxes);
    let count: usize = pages.iter().map(|page| page.items.len() + page.more).sum();
    let shown: HashSet<Id> =
        pages.iter().flat_map(|page| &page.items).map(|item| item.id()).collect();
    let renewals = super::successors::render_undecided_cards(console);
    let lead = html! { @if count > 0 { (format_count(count, "vote")) @if count == 1 { " waits" } @else { " wait" } " for you." } };
    let main = html! {
        (page_header("Votes", lead, html! {
            @if !own_keys(console).is_empty() { a .button .secondary href="undo" { (icon(Icon::Undo)) "Undo my latest proposal" } }
        }))
        (renewals)
        @for inbox in &inboxes { (render_key_notices(console, inbox)) }
        (super::setbacks::render_setback_notices(console))
        (super::name_notices::render_name_notices(console))
        (super::lending::render_loan_notices(console))
        @if own_keys(console).is_empty() {
            (empty_state(Icon::Vote, "Nothing to vote on yet", "You vote on the changes of a club that you belong to.", html! {
                a .button href="./" { "Found or join a club" }
            }))
        } @else if count == 0 && is_blank(&renewals) {
            (empty_state(Icon::Success, "Nothing waits for your vote", "Proposals appear here as your friends make them.", html! {
                a .button .secondary href="pages" { "Propose a change" }
            }))
        }
        @for page in &pages { (render_page_items(console, page)) }
        @if !own_keys(console).is_empty() { (super::history::render_unseen_changes(console)) }
        (render_voted_proposals(console, &shown))
        (render_own_requests(console, &requests))
        (render_own_keys(own_keys(console)))
        (equivalent_command(&["inbox"]))
    };
    Ok(ConsoleView::new("Votes", main))
}

fn render_page_items(console: &mut Console<'_>, waiting: &PageInboxItems<'_>) -> Html {
    let PageInboxItems { page, items, more } = waiting;
    let name = page.name.to_string();
    let id = page.page_id.to_string();
    let seats = console.own_participant_keys(&id);
    let place = VotingContext { page: &name, id: &id, back: "inbox", seats: &seats };
    html! {
        section .stack id={ "waiting-" (page.page_id.short()) } {
            h2 { a .page-name href=(build_url("page", &[("id", &id)])) { (render_domain_name(&page.name)) } }
            (proposals::requests_link(&id, &page.petitions))
            (proposals::render_cards(console, place, items))
            @if *more > 0 { p .dim { (format_number(*more)) " more will appear as you decide." } }
        }
    }
}

/// Notices for a key, besides proposals: hosting and removals.
fn render_key_notices(console: &mut Console<'_>, inbox: &Inbox) -> Html {
    let own: Vec<OwnKey> =
        own_keys(console).iter().filter(|own| own.public == inbox.key).cloned().collect();
    let people = console.people;
    let reader = ReaderContext::new(people);
    let unsealed: Vec<Message> =
        inbox.obstacles.iter().map(|data| standing::describe_obstacle(data, reader)).collect();
    html! {
        @for page in &inbox.unhosted {
            (console.render_dismissible(&format!("no machine {page} {}", inbox.key), notice(StatusTone::Notice, &format!("You have no machine in {} yet", djdns_api::text::display_domain(page)), html! {
                p { "Changes become final when enough members' machines sign them." }
                form method="post" action="do" {
                    (hidden_field("page", page)) (hidden_field("back", "inbox")) (render_signing_fields(&own))
                    button name="act" value="host" { "Use this machine" }
                }
                (equivalent_command(&["host", strip_root_dot(page)]))
            })))
        }
        @for why in &unsealed { (console.render_dismissible(&why.fact, render_notice(StatusTone::Notice, why))) }
        (render_removal_notices(console, &inbox.removed))
    }
}

/// Says in which clubs a key of the user is no longer a member.
pub(crate) fn render_removal_notices(console: &Console<'_>, removals: &[RemovalReport]) -> Html {
    let is_own = |key: &PublicKey| own_keys(console).iter().any(|own| own.public == *key);
    html! {
        @for one in removals {
            @let page = render_domain_name(&one.page);
            @let proposal = html! {
                ", as " (render_untrusted_text(&console.people.person(&one.by))) " proposed"
                @if !one.reason.is_empty() { ": " (render_untrusted_text(&one.reason)) } "."
            };
            (console.render_dismissible(&format!("removed {}", one.id), notice(StatusTone::Dim, "", html! { p {
                @match &one.replaced_by {
                    Some(new) if is_own(new) => { "Your new key has replaced your old key in " (page) "." }
                    Some(_) => { "Another key has replaced your key in " (page) (proposal) " If that key is not yours, ask the other members." }
                    None if is_own(&one.by) => { "You have left " (page) "." }
                    None => { "You are no longer a member of " (page) (proposal) }
                }
                " Its names still work here."
            } })))
        }
    }
}

/// The proposals that the user has voted on, unless they are `shown` already: cards while the vote can be
/// changed, and then rows.
fn render_voted_proposals(console: &mut Console<'_>, shown: &HashSet<Id>) -> Html {
    let keys = to_raw_keys(own_keys(console));
    let pages = console.load_or_default(|client| client.list_voted_proposals(keys));
    let mut cards = Vec::new();
    let mut rows = Vec::new();
    let mut longer = Vec::new();
    for VotedProposals { page_id, changes, list, has_more } in pages {
        let mut items = proposals::select_displayed_items(&list.batches, &list.proposals, &[]);
        if has_more || items.len() < list.batches.len() + list.proposals.len() {
            longer.push((
                build_url(
                    "page",
                    &[("id", &page_id.to_string()), ("show", "history"), ("events", "all")],
                ),
                list.page.clone(),
            ));
        }
        items.retain(|item| !shown.contains(&item.id()));
        items.sort_compact_by_key(|item| changes.iter().position(|change| change.id == item.id()));
        let (open, ended): (Vec<VotableItem<'_>>, Vec<VotableItem<'_>>) =
            items.into_iter().partition(|item| item.expires_in().is_some());
        let page_id = page_id.to_string();
        let reviews = ReviewsById::from(ChangeReview::all(changes));
        let seats = console.own_participant_keys(&page_id);
        let place = VotingContext { page: &list.page, id: &page_id, back: "inbox", seats: &seats };
        cards.extend(
            (!open.is_empty())
                .then(|| proposals::render_cards_with_reviews(console, place, &open, &reviews)),
        );
        rows.extend(ended.into_iter().filter_map(|item| {
            render_ended_proposal_row(SentenceRenderer::for_console(console), item, &reviews)
        }));
    }
    html! {
        @if !cards.is_empty() || !rows.is_empty() {
            section .stack #voted {
                h2 { "Your votes" }
                @for card in &cards { (card) }
                @if !rows.is_empty() { ul .card .rows { @for row in &rows { (row) } } }
                @for (history, page) in &longer {
                    p .dim { "These are only your latest votes in " (render_domain_name(page)) ". " a href=(history) { "Show the earlier votes" } }
                }
            }
        }
    }
}

fn render_ended_proposal_row(
    voice: SentenceRenderer<'_>,
    item: VotableItem<'_>,
    reviews: &ReviewsById,
) -> Option<Html> {
    let review = reviews.get(item.id())?;
    let picture = avatar(&voice.person_name(&review.sponsor_key()));
    Some(row(
        picture,
        voice.render_proposal_sentence(review),
        render_votes_and_details(voice, review),
        proposals::state_badge(item),
    ))
}

fn render_own_requests(console: &mut Console<'_>, requests: &[Petition]) -> Html {
    let rows = html! {
        @for one in requests.iter().take(REQUESTS_SHOWN) { (render_own_request(console, one)) }
    };
    let body = html! { ul .rows { (rows) } (equivalent_command(&["request", "status"])) };
    html! { @if !requests.is_empty() { div #requests { (card("Your requests", html! {}, body)) } } }
}

/// The outcome of a request that this user made.
fn render_own_request(console: &mut Console<'_>, one: &Petition) -> Html {
    let page = one.page_id.to_string();
    let reviews = console.load_or_default(|client| match client.fetch_reviews(&page, [one.id]) {
        // The page may be a light copy, or be gone.
        Err(error) if error.is_refusal() => Ok(ReviewsById::default()),
        reviews => reviews,
    });
    let voice = SentenceRenderer::for_console(console);
    let tone = match one.progress() {
        RequestProgress::Granted => StatusTone::Good,
        RequestProgress::NotAccepted | RequestProgress::Refused | RequestProgress::NotDelivered => {
            StatusTone::Bad
        }
        _ => StatusTone::Dim,
    };
    let title = html! {
        @match reviews.get(one.id) {
            Some(review) => { "You asked " (voice.render_proposal_purpose(review)) }
            None => { "You asked to " (render_untrusted_text(&one.describe_goal_with(to_unicode_name))) }
        }
    };
    let about = html! {
        a href=(build_url("page", &[("id", &page)])) { (render_domain_name(&one.page)) }
        @if let Some(result) = djdns_api::text::request::describe_partial_result(one) { " · " (render_untrusted_text(&result)) }
        @if one.is_replaced() {
            " · replaced by your later change"
        } @else if one.is_withdrawn() {
            @if one.state == PetitionState::TakenUp { " · withdrawn after it was proposed" }
        } @else {
            @if let Some(by) = &one.refused_by { " · refused by " (render_untrusted_text(&console.people.person(by))) }
            @if !one.reason.is_empty() { ": " (render_untrusted_text(&one.reason)) }
        }
    };

    let author = one.author.to_string();
    let keys: Vec<OwnKey> =
        own_keys(console).iter().filter(|own| own.key == author).cloned().collect();
    let end = html! {
        (badge(tone, one.progress().label()))
        @if one.can_be_withdrawn() && !keys.is_empty() {
            @if one.joins_as.is_none() && one.link.is_none() {
                @let name = one.owner.to_string();
                a .button .small .quiet href=(build_url("page", &[("id", &page), ("show", "name"), ("name", &name)])) { "Correct this request" }
            }
            form .decide-request method="post" action="do" {
                (hidden_field("id", &one.id.to_string())) (render_signing_fields(&keys))
                button .small .quiet name="act" value="withdraw-request" { "Withdraw the request" }
            }
        }
    };
    row(html! {}, title, about, end)
}

fn render_own_keys(keys: &[OwnKey]) -> Html {
    let body = html! {
        @if !keys.is_empty() { p { "These are your public keys, which you can share. Friends can found a club with them." } }
        @for key in keys { p { strong { (render_untrusted_text(&key.name)) } } (copy_box(&format!("the key {}", key.name), &key.key)) }
        (super::welcome::render_new_key_form("inbox"))
    };
    collapsible("Your keys", body)
}
