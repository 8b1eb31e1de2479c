//! The library that the content server reads, and the responses in which it sends content.

use std::{
    future::Future,
    net::SocketAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use djdns_base::id::Id;
use djdns_http::{
    accept::HttpConnectionSlot,
    build_uncached_response, range,
    range::{EntityTag, RangeOutcome},
};
use djdns_page::rdata::Track;
use hyper::{
    Response, StatusCode,
    body::{Body, Bytes, Frame, SizeHint},
    header::{self, HeaderMap, HeaderValue},
};
use serde::{Deserialize, Serialize};

use crate::{
    formats,
    library::{ListedTrack, Shelf},
};

/// The music that the server shows.
pub trait Library: Send + Sync + 'static {
    /// Albums and tracks of all pages.
    fn shelf(&self) -> Arc<Shelf>;
    /// This node, as it describes itself to other nodes.
    fn me(&self) -> PeerRow;
    /// The connected peers.
    fn peers(&self) -> PeersFuture<'_>;
    /// Opens a content, which may still have to come. `None` if no peer could send it.
    fn open(&self, track: &Track) -> Option<Box<dyn Source>>;
    /// A file that only an open proposal lists. Voters listen to it before they vote.
    fn proposed(&self, _content: &Id) -> Option<ListedTrack> {
        None
    }
    /// The password of players.
    fn password(&self) -> Option<String>;
    /// Whether the program that has connected from `peer` to `local` may send commands to the daemon. May block.
    fn is_operator(&self, _peer: SocketAddr, _local: SocketAddr) -> bool {
        false
    }
}

/// The bytes of one content.
pub trait Source: Send + Sync {
    /// Reads up to `most` bytes from a place on, at least one.
    fn read(&self, at: u64, most: usize) -> ReadFuture<'_>;
}

/// The connected peers, while they are asked what they have.
pub(crate) type PeersFuture<'s> = Pin<Box<dyn Future<Output = Vec<PeerRow>> + Send + 's>>;

/// Bytes that are being read.
pub(crate) type ReadFuture<'s> = Pin<Box<dyn Future<Output = Result<Bytes, String>> + Send + 's>>;

/// A node, by the names of the music network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerRow {
    pub peer_id: String,
    pub host: String,
    pub port: u16,
    /// Tracks that it lists or has, as far as that is known.
    #[serde(default)]
    pub available_tracks: usize,
}

/// Bytes of a content that are read in one call (choice: a quarter of a piece).
const PART_BYTES: usize = 256 * 1024;

/// A response.
pub type Answer = Response<Content>;

/// The body of a response: all of it, or a content as it comes.
pub enum Content {
    Whole(Bytes),
    /// Nothing, where so many bytes would be sent.
    Head(u64),
    Stream(Stream),
}

/// A part of a content that is being sent.
pub struct Stream {
    source: Arc<dyn Source>,
    at: u64,
    end: u64,
    next: Option<ReadFuture<'static>>,
    /// The connection's slot, which is marked as used with each part.
    pub(super) slot: Option<Arc<HttpConnectionSlot>>,
}

impl Body for Content {
    type Data = Bytes;
    type Error = String;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, String>>> {
        match self.get_mut() {
            Content::Head(_) => Poll::Ready(None),
            Content::Whole(bytes) if bytes.is_empty() => Poll::Ready(None),
            Content::Whole(bytes) => Poll::Ready(Some(Ok(Frame::data(std::mem::take(bytes))))),
            Content::Stream(stream) => stream.poll(context),
        }
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(match self {
            Content::Whole(bytes) => bytes.len() as u64,
            Content::Head(bytes) => *bytes,
            Content::Stream(stream) => stream.end - stream.at,
        })
    }
}

impl Stream {
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, String>>> {
        if self.at >= self.end {
            return Poll::Ready(None);
        }
        let next = self.next.get_or_insert_with(|| {
            let source = self.source.clone();
            let at = self.at;
            let most = (self.end - at).min(PART_BYTES as u64) as usize;
            Box::pin(async move { source.read(at, most).await })
        });
        let read = ready!(next.as_mut().poll(context));
        self.next = None;
        if let Some(slot) = &self.slot {
            slot.mark_used();
        }
        Poll::Ready(Some(read.map(|bytes| {
            self.at += bytes.len() as u64;
            Frame::data(bytes)
        })))
    }
}

