//! Keeps sent petitions until a host of their page has decided them (G13).
//!
//! An outbox is read from disk when it is first needed. Every change is on disk before it is in
//! memory. [`crate::sync::outbox`] decides when to ask which host. The driver of peers calls
//! [`due`], delivers the petitions, and reports the answers to [`told`].

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard},
};

use tokio::sync::Notify;

use super::{hosts::Addressee, inbox, light_outbox, read_rows};
use crate::{
    api::{problem::StorageProblem, request::Failure},
    beacon::Beacon,
    governance::{
        Governance,
        petition::{
            Petition,
            inbox::{Fate, Row, Source},
            request::{self, Request, RequestKey},
        },
    },
    id::Id,
    key::PublicKey,
    node::{Node, sentence},
    store::PetitionBox,
    sync::{
        outbox::{Errand, Outbox, OutboxRefusal, Sent, SentFate},
        petition_stages::Stage,
    },
    time::Timestamp,
    util::mutex::lock,
};

/// Outboxes in memory, by page.
#[derive(Default)]
pub struct Outboxes {
    known: Mutex<BTreeMap<Id, Outbox>>,
    /// Pages with other hosts whose inboxes were searched by [`share_earlier`].
    searched: Mutex<BTreeSet<Id>>,
    /// Notified when something is due earlier than [`next`] returned.
    news: Notify,
    /// Notified when [`super::polls`] may have a new petition to ask about.
    pub(crate) undecided: Notify,
    /// Guards the file of [`super::early`].
    pub(super) early: Mutex<()>,
    /// Guards a pass of [`Addressee::with_petitions`]. Lock it before an inbox, an outbox and the node's state.
    pub(super) listing: Mutex<()>,
}

impl Outboxes {
    /// Waits until something may be due earlier than [`next`] returned.
    pub async fn woken(&self) {
        self.news.notified().await;
    }

    pub(super) fn wake(&self) {
        self.news.notify_one();
    }

    /// Drops the outbox of a page that was removed.
    pub fn forget(&self, page: &Id) {
        lock(&self.known).remove(page);
        self.searched().remove(page);
    }

    pub(super) fn searched(&self) -> MutexGuard<'_, BTreeSet<Id>> {
        lock(&self.searched)
    }
}

/// A question to a host, with the host's beacon, if one is known.
#[derive(Clone, Debug)]
pub struct Delivery {
    pub errand: Errand,
    pub beacon: Option<Beacon>,
}

/// Keeps a petition until it is delivered to a host of its page.
pub(crate) fn put(node: &Node, petition: &Petition, now: Timestamp) -> Result<Sent, Failure> {
    keep(node, petition, now)?.map_err(refused)?;
    node.outboxes.news.notify_one();
    let row = row(node, &petition.page(), &petition.id())?;
    row.ok_or_else(|| Failure::not_found("the petition is gone"))
}

/// Sends a petition in an inbox here to the other hosts of its page, unless that has begun.
pub(crate) fn share(node: &Node, petition: &Petition, now: Timestamp) -> Result<(), Failure> {
    match keep(node, petition, now)? {
        Ok(()) | Err(OutboxRefusal::Known(_)) => node.outboxes.news.notify_one(),
        Err(full @ OutboxRefusal::Full) => return Err(refused(full)),
    }
    Ok(())
}

/// Shares petitions that were made here while their page had no other host. Each page is searched once, when it has one.
/// Petitions without space stay in the inbox until the next search.
fn share_earlier(node: &Node, page: &Governance, now: Timestamp) -> Result<(), Failure> {
    let id = page.page().id();
    if node.outboxes.searched().contains(&id) {
        return Ok(());
    }
    let mut rows = inbox::rows(node, &id, false, now)?;
    rows.retain(|row| row.source == Source::Local && !inbox::is_answered(node, page, row));
    for row in rows.iter().filter(|row| row.petition.judge(page.page()).is_ok()) {
        if let Err(OutboxRefusal::Full) = keep(node, &row.petition, now)? {
            return Ok(());
        }
    }
    node.outboxes.searched().insert(id);
    Ok(())
}

fn keep(
    node: &Node,
    petition: &Petition,
    now: Timestamp,
) -> Result<Result<(), OutboxRefusal>, Failure> {
    let page = petition.page();
    with_outbox(node, &page, |outbox| {
        let mut after = outbox.clone();
        let dropped = match after.keep(petition.clone(), now.0) {
            Ok(dropped) => dropped,
            Err(refusal) => return Ok(Err(refusal)),
        };
        if let Some(dropped) = dropped {
            let letter = node.store.remove_letter(PetitionBox::Outbox, &page, &dropped);
            if !light_outbox::remove(node, &dropped)? && node.page(&page).is_some() {
                letter.map_err(sentence)?;
            }
            outbox.remove(&dropped);
        }
        write(node, &after, &petition.id())?;
        *outbox = after;
        Ok(Ok(()))
    })
}

