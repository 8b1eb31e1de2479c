//! Computes from the pages which music this node keeps for other nodes (C2).

pub(crate) mod migration;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use djdns_api::{failure::Failure, limits::FOLLOW_POLICIES_MAX, space::ReplicationWarning};
use djdns_base::{id::Id, limits::MIB, time::Timestamp, util::mutex::lock};
use djdns_content::{
    claims::StorageOffer,
    replicas::{Keep, share::ListedFile},
};
use djdns_node::Node;
use djdns_page::{codec, name::Name};
use djdns_store::{
    content::Pin,
    files::{KEEPS, UNLISTED_COPIES},
};
use tokio::sync::Notify;

use super::Track;
use crate::{
    api::MusicError,
    library::is_audio,
    limits::{MUSIC_COPIES_DEFAULT, MUSIC_DECLINED_MAX},
    node::{files_by_page, load_shelf},
};

/// What a host keeps of a page, unless its user has chosen (choice: about twenty albums).
const HOST_KEEP_DEFAULT: Keep = Keep { copies: MUSIC_COPIES_DEFAULT, bytes_max: 2048 * MIB as u64 };
/// How long a copy stays that no page lists, so that a revert finds it (choice: a holiday).
const UNLISTED_RETENTION: Duration = Duration::from_hours(30 * 24);
/// The line of the file that stands for [`ReplicationSettings::keeps_hosted`].
const HOSTED_LINE: &str = "hosted";
/// How a line of [`ReplicationSettings::declined`] begins.
const DECLINED_PREFIX: &str = "declined ";

#[derive(Default)]
pub(crate) struct ReplicationState {
    /// Held while the choices are changed.
    choosing: Mutex<()>,
    /// Counts the changes of the choices, so that downloads for an earlier choice stop.
    pub revision: AtomicUsize,
    /// The result of the last comparison with the peers.
    pub coverage: Mutex<BTreeMap<Id, ReplicaCoverage>>,
    pub page_changed: Notify,
}

/// How well the music of a page is kept.
pub(crate) struct ReplicaCoverage {
    pub name: Name,
    /// The tracks that no known machine keeps.
    pub without_copy: usize,
    pub single_copies: usize,
    /// The bytes that this node has free for further copies.
    pub room: u64,
    /// Whether this node has no space for its share.
    pub is_full: bool,
}

/// A page with music, and what this node keeps of it.
pub(crate) struct PageMusicReplicas {
    pub page: Id,
    pub name: Name,
    pub keep: Keep,
    pub files: Vec<Track>,
    /// The contents that this node keeps for another page too.
    shared: BTreeSet<Id>,
}

impl PageMusicReplicas {
    /// The files as the rule for copies sees them.
    pub(crate) fn planned_files(&self) -> Vec<ListedFile> {
        let planned = |file: &Track| ListedFile {
            root: file.root,
            size: file.size,
            is_cover: !is_audio(&file.media_type),
            is_shared: self.shared.contains(&file.content),
        };
        self.files.iter().map(planned).collect()
    }
}

/// The content of the file `keeps`: lines of page id, copies and bytes. No copies means that the user has declined.
#[derive(Default)]
struct ReplicationSettings {
    pages: BTreeMap<Id, Keep>,
    /// Whether hosted pages are kept without a choice.
    keeps_hosted: bool,
    /// The roots of the files that the user removed from kept pages, with the oldest first.
    declined: Vec<Id>,
}

impl ReplicationSettings {
    fn parse(text: &str) -> ReplicationSettings {
        let parse_line = |line: &str| {
            let mut words = line.split(' ');
            let page = Id::from_hex(words.next()?)?;
            let copies = words.next()?.parse().ok()?;
            Some((page, Keep { copies, bytes_max: words.next()?.parse().ok()? }))
        };
        let parse_declined = |line: &str| Id::from_hex(line.strip_prefix(DECLINED_PREFIX)?);
        ReplicationSettings {
            declined: text.lines().filter_map(parse_declined).collect(),
            pages: text.lines().filter_map(parse_line).collect(),
            keeps_hosted: text.lines().any(|line| line == HOSTED_LINE),
        }
    }

    fn encode(&self) -> Vec<u8> {
        let pages = self
            .pages
            .iter()
            .map(|(page, keep)| format!("{page} {} {}\n", keep.copies, keep.bytes_max));
        let hosted = self.keeps_hosted.then(|| format!("{HOSTED_LINE}\n"));
        let declined = self.declined.iter().map(|root| format!("{DECLINED_PREFIX}{root}\n"));
        pages.chain(hosted).chain(declined).collect::<String>().into_bytes()
    }
}

pub(crate) fn replication_state(node: &Node) -> &ReplicationState {
    node.extensions.get_or_default()
}

fn replication_settings(node: &Node) -> ReplicationSettings {
    ReplicationSettings::parse(&String::from_utf8_lossy(&node.store.load(KEEPS)))
}

/// The user's choice for a page.
pub(crate) fn configured_keep_policy(node: &Node, page: &Id) -> Option<Keep> {
    replication_settings(node).pages.remove(page)
}

