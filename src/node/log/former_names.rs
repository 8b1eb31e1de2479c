//! Decides whether a name that leads to a former member's machine still counts (W4).
//!
//! It counts if she has left by herself, if her removal's author has left her the grants, or if the members have changed the name since.

use djdns_api::failure::Failure;
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{Governance, history::Outcome, operation::RosterChange};
use djdns_page::name::Owner;

use crate::Node;

/// Whether the name at `owner` is closed, because it leads to the machine of a former member. May read from the disk.
pub fn is_closed(node: &Node, page: &Governance, owner: &Owner, machine: &PublicKey) -> bool {
    if page.is_members_machine(machine) {
        return false;
    }

    let mut former = node.former_members(page);
    former.retain(|member| member.machines.contains(machine));
    let version = page.page().entry(owner).map_or(Id::ZERO, |entry| entry.version);

    // What cannot be read leaves the name closed.
    !former.iter().all(|member| is_kept(node, page, version, member.key).unwrap_or(false))
}

fn is_kept(
    node: &Node,
    page: &Governance,
    version: Id,
    member: PublicKey,
) -> Result<bool, Failure> {
    let records = node.records(&page.page().id())?;
    let changed_at = match records.outcome(&version)? {
        Some(Outcome::Sealed(height)) => Some(height),
        _ => None,
    };

    let removal = node
        .roster_changes(page)
        .find(|sealed| sealed.change == RosterChange::Remove(member.raw()));
    // A member who was left out of a renewal has no removal.
    let Some(removal) = removal else { return Ok(changed_at.is_some()) };
    let Some(record) = records.proposal(&removal.id)? else { return Ok(false) };

    Ok(record.author() == member
        || record.author_vote.is_some_and(|vote| vote.reason.marks.keeps_grants)
        || removal.height.is_some_and(|removed_at| changed_at > Some(removed_at)))
}
