//! Answers DNS messages: from pages at once, and from a resolver for names outside the pages.
//!
//! Every message takes the same way, whatever transport it came by. [`Face`] has hickory's part of it. The order is:
//! access, cookies and zone transfers, then pages, own names, special names, and last the resolver.
//!
//! Answers from pages never wait. A query for a page that is being downloaded waits a short while.

use std::{
    future::{Future, pending},
    net::{IpAddr, SocketAddr},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, Waker},
};

use arc_swap::ArcSwap;
use hickory_server::{
    net::{runtime::TokioTime, xfer::Protocol},
    server::{Request, RequestHandler},
};
use tokio::time::{sleep, timeout};

use super::{
    Access, Answer, Cookies, Face, Fetch, Query, QueryObserver, Rcode, Source, Transport, View,
    answer::{EDE_NOT_READY, EDE_NOT_SUPPORTED, EDE_OTHER, EDE_PROHIBITED, Lacking},
    cookie::Moment,
    face::Responder,
    fast_path::{self, FastPathOutcome, SimpleQuery, Written},
    follow::{self, Following},
    lookup::{CIRCLE, HOSTS_LOADING},
    options::{self, Client},
    query::{Fault, Keepalive},
    query_name::QueryName,
    response::Response,
    transfer::{Handled, Signing, Transfer, Transfers},
    web_names, wire,
};
use crate::limits::{
    HOSTS_PATIENCE, HOSTS_POLL_INTERVAL, MISS_PAGES_ON_THE_WAY_MAX, MISS_PATIENCE,
    UDP_ANSWER_BYTES_MAX,
};

#[doc(hidden)]
pub use super::resolver::Resolver as Outside;
pub use super::resolver::{Resolver, Seeking, Wanted};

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

/// What a transport has to do with a message.
pub(super) enum Begun {
    /// Nothing: it is not a query.
    Silence,
    /// Send this response, which comes from this source.
    Now(Vec<u8>, Source),
    /// Wait for the response.
    Later(Answering),
    /// Send the messages of a zone transfer.
    Transfer(Box<Transfer>),
}

/// A response that takes time, and where it comes from.
pub(super) type Answering = Pin<Box<dyn Future<Output = (Vec<u8>, Source)> + Send>>;

/// Answers DNS messages. Cheap to clone.
#[derive(Clone)]
pub struct Service(pub(super) Arc<Parts>);

/// Where answers come from, and what watches them.
#[derive(Clone)]
pub(super) struct Parts {
    pub(super) views: Arc<ArcSwap<View>>,
    pub(super) outside: Option<Arc<dyn Resolver>>,
    fetch: Option<Arc<dyn Fetch>>,
    pub(super) access: Arc<ArcSwap<Access>>,
    cookies: Option<Cookies>,
    pub(super) observer: Option<QueryObserver>,
    transfers: Option<Transfers>,
}

impl Service {
    /// Answers loopback clients from the newest of `views`. Without a resolver, names outside the pages are
    /// REFUSED.
    pub fn new(views: Arc<ArcSwap<View>>, outside: Option<Arc<dyn Resolver>>) -> Service {
        let (access, fetch, cookies, observer, transfers) = Default::default();
        Service(Arc::new(Parts { views, outside, fetch, access, cookies, observer, transfers }))
    }

    fn with(self, change: impl FnOnce(&mut Parts)) -> Service {
        let mut parts = Arc::unwrap_or_clone(self.0);
        change(&mut parts);
        Service(Arc::new(parts))
    }

    /// Adds a source for missing pages. Without one, names below missing pages fail at once.
    #[must_use]
    pub fn with_fetch(self, fetch: Arc<dyn Fetch>) -> Service {
        self.with(|parts| parts.fetch = Some(fetch))
    }

