//! NOTIFY state per secondary: which pages it accepts, when it fails, and what is reported to the operator.
//!
//! A secondary is notified of every page until it declines one (NOTAUTH, REFUSED or NXDOMAIN). That page is
//! notified again only after the secondary's address has requested it with the key. NSD and Knot do not sign
//! a decline, so an unsigned one counts when it is repeated. A forged decline for a secondary that is up
//! loses the race against the signed answer.
//!
//! The state of a secondary is logged once it has answered everything, and again when it changes. The module
//! does no I/O: messages and times are arguments, and messages and reports are returned.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

use djdns_base::time::{Tick, Timestamp};
use djdns_diagnostics::secondary::{
    SecondaryFault, SecondaryProblem, SecondaryReport, SecondaryState,
};
use djdns_page::name::Name;

use super::{
    notify::{Messages, Notifier, NotifyOutcome, UnsignedAnswer},
    tsig::Key,
};
use crate::{
    Rcode,
    limits::{MIRROR_REFUSED_TOLD, NOTIFY_CALM, NOTIFY_SILENCE, NOTIFY_UNSIGNED_TAKEN},
};

/// A point in time on both clocks.
#[derive(Clone, Copy, Debug)]
pub struct Moment {
    /// Milliseconds on a monotonic clock.
    pub ticks: u64,
    /// Seconds since 1970 (UTC).
    pub seconds: u64,
}

impl Moment {
    pub(super) fn tick(self) -> Tick {
        Tick(self.ticks)
    }

    /// A problem of a secondary, which began at an earlier tick.
    pub(super) fn build_problem(
        self,
        address: SocketAddr,
        fault: SecondaryFault,
        since: Option<Tick>,
    ) -> SecondaryProblem {
        let now = Timestamp(self.seconds);
        let since = since.map(|since| now - self.tick().since(since));
        SecondaryProblem::new(address.to_string(), fault, since, now)
    }
}

/// The configured secondaries and the notifications that they have not answered.
#[derive(Default)]
pub struct Secondaries {
    notifier: Notifier,
    secondaries: BTreeMap<SocketAddr, SecondaryTracker>,
}

/// The state of one secondary.
#[derive(Default)]
struct SecondaryTracker {
    /// Answers per stored page.
    pages: BTreeMap<Name, PageNotifyResponse>,
    /// Ticks of the last message in either direction.
    last_activity: Tick,
    /// Ticks since which notifications are unanswered.
    silent_since: Option<Tick>,
    /// The last answer without a valid signature. It may be forged.
    unsigned: Option<(Rcode, Option<u16>)>,
    /// The last request from its address that was refused.
    refused: Option<LastRefusal>,
    reported: NotifyAcceptance,
    /// Ticks since which the reported state holds.
    reported_since: Tick,
}

/// A secondary's answer for a page.
#[derive(Clone, Copy, Debug, Default)]
struct PageNotifyResponse {
    answered: Option<Rcode>,
    /// Whether its address has requested the page since.
    requested: bool,
}

struct LastRefusal {
    since: Tick,
    last: Tick,
    page: Name,
    /// Index of the reason, which stays the same when details differ.
    reason: usize,
    fault: SecondaryFault,
}

/// Whether a secondary accepts notifications.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum NotifyAcceptance {
    /// It was not notified yet, or has not answered yet.
    #[default]
    Unknown,
    /// It accepts `pages` of the pages that it was notified of, whose number is `told`.
    Takes { pages: usize, told: usize },
    /// It declines all pages that it was notified of.
    TakesNone { told: usize, rcode: Rcode },
    /// It answers with an error for `page` and for `more` other pages.
    Fails { page: Name, more: usize, rcode: Rcode },
    /// It does not answer. `unsigned` is the last answer without a valid signature.
    Silent { unsigned: Option<(Rcode, Option<u16>)> },
}

impl PageNotifyResponse {
    fn is_declined(self) -> bool {
        self.answered.is_some_and(is_decline_rcode)
    }
}

/// Whether a response code means that the secondary has no such zone or wants no NOTIFY for it. NSD uses
/// NXDOMAIN.
fn is_decline_rcode(rcode: Rcode) -> bool {
    [Rcode::NOTAUTH, Rcode::REFUSED, Rcode::NXDOMAIN].contains(&rcode)
}

/// Whether an unsigned answer counts as a decline: it has to be repeated. An answer whose signature is
/// present but wrong does not count, because then the keys differ.
fn counts_as_decline(unsigned: UnsignedAnswer) -> bool {
    unsigned.error.is_none()
        && is_decline_rcode(unsigned.rcode)
        && unsigned.times >= NOTIFY_UNSIGNED_TAKEN
}

