//! Collects what waits for one participant, on all pages.

use djdns_api::{
    failure::Failure,
    inbox::{Inbox, PageInbox},
};
use djdns_base::{
    key::{PublicKey, RawKey},
    time::Timestamp,
};
use djdns_governance::agenda;

use super::{
    Api, absences, batch, link_checks,
    marks::annotate_requests,
    people::own_proposals::superseded,
    petitions::{awaits_vote_of, list_decidable_petitions},
    quorum::{NodeAttendance, SeatAvailability},
    removed,
    review::requesters,
    side_effects, survey,
};
use crate::limits::INBOX_OPERATIONS_MAX;

impl Api<'_> {
    /// Everything that waits for this participant, on all pages.
    ///
    /// # Errors
    /// [`Failure`] when the key is invalid, or an inbox cannot be read.
    pub(crate) fn list_inbox(self, key: RawKey, now: Timestamp) -> Result<Inbox, Failure> {
        let node = self.node;
        let key = PublicKey::admit(key).map_err(Failure::refused)?;
        let (mut pages, mut unsealed, mut unhosted, mut gone) =
            <(Vec<_>, Vec<_>, Vec<_>, Vec<_>)>::default();
        let attendance = NodeAttendance::collect(self);
        for page in survey::in_order(node) {
            if !node.page_role(page.page()).is_user_asked_to_vote() {
                continue;
            }
            if page.page().roster().power(&key).is_none() {
                gone.extend(removed::find_recent_removal(node, &page, &key, now)?);
                continue;
            }
            let seats = SeatAvailability::new(&page, &attendance);
            let is_asked = absences::should_ask_to_vote(self, &page, &key);
            let mut waiting = if is_asked { agenda::list_items(&page) } else { Vec::new() };
            waiting.retain(|item| awaits_vote_of(node, item, &key));
            let authors = waiting.iter().map(|item| {
                item.votable_operations().next().map(|proposal| proposal.statement().author())
            });
            let listed = djdns_base::util::turns::select_round_robin(authors, INBOX_OPERATIONS_MAX);
            let listed = listed.into_iter().map(|position| waiting[position].statement);
            let (mut batches, mut proposals) = batch::report_proposals(node, &page, &seats, listed);
            requesters::add_to_reports(self, &page, &mut batches, &mut proposals)?;
            let missing = survey::find_seal_obstacle(&page, &attendance);
            let is_sealed = missing.is_none() && page.seating().power() > 0;
            unsealed.extend(missing.filter(|_| page.speaker(&key).is_none()));
            let waits_for_host = is_sealed && page.presence(&key).is_none();
            unhosted.extend(waits_for_host.then(|| node.name_selector(page.page())));
            let requests = if is_asked {
                list_decidable_petitions(node, &page, &[key], now)?
            } else {
                Vec::new()
            };
            let mut awaiting = PageInbox {
                page: node.name_selector(page.page()),
                page_id: page.page().id(),
                name: page.page().name().clone(),
                batches,
                proposals,
                more: waiting.len().saturating_sub(INBOX_OPERATIONS_MAX),
                petitions: annotate_requests(node, &page, requests, now)?,
                superseded: superseded::list_superseded(node, &page, &key, now)?,
            };
            link_checks::check_requested_links(self, &page, &mut awaiting.petitions);
            awaiting.petitions.retain(|request| !request.is_settled_by_other());
            side_effects::add_to_requests(node, &page, &mut awaiting.petitions);
            side_effects::add_to_proposals(
                node,
                &page,
                &mut awaiting.batches,
                &mut awaiting.proposals,
            );
            if awaiting.ids().next().is_some() || !awaiting.superseded.is_empty() {
                pages.push(awaiting);
            }
        }
        Ok(Inbox { key, pages, obstacles: unsealed, unhosted, removed: gone, offered: Vec::new() })
    }
}
