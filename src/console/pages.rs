//! The list of pages: the user's own pages first, the demonstration last.

use maud::{Markup, html};

use super::{
    Console, Fields, KEYS_ASKED, View, founding,
    markup::{Tone, badge, bare, command, counted, link, number, plain, short},
    proposals::hidden,
    ui::{self, Icon, icon},
};
use crate::{
    api::calls,
    control::{
        light::LightReport,
        report::{Kept, PageSummary},
        request::Failure,
        sync_status,
    },
    key::PublicKey,
    page::outside_use::OutsideUse,
};

/// The consent to replace a page, or the public names at `name`. Without it the command refuses, and shows who has signed
/// the new page.
pub(super) fn replace_box(name: &str) -> Markup {
    let usage = OutsideUse::of_text(name);
    html! {
        @if let Some(usage) = usage {
            (ui::notice(Tone::Notice, "", html! {
                p { (plain(bare(name))) " " (usage.fact()) ". On this machine the page would replace all " (usage.names()) " below it." }
            }))
        }
        label .check {
            input type="checkbox" name="replace";
            @if usage.is_some() { "Replace these names, and any page that currently serves them" }
            @else { "Replace the page that currently serves this name. Leave this unchecked to see a comparison first" }
        }
    }
}

/// Pages that peers have and in which the user participates. Peers are queried once, not with every update.
fn offered(console: &mut Console<'_>) -> Markup {
    let keys = console.keys.unwrap_or_default().iter().take(KEYS_ASKED);
    let keys = keys.filter_map(|own| Some(PublicKey::parse(&own.key).ok()?.raw())).collect();
    // The call fails if there are no peers, or the daemon has another version.
    let offered = console.call(calls::offered_pages(keys)).unwrap_or_default();
    html! {
        // The list is left alone, because each update would query the peers again.
        section .offered .stack data-still {
            @for page in &offered {
                form .card method="post" action="do" {
                    p {
                        "You are a participant of " strong { (plain(bare(&page.page))) } ", which a peer has. Compare its id with the id that your friends \
                         see: " code { (page.page_id) }
                    }
                    @if let Some(other) = &page.replaces {
                        (ui::notice(Tone::Notice, "", html! {
                            p { "Page " (short(other)) " currently serves this name. “Fetch the page” compares the two pages first." }
                        }))
                    }
                    @if page.replaces.is_some() || OutsideUse::of_text(&page.page).is_some() { (replace_box(&page.page)) }
                    (hidden("act", "trust")) (hidden("page", &page.page_id)) (hidden("name", &page.page))
                    div .buttons { button { "Fetch the page" } }
                    (command(&["page", "join", bare(&page.page), &page.page_id]))
                }
            }
        }
    }
}

/// The most pages that are listed in each group (choice: a readable number).
const ROWS_SHOWN: usize = 200;
/// The most pages whose rosters are read to find a founding (choice: each costs a request).
const ROSTERS_READ: usize = 20;
/// With more pages, the list has a search field (choice: a screen).
const ROWS_WITHOUT_SEARCH: usize = 10;

/// Whether a user of this machine chose the page, or participates in it.
pub(super) fn is_own(page: &PageSummary) -> bool {
    !page.demonstration && page.kept.is_none_or(Kept::is_users_choice)
}

/// The name of a page for people.
pub(super) fn title(page: &PageSummary) -> &str {
    if page.name == "." { "The root page" } else { bare(&page.name) }
}

