//! The table of a page's members, with their machines and the actions at each person.

use maud::{Markup, html};

use super::{
    Console, OwnKey, founding, lending,
    machines::{self, Network},
    markup::{bare, counted, link, number, plain},
    proposals::hidden,
    ui::{Icon, card, command, copy_box, icon},
};
use crate::{
    api::{
        admissions,
        report::{PageReport, Participant, machines::MachinesOf},
    },
    client::machine_states::MachineStatus,
    console::{form::Input, membership, ui::avatar},
    key::PublicKey,
    util::plural::percent,
};

pub fn section(console: &mut Console<'_>, page: &PageReport, seats: &[OwnKey]) -> Markup {
    let PageReport { summary, roster, .. } = page;
    let network = Network::ask(console, MachinesOf::Page(summary.page_id.clone()));
    let members = machines::in_order(console, roster);
    let keys: Vec<PublicKey> =
        members.iter().filter_map(|member| PublicKey::parse(&member.key).ok()).collect();
    let states = console.client.machine_states(&summary.page_id, &keys);
    let own_machines = super::own_machines::folds(console, summary, seats);
    let (concentration, own_seat) = super::seats::parts(console, &summary.page_id, seats);
    let lending::Parts { absences, own_vote, chart } = lending::parts(console, page, seats);
    let console = &*console;
    // A founder's large power is only a means of the founding, which has its own notice.
    let is_equal = roster.iter().all(|one| one.power == roster[0].power)
        || admissions::founder(page).is_some();
    let is_long = roster.len() > lending::LISTED_MAX;
    let invite = html! {
        @if !seats.is_empty() && !summary.demonstration {
            a .button .secondary .small href=(link("page", &[("id", &summary.page_id), ("show", "invite")])) { (icon(Icon::Invite)) "Invite a friend" }
        }
    };

    let own_actions =
        html! { (own_vote) (own_seat) (own_machines) (membership::leave(console, page, seats)) };
    let is_own = |member: &Participant| seats.iter().any(|own| own.key == member.key);
    let people = html! {
        // A large page may not list the user.
        @if !roster.iter().any(is_own) { div .member-actions { (own_actions) } }
        table .members {
            thead { tr { th { "Member" } th { "Machine" } th { span .visually-hidden { "State" } } } }
            @for (n, member) in members.iter().enumerate() {
                @let (state, about) = network.machine(member, console.now);
                tbody id={ "member-" (member.key) } {
                    tr {
                        th scope="rowgroup" { (avatar(&console.people.name(&member.key))) " " (machines::title(console, member)) }
                        td .dim { (about) (vote(console, member, is_equal)) }
                        td .actions { (state) }
                    }
                    tr { td colspan="3" {
                        (machine_line(&states, member))
                        div .member-actions {
                            @if n == 0 && is_own(member) { (own_actions) }
                            (actions(console, page, member, seats))
                        }
                    } }
                }
            }
        }
        (membership::remove_several(console, page, seats))
        @for machines in &network.machines.pages { (machines::seal(console, &machines.seal)) }
        @if summary.participants > roster.len() {
            p .dim .small { "The " (roster.len()) " with the most votes, of " (number(summary.participants)) "." }
        }
        (command(&["people", bare(&summary.name)]))
    };
    html! {
        (founding::dismissible_notice(console, page))
        (absences)
        (concentration)
        // A long table would hide the chart.
        @if is_long { (chart) }
        (card(&counted(summary.participants, "member"), invite, people))
        @if !is_long { (chart) }
    }
}

fn machine_line(states: &[MachineStatus], member: &Participant) -> Markup {
    html! {
        @for status in states.iter().filter(|status| status.member.to_string() == member.key) {
            p .dim .small { (plain(&status.machine.name)) @if let Some(state) = status.state() { ": " (state) } }
        }
    }
}

fn share_text(basis_points: u32) -> String {
    match basis_points {
        0 => "less than 0.01 %".to_owned(),
        _ => percent(basis_points),
    }
}

/// A participant's share if the shares differ, and to whom the vote is lent.
fn vote(console: &Console<'_>, one: &Participant, is_equal: bool) -> Markup {
    html! {
        @if !is_equal { " · " (share_text(one.share_bp)) " of the votes" }
        @if !one.away.is_empty() { p { "Lends " (lending::loans(console, one)) } }
    }
}

/// What the user can do about a member.
fn actions(
    console: &Console<'_>,
    page: &PageReport,
    member: &Participant,
    seats: &[OwnKey],
) -> Markup {
    let Some(keys) = console.keys else { return html! {} };
    let name = console.people.name(&member.key);
    let holdings =
        link("page", &[("id", &page.summary.page_id), ("show", "people"), ("holder", &member.key)]);
    html! {
        @if keys.iter().all(|own| own.key != member.key) { (naming(console, page, member)) }
        @if seats.iter().any(|own| own.key != member.key) { (membership::remove(console, page, member, seats)) }
        @if !page.summary.demonstration { a .small href=(holdings) { "What " (plain(&name)) " holds" } }
    }
}

/// The form that gives a member a name, and the key to compare.
fn naming(console: &Console<'_>, page: &PageReport, member: &Participant) -> Markup {
    let form = console.form(&format!("name-key-{}", member.key));
    let name = console.people.name(&member.key);
    let input = Input::new("name", "Name").hint(
        "People can call themselves anything. Your name for this key stays, and only you see it.",
    );
    html! {
        details .fold open[form.is_refused()] {
            summary { span { "Rename " (plain(&name)) } }
            div {
                form method="post" action="do" {
                    (hidden("page", &page.summary.page_id)) (hidden("key", &member.key)) (form.marker())
                    (form.input(input))
                    button name="act" value="name-key" { "Save the name" }
                }
                (copy_box(&format!("the key of {name}"), &member.key))
                (command(&["key", "name", "NAME", &member.key]))
            }
        }
    }
}
