//! Answers DNS messages: from pages at once, and from a resolver for names outside the pages.
//!
//! Every message takes the same way, whatever transport it came by, and hickory parses it once. The order is: signatures,
//! zone transfers and updates (`signed`), then access and cookies, pages, local names and blocks, special names, and last the resolver.
//! A well-formed query without a signature gets its response from `face`, which is hickory-server's request handler.
//!
//! Answers from pages never wait. A message that has to wait becomes a value (`waiting`), and its transport decides
//! whether there is capacity for it.
//!
//! hickory-proto alone encodes the other responses outside the fast path:
//!
//! - responses to signed or malformed messages, and zone transfers;
//! - responses to common UDP queries for outside names, and to queries that had to wait for a page or an upstream,
//!   because the listener limits these queries;
//! - responses with more than 59 records or 63 labels, which the builder would compress less;
//! - responses that fit only with compression, because hickory's own limit counts a name before it is compressed.

use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

use arc_swap::ArcSwap;
use djdns_os::limits::UDP_ANSWER_BYTES_MAX;
use hickory_server::net::xfer::Protocol;
use tokio::time::{sleep, timeout};

pub use super::hooks::AnswerOverride;
use super::{
    Access, Answer, Cookies, Fetch, Query, QueryObserver, Rcode, Source, Transport, View,
    answer::{EDE_NOT_READY, EDE_OTHER, EDE_PROHIBITED, MissingPage},
    cookie::Moment,
    fast_path,
    fast_path::{FastPathOutcome, SimpleQuery, WrittenAnswer},
    follow,
    follow::ServerPageFetcher,
    local::{Asker, Place, Verdict},
    lookup::ALIAS_LOOP_TEXT,
    options,
    options::Client,
    query::{Fault, Keepalive, parse_request},
    query_name::QueryName,
    response::DnsResponse,
    transfer::{Transfer, Transfers, tsig::ResponseSigner},
    wire,
};
use crate::limits::{
    HOSTS_LOAD_TIMEOUT, HOSTS_POLL_INTERVAL, MISS_PAGES_ON_THE_WAY_MAX, MISS_PATIENCE,
};

pub(super) mod face;
mod signed;
mod waiting;

use face::Face;
pub use signed::{
    MessageRoute, ParsedMessage, QueryingCredential, SignedMessageHandler, TsigParseResult,
};
use waiting::PendingQuery;
pub(super) use waiting::{CompletedResponse, PendingResponseFuture};
pub use waiting::{JobResult, PendingWork, QueryStartOutcome, SignedMessageJob};

pub use super::resolver::{LookupFuture, OutsideQuery, Resolver};

/// How a message is answered.
#[derive(Debug, PartialEq, Eq)]
pub enum Reply {
    /// Not at all: it is not a query.
    Silence,
    /// With this response.
    Now(Vec<u8>),
    /// Later: the name, or the target of an alias, must be forwarded, or its page may arrive soon.
    /// [`Service::outside`] returns the response.
    Later,
}

/// A transport's next step with a message.
pub enum MessageDispatch {
    /// Nothing, for this reason.
    Silence(&'static str),
    /// Send this response, which comes from this source.
    Now(Vec<u8>, Source),
    /// The response takes time. Nothing happens before [`PendingQuery::start`].
    WouldBlock(Box<PendingQuery>),
    /// Send the messages of a zone transfer. Only for [`TransportKind::Stream`].
    Transfer(Box<Transfer>),
}

/// How a message reaches the service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransportKind {
    /// A UDP datagram from this port.
    Datagram(u16),
    /// A TCP or TLS connection, which can carry a zone transfer.
    Stream,
    /// A request over HTTPS or QUIC, which has one response.
    Request,
    /// A function call that returns one response.
    Call,
}

/// The inputs of a response, apart from the query.
pub struct RequestContext {
    pub client: Client,
    pub signing: ResponseSigner,
    /// Set if a credential has signed a query for one of its names.
    pub reader: Option<Arc<QueryingCredential>>,
    /// The query has the AD flag.
    wants_ad: bool,
    /// For the latency.
    arrival: u64,
}

/// The text of the extended error for a query that cannot wait.
const OVERLOADED_TEXT: &str = "too many queries are waiting for upstream resolvers";
const STOPPING_TEXT: &str = "the server is shutting down";

