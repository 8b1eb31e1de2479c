//! Tells a reader of a successor, and checks whether she may follow it in one step (G17).

use djdns_api::{
    control::calls,
    error::successor::SuccessorError,
    news::{ClubNews, NewsItem, NewsKind},
    problem::{InternalProblem, Problem},
    reader_news::SuccessorNews,
    successors::Succession,
};
use djdns_base::{id::Id, key::PublicKey};

use crate::{Client, Result};

impl Client {
    /// The trusted pages with a successor, without the pages in which the user takes part.
    pub fn successor_news_for_reader(&mut self) -> Result<Vec<SuccessorNews>> {
        let keys = self.readable_keys();
        self.call(calls::successors::ListSuccessorNews { keys })
    }

    /// The same news as notices. Each strongest successor gets one notice as a split, and one notice as an offer.
    pub(crate) fn successor_notices_for_reader(
        &mut self,
        keys: &[PublicKey],
    ) -> Result<Vec<ClubNews>> {
        let club = |news: SuccessorNews| {
            let id = news.successors.first()?.page;
            let page = news.name.clone();
            let page_id = news.page;

            let item = NewsItem { id, kind: NewsKind::ReaderNews(Box::new(news)) };
            Some(ClubNews { page, page_id, items: vec![item] })
        };

        let all = self.call(calls::successors::ListSuccessorNews { keys: keys.to_vec() })?;
        Ok(all.into_iter().filter_map(club).collect())
    }

    /// The daemon does not know who is a member, and a member gets a card in place of the reader's problem.
    pub(crate) fn drop_reader_problems_of_members(
        &mut self,
        problems: &mut Vec<Problem>,
    ) -> Result<()> {
        let page_of = |problem: &Problem| match problem.as_internal() {
            Some(InternalProblem::ReaderNews(news)) => Some(news.page),
            _ => None,
        };
        if problems.iter().all(|problem| page_of(problem).is_none()) {
            return Ok(());
        }

        let read: Vec<Id> =
            self.successor_news_for_reader()?.iter().map(|news| news.page).collect();
        problems.retain(|problem| page_of(problem).is_none_or(|page| read.contains(&page)));
        Ok(())
    }
}

/// Refuses a successor that is shown as a split, unless the user has agreed (T2).
pub fn check_successor_support(succession: &Succession, new: Id, is_accepted: bool) -> Result<()> {
    match succession.successor(new) {
        Some(successor) if !is_accepted && succession.needs_replace_option(successor) => {
            Err(SuccessorError::NotOffered {
                selector: succession.selector.clone(),
                successor: new,
                power: successor.power,
                shares: succession.shares,
                hearing: succession.hearing,
            }
            .into())
        }
        _ => Ok(()),
    }
}
