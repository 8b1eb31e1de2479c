//! The user's key: its recovery code, its replacement, and the return of a member on a new machine.

use std::collections::BTreeMap;

use maud::{Markup, html};

use super::{
    Console, Fields, OwnKey, View, founding, invite,
    markup::{Tone, sanitize, domain, link, plain},
    proposals::hidden,
    ui::{self, command},
    welcome,
};
use crate::{
    api::{machines::MemberMachines, old_key::OldKeyProblem},
    client::{Result, signing::fetch_draft_unchecked},
    governance::petition::is_namesake,
    text::capitalize,
    util::collect::CollectTree as _,
};

/// The address to which the form that saves a recovery code is sent, and the name of the file.
pub(crate) const CODE_FILE: &str = "djdns-recovery-code.txt";

/// The reminder on the home view, for a member whose key has no copy.
pub(crate) fn reminder(console: &Console<'_>) -> Markup {
    html! {
        @if let Some(key) = &console.key_without_copy {
            (ui::notice(Tone::Notice, "Save your recovery code", html! {
                p { "If you lose this machine, the code brings your vote back." }
                form .buttons method="post" action="do" {
                    (hidden("key", key))
                    a .button .small href="key" { "Get the code" }
                    button .quiet .small name="act" value="skip-code" { "Do not remind me" }
                }
            }))
        }
    }
}

/// The card on the home view that leads to [`key_view`].
pub(crate) fn card(console: &Console<'_>) -> Markup {
    let body = html! {
        p .dim { "Your key signs your votes. Keep its recovery code on paper, and replace the key if it was stolen." }
        div .buttons { a .button .secondary .small href="key" { "Recovery code" } }
    };
    html! { @if console.keys.is_some_and(|keys| !keys.is_empty()) { (ui::card("Your key", html! {}, body)) } }
}

/// Shows the recovery code on request, and offers to replace the key.
pub(crate) fn key_view(console: &mut Console<'_>) -> View {
    let left = console.client.old_key_problems();
    let machines = console.client.machines(None, None).unwrap_or_default();
    let console = &*console;

    let main = html! {
        (ui::back_link("./", "Home"))
        (ui::page_header("Your key", html! {}, html! {}))
        @match console.keys {
            None => { (welcome::read_only()) }
            Some([]) => { p { "You get a key when you found or join a club." } }
            Some(keys) => {
                (ui::card("Recovery code", html! {}, code_forms(console, keys)))
                @if !left.is_empty() { (ui::card("Your old key", html! {}, resume_form(console, keys, &left))) }
                div #replace { (ui::card("Was your key stolen?", html! {}, replace_form(console, keys, &machines))) }
            }
        }
    };
    View::new("Your key", main)
}

fn code_forms(console: &Console<'_>, keys: &[OwnKey]) -> Markup {
    let form = console.form("show-code");
    let code = console.report.as_ref().and_then(|report| report.recovery_code.as_ref());
    html! {
        p { "With this code and any invitation, you get your vote back on a new machine. Anyone who has the code can vote as you, so show it to no one." }
        @if let Some(code) = code {
            // An update would take the code away, because the console does not keep it.
            form .stack method="post" action=(CODE_FILE) data-still {
                (ui::copy_box("the recovery code", code.as_str()))
                p { "Write it on paper, or save it to a place other than this machine, such as a USB stick." }
                (hidden("code", code.as_str()))
                div .buttons { button { "Save as a file" } }
            }
        } @else {
            form .stack method="post" action="do" {
                (form.marker()) (form.signature(keys))
                div .buttons { button name="act" value="show-code" { "Show the recovery code" } }
                (command(&["key", "code"]))
            }
        }
    }
}

/// Asks whether a machine or a name was stolen. `holder` selects it.
fn theft_question(n: usize, holder: &str, label: &str) -> Markup {
    let field = format!("stolen-{n}");
    html! {
        div role="group" aria-label=(sanitize(label)) {
            (hidden(&format!("holder-{n}"), holder))
            label .check { input type="radio" name=(field) value="no"; span { "I still have " (plain(label)) } }
            label .check { input type="radio" name=(field) value="yes"; span { (plain(label)) " was stolen" } }
        }
    }
}

/// Lets the user say that her old key has no name in a page that cannot be searched.
fn light_copy_question(n: usize, page: &str) -> Markup {
    html! {
        (hidden(&format!("holder-{n}"), page))
        label .check {
            input type="checkbox" name=(format!("stolen-{n}")) value="no";
            span { "My old key owns no name in " (plain(page)) }
        }
    }
}

fn resume_form(console: &Console<'_>, keys: &[OwnKey], left: &[OldKeyProblem]) -> Markup {
    let form = console.form("resume-replacement");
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
            ul { @for problem in left { li { (plain(&capitalize(&problem.advice().fact))) "." } } }
            @for (n, selector) in undecided.enumerate() { (theft_question(n, selector, selector)) }
            @for (n, page) in (questions..).zip(unsearched) { (light_copy_question(n, &crate::text::display_domain(page))) }
            (form.marker()) (form.signature(keys))
            div .buttons { button .secondary name="act" value="resume-replacement" { "Continue the replacement" } }
            (command(&["key", "replace", "--resume"]))
        }
    }
}

