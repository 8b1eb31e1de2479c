//! Starts from images: large pages are answered before their logs are read.
//!
//! An image has the answers of a page as the last daemon left them. While the log is read and
//! checked, the page cannot be changed, and callers that need the page itself wait. Then the log's
//! result replaces the image, unless both are equal. Images are written after the start, for pages
//! without one, and at the end of the daemon. One that does not fit the log is ignored, which costs
//! only a slow start.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use djdns_base::{id::Id, util::mutex::lock};
use djdns_dns::PageView;
use djdns_governance::{Governance, attestations::Attestations};
use djdns_store::StoreError;

use super::{
    Node, NodeNotice, Progress,
    publish::{built, shows},
};
use crate::limits::IMAGE_NAMES_MIN;

/// Pages whose logs are not read yet. Callers can wait for them.
#[derive(Default)]
pub struct PendingLoads {
    unread: Mutex<BTreeSet<Id>>,
    read: Condvar,
}

impl PendingLoads {
    /// Starts with the pages whose logs are to be read.
    pub fn new(pages: impl Iterator<Item = Id>) -> PendingLoads {
        PendingLoads { unread: Mutex::new(pages.collect()), read: Condvar::new() }
    }

    /// Whether the log of this page is not read yet.
    pub fn is_pending(&self, page: &Id) -> bool {
        self.lock_pending().contains(page)
    }

    fn lock_pending(&self) -> MutexGuard<'_, BTreeSet<Id>> {
        lock(&self.unread)
    }

    fn wait_until_loaded(&self) {
        let mut unread = self.lock_pending();
        while !unread.is_empty() {
            unread = self.read.wait(unread).unwrap_or_else(PoisonError::into_inner);
        }
    }

    fn mark_loaded(&self, page: &Id) {
        self.lock_pending().remove(page);
        self.read.notify_all();
    }
}

/// Takes the image of a page, if it is valid.
pub(crate) fn load_page_image(
    images: &mut BTreeMap<Id, PageView>,
    page: &Id,
    octets: &Bytes,
) -> bool {
    match PageView::of_image(octets) {
        Ok(image) if image.meta().id == *page => {
            images.insert(*page, image);
            true
        }
        Ok(_) => false,
        Err(fault) => {
            tracing::info!(%page, "the page's startup cache is unusable, so its log is read: {fault}");
            false
        }
    }
}

impl Node {
    /// Whether some logs are not read yet.
    pub fn is_loading(&self) -> bool {
        !self.loading.lock_pending().is_empty()
    }

    /// Whether the log of a demonstration page is not read yet.
    pub(crate) fn is_loading_demonstration(&self) -> bool {
        self.loading.lock_pending().iter().any(djdns_demo::is_demo_page)
    }

    /// Returns when every log is read.
    pub fn wait_until_loaded(&self) {
        self.loading.wait_until_loaded();
    }

    /// Reads the remaining logs. One thread calls this, once.
    pub fn finish_loading(&self, progress: Progress) {
        let pages = self.loading.lock_pending().clone();
        for page in &pages {
            self.load_deferred_page(page, progress);
            // Commands wait for the last page, and have to find the anchors that stay.
            if pages.last() == Some(page) {
                self.stop_leftover_demonstration();
            }
            self.loading.mark_loaded(page);
        }
    }

    /// Writes the images of large pages whose image is not up to date.
    pub fn keep_images(&self) {
        for page in self.pages() {
            let id = page.page().id();
            match self.save_page_image(&id) {
                Ok(()) | Err(StoreError::NoSuchPage(_)) => {}
                Err(error) => {
                    let error = anyhow::Error::from(error);
                    tracing::info!(page = %id, "the page's startup cache could not be written, so the next start \
                         takes longer: {error:#}");
                }
            }
        }
    }

    fn load_deferred_page(&self, page: &Id, progress: Progress) {
        let before = self.notices().len();
        let checked = self.store.check(page, &mut |at| {
            progress("checking logs", at.done_bytes, at.total_bytes);
        });
        match checked {
            Ok(notices) => {
                self.lock_state().notices.extend(notices.iter().map(NodeNotice::from_store_notice));
                self.load_page(page, progress);
            }
            Err(error) => self.load_damaged_page(page, &error.into(), progress),
        }
        let notices = self.notices();
        notices.iter().skip(before).for_each(|notice| tracing::warn!("{notice}"));
    }

    /// The view of a page that replaces the shown one; none if the page's image shows the same.
    pub(crate) fn build_view_if_changed(&self, page: &Governance) -> Option<PageView> {
        let id = page.page().id();
        let view = self.view.load();
        let image = view.page(&id).filter(|_| self.loading.is_pending(&id));
        match image.is_some_and(|image| shows(image, page)) {
            true => None,
            false => Some(built(page)),
        }
    }

    fn save_page_image(&self, id: &Id) -> Result<(), StoreError> {
        let (view, mark, fresh) = {
            // The view, and the mark of the log that it follows from.
            let state = self.lock_state();
            let Some(page) = state.page(id).filter(|_| state.is_shown) else { return Ok(()) };
            // Whether the page is fresh without any attestation (T6).
            let fresh = Attestations::default().picture(page, self.now()).is_fresh();
            (self.view.load_full(), self.store.mark(id)?, fresh)
        };
        // A forked page gets no image, since it is answered as stale.
        let large = view.page(id).filter(|page| page.names() >= IMAGE_NAMES_MIN);
        let image = large.filter(|_| view.trouble(id).is_none()).and_then(|page| page.image(fresh));
        match image {
            Some(image) => self.store.set_image(id, &mark, image.parts()),
            None if self.store.image_mark(id).is_some() => self.store.remove_image(id),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