fn refused(refusal: OutboxRefusal) -> Failure {
    Failure::refused(format!("the petition is refused: {refusal}"))
}

/// Petitions sent to a page whose id starts with these digits. Their hosts are asked again soon, since a
/// person waits for the answer.
pub(crate) fn hurried(node: &Node, page: &Id, prefix: &str) -> Result<Vec<Sent>, Failure> {
    let found = with_outbox(node, page, |outbox| {
        let rows = outbox.rows().filter(|row| row.petition.id().has_hex_prefix(prefix));
        let ids: Vec<Id> = rows.map(|row| row.petition.id()).collect();
        ids.iter().for_each(|id| outbox.hurry(id));
        Ok(ids.iter().filter_map(|id| outbox.row(id)).cloned().collect())
    });
    if found.as_ref().is_ok_and(|found: &Vec<Sent>| !found.is_empty()) {
        node.outboxes.news.notify_one();
    }
    found
}

/// Petitions sent to a page: those that are undecided, or `all`.
pub(crate) fn rows(
    node: &Node,
    page: &Id,
    all: bool,
    now: Timestamp,
) -> Result<Vec<Sent>, Failure> {
    let is_decided = |row: &Sent| {
        matches!(row.fate(now.0), SentFate::TakenUp(_) | SentFate::Refused(_) | SentFate::Expired)
    };
    with_outbox(node, page, |outbox| {
        Ok(outbox.rows().filter(|row| all || !is_decided(row)).cloned().collect())
    })
}

/// A petition that was sent to a page.
pub(crate) fn row(node: &Node, page: &Id, petition: &Id) -> Result<Option<Sent>, Failure> {
    with_outbox(node, page, |outbox| Ok(outbox.row(petition).cloned()))
}

/// The request that a sent petition is a part of.
pub(crate) fn request_of(
    node: &Node,
    petition: &Petition,
) -> Result<Option<Request<Sent>>, Failure> {
    let (author, key) = (petition.author(), RequestKey::of(petition));
    with_outbox(node, &petition.page(), |outbox| {
        let own = outbox.rows().filter(|row| row.petition.author() == author);
        let parts = own.filter(|row| RequestKey::of(&row.petition) == key).cloned();
        Ok(request::group(parts, |row| &row.petition).pop())
    })
}

/// The decision about a petition in an inbox here, if another host was the first to report one.
pub(crate) fn fate(row: &Row, sent: Option<&Sent>, now: Timestamp) -> Fate {
    let undecided = match row.fate(now.0) {
        undecided @ (Fate::Waiting | Fate::Expired) => undecided,
        decided => return decided,
    };
    match sent.map(|sent| sent.fate(now.0)) {
        Some(SentFate::TakenUp(operation)) => Fate::TakenUp(operation),
        Some(SentFate::Refused(refusal)) => Fate::Refused(refusal),
        _ => undecided,
    }
}

/// Makes failed questions to this host due: it has just connected.
pub fn met(node: &Node, host: &PublicKey) {
    let mut outboxes = lock(&node.outboxes.known);
    let due: Vec<bool> = outboxes.values_mut().map(|outbox| outbox.met(host)).collect();
    if due.contains(&true) {
        node.outboxes.news.notify_one();
    }
}