fn replace_form(console: &Console<'_>, keys: &[OwnKey], lists: &[MemberMachines]) -> Markup {
    let form = console.form("replace-key");
    let machines = lists.iter().flat_map(|list| &list.machines).filter(|machine| !machine.is_this);
    let others: BTreeMap<String, &str> =
        machines.map(|machine| (machine.node.short_form(), machine.name.as_str())).collect_tree();

    html! {
        form .stack method="post" action="do" {
            p { "If a machine with your key was stolen, or another person has seen your recovery code, ask your clubs to accept a new key. The other members vote on that. The names and services of a stolen machine end too." }
            @for (n, (node, name)) in others.iter().enumerate() { (theft_question(n, node, name)) }
            (form.marker()) (form.signature(keys))
            (super::seats::departure_step(&form))
            div .buttons { button .secondary name="act" value="replace-key" { "Replace my key" } }
            (command(&["key", "replace"]))
        }
    }
}

/// The form for a member who has a recovery code.
pub(crate) fn code_view(console: &mut Console<'_>, query: &Fields) -> View {
    let form = console.form("recover");
    let area = |name: &str, default: &str, rows: u8| {
        html! {
            textarea name=(name) rows=(rows) required spellcheck="false" autocomplete="off" autocapitalize="none"
                aria-invalid=[form.error(name).map(|_| "true")] { (form.value(name, default)) }
        }
    };
    let error = |name: &str| form.error(name).unwrap_or_default().to_owned();
    let lead = html! { "Get your vote back on a new machine, or use a second machine. The club does not have to vote on this." };
    let main = html! {
        (ui::back_link("join", "Join a club"))
        (ui::page_header("Join with your recovery code", lead, html! {}))
        @if console.keys.is_none() { (welcome::read_only()) } @else {
            form .card .start-form method="post" action="do" {
                (form.marker()) (hidden("act", "recover"))
                (ui::field("Invitation", area("line", query.get("line"), 4), "Any member can send you an invitation.", &error("line")))
                (ui::field("Recovery code", area("code", "", 2), "12 groups of 5 letters and digits.", &error("code")))
                @if form.is_about("replace") || form.value("replace", "") == "on" { (super::pages::replace_box("")) }
                (welcome::daemon_consent(console))
                div .buttons { button { "Restore my membership" } }
                (command(&["join", "DJDNS:…", "--recover"]))
            }
        }
    };
    View::new("Join with your recovery code", main)
}

/// Waits for the club of a member who has entered a recovery code, and asks which machines are gone.
pub(crate) fn machines_view(console: &mut Console<'_>, query: &Fields) -> Result<View> {
    let id = query.get("id");
    let body = if console.client.page_report(id).is_err() {
        html! { p data-live="1000" { (ui::spinner()) " Looking for the club. The machine of another member has to be on." } }
    } else if let Some(own) = console.seats(id).into_iter().next() {
        let member = own.public;
        let draft = fetch_draft_unchecked(console.client, id, &member, Vec::new(), 0)?;
        machines_form(console, &MemberMachines::from_draft(&draft, member), own)
    } else {
        html! {
            p { "Your recovery code belongs to no member of this club." }
            div .buttons { a .button href="join" { "Join a club" } }
        }
    };
    let main = html! { (ui::page_header("Welcome back", html! {}, html! {})) section .card .start-form { (body) } };
    Ok(View::new("Welcome back", main))
}

fn machines_form(console: &Console<'_>, list: &MemberMachines, own: OwnKey) -> Markup {
    let form = console.form("restore");
    let others: Vec<_> = list.machines.iter().filter(|machine| !machine.is_this).collect();
    html! {
        form .stack method="post" action="do" {
            // Enter must not answer yes.
            button disabled hidden {}
            (form.marker()) (hidden("act", "restore")) (hidden("page", &list.page_id.to_string())) (hidden("member", &own.key))
            (form.signature(std::slice::from_ref(&own)))
            @if !others.is_empty() {
                h2 { "Is your old machine gone for good?" }
                p { "Answer yes only if it will never run djdns again. This machine then takes over its work for the club." }
            }
            div .buttons {
                button { @if others.is_empty() { "Use this machine" } @else { "No, I still use it" } }
                @for machine in &others {
                    button .secondary name="lost" value=(machine.node.to_string()) { "Yes, " (plain(&machine.name)) " is gone for good" }
                }
            }
        }
    }
}

/// Asks a person who joins under the name of a member whether that member is the person.
pub(crate) fn namesake_view(console: &mut Console<'_>, page: &str, name: &str) -> Result<View> {
    let page = console.client.page_report(page)?;
    let line = invite::to(&page.summary, None).unwrap_or_default();
    let members = page
        .roster
        .iter()
        .filter(|seat| seat.name.as_deref().is_some_and(|own| is_namesake(own, name)));
    let members: Vec<&str> = members.map(|seat| seat.key.as_str()).collect();
    let form = console.form("lost-key");
    let lead =
        html! { (domain(&page.summary.name)) " already has a member called " (plain(name)) "." };
    let main = html! {
        (ui::page_header("Is this you?", lead, html! {}))
        form .card .start-form method="post" action="do" {
            (form.marker()) (hidden("act", "lost-key")) (hidden("line", &line)) (hidden("name", &sanitize(name)))
            p { "With your recovery code, you are back at once. Without it, the other members vote on a new key for you." }
            (form.signature(console.keys.unwrap_or_default()))
            div .buttons {
                a .button href=(link("recover", &[("line", &line)])) { "Yes, and I have my recovery code" }
                @for member in &members {
                    button .secondary name="member" value=(member) {
                        "Yes, but I have no code" @if members.len() > 1 { " (my old key begins with " (founding::code(member)) ")" }
                    }
                }
                a .button .secondary href=(link("join", &[("line", &line)])) { "No, choose another name" }
            }
        }
    };
    Ok(View::new("Is this you?", main))
}
