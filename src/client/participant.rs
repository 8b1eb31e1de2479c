//! The identity that signs for a page.

use djdns_api::control::calls;
use djdns_base::{
    key::{PublicKey, SecretKey},
    util::message::{message, step},
};

use super::{
    Client, ClientError, Result,
    keys::ring::{Keyring, StoredKey},
    signing,
};

/// The secret key that `--as` names, or the user's only key that is a participant of the page.
///
/// # Errors
/// When none or several of the user's keys are participants; else as [`signing::unlock_signer`].
pub fn unlock_participant_key(
    client: &mut Client,
    page: &str,
    name: Option<&str>,
) -> Result<SecretKey> {
    let found = match name {
        Some(_) => None,
        None => sole_participant_key_name(client, page)?,
    };

    signing::unlock_signer(client, name.or(found.as_deref()))
}

/// The public half of [`signer`], which needs no passphrase.
pub(crate) fn identity(client: &mut Client, page: &str, name: Option<&str>) -> Result<PublicKey> {
    let found = match name {
        Some(_) => None,
        None => sole_participant_key_name(client, page)?,
    };
    signing::signer_public_key(client, name.or(found.as_deref()))
}

/// The user's keys that are participants of a page.
///
/// # Errors
/// When the keys cannot be read, or the page is not here.
pub fn own_participant_keys(client: &mut Client, page: &str) -> Result<Vec<StoredKey>> {
    let (keys, _) = Keyring::open(client)?.load_all()?;
    if keys.is_empty() {
        return Ok(keys);
    }

    let authors = keys.iter().map(|key| (page.to_owned(), key.file.public().raw())).collect();
    let drafts = client.call(calls::PrepareDrafts { authors })?;

    let mut members = Vec::new();
    for (key, draft) in keys.into_iter().zip(drafts) {
        if draft?.takes_part {
            members.push(key);
        }
    }
    Ok(members)
}

/// The name of the one participant among several keys. `None`: the user has no choice.
fn sole_participant_key_name(client: &mut Client, page: &str) -> Result<Option<String>> {
    let all = Keyring::open(client)?.names()?;
    if all.len() < 2 {
        return Ok(None);
    }
    let mut members: Vec<String> =
        own_participant_keys(client, page)?.into_iter().map(|key| key.name).collect();
    match &members[..] {
        [_] => Ok(members.pop()),
        [] => Err(ClientError::refused(
            message!("none of your keys is a participant of {page}: {}", all.join(", "))
                .step(step!("To sign with another key, name it with " {"--as"})),
        )),
        _ => Err(ClientError::AmbiguousSigner { page: page.to_owned(), keys: members }),
    }
}
