//! Tracks which participants are away, and updates every tally that this changes (G6, G7).

use std::sync::Arc;

use djdns_base::key::RawKey;
use djdns_page::genesis::Roster;

use super::{
    lending::{Row, Rows},
    presence::Presence,
    *,
};

impl Governance {
    /// A page without open statements, with its presences as sealed.
    pub(super) fn with_past(page: Page, past: Past) -> Governance {
        let sealed_presences = sealed_presences(&page);

        let mut seating = SeatsByNode::default();
        for presence in sealed_presences.values().filter_map(Statement::as_presence) {
            seating.set_further_machines(presence.participant, presence.further_machines());
        }
        Governance::with_power_counted(page, past, sealed_presences, seating)
    }

    /// [`Governance::with_past`] right after a seal has replaced the roster `before`. It reads only the presences that have changed.
    pub(super) fn with_new_roster(&self, before: &Roster) -> Governance {
        let mut sealed_presences = self.sealed_presences.clone();
        let mut seating = self.seating.clone();

        let changed = before.differing_keys(self.page.roster());
        for key in changed.iter().chain(self.presences.keys()) {
            if self.page.roster().power(key).is_none() {
                sealed_presences.remove(key);
            }
            let sealed = sealed_presences.get(key).and_then(Statement::as_presence);
            let machines = sealed.map_or_default(Presence::further_machines);
            seating.set_further_machines(key.raw(), machines);
        }

        Governance::with_power_counted(
            self.page.clone(),
            self.past.clone(),
            sealed_presences,
            seating,
        )
    }

    /// Counts the lent power and the power of each node. `seating` has the further machines already.
    fn with_power_counted(
        page: Page,
        past: Past,
        sealed_presences: OrdMap<PublicKey, Statement>,
        seating: SeatsByNode,
    ) -> Governance {
        let mut governance = Governance::without_open_statements(page, past, sealed_presences);

        let now = governance.page.head().time;
        let ends = governance.sealed_presences.values().filter_map(absence_end_time);
        governance.ends = ends.filter(|(until, _)| *until > now).collect();

        governance.lending = governance.count_lending();
        governance.seating = seating.with_seats(governance.seat_nodes());
        governance
    }

    /// A page without open statements. Lent power and the power of each node are still to be
    /// counted.
    pub(super) fn without_open_statements(
        page: Page,
        past: Past,
        sealed_presences: OrdMap<PublicKey, Statement>,
    ) -> Governance {
        Governance {
            past,
            arrivals: OrdMap::new(),
            seal_arrival: None,
            operations: OrdMap::new(),
            by_base: OrdSet::new(),
            slots: OrdMap::new(),
            registers: OrdMap::new(),
            batches: OrdMap::new(),
            batches_of: OrdMap::new(),
            rows: OrdMap::new(),
            waiting: OrdMap::new(),
            waits_are_bounded: true,
            newest_ballot: OrdMap::new(),
            sealed_presences,
            presences: OrdMap::new(),
            seating: SeatsByNode::default(),
            seat_cache: Arc::default(),
            lineage_cache: Arc::default(),
            ends: OrdSet::new(),
            lending: Lending::new(Arc::new([])),
            evidence: OrdMap::new(),
            apart: UncountedStatements::default(),
            page,
        }
    }

    fn count_lending(&self) -> Lending {
        let powers = self.page.roster().iter().map(|(_, power)| power).collect();
        let rows = |presence: &Statement| {
            let position = self.roster_position(&presence.author())?;
            Some((position, self.lending_rows(presence.as_presence()?)?))
        };
        Lending::from_rows(powers, self.sealed_presences.values().filter_map(rows))
    }

    /// The operation that added a participant; none for a founder.
    pub fn joined_by(&self, key: &PublicKey) -> Option<Id> {
        self.page.seat(key)?.joined_by
    }

    /// A participant's position in the roster.
    pub(super) fn roster_position(&self, key: &PublicKey) -> Option<u32> {
        // A roster has at most a million rows.
        self.page.roster().position(key).map(|position| position as u32)
    }

    /// How a presence lends power under the newest seal; none while its participant votes.
    fn lending_rows(&self, presence: &Presence) -> Option<Rows> {
        if !presence.lends_at(self.page.head().time) {
            return None;
        }
        let to = |key: RawKey| self.roster_position(&PublicKey::admit(key).ok()?);
        Rows::new(presence.away.iter().map(|(key, bp)| Row { to: to(*key), bp: *bp }))
    }

    pub(super) fn admit_presence(
        &mut self,
        statement: &Statement,
        presence: &Presence,
    ) -> Result<OrdSet<Register>, Refusal> {
        let author = statement.author();
        if presence.joined_by.first().copied() != self.joined_by(&author) {
            return Err(Refusal::BeforeJoining);
        }
        let mut contradicted = None;
        if let Some(newest) = self.presence(&author)
            && let Some(said) = newest.as_presence()
        {
            if newest == statement {
                return Err(Refusal::Known);
            }
            let is_sealed = !self.presences.contains_key(&author);
            let new = (presence.sequence, Reverse(statement.id()));
            let is_contradiction = said.sequence == presence.sequence;
            if new < (said.sequence, Reverse(newest.id())) || is_sealed && is_contradiction {
                return self.keep_conflicting_presence(statement, newest.clone(), is_contradiction);
            }
            contradicted = is_contradiction.then(|| newest.clone());
        }
        for (delegate, _) in &presence.away {
            let takes_part = |key: &PublicKey| self.page.roster().power(key).is_some();
            if let Some(stranger) = PublicKey::admit(*delegate).ok().filter(|key| !takes_part(key))
            {
                return Err(Refusal::UnknownDelegate(stranger));
            }
        }
        if let Some(newest) = contradicted {
            let _ = self.keep_conflicting_presence(statement, newest, true);
        }
        let nodes = self.signing_nodes_for(&author);
        self.unschedule_absence_end(&author);
        self.presences.insert(author, statement.clone());
        self.schedule_absence_end(&author);
        self.move_seat_power(&author, nodes);
        Ok(self.update_lending(&author))
    }

