//! Exchanges with one server over UDP, and over TCP if necessary.
//!
//! A response is accepted only if it comes from the server's address to the port of this query, and repeats the id and the question
//! in the same random letter case (0x20). An attacker has to guess all of these. Other responses are ignored. After
//! [`FORWARD_MISMATCHES_MAX`] of them, TCP replaces UDP.
//!
//! A resend across the internet keeps all of these, so it adds no second target. A resend to a nearby upstream has a new id, because
//! dnsmasq takes the same id for a client's timeout. Up to [`QUERY_IDS_MAX`] ids are then valid, and a guess is that much easier.
//!
//! Old routers drop queries with EDNS, or write the question back in lower case and have no TCP. Each is asked once more
//! in a plain way, which `quirks` remembers. Some small resolvers know their names only in lower case: see [`LetterCase`].
//!
//! While an upstream is silent about a query, a forged response has up to 9.5 s to arrive.

use std::{
    future::pending,
    io, mem,
    net::{IpAddr, SocketAddr},
    sync::Mutex,
    time::Duration,
};

use djdns_base::{
    time::{MonotonicClock, Tick},
    util::mutex::lock,
};
use djdns_os::{sockets, udp};
use djdns_page::name::Name;
use futures_util::future::BoxFuture;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    sync::Semaphore,
    time::{sleep, timeout},
};

use super::{
    ExchangeError, FLAG_RD, FLAGS_OFFSET, HEADER_BYTES, Question, parse_response,
    parse_stream_response, quirks::ServerQuirks, rcode_without_question, shrink_udp_payload_size,
    strip_edns,
};
use crate::{
    Rcode,
    forward::{
        bailiwick::Bailiwick,
        policy::{AnsweredSend, SendParams},
        ports::{DATAGRAM_BYTES, PooledSocket, UdpSocketPool},
        reply,
        reply::{Fault, KeptResponse, Response, SentQuestion},
        signals::{ExchangeNews, ResendSignals},
    },
    limits::{ADDED_TCP_CONNECTIONS_MAX, FORWARD_MISMATCHES_MAX, QUERY_IDS_MAX},
    special,
};

/// How long TCP may take, after a server has changed the letter case or sent an invalid response over UDP.
const TCP_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a denied name waits for the response to its query in lower case.
const LOWER_CASE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long the answer to a send without EDNS waits for the answer with it. Unbound answers the newest copy of a query first.
const EDNS_ANSWER_TIMEOUT: Duration = Duration::from_millis(100);
/// How long a denial over TCP waits for the answer in a datagram (choice: the client still gets it before glibc's timeout).
const TCP_DENIAL_DELAY: Duration = Duration::from_secs(4);
/// Response codes of servers that do not support EDNS or its version.
const NO_EDNS_RCODES: [Rcode; 3] = [Rcode::FORMERR, Rcode::NOTIMP, Rcode::BADVERS];

/// Returns unpredictable bits.
type RandomBitsFn<'a> = &'a (dyn Fn() -> [u64; 5] + Send + Sync);

/// The letter case of queries to a server. Resolvers in VPNs, container engines and routers may compare names
/// exactly, and then deny or forward a name in random case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::forward) enum LetterCase {
    /// Always lower case.
    Lower,
    /// Random case. Every denied name is asked again in lower case.
    RandomThenLower,
    /// Random case. A name is asked again in lower case if it is denied without a zone's SOA.
    Random,
}

impl LetterCase {
    /// Chooses for an upstream. Random case guards against forged responses from the internet, which cannot come
    /// from a private address. An upstream of a rule is likely to have names of its own.
    pub(in crate::forward) fn for_server(address: IpAddr, is_from_rule: bool) -> LetterCase {
        if special::is_private_address(address) {
            return LetterCase::Lower;
        }
        if !is_from_rule {
            return LetterCase::Random;
        }
        if address.to_canonical().is_loopback() {
            return LetterCase::Lower;
        }
        LetterCase::RandomThenLower
    }

