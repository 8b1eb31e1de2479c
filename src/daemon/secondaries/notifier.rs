//! Sends NOTIFY (RFC 1996) to secondaries when a zone has a new serial, and asks them for their serials.
//!
//! It runs as a task of the runtime that answers DNS. [`Secondaries`] and [`SerialChecks`] decide what to send and
//! which problems to report.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use djdns_api::{problem::DaemonProblem, report::running::MirrorStats};
use djdns_base::util::mutex::lock;
use djdns_diagnostics::secondary::{SecondaryFault, SecondaryReport, SecondaryState};
use djdns_dns::transfer::{
    Moment, Rules, Secondaries, Transfers,
    metrics::TransferEvent,
    serial_checks::{SerialCheckResult, SerialChecks},
};
use djdns_os::{clock, random};
use djdns_page::name::Name;
use tokio::{net::UdpSocket, sync::Notify, time::sleep};

use super::PendingZoneWork;

/// Sends NOTIFY, and tracks the state of each secondary.
pub struct Notifier {
    pub transfers: Transfers,
    /// Lock it before `checks`.
    secondaries: Mutex<Secondaries>,
    checks: Mutex<SerialChecks>,
    domain_problems: Mutex<Vec<DaemonProblem>>,
    /// Gets the higher serials of secondaries.
    pending: Arc<PendingZoneWork>,
    /// Wakes the task when there may be something to send.
    woken: Notify,
}

/// The current time of both clocks.
fn read_clocks() -> Moment {
    Moment { ticks: clock::ticks(), seconds: clock::now() }
}

impl Notifier {
    /// Starts without secondaries.
    pub(super) fn new(pending: Arc<PendingZoneWork>) -> Arc<Notifier> {
        let transfers = Transfers::new(clock::now);
        let secondaries = Default::default();
        let checks = Default::default();
        let domain_problems = Default::default();
        let woken = Default::default();
        let notifier =
            Arc::new(Notifier { transfers, secondaries, checks, domain_problems, pending, woken });
        let weak = Arc::downgrade(&notifier);
        notifier.transfers.seen().set_observer(Box::new(move |from, page, event| {
            weak.upgrade().inspect(|notifier| notifier.record_transfer(from, page, event));
        }));
        notifier
    }

    /// Sets the rules of transfers and the secondaries. Each gets NOTIFY for the newest seal of
    /// every page.
    pub fn apply(&self, rules: Option<Rules>, addresses: Vec<SocketAddr>) {
        self.transfers.set_rules(rules.clone());
        {
            // The lock is held throughout, so that no new seal is missed.
            let mut secondaries = self.secondaries();
            lock(&self.checks).set_secondaries(&addresses);
            *secondaries = Secondaries::new(addresses);
            let now = clock::ticks();
            let mut newest = self.transfers.newest();
            newest.retain(|(page, _)| rules.as_ref().is_some_and(|rules| rules.allows_page(page)));
            newest.iter().for_each(|(page, serial)| secondaries.begin(page, *serial, now));
        }
        self.woken.notify_one();
    }

    /// Announces a new serial of a page.
    pub fn begin(&self, page: &Name, serial: u32) {
        lock(&self.checks).set_newest_serial(page, serial);
        self.secondaries().begin(page, serial, clock::ticks());
        self.woken.notify_one();
    }

    /// Forgets pages that were removed.
    pub fn forget(&self, pages: &[Name]) {
        for page in pages {
            self.secondaries().forget(page);
            lock(&self.checks).forget_page(page);
        }
    }

    /// Ends the transfers of a page, if it is offered.
    pub(super) fn withdraw_zone(&self, page: &Name) {
        if self.transfers.remove_zone(page) {
            self.forget(std::slice::from_ref(page));
        }
    }

    pub(super) fn set_domain_problems(&self, problems: Vec<DaemonProblem>) {
        *lock(&self.domain_problems) = problems;
    }

    fn record_transfer(&self, from: IpAddr, page: &Name, event: TransferEvent<'_>) {
        let now = clock::monotonic_now();
        match event {
            TransferEvent::Asked(serial) => self.secondaries().asked(from, page, serial, now.0),
            TransferEvent::Transferred(serial) => {
                lock(&self.checks).on_transfer_completed(from, page, serial, now);
            }
            TransferEvent::Refused(refusal) => {
                let fault =
                    SecondaryFault::Refused { page: page.clone(), from, refusal: refusal.clone() };
                self.secondaries().record_refusal(from, page, (refusal.index(), fault), now);
            }
        }
        self.woken.notify_one();
    }

