//! Adds whole pages: founded here or imported, and trusted for a name.

use std::sync::Arc;

use djdns_api::{
    error::page::PageError,
    failure::Failure,
    report::history::Cause,
    trust::{TrustFault, TrustProblem},
};
use djdns_base::id::{Id, Kind};
use djdns_governance::{
    Governance, chain::certificate_chain::CertificateChain, known_seal::KnownSeal, seal::SealRecord,
};
use djdns_page::{Page, PageRefusal, genesis::Genesis, name::Name};

use super::{
    Node, Progress, anchors, known_seals,
    log::replay::{self, Check, Note, PageLog, ReopenedPage, Step, entry_progress_reporter},
    memory,
    publish::{built, with_page},
    sentence,
};

impl Node {
    /// Admits a whole page: founded here, or imported from a bundle.
    ///
    /// # Errors
    /// [`Failure`], with nothing changed.
    pub fn admit_page(&self, page_log: PageLog, progress: Progress) -> Result<Governance, Failure> {
        check_no_demonstration(&page_log)?;
        memory::check_new_page_fits(self, &page_log)?;
        self.admit_page_log(page_log, Cause::Imported, progress)
    }

    /// Founds a page, and writes the state root of its entries into the genesis.
    ///
    /// # Errors
    /// [`Failure`], with nothing changed.
    pub fn found_page(
        &self,
        mut page_log: PageLog,
        progress: Progress,
    ) -> Result<Governance, Failure> {
        check_no_demonstration(&page_log)?;
        memory::check_new_page_fits(self, &page_log)?;
        let raw = std::mem::take(&mut page_log.raw);
        let total = raw.entries.len();
        let founded = Page::found_raw(raw, &mut entry_progress_reporter(total, progress));
        let (page, raw) = founded.map_err(page_refusal_to_failure)?;
        let reopened = ReopenedPage {
            ladder: CertificateChain::new(&page),
            page: Governance::new(page),
            window: None,
        };
        self.store_and_serve_page(reopened, PageLog { raw, ..page_log }, Cause::Founded, progress)
    }

    /// [`Node::admit_page`] for the demonstration pages in the program, whose keys are public (P6).
    ///
    /// # Errors
    /// [`Failure`], with nothing changed.
    pub fn admit_demonstration(
        &self,
        page_log: PageLog,
        progress: Progress,
    ) -> Result<Governance, Failure> {
        self.admit_page_log(page_log, Cause::Founded, progress)
    }

    fn admit_page_log(
        &self,
        mut page_log: PageLog,
        cause: Cause,
        progress: Progress,
    ) -> Result<Governance, Failure> {
        let genesis = Genesis::decode(&page_log.raw.genesis).ok();
        let known = genesis.and_then(|genesis| {
            known_seals::required_seal_for_bundle(
                &self.lock_state(),
                &genesis.id(),
                &genesis.raw().name,
            )
        });

        let mut has_replayed_known = false;
        let mut unpadded = Vec::new();
        let reopened = replay::reopen_watched(&page_log, Check::Full, progress, &mut |step| {
            if let Step::Sealed(below, record, _) = &step {
                unpadded.push(below.without_padding(record));
            }

            let (Step::Sealed(.., page) | Step::Jumped(.., page)) = step;
            let head = KnownSeal { height: page.page().height(), id: page.page().seal() };
            has_replayed_known |= Some(head) == known;
            Ok(())
        });
        let refused = |refusal| Failure::refused(format!("the page is refused: {refusal}"));
        let mut reopened = reopened.map_err(refused)?;

        // The ladder of the first replay has the padded certificates.
        if drop_padding(&mut page_log, unpadded) {
            let replayed =
                replay::reopen_watched(&page_log, Check::Trusted, progress, &mut |_| Ok(()));
            reopened = replayed.map_err(refused)?;
        }

        if let Some(known) =
            known.filter(|seal| !has_replayed_known && !reopened.ladder.can_prove_seal(*seal))
        {
            let page = reopened.page.page();
            let fault = TrustFault::NotInBundle(known);
            return Err(TrustProblem { page: page.id(), name: page.name().clone(), fault }.into());
        }
        self.store_and_serve_page(reopened, page_log, cause, progress)
    }

