//! Stores and serves the light copies of a node (N12).
//!
//! A copy has one file for its seal, one for its seats, one for each bucket, and an empty one if its page is too large. Peers can supply
//! all of them again. So a change is served before it is written, and is still served if the disk is full.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
};

use djdns_api::{
    error::page::{FullCopyReason, PageError},
    failure::Failure,
    limits::FOLLOW_POLICIES_MAX,
    problem::StorageProblem,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::mutex::lock,
};
use djdns_beacon::{Beacon, beacons_of, beacons_of_link};
use djdns_dns::{PageMeta, PageView, Trouble, View};
use djdns_governance::{
    Governance,
    chain::{ChainProof, compact::CompactProof},
    known_seal::KnownSealAgreement,
};
use djdns_page::{
    entry::RecordSets,
    entry_key,
    name::{Name, Owner},
    participant_key,
    trie::{Trie, partial::KeyPrefix},
};
use djdns_store::{StoreError, files};
use djdns_sync::{
    light_copy::{APEX_WILDCARD, CopyPolicy, LightCopy, LightSeats, LightStore},
    limits::ASKED_PAGE_BYTES_MAX,
};
use tokio::sync::Notify;

use super::{
    Node, NodeState, known_seals,
    name_path::{label_below_page, next_link_towards},
    pages_towards,
    recovery::damage::may_be_id_prefix,
    sentence,
};
use crate::limits::{
    LIGHT_BUCKETS_MAX, LIGHT_BYTES_MAX, LIGHT_OWN_KEYS_MAX, LIGHT_SEATS_MEMORY_MAX,
};

pub mod state;

use state::{CopyChoice, LightCopyTable};

/// The file with the public keys of this machine's users, 32 bytes each.
const OWN_KEYS_FILE: &str = "users";

/// The part of the light copies that is outside the node's state.
#[derive(Default)]
pub struct LightCopyDiskState {
    /// The copies as they are on disk. Lock it before the node's state, never after.
    saved: Mutex<BTreeMap<Id, LightCopyFiles>>,
    /// Notified when a light copy has changed or was removed.
    pub changed: Notify,
}

/// The files of one copy.
#[derive(Default)]
struct LightCopyFiles {
    /// The seal in its main file. None if that file has to be written.
    seal: Option<Id>,
    /// The digest of each bucket that has a file.
    buckets: BTreeMap<KeyPrefix, Id>,
    seats: LightSeats,
    /// Whether the last write failed.
    has_failed: bool,
}

impl Node {
    /// Reads the choices and the copies at the start, and deletes the files that belong to no copy.
    pub(super) fn load_light_copies(&self) {
        let store = &self.store;
        let choices = state::read_choices(&store.load(files::COPIES));
        if choices.is_none()
            && let Err(error) = store.quarantine_file(files::COPIES)
        {
            self.add_problem(StorageProblem::CopiesDamaged { cause: sentence(error).to_string() });
        }
        let mut strays: BTreeSet<String> = store.list_light_files().into_iter().collect();
        let mut saved = lock(&self.light.saved);
        let mut copies = BTreeMap::new();
        for id in strays.iter().filter_map(|name| Id::from_hex(name)).collect::<Vec<Id>>() {
            let read = |prefix| store.read_light_file(&bucket_file(&id, prefix));
            let copy = store.read_light_file(&id.to_string());
            let copy = copy.and_then(|bytes| LightCopy::decode(&bytes, &read));
            let Some(mut copy) = copy.filter(|copy| copy.id() == id) else { continue };
            if strays.contains(&seats_file(&id))
                && let Some(seats) = store.read_light_file(&seats_file(&id))
                && let Some(seats) = LightSeats::decode(&seats)
            {
                strays.remove(&seats_file(&id));
                copy.seats = seats;
            }

            let buckets = bucket_digests(&copy);
            strays.remove(&id.to_string());
            buckets.keys().for_each(|prefix| _ = strays.remove(&bucket_file(&id, *prefix)));
            let seal = Some(copy.seal.newest.id);
            saved.insert(
                id,
                LightCopyFiles { seal, buckets, seats: copy.seats.clone(), has_failed: false },
            );
            copies.insert(id, copy);
        }
        let too_large = copies.keys().filter(|id| strays.remove(&too_large_file(id)));
        let too_large = too_large.copied().collect();
        strays.remove(OWN_KEYS_FILE);
        let keys = store.read_light_file(OWN_KEYS_FILE).unwrap_or_default();
        let keys = keys.as_chunks().0.iter().filter_map(|key| PublicKey::admit(RawKey(*key)).ok());
        // On a read-only disk the files stay, and do no harm.
        let _ = store.remove_light_files(&strays.into_iter().collect::<Vec<_>>());
        let light = &mut self.lock_state().light;
        (light.copies, light.choices) = (copies, choices.unwrap_or_default());
        light.own_keys = keys.collect();
        light.too_large = too_large;
    }

