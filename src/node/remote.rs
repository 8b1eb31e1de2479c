//! Checks and stores what peers send (N3 to N6).
//!
//! Statements of peers pass the same checks as statements of this machine. Only invalid bytes and
//! wrong signatures are a peer's fault: a refusal by the page may be a matter of order.

use std::{collections::HashSet, net::SocketAddr, sync::Arc};

use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
    time::Timestamp,
};
use djdns_beacon::{Beacon, beacons_of};
use djdns_governance::{
    Governance, Refusal,
    attest::{Attestation, AttestationRefusal},
    attestations::Attestations,
    height::{News, OpenRounds},
    known_seal::KnownSeal,
    rounds::messages::RoundMessages,
    seal::SealRecord,
    sealing::SealRefusal,
    snapshot::{Snapshot, Window},
    statement::{Statement, StatementRefusal},
};
use djdns_page::{genesis::Genesis, name::Name, trie::Trie};
use djdns_store::Record;
use djdns_sync::{
    FetchedParts, FetchedSeal, HistoryRefusal, LocalPage, Replica, StashedParts, Verdict,
    light_copy::LightStore, message::PetitionAnswer, open_set as ids_of, open_set_with,
};

use super::{
    Node, NodeState,
    append_seal::{AppendError, SealOrigin},
    flow,
    import::describe_future_seal,
    install_snapshot::AdoptRefusal,
    known_seals,
    log::{
        append::PendingAppend,
        replay,
        replay::{Check, Note, Step, WholeRefusal},
        verify_parallel::{AdmissionResult, admit_all_listed, admit_each},
    },
    petitions::inbox,
    recovery::forks::{store_fork_evidence, would_ignore_rival},
    sealing::Sealer,
    sentence,
    verify::check_forks,
};

/// Where a method calls its own name, it calls the inherent method of [`Node`].
impl Replica for Node {
    fn me(&self) -> PublicKey {
        self.key()
    }

    fn is_chosen(&self, page: &Id) -> bool {
        self.who_chose_page(page).is_chosen()
    }

    fn note_peer_time(&self, time: u64) {
        self.seal_clock().record_peer_time(time);
    }

    fn pages(&self) -> Vec<Id> {
        let state = self.lock_state();
        let synced = state.stored_pages().filter(|(_, page)| !page.page().is_demonstration());
        synced.map(|(id, _)| *id).collect()
    }

    fn held(&self, page: &Id) -> Option<LocalPage> {
        let mut state = self.lock_state();
        let governance = find_syncable_page(&state, page)?.clone();
        let forks = state.forks_of(page);
        let certificates = state.certificates(&governance);
        let open = self.open_id_trie(&mut state, &governance);
        Some(LocalPage { open, governance, ladder: certificates, forks })
    }

    fn beacons(&self, page: &Id) -> Vec<Beacon> {
        if let Some(copy) = self.light_copy(page) {
            return self.beacons_for_light_copy(&copy.name, page);
        }
        let page = find_syncable_page(&self.lock_state(), page).cloned();
        page.map_or_else(Vec::new, |page| beacons_of(&page, &mut self.verified_beacons()))
    }

    fn light_store(&self) -> Option<&dyn LightStore> {
        Some(self)
    }

    fn stored(&self, page: &Id, id: &Id) -> Option<Vec<u8>> {
        let unlogged = {
            let state = self.lock_state();
            find_syncable_page(&state, page)?;
            let attestations = state.pages.get(page).map(|held| &held.attestations);
            let attestation = attestations.and_then(|all| all.statements().get(id).cloned());
            if let Some(attestation) = attestation {
                return Some(attestation.bytes().to_vec());
            }
            let forks = state.forks_of(page);
            if let Some(fork) = forks.record(id) {
                return Some(fork.encode());
            }
            state.find_in_memory_statement(page, id)
        };
        // Every other open statement is in the log, since it was written before it counted.
        let Some(record) = self.store.find_in(page, id).ok()? else {
            return unlogged.map(|statement| statement.bytes().to_vec());
        };
        Kind::from_tag(record.kind).is_some_and(Kind::is_said).then_some(record.bytes)
    }