    /// Adds an access list, which can be replaced while serving. Clients that are not on it are REFUSED.
    #[must_use]
    pub fn with_access(self, access: Arc<ArcSwap<Access>>) -> Service {
        self.with(|parts| parts.access = access)
    }

    /// Adds DNS cookies (RFC 7873).
    #[must_use]
    pub fn with_cookies(self, cookies: Cookies) -> Service {
        self.with(|parts| parts.cookies = Some(cookies))
    }

    /// Adds counters and the query log.
    #[must_use]
    pub fn with_witness(self, observer: QueryObserver) -> Service {
        self.with(|parts| parts.observer = Some(observer))
    }

    /// Adds zone transfers for secondaries.
    #[must_use]
    pub fn with_transfers(self, transfers: Transfers) -> Service {
        self.with(|parts| parts.transfers = Some(transfers))
    }

    /// Answers a message if that needs no waiting. No input makes this panic.
    pub fn reply(&self, message: &[u8], client: Client) -> Reply {
        if client.transport != Transport::Udp
            && let Some(answer) = self.answer_fast(message, client)
        {
            return Reply::Now(answer);
        }
        match self.begin(message, client, None::<()>) {
            Begun::Silence => Reply::Silence,
            Begun::Now(answer, _) => Reply::Now(answer),
            Begun::Later(_) => Reply::Later,
            Begun::Transfer(_) => Reply::Now(self.refuse_transfer(message, client)),
        }
    }

    /// Does the same as [`Service::reply`], for transports that can carry a zone transfer.
    ///
    /// # Errors
    /// The transfer, if the query asks for one. [`Service::next_of`] makes its messages.
    pub fn reply_or_transfer(
        &self,
        message: &[u8],
        client: Client,
    ) -> Result<Reply, Box<Transfer>> {
        match self.begin(message, client, None::<()>) {
            Begun::Silence => Ok(Reply::Silence),
            Begun::Now(answer, _) => Ok(Reply::Now(answer)),
            Begun::Later(_) => Ok(Reply::Later),
            Begun::Transfer(transfer) => Err(transfer),
        }
    }

    /// The response to a query for which [`Service::reply`] returned [`Reply::Later`].
    pub async fn outside(&self, message: &[u8], client: Client) -> Vec<u8> {
        match self.begin(message, client, Some(())) {
            Begun::Now(answer, _) => answer,
            Begun::Later(answering) => answering.await.0,
            Begun::Silence | Begun::Transfer(_) => Vec::new(),
        }
    }