/// Sends a content, or what the conditions and the range of the request select. Only a response with bytes fetches it.
pub(crate) fn send(
    listed: &ListedTrack,
    headers: &HeaderMap,
    library: &dyn Library,
    is_head: bool,
) -> Answer {
    let track = &listed.track;
    let tag = EntityTag::from_hash(&track.content);
    let selection = range::evaluate_conditions_and_range(headers, is_head, &tag, track.size);
    let (status, from, end) = match selection {
        RangeOutcome::Whole => (StatusCode::OK, 0, track.size),
        RangeOutcome::Part(from, end) => (StatusCode::PARTIAL_CONTENT, from, end),
        RangeOutcome::NotModified => {
            return add_cache_headers(not_modified_response(), &tag, CACHE_CONTROL_IMMUTABLE);
        }
        RangeOutcome::Changed => return precondition_failed_response(),
        RangeOutcome::Outside => {
            let words = "The requested range is beyond the end of the content.\n";
            let mut refused = plain_text_response(StatusCode::RANGE_NOT_SATISFIABLE, words);
            refused.headers_mut().extend(selection.content_range(track.size));
            return refused;
        }
    };
    let body = if is_head {
        Content::Head(end - from)
    } else if let Some(source) = library.open(track) {
        Content::Stream(Stream { source: Arc::from(source), at: from, end, next: None, slot: None })
    } else {
        let words = "The content is not stored here, and peer connections are off.\n";
        return plain_text_response(StatusCode::SERVICE_UNAVAILABLE, words);
    };
    // Types come from strangers, and an unknown type could run scripts in a browser.
    let media_type = formats::known_media_type(&track.media_type);
    let mut answer =
        build_response(status, media_type.unwrap_or("application/octet-stream"), Bytes::new());
    *answer.body_mut() = body;
    answer.headers_mut().extend(selection.content_range(track.size));
    if media_type.is_none() {
        answer = with_header(answer, header::CONTENT_DISPOSITION, "attachment");
    }
    add_cache_headers(
        with_header(answer, header::ACCEPT_RANGES, "bytes"),
        &tag,
        CACHE_CONTROL_IMMUTABLE,
    )
}

/// Waits for the first bytes of a content, so that an absent file gets an error instead of a response that never ends.
pub(super) async fn wait_for_first_bytes(mut answer: Answer) -> Answer {
    let Content::Stream(stream) = answer.body_mut() else { return answer };
    let most = (stream.end - stream.at).min(PART_BYTES as u64) as usize;
    let read = stream.source.read(stream.at, most).await;
    match read {
        Ok(bytes) => {
            stream.next = Some(Box::pin(async { Ok(bytes) }));
            answer
        }
        Err(why) => {
            let text = format!("The file is not available now: {why}\n");
            let mut refusal =
                build_response(StatusCode::SERVICE_UNAVAILABLE, PLAIN_TEXT_TYPE, text.into());
            if let Some(origin) = answer.headers_mut().remove(header::ACCESS_CONTROL_ALLOW_ORIGIN) {
                refusal.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
            }
            refusal
        }
    }
}

/// `Cache-Control` of a content: the bytes of a hash never change.
const CACHE_CONTROL_IMMUTABLE: &str = "private, max-age=31536000, immutable";
pub(super) fn add_cache_headers(mut answer: Answer, tag: &EntityTag, control: &str) -> Answer {
    answer.headers_mut().extend(tag.to_header());
    with_header(answer, header::CACHE_CONTROL, control)
}

/// A cache copies the headers of a 304 to its stored response (RFC 9111 section 4.3.4), so there is no `Content-Type`.
pub(super) fn not_modified_response() -> Answer {
    let mut answer = Response::new(Content::Whole(Bytes::new()));
    *answer.status_mut() = StatusCode::NOT_MODIFIED;
    answer
}

pub(super) fn precondition_failed_response() -> Answer {
    plain_text_response(
        StatusCode::PRECONDITION_FAILED,
        "`If-Match` does not list the current entity tag.\n",
    )
}

const PLAIN_TEXT_TYPE: &str = "text/plain; charset=utf-8";

pub(super) fn plain_text_response(status: StatusCode, text: &'static str) -> Answer {
    build_response(status, PLAIN_TEXT_TYPE, Bytes::from_static(text.as_bytes()))
}

/// A response that a browser neither interprets nor lets other sites use.
pub(super) fn build_response(status: StatusCode, media_type: &'static str, body: Bytes) -> Answer {
    build_uncached_response(status, media_type, "default-src 'none'; sandbox", Content::Whole(body))
}

pub(super) fn with_header(mut answer: Answer, name: header::HeaderName, value: &str) -> Answer {
    if let Ok(value) = HeaderValue::from_bytes(value.as_bytes()) {
        answer.headers_mut().insert(name, value);
    }
    answer
}
