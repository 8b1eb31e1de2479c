//! The ids of the pages, and their five participants, whose secret keys are public.
//!
//! Anyone can derive these keys from this file, so they protect nothing. The pages are embedded as bundles
//! and pass the same checks as others. A test rebuilds them from the zone files beside them and compares.

use std::sync::LazyLock;

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
};
use djdns_page::{bundle, genesis::Genesis};

use crate::PAGES;

/// The names of the participants.
pub const NAMES: [&str; 5] = ["alice", "bob", "carol", "dave", "erin"];

/// The id of the root that versions before 0.5 stored. It differs only in that `hello.` has no site.
const LEGACY_ROOT_ID: &str = "6597787c7d31d0b25da811441571b71e440017e74185115f5054cbe42fe046b8";

/// The key of a participant. Its seed is the SHA-256 of `djdns/demo/` and the name.
pub fn key(name: &str) -> Option<SecretKey> {
    let seed = |name: &&str| *Id::hash(&[b"djdns/demo/", name.as_bytes()]).as_bytes();
    NAMES.iter().find(|known| **known == name).map(seed).map(|seed| SecretKey::from_seed(&seed))
}

/// Each participant's name and public key.
pub fn participants() -> impl Iterator<Item = (&'static str, PublicKey)> {
    NAMES.into_iter().filter_map(|name| Some((name, key(name)?.public())))
}

/// The embedded bundles. Subpages come before the page that links to them, and the root page is last.
pub fn bundles() -> impl Iterator<Item = &'static [u8]> {
    PAGES.iter().map(|(_, _, bundle)| *bundle)
}

/// The ids of the embedded pages, in the order of [`bundles`].
static PAGE_IDS: LazyLock<Vec<Id>> = LazyLock::new(|| bundles().filter_map(page_id).collect());

fn page_id(bytes: &[u8]) -> Option<Id> {
    Some(Genesis::decode(bundle::read(bytes).ok()?.first()?.1).ok()?.id())
}

/// Whether a page belongs to the demonstration of this or an earlier version. It need not be stored.
pub fn is_demo_page(page: &Id) -> bool {
    PAGE_IDS.contains(page) || Id::from_hex(LEGACY_ROOT_ID) == Some(*page)
}

/// Whether a page is the embedded root.
pub fn is_root(page: &Id) -> bool {
    PAGE_IDS.last() == Some(page)
}

#[cfg(test)]
mod tests {
    use anyhow::Context;
    use djdns_base::id::Kind;
    use djdns_page::{
        Page, RawPage,
        entry::{Rdata, RecordSets},
        genesis::{Parameters, RawGenesis},
        name::{Name, Owner},
        record::{PageLink, RecordType},
        roster_rows, zonefile,
    };

    use super::*;

    /// Creation time of the pages: 2026-11-20, in seconds since 1970 (UTC).
    const FOUNDING_TIME: u64 = 1_795_132_800;
    /// TTL of the links between the pages, in seconds.
    const LINK_TTL: u32 = 3600;

    /// Builds the pages from their sources. Returns names and bundles.
    fn found_from_sources() -> anyhow::Result<Vec<(String, Vec<u8>)>> {
        let mut founded: Vec<(Name, Id)> = Vec::new();
        let mut bundles = Vec::new();
        for (name, source, _) in PAGES {
            let name = Name::parse(name)?;
            let mut contents = zonefile::read(source.as_bytes(), &name, &mut |_| {})?.entries;
            contents.extend(build_subpage_links(&name, &founded)?);
            let (page, raw) = Page::found(build_genesis(&name), contents)?;
            founded.push((name.clone(), page.id()));
            bundles.push((name.to_string(), encode_bundle(raw)?));
        }
        Ok(bundles)
    }

    /// The PAGE entries of `name` for its direct subpages.
    fn build_subpage_links(
        name: &Name,
        founded: &[(Name, Id)],
    ) -> anyhow::Result<Vec<(Owner, RecordSets)>> {
        let below = founded.iter().filter(|(page, _)| page.parent().as_ref() == Some(name));
        below
            .map(|(page, id)| {
                let owner = page.relative_to(name)?;
                let link = PageLink { page: *id, beacons: Vec::new() };
                let rdata = link.to_rdata().context("a link without beacons fits")?;
                let sets = RecordSets::gather([(RecordType::PAGE, LINK_TTL, rdata)], &owner, name)?;
                Ok((owner, sets))
            })
            .collect()
    }

    fn build_genesis(name: &Name) -> RawGenesis {
        let keys = NAMES.iter().filter_map(|name| key(name));
        let roster = roster_rows(keys.map(|key| (key.public(), 1)));
        let salt = Id::hash(&[b"djdns/demo/salt/", name.wire()]);
        let raw = RawGenesis::new(name.clone(), roster, Parameters::default(), FOUNDING_TIME, salt);
        RawGenesis { demonstration: true, ..raw }
    }

    fn encode_bundle(raw: RawPage) -> anyhow::Result<Vec<u8>> {
        let mut entries: Vec<Rdata> = raw.entries.into_iter().map(Rdata).collect();
        entries.sort_unstable();
        let entries = bundle::write_entries(&entries);
        let genesis = (Kind::Genesis as u8, raw.genesis.as_slice());
        Ok(bundle::write([genesis, (bundle::ENTRIES, &entries)])?)
    }

    #[test]
    fn demonstration_keys_are_public() {
        // printf %s djdns/demo/alice | sha256sum
        let seed = "6d73b575795c981624e0cff47186b79b4099b9e3da64c07ae6d324cb6fa3ce23";
        let alice = key("alice").map(|key| Id::from_bytes(key.seed()).to_string());
        assert_eq!(alice.as_deref(), Some(seed));
        assert!(NAMES.iter().all(|name| key(name).is_some()));
        assert!(key("mallory").is_none());
    }

    /// A page with new contents has a new id, and [`is_demo_page`] has to know the old id too.
    #[test]
    fn the_ids_of_stored_demonstrations_are_known() {
        let ids: Vec<String> = PAGE_IDS.iter().map(|id| id.to_string()[..8].to_owned()).collect();
        assert_eq!(ids, ["2f09b07d", "3b1a7e31", "76077fef", "3e1659b0"]);

        let earlier = Id::from_hex(LEGACY_ROOT_ID).unwrap();
        assert!(is_demo_page(&earlier) && !is_root(&earlier));
        assert!(!is_demo_page(&Id::ZERO));
    }

    /// With `DJDNS_BLESS=1` in the environment it writes the bundles instead.
    #[test]
    fn bundles_match_their_sources() {
        for ((name, bundle), (_, _, embedded)) in found_from_sources().unwrap().iter().zip(PAGES) {
            let stem = if name == "." { "root" } else { name.trim_end_matches('.') };
            if std::env::var_os("DJDNS_BLESS").is_some() {
                let path = format!("{}/{stem}.bundle", env!("CARGO_MANIFEST_DIR"));
                std::fs::write(path, bundle).unwrap();
            } else {
                let is_same = bundle == embedded;
                assert!(
                    is_same,
                    "pages/{stem}.bundle does not match its source. Run this test with \
                     DJDNS_BLESS=1 and commit the bundles"
                );
            }
        }
    }
}
