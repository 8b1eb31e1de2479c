//! The paths of rules, with placeholders as in `/news/:year/:slug.html` and `/news/*`. Matching never backtracks.

use super::{
    IgnoredRuleReason,
    template::{HasNameFn, Placeholder, Template},
};
use crate::{limits::SITE_RULE_BYTES_MAX, paths};

/// The name for what `*` has matched.
const SPLAT: &str = "splat";

/// The names of a pattern's placeholders, each with its part of a path.
pub(super) type Captures<'a> = Vec<(&'a str, &'a str)>;

#[derive(Debug)]
pub(super) struct PathPattern {
    /// The part before a `*`, decoded and without the first slash.
    start: Template,
    /// The part after a `*`, if there is one.
    end: Option<Box<str>>,
}

impl PathPattern {
    pub(super) fn parse(
        text: &str,
        target_has: HasNameFn<'_>,
    ) -> Result<PathPattern, IgnoredRuleReason> {
        super::check_encoding(text)?;
        let path = text.strip_prefix('/').filter(|path| !path.starts_with('/'));
        let path = path.filter(|path| !path.contains('?')).ok_or(IgnoredRuleReason::Path)?;
        let path = paths::merge_slashes(path.to_owned());
        let parse = |part: &str| {
            Template::parse(part, target_has, &|text| {
                let decoded = paths::percent_decode(text).ok_or(IgnoredRuleReason::Path)?;
                Ok(paths::normalize_nfc(&decoded).into())
            })
        };
        let (start, end) = match path.split_once('*') {
            None => (parse(path.trim_end_matches('/'))?, None),
            Some((_, end)) if end.contains('*') => return Err(IgnoredRuleReason::Path),
            Some((start, end)) => (parse(start)?, Some(parse(end)?)),
        };

        let mut inner = start.placeholders.iter().rev().skip(1);
        if inner.any(|placeholder| placeholder.following.is_empty())
            || end.as_ref().is_some_and(|end| !end.placeholders.is_empty())
        {
            return Err(IgnoredRuleReason::PlaceholderPosition);
        }
        Ok(PathPattern { start, end: end.map(|end| end.start) })
    }

    /// Whether a match gives this placeholder a value.
    pub(super) fn defines(&self, name: &str) -> bool {
        self.start.placeholders.iter().any(|placeholder| *placeholder.name == *name)
            || name == SPLAT && self.end.is_some()
    }

    /// Matches a decoded and composed path. A final slash makes no difference, and `/a/*` also matches `/a`.
    pub(super) fn captures<'a>(&'a self, path: &'a str) -> Option<Captures<'a>> {
        if path.len() > SITE_RULE_BYTES_MAX {
            return None;
        }
        let mut rest = strip_text(path, &self.start.start)?;
        let mut captures = Vec::new();
        for Placeholder { name, following } in &self.start.placeholders {
            let is_last = self.end.is_none() && captures.len() + 1 == self.start.placeholders.len();
            let value = match_placeholder(rest, following, is_last)?;
            captures.push((&**name, value));
            rest = strip_text(&rest[value.len()..], following)?;
        }
        match &self.end {
            Some(end) => captures.push((SPLAT, rest.strip_suffix(&**end)?)),
            None if matches!(rest, "" | "/") => {}
            None => return None,
        }
        Some(captures)
    }
}

/// The path after some text. The path may end before the text's final slash.
fn strip_text<'a>(path: &'a str, text: &str) -> Option<&'a str> {
    path.strip_prefix(text).or_else(|| (text.strip_suffix('/') == Some(path)).then_some(""))
}

/// The value of a placeholder at the start of `path`. It has at least one character, and no slash.
fn match_placeholder<'a>(path: &'a str, following: &str, is_last: bool) -> Option<&'a str> {
    let segment = path.split('/').next()?;
    let suffix = following.split('/').next()?;
    let ends_segment = is_last || suffix.is_empty() || following.contains('/');
    if ends_segment {
        return segment.strip_suffix(suffix).filter(|value| !value.is_empty());
    }

    // The shortest value leaves the most for the next placeholder, so no other value has to be tried.
    let first = segment.chars().next()?.len_utf8();
    Some(&segment[..first + segment[first..].find(suffix)?])
}