    /// Stores the public keys of a user. Pages in which these keys take part are fetched whole.
    ///
    /// # Errors
    /// A disk error. The keys then count until the next start.
    pub fn add_own_keys(&self, keys: &[RawKey]) -> Result<(), Failure> {
        let keys = keys.iter().take(LIGHT_OWN_KEYS_MAX);
        let keys: Vec<PublicKey> = keys.filter_map(|key| PublicKey::admit(*key).ok()).collect();
        let _saved = lock(&self.light.saved);
        let mut state = self.lock_state();
        if keys.iter().all(|key| state.light.own_keys.contains(key)) {
            return Ok(());
        }
        let own = &mut state.light.own_keys;
        own.retain(|key| !keys.contains(key));
        own.extend(keys);
        own.drain(..own.len().saturating_sub(LIGHT_OWN_KEYS_MAX));
        let bytes: Vec<u8> = own.iter().flat_map(|key| *key.as_bytes()).collect();
        state.light.copies.keys().for_each(|id| self.notify_change(id));
        drop(state);
        self.store.set_light_file(OWN_KEYS_FILE, &bytes).map_err(sentence)
    }

    pub fn light_copy(&self, id: &Id) -> Option<LightCopy> {
        self.lock_state().light.copies.get(id).cloned()
    }

    pub fn has_light_copy(&self, id: &Id) -> bool {
        self.lock_state().light.copies.contains_key(id)
    }

    /// All copies, in the order of their ids.
    pub fn light_copies(&self) -> Vec<LightCopy> {
        self.lock_state().light.copies.values().cloned().collect()
    }

    pub fn light_copy_ids(&self) -> BTreeSet<Id> {
        self.lock_state().light.copies.keys().copied().collect()
    }

    /// The copy with this name, or whose id starts with these digits. Of several copies it is the linked copy.
    pub fn select_light_copy(&self, selector: &str) -> Option<LightCopy> {
        let state = self.lock_state();
        let name = Name::parse(selector).ok();
        let meant = state.light.copies.values().filter(|copy| {
            Some(&copy.name) == name.as_ref()
                || may_be_id_prefix(&selector.to_owned()) && copy.id().has_hex_prefix(selector)
        });
        meant.max_by_key(|copy| is_linked(&state, copy)).cloned()
    }

    /// Whether the copy's name resolves to it (T2).
    pub fn is_linked_by_light_copy(&self, copy: &LightCopy) -> bool {
        is_linked(&self.lock_state(), copy)
    }

    pub fn forbids_light_copies(&self) -> bool {
        self.lock_state().light.is_forbidden
    }

    /// Applies the setting `light-copies`. Forbidding them deletes them. Returns whether the setting has changed.
    pub fn set_light_copies_allowed(&self, is_allowed: bool) -> bool {
        let was_forbidden =
            std::mem::replace(&mut self.lock_state().light.is_forbidden, !is_allowed);
        for copy in self.light_copies().iter().filter(|_| !is_allowed) {
            tracing::info!(page = %copy.name, "removed a light copy: the configuration forbids it");
            self.remove_light_copy(&copy.id());
        }
        was_forbidden == is_allowed
    }

    /// The user's choice for a page. True: a light copy.
    pub fn light_choice(&self, id: &Id) -> Option<bool> {
        self.copy_choice(id).map(CopyChoice::is_light)
    }

    pub fn copy_choice(&self, id: &Id) -> Option<CopyChoice> {
        self.lock_state().light.choices.get(id).copied()
    }

    /// Stores the user's choice for a page, or removes it.
    ///
    /// # Errors
    /// [`Failure`], with nothing changed.
    pub fn set_light_choice(&self, id: &Id, is_light: Option<bool>) -> Result<(), Failure> {
        let choice = |is_light| if is_light { CopyChoice::Light } else { CopyChoice::Whole };
        self.set_copy_choice(id, is_light.map(choice))
    }

