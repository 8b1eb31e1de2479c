//! The fuzz target for `_redirects` and `_headers`.

use super::*;

/// The first line is the path of a request, and the rest is both files. No redirect leads to another port, and no header sets
/// a cookie or lets a browser keep a file.
pub fn run(bytes: &[u8]) {
    let end = bytes.iter().position(|byte| *byte == b'\n').unwrap_or(bytes.len());
    let (path, text) = bytes.split_at(end);
    let rules = SiteRules::parse(text, text, &mut |_| {});
    let Some(path) = paths::decode_request_path(&String::from_utf8_lossy(path)) else { return };
    let find = |path: &str| ["index.html", "a/index.html"].contains(&path).then_some(());
    if let RoutingDecision::Redirect { location, .. } = rules.route_path(&path, None, &find) {
        assert!(location.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\'));
        match location.strip_prefix("https://") {
            Some(rest) => {
                assert!(rest.split(['/', '?', '#']).take(1).all(|host| !host.contains([':', '@'])));
            }
            None => assert!(location.starts_with('/') && !location.starts_with("//")),
        }
    }
    let mut headers = HeaderMap::new();
    rules.set_headers(&path, &path, &mut headers);
    assert!(!headers.contains_key("set-cookie") && headers.len() <= 16);
    let caching = headers.get("cache-control").map(|value| value.as_bytes().to_ascii_lowercase());
    assert!(caching.is_none_or(|value| !value.iter().any(|byte| (b'1'..=b'9').contains(byte))));
}

pub fn seeds() -> Vec<Vec<u8>> {
    let seeds = [
        "/go//b/%C3%BC\n/x /y\n/go/* /:splat 302!\n/* /index.html 200\n",
        "/news/1/a\n/news/:year/* https://example.net/:year?rest=:splat#top 308\n",
        "/blog/1-ü.html\n/blog/:id-:slug.html /a:b/:slug/v:id\n",
        "/a.br\n/*.br\n  Content-Encoding: br\n  Cache-Control: max-age=0\n  Content-Type: text/css\n",
    ];
    seeds.map(Vec::from).into()
}
