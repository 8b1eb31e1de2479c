//! DNS over QUIC (RFC 9250): one query per stream, many streams per connection.
//!
//! A client that violates the RFC gets its connection closed, with the error code that the RFC names. QUIC
//! itself limits unacknowledged data, and sends at most three times what it received to an address that is
//! not validated. While many handshakes are open, clients must validate their address first (Retry).

use std::{io, net::UdpSocket, sync::Arc};

use djdns_os::quic_socket;
use quinn::{
    Connection, Endpoint, EndpointConfig, IdleTimeout, Incoming, RecvStream, SendStream,
    ServerConfig, TokioRuntime, TransportConfig, VarInt,
};
use tokio::{
    sync::Semaphore,
    task::JoinSet,
    time::{sleep, timeout},
};

use super::{AnswerWithPermit, ClientSession, Handshaker, StreamContext};
use crate::{
    Service, Transport,
    connection_limit::ConnectionLimit,
    limits::{
        DNS_FAREWELL, DNS_FAREWELL_SENDING, DNS_QUIC_IDLE, DNS_QUIC_TURNS, DNS_QUIC_UNREAD_BYTES,
        DNS_STREAM_QUERY_BYTES_MAX, DNS_STREAMS_MAX, DNS_TCP_IDLE, DNS_TCP_MESSAGE,
        DNS_TLS_HANDSHAKE, DNS_TLS_HANDSHAKES_MAX,
    },
    options::Client,
    shutdown::ShutdownSignal,
};

/// Error codes of RFC 9250 section 4.3.
const NO_ERROR: VarInt = VarInt::from_u32(0);
const PROTOCOL_ERROR: VarInt = VarInt::from_u32(2);
const EXCESSIVE_LOAD: VarInt = VarInt::from_u32(4);

/// Octets of the length before a message.
const LENGTH_PREFIX_BYTES: usize = 2;

/// A UDP socket that serves DNS over QUIC.
pub(crate) struct QuicListener {
    endpoint: Endpoint,
    handshaker: Handshaker,
    service: Service,
    connection_limit: ConnectionLimit,
    waiting: Arc<Semaphore>,
}

impl QuicListener {
    /// Registers the socket with the current tokio runtime.
    ///
    /// # Errors
    /// When the system refuses it.
    pub(crate) fn open(
        socket: UdpSocket,
        handshaker: Handshaker,
        service: Service,
        connection_limit: ConnectionLimit,
        waiting: Arc<Semaphore>,
    ) -> io::Result<QuicListener> {
        let config = server_config(&handshaker);
        let options = EndpointConfig::default();
        let runtime = Arc::new(TokioRuntime);
        let socket = quic_socket::wrap(socket)?;
        let endpoint = Endpoint::new_with_abstract_socket(options, Some(config), socket, runtime)?;
        Ok(QuicListener { endpoint, handshaker, service, connection_limit, waiting })
    }

    /// Accepts connections until the server shuts down, then finishes open queries.
    pub(crate) async fn accept_connections(self, mut shutdown: ShutdownSignal) {
        let mut connections = JoinSet::new();
        let signal = shutdown.clone();
        loop {
            let incoming = tokio::select! {
                incoming = self.endpoint.accept() => incoming,
                Some(_) = connections.join_next() => continue,
                () = shutdown.wait_for_start() => break,
            };
            let Some(incoming) = incoming else { break };
            // Retry costs an honest client one round trip, and keeps out clients with a forged address.
            let is_busy = connections.len() > DNS_TLS_HANDSHAKES_MAX / 4;
            if is_busy && incoming.may_retry() && !incoming.remote_address_validated() {
                let _ = incoming.retry();
                continue;
            }
            let client = Client {
                address: incoming.remote_address().ip().to_canonical(),
                transport: Transport::Quic,
            };
            let session = ClientSession {
                service: self.service.clone(),
                client,
                slot: self.connection_limit.acquire_slot(),
                waiting: self.waiting.clone(),
                shutdown: signal.clone(),
            };
            connections.spawn(serve_connection(session, incoming, self.handshaker.clone()));
        }
        self.endpoint.set_server_config(None);
        let ended = async { while connections.join_next().await.is_some() {} };
        let _ = timeout(DNS_FAREWELL + DNS_FAREWELL_SENDING, ended).await;
        connections.shutdown().await;
        self.endpoint.close(NO_ERROR, b"");
        // Waits until the last close frames are sent.
        let _ = timeout(DNS_FAREWELL_SENDING, self.endpoint.wait_idle()).await;
    }
}

