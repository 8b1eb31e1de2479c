//! The list of pages: the user's own pages first, the demonstration last.

use std::collections::BTreeSet;

use maud::{Markup, html};

use super::{
    Console, Fields, KEYS_ASKED, View, founding, hierarchy,
    markup::{Tone, badge, bare, counted, domain, link, number, plain},
    proposals::hidden,
    ui::{self, Icon, command, icon},
};
use crate::{
    api::{
        excerpt::{ExcerptQuery, ExcerptSubject},
        light::LightCopyReport,
        report::{Kept, PageSummary},
    },
    client::{Result, pages::lookup},
    page::outside_use::OutsideUse,
    text::pages as remarks,
};

/// The consent to replace a page, or the public names at `name`. Without it the command refuses, and shows who has signed
/// the new page.
pub(super) fn replace_box(name: &str) -> Markup {
    let usage = OutsideUse::for_name_text(name);
    html! {
        @if let Some(usage) = usage {
            (ui::notice(Tone::Notice, "", html! {
                p { (domain(name)) " " (usage.describe_use()) ". On this machine the page would replace all " (usage.describe_replaced_names()) " below it." }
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
    let keys = keys.map(|own| own.public.raw()).collect();
    let offered = console.load(|client| client.offered_pages(keys));
    html! {
        // The list is left alone, because each update would query the peers again.
        section .offered .stack data-still {
            @for page in &offered {
                form .card method="post" action="do" {
                    p {
                        "You are a member of " strong { (domain(&page.page)) } ", which another machine has. Compare its id with the id that your friends \
                         see: " code { (page.page_id) }
                    }
                    @if page.replaces.is_some() {
                        (ui::notice(Tone::Notice, "", html! {
                            p { "Another page has this name on this machine. Press “Fetch the club” to compare the two first." }
                        }))
                    }
                    @if page.replaces.is_some() || OutsideUse::for_name_text(&page.page).is_some() { (replace_box(&page.page)) }
                    (hidden("act", "trust")) (hidden("page", &page.page_id)) (hidden("name", &page.page))
                    div .buttons { button { "Fetch the club" } }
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

/// The everyday word for a page.
pub(super) fn noun(page: &PageSummary) -> &'static str {
    if is_own(page) && page.name != "." { "club" } else { "page" }
}

/// The unusual state of this machine's copy of a page, in a sentence and in detail. Staleness has its own notice.
pub(super) fn copy_state(page: &PageSummary) -> Option<(&'static str, String)> {
    let plain = PageSummary {
        linked: true,
        demonstration: false,
        stale: false,
        kept: None,
        ..page.clone()
    };
    let details = remarks::format_page_remarks(&plain);
    let state = if page.damaged.is_some() {
        "This machine cannot read its copy"
    } else if page.forked.is_some() {
        "The machines disagree about what is final"
    } else {
        "This machine is not in sync with the other machines yet"
    };
    (!details.is_empty()).then_some((state, details))
}

/// The number of names in use, including the names that are not final yet.
fn names_in_use(console: &mut Console<'_>, page: &PageSummary) -> usize {
    if page.soft_entries == 0 {
        return page.entries;
    }
    let of = ExcerptQuery { names: 1, ..ExcerptQuery::only(&page.page_id, ExcerptSubject::Overview) };
    console.client.fetch_page_excerpt(of).map_or(page.entries, |found| found.names.len() + found.more)
}

/// The name of a page for people.
pub(super) fn title(page: &PageSummary) -> String {
    if page.name == "." { "The root page".to_owned() } else { crate::text::display_domain(&page.name) }
}

pub(crate) fn view(console: &mut Console<'_>, query: &Fields) -> Result<View> {
    let pages = lookup::list_current_pages(console.client)?;
    let find = query.get("find").to_lowercase();
    let is_meant = |page: &&PageSummary| {
        page.name.to_lowercase().contains(&find) || page.page_id.starts_with(&find)
    };
    let (own, rest): (Vec<_>, Vec<_>) =
        pages.iter().filter(is_meant).partition(|page| is_own(page));
    let (demonstration, mut fetched): (Vec<_>, Vec<_>) =
        rest.into_iter().partition(|page| page.demonstration);
    let copies = console.client.light_copy_reports(None).unwrap_or_default();
    let light: Vec<&LightCopyReport> = copies.iter().filter(|copy| is_meant(&&copy.summary)).collect();

    // Each page is listed once. The hierarchy has the linked pages, unless another list says more about them.
    let mut elsewhere: BTreeSet<&str> = BTreeSet::new();
    for page in pages.iter().filter(|page| is_own(page) || copy_state(page).is_some()) {
        elsewhere.insert(&page.page_id);
    }
    elsewhere.extend(copies.iter().map(|copy| copy.summary.page_id.as_str()));
    let linked = console.client.fetch_page_hierarchy()?;
    let rows = hierarchy::rows(&linked, &find, &elsewhere);
    let in_hierarchy: BTreeSet<String> = rows.iter().map(|row| row.page.to_string()).collect();
    fetched.retain(|page| !in_hierarchy.contains(&page.page_id));
    let hierarchy = hierarchy::card(&linked, &rows, console.now);

    let begin = html! {
        a .button href="found" { (icon(Icon::Plus)) "Found a club" }
        a .button .secondary href="join" { "Join a club" }
    };
    let has_own = pages.iter().chain(copies.iter().map(|copy| &copy.summary)).any(is_own);
    let lead = html! { "Each club has its own names, sites and services." };
    let main = html! {
        (ui::page_header("Clubs", lead, html! { @if has_own && console.keys.is_some() { (begin) } }))
        @if (pages.len() + copies.len()).max(linked.pages.len()) > ROWS_WITHOUT_SEARCH || !find.is_empty() {
            form .find role="search" {
                (ui::field("Find a club or page", html! { input type="search" name="find" value=(find); }, "", ""))
                button .secondary { "Find" }
            }
        }
        @if console.keys.is_some() { (offered(console)) }
        @if !find.is_empty() && hierarchy.0.is_empty() && own.len() + fetched.len() + light.len() + demonstration.len() == 0 {
            (ui::empty(Icon::Search, "Nothing matches", "", html! { a .button .secondary href="pages" { "Show all" } }))
        } @else if !has_own && find.is_empty() {
            div .card { (ui::empty(Icon::People, "You have no club yet", "Found a club with your friends, or join with an invitation.", begin)) }
        }
        (group(console, "Your clubs", &own))
        (hierarchy)
        (group(console, "Pages fetched for queries", &fetched))
        (light_group(&light))
        (group(console, "Demonstration", &demonstration))
        (command(&["page", "list"]))
    };
    Ok(View::new("Clubs", main))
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
                @let names = if n < ROSTERS_READ { names_in_use(console, page) } else { page.entries };
                @let open = if n < ROSTERS_READ { console.client.count_undecided_proposals(page) } else { page.open_operations.saturating_sub(page.soft_entries) };
                (row(page, names, open, report.and_then(|report| founding::state(&report, console.people))))
            }
        }
        @if pages.len() > ROWS_SHOWN { p .dim { "The first " (ROWS_SHOWN) " of " (number(pages.len())) ". Search for the other pages." } }
    };
    ui::card(title, html! {}, body)
}

/// A card with the light copies. They have no views of their own, which would need the whole page.
fn light_group(copies: &[&LightCopyReport]) -> Markup {
    if copies.is_empty() {
        return html! {};
    }
    let row = |page: &PageSummary| {
        let remarks = remarks::format_page_remarks(page);
        let tile = match page.forked {
            Some(_) => ui::tile(Icon::Error, Tone::Bad),
            None => ui::tile(Icon::Page, Tone::Dim),
        };
        let details = html! {
            "light copy: peers send the parts that queries need"
            @if !remarks.is_empty() { " · " (plain(&remarks)) }
        };
        ui::row(tile, html! { (plain(&title(page))) }, details, html! {})
    };
    let body = html! {
        ul .rows { @for copy in copies.iter().take(ROWS_SHOWN) { (row(&copy.summary)) } }
        @if copies.len() > ROWS_SHOWN { p .dim { "The first " (ROWS_SHOWN) " of " (number(copies.len())) ". Search for the other pages." } }
    };
    ui::card("Light copies", html! {}, body)
}

fn row(page: &PageSummary, names: usize, open: usize, founding: Option<String>) -> Markup {
    let tile = match page {
        _ if page.damaged.is_some() || page.forked.is_some() => ui::tile(Icon::Error, Tone::Bad),
        _ if is_own(page) => ui::tile(Icon::People, Tone::Good),
        _ => ui::tile(Icon::Page, Tone::Dim),
    };
    let name = html! { a href=(link("page", &[("id", &page.page_id)])) { (plain(&title(page))) } };
    let details = html! {
        (counted(names, "name")) " · " (counted(page.participants, "member"))
        @if !page.linked { br; "Its names do not work on this machine" }
        @if page.stale { br; "This machine may not have the newest changes" }
        @if let Some((state, _)) = copy_state(page) { br; (state) }
        @if let Some(founding) = founding { br; "Being founded: " (plain(&founding)) }
    };
    let open = html! {
        @if open > 0 { (badge(Tone::Dim, &counted(open, "open proposal"))) }
    };
    ui::row(tile, name, details, open)
}
