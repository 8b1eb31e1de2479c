//! The steps that a page still needs from this user: trust, a request to join, a host.

use djdns_api::{
    report::{PageReport, PageSummary},
    text::display_domain_ascii,
};
use maud::{Html, html};

use crate::{
    Console, OwnKey, founding, invite,
    markup::{StatusTone, build_url},
    pages,
    proposals::{hidden_field, render_signing_fields},
    ui,
    ui::equivalent_command,
};

/// The steps that the page still needs from this user: trust on this machine, and a node that signs for the user's seat.
pub(crate) fn render_missing_steps(
    page: &PageReport,
    console: &mut Console<'_>,
    seats: &[OwnKey],
) -> Html {
    let summary = &page.summary;
    let name = &display_domain_ascii(&summary.name);
    html! {
        @if !summary.linked && console.keys.is_some() {
            form .card method="post" action="do" {
                p { "These names work on this machine once you trust this " (pages::page_kind_noun(summary)) "." }
                (hidden_field("page", &summary.page_id)) (hidden_field("name", &summary.name))
                (pages::render_replace_checkbox(&summary.name))
                button name="act" value="trust" { "Trust the " (pages::page_kind_noun(summary)) }
                (equivalent_command(&["page", "join", name, &summary.page_id.short()]))
            }
        }
        @if console.joins.iter().any(|join| join.page == summary.page_id.to_string()) {
            (ui::notice(StatusTone::Dim, "You asked to join this club", html! {
                p { a href=(build_url("joining", &[("id", &summary.page_id.to_string())])) { "Show the steps" } }
            }))
        } @else {
            @if seats.is_empty() && !summary.demonstration { (join_form(console, summary)) }
            (host_form(page, seats))
        }
    }
}

/// The form that hosts the page, if one of the user's keys has no node yet.
pub(crate) fn host_form(page: &PageReport, seats: &[OwnKey]) -> Html {
    let summary = &page.summary;
    let is_unnamed =
        |own: &&OwnKey| page.find_member(&own.public).is_some_and(|member| member.node.is_none());
    let unnamed: Vec<OwnKey> = seats.iter().filter(is_unnamed).cloned().collect();
    let name = &display_domain_ascii(&summary.name);
    html! {
        @if !unnamed.is_empty() && !summary.demonstration {
            form .card method="post" action="do" {
                p {
                    "You have no machine in this club yet. Changes become final once enough members' machines sign them."
                }
                (hidden_field("page", &summary.page_id)) (render_signing_fields(&unnamed))
                button name="act" value="host" { "Use this machine" }
                (equivalent_command(&["host", name]))
            }
        }
    }
}

/// The form that requests to join the page, as an invitation does.
fn join_form(console: &mut Console<'_>, page: &PageSummary) -> Html {
    let Some(keys) = console.keys else { return html! {} };
    let line = invite::build_invitation_line(page);
    let form = console.form_state("join");
    html! {
        details .fold open[form.is_refused()] {
            summary { "You are not a member. Ask to join" }
            form .card .start-form method="post" action="do" {
                (form.render_form_name_field()) (hidden_field("line", &line))
                (founding::own_name_field(console, &form, "name"))
                (form.render_signing_fields(keys))
                @if !page.linked { (pages::render_replace_checkbox(&page.name)) }
                div .buttons { button name="act" value="join" { "Request to join" } }
                (equivalent_command(&["join", &line]))
            }
        }
    }
}
