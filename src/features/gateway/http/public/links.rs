//! Points links and redirects to the club's names at the public gateway, since a phone cannot resolve these names (W6).
//!
//! Only headers and the attributes of HTML tags change. Text, scripts and style sheets stay as they are.
//!
//! A precompressed HTML file also stays as it is, if the site has no uncompressed form of it, or if it is too large to be read twice. A
//! rewritten file has no byte ranges.

use std::{mem, sync::Arc};

use bytes::Bytes;
use djdns_page::name::Name;
use djdns_web::http::{
    body::Body,
    headers::{get_str, set_header},
};
use futures_util::stream;
use http_body_util::{BodyExt, StreamBody};
use hyper::{HeaderMap, Response, StatusCode, body::Frame, header};
use memchr::{memchr, memchr_iter};

use super::manifest;
use crate::{
    limits::public::{PUBLIC_MEASURED_PAGE_BYTES_MAX, PUBLIC_TAG_BYTES_MAX},
    public::COMPRESS_HEADER,
};

/// The attributes whose value is a link. `url` is the part of a `<meta>` that refreshes.
const LINK_ATTRIBUTES: [&str; 7] = ["href", "src", "action", "formaction", "url", "poster", "data"];

/// The attributes whose value is a list of links with sizes.
const LINK_LIST_ATTRIBUTES: [&str; 2] = ["srcset", "imagesrcset"];

/// Returns the public host of a name, if the gateway serves it.
pub(crate) type PublicHostLookup = Arc<dyn Fn(&Name) -> Option<String> + Send + Sync>;

pub(super) fn rewrite_redirect(headers: &mut HeaderMap, hosts: &PublicHostLookup) {
    for name in ["location", "content-location", "refresh"] {
        let Some(value) = get_str(headers, name) else { continue };
        let start = if name == "refresh" { value.find('=').map_or(0, |at| at + 1) } else { 0 };
        if let Some((length, origin)) = find_origin_replacement(&value.as_bytes()[start..], hosts) {
            let value = format!("{}{origin}{}", &value[..start], &value[start + length..]);
            set_header(headers, name, &value);
        }
    }
}

/// Whether a response is uncompressed HTML, and no download.
pub(crate) fn is_rewritable_html(headers: &HeaderMap) -> bool {
    let begins = |name: &str, start: &str| {
        get_str(headers, name).is_some_and(|value| value.to_ascii_lowercase().starts_with(start))
    };
    begins("content-type", "text/html")
        && !begins("content-disposition", "attachment")
        && !headers.contains_key(header::CONTENT_ENCODING)
}

/// Whether a site's file is too large to have been rewritten with an entity tag.
pub(super) fn is_too_large_to_measure(headers: &HeaderMap) -> bool {
    let length = get_str(headers, "content-length").and_then(|length| length.parse::<u64>().ok());
    length.is_some_and(|length| length > PUBLIC_MEASURED_PAGE_BYTES_MAX)
}

/// Rewrites the links of a response while it is sent, if it is a whole HTML document.
///
/// `members_host` is the host of a service that was opened with a pass, which its manifest needs too.
pub(super) fn rewrite_document(
    response: &mut Response<Body>,
    hosts: PublicHostLookup,
    members_host: Option<String>,
) {
    if !is_rewritable_html(response.headers()) || response.status() == StatusCode::PARTIAL_CONTENT {
        return;
    }

    let headers = response.headers_mut();
    // A document of unknown length may be a stream, which Caddy 2.6 would hold back to compress it.
    if headers.contains_key(header::CONTENT_LENGTH) {
        set_header(headers, COMPRESS_HEADER, "1");
    }
    // The bytes depend on which names exist, so they are neither compared with a cached copy nor continued.
    for name in [header::CONTENT_LENGTH, header::ETAG, header::ACCEPT_RANGES] {
        headers.remove(name);
    }

    let body = mem::take(response.body_mut());
    *response.body_mut() = HtmlLinkRewriter::new(hosts, members_host).rewrite_body(body);
}