    /// Whether this response to a query in random case may be caused by that case.
    fn may_have_caused(self, kept: &KeptResponse) -> bool {
        let is_denial =
            [Rcode::NOERROR, Rcode::NXDOMAIN].contains(&kept.rcode) && kept.answer.is_empty();
        match self {
            LetterCase::Lower => false,
            LetterCase::RandomThenLower => is_denial || kept.rcode == Rcode::REFUSED,
            LetterCase::Random => is_denial && kept.authority.is_empty(),
        }
    }
}

/// An upstream for plain DNS over UDP and TCP.
#[derive(Debug)]
pub(crate) struct Plain {
    server: SocketAddr,
    quirks: Mutex<ServerQuirks>,
    /// Without a clock no quirk is forgotten.
    clock: Option<MonotonicClock>,
    /// Whether each resend has a new id.
    renews_ids: bool,
    /// Set for a delegated server.
    pub(in crate::forward) bailiwick: Option<Bailiwick>,
    case: LetterCase,
    ports: UdpSocketPool,
    /// Permits for queries that have a socket.
    sockets: Semaphore,
    /// Permits for the connections of [`SendParams::adds_tcp`].
    added_connections: Semaphore,
}

/// A question, and the form in which it is sent.
#[derive(Clone, Copy)]
struct OutgoingQuery<'a> {
    question: &'a Question,
    draw: RandomBitsFn<'a>,
    signals: &'a ResendSignals,
    is_lower: bool,
    has_edns: bool,
}

/// What has been sent from one port.
#[derive(Default)]
struct SendHistory {
    /// The ids of the resends, if they have their own.
    later_ids: Vec<u16>,
    has_resent: bool,
    /// [`SendParams::is_late`] of the last send.
    is_late: bool,
    has_omitted_edns: bool,
    has_added_tcp: bool,
    /// Whether the added TCP has brought a denial, which waits for the answer to the first datagram.
    is_denied_over_tcp: bool,
    /// Sends that offered only 512 bytes, and may still cause a truncated response.
    small: u32,
    is_truncated: bool,
    /// Whether only TCP can bring the answer.
    needs_tcp: bool,
    /// Datagrams that did not match the query.
    mismatches: usize,
}

/// A datagram that ends the wait for the server.
enum DatagramOutcome {
    /// It has the id of the send.
    Answer(KeptResponse, u16),
    Truncated,
    /// It matches the query, but has no usable records.
    Invalid(Fault),
    /// Too many datagrams do not match, so an attacker is guessing.
    Forged,
}

impl Plain {
    /// Creates an upstream with unknown EDNS support.
    pub(crate) fn new(server: SocketAddr) -> Plain {
        Plain {
            server,
            quirks: Mutex::default(),
            clock: None,
            renews_ids: false,
            bailiwick: None,
            case: LetterCase::Random,
            ports: UdpSocketPool::default(),
            sockets: Semaphore::new(Semaphore::MAX_PERMITS),
            added_connections: Semaphore::new(ADDED_TCP_CONNECTIONS_MAX),
        }
    }

    /// Creates an upstream that may get several questions from one port. The clock has milliseconds.
    pub(in crate::forward) fn for_upstream(
        server: SocketAddr,
        case: LetterCase,
        clock: MonotonicClock,
    ) -> Plain {
        let renews_ids = special::is_nearby_address(server.ip());
        let ports = UdpSocketPool::new(clock);
        Plain { case, clock: Some(clock), renews_ids, ports, ..Plain::new(server) }
    }

    /// Lets further queries wait while so many have a socket.
    pub(in crate::forward) fn with_sockets_max(self, count: usize) -> Plain {
        Plain { sockets: Semaphore::new(count), ..self }
    }

    /// Creates a server that is asked without RD, so that one that leads back here cannot make a loop.
    pub(in crate::forward) fn for_authoritative(
        server: SocketAddr,
        zone: Name,
        clock: MonotonicClock,
    ) -> Plain {
        let case = LetterCase::for_server(server.ip(), false);
        Plain {
            bailiwick: Some(Bailiwick::new(zone)),
            case,
            clock: Some(clock),
            ..Plain::new(server)
        }
    }

