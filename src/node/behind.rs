//! Keeps a node that may be behind on a page from sealing it, and from acknowledging changes of it (S5).
//!
//! After a restore, a peer may have later seals and statements of this node. The same holds when a log ends below a seal in
//! the vote journal. A new seal would fork the page, and a new change would be dropped. The page is still served.
//!
//! The node still takes presences, so that participants can name a node.

mod uncompared;

use std::collections::BTreeSet;

use self::uncompared::Pages;
pub(crate) use self::uncompared::Uncompared;
use super::{Node, State, sentence};
use crate::{
    api::{
        problem::{Problem, ProblemKind, Remedy},
        request::Failure,
    },
    governance::{Governance, height::OpenHeight},
    id::Id,
    key::PublicKey,
    limits::BEHIND_NEWCOMERS_MAX,
    store::{StoreError, Vote, backup::BEHIND_ON_ALL, files},
    sync::Book,
    time::Timestamp,
    util::collect::CollectTree as _,
};

impl Node {
    /// Reads the stored pages of this state. In a copy of a data directory, all pages enter it.
    pub(super) fn open_behind(&self, is_copy: bool) -> Result<(), StoreError> {
        let store = &self.store;
        let stored = store.load(files::BEHIND);
        let is_all = is_copy || stored == BEHIND_ON_ALL || store.is_lost(files::BEHIND);
        let line = |line: &str| {
            let mut words = line.split(' ');
            let page = Id::from_hex(words.next()?)?;
            Some((page, words.filter_map(|key| PublicKey::parse(key).ok()).collect_tree()))
        };
        let mut pages: Pages =
            String::from_utf8_lossy(&stored).lines().filter_map(line).collect_tree();
        if is_all {
            for page in store.pages()? {
                pages.entry(page).or_default();
            }
        }
        // Versions before 0.4 have only the list of peers.
        let knows_peers = || {
            let book = store.load(files::PEERS);
            !book.is_empty() && !Book::read(&book, self.key(), 0).is_ok_and(|book| book.is_empty())
        };
        let is_unknown = store.is_lost(files::MET) || store.is_lost(files::PEERS);
        if is_all {
            self.save_behind(&pages);
        }
        self.state().behind = Uncompared { pages, has_had_peer: store.has_file(files::MET) };
        if !store.has_file(files::MET) && (is_unknown || knows_peers()) {
            self.note_any_peer();
        }
        Ok(())
    }

    /// Notes for good that this node has, or learns of, a peer.
    pub(crate) fn note_any_peer(&self) {
        if !std::mem::replace(&mut self.state().behind.has_had_peer, true)
            && let Err(error) = self.store.save(files::MET, &[])
        {
            tracing::debug!("cannot save that this node has had a peer: {}", sentence(error));
            self.store.save_later(files::MET, &[]);
        }
    }

    /// Ends the state on all pages if no other node can have more, so that a first peer does not stop them later.
    pub(crate) fn continue_if_always_alone(&self) {
        let behind = &mut self.state().behind;
        if !behind.has_had_peer && !behind.pages.is_empty() {
            behind.pages.clear();
            self.save_behind(&behind.pages);
        }
    }

    /// Reads the vote journal of a page when the page first names this node.
    pub(super) fn compare_journal(&self, state: &mut State, page: &Governance) {
        let (id, key, store) = (page.page().id(), self.key(), &self.store);
        if state.of(&id).voted.is_some() || !page.is_named(&key) {
            return;
        }
        // Sealing reports a damaged journal.
        let sealed = store.vote(&id, &key.raw()).ok().flatten().map(|vote| vote.height);
        let open = store.open_height(&id, &key.raw()).ok().flatten();
        let open = open.as_deref().and_then(OpenHeight::height_in);
        let voted = sealed.max(open.map(|open| open.saturating_sub(1))).unwrap_or(0);
        state.of(&id).voted = Some(voted);
        if self.lost_seal(state, page).is_some() && !state.behind.pages.contains_key(&id) {
            state.behind.pages.insert(id, BTreeSet::new());
            self.save_behind(&state.behind.pages);
        }
    }

    /// Why this node neither seals a page nor takes changes of it.
    pub(crate) fn behind_message(&self, state: &State, page: &Governance) -> Option<String> {
        self.behind_problem(state, page).map(|problem| problem.to_string())
    }

    /// The same as data.
    pub(crate) fn behind_problem(&self, state: &State, page: &Governance) -> Option<Problem> {
        let (id, name) = (page.page().id(), page.page().name());
        let held = state.pages.get(&id)?;
        let is_short = self.lost_seal(state, page);
        // Enough nodes of the page have answered before a node votes with them.
        let is_uncompared =
            state.behind.has_had_peer && state.behind.pages.contains_key(&id) && !held.has_recalled;
        if is_short.is_none() && !is_uncompared
            || page.page().is_demonstration()
            || !page.is_named(&self.key())
        {
            return None;
        }
        let remedy = match is_short {
            Some(_) => Some(Remedy::CarryPage),
            None => self.seals_alone(page).then(|| Remedy::ConfirmPage { page: name.clone() }),
        };
        let (page, height) = (name.clone(), page.page().height());
        Some(
            Problem::new(ProblemKind::PageBehind { page, height, signed_height: is_short })
                .with(remedy),
        )
    }

