//! Estimates whether the datagrams to one server arrive.

use std::time::Duration;

use djdns_base::time::Tick;

use crate::limits::*;

/// The chance of a query to be held although all its sends were lost (choice: it then takes as long as without djdns).
const WRONG_HOLD_CHANCE_MAX: f32 = 0.01;
/// The weight of one answer in the share of losses (choice: a single loss changes no decision).
const LOSS_WEIGHT: f32 = 1.0 / 16.0;
/// The share of losses from which [`LossLevel::Light`] begins (choice: two recent losses reach it, and one does not).
const LIGHT_LOSS_MIN: f32 = 1.25 * LOSS_WEIGHT;
/// The same for [`LossLevel::Heavy`] (choice: below it, eight sends are hardly ever all lost).
const HEAVY_LOSS_MIN: f32 = 0.3;
/// How long losses count (choice: longer than the pauses between the lookups for a web page).
const LOSS_MEMORY: Duration = Duration::from_secs(10);

/// Which send an answer belongs to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum AnsweredSend {
    /// The sends cannot be told apart.
    #[default]
    Unknown,
    FirstDatagram,
    LaterDatagram,
    /// The one of `SendParams::adds_tcp`.
    AddedTcp,
}

/// How many datagrams a link has recently lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LossLevel {
    None,
    Light,
    /// So many that a query without a response is rather lost than slow, however often it was sent.
    Heavy,
}

/// What is known about the datagrams to and from one server.
#[derive(Clone, Debug, Default)]
pub(crate) struct LinkQuality {
    heard_at: Option<Tick>,
    pinged_at: Option<Tick>,
    lost_at: Option<Tick>,
    /// The smoothed share of answers that came only to a resend.
    loss: f32,
}

impl LinkQuality {
    /// Records the response to a ping. It says nothing about the upstream's own servers, so it ends no outage.
    pub(crate) fn on_pong(&mut self, now: Tick) {
        self.heard_at = Some(now);
    }

    pub(super) fn on_answer(&mut self, is_for_resend: bool, now: Tick) {
        self.heard_at = Some(now);
        self.loss = self.recent_loss(now) * (1.0 - LOSS_WEIGHT);
        if is_for_resend {
            self.loss += LOSS_WEIGHT;
            self.lost_at = Some(now);
        }
    }

    fn recent_loss(&self, now: Tick) -> f32 {
        if is_within(self.lost_at, LOSS_MEMORY, now) { self.loss } else { 0.0 }
    }

    pub(super) fn loss_level(&self, now: Tick) -> LossLevel {
        match self.recent_loss(now) {
            HEAVY_LOSS_MIN.. => LossLevel::Heavy,
            LIGHT_LOSS_MIN.. => LossLevel::Light,
            _ => LossLevel::None,
        }
    }

    /// Whether a ping is due. That counts as sent.
    pub(super) fn take_ping_if_due(&mut self, now: Tick) -> bool {
        let is_due = !is_within(self.heard_at.max(self.pinged_at), PING_INTERVAL, now);
        if is_due {
            self.pinged_at = Some(now);
        }
        is_due
    }

    /// Whether one of so many sends has probably arrived, if the first was made at `started_at` and the last is made now.
    pub(super) fn delivers(&self, sends: u32, started_at: Tick, now: Tick) -> bool {
        if self.loss_level(now) == LossLevel::Heavy {
            return false;
        }

        let all_lost = self.recent_loss(now).powf(sends as f32);
        // Counted back from now, a late timer would make the response to the first ping too old.
        self.heard_at >= Some(started_at + FIRST_PING_AFTER) && all_lost < WRONG_HOLD_CHANCE_MAX
    }
}

pub(super) fn is_within(time: Option<Tick>, span: Duration, now: Tick) -> bool {
    time.is_some_and(|time| now <= time + span)
}
