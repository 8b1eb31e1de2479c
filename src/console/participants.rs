//! The list of a page's members, with their machines. The actions of each person are behind one button.

use maud::{Markup, html};

use super::{
    Console, OwnKey, founding, lending,
    machines::{self, Network},
    markup::{bare, counted, link, number, plain},
    own_machines,
    proposals::hidden,
    ui::{Icon, card, command, copy_box, icon},
};
use crate::{
    api::{
        admissions,
        report::{PageReport, Participant, machines::MachinesQuery},
    },
    client::machine_states::MemberMachineStatus,
    console::{form::Input, membership, ui::avatar},
    key::PublicKey,
    limits::{LARGE_PAGE_MEMBERS, SHORT_LIST_ROWS},
    util::{plural::percent, sort::Order as _},
};

pub(crate) fn section(console: &mut Console<'_>, page: &PageReport, seats: &[OwnKey]) -> Markup {
    let PageReport { summary, roster, .. } = page;
    let network = Network::ask(console, MachinesQuery::Page(summary.page_id.clone()));
    let mut members = machines::in_order(console, roster);
    if summary.participants > LARGE_PAGE_MEMBERS {
        // The node has ordered them by the power that they carry.
        members = roster.iter().take(SHORT_LIST_ROWS).collect();
        members.order_by_key(|member| seats.iter().all(|own| own.key != member.key));
    }
    let keys: Vec<PublicKey> =
        members.iter().filter_map(|member| PublicKey::parse(&member.key).ok()).collect();
    let states = console.client.machine_states(&summary.page_id, &keys);
    let user_machines = own_machines::parts(console, summary, seats);
    let super::seats::Parts { warnings, own_seat, before_leaving } =
        super::seats::parts(console, &summary.page_id, seats);
    let lending::Parts { absences, own_vote, lend, chart } = lending::parts(console, page, seats);
    let console = &*console;
    // A founder's large power is only a means of the founding, which has its own notice.
    let is_equal = roster.iter().all(|participant| participant.power == roster[0].power)
        || admissions::find_founder(page).is_some();
    let is_long = roster.len() > lending::LISTED_MAX;
    let invite = html! {
        @if !seats.is_empty() && !summary.demonstration {
            a .button .secondary .small href=(link("page", &[("id", &summary.page_id), ("show", "invite")])) { (icon(Icon::Invite)) "Invite a friend" }
        }
    };

    // A menu is open if the user has to correct a form in it.
    let refused = console.refused_form().unwrap_or_default();
    let is_own_open = user_machines.needs_attention
        || matches!(refused, "lend" | "leave")
        || own_machines::is_form_of_fold(refused);
    let own_actions = html! {
        (lend)
        @for fold in &user_machines.folds { (fold) }
        (before_leaving)
        (membership::leave(console, page, seats))
    };
    let own_loans = html! { @if !own_vote.0.is_empty() || !own_seat.0.is_empty() { div .member-loans { (own_vote) (own_seat) } } };
    let is_own = |member: &Participant| seats.iter().any(|own| own.key == member.key);
    let people = html! {
        ul .rows .members {
            // A large page may not list the user.
            @if !seats.is_empty() && !members.iter().copied().any(is_own) {
                li .member {
                    div .member-head { (avatar(&seats[0].name)) div .row-title { "You" } }
                    (menu("you", is_own_open, &own_actions))
                    (own_loans)
                }
            }
            @for (n, member) in members.iter().enumerate() {
                @let (state, connection) = network.machine(member, console.now);
                @let name = console.people.name(&member.key);
                @let member_actions = actions(console, page, member, seats);
                @let is_open = refused.ends_with(member.key.as_str());
                li .member id={ "member-" (member.key) } {
                    div .member-head {
                        (avatar(&name))
                        div .row-text {
                            div .row-title { (machines::title(console, member)) }
                            div .row-details {
                                div { (state) " · " (connection) (vote(console, member, is_equal, is_own(member))) }
                                (machine_lines(&states, member))
                            }
                        }
                    }
                    @if n == 0 && is_own(member) {
                        (menu("you", is_own_open || is_open, &html! { (own_actions) (member_actions) }))
                        (own_loans)
                    } @else {
                        (menu(&name, is_open, &member_actions))
                    }
                }
            }
        }
        (membership::remove_several(console, page, seats))
        @for machines in &network.machines.pages { (machines::seal(console, &machines.seal)) }
        @if summary.participants > members.len() {
            p .dim .small { "The " (members.len()) " with the most votes, of " (number(summary.participants)) "." }
        }
        (command(&["people", bare(&summary.name)]))
    };
    html! {
        (founding::dismissible_notice(console, page))
        (absences)
        (warnings)
        (user_machines.naming)
        // A long list would hide the chart.
        @if is_long { (chart) }
        (card(&counted(summary.participants, "member"), invite, people))
        @if !is_long { (chart) }
    }
}

/// The button that shows the actions of one person. Empty without actions.
fn menu(person: &str, is_open: bool, actions: &Markup) -> Markup {
    html! {
        @if !actions.0.is_empty() {
            details .member-menu open[is_open] {
                summary .button .secondary .small { "Actions" span .visually-hidden { " for " (plain(person)) } }
                div .member-actions { (actions) }
            }
        }
    }
}

fn machine_lines(states: &[MemberMachineStatus], member: &Participant) -> Markup {
    html! {
        @for status in states.iter().filter(|status| status.member.to_string() == member.key) {
            p { (icon(Icon::Machine)) " " (plain(&status.machine.name)) @if let Some(state) = status.describe_state() { ": " (state) } }
        }
    }
}

fn share_text(basis_points: u32) -> String {
    match basis_points {
        0 => "less than 0.01 %".to_owned(),
        _ => percent(basis_points),
    }
}

/// A participant's share if the shares differ, and to whom the vote is lent. The user's own loans stand beside their buttons.
fn vote(console: &Console<'_>, one: &Participant, is_equal: bool, is_own: bool) -> Markup {
    html! {
        @if !is_equal { " · " (share_text(one.share_bp)) " of the votes" }
        @if !is_own && !one.away.is_empty() { p { "Lends " (lending::loans(console, one)) } }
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