    /// Asks over UDP first, and again each second until a response comes. `draw` must return unpredictable bits.
    ///
    /// A server that rejects EDNS is asked again without it (RFC 6891 section 7), and then without DO and AD.
    ///
    /// # Errors
    /// [`ExchangeError`].
    pub(crate) async fn ask(
        &self,
        question: &Question,
        draw: RandomBitsFn<'_>,
    ) -> Result<KeptResponse, ExchangeError> {
        self.exchange(question, draw, &ResendSignals::without_driver()).await
    }

    /// Asks, and resends when `signals` says so. [`ExchangeError::Refusal`] is a datagram without a question. Any other error response
    /// is returned like an answer.
    pub(in crate::forward) async fn exchange(
        &self,
        question: &Question,
        draw: RandomBitsFn<'_>,
        signals: &ResendSignals,
    ) -> Result<KeptResponse, ExchangeError> {
        let request = {
            let quirks = lock(&self.quirks);
            let now = self.now();
            let is_lower = self.case == LetterCase::Lower || quirks.changes_case(now);
            let has_edns = !quirks.omits_edns(question.dnssec_ok, now);
            OutgoingQuery { question, draw, signals, is_lower, has_edns }
        };
        let kept = self.query_with_fallbacks(request).await?;
        if request.is_lower || !self.case.may_have_caused(&kept) {
            return Ok(kept);
        }

        // The outcome is not remembered: one domain could then turn off random case for all names.
        let has_edns = !lock(&self.quirks).omits_edns(question.dnssec_ok, self.now());
        let request = OutgoingQuery { is_lower: true, has_edns, ..request };
        match Box::pin(timeout(LOWER_CASE_TIMEOUT, self.query_with_fallbacks(request))).await {
            Ok(Ok(again)) if again.is_answer() => Ok(again),
            _ => Ok(kept),
        }
    }

    fn now(&self) -> Tick {
        let Some(clock) = self.clock else { return Tick::START };
        clock.now()
    }

    /// Asks again in another form if the server changes the letter case, or rejects EDNS.
    async fn query_with_fallbacks(
        &self,
        mut request: OutgoingQuery<'_>,
    ) -> Result<KeptResponse, ExchangeError> {
        let had_edns = request.has_edns;
        loop {
            let mut result = self.query_over_udp(request).await;
            if let Err(ExchangeError::Fault(Fault::OtherCase)) = result {
                result = Box::pin(self.retry_after_case_mismatch(request)).await;
            }

            let rcode = match &result {
                Ok(kept) => kept.rcode,
                Err(ExchangeError::Refusal(rcode)) => *rcode,
                Err(_) => return result,
            };
            if request.has_edns && NO_EDNS_RCODES.contains(&rcode) {
                request.has_edns = false;
                continue;
            }

            if had_edns && !request.has_edns && result.as_ref().is_ok_and(KeptResponse::is_answer) {
                lock(&self.quirks).on_edns_rejected(self.now());
            }
            return result;
        }
    }

    /// A response in another letter case may be forged. TCP does not rely on the case, and lower case is the last resort.
    async fn retry_after_case_mismatch(
        &self,
        request: OutgoingQuery<'_>,
    ) -> Result<KeptResponse, ExchangeError> {
        if request.is_lower {
            return self.query_over_tcp(request).await;
        }
        if let Ok(Ok(kept)) = timeout(TCP_TIMEOUT, self.query_over_tcp(request)).await {
            return Ok(kept);
        }

        let kept = self.query_over_udp(OutgoingQuery { is_lower: true, ..request }).await?;
        lock(&self.quirks).on_case_changed(self.now());
        Ok(kept)
    }

