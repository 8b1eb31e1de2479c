//! Dates a seal early if the true date would expire proposals that were made only recently (S6, G10).
//!
//! An operation expires 30 days after the seal on which it is based. On a page that was quiet for a month, the next seal
//! would therefore end every operation that it does not apply.
//!
//! A ballot is dated by its voter's seal clock, which lags on a machine that was off for long. So an operation's age counts from its
//! arrival at this node, if that is later than its first ballot.

use super::{seal::Contents, *};

/// Whose view of an operation's age decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OperationAgeSource {
    /// This node's own view, by which it proposes seals.
    Arrival,
    /// The view that all nodes share, by which this node judges their seals. A node that got an operation late must not block
    /// its expiry.
    Ballots,
}

impl Governance {
    /// The earliest date of the next seal that the interval allows.
    pub(super) fn earliest_next_seal_date(&self) -> u64 {
        self.page.head().time.saturating_add(self.page.parameters().seal_interval.into())
    }

    /// When the interval since the newest seal ends by this node's clock.
    ///
    /// A seal cannot be younger than its arrival, whatever date a fast clock gave it. The next seal still gets the
    /// [earliest date](Governance::earliest_next_seal_date), so it is no further ahead than the newest seal was.
    pub(super) fn seal_interval_end(&self) -> u64 {
        let lead = self.page.head().time.saturating_sub(self.newest_seal_arrival());
        self.earliest_next_seal_date().saturating_sub(lead.min(SEAL_AHEAD.as_secs()))
    }

    /// `u64::MAX` if the arrival was not noted.
    fn newest_seal_arrival(&self) -> u64 {
        let arrival = self.seal_arrival.filter(|arrival| arrival.seal == self.page.seal());
        arrival.map_or(u64::MAX, |arrival| arrival.clock)
    }

    /// The operations and batches that a seal dated `clock` would expire, with the times of their bases.
    pub(super) fn proposals_expiring_at(&self, clock: u64) -> impl Iterator<Item = &(u64, Id)> {
        self.by_base.iter().take_while(move |(base, _)| history::has_expired(*base, clock))
    }

    /// Notes when the newest seal has arrived, and the open operations as far as their base is older than a day at `clock`.
    /// `stored_at` is asked once for each operation.
    pub fn record_arrival_times(&mut self, clock: u64, stored_at: &dyn Fn(&Id) -> Option<u64>) {
        let first_seen = self.newest_seal_arrival().min(clock);
        self.seal_arrival = Some(SealArrival { seal: self.page.seal(), clock: first_seen });

        let is_old =
            |(base, _): &&(u64, Id)| clock.saturating_sub(*base) > BASE_SEAL_AGE_MAX.as_secs();

        let mut arrivals = OrdMap::new();
        for (_, id) in self.by_base.iter().take_while(is_old) {
            if self.operations.contains_key(id) {
                let known = self.arrivals.get(id).copied();
                arrivals.insert(*id, known.or_else(|| stored_at(id)).unwrap_or(0));
            }
        }
        self.arrivals = arrivals;
    }

    /// The time from which the age of an operation counts at `clock`. `None` if it has no ballot, or is abandoned.
    pub(super) fn proposed_at(&self, id: &Id, clock: u64, by: OperationAgeSource) -> Option<u64> {
        let proposal = self.operations.get(id).filter(|proposal| !self.is_abandoned(proposal))?;
        let ballots = proposal.cast.values().filter_map(|cast| cast.ballot.as_ballot());
        let first_vote = ballots.map(|ballot| ballot.sequence / 1000).min()?;

        // An arrival far in the future was noted by a wrong clock.
        let arrival = self.arrivals.get(id).copied().unwrap_or(0);
        if by == OperationAgeSource::Ballots || history::has_expired(clock, arrival) {
            return Some(first_vote);
        }
        Some(first_vote.max(arrival))
    }

    /// Whether an operation or batch was proposed within the last 30 days, and is based on one of the newest
    /// seals. The second condition keeps a participant from stopping seal time by voting again and again.
    pub(super) fn is_recently_proposed(
        &self,
        (base, id): &(u64, Id),
        clock: u64,
        by: OperationAgeSource,
    ) -> bool {
        if *base < self.past.oldest_time_of(RECENT_SEALS) {
            return false;
        }

        let operations = self.operations_for_target(id);
        let proposed_at = operations.iter().find_map(|id| self.proposed_at(id, clock, by));
        proposed_at.is_some_and(|time| !history::has_expired(time, clock))
    }

    /// The time by the clock from which a seal ends this operation (G10, S6).
    pub fn expiry(&self, proposal: &Proposal) -> u64 {
        let base = proposal.base_time;
        let life = OPERATION_LIFE.as_secs();
        let id = proposal.statement.id();

        let is_spared =
            self.is_recently_proposed(&(base, id), base + life, OperationAgeSource::Arrival);
        let proposed_at = self.proposed_at(&id, base + life, OperationAgeSource::Arrival);
        proposed_at.filter(|_| is_spared).unwrap_or(base).saturating_add(life)
    }

    /// Whether a seal with this date would expire an operation that is recent at `clock`. A seal that only expires
    /// operations has to wait until that operation is decided or old.
    pub fn would_expire_recent(&self, date: u64, clock: u64, by: OperationAgeSource) -> bool {
        self.proposals_expiring_at(date)
            .any(|proposal| self.is_recently_proposed(proposal, clock, by))
    }

    /// The time of a seal with these contents, made at `clock`. `is_slow`: its signatures may take days, in which more
    /// operations are based on the newest seal.
    pub(super) fn choose_seal_date(&self, contents: &Contents, clock: u64, is_slow: bool) -> u64 {
        let newest = self.page.head().time;
        let interval = u64::from(self.page.parameters().seal_interval);
        let earliest = self.earliest_next_seal_date();
        if contents.is_empty() {
            return self.choose_empty_seal_date(earliest, clock).max(newest + 1);
        }

        let applied: OrdSet<Id> =
            contents.operations.iter().chain(&contents.batches).copied().collect();
        let mut open = self.proposals_expiring_at(clock).filter(|(_, id)| !applied.contains(id));
        let spared = open
            .find(|proposal| {
                self.is_recently_proposed(proposal, clock, OperationAgeSource::Arrival)
            })
            .map(|(base, _)| *base);
        let unknown = is_slow && history::has_expired(newest, clock);
        let Some(base) = spared.or(unknown.then_some(newest)) else { return clock.max(newest + 1) };

        // At most half way, and with an interval left for each further seal that has to spare the operation.
        let life = OPERATION_LIFE.as_secs();
        let reserve = (RECENT_SEALS as u64 * interval.max(1)).min(life / 2);
        let early = newest.midpoint(base + life).min(base + life - reserve);
        early.max(earliest).min(clock).max(newest + 1)
    }

    /// The time of a seal without contents, which is made only to end something by its date.
    fn choose_empty_seal_date(&self, earliest: u64, clock: u64) -> u64 {
        // A loan ends even if that expires an operation. Otherwise its delegate could prolong it by proposing.
        match self.ends.get_min() {
            Some((until, _))
                if self.would_expire_recent(clock, clock, OperationAgeSource::Arrival) =>
            {
                (*until).max(earliest).min(clock)
            }
            _ => clock,
        }
    }
}
