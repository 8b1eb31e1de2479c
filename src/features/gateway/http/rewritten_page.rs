//! Gives a site's page with rewritten links a length and an entity tag (W6).
//!
//! Both have to be known before the first byte is sent. So the page is read twice, and never held in memory as a whole.

use std::{
    collections::BTreeMap,
    mem,
    sync::{Arc, Mutex},
};

use djdns_base::{id::Id, util::mutex::lock};
use djdns_page::name::Name;
use djdns_sites::{media_types, rules::SiteRules};
use djdns_web::http::body::Body;
use hyper::{
    HeaderMap,
    header::{self, HeaderValue},
};

use super::{
    backend::{SiteFailure, SiteFiles},
    cache::SiteFileCache,
    public::{
        links,
        links::{HtmlLinkRewriter, PublicHostLookup},
    },
};
use crate::limits::public::PUBLIC_MEASURED_PAGE_BYTES_MAX;

/// The public host of each served name that a page links to.
type LinkedHostMap = BTreeMap<String, String>;

/// A page that links to served names.
pub(super) struct RewrittenPage {
    /// The bytes after rewriting.
    pub size: u64,
    linked: LinkedHostMap,
}

impl RewrittenPage {
    /// Reads the file at `path` if it is a page. `None` if no link changes, or if the page is too large to be read twice.
    pub(crate) async fn measure(
        site: &dyn SiteFiles,
        cache: &SiteFileCache,
        rules: &SiteRules,
        path: &str,
        hosts: PublicHostLookup,
    ) -> Result<Option<RewrittenPage>, SiteFailure> {
        let mut headers = HeaderMap::new();
        let media_type = media_types::essence_for_path(path);
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
        rules.set_headers(path, path, &mut headers);
        let Some(file) = site.index().find_in_any_unicode_form(path) else { return Ok(None) };
        if !links::is_rewritable_html(&headers) || file.size > PUBLIC_MEASURED_PAGE_BYTES_MAX {
            return Ok(None);
        }

        let linked = Arc::new(Mutex::new(LinkedHostMap::new()));
        let mut document = HtmlLinkRewriter::new(record_host_lookups(hosts, linked.clone()), None);
        let mut read = 0;
        let mut size = 0;
        while read < file.size {
            let part = match cache.read(site, &file, (read, file.size)).await? {
                Some(part) => part,
                None => site.fetch(&file, read, usize::MAX, read > 0).await?,
            };
            if part.is_empty() {
                break;
            }
            read += part.len() as u64;
            size += document.rewrite_chunk(&part).len() as u64;
        }
        size += document.finish().len() as u64;

        let linked = mem::take(&mut *lock(&linked));
        if linked.is_empty() {
            return Ok(None);
        }
        Ok(Some(RewrittenPage { size, linked }))
    }

    /// The hash for the entity tag, given that of the file. It changes when a linked name begins or ceases to be served.
    pub(crate) fn entity_tag_hash(&self, of_file: Id) -> Id {
        let hosts: Vec<&str> = self.linked.values().map(String::as_str).collect();
        let changes = format!("{} {}", self.size, hosts.join(" "));
        Id::hash(&[of_file.as_bytes(), changes.as_bytes()])
    }

    /// Rewrites the file's bytes as they were measured, also if a vote has changed the names since.
    pub(crate) fn rewrite_body(self, body: Body) -> Body {
        let linked = self.linked;
        let hosts: PublicHostLookup =
            Arc::new(move |name: &Name| linked.get(&name.to_host()).cloned());
        HtmlLinkRewriter::new(hosts, None).rewrite_body(body)
    }
}

/// Looks up names by `hosts`, and adds the served names to `linked`.
fn record_host_lookups(
    hosts: PublicHostLookup,
    linked: Arc<Mutex<LinkedHostMap>>,
) -> PublicHostLookup {
    Arc::new(move |name: &Name| {
        let host = hosts(name)?;
        lock(&linked).insert(name.to_host(), host.clone());
        Some(host)
    })
}
