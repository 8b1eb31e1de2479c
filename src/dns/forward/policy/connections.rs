//! Chooses the encrypted connection for a send.
//!
//! TCP repairs losses by itself, so a query is not repeated on a connection that works. But a NAT or a new access point can end a
//! connection without a word, and after a gap TCP may pause for many seconds. So a silent connection gets no more queries, and another is
//! opened. The silent one is kept, since the link may only be slow.

use std::time::Duration;

use crate::{limits::*, time::Tick};

/// When a connection was last heard from.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SilenceTimer {
    /// The first send after the last response.
    since: Option<Tick>,
    has_responded: bool,
}

impl SilenceTimer {
    pub(crate) fn on_send(&mut self, now: Tick) {
        self.since.get_or_insert(now);
    }

    pub(crate) fn on_response(&mut self) {
        *self = SilenceTimer { since: None, has_responded: true };
    }

    /// Whether every query that began the silence has ended, so that the connection is of no use.
    pub(crate) fn is_connection_dead(&self, now: Tick) -> bool {
        self.exceeds(UPSTREAM_QUERY_TIMEOUT, now)
    }

    fn exceeds(&self, limit: Duration, now: Tick) -> bool {
        self.since.is_some_and(|since| now >= since + limit)
    }

    /// Whether the connection gets no more queries. TCP, TLS and the first query take one round trip each.
    fn is_too_long_for_new_queries(&self, pause: Duration, now: Tick) -> bool {
        let round_trips = if self.has_responded { 1 } else { 3 };
        self.exceeds(pause.max(CONNECTION_SILENCE_MIN) * round_trips, now)
    }
}

/// A connection that is open or being opened, as one query sees it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CandidateConnection {
    pub silence: SilenceTimer,
    /// The queries that wait on it.
    pub queries: usize,
    /// When this query was last sent on it.
    pub sent_at: Option<Tick>,
}

/// Where a query goes. Connections are indexes into the candidates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionChoice {
    /// The query is on its way on this connection.
    Keep(usize),
    /// Send it on this connection, as soon as that has a free stream.
    Send(usize),
    /// Send it on a new connection. If there are too many, close this one first.
    Open { replaced: Option<usize> },
    /// There is no connection for it.
    Skip,
}

/// Chooses among the connections, which are ordered by age. `may_open` is false if the query has just failed to open one.
pub(crate) fn choose_connection(
    candidates: &[CandidateConnection],
    pause: Duration,
    may_open: bool,
    now: Tick,
) -> ConnectionChoice {
    let is_usable = |(_, candidate): &(usize, &CandidateConnection)| {
        !candidate.silence.is_too_long_for_new_queries(pause, now)
    };
    let usable = || candidates.iter().enumerate().filter(is_usable);

    // A proxy may pass the query on in a datagram, and lose it.
    let is_on_its_way = |(_, candidate): &(usize, &CandidateConnection)| {
        candidate.sent_at.is_some_and(|sent_at| now < sent_at + CONNECTION_RESEND_AFTER)
    };
    if let Some((index, _)) = usable().find(is_on_its_way) {
        return ConnectionChoice::Keep(index);
    }

    // The oldest comes first, so that the others become idle and close.
    if let Some((index, _)) = usable().find(|(_, usable)| usable.queries < SECURE_WAITING_MAX) {
        return ConnectionChoice::Send(index);
    }
    if may_open && candidates.len() < SECURE_CONNECTIONS_MAX {
        return ConnectionChoice::Open { replaced: None };
    }

    // All are full. A query that has its place in a queue keeps it.
    if let Some((index, _)) = usable().find(|(_, usable)| usable.sent_at.is_some()) {
        return ConnectionChoice::Keep(index);
    }
    if let Some((index, _)) = usable().min_by_key(|(_, usable)| usable.queries) {
        return ConnectionChoice::Send(index);
    }
    if !may_open {
        return ConnectionChoice::Skip;
    }

    let longest_silent = (0..candidates.len()).min_by_key(|index| candidates[*index].silence.since);
    ConnectionChoice::Open { replaced: longest_silent }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAUSE: Duration = Duration::from_millis(600);

    fn candidate(
        silent_since: Option<u64>,
        has_responded: bool,
        queries: usize,
    ) -> CandidateConnection {
        let silence = SilenceTimer { since: silent_since.map(Tick), has_responded };
        CandidateConnection { silence, queries, sent_at: None }
    }

    #[test]
    fn a_handshake_may_be_silent_for_three_pauses() {
        let at = |now, has_responded| {
            choose_connection(&[candidate(Some(0), has_responded, 1)], PAUSE, true, Tick(now))
        };
        let open = ConnectionChoice::Open { replaced: None };
        assert_eq!([at(599, true), at(600, true)], [ConnectionChoice::Send(0), open]);
        assert_eq!([at(1799, false), at(1800, false)], [ConnectionChoice::Send(0), open]);
    }

    #[test]
    fn a_working_connection_gets_a_query_again_only_late() {
        let carrier = CandidateConnection { sent_at: Some(Tick(0)), ..candidate(None, true, 1) };
        let at = |now| choose_connection(&[candidate(None, true, 0), carrier], PAUSE, true, now);
        assert_eq!(at(Tick(2000)), ConnectionChoice::Keep(1));
        assert_eq!(at(Tick(0) + CONNECTION_RESEND_AFTER), ConnectionChoice::Send(0));
    }

    #[test]
    fn a_query_waits_if_no_connection_can_be_added() {
        let full = candidate(None, true, SECURE_WAITING_MAX + 1);
        assert_eq!(
            choose_connection(&[full], PAUSE, true, Tick(0)),
            ConnectionChoice::Open { replaced: None }
        );
        assert_eq!(choose_connection(&[full], PAUSE, false, Tick(0)), ConnectionChoice::Send(0));
        assert_eq!(choose_connection(&[], PAUSE, false, Tick(0)), ConnectionChoice::Skip);

        let mut all = [full; SECURE_CONNECTIONS_MAX];
        all[3].queries -= 1;
        assert_eq!(choose_connection(&all, PAUSE, true, Tick(0)), ConnectionChoice::Send(3));
    }

    #[test]
    fn the_longest_silent_connection_is_replaced() {
        let mut all = [candidate(Some(900), true, 1); SECURE_CONNECTIONS_MAX];
        all[2] = candidate(Some(100), true, 1);
        assert_eq!(
            choose_connection(&all, PAUSE, true, Tick(5000)),
            ConnectionChoice::Open { replaced: Some(2) }
        );
    }
}
