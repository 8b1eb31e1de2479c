//! One line of `_redirects`: `/from /to [STATUS[!]]`, as Netlify and IPFS gateways read it.
//!
//! A final slash in `/from` makes no difference.

use super::{IgnoredRuleReason, pattern::PathPattern};
use crate::{limits::SITE_RULE_BYTES_MAX, paths};

const ALLOWED_STATUSES: [u16; 9] = [200, 301, 302, 303, 307, 308, 404, 410, 451];

#[derive(Debug)]
pub(super) struct RedirectRule {
    from: PathPattern,
    /// A URL with placeholders. It begins with one slash, or with `https://` and a fixed host.
    to: Box<str>,
    pub status: u16,
    /// Whether the rule also applies to a path that has a file.
    pub is_forced: bool,
}

impl RedirectRule {
    pub(super) fn parse(line: &str) -> Result<RedirectRule, IgnoredRuleReason> {
        if line.len() > SITE_RULE_BYTES_MAX {
            return Err(IgnoredRuleReason::LongLine);
        }
        let words = line.split_whitespace().take_while(|word| !word.starts_with('#'));
        let (from, to, status) = match words.collect::<Vec<_>>()[..] {
            [from, to] => (from, to, "301"),
            [from, to, status] if status.starts_with(|c: char| c.is_ascii_digit()) => {
                (from, to, status)
            }
            _ => return Err(IgnoredRuleReason::Form),
        };
        let is_forced = status.ends_with('!');
        let status = status.trim_end_matches('!').parse::<u16>().ok();
        let status = status
            .filter(|status| ALLOWED_STATUSES.contains(status))
            .ok_or(IgnoredRuleReason::Status)?;
        let from = PathPattern::parse(from)?;
        let to = parse_target(to)?;
        if !to.starts_with('/') && !(300..400).contains(&status) {
            return Err(IgnoredRuleReason::Proxy);
        }
        Ok(RedirectRule { from, to: to.into(), status, is_forced })
    }

    /// The target for a path. `None` if the rule does not match.
    pub(super) fn target_for_path(&self, path: &str) -> Option<String> {
        let captures = self.from.captures(path)?;
        let mut pieces = self.to.split(':');
        let mut url = pieces.next()?.to_owned();
        for piece in pieces {
            let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
            let (name, rest) = piece.split_at(piece.find(|c| !is_name(c)).unwrap_or(piece.len()));
            match captures.iter().find(|(known, _)| *known == name) {
                Some((_, value)) => paths::percent_encode_into(value, "", &mut url),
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
fn parse_target(text: &str) -> Result<String, IgnoredRuleReason> {
    let mut url = String::new();
    if let Some(rest) = text.strip_prefix("https://") {
        let host = rest.split(['/', '?', '#']).next().unwrap_or_default();
        let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-');
        if host.is_empty() || !host.chars().all(is_plain) {
            return Err(IgnoredRuleReason::Target);
        }
    } else if text.starts_with("//")
        || text.split('/').next().is_some_and(|segment| segment.contains(':'))
    {
        return Err(IgnoredRuleReason::Target);
    } else if !text.starts_with('/') {
        url.push('/');
    }
    paths::percent_encode_into(text, "%?#&", &mut url);
    Ok(url)
}
