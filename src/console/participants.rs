//! The list of a page's members, with their machines. The actions of each person are behind one button.

use djdns_api::{
    limits::SHORT_LIST_ROWS,
    report::{Member, PageReport, machines::MachinesQuery},
    text::{display_domain_ascii, vote_flow::format_share},
};
use djdns_base::{key::PublicKey, util::sort::CompactSort};
use djdns_client::machine_states::MemberMachineStatus;
use djdns_governance::limits::LARGE_PAGE_MEMBERS;
use maud::{Html, html};

use super::{
    Console, OwnKey, founding, lending,
    machines::{self, MachineOverview},
    markup::{build_url, format_count, format_number, is_blank, render_untrusted_text},
    own_machines,
    proposals::hidden_field,
    ui::{Icon, card, copy_box, equivalent_command, icon},
};
use crate::{form::TextInput, membership, ui::avatar};

pub(crate) fn render_member_list(
    console: &mut Console<'_>,
    page: &PageReport,
    seats: &[OwnKey],
) -> Html {
    let PageReport { summary, roster, .. } = page;
    let network = MachineOverview::load(console, MachinesQuery::Page(summary.page_id.to_string()));
    let mut members = machines::sort_participants(console, roster);
    if summary.participants > LARGE_PAGE_MEMBERS {
        // The node has ordered them by the power that they carry.
        members = roster.iter().take(SHORT_LIST_ROWS).collect();
        members
            .sort_compact_by_cached_key(|member| seats.iter().all(|own| own.public != member.key));
    }
    let keys: Vec<PublicKey> = members.iter().map(|member| member.key).collect();
    let states = console.client.machine_states(&summary.page_id.to_string(), &keys);
    let user_machines = own_machines::render_sections(console, summary, seats);
    let super::seats::SeatSections { warnings, own_seat, lenders, before_leaving } =
        super::seats::render_sections(console, &summary.page_id.to_string(), seats);
    let lending::LendingSections { absences, own_vote, lend, chart } =
        lending::render_sections(console, page, seats, &lenders);
    let own_name = render_own_name_form(console, page, seats);
    let console = &*console;
    // A founder's large power is only a means of the founding, which has its own notice.
    let is_equal = roster.iter().all(|participant| participant.power == roster[0].power)
        || page.find_founder().is_some();
    let is_long = roster.len() > lending::DROPDOWN_MEMBERS_MAX;
    let invite = html! {
        @if !seats.is_empty() && !summary.demonstration {
            a .button .secondary .small href=(build_url("page", &[("id", &summary.page_id.to_string()), ("show", "invite")])) { (icon(Icon::Invite)) "Invite a friend" }
        }
    };

    // A menu is open if the user has to correct a form in it.
    let refused = console.refused_form_name().unwrap_or_default();
    let is_own_open = user_machines.needs_attention
        || matches!(refused, "lend" | "own-name" | "leave")
        || own_machines::is_machines_form(refused);
    let own_actions = html! {
        (lend)
        @for fold in &user_machines.folds { (fold) }
        (own_name)
        (before_leaving)
        (membership::render_leave_form(console, page, seats))
    };
    let own_loans = html! { @if !is_blank(&own_vote) || !is_blank(&own_seat) { div .member-loans { (own_vote) (own_seat) } } };
    let is_own = |member: &Member| seats.iter().any(|own| own.public == member.key);
    let people = html! {
        ul .rows .members {
            // A large page may not list the user.
            @if !seats.is_empty() && !members.iter().copied().any(is_own) {
                li .member {
                    div .member-head { (avatar(&seats[0].name)) div .row-title { "You" } }
                    (render_action_menu("you", is_own_open, &own_actions))
                    (own_loans)
                }
            }
            @for (n, member) in members.iter().enumerate() {
                @let (state, connection) = network.render_machine_status(member, console.now);
                @let name = console.people.person(&member.key);
                @let member_actions = render_member_actions(console, page, member, seats);
                @let is_open = refused.ends_with(&member.key.to_string());
                li .member id={ "member-" (member.key) } {
                    div .member-head {
                        (avatar(&name))
                        div .row-text {
                            div .row-title { (machines::render_participant_name(console, member)) }
                            div .row-details {
                                div { (state) " · " (connection) (render_vote_share(console, member, is_equal, is_own(member))) }
                                (machine_lines(&states, member))
                            }
                        }
                    }
                    @if n == 0 && is_own(member) {
                        (render_action_menu("you", is_own_open || is_open, &html! { (own_actions) (member_actions) }))
                        (own_loans)
                    } @else {
                        (render_action_menu(&name, is_open, &member_actions))
                    }
                }
            }
        }
        (membership::render_bulk_removal_form(console, page, seats))
        @for machines in &network.pages { (machines::render_seal_progress(console, &machines.seal)) }
        @if summary.participants > members.len() {
            p .dim .small { "The " (members.len()) " with the most votes, of " (format_number(summary.participants)) "." }
        }
        (equivalent_command(&["people", &display_domain_ascii(&summary.name)]))
    };
    html! {
        (founding::dismissible_notice(console, page))
        (absences)
        (warnings)
        (user_machines.handover)
        (user_machines.naming)
        // A long list would hide the chart.
        @if is_long { (chart) }
        (card(&format_count(summary.participants, "member"), invite, people))
        @if !is_long { (chart) }
    }
}