pub fn view(console: &mut Console<'_>, query: &Fields) -> Result<View, Failure> {
    let pages = console.call(calls::pages())?;
    let find = query.get("find").to_lowercase();
    let is_meant = |page: &&PageSummary| {
        page.name.to_lowercase().contains(&find) || page.page_id.starts_with(&find)
    };
    let (own, rest): (Vec<_>, Vec<_>) =
        pages.iter().filter(is_meant).partition(|page| is_own(page));
    let (demonstration, fetched): (Vec<_>, Vec<_>) =
        rest.into_iter().partition(|page| page.demonstration);
    // The call fails if the daemon has an earlier version.
    let copies = console.call(calls::light_copies(None)).unwrap_or_default();
    let light: Vec<&LightReport> = copies.iter().filter(|copy| is_meant(&&copy.summary)).collect();
    let begin = html! {
        a .button href="found" { (icon(Icon::Plus)) "Found a club" }
        a .button .secondary href="join" { "Join a club" }
    };
    let has_own = pages.iter().chain(copies.iter().map(|copy| &copy.summary)).any(is_own);
    let lead = html! { "A page holds the names of one club." };
    let main = html! {
        (ui::page_header("Pages", lead, html! { @if has_own && console.keys.is_some() { (begin) } }))
        @if pages.len() + copies.len() > ROWS_WITHOUT_SEARCH || !find.is_empty() {
            form .find role="search" {
                (ui::field("Find a page", html! { input type="search" name="find" value=(find); }, "", ""))
                button .secondary { "Find" }
            }
        }
        @if console.keys.is_some() { (offered(console)) }
        @if !find.is_empty() && own.len() + fetched.len() + light.len() + demonstration.len() == 0 {
            (ui::empty(Icon::Search, "No page matches", "", html! { a .button .secondary href="pages" { "Show all pages" } }))
        } @else if !has_own && find.is_empty() {
            div .card { (ui::empty(Icon::Page, "You have no page yet", "Found a club with your friends, or join with an invitation.", begin)) }
        }
        (group(console, "Your pages", &own))
        (group(console, "Fetched for queries", &fetched))
        (light_group(&light))
        (group(console, "Demonstration", &demonstration))
        (command(&["page", "list"]))
    };
    Ok(View::new("Pages", main))
}

/// A card with a list of pages. Empty without pages.
fn group(console: &mut Console<'_>, title: &str, pages: &[&PageSummary]) -> Markup {
    if pages.is_empty() {
        return html! {};
    }
    let body = html! {
        ul .rows {
            @for (n, page) in pages.iter().take(ROWS_SHOWN).enumerate() {
                @let report = (n < ROSTERS_READ && is_own(page)).then(|| founding::small_page(console, page)).flatten();
                (row(page, report.and_then(|report| founding::state(&report, console.people))))
            }
        }
        @if pages.len() > ROWS_SHOWN { p .dim { "The first " (ROWS_SHOWN) " of " (number(pages.len())) ". Search for the other pages." } }
    };
    ui::card(title, html! {}, body)
}

/// A card with the light copies. They have no views of their own, which would need the whole page.
fn light_group(copies: &[&LightReport]) -> Markup {
    if copies.is_empty() {
        return html! {};
    }
    let row = |page: &PageSummary| {
        let remarks = sync_status::of(page);
        let tile = match page.forked {
            Some(_) => ui::tile(Icon::Error, Tone::Bad),
            None => ui::tile(Icon::Page, Tone::Dim),
        };
        let details = html! {
            "light copy: peers send the parts that queries need"
            @if !remarks.is_empty() { " · " (plain(&remarks)) }
        };
        ui::row(tile, html! { (plain(title(page))) }, details, html! {})
    };
    let body = html! {
        ul .rows { @for copy in copies.iter().take(ROWS_SHOWN) { (row(&copy.summary)) } }
        @if copies.len() > ROWS_SHOWN { p .dim { "The first " (ROWS_SHOWN) " of " (number(copies.len())) ". Search for the other pages." } }
    };
    ui::card("Light copies", html! {}, body)
}

fn row(page: &PageSummary, founding: Option<String>) -> Markup {
    // The title of the group says why the page is here.
    let remarks =
        sync_status::of(&PageSummary { demonstration: false, kept: None, ..page.clone() });
    let tile = match page {
        _ if page.damaged.is_some() || page.forked.is_some() => ui::tile(Icon::Error, Tone::Bad),
        _ if is_own(page) => ui::tile(Icon::Page, Tone::Good),
        _ => ui::tile(Icon::Page, Tone::Dim),
    };
    let name = html! { a href=(link("page", &[("id", &page.page_id)])) { (plain(title(page))) } };
    let details = html! {
        (counted(page.entries, "name")) " · " (counted(page.participants, "participant"))
        @if !remarks.is_empty() { " · " (plain(&remarks)) }
        @if let Some(founding) = founding { br; "Being founded: " (plain(&founding)) }
    };
    let open = html! {
        @if page.open_operations > 0 { (badge(Tone::Notice, &counted(page.open_operations, "open proposal"))) }
    };
    ui::row(tile, name, details, open)
}
