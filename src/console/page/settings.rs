//! The facts about a page, and the forms that leave it and that remove it from this machine.

use maud::{Markup, html};

use super::OpenPage;
use crate::{
    api::report::Kept,
    console::{
        Console,
        form::Input,
        markup::{Tone, domain, number, plain, time},
        proposals::hidden,
        ui::{self, Icon, command, icon},
    },
    time::Timestamp,
};

/// `signers` are some of the `count` participants whose machines signed the newest seal.
pub(super) fn section(
    console: &Console<'_>,
    page: &OpenPage,
    signers: &[String],
    count: usize,
) -> Markup {
    let report = &page.report;
    let facts = html! {
        dl .facts {
            dt { "Founded" } dd { (time(Timestamp(report.created), console.now)) }
            dt { "Last made final" }
            dd {
                (time(Timestamp(report.sealed), console.now))
                @if !signers.is_empty() { " by " (plain(&console.people.names(signers))) }
                @if count > signers.len() { " and " (number(count - signers.len())) " more" }
            }
            dt { "On this machine" }
            dd { @if report.summary.linked { "Trusted: its names work here" } @else { "Not trusted: its names do not work here" } }
        }
        (ui::fold("Details", html! { p { "The id of this " (page.noun()) ":" } (ui::copy_box("the id", page.id())) }))
        (command(&["page", "show", page.title()]))
    };
    html! {
        (ui::card(&format!("About this {}", page.noun()), html! {}, facts))
        @if !page.seats.is_empty() && !report.summary.demonstration { (leave(console, page)) }
        @if console.keys.is_some() { (forget(console, page)) }
    }
}

fn leave(console: &Console<'_>, page: &OpenPage) -> Markup {
    let form = console.form("leave");
    let body = html! {
        @if page.report.summary.participants == 1 {
            p { "You are the only member, so you cannot leave. Invite another person first, or remove the club from this machine." }
        } @else {
            p { "You give up your vote, and the names keep working for you. Leaving is a proposal, and takes effect when enough members agree." }
            details .fold open[form.is_refused()] {
                summary { "Leave the club…" }
                form .stack method="post" action="do" {
                    p { "To come back, you have to be admitted again." }
                    (form.input(Input::new("reason", "Reason (optional)")))
                    (crate::console::seats::departure_step(&form))
                    (page.form_fields(&form))
                    div .buttons { button .danger name="act" value="leave" { (icon(Icon::Leave)) "Leave " (domain(page.title())) } }
                    (command(&["page", "leave", page.title()]))
                }
            }
        }
    };
    ui::card("Leave", html! {}, body)
}

fn forget(console: &Console<'_>, page: &OpenPage) -> Markup {
    let form = console.form("forget");
    let summary = &page.report.summary;
    let is_trusted =
        summary.linked && (summary.kept == Some(Kept::Trusted) || summary.demonstration);
    let verb = if is_trusted { "Stop trusting" } else { "Remove" };
    let only_copy = form.error("force");
    let body = html! {
        p {
            "This deletes this machine's copy of the " (page.noun()) ". Other machines keep their copies. "
            @if is_trusted { "Its names stop working here." }
            @else if summary.linked { "A page that you trust links to it, so it is fetched again when you use one of its names." }
        }
        details .fold open[form.is_refused()] {
            summary { (verb) " the " (page.noun()) "…" }
            form .stack method="post" action="do" {
                @if !page.seats.is_empty() && summary.participants > 1 && !summary.demonstration {
                    (ui::notice(Tone::Notice, "You are still a member", html! {
                        p { "Leave first. Otherwise your vote stays missing, and the other members may be unable to make changes final." }
                    }))
                }
                @if let Some(error) = only_copy {
                    div role="alert" { (ui::notice(Tone::Bad, "This may be the only copy", html! { p { (plain(error)) } })) }
                    label .check { input type="checkbox" name="force" aria-invalid="true"; "Delete it even if it is lost permanently" }
                }
                (form.marker()) (hidden("page", page.id()))
                div .buttons { button .danger name="act" value="forget" { (icon(Icon::Trash)) (verb) " " (domain(page.title())) } }
                (command(&["page", "forget", page.title(), "--untrust"]))
            }
        }
    };
    ui::card(if is_trusted { "Stop trusting" } else { "Remove from this machine" }, html! {}, body)
}
