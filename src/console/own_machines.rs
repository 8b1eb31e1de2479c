//! The user's machines in a club, with the forms that add or name this machine and remove another.

use djdns_api::{
    machines::{MemberMachine, MemberMachines},
    problem::{InternalProblem, Problem},
    report::PageSummary,
    seats::SeatProblem,
    text::{capitalize, machines as text},
};
use djdns_client::signing::fetch_draft_unchecked;
use maud::{Html, html};

use super::{
    Console, OwnKey,
    form::{FormState, TextInput},
    markup::{StatusTone, badge, is_blank, render_untrusted_text, strip_root_dot},
    proposals::hidden_field,
    remedies::render_remedy_buttons,
    ui::{Icon, equivalent_command, icon_tile, notice, row},
};

/// The parts of a page's view of its people.
#[derive(Default)]
pub(crate) struct OwnMachineSections {
    /// A fold for each of the user's keys that is a member.
    pub folds: Vec<Html>,
    /// Whether a fold is open because the user has to do something there.
    pub needs_attention: bool,
    /// Says that an old machine still signs.
    pub handover: Html,
    /// The offer to name this machine, while it has its default name.
    pub naming: Html,
}

pub(crate) fn render_sections(
    console: &mut Console<'_>,
    page: &PageSummary,
    seats: &[OwnKey],
) -> OwnMachineSections {
    let mut parts = OwnMachineSections::default();
    for own in seats.iter().filter(|_| !page.demonstration) {
        let member = own.public;
        let Ok(draft) = fetch_draft_unchecked(
            console.client,
            &page.page_id.to_string(),
            &member,
            Vec::new(),
            0,
        ) else {
            continue;
        };
        let list = MemberMachines::from_draft(&draft, member);
        let is_handing_over = draft.machine_handing_over().is_some();
        if is_handing_over {
            parts.handover = render_handover_notice(console, page);
        }
        if is_blank(&parts.naming) {
            parts.naming = render_naming_notice(console, &list, own);
        }

        let title = if seats.len() == 1 {
            "Your machines".to_owned()
        } else {
            format!("Machines of {}", own.name)
        };
        let needs_attention =
            list.this_machine().is_none() || console.unmerged.contains(&list.page);
        let has_refusal = console.refused_form_name().is_some_and(is_machines_form);
        parts.needs_attention |= needs_attention;
        parts.folds.push(html! {
            details .fold open[needs_attention || has_refusal] { summary { (title) } div { (render_machine_list(console, &list, own, is_handing_over)) } }
        });
    }
    parts
}

/// Says who signs while the user's seat moves to this machine. It cannot be dismissed, because the club may be waiting.
fn render_handover_notice(console: &mut Console<'_>, page: &PageSummary) -> Html {
    let awaited = Problem::from(InternalProblem::Seats(Box::new(SeatProblem::AwaitsOldMachine {
        page: page.name.clone(),
    })));
    let is_off = console.client.seat_problems().contains(&awaited);
    let body = html! {
        p { "This machine takes over with the next final change, which may need the old machine." }
        @if is_off {
            p { "The old machine is off. If you can, start it once more." }
            (render_remedy_buttons(console, &awaited))
        }
    };
    notice(
        if is_off { StatusTone::Notice } else { StatusTone::Dim },
        "Your old machine still signs for you",
        body,
    )
}

/// Whether the form with this name is in the fold of the user's machines.
pub(crate) fn is_machines_form(name: &str) -> bool {
    ["add-machine-", "remove-machine-", "merge-machines-", "host-on-"]
        .iter()
        .any(|start| name.starts_with(start))
}

/// The notice that offers to name this machine. Empty once it has a name.
fn render_naming_notice(console: &Console<'_>, list: &MemberMachines, own: &OwnKey) -> Html {
    let Some(machine) = list.this_machine().filter(|machine| machine.is_unnamed()) else {
        return html! {};
    };

    let form = console.form_state(&format!("name-machine-{}", own.name));
    let body = html! {
        p { "The members see this machine as " (render_untrusted_text(&machine.name)) ". A name such as “laptop” tells it from other machines." }
        details .fold open[form.is_refused()] {
            summary { "Name this machine" }
            div { (render_machine_name_form(&form, list, own, "", "Save the machine's name")) }
        }
    };
    console.render_dismissible(
        &format!("unnamed machine {}", list.page_id),
        notice(StatusTone::Dim, "", body),
    )
}

/// The form that lists this machine under a name.
fn render_machine_name_form(
    form: &FormState,
    list: &MemberMachines,
    own: &OwnKey,
    name: &str,
    button: &str,
) -> Html {
    html! {
        form method="post" action="do" {
            (hidden_field("page", &list.page_id.to_string())) (form.render_form_name_field())
            (form.render_text_input(TextInput::new("name", "Name of this machine").with_value(name).with_hint("The name is public.")))
            (form.render_signing_fields(std::slice::from_ref(own)))
            button name="act" value="add-machine" { (button) }
        }
        (equivalent_command(&["machines", "add", strip_root_dot(&list.page.to_string()), "--name", "NAME"]))
    }
}

