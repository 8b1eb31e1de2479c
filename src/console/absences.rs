//! The warning that absences endanger a page, with the button that proposes to remove the absent members.

use djdns_api::{
    absence::{LockRemedy, LockWarning, SilentVoters},
    limits::{ABSENT_REMOVED_MAX, LOAN_NAMES_MAX},
    text::{
        absence::{UNLENT_SEATS_NOTE, absent_removal_command, keep_stranded_seats},
        member_batch::URGENT_REMOVAL,
    },
    vote_flow::LoanSummary,
};
use djdns_base::key::PublicKey;
use maud::{Html, html};

use super::{
    Console, OwnKey,
    form::CONSENT_FIELD,
    markup::{StatusTone, build_url, format_count, render_untrusted_text},
    message::{render_message, render_terminal_fold, render_with_buttons},
    proposals::{hidden_field, render_signing_fields},
    ui,
};

pub(crate) fn render_absence_warning(
    console: &Console<'_>,
    standing: &LoanSummary,
    warning: &LockWarning,
    seats: &[OwnKey],
) -> Html {
    let page_id = standing.page_id.to_string();
    let whole = warning.message(&standing.page, console.people);
    let step = match &warning.step {
        LockRemedy::Remove(members) if !seats.is_empty() && members.len() >= ABSENT_REMOVED_MAX => {
            pruning_form(console, standing, members, seats)
        }
        LockRemedy::Remove(members) if !seats.is_empty() => {
            removal_form(console, standing, members, seats)
        }
        LockRemedy::Vote => html! {
            p { "Their removal is proposed. " a href={ (build_url("page", &[("id", &page_id)])) "#proposals" } { "See its votes" } }
        },
        _ => {
            let renew = html! { p { a href={ (build_url("page", &[("id", &page_id), ("show", "settings")])) "#renew" } { "Renew the club" } } };
            let buttons = if matches!(warning.step, LockRemedy::Renew(..)) && !seats.is_empty() {
                renew
            } else {
                html! {}
            };
            return ui::notice(StatusTone::Notice, "", render_with_buttons(&whole, buttons));
        }
    };

    let body = html! {
        p { (render_untrusted_text(&whole.fact)) "." }
        @if warning.has_unlent_seats { p { (UNLENT_SEATS_NOTE) "." } }
        (step)
        @if warning.stranded_seats > 0 { (render_terminal_fold(&[keep_stranded_seats().to_text()])) }
    };
    ui::notice(StatusTone::Notice, "Absent members can lock this club", body)
}

/// Has no button that removes them, because the view of the people first shows what would remain.
pub(crate) fn silence_notice(
    console: &Console<'_>,
    standing: &LoanSummary,
    voters: &SilentVoters,
) -> Html {
    let page_id = standing.page_id.to_string();
    let view = |name: &str| build_url("page", &[("id", &page_id), ("show", name)]);
    let whole = voters.message(&standing.page, console.people);

    let body = html! {
        (render_message(&whole))
        p {
            a href=(view("people")) { "See the members" }
            @if voters.is_locked { " · " a href={ (view("settings")) "#renew" } { "Renew the club" } }
        }
    };
    ui::notice(StatusTone::Notice, "Members have stopped voting", body)
}

/// The form for more members than a warning lists.
fn pruning_form(
    console: &Console<'_>,
    standing: &LoanSummary,
    members: &[PublicKey],
    seats: &[OwnKey],
) -> Html {
    html! {
        p {
            "If they are permanently gone, remove them while that is still possible. The members then vote on it. "
            "They leave one by one, so the last of many leaves after hours. " (URGENT_REMOVAL) "."
        }
        form method="post" action="do" {
            (hidden_field("page", &standing.page_id.to_string()))
            (super::membership::render_keep_grants_field(false))
            (render_signing_fields(seats))
            button .danger name="act" value="remove-vanished" { "Propose their removal" }
        }
        (ui::command_toggle(&absent_removal_command(&standing.page, members, console.people)))
    }
}

fn removal_form(
    console: &Console<'_>,
    standing: &LoanSummary,
    members: &[PublicKey],
    seats: &[OwnKey],
) -> Html {
    let act = if members.len() == 1 { "remove-member" } else { "remove-members" };
    let choices = html! {
        @for key in members {
            label .check {
                input type="checkbox" name="member" value=(key) checked;
                " " (render_untrusted_text(&console.people.person(key)))
            }
        }
    };

    html! {
        p { "If they are permanently gone, remove them while that is still possible. The members then vote on it." }
        form method="post" action="do" {
            (hidden_field("page", &standing.page_id.to_string())) (hidden_field("reason", "Absent for a long time"))
            // The page already does without these members, so their removal needs no further question.
            (hidden_field(CONSENT_FIELD, djdns_api::text::seats::DEPARTURE_QUESTION))
            @match members {
                [only] => { (hidden_field("member", &only.to_string())) }
                _ if members.len() > LOAN_NAMES_MAX => { (ui::collapsible(&format_count(members.len(), "member"), choices)) }
                _ => { (choices) }
            }
            (render_signing_fields(seats))
            button .danger name="act" value=(act) { "Propose their removal" }
        }
        (ui::command_toggle(&absent_removal_command(&standing.page, members, console.people)))
    }
}
