//! The people who ask to join a page, each with a button, among the people who have joined.

use djdns_api::{
    limits::REVIEW_PARTS_MAX,
    petition::PetitionOrigin,
    report::{Member, PageReport, PageSummary},
    text::{change::warn_of_duplicate_name, display_domain_ascii, member_batch},
};
use djdns_base::{key::PublicKey, util::plural::join_displayed};
use djdns_client::{Petition, Result};
use djdns_governance::{limits::ROSTER_BATCH_MAX, petition::is_namesake};
use maud::{Html, html};

use super::{
    Console, OwnKey, founding,
    markup::{StatusTone, badge, build_url, format_count, render_untrusted_text},
    proposals::{hidden_field, render_signing_fields},
    ui::{self, Icon, equivalent_command},
};

/// The most requests that get their own buttons (choice: a few screens). Anyone who has the invitation can send a request.
const REQUESTS_SHOWN: usize = 64;

/// The letters of a key that name a further person in the form (choice: too many to forge, and a whole batch fits into a form).
const KEY_LETTERS: usize = 20;

/// The word for a person in the form's field `further-people`.
pub(super) fn key_word(key: &PublicKey) -> String {
    key.short_form().chars().take(KEY_LETTERS).collect()
}

/// The card next to the invitation.
pub(crate) fn render_applicants_card(
    console: &mut Console<'_>,
    page: &PageSummary,
) -> Result<Html> {
    let id = &page.page_id.to_string();
    let mut asking = console.client.petitions(id, false)?.petitions;
    let open = console.client.open_admissions(id)?;
    let info = founding::load_page_if_small(console, page);
    let seats = console.own_participant_keys(id);
    let founder = info.as_ref().and_then(PageReport::find_founder);
    let roster = info.as_ref().map_or(&[][..], |info| &info.roster);
    let is_new = |key: &PublicKey| roster.iter().all(|seat| seat.key != *key);
    let coming = open.additions.iter().filter_map(|addition| PublicKey::admit(addition.key).ok());
    let coming: Vec<PublicKey> = coming.filter(is_new).collect();
    asking.retain(|petition| {
        petition.joins_as.is_some()
            && petition.origin != PetitionOrigin::Sent
            && is_new(&petition.author)
            && !coming.contains(&petition.author)
    });
    // During a founding, only the founder admits people, and only until its end is proposed.
    let is_closing = founder.is_some() && open.handover.is_some();
    let deciders = match &info {
        _ if is_closing => Vec::new(),
        Some(info) if founder.is_some() => founding::founder_keys(info, &seats),
        _ => seats,
    };
    let friends: Vec<_> =
        roster.iter().filter(|seat| founder.is_some_and(|(key, _)| key != seat.key)).collect();
    let admitted = friends.len() + coming.len();
    let places = founder
        .filter(|_| !is_closing)
        .map_or(0, |(_, expected)| (expected as usize).saturating_sub(admitted));
    let people = console.people;
    let person = |key: &PublicKey, details: &str, end: Html| {
        let name = people.person(key);
        ui::row(ui::avatar(&name), render_untrusted_text(&name), html! { (details) }, end)
    };
    let is_empty = admitted == 0 && asking.is_empty();
    let body = html! {
        @if is_empty {
            (ui::empty_state(Icon::Invite, "No requests yet", "Friends appear here when they paste the invitation. Both machines have to be on.", html! {}))
        } @else {
            ul .rows {
                @for seat in &friends {
                    @if seat.node.is_some() { (person(&seat.key, "", badge(StatusTone::Good, "Joined"))) }
                    @else { (person(&seat.key, "Finishes joining when they open djdns", badge(StatusTone::Dim, "Admitted"))) }
                }
                @for key in &coming {
                    @if founder.is_some() { (person(key, "", badge(StatusTone::Dim, "Admitted"))) }
                    @else { (person(key, "Needs 70 % of the votes", html! { a href=(build_url("page", &[("id", id)])) { "Show the votes" } })) }
                }
                @for one in asking.iter().take(REQUESTS_SHOWN) { (render_join_request(one, &deciders, roster)) }
            }
        }
        (further_requests(asking.get(REQUESTS_SHOWN..).unwrap_or_default()))
        (render_admit_all_button(id, &asking, &deciders, roster, founder.map(|_| places)))
        @if !asking.is_empty() {
            p .dim .small {
                @if is_closing { "More people can be admitted when the founding has ended." }
                @else { "Anyone who has the invitation can ask, under any name. If in doubt, ask your friend how the key begins." }
            }
        }
        @if is_closing {
            div .buttons { a .button href="./" { "Go to Home" (ui::icon(Icon::Forward)) } }
        } @else if let Some(info) = &info {
            (founding::render_end_founding_form(info, &deciders))
        }
        @if !is_empty { (equivalent_command(&["admit", &display_domain_ascii(&page.name)])) }
    };
    let aside =
        html! { @if places > 0 { (badge(StatusTone::Dim, &format!("{places} more expected"))) } };
    Ok(ui::card(if founder.is_some() { "Your friends" } else { "Requests to join" }, aside, body))
}