/// Answers DNS messages. Cheap to clone.
#[derive(Clone)]
pub struct Service(pub(super) Arc<ServiceComponents>);

/// Where answers come from, and what watches them.
#[derive(Clone)]
pub(super) struct ServiceComponents {
    pub(super) views: Arc<ArcSwap<View>>,
    pub(super) outside: Option<Arc<dyn Resolver>>,
    fetch: Option<Arc<dyn Fetch>>,
    pub(super) access: Arc<ArcSwap<Access>>,
    cookies: Option<Cookies>,
    pub(super) observer: Option<QueryObserver>,
    transfers: Option<Transfers>,
    signed_handler: Option<Arc<dyn SignedMessageHandler>>,
    answer_override: Option<AnswerOverride>,
}

impl Service {
    /// Answers loopback clients from the newest of `views`. Without a resolver, names outside the pages are
    /// REFUSED.
    pub fn new(views: Arc<ArcSwap<View>>, outside: Option<Arc<dyn Resolver>>) -> Service {
        Service(Arc::new(ServiceComponents {
            views,
            outside,
            fetch: None,
            access: Arc::default(),
            cookies: None,
            observer: None,
            transfers: None,
            signed_handler: None,
            answer_override: None,
        }))
    }

    fn with_components(self, change: impl FnOnce(&mut ServiceComponents)) -> Service {
        let mut parts = Arc::unwrap_or_clone(self.0);
        change(&mut parts);
        Service(Arc::new(parts))
    }

    /// Adds a source for missing pages. Without one, names below missing pages fail at once.
    #[must_use]
    pub fn with_fetch(self, fetch: Arc<dyn Fetch>) -> Service {
        self.with_components(|parts| parts.fetch = Some(fetch))
    }

    /// Adds an access list, which can be replaced while serving. Clients that are not on it are REFUSED.
    #[must_use]
    pub fn with_access(self, access: Arc<ArcSwap<Access>>) -> Service {
        self.with_components(|parts| parts.access = access)
    }

    /// Adds DNS cookies (RFC 7873).
    #[must_use]
    pub fn with_cookies(self, cookies: Cookies) -> Service {
        self.with_components(|parts| parts.cookies = Some(cookies))
    }

    /// Adds counters and the query log.
    #[must_use]
    pub fn with_witness(self, observer: QueryObserver) -> Service {
        self.with_components(|parts| parts.observer = Some(observer))
    }

    /// Adds zone transfers for secondaries.
    #[must_use]
    pub fn with_transfers(self, transfers: Transfers) -> Service {
        self.with_components(|parts| parts.transfers = Some(transfers))
    }

    /// Adds the handler of signed messages.
    #[must_use]
    pub fn with_signed_handler(self, handler: Arc<dyn SignedMessageHandler>) -> Service {
        self.with_components(|parts| parts.signed_handler = Some(handler))
    }

    /// Adds answers that replace those of the pages.
    #[must_use]
    pub fn with_answer_override(self, answer: AnswerOverride) -> Service {
        self.with_components(|parts| parts.answer_override = Some(answer))
    }

    /// Answers a message if that needs no waiting. No input makes this panic.
    pub fn reply(&self, message: &[u8], client: Client) -> Reply {
        if client.transport != Transport::Udp
            && let Some(answer) = self.answer_by_fast_path(message, client)
        {
            return Reply::Now(answer);
        }
        match self.dispatch_message(message, client, TransportKind::Call) {
            MessageDispatch::Now(answer, _) => Reply::Now(answer),
            MessageDispatch::WouldBlock(_) => Reply::Later,
            MessageDispatch::Silence(_) | MessageDispatch::Transfer(_) => Reply::Silence,
        }
    }

    /// The response to a query for which [`Service::reply`] returned [`Reply::Later`].
    pub async fn outside(&self, message: &[u8], client: Client) -> Vec<u8> {
        match self.dispatch_message(message, client, TransportKind::Call) {
            MessageDispatch::Now(answer, _) => answer,
            MessageDispatch::WouldBlock(waiting) => {
                waiting.run_without_limits().await.into_response().0
            }
            MessageDispatch::Silence(_) | MessageDispatch::Transfer(_) => Vec::new(),
        }
    }

