//! Computes from the pages which music this node keeps for other nodes (C2).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Mutex,
    time::Duration,
};

use tokio::sync::Notify;

use super::Track;
use crate::{
    api::{request::Failure, space::CopyNote},
    content::{budget::Priority, replicas::Keep},
    features::music::{api::MusicError, store::KEEPS},
    id::Id,
    limits::{MIB, WISHES_MAX},
    node::Node,
    page::name::Name,
    store::content::Pin,
    time::Timestamp,
    util::{collect::CollectTree as _, mutex::lock},
};

/// What a host keeps of a page, unless its user has chosen (choice: about twenty albums).
const HOST_KEEP: Keep = Keep { copies: 3, bytes_max: 2048 * MIB as u64 };
/// How long a copy stays that no page lists, so that a revert finds it (choice: a holiday).
const UNLISTED_KEPT: Duration = Duration::from_secs(30 * 86_400);
/// How often a listed copy counts as used. Its last use then says since when it is unlisted.
const TOUCH_INTERVAL: Duration = Duration::from_secs(86_400);
/// The line of the file that stands for [`KeepChoices::keeps_hosted`]. Earlier versions skip it.
const HOSTED_LINE: &str = "hosted";

#[derive(Default)]
pub(crate) struct CopyState {
    /// Held while the choices are changed.
    choosing: Mutex<()>,
    /// The result of the last comparison with the peers.
    pub coverage: Mutex<BTreeMap<Id, Coverage>>,
    pub page_changed: Notify,
}

/// How well the music of a page is kept.
pub(crate) struct Coverage {
    pub name: Name,
    pub single_copies: usize,
    /// Whether this node has no space for its share.
    pub is_full: bool,
}

/// A page with music that this node keeps or hosts.
pub(crate) struct KeptMusic {
    pub page: Id,
    pub name: Name,
    pub keep: Keep,
    pub files: Vec<Track>,
}

/// The content of the file `keeps`: lines of page id, copies and bytes. No copies means that the user has declined.
#[derive(Default)]
struct KeepChoices {
    pages: BTreeMap<Id, Keep>,
    /// Whether hosted pages are kept without a choice.
    keeps_hosted: bool,
}

impl KeepChoices {
    fn parse(text: &str) -> KeepChoices {
        let parse_line = |line: &str| {
            let mut words = line.split(' ');
            let page = Id::from_hex(words.next()?)?;
            let copies = words.next()?.parse().ok()?;
            Some((page, Keep { copies, bytes_max: words.next()?.parse().ok()? }))
        };
        KeepChoices {
            pages: text.lines().filter_map(parse_line).collect_tree(),
            keeps_hosted: text.lines().any(|line| line == HOSTED_LINE),
        }
    }

    fn encode(&self) -> Vec<u8> {
        let pages = self
            .pages
            .iter()
            .map(|(page, keep)| format!("{page} {} {}\n", keep.copies, keep.bytes_max));
        let hosted = self.keeps_hosted.then(|| format!("{HOSTED_LINE}\n"));
        pages.chain(hosted).collect::<String>().into_bytes()
    }
}

impl Node {
    pub(crate) fn copy_state(&self) -> &CopyState {
        self.features.get()
    }

    fn keep_choices(&self) -> KeepChoices {
        KeepChoices::parse(&String::from_utf8_lossy(&self.store.load(KEEPS)))
    }

    /// The pages of whose content the user chose to keep copies.
    ///
    /// # Errors
    /// None. A lost file counts as empty.
    pub fn keeps(&self) -> Result<BTreeMap<Id, Keep>, Failure> {
        let mut pages = self.keep_choices().pages;
        pages.retain(|_, keep| keep.copies > 0);
        Ok(pages)
    }

    /// The user's choice for a page.
    pub(crate) fn chosen_keep(&self, page: &Id) -> Option<Keep> {
        self.keep_choices().pages.remove(page)
    }

    pub(crate) fn hosts_page(&self, page: &Id) -> bool {
        self.page(page).is_some_and(|page| !page.page().is_demonstration() && self.is_hosted(&page))
    }

    /// The user's choice, or else a host's default. A machine from before 0.6 has no default.
    fn effective_keep(&self, page: &Id) -> Option<Keep> {
        let mut choices = self.keep_choices();
        let has_default =
            choices.keeps_hosted || self.store.is_since_0_6() && !self.store.is_lost(KEEPS);
        choices
            .pages
            .remove(page)
            .or_else(|| (has_default && self.hosts_page(page)).then_some(HOST_KEEP))
    }

    /// Whether peers may leave a share of a page's music to this node.
    pub(crate) fn takes_copies(&self, page: &Id) -> bool {
        let is_full =
            lock(&self.copy_state().coverage).get(page).is_some_and(|coverage| coverage.is_full);
        !is_full && self.effective_keep(page).is_some_and(|keep| keep.copies > 0)
    }

