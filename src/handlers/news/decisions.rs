//! Says which results are news for the members who did not propose them.

use djdns_base::key::PublicKey;
use djdns_governance::{Governance, operation::Change, owners, statement::Statement};
use djdns_history::ProposalRecord;

/// Whether an operation is more than an update that an owner has requested for her own name.
pub(crate) fn is_notable(page: &Governance, record: &ProposalRecord) -> bool {
    let of_owner = record.request.as_ref().filter(|cited| cited.from_owner == Some(true));

    // A citation is only its voter's claim.
    of_owner.is_none_or(|cited| find_name_owner(page, &record.statement) != Some(cited.requester))
}

/// The owner of the name that an operation changes.
fn find_name_owner(page: &Governance, statement: &Statement) -> Option<PublicKey> {
    let Change::SetEntry(set) = &statement.as_operation()?.change else { return None };
    let name = owners::owned_name_for_record(&set.owner).unwrap_or_else(|| set.owner.clone());
    Some(owners::nearest_record(page, &name)?.key)
}