    /// Keeps a light copy of a page to which the user sends a request, unless she has chosen a copy.
    ///
    /// # Errors
    /// [`Failure`], with nothing changed.
    pub fn keep_light_copy_for_requests(&self, id: &Id) -> Result<(), Failure> {
        match self.light_choice(id) {
            None => self.set_copy_choice(id, Some(CopyChoice::ForRequests)),
            Some(_) => Ok(()),
        }
    }

    pub fn set_copy_choice(&self, id: &Id, choice: Option<CopyChoice>) -> Result<(), Failure> {
        let mut state = self.lock_state();
        let light = &mut state.light;
        if light.choices.get(id).copied() == choice {
            return Ok(());
        }
        let mut choices = light.choices.clone();
        choices.remove(id);
        choices.extend(choice.map(|choice| (*id, choice)));
        if choices.len() > FOLLOW_POLICIES_MAX {
            return Err(PageError::TooManyCopyChoices.into());
        }
        self.store.save(files::COPIES, &state::write_choices(&choices)).map_err(sentence)?;
        light.choices = choices;
        self.update_wildcard_rule(&mut state, id);
        Ok(())
    }

    /// Notes that the whole page of a light copy has exceeded a limit. If that is its limit for queries, the copy answers from wildcards.
    pub fn mark_light_copy_as_too_large(&self, id: &Id, bytes_max: u64) {
        if bytes_max < self.follow_policies.for_page(id).bytes_max.unwrap_or(ASKED_PAGE_BYTES_MAX) {
            return;
        }

        let mut state = self.lock_state();
        if !state.light.copies.contains_key(id) || !state.light.too_large.insert(*id) {
            return;
        }
        self.update_wildcard_rule(&mut state, id);
        drop(state);

        // Without the file, the page is tried once more after a restart.
        let _ = self.store.set_light_file(&too_large_file(id), &[]);
    }

    /// Lets the whole page be tried again, after its size limit has changed.
    pub fn unmark_light_copy_as_too_large(&self, id: &Id) -> Result<(), Failure> {
        let mut state = self.lock_state();
        if !state.light.too_large.remove(id) {
            return Ok(());
        }
        self.update_wildcard_rule(&mut state, id);
        drop(state);
        self.store.remove_light_files(&[too_large_file(id)]).map_err(sentence)
    }

    fn update_wildcard_rule(&self, state: &mut NodeState, id: &Id) {
        if let Some(copy) = state.light.copies.get(id).cloned()
            && self.view.load().is_light_copy(id)
        {
            self.serve_light_copy(state, copy, self.timestamp());
            self.light.changed.notify_waiters();
        }
    }

    /// Replaces a whole page by a light copy at the same seal.
    ///
    /// # Errors
    /// [`Failure`]. The page then stays whole.
    pub fn shrink_to_light_copy(&self, whole: &Governance) -> Result<(), Failure> {
        let page = whole.page();
        let now = self.timestamp();

        // These proofs show all seats, so that the next seal does not bring the seats that have not signed.
        let ladder = self.lock_state().certificates(whole).compact_proofs_above(0);
        let proofs: Vec<ChainProof> = ladder.iter().map(CompactProof::to_full_proof).collect();

        let salt = u64::from_be_bytes(self.new_log_nonce());
        let copy = LightCopy::new(page.genesis(), &proofs, salt, now).ok();
        let Some(mut copy) = copy.filter(|copy| copy.seal.newest.id == page.seal()) else {
            return Err(PageError::StaysWhole {
                name: page.name().clone(),
                reason: FullCopyReason::NoProof,
            }
            .into());
        };
        let names = page.state().len() as u64;
        copy.sampled = Some(names);
        for owner in pinned_owners(&self.lock_state(), &copy.name) {
            let prefix = KeyPrefix::among(&entry_key(&owner), names);
            Arc::make_mut(&mut copy.buckets).copy(prefix, page.state(), now);
        }
        let before = self.copy_choice(&page.id());
        self.set_light_choice(&page.id(), Some(true))?;
        if let Err(error) = self.remove_page(&page.id()) {
            self.set_copy_choice(&page.id(), before)?;
            return Err(sentence(error));
        }
        self.add_light_copy(copy);
        Ok(())
    }

