//! A member's return on a new machine: her recovery code, the questions that follow, and their card on the home view.

use djdns_api::machines::MemberMachines;
use djdns_base::key::PublicKey;
use djdns_client::{Result, returning::unfinished::ReturnQuestion, signing::fetch_draft_unchecked};
use djdns_governance::petition::is_namesake;
use maud::{Html, html};

use super::{
    Console, ConsoleView, FormFields, OwnKey, founding, invite,
    markup::{StatusTone, build_url, render_domain_name, render_untrusted_text, sanitize},
    proposals::hidden_field,
    ui::{self, Icon, equivalent_command},
    welcome,
};

const SEARCH_MESSAGE: &str = "Looking for the club. The machine of another member has to be on.";

/// The clubs for which a question is left, for the home view.
pub(crate) fn render_unfinished_returns_card(console: &mut Console<'_>) -> Html {
    let mut rows = Vec::new();
    for row in console.returns {
        let id = row.page.to_string();
        let is_here = console.client.page_summary(&id).is_ok();
        let (words, href) = match &row.question {
            // A command has answered it.
            ReturnQuestion::Namesake(_) if !console.own_participant_keys(&id).is_empty() => {
                continue;
            }
            ReturnQuestion::Namesake(name) => (
                "A member has your name. Is that you?",
                build_url("namesake", &[("id", &id), ("name", name)]),
            ),
            ReturnQuestion::OldMachine if is_here => (
                "One question is left: is your old machine gone?",
                build_url("returning", &[("id", &id)]),
            ),
            ReturnQuestion::OldMachine => (SEARCH_MESSAGE, build_url("returning", &[("id", &id)])),
        };
        let buttons = html! {
            @if is_here { a .button .small href=(href) { "Answer" } }
            (render_cancel_form(&id, if is_here { "Dismiss" } else { "Cancel" }))
        };
        let tile =
            ui::icon_tile(Icon::Clock, if is_here { StatusTone::Notice } else { StatusTone::Dim });
        rows.push(ui::row(tile, render_domain_name(&row.name), html! { (words) }, buttons));
    }
    let list = html! { ul .rows { @for row in &rows { (row) } } };
    html! { @if !rows.is_empty() { (ui::card("You are coming back", html! {}, list)) } }
}

fn render_cancel_form(page: &str, label: &str) -> Html {
    html! {
        form method="post" action="do" { (hidden_field("page", page)) button .small .quiet name="act" value="cancel-join" { (label) } }
    }
}

/// The form for a member who has a recovery code.
pub(crate) fn render_enter_code_view(console: &mut Console<'_>, query: &FormFields) -> ConsoleView {
    let form = console.form_state("recover");
    let area = |name: &str, default: &str, rows: u8| {
        html! {
            textarea name=(name) rows=(rows) required spellcheck="false" autocomplete="off" autocapitalize="none"
                aria-invalid=[form.show_field_error(name).map(|_| "true")] { (form.value_or(name, default)) }
        }
    };
    let error = |name: &str| form.show_field_error(name).unwrap_or_default().to_owned();
    let lead = html! { "Get your vote back on a new machine, or use a second machine. The club does not have to vote on this." };
    let main = html! {
        (ui::back_link("join", "Join a club"))
        (ui::page_header("Join with your recovery code", lead, html! {}))
        @if console.keys.is_none() { (welcome::render_read_only_notice()) } @else {
            form .card .start-form method="post" action="do" {
                (form.render_form_name_field()) (hidden_field("act", "recover"))
                (ui::labelled_field("Invitation", area("line", query.get("line"), 4), "Any member can send you an invitation.", &error("line")))
                (ui::labelled_field("Recovery code", area("code", "", 2), "12 groups of 5 letters and digits.", &error("code")))
                (welcome::render_daemon_start_note(console))
                div .buttons { button { "Restore my membership" } }
                (equivalent_command(&["join", "DJDNS:…", "--recover"]))
            }
        }
    };
    ConsoleView::new("Join with your recovery code", main)
}