    fn window(&self, page: &Id) -> Option<Window> {
        find_syncable_page(&self.lock_state(), page)?;
        self.window(page)
    }

    /// N6 refuses here: statements of pages that are not followed, and of keys that take no part.
    fn admit(&self, page: &Id, from: &PublicKey, statements: Vec<Vec<u8>>) -> Vec<Verdict> {
        let _peer = flow::peer_span(from).entered();
        let Some(present) = self.page(page).filter(|page| !page.page().is_demonstration()) else {
            return vec![page_not_stored_verdict(page); statements.len()];
        };

        let repaired = self.accept_missing_statements(page, statements.iter().map(Vec::as_slice));
        let items = self.verify_items(&present, &statements);

        let mut state = self.lock_state();
        let now = self.now();
        let was_named = self.is_named_in_page(&state, page);
        let verdicts = self.store_items(&mut state, page, from, items, now);
        if !was_named {
            self.on_seat_arrived(&mut state, page);
        }

        let both = repaired.into_iter().zip(verdicts);
        let verdicts: Vec<Verdict> = both.map(|(first, then)| first.unwrap_or(then)).collect();

        let refused = statements.iter().zip(&verdicts);
        let refused = refused.filter(|(_, verdict)| matches!(verdict, Verdict::NotNow(_)));
        self.admit_late_operations(&mut state, page, refused.map(|(bytes, _)| &bytes[..]));
        tracing::debug!(page = %page.short(), %from, ?verdicts, "statements of a peer");

        Sealer::new(self, &mut state, *page).seal_if_due(Timestamp(now));
        verdicts
    }

    fn follow(
        &self,
        page: &Id,
        from: &PublicKey,
        seals: Vec<FetchedSeal>,
    ) -> Result<usize, HistoryRefusal> {
        let _peer = flow::peer_span(from).entered();

        let was_named = self.is_named_in_page(&self.lock_state(), page);
        let mut taken = 0;
        for sealed in &seals {
            match self.apply_seal(page, from, sealed) {
                Ok(()) => taken += 1,
                Err(refused) if taken == 0 => return Err(refused),
                Err(_) => break,
            }
        }

        if !was_named {
            self.on_seat_arrived(&mut self.lock_state(), page);
        }
        self.continue_repair(page);
        Sealer::new(self, &mut self.lock_state(), *page).seal_if_due(self.timestamp());
        Ok(taken)
    }

    fn adopt(&self, snapshot: Snapshot) -> Result<(), HistoryRefusal> {
        let page = Genesis::decode(&snapshot.genesis).map(|genesis| genesis.id()).ok();
        let unnamed = page.filter(|page| !self.is_named_in_page(&self.lock_state(), page));
        self.adopt(&snapshot).map_err(|refusal| match refusal {
            _ if refusal.is_fault() => HistoryRefusal::Fault(refusal.to_string()),
            AdoptRefusal::Here(failure) => {
                HistoryRefusal::Here(self.abandon_download(page.as_ref(), failure))
            }
            _ => HistoryRefusal::NotNow(refusal.to_string()),
        })?;

        if let Some(page) = &unnamed {
            self.on_seat_arrived(&mut self.lock_state(), page);
        }
        page.iter().for_each(|page| self.continue_repair(page));
        Ok(())
    }

    fn stash(
        &self,
        page: &Id,
        genesis: Option<&[u8]>,
        leaves: &[(Id, Vec<u8>)],
    ) -> Result<(), String> {
        let stashed = self.stash(page, genesis, leaves);
        stashed.map_err(|failure| self.abandon_download(Some(page), failure))
    }

