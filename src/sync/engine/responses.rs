//! Decodes the responses of peers, and passes each response to the page that requested it.

use std::time::Duration;

use djdns_base::{id::Id, key::PublicKey, wire::ResponseProgress};
use djdns_page::entry::Rdata;

use super::SyncEngine;
use crate::{
    AskFailed, Replica, RequestId, delta_codec::Common, long_responses, message::Request,
    peer_manager::OpenRequest, rounds, seal_delta,
};

impl SyncEngine {
    /// A request that is under way, before it was masked or encoded.
    pub fn open_request(&self, ask: RequestId) -> Option<&Request> {
        self.manager.open_request(ask).map(|asked| &asked.request)
    }

    /// Takes how long the driver has worked on one job. That time does not count against the open requests.
    pub fn record_busy_time(&mut self, time: Duration) {
        self.manager.busy_time += time;
    }

    /// Takes how much of a response has arrived. Returns false if the driver is to end the request, and to report it as failed.
    pub fn on_response_progress(&mut self, ask: RequestId, progress: ResponseProgress) -> bool {
        self.manager.on_progress(ask, progress);
        let Some(asked) = self.manager.open_request(ask).filter(|asked| !asked.is_cancelled) else {
            return false;
        };
        let Some(page) = asked.request.page().and_then(|id| self.pages.get_mut(&id)) else {
            return true;
        };
        let page = &mut page.context;

        let goes_on = long_responses::should_continue_response(ask, page, &self.manager);
        if !goes_on {
            tracing::debug!(page = %page.id.short(), peer = %asked.peer.stub(), "cancelled a response that does not come, or is no faster than an earlier one");
            self.manager.cancel_request(ask);
        }

        if long_responses::end_expired_waits(page, &self.manager) {
            let id = page.id;
            page.schedule_wakeup(self.manager.now.tick());
            self.update_page_timer(id);
        }
        goes_on
    }

    /// Handles the response to a request, or its failure.
    pub(super) fn on_response(
        &mut self,
        ask: RequestId,
        answer: Result<Vec<u8>, AskFailed>,
        replica: &dyn Replica,
    ) {
        let Some(asked) = self.manager.remove_request(ask) else { return };

        match answer {
            Ok(bytes) => {
                self.manager.record_response(&asked.peer);
                self.dispatch_response(&asked, Some(&bytes), replica);
            }
            Err(_) if asked.is_cancelled => self.dispatch_response(&asked, None, replica),
            Err(failed) => {
                self.failure_log.record(&asked, failed, self.manager.now.tick());

                // A response may exceed a limit that this node has lowered, but not the protocol's limit.
                let had_full_limit = asked.bytes_max >= asked.request.answer_bytes_max();
                match failed {
                    AskFailed::Oversize if had_full_limit => {
                        self.manager.ban_for_false_data(&asked.peer, "its response was too long");
                    }
                    failed => self.manager.on_request_failed(&asked, failed),
                }
                self.dispatch_response(&asked, None, replica);
            }
        }
    }

    /// Passes a response to its page. `answer` is `None` if the request failed.
    pub(crate) fn dispatch_response(
        &mut self,
        asked: &OpenRequest,
        answer: Option<&[u8]>,
        replica: &dyn Replica,
    ) {
        let OpenRequest { peer, request, .. } = asked;
        if let Request::Standings(pages) = request {
            return self.on_standings(peer, request, pages, answer);
        }
        if let Request::Peers(_) = request {
            return self.on_peers(peer, request, answer);
        }

        let Some(id) = request.page() else { return };
        let Some(page) = self.pages.get_mut(&id) else { return };
        let manager = &mut self.manager;
        self.dirty.insert(id);
        if let Some(answer) = answer {
            page.context.on_response(asked, answer.len());
        }

        if let Request::Chain(above) = request {
            return page.on_ladder(peer, *above, asked.form, answer, manager, replica);
        }

        if let Request::Open(parts) = request {
            let open = answer.and_then(|answer| {
                let read = request.read_open(answer);
                read.inspect_err(|why| {
                    manager.ban_for_false_data(peer, format!("invalid response: {why}"));
                })
                .ok()
            });
            return page.on_open_set_response(peer, parts, open, manager, replica);
        }

        if let Request::Rounds(_) = request {
            let messages = match answer.map(|answer| request.read_rounds(answer)) {
                Some(Err(why)) => {
                    return manager.ban_for_false_data(peer, format!("invalid response: {why}"));
                }
                Some(Ok(messages)) => messages,
                None => None,
            };
            return rounds::on_response(
                peer,
                messages.as_ref(),
                &mut page.context,
                manager,
                replica,
            );
        }

        // Seals are decoded against the sealed page.
        let mut sealed = None;
        if let Request::Seals(next) = request
            && answer.is_some()
        {
            sealed = replica.held(&id).map(|held| held.governance.page().clone());
            if seal_delta::is_outdated(next, sealed.as_ref()) {
                return page.on_outdated_seals(peer, next.above());
            }
        }

        let items: Option<Vec<Rdata>> = answer.and_then(|answer| {
            let read = match request {
                Request::Statements(_) => request.read_packed(answer, |_| Some(Common::page(&id))),
                Request::Seals(next) => {
                    seal_delta::decode_response(answer, peer, next, sealed, replica)
                }
                _ => request.read_items(answer),
            };
            read.inspect_err(|why| {
                manager.ban_for_false_data(peer, format!("invalid response: {why}"));
            })
            .ok()
        });
        page.on_items(peer, request, items, manager, replica);
    }

    fn on_standings(
        &mut self,
        peer: &PublicKey,
        request: &Request,
        pages: &[Id],
        answer: Option<&[u8]>,
    ) {
        let Some(answer) = answer else { return };
        let standings = match request.read_standings(answer) {
            Ok(standings) => standings,
            Err(why) => {
                return self.manager.ban_for_false_data(peer, format!("invalid response: {why}"));
            }
        };

        self.host_searches.has_news = true;
        self.schedule_peer_review();
        for id in pages {
            let Some(page) = self.pages.get_mut(id) else { continue };
            match standings.iter().find(|standing| standing.page == *id) {
                Some(standing) => page.on_new_standing(peer, *standing, &mut self.manager),
                None => page.on_peer_left(peer),
            }
            self.dirty.insert(*id);
        }
    }
}
