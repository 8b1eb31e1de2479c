//! Serves the files of a site, with conditional requests and ranges as in RFC 9110 (W2).

use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream;
use http_body_util::{BodyExt, StreamBody};
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode,
    body::Frame,
    header::{self, HeaderValue},
};

use super::{
    backend::{SiteFailure, SiteFiles},
    body::{Body, BodyError, full},
    cache::Cache,
    media_types,
    pages::error_page,
    send_file::FileQueue,
};
use crate::{
    features::{
        gateway::limits::WEB_COPIED_BYTES_MAX,
        sites::{File, Index},
    },
    http::range::{self, EntityTag, Selection},
};

const INDEX: &str = "index.html";
const NOT_FOUND: &str = "404.html";

/// Capacity for the headers of a response, including the headers that `isolation` adds.
const HEADERS: usize = 16;

/// Answers a GET or HEAD request.
pub(super) async fn serve(
    request: &Request<()>,
    site: Arc<dyn SiteFiles>,
    cache: &Arc<Cache>,
) -> Result<Response<Body>, SiteFailure> {
    let (file, media_type, status) = match find(site.index(), request.uri().path()) {
        Found::File(file, media_type) => (file, media_type, StatusCode::OK),
        Found::Folder => return Ok(redirect_to_folder(request)),
        Found::BadPath => {
            let text = "The path has a `..` segment, an encoded slash or an invalid escape.";
            return Ok(error_page(StatusCode::BAD_REQUEST, "Invalid path", text));
        }
        Found::Nothing => match site.index().find(NOT_FOUND) {
            Some(file) => (file, media_types::of(NOT_FOUND), StatusCode::NOT_FOUND),
            None => return Ok(not_found(request.uri().path())),
        },
    };
    let mut response = Response::new(Body::default());
    let mut headers = HeaderMap::with_capacity(HEADERS);
    // A vote may replace the file at any time, so browsers revalidate it.
    headers.insert(header::CACHE_CONTROL, const { HeaderValue::from_static("no-cache") });
    let mut selection = Selection::Whole;
    if status == StatusCode::OK {
        let (tag, is_head) = (EntityTag::of(&file.hash), request.method() == Method::HEAD);
        selection = range::select(request.headers(), is_head, &tag, file.size);
        headers.extend(tag.header());
        headers.insert(header::ACCEPT_RANGES, const { HeaderValue::from_static("bytes") });
    }
    let (status, from, end) = match selection {
        Selection::Whole => (status, 0, file.size),
        Selection::Part(from, end) => {
            headers.extend(selection.content_range(file.size));
            (StatusCode::PARTIAL_CONTENT, from, end)
        }
        Selection::Outside => {
            let text = format!("The file has {} bytes.", file.size);
            let mut page = error_page(StatusCode::RANGE_NOT_SATISFIABLE, "No such range", &text);
            page.headers_mut().extend(selection.content_range(file.size));
            return Ok(page);
        }
        Selection::Changed => {
            let text = "The file does not have the version that the request names.";
            return Ok(error_page(StatusCode::PRECONDITION_FAILED, "The file has changed", text));
        }
        Selection::NotModified => {
            (*response.status_mut(), *response.headers_mut()) = (StatusCode::NOT_MODIFIED, headers);
            return Ok(response);
        }
    };
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, const { HeaderValue::from_static("nosniff") });
    headers.insert(header::CONTENT_LENGTH, (end - from).into());
    if request.method() == Method::GET {
        let queue = request
            .extensions()
            .get::<FileQueue>()
            .filter(|_| end - from > WEB_COPIED_BYTES_MAX)
            .cloned();
        let reader = Reader { site, cache: cache.clone(), queue, file, from, end };
        *response.body_mut() = reader.into_body().await?;
    }
    (*response.status_mut(), *response.headers_mut()) = (status, headers);
    Ok(response)
}

/// The bytes of a response that are still to be sent.
struct Reader {
    site: Arc<dyn SiteFiles>,
    cache: Arc<Cache>,
    /// Set for a long response on a connection that can send files directly.
    queue: Option<FileQueue>,
    file: File,
    from: u64,
    end: u64,
}