    /// Parses a message, and answers it if that needs no waiting.
    pub fn dispatch_message(
        &self,
        message: &[u8],
        client: Client,
        via: TransportKind,
    ) -> MessageDispatch {
        let from = SocketAddr::new(client.address, 0);
        let protocol = match client.transport {
            Transport::Udp => Protocol::Udp,
            _ => Protocol::Tcp,
        };
        let request = parse_request(message, from, protocol);
        let Some(query) = Query::from_request(message, request.as_ref()) else {
            self.0.observer.iter().for_each(QueryObserver::record_ignored_message);
            return MessageDispatch::Silence("not a DNS query");
        };

        // A protocol error, which closes the connection (RFC 9250 section 5.5.2).
        if (via, client.transport) == (TransportKind::Request, Transport::Quic)
            && query.edns.is_some_and(|edns| edns.keepalive != Keepalive::NotAsked)
        {
            return MessageDispatch::Silence("edns-tcp-keepalive is not allowed over QUIC");
        }

        let mut exchange = self.new_request_context(message, client);
        let route = self.verify_and_route(message, request.as_ref(), &query, &mut exchange, via);
        let is_plain = matches!(exchange.signing, ResponseSigner::None) && query.fault.is_none();
        let write = |response: DnsResponse| {
            (self.encode_and_sign(&query, &response, client, &exchange.signing), response.source)
        };

        let response = match (route, &request) {
            (MessageRoute::Query, Some(request)) if is_plain => {
                Face::answer_now(self, request, client.transport).ok_or(PendingWork::Query)
            }
            (MessageRoute::Query, _) => {
                self.try_respond_now(&query, &exchange).map(write).ok_or(PendingWork::Query)
            }
            (MessageRoute::Answer(answer), _) => {
                Ok(write(self.build_and_count_response(&query, &answer, &exchange)))
            }
            (MessageRoute::Wait(work), _) => Err(work),
            (MessageRoute::TooLong, _) => return self.send_client_to_tcp(&query, &exchange),
            (MessageRoute::Transfer(transfer), _) => {
                self.count_transfer(&query, &exchange);
                return MessageDispatch::Transfer(transfer);
            }
        };

        match response {
            Ok((bytes, source)) => MessageDispatch::Now(bytes, source),
            Err(work) => {
                MessageDispatch::WouldBlock(PendingQuery::new(self.clone(), &query, exchange, work))
            }
        }
    }

    /// Takes a common query for a name outside the pages. It is likely to wait, so no answer is looked for first.
    pub(super) fn defer_forwarded_query(
        &self,
        simple: &SimpleQuery<'_>,
        client: Client,
    ) -> Box<PendingQuery> {
        let exchange = self.new_request_context(simple.header, client);
        PendingQuery::new(self.clone(), &simple.to_query(), exchange, PendingWork::Query)
    }

    /// The exchange of an unsigned message that arrives now.
    fn new_request_context(&self, message: &[u8], client: Client) -> RequestContext {
        let wants_ad = wire::has_ad_flag(message);
        let arrival = self.arrival_time();
        RequestContext { client, signing: ResponseSigner::None, reader: None, wants_ad, arrival }
    }

    /// Counts a zone transfer as one answer.
    fn count_transfer(&self, query: &Query<'_>, exchange: &RequestContext) {
        let answer = Answer { source: Source::Page, ..Answer::default() };
        if let Some(observer) = &self.0.observer {
            observer.record_answer(query, &answer, exchange.client, false, exchange.arrival);
        }
    }

    /// The next message of a zone transfer; `None` after the last one.
    pub fn next_of(&self, transfer: &mut Transfer) -> Option<Vec<u8>> {
        self.0.transfers.as_ref()?.next_message(transfer)
    }

    /// Answers a common query about a page by [`fast_path`], for all transports but UDP, whose workers do the same.
    pub fn answer_by_fast_path(&self, message: &[u8], client: Client) -> Option<Vec<u8>> {
        let arrival = self.arrival_time();
        // The query log needs details that the fast path does not collect.
        if self.0.observer.as_ref().is_some_and(QueryObserver::is_logging) {
            return None;
        }

        let (answer, WrittenAnswer { rcode, source, .. }) = self.try_fast_path(message, client)?;
        if let Some(observer) = &self.0.observer {
            observer.record_fast_path_answer(client.transport, rcode, source, arrival);
        }
        Some(answer)
    }

