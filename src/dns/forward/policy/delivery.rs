//! Keeps resends from a nearby upstream that is probably working on the query.
//!
//! A router often runs dnsmasq, which takes a repeated query for a client's timeout and asks its next server. With `strict-order`, a
//! company's slow name then gets a public server's denial. dnsmasq merges copies that have different ids, but only for a second. So a
//! query that has probably arrived is not sent from then until glibc would send it again.
//!
//! It has probably arrived if the link worked when it was last sent, and has lost too little to lose all its sends. A silent upstream
//! gets a ping to show that: a query for `localhost`, which resolvers answer themselves (RFC 6761 section 6.3). On a link with heavy
//! loss, no query is held.

use std::{mem, time::Duration};

use djdns_base::time::Tick;

use super::{AnsweredSend, RetryAction, RetryState};
use crate::{
    forward::{exchange::Question, pool::Pool},
    limits::*,
};

/// The question of a ping.
pub(in crate::forward) fn ping_question() -> Question {
    let raw = Box::from(*b"\x09localhost\0\0\x01\0\x01");
    Question { raw, dnssec_ok: false, checking_disabled: false }
}

impl RetryState<'_> {
    /// Pings a silent server, or decides whether its query is held.
    pub(super) fn check_delivery_if_due(
        &mut self,
        pool: &mut Pool,
        now: Tick,
    ) -> Option<RetryAction> {
        for target in &mut self.targets {
            let Some(exchange) = &mut target.exchange else { continue };
            if now < exchange.check_at {
                continue;
            }

            let has_place = !pool.health(target.server).refuses_resends(now);
            let link = &mut pool.health_mut(target.server).link;
            let last_send_at = exchange.started_at + LAST_EARLY_SEND_AFTER;
            if now < last_send_at {
                exchange.check_at =
                    last_send_at.min(now + PING_INTERVAL + Duration::from_millis(1));
                if link.take_ping_if_due(now) {
                    return Some(RetryAction::Ping(target.server));
                }
                continue;
            }

            // A busy machine may come too late for the last send.
            let may_send = has_place && now < exchange.started_at + RESEND_MERGE_TIME;
            let due_at = mem::replace(&mut exchange.check_at, Tick::NEVER);
            if link.delivers(exchange.sends + u32::from(may_send), exchange.started_at, now) {
                exchange.hold();
                if may_send {
                    return target.resend(pool, now);
                }
            } else if now >= due_at + PING_INTERVAL && now < exchange.started_at + STUB_RESEND_AFTER
            {
                // After a stall no ping may have left, or its response is not read yet. So the decision waits for another ping.
                exchange.check_at = now + PING_INTERVAL;
                exchange.hold_until(exchange.check_at);
                if link.take_ping_if_due(now) {
                    return Some(RetryAction::Ping(target.server));
                }
            }
        }
        None
    }

    /// Takes note of a spare's NXDOMAIN, if the first upstream is still working on the name and may know it. The query then waits for
    /// that upstream as long as glibc would. Returns false if the denial ends the query.
    pub(crate) fn postpone_denial(&mut self, pool: &mut Pool, server: usize, now: Tick) -> bool {
        if self.target_index(server) == Some(0) || !pool.uses_listed_order() {
            return false;
        }
        let first = &self.targets[0];
        let may_answer = match &first.exchange {
            Some(exchange) => now < exchange.held_until || !first.is_silent(pool),
            None => first.postponement.is_some(),
        };
        if !may_answer {
            return false;
        }

        self.deadline = self.deadline.min(self.started_at + STUB_RESEND_AFTER);
        self.targets.truncate(1);
        pool.record_response(server, now);
        true
    }

    /// Takes note that the first upstream has denied the name over TCP, and its exchange waits for the datagram. No spare is asked then.
    pub(crate) fn on_tcp_denial(&mut self, pool: &mut Pool, server: usize, now: Tick) {
        pool.health_mut(server).on_answer(self.question.qtype(), AnsweredSend::AddedTcp, now);
        self.targets.truncate(1);
    }
}