pub(crate) fn hosts_page(node: &Node, page: &Id) -> bool {
    node.page(page).is_some_and(|page| !page.page().is_demonstration() && node.is_hosted(&page))
}

/// The user's choice, or else a host's default.
fn effective_keep_policy(node: &Node, choices: &ReplicationSettings, page: &Id) -> Option<Keep> {
    choices
        .pages
        .get(page)
        .copied()
        .or_else(|| (choices.keeps_hosted && hosts_page(node, page)).then_some(HOST_KEEP_DEFAULT))
}

/// What peers may leave to this node of a page's music.
pub(crate) fn replication_offer(node: &Node, page: &Id) -> StorageOffer {
    let choices = replication_settings(node);
    let Some(keep) = effective_keep_policy(node, &choices, page).filter(|keep| keep.copies > 0)
    else {
        return StorageOffer::default();
    };

    let all = lock(&replication_state(node).coverage);
    let coverage = all.get(page);
    StorageOffer {
        copies: keep.copies,
        room: coverage.map_or(keep.bytes_max, |coverage| coverage.room),
        is_full: coverage.is_some_and(|coverage| coverage.is_full),
        declined: choices.declined.into_iter().collect(),
    }
}

/// Takes no copy of the files with these roots from now on. The choice is in effect even if it could not be written.
pub(crate) fn decline_copies(node: &Node, roots: &[Id]) -> Result<(), Failure> {
    if roots.is_empty() {
        return Ok(());
    }

    let _guard = lock(&replication_state(node).choosing);
    let mut choices = replication_settings(node);
    choices.declined.retain(|root| !roots.contains(root));
    choices.declined.extend(roots);
    let excess = choices.declined.len().saturating_sub(MUSIC_DECLINED_MAX);
    choices.declined.drain(..excess);
    save_replication_settings(node, &choices)
}

/// Lets this node take a copy of a file again, because the user has fetched it. Returns whether it was declined.
pub(crate) fn undo_decline_copy(node: &Node, root: &Id) -> bool {
    let _guard = lock(&replication_state(node).choosing);
    let mut choices = replication_settings(node);
    let was_declined = choices.declined.contains(root);
    if was_declined {
        choices.declined.retain(|declined| declined != root);
        // It is written when the disk allows.
        let _ = save_replication_settings(node, &choices);
    }
    was_declined
}

fn save_replication_settings(node: &Node, choices: &ReplicationSettings) -> Result<(), Failure> {
    let saved = node.save_restrictive_change(KEEPS, &choices.encode());
    replication_state(node).revision.fetch_add(1, Ordering::Relaxed);
    saved
}

/// Stores or removes the user's choice for a page. On a full disk, the copies that are no longer kept make space for it.
pub(crate) fn set_keep_policy(node: &Node, page: &Id, keep: Option<Keep>) -> Result<(), Failure> {
    let guard = lock(&replication_state(node).choosing);
    let mut choices = replication_settings(node);
    match keep {
        Some(keep) => choices.pages.insert(*page, keep),
        None => choices.pages.remove(page),
    };
    if choices.pages.len() >= FOLLOW_POLICIES_MAX {
        choices.pages.retain(|page, keep| keep.copies > 0 || hosts_page(node, page));
    }
    if choices.pages.len() > FOLLOW_POLICIES_MAX {
        return Err(MusicError::TooManyKeptPages.into());
    }
    let saved = save_replication_settings(node, &choices);
    drop(guard);

    // A page that is carried to its successor must free nothing in between.
    if keep.is_some_and(|keep| keep.copies == 0) {
        plan_copies(node);
        node.restore_disk_reserve();
    }
    node.retry_saving(saved)
}

/// All pages with music.
pub(crate) fn all_pages_with_music(node: &Node) -> Vec<PageMusicReplicas> {
    node.wait_until_loaded();
    let choices = replication_settings(node);

    let mut all = Vec::new();
    let mut keeping_pages: BTreeMap<Id, usize> = BTreeMap::new();
    for (page, files) in files_by_page(node) {
        let Some(stored) = node.page(&page) else { continue };
        let name = stored.page().name().clone();
        let keep = effective_keep_policy(node, &choices, &page)
            .unwrap_or(Keep { copies: 0, bytes_max: 0 });
        for file in files.iter().filter(|_| keep.copies > 0) {
            *keeping_pages.entry(file.content).or_default() += 1;
        }
        all.push(PageMusicReplicas { page, name, keep, files, shared: BTreeSet::new() });
    }

    for music in &mut all {
        let own = usize::from(music.keep.copies > 0);
        let is_shared = |content: &Id| keeping_pages.get(content).is_some_and(|n| *n > own);
        music.shared = music.files.iter().map(|file| file.content).filter(is_shared).collect();
    }
    all
}

