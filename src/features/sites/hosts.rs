//! Finds the other hosts that the files of a site mention, for its publisher and its voters (W2).
//!
//! A script can compute an address, so the result informs about a site and does not limit it.

use std::{collections::BTreeSet, sync::LazyLock};

use djdns_api::features::sites::{ExternalHosts, ListExcerpt};
use url::Url;

use super::{
    limits::SITE_FINDINGS_COUNTED_MAX,
    references,
    references::{UrlUsage, starts_with_ignore_case},
};

/// Bytes of a host name (RFC 1035).
const HOST_BYTES_MAX: usize = 253;

/// Collects the hosts of one file after the other.
#[derive(Default)]
pub(crate) struct HostSearch {
    loaded: BTreeSet<String>,
    mentioned: BTreeSet<String>,
    blocked: BTreeSet<String>,
    pub unsearched_files: usize,
}

impl HostSearch {
    pub(crate) fn scan_file(&mut self, path: &str, text: &str) {
        references::visit_urls(path, text, &mut |usage, url| match (usage != UrlUsage::Link)
            .then(|| parse_url_authority(url))
            .flatten()
        {
            Some((host, None)) => insert_within_limit(&mut self.loaded, host),
            Some((host, Some(port))) => {
                insert_within_limit(&mut self.blocked, format!("{host}:{port}"));
            }
            None => {}
        });
        // JSON and regular expressions escape the slashes.
        for slashes in ["//", r"\/\/"] {
            for at in memchr::memmem::find_iter(text.as_bytes(), slashes) {
                if let Some(host) =
                    parse_mentioned_host(&text.as_bytes()[..at], &text[at + slashes.len()..])
                {
                    insert_within_limit(&mut self.mentioned, host);
                }
            }
        }
    }

    pub(crate) fn finish(self) -> ExternalHosts {
        let excerpt = |hosts: &mut dyn Iterator<Item = &String>| {
            let mut excerpt = ListExcerpt::default();
            hosts.for_each(|host| excerpt.push(host.clone()));
            excerpt
        };
        ExternalHosts {
            loaded: excerpt(&mut self.loaded.iter()),
            mentioned: excerpt(
                &mut self.mentioned.iter().filter(|host| !self.loaded.contains(*host)),
            ),
            blocked: excerpt(&mut self.blocked.iter()),
            unsearched_files: self.unsearched_files,
        }
    }
}

fn insert_within_limit(hosts: &mut BTreeSet<String>, host: String) {
    if hosts.len() < SITE_FINDINGS_COUNTED_MAX {
        hosts.insert(host);
    }
}

/// The host after two slashes, if they belong to a URL that a site may load.
fn parse_mentioned_host(before: &[u8], after: &str) -> Option<String> {
    let follows = |end: &&str| {
        starts_with_ignore_case(&before[before.len().saturating_sub(end.len())..], end)
    };
    let start = ["https:", "wss:", "http:", "\"", "'", "`"].into_iter().find(follows)?;
    // The names of XML namespaces look like URLs, and nothing requests them.
    let near = &before[before.len().saturating_sub(32)..];
    let word = near.rsplit(u8::is_ascii_whitespace).next().unwrap_or_default();
    if word.starts_with(b"xmlns") || start == "http:" && after.starts_with("www.w3.org/") {
        return None;
    }

    // Nothing marks the end of a URL in a text.
    let after = &after[..after.floor_char_boundary(2 * HOST_BYTES_MAX)];
    let is_bracketed = after.starts_with('[');
    let is_part = |c: char| {
        c.is_alphanumeric() || ".-_:@%".contains(c) || is_bracketed && matches!(c, '[' | ']')
    };
    let authority = after.split(|c| !is_part(c)).next()?.trim_end_matches(['.', ':']);
    let (host, port) = parse_url_authority(&format!("//{authority}"))?;
    // A single word is rarely meant as a host, even if it is a number that could be an address.
    let has_parts = |text: &str| text.contains(['.', ':']);
    (port.is_none() && has_parts(authority) && has_parts(&host)).then_some(host)
}