    fn secondaries(&self) -> MutexGuard<'_, Secondaries> {
        lock(&self.secondaries)
    }

    /// The state of each secondary. `None` if zone transfers are off.
    pub fn secondary_states(&self) -> Option<Vec<SecondaryState>> {
        let rules = self.transfers.rules()?;
        let now = read_clocks();
        let mut states = self.secondaries().all_states(now, rules.key());
        for (address, state) in &mut states {
            state.problems.extend(lock(&self.checks).find_lag_problem(*address, now));
        }
        Some(states.into_iter().map(|(_, state)| state).collect())
    }

    /// The problems of public domains and of secondaries.
    pub fn problems(&self) -> Vec<DaemonProblem> {
        let mut problems = lock(&self.domain_problems).clone();
        let states = self.secondary_states().into_iter().flatten();
        problems.extend(states.flat_map(|state| state.problems).map(DaemonProblem::Secondary));
        problems
    }

    /// The state of each secondary, with counts of transfers and refusals.
    pub fn numbers(&self) -> Option<MirrorStats> {
        let mirrors = self.secondary_states()?;
        let counted = self.transfers.seen().counted();
        let named = |list: Vec<(&'static str, u64)>| {
            list.into_iter().map(|(word, count)| (word.to_owned(), count)).collect()
        };
        Some(MirrorStats {
            mirrors,
            transfers: named(counted.ends),
            refused: named(counted.refusals),
            sent_bytes: counted.bytes,
        })
    }

    /// Runs as long as the runtime.
    pub async fn run(self: Arc<Self>) {
        let (v4, v6) = match (
            bind(Ipv4Addr::UNSPECIFIED.into()),
            bind(Ipv6Addr::UNSPECIFIED.into()),
        ) {
            (Ok(v4), v6) => (v4, v6.ok()),
            (Err(error), _) => {
                return tracing::warn!(%error, "cannot open a socket for NOTIFY: secondaries find new \
                                                   seals by polling only");
            }
        };
        loop {
            let next_check = lock(&self.checks).next_query_at().map(|due| due.0);
            let due = self.secondaries().next().into_iter().chain(next_check).min();
            let wait = due.map(|due| due.saturating_sub(clock::ticks()));
            let mut one = [0; RESPONSE_BUFFER_BYTES];
            let mut other = [0; RESPONSE_BUFFER_BYTES];
            tokio::select! {
                () = self.woken.notified() => {}
                heard = v4.recv_from(&mut one) => self.handle_answer(heard, &one),
                heard = receive(v6.as_ref(), &mut other) => self.handle_answer(heard, &other),
                () = sleep(Duration::from_millis(wait.unwrap_or_default())), if wait.is_some() => {}
            }
            self.send_due(&v4, v6.as_ref()).await;
        }
    }

    /// Sends due messages, and logs changes.
    async fn send_due(&self, v4: &UdpSocket, v6: Option<&UdpSocket>) {
        let Some(rules) = self.transfers.rules() else {
            lock(&self.checks).set_secondaries(&[]);
            return self.secondaries().clear();
        };
        let now = read_clocks();
        let id = || u16::from_be_bytes(random::bytes());
        let mut messages = self.secondaries().due(now, rules.key(), id);
        messages.extend(lock(&self.checks).take_due_queries(now, rules.key(), id));
        let reports = self.secondaries().take_state_changes(now, rules.key());
        for (mirror, message) in messages {
            let socket = if mirror.is_ipv4() { Some(v4) } else { v6 };
            if let Some(socket) = socket {
                // A message that cannot be sent is repeated later.
                let _ = socket.send_to(&message, mirror).await;
            }
        }
        for report in reports {
            match report {
                SecondaryReport::Problem(_) => tracing::warn!("{report}"),
                SecondaryReport::Accepts { .. } => tracing::info!("{report}"),
            }
        }
    }

    fn handle_answer(&self, heard: io::Result<(usize, SocketAddr)>, buffer: &[u8]) {
        let (Ok((len, from)), Some(rules)) = (heard, self.transfers.rules()) else { return };
        let message = buffer.get(..len).unwrap_or_default();
        let now = read_clocks();
        let accepted = self.secondaries().on_notify_response(from, message, now, rules.key());
        if let Some(page) = accepted {
            return lock(&self.checks).on_notify_accepted(from, page, clock::monotonic_now());
        }
        let finding = lock(&self.checks).on_soa_response(from, message, now, rules.key());
        match finding {
            Some(SerialCheckResult::Ahead(page, serial)) => {
                self.pending.record_change(|changed| changed.higher_serials.push((page, serial)));
            }
            Some(SerialCheckResult::Problem(problem)) => tracing::warn!("{problem}"),
            None => {}
        }
    }
}

/// The buffer for a secondary's answer, in bytes (choice: more than the payload size in the query for a serial).
const RESPONSE_BUFFER_BYTES: usize = 2048;

fn bind(ip: IpAddr) -> io::Result<UdpSocket> {
    let socket = std::net::UdpSocket::bind(SocketAddr::new(ip, 0))?;
    socket.set_nonblocking(true)?;
    UdpSocket::from_std(socket)
}

/// Receives from a socket. Never returns if there is none.
async fn receive(socket: Option<&UdpSocket>, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
    match socket {
        Some(socket) => socket.recv_from(buffer).await,
        None => std::future::pending().await,
    }
}