    /// Answers a message, and goes on in the returned future if that takes time. `room` is the permit for waiting, which
    /// the future holds. Without one, the future of an answer that is not known yet never ends.
    pub(super) fn begin(
        &self,
        message: &[u8],
        client: Client,
        room: Option<impl Send + 'static>,
    ) -> Begun {
        let from = SocketAddr::new(client.address, 0);
        let protocol = match client.transport {
            Transport::Udp => Protocol::Udp,
            _ => Protocol::Tcp,
        };
        let request = Request::from_bytes(message.to_vec(), from, protocol).ok();
        let Some(query) = Query::of(message, request.as_ref()) else {
            self.0.observer.iter().for_each(QueryObserver::silent);
            return Begun::Silence;
        };
        let Some(request) = request else {
            let view = self.0.views.load();
            let answer = self.at_once(&view, &query, client);
            let bytes = self.write(&query, &answer, client, self.arrival());
            return Begun::Now(bytes, answer.source);
        };
        let signing = match self.handled(&request, &query, client) {
            Handled::Not => Signing::None,
            Handled::Signed(signer) => Signing::Signer(signer),
            Handled::Answer(answer, signing) => {
                let bytes = self.write(&query, &answer, client, self.arrival());
                return Begun::Now(self.signed(&query, bytes, client, signing), answer.source);
            }
            Handled::Transfer(transfer) => {
                self.saw_transfer(&query, client);
                return Begun::Transfer(transfer);
            }
        };
        let service = self.clone();
        let mut answering: Answering = Box::pin(async move {
            let handler = Face::of(service.clone(), client.transport, room.is_some());
            let responder = Responder::new(&request);
            handler.handle_request::<_, TokioTime>(&request, responder.clone()).await;
            let (answer, source) = handler.finish(responder);
            if matches!(signing, Signing::None) {
                return (answer, source);
            }
            match Query::of(request.as_slice(), Some(&request)) {
                Some(query) => (service.signed(&query, answer, client, signing), source),
                None => (answer, source),
            }
        });
        match answering.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready((answer, source)) => Begun::Now(answer, source),
            Poll::Pending => Begun::Later(answering),
        }
    }

    /// Counts a zone transfer as one answer.
    fn saw_transfer(&self, query: &Query<'_>, client: Client) {
        let answer = Answer { source: Source::Page, ..Answer::default() };
        if let Some(observer) = &self.0.observer {
            observer.answered(query, &answer, client, false, self.arrival());
        }
    }

    /// The next message of a zone transfer; `None` after the last one.
    pub fn next_of(&self, transfer: &mut Transfer) -> Option<Vec<u8>> {
        self.0.transfers.as_ref()?.next(transfer)
    }

    /// The response to a request for a zone transfer, for transports that carry none.
    pub(super) fn refuse_transfer(&self, message: &[u8], client: Client) -> Vec<u8> {
        let answer = Answer::failed(Rcode::REFUSED, EDE_NOT_SUPPORTED, "zone transfers need TCP");
        self.write_to(message, &answer, client)
    }

    fn handled(&self, request: &Request, query: &Query<'_>, client: Client) -> Handled {
        let transfers = self.0.transfers.as_ref();
        transfers.map_or(Handled::Not, |it| it.handle(&self.0.views.load(), request, query, client))
    }

    /// Adds the TSIG record. If it does not fit, the response is truncated.
    fn signed(
        &self,
        query: &Query<'_>,
        mut answer: Vec<u8>,
        client: Client,
        signing: Signing,
    ) -> Vec<u8> {
        let Some(transfers) = &self.0.transfers else { return answer };
        if answer.len() + signing.octets() > client.transport.answer_bytes_max(query) {
            let question = query.question.as_ref();
            wire::truncate(&mut answer, question.map_or(0, |question| question.raw.len()));
        }
        transfers.sign(signing, &mut answer);
        answer
    }

    /// Answers a common query about a page by [`fast_path`], for all transports but UDP, whose workers do the same.
    pub(super) fn answer_fast(&self, message: &[u8], client: Client) -> Option<Vec<u8>> {
        let arrival = self.arrival();
        // The query log needs details that the fast path does not collect.
        if self.0.observer.as_ref().is_some_and(QueryObserver::is_logging) {
            return None;
        }
        let (answer, Written { rcode, source, .. }) = self.look(message, client)?;
        if let Some(observer) = &self.0.observer {
            observer.answered_at_once(client.transport, rcode, source, arrival);
        }
        Some(answer)
    }

    /// Answers a common UDP query about a page as [`Service::reply`] does, by [`fast_path`]. The answer is not counted.
    pub fn reply_at_once(&self, message: &[u8], client: IpAddr) -> Option<Vec<u8>> {
        let client = Client { address: client, transport: Transport::Udp };
        self.look(message, client).map(|(answer, _)| answer)
    }

    fn look(&self, message: &[u8], client: Client) -> Option<(Vec<u8>, Written)> {
        let mut path = QueryName::ROOT;
        let mut usual = SimpleQuery::read(message, &mut path)
            .filter(|_| self.0.access.load().allows(client.address))?;
        usual.is_on_stream = client.transport != Transport::Udp;
        self.give_cookie(&mut usual, client.address, &mut None);
        let (view, recursive) = (self.0.views.load(), self.0.outside.is_some());
        if web_names::may_lead_to_gateway(&view, usual.path, usual.qtype, client.address) {
            return None;
        }
        let mut room = [0; UDP_ANSWER_BYTES_MAX as usize];
        match fast_path::look(&view, &usual, recursive, &mut room) {
            FastPathOutcome::Written(written) => Some((room[..written.len].to_vec(), written)),
            FastPathOutcome::TooLong if usual.is_on_stream => {
                let mut room = Box::new([0; u16::MAX as usize]);
                match fast_path::look(&view, &usual, recursive, &mut room) {
                    FastPathOutcome::Written(written) => {
                        Some((room[..written.len].to_vec(), written))
                    }
                    _ => None,
                }
            }
            _ => None,
        }
    }

    /// Adds the cookie to the response if the query has one. The first cookie of a batch reads the clock.
    #[inline]
    pub(super) fn give_cookie<'s>(
        &'s self,
        usual: &mut SimpleQuery<'_>,
        client: IpAddr,
        moment: &mut Option<Moment<'s>>,
    ) {
        let (Some(cookies), Some(opt)) = (&self.0.cookies, &mut usual.opt) else { return };
        if let Some(cookie) = &opt.cookie {
            let moment = moment.get_or_insert_with(|| cookies.moment());
            opt.give(&moment.answer(cookie, client));
        }
    }

    /// SERVFAIL, for a query that is refused because too many are waiting.
    pub fn overloaded(&self, message: &[u8], client: Client) -> Vec<u8> {
        self.0.observer.iter().for_each(QueryObserver::overloaded);
        self.failed(
            message,
            client,
            EDE_OTHER,
            "too many queries are waiting for upstream resolvers",
        )
    }

    /// SERVFAIL, for a query that is still open when the server shuts down.
    pub fn stopping(&self, message: &[u8], client: Client) -> Vec<u8> {
        self.failed(message, client, EDE_NOT_READY, "the server is shutting down")
    }

    fn failed(&self, message: &[u8], client: Client, code: u16, text: &'static str) -> Vec<u8> {
        let mut answer = Answer::failed(Rcode::SERVFAIL, code, text);
        answer.recursive = true;
        self.write_to(message, &answer, client)
    }

    fn write_to(&self, message: &[u8], answer: &Answer<'_>, client: Client) -> Vec<u8> {
        let arrival = self.arrival();
        let query = Query::read(message);
        query.map_or_else(Vec::new, |query| self.write(&query, answer, client, arrival))
    }

    /// Finds the response to a query, which `message` is. Without `may_wait` it stays pending where that takes time.
    pub(super) async fn find(
        &self,
        query: &Query<'_>,
        message: &[u8],
        client: Client,
        may_wait: bool,
    ) -> Response {
        let arrival = self.arrival();
        let mut view = self.0.views.load_full();
        if view.awaits_hosts() && self.needs_hosts(&view, query, client) {
            if !may_wait {
                pending::<()>().await;
            }
            view = Box::pin(self.view_with_hosts()).await;
        }
        let mut patience = None;
        let mut pages_left = MISS_PAGES_ON_THE_WAY_MAX;
        let answer = loop {
            let begun = self.at_once(&view, query, client);
            let (fetch, lacking) = match self.awaited(begun, query, pages_left) {
                Ok(whole) => break whole,
                Err(awaited) => awaited,
            };
            if !may_wait {
                pending::<()>().await;
            }
            // A page that arrives may lead to another missing page. After a timeout the query is answered from the pages
            // that have arrived.
            let patience = patience.get_or_insert_with(|| Box::pin(sleep(MISS_PATIENCE)));
            let has_come = tokio::select! {
                has_come = fetch.wait(lacking) => has_come,
                () = patience => false,
            };
            pages_left = if has_come { pages_left - 1 } else { 0 };
            view = self.0.views.load_full();
        };
        let following = match self.followed(&view, answer, query, may_wait) {
            Ok(answer) => {
                let answer = self.without_circle(answer, query);
                return self.respond(query, &answer, client, arrival);
            }
            Err(following) => following,
        };
        let answer = self.without_circle(following.await.for_client(query, message), query);
        self.respond(query, &answer, client, arrival)
    }

    /// Whether the answer depends on the hosts file, which is still being loaded.
    fn needs_hosts(&self, view: &View, query: &Query<'_>, client: Client) -> bool {
        self.at_once(view, query, client).errors.iter().any(|error| error.text == HOSTS_LOADING)
    }

    /// The first view with the hosts file, or the newest one after [`HOSTS_PATIENCE`].
    async fn view_with_hosts(&self) -> Arc<View> {
        let loaded = async {
            while self.0.views.load().awaits_hosts() {
                sleep(HOSTS_POLL_INTERVAL).await;
            }
        };
        let _ = timeout(HOSTS_PATIENCE, loaded).await;
        self.0.views.load_full()
    }

    /// The answer itself, unless a missing page may change it soon.
    ///
    /// # Errors
    /// That page, and what fetches it.
    fn awaited<'v>(
        &self,
        answer: Answer<'v>,
        query: &Query<'_>,
        pages_left: usize,
    ) -> Result<Answer<'v>, (&dyn Fetch, Lacking)> {
        let may_come = pages_left > 0 && self.may_come(&answer, query);
        match self.0.fetch.as_deref().zip(answer.lacking.clone()) {
            Some(awaited) if may_come => Err(awaited),
            _ => Ok(answer),
        }
    }

    /// The answer to the query in `message`, however long it takes.
    pub async fn answer<'v>(
        &self,
        view: &'v View,
        query: &Query<'_>,
        message: &[u8],
        client: Client,
    ) -> Answer<'v> {
        match self.followed(view, self.at_once(view, query, client), query, true) {
            Ok(answer) => self.without_circle(answer, query),
            Err(following) => {
                self.without_circle(following.await.for_client(query, message), query)
            }
        }
    }

    /// The answer itself if it is whole.
    ///
    /// # Errors
    /// What resolves the rest of it, if it leads out of the pages.
    fn followed<'a, 'v: 'a>(
        &'a self,
        view: &'v View,
        answer: Answer<'v>,
        query: &Query<'_>,
        may_wait: bool,
    ) -> Result<Answer<'v>, Following<'a, 'v>> {
        let Some((outside, wanted)) = self.sought(&answer, query) else { return Ok(answer) };
        Err(match may_wait {
            true => follow::follow(view, answer, wanted, outside),
            false => follow::follow_known(view, answer, wanted, outside),
        })
    }

    /// Fails where aliases go in a circle: an authoritative server sends them, a resolver has nothing to say.
    fn without_circle<'v>(&self, answer: Answer<'v>, query: &Query<'_>) -> Answer<'v> {
        let is_resolved = query.recursion_desired && self.0.outside.is_some();
        if !is_resolved || !answer.errors.iter().any(|error| error.text == CIRCLE) {
            return answer;
        }
        let failed = Answer::failed(Rcode::SERVFAIL, EDE_OTHER, CIRCLE);
        Answer { source: answer.source, recursive: true, ..failed }
    }

    /// The resolver, and the query for it, if the answer leads out of the pages.
    fn sought(&self, answer: &Answer<'_>, query: &Query<'_>) -> Option<(&dyn Resolver, Wanted)> {
        let (outside, question) = (self.0.outside.as_deref()?, query.question.as_ref()?);
        if !follow::leads_out(answer, &question.path) || !query.recursion_desired {
            return None;
        }
        let dnssec_ok = query.edns.is_some_and(|edns| edns.dnssec_ok);
        let checking_disabled = query.checking_disabled;
        let (name, qtype) = (question.path, question.qtype);
        Some((outside, Wanted { name, qtype, dnssec_ok, checking_disabled }))
    }

    /// Whether a missing page may arrive soon and change this answer.
    pub(super) fn may_come(&self, answer: &Answer<'_>, query: &Query<'_>) -> bool {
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

    pub(super) fn at_once<'v>(
        &self,
        view: &'v View,
        query: &Query<'_>,
        client: Client,
    ) -> Answer<'v> {
        if !self.0.access.load().allows(client.address) {
            let text = "queries from your address are not allowed";
            return Answer::failed(Rcode::REFUSED, EDE_PROHIBITED, text);
        }
        let mut answer = self
            .by_options(query, client)
            .or_else(|| web_names::gateway_answer(view, query, client.address))
            .unwrap_or_else(|| Answer::of(view, query));
        answer.recursive = self.0.outside.is_some();
        answer
    }

    /// The answer to a query that its EDNS options alone decide.
    fn by_options(&self, query: &Query<'_>, client: Client) -> Option<Answer<'static>> {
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
        let is_good = !cookie.has_server_part() || cookies.knows(&cookie, client.address);
        Some(match is_good {
            true => Answer::default(),
            false => Answer::failed(
                Rcode::BADCOOKIE,
                EDE_OTHER,
                "the server cookie is invalid or expired",
            ),
        })
    }

    pub(super) fn arrival(&self) -> u64 {
        self.0.observer.as_ref().map_or(0, QueryObserver::arrival)
    }

    /// Writes the response to a query, and counts it with the latency since `arrival`.
    fn write(
        &self,
        query: &Query<'_>,
        answer: &Answer<'_>,
        client: Client,
        arrival: u64,
    ) -> Vec<u8> {
        self.respond(query, answer, client, arrival).write(query)
    }

    fn respond(
        &self,
        query: &Query<'_>,
        answer: &Answer<'_>,
        client: Client,
        arrival: u64,
    ) -> Response {
        let options = self.options(query, client);
        let response = Response::new(query, answer, client.transport, &options);
        if let Some(observer) = &self.0.observer {
            observer.answered(query, answer, client, response.is_truncated(), arrival);
        }
        response
    }
}

