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

use super::{Activity, Connector, HTTP2, Trouble, UNCONNECTED, doh, dot, http1};
use crate::{
    dns::{
        forward::{exchange::Question, reply::Kept},
        upstream::Transport,
    },
    limits::{SECURE_CONNECT, SECURE_WAITING_MAX},
};

/// A connection that is open or being opened. It closes with its last reference.
pub(super) struct Connection {
    /// Later connections have higher numbers.
    pub number: u64,
    pub activity: Arc<Activity>,
    /// `None` during the handshake.
    session: watch::Receiver<Option<Result<Arc<Session>, Trouble>>>,
    /// Whether a query was lost. The connection then gets no more, even if its task is still running.
    is_lost: AtomicBool,
    has_had_query: AtomicBool,
    streams: Semaphore,
}

/// What has become of a query on one connection.
pub(super) struct Outcome {
    /// Whether it was sent before all other queries of the connection.
    pub is_first: bool,
    pub result: Result<Kept, Trouble>,
}

/// A connection after its handshake.
struct Session {
    speech: Speech,
    task: AbortHandle,
}

impl Connection {
    /// Starts the handshake in a task of its own, because it may take longer than the first query waits.
    pub(crate) fn open(connector: Arc<Connector>, number: u64) -> Connection {
        let activity = Arc::new(Activity::new(connector.ambient));
        let (sender, session) = watch::channel(None);

        let task_activity = activity.clone();
        tokio::spawn(async move {
            let result = tokio::select! {
                result = timeout(SECURE_CONNECT, connect(&connector, task_activity)) => result,
                () = sender.closed() => return,
            };
            let result = result.unwrap_or_else(|_| Err(Trouble::Connect(UNCONNECTED.to_owned())));
            // The connection may have been dropped meanwhile.
            let _ = sender.send(Some(result.map(Arc::new)));
        });

        Connection {
            number,
            activity,
            session,
            is_lost: AtomicBool::new(false),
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

    /// Sends a query, as soon as the handshake is done and a stream is free.
    pub(crate) async fn ask(&self, question: &Question) -> Outcome {
        let (session, _stream) = match self.wait_for_stream().await {
            Ok(ready) => ready,
            Err(trouble) => return Outcome { is_first: false, result: Err(trouble) },
        };

        // The end of the handshake wakes the waiting queries in any order, so the first place is taken only now.
        let is_first = !self.has_had_query.swap(true, Ordering::Relaxed);
        let result = self.exchange(&session, question).await;
        if result.as_ref().is_err_and(Trouble::is_lost) {
            self.is_lost.store(true, Ordering::Relaxed);
        }
        Outcome { is_first, result }
    }

    async fn wait_for_stream(&self) -> Result<(Arc<Session>, SemaphorePermit<'_>), Trouble> {
        let mut receiver = self.session.clone();
        let session =
            receiver.wait_for(Option::is_some).await.map_err(|_| Trouble::Closed)?.clone();
        let session = session.ok_or(Trouble::Closed)??;

        let stream = self.streams.acquire().await.map_err(|_| Trouble::Closed)?;
        Ok((session, stream))
    }

    async fn exchange(&self, session: &Session, question: &Question) -> Result<Kept, Trouble> {
        match &session.speech {
            Speech::Doh(send, url) => doh::ask(send.clone(), url, question, &self.activity).await,
            Speech::Http1(connections, connector) => {
                let connect = async {
                    let stream = connector.open().await?;
                    // The server has changed, and gets a connection of the other kind.
                    if is_http2(&stream) { Err(Trouble::Closed) } else { Ok(stream) }
                };
                Box::pin(connections.ask(question, &self.activity, connect)).await
            }
            Speech::Dot(jobs) => {
                let (answered, answer) = oneshot::channel();
                let job = dot::Job { question: question.clone(), answered };
                jobs.send(job).await.map_err(|_| Trouble::Closed)?;
                answer.await.unwrap_or(Err(Trouble::Closed))
            }
        }
    }
}

/// The protocol on the connection.
enum Speech {
    Dot(mpsc::Sender<dot::Job>),
    Doh(h2::client::SendRequest<bytes::Bytes>, http::Uri),
    /// Opens further connections itself.
    Http1(Arc<http1::Connections>, Arc<Connector>),
}

/// Opens the connection, and starts the task that runs it.
async fn connect(connector: &Arc<Connector>, activity: Arc<Activity>) -> Result<Session, Trouble> {
    let address = connector.upstream.address;
    let stream = connector.open().await?;
    let (speech, task) = match &connector.upstream.transport {
        Transport::Https { host, path } if !is_http2(&stream) => {
            let url = doh::url(host, address.port(), path).map_err(Trouble::Connect)?;
            let connections = Arc::new(http1::Connections::new(url, stream).await?);
            let open = Arc::downgrade(&connections);
            let task = tokio::spawn(async move {
                activity.idle().await;
                open.upgrade().inspect(|open| open.close_idle());
            });
            (Speech::Http1(connections, connector.clone()), task)
        }
        Transport::Https { host, path } => {
            let url = doh::url(host, address.port(), path).map_err(Trouble::Connect)?;
            let (send, connection) = doh::begin(stream).await?;
            let task = tokio::spawn(async move {
                tokio::select! {
                    ended = connection => drop(ended),
                    () = activity.idle() => {}
                }
            });
            (Speech::Doh(send, url), task)
        }
        Transport::Tls { .. } | Transport::Plain => {
            let (jobs, taken) = mpsc::channel(SECURE_WAITING_MAX);
            let task = tokio::spawn(async move { dot::run(stream, taken, &activity).await });
            (Speech::Dot(jobs), task)
        }
    };
    Ok(Session { speech, task: task.abort_handle() })
}

fn is_http2(stream: &TlsStream<TcpStream>) -> bool {
    stream.get_ref().1.alpn_protocol() == Some(HTTP2)
}
