//! The user's key: its recovery code and its replacement.

use std::{collections::BTreeMap, slice};

use djdns_api::{machines::MemberMachines, old_key::OldKeyProblem};
use maud::{Html, html};

use super::{
    Console, ConsoleView, OwnKey,
    markup::{StatusTone, render_untrusted_text, sanitize},
    message::render_text,
    proposals::hidden_field,
    ui,
    ui::equivalent_command,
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
    let mut left = console.client.old_key_problems();
    // The recovery code is such a copy.
    left.retain(|problem| *problem != OldKeyProblem::NoBackup);
    let new = console.client.find_replacing_key();
    let machines = console.client.machines(None, None).unwrap_or_default();
    let console = &*console;

    let main = html! {
        (ui::back_link("./", "Home"))
        (ui::page_header("Your key", html! {}, html! {}))
        @match console.keys {
            None => { (welcome::render_read_only_notice()) }
            Some([]) => { p { "You get a key when you found or join a club." } }
            Some(keys) => {
                @match keys.iter().find(|key| Some(key.public) == new) {
                    Some(new) => (ui::card("Recovery code of your new key", html! {}, render_recovery_code_forms(console, slice::from_ref(new)))),
                    None => (ui::card("Recovery code", html! {}, render_recovery_code_forms(console, keys))),
                }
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
            ul { @for problem in left { li { (render_text(&problem.message().fact)) } } }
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