    /// Notes that a peer fetches a page from this node.
    pub(super) fn note_newcomer(&self, id: &Id, peer: &PublicKey) {
        let pages = &mut self.state().behind.pages;
        if pages
            .get_mut(id)
            .is_some_and(|known| known.len() < BEHIND_NEWCOMERS_MAX && known.insert(*peer))
        {
            self.save_behind(pages);
        }
    }

    /// Ends the state if one of these peers, which have nothing more for the page, has a copy of its own.
    pub(super) fn note_peer_in_step(&self, id: &Id, peers: &mut dyn Iterator<Item = &PublicKey>) {
        let mut state = self.state();
        let (Some(newcomers), Some(page)) = (state.behind.pages.get(id), state.page(id)) else {
            return;
        };
        let counts = |peer: &&PublicKey| {
            !newcomers.contains(*peer)
                && (newcomers.len() < BEHIND_NEWCOMERS_MAX || page.is_named(peer))
        };
        if peers.filter(counts).count() > 0
            && self.lost_seal(&state, page).is_none()
            && self.update_journal(page).is_ok()
        {
            state.behind.pages.remove(id);
            state.of(id).held_back = None;
            self.notify_secondaries(id);
            self.save_behind(&state.behind.pages);
        }
    }

    /// Ends the state, because the user says that no other node has more.
    ///
    /// # Errors
    /// If the journal knows better, or other nodes seal the page too.
    pub(crate) fn confirm_not_behind(&self, page: &Governance) -> Result<bool, Failure> {
        let (mut state, id) = (self.state(), page.page().id());
        let message = self.behind_message(&state, page);
        match &message {
            Some(message) if self.lost_seal(&state, page).is_some() => {
                return Err(Failure::refused(message));
            }
            Some(_) if !self.seals_alone(page) => {
                return Err(Failure::refused(format!(
                    "other nodes seal {} too, so only they can show that this node is up to date\n\
                     Start djdns, and keep it running until another node of the page is online",
                    page.page().name()
                )));
            }
            Some(_) => {
                self.update_journal(page).map_err(Failure::refused)?;
                state.behind.pages.remove(&id);
                self.save_behind(&state.behind.pages);
                self.notify_secondaries(&id);
                state.of(&id).seal_at(Some(Timestamp::EPOCH));
                self.seal_in(&mut state, &id, self.timestamp());
            }
            None => {}
        }
        Ok(message.is_some())
    }

    /// Adds the newest seal to the vote journal of a sole sealer. A restored journal lacks the seals that came back from
    /// peers, and would not show it if the log lost them again. Other sealers store their open height before they vote.
    fn update_journal(&self, page: &Governance) -> Result<(), StoreError> {
        let (id, key, head) = (page.page().id(), self.key().raw(), page.page().head());
        // Sealing reports a damaged journal.
        let Ok(vote) = self.store.vote(&id, &key) else { return Ok(()) };
        if vote.map_or(0, |vote| vote.height) < head.height && self.seals_alone(page) {
            self.store.note_vote(&id, &key, Vote { height: head.height, seal: head.seal })?;
        }
        Ok(())
    }

    /// The height of a seal that the vote journal knows of and the log lacks.
    fn lost_seal(&self, state: &State, page: &Governance) -> Option<u64> {
        let (id, height) = (page.page().id(), page.page().height());
        let voted = state.pages.get(&id)?.voted.filter(|voted| *voted > height)?;
        // The vote may belong to a history that the user has rejected (T4). Then other nodes seal the page.
        let forks = state.forks_of(&id);
        let is_rejected = forks.decisions().any(|decision| decision.height <= voted)
            && (forks.decided(height + 1).is_some() || !self.seals_alone(page));
        (!is_rejected).then_some(voted)
    }

    fn seals_alone(&self, page: &Governance) -> bool {
        let height = OpenHeight::new(page, &self.key());
        let electorate = height.electorate();
        electorate.power.get(&self.key().raw()).is_some_and(|power| *power >= electorate.quorum)
    }

    fn save_behind(&self, pages: &Pages) {
        let line = |(page, newcomers): (&Id, &BTreeSet<PublicKey>)| {
            let words =
                [page.to_string()].into_iter().chain(newcomers.iter().map(ToString::to_string));
            words.collect::<Vec<String>>().join(" ") + "\n"
        };
        let lines: String = pages.iter().map(line).collect();
        if let Err(error) = self.store.save(files::BEHIND, lines.as_bytes()) {
            tracing::debug!(
                "cannot save on which pages this node may be behind: {}",
                sentence(error)
            );
        }
    }
}