    /// Sends the query from one port until its response comes. TCP runs beside that, because a network may block it.
    async fn query_over_udp(
        &self,
        request: OutgoingQuery<'_>,
    ) -> Result<KeptResponse, ExchangeError> {
        let (message, mut asked) = self.build_message(request);
        let first_id = asked.id;
        let _permit = self.sockets.acquire().await;
        let mut port = self.ports.acquire_socket(self.server).await?;
        port.socket.send(&message).await?;

        let mut sends = SendHistory::default();
        let mut tcp: Option<BoxFuture<'_, Result<KeptResponse, ExchangeError>>> = None;
        let mut fallback: Option<BoxFuture<'_, KeptResponse>> = None;
        let mut added_tcp: Option<BoxFuture<'_, Result<KeptResponse, ExchangeError>>> = None;
        loop {
            let datagram = tokio::select! {
                biased;
                datagram = self.receive_matching_datagram(&mut port, &mut asked, first_id, &mut sends) => datagram?,
                result = await_optional_future(&mut tcp) => match result {
                    // The full size may still do.
                    Err(_) if !sends.needs_tcp => continue,
                    result => return result,
                },
                kept = await_optional_future(&mut fallback) => return Ok(kept),
                result = await_optional_future(&mut added_tcp) => match result {
                    Ok(kept) if self.renews_ids && is_plain_denial(&kept) => {
                        sends.is_denied_over_tcp = true;
                        request.signals.report_news(ExchangeNews::TcpDenial);
                        fallback = Some(Box::pin(delay_tcp_denial(kept)));
                        continue;
                    }
                    Ok(kept) if kept.is_answer() || kept.blocking_error().is_some() => {
                        request.signals.report_answered_send(AnsweredSend::AddedTcp);
                        return Ok(kept);
                    }
                    _ => continue,
                },
                transmit = request.signals.wait_for_resend() => {
                    if transmit.adds_tcp && !mem::replace(&mut sends.has_added_tcp, true) {
                        added_tcp = Some(Box::pin(self.query_over_added_tcp(request)));
                    }
                    if !transmit.omits_datagram {
                        self.resend(&port, &message, request, transmit, &mut sends)?;
                    }
                    continue;
                }
            };

            let has_edns = request.has_edns
                && (!sends.has_omitted_edns || reply::has_opt(&port.buffer, &asked));
            match datagram {
                DatagramOutcome::Answer(kept, id)
                    if kept.rcode == Rcode::REFUSED
                        && id != first_id
                        && !sends.is_late
                        && kept.blocking_error().is_none() =>
                {
                    request.signals.report_news(ExchangeNews::RefusedResend);
                }
                // dnsmasq has cached the denial that came over TCP, and gives it to each later copy.
                DatagramOutcome::Answer(kept, id)
                    if sends.is_denied_over_tcp && id != first_id && is_plain_denial(&kept) => {}
                DatagramOutcome::Answer(kept, id) => {
                    if self.renews_ids {
                        request.signals.report_answered_send(match id == first_id {
                            true => AnsweredSend::FirstDatagram,
                            false => AnsweredSend::LaterDatagram,
                        });
                    }

                    if has_edns && !NO_EDNS_RCODES.contains(&kept.rcode) {
                        lock(&self.quirks).knows_edns = true;
                    } else if sends.has_omitted_edns && kept.is_answer() {
                        fallback.get_or_insert_with(|| Box::pin(self.delay_fallback_answer(kept)));
                        continue;
                    }

                    // The responses to other sends would reach the port's next query.
                    if !sends.has_resent {
                        self.ports.release_socket(port);
                    }
                    return Ok(kept);
                }
                DatagramOutcome::Truncated => {
                    request.signals.report_news(ExchangeNews::Truncation);
                    sends.is_truncated = true;
                    sends.needs_tcp |= sends.small == 0;
                    sends.small = sends.small.saturating_sub(1);
                    tcp.get_or_insert_with(|| {
                        Box::pin(self.query_over_tcp(OutgoingQuery { has_edns, ..request }))
                    });
                }
                DatagramOutcome::Invalid(fault) => {
                    sends.needs_tcp = true;
                    tcp.get_or_insert_with(|| {
                        Box::pin(self.retry_over_tcp_after_fault(request, fault))
                    });
                }
                DatagramOutcome::Forged => {
                    sends.needs_tcp = true;
                    tcp.get_or_insert_with(|| Box::pin(self.query_over_tcp(request)));
                }
            }
        }
    }

