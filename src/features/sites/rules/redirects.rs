//! One line of `_redirects`: `/from /to [STATUS[!]]`, as Netlify and IPFS gateways read it.

use super::{Unsupported, pattern::Pattern};
use crate::features::sites::{limits::SITE_RULE_BYTES_MAX, paths};

const STATUSES: [u16; 9] = [200, 301, 302, 303, 307, 308, 404, 410, 451];

#[derive(Debug)]
pub(super) struct Redirect {
    from: Pattern,
    /// A URL with placeholders. It begins with one slash, or with `https://` and a fixed host.
    to: Box<str>,
    pub status: u16,
    /// Whether the rule also applies to a path that has a file.
    pub is_forced: bool,
}

impl Redirect {
    pub(super) fn parse(line: &str) -> Result<Redirect, Unsupported> {
        if line.len() > SITE_RULE_BYTES_MAX {
            return Err(Unsupported::LongLine);
        }
        let words = line.split_whitespace().take_while(|word| !word.starts_with('#'));
        let (from, to, status) = match words.collect::<Vec<_>>()[..] {
            [from, to] => (from, to, "301"),
            [from, to, status] if status.starts_with(|c: char| c.is_ascii_digit()) => {
                (from, to, status)
            }
            _ => return Err(Unsupported::Form),
        };
        let is_forced = status.ends_with('!');
        let status = status.trim_end_matches('!').parse::<u16>().ok();
        let status = status.filter(|status| STATUSES.contains(status)).ok_or(Unsupported::Status)?;
        let from = Pattern::parse(from)?;
        let to = target(to)?;
        if !to.starts_with('/') && !(300..400).contains(&status) {
            return Err(Unsupported::Proxy);
        }
        Ok(Redirect { from, to: to.into(), status, is_forced })
    }

    /// The target for a path. `None` if the rule does not match.
    pub(super) fn apply(&self, path: &str) -> Option<String> {
        let captures = self.from.captures(path)?;
        let mut pieces = self.to.split(':');
        let mut url = pieces.next()?.to_owned();
        for piece in pieces {
            let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
            let (name, rest) = piece.split_at(piece.find(|c| !is_name(c)).unwrap_or(piece.len()));
            match captures.iter().find(|(known, _)| *known == name) {
                Some((_, value)) => paths::escape(value, "", &mut url),
                None => url.extend([":", name]),
            }
            url.push_str(rest);
            if url.len() > 2 * SITE_RULE_BYTES_MAX {
                return None;
            }
        }
        // After two slashes, a browser would read a host from the visitor's path.
        if url.starts_with("//") {
            url = format!("/{}", url.trim_start_matches('/'));
        }
        Some(url)
    }

    pub(super) fn fixed_target(&self) -> Option<&str> {
        Some(&*self.to).filter(|to| !to.contains(':'))
    }
}

/// Checks and escapes a target. Browsers follow a redirect to any port, so it may lead only where the site may load from.
fn target(text: &str) -> Result<String, Unsupported> {
    let mut url = String::new();
    if let Some(rest) = text.strip_prefix("https://") {
        let host = rest.split(['/', '?', '#']).next().unwrap_or_default();
        let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-');
        if host.is_empty() || !host.chars().all(is_plain) {
            return Err(Unsupported::Target);
        }
    } else if text.starts_with("//") || text.split('/').next().is_some_and(|segment| segment.contains(':')) {
        return Err(Unsupported::Target);
    } else if !text.starts_with('/') {
        url.push('/');
    }
    paths::escape(text, "%?#&", &mut url);
    Ok(url)
}
