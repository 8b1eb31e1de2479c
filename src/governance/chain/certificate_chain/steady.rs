//! The participants that a rung has to convince: those under each seal that it skips (T1).
//!
//! The sets of neighbouring seals share their memory, and are compared by their differences.

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::{
    Page,
    codec::fields::{FieldReader, FieldWriter},
    genesis::Genesis,
};
use imbl::{OrdMap, ordmap::DiffItem};

use crate::{limits::LADDER_ORDERS_MAX, seal::quorum};

/// The power of a participant, and the operation that added her.
type SeatTenure = (u32, Option<Id>);

/// The participants that took part under each of several seals without a break, with their least
/// power.
#[derive(Clone)]
pub(super) struct ContinuousRoster {
    power: OrdMap<PublicKey, SeatTenure>,
    /// The greatest quorum.
    quorum: u64,
    /// The version of roster and parameters, if it is the same under all of these seals.
    pub version: Option<Id>,
}

/// The participants at the heights of both, lower heights first. When there are many rosters, the
/// lowest are merged into one, in which each participant has its least power.
pub(super) fn merge_rosters(
    lower: &[ContinuousRoster],
    upper: &[ContinuousRoster],
) -> Vec<ContinuousRoster> {
    let mut all = lower.to_vec();
    for steady in upper {
        if all.last().is_none_or(|last| last.version.is_none() || last.version != steady.version) {
            all.push(steady.clone());
        }
    }
    while all.len() > LADDER_ORDERS_MAX {
        let lowest = all[0].intersect(&all[1]);
        all.splice(..2, [lowest]);
    }
    all
}

fn find_seat_tenure(page: &Page, key: &PublicKey) -> Option<SeatTenure> {
    page.seat(key).map(|seat| (seat.power, seat.joined_by))
}

impl ContinuousRoster {
    pub(crate) fn from_page(page: &Page) -> ContinuousRoster {
        let rows =
            page.roster().iter().filter_map(|(key, _)| Some((*key, find_seat_tenure(page, key)?)));
        ContinuousRoster::from_tenures(page, rows.collect())
    }

    fn from_tenures(page: &Page, power: OrdMap<PublicKey, SeatTenure>) -> ContinuousRoster {
        let quorum = quorum(page.parameters().track2_bp, page.roster().total());
        ContinuousRoster { power, quorum, version: Some(page.stored_roster_version()) }
    }

    pub(crate) fn from_genesis(genesis: &Genesis) -> ContinuousRoster {
        let roster = genesis.roster();
        let power = roster.iter().map(|(key, power)| (*key, (power, None))).collect();
        let quorum = quorum(genesis.raw().parameters.track2_bp, roster.total());
        ContinuousRoster { power, quorum, version: Some(Id::ZERO) }
    }

    pub(crate) fn len(&self) -> usize {
        self.power.len()
    }

    /// The participants of `page`. `self` has the participants of `below`, which is one seal lower.
    pub(crate) fn advance_to_page(&self, below: &Page, page: &Page) -> ContinuousRoster {
        if self.version == Some(page.stored_roster_version()) {
            return self.clone();
        }

        let mut power = self.power.clone();
        for key in below.roster().differing_keys(page.roster()) {
            match find_seat_tenure(page, &key) {
                Some(row) => power.insert(key, row),
                None => power.remove(&key),
            };
        }
        ContinuousRoster::from_tenures(page, power)
    }

    /// The rows of `self` that `other` lacks or has otherwise, each with the row of `other` if that is the same seat.
    fn diff_against(&self, other: &ContinuousRoster) -> Vec<(PublicKey, SeatTenure, Option<u32>)> {
        let changed = self.power.diff(&other.power).filter_map(|item| match item {
            DiffItem::Add(..) => None,
            DiffItem::Remove(key, row) => Some((*key, *row, None)),
            DiffItem::Update { old: (key, row), new: (_, (power, joined_by)) } => {
                Some((*key, *row, (*joined_by == row.1).then_some(*power)))
            }
        });
        changed.collect()
    }

    /// The participants under all seals of both.
    fn intersect(&self, other: &ContinuousRoster) -> ContinuousRoster {
        if self.version.is_some() && self.version == other.version {
            return self.clone();
        }

        // The result shares its memory with the later set.
        let mut power = other.power.clone();
        for (key, (own, joined_by), earlier) in other.diff_against(self) {
            match earlier {
                Some(earlier) => power.insert(key, (own.min(earlier), joined_by)),
                None => power.remove(&key),
            };
        }
        ContinuousRoster { power, quorum: self.quorum.max(other.quorum), version: None }
    }

    /// Whether these sorted signers, who decide under `self`, have a quorum in each of the `earlier` sets.
    pub(crate) fn has_quorum_in_all(
        &self,
        signers: &[PublicKey],
        earlier: &[ContinuousRoster],
    ) -> bool {
        let rows = signers.iter().filter_map(|key| self.power.get(key));
        let signed_here: u64 = rows.map(|(power, _)| u64::from(*power)).sum();

        earlier.iter().all(|steady| {
            let mut signed = signed_here;
            for (key, (power, _), then) in self.diff_against(steady) {
                if signers.binary_search(&key).is_ok() {
                    signed = signed - u64::from(power) + then.map_or(0, u64::from);
                }
            }
            signed >= steady.quorum
        })
    }

    /// Writes the set as its differences from `base`.
    pub(crate) fn write_diff(&self, base: &ContinuousRoster, to: &mut FieldWriter) {
        to.write_u64(self.quorum);
        to.write_optional_id(self.version.as_ref());

        for item in base.power.diff(&self.power) {
            let (key, row) = match item {
                DiffItem::Add(key, row) | DiffItem::Update { new: (key, row), .. } => {
                    (key, Some(row))
                }
                DiffItem::Remove(key, _) => (key, None),
            };
            to.write_bool(true);
            to.write_key(key);
            // No participant has the power 0.
            to.write_u64(row.map_or(0, |(power, _)| (*power).into()));
            to.write_optional_id(row.and_then(|(_, joined_by)| joined_by.as_ref()));
        }
        to.write_bool(false);
    }

    pub(crate) fn read_diff(
        base: &ContinuousRoster,
        from: &mut FieldReader,
    ) -> Option<ContinuousRoster> {
        let quorum = from.read_u64()?;
        let version = from.read_optional_id()?;

        let mut power = base.power.clone();
        while from.read_bool()? {
            match (from.read_key()?, from.read_u32()?, from.read_optional_id()?) {
                (key, 0, _) => power.remove(&key),
                (key, own, joined_by) => power.insert(key, (own, joined_by)),
            };
        }
        Some(ContinuousRoster { power, quorum, version })
    }
}