/// The QUIC settings of a new connection.
fn server_config(handshaker: &Handshaker) -> ServerConfig {
    let mut transport = TransportConfig::default();
    let idle = VarInt::from_u32(DNS_QUIC_IDLE.as_millis() as u32);
    transport
        .max_concurrent_bidi_streams(DNS_STREAMS_MAX.into())
        .max_concurrent_uni_streams(VarInt::from_u32(0))
        .stream_receive_window(VarInt::from_u32(
            (LENGTH_PREFIX_BYTES + DNS_STREAM_QUERY_BYTES_MAX) as u32,
        ))
        .receive_window(VarInt::from_u32(RECEIVE_WINDOW_BYTES))
        .send_window(DNS_QUIC_UNREAD_BYTES)
        .datagram_receive_buffer_size(None)
        .max_idle_timeout(Some(IdleTimeout::from(idle)));
    let mut config = ServerConfig::with_crypto(handshaker.tls.current_configs().doq.clone());
    config.transport_config(Arc::new(transport)).max_incoming(DNS_TLS_HANDSHAKES_MAX);
    config
}

/// Flow control window of a connection: octets of all queries that were not read yet.
const RECEIVE_WINDOW_BYTES: u32 =
    DNS_STREAMS_MAX * (LENGTH_PREFIX_BYTES + DNS_STREAM_QUERY_BYTES_MAX) as u32;

