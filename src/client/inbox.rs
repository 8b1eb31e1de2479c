//! Everything that waits for a participant, on all pages.

use super::{
    Batch, Client, Petition, Proposal, Result, keys::ring::Keyring, report_fields as field, signing,
};
use crate::{
    api::{
        calls,
        problem::{Problem, ProblemKind, Remedy},
    },
    control::{
        peers::OfferedPage,
        report::{InboxPage, InboxReport},
    },
    id::Id,
    key::{PublicKey, RawKey},
};

/// Everything that waits for one key.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Inbox {
    /// The key.
    pub key: PublicKey,
    /// The pages with something to decide, or with a replaced proposal of the key.
    pub pages: Vec<PageInbox>,
    /// The pages that wait for [`Client::host`] by this key.
    pub unhosted: Vec<String>,
    pub(crate) report: InboxReport,
}

/// Everything that waits for one key on one page.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PageInbox {
    /// The page's name. If that name leads to another page, the first digits of the page id.
    pub page: String,
    /// The page's id.
    pub page_id: Id,
    /// The batches with proposals that the key has not voted on.
    pub batches: Vec<Batch>,
    /// The other open proposals that the key has not voted on.
    pub proposals: Vec<Proposal>,
    /// The number of proposals that are not listed.
    pub more: usize,
    /// The waiting petitions.
    pub petitions: Vec<Petition>,
}

impl Inbox {
    fn of(report: InboxReport) -> Result<Inbox> {
        let pages = report.pages.iter().cloned().map(PageInbox::of).collect::<Result<_>>()?;
        Ok(Inbox {
            key: field::key(&report.key)?,
            pages,
            unhosted: report.unhosted.clone(),
            report,
        })
    }

    /// Whether nothing waits for the key.
    pub fn is_empty(&self) -> bool {
        is_empty(&self.report)
    }
}

impl PageInbox {
    fn of(report: InboxPage) -> Result<PageInbox> {
        Ok(PageInbox {
            page: report.selector.unwrap_or(report.page),
            page_id: field::id(&report.page_id)?,
            batches: report.batches.into_iter().map(Batch::of).collect::<Result<_>>()?,
            proposals: report.operations.into_iter().map(Proposal::of).collect::<Result<_>>()?,
            more: report.more_operations,
            petitions: report.petitions.into_iter().map(Petition::of).collect::<Result<_>>()?,
        })
    }
}

/// The problem of a page on which no node seals for a participant yet.
pub(crate) fn unhosted(page: &str) -> Problem {
    let selector =
        page.strip_suffix('.').filter(|name| !name.is_empty()).unwrap_or(page).to_owned();
    Problem::new(ProblemKind::KeyNotHosted { selector: page.to_owned() })
        .with(Remedy::Host { selector })
}

impl Client {
    /// Returns the inbox of one key, or by default the inboxes of the user's keys. Needs no passphrase.
    ///
    /// Empty inboxes are left out. If all are empty, the first is returned.
    ///
    /// # Errors
    /// If the key is unknown, or the user has no key.
    pub fn inbox(&mut self, key: Option<&str>) -> Result<Vec<Inbox>> {
        let keys = match key {
            None => Keyring::open(self)?.all()?.0,
            Some(_) => Vec::new(),
        };
        let keys = match &keys[..] {
            [] | [_] => vec![signing::identity(self, key)?],
            several => several.iter().map(|key| key.file.public()).collect(),
        };
        let mut inboxes = Vec::new();
        for key in &keys {
            inboxes.push(self.inbox_of(key.raw())?);
        }
        for page in self.offered_pages(keys.iter().map(PublicKey::raw).collect()) {
            let inbox = inboxes.iter_mut().find(|inbox: &&mut InboxReport| inbox.key == page.key);
            inbox.into_iter().for_each(|inbox| inbox.offered.push(page.clone()));
        }
        match inboxes.iter().any(|inbox| !is_empty(inbox)) {
            true => inboxes.retain(|inbox| !is_empty(inbox)),
            false => inboxes.truncate(1),
        }
        inboxes.into_iter().map(Inbox::of).collect()
    }

    /// The inbox of one key on the pages of this machine. Queries no peer.
    pub(crate) fn inbox_of(&mut self, key: RawKey) -> Result<InboxReport> {
        self.call(calls::inbox(key))
    }

    /// The pages that peers have and in which these keys participate. Empty without peers, or if the daemon is too old.
    pub(crate) fn offered_pages(&mut self, keys: Vec<RawKey>) -> Vec<OfferedPage> {
        self.call_optional(calls::offered_pages(keys)).unwrap_or_default()
    }

    /// The number of proposals, batches and petitions that wait for these keys. 0 if the daemon is too old to count them.
    pub(crate) fn count_waiting(&mut self, keys: Vec<RawKey>) -> usize {
        if keys.is_empty() {
            0
        } else {
            self.call_optional(calls::count_waiting(keys)).unwrap_or(0)
        }
    }
}

fn is_empty(inbox: &InboxReport) -> bool {
    is_empty_here(inbox) && inbox.offered.is_empty()
}

/// Whether nothing waits on the pages of this machine.
pub(crate) fn is_empty_here(inbox: &InboxReport) -> bool {
    let has_lines =
        !inbox.unsealed.is_empty() || !inbox.unhosted.is_empty() || !inbox.removed.is_empty();
    inbox.pages.is_empty() && !has_lines
}