    fn stash_fetched(&self, page: &Id, fetched: FetchedParts) -> Result<(), String> {
        let stashed = self.stash_fetched(page, fetched);
        stashed.map_err(|failure| self.abandon_download(Some(page), failure))
    }

    fn exceeds_memory(&self, page: &Id) -> bool {
        let is_oversized = self.lock_state().oversized_download == Some(*page);
        is_oversized || self.too_large_pages().contains_key(page)
    }

    fn stashed(&self, page: &Id) -> StashedParts {
        self.stashed(page)
    }

    fn forks(&self, page: &Id, _from: &PublicKey, evidence: Vec<SealRecord>) -> Vec<Verdict> {
        evidence.iter().map(|record| self.accept_fork_evidence(page, record)).collect()
    }

    fn petition(&self, from: SocketAddr, bytes: &[u8]) -> PetitionAnswer {
        inbox::hand_in(self, from.ip(), bytes, self.now())
    }

    fn fate(&self, page: &Id, petition: &Id) -> PetitionAnswer {
        inbox::fate(self, page, petition, self.now())
    }

    fn run_rounds(&self, page: &Id) -> Option<OpenRounds> {
        Sealer::new(self, &mut self.lock_state(), *page).run_round_timers()
    }

    fn note_page_peers(&self, page: &Id, peers: &[PublicKey]) {
        if !peers.is_empty() {
            self.record_has_had_peer();
        }
        Sealer::new(self, &mut self.lock_state(), *page).record_connected_peers(peers);
    }

    fn note_synced_peers(&self, page: &Id, peers: &[(PublicKey, bool)]) -> bool {
        let mut state = self.lock_state();
        state.pages.get_mut(page).is_some_and(|entry| entry.sealing.record_synced_peers(peers))
    }

    fn round_news(&self, page: &Id, peer: &PublicKey) -> News {
        self.lock_state().open_height(page).map_or(News::None, |height| height.news_for(peer))
    }

    fn round_request(&self, page: &Id, peer: &PublicKey) -> Option<RoundMessages> {
        self.lock_state().pages.get_mut(page)?.sealing.build_request_for_peer(peer)
    }

    fn rounds_untold(&self, page: &Id, peer: &PublicKey) {
        self.lock_state().update_page(page, |entry| entry.sealing.on_request_failed(peer));
    }

    fn take_round_messages(
        &self,
        page: &Id,
        peer: &PublicKey,
        messages: &RoundMessages,
        is_answer: bool,
    ) -> Result<Option<RoundMessages>, String> {
        // Requests have this span already.
        let _peer = is_answer.then(|| flow::peer_span(peer).entered());
        Sealer::new(self, &mut self.lock_state(), *page)
            .handle_round_messages(peer, messages, is_answer)
    }

    fn round_lacking(&self, page: &Id) -> Vec<Id> {
        Sealer::new(self, &mut self.lock_state(), *page).next_missing_statements()
    }

    fn missing_statements(&self, page: &Id) -> Vec<Id> {
        [self.statements_missing_for_repair(page), self.missing_parents(page)].concat()
    }

    fn disk_bytes(&self, page: &Id) -> u64 {
        self.store.disk_bytes(page)
    }

    fn known_seal(&self, page: &Id, name: &Name) -> Option<KnownSeal> {
        known_seals::required_seal(&self.lock_state(), page, name)
    }

    fn note_unproved(&self, page: &Id, name: &Name, known: KnownSeal) {
        let mut state = self.lock_state();
        let unproved = Some((name.clone(), known));
        if let Some(held) = state.pages.get_mut(page).filter(|held| held.unproved != unproved) {
            held.unproved = unproved;
            self.notify_change(page);
        }
    }

    fn note_wanted_seal(&self, page: &Id, height: u64) {
        known_seals::recall::request_milestone(self, page, height);
    }

    fn note_in_step(&self, page: &Id) {
        self.on_source_exhausted(page);
    }

