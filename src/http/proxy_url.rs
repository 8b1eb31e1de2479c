//! The HTTP or SOCKS5 proxy through which a node connects, as its settings or its environment name it.

use std::fmt;

use hyper::Uri;
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use serde::Deserialize;

/// The error for a URL that names no usable proxy.
pub const PROXY_FORMS_HINT: &str = "a proxy is written as http://HOST:PORT or socks5://HOST:PORT\n\
                           USER:PASSWORD@ may come before the host, with %40 for @ and %2F for /";

/// The URL of a proxy. It is displayed without its credentials.
#[derive(Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct ProxyUrl(String);

impl ProxyUrl {
    /// The proxy to use for a destination.
    pub fn intercept(&self, to: &Uri) -> Option<Intercept> {
        Matcher::builder().all(escape_proxy_url(&self.0)).build_lossy().intercept(to)
    }
}

impl TryFrom<String> for ProxyUrl {
    type Error = &'static str;

    fn try_from(text: String) -> Result<ProxyUrl, &'static str> {
        let url = ProxyUrl(text);
        let found =
            url.intercept(&Uri::from_static("https://example.org")).ok_or(PROXY_FORMS_HINT)?;

        // After an unescaped character, a part of the password would be taken for the host.
        let host = url.0.rsplit('@').next().unwrap_or_default();
        let has_host = found.uri().authority().is_some_and(|found| host.contains(found.as_str()));
        let is_known = matches!(found.uri().scheme_str(), Some("http" | "socks5" | "socks5h"));
        if has_host && is_known { Ok(url) } else { Err(PROXY_FORMS_HINT) }
    }
}

impl fmt::Display for ProxyUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((start, host)) = self.0.rsplit_once('@') else { return f.write_str(&self.0) };
        write!(f, "{}://***@{host}", start.split_once("://").map_or("http", |(scheme, _)| scheme))
    }
}

impl fmt::Debug for ProxyUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The proxy of the environment. As in curl, an empty variable counts as unset.
pub fn proxy_from_environment(
    variable: impl Fn(&str) -> Option<String>,
    to: &Uri,
) -> Option<Intercept> {
    let first = |names: &[&str]| {
        names.iter().filter_map(|name| variable(name)).find(|value| !value.is_empty())
    };
    let proxy = first(&["HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"])?;
    let exceptions = first(&["NO_PROXY", "no_proxy"]).unwrap_or_default();
    Matcher::builder().all(escape_proxy_url(&proxy)).no(exceptions).build_lossy().intercept(to)
}

/// Users of Windows domains write `DOMAIN\user`, which is no valid part of a URL.
fn escape_proxy_url(proxy: &str) -> String {
    proxy.replace('\\', "%5C")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_password_is_displayed() {
        let shown =
            |text: &str| ProxyUrl::try_from(text.to_owned()).ok().map(|url| url.to_string());
        assert_eq!(shown("socks5://ann:se%40cret@proxy:1080").unwrap(), "socks5://***@proxy:1080");
        assert_eq!(shown("ann:secret@proxy:3128").unwrap(), "http://***@proxy:3128");
        for invalid in ["http://ann:12/cret@proxy", "http://ann:se@cret@proxy", "ftp://proxy", ""] {
            assert_eq!(shown(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn the_environment_is_read_as_by_curl() {
        let variable = |name: &str| match name {
            "https_proxy" => Some(r"socks5://OFFICE\ann:secret@proxy.example:1080".to_owned()),
            "no_proxy" => Some("near.example".to_owned()),
            _ => Some(String::new()),
        };

        let proxy =
            proxy_from_environment(variable, &Uri::from_static("https://club.example")).unwrap();
        assert_eq!(proxy.raw_auth(), Some((r"OFFICE\ann", "secret")));
        assert!(
            proxy_from_environment(variable, &Uri::from_static("https://near.example")).is_none()
        );
    }
}