    /// Returns the answer to a send without EDNS after the answer with it has had its time.
    async fn delay_fallback_answer(&self, kept: KeptResponse) -> KeptResponse {
        sleep(EDNS_ANSWER_TIMEOUT).await;
        lock(&self.quirks).on_edns_dropped(self.now());
        kept
    }

    fn resend(
        &self,
        port: &PooledSocket,
        message: &[u8],
        request: OutgoingQuery<'_>,
        transmit: SendParams,
        sends: &mut SendHistory,
    ) -> io::Result<()> {
        if sends.needs_tcp {
            return Ok(());
        }
        sends.has_resent = true;
        sends.is_late = transmit.is_late;
        request.signals.report_earlier_send();

        let later_ids = &mut sends.later_ids;
        let mut send = |message: &[u8]| {
            let mut message = message.to_vec();
            if self.renews_ids {
                renew_id(&mut message, later_ids, request.draw);
            }
            match port.socket.try_send(&message) {
                // That is the response to an earlier send. Other errors count as a loss, as when the route is gone for a moment.
                Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => Err(error),
                _ => Ok(()),
            }
        };
        if !request.has_edns || sends.is_truncated {
            return send(message);
        }
        if transmit.is_small {
            sends.small += 1;
            return send(&shrink_udp_payload_size(message));
        }
        if !transmit.may_omit_edns || lock(&self.quirks).knows_edns {
            return send(message);
        }

        // After a gap in the link, the response with signatures then comes too. A delegated server gets no extra datagram.
        if self.bailiwick.is_none() {
            send(message)?;
        }
        sends.has_omitted_edns = true;
        send(&strip_edns(message))
    }

    /// Waits for a datagram that matches the query. After [`DatagramOutcome::Forged`] it waits for ever.
    async fn receive_matching_datagram(
        &self,
        port: &mut PooledSocket,
        asked: &mut SentQuestion,
        first_id: u16,
        sends: &mut SendHistory,
    ) -> Result<DatagramOutcome, ExchangeError> {
        let SendHistory { later_ids, mismatches, .. } = sends;
        if *mismatches >= FORWARD_MISMATCHES_MAX {
            return pending().await;
        }

        let PooledSocket { socket, buffer, .. } = port;
        while *mismatches < FORWARD_MISMATCHES_MAX {
            buffer.clear();
            let len = match socket.recv_buf(buffer).await {
                Err(error) if udp::is_too_long(&error) => DATAGRAM_BYTES,
                len => len?,
            };
            if len >= DATAGRAM_BYTES {
                // Its id may be wrong, so it counts towards the limit.
                *mismatches += 1;
                return Ok(DatagramOutcome::Truncated);
            }

            let id = message_id(buffer).filter(|id| later_ids.contains(id));
            asked.id = id.unwrap_or(first_id);
            if let Some(rcode) = rcode_without_question(buffer, asked) {
                return Err(ExchangeError::Refusal(rcode));
            }
            match parse_response(buffer, asked, self.bailiwick.as_ref()) {
                Ok(Response::Whole(kept)) => return Ok(DatagramOutcome::Answer(kept, asked.id)),
                Ok(Response::Truncated) => return Ok(DatagramOutcome::Truncated),
                Err(fault @ (Fault::OtherCase | Fault::Referral)) => return Err(fault.into()),
                Err(fault @ Fault::BesideTheQuestion) if self.bailiwick.is_some() => {
                    return Err(fault.into());
                }
                Err(fault @ (Fault::BesideTheQuestion | Fault::Malformed))
                    if len >= HEADER_BYTES =>
                {
                    return Ok(DatagramOutcome::Invalid(fault));
                }
                // The genuine response may still arrive.
                Err(_) => *mismatches += 1,
            }
        }
        Ok(DatagramOutcome::Forged)
    }

