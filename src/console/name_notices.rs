//! What other pages have lately decided about the user's pages and names, and seals that have overridden her withdrawals.

use maud::{Markup, html};

use super::{
    Console,
    markup::{Tone, sentence},
    ui,
};

/// A box for each decision. Empty if there is none.
pub(crate) fn list(console: &mut Console<'_>) -> Markup {
    if console.keys.unwrap_or_default().is_empty() {
        return html! {};
    }

    let notices = console.load(|client| client.name_decision_notices(None));
    html! {
        @for notice in &notices {
            @let tone = if notice.is_loss() { Tone::Notice } else { Tone::Dim };
            @let key = format!("{} {}", notice.kind, notice.id.as_deref().unwrap_or_default());
            (console.dismissible(&key, ui::notice(tone, "", html! { p { (sentence(&notice.text)) } })))
        }
    }
}
