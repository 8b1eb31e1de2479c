//! Keeps the table of blocklists in step with the settings, the sources and the data directory.
//!
//! A new version of a list is compiled and stored first, and the table is always merged from the stored files. So no failure can take
//! a good list away, and only the table stays in memory. Downloads hold no lock that a change of the settings needs.

use std::{
    path::Path,
    sync::{Arc, Mutex},
    thread,
    time::{Duration, UNIX_EPOCH},
};

use djdns_api::{
    block::{BlockList, BlockListFault, BlockListFaultKind as Kind},
    control::server::step_back,
    problem::block::BlockProblem,
};
use djdns_base::{time::Timestamp, util::mutex::lock};
use djdns_config::block::ListSource;
use djdns_dns::block::{BlockTable, CompiledList, ListBudget, ListCounts, StoredListError};
use djdns_http::proxy_url::ProxyUrl;
use djdns_os::{clock, runtime::spawn_blocking};
use tokio::{sync::Notify, time::timeout};

use super::{
    compile::{check_budget, check_shrinking, compile, compile_file, report_counts},
    download::{Downloader, ListVersion},
    files::{ListFiles, StoredList},
    report::describe_source,
    schedule::Schedule,
};
use crate::limits::{BLOCK_FILE_INTERVAL, BLOCK_FILE_WAITED_BYTES_MAX, BLOCK_URL_INTERVAL};

pub struct ListUpdater {
    downloader: Downloader,
    proxy: Mutex<Option<ProxyUrl>>,
    /// In the order of the settings. Its lock is taken last, and only for a moment.
    entries: Mutex<Vec<Entry>>,
    /// Held while the files, the set of lists or the table change.
    files: Mutex<ListFiles>,
    /// Held during a round of updates.
    updating: Mutex<()>,
    /// Makes the timer read the schedules and the clock again.
    pub(super) changed: Notify,
}

#[derive(Clone)]
struct Entry {
    source: ListSource,
    /// What the table has of this list.
    loaded: Option<(ListCounts, ListVersion)>,
    fault: Option<BlockListFault>,
    schedule: Schedule,
}

/// Who wants an update.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Trigger {
    Schedule,
    User,
    /// The user adds the list again, and so accepts it at any size.
    Addition,
}

impl ListUpdater {
    pub(super) fn new(downloader: Downloader) -> ListUpdater {
        ListUpdater {
            files: Mutex::new(ListFiles::new(downloader.node.data_dir())),
            downloader,
            proxy: Mutex::default(),
            entries: Mutex::default(),
            updating: Mutex::default(),
            changed: Notify::new(),
        }
    }

    /// Uses these lists from now on. It returns when the stored lists and the small files are in the table, and needs no network.
    pub(super) fn configure(&self, sources: &[ListSource], proxy: Option<ProxyUrl>) {
        *lock(&self.proxy) = proxy;
        self.replace_entries(sources);

        for source in sources {
            if let ListSource::File(path) = source
                && !path.metadata().is_ok_and(|file| file.len() > BLOCK_FILE_WAITED_BYTES_MAX)
            {
                self.update_list(source, Trigger::Schedule);
            }
        }
        self.changed.notify_one();
    }

    fn replace_entries(&self, sources: &[ListSource]) {
        let mut files = lock(&self.files);
        let mut entries = lock(&self.entries);
        let is_same = entries.iter().map(|entry| &entry.source).eq(sources);
        let old = std::mem::take(&mut *entries);
        for source in sources {
            let kept = old.iter().find(|entry| entry.source == *source).cloned();
            entries.push(kept.unwrap_or_else(|| Entry::new(source.clone())));
        }
        drop(entries);

        if !is_same {
            self.merge_table(&files);
        }
        files
            .keep_only(&Vec::from_iter(sources.iter().map(ListSource::id)), clock::monotonic_now());
    }

    /// Updates each list when it is due. Without lists it has no timer.
    pub(super) async fn run_timer(self: Arc<Self>) {
        loop {
            let now = clock::wall_clock_now();
            let next = lock(&self.entries).iter().map(|entry| entry.schedule.time_left(now)).min();
            match next {
                None => self.changed.notified().await,
                Some(Duration::ZERO) => {
                    let lists = self.clone();
                    if spawn_blocking(move || lists.run_round(Trigger::Schedule)).await.is_err() {
                        return;
                    }
                }
                Some(left) => _ = timeout(left, self.changed.notified()).await,
            }
        }
    }

    /// Updates all lists now, and returns when their new versions are in use.
    pub fn update_all(&self) -> Vec<BlockList> {
        self.run_round(Trigger::User);
        self.changed.notify_one();
        self.report()
    }

    /// Fetches and stores a list that the settings are about to name, so that a bad list is never saved in them.
    ///
    /// If they never name it, a later reload deletes the file.
    pub fn prepare(&self, source: &ListSource) -> BlockList {
        let entry = Mutex::new(Entry::new(source.clone()));
        run_at_low_priority(&|| {
            self.update_list(source, Trigger::Addition);
            *lock(&entry) = self.find_entry(source).unwrap_or_else(|| self.fetch_new(source));
        });
        self.changed.notify_one();
        lock(&entry).report()
    }

