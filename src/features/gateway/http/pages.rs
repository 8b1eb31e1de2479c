//! The look of the gateway's own pages, and its error pages. They load nothing, and run only a script that is allowed by its hash.
//!
//! | status | cause |
//! |---|---|
//! | 400, 405 | a path with `..`, an encoded slash or an invalid escape; a request to a site other than GET or HEAD |
//! | 403 | another site's request, a service worker, or a visitor who is not admitted |
//! | 404 | a name without a site or service, or a missing file |
//! | 421 | a host that is neither below `.localhost` nor the name of the https connection |
//! | 502 | an invalid site or response, a refused connection, a failed TLSA check, or an outdated sharing machine |
//! | 503 | a service that is not shared, or a limit |
//! | 504 | no peer has sent the site yet, or a server is unreachable or stalls |

use data_encoding::BASE64;
use djdns_base::id::Id;
use djdns_web::http::{
    body::{Body, from_bytes},
    headers::set_header,
};
use hyper::{
    Response, StatusCode,
    header::{self, HeaderValue},
};
use maud::{DOCTYPE, Html, html};

const CSP: &str = "default-src 'none'; style-src 'unsafe-inline'; form-action 'none'; base-uri 'none'; \
    frame-ancestors 'self'";

/// The `Retry-After` of what is not available now, in seconds.
const RETRY_AFTER_SECONDS: &str = "5";

/// An error page. Each line of `text` is a paragraph, with commands in backticks.
///
/// The statuses 503 and 504 get `Retry-After`, and the browser reloads their page by itself.
pub(crate) fn error_page(status: StatusCode, title: &str, text: &str) -> Response<Body> {
    let is_temporary =
        matches!(status, StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT);
    let content = html! {
        div.dim { (status) }
        h1 { (title) }
        @for line in text.lines() { (render_paragraph(line)) }
        @if is_temporary { p.dim { "This page reloads every " (RETRY_AFTER_SECONDS) " seconds." } }
    };
    let mut response = render_gateway_page(status, title, &content);
    if is_temporary {
        for name in [header::RETRY_AFTER, header::REFRESH] {
            response.headers_mut().insert(name, HeaderValue::from_static(RETRY_AFTER_SECONDS));
        }
    }
    response
}

/// An error message as a sentence.
pub(crate) fn format_as_sentence(message: &str) -> String {
    let mut letters = message.trim_end_matches('.').chars();
    let first: String = letters.next().into_iter().flat_map(char::to_uppercase).collect();
    format!("{first}{}.", letters.as_str())
}

/// A paragraph in which text between backticks is code, or a link if it is an https URL.
pub(crate) fn render_paragraph(line: &str) -> Html {
    html! {
        p {
            @for (index, part) in line.split('`').enumerate() {
                @if index % 2 == 0 { (part) }
                @else if part.starts_with("https://") { a href=(part) { (part) } }
                @else { code { (part) } }
            }
        }
    }
}

/// [`render_gateway_page`] with a script at its end.
pub(super) fn render_page_with_script(
    status: StatusCode,
    title: &str,
    content: &Html,
    script: &'static str,
) -> Response<Body> {
    let mut page = render_gateway_page(
        status,
        title,
        &html! { (content) script { (Html::from_already_escaped_const(script)) } },
    );
    let hash = BASE64.encode(Id::hash(&[script.as_bytes()]).as_bytes());
    let policy = format!("{CSP}; script-src 'sha256-{hash}'");
    set_header(page.headers_mut(), "content-security-policy", &policy);
    page
}

/// A page of the gateway with this content.
pub(super) fn render_gateway_page(
    status: StatusCode,
    title: &str,
    content: &Html,
) -> Response<Body> {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) }
                style { (Html::from_already_escaped_const(include_str!("style.css"))) }
            }
            body {
                main { (content) }
                footer { "This page comes from djdns." }
            }
        }
    };
    let mut response = Response::new(from_bytes(page.into_string()));
    *response.status_mut() = status;
    for (name, value) in [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CONTENT_SECURITY_POLICY, CSP),
    ] {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}