/// If a URL at the start of these bytes leads to a served name: the length of its origin, and the origin that replaces it.
fn find_origin_replacement(url: &[u8], hosts: &PublicHostLookup) -> Option<(usize, String)> {
    let begins = |scheme: &&str| {
        url.get(..scheme.len()).is_some_and(|start| start.eq_ignore_ascii_case(scheme.as_bytes()))
    };
    let scheme = ["https://", "http://", "//"].into_iter().find(begins)?;
    let rest = &url[scheme.len()..];
    let ends = |byte: &u8| b"/?#\"'>".contains(byte) || byte.is_ascii_whitespace();
    let length = rest.iter().position(ends).unwrap_or(rest.len());
    let authority = str::from_utf8(&rest[..length]).ok()?.to_ascii_lowercase();
    let (host, port) = match authority.split_once(':') {
        Some((host, port)) => (host, port.parse::<u16>().ok()?),
        None => (authority.as_str(), 443),
    };
    let host = host.trim_end_matches('.');
    let host = host.strip_suffix(".localhost").or([80, 443].contains(&port).then_some(host))?;
    let name = Name::from_host(host.strip_suffix(".djdns.alt").unwrap_or(host))?;
    Some((scheme.len() + length, format!("https://{}", hosts(&name)?)))
}

/// Where the links of a tag begin, in ascending order.
fn find_link_offsets(tag: &[u8]) -> Vec<usize> {
    let after_spaces = |at: usize| tag.len() - tag[at..].trim_ascii_start().len();
    let mut starts = Vec::new();
    // The end of the last list. No byte is read as part of two lists, so that the time stays linear.
    let mut list_end = 0;

    for sign in memchr_iter(b'=', tag) {
        if sign < list_end {
            continue;
        }
        let before = tag[..sign].trim_ascii_end();
        let name = before.rsplit(|byte| !byte.is_ascii_alphabetic()).next().unwrap_or_default();
        let is_in = |all: &[&str]| {
            all.iter().any(|attribute| name.eq_ignore_ascii_case(attribute.as_bytes()))
        };

        let value = after_spaces(sign + 1);
        let quote = tag.get(value).copied().filter(|byte| matches!(byte, b'"' | b'\''));
        let start = value + usize::from(quote.is_some());
        if is_in(&LINK_ATTRIBUTES) {
            starts.push(start);
        } else if is_in(&LINK_LIST_ATTRIBUTES) {
            let ends = |byte: &u8| quote.map_or(byte.is_ascii_whitespace(), |quote| *byte == quote);
            list_end = tag[start..].iter().position(ends).map_or(tag.len(), |at| start + at);
            let commas = memchr_iter(b',', &tag[start..list_end]);
            starts.push(after_spaces(start));
            starts.extend(commas.map(|comma| after_spaces(start + comma + 1)));
        }
    }
    starts
}

/// An HTML document that arrives in parts.
pub(crate) struct HtmlLinkRewriter {
    hosts: PublicHostLookup,
    members_host: Option<String>,
    /// The tag that has begun and not ended.
    tag: Vec<u8>,
}

impl HtmlLinkRewriter {
    pub(crate) fn new(hosts: PublicHostLookup, members_host: Option<String>) -> HtmlLinkRewriter {
        HtmlLinkRewriter { hosts, members_host, tag: Vec::new() }
    }

    /// Passes a body through this document.
    pub(crate) fn rewrite_body(self, body: Body) -> Body {
        let parts = stream::unfold(Some((body, self)), |state| async move {
            let (mut body, mut document) = state?;
            let (part, state) = match body.frame().await {
                Some(Ok(frame)) => (
                    document.rewrite_chunk(&frame.into_data().unwrap_or_default()),
                    Some((body, document)),
                ),
                Some(Err(error)) => return Some((Err(error), None)),
                None => (document.finish(), None),
            };
            Some((Ok(Frame::data(Bytes::from(part))), state))
        });
        StreamBody::new(parts).boxed_unsync()
    }

    /// The bytes that are left at the end of the document.
    pub(crate) fn finish(self) -> Vec<u8> {
        self.tag
    }

