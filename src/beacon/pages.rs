//! Finds the beacons in a page (D6), so that a stale copy can ask enough nodes for the newest one.
//!
//! They are in presences, in BEACON records, and in PAGE links, which name hosts of the subpage.
//! Texts that are not beacons are ignored: a page may hold any text there.

use std::collections::BTreeMap;

use djdns_base::key::PublicKey;
use djdns_governance::{Governance, statement::Statement};
use djdns_page::{
    entry::RecordSets,
    name::{Name, Owner},
    record::{PageLink, RecordType},
};

use super::{Beacon, BeaconCache, Short, web_address::WebAddress};
use crate::limits::{
    BEACON_ENTRIES_READ_MAX, BEACON_RECORD_LETTERS, BEACON_TEXTS_READ_MAX, BEACONS_OF_PAGE_MAX,
    HOSTS_PER_REFERRAL, INTRODUCTION_PORT_MIN, WEB_ADDRESSES_SENT_MAX,
};

/// The beacons in a page, sealed and ratified: for each node the one with the latest expiry, at
/// most [`BEACONS_OF_PAGE_MAX`]. Those of presences come first, then those of the page's own name,
/// then those of other entries and of links. Expired ones are included: the node may still be
/// there. Only the first [`BEACON_ENTRIES_READ_MAX`] entries of a page are searched.
pub fn beacons_of(page: &Governance, verified: &mut BeaconCache) -> Vec<Beacon> {
    let presences = page.presences().filter_map(Statement::as_presence);
    let of_presences = presences.flat_map(|presence| presence.beacons.clone());
    let of_apex = extract_beacon_texts(&page.ratified(&Owner::default()).0);
    let soft = page.soft_owners().map(|owner| page.ratified(owner).0);
    let sealed = page.page().entries().map(|entry| entry.sets);
    let of_entries = soft
        .chain(sealed)
        .take(BEACON_ENTRIES_READ_MAX)
        .flat_map(|sets| extract_beacon_texts(&sets));
    beacons_among(of_presences.chain(of_apex).chain(of_entries), verified)
}

/// The beacons at one name of a page, as ratified: they allow to connect to a node by name.
pub fn beacons_at(page: &Governance, owner: &Owner, verified: &mut BeaconCache) -> Vec<Beacon> {
    beacons_among(extract_beacon_texts(&page.ratified(owner).0), verified)
}

/// The beacons of a link, which name hosts of the linked page.
pub fn beacons_of_link(link: &PageLink, verified: &mut BeaconCache) -> Vec<Beacon> {
    beacons_among(join_link_strings(&link.beacons), verified)
}

/// Marks a string of a PAGE record that continues the string before it. A beacon can be longer than one string.
const CONTINUATION_MARK: char = '+';

/// The one or two strings of a PAGE record that hold a beacon.
pub fn split_into_link_strings(beacon: &Beacon) -> Vec<String> {
    let text = beacon.to_string();
    match text.split_at_checked(BEACON_RECORD_LETTERS) {
        Some((first, rest)) if !rest.is_empty() => {
            vec![first.to_owned(), format!("{CONTINUATION_MARK}{rest}")]
        }
        _ => vec![text],
    }
}

/// Reverses [`split_into_link_strings`] for all strings of a PAGE record.
pub fn join_link_strings(strings: &[String]) -> Vec<String> {
    let mut texts: Vec<String> = Vec::new();
    for string in strings {
        match string.strip_prefix(CONTINUATION_MARK).zip(texts.last_mut()) {
            Some((rest, text)) => text.push_str(rest),
            None => texts.push(string.clone()),
        }
    }

    texts
}

/// The long beacons among these texts, for each node the one with the latest expiry, in the order
/// in which their nodes first appear. At most [`BEACON_TEXTS_READ_MAX`] candidates are read: each
/// costs a signature check the first time.
pub fn beacons_among(
    texts: impl IntoIterator<Item = String>,
    verified: &mut BeaconCache,
) -> Vec<Beacon> {
    let long = texts.into_iter().filter(|text| text.contains('/'));
    let mut found: Vec<Beacon> = Vec::new();
    let mut places: BTreeMap<PublicKey, usize> = BTreeMap::new();
    for text in long.take(BEACON_TEXTS_READ_MAX) {
        let Some(beacon) = verified.read(&text) else { continue };
        match places.get(&beacon.key()) {
            Some(&at) if verified.rank_beacon(&beacon) > verified.rank_beacon(&found[at]) => {
                found[at] = beacon;
            }
            None if found.len() < BEACONS_OF_PAGE_MAX => {
                places.insert(beacon.key(), found.len());
                found.push(beacon);
            }
            _ => {}
        }
    }
    found
}

