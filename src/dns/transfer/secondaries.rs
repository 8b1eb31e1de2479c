//! NOTIFY state per secondary: which pages it accepts, when it fails, and what is reported to the operator.
//!
//! A secondary is notified of every page until it declines one (NOTAUTH, REFUSED or NXDOMAIN). That page is
//! notified again only after the secondary's address has requested it with the key. NSD and Knot do not sign
//! a decline, so an unsigned one counts when it is repeated. A forged decline for a secondary that is up
//! loses the race against the signed answer.
//!
//! The state of a secondary is logged once it has answered everything, and again when it changes. The module
//! does no I/O: messages and times are arguments, and messages and log lines are returned.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

use super::{
    notify::{Messages, Notifier, NotifyOutcome, Unsigned},
    tsig::{Fault, Key},
};
use crate::{
    dns::Rcode,
    limits::{MIRROR_REFUSED_TOLD, NOTIFY_CALM, NOTIFY_SILENCE, NOTIFY_UNSIGNED_TAKEN},
    page::name::Name,
    time::since,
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
    /// Formats an earlier tick as a time of day and an age.
    fn since(self, ticks: u64) -> String {
        let ago = self.ticks.saturating_sub(ticks) / 1000;
        since(self.seconds.saturating_sub(ago), self.seconds)
    }
}

/// The configured secondaries and the notifications that they have not answered.
#[derive(Default)]
pub struct Secondaries {
    notifier: Notifier,
    secondaries: BTreeMap<SocketAddr, Secondary>,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `Secondaries`")]
pub type Told = Secondaries;

/// The state of one secondary.
#[derive(Default)]
struct Secondary {
    /// Answers per stored page.
    pages: BTreeMap<Name, PageAnswer>,
    /// Ticks of the last message in either direction.
    last_activity: u64,
    /// Ticks since which notifications are unanswered.
    silent_since: Option<u64>,
    /// The last answer without a valid signature. It may be forged.
    unsigned: Option<(Rcode, Option<u16>)>,
    /// The last request from its address that was refused.
    refused: Option<LastRefusal>,
    reported: Standing,
    /// Ticks since which the reported state holds.
    reported_since: u64,
}

/// A secondary's answer for a page.
#[derive(Clone, Copy, Debug, Default)]
struct PageAnswer {
    answered: Option<Rcode>,
    /// Whether its address has requested the page since.
    requested: bool,
}

struct LastRefusal {
    since: u64,
    last: u64,
    page: Name,
    /// Index of the reason, which stays the same when details in the sentence differ.
    reason: usize,
    why: String,
}

/// Whether a secondary accepts notifications.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Standing {
    /// It was not notified yet, or has not answered yet.
    #[default]
    Unknown,
    /// It accepts `pages` of the `told` pages that it was notified of.
    Takes { pages: usize, told: usize },
    /// It declines all `told` pages.
    TakesNone { told: usize, rcode: Rcode },
    /// It answers with an error for `page` and for `more` other pages.
    Fails { page: Name, more: usize, rcode: Rcode },
    /// It does not answer. `unsigned` is the last answer without a valid signature.
    Silent { unsigned: Option<(Rcode, Option<u16>)> },
}

/// A log line about a secondary.
#[derive(Debug, PartialEq, Eq)]
pub struct Line {
    pub is_trouble: bool,
    pub sentence: String,
}

/// The state of a secondary as `djdns status` shows it.
#[derive(Debug, PartialEq, Eq)]
pub struct MirrorState {
    pub mirror: SocketAddr,
    /// Number of pages that it accepts.
    pub pages: usize,
    /// Problems, each with its start and a remedy.
    pub troubles: Vec<String>,
}

impl PageAnswer {
    fn is_declined(self) -> bool {
        self.answered.is_some_and(declines)
    }
}

/// Whether a response code means that the secondary has no such zone or wants no NOTIFY for it. NSD uses
/// NXDOMAIN.
fn declines(rcode: Rcode) -> bool {
    [Rcode::NOTAUTH, Rcode::REFUSED, Rcode::NXDOMAIN].contains(&rcode)
}

/// Whether an unsigned answer counts as a decline: it has to be repeated. An answer whose signature is
/// present but wrong does not count, because then the keys differ.
fn is_taken(unsigned: Unsigned) -> bool {
    unsigned.error.is_none() && declines(unsigned.rcode) && unsigned.times >= NOTIFY_UNSIGNED_TAKEN
}

impl Secondaries {
    /// Starts with these secondaries in unknown state.
    pub fn new(secondaries: impl IntoIterator<Item = SocketAddr>) -> Secondaries {
        let secondaries =
            secondaries.into_iter().map(|secondary| (secondary, Secondary::default()));
        Secondaries { notifier: Notifier::default(), secondaries: secondaries.collect() }
    }