impl Reader {
    /// Reads the first part now, while a failure can still become an error page. Later parts are read as the client takes them.
    async fn into_body(mut self) -> Result<Body, SiteFailure> {
        let first = self.next_part().await?;
        if self.from == self.end {
            return Ok(full(first));
        }
        let parts = stream::try_unfold((self, Some(first)), |(mut reader, first)| async move {
            let bytes = match first {
                Some(first) => first,
                None if reader.from == reader.end => return Ok::<_, BodyError>(None),
                None => reader.next_part().await?,
            };
            Ok(Some((Frame::data(bytes), (reader, None))))
        });
        Ok(StreamBody::new(parts).boxed_unsync())
    }

    async fn next_part(&mut self) -> Result<Bytes, SiteFailure> {
        let bytes = if let Some(queue) = &self.queue
            && let Some((part, rest)) = self.site.index().locate(&self.file, self.from)
            && let Some(stored) = self.site.stored_part(part).await
        {
            if !self.file.is_large() {
                // The file shares its part, so its own hash has to be checked too.
                self.cache.read(&*self.site, &self.file, (self.from, self.end)).await?;
            }
            let length = (self.end - self.from).min(rest.len() as u64) as usize;
            queue.push(stored, rest.start..rest.start + length)
        } else {
            self.cache.read(&*self.site, &self.file, (self.from, self.end)).await?
        };
        self.from += bytes.len() as u64;
        Ok(bytes)
    }
}

/// The target of a path.
enum Found {
    File(File, &'static str),
    /// A folder with an index, but the final slash is missing.
    Folder,
    Nothing,
    BadPath,
}

fn find(index: &Index, encoded: &str) -> Found {
    let Some(mut path) = decode(encoded) else { return Found::BadPath };
    let is_folder = path.is_empty() || path.ends_with('/');
    if is_folder {
        path.push_str(INDEX);
    }
    match index.find(&path) {
        Some(file) => Found::File(file, media_types::of(&path)),
        None if !is_folder && index.find(&format!("{path}/{INDEX}")).is_some() => Found::Folder,
        None => Found::Nothing,
    }
}

/// The path of a request without its first slash and its percent escapes. `None` if no browser sends such a path.
fn decode(encoded: &str) -> Option<String> {
    let mut bytes = encoded.strip_prefix('/')?.bytes();
    let mut path = Vec::with_capacity(encoded.len() + INDEX.len());
    while let Some(byte) = bytes.next() {
        if byte != b'%' {
            path.push(byte);
            continue;
        }
        let mut digit = || char::from(bytes.next()?).to_digit(16);
        let byte = (digit()? * 16 + digit()?) as u8;
        if matches!(byte, b'/' | 0) {
            return None;
        }
        path.push(byte);
    }
    let path = String::from_utf8(path).ok()?;
    (!path.split('/').any(|segment| matches!(segment, "." | ".."))).then_some(path)
}

/// The path begins with the name of a folder, so the location cannot name another host.
fn redirect_to_folder(request: &Request<()>) -> Response<Body> {
    let query = request.uri().query().map(|query| format!("?{query}")).unwrap_or_default();
    redirect(StatusCode::MOVED_PERMANENTLY, &format!("{}/{query}", request.uri().path()))
}

/// A redirect that browsers do not reuse without asking.
pub(super) fn redirect(status: StatusCode, location: &str) -> Response<Body> {
    let mut response = Response::new(Body::default());
    *response.status_mut() = status;
    let headers = response.headers_mut();
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    headers.extend(HeaderValue::from_bytes(location.as_bytes()).map(|to| (header::LOCATION, to)));
    response
}

fn not_found(path: &str) -> Response<Body> {
    let text = match path.ends_with('/') {
        true => format!("This site has no `{INDEX}` in `{path}`."),
        false => format!("This site has no file `{path}`.\nUpper and lower case matter in paths."),
    };
    error_page(StatusCode::NOT_FOUND, "No such file", &text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_decoded_once_and_stay_inside() {
        assert_eq!(decode("/a%20b/%C3%BC+%252e.txt").unwrap(), "a b/ü+%2e.txt");
        assert_eq!(decode("/").unwrap(), "");
        for bad in ["/../a", "/a/%2e%2E/b", "/./a", "/a%2Fb", "/%00", "/%ff", "/%4", "/%+1", "*"] {
            assert_eq!(decode(bad), None, "{bad}");
        }
    }
}
