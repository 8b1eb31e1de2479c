//! Decides which pages keep their whole history, and when the logs of the others are shortened (N13).

pub mod backfill;
pub mod holes;
mod rebuild;
pub(super) mod settings;
mod shorten;

use std::{sync::Arc, time::Duration};

use djdns_api::{error::page::PageError, failure::Failure, limits::FOLLOW_POLICIES_MAX};
use djdns_base::id::Id;
use djdns_governance::snapshot::Window;
use djdns_os::clock;
use djdns_store::files;

use super::{Node, NodeState, follow_policy, retention::choice::PageChooser, sentence};
use crate::limits::{HISTORY_CUT_DELAY, HISTORY_GROWTH_BYTES_MIN};

/// How often a log's growth is checked while it waits to be shortened.
const GROWTH_POLL_INTERVAL: Duration = Duration::from_millis(100);

impl Node {
    /// Sets whether a page keeps its whole history, or returns to the default. Returns whether it does from here on.
    ///
    /// # Errors
    /// For an unknown page, at the limit of settings, or if the file cannot be written.
    pub fn set_keep_full_history(
        &self,
        selector: &str,
        is_whole: Option<bool>,
    ) -> Result<bool, Failure> {
        let (id, _) = follow_policy::resolve_page_selector(self, selector)?;
        let mut state = self.lock_state();
        let mut rows = state.history.is_whole.clone();
        rows.remove(&id);
        rows.extend(is_whole.map(|is_whole| (id, is_whole)));
        if rows.len() > FOLLOW_POLICIES_MAX {
            return Err(PageError::TooManyHistorySettings.into());
        }
        let line = |(page, is_whole): (&Id, &bool)| {
            format!("{page} {}\n", if *is_whole { "whole" } else { "recent" })
        };
        let text: String = rows.iter().map(line).collect();
        self.store.save(files::HISTORY, text.as_bytes()).map_err(sentence)?;
        state.history.is_whole = rows;
        state.history.record_log_growth(id);
        drop(state);
        self.on_page_choice_changed(&id);
        Ok(self.keeps_full_history(&id))
    }

    /// Gives a page without a setting that of another page. Returns whether that has changed anything.
    pub fn copy_history_setting(&self, from: &Id, to: &Id) -> Result<bool, Failure> {
        let setting = self.lock_state().history.is_whole.get(from).copied();
        if setting.is_none() || self.lock_state().history.has_setting(to) {
            return Ok(false);
        }

        self.set_keep_full_history(&to.to_string(), setting).map(|_| true)
    }

    /// Whether this machine fetches the seals that snapshots have skipped (N18): for a member, or at the user's command.
    pub fn backfills_skipped_seals(&self, id: &Id) -> bool {
        let state = self.lock_state();
        let Some(page) = state.page(id) else { return false };
        let is_wanted = state.history.has_setting(id)
            || page.seating().includes_node(&self.key())
            || state.light.own_keys.iter().any(|key| page.page().roster().power(key).is_some());
        drop(state);

        is_wanted && self.who_chose_page(id) == PageChooser::User && self.keeps_full_history(id)
    }

    pub fn keeps_full_history(&self, id: &Id) -> bool {
        if !self.are_page_choices_known() {
            return true;
        }
        let setting = self.lock_state().history.is_whole.get(id).copied();
        setting.unwrap_or_else(|| {
            self.name_key(id).is_none() && self.who_chose_page(id) == PageChooser::User
        })
    }

    /// Starts a thread that shortens the logs that are due, unless it runs already.
    pub fn shorten_due_logs(node: &Arc<Node>) {
        let due = node.take_logs_due_for_shortening();
        if due.is_empty() {
            return;
        }
        node.lock_state().history.is_busy = true;
        let working = node.clone();
        let started = std::thread::Builder::new().name("history".to_owned()).spawn(move || {
            working.shorten_logs(&due);
            working.lock_state().history.is_busy = false;
        });
        if started.is_err() {
            node.lock_state().history.is_busy = false;
        }
    }

    /// The changed pages whose logs have grown enough.
    pub fn take_logs_due_for_shortening(&self) -> Vec<Id> {
        let mut state = self.lock_state();
        if state.history.is_busy || state.history.changed.is_empty() {
            return Vec::new();
        }
        let changed = std::mem::take(&mut state.history.changed);
        let mut due: Vec<Id> =
            changed.into_iter().filter(|id| self.log_has_grown(&state, id)).collect();
        drop(state);
        due.retain(|id| !self.keeps_full_history(id));
        due
    }

    fn log_has_grown(&self, state: &NodeState, id: &Id) -> bool {
        let (Some(held), Some(page), Some(bytes)) =
            (state.pages.get(id), state.page(id), self.store.bytes(id))
        else {
            return false;
        };
        // A page must not reach its size limit only because of history.
        let growth_max =
            self.follow_policies.for_page(id).bytes_max.map_or(u64::MAX, |max| max / 4);
        let exceeds =
            |base: u64| bytes >= base + HISTORY_GROWTH_BYTES_MIN.max(base / 4).min(growth_max);
        // The size of a short log, since its size before a restart is not known.
        let needed = || {
            let leaves = page.page().state();
            let is_alone = page.page().roster().len() == 1;
            let window = held.window.as_deref().map_or(0, Window::estimated_bytes);
            let window = if is_alone { window.min(Window::SUFFICIENT_BYTES) } else { window };
            (leaves.bytes() + leaves.len() * size_of::<Id>() + window) as u64
        };
        exceeds(held.shortened_bytes) && exceeds(needed())
    }

    /// Cuts each log at its present seal, but only after connected peers have had time to fetch that seal.
    fn shorten_logs(&self, due: &[Id]) {
        let cuts: Vec<_> = due.iter().filter_map(|id| self.capture_cut_point(id)).collect();
        let size = || -> u64 { due.iter().filter_map(|id| self.store.bytes(id)).sum() };
        let before = size();
        let mut waited = Duration::ZERO;
        while !cuts.is_empty()
            && waited < HISTORY_CUT_DELAY
            && size() < before + HISTORY_GROWTH_BYTES_MIN
        {
            clock::pause(GROWTH_POLL_INTERVAL);
            waited += GROWTH_POLL_INTERVAL;
        }
        for cut in cuts {
            let id = cut.page_id();
            if self.keeps_full_history(&id) {
                continue;
            }
            if let Err(error) = self.shorten_log(cut) {
                tracing::info!(page = %id, "the page's log was not shortened this time: {error:#}");
                let bytes = self.store.bytes(&id).unwrap_or_default();
                self.lock_state().update_page(&id, |held| held.shortened_bytes = bytes);
            }
        }
    }
}