/// Questions that are due now, and count as asked. Hosts that are `busy` with an earlier one get none.
pub fn due(node: &Node, busy: &[PublicKey], now: u64) -> Vec<Delivery> {
    let mut deliveries = Vec::new();
    for page in Addressee::with_petitions(node) {
        let hosts = page.other_hosts(node);
        if hosts.is_empty() {
            node.outboxes.searched().remove(&page.id());
            continue;
        }
        if let Addressee::Whole(page) = &page {
            noted(node, share_earlier(node, page, Timestamp(now)));
        }
        let errands = with_outbox(node, &page.id(), |outbox| Ok(outbox.due(&hosts, busy, now)));
        let errands = noted(node, errands);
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
    let next = |page: Addressee| {
        let hosts = page.other_hosts(node);
        if hosts.is_empty() {
            return None;
        }
        let next = with_outbox(node, &page.id(), |outbox| Ok(outbox.next(&hosts, now)));
        noted(node, next)
    };
    Addressee::with_petitions(node).into_iter().filter_map(next).min()
}

/// Takes in a host's answer; `None` if it was not reached or gave none. Invalid bytes are an error, since
/// they are the host's fault.
///
/// # Errors
/// The defect of the answer.
pub fn told(node: &Node, errand: &Errand, answer: Option<&[u8]>, now: u64) -> Result<(), String> {
    let answer = answer.map(|bytes| errand.request.read_petition(bytes)).transpose();
    let answer = answer.map_err(|refusal| refusal.to_string())?;
    let Some(page) = Addressee::of(node, &errand.page) else { return Ok(()) };
    if let (Addressee::Whole(page), Some(answer)) = (&page, &answer) {
        inbox::adopt(node, page, &errand.petition, answer, Timestamp(now));
    }
    let kept = with_outbox(node, &errand.page, |outbox| {
        let Some(before) = outbox.row(&errand.petition).cloned() else { return Ok(()) };
        let is_known = before
            .words()
            .any(|(host, word)| *host == errand.host && Some(&word.answer) == answer.as_ref());
        if outbox.record_answer(errand, answer, |refusal| page.may_refuse(refusal), now)
            && !is_known
        {
            write(node, outbox, &errand.petition).inspect_err(|_| outbox.restore(before))?;
            node.change_counter.raise();
            node.outboxes.undecided.notify_one();
        }
        Ok(())
    });
    noted(node, kept);
    Ok(())
}

/// Takes in the stages that a host claims. Returns the petitions about which it has a new answer.
pub(crate) fn staged(node: &Node, page: &Id, host: &PublicKey, stages: &[(Id, Stage)]) -> Vec<Id> {
    let now = node.now();
    let changed: Vec<Id> = noted(
        node,
        with_outbox(node, page, |outbox| {
            let changed = stages.iter().filter(|(id, stage)| outbox.staged(id, host, *stage, now));
            Ok(changed.map(|(id, _)| *id).collect())
        }),
    );
    if !changed.is_empty() {
        node.change_counter.raise();
        node.outboxes.wake();
    }
    changed
}

/// Turns an error of this node's disk into a notice, so that the other pages go on.
fn noted<T: Default>(node: &Node, done: Result<T, Failure>) -> T {
    done.unwrap_or_else(|failure| {
        node.add_problem(StorageProblem::OutboxFailed { cause: failure.message });
        T::default()
    })
}

/// Runs a call on the outbox of a page that is here.
fn with_outbox<T>(
    node: &Node,
    page: &Id,
    call: impl FnOnce(&mut Outbox) -> Result<T, Failure>,
) -> Result<T, Failure> {
    // A panic elsewhere leaves whole values behind: they are replaced, never edited.
    let mut outboxes = lock(&node.outboxes.known);
    // The call may add a petition, and wake the task that looks for it.
    node.watchlists.petitions.add(*page);
    call(loaded(node, &mut outboxes, page)?)
}

/// Whether the outbox of a page can be read, and has no petitions.
pub(super) fn is_empty(node: &Node, page: &Id) -> bool {
    let mut outboxes = lock(&node.outboxes.known);
    loaded(node, &mut outboxes, page).is_ok_and(|outbox| outbox.rows().next().is_none())
}

fn loaded<'a>(
    node: &Node,
    outboxes: &'a mut BTreeMap<Id, Outbox>,
    page: &Id,
) -> Result<&'a mut Outbox, Failure> {
    if !outboxes.contains_key(page) {
        outboxes.insert(*page, read(node, page)?);
    }
    Ok(outboxes.entry(*page).or_default())
}

fn read(node: &Node, page: &Id) -> Result<Outbox, Failure> {
    let mut rows = light_outbox::read(node);
    rows.retain(|row| row.petition.page() == *page);
    // A light copy may have become whole. The rows in the page's directory are then the newer ones.
    if !is_light(node, page) {
        rows.extend(read_rows(node, PetitionBox::Outbox, page, Sent::decode, |row| &row.petition)?);
    }
    let mut outbox = Outbox::default();
    for row in rows {
        outbox.restore(row);
    }
    Ok(outbox)
}

fn is_light(node: &Node, page: &Id) -> bool {
    node.has_light_copy(page) && node.page(page).is_none()
}

/// Writes one row of an outbox to disk.
fn write(node: &Node, outbox: &Outbox, petition: &Id) -> Result<(), Failure> {
    let Some(row) = outbox.row(petition) else { return Ok(()) };
    if is_light(node, &row.petition.page()) {
        return light_outbox::put(node, row);
    }
    let letter = row.encode();
    node.store
        .put_letter(PetitionBox::Outbox, &row.petition.page(), petition, &letter)
        .map_err(sentence)
}
