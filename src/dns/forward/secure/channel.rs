//! The connections to one encrypted upstream. `policy::connections` chooses among them.

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use futures_util::{StreamExt, stream::FuturesUnordered};
use tokio::time::sleep;

use super::{
    Connector, Trouble, UNCONNECTED,
    connection::{Connection, Outcome},
};
use crate::{
    dns::forward::{
        exchange::Question,
        policy::connections::{self, Candidate, Choice},
        reply::Kept,
        signals::Signals,
    },
    time::Tick,
    util::mutex::lock,
};

/// A query that has lost so many connections pauses before the next (choice: a server that closes every connection is
/// not flooded with handshakes).
const LOSSES_WITHOUT_PAUSE: u32 = 8;
const LOSS_PAUSE: Duration = Duration::from_millis(20);

/// The connections that check the certificate in one way.
pub(super) struct Channel {
    pub connector: Arc<Connector>,
    /// The oldest first.
    connections: Mutex<Vec<Arc<Connection>>>,
    /// The number of the next connection.
    next_number: AtomicU64,
    /// Why the last connection could not be opened, unless a query has been answered since.
    connect_error: Mutex<Option<Trouble>>,
}

/// The sends of one query: the number of each connection, and the time.
type Sends = Vec<(u64, Tick)>;

impl Channel {
    pub(crate) fn new(connector: Connector) -> Channel {
        let connector = Arc::new(connector);
        Channel {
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
    pub(crate) async fn ask(&self, question: &Question, signals: &Signals) -> Result<Kept, Trouble> {
        let mut responses = FuturesUnordered::new();
        let mut sends = Sends::new();
        let mut failed_open: Option<(u64, Trouble)> = None;
        let mut has_lost_as_first = false;
        let mut losses = 0;

        loop {
            let failed = failed_open.as_ref().map(|(number, _)| *number);
            if let Some(connection) = self.choose(&mut sends, signals.pause(), failed) {
                responses.push(async move { (connection.number, connection.ask(question).await) });
            }

            let (number, Outcome { is_first, result }) = tokio::select! {
                biased;
                response = responses.next() => match response {
                    Some(response) => response,
                    None => return Err(failed_open.map_or(Trouble::Closed, |(_, trouble)| trouble)),
                },
                _ = signals.next_resend() => {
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
                Err(trouble) if trouble.is_lost() && !(is_first && has_lost_as_first) => {
                    has_lost_as_first |= is_first;
                    losses += 1;
                    if losses >= LOSSES_WITHOUT_PAUSE {
                        sleep(LOSS_PAUSE).await;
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
    fn choose(
        &self,
        sends: &mut Sends,
        pause: Duration,
        failed: Option<u64>,
    ) -> Option<Arc<Connection>> {
        let now = self.connector.ambient.tick();
        let mut all = lock(&self.connections);
        all.retain(|connection| {
            connection.is_alive() && !connection.activity.silence().is_final(now)
        });

        let candidate = |connection: &Arc<Connection>| {
            let sent_at =
                sends.iter().rfind(|(other, _)| *other == connection.number).map(|(_, time)| *time);
            // Each send holds a reference.
            let queries = Arc::strong_count(connection) - 1;
            Candidate { silence: connection.activity.silence(), queries, sent_at }
        };
        let is_older =
            |connection: &&Arc<Connection>| failed.is_none_or(|failed| connection.number < failed);
        let candidates: Vec<Candidate> = all.iter().take_while(is_older).map(candidate).collect();

        let index = match connections::choose(&candidates, pause, failed.is_none(), now) {
            Choice::Skip => return None,
            Choice::Keep(index) => {
                all[index].activity.expect_response(now);
                return None;
            }
            Choice::Send(index) => index,
            Choice::Open { replaced } => {
                if let Some(index) = replaced {
                    all.remove(index);
                }
                let number = self.next_number.fetch_add(1, Ordering::Relaxed);
                all.push(Arc::new(Connection::open(self.connector.clone(), number)));
                all.len() - 1
            }
        };

        let connection = all[index].clone();
        connection.activity.expect_response(now);
        sends.push((connection.number, now));
        Some(connection)
    }

    /// Why queries are unanswered, as far as that is known.
    pub(crate) fn cause_of_silence(&self) -> Trouble {
        if lock(&self.connections).iter().any(|connection| connection.is_established()) {
            return Trouble::Silence;
        }
        let error = lock(&self.connect_error).clone();
        error.unwrap_or_else(|| Trouble::Connect(UNCONNECTED.to_owned()))
    }
}
