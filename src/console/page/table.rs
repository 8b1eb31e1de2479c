//! The table of a page's names, with its search.

use djdns_api::{
    excerpt::NameRow,
    text::{change::full_name, spelling::to_unicode_name},
};
use djdns_client::ListedName;
use djdns_page::{name::Owner, record::RecordType};
use maud::{Html, html};

use super::DisplayedPage;
use crate::{
    Console, FormFields,
    hooks::NameButtons,
    markup::{
        StatusTone, badge, build_url, format_count, format_number, render_domain_name,
        render_untrusted_text, sanitize,
    },
    proposals::hidden_field,
    ui,
    ui::{Icon, equivalent_command, icon},
};

/// Records of one name that the table lists (choice: a name's own view has all of them).
const RECORDS_SHOWN: usize = 6;
/// Proposed names that are listed above the table (choice: the proposals follow in full).
const PROPOSED_NAMES_SHOWN: usize = 5;

/// The names that match the query. `more` names follow them.
pub(super) fn render_name_table(
    console: &mut Console<'_>,
    page: &DisplayedPage,
    names: &[NameRow],
    more: usize,
    query: &FormFields,
) -> Html {
    let find = query.get("find");
    let is_first = query.get("after").is_empty();
    let is_whole = find.is_empty() && is_first && more == 0;
    let listed = console.client.describe_names(&page.info.summary, names, false);
    let agent_owners =
        names.iter().map(|row| row.agent_owner.map(|owner| console.people.person(&owner)));
    let agent_owners: Vec<Option<String>> = agent_owners.collect();
    let names = &listed[..];
    let new = if is_first {
        console.load_or_default(|client| client.find_proposed_names(&page.info, find))
    } else {
        Vec::new()
    };
    let shown = if find.is_empty() && query.get("proposed") != "all" {
        new.len().min(PROPOSED_NAMES_SHOWN)
    } else {
        new.len()
    };
    let buttons = console.load_name_buttons();
    let can_edit = console.keys.is_some();
    let proposals = format!("{}#proposals", page.view_url(""));
    let takes_folders = page.can_propose();
    html! {
        section #names .card .names aria-label="Names"
            data-drop-site=[takes_folders.then(|| page.view_url("site"))]
            data-drop-music=[takes_folders.then(|| page.view_url("music"))] {
            @if is_whole && names.is_empty() && new.is_empty() { (render_empty_state(console, page)) } @else {
                div .names-bar {
                    form .find role="search" action="page" {
                        (hidden_field("id", page.id()))
                        input type="search" name="find" value=(find) aria-label="Search the names"
                            placeholder="Name or address" autocomplete="off";
                        button .secondary { (icon(Icon::Search)) "Search" }
                    }
                    p .dim .small role="status" {
                        @if !is_first { (format_count(names.len() + more, "more name")) }
                        @else if find.is_empty() { (format_count(names.len() + more, "name")) }
                        @else { (format_count(names.len() + new.len() + more, "name")) " found" }
                    }
                }
                @if names.is_empty() && new.is_empty() {
                    (ui::empty_state(Icon::Search, "No names found", "The search looks at names, addresses, texts, album titles and agents.", html! {
                        a .button .secondary href=(page.view_url("")) { "Show all names" }
                    }))
                } @else {
                    table {
                        thead { tr { th { "Name" } th { "Leads to" } th { span .visually-hidden { "Actions" } } } }
                        tbody {
                            @for owner in &new[..shown] {
                                tr .proposed {
                                    th scope="row" { (name_cell(page, &owner.to_string())) }
                                    td { (badge(StatusTone::Dim, "Proposed, waits for votes")) }
                                    td .actions {
                                        a .button .quiet .small href=(proposals) { "See the votes" }
                                        (edit_link(page, owner, can_edit))
                                    }
                                }
                            }
                            @if shown < new.len() {
                                tr .proposed {
                                    td colspan="3" {
                                        a href=(build_url("page", &[("id", page.id()), ("proposed", "all")])) { "Show " (format_count(new.len() - shown, "more proposed name")) }
                                    }
                                }
                            }
                            @for (row, agent_owner) in names.iter().zip(&agent_owners) { (table_row(page, row, agent_owner.as_deref(), &*buttons, can_edit)) }
                        }
                    }
                }
                @if more > 0 || !is_first {
                    div .buttons {
                        @if !is_first {
                            a .button .quiet href=(build_url("page", &[("id", page.id()), ("find", find)])) { "First names" }
                        }
                        @if let Some(last) = names.last().filter(|_| more > 0) {
                            @let after = last.owner.to_string();
                            a .button .secondary href=(build_url("page", &[("id", page.id()), ("find", find), ("after", &after)])) {
                                "Next names (" (format_number(more)) " more)"
                            }
                        }
                    }
                }
                (equivalent_command(&["names", page.title()]))
            }
        }
    }
}

