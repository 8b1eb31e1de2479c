//! Looks up a name in a light copy, which has only some buckets of its page (N12).
//!
//! The lookup goes down label by label, and ends at the first missing bucket. So no bucket is fetched for a name
//! below a link, a delegation or a DNAME. A bucket shows which owners have entries, but not whether names exist below
//! an owner. So an empty non-terminal looks like an absent name, and neither of them gets NXDOMAIN.
//!
//! If the name has no entry, the lookup tries the wildcard below each name above it, from the closest name up to the first
//! name that has an entry. An empty non-terminal on the way would hide that wildcard (RFC 4592 section 2.2.2), and only the whole page
//! shows one. So the query waits for the whole page, unless the user has chosen the light copy or the page is too large.

use djdns_base::id::Id;
use djdns_page::{name::Name, record::RecordType, trie::partial::StoredBuckets};

use super::{LookupState, PagePosition};
use crate::{
    answer::{Answer, EDE_NOT_READY, MissingPage, Rcode},
    packed_name::PackedName,
    query_name::QueryName,
    source::Source,
    view::{PageView, View},
};

impl Answer<'_> {
    /// SERVFAIL, because a light copy is missing the bucket of this name.
    pub fn for_missing_bucket(page: Id, name: Name) -> Answer<'static> {
        let text = format!("the light copy of its page has not fetched the part with {name} yet");
        let failed = Answer::failed(Rcode::SERVFAIL, EDE_NOT_READY, text);
        Answer { source: Source::Page, lacking: Some(MissingPage { page, name }), ..failed }
    }

    fn for_withheld_wildcard(lacking: MissingPage) -> Answer<'static> {
        let text = format!(
            "only the whole page shows whether {} covers this name, and it has not arrived yet",
            lacking.name
        );
        let failed = Answer::failed(Rcode::SERVFAIL, EDE_NOT_READY, text);
        Answer { source: Source::Page, lacking: Some(lacking), ..failed }
    }
}

impl View {
    /// Whether a lookup has ended at a wildcard that a light copy does not answer from.
    pub fn needs_whole_page(&self, lacking: &MissingPage) -> bool {
        let Some(page) = self.page(&lacking.page) else { return false };
        let Ok(owner) = lacking.name.relative_to(&page.meta().name) else { return false };
        page.withholds_wildcards()
            && owner.is_wildcard()
            && page.node(owner.wire()).is_some_and(|node| !node.is_empty())
    }
}

/// An owner, in wire form, whose bucket is missing. Or a wildcard that is withheld.
type MissingBucketOwner = Vec<u8>;

/// The entry at an owner. Empty non-terminals do not count, since only some of them are known.
fn find_entry<'v>(
    page: &'v PageView,
    owner: &[u8],
) -> Result<Option<PackedName<'v>>, MissingBucketOwner> {
    match page.has_data_for_owner(owner) {
        true => Ok(page.node(owner).filter(|node| !node.is_empty())),
        false => Err(owner.to_vec()),
    }
}

impl<'v> LookupState<'v> {
    /// [`LookupState::descend_labels`] in a light copy.
    pub(super) fn descend_light_copy(&mut self, at: &PagePosition<'v, '_>) -> Option<QueryName> {
        self.descend_buckets(at).unwrap_or_else(|owner| {
            let meta = at.page.meta();
            // The owner is no longer than a name in the page: a wildcard replaces a label.
            let name = Name::from_wire(&[&owner, meta.name.wire()].concat()).ok()?;
            let lacking = MissingPage { page: meta.id, name };
            self.answer = match self.view.needs_whole_page(&lacking) {
                true => Answer::for_withheld_wildcard(lacking),
                false => Answer::for_missing_bucket(lacking.page, lacking.name),
            };
            self.stale = None;
            None
        })
    }

    fn descend_buckets(
        &mut self,
        at: &PagePosition<'v, '_>,
    ) -> Result<Option<QueryName>, MissingBucketOwner> {
        let PagePosition { page, name, cut, .. } = *at;
        if cut == 0 {
            self.answer_queried_type(at, find_entry(page, b"")?);
            return Ok(None);
        }
        // The closest name above that has an entry.
        let mut encloser = cut;
        for label in (0..cut).rev() {
            let Some(node) = find_entry(page, name.owner(label, cut))? else { continue };
            if node.is_delegation() && !(label == 0 && self.qtype == RecordType::DS) {
                check_glue(page, node)?;
                self.answer_with_referral(at, label, node);
                return Ok(None);
            }
            if label == 0 {
                return Ok(self.answer_matched_name(at, node));
            }
            if node.is_subtree_alias() {
                return Ok(self.follow_dname(name, label, node, at.ttl_max));
            }
            encloser = label;
        }
        // A page that is so small that all its buckets are here has no unknown names.
        if page.buckets().is_some_and(StoredBuckets::is_complete) {
            return Ok(self.descend_labels(at));
        }
        for above in 1..=encloser {
            let wildcard = [b"\x01*", name.owner(above, cut)].concat();
            match find_entry(page, &wildcard)? {
                Some(_) if page.withholds_wildcards() => return Err(wildcard),
                Some(node) => return Ok(self.answer_matched_name(at, node)),
                None => {}
            }
        }
        // NXDOMAIN would deny all names below this name too (RFC 8020).
        self.answer_negative(at, Rcode::NOERROR);
        Ok(None)
    }
}

/// Checks that the buckets with the glue of a delegation are here.
fn check_glue(page: &PageView, node: PackedName<'_>) -> Result<(), MissingBucketOwner> {
    let servers = node.get(RecordType::NS).into_iter().flat_map(|servers| servers.iter());
    for server in servers.filter_map(|server| QueryName::read(server.rdata)) {
        let Some(cut @ 1..) = server.cut_at(page.meta().name.wire()) else { continue };
        if find_entry(page, server.owner(cut - 1, cut))?.is_none_or(|node| node.link().is_none()) {
            find_entry(page, server.owner(0, cut))?;
        }
    }
    Ok(())
}
