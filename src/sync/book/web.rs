//! The web addresses in the address book (N17). They are stored in a file of their own.

use std::{cmp::Reverse, collections::BTreeSet, net::IpAddr, time::Duration};

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::{Moment, Tick},
    util::sort::CompactSort,
};
use djdns_beacon::web_address::WebAddress;
use djdns_page::codec;
use serde::{Deserialize, Serialize};

use super::{Book, DialAttempts};
use crate::limits::WEB_ADDRESSES_MAX;

/// How long a node is believed to lack a page (choice: a gateway may join the page later).
const PAGE_LIST_LIFETIME: Duration = Duration::from_secs(900);

/// Who has named an address, from the least to the most trusted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum WebAddressSource {
    Stranger,
    /// A stranger with a page in common, whose host name led to its own machine.
    Follower,
    /// An invitation, a trusted page, or a participant's node.
    Club,
    User,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct WebAddressEntry {
    pub address: WebAddress,
    pub source: WebAddressSource,
    /// The node that has named the address as its own, or was reached there.
    pub node: Option<PublicKey>,
    /// The public IP address at which a follower was seen. Files of 0.6 lack it.
    #[serde(default)]
    pub verified_ip: Option<IpAddr>,
    /// Whether the last attempt has reached the node.
    #[serde(skip)]
    has_worked: bool,
    /// Whether an attempt is under way.
    #[serde(skip)]
    pub is_dialled: bool,
    /// Why the last attempt has failed.
    #[serde(skip)]
    pub error: Option<String>,
    /// Since when a page has missed the node.
    #[serde(skip)]
    pub wanted_since: Option<Tick>,
    /// The pages that the node had in common with this node, and when.
    #[serde(skip)]
    pages: Option<(BTreeSet<Id>, Tick)>,
    #[serde(skip)]
    tries: DialAttempts,
}

#[derive(Clone, Debug, Default)]
pub struct WebAddressBook {
    /// The most trusted first, and among equals the newest.
    pub all: Vec<WebAddressEntry>,
}

impl WebAddressEntry {
    pub(crate) fn may_have_page(&self, page: &Id, now: Tick) -> bool {
        self.pages
            .as_ref()
            .is_none_or(|(pages, at)| pages.contains(page) || now.since(*at) >= PAGE_LIST_LIFETIME)
    }

    pub fn failures(&self) -> u32 {
        self.tries.failures
    }

    pub(crate) fn retry_at(&self) -> Tick {
        self.tries.next
    }

    /// Notes that the node is connected. Only a connection that has lasted ends the backoff.
    pub fn on_connected(&mut self, pages: BTreeSet<Id>, has_lasted: bool, now: Tick) {
        self.pages = Some((pages, now));
        self.error = None;
        if has_lasted {
            self.tries.reset();
        }
    }
}

impl Book {
    /// Records the end of an attempt to open a stream.
    pub(crate) fn on_web_dial_result(
        &mut self,
        address: &WebAddress,
        result: Result<PublicKey, String>,
        now: Moment,
    ) {
        let Some(entry) = self.web.get(address) else { return };
        entry.is_dialled = false;
        entry.has_worked = result.is_ok();
        entry.node = result.as_ref().ok().copied().or(entry.node);
        entry.error = result.err();
        // A gateway that returns cannot ring, so its pauses stay a small share of its outage.
        entry.tries.is_needed = entry.source >= WebAddressSource::Club && entry.error.is_some();
        entry.tries.record_failure(self.seed, address.host().as_bytes(), now);
    }
}

impl WebAddressBook {
    /// A damaged file has no entries. The settings name the user's addresses again.
    pub fn decode(bytes: &[u8]) -> WebAddressBook {
        let mut all: Vec<WebAddressEntry> = codec::reader::from_slice(bytes).unwrap_or_default();
        for entry in &mut all {
            entry.source = entry.source.min(WebAddressSource::Club);
        }
        WebAddressBook { all }
    }