/// Waits for the club of a member who has entered a recovery code, and asks which machines are gone.
pub(crate) fn render_lost_machines_view(
    console: &mut Console<'_>,
    query: &FormFields,
) -> Result<ConsoleView> {
    let id = query.get("id");
    let body = if console.client.page_summary(id).is_err() {
        html! {
            p data-live="1000" { (ui::spinner()) " " (SEARCH_MESSAGE) }
            p .dim { "You can leave this view. Home asks you the last question when the club has arrived." }
            (render_cancel_form(id, "Cancel"))
        }
    } else if let Some(own) = console.own_participant_keys(id).into_iter().next() {
        let member = own.public;
        let draft = fetch_draft_unchecked(console.client, id, &member, Vec::new(), 0)?;
        render_lost_machines_form(console, &MemberMachines::from_draft(&draft, member), own)
    } else {
        html! {
            p { "Your recovery code belongs to no member of this club." }
            div .buttons { a .button href="join" { "Join a club" } (render_cancel_form(id, "Dismiss")) }
        }
    };
    let main = html! { (ui::page_header("Welcome back", html! {}, html! {})) section .card .start-form { (body) } };
    Ok(ConsoleView::new("Welcome back", main))
}

fn render_lost_machines_form(console: &Console<'_>, list: &MemberMachines, own: OwnKey) -> Html {
    let form = console.form_state("restore");
    let others: Vec<_> = list.machines.iter().filter(|machine| !machine.is_this).collect();
    html! {
        form .stack method="post" action="do" {
            // Enter must not answer yes.
            button disabled hidden {}
            (form.render_form_name_field()) (hidden_field("act", "restore")) (hidden_field("page", &list.page_id.to_string())) (hidden_field("member", &own.key))
            (form.render_signing_fields(std::slice::from_ref(&own)))
            @if !others.is_empty() {
                h2 { "Is your old machine gone for good?" }
                p { "Answer yes only if it will never run djdns again. This machine then takes over its work for the club." }
            }
            div .buttons {
                button { @if others.is_empty() { "Use this machine" } @else { "No, I still use it" } }
                @for machine in &others {
                    button .secondary name="lost" value=(machine.node.to_string()) { "Yes, " (render_untrusted_text(&machine.name)) " is gone for good" }
                }
            }
        }
    }
}

/// Asks a person who joins under the name of a member whether that member is the person.
pub(crate) fn render_name_clash_view(
    console: &mut Console<'_>,
    page: &str,
    name: &str,
) -> Result<ConsoleView> {
    let page = console.client.page_info(page)?;
    let line = invite::build_invitation_line(&page.summary);
    let members = page
        .roster
        .iter()
        .filter(|seat| seat.name.as_deref().is_some_and(|own| is_namesake(own, name)));
    let members: Vec<PublicKey> = members.map(|seat| seat.key).collect();
    let form = console.form_state("lost-key");
    let lead = html! { (render_domain_name(&page.summary.name)) " already has a member called " (render_untrusted_text(name)) "." };
    let main = html! {
        (ui::page_header("Is this you?", lead, html! {}))
        form .card .start-form method="post" action="do" {
            (form.render_form_name_field()) (hidden_field("act", "lost-key")) (hidden_field("line", &line)) (hidden_field("name", &sanitize(name)))
            p { "With your recovery code, you are back at once. Without it, the other members vote on a new key for you." }
            (form.render_signing_fields(console.keys.unwrap_or_default()))
            div .buttons {
                a .button href=(build_url("recover", &[("line", &line)])) { "Yes, and I have my recovery code" }
                @for member in &members {
                    button .secondary name="member" value=(member) {
                        "Yes, but I have no code" @if members.len() > 1 { " (my old key begins with " (founding::key_comparison_code(member)) ")" }
                    }
                }
                a .button .secondary href=(build_url("join", &[("line", &line)])) { "No, choose another name" }
            }
        }
        (render_cancel_form(&page.summary.page_id.to_string(), "Cancel"))
    };
    Ok(ConsoleView::new("Is this you?", main))
}
