//! Checks the log of a page before it goes into a backup.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{Read, Seek},
};

use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
};
use djdns_node::{
    anchors,
    log::{repair::RepairState, replay::REPAIR_RECORD_KIND, rewrite::height_after_record},
    name_keys,
};
use djdns_page::bundle;
use djdns_store::{
    Cursor, Store,
    files::{ANCHORS, NAME_KEYS},
};

/// Returns how many of the first bytes of the open log to save, and what is wrong with the page. `node` is this node's key.
pub(super) fn verify_page_log(
    store: &Store,
    page: &Id,
    node: Option<PublicKey>,
    log: &mut File,
    size: u64,
) -> (u64, Option<String>) {
    // The journal is written after the log, so it is read first.
    let voted = node.and_then(|node| store.vote(page, &node.raw()).ok().flatten());
    let mut newest = None;
    let mut repair = None;
    let read = store.read(page, Cursor::START, &mut |record| {
        if record.kind == REPAIR_RECORD_KIND {
            RepairState::apply_record(&mut repair, &record.bytes);
        } else if record.kind == Kind::Seal as u8 || record.kind == bundle::JUMP {
            newest = Some(record);
        }
    });
    let verified = read.and_then(|_| store.verify(page));
    let height = newest.as_ref().and_then(height_after_record).unwrap_or(0);
    match verified {
        Err(error) => (size, Some(format!("a damaged page is in the backup, unrepaired: {error}"))),
        Ok(verified) => {
            let damage = match voted {
                _ if repair.is_some() => Some("is damaged, and its repair is not finished"),
                Some(voted) if voted.height > height => Some("has lost its newest seals"),
                _ => None,
            };
            // A change that is being written comes with the next backup. A log that was replaced meanwhile is complete.
            let size =
                if is_log_replaced(store, page, log) { size } else { size.min(verified.bytes) };
            (size, damage.map(|damage| format!("the page {page} {damage}")))
        }
    }
}

/// A message for each page that is gone although this node has a name key for it, or trusts and seals it.
pub(super) fn describe_missing_pages(store: &Store, node: Option<PublicKey>) -> Vec<String> {
    let has_sealed =
        |page: &Id| node.is_some_and(|node| matches!(store.vote(page, &node.raw()), Ok(Some(_))));
    let trusted = anchors::parse_anchors(&store.load(ANCHORS)).unwrap_or_default().into_values();
    let claimed = name_keys::parse_page_ids(&store.load_secret(NAME_KEYS).unwrap_or_default());
    let own: BTreeSet<Id> = trusted.filter(has_sealed).chain(claimed).collect();
    let gone = own
        .iter()
        .filter(|page| store.log_path(page).parent().is_some_and(|folder| !folder.exists()));
    gone.map(|page| format!("the page {page} is missing")).collect()
}

/// Whether the page has another log than the open file by now. Each log begins with other random bytes.
fn is_log_replaced(store: &Store, page: &Id, log: &mut File) -> bool {
    let head = |file: &mut File| {
        let mut head = [0; 64];
        let read = file.read_exact(&mut head);
        file.rewind().and(read).ok().map(|()| head)
    };
    File::open(store.log_path(page)).is_ok_and(|mut present| head(&mut present) != head(log))
}
