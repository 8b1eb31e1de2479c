//! Reads what a request's host asks for. Each site, preview and service has a host, and so an origin, of its own (W2).

use djdns_page::name::Name;

/// The target of a host below `localhost`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LocalhostTarget {
    /// `djdns.localhost`.
    Introduction,
    /// `LABEL.preview.djdns.localhost`.
    Preview(String),
    /// `NAME.localhost`.
    Name(Name),
    /// `localhost` itself, or a loopback address. Nothing is served there, because cookies ignore ports.
    Machine,
}

/// The target of a host in lower case, on the gateway's own port.
pub fn parse_localhost_target(host: &str) -> Option<LocalhostTarget> {
    if ["localhost", "127.0.0.1", "[::1]"].contains(&host) {
        return Some(LocalhostTarget::Machine);
    }
    let name = host.strip_suffix(".localhost")?;
    if name == "djdns" {
        return Some(LocalhostTarget::Introduction);
    }
    match name.strip_suffix(".djdns") {
        Some(own) => {
            own.strip_suffix(".preview").map(|label| LocalhostTarget::Preview(label.to_owned()))
        }
        None => Name::from_host(name).map(LocalhostTarget::Name),
    }
}

/// The URL of a name on the gateway's own port. `None` if a browser cannot ask for this name.
pub fn name_url(name: &Name, port: u16) -> Option<String> {
    let host = format!("{}.localhost", name.to_host());
    matches!(parse_localhost_target(&host), Some(LocalhostTarget::Name(_)))
        .then(|| format!("http://{host}:{port}/"))
}

/// The URL of the built-in introduction.
pub fn introduction_url(port: u16) -> String {
    format!("http://djdns.localhost:{port}/")
}

/// The URL of a proposed site.
pub fn preview_url(label: &str, port: u16) -> String {
    format!("http://{label}.preview.djdns.localhost:{port}/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_have_one_meaning() {
        let www = Name::parse("www.ourclub").unwrap();
        assert_eq!(name_url(&www, 8055).unwrap(), "http://www.ourclub.localhost:8055/");
        assert_eq!(
            parse_localhost_target("www.ourclub.localhost"),
            Some(LocalhostTarget::Name(www))
        );
        assert_eq!(parse_localhost_target("djdns.localhost"), Some(LocalhostTarget::Introduction));
        assert_eq!(
            parse_localhost_target("ab.preview.djdns.localhost"),
            Some(LocalhostTarget::Preview("ab".to_owned()))
        );
        assert_eq!(parse_localhost_target("[::1]"), Some(LocalhostTarget::Machine));
        let long = format!("{}.localhost", "a".repeat(64));
        let foreign = ["www.ourclub", "localhost.example", "a.djdns.localhost", "192.0.2.1", ""];
        let malformed = [".localhost", "a..b.localhost", "*.a.localhost", "a\\.b.localhost", &long];
        for host in foreign.into_iter().chain(malformed) {
            assert_eq!(parse_localhost_target(host), None, "{host}");
        }
        assert_eq!(name_url(&Name::parse("www.djdns").unwrap(), 1), None);
    }
}
