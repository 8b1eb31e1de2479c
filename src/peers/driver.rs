//! Runs the [`SyncEngine`] on its own thread: feeds it the queue and carries out its outputs.
//!
//! A panic in the engine does not end the daemon. It is logged, all connections are closed, and a
//! new engine starts from the stored state.

use std::{
    collections::BTreeSet,
    io,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, mpsc},
    thread::{self, JoinHandle},
    time::Duration,
};

use djdns_base::{id::Id, time::Tick, util::mutex::lock};
use djdns_dns::MissingPage;
use djdns_os::{clock, runtime::panic_message};
use djdns_sync::{
    Book, Event, FollowPolicy, Input, LookupTerms, Output, Pace, SyncEngine,
    limits::INTRODUCTIONS_KEPT,
};

use super::{
    PeersContext,
    calls::{self, ConnectionObserver},
    current_moment,
    doorbell::DialTarget,
    engine_request::EngineRequest,
    known_peers::load_address_book,
    page_beacons,
    queue::EngineJob,
    search_log::SearchLog,
    wanted::FetchReason,
    web,
};
use crate::limits::{
    BOOK_SAVED_EVERY, HOST_INTRODUCTION_AFTER, IDLE_POLL_INTERVAL, INTRODUCTION_AFTER, MACHINE_REST,
};

/// Starts the thread. The receiver disconnects when the thread has ended.
pub(crate) fn spawn_engine_thread(
    shared: &Arc<PeersContext>,
    known: Book,
) -> io::Result<(JoinHandle<()>, mpsc::Receiver<()>)> {
    let (ending, ended) = mpsc::channel::<()>();
    let mut driver = SyncDriver::new(shared, known);
    let thread = thread::Builder::new().name("sync".to_owned()).spawn(move || {
        driver.run();
        drop(ending);
    })?;
    Ok((thread, ended))
}

struct SyncDriver {
    shared: Arc<PeersContext>,
    engine: SyncEngine,
    /// When the known peers were saved last.
    saved: Tick,
    /// Whether the engine has done nothing since.
    is_saved: bool,
    /// The hash of what was saved.
    written: Option<Id>,
    /// The pages whose answers are held back until their open statements have arrived (N2).
    arriving: BTreeSet<Id>,
    search_log: SearchLog,
    observer: ConnectionObserver,
}

impl SyncDriver {
    fn new(shared: &Arc<PeersContext>, known: Book) -> SyncDriver {
        let engine = shared.new_engine(known);
        shared.handed.store(Arc::new(engine.handed()));
        SyncDriver {
            engine,
            shared: shared.clone(),
            saved: clock::monotonic_now(),
            is_saved: false,
            written: None,
            arriving: BTreeSet::new(),
            search_log: SearchLog::default(),
            observer: ConnectionObserver::default(),
        }
    }

    fn run(&mut self) {
        self.apply_all_policies();
        self.shared.queue.push_unlimited(EngineJob::FindParents);

        loop {
            let job = self.shared.queue.pop_with_timeout(self.time_until_next_timer());
            if matches!(job, Some(EngineJob::Stop)) {
                self.save_address_book();
                return;
            }

            let began = clock::monotonic_now();
            let done = catch_unwind(AssertUnwindSafe(|| self.process_job(job)));
            self.engine.record_busy_time(clock::monotonic_now().since(began));
            if let Err(panic) = done {
                tracing::error!("the sync engine failed and restarts: {}", panic_message(&*panic));
                self.restart_engine();
            }
        }
    }

    /// The time until the next timer is due.
    fn time_until_next_timer(&self) -> Duration {
        let now = clock::monotonic_now();
        let missing = self.shared.lock_wanted_pages().next_step_at();
        let due = [self.engine.wake_at().map(Tick), missing, Some(self.observer.due_at)]
            .into_iter()
            .flatten()
            .min();

        let is_idle = self.is_saved && self.shared.has_no_peers();
        let longest = if is_idle { IDLE_POLL_INTERVAL } else { MACHINE_REST };
        due.map_or(longest, |due| due.since(now)).min(longest)
    }

