//! Stores the petitions that were sent from light copies, which have no directory of their own (G13).
//!
//! One file holds the rows of all pages. Callers hold the lock of the outboxes.

use djdns_api::{error::proposal::ProposalError, failure::Failure};
use djdns_base::{id::Id, time::Timestamp};
use djdns_governance::limits::PETITION_LIFE;
use djdns_page::{codec, entry::Rdata};
use djdns_store::files;
use djdns_sync::outbox::SentPetition;

use crate::{Node, sentence};

/// The most rows (choice: each answer of a host rewrites the file).
pub(crate) const ROWS_MAX: usize = 256;

/// All rows, oldest first.
pub(super) fn load_rows(node: &Node) -> Vec<SentPetition> {
    let bytes = node.store.load(files::REQUESTS);
    let rows: Vec<Rdata> = codec::reader::from_slice(&bytes).unwrap_or_default();
    rows.iter().filter_map(|row| SentPetition::decode(&row.0).ok()).collect()
}

/// Adds or replaces a row. A full file loses its oldest row that needs no delivery any more.
pub(super) fn put(node: &Node, row: &SentPetition) -> Result<(), Failure> {
    let mut rows = load_rows(node);
    let now = node.timestamp();
    match rows.iter().position(|stored| stored.petition.id() == row.petition.id()) {
        Some(place) => rows[place] = row.clone(),
        None => rows.push(row.clone()),
    }
    if rows.len() > ROWS_MAX {
        let is_old = |row: &SentPetition| now.since(Timestamp(row.kept)) >= PETITION_LIFE;
        let oldest = rows.iter().position(|row| row.is_final(now) || is_old(row));
        rows.remove(oldest.ok_or(ProposalError::ManyLightPetitions { max: ROWS_MAX })?);
    }
    save_rows(node, &rows)
}

/// Removes a row. Returns whether there was one.
pub(super) fn remove(node: &Node, petition: &Id) -> Result<bool, Failure> {
    let mut rows = load_rows(node);
    let Some(place) = rows.iter().position(|row| row.petition.id() == *petition) else {
        return Ok(false);
    };
    rows.remove(place);
    save_rows(node, &rows).map(|()| true)
}

fn save_rows(node: &Node, rows: &[SentPetition]) -> Result<(), Failure> {
    let rows: Vec<Rdata> = rows.iter().map(|row| Rdata(row.encode().into())).collect();
    let bytes = rmp_serde::to_vec(&rows).map_err(Failure::refused)?;
    node.store.save(files::REQUESTS, &bytes).map_err(sentence)
}
