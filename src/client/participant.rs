//! The identity that signs for a page.

use super::{
    Client, ClientError, Result,
    keys::ring::{Keyring, StoredKey},
    signing,
};
use crate::{
    api::calls,
    control::{
        report::PetitionReport,
        states::{OperationState, PetitionState},
    },
    key::SecretKey,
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
    signing::signer(client, name.or(found.as_deref()))
}

/// The user's keys that are participants of a page.
///
/// # Errors
/// When the keys cannot be read, or the page is not here.
pub(crate) fn members(client: &mut Client, page: &str) -> Result<Vec<StoredKey>> {
    let (keys, _) = Keyring::open(client)?.all()?;
    let mut members = Vec::new();
    for key in keys {
        let draft = signing::drafted(client, page, &key.file.public(), Vec::new(), 0)?;
        if draft.takes_part {
            members.push(key);
        }
    }
    Ok(members)
}

/// A request to join a page that its participants have not decided yet.
///
/// # Errors
/// When petitions cannot be read.
pub(crate) fn waiting(
    client: &mut Client,
    page_id: &str,
    is_author: impl Fn(&str) -> bool,
) -> Result<Option<PetitionReport>> {
    let own = client.call(calls::own_petitions())?;
    let waits = |one: &PetitionReport| {
        let operation = one.operation_state.as_deref().and_then(OperationState::parse);
        let is_open = match PetitionState::parse(&one.state) {
            Some(PetitionState::Waiting | PetitionState::OnItsWay) => true,
            Some(PetitionState::TakenUp) => {
                matches!(operation, Some(OperationState::Open | OperationState::Passed))
            }
            _ => false,
        };
        one.page_id == page_id && one.joins_as.is_some() && is_open && is_author(&one.author)
    };
    Ok(own.into_iter().find(waits))
}

/// The name of the one participant among several keys. `None`: the user has no choice.
fn only_participant(client: &mut Client, page: &str) -> Result<Option<String>> {
    let all = Keyring::open(client)?.names()?;
    if all.len() < 2 {
        return Ok(None);
    }
    let mut members: Vec<String> = members(client, page)?.into_iter().map(|key| key.name).collect();
    // A passphrase may be asked for next, and no connection should be open meanwhile.
    client.disconnect();
    match &members[..] {
        [_] => Ok(members.pop()),
        [] => Err(ClientError::refused(format!(
            "none of your keys is a participant of {page}: {}\nTo sign with another key, name it with --as",
            all.join(", ")
        ))),
        _ => Err(ClientError::AmbiguousSigner { page: page.to_owned(), keys: members }),
    }
}