    fn try_fast_path(&self, message: &[u8], client: Client) -> Option<(Vec<u8>, WrittenAnswer)> {
        let mut path = QueryName::ROOT;
        let mut simple = SimpleQuery::parse(message, &mut path)
            .filter(|_| self.0.access.load().allows(client.address))?;
        simple.is_on_stream = client.transport != Transport::Udp;
        self.add_response_cookie(&mut simple, client.address, &mut None);

        let view = self.0.views.load();
        let recursive = self.0.outside.is_some();
        if view.may_answer_with_gateway(simple.path, simple.qtype, client.address) {
            return None;
        }

        let mut buffer = [0; UDP_ANSWER_BYTES_MAX as usize];
        match fast_path::try_fast_path(&view, &simple, recursive, &mut buffer) {
            FastPathOutcome::Written(written) => Some((buffer[..written.len].to_vec(), written)),
            FastPathOutcome::Outside => {
                let written = fast_path::answer_if_blocked(
                    &view,
                    &simple,
                    client.address,
                    recursive,
                    &mut buffer,
                )?;
                Some((buffer[..written.len].to_vec(), written))
            }
            FastPathOutcome::TooLong if simple.is_on_stream => {
                let mut buffer = Box::new([0; u16::MAX as usize]);
                match fast_path::try_fast_path(&view, &simple, recursive, &mut buffer) {
                    FastPathOutcome::Written(written) => {
                        Some((buffer[..written.len].to_vec(), written))
                    }
                    _ => None,
                }
            }
            _ => None,
        }
    }

