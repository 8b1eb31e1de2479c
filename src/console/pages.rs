//! The list of pages: the user's own pages first, the demonstration last.

use std::collections::BTreeSet;

use djdns_api::{
    excerpt::{ExcerptQuery, ExcerptSubject},
    light::LightCopyReport,
    report::PageSummary,
    text::{display_domain_ascii, pages as remarks},
};
use djdns_base::id::Id;
use djdns_client::{Result, pages::lookup};
use djdns_page::{name::Name, outside_use::OutsideUse};
use maud::{Html, html};

use super::{
    Console, ConsoleView, FormFields, KEY_LOOKUPS_MAX, founding, hierarchy,
    markup::{
        StatusTone, badge, build_url, format_count, format_number, is_blank, render_domain_name,
        render_untrusted_text,
    },
    proposals::hidden_field,
    ui::{self, Icon, equivalent_command, icon},
};

/// The consent to replace a page, or the public names at `name`. Without it the command refuses, and shows who has signed
/// the new page.
pub(super) fn render_replace_checkbox(name: &Name) -> Html {
    let usage = OutsideUse::for_name(name);
    html! {
        @if let Some(usage) = usage {
            (ui::notice(StatusTone::Notice, "", html! {
                p { (render_domain_name(name)) " " (usage.describe_use()) ". On this machine the page would replace all " (usage.describe_replaced_names()) " below it." }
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
fn render_pages_from_peers(console: &mut Console<'_>) -> Html {
    let keys = console.keys.unwrap_or_default().iter().take(KEY_LOOKUPS_MAX);
    let keys = keys.map(|own| own.public.raw()).collect();
    let offered = console.load_or_default(|client| client.offered_pages(keys));
    html! {
        // The list is left alone, because each update would query the peers again.
        section .offered .stack data-still {
            @for page in &offered {
                form .card method="post" action="do" {
                    p {
                        "You are a member of " strong { (render_domain_name(&page.page)) } ", which another machine has. Before you fetch it, compare its id under “Details” "
                        "with the id that your friends see."
                    }
                    (ui::collapsible("Details", html! { p { code { (page.page_id) } } }))
                    @if page.replaces.is_some() {
                        (ui::notice(StatusTone::Notice, "", html! {
                            p { "Another page has this name on this machine. Press “Fetch the club” to compare the two first." }
                        }))
                    }
                    @if page.replaces.is_some() || OutsideUse::for_name(&page.page).is_some() { (render_replace_checkbox(&page.page)) }
                    (hidden_field("act", "trust")) (hidden_field("page", &page.page_id)) (hidden_field("name", &page.page))
                    div .buttons { button { "Fetch the club" } }
                    (equivalent_command(&["page", "join", &display_domain_ascii(&page.page), &page.page_id.to_string()]))
                }
            }
        }
    }
}

/// The most pages that are listed in each group (choice: a readable number).
const ROWS_SHOWN: usize = 200;
/// The most pages whose rosters are read to find a founding (choice: each costs a request).
const ROSTERS_READ_MAX: usize = 20;
/// With more pages, the list has a search field (choice: a screen).
const ROWS_WITHOUT_SEARCH: usize = 10;

/// The everyday word for a page.
pub(super) fn page_kind_noun(page: &PageSummary) -> &'static str {
    if page.is_own() && !page.name.is_root() { "club" } else { "page" }
}

/// The unusual state of this machine's copy of a page, in a sentence and in detail. Staleness has its own notice.
pub(super) fn describe_copy_state(page: &PageSummary) -> Option<(&'static str, String)> {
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
fn count_names_in_use(console: &mut Console<'_>, page: &PageSummary) -> usize {
    if page.soft_entries == 0 {
        return page.entries;
    }
    let of = ExcerptQuery {
        names: 1,
        ..ExcerptQuery::only(&page.page_id.to_string(), ExcerptSubject::Overview)
    };
    console
        .client
        .fetch_page_excerpt(of)
        .map_or(page.entries, |found| found.names.len() + found.more)
}

/// The name of a page for people.
pub(super) fn title(page: &PageSummary) -> String {
    if page.name.is_root() {
        "The root page".to_owned()
    } else {
        djdns_api::text::display_domain(&page.name)
    }
}

pub(crate) fn view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let pages = lookup::list_current_pages(console.client)?;
    let find = query.get("find").to_lowercase();
    let is_meant = |page: &&PageSummary| {
        page.name.to_string().contains(&find)
            || title(page).contains(&find)
            || page.page_id.has_hex_prefix(&find)
    };
    let (own, rest): (Vec<_>, Vec<_>) =
        pages.iter().filter(is_meant).partition(|page| page.is_own());
    let (demonstration, mut fetched): (Vec<_>, Vec<_>) =
        rest.into_iter().partition(|page| page.demonstration);
    let copies = console.client.light_copy_reports(None).unwrap_or_default();
    let light: Vec<&LightCopyReport> =
        copies.iter().filter(|copy| is_meant(&&copy.summary)).collect();

    // Each page is listed once. The hierarchy has the linked pages, unless another list says more about them.
    let mut elsewhere: BTreeSet<Id> = BTreeSet::new();
    for page in pages.iter().filter(|page| page.is_own() || describe_copy_state(page).is_some()) {
        elsewhere.insert(page.page_id);
    }
    elsewhere.extend(copies.iter().map(|copy| copy.summary.page_id));
    let linked = console.client.fetch_page_hierarchy()?;
    let rows = hierarchy::find_matching_rows(&linked, &find, &elsewhere);
    let in_hierarchy: BTreeSet<Id> = rows.iter().map(|row| row.page).collect();
    fetched.retain(|page| !in_hierarchy.contains(&page.page_id));
    let hierarchy = hierarchy::render_hierarchy_card(&linked, &rows, console.now);

    let begin = html! {
        a .button href="found" { (icon(Icon::Plus)) "Found a club" }
        a .button .secondary href="join" { "Join a club" }
    };
    let has_own =
        pages.iter().chain(copies.iter().map(|copy| &copy.summary)).any(PageSummary::is_own);
    let lead = html! { "Each club has its own names, sites and services." };
    let main = html! {
        (ui::page_header("Clubs", lead, html! { @if has_own && console.keys.is_some() { (begin) } }))
        @if (pages.len() + copies.len()).max(linked.pages.len()) > ROWS_WITHOUT_SEARCH || !find.is_empty() {
            form .find role="search" {
                (ui::labelled_field("Find a club or page", html! { input type="search" name="find" value=(find); }, "", ""))
                button .secondary { "Find" }
            }
        }
        @if console.keys.is_some() { (render_pages_from_peers(console)) }
        @if !find.is_empty() && is_blank(&hierarchy) && own.len() + fetched.len() + light.len() + demonstration.len() == 0 {
            (ui::empty_state(Icon::Search, "Nothing matches", "", html! { a .button .secondary href="pages" { "Show all" } }))
        } @else if !has_own && find.is_empty() {
            div .card { (ui::empty_state(Icon::People, "You have no club yet", "Found a club with your friends, or join with an invitation.", begin)) }
        }
        (render_page_group(console, "Your clubs", &own))
        (hierarchy)
        (render_page_group(console, "Pages fetched for queries", &fetched))
        (render_light_copies(&light))
        (render_page_group(console, "Demonstration", &demonstration))
        (equivalent_command(&["page", "list"]))
    };
    Ok(ConsoleView::new("Clubs", main))
}

/// A card with a list of pages. Empty without pages.
fn render_page_group(console: &mut Console<'_>, title: &str, pages: &[&PageSummary]) -> Html {
    if pages.is_empty() {
        return html! {};
    }
    let body = html! {
        ul .rows {
            @for (n, page) in pages.iter().take(ROWS_SHOWN).enumerate() {
                @let report = (n < ROSTERS_READ_MAX && page.is_own()).then(|| founding::load_page_if_small(console, page)).flatten();
                @let names = if n < ROSTERS_READ_MAX { count_names_in_use(console, page) } else { page.entries };
                @let open = if n < ROSTERS_READ_MAX { console.client.count_undecided_proposals(page) } else { page.open_operations.saturating_sub(page.soft_entries) };
                (render_page_row(page, names, open, report.and_then(|report| founding::describe_founding_state(&report, console.people))))
            }
        }
        @if pages.len() > ROWS_SHOWN { p .dim { "The first " (ROWS_SHOWN) " of " (format_number(pages.len())) ". Search for the other pages." } }
    };
    ui::card(title, html! {}, body)
}

/// A card with the light copies. They have no views of their own, which would need the whole page.
fn render_light_copies(copies: &[&LightCopyReport]) -> Html {
    if copies.is_empty() {
        return html! {};
    }
    let row = |page: &PageSummary| {
        let remarks = remarks::format_page_remarks(page);
        let tile = match page.forked {
            Some(_) => ui::icon_tile(Icon::Error, StatusTone::Bad),
            None => ui::icon_tile(Icon::Page, StatusTone::Dim),
        };
        let details = html! {
            "light copy: peers send the parts that queries need"
            @if !remarks.is_empty() { " · " (render_untrusted_text(&remarks)) }
        };
        ui::row(tile, html! { (render_untrusted_text(&title(page))) }, details, html! {})
    };
    let body = html! {
        ul .rows { @for copy in copies.iter().take(ROWS_SHOWN) { (row(&copy.summary)) } }
        @if copies.len() > ROWS_SHOWN { p .dim { "The first " (ROWS_SHOWN) " of " (format_number(copies.len())) ". Search for the other pages." } }
    };
    ui::card("Light copies", html! {}, body)
}

fn render_page_row(
    page: &PageSummary,
    names: usize,
    open: usize,
    founding: Option<String>,
) -> Html {
    let tile = match page {
        _ if page.damaged.is_some() || page.forked.is_some() => {
            ui::icon_tile(Icon::Error, StatusTone::Bad)
        }
        _ if page.is_own() => ui::icon_tile(Icon::People, StatusTone::Good),
        _ => ui::icon_tile(Icon::Page, StatusTone::Dim),
    };
    let name = html! { a href=(build_url("page", &[("id", &page.page_id.to_string())])) { (render_untrusted_text(&title(page))) } };
    let details = html! {
        (format_count(names, "name")) " · " (format_count(page.participants, "member"))
        @if !page.linked { br; "Its names do not work on this machine" }
        @if page.stale { br; "This machine may not have the newest changes" }
        @if let Some((state, _)) = describe_copy_state(page) { br; (state) }
        @if let Some(founding) = founding { br; "Being founded: " (render_untrusted_text(&founding)) }
    };
    let open = html! {
        @if open > 0 { (badge(StatusTone::Dim, &format_count(open, "open proposal"))) }
    };
    ui::row(tile, name, details, open)
}
