//! Lists the final changes that the user has not seen, as the console's History shows them.

use super::View;
use crate::{
    api::{sentence::ChangeReview, timeline::UnseenChanges},
    cli::{
        output::{Paint, clean},
        proposals::cards::Cards,
    },
    text::{page_title, shell_word::typed_page},
};

/// The most changes of one page (choice: some months of a busy club. The pager shows them).
pub(super) const SHOWN: usize = 100;

/// A section for each page. `follows_text`: the first section needs a gap too.
pub(super) fn render(pages: &[UnseenChanges<ChangeReview>], view: &View<'_>, follows_text: bool) -> String {
    let View { style, known, reviews, .. } = *view;
    let cards = Cards { known, reviews, style };

    let mut out = String::new();
    for page in pages {
        if follows_text || !out.is_empty() {
            out.push('\n');
        }
        let title = format!("Changed in {} since you last looked:", page_title(&page.name));
        out += &(style.paint(Paint::Bold, &clean(&title)) + "\n");

        let selector = typed_page(&page.selector);
        for change in &page.changes {
            out += &cards.final_change(change);
            if change.can_undo {
                let id = change.review.id.short();
                let undo = format!("To undo it: `djdns propose {selector} revert {id}`");
                out += &format!("  {}\n", style.paint(Paint::Dim, &undo));
            }
        }
        if page.has_more {
            out += &format!("For earlier changes, run `djdns page history {selector}`\n");
        }
    }
    out
}
