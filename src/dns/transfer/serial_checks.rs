//! Asks secondaries for their serials, and finds the secondaries that do not take the newest serial.
//!
//! A secondary is asked after it has accepted a NOTIFY, with growing pauses until it is up to date, and then hourly. A
//! secondary that signs the zone counts serials of its own, so it is judged by its transfers. The module does no I/O.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use djdns_base::{time::Tick, util::backoff::Backoff};
use djdns_diagnostics::secondary::{SecondaryFault, SecondaryProblem, is_newer_serial};
use djdns_os::limits::UDP_ANSWER_BYTES_MAX;
use djdns_page::{name::Name, record::RecordType};
use hickory_proto::{
    op::Message,
    rr::{RData, Record},
};

use super::{
    Moment,
    notify::Messages,
    tsig::{self, Key, Signer},
};
use crate::{
    Rcode,
    limits::{NOTIFY_FIRST_WAIT, NOTIFY_LATER_WAIT, SECONDARY_LAG_MAX, SERIAL_CHECK_INTERVAL},
};

#[cfg(test)]
mod tests;

/// The serials of each page, here and at the secondaries.
#[derive(Default)]
pub struct SerialChecks {
    secondaries: BTreeSet<SocketAddr>,
    newest: BTreeMap<Name, u32>,
    checks: BTreeMap<(Name, SocketAddr), SerialCheckState>,
}

#[derive(Default)]
struct SerialCheckState {
    /// When the next query is due, and the pause after it. `None` until the secondary has accepted a NOTIFY.
    due: Option<(Tick, Duration)>,
    /// The id and MAC of the query that is not answered yet.
    sent: Option<(u16, Vec<u8>)>,
    /// The serial in its last answer.
    serial: Option<u32>,
    /// Its serial when the page changed last.
    before: Option<u32>,
    /// The serial that was last transferred to its IP address.
    transferred: Option<u32>,
    /// Since when it stands still at another serial than the newest.
    lags_since: Option<Tick>,
    is_reported: bool,
    /// A secondary raises a serial only once, so that it cannot drive the serial round in circles.
    has_raised: bool,
}

/// The meaning of an answer.
#[derive(Debug, PartialEq, Eq)]
pub enum SerialCheckResult {
    /// The secondary has proved a higher serial of this page.
    Ahead(Name, u32),
    /// A new problem.
    Problem(SecondaryProblem),
}

impl SerialChecks {
    /// Sets the secondaries. Each may raise a serial again.
    pub fn set_secondaries(&mut self, secondaries: &[SocketAddr]) {
        self.secondaries = secondaries.iter().copied().collect();
        self.checks.retain(|(_, address), _| secondaries.contains(address));
        self.checks.values_mut().for_each(|check| check.has_raised = false);
    }

    pub fn set_newest_serial(&mut self, page: &Name, serial: u32) {
        self.newest.insert(page.clone(), serial);
        for address in &self.secondaries {
            if let Some(check) = self.checks.get_mut(&(page.clone(), *address)) {
                check.before = check.serial;
            }
        }
    }

    pub fn forget_page(&mut self, page: &Name) {
        self.newest.remove(page);
        self.checks.retain(|(name, _), _| name != page);
    }

    /// Notes that a secondary has accepted the NOTIFY of a page.
    pub fn on_notify_accepted(&mut self, secondary: SocketAddr, page: Name, now: Tick) {
        if self.newest.contains_key(&page) {
            self.checks.entry((page, secondary)).or_default().schedule_query_soon(now);
        }
    }

    pub fn on_transfer_completed(&mut self, to: IpAddr, page: &Name, serial: u32, now: Tick) {
        let is_known = self.newest.contains_key(page);
        for address in self.secondaries.iter().filter(|address| is_known && address.ip() == to) {
            let check = self.checks.entry((page.clone(), *address)).or_default();
            check.transferred = Some(serial);
            if check.due.is_some() {
                check.schedule_query_soon(now);
            }
        }
    }

    /// When the next query is due.
    pub fn next_query_at(&self) -> Option<Tick> {
        self.checks.values().filter_map(|check| Some(check.due?.0)).min()
    }

    /// Returns the queries that are due, signed.
    pub fn take_due_queries(&mut self, now: Moment, key: &Arc<Key>, id: fn() -> u16) -> Messages {
        let mut messages = Vec::new();
        for ((page, address), check) in &mut self.checks {
            let Some((_, pause)) = check.due.filter(|(due, _)| due.0 <= now.ticks) else {
                continue;
            };
            check.due = Some((
                now.tick() + pause,
                Backoff::new(NOTIFY_FIRST_WAIT, NOTIFY_LATER_WAIT).next_delay(pause),
            ));
            let id = id();
            let mut message = build_soa_query(page, id);
            let mac = Signer::of_request(key.clone()).sign(&mut message, now.seconds).to_vec();
            check.sent = Some((id, mac));
            messages.push((*address, message));
        }
        messages
    }

