//! The tab Blocking: the pause, the lists, and the names that the user has blocked or allowed.

use djdns_api::{
    block::{BlockList, Blocking},
    text::display_domain,
};
use djdns_base::time::{Timestamp, lasted};
use djdns_client::{Name, Result};
use maud::{Html, html};

use super::parts::{DnsTab, DnsViewer, render_entry_button, render_name_link, render_search_form};
use crate::{
    Console, FormFields,
    form::{FormState, TextInput},
    markup::{
        StatusTone, format_count, render_domain_name, render_timestamp, render_untrusted_text,
    },
    message::render_text,
    ui::{self, Icon},
};

/// The pauses that the form offers, in seconds.
const PAUSE_CHOICES: [u64; 4] = [300, 1800, 3600, 86_400];
/// The most blocked names that are shown, and the most allowed names (choice: two screens). The search finds the rest.
const NAMES_SHOWN: usize = 30;

pub(super) fn has_blocks(blocking: &Blocking) -> bool {
    !(blocking.lists.is_empty() && blocking.names.is_empty() && blocking.overrides.is_empty())
}

pub(super) fn render_blocking(
    console: &mut Console<'_>,
    viewer: &DnsViewer,
    query: &FormFields,
) -> Result<Html> {
    let blocking = console.client.blocking()?;
    let find = query.get("find");
    let blocked: Vec<&Name> = blocking.names.iter().chain(&blocking.overrides).collect();
    let allowed: Vec<&Name> = blocking.allowed.iter().collect();
    let needs_search = !find.is_empty() || blocked.len().max(allowed.len()) > NAMES_SHOWN;

    let blocked = html! {
        p .dim { "These names and all names below them are blocked." }
        (render_name_form(&console.form_state("block"), "block-name", "Name to block", "Block"))
        (render_name_rows(&blocked, find))
    };
    let allowed = html! {
        p .dim { "No list blocks these names, or the names below them." }
        (render_name_form(&console.form_state("allow"), "allow-name", "Name to allow", "Allow"))
        (render_name_rows(&allowed, find))
    };
    Ok(html! {
        (render_pause_notice(&blocking, console.now))
        @if viewer.is_running && has_blocks(&blocking) && blocking.paused_until.is_none() {
            ul .card .rows {
                (ui::row(
                    ui::icon_tile(Icon::Block, StatusTone::Good),
                    html! { "Blocking is on" },
                    html! { "If a site does not work, a pause shows whether a block is the cause." },
                    render_pause_form(&blocking),
                ))
            }
        }
        (render_lists_card(console, viewer, &blocking.lists))
        @if needs_search { (render_search_form(DnsTab::Blocking, "Search your names", find)) }
        div .cards .own-names {
            (ui::card("Blocked by you", html! {}, blocked))
            (ui::card("Allowed by you", html! {}, allowed))
        }
    })
}

/// Says until when blocking is paused, with the button that ends the pause. Empty without a pause.
pub(super) fn render_pause_notice(blocking: &Blocking, now: Timestamp) -> Html {
    let Some(until) = blocking.paused_until else { return html! {} };
    let body = html! {
        p { "It resumes by itself " (render_timestamp(until, now)) "." }
        form method="post" action="do" { button .small name="act" value="resume-blocking" { "Resume now" } }
    };
    ui::notice(StatusTone::Notice, "Blocking is paused", body)
}

/// The form that begins a pause. Empty during a pause.
pub(super) fn render_pause_form(blocking: &Blocking) -> Html {
    html! {
        @if blocking.paused_until.is_none() {
            form .pause method="post" action="do" {
                select name="seconds" aria-label="Length of the pause" {
                    @for seconds in PAUSE_CHOICES { option value=(seconds) { (lasted(seconds)) } }
                }
                button .secondary name="act" value="pause-blocking" { "Pause" }
            }
        }
    }
}

