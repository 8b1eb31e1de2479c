//! Checks the files of a site before it is published: its rules, its links, and the hosts that it mentions.
//!
//! Links are checked in HTML, SVG and CSS. Links to other hosts, and links that scripts make, are not checked. A finding never refuses
//! a site. `site publish --json` lists them in `findings`.

pub(crate) mod base_path;
pub mod fuzz;

use std::{
    collections::{BTreeSet, HashMap},
    mem,
};

pub(crate) use base_path::BasePath;
use djdns_api::features::sites::{ExternalHosts, ListExcerpt, SITE_PATH_BYTES_MAX};
use schemars::JsonSchema;
use serde::Serialize;

use self::base_path::BasePathSearch;
use super::{
    hosts::HostSearch,
    layout::{ReadRangeFn, SourceFile},
    limits::{SITE_FINDINGS_COUNTED_MAX, SITE_RULES_BYTES_MAX, SITE_SEARCHED_FILE_BYTES_MAX},
    paths,
    paths::PathLookup,
    references,
    references::{UrlUsage, starts_with_ignore_case},
    rules,
    rules::{HEADERS_FILE, IgnoredRule, REDIRECTS_FILE, RoutingDecision, SiteRules},
};

/// The results of the check, also in `site publish --json`.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub(crate) struct SiteFindings {
    pub has_start_page: bool,
    pub hosts: ExternalHosts,
    pub ignored_rules: ListExcerpt<IgnoredRule>,
    /// One link for each missing target.
    pub broken_links: ListExcerpt<BadLink>,
    /// One link for each target that exists only in another case.
    pub wrong_case_links: ListExcerpt<BadLink>,
    /// Set if the links expect the files below another path.
    pub base_path: Option<BasePath>,
    /// The files that register a service worker, which the gateway refuses.
    pub service_workers: ListExcerpt<String>,
    pub misnamed_files: Vec<MisnamedFile>,
}

/// A file of rules that has no effect because of its name, such as `_redirects.txt`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub(crate) struct MisnamedFile {
    pub file: String,
    pub meant: &'static str,
}

/// A link that does not work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub(crate) struct BadLink {
    /// The first file that has the link.
    pub file: String,
    pub link: String,
    /// The file whose path differs only in case.
    pub meant: Option<String>,
}

impl SiteFindings {
    /// Reads the text files. The error is the reader's.
    pub(crate) fn from_files(
        files: &[SourceFile],
        read: ReadRangeFn<'_>,
    ) -> Result<SiteFindings, String> {
        let mut findings = SiteFindings::default();
        let mut rule_file = |name: &str| {
            let mut bytes = Vec::new();
            if let Some(file) = files.iter().find(|file| file.path == name) {
                read(file, 0..file.size.min(SITE_RULES_BYTES_MAX as u64 + 1), &mut bytes)?;
            }
            Ok::<_, String>(bytes)
        };
        let redirects = rule_file(REDIRECTS_FILE)?;
        let headers = rule_file(HEADERS_FILE)?;
        let rules =
            SiteRules::parse(&redirects, &headers, &mut |rule| findings.ignored_rules.push(rule));
        let mut links = LinkChecker::new(files, &rules);
        let mut hosts = HostSearch::default();
        findings.has_start_page = links.is_path_served("");
        for target in rules.fixed_targets() {
            links.check_link(REDIRECTS_FILE, "", target, &mut findings);
        }
        for file in files {
            if let Some(meant) = rules::guess_intended_file_name(&file.path) {
                findings.misnamed_files.push(MisnamedFile { file: file.path.clone(), meant });
            }
            let path = &*file.path;
            let name = rules.path_with_served_extension(&file.path);
            let mut bytes = Vec::new();
            if !references::is_text(&name) {
                continue;
            }
            let mut text = None;
            if file.size <= SITE_SEARCHED_FILE_BYTES_MAX {
                read(file, 0..file.size, &mut bytes)?;
                text = references::extract_text(&name, &bytes);
            }
            let Some(text) = text else {
                hosts.unsearched_files += 1;
                continue;
            };
            hosts.scan_file(&name, &text);
            if references::registers_service_worker(&name, &text) {
                findings.service_workers.push(path.to_owned());
            }
            // `None` after a base on another host.
            let mut base = Some(path.to_owned());
            references::visit_urls(&name, &text, &mut |usage, url| match (usage, &base) {
                (UrlUsage::Base, _) if url.starts_with("//") || url.contains(':') => base = None,
                (UrlUsage::Base, _) => base = resolve_link(path, url).or(base.take()),
                (_, Some(base)) => links.check_link(path, base, url, &mut findings),
                (_, None) => {}
            });
        }
        findings.hosts = hosts.finish();
        findings.base_path = links.base_paths.finish();
        Ok(findings)
    }
}

