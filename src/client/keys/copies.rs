//! Remembers which keys need no reminder to make a copy, which keys are being replaced, and the names in early requests to join.
//!
//! The file `recovery` in the key directory has these lists. It has no secret. Without it, the user is reminded again, and
//! completes a replacement with `djdns host`.

use std::{fs, path::PathBuf, sync::Mutex};

use serde::{Deserialize, Serialize};

use super::ring::Keyring;
use crate::{
    client::{
        Client,
        input::{self, Limit},
    },
    id::Id,
    key::PublicKey,
    limits::TEXT_FILE_BYTES_MAX,
    os::file_system,
    page::codec,
    util::mutex::lock,
};

/// Held while the file is changed. The console uses it from several threads.
static FILE: Mutex<()> = Mutex::new(());

/// The contents of the file. The lists name only keys that the user has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RecoveryState {
    /// The keys that have a copy, or whose owner was reminded to make a copy.
    pub reminded: Vec<PublicKey>,
    pub replacements: Vec<PendingReplacement>,
    /// The page, the key and the name of each request to join that was signed before its page arrived.
    pub early_requests: Vec<(Id, PublicKey, String)>,
}

/// A proposal to replace a key of the user on one page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PendingReplacement {
    pub page: Id,
    pub old: PublicKey,
    pub new: PublicKey,
    /// The member's name, which the page forgets with the old key.
    pub name: Option<String>,
}

fn path(client: &Client) -> Option<PathBuf> {
    Some(client.key_dir().ok()?.join("recovery"))
}

/// Reads the file. A missing or damaged file is empty.
pub(crate) fn read(client: &Client) -> RecoveryState {
    let limit = Limit { bytes: TEXT_FILE_BYTES_MAX, of: "the recovery state", remedy: "Delete it" };
    let bytes = path(client).and_then(|path| input::read_file(&path, limit).ok());
    bytes.and_then(|bytes| codec::decode(&bytes, bytes.len()).ok()).unwrap_or_default()
}

/// Changes the file. A failure is only logged.
pub(crate) fn change(client: &Client, edit: impl FnOnce(&mut RecoveryState)) {
    let _file = lock(&FILE);
    let before = read(client);
    let mut state = before.clone();
    edit(&mut state);
    if let Ok((keys, errors)) = Keyring::open(client).and_then(|ring| ring.all())
        && errors.is_empty()
    {
        let is_own = |key: &PublicKey| keys.iter().any(|own| own.file.public() == *key);
        state.reminded.retain(is_own);
        state.replacements.retain(|row| is_own(&row.new));
        state.early_requests.retain(|(_, key, _)| is_own(key));
    }
    let Some(path) = path(client).filter(|_| state != before) else { return };
    let new = path.with_extension("new");
    let written =
        fs::write(&new, codec::encode(&state)).and_then(|()| file_system::rename(&new, &path));
    if let Err(error) = written {
        tracing::debug!(%error, "{} cannot be written", path.display());
    }
}

/// Records that a key has a copy, or that its owner was reminded.
pub(crate) fn stop_reminding(client: &Client, key: PublicKey) {
    change(client, |state| {
        if !state.reminded.contains(&key) {
            state.reminded.push(key);
        }
    });
}
