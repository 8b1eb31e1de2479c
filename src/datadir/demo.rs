//! Recognises a data directory that has only the demonstration, as the first start of a node leaves it.

use std::{path::Path, sync::Arc};

use djdns_base::id::{Id, Kind};
use djdns_node::{anchors, log::replay::NOTE};
use djdns_page::{bundle, genesis::Genesis};
use djdns_store::{Cursor, Store, disk::RealDisk};

/// Whether a data directory may have other pages than the demonstration.
pub fn has_own_pages(dir: &Path) -> bool {
    let Ok(store) = Store::open_read_only(Arc::new(RealDisk), dir) else { return true };
    let is_demonstration = |page: &Id| {
        let genesis =
            store.first_unchecked(page).and_then(|record| Genesis::decode(&record.bytes).ok());
        genesis.is_some_and(|genesis| genesis.raw().demonstration)
    };

    !store.pages().is_ok_and(|pages| pages.iter().all(is_demonstration))
}

/// Whether nothing is lost with a data directory, because a new one gets the same demonstration.
pub fn is_untouched(dir: &Path) -> bool {
    Store::open_read_only(Arc::new(RealDisk), dir).is_ok_and(|store| has_only_pristine_demo(&store))
}

/// Whether all pages are demonstrations in which no key has signed anything, and no other page is trusted.
pub(crate) fn has_only_pristine_demo(store: &Store) -> bool {
    let (Ok(pages), Ok(trusted)) = (store.pages(), store.anchors()) else { return false };
    let trusts_others = match anchors::parse_anchors(&trusted) {
        Ok(anchors) => anchors.values().any(|page| !pages.contains(page)),
        Err(_) => true,
    };
    !trusts_others && pages.iter().all(|page| is_unchanged_demo_page(store, page))
}

fn is_unchanged_demo_page(store: &Store, page: &Id) -> bool {
    let mut is_demonstration = false;
    let mut is_changed = false;
    let read = store.read(page, Cursor::START, &mut |record| match record.kind {
        bundle::ENTRIES | NOTE => {}
        kind if kind == Kind::Genesis as u8 => {
            let genesis = Genesis::decode(&record.bytes);
            is_demonstration = genesis.is_ok_and(|genesis| genesis.raw().demonstration);
        }
        _ => is_changed = true,
    });
    read.is_ok() && is_demonstration && !is_changed
}