fn render_machine_list(
    console: &Console<'_>,
    list: &MemberMachines,
    own: &OwnKey,
    is_handing_over: bool,
) -> Html {
    let machine = |machine: &MemberMachine| {
        let title = html! { (render_untrusted_text(&machine.name)) @if machine.is_this { " " (badge(StatusTone::Dim, "this machine")) } };
        let about = html! {
            @if is_handing_over && machine.seals { "Takes over with the next final change" } @else { (capitalize(&text::describe_machine(machine, console.now))) }
        };
        row(
            icon_tile(
                Icon::Machine,
                if machine.is_this { StatusTone::Good } else { StatusTone::Dim },
            ),
            title,
            about,
            html! {},
        )
    };
    html! {
        @if console.unmerged.contains(&list.page) { (render_merge_form(console, list, own)) }
        @if !list.machines.is_empty() { ul .rows { @for one in &list.machines { (machine(one)) } } }
        p .dim { "To set up another machine, join the club there with your recovery code." }
        (render_add_machine_form(console, list, own))
        (render_always_on_form(console, list, own))
        @for one in list.machines.iter().filter(|machine| !(machine.is_this && machine.seals)) { (render_remove_machine_form(console, list, one, own)) }
    }
}

/// The form that takes the passphrase for a merge.
fn render_merge_form(console: &Console<'_>, list: &MemberMachines, own: &OwnKey) -> Html {
    let form = console.form_state(&format!("merge-machines-{}", own.name));
    let body = html! {
        form method="post" action="do" {
            (hidden_field("page", &list.page_id.to_string())) (form.render_form_name_field()) (form.render_signing_fields(std::slice::from_ref(own)))
            button name="act" value="merge-machines" { "Keep the changes of both" }
        }
    };
    notice(StatusTone::Notice, &text::describe_unmerged_settings(&list.page), body)
}

fn render_add_machine_form(console: &Console<'_>, list: &MemberMachines, own: &OwnKey) -> Html {
    let form = console.form_state(&format!("add-machine-{}", own.name));
    let name = list.this_machine().map(|machine| machine.name.as_str());
    let button = if name.is_some() { "Save the machine's name" } else { "Add this machine" };
    let fields = render_machine_name_form(&form, list, own, name.unwrap_or_default(), button);
    html! {
        @if name.is_some() {
            details .fold open[form.is_refused()] { summary { "Rename this machine" } div { (fields) } }
        } @else {
            p { "This machine is not listed, so it cannot open the club's services." }
            (fields)
        }
    }
}

fn render_always_on_form(console: &Console<'_>, list: &MemberMachines, own: &OwnKey) -> Html {
    let form = console.form_state(&format!("host-on-{}", own.name));
    let key = TextInput::new("node", "Key of the always-on machine")
        .with_hint("On that machine, the view Network has the key.");
    html! {
        details .fold open[form.is_refused()] {
            summary { "Use an always-on machine" }
            div {
                p {
                    "A machine that is always on can make changes final for you. It has to follow the club, and needs no "
                    "copy of your key. This machine keeps voting and opening services."
                }
                form method="post" action="do" {
                    (hidden_field("page", &list.page_id.to_string())) (form.render_form_name_field()) (form.render_text_input(key))
                    (form.render_signing_fields(std::slice::from_ref(own)))
                    button name="act" value="host-on" { "Let it make changes final" }
                }
                (equivalent_command(&["host", strip_root_dot(&list.page.to_string()), "--node", "KEY"]))
            }
        }
    }
}

fn render_remove_machine_form(
    console: &Console<'_>,
    list: &MemberMachines,
    machine: &MemberMachine,
    own: &OwnKey,
) -> Html {
    let node = machine.node.to_string();
    let form = console.form_state(&format!("remove-machine-{}-{node}", own.name));
    html! {
        details .fold open[form.is_refused()] {
            summary { span { "Remove " (render_untrusted_text(&machine.name)) } }
            div {
                p {
                    "It will no longer open the club's services. "
                    @if machine.seals { "This machine will make changes final for you. " }
                    (text::KEY_STAYS_WARNING) ". If it is lost or stolen, " a href="key#replace" { "replace your key" } " too."
                }
                form method="post" action="do" {
                    (hidden_field("page", &list.page_id.to_string())) (hidden_field("node", &node)) (hidden_field("name", &machine.name)) (form.render_form_name_field())
                    @if !machine.is_this {
                        label .check { input type="checkbox" name="lost" checked[form.value_or("lost", "") == "on"]; " It is lost or stolen" }
                    }
                    (form.render_signing_fields(std::slice::from_ref(own)))
                    button .danger name="act" value="remove-machine" { "Remove the machine" }
                }
                (equivalent_command(&["machines", "remove", &machine.name, strip_root_dot(&list.page.to_string())]))
            }
        }
    }
}
