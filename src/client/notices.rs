//! Notices about the user's clubs: reads the news, and sends each item once through each channel.

pub(crate) mod approver;
pub(crate) mod channel;
mod click;
pub(crate) mod health;
mod pace;
pub(crate) mod post;
mod sent;
pub(crate) mod settings;
pub(crate) mod watcher;

use super::{
    Client, Result,
    keys::ring::Keyring,
    signing::{self, Acquaintances},
};
use crate::{
    api::news::{ClubNews, NewsItem, NewsKind},
    control::calls,
    key::PublicKey,
    text::{news::Notice, sentence::Reader},
};

impl Client {
    /// The first `count` things that wait for the user, and the number of further things.
    pub(crate) fn waiting_notices(&mut self, count: usize) -> Result<(Vec<Notice>, usize)> {
        let keys = self.own_keys()?;
        let mut clubs = self.renewal_news()?;
        clubs.extend(self.flow_news(&keys)?);
        clubs.extend(self.call(calls::news(keys.clone()))?);
        clubs.extend(self.reader_notices(&keys)?);
        let mut waiting: Vec<_> =
            items(&clubs).filter(|(_, item)| item.kind.is_waiting()).collect();
        let more = waiting.len().saturating_sub(count);
        waiting.truncate(count);
        Ok((self.describe_news(&waiting, &keys)?, more))
    }

    /// What other pages have lately decided about the pages and names of one key, or by default of the user's keys, and which
    /// of its withdrawals a seal has overridden.
    pub(crate) fn name_notices(&mut self, key: Option<&str>) -> Result<Vec<Notice>> {
        let keys = self.reader_keys(key)?;
        if keys.is_empty() {
            return Ok(Vec::new());
        }

        let clubs = self.name_news(&keys)?;
        if clubs.is_empty() {
            return Ok(Vec::new());
        }
        self.describe_news(&Vec::from_iter(items(&clubs)), &keys)
    }

    fn name_news(&mut self, keys: &[PublicKey]) -> Result<Vec<ClubNews>> {
        let mut clubs = self.call(calls::links::news(keys.to_vec()))?;

        // An older daemon does not know this call, which is no reason to offer its restart.
        if self.connect_to_current().is_ok() {
            clubs.extend(self.call(calls::overridden_votes(keys.to_vec()))?);
        }
        Ok(clubs)
    }

    /// One key, or by default the user's keys.
    pub(crate) fn reader_keys(&mut self, key: Option<&str>) -> Result<Vec<PublicKey>> {
        match key {
            Some(_) => Ok(vec![signing::identity(self, key)?]),
            None => self.own_keys(),
        }
    }

    /// The user's public keys. Fails if the user has keys, and none can be read.
    fn own_keys(&self) -> Result<Vec<PublicKey>> {
        let (keys, mut errors) = Keyring::open(self)?.all()?;
        match errors.pop() {
            Some(error) if keys.is_empty() => Err(error),
            _ => Ok(keys.iter().map(|key| key.file.public()).collect()),
        }
    }

    /// One notice for each item. The proposals of `keys` are the reader's own.
    fn describe_news(
        &mut self,
        items: &[(&ClubNews, &NewsItem)],
        keys: &[PublicKey],
    ) -> Result<Vec<Notice>> {
        let (people, mut notices) = (Acquaintances::of(self), Vec::new());
        for (club, item) in items {
            let viewers = keys.iter().map(PublicKey::raw).collect();
            let call = calls::reviews(&club.page_id.to_string(), vec![item.id], viewers);
            // The page of the reader's own request may be a light copy, which has no reviews.
            let needs_no_review = matches!(
                item.kind,
                NewsKind::Answered { .. }
                    | NewsKind::Name { .. }
                    | NewsKind::Membership(_)
                    | NewsKind::Renewal(_)
                    | NewsKind::ReaderNews(_)
            );
            let review = if needs_no_review || matches!(item.kind, NewsKind::Flow(_)) {
                None
            } else {
                self.call(call)?.pop()
            };
            let author = review.as_ref().map(|review| review.author.as_str());
            let own = author.filter(|author| keys.iter().any(|key| key.to_string() == *author));
            let reader = Reader { people: people.people(), own };
            notices.push(Notice::of(club, item, review.as_ref(), reader));
        }
        Ok(notices)
    }
}

/// Each item with its club.
fn items(clubs: &[ClubNews]) -> impl Iterator<Item = (&ClubNews, &NewsItem)> {
    clubs.iter().flat_map(|club| club.items.iter().map(move |item| (club, item)))
}
