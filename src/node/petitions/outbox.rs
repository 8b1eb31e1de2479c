//! Keeps sent petitions until a host of their page has decided them (G13).
//!
//! An outbox is read from disk when it is first needed. Every change is on disk before it is in
//! memory. [`djdns_sync::outbox`] decides when to ask which host. The driver of peers calls
//! [`due`], delivers the petitions, and reports the answers to [`told`].

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard},
};

use djdns_api::{failure::Failure, problem::StorageProblem};
use djdns_base::{
    id::Id,
    key::PublicKey,
    time::Timestamp,
    util::{message::message, mutex::lock},
};
use djdns_governance::petition::{
    Petition, Refusal,
    inbox::{Fate, Row},
    request,
    request::{PetitionGroup, RequestKey},
};
use djdns_store::PetitionBox;
use djdns_sync::{
    outbox::{Outbox, OutboxRefusal, SentFate, SentPetition},
    petition_stages::PetitionStage,
};
use tokio::sync::Notify;

pub use super::delivery::{Delivery, due, next, told};
use super::{light_outbox, read_rows};
use crate::{Node, sentence};

/// Outboxes in memory, by page.
#[derive(Default)]
pub struct Outboxes {
    known: Mutex<BTreeMap<Id, Outbox>>,
    /// Pages with other hosts whose inboxes were searched for earlier petitions.
    searched: Mutex<BTreeSet<Id>>,
    /// Notified when something is due earlier than [`next`] returned.
    news: Notify,
    /// Notified when [`super::polls`] may have a new petition to ask about.
    pub undecided: Notify,
    /// Guards the file of [`super::early`].
    pub(super) early: Mutex<()>,
    /// Guards a pass of [`super::addressee::TargetPage::list_with_petitions`]. Lock it before an inbox, an outbox and the node's state.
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
        self.lock_searched_pages().remove(page);
    }

    pub(super) fn lock_searched_pages(&self) -> MutexGuard<'_, BTreeSet<Id>> {
        lock(&self.searched)
    }
}

/// Keeps a petition until it is delivered to a host of its page.
pub fn enqueue_petition(
    node: &Node,
    petition: &Petition,
    now: Timestamp,
) -> Result<SentPetition, Failure> {
    try_store_petition(node, petition, now)?.map_err(refusal_error)?;
    node.outboxes.news.notify_one();
    let row = find_row(node, &petition.page(), &petition.id())?;
    row.ok_or_else(|| Failure::not_found("the request is gone"))
}

/// Sends a petition in an inbox here to the other hosts of its page, unless that has begun.
pub fn send_to_other_hosts(
    node: &Node,
    petition: &Petition,
    now: Timestamp,
) -> Result<(), Failure> {
    match try_store_petition(node, petition, now)? {
        Ok(()) | Err(OutboxRefusal::Known(_)) => node.outboxes.news.notify_one(),
        Err(full @ OutboxRefusal::Full) => return Err(refusal_error(full)),
    }
    Ok(())
}

