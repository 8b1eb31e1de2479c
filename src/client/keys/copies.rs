//! Remembers which keys need no reminder to make a copy, which keys are being replaced, and the names from requests to join.
//!
//! The file `recovery` in the key directory has these lists. It has no secret. Without it, the user is reminded again, and
//! completes a replacement with `djdns host`.

use djdns_api::user_files::UserFile;
use djdns_base::{id::Id, key::PublicKey};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::ring::Keyring;
use crate::{Client, Result, user_files::lock::UserFilesLock};

/// The contents of the file. All lists but the last two name only keys that the user has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryState {
    /// The keys that have a copy, or whose owner was reminded to make a copy.
    pub reminded: Vec<PublicKey>,
    pub replacements: Vec<PendingReplacement>,
    /// The page, the key and the name of each request to join that was signed before its page arrived.
    pub early_requests: Vec<(Id, PublicKey, String)>,
    /// The friends whose names djdns has stored at their admission. The user has not chosen these names.
    #[serde(default)]
    pub admitted: Vec<(PublicKey, String)>,
    /// The clubs to which the user has begun to return.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub returns: Vec<UnfinishedReturn>,
}

/// A proposal to replace a key of the user on one page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingReplacement {
    pub page: Id,
    pub old: PublicKey,
    pub new: PublicKey,
    /// The member's name, which the page forgets with the old key.
    pub name: Option<String>,
}

/// A club to which the user has begun to return.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnfinishedReturn {
    pub page: Id,
    pub name: Name,
    pub question: ReturnQuestion,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReturnQuestion {
    /// Whether her old machine is gone.
    OldMachine,
    /// Whether she is the member who has this name.
    Namesake(String),
}

impl RecoveryState {
    /// Adds the rows that are new.
    pub(crate) fn merge(&mut self, other: RecoveryState) {
        fn append_missing<T: PartialEq>(rows: &mut Vec<T>, mut more: Vec<T>) {
            more.retain(|row| !rows.contains(row));
            rows.extend(more);
        }
        append_missing(&mut self.reminded, other.reminded);
        append_missing(&mut self.replacements, other.replacements);
        append_missing(&mut self.early_requests, other.early_requests);
        append_missing(&mut self.admitted, other.admitted);
    }
}

/// `None` if the bytes are damaged.
pub(crate) fn parse_recovery_state(bytes: &[u8]) -> Option<RecoveryState> {
    // The strict codec refuses nil, which a replacement without a name has.
    rmp_serde::from_slice(bytes).ok()
}

/// Reads the file. A missing or damaged file is empty.
pub fn read_recovery_state(client: &Client) -> RecoveryState {
    parse_recovery_state(&client.read_user_file(UserFile::Recovery)).unwrap_or_default()
}

/// [`store_recovery_state`] for a change that only improves advice, or that a later command repeats. A failure is only logged.
pub(crate) fn update_recovery_state(client: &Client, edit: impl FnOnce(&mut RecoveryState)) {
    if let Err(error) = store_recovery_state(client, edit) {
        tracing::debug!("{error}");
    }
}

/// Changes the file.
pub(crate) fn store_recovery_state(
    client: &Client,
    edit: impl FnOnce(&mut RecoveryState),
) -> Result<()> {
    // Without the directory there is no key that a row could name.
    let Some(dir) = client.key_dir().ok().filter(|dir| dir.is_dir()) else { return Ok(()) };
    let _lock = UserFilesLock::acquire_or_explain(&dir)?;

    let before = read_recovery_state(client);
    let mut state = before.clone();
    edit(&mut state);
    if let Ok((keys, errors)) = Keyring::open(client).and_then(|ring| ring.load_all())
        && errors.is_empty()
    {
        let is_own = |key: &PublicKey| keys.iter().any(|own| own.file.public() == *key);
        state.reminded.retain(is_own);
        state.replacements.retain(|row| is_own(&row.new));
        state.early_requests.retain(|(_, key, _)| is_own(key));
    }
    if state != before {
        // The fields are named, because a file may lack some of the lists.
        let bytes = rmp_serde::to_vec_named(&state).unwrap_or_default();
        client.write_user_file(UserFile::Recovery, &bytes)?;
    }
    Ok(())
}

/// Records that a key has a copy, or that its owner was reminded.
pub fn stop_reminding(client: &Client, key: PublicKey) {
    update_recovery_state(client, |state| {
        if !state.reminded.contains(&key) {
            state.reminded.push(key);
        }
    });
}
