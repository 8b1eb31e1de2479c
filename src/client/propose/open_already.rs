//! Approves an open proposal in place of an equal new proposal, since only one of them could take effect.

use djdns_api::error::note::{ActionNote, DuplicateApproval};
use djdns_base::{id::Id, key::SecretKey};
use djdns_governance::{
    ballot::strip_reason_marks,
    corrections::{addition_reason, coauthor_reason},
};
use djdns_page::record::RecordType;

use crate::{Client, Result};

/// Approves an open operation as its co-author, with the reason `approval`, and says that it was proposed already.
///
/// With `has_stale_mark`, her earlier approval marks other types than `added_types`, and is cast again.
pub(super) fn approve_equal_proposal(
    client: &mut Client,
    page: &str,
    key: &SecretKey,
    approval: Option<&str>,
    added_types: &[RecordType],
    has_stale_mark: bool,
    id: Id,
) -> Result<()> {
    let operation = client.fetch_proposal(page, id)?;
    let is_approved = operation.is_approved_by(key.public());
    let approval = match approval {
        None => DuplicateApproval::NotCast,
        Some("") if is_approved && operation.author == key.public() => {
            if has_stale_mark {
                let own = operation.votes.iter().find(|vote| vote.voter == key.public());
                let reason = own.map_or("", |vote| strip_reason_marks(&vote.reason));
                client.approve_by_ids(page, &[id], &addition_reason(reason, added_types), key)?;
            }
            DuplicateApproval::Earlier
        }
        Some(reason) => {
            let marked = coauthor_reason(&addition_reason(reason, added_types));
            client.approve_by_ids(page, &[id], &marked, key)?;
            if is_approved && reason.is_empty() {
                DuplicateApproval::Earlier
            } else {
                DuplicateApproval::Cast
            }
        }
    };

    let author = operation.author;
    client.show_action_note(&ActionNote::AlreadyProposed {
        page: page.to_owned(),
        proposal: id,
        author,
        approval,
    });
    Ok(())
}
