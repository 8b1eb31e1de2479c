//! The user's replaced keys, and which of their machines were stolen. The file `retired` has them, and no secret.
//!
//! What an old key can still do is not stored: [`review`] derives it from the list of grants. A thief has the old key too, so
//! only the user's own answers decide which machines the new key keeps.
//!
//! A machine that was removed with `--lost` counts as stolen without a question. A machine without an answer is not listed for the new key,
//! but its names stay, and `djdns status` asks about it until `djdns key replace --resume` has `--keep` or `--stolen`.
//!
//! A light copy cannot be searched for the old key's names. The user fetches the whole page, or clears it with `--keep PAGE`.

pub(crate) mod actions;
pub mod review;

use djdns_api::user_files::UserFile;
use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_os::clock;
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::ring::Keyring;
use crate::{Client, Result, pages::lookup, signing, user_files::lock::UserFilesLock};

/// The most old keys and lost machines that are remembered (choice: more than a person loses).
const REMEMBERED_MAX: usize = 16;
/// The most holders and attempts of one old key (choice: far more than one person has).
const ROWS_MAX: usize = 200;

/// The contents of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RetiredKeys {
    /// Oldest first.
    pub keys: Vec<RetiredKey>,
    /// The machines that the user has called lost on this machine.
    pub lost: Vec<PublicKey>,
    /// The lost machines whose place this machine takes in all pages.
    #[serde(default)]
    pub gone: Vec<GoneMachine>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GoneMachine {
    pub node: PublicKey,
    /// When the user said so.
    pub since: Timestamp,
    /// The pages from which it was removed without a further command.
    pub replaced_in: Vec<Id>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RetiredKey {
    pub old: PublicKey,
    pub new: PublicKey,
    pub needs_backup: bool,
    pub suspects: Vec<PossiblyStolenItem>,
    /// What was tried without being repeated, each with whether it was submitted.
    pub attempts: Vec<(Id, bool)>,
    /// A digest of the pages at the last review, and whether that review left nothing to do.
    pub reviewed: Option<(Id, bool)>,
}

/// A machine or a name of the old key's person, which a thief may have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PossiblyStolenItem {
    pub subject: SuspectKind,
    /// The machine's name, or else a name that it holds.
    pub label: String,
    /// Whether the old key has listed it as a machine.
    pub is_listed: bool,
    /// `None` until the user has answered.
    pub is_stolen: Option<bool>,
    /// Where the old key has listed the machine, and the new key has not yet.
    pub listings: Vec<MachineListing>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum SuspectKind {
    Machine(PublicKey),
    /// The page of a claimed name whose name key may be on any machine.
    Subpage(Id),
    /// An agent whose machine is unknown.
    Agent(Name),
    /// A page that cannot be searched, because only a light copy of it is here.
    LightCopy(Id),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MachineListing {
    pub page: Id,
    /// `None` for a machine that only seals for the user.
    pub name: Option<String>,
    pub is_sealing: bool,
}

impl RetiredKeys {
    /// `None` if the bytes are damaged.
    pub(crate) fn parse(bytes: &[u8]) -> Option<RetiredKeys> {
        rmp_serde::from_slice(bytes).ok()
    }

    /// Stores a key as the newest. Earlier keys that its old key has replaced now lead to its new key.
    fn insert(&mut self, key: RetiredKey) {
        for earlier in self.keys.iter_mut().filter(|earlier| earlier.new == key.old) {
            earlier.new = key.new;
            earlier.needs_backup = false;
            earlier.attempts.clear();
        }

        match self.keys.iter_mut().find(|known| known.old == key.old) {
            Some(known) => *known = key,
            None => self.keys.push(key),
        }
        self.keys.drain(..self.keys.len().saturating_sub(REMEMBERED_MAX));
    }
}

impl RetiredKey {
    /// Whether the last review has left nothing to do or to ask. A new review would search all pages.
    fn is_settled(&self) -> bool {
        let is_open = |suspect: &PossiblyStolenItem| match suspect.is_stolen {
            Some(is_stolen) => !is_stolen && !suspect.listings.is_empty(),
            None => true,
        };

        matches!(self.reviewed, Some((_, true)))
            && !self.needs_backup
            && !self.suspects.iter().any(is_open)
    }

    /// A key that has no successor yet.
    pub(crate) fn new(old: PublicKey) -> RetiredKey {
        RetiredKey {
            old,
            new: old,
            needs_backup: true,
            suspects: Vec::new(),
            attempts: Vec::new(),
            reviewed: None,
        }
    }
}

impl Client {
    /// Reads the file. A missing or damaged file is empty.
    pub(crate) fn retired_keys(&self) -> RetiredKeys {
        RetiredKeys::parse(&self.read_user_file(UserFile::Retired)).unwrap_or_default()
    }

    /// Adds the keys of a backup that the file lacks.
    pub(crate) fn add_retired_keys(&self, saved: RetiredKeys) -> Result<()> {
        self.update_retired_keys(|all| {
            for key in saved.keys {
                if all.keys.iter().all(|own| own.old != key.old) {
                    all.insert(key);
                }
            }
        })
    }

    fn update_retired_keys(&self, edit: impl FnOnce(&mut RetiredKeys)) -> Result<()> {
        let _lock = UserFilesLock::acquire_or_explain(&self.key_dir()?)?;
        let before = self.retired_keys();
        let mut after = before.clone();
        edit(&mut after);

        if after == before {
            return Ok(());
        }
        self.write_user_file(
            UserFile::Retired,
            &rmp_serde::to_vec_named(&after).unwrap_or_default(),
        )
    }

    pub(super) fn store_retired_key(&self, key: &RetiredKey) -> Result<()> {
        self.update_retired_keys(|all| all.insert(key.clone()))
    }

    /// Stores the result of work without the user, unless she has changed the key's row meanwhile.
    fn store_retired_if_unchanged(&self, read: &RetiredKey, key: &RetiredKey) -> Result<()> {
        self.update_retired_keys(|all| {
            if all.keys.contains(read) {
                all.insert(key.clone());
            }
        })
    }

    /// Remembers a machine that the user has called lost. The page's own list of removals is no proof, since a thief can sign it.
    pub(crate) fn remember_lost_machine(&self, node: PublicKey) -> Result<()> {
        self.update_retired_keys(|all| {
            all.lost.retain(|known| *known != node);
            all.lost.push(node);
            all.lost.drain(..all.lost.len().saturating_sub(REMEMBERED_MAX));
        })
    }

    /// Remembers that this machine takes the place of a lost machine.
    pub(crate) fn remember_gone_machine(&self, node: PublicKey) -> Result<()> {
        let since = clock::wall_clock_now();
        self.update_gone_machines(|all| {
            match all.iter_mut().find(|gone| gone.node == node) {
                Some(gone) => gone.since = since,
                None => all.push(GoneMachine { node, since, replaced_in: Vec::new() }),
            }
            all.drain(..all.len().saturating_sub(REMEMBERED_MAX));
        })
    }

    pub(crate) fn update_gone_machines(
        &self,
        edit: impl FnOnce(&mut Vec<GoneMachine>),
    ) -> Result<()> {
        self.update_retired_keys(|all| edit(&mut all.gone))
    }

    /// This machine's node key. Unlike its beacon, a draft has it also while the machine has no address.
    fn own_node_key(&mut self, author: &PublicKey) -> Option<PublicKey> {
        let pages = lookup::list_all_pages(self).ok()?;
        let mut drafts = pages.iter().filter_map(|page| {
            signing::fetch_draft_unchecked(self, &page.page_id.to_string(), author, Vec::new(), 0)
                .ok()
        });
        PublicKey::admit(drafts.next()?.node?).ok()
    }

    /// The names of the other machines that the newest key keeps.
    pub fn retained_machine_names(&mut self) -> Vec<String> {
        let Some(key) = self.retired_keys().keys.pop() else { return Vec::new() };
        let this = self.own_node_key(&key.old);

        let kept = key.suspects.into_iter().filter(|suspect| {
            suspect.is_listed
                && suspect.is_stolen == Some(false)
                && Some(&suspect.subject) != this.map(SuspectKind::Machine).as_ref()
        });
        kept.map(|suspect| suspect.label).collect()
    }

    /// Records that the keys with these names have a copy: a backup, or a recovery code.
    pub(crate) fn record_key_backup(&self, names: &[String]) {
        if self.retired_keys().keys.is_empty() {
            return;
        }

        let (mut saved, _) =
            Keyring::open(self).and_then(|ring| ring.load_all()).unwrap_or_default();
        saved.retain(|key| names.contains(&key.name));

        let stored = self.update_retired_keys(|all| {
            for retired in &mut all.keys {
                retired.needs_backup &= saved.iter().all(|key| key.file.public() != retired.new);
            }
        });
        if let Err(error) = stored {
            tracing::debug!("the backup is not remembered: {error}");
        }
    }
}
