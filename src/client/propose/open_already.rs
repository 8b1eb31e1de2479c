//! Approves an open proposal in place of an equal new proposal, since only one of them could take effect.

use djdns_api::error::note::{ActionNote, DuplicateApproval};
use djdns_base::{id::Id, key::SecretKey};
use djdns_governance::reason::Reason;
use djdns_page::record::RecordType;

use crate::{Client, Result};

/// Approves an open operation as its co-author, with the reason `approval`, and says that it was proposed already.
///
/// With `has_stale_mark`, her earlier approval marks other types than `added_types`, and is cast again.
pub(super) fn approve_equal_proposal(
    client: &mut Client,
    page: &str,
    key: &SecretKey,
    approval: Option<Reason>,
    added_types: &[RecordType],
    has_stale_mark: bool,
    id: Id,
) -> Result<()> {
    let operation = client.fetch_proposal(page, id)?;
    let is_approved = operation.is_approved_by(key.public());
    let approval = match approval {
        None => DuplicateApproval::NotCast,
        Some(reason)
            if reason == Reason::default() && is_approved && operation.author == key.public() =>
        {
            if has_stale_mark {
                let mut votes = operation.votes.iter().zip(&operation.vote_reasons);
                let own = votes.find(|(vote, _)| vote.voter == key.public());
                let mut reason = own.map_or_default(|(_, reason)| reason.clone());
                reason.marks.added_types = added_types.to_vec();
                client.approve_by_ids(page, &[id], &reason, key)?;
            }
            DuplicateApproval::Earlier
        }
        Some(mut reason) => {
            let is_news = !is_approved || reason != Reason::default();
            reason.marks.added_types = added_types.to_vec();
            reason.marks.is_coauthor = true;
            client.approve_by_ids(page, &[id], &reason, key)?;
            if is_news { DuplicateApproval::Cast } else { DuplicateApproval::Earlier }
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
