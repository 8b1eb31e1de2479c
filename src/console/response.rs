//! Responses with the pages and files of the console.

use djdns_base::features::FeatureList;
use http_body_util::Full;
use hyper::{
    Response, StatusCode,
    body::Bytes,
    header::{self, HeaderValue},
};

use super::{HtmlPage, assets};

/// The response with a page.
///
/// Scripts and styles come from the console alone, forms go there, and no other page may show it in a frame.
pub(crate) fn build_page_response(page: HtmlPage) -> Response<Full<Bytes>> {
    let media = page.media.unwrap_or_default();
    let policy = format!(
        "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src 'self' {media}; \
         media-src {}; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
        if media.is_empty() { "'none'" } else { &media }
    );
    let status = StatusCode::from_u16(page.status).unwrap_or(StatusCode::OK);
    build_response(status, "text/html; charset=utf-8", &policy, page.html.into())
}

/// The file with this name, if the console has it.
pub(crate) fn build_asset_response(
    features: FeatureList,
    name: &str,
) -> Option<Response<Full<Bytes>>> {
    let (media_type, text) = assets::find_asset(features, name)?;
    Some(build_response(StatusCode::OK, media_type, "default-src 'none'", text.into()))
}

/// A file that the browser saves.
pub fn build_download_response(
    name: &str,
    media_type: &'static str,
    bytes: Vec<u8>,
) -> Response<Full<Bytes>> {
    let mut response =
        build_response(StatusCode::OK, media_type, "default-src 'none'", bytes.into());
    let name =
        name.replace(|letter: char| !letter.is_ascii_alphanumeric() && !"-.".contains(letter), "_");
    if let Ok(attachment) = HeaderValue::from_str(&format!("attachment; filename=\"{name}\"")) {
        response.headers_mut().insert(header::CONTENT_DISPOSITION, attachment);
    }
    response
}

fn build_response(
    status: StatusCode,
    media_type: &'static str,
    policy: &str,
    body: Bytes,
) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(body));
    *response.status_mut() = status;
    let headers = [
        (header::CONTENT_TYPE, media_type),
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "same-origin"),
    ];
    for (name, value) in headers {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    if let Ok(policy) = HeaderValue::from_str(policy) {
        response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, policy);
    }
    response
}
