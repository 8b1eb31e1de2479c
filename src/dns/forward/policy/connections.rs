//! Chooses the encrypted connection for a send.
//!
//! TCP repairs losses by itself, so a query is not repeated on a connection that works. But a NAT or a new access point can end a
//! connection without a word, and after a gap TCP may pause for many seconds. So a silent connection gets no more queries, and another is
//! opened. The silent one is kept, since the link may only be slow.
//!
//! A slow name looks like silence too, and servers have few places: Unbound has ten, and cuts its timeouts for all clients once half
//! are taken. So a query opens no connection if one has been established or has responded since it was sent (RFC 7766 section 6.2.2).
//! At most [`SECURE_ESTABLISHED_MAX`] are kept open, and surplus ones are closed.

use std::time::Duration;

use djdns_base::time::Tick;

use crate::limits::*;

/// When a connection was last heard from.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SilenceTimer {
    /// The first send after the last response.
    since: Option<Tick>,
    established_at: Option<Tick>,
    responded_at: Option<Tick>,
}

impl SilenceTimer {
    pub(crate) fn on_send(&mut self, now: Tick) {
        self.since.get_or_insert(now);
    }

    pub(crate) fn on_established(&mut self, now: Tick) {
        self.established_at = Some(now);
    }

    pub(crate) fn on_response(&mut self, now: Tick) {
        self.since = None;
        self.responded_at = Some(now);
    }

    fn heard_at(&self) -> Option<Tick> {
        self.responded_at.or(self.established_at)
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
        let round_trips = if self.responded_at.is_some() { 1 } else { 3 };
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
    /// Send it on a new connection. If there are too many, close this one first, and let its queries choose again.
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
    if may_open && usable().next().is_some() && candidates.len() < SECURE_ESTABLISHED_MAX {
        return ConnectionChoice::Open { replaced: None };
    }

    // All are full. A query that has its place in a queue keeps it.
    if let Some((index, _)) = usable().find(|(_, usable)| usable.sent_at.is_some()) {
        return ConnectionChoice::Keep(index);
    }
    if let Some((index, _)) = usable().min_by_key(|(_, usable)| usable.queries) {
        return ConnectionChoice::Send(index);
    }

    // All are silent, perhaps only because their names are slow.
    let began_at = candidates.iter().filter_map(|candidate| candidate.sent_at).min();
    let has_shown_life = |(_, candidate): &(usize, &CandidateConnection)| {
        let SilenceTimer { established_at, responded_at, .. } = candidate.silence;
        began_at.is_some() && established_at >= began_at
            || candidate.sent_at.is_some() && responded_at > candidate.sent_at
    };
    let alive = || candidates.iter().enumerate().filter(has_shown_life);
    if let Some((index, _)) = alive().find(is_on_its_way) {
        return ConnectionChoice::Keep(index);
    }
    if let Some((index, _)) = alive().next_back() {
        return ConnectionChoice::Send(index);
    }
    if !may_open {
        return ConnectionChoice::Skip;
    }
    ConnectionChoice::Open { replaced: choose_replaced_connection(candidates) }
}

/// The longest silent connection, if there is no place for another. Handshakes in a gap take no place at the server.
fn choose_replaced_connection(candidates: &[CandidateConnection]) -> Option<usize> {
    let all = 0..candidates.len();
    let established =
        all.clone().filter(|index| candidates[*index].silence.established_at.is_some());
    let silent_since = |index: &usize| candidates[*index].silence.since;

    if established.clone().count() >= SECURE_ESTABLISHED_MAX {
        return established.min_by_key(silent_since);
    }
    all.min_by_key(silent_since).filter(|_| candidates.len() >= SECURE_CONNECTIONS_MAX)
}

/// A connection without queries that another makes needless. A busy upstream keeps them all, or each wave would cost handshakes.
pub(crate) fn find_surplus_connection(
    candidates: &[CandidateConnection],
    pause: Duration,
    now: Tick,
) -> Option<usize> {
    let queries: usize = candidates.iter().map(|candidate| candidate.queries).sum();
    let (best, _) = candidates
        .iter()
        .enumerate()
        .filter(|(_, candidate)| !candidate.silence.is_too_long_for_new_queries(pause, now))
        .filter(|(_, candidate)| candidate.silence.heard_at().is_some())
        .max_by_key(|(_, candidate)| candidate.silence.heard_at())?;

    let is_idle = |index: &usize| *index != best && candidates[*index].queries == 0;
    (0..candidates.len()).find(is_idle).filter(|_| queries < SECURE_WAITING_MAX / 2)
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
        let heard_at = has_responded.then_some(Tick(0));
        let since = silent_since.map(Tick);
        let silence = SilenceTimer { since, established_at: heard_at, responded_at: heard_at };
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

        let mut all = [full; SECURE_ESTABLISHED_MAX];
        all[3].queries -= 1;
        assert_eq!(choose_connection(&all, PAUSE, true, Tick(0)), ConnectionChoice::Send(3));
    }

    #[test]
    fn the_longest_silent_connection_is_replaced() {
        for (is_established, count) in
            [(true, SECURE_ESTABLISHED_MAX), (false, SECURE_CONNECTIONS_MAX)]
        {
            let mut all = vec![candidate(Some(900), is_established, 1); count];
            all[2] = candidate(Some(100), is_established, 1);
            let choose = |all| choose_connection(all, PAUSE, true, Tick(5000));
            assert_eq!(choose(&all), ConnectionChoice::Open { replaced: Some(2) });
            assert_eq!(choose(&all[1..]), ConnectionChoice::Open { replaced: None });
        }
    }

    #[test]
    fn a_sign_of_life_after_the_send_saves_a_connection() {
        let silent =
            CandidateConnection { sent_at: Some(Tick(100)), ..candidate(Some(100), true, 1) };
        let mut fresh =
            CandidateConnection { sent_at: Some(Tick(700)), ..candidate(Some(700), false, 1) };
        fresh.silence.on_established(Tick(750));
        let mut delivering = silent;
        delivering.silence.on_response(Tick(200));
        delivering.silence.on_send(Tick(300));

        let at = |now, all: &[CandidateConnection]| choose_connection(all, PAUSE, true, Tick(now));
        assert_eq!(at(2900, &[silent]), ConnectionChoice::Open { replaced: None });
        assert_eq!(at(2900, &[delivering]), ConnectionChoice::Keep(0));
        assert_eq!(at(2900, &[silent, fresh]), ConnectionChoice::Keep(1));
        assert_eq!(at(3700, &[silent, fresh]), ConnectionChoice::Send(1));
    }

    #[test]
    fn an_idle_connection_is_closed_beside_one_that_works() {
        let mut newer = candidate(None, true, 0);
        newer.silence.on_response(Tick(100));
        let find = |all: &[CandidateConnection]| find_surplus_connection(all, PAUSE, Tick(5000));

        assert_eq!(find(&[candidate(None, true, 0), newer]), Some(0));
        assert_eq!(find(&[candidate(None, true, 1), newer]), None);
        assert_eq!(find(&[candidate(Some(0), true, 1), candidate(None, false, 0)]), None);
        let busy = CandidateConnection { queries: SECURE_WAITING_MAX, ..newer };
        assert_eq!(find(&[candidate(None, true, 0), busy]), None);
    }
}
