//! One connection to an encrypted upstream, from its handshake to its end.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use tokio::{
    net::TcpStream,
    sync::{Semaphore, SemaphorePermit, mpsc, oneshot, watch},
    task::AbortHandle,
    time::timeout,
};
use tokio_rustls::client::TlsStream;

use super::{ALPN_HTTP2, Activity, CONNECT_TIMEOUT_MESSAGE, Connector, Trouble, doh, dot, http1};
use crate::{
    forward::{exchange::Question, reply::KeptResponse},
    limits::{SECURE_CONNECT, SECURE_WAITING_MAX},
    upstream::Transport,
};

/// A connection that is open or being opened. It closes with its last reference.
pub(super) struct UpstreamConnection {
    /// Later connections have higher numbers.
    pub number: u64,
    pub activity: Arc<Activity>,
    /// `None` during the handshake.
    session: watch::Receiver<Option<Result<Arc<EstablishedSession>, Trouble>>>,
    /// Whether a query was lost. The connection then gets no more, even if its task is still running.
    is_lost: AtomicBool,
    /// Whether djdns has closed it, which is no fault of the server.
    is_replaced: AtomicBool,
    has_had_query: AtomicBool,
    streams: Semaphore,
}

/// What has become of a query on one connection.
pub(super) struct ConnectionQueryOutcome {
    /// Whether it was sent before all other queries of a connection that djdns has not closed.
    pub is_first: bool,
    pub result: Result<KeptResponse, Trouble>,
}

/// A connection after its handshake.
struct EstablishedSession {
    speech: SessionProtocol,
    task: AbortHandle,
}

impl UpstreamConnection {
    /// Starts the handshake in a task of its own, because it may take longer than the first query waits.
    pub(crate) fn open(connector: Arc<Connector>, number: u64) -> UpstreamConnection {
        let activity = Arc::new(Activity::new(connector.ambient));
        let (sender, session) = watch::channel(None);

        let task_activity = activity.clone();
        tokio::spawn(async move {
            let result = tokio::select! {
                result = timeout(SECURE_CONNECT, connect(&connector, task_activity)) => result,
                () = sender.closed() => return,
            };
            let result = result
                .unwrap_or_else(|_| Err(Trouble::Connect(CONNECT_TIMEOUT_MESSAGE.to_owned())));
            // The connection may have been dropped meanwhile.
            let _ = sender.send(Some(result.map(Arc::new)));
        });

        UpstreamConnection {
            number,
            activity,
            session,
            is_lost: AtomicBool::new(false),
            is_replaced: AtomicBool::new(false),
            has_had_query: AtomicBool::new(false),
            streams: Semaphore::new(SECURE_WAITING_MAX),
        }
    }

    /// Whether it is open, or may still be opened.
    pub(crate) fn is_alive(&self) -> bool {
        match &*self.session.borrow() {
            None => self.session.has_changed().is_ok(),
            Some(Ok(session)) => {
                !session.task.is_finished() && !self.is_lost.load(Ordering::Relaxed)
            }
            Some(Err(_)) => false,
        }
    }

    pub(crate) fn is_established(&self) -> bool {
        matches!(*self.session.borrow(), Some(Ok(_)))
    }

    /// Frees its place at the server, although queries wait on it. They get [`Trouble::Closed`].
    pub(crate) fn close(&self) {
        self.is_replaced.store(true, Ordering::Relaxed);
        if let Some(Ok(session)) = &*self.session.borrow() {
            session.task.abort();
        }
    }

    /// Sends a query, as soon as the handshake is done and a stream is free.
    pub(crate) async fn send_query(&self, question: &Question) -> ConnectionQueryOutcome {
        let (session, _stream) = match self.wait_for_stream().await {
            Ok(ready) => ready,
            Err(trouble) => {
                return ConnectionQueryOutcome { is_first: false, result: Err(trouble) };
            }
        };

        // The end of the handshake wakes the waiting queries in any order, so the first place is taken only now.
        let is_first = !self.has_had_query.swap(true, Ordering::Relaxed);
        let result = self.query_on_session(&session, question).await;
        if result.as_ref().is_err_and(Trouble::is_connection_lost) {
            self.is_lost.store(true, Ordering::Relaxed);
        }
        let is_first = is_first && !self.is_replaced.load(Ordering::Relaxed);
        ConnectionQueryOutcome { is_first, result }
    }

