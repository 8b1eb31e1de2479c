//! Lent seats: their part of the People view, a newcomer's choice, and the step before a delegate's departure.

use djdns_api::{
    seats::{DepartureForecast, SeatLoanProblem},
    text::{display_domain, member_batch, seats as text},
};
use djdns_base::key::PublicKey;
use maud::{Html, html};

use super::{
    Console, OwnKey,
    form::{FormState, TextInput},
    markup::StatusTone,
    message::{render_message, render_notice, render_text},
    proposals::{hidden_field, render_signing_fields},
    ui::equivalent_command,
};

/// The field at which a form stops before a departure, if members have vanished.
pub(super) const VANISHED_FIELD: &str = "vanished";

/// The parts of a page's view of its people.
#[derive(Default)]
pub(crate) struct SeatSections {
    /// The warnings about powerful nodes.
    pub warnings: Html,
    /// The user's lent and borrowed seats, with the buttons that take a seat back.
    pub own_seat: Html,
    /// The user's keys whose seats are lent.
    pub lenders: Vec<PublicKey>,
    /// What a delegate has to know before leaving.
    pub before_leaving: Html,
}

pub(crate) fn render_sections(
    console: &mut Console<'_>,
    page: &str,
    keys: &[OwnKey],
) -> SeatSections {
    let Some(overview) = console.load_or_default(|client| client.seat_overview(page).map(Some))
    else {
        return SeatSections::default();
    };
    let mut departures: Vec<DepartureForecast> = Vec::new();
    for own in keys {
        let departure =
            console.load_or_default(|client| client.forecast_departure(page, own.public, None));
        departures.extend(departure.map(|departure| *departure));
    }

    let people = console.people;
    let club = display_domain(&overview.page);
    let line = |tone, line: String| render_notice(tone, &line.into());
    let warnings = html! {
        @for node in &overview.concentrated { (line(StatusTone::Notice, text::describe_powerful_node(node, &overview.page, people))) }
        @for node in &overview.powerful { (line(StatusTone::Dim, text::describe_powerful_node(node, &overview.page, people))) }
    };
    let sign_here = |own: &OwnKey| {
        html! {
            form .cluster method="post" action="do" {
                (hidden_field("page", page)) (hidden_field("old-node-lost", "on")) (render_signing_fields(std::slice::from_ref(own)))
                button .danger name="act" value="host" { "That machine is gone for good: sign here" }
            }
        }
    };
    let own_seat = html! {
        @if let Some(borrowed) = text::describe_borrowed_seats(&overview) { (render_text(&borrowed)) }
        @for loan in &overview.own {
            (render_text(&text::describe_own_loan(loan, &overview, people)))
            @if let Some(own) = keys.iter().find(|own| own.public == loan.lender) {
                form .cluster method="post" action="do" {
                    (hidden_field("page", page)) (render_signing_fields(std::slice::from_ref(own)))
                    button .secondary name="act" value="take-back" { "Take my seat and vote back" }
                }
                @if loan.trouble == Some(SeatLoanProblem::NoQuorum) { (sign_here(own)) }
            }
        }
        @for own in keys.iter().filter(|own| overview.stuck.contains(&own.public)) {
            p { "Your seat is still on a machine that was not seen for a week." }
            (sign_here(own))
        }
    };
    let before_leaving = html! {
        @for departure in &departures {
            (super::ui::collapsible("Before you leave or lend in turn", html! {
                (render_message(&text::describe_departure(departure, people)))
                p { "If you lend in turn, the lent votes pass on, but the lent seats stay on your machine." }
                @if !departure.vanished.is_empty() {
                    form .cluster method="post" action="do" { (hidden_field("page", page)) (render_signing_fields(keys)) (render_remove_vanished_button()) }
                    (equivalent_command(&["people", &club, "prune"]))
                }
            }))
        }
    };

    let lenders = overview.own.iter().map(|loan| loan.lender).collect();
    SeatSections { warnings, own_seat, lenders, before_leaving }
}

fn render_remove_vanished_button() -> Html {
    html! {
        button .secondary name="act" value="remove-vanished" { "Remove the vanished first" }
        " " span .dim { (member_batch::DURATION_HINT) }
    }
}

/// In a form that has stopped before a delegate's departure: the offer to remove the vanished members first.
pub(crate) fn render_pruning_offer(form: &FormState) -> Html {
    html! { @if form.has_error_at(VANISHED_FIELD) { p { (render_remove_vanished_button()) } } }
}

/// The fields with which a newcomer chooses to lend.
pub(crate) fn render_newcomer_loan_fields(form: &FormState) -> Html {
    let delegate = TextInput::new("lend-to", "Lend to").with_hint(
        "The name of a member, who then votes and signs for you. You can take both back.",
    );

    html! {
        details .fold open[!form.value_or("lend-to", "").is_empty()] {
            summary { "Lend my vote and seat" }
            div {
                (form.render_text_input(delegate))
                p .dim { (text::SEAT_EXPLANATION) }
                label .check {
                    input type="checkbox" name="allow-concentration" checked[form.value_or("allow-concentration", "") == "on"];
                    " Also if one machine then signs for over 30 %"
                }
                p .dim { (text::CONCENTRATION_EXPLANATION) }
            }
        }
    }
}
