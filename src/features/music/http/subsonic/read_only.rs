//! The API for a server that checks passwords itself, as the public gateway does. Players can save nothing, and see nothing that
//! the machine's own players have saved.

use std::sync::Arc;

use http_body_util::{BodyExt, Collected, Limited};
use hyper::{
    Method, Request, StatusCode,
    body::{Bytes, Incoming},
    header,
    http::request::Parts,
};
use tokio::time::timeout;

use super::{
    Server, auth, document, method_at, perform, preflight,
    query::{Query, Refusal},
    state::{Host, State},
    without_password,
    writer::Writer,
};
use crate::{
    features::music::{
        http::gateway::{Answer, Library, with},
        limits::PLAYER_READ_ONLY_FORM_BYTES_MAX,
    },
    limits::CONTENT_IDLE,
};

/// A request below `/rest/` that needs a password.
pub(crate) struct PlayerRequest {
    head: Parts,
    query: Query,
}

impl PlayerRequest {
    /// Reads a request. The error is the response to a request that is invalid, or needs no password.
    pub(crate) async fn read(request: Request<Incoming>) -> Result<PlayerRequest, Box<Answer>> {
        let (head, body) = request.into_parts();
        let form = match head.method {
            Method::OPTIONS => return Err(Box::new(preflight())),
            Method::POST => {
                let form = Limited::new(body, PLAYER_READ_ONLY_FORM_BYTES_MAX).collect();
                timeout(CONTENT_IDLE, form).await.ok().and_then(Result::ok).map(Collected::to_bytes)
            }
            _ => Some(Bytes::new()),
        };
        let in_url = head.uri.query().unwrap_or_default().as_bytes();
        let query = Query::read(&[in_url, b"&", form.as_deref().unwrap_or_default()].concat());
        // Each password is hashed with the salt, so a long salt would multiply the work.
        let is_long = |name: &str| query.get(name).is_some_and(|text| text.len() > 256);
        if form.is_none() || ["s", "t", "p"].into_iter().any(is_long) {
            let refusal = Refusal::other("The request is incomplete, or too large");
            return Err(Box::new(document(Writer::failed(&query, &refusal))));
        }
        match without_password(method_at(head.uri.path()), &query) {
            Some(answer) => Err(Box::new(answer)),
            None => Ok(PlayerRequest { head, query }),
        }
    }

    pub(crate) fn has_password(&self, password: &str) -> bool {
        auth::sign_in(&self.query, Some(password)).is_ok()
    }

    /// The response if the request has none of the passwords.
    pub(crate) fn wrong_password(&self) -> Answer {
        let code = if self.query.get("apiKey").is_some() { 44 } else { 40 };
        let words = "Wrong username or password. The club's start page shows both";
        document(Writer::failed(&self.query, &Refusal(code, words.to_owned())))
    }

    /// The response to a client that has to wait before its password is checked.
    pub(crate) fn too_many_attempts(&self, seconds: u64) -> Answer {
        let refusal = Refusal::other("Too many wrong passwords from this address. Try again later");
        let mut answer = document(Writer::failed(&self.query, &refusal));
        *answer.status_mut() = StatusCode::TOO_MANY_REQUESTS;
        with(answer, header::RETRY_AFTER, &seconds.to_string())
    }
}

/// The read-only API for one library.
pub(crate) struct ReadOnly(Arc<Server>);

impl ReadOnly {
    pub(crate) fn new(library: Arc<dyn Library>, host: Arc<dyn Host>) -> ReadOnly {
        ReadOnly(Arc::new(Server::with_state(library, State::read_only(host))))
    }

    /// Answers a request whose password the caller has accepted.
    pub(crate) async fn answer(&self, request: Arc<PlayerRequest>) -> Answer {
        let server = self.0.clone();
        let job = move || {
            let PlayerRequest { head, query } = &*request;
            let method = method_at(head.uri.path());
            let is_head = head.method == Method::HEAD;
            perform(method, query, &head.headers, is_head, &*server.library, &server.state)
        };
        self.0.work(job).await
    }
}