/// Follows links as the gateway would.
struct LinkChecker<'a> {
    rules: &'a SiteRules,
    /// The path of each file, by its composed form in lower case.
    files: HashMap<String, &'a str>,
    /// The targets that were reported.
    reported: BTreeSet<String>,
    base_paths: BasePathSearch,
}

impl<'a> LinkChecker<'a> {
    fn new(files: &'a [SourceFile], rules: &'a SiteRules) -> LinkChecker<'a> {
        let all = || files.iter().map(|file| &*file.path);
        let plain = all().filter_map(|path| Some(paths::split_precompressed_path(path)?.0));
        let files = plain.chain(all()).map(|path| (fold_case(path), path)).collect();
        LinkChecker {
            rules,
            files,
            reported: BTreeSet::new(),
            base_paths: BasePathSearch::default(),
        }
    }

    fn find_ignoring_case(&self, path: &str) -> Option<&'a str> {
        self.files.get(&fold_case(path)).copied()
    }

    fn find_file(&self, path: &str) -> Option<&'a str> {
        self.find_ignoring_case(path)
            .filter(|file| paths::normalize_nfc(file) == paths::normalize_nfc(path))
    }

    fn is_path_served(&self, path: &str) -> bool {
        let route = self.rules.route_path(path, None, &|path| self.find_file(path));
        matches!(
            route,
            RoutingDecision::File { status: 200, .. } | RoutingDecision::Redirect { .. }
        )
    }

    fn check_link(&mut self, file: &str, base: &str, url: &str, findings: &mut SiteFindings) {
        let is_on_disk =
            starts_with_ignore_case(url.as_bytes(), "file:") && url.len() <= SITE_PATH_BYTES_MAX;
        let Some(target) = resolve_link(base, url).or_else(|| is_on_disk.then(|| url.to_owned()))
        else {
            return;
        };
        let has_file = paths::look_up_file(&target, &|path| self.find_file(path)).is_some();
        let is_from_root = url.starts_with('/') || base != file;
        if is_from_root && !is_on_disk && file != REDIRECTS_FILE {
            self.count_for_base_path(&target, has_file);
        }
        if has_file
            || self.reported.len() == SITE_FINDINGS_COUNTED_MAX
            || self.reported.contains(&target)
        {
            return;
        }
        let meant = match paths::look_up_file(&target, &|path| self.find_ignoring_case(path)) {
            Some(PathLookup::File(_, meant)) => Some(meant.to_owned()),
            Some(PathLookup::Moved(moved)) => self.resolve_ignoring_case(&moved),
            None => None,
        };
        let list = match self.rules.route_path(&target, None, &|path| self.find_file(path)) {
            RoutingDecision::Redirect { .. } => return,
            // The fallback of a single-page application answers this path too, but not with the file that is meant.
            _ if meant.is_some() => &mut findings.wrong_case_links,
            RoutingDecision::File { status: 200, .. } if !is_on_disk => return,
            _ => &mut findings.broken_links,
        };
        list.push(BadLink { file: file.to_owned(), link: url.to_owned(), meant });
        self.reported.insert(target);
    }

    fn count_for_base_path(&mut self, target: &str, has_file: bool) {
        if has_file {
            return self.base_paths.add_working_link();
        }
        let mut search = mem::take(&mut self.base_paths);
        search.add_missing_link(target, self.rules, &|path| self.find_file(path));
        self.base_paths = search;
    }

    fn resolve_ignoring_case(&self, path: &str) -> Option<String> {
        match paths::look_up_file(path, &|path| self.find_ignoring_case(path))? {
            PathLookup::File(_, file) => Some(file.to_owned()),
            PathLookup::Moved(_) => None,
        }
    }
}

fn fold_case(path: &str) -> String {
    paths::normalize_nfc(path).to_lowercase()
}

/// The decoded path for a URL in the document at `base`. `None` if it leaves the site or the document, or is not certain.
fn resolve_link(base: &str, url: &str) -> Option<String> {
    if url.len() > SITE_PATH_BYTES_MAX {
        return None;
    }
    let url = url.replace('\\', "/");
    let path = url.split(['?', '#']).next()?;
    let has_scheme = path.split('/').next()?.contains(':');
    // Scripts fill in templates.
    let is_uncertain = path.contains(['{', '<']);
    if path.is_empty() || has_scheme || path.starts_with("//") || is_uncertain {
        return None;
    }
    let path = paths::percent_decode(path).unwrap_or_else(|| path.to_owned());
    let (start, path) = path.strip_prefix('/').map_or((base, &*path), |path| ("", path));
    let mut segments: Vec<&str> = start.split('/').collect();
    segments.pop();
    for segment in path.split('/') {
        match segment {
            ".." => _ = segments.pop(),
            "." => {}
            _ => segments.push(segment),
        }
    }
    if matches!(path.rsplit('/').next(), Some("." | "..")) {
        segments.push("");
    }
    Some(paths::merge_slashes(segments.join("/")))
}

