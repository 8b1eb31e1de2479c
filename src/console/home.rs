//! The home view: the sections of features, the votes that wait for the user, the clubs, and this machine.
//!
//! On a machine without a club, it begins with the resolver.

use djdns_api::{
    problem::{Problem, ProblemKind, Severity},
    report::{Member, PageReport, PageSummary, machines::MachinesQuery},
};
use djdns_base::util::sort::CompactSort;
use djdns_client::{Result, pages::lookup};
use maud::{Html, html};

use super::{
    Console, ConsoleView, OwnKey, dns, founding, history, inbox, joining,
    machines::MachineOverview,
    markup::{
        StatusTone, build_url, format_count, is_blank, render_untrusted_text, strip_root_dot,
    },
    pages, recovery, returning, this_machine, ui,
    ui::{Icon, icon},
    welcome,
};

/// The most pages that are shown, and that are searched for the user's seats (choice: each costs several requests).
const PAGES_SHOWN: usize = 4;
const PAGES_SEARCHED: usize = 32;
/// The most rows of each list (choice: the lists of a page fit on one screen).
const VOTES_SHOWN: usize = 5;
const PEOPLE_SHOWN: usize = 8;
const CHANGES_SHOWN: usize = 5;

pub(crate) fn view(console: &mut Console<'_>) -> Result<ConsoleView> {
    let (mut report, removals) = match console.keys {
        Some(_) => console.client.user_status().map(|(status, _)| (status.node, status.removed))?,
        None => (console.client.node_status()?, Vec::new()),
    };
    let reader_news = super::reader_news::extract_successor_notices(console, &mut report.problems);
    let portal = super::portal::extract_portal_notices(console, &mut report.problems);
    let pages = lookup::list_current_pages(console.client)?;
    let has_demonstration = pages.iter().any(|page| page.demonstration && page.linked);
    let is_pending =
        |page: &PageSummary| console.joins.iter().any(|join| join.page == page.page_id.to_string());
    let own: Vec<&PageSummary> =
        pages.iter().filter(|page| page.is_own() && !is_pending(page)).collect();
    let seated = own
        .iter()
        .take(PAGES_SEARCHED)
        .map(|page| (*page, console.own_participant_keys(&page.page_id.to_string())));
    let mut shown: Vec<(&PageSummary, Vec<OwnKey>)> = seated.collect();
    shown.sort_compact_by_key(|(page, seats)| (seats.is_empty(), !page.linked));
    shown.truncate(PAGES_SHOWN);
    let (of_features, name_to_try) = console
        .features()
        .find_map(|feature| feature.home_sections(console, &shown))
        .unwrap_or_default();
    let default_name = || {
        shown.first().map(|(page, _)| {
            strip_root_dot(&format!("www.{}", page.name.to_string().trim_start_matches('.')))
                .to_owned()
        })
    };
    let example = name_to_try.or_else(default_name);
    let is_missing = |problem: &Problem| matches!(problem.kind, ProblemKind::PageMissing { .. });
    let is_new = own.is_empty()
        && console.joins.is_empty()
        && console.returns.is_empty()
        && !report.problems.iter().any(is_missing);
    let has_seat = shown.iter().any(|(_, seats)| !seats.is_empty());
    let renewals = super::successors::render_undecided_cards(console);
    let is_running = report.daemon.is_some();
    let begins_with_dns = console.joins.is_empty()
        && console.returns.is_empty()
        && own.len() == shown.len()
        && shown.iter().all(|(page, seats)| is_kept_alone(console, page, seats));
    let dns_card = dns::overview::render_home_card(console, is_running, begins_with_dns);
    let main = html! {
        (ui::page_header(if is_new { "Welcome to djdns" } else { "Home" }, html! {}, html! {}))
        @if !is_new && !is_running { (welcome::render_daemon_stopped_warning(console)) }
        (this_machine::render_urgent_problems(console, &report, Severity::Error))
        (portal)
        @if begins_with_dns { (dns_card) }
        @if is_new { (welcome::render_start_choices()) }
        (joining::render_pending_joins_card(console)?)
        (returning::render_unfinished_returns_card(console))
        (renewals)
        (reader_news)
        (of_features)
        (render_pending_votes(console, has_seat && is_blank(&renewals)))
        @if !shown.is_empty() { (super::setbacks::render_setback_notices(console)) }
        (super::name_notices::render_name_notices(console))
        (super::lending::render_loan_notices(console))
        (inbox::render_removal_notices(console, &removals))
        @for feature in console.features() { (feature.render_home_notices(console)) }
        (this_machine::render_urgent_problems(console, &report, Severity::Warning))
        (recovery::render_key_backup_reminder(console))
        @for (page, seats) in &shown { (render_club_card(console, page, seats, shown.len() == 1)) }
        @if own.len() > shown.len() {
            p { a href="pages" { "Show " (format_count(own.len() - shown.len(), "more club")) } }
        }
        div .home-last {
            (this_machine::render_machine_card(console, &report, example.as_deref()))
            @if !begins_with_dns { (dns_card) }
            (recovery::render_key_link_card(console))
            @if has_demonstration && !is_new { (console.render_dismissible("demonstration", welcome::demonstration_card())) }
        }
    };
    Ok(ConsoleView::new("Home", main))
}

