//! The forms that remove a member from a club, and that leave it.

use djdns_api::{
    report::{Member, PageReport},
    text::display_domain_ascii,
};
use maud::{Html, html};

use super::{
    Console, OwnKey,
    form::TextInput,
    markup::{render_domain_name, render_untrusted_text},
    proposals::hidden_field,
    ui::{equivalent_command, labelled_field},
};

const REASON_HINT: &str = "Optional. The members can read it.";

pub(crate) fn render_remove_member_form(
    console: &Console<'_>,
    page: &PageReport,
    member: &Member,
    seats: &[OwnKey],
) -> Html {
    let form = console.form_state(&format!("remove-member-{}", member.key));
    html! {
        details .fold open[form.is_refused()] {
            summary { span { "Remove " (render_untrusted_text(&console.people.person(&member.key))) } }
            div {
                form method="post" action="do" {
                    (hidden_field("page", &page.summary.page_id)) (hidden_field("member", &member.key.to_string())) (form.render_form_name_field())
                    @if let Some(error) = form.show_field_error("member") { p role="alert" { (render_untrusted_text(error)) } }
                    (form.render_text_input(TextInput::new("reason", "Reason").with_hint(REASON_HINT)))
                    (render_keep_grants_field(form.has_value("keep-grants", "on")))
                    (super::seats::render_pruning_offer(&form))
                    (form.render_signing_fields(seats))
                    button .danger name="act" value="remove-member" { "Propose the removal" }
                }
                (equivalent_command(&["people", &display_domain_ascii(&page.summary.name), "remove", "NAME"]))
            }
        }
    }
}

/// The choice that a removal leaves the members' grants alone.
pub(super) fn render_keep_grants_field(is_checked: bool) -> Html {
    html! {
        label .check {
            input type="checkbox" name="keep-grants" checked[is_checked];
            " Let them keep their names, services and agents"
        }
    }
}

/// Empty unless the user is one of several members.
pub(crate) fn render_leave_form(
    console: &Console<'_>,
    page: &PageReport,
    seats: &[OwnKey],
) -> Html {
    if seats.is_empty() || page.summary.participants < 2 {
        return html! {};
    }

    let form = console.form_state("leave");
    let club = &display_domain_ascii(&page.summary.name);
    html! {
        details .fold #leave open[form.is_refused()] {
            summary { "Leave the club" }
            div {
                p { "You remain a member of " (render_domain_name(club)) " until this is final. Keep this machine running until then." }
                form method="post" action="do" {
                    (hidden_field("page", &page.summary.page_id)) (form.render_form_name_field())
                    (form.render_text_input(TextInput::new("reason", "Reason").with_hint(REASON_HINT)))
                    (super::seats::render_pruning_offer(&form))
                    (form.render_signing_fields(seats))
                    button .danger name="act" value="leave" { "Propose to leave" }
                }
                (equivalent_command(&["people", club, "leave"]))
            }
        }
    }
}

/// The form that removes many members with one vote.
pub(crate) fn render_bulk_removal_form(
    console: &Console<'_>,
    page: &PageReport,
    seats: &[OwnKey],
) -> Html {
    if seats.is_empty() || page.summary.participants <= 3 {
        return html! {};
    }

    let form = console.form_state("remove-members");
    let reason = TextInput::new("reason", "Reason").with_hint(REASON_HINT);
    let others = page
        .roster
        .iter()
        .filter(|participant| !matches!(seats, [only] if only.public == participant.key));
    let names = html! { textarea name="names" rows="5" spellcheck="false" { (form.value_or("names", "")) } };

    html! {
        details .fold #remove-members open[form.is_refused()] {
            summary { "Remove several members" }
            div {
                form .stack method="post" action="do" {
                    (hidden_field("page", &page.summary.page_id)) (form.render_form_name_field())
                    // A large page lists only some members, so the names are typed.
                    @if page.summary.participants > page.roster.len() {
                        (labelled_field("Members", names, "One name or key on each line.", ""))
                    } @else {
                        @for one in others {
                            label .check {
                                input type="checkbox" name="member" value=(one.key) checked[form.has_value("member", &one.key.to_string())];
                                " " (render_untrusted_text(&console.people.person(&one.key)))
                            }
                        }
                    }
                    div .fields { (form.render_text_input(reason)) }
                    (render_keep_grants_field(form.has_value("keep-grants", "on")))
                    (super::seats::render_pruning_offer(&form))
                    (form.render_signing_fields(seats))
                    div .buttons { button .danger name="act" value="remove-members" { "Propose these removals" } }
                }
                (equivalent_command(&["people", &display_domain_ascii(&page.summary.name), "remove", "NAME", "NAME"]))
            }
        }
    }
}
