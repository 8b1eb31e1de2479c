//! What one server has shown that it cannot do. The server may be replaced, or was never the cause, so each such memory expires.

use djdns_base::time::Tick;

use crate::limits::SERVER_QUIRK_MEMORY;

/// Dropped queries after which a server is asked without EDNS alone (choice: one may have been lost on the way).
const DROPPED_EDNS_QUERIES_MAX: u32 = 3;

#[derive(Debug, Default)]
pub(super) struct ServerQuirks {
    /// Whether it has answered a query with EDNS. Any later fault is then that of a server behind it, or of the link.
    pub knows_edns: bool,
    rejected_edns_at: Option<Tick>,
    /// Queries with EDNS that it left unanswered while it answered the same without, and the time of the last.
    dropped_edns: u32,
    dropped_edns_at: Option<Tick>,
    changed_case_at: Option<Tick>,
}

impl ServerQuirks {
    /// Whether a query leaves out EDNS from the start. One that wants signatures risks a rejection, which comes at once.
    pub(super) fn omits_edns(&self, wants_signatures: bool, now: Tick) -> bool {
        let drops =
            self.dropped_edns >= DROPPED_EDNS_QUERIES_MAX && is_recent(self.dropped_edns_at, now);
        let rejects = !wants_signatures && is_recent(self.rejected_edns_at, now);
        !self.knows_edns && (drops || rejects)
    }

    pub(super) fn on_edns_rejected(&mut self, now: Tick) {
        self.rejected_edns_at = Some(now);
    }

    pub(super) fn on_edns_dropped(&mut self, now: Tick) {
        self.dropped_edns = self.dropped_edns.saturating_add(1);
        self.dropped_edns_at = Some(now);
    }

    /// Whether it changes the letter case and has no TCP.
    pub(super) fn changes_case(&self, now: Tick) -> bool {
        is_recent(self.changed_case_at, now)
    }

    pub(super) fn on_case_changed(&mut self, now: Tick) {
        self.changed_case_at = Some(now);
    }
}

fn is_recent(time: Option<Tick>, now: Tick) -> bool {
    time.is_some_and(|time| now < time + SERVER_QUIRK_MEMORY)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LATER: Tick = Tick(SERVER_QUIRK_MEMORY.as_millis() as u64);

    #[test]
    fn memories_expire() {
        let mut rejecting = ServerQuirks::default();
        rejecting.on_edns_rejected(Tick(0));
        rejecting.on_case_changed(Tick(0));
        assert!(rejecting.omits_edns(false, Tick(1)) && rejecting.changes_case(Tick(1)));
        assert!(!rejecting.omits_edns(true, Tick(1)));
        assert!(!rejecting.omits_edns(false, LATER) && !rejecting.changes_case(LATER));

        let mut dropping = ServerQuirks::default();
        for _ in 0..DROPPED_EDNS_QUERIES_MAX {
            assert!(!dropping.omits_edns(true, Tick(0)));
            dropping.on_edns_dropped(Tick(0));
        }
        assert!(dropping.omits_edns(true, Tick(1)) && !dropping.omits_edns(true, LATER));
    }

    #[test]
    fn an_answer_with_edns_overrules_them() {
        let mut quirks = ServerQuirks { knows_edns: true, ..ServerQuirks::default() };
        quirks.on_edns_rejected(Tick(0));
        assert!(!quirks.omits_edns(false, Tick(1)));
    }
}