    fn note_peers_in_step(&self, page: &Id, peers: &mut dyn Iterator<Item = &PublicKey>) {
        self.on_peers_in_sync(page, peers);
    }

    fn note_fetched_by(&self, page: &Id, peer: &PublicKey) {
        self.record_fetching_peer(page, peer);
    }
}

/// A page that is synced with peers: held, and no demonstration.
fn find_syncable_page<'s>(state: &'s NodeState, page: &Id) -> Option<&'s Governance> {
    state.page(page).filter(|page| !page.page().is_demonstration())
}

fn peer_origin_note(from: &PublicKey, now: u64) -> Note {
    Note { time: now, what: format!("synced from {}", from.stub()) }
}

fn page_not_stored_verdict(page: &Id) -> Verdict {
    Verdict::NotNow(format!("the page {page} is not here"))
}

/// A decoded item of a peer, with its signature checked, or the verdict on an invalid one.
enum DecodedPeerItem {
    Statement(Statement),
    Attestation(Attestation),
    Rejected(Verdict),
}

impl Node {
    /// The ids of everything open on a page (N3), computed once for each of its versions.
    fn open_id_trie(&self, state: &mut NodeState, page: &Governance) -> Arc<Trie> {
        let id = page.page().id();
        if let Some(open) = state.pages.get(&id).and_then(|held| held.open_set.clone()) {
            return open;
        }
        let attestations = state.attestations(&id);
        let forks = state.forks_of(&id);
        // Evidence is two seals: a peer that holds the other history lacks the one held here.
        let heights: HashSet<u64> = forks.open().map(|fork| fork.seal.height).collect();
        // Skipped without a fork, since a page may remember thirty days of seals.
        let is_forked = !heights.is_empty();
        let remembered = is_forked.then(|| page.known_seals()).into_iter().flatten();
        let held = remembered.filter(|head| heights.contains(&head.height));
        let is_shown = |seal: &Id| self.store.find_in(&id, seal).is_ok_and(|found| found.is_some());
        let held = held.map(|head| head.seal).filter(is_shown);
        let open = Arc::new(ids_of(page, &attestations, &forks, held));
        state.entry_or_default(&id).open_set = Some(open.clone());
        open
    }

    /// Decodes statements and checks their signatures, on all cores. Statements of keys that take
    /// no part are refused unchecked, since such keys cost nothing to make.
    fn verify_items(&self, page: &Governance, all: &[Vec<u8>]) -> Vec<DecodedPeerItem> {
        let mut items: Vec<DecodedPeerItem> =
            all.iter().map(|bytes| decode_item(page, bytes)).collect();

        let is_wanted = |item: &DecodedPeerItem| matches!(item, DecodedPeerItem::Statement(_));
        let places: Vec<usize> = (0..all.len()).filter(|n| is_wanted(&items[*n])).collect();
        let bytes: Vec<&[u8]> = places.iter().map(|n| all[*n].as_slice()).collect();

        let admitted: Vec<AdmissionResult> =
            admit_each(&self.known_keys(), &bytes, |each| each.collect());
        for (n, admitted) in places.into_iter().zip(admitted) {
            items[n] = match admitted {
                Ok(statement) => DecodedPeerItem::Statement(statement),
                Err((_, refusal)) => DecodedPeerItem::Rejected(Verdict::Fault(refusal.to_string())),
            };
        }
        items
    }

