//! The facts about a page, and the forms that leave it and that remove it from this machine.

use djdns_api::report::StorageReason;
use djdns_base::{key::PublicKey, util::plural::join_displayed};
use maud::{Html, html};

use super::DisplayedPage;
use crate::{
    Console, build_url,
    form::TextInput,
    markup::{
        StatusTone, format_number, render_domain_name, render_timestamp, render_untrusted_text,
    },
    message::render_text,
    proposals::hidden_field,
    repair::PAGE_FILE_PATH,
    ui,
    ui::{Icon, equivalent_command, icon},
};

/// `signers` are some of the `count` participants whose machines signed the newest seal.
pub(super) fn render_settings_section(
    console: &mut Console<'_>,
    page: &DisplayedPage,
    signers: &[PublicKey],
    count: usize,
) -> Html {
    let info = &page.info;
    let facts = html! {
        dl .facts {
            dt { "Founded" } dd { (render_timestamp(info.created, console.now)) }
            dt { "Last made final" }
            dd {
                (render_timestamp(info.sealed, console.now))
                @if !signers.is_empty() { " by " (render_untrusted_text(&join_displayed(signers.iter().map(|key| console.people.person(key)), ", "))) }
                @if count > signers.len() { " and " (format_number(count - signers.len())) " more" }
            }
            dt { "On this machine" }
            dd { @if info.summary.linked { "Trusted: its names work here" } @else { "Not trusted: its names do not work here" } }
        }
        (ui::collapsible("Details", html! { p { "The id of this " (page.page_kind_noun()) ":" } (ui::copy_box("the id", page.id()))
            @if console.keys.is_some() {
                p { a href=(build_url(PAGE_FILE_PATH, &[("id", page.id())])) { "Save it as a file" } ", for a member whose machine cannot fetch it." }
            } }))
        (equivalent_command(&["page", "show", page.title()]))
    };
    html! {
        (ui::card(&format!("About this {}", page.page_kind_noun()), html! {}, facts))
        (super::links::render_link_card(console, page))
        @if !page.seats.is_empty() && !info.summary.demonstration { (render_leave_form(console, page)) }
        @if console.keys.is_some() { (render_forget_page_form(console, page)) }
    }
}

fn render_leave_form(console: &Console<'_>, page: &DisplayedPage) -> Html {
    let form = console.form_state("leave");
    let body = html! {
        @if page.info.summary.participants == 1 {
            p { "You are the only member, so you cannot leave. Invite another person first, or remove the club from this machine." }
        } @else {
            p { "You give up your vote, and the names keep working for you. Leaving is a proposal, and takes effect when enough members agree." }
            details .fold open[form.is_refused()] {
                summary { "Leave the club…" }
                form .stack method="post" action="do" {
                    p { "To come back, you have to be admitted again." }
                    (form.render_text_input(TextInput::new("reason", "Reason (optional)")))
                    (crate::seats::render_pruning_offer(&form))
                    (page.render_common_fields(&form))
                    div .buttons { button .danger name="act" value="leave" { (icon(Icon::Leave)) "Leave " (render_domain_name(page.title())) } }
                    (equivalent_command(&["people", page.title(), "leave"]))
                }
            }
        }
    };
    ui::card("Leave", html! {}, body)
}

fn render_forget_page_form(console: &Console<'_>, page: &DisplayedPage) -> Html {
    let form = console.form_state("forget");
    let summary = &page.info.summary;
    let is_trusted =
        summary.linked && (summary.kept == Some(StorageReason::Trusted) || summary.demonstration);
    let verb = if is_trusted { "Stop trusting" } else { "Remove" };
    let only_copy = form.show_field_error("force");
    let body = html! {
        p {
            "This deletes this machine's copy of the " (page.page_kind_noun()) ". Other machines keep their copies. "
            @if is_trusted { "Its names stop working here." }
            @else if summary.linked { "A page that you trust links to it, so it is fetched again when you use one of its names." }
        }
        details .fold open[form.is_refused()] {
            summary { (verb) " the " (page.page_kind_noun()) "…" }
            form .stack method="post" action="do" {
                @if !page.seats.is_empty() && summary.participants > 1 && !summary.demonstration {
                    (ui::notice(StatusTone::Notice, "You are still a member", html! {
                        p { "Leave first. Otherwise your vote stays missing, and the other members may be unable to make changes final." }
                    }))
                }
                @if let Some(error) = only_copy {
                    div role="alert" { (ui::notice(StatusTone::Bad, "This may be the only copy", render_text(error))) }
                    label .check { input type="checkbox" name="force" aria-invalid="true"; "Delete it even if it is lost permanently" }
                }
                (form.render_form_name_field()) (hidden_field("page", page.id()))
                div .buttons { button .danger name="act" value="forget" { (icon(Icon::Trash)) (verb) " " (render_domain_name(page.title())) } }
                (equivalent_command(&["page", "forget", page.title(), "--untrust"]))
            }
        }
    };
    ui::card(if is_trusted { "Stop trusting" } else { "Remove from this machine" }, html! {}, body)
}