    fn process_job(&mut self, job: Option<EngineJob>) {
        self.is_saved = false;
        if matches!(job, Some(EngineJob::Changed(_) | EngineJob::Input(Input::Joined { .. }))) {
            self.observer.schedule_soon();
        }

        match job {
            Some(EngineJob::Report(peer, report, _)) => {
                self.engine.set_now(current_moment());
                self.engine.on_report(&peer, report);
            }
            Some(EngineJob::Input(input)) => self.handle_input(input),
            Some(EngineJob::Changed(page)) => {
                if self.shared.node.page(&page).is_some() {
                    self.shared.lock_wanted_pages().on_stored(&page);
                    self.shared.changed_pages.record_change(page);
                }
                self.shared.selection_due.notify_one();
                self.shared.proof_tasks.on_page_changed();
                // The page may have begun or ceased to name this node.
                if self.shared.node.follow_policies.for_page(&page).pace != Pace::Live {
                    self.apply_policy(page);
                }
                self.handle_input(Input::Changed { page });
                self.report_parent_to_engine(&page);
            }
            Some(EngineJob::PolicyChanged(page)) => self.apply_policy(page),
            Some(EngineJob::SmallPage(ask, response)) => {
                self.engine.set_now(current_moment());
                self.engine.on_small_page(ask, &response, &*self.shared.node);
                self.handle_input(Input::Wake);
            }
            Some(EngineJob::Progress { ask, progress, goes_on }) => {
                self.engine.set_now(current_moment());
                let progress = *lock(&progress);
                // The request may have ended meanwhile.
                let _ = goes_on.send(self.engine.on_response_progress(ask, progress));
            }
            Some(EngineJob::FindParents) => self.report_parents_to_engine(),
            Some(EngineJob::Bucket { page, key }) => {
                self.engine.set_now(current_moment());
                self.engine.want_bucket(page, key);
                self.handle_input(Input::Wake);
            }
            Some(EngineJob::Run(run)) => {
                self.engine.set_now(current_moment());
                run(&mut self.engine);
            }
            Some(EngineJob::Stop) | None => {}
        }

        let now = clock::monotonic_now();
        self.update_lookups(now);
        if self.observer.due_at <= now {
            self.engine.set_now(current_moment());
            self.observer.report_connections_to_engine(&self.shared, &mut self.engine, now);
        }
        if self.engine.has_outputs() || self.engine.wake_at().map(Tick).is_some_and(|at| at <= now)
        {
            self.handle_input(Input::Wake);
        }

        self.release_arrived_pages();
        self.shared.run_link_tasks();
        self.mark_synced_pages();

        if now.since(self.saved) >= BOOK_SAVED_EVERY {
            self.save_address_book();
        }
    }

    /// Makes the engine's lookups follow the table of wanted pages.
    fn update_lookups(&mut self, now: Tick) {
        let changes = self
            .shared
            .lock_wanted_pages()
            .take_lookup_changes(&|page| self.engine.fetched_bytes(page), now);
        for (page, terms) in changes {
            match terms {
                Some(terms) => self.start_page_lookup(page, terms),
                None => self.handle_input(Input::Unwant { page }),
            }
        }
    }

    fn handle_input(&mut self, input: Input) {
        let outputs = self.engine.handle(current_moment(), input, &*self.shared.node);
        if self.shared.handed.load().audience().take_growth() {
            self.shared.transfers.sources.send_replace(());
        }
        let copies = self.shared.node.light_copy_ids();
        self.shared.set_light_copies_with_peers(self.engine.served_light_copies(copies));

        for output in outputs {
            if let Output::SendRequest { ask, peer, .. } = &output
                && let Some(request) = self.engine.open_request(*ask)
            {
                self.search_log.on_request(peer, request);
            }
            if let Output::Event(Event::GaveUp { page, .. }) = &output
                && let Some(bytes_max) = self.engine.take_exceeded_limit(page)
            {
                self.shared.node.mark_light_copy_as_too_large(page, bytes_max);
                if self.shared.lock_wanted_pages().is_searching(page, FetchReason::Tree) {
                    self.shared.node.on_tree_download_too_large(*page, bytes_max);
                }
            }
            self.shared.clone().execute_engine_output(output, &self.engine);
        }
    }