    /// Adds the cookie to the response if the query has one. The first cookie of a batch reads the clock.
    #[inline]
    pub(super) fn add_response_cookie<'s>(
        &'s self,
        simple: &mut SimpleQuery<'_>,
        client: IpAddr,
        moment: &mut Option<Moment<'s>>,
    ) {
        let (Some(cookies), Some(opt)) = (&self.0.cookies, &mut simple.opt) else { return };
        if let Some(cookie) = &opt.cookie {
            let moment = moment.get_or_insert_with(|| cookies.moment());
            opt.set_response_cookie(&moment.answer(cookie, client));
        }
    }

    fn servfail_for_query(
        &self,
        query: &Query<'_>,
        exchange: &RequestContext,
        code: u16,
        text: &'static str,
    ) -> Vec<u8> {
        let answer = Answer { recursive: true, ..Answer::failed(Rcode::SERVFAIL, code, text) };
        let response = self.build_and_count_response(query, &answer, exchange);
        self.encode_and_sign(query, &response, exchange.client, &exchange.signing)
    }

    /// The response to a query. `None`: it depends on the hosts file, a missing page or an upstream resolver, and
    /// [`Service::resolve_query`] has to wait for it.
    fn try_respond_now(&self, query: &Query<'_>, exchange: &RequestContext) -> Option<DnsResponse> {
        let view = exchange.view_for_query(self.0.views.load_full());
        let mut answer = self.answer_from_view(&view, query, exchange);
        if (view.local().is_hosts_file_pending() && answer.needs_hosts_file())
            || self.may_missing_page_arrive(&answer, query)
        {
            return None;
        }

        if let Some((outside, wanted)) = self.query_to_forward(&answer, query, exchange) {
            answer = follow::follow_cached_aliases(&view, answer, wanted, outside)?;
            if self.may_missing_page_arrive(&answer, query) {
                return None;
            }
            answer.recursive = true;
        }

        Some(self.build_and_count_response(query, &self.fail_alias_loop(answer, query), exchange))
    }

    /// The response to a query, however long it takes.
    async fn resolve_query(&self, query: &Query<'_>, exchange: &RequestContext) -> DnsResponse {
        let mut view = exchange.view_for_query(self.0.views.load_full());
        if view.local().is_hosts_file_pending()
            && self.answer_from_view(&view, query, exchange).needs_hosts_file()
        {
            view = exchange.view_for_query(Box::pin(self.wait_for_hosts_file()).await);
        }

        let mut deadline = None;
        let mut pages_left = MISS_PAGES_ON_THE_WAY_MAX;
        loop {
            let begun = self.answer_from_view(&view, query, exchange);
            let (fetch, lacking) = match self.check_for_missing_page(begun, query, pages_left) {
                Ok(begun) => {
                    // An alias from an upstream resolver, or from a delegated server, may lead into a missing page.
                    let left = if begun.lacking.is_none() { pages_left } else { 0 };
                    let answer = self.resolve_outside_pages(&view, begun, query, exchange).await;
                    match self.check_for_missing_page(answer, query, left) {
                        Ok(answer) => {
                            return self.build_and_count_response(query, &answer, exchange);
                        }
                        Err(awaited) => awaited,
                    }
                }
                Err(awaited) => awaited,
            };

            // A page that arrives may lead to another missing page. After a timeout the query is answered from the pages
            // that have arrived.
            let deadline = deadline.get_or_insert_with(|| Box::pin(sleep(MISS_PATIENCE)));
            let has_arrived = tokio::select! {
                has_arrived = fetch.wait(lacking) => has_arrived,
                () = deadline => false,
            };
            pages_left = if has_arrived { pages_left - 1 } else { 0 };
            view = exchange.view_for_query(self.0.views.load_full());
        }
    }

    /// The first view with the hosts file, or the newest one after [`HOSTS_LOAD_TIMEOUT`].
    async fn wait_for_hosts_file(&self) -> Arc<View> {
        let loaded = async {
            while self.0.views.load().local().is_hosts_file_pending() {
                sleep(HOSTS_POLL_INTERVAL).await;
            }
        };
        let _ = timeout(HOSTS_LOAD_TIMEOUT, loaded).await;
        self.0.views.load_full()
    }

    /// The answer itself, unless a missing page may change it soon.
    ///
    /// # Errors
    /// That page, and what fetches it.
    fn check_for_missing_page<'v>(
        &self,
        answer: Answer<'v>,
        query: &Query<'_>,
        pages_left: usize,
    ) -> Result<Answer<'v>, (&dyn Fetch, MissingPage)> {
        let may_come = pages_left > 0 && self.may_missing_page_arrive(&answer, query);
        match self.0.fetch.as_deref().zip(answer.lacking.clone()) {
            Some(awaited) if may_come => Err(awaited),
            _ => Ok(answer),
        }
    }

    /// Resolves the rest of an answer that leads out of the pages.
    async fn resolve_outside_pages<'v>(
        &self,
        view: &'v View,
        answer: Answer<'v>,
        query: &Query<'_>,
        exchange: &RequestContext,
    ) -> Answer<'v> {
        let pages =
            self.0.fetch.as_deref().map(|fetch| ServerPageFetcher { fetch, views: &self.0.views });
        let following = match self.query_to_forward(&answer, query, exchange) {
            Some((outside, wanted)) => follow::follow_aliases(view, answer, wanted, outside, pages),
            None => return self.fail_alias_loop(answer, query),
        };
        self.fail_alias_loop(Answer { recursive: true, ..following.await }, query)
    }

    /// Turns a loop of aliases into SERVFAIL when acting as a resolver. An authoritative server sends the aliases.
    fn fail_alias_loop<'v>(&self, answer: Answer<'v>, query: &Query<'_>) -> Answer<'v> {
        let is_resolved = query.recursion_desired && self.0.outside.is_some();
        let asked = query.question.as_ref().map(|question| &question.path);
        if !is_resolved || !asked.is_some_and(|asked| follow::ends_in_loop(&answer, asked)) {
            return answer;
        }
        let failed = Answer::failed(Rcode::SERVFAIL, EDE_OTHER, ALIAS_LOOP_TEXT);
        Answer { source: answer.source, recursive: true, ..failed }
    }

    /// The resolver, and the query for it, if the answer leads out of the pages.
    fn query_to_forward(
        &self,
        answer: &Answer<'_>,
        query: &Query<'_>,
        exchange: &RequestContext,
    ) -> Option<(&dyn Resolver, OutsideQuery)> {
        let outside = self.0.outside.as_deref()?;
        let question = query.question.as_ref()?;
        if !follow::continues_outside_pages(answer, &question.path) || !query.recursion_desired {
            return None;
        }
        // A credential reads back the NS records that it wrote, so it gets the referral (U3). Its tool may leave RD set.
        if exchange.reader.is_some() && answer.outside.is_none() {
            return None;
        }

        let dnssec_ok = query.edns.is_some_and(|edns| edns.dnssec_ok);
        let checking_disabled = query.checking_disabled;
        Some((
            outside,
            OutsideQuery {
                name: question.path,
                qtype: question.qtype,
                dnssec_ok,
                checking_disabled,
            },
        ))
    }

    /// Whether a missing page may arrive soon and change this answer.
    pub(super) fn may_missing_page_arrive(&self, answer: &Answer<'_>, query: &Query<'_>) -> bool {
        let lacking = answer.lacking.as_ref().filter(|_| query.recursion_desired);
        let pair = self.0.fetch.as_deref().zip(lacking);
        pair.is_some_and(|(fetch, lacking)| fetch.is_worth_waiting(lacking))
    }

    /// The EDNS options that the response has for this client.
    pub fn options(&self, query: &Query<'_>, client: Client) -> Vec<wire::EdnsOption> {
        options::for_client(query, client, self.0.cookies.as_ref())
    }

    /// The views that queries are answered from.
    pub fn views(&self) -> &Arc<ArcSwap<View>> {
        &self.0.views
    }

    fn answer_from_view<'v>(
        &self,
        view: &'v View,
        query: &Query<'_>,
        exchange: &RequestContext,
    ) -> Answer<'v> {
        let client = exchange.client;
        if !self.0.access.load().allows(client.address) {
            let text = "queries from your address are not allowed";
            return Answer::failed(Rcode::REFUSED, EDE_PROHIBITED, text);
        }

        // Clients that sign manage or copy the page, so they get its own records.
        let is_signed = !matches!(exchange.signing, ResponseSigner::None);
        let asker = Asker::of_client(client.address, query.recursion_desired, is_signed);
        let feature_answer = || {
            let answer = self.0.answer_override?(view, query, client.address)?;
            let question = query.question.as_ref()?;
            match view.local().decide(&question.path, question.qtype, Place::InPage, asker) {
                Verdict::Local(entry) if !entry.decides(question.qtype) => Some(answer),
                Verdict::Local(_) | Verdict::Blocked(_) => None,
                Verdict::Passed | Verdict::Untouched => Some(answer),
            }
        };
        let mut answer = self
            .answer_from_edns_options(query, client)
            .or_else(|| if is_signed { None } else { feature_answer() })
            .unwrap_or_else(|| Answer::of_asker(view, query, asker));

        if !query.recursion_desired
            && !is_signed
            && !client.address.to_canonical().is_loopback()
            && let Some(question) = &query.question
        {
            view.substitute_public_nameservers(&mut answer, &question.path);
        }
        // That page need not be trusted here.
        answer.authentic &= !is_signed;
        // They also get the SOA and NS of a demonstration root.
        if is_signed
            && answer.outside.is_some_and(|name| name.labels() == 0)
            && answer.source == Source::Page
        {
            answer.outside = None;
        }
        answer.recursive = self.0.outside.is_some();
        answer
    }

    /// The answer to a query that its EDNS options alone decide.
    fn answer_from_edns_options(
        &self,
        query: &Query<'_>,
        client: Client,
    ) -> Option<Answer<'static>> {
        let edns = query.edns.filter(|_| matches!(query.fault, None | Some(Fault::Questions)))?;
        if edns.keepalive == Keepalive::Malformed && client.transport.has_keepalive() {
            let text = "edns-tcp-keepalive must have no data in a query";
            return Some(Answer::failed(Rcode::FORMERR, EDE_OTHER, text));
        }

        // A query without a question asks for a check of its cookie (RFC 7873 section 5.4).
        let (None, Some(cookies), Some(cookie)) = (&query.question, &self.0.cookies, edns.cookie)
        else {
            return None;
        };
        let is_valid = !cookie.has_server_part() || cookies.knows(&cookie, client.address);
        if is_valid {
            return Some(Answer::default());
        }

        let text = "the server cookie is invalid or expired";
        Some(Answer::failed(Rcode::BADCOOKIE, EDE_OTHER, text))
    }

    pub(super) fn arrival_time(&self) -> u64 {
        self.0.observer.as_ref().map_or(0, QueryObserver::arrival_time)
    }

    /// Makes the response to a query, and counts it.
    fn build_and_count_response(
        &self,
        query: &Query<'_>,
        answer: &Answer<'_>,
        exchange: &RequestContext,
    ) -> DnsResponse {
        let refusal = answer.refuse_link();
        let answer = refusal.as_ref().unwrap_or(answer);

        let RequestContext { client, arrival, .. } = *exchange;
        let options = self.options(query, client);
        let response = DnsResponse::new(query, answer, client.transport, &options)
            // A credential reads its page whether or not the page is trusted.
            .with_ad_flag(
                answer.has_ad_flag(query, exchange.wants_ad) && exchange.reader.is_none(),
            );
        if let Some(observer) = &self.0.observer {
            observer.record_answer(query, answer, client, response.is_truncated(), arrival);
        }
        response
    }

    /// Writes and signs a response. If the TSIG record does not fit, the response is truncated (RFC 8945 section 5.3).
    fn encode_and_sign(
        &self,
        query: &Query<'_>,
        response: &DnsResponse,
        client: Client,
        signing: &ResponseSigner,
    ) -> Vec<u8> {
        let mut bytes = response.to_wire(query);
        if matches!(signing, ResponseSigner::None) {
            return bytes;
        }

        if bytes.len() + signing.max_overhead_bytes() > client.transport.answer_bytes_max(query) {
            let question = query.question.as_ref();
            wire::truncate(&mut bytes, question.map_or(0, |question| question.raw.len()));
        }

        match (&self.0.signed_handler, &self.0.transfers) {
            (Some(handler), _) => signing.sign_response(&mut bytes, handler.signing_time()),
            (None, Some(transfers)) => signing.sign_response(&mut bytes, transfers.now()),
            // Without both there are no keys.
            (None, None) => {}
        }
        bytes
    }
}

