//! Petitions: received ones for hosted pages, and sent ones for pages hosted elsewhere.

pub(crate) mod decided;
pub(crate) mod early;
pub mod hosts;
pub mod inbox;
pub mod outbox;
pub(crate) mod requested;

use std::fmt::Display;

use super::{Node, sentence};
use crate::{
    control::request::Failure, governance::petition::Petition, id::Id, store::PetitionBox,
};

/// Reads the rows of a page's inbox or outbox. Files that hold none of its petitions become notices.
fn read_rows<Row, Refusal: Display>(
    node: &Node,
    from: PetitionBox,
    page: &Id,
    decode: impl Fn(&[u8]) -> Result<Row, Refusal>,
    petition: impl Fn(&Row) -> &Petition,
) -> Result<Vec<Row>, Failure> {
    let letters = node.store.letters(from, page).map_err(sentence)?;
    let mut rows = Vec::new();
    for (id, letter) in letters.sound {
        match decode(&letter) {
            Ok(row) if (petition(&row).id(), petition(&row).page()) == (id, *page) => {
                rows.push(row);
            }
            Ok(_) => {
                node.notice(format!(
                    "page {page}: the file of petition {id} contains a different petition"
                ));
            }
            Err(refusal) => node.notice(format!("page {page}: the petition {id}: {refusal}")),
        }
    }
    for path in letters.damaged {
        let path = path.display();
        node.notice(format!("page {page}: {path} is damaged. Remove it"));
    }
    Ok(rows)
}