/// The button that shows the actions of one person. Empty without actions.
fn render_action_menu(person: &str, is_open: bool, actions: &Html) -> Html {
    html! {
        @if !is_blank(actions) {
            details .member-menu open[is_open] {
                summary .button .secondary .small { "Actions" span .visually-hidden { " for " (render_untrusted_text(person)) } }
                div .member-actions { (actions) }
            }
        }
    }
}

fn machine_lines(states: &[MemberMachineStatus], member: &Member) -> Html {
    html! {
        @for status in states.iter().filter(|status| status.member == member.key) {
            p { (icon(Icon::Machine)) " " (render_untrusted_text(&status.machine.name)) @if let Some(state) = status.describe_state() { ": " (state) } }
        }
    }
}

/// A participant's share if the shares differ, and to whom the vote is lent. The user's own loans stand beside their buttons.
fn render_vote_share(console: &Console<'_>, one: &Member, is_equal: bool, is_own: bool) -> Html {
    html! {
        @if !is_equal { " · " (format_share(one.share_bp)) " of the votes" }
        @if !is_own && !one.delegates.is_empty() { p { "Lends " (lending::describe_loans(console, one)) } }
    }
}

/// What the user can do about a member.
fn render_member_actions(
    console: &Console<'_>,
    page: &PageReport,
    member: &Member,
    seats: &[OwnKey],
) -> Html {
    let Some(keys) = console.keys else { return html! {} };
    let name = console.people.person(&member.key);
    let holdings = build_url(
        "page",
        &[
            ("id", &page.summary.page_id.to_string()),
            ("show", "people"),
            ("holder", &member.key.to_string()),
        ],
    );
    html! {
        @if keys.iter().all(|own| own.public != member.key) { (render_name_member_form(console, page, member)) }
        @if seats.iter().any(|own| own.public != member.key) { (membership::render_remove_member_form(console, page, member, seats)) }
        @if !page.summary.demonstration { a .small href=(holdings) { "What " (render_untrusted_text(&name)) " holds" } }
    }
}

/// The form that gives a member a name, and the key to compare.
fn render_name_member_form(console: &Console<'_>, page: &PageReport, member: &Member) -> Html {
    let key = member.key.to_string();
    let form = console.form_state(&format!("name-key-{key}"));
    let name = console.people.person(&member.key);
    let input = TextInput::new("name", "Name").with_hint(
        "People can call themselves anything. Your name for this key stays, and only you see it.",
    );
    html! {
        details .fold open[form.is_refused()] {
            summary { span { "Rename " (render_untrusted_text(&name)) } }
            div {
                form method="post" action="do" {
                    (hidden_field("page", &page.summary.page_id)) (hidden_field("key", &key)) (form.render_form_name_field())
                    (form.render_text_input(input))
                    button name="act" value="name-key" { "Save the name" }
                }
                (copy_box(&format!("the key of {name}"), &key))
                (equivalent_command(&["key", "name", "NAME", &key]))
            }
        }
    }
}

/// The form that changes the name by which the others see the user.
fn render_own_name_form(console: &mut Console<'_>, page: &PageReport, seats: &[OwnKey]) -> Html {
    if seats.is_empty() || page.summary.demonstration {
        return html! {};
    }

    let form = console.form_state("own-name");
    html! {
        details .fold #own-name open[form.is_refused()] {
            summary { "Change your name" }
            div {
                form method="post" action="do" {
                    (hidden_field("page", &page.summary.page_id))
                    (form.render_form_name_field())
                    (founding::own_name_field(console, &form, "name"))
                    (form.render_signing_fields(seats))
                    button name="act" value="own-name" { "Save my name" }
                }
            }
        }
    }
}
