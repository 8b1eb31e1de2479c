//! Lists the final changes that the user has not seen, as the console's History shows them.

use djdns_api::{
    sentence::ChangeReview,
    text::{display_page_name, shell_word::quote_page_name},
    timeline::UnseenChanges,
};

use super::InboxRenderer;
use crate::{
    output::{TextColor, sanitize},
    proposals::cards::TerminalCardRenderer,
};

/// The most changes of one page (choice: some months of a busy club. The pager shows them).
pub(super) const CHANGES_PER_PAGE_MAX: usize = 100;

/// A section for each page. `follows_text`: the first section needs a gap too.
pub(super) fn render(
    pages: &[UnseenChanges<ChangeReview>],
    view: &InboxRenderer<'_>,
    follows_text: bool,
) -> String {
    let InboxRenderer { style, known, reviews, .. } = *view;
    let cards = TerminalCardRenderer { known, reviews, style };

    let mut out = String::new();
    for page in pages {
        if follows_text || !out.is_empty() {
            out.push('\n');
        }
        let title = format!("Changed in {} since you last looked:", display_page_name(&page.name));
        out += &(style.paint(TextColor::Bold, &sanitize(&title)) + "\n");

        let selector = quote_page_name(&page.selector);
        for change in &page.changes {
            out += &cards.render_final_change(change);
            if change.can_undo {
                let id = change.review.shown_id().short();
                let undo = format!("To undo it: `djdns propose {selector} revert {id}`");
                out += &format!("  {}\n", style.paint(TextColor::Dim, &undo));
            }
        }
        if page.has_more {
            out += &format!("For earlier changes, run `djdns page history {selector}`\n");
        }
    }
    out
}
