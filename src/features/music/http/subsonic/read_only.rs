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
    SubsonicServer, auth, document_response, handle_authenticated_call,
    handle_unauthenticated_call, method_from_path, preflight_response,
    query::{Query, SubsonicError},
    state::{SubsonicEnvironment, SubsonicState},
    writer::SubsonicWriter,
};
use crate::{
    http::gateway::{Answer, Library, with_header},
    limits::{CONTENT_IDLE, PLAYER_READ_ONLY_FORM_BYTES_MAX},
};

/// A request below `/rest/` that needs a password.
pub struct PlayerRequest {
    head: Parts,
    query: Query,
}

impl PlayerRequest {
    /// Reads a request. The error is the response to a request that is invalid, or needs no password.
    pub async fn read(request: Request<Incoming>) -> Result<PlayerRequest, Box<Answer>> {
        let (head, body) = request.into_parts();
        let form = match head.method {
            Method::OPTIONS => return Err(Box::new(preflight_response())),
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
            let refusal = SubsonicError::other("The request is incomplete, or too large");
            return Err(Box::new(document_response(SubsonicWriter::for_error(&query, &refusal))));
        }
        match handle_unauthenticated_call(method_from_path(head.uri.path()), &query) {
            Some(answer) => Err(Box::new(answer)),
            None => Ok(PlayerRequest { head, query }),
        }
    }

    pub fn has_password(&self, password: &str) -> bool {
        auth::sign_in(&self.query, Some(password)).is_ok()
    }

    /// The response if the request has none of the passwords.
    pub fn wrong_password_response(&self) -> Answer {
        let code = if self.query.get("apiKey").is_some() { 44 } else { 40 };
        let words = "Wrong username or password. The club's start page shows both";
        document_response(SubsonicWriter::for_error(
            &self.query,
            &SubsonicError(code, words.to_owned()),
        ))
    }

    /// The response to a client that has to wait before its password is checked.
    pub fn rate_limited_response(&self, seconds: u64) -> Answer {
        let refusal =
            SubsonicError::other("Too many wrong passwords from this address. Try again later");
        let mut answer = document_response(SubsonicWriter::for_error(&self.query, &refusal));
        *answer.status_mut() = StatusCode::TOO_MANY_REQUESTS;
        with_header(answer, header::RETRY_AFTER, &seconds.to_string())
    }
}

/// The read-only API for one library.
pub struct ReadOnlySubsonicApi(Arc<SubsonicServer>);

impl ReadOnlySubsonicApi {
    pub fn new(
        library: Arc<dyn Library>,
        host: Arc<dyn SubsonicEnvironment>,
    ) -> ReadOnlySubsonicApi {
        ReadOnlySubsonicApi(Arc::new(SubsonicServer::with_state(
            library,
            SubsonicState::read_only(host),
        )))
    }

    /// Answers a request whose password the caller has accepted.
    pub async fn serve_request(&self, request: Arc<PlayerRequest>) -> Answer {
        let server = self.0.clone();
        let job = move || {
            let PlayerRequest { head, query } = &*request;
            let method = method_from_path(head.uri.path());
            let is_head = head.method == Method::HEAD;
            handle_authenticated_call(
                method,
                query,
                &head.headers,
                is_head,
                &*server.library,
                &server.state,
            )
        };
        self.0.respond_on_worker_thread(job).await
    }
}
