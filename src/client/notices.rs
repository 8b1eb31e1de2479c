//! Notices about the user's clubs: reads the news, and sends each item once through each channel.
//!
//! Several clubs can share one ntfy topic. A notice that cannot be sent is tried again. The variable `DJDNS_LINK` of a user's program is
//! the start page of the club's public gateway if this machine is that gateway, and is otherwise empty.
//!
//! Desktop notices use `notify-send` or `gdbus` on Linux, `osascript` on macOS, and PowerShell on Windows.

pub mod approver;
pub mod channel;
mod click;
pub(crate) mod health;
mod pace;
pub(crate) mod post;
mod sent;
pub mod settings;
pub mod watcher;

use djdns_api::{
    control::calls,
    news::{ClubNews, NewsItem, NewsKind, NewsSection},
    sentence::ChangeReview,
    text::{news::Notice, sentence::ReaderContext},
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_page::name::Name;

use super::{
    Client, Result,
    keys::ring::Keyring,
    signing::{self, KeyNames},
};

/// An open proposal of the user that a member has rejected.
pub struct ObjectedProposal {
    pub page: Name,
    pub page_id: Id,
    pub review: ChangeReview,
}

impl Client {
    /// The first `count` things that wait for the user, and the number of further things.
    pub fn waiting_notices(&mut self, count: usize) -> Result<(Vec<Notice>, usize)> {
        let keys = self.own_keys()?;
        let mut clubs = self.renewal_news()?;
        clubs.extend(self.vote_loan_news(&keys)?);
        clubs.extend(self.fetch_news(&keys, &[NewsSection::Clubs, NewsSection::Objections])?);
        clubs.extend(self.successor_notices_for_reader(&keys)?);
        let mut waiting: Vec<_> =
            flatten_news_items(&clubs).filter(|(_, item)| item.kind.is_waiting()).collect();
        let more = waiting.len().saturating_sub(count);
        waiting.truncate(count);
        Ok((self.build_notices(&waiting, &keys)?, more))
    }

    /// What other pages have lately decided about the pages and names of one key, or by default of the user's keys, and which
    /// of its withdrawals a seal has overridden.
    pub fn name_decision_notices(&mut self, key: Option<&str>) -> Result<Vec<Notice>> {
        let keys = self.selected_or_own_keys(key)?;
        if keys.is_empty() {
            return Ok(Vec::new());
        }

        let clubs = self.name_decision_news(&keys)?;
        self.build_notices(&Vec::from_iter(flatten_news_items(&clubs)), &keys)
    }

    fn name_decision_news(&mut self, keys: &[PublicKey]) -> Result<Vec<ClubNews>> {
        self.fetch_news(keys, &[NewsSection::Names, NewsSection::OverriddenVotes])
    }

    pub(crate) fn fetch_news(
        &mut self,
        keys: &[PublicKey],
        sections: &[NewsSection],
    ) -> Result<Vec<ClubNews>> {
        self.call(calls::ListNews { keys: keys.to_vec(), sections: sections.to_vec() })
    }

    /// A notice for each objection to the proposals of one key, or by default of the user's keys.
    pub fn objection_notices(&mut self, key: Option<&str>) -> Result<Vec<Notice>> {
        let keys = self.selected_or_own_keys(key)?;
        let clubs = self.fetch_news(&keys, &[NewsSection::Objections])?;
        self.build_notices(&Vec::from_iter(flatten_news_items(&clubs)), &keys)
    }

    /// The open proposals of these keys that a member has rejected.
    pub fn objected_proposals(&mut self, keys: &[PublicKey]) -> Result<Vec<ObjectedProposal>> {
        let mut proposals = Vec::new();
        for club in self.fetch_news(keys, &[NewsSection::Objections])? {
            let mut ids = Vec::from_iter(club.items.iter().map(|item| item.id));
            ids.dedup();

            let viewers = keys.iter().map(PublicKey::raw).collect();
            for review in self
                .call(calls::ReviewChanges { page: club.page_id.to_string(), ids, viewers })?
                .described()
            {
                proposals.push(ObjectedProposal {
                    page: club.page.clone(),
                    page_id: club.page_id,
                    review,
                });
            }
        }
        Ok(proposals)
    }

    /// One key, or by default the user's keys.
    pub fn selected_or_own_keys(&mut self, key: Option<&str>) -> Result<Vec<PublicKey>> {
        match key {
            Some(_) => Ok(vec![signing::signer_public_key(self, key)?]),
            None => self.own_keys(),
        }
    }

    /// The user's public keys. Fails if the user has keys, and none can be read.
    fn own_keys(&self) -> Result<Vec<PublicKey>> {
        let (keys, mut errors) = Keyring::open(self)?.load_all()?;
        match errors.pop() {
            Some(error) if keys.is_empty() => Err(error),
            _ => Ok(keys.iter().map(|key| key.file.public()).collect()),
        }
    }

    /// One notice for each item. The proposals of `keys` are the reader's own.
    fn build_notices(
        &mut self,
        items: &[(&ClubNews, &NewsItem)],
        keys: &[PublicKey],
    ) -> Result<Vec<Notice>> {
        if items.is_empty() {
            return Ok(Vec::new());
        }

        let people = KeyNames::load(self);
        let mut notices = Vec::new();
        for (club, item) in items {
            let viewers = keys.iter().map(PublicKey::raw).collect();
            let call = calls::ReviewChanges {
                page: club.page_id.to_string(),
                ids: vec![item.id],
                viewers,
            };
            // The page of the reader's own request may be a light copy, which has no reviews.
            let needs_no_review = matches!(
                item.kind,
                NewsKind::Answered { .. }
                    | NewsKind::Name { .. }
                    | NewsKind::Membership(_)
                    | NewsKind::CopiedHome
                    | NewsKind::Renewal(_)
                    | NewsKind::ReaderNews(_)
            );
            let review = if needs_no_review || matches!(item.kind, NewsKind::Flow(_)) {
                None
            } else {
                self.call(call)?.described().pop()
            };
            let author = review.as_ref().map(|review| review.author);
            let own = author.filter(|author| keys.contains(author));
            let reader = ReaderContext { people: people.people(), own };
            notices.push(Notice::from_news_item(club, item, review.as_ref(), reader));
        }
        Ok(notices)
    }
}

/// Each item with its club.
fn flatten_news_items(clubs: &[ClubNews]) -> impl Iterator<Item = (&ClubNews, &NewsItem)> {
    clubs.iter().flat_map(|club| club.items.iter().map(move |item| (club, item)))
}
