//! Recognises a site that was built for a base path such as `/chess/`, as project sites on the common hosts are.
//!
//! Its links begin with that path, but its files lie at the top of the folder.
//!
//! The rule `/chess/* /:splat 200` repairs the links. An application whose router insists on the base path also needs `/ /chess/ 302!`.
//! Links straight to its inner pages work only if it is built for `/`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    limits::{SITE_BASE_PATH_SEGMENTS_MAX, SITE_FINDINGS_COUNTED_MAX},
    paths,
    paths::FindFileFn,
    rules::{RoutingDecision, SiteRules},
};

/// The path for which a site was built.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub(crate) struct BasePath {
    /// Escaped, with a slash at both ends.
    pub path: String,
    /// The line of `_redirects` that makes the links work.
    pub rule: String,
}

/// Counts the links that start at the root of the site or at a `<base>`.
#[derive(Default)]
pub(super) struct BasePathSearch {
    working_links: usize,
    /// For each base path, the number of links that would work without it.
    candidates: BTreeMap<String, usize>,
}

impl BasePathSearch {
    pub(super) fn add_working_link(&mut self) {
        self.working_links += 1;
    }

    /// Counts a link to a path that has no file.
    pub(super) fn add_missing_link(
        &mut self,
        target: &str,
        rules: &SiteRules,
        find: FindFileFn<'_, &str>,
    ) {
        let route = rules.route_path(target, None, find);
        let is_meant = |rest: &str| match &route {
            RoutingDecision::Redirect { .. } => false,
            // The fallback of a single-page application answers every path, also the path of its own script.
            RoutingDecision::File { file, status: 200, .. } => {
                find(rest).is_some_and(|meant| meant != *file)
            }
            _ => paths::look_up_file(rest, find).is_some(),
        };

        let slashes = target.match_indices('/').take(SITE_BASE_PATH_SEGMENTS_MAX);
        let mut splits = slashes.map(|(at, _)| target.split_at(at + 1));
        // Without its first segment, a link to any missing folder would lead to the start page.
        let Some((base, _)) = splits.find(|(_, rest)| !rest.is_empty() && is_meant(rest)) else {
            return;
        };

        // A rule would take these characters for placeholders.
        if !base.contains(['*', ':']) && self.candidates.len() < SITE_FINDINGS_COUNTED_MAX {
            *self.candidates.entry(base.to_owned()).or_default() += 1;
        }
    }

    /// The base path of the most links, unless more links work as they are.
    pub(super) fn finish(self) -> Option<BasePath> {
        let (base, links) = self.candidates.into_iter().max_by_key(|(_, links)| *links)?;
        if links < self.working_links {
            return None;
        }

        let mut path = "/".to_owned();
        paths::percent_encode_into(&base, "", &mut path);
        let rule = format!("{path}* /:splat 200");
        Some(BasePath { path, rule })
    }
}

#[cfg(test)]
mod tests {
    use crate::findings::check_in_memory;

    fn rule(page: &str, redirects: &str) -> Option<String> {
        let findings = check_in_memory(&[
            ("_redirects", redirects.as_bytes()),
            ("assets/app.js", b""),
            ("guide/index.html", b"<img src=logo.png>"),
            ("index.html", page.as_bytes()),
            ("logo.png", b""),
        ]);
        findings.base_path.map(|base| base.rule)
    }

    #[test]
    fn the_printed_rule_mends_the_links() {
        for (page, base) in [
            ("<script src=/chess/assets/app.js></script>", "/chess/"),
            ("<base href=/chess/><script src=assets/app.js></script>", "/chess/"),
            ("<a href=/~ann/my%20club/guide/>", "/~ann/my%20club/"),
        ] {
            let expected = format!("{base}* /:splat 200");
            assert_eq!(rule(page, "").as_ref(), Some(&expected), "{page}");
            assert_eq!(rule(page, &expected), None, "{page}");
        }
    }

    #[test]
    fn a_fallback_does_not_hide_a_base_path() {
        let fallback = "/* /index.html 200";
        assert!(rule("<script src=/chess/assets/app.js></script>", fallback).is_some());
        assert_eq!(rule("<a href=/members/guide>", fallback), None);
    }

    #[test]
    fn a_stray_link_is_no_base_path() {
        assert_eq!(rule("<a href=/gone/><img src=/gone/a.png>", ""), None);
        assert_eq!(rule("<img src=/old/logo.png><a href=/guide/><a href=/>", ""), None);
    }
}