    fn store_items(
        &self,
        state: &mut NodeState,
        id: &Id,
        from: &PublicKey,
        items: Vec<DecodedPeerItem>,
        now: u64,
    ) -> Vec<Verdict> {
        let Some(page) = find_syncable_page(state, id).cloned() else {
            return vec![page_not_stored_verdict(id); items.len()];
        };

        let is_forked = state.is_forked(id);
        let certificates = state.certificates(&page);
        let mut attestations = state.attestations(id);
        let mut pending = PendingAppend::new(page, certificates);

        let mut stored = Vec::new();
        let mut attested: Vec<Attestation> = Vec::new();
        let mut verdicts: Vec<Verdict> = Vec::new();
        let mut has_refused = false;
        for item in items {
            verdicts.push(match item {
                DecodedPeerItem::Rejected(verdict) => verdict,
                DecodedPeerItem::Statement(_) if is_forked => Verdict::NotNow(
                    "the page is forked: it has two conflicting seals (T4)".to_owned(),
                ),
                DecodedPeerItem::Statement(statement) => {
                    match pending.add_statement(&statement, false) {
                        Ok(()) => {
                            stored.push(statement);
                            Verdict::New
                        }
                        Err(Refusal::Known) => Verdict::Known,
                        Err(_) if state.keep_if_listed(id, &statement) => Verdict::New,
                        Err(refusal) => {
                            has_refused = true;
                            Verdict::NotNow(refusal.to_string())
                        }
                    }
                }
                DecodedPeerItem::Attestation(attestation) => {
                    let taken = attestations.take(&pending.page, &attestation, now);
                    let page = &pending.page;
                    // Evidence is taken as a pair, even if the node has attested something newer
                    // since (G11).
                    let is_evidence = attested
                        .iter()
                        .any(|other| attestations.take_contradiction(page, other, &attestation));
                    attested.push(attestation);
                    match taken {
                        Ok(is_new) if is_new || is_evidence => Verdict::New,
                        Ok(_) => Verdict::Known,
                        Err(refusal) => Verdict::NotNow(refusal.to_string()),
                    }
                }
            });
        }

        if let Err(why) = self.append_peer_records(state, id, from, &pending, now) {
            let lost = |verdict| match verdict {
                Verdict::New => Verdict::NotNow(why.clone()),
                verdict => verdict,
            };
            return verdicts.into_iter().map(lost).collect();
        }
        flow::log_stored_statements(id, &stored);

        self.cache_author_keys(&stored);
        self.record_last_seen(state, id, &attested);

        let has_records = !pending.records.is_empty();
        let PendingAppend { page, changed, .. } = pending;
        match verdicts.contains(&Verdict::New) {
            true if has_records => {
                state.entry_or_default(id).attestations = attestations;
                self.publish_changed_page(state, page, &changed);
            }
            true => self.apply_attestations(state, page, attestations),
            // The page keeps refused statements that may become evidence with one of a later answer
            // (G11).
            false if has_refused => state.entry_or_default(id).governance = Some(page),
            false => {}
        }
        verdicts
    }

    /// Takes in new attestations where no statement is new.
    fn apply_attestations(
        &self,
        state: &mut NodeState,
        page: Governance,
        attestations: Attestations,
    ) {
        let id = page.page().id();
        let held = state.entry_or_default(&id);
        if let Some(open) = &mut held.open_set {
            *open = Arc::new(open_set_with(open, &held.attestations, &attestations));
        }
        held.attestations = attestations;
        held.governance = Some(page);
        self.maintain_freshness(state, &id, self.timestamp());
        for feature in self.features() {
            feature.on_page_retention_changed(self, id);
        }
        self.notify_change(&id);
    }

    /// Appends statements of a peer to the log, durably.
    fn append_peer_records(
        &self,
        state: &NodeState,
        page: &Id,
        from: &PublicKey,
        pending: &PendingAppend,
        now: u64,
    ) -> Result<(), String> {
        if pending.records.is_empty() {
            return Ok(());
        }

        let note = peer_origin_note(from, now);
        let records: Vec<Record> =
            [note.record()].into_iter().chain(pending.records.iter().cloned()).collect();

        let fits = self.check_memory_for_change(state, pending.page.page(), &records);
        fits.map_err(|refusal| refusal.to_string())?;
        self.store.append(page, &records).map_err(|error| sentence(error).to_string())
    }