/// The pages with music that this node keeps or hosts. All other copies may give way from now on.
pub(crate) fn plan_copies(node: &Node) -> Vec<PageMusicReplicas> {
    let mut plan = all_pages_with_music(node);
    plan.retain(|music| music.keep.copies > 0 || hosts_page(node, &music.page));
    release_unneeded_copies(node, &plan);
    plan
}

fn release_unneeded_copies(node: &Node, plan: &[PageMusicReplicas]) {
    let Ok(store) = node.content() else { return };
    let is_known = node.are_page_choices_known()
        && !node.store.is_file_lost(KEEPS)
        && node.damage_problems().is_empty()
        && node.too_large_pages().is_empty();
    if !is_known {
        return store.set_released_copies(BTreeSet::new());
    }

    let kept = plan.iter().filter(|music| music.keep.copies > 0);
    let needed: BTreeSet<Id> =
        kept.flat_map(|music| &music.files).map(|file| file.content).collect();
    let shelf = load_shelf(node);
    let now = node.time_for_expiry();

    let mut released = BTreeSet::new();
    for (content, stored) in store.all() {
        if stored.pin == Pin::Copy && !needed.contains(&content) {
            released.insert(content);
        }
    }

    let saved = node.store.load(UNLISTED_COPIES);
    let earlier: Vec<(Id, u64)> = codec::decode(&saved, saved.len()).unwrap_or_default();
    let unlisted = released.iter().filter(|content| shelf.track(content).is_none());
    let mut dates = update_unlisted_since(unlisted.copied(), &earlier, now);
    dates.retain(|(content, since)| !has_expired(*since, now) || store.forget(content).is_err());
    store.set_released_copies(released);

    if dates != earlier {
        // The next plan tries again, and the copies stay longer.
        let _ = node.store.save(UNLISTED_COPIES, &codec::encode(&dates));
    }
}

/// The pages with tracks that no known machine keeps, each with the number of these tracks.
pub(crate) fn music_without_copy(node: &Node) -> Vec<(Name, usize)> {
    let all = lock(&replication_state(node).coverage);
    let lacking = all.values().filter(|coverage| coverage.without_copy > 0);
    lacking.map(|coverage| (coverage.name.clone(), coverage.without_copy)).collect()
}

pub(crate) fn music_copy_notes(node: &Node) -> Vec<ReplicationWarning> {
    let choices = replication_settings(node);
    let mut notes = Vec::new();
    for (id, coverage) in &*lock(&replication_state(node).coverage) {
        let page = || coverage.name.clone();
        if coverage.single_copies > 0 {
            notes.push(ReplicationWarning::SingleCopies {
                page: page(),
                tracks: coverage.single_copies,
            });
        }
        if effective_keep_policy(node, &choices, id).is_none() && hosts_page(node, id) {
            notes.push(ReplicationWarning::NotAgreed { page: page() });
        } else if coverage.is_full {
            notes.push(ReplicationWarning::Full { page: page() });
        }
    }
    notes
}

/// Since when each of these copies is unlisted, in seconds since 1970. A copy that was listed again in between starts afresh.
fn update_unlisted_since(
    unlisted: impl Iterator<Item = Id>,
    earlier: &[(Id, u64)],
    now: Timestamp,
) -> Vec<(Id, u64)> {
    let earlier: BTreeMap<Id, u64> = earlier.iter().copied().collect();
    // A date in the future would keep the copy for too long.
    let since = |content: &Id| earlier.get(content).map_or(now.0, |since| now.0.min(*since));
    unlisted.map(|content| (content, since(&content))).collect()
}

fn has_expired(unlisted_since: u64, now: Timestamp) -> bool {
    now.since(Timestamp(unlisted_since)) > UNLISTED_RETENTION
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thirty_days_count_from_the_unlisting() {
        let day = |number: u64| Timestamp(number * 86_400);
        let [old, new, relisted] = [1u8, 2, 3].map(|number| Id::hash(&[&[number]]));

        let dates = update_unlisted_since([old, relisted].into_iter(), &[], day(100));
        let dates = update_unlisted_since([old, new].into_iter(), &dates, day(120));
        let dates = update_unlisted_since([old, new, relisted].into_iter(), &dates, day(125));
        assert_eq!(dates, [(old, day(100).0), (new, day(120).0), (relisted, day(125).0)]);

        assert!(!has_expired(day(100).0, day(130)));
        assert!(has_expired(day(100).0, day(131)));
    }

    #[test]
    fn choices_are_read_as_written() {
        let pages = BTreeMap::from([(Id::hash(&[b"a"]), Keep { copies: 3, bytes_max: 50 << 30 })]);
        let declined = vec![Id::hash(&[b"b"])];
        let choices = ReplicationSettings {
            pages: pages.clone(),
            keeps_hosted: true,
            declined: declined.clone(),
        };
        let text = choices.encode();
        let read = ReplicationSettings::parse(str::from_utf8(&text).unwrap());
        assert_eq!((read.pages, read.keeps_hosted, read.declined), (pages, true, declined));
        assert_eq!(ReplicationSettings::parse("x\n\n1 2 3\n").pages, BTreeMap::new());
    }
}