/// Checks files in memory.
fn check_in_memory(files: &[(&str, &[u8])]) -> SiteFindings {
    let source = |(path, bytes): &(&str, &[u8])| SourceFile {
        path: (*path).to_owned(),
        size: bytes.len() as u64,
    };
    let sources: Vec<SourceFile> = files.iter().map(source).collect();
    let found = SiteFindings::from_files(&sources, &mut |file, range, out| {
        let own = files.iter().filter(|(path, _)| *path == file.path);
        own.for_each(|(_, bytes)| out.extend(&bytes[range.start as usize..range.end as usize]));
        Ok(())
    });
    found.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compression::tests::gzip;

    fn links(list: &ListExcerpt<BadLink>) -> Vec<(&str, Option<&str>)> {
        list.first.iter().map(|bad| (&*bad.link, bad.meant.as_deref())).collect()
    }

    #[test]
    fn links_that_lead_nowhere_are_found_once() {
        let good = "/a//index.html ../guide . .. / ../old gem%C3%BCse.jpg?a#b #top mailto:a //a/b {{a}} gem&uuml;se.jpg";
        let bad = "gone /a/gone ../Guide.html /A file:///C:/a.png";
        let page =
            |all: &str| all.split(' ').map(|link| format!("<a href={link}>")).collect::<String>();
        let findings = check_in_memory(&[
            ("_redirects", b"/old /guide\n/lost /nowhere"),
            ("a/gemu\u{308}se.jpg", b""),
            ("a/index.html", (page(good) + &page(bad)).as_bytes()),
            (
                "guide.html",
                b"<base href=/a/><img src=gem%C3%BCse.jpg><base href=https://a/><img src=b>",
            ),
            ("index.htm", b""),
        ]);
        assert!(findings.has_start_page);
        let broken = [("/nowhere", None), ("gone", None), ("file:///C:/a.png", None)];
        assert_eq!(links(&findings.broken_links), broken);
        let wrong = [("../Guide.html", Some("guide.html")), ("/A", Some("a/index.html"))];
        assert_eq!(links(&findings.wrong_case_links), wrong);
    }

    #[test]
    fn a_fallback_does_not_hide_a_wrong_case() {
        let findings = check_in_memory(&[
            ("_redirects", b"/* /index.html 200"),
            ("index.html", b"<a href=/members/7><img src=logo.png>"),
            ("logo.PNG", b""),
        ]);
        assert_eq!(findings.broken_links.total_count(), 0);
        assert_eq!(links(&findings.wrong_case_links), [("logo.png", Some("logo.PNG"))]);
    }

    #[test]
    fn service_workers_and_misnamed_rules_are_named() {
        let findings = check_in_memory(&[
            ("_Headers", b""),
            ("_redirects.txt", b""),
            ("a/_redirects.txt", b""),
            ("app.js", b"navigator.serviceWorker\n  ?.register('sw.js')"),
            ("check.js", b"if ('serviceWorker' in navigator) navigator.serviceWorker.ready"),
            ("index.html", b"<script>navigator.serviceWorker.register('sw.js')</script>"),
            ("notes.md", b"navigator.serviceWorker.register('sw.js')"),
        ]);
        assert_eq!(findings.service_workers.first, ["app.js", "index.html"]);
        let misnamed: Vec<_> = findings
            .misnamed_files
            .iter()
            .map(|misnamed_file| (&*misnamed_file.file, misnamed_file.meant))
            .collect();
        assert_eq!(misnamed, [("_Headers", "_headers"), ("_redirects.txt", "_redirects")]);
    }

    #[test]
    fn compressed_text_is_searched_or_counted() {
        let script = gzip(b"import('https://a.example')");
        let picture = gzip(b"<svg><image href='https://b.example'/></svg>");
        let bomb = gzip(&vec![0; 9 << 20]);
        let hosts = check_in_memory(&[
            ("_headers", b"/*.svgz\n  Content-Type: image/svg+xml"),
            ("a.js.br", b"x"),
            ("a.js.gz", &script),
            ("b.js.gz", &bomb),
            ("c.svgz", &picture),
            ("d.svgz", b"<svg><image href='https://c.example'/></svg>"),
        ])
        .hosts;
        assert_eq!(hosts.loaded.first, ["b.example", "c.example"]);
        assert_eq!((hosts.mentioned.first, hosts.unsearched_files), (vec!["a.example".into()], 2));
    }
}
