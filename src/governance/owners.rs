//! The owners of names (G15). The TXT record at `NAME._owners` has the key that owns `NAME` and the names below it.
//!
//! These are ordinary entries, which change by vote. They decide how a request is marked, and never whether a statement is valid.

use djdns_base::{key::PublicKey, time::Timestamp};
use djdns_page::{
    entry::{Rdata, RecordSet},
    name::{Name, Owner},
    origin_version,
    record::RecordType,
    zonefile::TTL_DEFAULT,
};
use serde::{Deserialize, Serialize};

use super::{Governance, operation::Register};

pub mod direct;
pub mod plan;
mod registry;
pub mod rule;
#[cfg(test)]
mod tests;

pub(crate) use registry::OpenChange;
pub use registry::OwnerRegistry;

/// The label below which a page records its owners, in wire form.
const OWNERS_LABEL: &[u8] = b"\x07_owners";
const DATE_PREFIX: &str = "date=";
const STATE_PREFIX: &str = "state=";

/// How the author of a request stands to the requested name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum AuthorRelation {
    // In ascending need of attention. A request for several names has the greatest standing of its parts.
    FromOwner,
    /// From the owner, who gives the name to this key.
    HandsOver(PublicKey),
    /// From the owner. Granting the request removes the name, the names below it, and the owner.
    GivesUp,
    /// Granting the request makes its author the owner.
    Free,
    /// From the owner, but not newer than the owner's last applied request.
    Outdated,
    /// The name, or a name above or below it, has records but no owner. Granting the request records no owner.
    Unowned,
    /// The apex or its attribute, a wildcard, a name above another person's name, or a name that is too long for a record of its owner.
    CannotBeOwned,
    /// This other key owns the name.
    NotFromOwner(PublicKey),
    /// It writes a record of an owner, and is no handover by that owner. It cannot be granted.
    WritesOwner,
}

/// The record of a name's owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnerRecord {
    pub key: PublicKey,
    /// The date of the newest applied request, by its author's clock. Zero if there was none.
    pub date: Timestamp,
    /// The digest of the records at and below the name, as the owner's last request left them.
    pub state: Option<u128>,
}

impl AuthorRelation {
    /// Whether the author owns the name. `None` if it has no owner.
    pub fn is_from_owner(self) -> Option<bool> {
        match self {
            AuthorRelation::FromOwner
            | AuthorRelation::HandsOver(_)
            | AuthorRelation::GivesUp
            | AuthorRelation::Outdated => Some(true),
            AuthorRelation::NotFromOwner(_) | AuthorRelation::WritesOwner => Some(false),
            AuthorRelation::Free | AuthorRelation::Unowned | AuthorRelation::CannotBeOwned => None,
        }
    }
}

impl OwnerRecord {
    /// A record with nothing but the key.
    pub fn from_key(key: PublicKey) -> OwnerRecord {
        OwnerRecord { key, date: Timestamp(0), state: None }
    }

    /// Reads an entry with exactly one TXT record, whose first string is a key. Unknown strings are skipped.
    pub fn from_record_sets(sets: &[RecordSet]) -> Option<OwnerRecord> {
        let set = sets.iter().find(|set| set.rtype == RecordType::TXT)?;
        let [Rdata(data)] = &set.rdata[..] else { return None };
        let mut rest: &[u8] = data;
        let mut strings = std::iter::from_fn(|| {
            let (length, after) = rest.split_first()?;
            let (string, after) = after.split_at_checked(usize::from(*length))?;
            rest = after;
            Some(std::str::from_utf8(string).unwrap_or_default())
        });
        let mut record = OwnerRecord::from_key(PublicKey::parse(strings.next()?).ok()?);
        for string in strings {
            if let Some(date) = string.strip_prefix(DATE_PREFIX) {
                record.date = Timestamp(date.parse().ok()?);
            } else if let Some(state) = string.strip_prefix(STATE_PREFIX) {
                record.state = Some(u128::from_str_radix(state, 16).ok()?);
            }
        }
        Some(record)
    }

    /// The entry that holds this record.
    pub fn to_record_sets(&self) -> Vec<RecordSet> {
        let date = (self.date.0 > 0).then(|| format!("{DATE_PREFIX}{}", self.date.0));
        let state = self.state.map(|state| format!("{STATE_PREFIX}{state:032x}"));
        let mut data = Vec::new();
        for string in [Some(self.key.to_string()), date, state].into_iter().flatten() {
            data.push(string.len() as u8);
            data.extend(string.bytes());
        }
        vec![RecordSet {
            rtype: RecordType::TXT,
            ttl: TTL_DEFAULT,
            rdata: vec![Rdata(data.into())],
        }]
    }
}

/// The name that records the owner of `name`. `None` if `name` can never have an owner.
pub fn owner_record_name(name: &Owner, page: &Name) -> Option<Owner> {
    if name.is_apex() || name.is_wildcard() || owned_name_for_record(name).is_some() {
        return None;
    }
    Owner::from_wire(&[name.wire(), OWNERS_LABEL].concat())
        .ok()
        .filter(|record| record.at(page).is_ok())
}

/// The name whose owner is recorded at `record`. `None` unless `record` is at or below `_owners`.
pub fn owned_name_for_record(record: &Owner) -> Option<Owner> {
    let labels = record.wire().strip_suffix(OWNERS_LABEL)?;
    (record.labels().next_back() == Some(&OWNERS_LABEL[1..]))
        .then(|| Owner::from_wire(labels).ok())?
}

/// The key in the [`nearest_record`].
pub fn nearest_owner_key(page: &Governance, name: &Owner) -> Option<PublicKey> {
    nearest_record(page, name).map(|record| record.key)
}

/// The nearest record at or above a name. For `NAME._owners` it is the record of `NAME`.
///
/// It reads two entries for each label. Unlike [`OwnerRegistry`], it does not look for other people's names below.
pub fn nearest_record(page: &Governance, name: &Owner) -> Option<OwnerRecord> {
    name_and_ancestors(&owned_name_for_record(name).unwrap_or_else(|| name.clone())).find_map(
        |name| {
            let record = page.ratified(&owner_record_name(&name, page.page().name())?).0;
            let record = OwnerRecord::from_record_sets(record.as_slice())?;
            let origin = origin_version(&page.page().id(), &name);
            let is_deleted =
                page.ratified(&name).0.is_empty() && page.version(&Register::Entry(name)) != origin;
            (!is_deleted).then_some(record)
        },
    )
}

/// A name and the names above it, without the apex.
fn name_and_ancestors(name: &Owner) -> impl Iterator<Item = Owner> + use<> {
    std::iter::successors(Some(name.clone()), Owner::parent).filter(|name| !name.is_apex())
}

/// Whether `name` is `top` or below it.
fn is_at_or_below(name: &Owner, top: &Owner) -> bool {
    name.wire().ends_with(top.wire()) && name_and_ancestors(name).any(|above| above == *top)
}