    /// Applies the next seal, with the statements that it lists.
    fn apply_seal(
        &self,
        id: &Id,
        from: &PublicKey,
        sealed: &FetchedSeal,
    ) -> Result<(), HistoryRefusal> {
        let now = self.now();
        let record = SealRecord::decode(&sealed.record)
            .map_err(|refusal| HistoryRefusal::Fault(format!("the seal: {refusal}")))?;
        if let Some(why) = describe_future_seal(&record.seal, now) {
            return Err(HistoryRefusal::NotNow(why));
        }

        let received = self.admit_seal_statements(id, &sealed.statements)?;
        let mut state = self.lock_state();
        if find_syncable_page(&state, id).is_none() {
            return Err(HistoryRefusal::NotNow(AppendError::NoPage(*id).to_string()));
        }

        let origin = SealOrigin::Received(received);
        let note = peer_origin_note(from, now);
        self.append_seal(&mut state, id, &record, origin, &note).map_err(|error| match error {
            AppendError::Refused(refusal) => classify_seal_refusal(&refusal),
            AppendError::Disk(why) => HistoryRefusal::Here(why),
            error => HistoryRefusal::NotNow(error.to_string()),
        })
    }

    /// Admits the statements that came with a seal.
    fn admit_seal_statements(
        &self,
        page: &Id,
        statements: &[Vec<u8>],
    ) -> Result<Vec<Statement>, HistoryRefusal> {
        let bytes: Vec<&[u8]> = statements.iter().map(Vec::as_slice).collect();
        let admitted = admit_all_listed(&self.known_keys(), &bytes).map_err(|(_, refusal)| {
            HistoryRefusal::Fault(format!(
                "a proposal or vote that came with a seal is invalid: {refusal}"
            ))
        })?;
        match admitted.iter().find(|statement| statement.page() != *page) {
            Some(other) => Err(HistoryRefusal::Fault(format!(
                "a proposal or vote that came with a seal belongs to another page, {}",
                other.page()
            ))),
            None => Ok(admitted),
        }
    }

    /// Checks a seal of another history against the held one, and keeps it as evidence (T4).
    pub(super) fn accept_fork_evidence(&self, id: &Id, record: &SealRecord) -> Verdict {
        let Some(page) = self.page(id).filter(|page| !page.page().is_demonstration()) else {
            return page_not_stored_verdict(id);
        };

        let height = record.seal.height;
        let seal = record.seal.id();
        if record.seal.page != *id || height == 0 {
            return Verdict::Fault(
                "the seal sent as proof of a fork is invalid: it is for another page, or for height 0".to_owned(),
            );
        }
        if self.knows_seal(id, &seal) {
            return Verdict::Known;
        }
        if height > page.page().height() {
            return Verdict::NotNow(format!(
                "the seal cannot be checked yet: this node has the page only up to height {}",
                page.page().height()
            ));
        }

        // Former keys can sign any number of rivals, and each check replays the log.
        let state = self.lock_state();
        if !state.forks_of(id).can_ignore_more() && would_ignore_rival(self, &state, id, record) {
            return Verdict::NotNow("its signers have lost their power".to_owned());
        }
        drop(state);

        match self.verify_rival_seal(id, record) {
            Ok(record) => match store_fork_evidence(self, &mut self.lock_state(), id, &record) {
                Ok(true) => Verdict::New,
                Ok(false) => Verdict::Known,
                Err(failure) => Verdict::NotNow(failure.to_string()),
            },
            Err(verdict) => verdict,
        }
    }

    /// Whether a seal is in the log, in the evidence, or in the snapshot that the log begins with.
    pub(super) fn knows_seal(&self, id: &Id, seal: &Id) -> bool {
        let state = self.lock_state();
        let is_kept = state.forks_of(id).record(seal).is_some();
        let window = state.pages.get(id).and_then(|page| page.window.as_deref());
        let mut shown = window.into_iter().flat_map(|window| &window.seals);
        is_kept
            || shown.any(|(shown, _)| shown.id() == *seal)
            || self.store.find_in(id, seal).is_ok_and(|found| found.is_some())
    }

