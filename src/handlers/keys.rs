//! Completes keys from their first letters.
//!
//! It searches participants, the nodes that they named, people who sent petitions, and known peers.

use std::collections::{BTreeSet, HashSet};

use djdns_base::{
    key::PublicKey,
    util::{folding::fold_lookalikes, sort::CompactSort},
};
use djdns_governance::Governance;
use djdns_node::{Node, petitions::inbox};

use super::{Api, newcomers};

/// The largest number of matches (choice: two already show that the prefix is too short).
const MATCHES_MAX: usize = 6;

/// Keys whose short form starts with `prefix`.
pub(crate) fn find_by_prefix(api: Api<'_>, prefix: &str) -> Vec<PublicKey> {
    let node = api.node;
    let mut found = BTreeSet::from([node.key()]);
    found.retain(|key| has_prefix(key, prefix));
    for page in node.pages_without_unchosen_successors() {
        let participants = page.page().roster().iter().map(|(key, _)| *key);
        let nodes = page.hosted().map(|(_, node)| node);
        let meant = participants.chain(nodes).filter(|key| has_prefix(key, prefix));
        found.extend(meant.take(MATCHES_MAX));
        let asking =
            inbox::list_rows(node, &page.page().id(), false, node.timestamp()).unwrap_or_default();
        let asking = asking.iter().map(|row| row.petition.author());
        found.extend(asking.filter(|key| has_prefix(key, prefix)).take(MATCHES_MAX));
    }
    let peers = api.peers();
    let known = peers.map(|peers| peers.known(MATCHES_MAX, |key| has_prefix(key, prefix)));
    found.extend(known.into_iter().flatten());
    found.into_iter().take(MATCHES_MAX).collect()
}

/// The names that participants, former participants, and people who request to join, give themselves, with their keys.
pub(crate) fn list_key_names(node: &Node) -> Vec<(PublicKey, String)> {
    let mut names = Vec::new();
    let mut former = Vec::new();
    for page in node.pages_without_unchosen_successors() {
        former.extend(list_former_member_names(node, &page));

        let rows = page.seat_table().rows().iter();
        names.extend(rows.filter_map(|row| Some((row.member, row.name.as_deref()?.to_owned()))));
        names.extend(newcomers::list_newcomer_names(node, &page));
    }
    merge_former_members(names, former)
}

/// [`list_key_names`] for the people of one page.
pub fn list_key_names_on_page(node: &Node, page: &Governance) -> Vec<(PublicKey, String)> {
    let named = node.named_participants(page).into_iter();

    merge_former_members(
        named.chain(newcomers::list_newcomer_names(node, page)).collect(),
        list_former_member_names(node, page),
    )
}

fn list_former_member_names(node: &Node, page: &Governance) -> Vec<(PublicKey, String)> {
    let former = node.former_members(page).into_iter();
    former.filter_map(|member| Some((member.key, member.name?))).collect()
}

/// Adds the former members whose keys and names are not in use, and sorts the list. A namesake would make the name of a present
/// member ambiguous.
fn merge_former_members(
    mut names: Vec<(PublicKey, String)>,
    former: Vec<(PublicKey, String)>,
) -> Vec<(PublicKey, String)> {
    if !former.is_empty() {
        let mut keys: HashSet<PublicKey> = names.iter().map(|(key, _)| *key).collect();
        let mut in_use: HashSet<String> =
            names.iter().map(|(_, name)| fold_lookalikes(name)).collect();

        for (key, name) in former {
            if !keys.contains(&key) && in_use.insert(fold_lookalikes(&name)) {
                keys.insert(key);
                names.push((key, name));
            }
        }
    }

    // The keys of one page come sorted, which this sort makes use of.
    names.sort_compact();
    names.dedup();
    names
}

fn has_prefix(key: &PublicKey, prefix: &str) -> bool {
    key.short_form().starts_with(prefix)
}
