//! What other pages have lately decided about the user's pages and names, and seals that have overridden her withdrawals.

use maud::{Html, html};

use super::{Console, markup::StatusTone, message::render_message, ui};

/// A box for each decision. Empty if there is none.
pub(crate) fn render_name_notices(console: &mut Console<'_>) -> Html {
    if console.keys.unwrap_or_default().is_empty() {
        return html! {};
    }

    let notices = console.load_or_default(|client| client.name_decision_notices(None));
    html! {
        @for notice in &notices {
            @let tone = if notice.is_loss() { StatusTone::Notice } else { StatusTone::Dim };
            @let key = format!("{} {}", notice.kind, notice.id.as_deref().unwrap_or_default());
            (console.render_dismissible(&key, ui::notice(tone, "", html! {
                @if let Some(message) = &notice.message { (render_message(message)) }
                @if notice.is_loss() { div .buttons { a .button .secondary .small href="pages" { "Show the clubs" } } }
            })))
        }
    }
}