    /// Deletes the light copy of a page that has arrived whole. The page then stays whole.
    pub(super) fn replace_light_with_full_copy(&self, id: &Id) {
        if self.light_choice(id) == Some(true)
            && let Err(failure) = self.set_light_choice(id, None)
        {
            tracing::warn!(page = %id.short(), "the choice of a light copy stays: {failure}");
        }
        self.remove_light_copy(id);
    }

    /// Deletes a copy from memory and disk. Returns whether there was one.
    pub(crate) fn remove_light_copy(&self, id: &Id) -> bool {
        let mut state = self.lock_state();
        let Some(copy) = state.light.copies.remove(id) else { return false };
        state.known_seals.compared.remove(id);
        state.light.too_large.remove(id);
        if state.is_shown && self.view.load().page(id).is_some_and(PageView::is_light_copy) {
            self.view.store(Arc::new(self.view.load().without_page(id)));
        } else if state.is_shown && copy.forked.is_some() {
            // The whole page has arrived, and finds the fork by itself.
            self.view.store(Arc::new(self.view.load().without_trouble(id)));
            self.mark_stale_if_unhealthy(&state, id);
        }
        self.notify_change(id);
        drop(state);
        self.light.changed.notify_waiters();
        self.save_light_copy(id);
        true
    }

    /// Deletes an unfinished download of the whole page.
    pub fn drop_download(&self, id: &Id) {
        let mut state = self.lock_state();
        if !has_full_copy(&state, id)
            && state.drop_download(id).is_some()
            && let Err(error) = self.store.forget(id)
        {
            let why = sentence(error);
            tracing::warn!(page = %id, "an unfinished download could not be removed: {why}");
        }
    }

    /// The beacons of the link to a light copy, and of the whole page that has this link (D6).
    pub fn beacons_for_light_copy(&self, name: &Name, id: &Id) -> Vec<Beacon> {
        let state = self.lock_state();
        let above = name.parent().and_then(|above| pages_towards(&state, &above).pop());
        let Some(above) = above else { return Vec::new() };
        let whole = state.page(&above).cloned();
        let link = next_link_towards(&state, &above, name).filter(|link| link.page == *id);
        drop(state);
        let verified = &mut self.verified_beacons();
        let mut beacons = link.map_or_else(Vec::new, |link| beacons_of_link(&link, verified));
        beacons.extend(whole.iter().flat_map(|whole| beacons_of(whole, verified)));
        beacons
    }

    /// Serves and stores a copy. Removes the least recently used buckets of all copies beyond the limits.
    fn put_light_copy(&self, mut copy: LightCopy, is_new: bool) -> bool {
        let id = copy.id();
        let now = self.timestamp();
        let mut state = self.lock_state();
        let is_wanted = match is_new {
            true => !state.light.is_forbidden && !has_full_copy(&state, &id),
            false => state.light.copies.contains_key(&id),
        };
        if !is_wanted {
            return false;
        }
        for owner in pinned_owners(&state, &copy.name) {
            copy.buckets.use_key(&entry_key(&owner));
        }
        for key in &state.light.own_keys {
            copy.buckets.use_key(&participant_key(key));
        }
        Arc::make_mut(&mut copy.buckets).date_uses(now);
        self.serve_light_copy(&mut state, copy, now);
        let mut changed = BTreeSet::from([id]);
        while let Some((mut copy, prefix)) = find_bucket_to_evict(&state.light.copies) {
            Arc::make_mut(&mut copy.buckets).remove(prefix);
            changed.insert(copy.id());
            self.serve_light_copy(&mut state, copy, now);
        }
        while let Some(copy) = find_seats_to_evict(&mut state.light.copies) {
            tracing::warn!(
                page = %copy.name,
                "light copies have too many seats: this copy now fetches its seats again with each seal"
            );
            copy.seats = LightSeats::default();
            changed.insert(copy.id());
        }
        if is_new {
            self.notify_change(&id);
        }
        drop(state);
        self.light.changed.notify_waiters();
        changed.iter().for_each(|id| self.save_light_copy(id));
        true
    }

    fn serve_light_copy(&self, state: &mut NodeState, copy: LightCopy, now: Timestamp) {
        if state.is_shown {
            let view = self.view.load();
            let before =
                state.light.copies.get(&copy.id()).filter(|_| view.is_light_copy(&copy.id()));
            self.view.store(Arc::new(update_view_with_copy(
                &view,
                &state.light,
                before,
                &copy,
                now,
            )));
        }
        state.light.copies.insert(copy.id(), copy);
    }

