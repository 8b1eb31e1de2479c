//! One line of `_redirects`: `/from /to [STATUS[!]]`, as Netlify and IPFS gateways read it.
//!
//! A final slash in `/from` makes no difference.

use super::{
    IgnoredRuleReason,
    pattern::PathPattern,
    template::{self, Template},
    trim_blanks,
};
use crate::{limits::SITE_RULE_BYTES_MAX, paths};

const HTTPS: &str = "https://";
const ALLOWED_STATUSES: [u16; 9] = [200, 301, 302, 303, 307, 308, 404, 410, 451];

#[derive(Debug)]
pub(super) struct RedirectRule {
    from: PathPattern,
    /// A URL with placeholders. It begins with one slash, or with `https://` and a fixed host.
    to: Template,
    pub status: u16,
    /// Whether the rule also applies to a path that has a file.
    pub is_forced: bool,
}

impl RedirectRule {
    pub(super) fn parse(line: &str) -> Result<RedirectRule, IgnoredRuleReason> {
        if line.len() > SITE_RULE_BYTES_MAX {
            return Err(IgnoredRuleReason::LongLine);
        }
        let words = line.split_whitespace().map(trim_blanks).filter(|word| !word.is_empty());
        let words = words.take_while(|word| !word.starts_with('#'));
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
        let from = PathPattern::parse(from, &|name| {
            template::find_names(to).any(|(_, used)| used == name)
        })?;
        let to = parse_target(to, &from)?;
        if !to.start.starts_with('/') && !(300..400).contains(&status) {
            return Err(IgnoredRuleReason::Proxy);
        }
        Ok(RedirectRule { from, to, status, is_forced })
    }

    /// The target for a path. `None` if the rule does not match.
    pub(super) fn target_for_path(&self, path: &str) -> Option<String> {
        let captures = self.from.captures(path)?;
        let mut url = String::from(&*self.to.start);
        for placeholder in &self.to.placeholders {
            let (_, value) = captures.iter().find(|(name, _)| **name == *placeholder.name)?;
            paths::percent_encode_into(value, "", &mut url);
            url.push_str(&placeholder.following);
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
        Some(&*self.to.start).filter(|to| to.starts_with('/') && self.to.placeholders.is_empty())
    }
}

/// Checks and escapes a target. Browsers follow a redirect to any port, so it may lead only where the site may load from.
///
/// The target is a template in a signed site. The crate `url` would hide the port `:443` and the escapes of a host, which are refused
/// here, and would refuse the host `a.1`, so that a later rule applied.
fn parse_target(text: &str, from: &PathPattern) -> Result<Template, IgnoredRuleReason> {
    super::check_encoding(text)?;
    let mut url = text.to_owned();
    if text.get(..HTTPS.len()).is_some_and(|scheme| scheme.eq_ignore_ascii_case(HTTPS)) {
        url.replace_range(..HTTPS.len(), HTTPS);
        let rest = &text[HTTPS.len()..];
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
        url.insert(0, '/');
    }

    let target = Template::parse(&url, &|name| from.defines(name), &|text| {
        let mut escaped = String::new();
        paths::percent_encode_into(text, "%?#&", &mut escaped);
        Ok(escaped.into())
    })?;
    if !target.placeholders.iter().all(|placeholder| from.defines(&placeholder.name)) {
        return Err(IgnoredRuleReason::UndefinedPlaceholder);
    }
    Ok(target)
}