pub(super) fn try_store_petition(
    node: &Node,
    petition: &Petition,
    now: Timestamp,
) -> Result<Result<(), OutboxRefusal>, Failure> {
    let page = petition.page();
    with_outbox(node, &page, |outbox| {
        let dropped = match outbox.keep(petition.clone(), now.0) {
            Ok(dropped) => dropped,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let store = || {
            if let Some(dropped) = dropped {
                let letter = node.store.remove_letter(PetitionBox::Outbox, &page, &dropped);
                if !light_outbox::remove(node, &dropped)? && node.page(&page).is_some() {
                    letter.map_err(sentence)?;
                }
            }
            write_row(node, outbox, &petition.id())
        };
        store().inspect_err(|_| outbox.remove(&petition.id())).map(Ok)
    })
}

/// Stores a withdrawal, and sends it to the hosts. Does nothing for a petition that was not sent from here.
pub fn withdraw(node: &Node, withdrawal: &Refusal, now: Timestamp) -> Result<(), Failure> {
    let petition = withdrawal.petition();

    with_outbox(node, &withdrawal.page(), |outbox| {
        let Some(before) = outbox.row(&petition).cloned() else { return Ok(()) };
        if outbox.withdraw(withdrawal, now.0) {
            write_row(node, outbox, &petition).inspect_err(|_| outbox.restore(before))?;
            node.change_counter.increment();
            node.outboxes.wake();
        }
        Ok(())
    })
}

fn refusal_error(refusal: OutboxRefusal) -> Failure {
    Failure::refused(message!("the request is refused: ").because(refusal.message()))
}

/// Petitions sent to a page whose id starts with these digits. Their hosts are asked again soon, since a
/// person waits for the answer.
pub fn find_and_poll_soon(
    node: &Node,
    page: &Id,
    prefix: &str,
) -> Result<Vec<SentPetition>, Failure> {
    let found = with_outbox(node, page, |outbox| {
        let rows = outbox.rows().filter(|row| row.petition.id().has_hex_prefix(prefix));
        let ids: Vec<Id> = rows.map(|row| row.petition.id()).collect();
        ids.iter().for_each(|id| outbox.hurry(id));
        Ok(ids.iter().filter_map(|id| outbox.row(id)).cloned().collect())
    });
    if found.as_ref().is_ok_and(|found: &Vec<SentPetition>| !found.is_empty()) {
        node.outboxes.news.notify_one();
    }
    found
}

/// Petitions sent to a page: those that are undecided, or `all`.
pub fn list_rows(
    node: &Node,
    page: &Id,
    all: bool,
    now: Timestamp,
) -> Result<Vec<SentPetition>, Failure> {
    let is_decided = |row: &SentPetition| {
        matches!(row.fate(now.0), SentFate::TakenUp(_) | SentFate::Refused(_) | SentFate::Expired)
    };
    with_outbox(node, page, |outbox| {
        Ok(outbox.rows().filter(|row| all || !is_decided(row)).cloned().collect())
    })
}

/// A petition that was sent to a page.
pub fn find_row(node: &Node, page: &Id, petition: &Id) -> Result<Option<SentPetition>, Failure> {
    with_outbox(node, page, |outbox| Ok(outbox.row(petition).cloned()))
}

/// The request that a sent petition is a part of.
pub fn find_request(
    node: &Node,
    petition: &Petition,
) -> Result<Option<PetitionGroup<SentPetition>>, Failure> {
    let author = petition.author();
    let key = RequestKey::from_petition(petition);
    with_outbox(node, &petition.page(), |outbox| {
        let own = outbox.rows().filter(|row| row.petition.author() == author);
        let parts = own.filter(|row| RequestKey::from_petition(&row.petition) == key).cloned();
        Ok(request::group_petitions(parts, |row| &row.petition).pop())
    })
}

/// The decision about a petition in an inbox here, if another host was the first to report one.
pub fn effective_outcome(row: &Row, sent: Option<&SentPetition>, now: Timestamp) -> Fate {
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

/// Takes in the stages that a host claims. Returns the petitions about which it has a new answer.
pub fn record_host_stages(
    node: &Node,
    page: &Id,
    host: &PublicKey,
    stages: &[(Id, PetitionStage)],
) -> Vec<Id> {
    let now = node.now();
    let changed: Vec<Id> = report_error_or_default(
        node,
        with_outbox(node, page, |outbox| {
            let changed =
                stages.iter().filter(|(id, stage)| outbox.record_host_stage(id, host, *stage, now));
            Ok(changed.map(|(id, _)| *id).collect())
        }),
    );
    if !changed.is_empty() {
        node.change_counter.increment();
        node.outboxes.wake();
    }
    changed
}

/// Turns an error of this node's disk into a notice, so that the other pages go on.
pub(super) fn report_error_or_default<T: Default>(node: &Node, done: Result<T, Failure>) -> T {
    done.unwrap_or_else(|failure| {
        node.add_problem(StorageProblem::OutboxFailed { cause: failure.to_string() });
        T::default()
    })
}

/// Runs a call on the outbox of a page that is here.
pub(super) fn with_outbox<T>(
    node: &Node,
    page: &Id,
    call: impl FnOnce(&mut Outbox) -> Result<T, Failure>,
) -> Result<T, Failure> {
    // A panic elsewhere leaves whole values behind: they are replaced, never edited.
    let mut outboxes = lock(&node.outboxes.known);
    // The call may add a petition, and wake the task that looks for it.
    node.watchlists.petitions.add(*page);
    call(get_or_load_outbox(node, &mut outboxes, page)?)
}

/// Whether the outbox of a page can be read, and has no petitions.
pub(super) fn is_empty(node: &Node, page: &Id) -> bool {
    let mut outboxes = lock(&node.outboxes.known);
    get_or_load_outbox(node, &mut outboxes, page).is_ok_and(|outbox| outbox.rows().next().is_none())
}

fn get_or_load_outbox<'a>(
    node: &Node,
    outboxes: &'a mut BTreeMap<Id, Outbox>,
    page: &Id,
) -> Result<&'a mut Outbox, Failure> {
    if !outboxes.contains_key(page) {
        outboxes.insert(*page, load_outbox(node, page)?);
    }
    Ok(outboxes.entry(*page).or_default())
}

fn load_outbox(node: &Node, page: &Id) -> Result<Outbox, Failure> {
    let mut rows = light_outbox::load_rows(node);
    rows.retain(|row| row.petition.page() == *page);
    // A light copy may have become whole. The rows in the page's directory are then the newer ones.
    if !is_light_copy(node, page) {
        rows.extend(read_rows(node, PetitionBox::Outbox, page, SentPetition::decode, |row| {
            &row.petition
        })?);
    }
    let mut outbox = Outbox::default();
    for row in rows {
        outbox.restore(row);
    }
    Ok(outbox)
}

fn is_light_copy(node: &Node, page: &Id) -> bool {
    node.has_light_copy(page) && node.page(page).is_none()
}

/// Writes one row of an outbox to disk.
pub(super) fn write_row(node: &Node, outbox: &Outbox, petition: &Id) -> Result<(), Failure> {
    let Some(row) = outbox.row(petition) else { return Ok(()) };
    if is_light_copy(node, &row.petition.page()) {
        return light_outbox::put(node, row);
    }
    let letter = row.encode();
    node.store
        .put_letter(PetitionBox::Outbox, &row.petition.page(), petition, &letter)
        .map_err(sentence)
}