impl Secondaries {
    /// Starts with these secondaries in unknown state.
    pub fn new(secondaries: impl IntoIterator<Item = SocketAddr>) -> Secondaries {
        let secondaries =
            secondaries.into_iter().map(|secondary| (secondary, SecondaryTracker::default()));
        Secondaries { notifier: Notifier::default(), secondaries: secondaries.collect() }
    }

    /// Notifies the secondaries of a page's new seal.
    pub fn begin(&mut self, page: &Name, serial: u32, now: u64) {
        for (address, secondary) in &mut self.secondaries {
            let answer = secondary.pages.get(page);
            if answer.is_none_or(|answer| !answer.is_declined() || answer.requested)
                && self.notifier.begin(*address, page, serial, now)
            {
                secondary.record_notify_sent(Tick(now));
            }
        }
    }

    /// Drops a page that is no longer stored.
    pub fn forget(&mut self, page: &Name) {
        self.notifier.forget(page);
        for (address, secondary) in &mut self.secondaries {
            secondary.pages.remove(page);
            let is_reported = matches!(secondary.reported, NotifyAcceptance::Silent { .. });
            // Nothing is left to answer.
            if !is_reported && !self.notifier.waits_for(*address) {
                secondary.silent_since = None;
            }
        }
    }

    /// Cancels all notifications.
    pub fn clear(&mut self) {
        self.notifier.clear();
    }

    /// Records an authenticated request for a page. A silent secondary at that address is back, and is
    /// notified of the page.
    pub fn asked(&mut self, from: IpAddr, page: &Name, serial: u32, now: u64) {
        for (address, secondary) in
            self.secondaries.iter_mut().filter(|(address, _)| address.ip() == from)
        {
            secondary.pages.entry(page.clone()).or_default().requested = true;
            secondary.refused = secondary.refused.take().filter(|refused| refused.page != *page);
            let is_silent = secondary.silent_since.is_some() && !self.notifier.waits_for(*address);
            if is_silent && self.notifier.begin(*address, page, serial, now) {
                secondary.record_notify_sent(Tick(now));
            }
        }
    }

    /// Records a refused request, with the index of the reason.
    pub fn record_refusal(
        &mut self,
        from: IpAddr,
        page: &Name,
        (reason, fault): (usize, SecondaryFault),
        now: Tick,
    ) {
        for secondary in self.secondaries.iter_mut().filter(|(address, _)| address.ip() == from) {
            let before = secondary.1.refused.take().filter(|before| before.reason == reason);
            let since = before.map_or(now, |before| before.since);
            let page = page.clone();
            let fault = fault.clone();
            secondary.1.refused = Some(LastRefusal { since, last: now, page, reason, fault });
        }
    }

    /// Handles a message that was received from an address. Returns the page whose NOTIFY the message accepts.
    pub fn on_notify_response(
        &mut self,
        from: SocketAddr,
        message: &[u8],
        now: Moment,
        key: &Key,
    ) -> Option<Name> {
        let heard = self.notifier.heard(from, message, now.seconds, key);
        let secondary = self.secondaries.get_mut(&from)?;
        let (page, rcode, is_signed) = match heard {
            NotifyOutcome::Nothing => return None,
            NotifyOutcome::Unsigned(page, answer) if counts_as_decline(answer) => {
                self.notifier.end(from, &page);
                (page, answer.rcode, false)
            }
            NotifyOutcome::Unsigned(_, answer) => {
                secondary.unsigned = Some((answer.rcode, answer.error));
                return None;
            }
            NotifyOutcome::Answered(page, rcode) => (page, rcode, true),
        };
        let answer = PageNotifyResponse { answered: Some(rcode), requested: false };
        secondary.pages.insert(page.clone(), answer);
        secondary.last_activity = now.tick();
        let is_busy = self.notifier.waits_for(from);
        let since = if is_signed { Some(now.tick()) } else { secondary.silent_since };
        secondary.silent_since = since.filter(|_| is_busy);
        if is_signed || !is_busy {
            secondary.unsigned = None;
        }
        (rcode == Rcode::NOERROR).then_some(page)
    }

    /// Returns the notifications that are due, signed.
    pub fn due(&mut self, now: Moment, key: &Arc<Key>, id: fn() -> u16) -> Messages {
        self.notifier.due(now.ticks, now.seconds, key, id)
    }