    pub fn encode(&self) -> Vec<u8> {
        if self.all.is_empty() { Vec::new() } else { codec::encode(&self.all) }
    }

    pub fn get(&mut self, address: &WebAddress) -> Option<&mut WebAddressEntry> {
        self.all.iter_mut().find(|entry| entry.address == *address)
    }

    pub fn add(&mut self, address: WebAddress, source: WebAddressSource) {
        if let Some(entry) = self.get(&address) {
            entry.source = entry.source.max(source);
        } else {
            let entry = WebAddressEntry {
                address,
                source,
                node: None,
                verified_ip: None,
                has_worked: false,
                is_dialled: false,
                error: None,
                wanted_since: None,
                pages: None,
                tries: DialAttempts::default(),
            };
            self.all.insert(0, entry);
        }

        self.all.sort_compact_by_key(|entry| Reverse(entry.source));
        self.all.truncate(WEB_ADDRESSES_MAX);
    }

    /// Replaces the address that a node has named as its own.
    pub fn set_own_address(
        &mut self,
        node: PublicKey,
        address: Option<WebAddress>,
        source: WebAddressSource,
    ) {
        self.all.retain(|known| {
            let is_current =
                known.is_dialled || known.has_worked || Some(&known.address) == address.as_ref();
            known.node != Some(node) || is_current || known.source == WebAddressSource::User
        });

        let Some(address) = address else { return };
        self.add(address.clone(), source);
        // A stranger cannot claim another node's address, and then withdraw it.
        if let Some(known) = self.get(&address)
            && (source > WebAddressSource::Stranger || known.source == WebAddressSource::Stranger)
        {
            known.node = Some(node);
        }
    }

    /// The addresses that this node knows at first hand, and passes on.
    pub fn first_hand_addresses(&self) -> Vec<(WebAddress, PublicKey)> {
        let trusted = self.all.iter().filter(|known| known.source > WebAddressSource::Stranger);
        trusted.filter_map(|known| Some((known.address.clone(), known.node?))).collect()
    }

    /// Ends the pauses of the nodes that have a page and were merely full.
    pub(crate) fn reset_backoffs_for_page(&mut self, page: &Id, now: Tick) {
        for entry in
            self.all.iter_mut().filter(|entry| entry.has_worked && entry.may_have_page(page, now))
        {
            entry.tries.next = Tick::START;
        }
    }

    /// Ends all pauses, and forgets which pages the nodes lacked.
    pub fn reset_backoffs(&mut self) {
        for entry in &mut self.all {
            entry.tries.reset();
            entry.error = None;
            entry.pages = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn address(n: usize) -> WebAddress {
        format!("https://n{n}.example").parse().unwrap()
    }

    #[test]
    fn the_file_of_version_0_6_is_read() {
        let node = SecretKey::from_seed(&[1; 32]).public();
        let old = vec![
            (address(0), WebAddressSource::Club, None),
            (address(1), WebAddressSource::Follower, Some(node)),
        ];
        let mut entries = WebAddressBook::decode(&codec::encode(&old));
        assert_eq!(entries.first_hand_addresses(), [(address(1), node)]);

        let ip = Some([192, 0, 2, 1].into());
        entries.all[1].verified_ip = ip;
        assert_eq!(WebAddressBook::decode(&entries.encode()).all[1].verified_ip, ip);
    }

    #[test]
    fn strangers_remove_no_address_of_the_club() {
        let mut known = WebAddressBook::default();
        known.add(address(0), WebAddressSource::Club);
        for n in 1..200 {
            let stranger = SecretKey::from_seed(&[n; 32]).public();
            known.set_own_address(stranger, Some(address(0)), WebAddressSource::Stranger);
            known.set_own_address(stranger, Some(address(n.into())), WebAddressSource::Stranger);
        }
        assert_eq!((known.all.len(), &known.all[0].address), (WEB_ADDRESSES_MAX, &address(0)));
        assert_eq!(known.first_hand_addresses(), []);
    }
}
