//! Tries a shared service as a visitor would, and finds the cause if that fails (W4).
//!
//! A trial requests the front page under both of the gateway's addresses, and follows the redirects that stay in the
//! application. After an error it varies the request, to learn which header the application objects to. It only sends GET.
//!
//! Visitors reach a program on this machine from loopback. So a trial also comes from another address, to see whether that spares them a login.

use djdns_api::features::services::{
    share::{Proxy, Share},
    url::UrlHost,
    visit::{KnownApplication, Rejection, ServiceFault},
};
use djdns_base::key::PublicKey;
use djdns_http::{SERVER_NAME, upstream::BackendConnection};
use djdns_os::runtime::spawn_blocking;
use djdns_web::http::{AsyncStream, body::from_bytes, headers::get_str};
use http_body_util::BodyExt;
use hyper::{Request, header};
use tokio::{io::AsyncReadExt, time::timeout};
use url::{Position, Url};

use super::connector::ShareConnector;
use crate::{
    api::local_listeners,
    http::heads::HeaderRewriter,
    limits::{
        TRIAL_BODY_BYTES_MAX, TRIAL_GREETING_TIMEOUT, TRIAL_REDIRECTS_MAX, TRIAL_RESPONSE_TIMEOUT,
        TRIAL_TIMEOUT,
    },
    node::visits::{LastVisits, conditions::TrialConditions},
    share::VisitorIdentity,
    visit::{StatusClass, Visit},
};