/// The other host that a URL names, and its port unless that is a default port.
fn parse_url_authority(text: &str) -> Option<(String, Option<u16>)> {
    const PUNYCODE_STAND_IN: &str = "xn~~";
    static SITE: LazyLock<Url> =
        LazyLock::new(|| Url::parse("http://site.invalid").expect("this is a URL"));

    // `https:a.example` would be a path under a base with the same scheme, but a site is served under both schemes.
    // `url` refuses a label with invalid Punycode, which a browser may load. So such labels are read under another prefix.
    let text = text.to_ascii_lowercase().replace("xn--", PUNYCODE_STAND_IN);
    let url = Url::parse(&text).or_else(|_| SITE.join(&text)).ok()?;
    if !matches!(url.scheme(), "http" | "https") || url.host() == SITE.host() {
        return None;
    }
    let host = url.host_str()?.trim_end_matches('.').replace(PUNYCODE_STAND_IN, "xn--");
    // Templates have placeholders such as `{{host}}`.
    let is_host = host.len() <= HOST_BYTES_MAX
        && host.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '[')
        && !host.contains(['{', '}']);
    is_host.then(|| (host, url.port().filter(|port| !matches!(port, 80 | 443))))
}

#[cfg(test)]
mod tests {
    use djdns_api::features::sites::SITE_FINDINGS_LISTED_MAX;

    use super::*;

    fn search(files: &[(&str, &str)]) -> ExternalHosts {
        let mut search = HostSearch::default();
        files.iter().for_each(|(path, text)| search.scan_file(path, text));
        search.finish()
    }

    #[test]
    fn loaded_hosts_are_told_from_mentioned_hosts() {
        let page = r#"<script src="//CDN.example/a.js"></script><img src="https://good.example@bücher.example:443/">
            <a href="https://link.example/">https://cdn.example.</a><img src="http://localhost:1313/a.png">
            <svg xmlns:a="http://names.example/"></svg>"#;
        let script = r#"// comment.example
            open("wss://socket.example"); x = {"a": "https:\/\/json.example\/"}; y = "http://www.w3.org/2000/svg""#;
        let sheet = "@import url(https://[2001:db8::1]/a);";
        let hosts = search(&[("a.html", page), ("a.js", script), ("a.css", sheet)]);
        assert_eq!(hosts.loaded.first, ["[2001:db8::1]", "cdn.example", "xn--bcher-kva.example"]);
        assert_eq!(hosts.mentioned.first, ["json.example", "link.example", "socket.example"]);
        assert_eq!(hosts.blocked.first, ["localhost:1313"]);
    }

    #[test]
    fn urls_are_read_as_browsers_read_them() {
        for url in [
            "https://good.example~@a.example/s.js",
            "https:a.example/s.js",
            "http:a.example/s.js",
            "https://a\u{3002}exa\u{ad}mple/s.js",
            "https:///a.example/s.js",
            "https&#58;&sol;&#x2f;a.example/s.js",
            "https://a.exa\nmple/s.js",
            "\\\\a.example\\s.js",
        ] {
            let hosts = search(&[("a.html", &format!("<script src='{url}'></script>"))]);
            assert_eq!(hosts.loaded.first, ["a.example"], "{url}");
        }
    }

    #[test]
    fn no_syntax_hides_a_loaded_host() {
        for (path, text) in [
            ("a.svg", r#"<svg><style>@import "https:&#47;&#47;a.example/x.css"</style></svg>"#),
            ("a.svg", r#"<script><![CDATA["<!--<script>"]]></script><image href="//a.example/"/>"#),
            ("a.hxt", "<img src=//a.example/><img src='https://cdn.{{domain}}/'>"),
        ] {
            assert_eq!(search(&[(path, text)]).loaded.first, ["a.example"], "{text}");
        }

        let hosts = search(&[("a.html", "<script src='https://XN--a.evil.example/s.js'>")]);
        assert_eq!(hosts.loaded.first, ["xn--a.evil.example"]);
    }

    #[test]
    fn an_address_is_listed_in_its_usual_form() {
        let page = r#"<img src=//0xc0.0.2.1/a><img src="//[2001:DB8:0::1]"><img src=a/b><img src="//{{host}}/"> "//12""#;
        let hosts = search(&[("a.html", page)]);
        assert_eq!(hosts.loaded.first, ["192.0.2.1", "[2001:db8::1]"]);
        assert_eq!(hosts.mentioned.total_count(), 0);
    }

    #[test]
    fn many_hosts_are_counted_and_not_listed() {
        let text: String = (0..20_000).map(|n| format!("https://h{n}.example ")).collect();
        let hosts = search(&[("a.txt", &text)]).mentioned;
        assert_eq!(hosts.first.len(), SITE_FINDINGS_LISTED_MAX);
        assert_eq!(hosts.total_count(), SITE_FINDINGS_COUNTED_MAX);
    }
}
