//! Proposals, batches and petitions as sentences, with their votes as people.

use std::collections::HashMap;

use super::Client;
use crate::{
    api::{calls, quorum::Obstacle},
    control::machines::{MachinesOf, PageMachines},
    id::Id,
    key::PublicKey,
    limits::REVIEWS_MAX,
    text::review::Review,
};

/// Reviews by the id of their proposal, batch or petition.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reviews(HashMap<Id, Review>);

impl Reviews {
    /// The review for an id as reports have it.
    pub(crate) fn get(&self, id: &str) -> Option<&Review> {
        self.0.get(&Id::from_hex(id)?)
    }

    pub(crate) fn extend(&mut self, more: Reviews) {
        self.0.extend(more.0);
    }
}

impl Client {
    /// Whether enough nodes of a page can sign, now or when they are next online.
    pub(crate) fn can_be_sealed(&mut self, page: &str) -> bool {
        self.machines_of(page).is_some_and(|page| page.seal.obstacle.is_none())
    }

    /// How far the next seal of a page is. `None` if the daemon is too old for that.
    pub(crate) fn machines_of(&mut self, page: &str) -> Option<PageMachines> {
        self.call_optional(calls::machines(MachinesOf::Page(page.to_owned())))?.pages.pop()
    }

    /// Why changes do not become final on the pages for which this key has named no node. `None` if the daemon is too old.
    pub(crate) fn obstacles(&mut self, key: &PublicKey) -> Option<Vec<Obstacle>> {
        self.call_optional(calls::obstacles(key.raw()))
    }

    /// Describes proposals, batches and petitions of a page, by their ids as reports have them.
    ///
    /// The result is empty if the daemon is too old for that. Callers then show the summary and the records of the report.
    pub(crate) fn reviews<'i>(
        &mut self,
        page: &str,
        ids: impl IntoIterator<Item = &'i String>,
    ) -> Reviews {
        let ids: Vec<Id> = ids.into_iter().filter_map(|id| Id::from_hex(id)).collect();
        let mut all = Reviews::default();
        for ids in ids.chunks(REVIEWS_MAX) {
            let Some(reviews) = self.call_optional(calls::reviews(page, ids.to_vec(), Vec::new()))
            else {
                break;
            };
            all.0.extend(reviews.into_iter().map(|review| (review.id, review)));
        }
        all
    }
}
