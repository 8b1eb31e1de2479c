//! The form that turns notices on, and that sends them to a phone.

use maud::{Markup, html};

use super::{
    Console,
    form::Input,
    markup::Tone,
    proposals::{advice, hidden},
    ui::{self, command},
};
use crate::api::problem::Problem;

/// The user's settings for notices.
#[derive(Clone, Debug)]
pub(crate) struct NoticeState {
    /// Whether notices start at login.
    pub is_on: bool,
    /// The address of an ntfy topic, or empty.
    pub url: String,
    /// Why notices do not arrive, although they are on.
    pub problems: Vec<Problem>,
}

/// The fold in the card of this machine.
pub(crate) fn fold(console: &Console<'_>) -> Markup {
    let Some(state) = &console.autostart else { return html! {} };
    let form = console.form("notices");
    let url = Input::new("url", "Address for your phone (optional)").value(&state.url).hint(
        "Install the app ntfy, subscribe to a topic with a long random name, and enter https://ntfy.sh/ and that name. \
         The ntfy server, and anyone who knows the name, can read your notices.",
    );
    let token = Input::new("token", "Access token (optional)").hint(
        "Only for an ntfy server that asks for one. A saved token is not shown, and stays until you enter another, or “off”.",
    );
    let body = html! {
        form .stack method="post" action="do" {
            (form.marker()) (hidden("act", "notices"))
            @for problem in &state.problems { (advice(Tone::Notice, &problem.advice(console.people))) }
            @if !state.is_on {
                p { "djdns can start each time you log in, and show a notice when something waits for you." }
            } @else if state.problems.is_empty() {
                p { "You get a notice on this desktop when something waits for you." }
            }
            (form.input(url))
            (form.input(token))
            div .buttons { button .small { @if state.is_on { "Save the address" } @else { "Turn notices on" } } }
            (command(&["autostart", "--url", "URL"]))
        }
        @if state.is_on {
            form method="post" action="do" {
                button .small .secondary name="act" value="autostart-off" { "Do not start djdns and notices at login" }
            }
        }
    };
    let summary = match state.is_on {
        true if state.problems.is_empty() => "Desktop and phone notices: on",
        true => "Desktop and phone notices: failing",
        false => "Desktop and phone notices: off",
    };
    if form.is_refused() { body } else { ui::fold(summary, html! { div .stack { (body) } }) }
}
