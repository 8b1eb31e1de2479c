//! Everything that waits for a participant, on all pages.

use djdns_api::{
    control::calls,
    problem::{Problem, ProblemKind},
    report::peers::OfferedPage,
};
use djdns_base::key::{PublicKey, RawKey, SecretKey};

use super::{Client, Inbox, Result, keys::ring::Keyring, signing};

/// The problem of a page on which no node seals for a participant yet.
pub fn unhosted_problem(page: &str) -> Problem {
    Problem::new(ProblemKind::KeyNotHosted { selector: page.to_owned() })
}

impl Client {
    /// Returns the inbox of one key, or by default the inboxes of the user's keys. Needs no passphrase.
    pub fn inbox(&mut self, key: Option<&str>) -> Result<Vec<Inbox>> {
        let keys = match key {
            None => Keyring::open(self)?.load_all()?.0,
            Some(_) => Vec::new(),
        };
        let keys = match &keys[..] {
            [] | [_] => vec![signing::signer_public_key(self, key)?],
            several => several.iter().map(|key| key.file.public()).collect(),
        };
        let mut inboxes = Vec::new();
        for key in &keys {
            inboxes.push(self.inbox_for_key(key.raw())?);
        }
        for page in self.offered_pages(keys.iter().map(PublicKey::raw).collect())? {
            let inbox = inboxes.iter_mut().find(|inbox: &&mut Inbox| inbox.key == page.key);
            inbox.into_iter().for_each(|inbox| inbox.offered.push(page.clone()));
        }
        if inboxes.iter().all(Inbox::is_empty) {
            inboxes.truncate(1);
        } else {
            inboxes.retain(|inbox| !inbox.is_empty());
        }
        Ok(inboxes)
    }

    /// The inbox of one key on the pages of this machine. Queries no peer.
    pub fn inbox_for_key(&mut self, key: RawKey) -> Result<Inbox> {
        self.call(calls::ReadInbox { key })
    }

    /// The pages that peers have and in which these keys participate. Empty without peers.
    ///
    /// Peers respond only for a key that has signed the question (N10), so keys with a passphrase and other people's keys are left out.
    pub fn offered_pages(&mut self, keys: Vec<RawKey>) -> Result<Vec<OfferedPage>> {
        let Ok(ring) = Keyring::open(self) else { return Ok(Vec::new()) };
        let stored = ring.load_all()?.0;
        let stored = stored.iter().filter(|stored| keys.contains(&stored.file.public().raw()));
        let secrets: Vec<SecretKey> = stored.filter_map(|stored| stored.file.secret()).collect();
        if secrets.is_empty() || !self.daemon_runs()? {
            return Ok(Vec::new());
        }

        let Some(node) = self.node_key() else { return Ok(Vec::new()) };
        let sign = |key: &SecretKey| (key.public().raw(), key.sign_membership_mandate(&node));
        self.call(calls::ListOfferedPages { keys: secrets.iter().map(sign).collect() })
    }

    /// The number of proposals, batches and petitions that wait for these keys.
    pub fn count_waiting(&mut self, keys: Vec<RawKey>) -> Result<usize> {
        if keys.is_empty() {
            return Ok(0);
        }
        self.call(calls::CountWaiting { viewers: keys })
    }
}