/// The names and keys of the people who have no row of their own.
fn further_requests(requests: &[Petition]) -> Html {
    if requests.is_empty() {
        return html! {};
    }

    let list = html! {
        ul {
            @for request in requests {
                li { (render_untrusted_text(request.joins_as.as_deref().unwrap_or_default())) " " (founding::key_comparison_code(&request.author)) }
            }
        }
    };
    ui::collapsible(&format!("And {}", format_count(requests.len(), "more request")), list)
}

/// The button that admits everyone who is shown. A request with a warning needs its own decision, and so do more
/// requests than a founding has `places`.
fn render_admit_all_button(
    page: &str,
    asking: &[Petition],
    deciders: &[OwnKey],
    roster: &[Member],
    places: Option<usize>,
) -> Html {
    let shown = asking.iter().take(ROSTER_BATCH_MAX);
    let ordinary: Vec<&Petition> = shown
        .filter(|request| !request.replaces_key() && !has_taken_name(request, roster))
        .collect();
    if ordinary.len() < 2
        || deciders.is_empty()
        || places.is_some_and(|places| places < ordinary.len())
    {
        return html! {};
    }

    let (first, further) = ordinary.split_at(ordinary.len().min(REQUESTS_SHOWN));
    let further = join_displayed(further.iter().map(|request| key_word(&request.author)), " ");
    html! {
        form .buttons method="post" action="do" {
            (hidden_field("page", page))
            @for request in first { (hidden_field("person", &request.author.to_string())) }
            @if !further.is_empty() { (hidden_field("further-people", &further)) }
            (render_signing_fields(deciders))
            button .secondary name="act" value="admit-all" { "Let these " (ordinary.len()) " people join" }
            @if ordinary.len() > REVIEW_PARTS_MAX { span .dim { (member_batch::DURATION_HINT) } }
        }
    }
}

fn has_taken_name(request: &Petition, roster: &[Member]) -> bool {
    let name = request.joins_as.as_deref().unwrap_or_default();
    roster.iter().filter_map(|seat| seat.name.as_deref()).any(|own| is_namesake(own, name))
}

/// A request with its buttons. The name is the person's own choice, so the beginning of the key is always shown.
fn render_join_request(request: &Petition, deciders: &[OwnKey], roster: &[Member]) -> Html {
    let name = request.joins_as.as_deref().unwrap_or_default();
    if request.replaces_key() {
        // Its card has the warning that a voter must read.
        let card = html! { a .button .secondary .small href={ "inbox#p" (request.id.short()) } { "Show the request" } };
        return ui::row(
            ui::avatar(name),
            html! { (render_untrusted_text(name)) " asks to replace a lost key" },
            html! {},
            card,
        );
    }
    let is_taken = has_taken_name(request, roster);
    let who = html! { span .visually-hidden { " " (render_untrusted_text(name)) } };
    html! {
        li .row id={ "request-" (request.id) } {
            (ui::avatar(name))
            div .row-text {
                div .row-title { (render_untrusted_text(name)) " asks to join" }
                div .row-details { "Key begins with " (founding::key_comparison_code(&request.author)) }
                @if is_taken { (ui::notice(StatusTone::Notice, "", html! { p { (render_untrusted_text(&warn_of_duplicate_name(name))) } })) }
            }
            @if !deciders.is_empty() {
                form .row-end .decide-request method="post" action="do" {
                    (hidden_field("page", &request.page_id.to_string())) (hidden_field("id", &request.id.to_string())) (hidden_field("person", &request.author.to_string()))
                    (render_signing_fields(deciders))
                    button .small name="act" value="admit" { "Admit" (who) }
                    button .small .quiet name="act" value="decline" { "Refuse" (who) }
                }
            }
        }
    }
}
