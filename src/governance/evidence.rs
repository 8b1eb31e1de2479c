//! Evidence of equivocation: one pair of contradicting statements for each key (G11).
//!
//! Of several pairs of one key the one with the smallest ids is kept, in any order of arrival.
//! Evidence belongs to the open set (N3), so all copies of a page end with the same pair. When one
//! of two statements does not count and the other is not here yet, the first waits here, a few for
//! each key. So a pair that a peer sends is admitted as a pair, even when its author has signed
//! newer statements since.

use djdns_base::util::sort::CompactSort;

use super::{statement::Body, *};

/// Statements that are kept beside the evidence itself.
#[derive(Clone, Default)]
#[cfg_attr(test, derive(Debug, PartialEq))]
pub(super) struct UncountedStatements {
    /// The last statements of each author that were refused by the rules of order: at most
    /// [`UNCOUNTED_MAX`].
    pub(super) uncounted: OrdMap<PublicKey, Vec<Statement>>,
    /// The one of them that became evidence with the statement admitted last.
    pub(super) joined: Option<Statement>,
}

impl Governance {
    /// The statement that was refused when it came and has become evidence with the one admitted
    /// last: it must be stored as well. Returned only once.
    pub fn take_joined(&mut self) -> Option<Statement> {
        self.apart.joined.take()
    }

    /// Takes two operations of a participant as evidence, whether or not they count. Returns whether they contradict each other.
    pub fn admit_contradicting_operations(
        &mut self,
        first: &Statement,
        second: &Statement,
    ) -> bool {
        let is_evidence = first.as_operation().is_some()
            && is_contradiction(first, second)
            && first.page() == self.page.id()
            && self.page.roster().power(&first.author()).is_some();
        if is_evidence {
            self.record_contradiction(first, second);
        }
        is_evidence
    }

    /// Keeps two statements that contradict each other, unless a pair with smaller ids is kept.
    /// Returns whether it was kept.
    pub(super) fn record_contradiction(&mut self, one: &Statement, other: &Statement) -> bool {
        // Peers check evidence by its own signatures.
        if one.is_covered() || other.is_covered() {
            return false;
        }
        let (one, other) = if one.id() < other.id() { (one, other) } else { (other, one) };
        let ids = |(first, other): &(Statement, Statement)| (first.id(), other.id());
        let pair = (one.clone(), other.clone());
        if self.evidence.get(&one.author()).is_some_and(|kept| ids(kept) <= ids(&pair)) {
            return false;
        }
        self.evidence.insert(pair.0.author(), pair);
        true
    }

    /// Looks for statements that this one contradicts: the pair that was kept `before` it came, and
    /// its author's refused ones. Returns whether the evidence changed.
    pub(super) fn detect_contradiction(
        &mut self,
        statement: &Statement,
        before: Option<(Statement, Statement)>,
    ) -> bool {
        let mut is_new = self.detect_ballot_contradiction(statement);
        for other in before.into_iter().flat_map(|(first, other)| [first, other]) {
            is_new |=
                is_contradiction(statement, &other) && self.record_contradiction(statement, &other);
        }
        let author = statement.author();
        let uncounted = self.apart.uncounted.get(&author).cloned().unwrap_or_default();
        for other in uncounted.iter().filter(|other| is_contradiction(statement, other)) {
            if self.record_contradiction(statement, other) {
                self.apart.joined = Some(other.clone());
                is_new = true;
            }
        }
        is_new
    }

    /// Handles a statement that is refused by the rules of order: keeps it as evidence if it
    /// contradicts another, and otherwise remembers it for later ones.
    ///
    /// # Errors
    /// The refusal, when it is no evidence.
    pub(super) fn record_refused_statement(
        &mut self,
        statement: &Statement,
        before: Option<(Statement, Statement)>,
        refusal: Refusal,
    ) -> Result<OrdSet<Register>, Refusal> {
        if self.detect_contradiction(statement, before) {
            return Ok(OrdSet::new());
        }
        if self.is_evidence(statement) {
            return Err(Refusal::Known);
        }
        let uncounted = self.apart.uncounted.entry(statement.author()).or_default();
        uncounted.retain(|other| other != statement);
        if uncounted.len() >= UNCOUNTED_MAX {
            uncounted.remove(0);
        }
        uncounted.push(statement.clone());
        Err(refusal)
    }

    /// Whether this very statement is kept as evidence.
    fn is_evidence(&self, statement: &Statement) -> bool {
        let pair = self.evidence.get(&statement.author());
        pair.is_some_and(|(first, other)| [first.id(), other.id()].contains(&statement.id()))
    }

    /// Looks for counted ballots that this ballot contradicts, or that contradict each other as it
    /// does. A ballot newer than all others of its voter contradicts none.
    fn detect_ballot_contradiction(&mut self, statement: &Statement) -> bool {
        let voter = statement.author();
        let is_newest = self.newest_ballot.get(&voter).is_some_and(|newest| newest == statement);
        if statement.as_ballot().is_none() || is_newest || self.rows.len() > EVIDENCE_ROWS_MAX {
            return false;
        }
        let counted = self.rows.values().filter_map(|rows| rows.get(&voter));
        let mut all: Vec<Statement> =
            counted.filter(|other| is_contradiction(statement, other)).cloned().collect();
        all.push(statement.clone());
        all.sort_compact_by_key(Statement::id);
        all.dedup();
        match &all[..] {
            [one, other, ..] => self.record_contradiction(one, other),
            _ => false,
        }
    }
}

impl Refusal {
    /// Whether a statement is refused only for what was admitted or sealed before it: where it
    /// arrived earlier it may have counted.
    pub(super) fn depends_on_arrival_order(&self) -> bool {
        matches!(
            self,
            Refusal::Closed(..)
                | Refusal::Outranked
                | Refusal::OldPresence
                | Refusal::SlotTaken(_)
                | Refusal::PastVersion(_)
        )
    }
}

/// Whether two different statements of one key contradict each other (G11).
pub(super) fn is_contradiction(one: &Statement, other: &Statement) -> bool {
    let is_other = one.id() != other.id() && one.author() == other.author();
    is_other
        && one.page() == other.page()
        && match (one.body(), other.body()) {
            (Body::Ballot(one), Body::Ballot(other)) => one.sequence == other.sequence,
            (Body::Presence(one), Body::Presence(other)) => {
                (one.sequence, &one.joined_by) == (other.sequence, &other.joined_by)
            }
            (Body::Operation(one), Body::Operation(other)) => {
                (one.slot, one.base) == (other.slot, other.base)
            }
            (Body::Batch(one), Body::Batch(other)) => {
                (one.slot, one.base) == (other.slot, other.base)
            }
            _ => false,
        }
}