    /// Takes sealed presences as the newest ones, unless a newer one is known. Lent power is not
    /// counted again by this.
    pub(super) fn apply_sealed_presences<'s>(
        &mut self,
        sealed: impl Iterator<Item = &'s Statement>,
    ) {
        let sequence = |presence: &Statement| presence.as_presence().map(|said| said.sequence);
        for statement in sealed {
            let author = statement.author();
            let nodes = self.signing_nodes_for(&author);
            self.unschedule_absence_end(&author);
            let other = self.presences.get(&author).filter(|other| *other != statement).cloned();
            if self.presences.get(&author).and_then(sequence) <= sequence(statement) {
                self.presences.remove(&author);
            }
            if let Some(other) = other.filter(|other| sequence(other) == sequence(statement)) {
                self.record_contradiction(statement, &other);
            }
            self.sealed_presences.insert(author, statement.clone());
            self.schedule_absence_end(&author);
            self.move_seat_power(&author, nodes);
        }
    }

    /// Moves a participant's power from the nodes named `before` to those named by its presences.
    pub(super) fn move_seat_power(&mut self, author: &PublicKey, before: [Option<PublicKey>; 2]) {
        self.seat_cache = Arc::default();

        let Some(power) = self.page.roster().power(author).map(u64::from) else { return };
        self.seating.remove_seat(before, power);
        self.seating.add_seat(self.signing_nodes_for(author), power);
        let newest = self.presence(author).and_then(Statement::as_presence);
        let machines = newest.map_or_default(Presence::further_machines);
        self.seating.set_further_machines(author.raw(), machines);
    }

    /// Drops the planned end of a presence that is being replaced: it closes no window (S6).
    fn unschedule_absence_end(&mut self, author: &PublicKey) {
        if let Some(end) = self.presence(author).and_then(absence_end_time) {
            self.ends.remove(&end);
        }
    }

    fn schedule_absence_end(&mut self, author: &PublicKey) {
        let now = self.page.head().time;
        let end = self.presence(author).and_then(absence_end_time);
        self.ends.extend(end.filter(|(until, _)| *until > now));
    }

    /// Keeps a presence that does not count if it proves that its author contradicted itself (G11).
    fn keep_conflicting_presence(
        &mut self,
        statement: &Statement,
        newest: Statement,
        is_contradiction: bool,
    ) -> Result<OrdSet<Register>, Refusal> {
        match is_contradiction && self.record_contradiction(&newest, statement) {
            true => Ok(OrdSet::new()),
            false => Err(Refusal::OldPresence),
        }
    }

    /// Lends a participant's power as its newest presence says, or not at all. Returns the
    /// registers whose tallies changed.
    pub(super) fn update_lending(&mut self, key: &PublicKey) -> OrdSet<Register> {
        let Some(position) = self.roster_position(key) else { return OrdSet::new() };
        let presence = self.presence(key).and_then(Statement::as_presence);
        let rows = presence.and_then(|presence| self.lending_rows(presence));
        if self.lending.rows(position) == rows.as_ref() {
            return OrdSet::new();
        }
        let change = self.lending.set_rows(position, rows);
        let reached: Vec<Id> = self
            .operations
            .iter()
            .filter(|(_, proposal)| proposal.flow.is_reached(&change))
            .map(|(id, _)| *id)
            .collect();
        let mut touched = OrdSet::new();
        for id in reached {
            let Some(proposal) = self.operations.get_mut(&id) else { continue };
            if proposal.flow.follow(&self.lending, &change) {
                touched.insert(proposal.register());
            }
        }
        touched
    }

    /// Ends the absences whose time has passed with the newest seal (G10).
    pub(super) fn end_expired_absences(&mut self) -> OrdSet<Register> {
        let now = self.page.head().time;
        let mut touched = OrdSet::new();
        while let Some((until, key)) = self.ends.get_min().copied() {
            if until > now {
                break;
            }
            self.ends.remove(&(until, key));
            touched.extend(self.update_lending(&key));
        }
        touched
    }
}

/// The time at which a presence stops lending without a new one.
fn absence_end_time(statement: &Statement) -> Option<(u64, PublicKey)> {
    let until = statement.as_presence()?.until;
    (until > 0).then(|| (until, statement.author()))
}

fn sealed_presences(page: &Page) -> OrdMap<PublicKey, Statement> {
    if page.height() == 0 {
        return OrdMap::new();
    }
    let presence = |key: &PublicKey| Statement::reopen(&page.presence(key)?).ok();
    page.roster().iter().filter_map(|(key, _)| Some((*key, presence(key)?))).collect()
}