    /// Checks that a seal is validly signed and follows the same seal as the held one of its
    /// height. This replays the page up to there, which is slow: a peer that sends an invalid seal
    /// is not served again. Heights that were jumped over cannot be judged, nor can a seal that
    /// follows another history. Returns it with all seats in its certificate.
    fn verify_rival_seal(&self, id: &Id, record: &SealRecord) -> Result<SealRecord, Verdict> {
        let page_log = self.read_whole(id).map_err(|why| Verdict::NotNow(why.to_string()))?;
        let fork = std::slice::from_ref(record);
        let height = record.seal.height;
        let mut found = Err(Verdict::NotNow(format!(
            "the seal at height {height} is not stored here, so another seal at that height cannot be checked"
        )));
        let reopened =
            replay::reopen_watched(&page_log, Check::Trusted, &mut |_, _, _| {}, &mut |step| {
                if let Step::Sealed(below, held, _) = step
                    && held.seal.height == height
                {
                    let checked = check_forks(fork, below, held);
                    found = checked
                        .map(|()| below.with_seats(record).into_owned())
                        .map_err(|refusal| fork_verdict(&refusal));
                }
                Ok(())
            });
        reopened.map_err(|why| Verdict::NotNow(why.to_string()))?;
        found
    }
}

/// The verdict on a seal that is no evidence.
fn fork_verdict(refusal: &WholeRefusal) -> Verdict {
    match refusal {
        WholeRefusal::Fork(_, why) if matches!(**why, SealRefusal::Previous { .. }) => {
            Verdict::NotNow(format!(
                "the peer's history of the page differs from this node's at an earlier seal: {refusal}"
            ))
        }
        _ => Verdict::Fault(refusal.to_string()),
    }
}

/// The verdict on an item before its signature is checked. A returned statement may still be
/// forged.
fn decode_item(page: &Governance, bytes: &[u8]) -> DecodedPeerItem {
    let fault =
        |why: &dyn std::fmt::Display| DecodedPeerItem::Rejected(Verdict::Fault(why.to_string()));
    match Statement::reopen(bytes) {
        Ok(statement) if statement.page() != page.page().id() => {
            fault(&Refusal::OtherPage(statement.page()))
        }
        Ok(statement) if page.page().roster().power(&statement.author()).is_none() => {
            let refusal = Refusal::NotParticipant(statement.author());
            DecodedPeerItem::Rejected(Verdict::NotNow(refusal.to_string()))
        }
        Ok(statement) => DecodedPeerItem::Statement(statement),
        Err(StatementRefusal::UnknownKind(kind)) if kind == Kind::Attestation as u8 => {
            decode_attestation(page, bytes).unwrap_or_else(|refusal| fault(&refusal))
        }
        Err(refusal) => fault(&refusal),
    }
}

fn decode_attestation(
    page: &Governance,
    bytes: &[u8],
) -> Result<DecodedPeerItem, AttestationRefusal> {
    let attestation = Attestation::admit(bytes)?;
    Ok(match attestation.page() == page.page().id() {
        true => DecodedPeerItem::Attestation(attestation),
        false => DecodedPeerItem::Rejected(Verdict::Fault(
            Refusal::OtherPage(attestation.page()).to_string(),
        )),
    })
}

/// Decides whether a refused seal is the peer's fault.
fn classify_seal_refusal(refusal: &SealRefusal) -> HistoryRefusal {
    let words = format!("the seal does not continue the page stored here: {refusal}");
    match refusal {
        SealRefusal::Height { .. }
        | SealRefusal::Previous { .. }
        | SealRefusal::Missing(_)
        | SealRefusal::Ahead { .. }
        | SealRefusal::Register(_) => HistoryRefusal::NotNow(words),
        _ => HistoryRefusal::Fault(words),
    }
}
