//! The home view: the user's own pages, and then this machine and the demonstration.

use maud::{Markup, html};

use super::{
    Console, OwnKey, View, charts, founding, history, inbox, joining,
    machines::Network,
    markup::{Tone, counted, link, plain},
    pages, this_machine,
    ui::{self, Icon, icon},
    welcome,
};
use crate::{
    api::calls,
    control::{
        machines::MachinesOf,
        report::{PageReport, PageSummary, Participant},
        request::Failure,
    },
    features::console::{WebLink, web_names, web_row},
};

/// The most pages that are shown, and that are searched for the user's seats (choice: each costs several requests).
const PAGES_SHOWN: usize = 4;
const PAGES_SEARCHED: usize = 32;
/// The most rows of each list (choice: the lists of a page fit on one screen).
const VOTES_SHOWN: usize = 5;
const PEOPLE_SHOWN: usize = 8;
const LINKS_SHOWN: usize = 8;
const CHANGES_SHOWN: usize = 5;

pub fn view(console: &mut Console<'_>) -> Result<View, Failure> {
    let report = console.call(calls::problems())?;
    let pages = console.call(calls::pages())?;
    let has_demonstration = pages.iter().any(|page| page.demonstration);
    let is_pending =
        |page: &PageSummary| console.joins.iter().any(|join| join.page == page.page_id);
    let own: Vec<&PageSummary> =
        pages.iter().filter(|page| pages::is_own(page) && !is_pending(page)).collect();
    let seated = own.iter().take(PAGES_SEARCHED).map(|page| (*page, console.seats(&page.page_id)));
    let mut shown: Vec<(&PageSummary, Vec<OwnKey>)> = seated.collect();
    shown.sort_by_key(|(page, seats)| (seats.is_empty(), !page.linked));
    shown.truncate(PAGES_SHOWN);
    let links =
        if own.is_empty() { Vec::new() } else { console.call(web_names()).unwrap_or_default() };
    let example = shown.first().map(|(page, _)| {
        let first = links.iter().find(|link| link.page == page.page_id && !link.is_service);
        first.map_or_else(|| format!("www.{}", pages::title(page)), |link| link.host.clone())
    });
    let is_new = own.is_empty() && console.joins.is_empty();
    let has_seat = shown.iter().any(|(_, seats)| !seats.is_empty());
    let main = html! {
        @if is_new { (welcome::choices(has_demonstration)) } @else {
            (ui::page_header("Home", html! {}, html! {}))
            @if report.status.daemon.is_none() { (welcome::stopped(console)) }
        }
        (this_machine::trouble(console, &report))
        (joining::card(console)?)
        (votes(console, has_seat))
        @for (page, seats) in &shown { (club(console, page, seats, &links)) }
        @if own.len() > shown.len() {
            p { a href="pages" { "Show " (counted(own.len() - shown.len(), "more page")) } }
        }
        div .home-last {
            (this_machine::card(console, &report, example.as_deref()))
            @if !is_new { (charts::summary(console)) }
            @if has_demonstration && !is_new { (welcome::demonstration_card()) }
        }
    };
    Ok(View::new("Home", main))
}

/// The proposals that wait for the user's vote.
fn votes(console: &mut Console<'_>, has_seat: bool) -> Markup {
    match inbox::waiting(console) {
        0 if has_seat => {
            html! { p .all-decided { (icon(Icon::Success)) "Nothing waits for your vote." } }
        }
        0 => html! {},
        count => {
            let all = html! { a href="inbox" { @if count > VOTES_SHOWN { "Show all " (count) } @else { "Go to Votes" } } };
            ui::card("Waiting for your vote", all, inbox::waiting_rows(console, VOTES_SHOWN))
        }
    }
}

/// One page: its people, its sites and services, and its last changes.
fn club(
    console: &mut Console<'_>,
    page: &PageSummary,
    seats: &[OwnKey],
    links: &[WebLink],
) -> Markup {
    let tab = |show: &str| link("page", &[("id", &page.page_id), ("show", show)]);
    let report = founding::small_page(console, page);
    let heading = format!("page-{}", page.page_id);
    let part = |title: &str, more: Markup, body: Markup| html! { div .card { header { h3 { (title) } (more) } (body) } };
    let links: Vec<&WebLink> = links.iter().filter(|link| link.page == page.page_id).collect();
    let add_site = html! { @if !seats.is_empty() { a .button .secondary[!links.is_empty()] .small href=(tab("site")) { "Add a site" } } };
    html! {
        section .club aria-labelledby=(heading) {
            header {
                h2 id=(heading) { a href=(tab("")) { (plain(pages::title(page))) } }
                div .buttons {
                    a .button .secondary .small href=(tab("")) { (icon(Icon::Name)) "Names" }
                    @if !seats.is_empty() { a .button .secondary .small href=(tab("invite")) { (icon(Icon::Invite)) "Invite" } }
                }
            }
            @if let Some(report) = &report { (founding::notice(report, console.people)) }
            @if !page.linked {
                (ui::notice(Tone::Notice, "", html! { p { "This page's names do not resolve on this machine. " a href=(tab("")) { "Show why" } } }))
            }
            div .club-parts {
                (part("People", html! { a href=(tab("people")) { "Show all" } }, match &report {
                    Some(report) => people(console, report, seats),
                    None => html! { p .dim { (counted(page.participants, "participant")) } },
                }))
                @if links.is_empty() {
                    (part("Sites and services", html! {}, ui::empty(Icon::Globe, "No site yet", "A folder with an index.html is enough.", add_site)))
                } @else {
                    (part("Sites and services", add_site, html! {
                        ul .rows { @for link in links.iter().take(LINKS_SHOWN) { (web_row(console, link)) } }
                        @if links.len() > LINKS_SHOWN { p { a href=(tab("")) { "Find more among the names" } } }
                    }))
                }
                (part("Changed lately", html! { a href=(tab("history")) { "History" } }, changes(console, page)))
            }
        }
    }
}

/// The participants, first the user and then the people who are on.
fn people(console: &mut Console<'_>, page: &PageReport, seats: &[OwnKey]) -> Markup {
    let network = Network::ask(console, MachinesOf::Nothing);
    let is_user = |seat: &Participant| seats.iter().any(|own| own.key == seat.key);
    let mut roster: Vec<&Participant> = page.roster.iter().collect();
    roster.sort_by_cached_key(|seat| {
        (!is_user(seat), seat.there != Some(true), console.people.name(&seat.key))
    });
    html! {
        ul .rows { @for seat in roster.iter().take(PEOPLE_SHOWN) { (network.person(console, seat, html! {})) } }
        @if roster.len() > PEOPLE_SHOWN { p .dim { "And " (roster.len() - PEOPLE_SHOWN) " more." } }
    }
}

fn changes(console: &mut Console<'_>, page: &PageSummary) -> Markup {
    let recent = history::recent(console, page, CHANGES_SHOWN);
    html! { @if recent.0.is_empty() { p .dim { "Changes appear here when they are final." } } @else { (recent) } }
}
