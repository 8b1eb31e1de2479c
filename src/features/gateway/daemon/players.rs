//! The Subsonic API at the public gateway's own domain (W7). A player signs in with the password of a pass, never with a cookie.
//!
//! That password also ends when the gateway gets a new node key. The password of `djdns track player` does not work here.

use std::{
    net::IpAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use bytes::Bytes;
use djdns_base::{key::RawKey, util::mutex::lock};
use djdns_music::http::{
    gateway::{Answer, Content},
    subsonic::read_only::PlayerRequest,
};
use djdns_node::Node;
use djdns_page::name::Name;
use djdns_web::http::body::BodyError;
use futures_util::future::BoxFuture;
use http_body_util::BodyExt;
use hyper::{
    Request, Response,
    body::{Frame, Incoming, SizeHint},
};

use super::{
    guesses::SignInResult,
    passes::{self, PassService},
};
use crate::{http::Body, node::passes::find_bearer_by_password, pass::GatewayScope};

/// Answers a request below `/rest/`.
pub(super) async fn serve_subsonic_request(
    passes: &Arc<PassService>,
    domain: &Name,
    request: Request<Incoming>,
    client: IpAddr,
) -> Response<Body> {
    let request = match PlayerRequest::read(request).await {
        Ok(request) => Arc::new(request),
        Err(answer) => return to_gateway_response(*answer),
    };
    let shared = passes.clone();
    let asked = request.clone();
    let sign_in = move |node: &Node, scope: &GatewayScope| {
        let search = |is_allowed: &dyn Fn(&RawKey) -> bool| {
            find_bearer_by_password(node, scope, is_allowed, &|password| {
                asked.has_password(password)
            })
        };
        // Held during the search, so that simultaneous guesses are counted too.
        lock(&shared.guesses).try_sign_in(client, &search, node.tick())
    };
    match passes::run_credential_check(passes.node.clone(), sign_in).await {
        Some(SignInResult::Accepted(bearer)) => {
            let end =
                Some(passes::wait_until_pass_ends(passes.node.clone(), domain.clone(), bearer));
            passes
                .music
                .serve_request(request)
                .await
                .map(|content| ExpiringSongBody { content, end }.boxed_unsync())
        }
        Some(SignInResult::Wait(time)) => {
            to_gateway_response(request.rate_limited_response(time.as_secs() + 1))
        }
        Some(SignInResult::Wrong) | None => to_gateway_response(request.wrong_password_response()),
    }
}

fn to_gateway_response(answer: Answer) -> Response<Body> {
    answer.map(|content| content.map_err(BodyError::from).boxed_unsync())
}

/// A response body that breaks off when its pass ends.
struct ExpiringSongBody {
    content: Content,
    /// `None` after the end.
    end: Option<BoxFuture<'static, ()>>,
}

impl hyper::body::Body for ExpiringSongBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        if self.end.as_mut().is_none_or(|end| end.as_mut().poll(cx).is_ready()) {
            self.end = None;
            return Poll::Ready(Some(Err("the pass has ended".into())));
        }
        Pin::new(&mut self.content).poll_frame(cx).map_err(BodyError::from)
    }

    fn size_hint(&self) -> SizeHint {
        self.content.size_hint()
    }
}