impl Answer<'_> {
    /// Whether the answer depends on the hosts file, which is still being loaded.
    fn needs_hosts_file(&self) -> bool {
        // An answer that waits for a page has the same code.
        self.lacking.is_none() && self.errors.iter().any(|error| error.code == EDE_NOT_READY)
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use djdns_page::name::Name;

    use super::*;
    use crate::{
        local::{LocalNamesBuilder, LocalPolicy},
        shutdown::ShutdownSignal,
    };

    #[tokio::test(start_paused = true)]
    async fn only_outside_names_wait_for_the_hosts_file() {
        let views =
            Arc::new(ArcSwap::from_pointee(View::new().with_local(&LocalPolicy::await_hosts_file)));
        let service = Service::new(views.clone(), None);
        let client = Client { address: [127, 0, 0, 1].into(), transport: Transport::Udp };
        let name = |text: &str| Name::parse(text).unwrap();
        let query = |text| {
            [&[0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0][..], name(text).wire(), &[0, 1, 0, 1]].concat()
        };
        assert_matches!(service.reply(&query("localhost"), client), Reply::Now(_));
        let blocked = query("ads.example");
        assert_eq!(service.reply(&blocked, client), Reply::Later);
        assert_eq!(service.outside(&blocked, client).await[3] & 0x0f, 2, "SERVFAIL in the end");
        let load = async {
            sleep(HOSTS_LOAD_TIMEOUT / 2).await;
            let mut hosts = LocalNamesBuilder::default();
            hosts.add_host(&name("ads.example"), [127, 0, 0, 9].into(), true);
            let hosts = Arc::new(hosts.finish());
            views.store(Arc::new(View::new().with_local(&|local| local.set_names(hosts.clone()))));
        };
        let (response, ()) = tokio::join!(service.outside(&blocked, client), load);
        assert!(response.ends_with(&[127, 0, 0, 9]), "{response:?}");
    }

    #[test]
    fn a_query_without_a_permit_is_told_why_it_fails() {
        let views =
            Arc::new(ArcSwap::from_pointee(View::new().with_local(&LocalPolicy::await_hosts_file)));
        let client = Client { address: [127, 0, 0, 1].into(), transport: Transport::Stream };
        let header = [0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1];
        let opt = [0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0];
        let query = [&header[..], b"\x03ads\x07example\0\0\x01\0\x01", &opt].concat();
        let dispatch =
            Service::new(views, None).dispatch_message(&query, client, TransportKind::Stream);
        let MessageDispatch::WouldBlock(pending) = dispatch else { panic!("it does not wait") };

        let shutdown = ShutdownSignal::from_receiver(tokio::sync::watch::channel(()).1);
        let QueryStartOutcome::Now(response) = pending.start(None, &shutdown) else {
            panic!("it waits")
        };
        let (response, _) = response.into_response();
        assert_eq!(response[3] & 0x0f, 2, "SERVFAIL");
        assert!(
            response.ends_with(&[&EDE_OTHER.to_be_bytes(), OVERLOADED_TEXT.as_bytes()].concat())
        );
    }
}
