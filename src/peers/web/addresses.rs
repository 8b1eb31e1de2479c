//! The known web addresses of other nodes, and when each is dialled (N17). Times are arguments.

use std::{cmp::Reverse, time::Duration};

use serde::{Deserialize, Serialize};

use crate::{
    beacon::web_address::WebAddress,
    key::PublicKey,
    limits::*,
    page::codec,
    time::Tick,
    util::{backoff::Backoff, sort::Order as _},
};

/// The pauses between the attempts for one address (choice: a gateway that restarts is back within seconds).
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(300));

/// Who has named an address, from the least to the most trusted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Source {
    Stranger,
    /// A stranger with a page in common, who was connected at the address of that host name.
    Follower,
    /// An invitation, a trusted page, or a participant's node.
    Club,
    /// Such an address is also dialled where UDP works, because its node may have no other way.
    User,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Known {
    pub address: WebAddress,
    pub source: Source,
    /// The node that has named the address as its own, or was reached there.
    pub node: Option<PublicKey>,
    #[serde(skip)]
    pub attempt: Attempt,
}

#[derive(Default)]
pub(super) struct Attempt {
    /// Whether it is being dialled, or has a connection.
    pub is_active: bool,
    pub error: Option<String>,
    failures: u32,
    next: Tick,
}

#[derive(Default)]
pub(super) struct Addresses {
    /// The most trusted first, and among equals the newest.
    pub all: Vec<Known>,
    blocked_since: Option<Tick>,
}

impl Addresses {
    pub fn decode(bytes: &[u8]) -> Addresses {
        Addresses { all: codec::reader::from_slice(bytes).unwrap_or_default(), blocked_since: None }
    }

    pub fn encode(&self) -> Vec<u8> {
        if self.all.is_empty() { Vec::new() } else { codec::encode(&self.all) }
    }

    pub fn get(&mut self, address: &WebAddress) -> Option<&mut Known> {
        self.all.iter_mut().find(|known| known.address == *address)
    }

    pub fn add(&mut self, address: WebAddress, source: Source) {
        match self.get(&address) {
            Some(known) => known.source = known.source.max(source),
            None => self
                .all
                .insert(0, Known { address, source, node: None, attempt: Attempt::default() }),
        }
        self.all.order_by_key(|known| Reverse(known.source));
        self.all.truncate(WEB_ADDRESSES_MAX);
    }

    /// Replaces the address that a node has named as its own.
    pub fn set_own_address(
        &mut self,
        node: PublicKey,
        address: Option<WebAddress>,
        source: Source,
    ) {
        self.all.retain(|known| {
            let is_current = known.attempt.is_active || Some(&known.address) == address.as_ref();
            known.node != Some(node) || is_current || known.source == Source::User
        });

        let Some(address) = address else { return };
        self.add(address.clone(), source);
        // A stranger cannot claim another node's address, and then withdraw it.
        if let Some(known) = self.get(&address)
            && (source > Source::Stranger || known.source == Source::Stranger)
        {
            known.node = Some(node);
        }
    }

    /// The addresses that this node knows at first hand, and passes on.
    pub fn vouched(&self) -> Vec<(WebAddress, PublicKey)> {
        let trusted = self.all.iter().filter(|known| known.source > Source::Stranger);
        trusted.filter_map(|known| Some((known.address.clone(), known.node?))).collect()
    }

    /// The next address to dial, which then counts as active. `is_connected` tests for any way but a relay.
    pub fn next(
        &mut self,
        has_udp: bool,
        is_connected: &dyn Fn(&PublicKey) -> bool,
        now: Tick,
    ) -> Option<(WebAddress, Source)> {
        self.blocked_since = if has_udp { None } else { self.blocked_since.or(Some(now)) };
        let is_blocked = self.blocked_since.is_some_and(|since| since + WEB_DIAL_AFTER <= now);
        let active: Vec<Source> = self
            .all
            .iter()
            .filter(|known| known.attempt.is_active)
            .map(|known| known.source)
            .collect();
        if active.len() >= WEB_DIALS_MAX {
            return None;
        }

        // Strangers get one place, so that the club's gateway has a place when it returns.
        let has_stranger = active.contains(&Source::Stranger);
        let is_due = |known: &&mut Known| {
            (is_blocked || known.source == Source::User)
                && (known.source > Source::Stranger || !has_stranger)
                && !known.attempt.is_active
                && known.attempt.next <= now
                && !known.node.as_ref().is_some_and(is_connected)
        };
        let known =
            self.all.iter_mut().filter(is_due).min_by_key(|known| known.attempt.failures)?;
        known.attempt.is_active = true;
        Some((known.address.clone(), known.source))
    }

    /// Notes the end of an attempt, or of a connection that has lasted this long.
    pub fn on_ended(&mut self, address: &WebAddress, result: Result<Duration, String>, now: Tick) {
        let Some(Known { attempt, .. }) = self.get(address) else { return };
        let has_lasted = result.as_ref().is_ok_and(|lasted| *lasted >= STREAM_IDLE);
        let failures = if has_lasted { 0 } else { attempt.failures };
        let next = now + BACKOFF.pause(failures);
        *attempt = Attempt { is_active: false, error: result.err(), failures: failures + 1, next };
    }

    /// Ends all pauses.
    pub fn retry_now(&mut self) {
        for known in &mut self.all {
            known.attempt = Attempt { is_active: known.attempt.is_active, ..Attempt::default() };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    fn address(n: usize) -> WebAddress {
        format!("https://n{n}.example").parse().unwrap()
    }

    #[test]
    fn two_addresses_are_dialled_once_udp_has_failed() {
        let mut known = Addresses::default();
        (0..3).for_each(|n| known.add(address(n), Source::Club));
        let mut known = Addresses::decode(&known.encode());
        let mut dialled = |has_udp, now| {
            std::iter::from_fn(|| known.next(has_udp, &|_| false, Tick(now))).count()
        };
        assert_eq!([dialled(true, 0), dialled(false, 9000), dialled(false, 12_000)], [0, 0, 2]);

        known.on_ended(&address(2), Err(String::new()), Tick(12_000));
        assert_eq!(known.next(false, &|_| false, Tick(99_000)), Some((address(0), Source::Club)));
    }

    #[test]
    fn strangers_remove_no_address_of_the_club() {
        let mut known = Addresses::default();
        known.add(address(0), Source::Club);
        for n in 1..200 {
            let stranger = SecretKey::from_seed(&[n; 32]).public();
            known.set_own_address(stranger, Some(address(0)), Source::Stranger);
            known.set_own_address(stranger, Some(address(n.into())), Source::Stranger);
        }
        assert_eq!((known.all.len(), &known.all[0].address), (WEB_ADDRESSES_MAX, &address(0)));
        assert_eq!(known.vouched(), []);
    }
}
