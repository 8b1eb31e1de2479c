//! Serves the files of a site, with conditional requests and ranges as in RFC 9110 (W2).
//!
//! Only a single byte range is served. A download that has begun finishes with its version of the site, even if a vote replaces that
//! version. Browsers must not remember a redirect, even with status 301, because the next version may change it.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use djdns_http::{
    range,
    range::{EntityTag, RangeOutcome},
};
use djdns_sites::{SiteFile, paths, rules::RoutingDecision};
use djdns_web::http::body::{Body, BodyError, from_bytes};
use futures_util::stream;
use http_body_util::{BodyExt, StreamBody};
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode,
    body::Frame,
    header::{self, HeaderValue},
};

use super::{
    backend::{SiteFailure, SiteFiles},
    cache::SiteFileCache,
    encodings::{SelectedFile, find_file},
    pages::error_page,
    public_site::PublicSiteExtension,
    read_ahead::ReadAhead,
    rewritten_page::RewrittenPage,
    send_file::SendfileQueue,
};
use crate::limits::WEB_COPIED_BYTES_MAX;

/// Capacity for the headers of a response, including the headers that `isolation` adds.
const HEADER_CAPACITY: usize = 16;

/// Answers a GET or HEAD request.
pub(super) async fn serve_file(
    request: &Request<()>,
    site: Arc<dyn SiteFiles>,
    cache: &Arc<SiteFileCache>,
) -> Result<Response<Body>, SiteFailure> {
    let Some(path) = paths::decode_request_path(request.uri().path()) else {
        let text = "The path has a `..` segment, an encoded slash or an invalid escape.";
        return Ok(error_page(StatusCode::BAD_REQUEST, "Invalid path", text));
    };
    let rules = match site.cached_rules() {
        Some(rules) => rules,
        None => site.load_rules().await?,
    };
    let code = |status: u16| StatusCode::from_u16(status).unwrap_or(StatusCode::NOT_FOUND);
    let index = site.index();
    let query = request.uri().query();
    let route = rules.route_path(&path, query, &|path| find_file(index, path, request.headers()));
    let (file_path, (file, coding), status) = match route {
        RoutingDecision::File { path, file, status } => (path, file, code(status)),
        RoutingDecision::Redirect { status, location } => {
            return Ok(redirect_response(code(status), &location));
        }
        RoutingDecision::Nothing => return Ok(not_found_response(request.uri().path())),
    };
    let mut rewritten = None;
    if let Some(PublicSiteExtension { hosts }) = request.extensions().get::<PublicSiteExtension>() {
        let measuring = RewrittenPage::measure(&*site, cache, rules, &file_path, hosts.clone());
        rewritten = Box::pin(measuring).await?;
    }

    let mut response = Response::new(Body::default());
    let mut headers = HeaderMap::with_capacity(HEADER_CAPACITY);
    // A vote may replace the file at any time, so browsers revalidate it.
    headers.insert(header::CACHE_CONTROL, const { HeaderValue::from_static("no-cache") });
    if index.has_precompressed() {
        headers.insert(header::VARY, const { HeaderValue::from_static("accept-encoding") });
    }
    // A browser replaces its stored headers with those of a 304, so the site's own policy has to be among them too.
    rules.set_headers(&path, &file_path, &mut headers);

    let mut selected = SelectedFile::new(&file_path, file, coding, &headers);
    if rewritten.is_none() {
        selected.prefer_copy(&*site, request.headers()).await?;
    }
    let file = selected.file();

    let mut selection = RangeOutcome::Whole;
    if status == StatusCode::OK {
        let hash = rules.entity_tag_hash(file.hash);
        let tag = EntityTag::from_hash(
            &rewritten.as_ref().map_or(hash, |page| page.entity_tag_hash(hash)),
        );
        let ignores_range = request.method() == Method::HEAD || rewritten.is_some();
        selection =
            range::evaluate_conditions_and_range(request.headers(), ignores_range, &tag, file.size);
        headers.extend(tag.to_header());
        if rewritten.is_none() {
            headers.insert(header::ACCEPT_RANGES, const { HeaderValue::from_static("bytes") });
        }
    }
    let (status, from, end) = match selection {
        RangeOutcome::Whole => (status, 0, file.size),
        RangeOutcome::Part(from, end) => {
            headers.extend(selection.content_range(file.size));
            (StatusCode::PARTIAL_CONTENT, from, end)
        }
        RangeOutcome::Outside => {
            let text = format!("The file has {} bytes.", file.size);
            let mut page = error_page(StatusCode::RANGE_NOT_SATISFIABLE, "No such range", &text);
            page.headers_mut().extend(selection.content_range(file.size));
            return Ok(page);
        }
        RangeOutcome::Changed => {
            let text = "The file does not have the version that the request names.";
            return Ok(error_page(StatusCode::PRECONDITION_FAILED, "The file has changed", text));
        }
        RangeOutcome::NotModified => {
            (*response.status_mut(), *response.headers_mut()) = (StatusCode::NOT_MODIFIED, headers);
            return Ok(response);
        }
    };
    selected.set_content_headers(&*site, &mut headers).await?;
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, const { HeaderValue::from_static("nosniff") });
    let length = rewritten.as_ref().map_or(end - from, |page| page.size);
    headers.insert(header::CONTENT_LENGTH, length.into());
    if request.method() == Method::GET {
        let queue = request
            .extensions()
            .get::<SendfileQueue>()
            .filter(|_| end - from > WEB_COPIED_BYTES_MAX && rewritten.is_none())
            .cloned();
        let ahead = ReadAhead::default();
        let reader = FileBodyReader { site, cache: cache.clone(), queue, file, from, end, ahead };
        let body = reader.into_body().await?;
        *response.body_mut() = match rewritten {
            Some(page) => page.rewrite_body(body),
            None => body,
        };
    }
    (*response.status_mut(), *response.headers_mut()) = (status, headers);
    Ok(response)
}

