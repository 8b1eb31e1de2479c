//! DNS over HTTPS with servers that have only HTTP/1.1.
//!
//! A connection carries one query at a time, so there are up to [`SECURE_HTTP1_CONNECTIONS_MAX`], which are reused.

use std::sync::Mutex;

use bytes::Bytes;
use djdns_base::util::mutex::lock;
use http::{HeaderValue, Request, Uri, header};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use tokio::{net::TcpStream, sync::Semaphore};
use tokio_rustls::client::TlsStream;

use super::{Activity, Trouble, doh};
use crate::{
    forward::{
        exchange::{Question, heard},
        reply::KeptResponse,
    },
    limits::{SECURE_HEADERS_BYTES_MAX, SECURE_HTTP1_CONNECTIONS_MAX},
};

/// A connection. It closes when this is dropped.
type Http1Sender = SendRequest<Full<Bytes>>;

/// The connections to one server.
pub(crate) struct Http1Pool {
    url: Uri,
    idle: Mutex<Vec<Http1Sender>>,
    permits: Semaphore,
}

impl Http1Pool {
    /// Starts with the connection on which the server chose HTTP/1.1.
    ///
    /// # Errors
    /// [`Trouble::Closed`].
    pub(crate) async fn new(url: Uri, first: TlsStream<TcpStream>) -> Result<Http1Pool, Trouble> {
        let idle = Mutex::new(vec![start_http1(first).await?]);
        Ok(Http1Pool { url, idle, permits: Semaphore::new(SECURE_HTTP1_CONNECTIONS_MAX) })
    }

    /// Closes the connections that have no query.
    pub(crate) fn close_idle(&self) {
        lock(&self.idle).clear();
    }

    /// Sends one query on an idle connection, or on the new one that `connect` opens.
    ///
    /// # Errors
    /// [`Trouble`].
    pub(crate) async fn send_query(
        &self,
        question: &Question,
        activity: &Activity,
        connect: impl Future<Output = Result<TlsStream<TcpStream>, Trouble>>,
    ) -> Result<KeptResponse, Trouble> {
        let _permit = self.permits.acquire().await.map_err(|_| Trouble::Closed)?;
        loop {
            let Some(sender) = lock(&self.idle).pop() else { break };
            match self.query_on_connection(sender, question, activity).await {
                // A server may close an idle connection at any moment (RFC 9112 section 9.5).
                Err(Trouble::Closed) => {}
                result => return result,
            }
        }
        self.query_on_connection(start_http1(connect.await?).await?, question, activity).await
    }

    async fn query_on_connection(
        &self,
        mut sender: Http1Sender,
        question: &Question,
        activity: &Activity,
    ) -> Result<KeptResponse, Trouble> {
        let (message, asked) = question.padded(0);
        let request = self.build_request(message)?;
        sender.ready().await.map_err(|_| Trouble::Closed)?;
        let response =
            sender.send_request(request).await.map_err(|error| from_hyper_error(&error))?;
        activity.record_response();
        doh::check_response(&response)?;
        let age = doh::http_cache_age(response.headers());
        let body = Limited::new(response.into_body(), usize::from(u16::MAX)).collect().await;
        let body = body.map_err(|error| match error.is::<LengthLimitError>() {
            true => Trouble::TooLong,
            false => Trouble::Cut,
        })?;
        lock(&self.idle).push(sender);
        let mut kept = heard(&mut body.to_bytes().to_vec(), &asked).map_err(Trouble::Fault)?;
        kept.age(age);
        Ok(kept)
    }

    /// The request of [`doh`], with the host in a header and only the path as its target (RFC 9112 section 3.2).
    fn build_request(&self, message: Vec<u8>) -> Result<Request<Full<Bytes>>, Trouble> {
        let mut request = doh::build_request(&self.url, message.len())?;
        let parts = self.url.clone().into_parts();
        let host = parts.authority.and_then(|host| HeaderValue::from_str(host.as_str()).ok());
        request.headers_mut().extend(host.map(|host| (header::HOST, host)));
        *request.uri_mut() = parts.path_and_query.map_or_default(Uri::from);
        Ok(request.map(|()| Full::new(Bytes::from(message))))
    }
}

async fn start_http1(stream: TlsStream<TcpStream>) -> Result<Http1Sender, Trouble> {
    let mut builder = http1::Builder::new();
    builder.max_buf_size(SECURE_HEADERS_BYTES_MAX as usize);
    let (sender, connection) =
        builder.handshake(TokioIo::new(stream)).await.map_err(|error| from_hyper_error(&error))?;
    // Its errors reach the sender.
    tokio::spawn(connection);
    Ok(sender)
}

fn from_hyper_error(error: &hyper::Error) -> Trouble {
    match error.is_parse() {
        true => Trouble::Connect(format!("it speaks neither HTTP/2 nor HTTP/1.1: {error}")),
        false => Trouble::Closed,
    }
}