    /// Reports the secondaries whose state has changed since it was last reported.
    pub fn take_state_changes(&mut self, now: Moment, key: &Key) -> Vec<SecondaryReport> {
        let mut reports = Vec::new();
        for (address, secondary) in &mut self.secondaries {
            let is_busy = self.notifier.waits_for(*address);
            let due = secondary.report_due_at(is_busy);
            if due.is_none_or(|due| due > now.tick()) {
                continue;
            }
            secondary.reported = secondary.current_status(now.tick());
            secondary.reported_since = secondary.silent_since.unwrap_or(now.tick());
            if let NotifyAcceptance::Takes { pages, told: notified } = secondary.reported {
                let address = address.to_string();
                reports.push(SecondaryReport::Accepts { address, pages, notified });
            }
            // Only a silence has lasted for a while when it is reported.
            let is_silent = matches!(secondary.reported, NotifyAcceptance::Silent { .. });
            let since = is_silent.then_some(secondary.reported_since);
            let problem = secondary
                .reported_fault(key)
                .map(|fault| now.build_problem(*address, fault, since));
            reports.extend(problem.map(SecondaryReport::Problem));
        }
        reports
    }

    /// Ticks at which the next message or log line is due, if any.
    pub fn next(&self) -> Option<u64> {
        let is_busy = |address: &SocketAddr| self.notifier.waits_for(*address);
        let lines = self
            .secondaries
            .iter()
            .filter_map(|(address, secondary)| secondary.report_due_at(is_busy(address)));
        lines.map(|due| due.0).chain(self.notifier.next()).min()
    }

    /// The state of each secondary.
    pub fn all_states(&self, now: Moment, key: &Key) -> Vec<(SocketAddr, SecondaryState)> {
        let state = |(address, secondary): (&SocketAddr, &SecondaryTracker)| {
            let reported =
                secondary.reported_fault(key).map(|fault| (fault, secondary.reported_since));
            let refused = secondary
                .refused
                .as_ref()
                .filter(|refusal| now.tick() < refusal.last + MIRROR_REFUSED_TOLD);
            let faults = reported
                .into_iter()
                .chain(refused.map(|refusal| (refusal.fault.clone(), refusal.since)));
            let problems =
                faults.map(|(fault, since)| now.build_problem(*address, fault, Some(since)));
            let took = |answer: &&PageNotifyResponse| answer.answered == Some(Rcode::NOERROR);
            let pages = secondary.pages.values().filter(took).count() as u64;
            let problems = problems.collect();
            (*address, SecondaryState { address: address.to_string(), pages, problems })
        };
        self.secondaries.iter().map(state).collect()
    }
}

impl SecondaryTracker {
    /// Records that a notification is under way.
    fn record_notify_sent(&mut self, now: Tick) {
        self.last_activity = now;
        self.silent_since.get_or_insert(now);
    }

    fn current_status(&self, now: Tick) -> NotifyAcceptance {
        if self.silent_since.is_some_and(|since| now >= since + NOTIFY_SILENCE) {
            return NotifyAcceptance::Silent { unsigned: self.unsigned };
        }
        let answered =
            || self.pages.iter().filter_map(|(page, answer)| Some((page, answer.answered?)));
        let notified = answered().count();
        let pages = answered().filter(|(_, rcode)| *rcode == Rcode::NOERROR).count();
        let mut failed =
            answered().filter(|(_, rcode)| *rcode != Rcode::NOERROR && !is_decline_rcode(*rcode));
        if let Some((page, rcode)) = failed.next() {
            return NotifyAcceptance::Fails { page: page.clone(), more: failed.count(), rcode };
        }
        match answered().next() {
            None => NotifyAcceptance::Unknown,
            Some((_, rcode)) if pages == 0 => NotifyAcceptance::TakesNone { told: notified, rcode },
            Some(_) => NotifyAcceptance::Takes { pages, told: notified },
        }
    }

    /// Ticks at which a state change has to be reported: shortly after all answers, or after a long silence.
    fn report_due_at(&self, is_busy: bool) -> Option<Tick> {
        let due = match self.silent_since {
            Some(since) => since + NOTIFY_SILENCE,
            None if is_busy => return None,
            None => self.last_activity + NOTIFY_CALM,
        };
        (self.current_status(due) != self.reported).then_some(due)
    }

    /// What is wrong in the state that was reported last.
    fn reported_fault(&self, key: &Key) -> Option<SecondaryFault> {
        Some(match self.reported.clone() {
            NotifyAcceptance::Unknown | NotifyAcceptance::Takes { .. } => return None,
            NotifyAcceptance::TakesNone { told: notified, rcode } => {
                SecondaryFault::RejectsAll { pages: notified, rcode: rcode.0 }
            }
            NotifyAcceptance::Fails { page, more, rcode } => {
                SecondaryFault::Fails { page, more, rcode: rcode.0 }
            }
            NotifyAcceptance::Silent { unsigned: None } => SecondaryFault::Silent,
            NotifyAcceptance::Silent { unsigned: Some((rcode, error)) } => {
                SecondaryFault::Unsigned {
                    rcode: rcode.0,
                    error,
                    key: key.display_name(),
                    algorithm: key.algorithm().to_string(),
                }
            }
        })
    }
}

#[cfg(test)]
mod tests;