    /// Stores or removes the user's choice for a page. On a full disk, the copies that are no longer kept make space for it.
    pub(crate) fn set_keep(&self, page: &Id, keep: Option<Keep>) -> Result<(), Failure> {
        let guard = lock(&self.copy_state().choosing);
        let mut choices = self.keep_choices();
        match keep {
            Some(keep) => choices.pages.insert(*page, keep),
            None => choices.pages.remove(page),
        };
        if choices.pages.len() >= WISHES_MAX {
            choices.pages.retain(|page, keep| keep.copies > 0 || self.hosts_page(page));
        }
        if choices.pages.len() > WISHES_MAX {
            return Err(MusicError::TooManyKeptPages.into());
        }
        let saved = self.save_closing(KEEPS, &choices.encode());
        drop(guard);

        // A page that is carried to its successor must free nothing in between.
        if keep.is_some_and(|keep| keep.copies == 0) {
            self.plan_copies();
            self.restore_reserve(Priority::Unlisted);
        }
        self.retry_saving(saved)
    }

    /// The pages with music that this node keeps or hosts. All other copies may give way from now on.
    pub(crate) fn plan_copies(&self) -> Vec<KeptMusic> {
        self.wait_until_loaded();

        let mut plan = Vec::new();
        for (page, files) in self.files_by_page() {
            let keep = self.effective_keep(&page).unwrap_or(Keep { copies: 0, bytes_max: 0 });
            if let Some(stored) =
                self.page(&page).filter(|_| keep.copies > 0 || self.hosts_page(&page))
            {
                plan.push(KeptMusic { page, name: stored.page().name().clone(), keep, files });
            }
        }

        if !plan.is_empty() {
            self.save_host_default();
        }
        self.release_copies(&plan);
        plan
    }

    /// Writes a host's default to the choices, so that a backup has it.
    fn save_host_default(&self) {
        let _guard = lock(&self.copy_state().choosing);
        let choices = self.keep_choices();
        if !choices.keeps_hosted && self.store.is_since_0_6() && !self.store.is_lost(KEEPS) {
            // The next plan tries again.
            let _ = self.store.save(KEEPS, &KeepChoices { keeps_hosted: true, ..choices }.encode());
        }
    }

    fn release_copies(&self, plan: &[KeptMusic]) {
        let Ok(store) = self.content() else { return };
        let is_known = self.are_choices_known()
            && !self.store.is_lost(KEEPS)
            && self.damage_problems().is_empty()
            && self.too_large_pages().is_empty();
        if !is_known {
            return store.release(BTreeMap::new());
        }

        let kept = plan.iter().filter(|music| music.keep.copies > 0);
        let needed: BTreeSet<Id> =
            kept.flat_map(|music| &music.files).map(|file| file.content).collect_tree();
        let shelf = self.shelf();
        let now = self.expiry_time();

        let mut released = BTreeMap::new();
        for (content, stored) in
            store.all().into_iter().filter(|(_, stored)| stored.pin == Pin::Copy)
        {
            let idle = now.since(Timestamp(stored.used));
            if needed.contains(&content) {
                if idle > TOUCH_INTERVAL {
                    drop(store.read(&content, now.0));
                }
            } else if shelf.track(&content).is_some() {
                released.insert(content, Priority::Cached);
            } else if idle <= UNLISTED_KEPT + TOUCH_INTERVAL || store.forget(&content).is_err() {
                released.insert(content, Priority::Unlisted);
            }
        }
        store.release(released);
    }

    pub(crate) fn music_copy_notes(&self) -> Vec<CopyNote> {
        let mut notes = Vec::new();
        for (id, coverage) in &*lock(&self.copy_state().coverage) {
            let page = || coverage.name.clone();
            if coverage.single_copies > 0 {
                notes.push(CopyNote::SingleCopies { page: page(), tracks: coverage.single_copies });
            }
            if self.effective_keep(id).is_none() && self.hosts_page(id) {
                notes.push(CopyNote::NotAgreed { page: page() });
            } else if coverage.is_full {
                notes.push(CopyNote::Full { page: page() });
            }
        }
        notes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn choices_are_read_as_written() {
        let pages = BTreeMap::from([(Id::hash(&[b"a"]), Keep { copies: 3, bytes_max: 50 << 30 })]);
        let text = KeepChoices { pages: pages.clone(), keeps_hosted: true }.encode();
        let read = KeepChoices::parse(str::from_utf8(&text).unwrap());
        assert_eq!((read.pages, read.keeps_hosted), (pages, true));
        assert_eq!(KeepChoices::parse("x\n\n1 2 3\n").pages, BTreeMap::new());
    }
}
