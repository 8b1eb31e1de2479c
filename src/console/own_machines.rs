//! The user's machines in a club, with the forms that add this machine and remove another.

use maud::{Markup, html};

use super::{
    Console, OwnKey,
    form::Input,
    markup::{Tone, badge, bare, plain},
    proposals::hidden,
    ui::{Icon, command, notice, row, tile},
};
use crate::{
    api::{
        machines::{MemberMachine, MemberMachines},
        report::PageSummary,
    },
    client::signing::drafted,
    text::{capitalized, machines as text},
};

/// A fold for each of the user's keys that is a member.
pub fn folds(console: &mut Console<'_>, page: &PageSummary, seats: &[OwnKey]) -> Markup {
    let mut folds = Vec::new();
    for own in seats.iter().filter(|_| !page.demonstration) {
        let member = own.public;
        let Ok(draft) = drafted(console.client, &page.page_id, &member, Vec::new(), 0) else {
            continue;
        };
        let title = if seats.len() == 1 {
            "Your machines".to_owned()
        } else {
            format!("Machines of {}", own.name)
        };
        let list = MemberMachines::of(&draft, member);
        let needs_attention =
            list.this_machine().is_none() || console.unmerged.contains(&list.page);
        let has_refusal = console.report.as_ref().is_some_and(|report| report.refused.is_some());
        folds.push(html! {
            details .fold open[needs_attention || has_refusal] { summary { (title) } div { (body(console, &list, own)) } }
        });
    }
    html! { @for fold in folds { (fold) } }
}

fn body(console: &Console<'_>, list: &MemberMachines, own: &OwnKey) -> Markup {
    let machine = |machine: &MemberMachine| {
        let title = html! { (plain(&machine.name)) @if machine.is_this { " " (badge(Tone::Dim, "this machine")) } };
        let about = html! { (capitalized(&text::about(machine, console.now))) };
        row(
            tile(Icon::Machine, if machine.is_this { Tone::Good } else { Tone::Dim }),
            title,
            about,
            html! {},
        )
    };
    html! {
        @if console.unmerged.contains(&list.page) { (merging(console, list, own)) }
        @if !list.machines.is_empty() { ul .rows { @for one in &list.machines { (machine(one)) } } }
        p .dim { "To set up another machine, join the club there with your recovery code." }
        (adding(console, list, own))
        (always_on(console, list, own))
        @for one in list.machines.iter().filter(|one| !(one.is_this && one.seals)) { (removing(console, list, one, own)) }
    }
}

/// The form that takes the passphrase for a merge.
fn merging(console: &Console<'_>, list: &MemberMachines, own: &OwnKey) -> Markup {
    let form = console.form(&format!("merge-machines-{}", own.name));
    let body = html! {
        form method="post" action="do" {
            (hidden("page", &list.page_id.to_string())) (form.marker()) (form.signature(std::slice::from_ref(own)))
            button name="act" value="merge-machines" { "Keep the changes of both" }
        }
    };
    notice(Tone::Notice, &text::unmerged(&list.page), body)
}

fn adding(console: &Console<'_>, list: &MemberMachines, own: &OwnKey) -> Markup {
    let form = console.form(&format!("add-machine-{}", own.name));
    let name = list.this_machine().map(|machine| machine.name.as_str());
    let fields = html! {
        form method="post" action="do" {
            (hidden("page", &list.page_id.to_string())) (form.marker())
            (form.input(Input::new("name", "Name of this machine").value(name.unwrap_or_default()).hint("The name is public.")))
            (form.signature(std::slice::from_ref(own)))
            button name="act" value="add-machine" { @if name.is_some() { "Save the machine's name" } @else { "Add this machine" } }
        }
        (command(&["machines", "add", bare(&list.page.to_string()), "--name", "NAME"]))
    };
    html! {
        @if name.is_some() {
            details .fold open[form.is_refused()] { summary { "Rename this machine" } div { (fields) } }
        } @else {
            p { "This machine is not listed, so it cannot open the club's services." }
            (fields)
        }
    }
}

fn always_on(console: &Console<'_>, list: &MemberMachines, own: &OwnKey) -> Markup {
    let form = console.form(&format!("host-on-{}", own.name));
    let key = Input::new("node", "Key of the always-on machine")
        .hint("On that machine, Network and `djdns peers` show the key.");
    html! {
        details .fold open[form.is_refused()] {
            summary { "Use an always-on machine" }
            div {
                p {
                    "A machine that is always on can make changes final for you. It has to follow the club, and needs no "
                    "copy of your key. This machine keeps voting and opening services."
                }
                form method="post" action="do" {
                    (hidden("page", &list.page_id.to_string())) (form.marker()) (form.input(key))
                    (form.signature(std::slice::from_ref(own)))
                    button name="act" value="host-on" { "Let it make changes final" }
                }
                (command(&["host", bare(&list.page.to_string()), "--node", "KEY"]))
            }
        }
    }
}

fn removing(
    console: &Console<'_>,
    list: &MemberMachines,
    machine: &MemberMachine,
    own: &OwnKey,
) -> Markup {
    let node = machine.node.to_string();
    let form = console.form(&format!("remove-machine-{}-{node}", own.name));
    html! {
        details .fold open[form.is_refused()] {
            summary { span { "Remove " (plain(&machine.name)) } }
            div {
                p {
                    "It will no longer open the club's services. "
                    @if machine.seals { "This machine will make changes final for you. " }
                    (text::KEY_STAYS) ". If it is lost or stolen, " a href="key#replace" { "replace your key" } " too."
                }
                form method="post" action="do" {
                    (hidden("page", &list.page_id.to_string())) (hidden("node", &node)) (hidden("name", &machine.name)) (form.marker())
                    @if !machine.is_this {
                        label .check { input type="checkbox" name="lost" checked[form.value("lost", "") == "on"]; " It is lost or stolen" }
                    }
                    (form.signature(std::slice::from_ref(own)))
                    button .danger name="act" value="remove-machine" { "Remove the machine" }
                }
                (command(&["machines", "remove", &machine.name, bare(&list.page.to_string())]))
            }
        }
    }
}