    /// Handles a message that was received from an address. Anyone may have forged an unsigned answer, so it raises no serial.
    pub fn on_soa_response(
        &mut self,
        from: SocketAddr,
        bytes: &[u8],
        now: Moment,
        key: &Key,
    ) -> Option<SerialCheckResult> {
        // A response to a standard query.
        let header = bytes.first_chunk::<4>().filter(|header| header[2] & 0xf8 == 0x80)?;
        let id = u16::from_be_bytes([header[0], header[1]]);
        let rcode = header[3] & 0x0f;
        let ((page, _), check) = self.checks.iter_mut().find(|((_, address), check)| {
            *address == from && check.sent.as_ref().is_some_and(|(sent, _)| *sent == id)
        })?;
        let newest = *self.newest.get(page)?;
        let answers = Message::from_vec(bytes).ok()?.answers;
        let (_, mac) = check.sent.take()?;
        let serial = answers.iter().find_map(|record| match &record.data {
            RData::SOA(soa) => Some(soa.serial),
            _ => None,
        });
        let is_signature = |record: &Record| u16::from(record.record_type()) == RecordType::RRSIG.0;
        let is_current = match serial {
            Some(serial) if answers.iter().any(is_signature) => {
                check.transferred == Some(newest)
                    || !is_newer_serial(newest, serial) && check.before != Some(serial)
            }
            Some(serial) => serial == newest,
            // Any other code than SERVFAIL says only that the secondary does not answer this machine.
            None => Rcode(rcode.into()) != Rcode::SERVFAIL,
        };
        let tick = now.tick();
        // A secondary of a busy page is always a little behind, but its serial moves.
        if std::mem::replace(&mut check.serial, serial) != serial || is_current {
            (check.lags_since, check.is_reported) = (None, false);
        }
        if is_current {
            check.due = Some((tick + SERIAL_CHECK_INTERVAL, NOTIFY_FIRST_WAIT));
            return None;
        }
        let since = *check.lags_since.get_or_insert(tick);
        let is_proved = || {
            let signed = tsig::take(bytes).ok().flatten();
            signed.is_some_and(|signed| signed.check(key, &mac, now.seconds).is_ok())
        };
        if let Some(serial) = serial.filter(|serial| is_newer_serial(*serial, newest))
            && !check.has_raised
            && is_proved()
        {
            check.has_raised = true;
            return Some(SerialCheckResult::Ahead(page.clone(), serial));
        }
        if check.is_reported || tick.since(since) < SECONDARY_LAG_MAX {
            return None;
        }
        check.is_reported = true;
        let fault = SecondaryFault::OtherSerial { page: page.clone(), more: 0, serial, newest };
        Some(SerialCheckResult::Problem(now.build_problem(from, fault, Some(since))))
    }

    /// The problem of a secondary that does not take the newest serials.
    pub fn find_lag_problem(&self, secondary: SocketAddr, now: Moment) -> Option<SecondaryProblem> {
        let checks = self.checks.iter();
        let mut lagging =
            checks.filter(|((_, address), check)| *address == secondary && check.is_reported);
        let ((page, _), check) = lagging.next()?;
        let fault = SecondaryFault::OtherSerial {
            page: page.clone(),
            more: lagging.count(),
            serial: check.serial,
            newest: *self.newest.get(page)?,
        };
        Some(now.build_problem(secondary, fault, check.lags_since))
    }
}

impl SerialCheckState {
    /// Gives the secondary a moment to load the zone. Frequent changes do not postpone the query.
    fn schedule_query_soon(&mut self, now: Tick) {
        let soon = now + NOTIFY_FIRST_WAIT;
        self.due = Some((self.due.map_or(soon, |(due, _)| due.min(soon)), NOTIFY_FIRST_WAIT));
    }
}

/// A query for the SOA with DO, so that a secondary that signs the zone shows that.
fn build_soa_query(page: &Name, id: u16) -> Vec<u8> {
    let [size_high, size_low] = UDP_ANSWER_BYTES_MAX.to_be_bytes();
    let opt = [0, 0, 41, size_high, size_low, 0, 0, 0x80, 0, 0, 0];
    let counts = [0, 0, 0, 1, 0, 0, 0, 0, 0, 1];
    [&id.to_be_bytes()[..], &counts, page.wire(), &[0, 6, 0, 1], &opt].concat()
}