    /// A middlebox may have damaged the datagram. If TCP brings nothing better, the fault is the server's response.
    async fn retry_over_tcp_after_fault(
        &self,
        request: OutgoingQuery<'_>,
        fault: Fault,
    ) -> Result<KeptResponse, ExchangeError> {
        match timeout(TCP_TIMEOUT, self.query_over_tcp(request)).await {
            Ok(Ok(kept)) => Ok(kept),
            _ => Err(fault.into()),
        }
    }

    async fn query_over_added_tcp(
        &self,
        request: OutgoingQuery<'_>,
    ) -> Result<KeptResponse, ExchangeError> {
        let _permit = self.added_connections.acquire().await;
        self.query_over_tcp(request).await
    }

    async fn query_over_tcp(
        &self,
        request: OutgoingQuery<'_>,
    ) -> Result<KeptResponse, ExchangeError> {
        let (message, asked) = self.build_message(request);
        let mut stream = sockets::connect(self.server).await?;
        let framed = [&(message.len() as u16).to_be_bytes()[..], &message].concat();
        stream.write_all(&framed).await?;

        let len = stream.read_u16().await?;
        let mut response = vec![0; usize::from(len)];
        stream.read_exact(&mut response).await?;

        Ok(parse_stream_response(&mut response, &asked, self.bailiwick.as_ref())?)
    }

    /// Builds the message with a new id, and what its response has to match.
    fn build_message(&self, request: OutgoingQuery<'_>) -> (Vec<u8>, SentQuestion) {
        let mut random = (request.draw)();
        if request.is_lower {
            random[1..].fill(0);
        }

        let (mut message, asked) = request.question.ask(random);
        if self.bailiwick.is_some() {
            message[FLAGS_OFFSET] &= !FLAG_RD;
        }
        if !request.has_edns {
            message = strip_edns(&message);
        }
        (message, asked)
    }
}

/// Whether the name is denied without the mark of a filter.
fn is_plain_denial(kept: &KeptResponse) -> bool {
    kept.rcode == Rcode::NXDOMAIN && kept.blocking_error().is_none()
}

/// Returns a denial after the datagram's answer has had its time. If the first server of a dnsmasq has no TCP, its next server answers.
async fn delay_tcp_denial(kept: KeptResponse) -> KeptResponse {
    sleep(TCP_DENIAL_DELAY).await;
    kept
}

fn message_id(message: &[u8]) -> Option<u16> {
    message.first_chunk().map(|id| u16::from_be_bytes(*id))
}

/// Replaces the first send's id in a message by one that the query has not had. The last id stays once there are too many.
fn renew_id(message: &mut [u8], later_ids: &mut Vec<u16>, draw: RandomBitsFn<'_>) {
    if later_ids.len() + 1 < QUERY_IDS_MAX {
        let mut id = draw()[0] as u16;
        while Some(id) == message_id(message) || later_ids.contains(&id) {
            id = id.wrapping_add(1);
        }
        later_ids.push(id);
    }
    if let Some(id) = later_ids.last() {
        message[..2].copy_from_slice(&id.to_be_bytes());
    }
}

/// Waits for a future and removes it. Without one it waits for ever.
async fn await_optional_future<T>(slot: &mut Option<BoxFuture<'_, T>>) -> T {
    let Some(future) = slot else { return pending().await };
    let output = future.await;
    *slot = None;
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn private_resolvers_are_asked_in_lower_case() {
        let check = |address: &str, is_from_rule, expect| {
            assert_eq!(
                LetterCase::for_server(address.parse().unwrap(), is_from_rule),
                expect,
                "{address}"
            );
        };
        check("100.100.100.100", false, LetterCase::Lower);
        check("127.0.0.11", true, LetterCase::Lower);
        check("127.0.0.11", false, LetterCase::Random);
        check("192.0.2.53", true, LetterCase::RandomThenLower);
        check("192.0.2.53", false, LetterCase::Random);
    }
}