    fn fetch_new(&self, source: &ListSource) -> Entry {
        let mut entry = Entry::new(source.clone());
        match self.fetch(source, &ListVersion::default()) {
            Ok(Some((list, version))) => {
                let mut files = lock(&self.files);
                entry.fault = store_list(&files, source, &list, &version).err();
                files.reserve(source.id(), clock::monotonic_now());
                entry.loaded = Some((list.counts(), version));
                entry.schedule.record_success(clock::wall_clock_now());
            }
            unusable => entry.fault = unusable.err(),
        }
        entry
    }

    pub fn report(&self) -> Vec<BlockList> {
        lock(&self.entries).iter().map(Entry::report).collect()
    }

    pub(super) fn problems(&self) -> Vec<BlockProblem> {
        let now = clock::wall_clock_now();
        lock(&self.entries).iter().filter_map(|entry| entry.problem(now)).collect()
    }

    fn run_round(&self, trigger: Trigger) {
        let _updating = lock(&self.updating);
        run_at_low_priority(&|| {
            // A new entry looks due until the reload that adds it has read its stored copy.
            let files = lock(&self.files);
            let entries = lock(&self.entries).clone();
            drop(files);

            for Entry { source, schedule, .. } in entries {
                let is_due = schedule.time_left(clock::wall_clock_now()).is_zero();
                if is_due || trigger == Trigger::User {
                    self.update_list(&source, trigger);
                }
            }
        });
    }

    /// Updates a list, if the settings have it, and records the outcome.
    fn update_list(&self, source: &ListSource, trigger: Trigger) {
        let Some(entry) = self.find_entry(source) else { return };
        let fetched = self.fetch(source, &self.known_version(&entry, trigger));
        let fetched = fetched.and_then(|new| {
            // The user has edited a file herself, but a server may send an error message in place of its list.
            if let (Some((list, _)), Some((old, _))) = (&new, &entry.loaded)
                && source.url().is_some()
                && trigger != Trigger::Addition
            {
                check_shrinking(old, &list.counts())?;
            }
            Ok(new)
        });

        // The list may have been removed during its download.
        let files = lock(&self.files);
        if self.find_entry(source).is_none() {
            return;
        }
        let outcome = match fetched {
            Ok(Some((list, version))) => {
                let stored = store_list(&files, source, &list, &version);
                // The merge reads it again, and must not need its memory twice.
                drop(list);
                stored.and_then(|()| self.load_new_version(&files, source))
            }
            Ok(None) => {
                if source.url().is_some() {
                    files.mark_current(&source.id(), clock::wall_clock_now());
                }
                Ok(())
            }
            Err(fault) => Err(fault),
        };
        if let Some(entry) = lock(&self.entries).iter_mut().find(|entry| entry.source == *source) {
            entry.record_outcome(outcome, trigger, clock::wall_clock_now());
        }
    }

    /// The version that need not be fetched again.
    fn known_version(&self, entry: &Entry, trigger: Trigger) -> ListVersion {
        let Some((_, version)) = &entry.loaded else { return ListVersion::default() };
        let is_enough = match entry.source {
            // A copy that was damaged since the start would be missing at the next start.
            ListSource::Url(_) => matches!(lock(&self.files).read(&entry.source.id()), Ok(Some(_))),
            // A file can change and keep its length and its time.
            ListSource::File(_) => trigger == Trigger::Schedule,
        };
        if is_enough { version.clone() } else { ListVersion::default() }
    }

    /// `None` if the source still has the `known` version.
    fn fetch(
        &self,
        source: &ListSource,
        known: &ListVersion,
    ) -> Result<Option<(CompiledList, ListVersion)>, BlockListFault> {
        let mut budget = ListBudget::FULL;
        for other in lock(&self.entries).iter().filter(|entry| entry.source != *source) {
            budget = other.loaded.as_ref().map_or(budget, |(counts, _)| budget.after(counts));
        }

        match source {
            ListSource::File(path) => {
                let version = ListVersion { tag: read_file_tag(path), modified: None };
                if version.tag.is_some() && version == *known {
                    return Ok(None);
                }
                Ok(Some((compile_file(path, budget)?, version)))
            }
            ListSource::Url(url) => {
                let proxy = lock(&self.proxy).clone();
                let Some(mut download) = self.downloader.open(url, known, proxy)? else {
                    return Ok(None);
                };
                let length = download.length;
                Ok(Some((compile(&mut download, length, budget)?, download.version)))
            }
        }
    }

    fn load_new_version(
        &self,
        files: &ListFiles,
        source: &ListSource,
    ) -> Result<(), BlockListFault> {
        self.merge_table(files);
        match self.find_entry(source) {
            Some(Entry { loaded: Some((counts, _)), .. }) => {
                tracing::info!(list = %label_for_log(source), names = counts.names, "a blocklist is updated");
                Ok(())
            }
            entry => Err(entry.and_then(|entry| entry.fault).unwrap_or(Kind::Damaged.into())),
        }
    }

