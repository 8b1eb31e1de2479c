//! The user's key: its recovery code, its replacement, and the return of a member on a new machine.

use std::collections::BTreeMap;

use djdns_api::{machines::MemberMachines, old_key::OldKeyProblem, text::capitalize};
use djdns_base::key::PublicKey;
use djdns_client::{Result, signing::fetch_draft_unchecked};
use djdns_governance::petition::is_namesake;
use maud::{Html, html};

use super::{
    Console, ConsoleView, FormFields, OwnKey, founding, invite,
    markup::{StatusTone, build_url, render_domain_name, render_untrusted_text, sanitize},
    proposals::hidden_field,
    ui::{self, equivalent_command},
    welcome,
};

/// The address to which the form that saves a recovery code is sent, and the name of the file.
pub(crate) const RECOVERY_CODE_FILE: &str = "djdns-recovery-code.txt";

/// The reminder on the home view, for a member whose key has no copy.
pub(crate) fn render_key_backup_reminder(console: &Console<'_>) -> Html {
    html! {
        @if let Some(key) = &console.key_without_copy {
            (ui::notice(StatusTone::Notice, "Save your recovery code", html! {
                p { "If you lose this machine, the code brings your vote back." }
                form .buttons method="post" action="do" {
                    (hidden_field("key", key))
                    a .button .small href="key" { "Get the code" }
                    button .quiet .small name="act" value="skip-code" { "Do not remind me" }
                }
            }))
        }
    }
}

/// The card on the home view that leads to [`key_view`].
pub(crate) fn render_key_link_card(console: &Console<'_>) -> Html {
    let body = html! {
        p .dim { "Your key signs your votes. Keep its recovery code on paper, and replace the key if it was stolen." }
        div .buttons { a .button .secondary .small href="key" { "Recovery code" } }
    };
    html! { @if console.keys.is_some_and(|keys| !keys.is_empty()) { (ui::card("Your key", html! {}, body)) } }
}

/// Shows the recovery code on request, and offers to replace the key.
pub(crate) fn key_view(console: &mut Console<'_>) -> ConsoleView {
    let left = console.client.old_key_problems();
    let machines = console.client.machines(None, None).unwrap_or_default();
    let console = &*console;

    let main = html! {
        (ui::back_link("./", "Home"))
        (ui::page_header("Your key", html! {}, html! {}))
        @match console.keys {
            None => { (welcome::render_read_only_notice()) }
            Some([]) => { p { "You get a key when you found or join a club." } }
            Some(keys) => {
                (ui::card("Recovery code", html! {}, render_recovery_code_forms(console, keys)))
                @if !left.is_empty() { (ui::card("Your old key", html! {}, render_resume_replacement_form(console, keys, &left))) }
                div #replace { (ui::card("Was your key stolen?", html! {}, render_replace_key_form(console, keys, &machines))) }
            }
        }
    };
    ConsoleView::new("Your key", main)
}

fn render_recovery_code_forms(console: &Console<'_>, keys: &[OwnKey]) -> Html {
    let form = console.form_state("show-code");
    let code = console.report.as_ref().and_then(|report| report.recovery_code.as_ref());
    html! {
        p { "With this code and any invitation, you get your vote back on a new machine. Anyone who has the code can vote as you, so show it to no one." }
        @if let Some(code) = code {
            // An update would take the code away, because the console does not keep it.
            form .stack method="post" action=(RECOVERY_CODE_FILE) data-still {
                (ui::copy_box("the recovery code", code.as_str()))
                p { "Write it on paper, or save it to a place other than this machine, such as a USB stick." }
                (hidden_field("code", code.as_str()))
                div .buttons { button { "Save as a file" } }
            }
        } @else {
            form .stack method="post" action="do" {
                (form.render_form_name_field()) (form.render_signing_fields(keys))
                div .buttons { button name="act" value="show-code" { "Show the recovery code" } }
                (equivalent_command(&["key", "code"]))
            }
        }
    }
}

/// Asks whether a machine or a name was stolen. `holder` selects it.
fn theft_question(n: usize, holder: &str, label: &str) -> Html {
    let field = format!("stolen-{n}");
    html! {
        div role="group" aria-label=(sanitize(label)) {
            (hidden_field(&format!("holder-{n}"), holder))
            label .check { input type="radio" name=(field) value="no"; span { "I still have " (render_untrusted_text(label)) } }
            label .check { input type="radio" name=(field) value="yes"; span { (render_untrusted_text(label)) " was stolen" } }
        }
    }
}

/// Lets the user say that her old key has no name in a page that cannot be searched.
fn light_copy_question(n: usize, page: &str) -> Html {
    html! {
        (hidden_field(&format!("holder-{n}"), page))
        label .check {
            input type="checkbox" name=(format!("stolen-{n}")) value="no";
            span { "My old key owns no name in " (render_untrusted_text(page)) }
        }
    }
}

fn render_resume_replacement_form(
    console: &Console<'_>,
    keys: &[OwnKey],
    left: &[OldKeyProblem],
) -> Html {
    let form = console.form_state("resume-replacement");
    let undecided = left.iter().filter_map(|problem| match problem {
        OldKeyProblem::Undecided { selector, .. } => Some(selector),
        _ => None,
    });
    let questions = undecided.clone().count();
    let unsearched = left.iter().filter_map(|problem| match problem {
        OldKeyProblem::Unsearched(page) => Some(page),
        _ => None,
    });

    html! {
        form .stack method="post" action="do" {
            ul { @for problem in left { li { (render_untrusted_text(&capitalize(&problem.advice().fact))) "." } } }
            @for (n, selector) in undecided.enumerate() { (theft_question(n, selector, selector)) }
            @for (n, page) in (questions..).zip(unsearched) { (light_copy_question(n, &djdns_api::text::display_domain(page))) }
            (form.render_form_name_field()) (form.render_signing_fields(keys))
            div .buttons { button .secondary name="act" value="resume-replacement" { "Continue the replacement" } }
            (equivalent_command(&["key", "replace", "--resume"]))
        }
    }
}

fn render_replace_key_form(
    console: &Console<'_>,
    keys: &[OwnKey],
    lists: &[MemberMachines],
) -> Html {
    let form = console.form_state("replace-key");
    let machines = lists.iter().flat_map(|list| &list.machines).filter(|machine| !machine.is_this);
    let others: BTreeMap<String, &str> =
        machines.map(|machine| (machine.node.short_form(), machine.name.as_str())).collect();

    html! {
        form .stack method="post" action="do" {
            p { "If a machine with your key was stolen, or another person has seen your recovery code, ask your clubs to accept a new key. The other members vote on that. The names and services of a stolen machine end too." }
            @for (n, (node, name)) in others.iter().enumerate() { (theft_question(n, node, name)) }
            (form.render_form_name_field()) (form.render_signing_fields(keys))
            div .buttons { button .secondary name="act" value="replace-key" { "Replace my key" } }
            (equivalent_command(&["key", "replace"]))
        }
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
        html! { p data-live="1000" { (ui::spinner()) " Looking for the club. The machine of another member has to be on." } }
    } else if let Some(own) = console.own_participant_keys(id).into_iter().next() {
        let member = own.public;
        let draft = fetch_draft_unchecked(console.client, id, &member, Vec::new(), 0)?;
        render_lost_machines_form(console, &MemberMachines::from_draft(&draft, member), own)
    } else {
        html! {
            p { "Your recovery code belongs to no member of this club." }
            div .buttons { a .button href="join" { "Join a club" } }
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
    };
    Ok(ConsoleView::new("Is this you?", main))
}