fn render_lists_card(console: &Console<'_>, viewer: &DnsViewer, lists: &[BlockList]) -> Html {
    let form = console.form_state("list");
    let source = TextInput::new("source", "Address of a list").with_hint(
        "A URL, or the full path of a file on this machine. Lists for Pi-hole, AdGuard Home, dnsmasq and Unbound work.",
    );
    let body = html! {
        @if lists.is_empty() {
            p .dim { "A blocklist names the servers of ads, trackers or malware. djdns updates it every day." }
        } @else {
            ul .rows .block-lists { @for list in lists { (render_list_row(list, viewer, console.now)) } }
        }
        form #add-list method="post" action="do" {
            (form.render_form_name_field())
            div .entry-form { (form.render_text_input(source)) button name="act" value="add-list" { "Add the list" } }
            (render_download_note())
        }
    };
    let update = html! {
        @if viewer.is_running && !lists.is_empty() {
            form #update-lists .cluster method="post" action="do" {
                (render_download_note())
                button .secondary .small name="act" value="update-lists" { "Update now" }
            }
        }
    };
    ui::card("Lists", update, body)
}

/// The style sheet shows it while the action of its form runs.
fn render_download_note() -> Html {
    html! { p .while-busy .dim .small { (ui::spinner()) " Downloading. A large list can take a few minutes." } }
}

fn render_list_row(list: &BlockList, viewer: &DnsViewer, now: Timestamp) -> Html {
    let tone = match (&list.fault, list.counts) {
        (Some(_), None) => StatusTone::Bad,
        (Some(_), Some(_)) => StatusTone::Notice,
        (None, Some(_)) => StatusTone::Good,
        (None, None) => StatusTone::Dim,
    };
    let details = html! {
        p {
            @match list.counts {
                Some(counts) => {
                    (format_count(counts.names as usize, "name"))
                    @if counts.exceptions > 0 { ", " (format_count(counts.exceptions as usize, "exception")) }
                    @if let Some(first) = counts.first_unapplied_line {
                        ", " (format_count(counts.unapplied_lines as usize, "line")) " that DNS cannot apply (the first is line " (first) ")"
                    }
                }
                None => { @if viewer.is_running { "Not loaded, so it blocks nothing" } @else { "It is loaded when djdns starts" } }
            }
            @if let Some(updated) = list.updated { ". Updated " (render_timestamp(updated, now)) }
            "."
        }
        @if let Some(fault) = &list.fault {
            @let kept = if list.counts.is_some() { "The earlier version stays in use" } else { "" };
            div .list-fault .notice {
                (render_text(&format!("the last update failed: {fault}\n{}\n{kept}", fault.hint().unwrap_or_default())))
            }
        }
    };
    let source = render_untrusted_text(&list.source);
    let remove = render_entry_button("remove-block", "Remove", &list.id, source.clone());
    ui::row(ui::icon_tile(Icon::Page, tone), source, details, remove)
}

fn render_name_form(form: &FormState, act: &str, label: &str, button: &str) -> Html {
    html! {
        form .entry-form method="post" action="do" {
            (form.render_form_name_field())
            (form.render_text_input(TextInput::new("name", label)))
            button .secondary name="act" value=(act) { (button) }
        }
    }
}

/// The names that contain `find`, beginning with the last in the settings, which is the newest.
fn render_name_rows(names: &[&Name], find: &str) -> Html {
    let find = find.to_lowercase();
    let found = names.iter().rev().filter(|name| display_domain(name).contains(&find));
    let more = found.clone().count().saturating_sub(NAMES_SHOWN);
    html! {
        @if found.clone().next().is_some() {
            ul .rows {
                @for name in found.take(NAMES_SHOWN) {
                    @let remove = render_entry_button("remove-block", "Remove", &name.to_string(), render_domain_name(name));
                    (ui::row(html! {}, render_name_link(name), html! {}, remove))
                }
            }
        } @else if !find.is_empty() { p .dim { "No name matches the search." } }
        @if more > 0 { p .dim .small { "And " (format_count(more, "more name")) ", which the search finds." } }
    }
}
