//! The form that turns notices on, and that sends them to a phone.

use djdns_api::problem::Problem;
use maud::{Html, html};

use super::{
    Console, form::TextInput, markup::StatusTone, proposals::hidden_field, ui::equivalent_command,
};
use crate::message::render_notice;

/// The user's settings for notices.
#[derive(Clone, Debug)]
pub struct NoticeSettingsState {
    /// Whether notices start at login.
    pub is_on: bool,
    /// The address of an ntfy topic, or empty.
    pub url: String,
    /// Why notices do not arrive, although they are on.
    pub problems: Vec<Problem>,
}

/// The fold in the card of this machine.
pub(crate) fn render_notice_settings(console: &Console<'_>) -> Html {
    let Some(state) = &console.autostart else { return html! {} };
    let form = console.form_state("notices");
    let url = TextInput::new("url", "Address for your phone (optional)").with_value(&state.url).with_hint(
        "Install the app ntfy, subscribe to a topic with a long random name, and enter https://ntfy.sh/ and that name. \
         The ntfy server, and anyone who knows the name, can read your notices.",
    );
    let token = TextInput::new("token", "Access token (optional)").with_hint(
        "Only for an ntfy server that asks for one. A saved token is not shown, and stays until you enter another, or “off”.",
    );
    let body = html! {
        form .stack method="post" action="do" {
            (form.render_form_name_field()) (hidden_field("act", "notices"))
            @for problem in &state.problems { (render_notice(StatusTone::Notice, &problem.message(console.people))) }
            @if !state.is_on {
                p { "djdns can start each time you log in, and show a notice when something waits for you." }
            } @else if state.problems.is_empty() {
                p { "You get a notice on this desktop when something waits for you." }
            }
            (form.render_text_input(url))
            (form.render_text_input(token))
            div .buttons { button .small { @if state.is_on { "Save the address" } @else { "Turn notices on" } } }
            (equivalent_command(&["autostart", "--url", "URL"]))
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
    html! { details .fold #notice-settings open[form.is_refused()] { summary { (summary) } div .stack { (body) } } }
}