fn render_empty_state(console: &Console<'_>, page: &DisplayedPage) -> Html {
    let text = format!(
        "A name such as www{} can lead to a site, a machine or a service.",
        page.domain_suffix()
    );
    let next = html! {
        @if page.can_propose() { a .button href=(page.view_url("site")) { "Add a site" } }
        @if console.keys.is_some() { a .button .secondary href=(page.view_url("add")) { "Add a name" } }
    };
    ui::empty_state(Icon::Name, "No names yet", &text, next)
}

pub(super) fn record_icon(rtype: RecordType) -> Icon {
    match rtype {
        RecordType::A | RecordType::AAAA => Icon::Machine,
        RecordType::CNAME => Icon::Forward,
        RecordType::TXT | RecordType::PAGE => Icon::Page,
        RecordType::MX => Icon::Invite,
        RecordType::SRV | RecordType::BEACON => Icon::Network,
        RecordType::SITE => Icon::Globe,
        RecordType::ALBUM | RecordType::TRACK => Icon::Music,
        RecordType::SERVICE | RecordType::AGENT => Icon::Service,
        _ => Icon::Name,
    }
}

/// A full name, with the page's part dimmed.
fn name_cell(page: &DisplayedPage, owner: &str) -> Html {
    html! {
        @if owner == "@" { (render_domain_name(page.title())) } @else {
            bdi { (sanitize(&to_unicode_name(owner))) span .suffix { (sanitize(&page.domain_suffix())) } }
        }
    }
}

fn table_row(
    page: &DisplayedPage,
    row: &ListedName,
    agent_owner: Option<&str>,
    buttons: &dyn NameButtons,
    can_edit: bool,
) -> Html {
    let owner = row.owner.to_string();
    let has = |wanted| row.records.iter().any(|record| record.rtype == wanted);
    let unlisted = row.records.len().saturating_sub(RECORDS_SHOWN) + row.more;
    html! {
        tr id={ "name-" (owner) } {
            th scope="row" { (name_cell(page, &owner)) }
            td {
                @for one in row.descriptions().iter().take(RECORDS_SHOWN) {
                    div .record { span .kind { (icon(record_icon(one.rtype))) (one.label) } " " @let place = agent_owner.filter(|_| one.rtype == RecordType::AGENT).map_or_default(|owner| format!(". It runs on {owner}'s machine"));
                        (render_untrusted_text(&(one.value_with_detail() + &place))) }
                }
                @if let Some(fault) = &row.fault { div .small { (badge(StatusTone::Notice, "Leads nowhere")) " " (render_untrusted_text(fault)) } }
                @if unlisted > 0 { div .dim .small { "and " (format_number(unlisted)) " more" } }
                @if !row.proposals.is_empty() { (badge(StatusTone::Dim, "Change proposed")) " " }
                @if !row.is_final { (badge(StatusTone::Dim, "In use, not final yet")) }
            }
            td .actions {
                @if let Ok(name) = row.owner.at(&page.info.summary.name) { (buttons.main(&name, &has)) }
                (edit_link(page, &row.owner, can_edit))
            }
        }
    }
}

/// The link to the view of one name.
fn edit_link(page: &DisplayedPage, owner: &Owner, can_edit: bool) -> Html {
    let view =
        build_url("page", &[("id", page.id()), ("show", "name"), ("name", &owner.to_string())]);
    html! {
        a .button .quiet .small href=(view) {
            @if can_edit { (icon(Icon::Edit)) "Edit" } @else { "Details" }
            span .visually-hidden { " " (sanitize(&to_unicode_name(&full_name(&page.info.summary.name, owner)))) }
        }
    }
}