    /// Makes the files of a copy match its state in memory.
    fn save_light_copy(&self, id: &Id) {
        let mut all = lock(&self.light.saved);
        let copy = self.light_copy(id);
        let saved = all.entry(*id).or_default();
        let written = self.write_light_copy(id, copy.as_ref(), saved);
        let had_failed = std::mem::replace(&mut saved.has_failed, written.is_err());
        if let Err(error) = written
            && !had_failed
        {
            let why = sentence(error);
            tracing::warn!(page = %id.short(), "a light copy could not be written: {why}");
        }
        if copy.is_none() {
            all.remove(id);
        }
    }

    fn write_light_copy(
        &self,
        id: &Id,
        copy: Option<&LightCopy>,
        saved: &mut LightCopyFiles,
    ) -> Result<(), StoreError> {
        let store = &self.store;
        let buckets = copy.map_or_default(bucket_digests);
        let gone = saved.buckets.keys().filter(|prefix| !buckets.contains_key(prefix));
        let gone = gone.map(|prefix| bucket_file(id, *prefix));
        let own_files = copy.is_none().then(|| [id.to_string(), too_large_file(id)]);
        let gone: Vec<String> = own_files.into_iter().flatten().chain(gone).collect();
        store.remove_light_files(&gone)?;
        saved.buckets.retain(|prefix, _| buckets.contains_key(prefix));

        let seats = copy.map_or_default(|copy| copy.seats.clone());
        if seats.outdates(&saved.seats) {
            if seats.excerpts().is_empty() {
                store.remove_light_files(&[seats_file(id)])?;
            } else {
                store.set_light_file(&seats_file(id), &seats.encode())?;
            }
            saved.seats = seats;
        }

        let Some(copy) = copy else { return Ok(()) };
        for (prefix, digest) in buckets {
            if saved.buckets.get(&prefix) != Some(&digest) {
                saved.seal = None;
                store.set_light_file(&bucket_file(id, prefix), &copy.encode_bucket(prefix))?;
                saved.buckets.insert(prefix, digest);
            }
        }
        // The progress of a comparison is not worth a write.
        let seal = Some(copy.seal.newest.id);
        if saved.seal != seal || copy.forked.is_some() || copy.buckets.outdated().next().is_none() {
            store.set_light_file(&id.to_string(), &copy.encode())?;
            saved.seal = seal;
        }
        Ok(())
    }

    /// Marks the answers of each copy as fresh or stale (T6).
    pub(super) fn update_light_freshness(&self, state: &NodeState, now: Timestamp) {
        for (id, copy) in state.light.copies.iter().filter(|_| state.is_shown) {
            let view = self.view.load();
            let fresh = copy.staleness(now).is_none();
            if view.page(id).is_some_and(|page| page.is_light_copy() && page.meta().fresh != fresh)
            {
                self.view.store(Arc::new(view.with_fresh(id, fresh)));
            }
        }
    }

    fn add_light_copy(&self, copy: LightCopy) -> bool {
        self.drop_download(&copy.id());
        self.put_light_copy(copy, true)
    }
}

impl LightStore for Node {
    fn light_pages(&self) -> Vec<Id> {
        self.lock_state().light.copies.keys().copied().collect()
    }

    fn light_copy(&self, page: &Id) -> Option<LightCopy> {
        self.light_copy(page)
    }

    fn copy_policy(&self, page: &Id) -> CopyPolicy {
        let state = self.lock_state();
        // A damaged page is repaired whole.
        if has_full_copy(&state, page) { CopyPolicy::Whole } else { state.light.policy(page) }
    }

    fn own_keys(&self) -> Vec<PublicKey> {
        self.lock_state().light.own_keys.clone()
    }

    fn add_light_copy(&self, copy: LightCopy) -> bool {
        let id = copy.id();
        let known = known_seals::required_seal(&self.lock_state(), &id, &copy.name);
        let is_added = self.add_light_copy(copy);

        // The engine has proved the copy from this seal.
        if let Some(known) = known.filter(|_| is_added) {
            known_seals::cache_agreement(
                &mut self.lock_state(),
                &id,
                known,
                KnownSealAgreement::Agrees,
            );
        }
        is_added
    }

