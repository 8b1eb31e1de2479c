//! Remembers which page served each visited host, so that a page that takes a name does not get the data that browsers
//! have stored for the previous page (W2).
//!
//! Browsers accept `Clear-Site-Data` only over https and below `.localhost`. The profiles of one browser look the same, so only the
//! first profile that opens the host is cleared.

use std::collections::{BTreeMap, HashMap};

use djdns_base::id::Id;
use djdns_page::codec;
use serde::{Deserialize, Serialize};

use crate::limits::{WEB_BROWSERS_REMEMBERED_MAX, WEB_HOSTS_REMEMBERED_MAX};

/// The page of each visited host.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct HostOwners {
    hosts: BTreeMap<String, HostOwner>,
    /// Counts the insertions.
    inserted: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct HostOwner {
    page: Id,
    /// The value of [`HostOwners::inserted`] at the first visit.
    order: u64,
    /// The browsers that have cleared the previous page's data. `None` if the host never had another page.
    cleared: Option<Vec<String>>,
}

/// The result of [`HostOwners::record_visit`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct OwnerCheckResult {
    /// The browser may still have another page's data for this host.
    pub must_clear: bool,
    /// The state has to be saved.
    pub is_changed: bool,
}

/// Tells the browsers of a machine apart. Version numbers are left out, so that an update clears nothing again.
pub(super) fn identify_browser(scheme: &str, user_agent: &[u8]) -> String {
    let letters: Vec<u8> = user_agent.iter().copied().filter(u8::is_ascii_alphabetic).collect();
    Id::hash(&[scheme.as_bytes(), &letters]).short()
}

impl HostOwners {
    pub(crate) fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Malformed bytes count as empty.
    pub(crate) fn decode(bytes: &[u8]) -> HostOwners {
        codec::reader::from_slice(bytes).unwrap_or_default()
    }

    /// Gives a host to the successor of its page without clearing anything. Returns whether the state has to be saved.
    pub(super) fn transfer_to_successor(
        &mut self,
        host: &str,
        page: Id,
        succeeds: &dyn Fn(&Id) -> bool,
    ) -> bool {
        let owner = self.hosts.get_mut(host);
        let Some(owner) = owner.filter(|owner| owner.page != page && succeeds(&owner.page)) else {
            return false;
        };

        owner.page = page;
        true
    }

    /// Records a request for a host that `page` serves now. `visitor` returns its [`identify_browser`].
    /// A browser may ignore `Clear-Site-Data` unless the request loads a whole window, so only a visit counts as cleared.
    pub(super) fn record_visit(
        &mut self,
        host: &str,
        page: Id,
        is_visit: bool,
        visitor: &dyn Fn() -> String,
    ) -> OwnerCheckResult {
        let Some(owner) = self.hosts.get_mut(host) else {
            self.insert(host, page);
            return OwnerCheckResult { must_clear: false, is_changed: true };
        };
        let is_taken = owner.page != page;
        if is_taken {
            (owner.page, owner.cleared) = (page, Some(Vec::new()));
        }
        let Some(cleared) = &mut owner.cleared else { return OwnerCheckResult::default() };
        let browser = visitor();
        let must_clear = !cleared.contains(&browser);
        if must_clear && is_visit {
            if cleared.len() >= WEB_BROWSERS_REMEMBERED_MAX {
                cleared.remove(0);
            }
            cleared.push(browser);
        }
        OwnerCheckResult { must_clear, is_changed: is_taken || must_clear && is_visit }
    }

    /// At the limit, the page with the most hosts loses its oldest. So a wildcard cannot push out the hosts of other pages.
    fn insert(&mut self, host: &str, page: Id) {
        if self.hosts.len() >= WEB_HOSTS_REMEMBERED_MAX {
            let mut counts = HashMap::<Id, usize>::new();
            self.hosts.values().for_each(|owner| *counts.entry(owner.page).or_default() += 1);
            let rank =
                |owner: &HostOwner| (counts.get(&owner.page).copied(), u64::MAX - owner.order);
            let oldest = self.hosts.iter().max_by_key(|(_, owner)| rank(owner));
            if let Some(oldest) = oldest.map(|(host, _)| host.clone()) {
                self.hosts.remove(&oldest);
            }
        }
        self.inserted += 1;
        self.hosts.insert(host.to_owned(), HostOwner { page, order: self.inserted, cleared: None });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_browser_clears_once() {
        let [old, new] = [1, 2].map(|byte| Id::from_bytes([byte; 32]));
        let mut owners = HostOwners::default();
        let mut must_clear = |page: Id, is_visit: bool, agent: &str| {
            owners = HostOwners::decode(&owners.encode());
            owners
                .record_visit("www", page, is_visit, &|| identify_browser("http", agent.as_bytes()))
                .must_clear
        };
        assert!(!must_clear(old, true, "Firefox/1"));
        assert!(must_clear(new, false, "Firefox/1"));
        assert!(must_clear(new, true, "Firefox/1"));
        assert!(!must_clear(new, true, "Firefox/2"));
        assert!(must_clear(new, true, "Chrome/1"));
        assert!(must_clear(old, true, "Firefox/2"));
    }

    #[test]
    fn a_wildcard_displaces_only_its_own_hosts() {
        let [club, wildcard] = [1, 2].map(|byte| Id::from_bytes([byte; 32]));
        let mut owners = HostOwners::default();
        owners.record_visit("www", club, true, &String::new);
        for number in 0..WEB_HOSTS_REMEMBERED_MAX + 2 {
            owners.record_visit(&number.to_string(), wildcard, true, &String::new);
        }
        assert_eq!(owners.hosts.len(), WEB_HOSTS_REMEMBERED_MAX);
        assert!(owners.record_visit("www", wildcard, true, &String::new).must_clear);
    }
}
