//! The notices about a network's login page, which say more than the problems that they stand for.

use djdns_api::{problem::Problem, public_names::PublicNamesProblem, text::capitalize};
use maud::{Html, html};

use super::{
    Console,
    markup::StatusTone,
    remedies::render_remedy_buttons,
    ui::{self, equivalent_command},
};

/// Takes these problems out of the list, and shows them.
pub(super) fn extract_portal_notices(
    console: &mut Console<'_>,
    problems: &mut Vec<Problem>,
) -> Html {
    let mut notice = html! {};
    problems.retain(|problem| {
        notice = match problem.as_public_names() {
            Some(PublicNamesProblem::MayBePortal) => {
                render_portal_mode_offer(render_remedy_buttons(console, problem))
            }
            Some(PublicNamesProblem::PortalMode(mode)) => render_portal_mode_reminder(
                &mode.describe(),
                render_remedy_buttons(console, problem),
            ),
            _ => return true,
        };
        false
    });
    notice
}

fn render_portal_mode_offer(button: Html) -> Html {
    let body = html! {
        p {
            "Hotels and trains often have one. It opens only if djdns trusts this network for a few minutes. "
            "The network can then see and forge the public names that you look up, but not the names of your clubs."
        }
        (button)
        (equivalent_command(&["portal"]))
    };
    ui::notice(StatusTone::Notice, "This network may have a login page", body)
}

fn render_portal_mode_reminder(fact: &str, button: Html) -> Html {
    let body = html! {
        p { (capitalize(fact)) ". Open any http:// address in a new tab, and log in." }
        (button)
        (equivalent_command(&["portal", "--off"]))
    };
    ui::notice(StatusTone::Notice, "", body)
}
