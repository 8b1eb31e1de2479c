//! Decides when a host is asked about a sent petition, and takes in its answer (G13).

use djdns_api::failure::Failure;
use djdns_base::{key::PublicKey, time::Timestamp};
use djdns_beacon::Beacon;
use djdns_governance::{Governance, petition::inbox::Source};
use djdns_sync::outbox::{Errand, OutboxRefusal};

use super::{
    addressee::TargetPage,
    inbox,
    outbox::{report_error_or_default, try_store_petition, with_outbox, write_row},
};
use crate::Node;

/// A question to a host, with the host's beacon, if one is known.
#[derive(Clone, Debug)]
pub struct Delivery {
    pub errand: Errand,
    pub beacon: Option<Beacon>,
}

/// Questions that are due now, and count as asked. Hosts that are `busy` with an earlier one get none.
pub fn due(node: &Node, busy: &[PublicKey], now: u64) -> Vec<Delivery> {
    let mut deliveries = Vec::new();
    for page in TargetPage::list_with_petitions(node) {
        let hosts = page.other_hosts(node);
        if hosts.is_empty() {
            node.outboxes.lock_searched_pages().remove(&page.id());
            continue;
        }
        if let TargetPage::Whole(page) = &page {
            report_error_or_default(node, send_earlier_to_new_hosts(node, page, Timestamp(now)));
        }
        let errands = with_outbox(node, &page.id(), |outbox| Ok(outbox.due(&hosts, busy, now)));
        let errands = report_error_or_default(node, errands);
        if errands.is_empty() {
            continue;
        }
        let beacons = page.beacons(node);
        deliveries.extend(errands.into_iter().map(|errand| {
            let beacon = beacons.iter().find(|beacon| beacon.key() == errand.host).cloned();
            Delivery { errand, beacon }
        }));
    }
    deliveries
}

/// When the next question is due, in seconds since 1970. A petition that is kept meanwhile may be due
/// earlier.
pub fn next(node: &Node, now: u64) -> Option<u64> {
    let next = |page: TargetPage| {
        let hosts = page.other_hosts(node);
        if hosts.is_empty() {
            return None;
        }
        let next = with_outbox(node, &page.id(), |outbox| Ok(outbox.next(&hosts, now)));
        report_error_or_default(node, next)
    };
    TargetPage::list_with_petitions(node).into_iter().filter_map(next).min()
}

/// Takes in a host's answer; `None` if it was not reached or gave none. Invalid bytes are an error, since
/// they are the host's fault.
///
/// # Errors
/// The defect of the answer.
pub fn told(node: &Node, errand: &Errand, answer: Option<&[u8]>, now: u64) -> Result<(), String> {
    let answer = answer.map(|bytes| errand.request.read_petition(bytes)).transpose();
    let answer = answer.map_err(|refusal| refusal.to_string())?;
    let Some(page) = TargetPage::find(node, &errand.page) else { return Ok(()) };
    if let (TargetPage::Whole(page), Some(answer)) = (&page, &answer) {
        inbox::adopt_peer_decision(node, page, &errand.petition, answer, Timestamp(now));
    }
    let kept = with_outbox(node, &errand.page, |outbox| {
        let Some(before) = outbox.row(&errand.petition).cloned() else { return Ok(()) };
        let is_known = before
            .words()
            .any(|(host, word)| *host == errand.host && Some(&word.answer) == answer.as_ref());
        if outbox.record_answer(errand, answer, |refusal| page.is_refusal_authorized(refusal), now)
            && !is_known
        {
            write_row(node, outbox, &errand.petition).inspect_err(|_| outbox.restore(before))?;
            node.change_counter.increment();
            node.outboxes.undecided.notify_one();
        }
        Ok(())
    });
    report_error_or_default(node, kept);
    Ok(())
}

/// Shares petitions that were made here while their page had no other host. Each page is searched once, when it has one.
/// Petitions without space stay in the inbox until the next search.
fn send_earlier_to_new_hosts(
    node: &Node,
    page: &Governance,
    now: Timestamp,
) -> Result<(), Failure> {
    let id = page.page().id();
    if node.outboxes.lock_searched_pages().contains(&id) {
        return Ok(());
    }
    let mut rows = inbox::list_rows(node, &id, false, now)?;
    rows.retain(|row| row.source == Source::Local && !inbox::needs_no_answer(node, page, row));
    for row in rows.iter().filter(|row| row.petition.judge(page.page()).is_ok()) {
        if let Err(OutboxRefusal::Full) = try_store_petition(node, &row.petition, now)? {
            return Ok(());
        }
    }
    node.outboxes.lock_searched_pages().insert(id);
    Ok(())
}