    fn replace_light_copy(&self, copy: LightCopy) {
        self.put_light_copy(copy, false);
    }

    fn update_light_freshness(&self) {
        self.update_light_freshness(&self.lock_state(), self.timestamp());
    }
}

/// The view with the next version of a copy. The view has the version `before`, if any.
pub(super) fn update_view_with_copy(
    view: &View,
    table: &LightCopyTable,
    before: Option<&LightCopy>,
    copy: &LightCopy,
    now: Timestamp,
) -> View {
    let empty = Trie::default();
    let mut entries = Vec::new();
    let shown = before.map_or(&empty, |before| before.buckets.leaves());
    shown.diff(copy.buckets.leaves(), &mut |difference| {
        let entry = |value: Option<&[u8]>| copy.entry(&difference.key, value?);
        let removed = || entry(difference.left).map(|old| (old.owner, RecordSets::NONE));
        entries.extend(entry(difference.right).map(|new| (new.owner, new.sets)).or_else(removed));
    });
    let meta = PageMeta {
        name: copy.name.clone(),
        id: copy.id(),
        serial: copy.seal.newest.height as u32,
        fresh: copy.staleness(now).is_none(),
        absence_ttl: copy.seal.parameters.soft_ttl_max,
    };
    let withholds_wildcards = table.withholds_wildcards(&copy.id());
    let view = view.with_light_copy(meta, copy.buckets.clone(), withholds_wildcards, &entries);
    match copy.forked {
        Some(height) => view.with_trouble(&copy.id(), Trouble::Forked(height)),
        None => view,
    }
}

fn is_linked(state: &NodeState, copy: &LightCopy) -> bool {
    pages_towards(state, &copy.name).last() == Some(&copy.id())
}

/// Whether a page is stored whole, even if it is damaged or not read yet.
fn has_full_copy(state: &NodeState, id: &Id) -> bool {
    state
        .pages
        .get(id)
        .is_some_and(|page| page.governance.is_some() || page.recovery.is_damaged_or_in_repair())
}

/// The owners whose buckets count as used without queries: the wildcard, and the links to stored pages.
fn pinned_owners(state: &NodeState, name: &Name) -> Vec<Owner> {
    let whole = state.stored_pages().map(|(_, page)| page.page().name());
    let stored = whole.chain(state.light.copies.values().map(|copy| &copy.name));
    let links = stored.filter_map(|below| label_below_page(name, below));
    links.chain(Owner::from_wire(APEX_WILDCARD)).collect()
}

/// The least recently used bucket with its copy, if the copies are over a limit.
fn find_bucket_to_evict(copies: &BTreeMap<Id, LightCopy>) -> Option<(LightCopy, KeyPrefix)> {
    let count: usize = copies.values().map(|copy| copy.buckets.iter().len()).sum();
    let bytes: usize = copies.values().map(|copy| copy.buckets.bytes()).sum();
    if count <= LIGHT_BUCKETS_MAX && bytes <= LIGHT_BYTES_MAX {
        return None;
    }
    let all =
        copies.values().flat_map(|copy| copy.buckets.iter().map(move |bucket| (copy, bucket)));
    let (copy, (prefix, _)) =
        all.min_by_key(|(copy, (prefix, bucket))| (copy.buckets.is_queried(prefix), bucket.used))?;
    Some((copy.clone(), *prefix))
}

/// The least recently used copy with seats, if the seats of all copies are over their limit.
fn find_seats_to_evict(copies: &mut BTreeMap<Id, LightCopy>) -> Option<&mut LightCopy> {
    if copies.values().map(|copy| copy.seats.memory()).sum::<usize>() <= LIGHT_SEATS_MEMORY_MAX {
        return None;
    }

    let with_seats = copies.values_mut().filter(|copy| copy.seats.memory() > 0);
    with_seats.min_by_key(|copy| copy.buckets.iter().map(|(_, bucket)| bucket.used).max())
}

fn seats_file(page: &Id) -> String {
    format!("{page}.seats")
}

fn too_large_file(page: &Id) -> String {
    format!("{page}.large")
}

pub fn bucket_digests(copy: &LightCopy) -> BTreeMap<KeyPrefix, Id> {
    copy.buckets.iter().map(|(prefix, bucket)| (*prefix, bucket.digest)).collect()
}

fn bucket_file(page: &Id, prefix: KeyPrefix) -> String {
    format!("{page}.{prefix}")
}
