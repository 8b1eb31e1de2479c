//! Petitions: received ones for hosted pages, and sent ones for pages hosted elsewhere.

pub mod addressee;
pub mod decided;
mod delivery;
pub mod early;
pub mod hosts;
pub mod inbox;
mod light_outbox;
pub(crate) mod migration;
pub mod outbox;
pub mod polls;
pub mod requested;
mod stored_changes;
pub mod taken_up;
pub mod zone_sender;

use std::fmt::Display;

use djdns_api::{failure::Failure, problem::StorageProblem};
use djdns_base::id::Id;
use djdns_governance::petition::Petition;
use djdns_store::PetitionBox;

use super::{Node, sentence};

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
        let cause = match decode(&letter) {
            Ok(row) if (petition(&row).id(), petition(&row).page()) == (id, *page) => {
                rows.push(row);
                continue;
            }
            other => other.err().map(|refusal| refusal.to_string()),
        };
        node.add_problem(StorageProblem::PetitionUnreadable { page: *page, petition: id, cause });
    }
    for path in letters.damaged {
        node.add_problem(StorageProblem::PetitionFileDamaged {
            page: *page,
            path: path.display().to_string(),
        });
    }
    Ok(rows)
}