    /// Replaces the table by one of all stored lists.
    fn merge_table(&self, files: &ListFiles) {
        let sources = Vec::from_iter(lock(&self.entries).iter().map(|entry| entry.source.clone()));
        let mut budget = ListBudget::FULL;
        let mut lists = Vec::new();
        let mut states = Vec::new();
        for source in &sources {
            let stored = read_stored_list(files, source, budget);
            states.push(stored.map(|stored| {
                let StoredList { list, version, updated } = stored?;
                let counts = list.counts();
                budget = budget.after(&counts);
                lists.push((source.to_string(), list));
                Some((counts, version, updated))
            }));
        }
        self.downloader.node.set_block_lists(Arc::new(BlockTable::merge(lists)));

        // The lock of the files has kept the entries in their places.
        for (entry, state) in lock(&self.entries).iter_mut().zip(states) {
            match state {
                Ok(Some((counts, version, updated))) => {
                    if entry.loaded.is_none() && entry.fault.is_none() {
                        entry.schedule.record_success(updated);
                    }
                    entry.loaded = Some((counts, version));
                }
                lost => {
                    entry.loaded = None;
                    entry.schedule.record_loss();
                    entry.fault = lost.err().or(entry.fault.take());
                }
            }
        }
    }

    fn find_entry(&self, source: &ListSource) -> Option<Entry> {
        lock(&self.entries).iter().find(|entry| entry.source == *source).cloned()
    }
}

impl Entry {
    fn new(source: ListSource) -> Entry {
        let interval =
            if source.url().is_some() { BLOCK_URL_INTERVAL } else { BLOCK_FILE_INTERVAL };
        Entry { source, loaded: None, fault: None, schedule: Schedule::new(interval) }
    }

    fn record_outcome(
        &mut self,
        outcome: Result<(), BlockListFault>,
        trigger: Trigger,
        now: Timestamp,
    ) {
        let Err(fault) = outcome else {
            // Another thread may have found the stored copy damaged meanwhile.
            if self.loaded.is_some() {
                self.fault = None;
                self.schedule.record_success(now);
            }
            return;
        };

        // Retries that fail in the same way would fill the log.
        if self.fault.as_ref() != Some(&fault) {
            tracing::warn!(list = %label_for_log(&self.source), "a blocklist was not updated: {fault}");
        }
        let may_be_offline = trigger == Trigger::Schedule && fault.kind == Kind::Unreachable;
        self.schedule.record_failure(now, may_be_offline);
        self.fault = Some(fault);
    }

    fn report(&self) -> BlockList {
        let mut report = describe_source(&self.source);
        report.counts = self.loaded.as_ref().map(|(counts, _)| report_counts(counts));
        report.updated = self.schedule.updated();
        report.fault = self.fault.clone();
        report
    }

    fn problem(&self, now: Timestamp) -> Option<BlockProblem> {
        let fault = self.fault.clone().filter(|_| !self.schedule.has_harmless_failures(now))?;
        let updated = self.schedule.updated();
        Some(BlockProblem::ListFailed { list: self.source.to_string(), fault, updated })
    }
}

fn store_list(
    files: &ListFiles,
    source: &ListSource,
    list: &CompiledList,
    version: &ListVersion,
) -> Result<(), BlockListFault> {
    let written = files.write(&source.id(), list, version, clock::wall_clock_now());
    written.map_err(|error| BlockListFault::new(Kind::NotStored, error))
}

fn read_stored_list(
    files: &ListFiles,
    source: &ListSource,
    budget: ListBudget,
) -> Result<Option<StoredList>, BlockListFault> {
    let stored = files.read(&source.id()).map_err(|error| {
        let fault = match error {
            StoredListError::Io(error) => BlockListFault::new(Kind::Damaged, error),
            _ => Kind::Damaged.into(),
        };
        tracing::warn!(list = %label_for_log(source), "a blocklist is fetched again, because {fault}");
        fault
    })?;
    if let Some(stored) = &stored {
        check_budget(&stored.list.counts(), budget)?;
    }
    Ok(stored)
}

fn read_file_tag(path: &Path) -> Option<String> {
    let file = path.metadata().ok()?;
    let modified = file.modified().ok()?.duration_since(UNIX_EPOCH).ok()?;
    Some(format!("{}-{}", file.len(), modified.as_nanos()))
}

/// Other accounts may read the system's journal, and the path of a URL may have a token too.
fn label_for_log(source: &ListSource) -> String {
    match source.url() {
        Some(url) => url.host_str().unwrap_or_default().to_owned(),
        None => source.to_string(),
    }
}

/// Waits for `work`, which runs on a thread of its own, because a thread cannot get its priority back.
pub(super) fn run_at_low_priority(work: &(dyn Fn() + Sync)) {
    thread::scope(|scope| {
        let spawned =
            thread::Builder::new().name("blocklists".to_owned()).spawn_scoped(scope, || {
                step_back();
                work();
            });
        if spawned.is_err() {
            work();
        }
    });
}