    /// Takes the next part, and returns the bytes that can be sent.
    pub(crate) fn rewrite_chunk(&mut self, mut part: &[u8]) -> Vec<u8> {
        let mut ready = Vec::with_capacity(part.len());
        while !part.is_empty() {
            if self.tag.is_empty() {
                let (before, rest) = part.split_at(memchr(b'<', part).unwrap_or(part.len()));
                ready.extend_from_slice(before);
                part = rest;
            }
            let end = memchr(b'>', part).map(|at| at + 1);
            let (inside, rest) = part.split_at(end.unwrap_or(part.len()));
            self.tag.extend_from_slice(inside);
            part = rest;
            if end.is_some() || self.tag.len() > PUBLIC_TAG_BYTES_MAX {
                self.write_tag(&mut ready);
            }
        }
        ready
    }

    fn write_tag(&mut self, ready: &mut Vec<u8>) {
        let begin = ready.len();
        let tag = &self.tag[..];
        let mut written = 0;
        for start in find_link_offsets(tag) {
            if start >= written
                && let Some((length, origin)) = find_origin_replacement(&tag[start..], &self.hosts)
            {
                ready.extend_from_slice(&tag[written..start]);
                ready.extend_from_slice(origin.as_bytes());
                written = start + length;
            }
        }
        ready.extend_from_slice(&tag[written..]);
        if let Some(host) = &self.members_host {
            manifest::add_credentials_attribute(ready, begin, host);
        }
        self.tag.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rewritten(html: &str, part_bytes: usize) -> String {
        let is_served = |name: &Name| name.to_host() == "wiki.club";
        let hosts: PublicHostLookup =
            Arc::new(move |name| is_served(name).then(|| "public".to_owned()));
        let mut document = HtmlLinkRewriter { hosts, members_host: None, tag: Vec::new() };
        let parts = html.as_bytes().chunks(part_bytes);
        let ready: Vec<u8> = parts.flat_map(|part| document.rewrite_chunk(part)).collect();
        String::from_utf8([ready, document.tag].concat()).unwrap()
    }

    #[test]
    fn links_to_served_names_lead_to_the_gateway() {
        let origins = "https://wiki.club HTTP://Wiki.Club.:80 //wiki.club \
                       http://wiki.club.localhost:8055 https://wiki.club.djdns.alt";
        let html =
            "é<a href=\"@/a?b\">x</a><A HREF = '@'><form action=@><meta content=\"0; url=@#c\"><a";
        for origin in origins.split(' ') {
            for part_bytes in [1, 7, 1000] {
                let result = rewritten(&html.replace('@', origin), part_bytes);
                assert_eq!(result, html.replace('@', "https://public"), "{origin}");
            }
        }
    }

    #[test]
    fn each_link_of_a_source_set_is_rewritten() {
        let html = "<img srcset=\" @/a?url=b 1x,@/c 2x, /d 3x,\n@/e\" src=@/f alt='g, https://wiki.club/'>\
                    <link imagesrcset=@/h,@/i title=,//wiki.club/><video poster='@/j'><img srcset='@/k>";
        for part_bytes in [1, 1000] {
            let result = rewritten(&html.replace('@', "https://wiki.club"), part_bytes);
            assert_eq!(result, html.replace('@', "https://public"));
        }
    }

    #[test]
    fn a_download_is_not_rewritten() {
        for (disposition, is_kept) in [("inline", false), ("Attachment; filename=a.html", true)] {
            let response = Response::builder().header("content-type", "text/html");
            let response = response.header("content-disposition", disposition).header("etag", "1");
            let mut response = response.body(Body::default()).unwrap();
            rewrite_document(&mut response, Arc::new(|_: &Name| None), None);
            assert_eq!(response.headers().contains_key("etag"), is_kept);
        }
    }

    #[test]
    fn text_and_other_links_stay() {
        let html = "href=\"https://wiki.club/\" <a title=\"https://wiki.club/\" href=\"https://mail.club/\">\
                    <a href=\"https://wiki.club:8443/\"><a href=\"https://wiki.club@evil.example/\">\
                    <a href=\"https://wiki.club.example/\"><a href=\"/wiki.club\"><a href=";
        assert_eq!(rewritten(html, 5), html);
        let endless = format!("<{}", "a".repeat(3 * PUBLIC_TAG_BYTES_MAX));
        assert_eq!(rewritten(&endless, 1000), endless);
    }
}