    /// Stores and shows a replayed page. The log notes `cause`.
    pub fn store_and_serve_page(
        &self,
        reopened: ReopenedPage,
        page_log: PageLog,
        cause: Cause,
        progress: Progress,
    ) -> Result<Governance, Failure> {
        let page = reopened.page.clone();
        let id = page.page().id();
        if self.page(&id).is_some() {
            return Err(Failure::refused(format!("the page {id} is here already")));
        }
        // An unfinished download of the page is obsolete.
        let was_downloading = self.lock_state().drop_download(&id).is_some();
        if was_downloading && !self.lock_state().is_in_repair(&id) {
            self.store.forget(&id).map_err(sentence)?;
        }
        let total = page_log.raw.entries.len() as u64;
        progress("writing", 0, total);
        let note = Note::new(self.now(), cause);
        self.create_page_log(&id, page_log.records(note)).map_err(sentence)?;
        let mut state = self.lock_state();
        state.entry_or_default(&id).is_fetched = cause == Cause::Fetched;
        state.entry_or_default(&id).is_used = false;
        drop(state);
        progress("showing", 0, total);
        self.serve_replayed_page(reopened);
        Ok(page)
    }

    /// Shows a page that is stored.
    pub fn serve_page(&self, page: Governance) {
        let is_shown = self.lock_state().is_shown;
        // Built before the state is locked, so that statements about other pages need not wait.
        let early = is_shown.then(|| self.build_view_if_changed(&page));
        let mut state = self.lock_state();
        // The page was removed after it was written.
        if !self.store.has(&page.page().id()) {
            state.remove_page(&page.page().id());
            return;
        }
        state.entry_or_default(&page.page().id()).image = None;
        if state.is_shown {
            let view = match early.unwrap_or_else(|| Some(built(&page))) {
                Some(built) => with_page(&self.view.load(), built, &page),
                None => super::publish::add_non_final_entries(&self.view.load(), &page),
            };
            self.view.store(Arc::new(view));
        }
        let id = page.page().id();
        self.put_page(&mut state, page);
        self.restore_late_operations(&mut state, &id);
        self.maintain_freshness(&mut state, &id, self.timestamp());
        self.notify_change(&id);
        drop(state);
        self.replace_light_with_full_copy(&id);
    }

    /// Trusts a page for a name and everything below it, durably (T2).
    ///
    /// # Errors
    /// [`Failure`] when the page is not here or has another name, or the disk fails.
    pub fn join(&self, name: &Name, id: &Id) -> Result<(), Failure> {
        self.check_page_has_name(name, id)?;
        self.set_anchor(name, Some(*id)).map(drop)
    }

    /// Checks that a page is stored, and was founded with this name (P6).
    pub fn check_page_has_name(&self, name: &Name, id: &Id) -> Result<(), Failure> {
        let Some(bound) = self.lock_state().page_name(id).cloned() else {
            return Err(PageError::MissingWithoutDaemon { page: *id }.into());
        };
        if bound != *name {
            return Err(PageError::OtherName { page: *id, name: name.clone(), bound }.into());
        }
        Ok(())
    }

    /// Sets or removes the page that is trusted for a name, durably. The page need not be here.
    /// Returns the one trusted before.
    ///
    /// # Errors
    /// [`Failure`], with nothing changed.
    pub fn set_anchor(&self, name: &Name, id: Option<Id>) -> Result<Option<Id>, Failure> {
        let mut state = self.lock_state();
        let mut anchors = state.anchors.clone();
        let before = match id {
            Some(id) => anchors.insert(name.clone(), id),
            None => anchors.remove(name),
        };
        self.store.set_anchors(&anchors::encode_anchors(&anchors)).map_err(sentence)?;
        if state.is_shown {
            let view = self.view.load();
            let view = match id {
                Some(id) => view.with_anchor(name, id),
                None => view.without_anchor(name),
            };
            self.view.store(Arc::new(view));
        }
        state.anchors = anchors;
        let stored = [before, id].into_iter().flatten().filter(|id| state.page(id).is_some());
        stored.for_each(|id| self.on_page_choice_changed(&id));
        Ok(before)
    }
}

/// Drops the padding of a checked bundle (S1), and returns whether it had any. `unpadded` has an item for each of its seals.
fn drop_padding(page_log: &mut PageLog, unpadded: Vec<Option<SealRecord>>) -> bool {
    let mut was_padded = false;

    let seals = page_log.said.iter_mut().filter(|(kind, _)| *kind == Kind::Seal);
    for ((_, bytes), record) in seals.zip(unpadded) {
        if let Some(record) = record {
            *bytes = record.encode();
            was_padded = true;
        }
    }
    for jump in &mut page_log.jumps {
        was_padded |= jump.drop_padding();
    }
    was_padded
}

/// Refuses a demonstration page, since its keys are public (P6).
pub(crate) fn check_no_demonstration(page_log: &PageLog) -> Result<(), Failure> {
    match Genesis::decode(&page_log.raw.genesis) {
        Ok(genesis) if genesis.raw().demonstration => Err(Failure::refused(
            "this is a demonstration page, whose keys are public. It comes with djdns and is \
             never imported or fetched",
        )),
        _ => Ok(()),
    }
}

fn page_refusal_to_failure(refusal: PageRefusal) -> Failure {
    Failure::refused(format!("the page is refused: {refusal}"))
}