/// Whether the user is the only member of a page, and waits for no friends.
fn is_kept_alone(console: &mut Console<'_>, page: &PageSummary, seats: &[OwnKey]) -> bool {
    page.participants == 1
        && !seats.is_empty()
        && founding::load_page_if_small(console, page)
            .is_none_or(|info| info.find_founder().is_none())
}

/// The proposals that wait for the user's vote.
fn render_pending_votes(console: &mut Console<'_>, has_seat: bool) -> Html {
    match inbox::count_waiting_items(console) {
        0 if has_seat => {
            html! { p .all-decided { (icon(Icon::Success)) "Nothing waits for your vote." } }
        }
        0 => html! {},
        count => {
            let all = html! { a href="inbox" { @if count > VOTES_SHOWN { "Show all " (count) } @else { "Go to Votes" } } };
            ui::card("Waiting for your vote", all, inbox::render_waiting_rows(console, VOTES_SHOWN))
        }
    }
}

/// One club: its people and its last changes.
fn render_club_card(
    console: &mut Console<'_>,
    page: &PageSummary,
    seats: &[OwnKey],
    is_only: bool,
) -> Html {
    let tab = |show: &str| build_url("page", &[("id", &page.page_id.to_string()), ("show", show)]);
    let info = founding::load_page_if_small(console, page);
    let heading = format!("page-{}", page.page_id);
    let part = |title: &str, more: Html, body: Html| html! { div .card { header { h3 { (title) } (more) } (body) } };
    html! {
        section .club aria-labelledby=(heading) {
            header {
                h2 id=(heading) { a href=(tab("")) { (render_untrusted_text(&pages::title(page))) } }
                div .buttons {
                    @if !is_only {
                        @for feature in console.features() { (feature.club_buttons(page, seats)) }
                    }
                    a .button .secondary .small href=(tab("")) { (icon(Icon::Name)) "Names" }
                    @if !seats.is_empty() { a .button .secondary .small href=(tab("invite")) { (icon(Icon::Invite)) "Invite" } }
                }
            }
            @if let Some(info) = &info { (founding::dismissible_notice(console, info)) }
            @if !page.linked {
                (console.render_dismissible(&format!("not trusted {}", page.page_id), ui::notice(StatusTone::Notice, "", html! {
                    p { "These names do not work on this machine yet. " a href=(tab("")) { "Make them work" } }
                })))
            }
            div .club-parts {
                (part("People", html! { a href=(tab("people")) { "Show all" } }, match &info {
                    Some(info) => render_participants(console, info, seats),
                    None => html! { p .dim { (format_count(page.participants, "member")) } },
                }))
                (part("Changed lately", html! { a href=(tab("history")) { "History" } }, render_recent_changes(console, page)))
            }
        }
    }
}

/// The participants, first the user and then the people who are on.
fn render_participants(console: &mut Console<'_>, page: &PageReport, seats: &[OwnKey]) -> Html {
    let network = MachineOverview::load(console, MachinesQuery::Nothing)
        .with_seats(console, &page.summary.page_id.to_string());
    let is_user = |seat: &Member| seats.iter().any(|own| own.public == seat.key);
    let mut roster: Vec<&Member> = page.roster.iter().collect();
    roster.sort_compact_by_cached_key(|seat| {
        (!is_user(seat), seat.is_node_present != Some(true), console.people.person(&seat.key))
    });
    html! {
        ul .rows { @for seat in roster.iter().take(PEOPLE_SHOWN) { (network.render_participant_row(console, seat)) } }
        @if roster.len() > PEOPLE_SHOWN { p .dim { "And " (roster.len() - PEOPLE_SHOWN) " more." } }
    }
}

fn render_recent_changes(console: &mut Console<'_>, page: &PageSummary) -> Html {
    let recent = history::render_recent_changes(console, page, CHANGES_SHOWN);
    html! { @if is_blank(&recent) { p .dim { "Changes appear here when they are final." } } @else { (recent) } }
}
