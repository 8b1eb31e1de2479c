//! The names of people who are joining a page, and have no presence with a name there yet (G13).

use std::collections::BTreeMap;

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    Governance,
    operation::{Register, RosterChange},
    petition::inbox::Fate,
};
use djdns_node::{Node, petitions::inbox};

/// The newest changes of the roster in which names are looked for (choice: a newcomer has a presence within days).
const CHANGES_READ_MAX: usize = 8;

/// Keys with their names. The request to join has the name. A node without the request finds it in the proposer's vote.
pub(crate) fn list_newcomer_names(
    node: &Node,
    page: &Governance,
) -> impl Iterator<Item = (PublicKey, String)> + use<> {
    let mut names: BTreeMap<RawKey, String> = list_admitted_names(node, page).into_iter().collect();
    for proposal in page.proposals_on(&Register::Roster) {
        if let Some(RosterChange::Add(new)) = proposal.roster_change() {
            let vote = proposal.author_vote().map(|cast| &cast.ballot);
            let is_direct = vote
                .and_then(|ballot| ballot.as_ballot()?.choice(&proposal.statement().id()))
                .is_some();
            let name = proposal.author_reason().marks.newcomer.filter(|_| is_direct);
            names.extend(name.map(|name| (new.key, name)));
        }
    }
    // A proposal that adds a member again must not rename that member.
    names.retain(|key, _| PublicKey::admit(*key).is_ok_and(|key| page.presence(&key).is_none()));
    let now = node.timestamp();
    for row in inbox::list_rows(node, &page.page().id(), true, now).unwrap_or_default() {
        let author = row.petition.author();
        let is_coming = if page.page().roster().power(&author).is_some() {
            page.presence(&author).is_none()
        } else {
            now.0 < row.expires() && !matches!(row.fate(now.0), Fate::Refused(_))
        };
        let name = is_coming.then(|| row.petition.joining()).flatten().map(|joining| joining.name);
        names.extend(name.filter(|name| !name.is_empty()).map(|name| (author.raw(), name)));
    }
    names.into_iter().filter_map(|(key, name)| Some((PublicKey::admit(key).ok()?, name)))
}

/// The participants without a presence, with the names in their proposers' votes.
fn list_admitted_names(node: &Node, page: &Governance) -> Vec<(RawKey, String)> {
    let id = page.page().id();
    let roster = page.page().roster();
    let is_nameless = |key: &PublicKey| roster.power(key).is_some() && page.presence(key).is_none();
    if page.presences().count() >= roster.len() {
        return Vec::new();
    }
    let named = node.roster_changes(page).take(CHANGES_READ_MAX).filter_map(|sealed| {
        let key = match &sealed.change {
            RosterChange::Add(new) => new.key,
            RosterChange::Replace(keys) => keys.new,
            _ => return None,
        };
        PublicKey::admit(key).ok().filter(is_nameless)?;
        Some((key, find_proposed_name(node, &id, &sealed.id)?))
    });
    named.collect()
}

/// The name in the proposer's vote on an admission that may have ended. Without it, the newcomer appears as her key.
pub(crate) fn find_proposed_name(node: &Node, page: &Id, operation: &Id) -> Option<String> {
    let vote = node.records(page).ok()?.proposal(operation).ok()??.author_vote?;

    // A vote on a batch names none of its newcomers.
    vote.reason.marks.newcomer.filter(|_| vote.target == *operation)
}
