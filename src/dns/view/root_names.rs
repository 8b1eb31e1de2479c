//! The names of the root page below public top-level domains: allowed domains, and private reverse names (T2).
//!
//! A root page answers reverse lookups only for the addresses that it has records for, and never for loopback addresses.

use std::{collections::HashSet, sync::Arc};

use djdns_base::id::Id;
use djdns_page::{icann, name::Name, reverse_name, reverse_name::AddressPrefix};

use super::View;
use crate::query_name::QueryName;

/// The user's consent to the reverse names of a root page.
#[derive(Debug, PartialEq, Eq)]
pub struct ReverseConsent {
    pub root: Id,
    /// The networks of this machine, which the consent does not cover.
    pub own_networks: Vec<AddressPrefix>,
}

impl View {
    #[must_use]
    pub fn with_reverse_consent(&self, reverse: Option<Arc<ReverseConsent>>) -> View {
        View { reverse, ..self.clone() }
    }

    pub fn reverse_consent(&self) -> Option<&ReverseConsent> {
        self.reverse.as_deref()
    }

    /// Whether the root page answers a name below a public top-level domain.
    #[inline]
    pub(super) fn is_answered_by_root_page(&self, path: &QueryName) -> bool {
        if self.allowed.iter().any(|name| path.cut_at(name.wire()).is_some()) {
            return !reverse_name::is_loopback(path.wire());
        }
        self.reverse.as_ref().is_some_and(|consent| self.has_reverse_entry(consent, path))
    }

    fn has_reverse_entry(&self, consent: &ReverseConsent, path: &QueryName) -> bool {
        let Some(network) = AddressPrefix::from_reverse_name(path.wire()) else { return false };
        let Some(root) = self.page(&consent.root) else { return false };
        if self.root != Some(consent.root) || network.is_within(&consent.own_networks) {
            return false;
        }

        // The walk is that of a lookup. An entry above the private zones would take them whole, and does not count.
        let labels = path.labels();
        for label in (0..labels).rev() {
            let Some(node) = root.node(path.owner(label, labels)) else {
                let wildcard = [b"\x01*", path.owner(label + 1, labels)].concat();
                return root.node(&wildcard).is_some()
                    && reverse_name::is_private(path.suffix(label + 1));
            };
            let is_cut = node.is_delegation() || node.is_subtree_alias() || node.link().is_some();
            if is_cut || label == 0 && !node.is_empty() {
                return reverse_name::is_private(path.suffix(label));
            }
        }
        false
    }

    /// The highest entries of a root page below public top-level domains, sorted.
    pub fn entries_in_public_domains(&self, root: &Id) -> Vec<Name> {
        let Some(root) = self.page(root) else { return Vec::new() };
        // The root may have far more names than the public DNS has top-level domains.
        let has =
            |label: &str| root.node(&[&[label.len() as u8], label.as_bytes()].concat()).is_some();
        if !icann::delegated_tlds().any(has) {
            return Vec::new();
        }

        let mut entries = HashSet::new();
        for node in root.nodes().filter(|node| !node.is_empty()) {
            let owner = node.owner().strip_prefix(b"\x01*").unwrap_or(node.owner());
            let Ok(name) = Name::from_wire(&[owner, &[0]].concat()) else { continue };
            if name.labels().next_back().is_some_and(icann::is_delegated) {
                entries.insert(name);
            }
        }

        let mut highest = Vec::new();
        for name in &entries {
            if !std::iter::successors(name.parent(), Name::parent)
                .any(|above| entries.contains(&above))
            {
                highest.push(name.clone());
            }
        }
        highest.sort();
        highest
    }

    /// Whether the root page answers at an entry, or by its wildcard.
    pub fn serves_entry(&self, entry: &Name) -> bool {
        let wildcard = Name::from_wire(&[b"\x01*", entry.wire()].concat());
        !self.collides(entry) || wildcard.is_ok_and(|name| !self.collides(&name))
    }
}