    /// Allows sealing of pages that are in sync with a peer (S5).
    fn mark_synced_pages(&self) {
        let node = &self.shared.node;
        let is_synced = |page: &Id| {
            let progress = self.engine.progress(page);
            progress.is_some_and(|progress| !progress.peers.is_empty() && progress.is_in_step)
        };

        for page in node.pages_with_delayed_seals().iter().filter(|page| is_synced(page)) {
            node.on_page_in_sync(page);
        }
    }

    fn start_page_lookup(&mut self, page: Id, mut terms: LookupTerms) {
        let name = terms.name.clone();
        let beacons = page_beacons::beacons_for_missing_page(&self.shared.node, &name, &page);

        // The user's choice of the whole page lifts the size limit of pages for queries.
        if terms.is_queried && self.shared.node.light_choice(&page) == Some(false) {
            terms.merge(
                &FetchReason::Chosen
                    .demand_for_page(MissingPage { page, name: name.clone() })
                    .terms,
            );
        }
        // The limit of a tree's page changes with each page that arrives.
        let is_new = !self.engine.is_page_arriving(&page);
        if terms.is_lasting && (is_new || terms.bytes_max.is_none()) {
            self.shared.dht.search_page_now(page);
        }

        let is_served = self.shared.view.load().page(&page).is_some();
        if !is_served && self.arriving.insert(page) {
            self.shared.node.set_awaiting_open_statements(&page, true);
            self.search_log.begin_search(page);
        }

        let parent = self.shared.node.parent_of(&name, &page);
        self.engine.set_now(current_moment());
        self.engine.start_page_lookup(page, terms, beacons, &*self.shared.node);
        self.engine.set_parent_page(&page, parent);
        self.engine.start_host_search(page);
        self.handle_input(Input::Wake);
    }

    /// Tells a new engine which page links to each stored page (D11).
    fn report_parents_to_engine(&mut self) {
        self.handle_input(Input::Wake);
        for (page, ..) in self.engine.sources() {
            self.report_parent_to_engine(&page);
        }
    }

    fn report_parent_to_engine(&mut self, page: &Id) {
        let name = self.shared.node.lock_state().page_name(page).cloned();
        if let Some(name) = name {
            self.engine.set_parent_page(page, self.shared.node.parent_of(&name, page));
        }
    }

    /// Serves the pages that have their open statements now, and wakes the queries that wait for them.
    fn release_arrived_pages(&mut self) {
        for page in self.arriving.extract_if(.., |page| !self.engine.is_page_arriving(page)) {
            self.shared.node.set_awaiting_open_statements(&page, false);
            self.search_log.end_search(&page, self.shared.view.load().page(&page).is_some());
            self.shared.arrived.notify_waiters();
        }
    }

    fn save_address_book(&mut self) {
        self.saved = clock::monotonic_now();
        self.is_saved = true;

        self.written = self.shared.save_address_book(&self.engine, self.written);
        self.shared.save_link_hosts();
    }

    /// Passes the sync settings of each page to the engine (N8).
    fn apply_all_policies(&mut self) {
        for (page, _) in self.shared.node.follow_policies.all() {
            self.shared.queue.push_unlimited(EngineJob::PolicyChanged(page));
        }
    }

    fn apply_policy(&mut self, page: Id) {
        self.handle_input(Input::FollowPolicy {
            page,
            wish: self.shared.effective_sync_policy(&page),
        });
    }