    async fn wait_for_stream(
        &self,
    ) -> Result<(Arc<EstablishedSession>, SemaphorePermit<'_>), Trouble> {
        let mut receiver = self.session.clone();
        let session =
            receiver.wait_for(Option::is_some).await.map_err(|_| Trouble::Closed)?.clone();
        let session = session.ok_or(Trouble::Closed)??;

        let stream = self.streams.acquire().await.map_err(|_| Trouble::Closed)?;
        Ok((session, stream))
    }

    async fn query_on_session(
        &self,
        session: &EstablishedSession,
        question: &Question,
    ) -> Result<KeptResponse, Trouble> {
        match &session.speech {
            SessionProtocol::Doh(send, url) => {
                doh::send_query(send.clone(), url, question, &self.activity).await
            }
            SessionProtocol::Http1(connections, connector) => {
                let connect = async {
                    let stream = connector.connect().await?;
                    // The server has changed, and gets a connection of the other kind.
                    if is_http2(&stream) { Err(Trouble::Closed) } else { Ok(stream) }
                };
                Box::pin(connections.send_query(question, &self.activity, connect)).await
            }
            SessionProtocol::Dot(jobs) => {
                let (answered, answer) = oneshot::channel();
                let job = dot::Job { question: question.clone(), answered };
                jobs.send(job).await.map_err(|_| Trouble::Closed)?;
                answer.await.unwrap_or(Err(Trouble::Closed))
            }
        }
    }
}

/// The protocol on the connection.
enum SessionProtocol {
    Dot(mpsc::Sender<dot::Job>),
    Doh(h2::client::SendRequest<bytes::Bytes>, http::Uri),
    /// Opens further connections itself.
    Http1(Arc<http1::Http1Pool>, Arc<Connector>),
}

/// Opens the connection, and starts the task that runs it.
async fn connect(
    connector: &Arc<Connector>,
    activity: Arc<Activity>,
) -> Result<EstablishedSession, Trouble> {
    let address = connector.upstream.address;
    let stream = connector.connect().await?;
    activity.record_handshake();
    let (speech, task) = match &connector.upstream.transport {
        Transport::Https { host, path } if !is_http2(&stream) => {
            let url = doh::build_query_url(host, address.port(), path).map_err(Trouble::Connect)?;
            let connections = Arc::new(http1::Http1Pool::new(url, stream).await?);
            let open = Arc::downgrade(&connections);
            let task = tokio::spawn(async move {
                activity.wait_until_idle().await;
                open.upgrade().inspect(|open| open.close_idle());
            });
            (SessionProtocol::Http1(connections, connector.clone()), task)
        }
        Transport::Https { host, path } => {
            let url = doh::build_query_url(host, address.port(), path).map_err(Trouble::Connect)?;
            let (send, connection) = doh::start_http2(stream).await?;
            let task = tokio::spawn(async move {
                tokio::select! {
                    ended = connection => drop(ended),
                    () = activity.wait_until_idle() => {}
                }
            });
            (SessionProtocol::Doh(send, url), task)
        }
        Transport::Tls { .. } | Transport::Plain => {
            let (jobs, taken) = mpsc::channel(SECURE_WAITING_MAX);
            let task = tokio::spawn(async move { dot::run(stream, taken, &activity).await });
            (SessionProtocol::Dot(jobs), task)
        }
    };
    Ok(EstablishedSession { speech, task: task.abort_handle() })
}

fn is_http2(stream: &TlsStream<TcpStream>) -> bool {
    stream.get_ref().1.alpn_protocol() == Some(ALPN_HTTP2)
}