    /// Notifies the secondaries of a page's new seal.
    pub fn begin(&mut self, page: &Name, serial: u32, now: u64) {
        for (address, secondary) in &mut self.secondaries {
            let answer = secondary.pages.get(page);
            if answer.is_none_or(|answer| !answer.is_declined() || answer.requested)
                && self.notifier.begin(*address, page, serial, now)
            {
                secondary.notified(now);
            }
        }
    }

    /// Drops a page that is no longer stored.
    pub fn forget(&mut self, page: &Name) {
        self.notifier.forget(page);
        for (address, secondary) in &mut self.secondaries {
            secondary.pages.remove(page);
            let is_reported = matches!(secondary.reported, Standing::Silent { .. });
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
        for (address, secondary) in self.secondaries.iter_mut().filter(|(one, _)| one.ip() == from)
        {
            secondary.pages.entry(page.clone()).or_default().requested = true;
            secondary.refused = secondary.refused.take().filter(|refused| refused.page != *page);
            let is_silent = secondary.silent_since.is_some() && !self.notifier.waits_for(*address);
            if is_silent && self.notifier.begin(*address, page, serial, now) {
                secondary.notified(now);
            }
        }
    }

    /// Records a refused request, with the index of the reason and the sentence for the operator.
    pub fn refused(&mut self, from: IpAddr, page: &Name, (reason, why): (usize, &str), now: u64) {
        for secondary in self.secondaries.iter_mut().filter(|(one, _)| one.ip() == from) {
            let before = secondary.1.refused.take().filter(|before| before.reason == reason);
            let since = before.map_or(now, |before| before.since);
            let (page, why) = (page.clone(), why.to_owned());
            secondary.1.refused = Some(LastRefusal { since, last: now, page, reason, why });
        }
    }

    /// Handles a message that was received from an address.
    pub fn heard(&mut self, from: SocketAddr, message: &[u8], now: Moment, key: &Key) {
        let heard = self.notifier.heard(from, message, now.seconds, key);
        let Some(secondary) = self.secondaries.get_mut(&from) else { return };
        let (page, rcode, is_signed) = match heard {
            NotifyOutcome::Nothing => return,
            NotifyOutcome::Unsigned(page, answer) if is_taken(answer) => {
                self.notifier.end(from, &page);
                (page, answer.rcode, false)
            }
            NotifyOutcome::Unsigned(_, answer) => {
                secondary.unsigned = Some((answer.rcode, answer.error));
                return;
            }
            NotifyOutcome::Answered(page, rcode) => (page, rcode, true),
        };
        let answer = PageAnswer { answered: Some(rcode), requested: false };
        secondary.pages.insert(page, answer);
        secondary.last_activity = now.ticks;
        let is_busy = self.notifier.waits_for(from);
        let since = if is_signed { Some(now.ticks) } else { secondary.silent_since };
        secondary.silent_since = since.filter(|_| is_busy);
        if is_signed || !is_busy {
            secondary.unsigned = None;
        }
    }

    /// Returns the notifications that are due, signed.
    pub fn due(&mut self, now: Moment, key: &Arc<Key>, id: fn() -> u16) -> Messages {
        self.notifier.due(now.ticks, now.seconds, key, id)
    }

    /// Returns log lines for the secondaries whose state has changed since it was last reported.
    pub fn lines(&mut self, now: Moment, key: &Key) -> Vec<Line> {
        let mut lines = Vec::new();
        for (address, secondary) in &mut self.secondaries {
            let is_busy = self.notifier.waits_for(*address);
            let due = secondary.due(is_busy);
            if due.is_none_or(|due| due > now.ticks) {
                continue;
            }
            secondary.reported = secondary.standing(now.ticks);
            secondary.reported_since = secondary.silent_since.unwrap_or(now.ticks);
            if let Some(sentence) = secondary.sentence(*address, now, key, false) {
                lines.push(Line { is_trouble: secondary.reported.is_trouble(), sentence });
            }
        }
        lines
    }

    /// Ticks at which the next message or log line is due, if any.
    pub fn next(&self) -> Option<u64> {
        let is_busy = |address: &SocketAddr| self.notifier.waits_for(*address);
        let lines =
            self.secondaries.iter().filter_map(|(one, secondary)| secondary.due(is_busy(one)));
        lines.chain(self.notifier.next()).min()
    }

    /// The state of each secondary.
    pub fn states(&self, now: Moment, key: &Key) -> Vec<MirrorState> {
        let state = |(address, secondary): (&SocketAddr, &Secondary)| {
            let trouble = secondary.trouble(*address, now, key);
            let took = |answer: &&PageAnswer| answer.answered == Some(Rcode::NOERROR);
            MirrorState {
                mirror: *address,
                pages: secondary.pages.values().filter(took).count(),
                troubles: trouble.into_iter().chain(secondary.refusal(now)).collect(),
            }
        };
        self.secondaries.iter().map(state).collect()
    }
}

impl Secondary {
    /// Records that a notification is under way.
    fn notified(&mut self, now: u64) {
        self.last_activity = now;
        self.silent_since.get_or_insert(now);
    }

