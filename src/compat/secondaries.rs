//! The released methods that take or return the state of secondaries as sentences.

use std::net::{IpAddr, SocketAddr};

use crate::{
    api::report::running::Mirror,
    daemon::handle::DaemonHandle,
    dns::transfer::{
        Key, Moment, Secondaries, TransferMetrics,
        metrics::{Listener, TransferEvent},
        secondaries::{Line, MirrorState},
        secondary::{SecondaryFault, SecondaryReport, SecondaryState},
    },
    page::name::Name,
    text::secondaries::describe_refused_transfer,
    time::Tick,
    util::plural::to_strings,
};

impl Secondaries {
    /// Records a refused request, with the index of the reason and the sentence for the operator.
    pub fn refused(&mut self, from: IpAddr, page: &Name, (reason, why): (usize, &str), now: u64) {
        let fault = SecondaryFault::Foreign { sentence: why.to_owned() };
        self.record_refusal(from, page, (reason, fault), Tick(now));
    }

    /// Handles a message that was received from an address.
    pub fn heard(&mut self, from: SocketAddr, message: &[u8], now: Moment, key: &Key) {
        self.on_notify_response(from, message, now, key);
    }

    /// Returns log lines for the secondaries whose state has changed since it was last reported.
    pub fn lines(&mut self, now: Moment, key: &Key) -> Vec<Line> {
        let line = |report: SecondaryReport| Line {
            is_trouble: matches!(report, SecondaryReport::Problem(_)),
            sentence: report.to_string(),
        };
        self.take_state_changes(now, key).into_iter().map(line).collect()
    }

    /// The state of each secondary.
    pub fn states(&self, now: Moment, key: &Key) -> Vec<MirrorState> {
        let state = |(mirror, state): (SocketAddr, SecondaryState)| MirrorState {
            mirror,
            pages: state.pages as usize,
            troubles: to_strings(state.problems),
        };
        self.all_states(now, key).into_iter().map(state).collect()
    }
}

impl TransferMetrics {
    /// Sets the listener. Returns false if there is one already.
    pub fn tell(&self, listener: Listener) -> bool {
        self.set_observer(Box::new(move |from, page, event| match event {
            TransferEvent::Asked(serial) => listener(from, page, Ok(serial)),
            TransferEvent::Transferred(_) => {}
            TransferEvent::Refused(refusal) => {
                listener(
                    from,
                    page,
                    Err((refusal.index(), describe_refused_transfer(page, from, refusal))),
                );
            }
        }))
    }
}

impl DaemonHandle {
    /// The state of each secondary that gets NOTIFY. `None` if zone transfers are off.
    pub fn mirrors(&self) -> Option<Vec<Mirror>> {
        Some(self.secondary_states()?.into_iter().map(Mirror::from).collect())
    }
}