/// The bytes of a response that are still to be sent.
struct FileBodyReader {
    site: Arc<dyn SiteFiles>,
    cache: Arc<SiteFileCache>,
    /// Set for a long response on a connection that can send files directly.
    queue: Option<SendfileQueue>,
    file: SiteFile,
    from: u64,
    end: u64,
    ahead: ReadAhead,
}

/// The bytes of a response that one part has.
enum FileBodyChunk {
    Read(Bytes),
    /// A range of a verified file, which is queued only when hyper takes the chunk.
    Stored(SendfileQueue, std::fs::File, Range<usize>),
}

impl FileBodyChunk {
    fn into_frame(self) -> Frame<Bytes> {
        match self {
            FileBodyChunk::Read(bytes) => Frame::data(bytes),
            FileBodyChunk::Stored(queue, file, range) => Frame::data(queue.push(file, range)),
        }
    }
}

impl FileBodyReader {
    /// Reads the first part now, while a failure can still become an error page. Later parts are read as the client takes them.
    async fn into_body(mut self) -> Result<Body, SiteFailure> {
        let first = match self.read_part(false).await? {
            FileBodyChunk::Read(bytes) if self.from == self.end => return Ok(from_bytes(bytes)),
            first => first,
        };
        let parts = stream::try_unfold((self, Some(first)), |(mut reader, first)| async move {
            let chunk = match first {
                Some(first) => first,
                None if reader.from == reader.end => return Ok::<_, BodyError>(None),
                None => reader.read_part(true).await?,
            };
            Ok(Some((chunk.into_frame(), (reader, None))))
        });
        Ok(StreamBody::new(parts).boxed_unsync())
    }

    async fn read_part(&mut self, has_begun: bool) -> Result<FileBodyChunk, SiteFailure> {
        if self.ahead.is_active() {
            self.ahead.advance(&*self.site, &self.file, self.from..self.end);
        }
        if let Some(queue) = &self.queue
            && let Some((part, rest)) = self.site.index().locate_offset(&self.file, self.from)
            && let Some(stored) = self.site.open_stored_part(part).await
        {
            if !self.file.is_large() {
                // The file shares its part, so its own hash has to be checked too.
                self.cache.read(&*self.site, &self.file, (self.from, self.end)).await?;
            }
            let length = (self.end - self.from).min(rest.len() as u64) as usize;
            self.from += length as u64;
            return Ok(FileBodyChunk::Stored(
                queue.clone(),
                stored,
                rest.start..rest.start + length,
            ));
        }

        let bytes = match self.cache.read(&*self.site, &self.file, (self.from, self.end)).await? {
            Some(bytes) => bytes,
            None => {
                self.ahead.advance(&*self.site, &self.file, self.from..self.end);
                let max = usize::try_from(self.end - self.from).unwrap_or(usize::MAX);
                self.site.fetch(&self.file, self.from, max, has_begun).await?
            }
        };
        self.from += bytes.len() as u64;
        Ok(FileBodyChunk::Read(bytes))
    }
}

/// A redirect that browsers do not reuse without asking.
pub(super) fn redirect_response(status: StatusCode, location: &str) -> Response<Body> {
    let mut response = Response::new(Body::default());
    *response.status_mut() = status;
    let headers = response.headers_mut();
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    headers.extend(HeaderValue::from_bytes(location.as_bytes()).map(|to| (header::LOCATION, to)));
    response
}

fn not_found_response(path: &str) -> Response<Body> {
    let text = match path.ends_with('/') {
        true => format!("This site has no `index.html` in `{path}`."),
        false => format!("This site has no file `{path}`.\nUpper and lower case matter in paths."),
    };
    error_page(StatusCode::NOT_FOUND, "No such file", &text)
}