    fn standing(&self, now: u64) -> Standing {
        let silence = NOTIFY_SILENCE.as_millis() as u64;
        if self.silent_since.is_some_and(|since| now >= since + silence) {
            return Standing::Silent { unsigned: self.unsigned };
        }
        let answered =
            || self.pages.iter().filter_map(|(page, answer)| Some((page, answer.answered?)));
        let told = answered().count();
        let pages = answered().filter(|(_, rcode)| *rcode == Rcode::NOERROR).count();
        let mut failed =
            answered().filter(|(_, rcode)| *rcode != Rcode::NOERROR && !declines(*rcode));
        if let Some((page, rcode)) = failed.next() {
            return Standing::Fails { page: page.clone(), more: failed.count(), rcode };
        }
        match answered().next() {
            None => Standing::Unknown,
            Some((_, rcode)) if pages == 0 => Standing::TakesNone { told, rcode },
            Some(_) => Standing::Takes { pages, told },
        }
    }

    /// Ticks at which a state change has to be reported: shortly after all answers, or after a long silence.
    fn due(&self, is_busy: bool) -> Option<u64> {
        let (calm, silence) = (NOTIFY_CALM.as_millis() as u64, NOTIFY_SILENCE.as_millis() as u64);
        let due = match self.silent_since {
            Some(since) => since + silence,
            None if is_busy => return None,
            None => self.last_activity + calm,
        };
        (self.standing(due) != self.reported).then_some(due)
    }

    /// Describes the state that was reported last, dated if `is_dated`.
    fn sentence(
        &self,
        address: SocketAddr,
        now: Moment,
        key: &Key,
        is_dated: bool,
    ) -> Option<String> {
        let start = now.since(self.reported_since);
        let since = if is_dated { format!(" since {start}") } else { String::new() };
        let says = match &self.reported {
            Standing::Unknown => return None,
            Standing::Takes { pages, told } if pages == told => match told {
                1 => "accepts NOTIFY for 1 page".to_owned(),
                told => format!("accepts NOTIFY for all {told} pages"),
            },
            Standing::Takes { pages, told } => format!(
                "accepts NOTIFY for {pages} of {told} pages. It has no zones for the remaining pages, so it gets no \
                 more NOTIFY for them"
            ),
            Standing::TakesNone { told, rcode } => format!(
                "rejects NOTIFY for every page ({told} so far, {rcode}){since}. Add zones for them there, \
                 or allow NOTIFY from this machine"
            ),
            Standing::Fails { page, more, rcode } => {
                let more = if *more == 0 { String::new() } else { format!(" and {more} more") };
                format!(
                    "fails on NOTIFY for {page}{more} ({rcode}){since}. See the secondary's log for the cause"
                )
            }
            Standing::Silent { unsigned } => silent(&start, *unsigned, key),
        };
        Some(format!("the secondary {address} {says}"))
    }

    /// The current problem with its start, if there is one.
    fn trouble(&self, address: SocketAddr, now: Moment, key: &Key) -> Option<String> {
        self.sentence(address, now, key, true).filter(|_| self.reported.is_trouble())
    }

    /// The last refusal, while it is recent.
    fn refusal(&self, now: Moment) -> Option<String> {
        let shown_for = MIRROR_REFUSED_TOLD.as_millis() as u64;
        let refused = self.refused.as_ref().filter(|one| now.ticks < one.last + shown_for)?;
        Some(format!("{} (since {})", refused.why, now.since(refused.since)))
    }
}

/// Describes a secondary that does not answer, or not with a valid signature.
fn silent(since: &str, unsigned: Option<(Rcode, Option<u16>)>, key: &Key) -> String {
    let called = key.called();
    let Some((rcode, error)) = unsigned else {
        return format!(
            "has not responded since {since}. If it no longer exists, remove it from `notify` in [transfer]"
        );
    };
    let is = |fault: Fault| error == Some(fault as u16);
    let why = if is(Fault::BadSignature) {
        format!("its secret for the key {called} differs (BADSIG)")
    } else if is(Fault::BadKey) {
        format!("it has no key {called} for {} (BADKEY)", key.algorithm())
    } else if is(Fault::BadTime) {
        "its clock or this machine's clock is wrong (BADTIME)".into()
    } else {
        format!("check that it has the key {called} with the same secret")
    };
    format!("responds with {rcode} and no valid signature since {since}: {why}")
}

impl Standing {
    fn is_trouble(&self) -> bool {
        !matches!(self, Standing::Unknown | Standing::Takes { .. })
    }
}

#[cfg(test)]
mod tests;
