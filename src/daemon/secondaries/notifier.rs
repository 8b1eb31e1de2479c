//! Sends NOTIFY (RFC 1996) to secondaries when a page has a new seal.
//!
//! It runs as a task of the runtime that answers DNS. [`Secondaries`] decides what to send and
//! which problems to report.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use tokio::{net::UdpSocket, sync::Notify, time::sleep};

use crate::{
    control::running::{Mirror, MirrorStats},
    dns::transfer::{Moment, Rules, Secondaries, Transfers, secondaries::MirrorState},
    page::name::Name,
    system,
    util::mutex::lock,
};

/// Sends NOTIFY, and tracks the state of each secondary.
pub struct Notifier {
    pub transfers: Transfers,
    secondaries: Mutex<Secondaries>,
    /// Wakes the task when there may be something to send.
    woken: Notify,
}

/// The current time of both clocks.
fn moment() -> Moment {
    Moment { ticks: system::ticks(), seconds: system::now() }
}

impl Notifier {
    /// Starts without secondaries.
    pub fn new() -> Arc<Notifier> {
        let transfers = Transfers::new(system::now);
        let notifier =
            Arc::new(Notifier { transfers, secondaries: Mutex::default(), woken: Notify::new() });
        let weak = Arc::downgrade(&notifier);
        notifier.transfers.seen().tell(Box::new(move |from, page, outcome| {
            weak.upgrade().inspect(|notifier| notifier.record_transfer(from, page, outcome));
        }));
        notifier
    }

    /// Sets the rules of transfers and the secondaries. Each gets NOTIFY for the newest seal of
    /// every page.
    pub fn apply(&self, rules: Option<Rules>, addresses: Vec<SocketAddr>) {
        self.transfers.set_rules(rules);
        {
            // The lock is held throughout, so that no new seal is missed.
            let mut secondaries = self.secondaries();
            *secondaries = Secondaries::new(addresses);
            let now = system::ticks();
            let newest = self.transfers.newest();
            newest.iter().for_each(|(page, serial)| secondaries.begin(page, *serial, now));
        }
        self.woken.notify_one();
    }

    /// Announces a new seal of a page.
    pub fn begin(&self, page: &Name, serial: u32) {
        self.secondaries().begin(page, serial, system::ticks());
        self.woken.notify_one();
    }

    /// Forgets pages that were removed.
    pub fn forget(&self, pages: &[Name]) {
        let mut secondaries = self.secondaries();
        pages.iter().for_each(|page| secondaries.forget(page));
    }

    /// Records a transfer request of a secondary: the serial that it got, or why it was refused.
    fn record_transfer(&self, from: IpAddr, page: &Name, outcome: Result<u32, (usize, String)>) {
        match outcome {
            Ok(serial) => self.secondaries().asked(from, page, serial, system::ticks()),
            Err((reason, why)) => {
                self.secondaries().refused(from, page, (reason, &why), system::ticks());
            }
        }
        self.woken.notify_one();
    }

    fn secondaries(&self) -> MutexGuard<'_, Secondaries> {
        lock(&self.secondaries)
    }

    /// The state of each secondary. `None` if zone transfers are off.
    pub fn mirrors(&self) -> Option<Vec<Mirror>> {
        let rules = self.transfers.rules()?;
        let states = self.secondaries().states(moment(), rules.key());
        let mirror = |state: MirrorState| Mirror {
            address: state.mirror.to_string(),
            pages: state.pages as u64,
            troubles: state.troubles,
        };
        Some(states.into_iter().map(mirror).collect())
    }

    /// The same as numbers, with counts of transfers and refusals.
    pub fn numbers(&self) -> Option<MirrorStats> {
        let (mirrors, counted) = (self.mirrors()?, self.transfers.seen().counted());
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
            let wait = self.secondaries().next().map(|due| due.saturating_sub(system::ticks()));
            let (mut one, mut other) = ([0; NOTIFY_ANSWER], [0; NOTIFY_ANSWER]);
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
        let Some(rules) = self.transfers.rules() else { return self.secondaries().clear() };
        let id = || u16::from_be_bytes(system::random());
        let (messages, lines) = {
            let (now, mut secondaries) = (moment(), self.secondaries());
            (secondaries.due(now, rules.key(), id), secondaries.lines(now, rules.key()))
        };
        for (mirror, message) in messages {
            let socket = if mirror.is_ipv4() { Some(v4) } else { v6 };
            if let Some(socket) = socket {
                // A message that cannot be sent is repeated later.
                let _ = socket.send_to(&message, mirror).await;
            }
        }
        for line in lines {
            match line.is_trouble {
                true => tracing::warn!("{}", line.sentence),
                false => tracing::info!("{}", line.sentence),
            }
        }
    }

    fn handle_answer(&self, heard: io::Result<(usize, SocketAddr)>, buffer: &[u8]) {
        let (Ok((len, from)), Some(rules)) = (heard, self.transfers.rules()) else { return };
        let message = buffer.get(..len).unwrap_or_default();
        self.secondaries().heard(from, message, moment(), rules.key());
    }
}

/// The buffer for an answer to NOTIFY, in bytes (choice: twice the longest of two names and a
/// signature).
const NOTIFY_ANSWER: usize = 2048;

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
