//! Limits the files of a site that one HTTP/2 connection reads at a time.

use std::sync::Arc;

use futures_util::stream;

use http_body_util::{BodyExt, StreamBody};

use hyper::{Response, body::Body as _};

use tokio::sync::Semaphore;

use crate::features::{gateway::limits::https::HTTP2_SITE_READS_MAX, web::http::body::Body};

/// Queues the requests of a connection for the files of a site, as a browser does itself with HTTP/1.1. Otherwise the
/// hundred pictures of a gallery would share a slow line, and all run out of time. It is an extension of each request.
#[derive(Clone)]
pub(super) struct SiteTurns(Arc<Semaphore>);

impl Default for SiteTurns {
    fn default() -> SiteTurns {
        SiteTurns(Arc::new(Semaphore::new(HTTP2_SITE_READS_MAX)))
    }
}

impl SiteTurns {
    /// Waits for a turn before the response is made, and before each further part of a long file is read.
    pub async fn serve(self, serving: impl Future<Output = Response<Body>>) -> Response<Body> {
        let turn = self.0.acquire().await;
        let response = serving.await;
        drop(turn);
        if response.body().size_hint().exact().is_some() {
            return response;
        }
        response.map(|body| {
            let parts = stream::unfold((body, self), |(mut body, turns)| async move {
                let turn = turns.0.acquire().await;
                let frame = body.frame().await;
                drop(turn);
                Some((frame?, (body, turns)))
            });
            StreamBody::new(parts).boxed_unsync()
        })
    }
}
