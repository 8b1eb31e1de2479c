//! Proposals, batches and petitions as sentences, with their votes as people.

use std::collections::HashMap;

use djdns_api::{
    control::calls,
    proposal::VotedProposals,
    report::machines::{MachinesQuery, MachinesReport, PageMachines},
    review::Timeline,
    sentence::ChangeReview,
    side_effect::SideEffect,
};
use djdns_base::{id::Id, key::RawKey};
use djdns_handlers::limits::REVIEWS_MAX;

use super::{Client, ClientError, Result};

/// Reviews by the id of their proposal, batch or petition.
#[derive(Clone, Debug, Default)]
pub struct ReviewsById(HashMap<Id, ChangeReview>);

impl ReviewsById {
    pub fn get(&self, id: Id) -> Option<&ChangeReview> {
        self.0.get(&id)
    }

    pub fn extend(&mut self, more: ReviewsById) {
        self.0.extend(more.0);
    }

    /// Removes the notes about these side effects.
    pub fn omit_side_effects(&mut self, effects: &[SideEffect]) {
        let notes: Vec<_> = effects.iter().map(SideEffect::to_note).collect();
        for review in self.0.values_mut() {
            review.description.notes.retain(|note| !notes.contains(note));
        }
    }

    /// Whether one of the proposals adds music.
    pub fn has_albums(&self) -> bool {
        self.0.values().any(|review| !review.albums.is_empty())
    }
}

impl From<Vec<ChangeReview>> for ReviewsById {
    fn from(reviews: Vec<ChangeReview>) -> ReviewsById {
        ReviewsById(reviews.into_iter().map(|review| (review.id, review)).collect())
    }
}

impl Client {
    /// Whether enough nodes of a page can sign, now or when they are next online.
    pub fn can_be_sealed(&mut self, page: &str) -> Result<bool> {
        Ok(!self.fetch_page_seal_status(page)?.seal.is_blocked())
    }

    /// How far the next seal of a page is.
    pub fn fetch_page_seal_status(&mut self, page: &str) -> Result<PageMachines> {
        let mut machines = self.fetch_machines_report(MachinesQuery::Page(page.to_owned()))?;
        machines.pages.pop().ok_or(ClientError::UnexpectedResponse)
    }

    /// The machines of pages, as this node sees them.
    pub fn fetch_machines_report(&mut self, of: MachinesQuery) -> Result<MachinesReport> {
        self.call(calls::ListMachines { query: of })
    }

    /// Describes proposals, batches and petitions of a page.
    pub fn fetch_reviews(
        &mut self,
        page: &str,
        ids: impl IntoIterator<Item = Id>,
    ) -> Result<ReviewsById> {
        self.fetch_reviews_for_viewers(page, &Vec::from_iter(ids), &[])
    }

    /// [`Client::fetch_reviews`] with the votes of `viewers`.
    pub fn fetch_reviews_for_viewers(
        &mut self,
        page: &str,
        ids: &[Id],
        viewers: &[RawKey],
    ) -> Result<ReviewsById> {
        let mut reviews = Vec::new();
        for part in ids.chunks(REVIEWS_MAX) {
            reviews.extend(
                self.call(calls::ReviewChanges {
                    page: page.to_owned(),
                    ids: part.to_vec(),
                    viewers: viewers.to_vec(),
                })?
                .described(),
            );
        }
        Ok(reviews.into())
    }

    /// Describes `count` proposals of a batch, beginning with number `from`. Also returns the size of the batch.
    pub fn fetch_batch_reviews(
        &mut self,
        page: &str,
        batch: Id,
        from: usize,
        count: usize,
    ) -> Result<(Vec<ChangeReview>, usize)> {
        let (reviews, total) =
            self.call(calls::ReviewBatch { page: page.to_owned(), batch, from, count })?;
        Ok((reviews.described(), total))
    }

    /// The proposals that these keys have voted on lately.
    pub fn list_voted_proposals(&mut self, keys: Vec<RawKey>) -> Result<Vec<VotedProposals>> {
        self.call(calls::ListVotedProposals { viewers: keys })
    }

    /// Describes the final changes of a page, newest first, from the seals below a height.
    pub fn fetch_timeline(
        &mut self,
        page: &str,
        below: Option<u64>,
        count: usize,
    ) -> Result<Timeline<ChangeReview>> {
        Ok(self.call(calls::ReadTimeline { page: page.to_owned(), below, count })?.described())
    }
}
