//! Lists the web names of the stored pages.

use djdns_base::util::sort::CompactSort;
use djdns_dns::{View, packed_name::PackedName, query_name::QueryName, view::PageView};
use djdns_page::record::RecordType;

use crate::{
    WebLookupResult, WebName,
    dns::{HTTPS_TLSA_PREFIX, look_up_query_name},
};

/// Web names in a list (choice: more do not help a reader).
pub const WEB_NAMES_LISTED_MAX: usize = 1000;
/// Names that are searched for such a list, in all pages together (choice: about a tenth of a second).
const WEB_NAMES_SEARCHED_MAX: usize = 2_000_000;

/// The web names of the stored pages, sorted by their labels from the right. Aliases and wildcards are left out.
pub fn list_web_names(view: &View) -> Vec<WebName> {
    list_web_names_in_pages(view, view.pages().collect())
}

/// [`list_web_names`] for some of the pages.
pub fn list_web_names_in_pages(view: &View, mut pages: Vec<&PageView>) -> Vec<WebName> {
    // Small pages come first, so that a large page cannot use up the limits for them.
    pages.sort_compact_by_cached_key(|page| (page.name_count(), page.meta().id));
    let nodes = pages.into_iter().flat_map(|page| page.nodes().map(move |node| (page, node)));
    let mut names = Vec::new();
    let candidates = nodes.take(WEB_NAMES_SEARCHED_MAX).filter_map(|(page, node)| {
        QueryName::read(&[web_name_candidate(node)?, page.meta().name.wire()].concat())
    });
    for name in candidates.take(WEB_NAMES_LISTED_MAX) {
        match look_up_query_name(view, &name) {
            WebLookupResult::Found(found) if found.name.wire() == name.wire() => names.push(found),
            _ => {}
        }
    }
    names.sort_compact_by(|a, b| a.name.labels().rev().cmp(b.name.labels().rev()));
    names.dedup_by(|a, b| a.name == b.name);
    names
}

/// The owner that the records of this name may make a web name.
fn web_name_candidate(node: PackedName<'_>) -> Option<&[u8]> {
    let owner = match node.owner().strip_prefix(HTTPS_TLSA_PREFIX) {
        Some(owner) => owner,
        None => {
            node.get(RecordType::SITE).or(node.get(RecordType::SERVICE)).map(|_| node.owner())?
        }
    };
    (!owner.starts_with(b"\x01*")).then_some(owner)
}