/// A violation of RFC 9250, as text for the client's operator.
struct ProtocolViolation(&'static str);

/// Serves a connection until the client closes it, it is evicted, or the server shuts down.
async fn serve_connection(mut session: ClientSession, incoming: Incoming, handshaker: Handshaker) {
    let Ok(connecting) = incoming.accept_with(Arc::new(server_config(&handshaker))) else { return };
    let handshake = timeout(DNS_TLS_HANDSHAKE, connecting);
    let Some(Ok(Ok(line))) = handshaker.await_unless_evicted(handshake, &session).await else {
        return;
    };
    let streams = StreamContext::for_session(&session, DNS_QUIC_TURNS);
    let mut in_flight = JoinSet::new();
    let mut shutdown = session.shutdown.clone();
    let stop = shutdown.wait_for_start();
    let idle = sleep(DNS_TCP_IDLE);
    tokio::pin!(stop, idle);
    let mut is_last = false;
    while !(is_last && in_flight.is_empty()) {
        tokio::select! {
            opened = line.accept_bi(), if !is_last => {
                let Ok((send, receive)) = opened else { return };
                in_flight.spawn(answer_stream(streams.clone(), send, receive));
                session.slot.record_activity(true);
            }
            Some(done) = in_flight.join_next() => {
                if let Ok(Err(ProtocolViolation(words))) = done {
                    return close_connection(&line, PROTOCOL_ERROR, words);
                }
                session.slot.record_activity(!in_flight.is_empty());
                idle.set(sleep(DNS_TCP_IDLE));
            }
            () = &mut idle, if in_flight.is_empty() => return close_connection(&line, NO_ERROR, ""),
            () = session.slot.wait_for_eviction() => return close_connection(&line, EXCESSIVE_LOAD, "connection limit reached"),
            () = &mut stop, if !is_last => is_last = true,
        }
    }
    close_connection(&line, NO_ERROR, "");
}

fn close_connection(line: &Connection, code: VarInt, words: &str) {
    line.close(code, words.as_bytes());
}

/// Answers one query. Errors are ignored, because the client has gone or does not read.
async fn answer_stream(
    streams: StreamContext,
    mut send: SendStream,
    mut receive: RecvStream,
) -> Result<(), ProtocolViolation> {
    let reading = receive.read_to_end(LENGTH_PREFIX_BYTES + DNS_STREAM_QUERY_BYTES_MAX);
    let Ok(Ok(content)) = timeout(DNS_TCP_MESSAGE, reading).await else {
        // The query is too long or too slow, or the client cancelled it.
        let _ = send.reset(EXCESSIVE_LOAD);
        return Ok(());
    };
    let answered = match extract_message(&content) {
        Ok(message) => streams.answer_message(message).await.map_err(ProtocolViolation),
        Err(violation) => Err(violation),
    };
    let answered = match answered {
        Ok(answered) => answered,
        Err(violation) => {
            // Without a reset the client would see an empty answer.
            let _ = send.reset(PROTOCOL_ERROR);
            return Err(violation);
        }
    };
    if timeout(DNS_TCP_MESSAGE, write_answer(&mut send, answered)).await.is_err() {
        let _ = send.reset(EXCESSIVE_LOAD);
        return Ok(());
    }
    // Closing the connection now would lose unacknowledged data.
    let _ = timeout(DNS_TCP_MESSAGE, send.stopped()).await;
    Ok(())
}

async fn write_answer(send: &mut SendStream, AnswerWithPermit { bytes, turn }: AnswerWithPermit) {
    let Ok(length) = u16::try_from(bytes.len()) else { return };
    let framed = [&length.to_be_bytes()[..], &bytes].concat();
    let _ = send.write_all(&framed).await;
    let _ = send.finish();
    drop(turn);
}

/// Reads the only message of a stream (RFC 9250 section 4.2), and checks its id.
fn extract_message(content: &[u8]) -> Result<&[u8], ProtocolViolation> {
    let Some((length, message)) = content.split_first_chunk::<LENGTH_PREFIX_BYTES>() else {
        return Err(ProtocolViolation("the QUIC stream ended without a DNS query"));
    };
    if usize::from(u16::from_be_bytes(*length)) != message.len() {
        return Err(ProtocolViolation(
            "each QUIC stream must carry exactly one complete DNS query",
        ));
    }
    if message.first_chunk::<2>().is_none_or(|id| *id != [0, 0]) {
        return Err(ProtocolViolation("a DNS query over QUIC must have the message ID 0"));
    }
    Ok(message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_has_one_complete_message_with_id_0() {
        let query = [&[0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0][..], &[0, 0, 1, 0, 1]].concat();
        let framed = |query: &[u8]| [&(query.len() as u16).to_be_bytes()[..], query].concat();
        let check = |content: &[u8], expect: &str| {
            let found = extract_message(content).map_or_else(|violation| violation.0, |_| "");
            assert_eq!(found, expect, "{content:02x?}");
        };
        let good = framed(&query);
        check(&good, "");
        check(
            &[&good[..], &[0]].concat(),
            "each QUIC stream must carry exactly one complete DNS query",
        );
        check(
            &[&good[..], &good].concat(),
            "each QUIC stream must carry exactly one complete DNS query",
        );
        check(
            &good[..good.len() - 1],
            "each QUIC stream must carry exactly one complete DNS query",
        );
        check(&[], "the QUIC stream ended without a DNS query");
        check(&[0], "the QUIC stream ended without a DNS query");
        check(&[0, 0], "a DNS query over QUIC must have the message ID 0");
        let mut other = query;
        other[1] = 7;
        check(&framed(&other), "a DNS query over QUIC must have the message ID 0");
    }
}