/// The beacons of one node in the records of a page, with their names: for each name the one with
/// the latest expiry. Searches the same entries as [`beacons_of`].
pub fn beacons_of_node(
    page: &Governance,
    key: &PublicKey,
    verified: &mut BeaconCache,
) -> BTreeMap<Owner, Beacon> {
    let mut found: BTreeMap<Owner, Beacon> = BTreeMap::new();
    for owner in owners_with_beacons(page) {
        for text in extract_beacon_texts(&page.ratified(&owner).0) {
            // Only beacons of this node cost a signature check.
            let short: Option<Short> = text.split('/').next().and_then(|short| short.parse().ok());
            if !short.is_some_and(|short| short.matches(key)) {
                continue;
            }
            let Some(beacon) = verified.read(&text) else { continue };
            let older = found
                .get(&owner)
                .is_none_or(|best| verified.rank_beacon(best) < verified.rank_beacon(&beacon));
            if beacon.key() == *key && older {
                found.insert(owner.clone(), beacon);
            }
        }
    }
    found
}

fn owners_with_beacons(page: &Governance) -> impl Iterator<Item = Owner> {
    let soft = page.soft_owners().cloned();
    // Every status request comes here, so entries without beacons are neither decoded nor looked up.
    let sealed = page.page().outline().map(|(owner, types, _)| {
        (types.contains(&RecordType::BEACON) || types.contains(&RecordType::PAGE)).then_some(owner)
    });
    let owners = [Owner::default()].into_iter().chain(soft).map(Some).chain(sealed);
    owners.take(BEACON_ENTRIES_READ_MAX).flatten()
}

/// The first web addresses in the BEACON records and presences of a page (N17).
pub fn find_web_addresses(page: &Governance) -> Vec<WebAddress> {
    let mut found = Vec::new();
    for owner in owners_with_beacons(page) {
        let (sets, _) = page.ratified(&owner);
        for data in sets.get(RecordType::BEACON).iter().flat_map(|set| &set.rdata) {
            found.extend(
                texts_of_record(&data.0).iter().filter_map(|text| text.parse::<WebAddress>().ok()),
            );
        }
    }

    let entries =
        page.presences().filter_map(Statement::as_presence).flat_map(|presence| &presence.beacons);
    let urls =
        entries.take(BEACON_ENTRIES_READ_MAX).filter(|entry| WebAddress::looks_like_url(entry));
    found.extend(urls.filter_map(|url| url.parse::<WebAddress>().ok()));

    found.dedup();
    found.truncate(WEB_ADDRESSES_SENT_MAX);
    found
}

/// The first host names in the presences of a page, each with its node and port.
pub fn find_host_names(page: &Governance) -> Vec<(PublicKey, Name, u16)> {
    let host_name = |statement: &Statement| {
        let presence = statement.as_presence()?;
        let (name, port) =
            presence.host().filter(|(_, port)| *port == 443 || *port >= INTRODUCTION_PORT_MIN)?;
        Some((presence.node()?, Name::parse(name).ok()?, port))
    };
    page.presences()
        .take(BEACON_ENTRIES_READ_MAX)
        .filter_map(host_name)
        .take(HOSTS_PER_REFERRAL)
        .collect()
}

/// Texts in the records of one name that may be beacons.
fn extract_beacon_texts(sets: &RecordSets) -> Vec<String> {
    let set = sets.get(RecordType::BEACON).into_iter().flat_map(|set| &set.rdata);
    let link = sets.page_link().map_or_default(|link| join_link_strings(&link.beacons));
    set.flat_map(|rdata| texts_of_record(&rdata.0)).chain(link).collect()
}

/// Texts in the data of a BEACON record that may be beacons: its character-strings (RFC 1035
/// section 3.3) in valid UTF-8.
pub fn texts_of_record(mut rdata: &[u8]) -> Vec<String> {
    let mut strings = Vec::new();
    while let Some((&len, rest)) = rdata.split_first()
        && let Some((text, rest)) = rest.split_at_checked(usize::from(len))
    {
        strings.extend(str::from_utf8(text).map(str::to_owned));
        rdata = rest;
    }
    strings
}

#[cfg(test)]
mod tests {
    use djdns_base::{id::Id, key::SecretKey};

    use super::*;

    #[test]
    fn a_long_beacon_fits_into_a_link() {
        let addresses = [1, 2, 3].map(|n| format!("[2001:db8::{n}]:31415").parse().unwrap());
        let beacon = Beacon::sign(&SecretKey::from_seed(&[1; 32]), &addresses, 1000).unwrap();

        let link = PageLink { page: Id::ZERO, beacons: split_into_link_strings(&beacon) };

        assert_eq!(link.beacons.len(), 2);
        assert!(link.to_rdata().is_some());
        assert_eq!(join_link_strings(&link.beacons), [beacon.to_string()]);
    }
}
