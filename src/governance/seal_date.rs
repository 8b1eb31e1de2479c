//! Dates a seal early if the true date would expire proposals that were made only recently (S6, G10).
//!
//! An operation expires 30 days after the seal on which it is based. On a page that was quiet for a month, the next seal
//! would therefore end every operation that it does not apply.

use super::{seal::Contents, *};

impl Governance {
    /// The operations and batches that a seal dated `clock` would expire, with the times of their bases.
    pub(super) fn expiring(&self, clock: u64) -> impl Iterator<Item = &(u64, Id)> {
        self.by_base.iter().take_while(move |(base, _)| history::has_expired(*base, clock))
    }

    /// Whether an operation or batch was first voted on within the last 30 days, and is based on one of the newest
    /// seals. The second condition keeps a participant from stopping seal time by voting again and again.
    pub(super) fn is_recent(&self, (base, id): &(u64, Id), clock: u64) -> bool {
        let first_vote = |id: &Id| {
            let ballots =
                self.operations.get(id).filter(|it| !self.is_abandoned(it))?.cast.values();
            ballots.filter_map(|cast| Some(cast.ballot.as_ballot()?.sequence / 1000)).min()
        };
        let is_new = |voted: u64| !history::has_expired(voted, clock);
        *base >= self.past.oldest_time_of(RECENT_SEALS)
            && self.operations_behind(id).iter().find_map(first_vote).is_some_and(is_new)
    }

    /// Whether a seal with this date would expire an operation that is recent at `clock`. A seal that only expires
    /// operations has to wait until that operation is decided or old.
    pub(crate) fn would_expire_recent(&self, date: u64, clock: u64) -> bool {
        self.expiring(date).any(|one| self.is_recent(one, clock))
    }

    /// The time of a seal with these contents, made at `clock`. `is_slow`: its signatures may take days, in which more
    /// operations are based on the newest seal.
    pub(super) fn seal_date(&self, contents: &Contents, clock: u64, is_slow: bool) -> u64 {
        let newest = self.page.head().time;
        let interval = u64::from(self.page.parameters().seal_interval);
        let earliest = newest + interval;
        if contents.is_empty() {
            return self.date_of_ending(earliest, clock).max(newest + 1);
        }

        let applied: OrdSet<Id> =
            contents.operations.iter().chain(&contents.batches).copied().collect();
        let mut open = self.expiring(clock).filter(|(_, id)| !applied.contains(id));
        let spared = open.find(|one| self.is_recent(one, clock)).map(|(base, _)| *base);
        let unknown = is_slow && history::has_expired(newest, clock);
        let Some(base) = spared.or(unknown.then_some(newest)) else { return clock.max(newest + 1) };

        // At most half way, and with an interval left for each further seal that has to spare the operation.
        let life = OPERATION_LIFE.as_secs();
        let reserve = (RECENT_SEALS as u64 * interval.max(1)).min(life / 2);
        let early = newest.midpoint(base + life).min(base + life - reserve);
        early.max(earliest).min(clock).max(newest + 1)
    }

    /// The time of a seal without contents, which is made only to end something by its date.
    fn date_of_ending(&self, earliest: u64, clock: u64) -> u64 {
        // A loan ends even if that expires an operation. Otherwise its delegate could prolong it by proposing.
        match self.ends.get_min() {
            Some((until, _)) if self.would_expire_recent(clock, clock) => {
                (*until).max(earliest).min(clock)
            }
            _ => clock,
        }
    }
}
