//! The connections to one encrypted upstream. `policy::connections` chooses among them.

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use djdns_base::{time::Tick, util::mutex::lock};
use futures_util::{StreamExt, stream::FuturesUnordered};
use tokio::time::sleep;

use super::{
    CONNECT_TIMEOUT_MESSAGE, Connector, Trouble,
    connection::{ConnectionQueryOutcome, UpstreamConnection},
};
use crate::forward::{
    exchange::Question,
    policy::{
        connections,
        connections::{CandidateConnection, ConnectionChoice},
    },
    reply::KeptResponse,
    signals::ResendSignals,
};

/// A query that has lost so many connections pauses before the next (choice: a server that closes every connection is
/// not flooded with handshakes).
const RECONNECTS_WITHOUT_DELAY: u32 = 8;
const RECONNECT_DELAY: Duration = Duration::from_millis(20);

/// The connections that check the certificate in one way.
pub(super) struct UpstreamConnectionPool {
    pub connector: Arc<Connector>,
    /// The oldest first.
    connections: Mutex<Vec<Arc<UpstreamConnection>>>,
    /// The number of the next connection.
    next_number: AtomicU64,
    /// Why the last connection could not be opened, unless a query has been answered since.
    connect_error: Mutex<Option<Trouble>>,
}

/// The sends of one query: the number of each connection, and the time.
type QuerySendLog = Vec<(u64, Tick)>;

impl UpstreamConnectionPool {
    pub(crate) fn new(connector: Connector) -> UpstreamConnectionPool {
        let connector = Arc::new(connector);
        UpstreamConnectionPool {
            connector,
            connections: Mutex::default(),
            next_number: AtomicU64::new(0),
            connect_error: Mutex::default(),
        }
    }

    /// Asks until a response comes on any connection.
    ///
    /// Servers end connections after some time or some queries, whatever else is waiting. So the end counts only
    /// against the first query of a connection, which fails the second time.
    pub(crate) async fn query_until_answered(
        &self,
        question: &Question,
        signals: &ResendSignals,
    ) -> Result<KeptResponse, Trouble> {
        let mut responses = FuturesUnordered::new();
        let mut sends = QuerySendLog::new();
        let mut failed_open: Option<(u64, Trouble)> = None;
        let mut has_lost_as_first = false;
        let mut losses = 0;

        loop {
            let failed = failed_open.as_ref().map(|(number, _)| *number);
            if let Some(connection) =
                self.choose_connection(&mut sends, signals.retry_delay(), failed)
            {
                responses.push(async move {
                    (connection.number, connection.send_query(question).await)
                });
            }

            let (number, ConnectionQueryOutcome { is_first, result }) = tokio::select! {
                biased;
                response = responses.next() => match response {
                    Some(response) => response,
                    None => return Err(failed_open.map_or(Trouble::Closed, |(_, trouble)| trouble)),
                },
                _ = signals.wait_for_resend() => {
                    failed_open = None;
                    continue;
                }
            };
            sends.retain(|(other, _)| *other != number);

            match result {
                // A server may limit the connections of a client, so the query waits for an older one if there is any.
                Err(trouble @ (Trouble::Connect(_) | Trouble::Machine(_))) => {
                    *lock(&self.connect_error) = Some(trouble.clone());
                    failed_open = Some((number, trouble));
                }
                Err(trouble)
                    if trouble.is_connection_lost() && !(is_first && has_lost_as_first) =>
                {
                    has_lost_as_first |= is_first;
                    losses += 1;
                    signals.report_earlier_send();
                    if losses >= RECONNECTS_WITHOUT_DELAY {
                        sleep(RECONNECT_DELAY).await;
                    }
                }
                result => {
                    *lock(&self.connect_error) = None;
                    return result;
                }
            }
        }
    }

    /// The connection on which a query is sent now, if any. `failed` is a connection that could not be opened for it.
    fn choose_connection(
        &self,
        sends: &mut QuerySendLog,
        pause: Duration,
        failed: Option<u64>,
    ) -> Option<Arc<UpstreamConnection>> {
        let now = self.connector.ambient.current_tick();
        let mut all = lock(&self.connections);
        all.retain(|connection| {
            connection.is_alive() && !connection.activity.silence_timer().is_connection_dead(now)
        });

        let candidate = |connection: &Arc<UpstreamConnection>| {
            let sent_at =
                sends.iter().rfind(|(other, _)| *other == connection.number).map(|(_, time)| *time);
            // Each send holds a reference.
            let queries = Arc::strong_count(connection) - 1;
            CandidateConnection { silence: connection.activity.silence_timer(), queries, sent_at }
        };
        while all.len() > 1 {
            let candidates: Vec<CandidateConnection> = all.iter().map(candidate).collect();
            let Some(index) = connections::find_surplus_connection(&candidates, pause, now) else {
                break;
            };
            all.remove(index);
        }

        let is_older = |connection: &&Arc<UpstreamConnection>| {
            failed.is_none_or(|failed| connection.number < failed)
        };
        let candidates: Vec<CandidateConnection> =
            all.iter().take_while(is_older).map(candidate).collect();

        let index = match connections::choose_connection(&candidates, pause, failed.is_none(), now)
        {
            ConnectionChoice::Skip => return None,
            ConnectionChoice::Keep(index) => {
                all[index].activity.expect_response(now);
                return None;
            }
            ConnectionChoice::Send(index) => index,
            ConnectionChoice::Open { replaced } => {
                if let Some(index) = replaced {
                    all.remove(index).close();
                }
                let number = self.next_number.fetch_add(1, Ordering::Relaxed);
                all.push(Arc::new(UpstreamConnection::open(self.connector.clone(), number)));
                all.len() - 1
            }
        };

        let connection = all[index].clone();
        connection.activity.expect_response(now);
        sends.push((connection.number, now));
        Some(connection)
    }

    /// Why queries are unanswered, as far as that is known.
    pub(crate) fn no_response_reason(&self) -> Trouble {
        if lock(&self.connections).iter().any(|connection| connection.is_established()) {
            return Trouble::Silence;
        }
        let error = lock(&self.connect_error).clone();
        error.unwrap_or_else(|| Trouble::Connect(CONNECT_TIMEOUT_MESSAGE.to_owned()))
    }
}
