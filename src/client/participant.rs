//! The identity that signs for a page.

use super::{
    Client, ClientError, Petition, PetitionState, ProposalState, Result,
    keys::ring::{Keyring, StoredKey},
    signing,
};
use crate::{
    clock,
    control::calls,
    id::Id,
    key::{PublicKey, SecretKey},
    limits::CONTROL_IDLE,
};

/// The secret key that `--as` names, or the user's only key that is a participant of the page.
///
/// # Errors
/// When none or several of the user's keys are participants; else as [`signing::signer`].
pub(crate) fn signer(client: &mut Client, page: &str, name: Option<&str>) -> Result<SecretKey> {
    let found = match name {
        Some(_) => None,
        None => only_participant(client, page)?,
    };

    // The user may take long to type a passphrase, and the daemon closes an idle connection.
    let asked = clock::tick();
    let key = signing::signer(client, name.or(found.as_deref()))?;
    if clock::tick().since(asked) > CONTROL_IDLE / 2 {
        client.disconnect();
    }
    Ok(key)
}

/// The user's keys that are participants of a page.
///
/// # Errors
/// When the keys cannot be read, or the page is not here.
pub(crate) fn members(client: &mut Client, page: &str) -> Result<Vec<StoredKey>> {
    let (keys, _) = Keyring::open(client)?.all()?;
    if keys.is_empty() {
        return Ok(keys);
    }

    let authors = keys.iter().map(|key| (page.to_owned(), key.file.public().raw())).collect();
    let drafts = client.call(calls::drafts(authors))?;

    let mut members = Vec::new();
    for (key, draft) in keys.into_iter().zip(drafts) {
        if draft?.takes_part {
            members.push(key);
        }
    }
    Ok(members)
}

/// A request to join a page that its participants have not decided yet, by `author` or by any of this machine's keys.
///
/// # Errors
/// When petitions cannot be read.
pub(crate) fn waiting(
    client: &mut Client,
    page: Id,
    author: Option<PublicKey>,
) -> Result<Option<Petition>> {
    let waits = |one: &Petition| {
        let is_voted_on = one.state == PetitionState::TakenUp
            && matches!(one.proposal_state, Some(ProposalState::Open | ProposalState::Passed));
        let is_meant = one.page_id == page && author.is_none_or(|author| author == one.author);
        is_meant && one.joins_as.is_some() && (one.is_pending() || is_voted_on)
    };
    Ok(client.own_petitions()?.into_iter().find(waits))
}

/// The name of the one participant among several keys. `None`: the user has no choice.
fn only_participant(client: &mut Client, page: &str) -> Result<Option<String>> {
    let all = Keyring::open(client)?.names()?;
    if all.len() < 2 {
        return Ok(None);
    }
    let mut members: Vec<String> = members(client, page)?.into_iter().map(|key| key.name).collect();
    // A passphrase may be asked for next, and other commands should not wait for it.
    client.release_data_dir();
    match &members[..] {
        [_] => Ok(members.pop()),
        [] => Err(ClientError::refused(format!(
            "none of your keys is a participant of {page}: {}\nTo sign with another key, name it with --as",
            all.join(", ")
        ))),
        _ => Err(ClientError::AmbiguousSigner { page: page.to_owned(), keys: members }),
    }
}
