//! The notices about a network's login page, with the buttons that turn portal mode on and off.

use djdns_api::{
    limits::PORTAL_DURATION_DEFAULT, problem::Problem, public_names::PublicNamesProblem,
    text::capitalize,
};
use djdns_base::time::lasted;
use maud::{Html, html};

use super::{
    Console,
    markup::StatusTone,
    ui::{self, equivalent_command},
};

/// Takes the problems that have a button here, and shows them. A read-only console has the command instead.
pub(super) fn extract_portal_notices(console: &Console<'_>, problems: &mut Vec<Problem>) -> Html {
    let mut notice = html! {};
    problems.retain(|problem| {
        notice = match problem.as_public_names() {
            Some(PublicNamesProblem::MayBePortal) => render_portal_mode_offer(console),
            Some(PublicNamesProblem::PortalMode(mode)) => {
                render_portal_mode_reminder(console, &mode.describe())
            }
            _ => return true,
        };
        false
    });
    notice
}

fn render_portal_mode_offer(console: &Console<'_>) -> Html {
    let duration = lasted(PORTAL_DURATION_DEFAULT.as_secs());
    let body = html! {
        p {
            "Hotels and trains often have one. It opens only if djdns trusts this network for a few minutes. "
            "The network can then see and forge the public names that you look up, but not the names of your clubs."
        }
        (render_portal_mode_button(console, "portal-on", &format!("Use this network’s resolver for {duration}")))
        (equivalent_command(&["portal"]))
    };
    ui::notice(StatusTone::Notice, "This network may have a login page", body)
}

fn render_portal_mode_reminder(console: &Console<'_>, fact: &str) -> Html {
    let body = html! {
        p { (capitalize(fact)) ". Open any http:// address in a new tab, and log in." }
        (render_portal_mode_button(console, "portal-off", "I have logged in: protect names again"))
        (equivalent_command(&["portal", "--off"]))
    };
    ui::notice(StatusTone::Notice, "", body)
}

fn render_portal_mode_button(console: &Console<'_>, action: &str, label: &str) -> Html {
    html! {
        @if console.keys.is_some() {
            form method="post" action="do" { button name="act" value=(action) { (label) } }
        }
    }
}
