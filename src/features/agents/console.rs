//! The console's notice that messages have arrived.

use djdns_console::{
    Console,
    markup::{StatusTone, format_count, render_untrusted_text},
    ui::{equivalent_command, notice},
};
use maud::{Html, html};

use crate::client::list_agents;

/// A notice for each of the user's agents that has unread messages. A dismissed notice returns on the next day.
pub(crate) fn render_message_notices(console: &mut Console<'_>) -> Html {
    let agents =
        if console.keys.is_some() { console.load_or_default(list_agents) } else { Vec::new() };
    html! {
        @for agent in agents.iter().filter(|agent| agent.unread > 0) {
            @let body = html! {
                p { "Your agent " (render_untrusted_text(&agent.name)) " has " (format_count(agent.unread, "unread message")) "." }
                (equivalent_command(&["agent", "inbox", &agent.name]))
            };
            (console.render_dismissible(&format!("messages {} {} {}", agent.key, agent.unread, console.now.0 / 86_400), notice(StatusTone::Dim, "", body)))
        }
    }
}