impl Answer<'_> {
    /// Clears AD, unless the client asked for it by AD or DO (RFC 6840 section 5.7).
    fn for_client(mut self, query: &Query<'_>, message: &[u8]) -> Self {
        let says_ad = message.get(3).is_some_and(|flags| flags & 0x20 != 0);
        self.authentic &= says_ad || query.edns.is_some_and(|edns| edns.dnssec_ok);
        self.recursive = true;
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{dns::Overrides, page::name::Name};

    #[tokio::test(start_paused = true)]
    async fn only_outside_names_wait_for_the_hosts_file() {
        let views = Arc::new(ArcSwap::from_pointee(View::new().awaiting_hosts()));
        let service = Service::new(views.clone(), None);
        let client = Client { address: [127, 0, 0, 1].into(), transport: Transport::Udp };
        let name = |text: &str| Name::parse(text).unwrap();
        let query = |text| {
            [&[0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0][..], name(text).wire(), &[0, 1, 0, 1]].concat()
        };
        assert!(matches!(service.reply(&query("localhost"), client), Reply::Now(_)));
        let blocked = query("ads.example");
        assert_eq!(service.reply(&blocked, client), Reply::Later);
        assert_eq!(service.outside(&blocked, client).await[3] & 0x0f, 2, "SERVFAIL in the end");
        let load = async {
            sleep(HOSTS_PATIENCE / 2).await;
            let mut hosts = Overrides::default();
            hosts.add(&name("ads.example"), [127, 0, 0, 9].into(), true);
            views.store(Arc::new(View::new().with_own_names(Arc::new(hosts))));
        };
        let (response, ()) = tokio::join!(service.outside(&blocked, client), load);
        assert!(response.ends_with(&[127, 0, 0, 9]), "{response:?}");
    }
}