    fn restart_engine(&mut self) {
        let arriving = std::mem::take(&mut self.arriving);
        *self = SyncDriver {
            arriving,
            ..SyncDriver::new(&self.shared, load_address_book(&self.shared.node))
        };
        self.apply_all_policies();
        self.shared.queue.push_unlimited(EngineJob::FindParents);

        if let Some(network) = self.shared.network() {
            for peer in network.peers() {
                network.close(&peer.key, "restarting");
            }
        }
        self.shared.lock_wanted_pages().on_restart();
        self.shared.selection_due.notify_one();
    }
}

impl PeersContext {
    /// The sync settings of a page. A page that names this node is followed live, because its seals may wait for this node (N8).
    pub(super) fn effective_sync_policy(&self, page: &Id) -> FollowPolicy {
        let chosen = self.node.follow_policies.for_page(page);
        let is_named = || self.node.page(page).is_some_and(|page| page.is_named(&self.node.key()));

        if chosen.pace != Pace::Live && is_named() {
            return FollowPolicy { pace: Pace::Live, ..chosen };
        }
        chosen
    }

    /// Carries out an output of the engine.
    fn execute_engine_output(self: Arc<Self>, output: Output, engine: &SyncEngine) {
        let Some(network) = self.network().cloned() else { return };

        match output {
            Output::SendNotice { peer, notice } => {
                if !network.tell(&peer, notice) {
                    tracing::debug!(%peer, "a notification to a peer was dropped: its send queue is full");
                    self.queue.push_input(Input::Untold { peer });
                }
            }
            Output::SendRequest { ask, peer, request, answer_bytes_max, time_limit } => {
                let request = EngineRequest {
                    ask,
                    peer,
                    bytes: request,
                    answer_bytes_max,
                    time_limit,
                    small_page: engine.small_page_request(ask, &*self.node),
                };
                self.runtime.clone().spawn(async move { request.run(&self, &network).await });
            }
            Output::Connect { addresses, key } => {
                let is_awaited = key.is_some_and(|key| engine.is_dialled_for_missing_page(&key));
                let kept = if is_awaited { 1 } else { INTRODUCTIONS_KEPT };
                let direct_timeout =
                    if is_awaited { HOST_INTRODUCTION_AFTER } else { INTRODUCTION_AFTER };

                let may_call_indirectly = engine.may_dial_indirectly(key.as_ref(), &addresses);
                self.runtime.clone().spawn(async move {
                    let reached = if may_call_indirectly {
                        self.dial_with_direct_timeout(&addresses, key, kept, direct_timeout).await
                    } else {
                        self.clone().dial_directly(addresses.clone(), key, false).await
                    };
                    let why = match reached {
                        // The address itself did not answer, so it is retried with backoff.
                        Ok(peer) if key.is_none() && !addresses.contains(&peer.address) => {
                            "the node is connected by another route".to_owned()
                        }
                        Ok(_) => return,
                        Err(error) => error.to_string(),
                    };

                    tracing::debug!(why, "cannot connect");
                    self.queue.push_input(Input::ConnectFailed { key, addresses, why });
                });
            }
            Output::Ring(node) => {
                self.start_rendezvous(
                    DialTarget { addresses: node.addresses, key: node.key },
                    false,
                );
            }
            Output::Stream { address, source, ip } => {
                let runtime = self.runtime.clone();
                runtime
                    .spawn(async move { web::dial_web_address(&self, address, source, ip).await });
            }
            Output::Upgrade { peer, addresses } => {
                self.runtime.clone().spawn(self.try_upgrade_to_udp(peer, addresses));
            }
            Output::Resolve { name, port } => {
                self.runtime.clone().spawn(calls::resolve_peer_name(self, name, port));
            }
            Output::Report { peer, report } => {
                self.runtime.clone().spawn(calls::send_report(self, peer, report));
            }
            Output::Close { peer, why } => network.close(&peer, &why),
            Output::Event(event) => self.record_engine_event(event),
        }
    }
}