/// The gateway's two addresses: a scheme, and what follows the name. The port is the default of the visitor's gateway.
const GATEWAY_URL_FORMS: [GatewayUrlForm<'static>; 2] =
    [("http", ".localhost:8055"), ("https", "")];

type GatewayUrlForm<'a> = (&'static str, &'a str);

/// The last response of a visit.
struct FrontPageResponse {
    status: u16,
    /// Whether it asks for a password.
    is_login: bool,
    application: Option<KnownApplication>,
}

impl FrontPageResponse {
    /// Whether the visitor is in the application.
    fn is_open(&self) -> bool {
        !self.is_login && StatusClass::from_status(self.status) != StatusClass::Error
    }

    /// Whether the application keeps the visitor out.
    fn is_guarded(&self) -> bool {
        self.is_login || self.status == 403
    }
}

/// Why a visit has no page.
enum TrialFailure {
    /// The server speaks first.
    Greeting,
    NotHttp,
    Closed,
    Timeout,
    Fault(ServiceFault),
}

/// One trial of a share.
pub(crate) struct ShareTrial {
    pub connector: ShareConnector,
    pub share: Share,
    /// This node, which is the visitor.
    pub node: PublicKey,
}

impl ShareTrial {
    /// Tries the share, and notes in `visits` for which program the result holds.
    pub(crate) async fn run(self, visits: &LastVisits) -> Visit {
        // They come first, so that a program that starts during the trial does not count as tried.
        let share = self.share.clone();
        let conditions = spawn_blocking(move || TrialConditions::observe(&share)).await;

        let visit = timeout(TRIAL_TIMEOUT, Box::pin(self.diagnose())).await;
        let visit = visit.unwrap_or_else(|_| self.classify_missing_response(Visit::Silent));
        if let Ok(conditions) = conditions {
            visits.record_trial(&self.share, conditions, visit.clone());
        }
        visit
    }

    async fn diagnose(&self) -> Visit {
        let proxy = self.share.proxy.clone().unwrap_or_else(|| Proxy::to(self.share.url()));
        let visit = match self.visit_both_addresses(&proxy).await {
            Ok(visit) if visit.fault().is_none() => return visit,
            Ok(visit @ Visit::Fails(ServiceFault::SkipsLogin)) => return visit,
            Ok(rejected) => rejected,
            Err(TrialFailure::Greeting) => {
                return self.classify_missing_response(Visit::OtherProtocol);
            }
            Err(TrialFailure::Timeout) => return self.classify_missing_response(Visit::Silent),
            Err(TrialFailure::NotHttp) => self.classify_missing_response(Visit::OtherProtocol),
            Err(TrialFailure::Closed) => self.classify_missing_response(Visit::Silent),
            Err(TrialFailure::Fault(fault)) => Visit::Fails(fault),
        };
        // A TLS server closes the connection, sends an alert, responds with status 400, or redirects to https.
        let may_need_tls = match visit.fault() {
            Some(ServiceFault::Rejected(it)) => {
                it.status == 400 && !it.checks_host && !it.refuses_forwarding
            }
            fault => !fault.is_some_and(ServiceFault::is_connection_failure),
        };
        if may_need_tls && !proxy.url.is_tls && self.works_with_tls(&proxy).await {
            return Visit::Fails(ServiceFault::NeedsTls(proxy.url.with_tls()));
        }
        visit
    }

    /// A port may speak any protocol, but a URL has to speak HTTP.
    fn classify_missing_response(&self, of_port: Visit) -> Visit {
        if self.share.proxy.is_some() { Visit::Fails(ServiceFault::NoResponse) } else { of_port }
    }

    async fn works_with_tls(&self, proxy: &Proxy) -> bool {
        let mut proxy = Proxy { url: proxy.url.with_tls(), ..proxy.clone() };
        if let Err(ServiceFault::OtherKey(hash)) = self.connector.open_url(&proxy).await {
            proxy.pin = Some(hash);
        }
        self.fetch_front_page(&proxy, GATEWAY_URL_FORMS[1]).await.is_ok()
    }

    async fn visit_both_addresses(&self, proxy: &Proxy) -> Result<Visit, TrialFailure> {
        if self.share.proxy.is_none() {
            self.check_no_greeting().await?;
        }
        let pages = [
            self.fetch_front_page(proxy, GATEWAY_URL_FORMS[0]).await?,
            self.fetch_front_page(proxy, GATEWAY_URL_FORMS[1]).await?,
        ];
        let skips_login = self.trusts_local_headers(proxy, &pages).await
            || Box::pin(self.trusts_loopback(proxy, &pages)).await;
        if skips_login && !self.share.allows_skipped_login {
            return Ok(Visit::Fails(ServiceFault::SkipsLogin));
        }
        let success = if skips_login { Visit::SkipsLogin } else { Visit::Works };

        let receptions = pages.each_ref().map(|page| StatusClass::from_status(page.status));
        let worse = usize::from(receptions[1] < receptions[0]);
        let reception = receptions[worse];
        if reception == StatusClass::Page {
            for gateway in &self.share.gateways {
                let suffix = format!(".{}", gateway.domain.to_host());
                let status = self.fetch_front_page(proxy, ("https", &suffix)).await?.status;
                if StatusClass::from_status(status) != StatusClass::Page {
                    let host = gateway.host_for_name(&self.share.name);
                    return Ok(Visit::Fails(ServiceFault::RefusesGateway { host, status }));
                }
            }
            return Ok(success);
        }
        let mut rejection = Rejection {
            status: pages[worse].status,
            below_localhost: receptions[0] == reception,
            with_https: receptions[1] == reception,
            checks_host: false,
            refuses_forwarding: false,
            application: pages[worse].application,
        };
        for (own_host, no_forwarding) in [(true, false), (false, true), (true, true)] {
            let varied = proxy.with_header_options(own_host, no_forwarding);
            if varied != *proxy
                && let Ok(page) = self.fetch_front_page(&varied, GATEWAY_URL_FORMS[worse]).await
                && StatusClass::from_status(page.status) > reception
            {
                (rejection.checks_host, rejection.refuses_forwarding) = (own_host, no_forwarding);
                rejection.application = rejection.application.or(page.application);
                return Ok(Visit::Fails(ServiceFault::Rejected(rejection)));
            }
        }
        if reception == StatusClass::NoPage {
            return Ok(success);
        }
        Ok(Visit::Fails(ServiceFault::Rejected(rejection)))
    }

    /// Whether the application lets visitors in only because their headers are those of local users. `pages` are its responses
    /// below `.localhost` and with https.
    async fn trusts_local_headers(&self, proxy: &Proxy, pages: &[FrontPageResponse; 2]) -> bool {
        let [local, remote] = pages;
        if !local.is_open() {
            return false;
        }
        if remote.is_guarded() {
            return true;
        }

        // The options of the share can hide that a visitor is remote.
        let plain = Proxy { host: None, omits_forwarding: false, ..proxy.clone() };
        proxy.hides_visitors()
            && self
                .fetch_front_page(&plain, GATEWAY_URL_FORMS[1])
                .await
                .is_ok_and(|page| page.is_login)
    }

    /// Whether the application lets visitors in only because their connections come from loopback.
    async fn trusts_loopback(&self, proxy: &Proxy, pages: &[FrontPageResponse; 2]) -> bool {
        // The form with https looks least like a local user.
        if let Some(open) = pages.iter().rposition(FrontPageResponse::is_open)
            && self.guards_other_addresses(proxy, GATEWAY_URL_FORMS[open]).await
        {
            return true;
        }

        // A shared port passes any bytes on, so its visitors can leave out the headers that show them to be remote.
        let bare = proxy.with_header_options(true, true);
        self.share.proxy.is_none()
            && self
                .fetch_front_page(&bare, GATEWAY_URL_FORMS[0])
                .await
                .is_ok_and(|page| page.is_open())
            && self.guards_other_addresses(&bare, GATEWAY_URL_FORMS[0]).await
    }

    /// Whether the application keeps out a request from an address that is not loopback. False if none can be made.
    async fn guards_other_addresses(&self, proxy: &Proxy, form: GatewayUrlForm<'_>) -> bool {
        let connector = self.connector.avoiding_loopback();
        let trial = ShareTrial { connector, share: self.share.clone(), node: self.node };
        trial.fetch_front_page(proxy, form).await.is_ok_and(|page| page.is_guarded())
    }

    /// Fails if the server speaks first, as ssh and mail servers do. They would log a request as an attack.
    async fn check_no_greeting(&self) -> Result<(), TrialFailure> {
        let mut socket =
            self.connector.open_port(self.share.port).await.map_err(TrialFailure::Fault)?;
        match timeout(TRIAL_GREETING_TIMEOUT, socket.read(&mut vec![0; TRIAL_BODY_BYTES_MAX])).await
        {
            Ok(Ok(1..)) => Err(TrialFailure::Greeting),
            _ => Ok(()),
        }
    }

    /// Opens the front page under one address.
    async fn fetch_front_page(
        &self,
        proxy: &Proxy,
        (scheme, suffix): GatewayUrlForm<'_>,
    ) -> Result<FrontPageResponse, TrialFailure> {
        let visitor = VisitorIdentity {
            node: self.node,
            is_guest: false,
            is_gateway: false,
            member: None,
            name: None,
        };
        let hosts: Vec<String> = self
            .share
            .gateways
            .iter()
            .map(|gateway| gateway.host_for_name(&self.share.name))
            .collect();
        let mut path = "/".to_owned();
        let mut visited = Vec::new();
        let mut has_cookie = false;
        loop {
            let request = Request::get(&path)
                .header(header::HOST, format!("{}{suffix}", self.share.name.to_host()))
                .header(header::USER_AGENT, "Mozilla/5.0 (compatible; djdns trial visit)")
                .header(header::ACCEPT, "text/html,*/*")
                .header("x-forwarded-proto", scheme);
            let (mut head, body) =
                request.body(from_bytes("")).map_err(|_| TrialFailure::Closed)?.into_parts();
            let translation = HeaderRewriter::new(&head.headers, &self.share.name, &hosts, proxy);
            translation.rewrite_request(&mut head, &visitor, false);
            if self.share.proxy.is_none() {
                head.headers.remove("djdns-node");
            }
            let mut upstream = BackendConnection::new(self.open_connection(proxy).await?)
                .await
                .map_err(|_| TrialFailure::Closed)?;
            let sending = upstream.send(Request::from_parts(head, body));
            let response = match timeout(TRIAL_RESPONSE_TIMEOUT, sending).await {
                Ok(Ok(response)) => response,
                Ok(Err(error)) if error.is_parse() => return Err(TrialFailure::NotHttp),
                Ok(Err(_)) => return Err(TrialFailure::Closed),
                Err(_) => return Err(TrialFailure::Timeout),
            };
            let (head, mut body) = response.into_parts();
            // The system does not show a daemon the programs of other accounts, such as a user's console.
            if get_str(&head.headers, "server") == Some(SERVER_NAME)
                && local_listeners(&self.share).next().is_some()
            {
                return Err(TrialFailure::Fault(ServiceFault::OwnPort(proxy.url.port)));
            }
            let location =
                get_str(&head.headers, "location").filter(|_| head.status.is_redirection());
            let next = location.and_then(|url| {
                resolve_redirect_path(
                    &path,
                    url,
                    translation.strip_own_origin(url).or_else(|| strip_loopback_origin(url)),
                )
            });
            has_cookie |= head.headers.contains_key(header::SET_COOKIE);
            visited.push(path.clone());
            let is_loop = next.as_ref().is_some_and(|next| visited.contains(next));
            match next {
                Some(next) if !is_loop && visited.len() <= TRIAL_REDIRECTS_MAX => path = next,
                // With a cookie, a browser may get another response.
                _ if is_loop && !has_cookie => {
                    return Err(TrialFailure::Fault(ServiceFault::RedirectLoop));
                }
                _ => {
                    let mut begin = Vec::new();
                    let read = async {
                        while begin.len() < TRIAL_BODY_BYTES_MAX
                            && let Some(Ok(frame)) = body.frame().await
                        {
                            begin.extend_from_slice(&frame.into_data().unwrap_or_default());
                        }
                    };
                    // The page may be a stream without an end.
                    let _ = timeout(TRIAL_GREETING_TIMEOUT * 4, read).await;
                    let application = KnownApplication::detect(&begin);
                    let status = head.status.as_u16();
                    let is_login = is_login_page(status, location.unwrap_or(&path), &begin);
                    return Ok(FrontPageResponse { status, is_login, application });
                }
            }
        }
    }

    async fn open_connection(&self, proxy: &Proxy) -> Result<Box<dyn AsyncStream>, TrialFailure> {
        if self.share.proxy.is_some() || proxy.url.is_tls {
            return self.connector.open_url(proxy).await.map_err(TrialFailure::Fault);
        }
        Ok(Box::new(self.connector.open_port(self.share.port).await.map_err(TrialFailure::Fault)?))
    }
}

/// Whether a response asks for a password. `url` is its path, or the place outside the application to which it redirects.
fn is_login_page(status: u16, url: &str, body: &[u8]) -> bool {
    let url = url.to_ascii_lowercase().replace(['-', '_'], "");
    let body = String::from_utf8_lossy(body).to_ascii_lowercase().replace(['"', '\''], "");

    status == 401
        || ["login", "logon", "signin", "auth"].iter().any(|word| url.contains(word))
        || body.contains("type=password")
}

/// The path to which a redirect from `path` leads, unless it leaves the application. `own` is the rest of an absolute URL
/// that names the application.
fn resolve_redirect_path(path: &str, location: &str, own: Option<&str>) -> Option<String> {
    let in_application = |rest: &str| {
        Url::parse(&format!(
            "http://application.invalid/{}",
            rest.strip_prefix('/').unwrap_or(rest)
        ))
        .ok()
    };
    let current = in_application(path)?;
    let next = own.map_or_else(|| current.join(location).ok(), in_application)?;
    if next.origin() != current.origin() {
        return None;
    }

    let next = &next[Position::BeforePath..Position::AfterQuery];
    Some(next.parse::<http::uri::PathAndQuery>().ok()?.to_string())
}

/// The rest of a URL with a loopback host. A visitor's gateway points a redirect to such a URL at the service.
fn strip_loopback_origin(url: &str) -> Option<&str> {
    let rest = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://"))?;
    let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let (host, _) = UrlHost::parse_with_port(authority).ok()?;
    let is_loopback = match &host {
        UrlHost::Address(address) => address.is_loopback(),
        UrlHost::Name(name) => name.to_host() == "localhost",
    };
    is_loopback.then_some(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_shows_in_status_address_or_form() {
        assert!(is_login_page(401, "/", b""));
        assert!(is_login_page(200, "/users/sign_in", b""));
        assert!(is_login_page(302, "https://id.example/oauth/authorize", b""));
        assert!(is_login_page(200, "/", b"<input TYPE='password'>"));
        assert!(!is_login_page(200, "/web/", b"<h1>Films</h1>"));
    }

    #[test]
    fn a_trial_stays_in_the_application() {
        let next = |location, own| resolve_redirect_path("/a/b?c=/d", location, own);
        assert_eq!(next("/login?next=/#top", None).unwrap(), "/login?next=/");
        assert_eq!(next("?lang=en", None).unwrap(), "/a/b?lang=en");
        assert_eq!(next("/c/../a b", None).unwrap(), "/a%20b");
        assert_eq!(next("./web/", None).unwrap(), "/a/web/");
        assert_eq!(next("../../app/", None).unwrap(), "/app/");
        assert_eq!(strip_loopback_origin("http://127.0.0.1:8000/app"), Some("/app"));
        assert_eq!(strip_loopback_origin("http://other.example/app"), None);
        assert_eq!(next("https://films.club?a", Some("?a")).unwrap(), "/?a");
        for location in
            ["https://other.example/", "//other.example", "mailto:a", "/\\other.example"]
        {
            assert_eq!(next(location, None), None, "{location}");
        }
    }
}
