//! Requests the differences between a page and its whole zone file, as a job does after each commit (G13).

use std::path::Path;

use super::{RequestOptions, changes};
use crate::{
    client::{
        Client, Petition, ProposeOptions, Result,
        propose::{apply::Import, diff::Differing, hosts::Ending, plan::Plan},
        signing,
    },
    governance::petition::{
        edit::Edit,
        request::{Wanted, ZONE_FILE, is_zone_file},
    },
    id::Id,
    key::SecretKey,
};

/// Returns `None` if the page equals the file. The request replaces the key's earlier requests of this kind.
pub(crate) fn request_zone(
    client: &mut Client,
    page: &str,
    file: &Path,
    text: &[u8],
    options: &RequestOptions,
) -> Result<Option<Petition>> {
    let key = signing::signer(client, options.key.as_deref())?;
    let draft = client.draft_request(page, &key, Vec::new())?;
    let plan = Plan::with_key(client, page, &key, &ProposeOptions::default())?;

    let mut wanted = Vec::new();
    for Differing { owner, before, after } in
        (Import { file, text, prune: false, ending: Ending::LeaveOut })
            .compare(client, &plan)?
            .entries
    {
        if before != after {
            wanted.push(Wanted { owner, edit: Edit::between(&before, &after, false), sets: after });
        }
    }

    // An outdated request must not be granted, also if this file has too many changes.
    let equal = withdraw_earlier(client, draft.page, &key, &wanted)?;
    changes::check_count(wanted.len())?;
    if equal.is_some() || wanted.is_empty() {
        return Ok(equal);
    }

    let message = format!("{ZONE_FILE} {}", options.message);
    client.send_many(page, &key, message.trim_end(), &wanted).map(Some)
}

/// Withdraws the undecided requests for earlier files. Returns the request that asks for `wanted` already.
fn withdraw_earlier(
    client: &mut Client,
    page: Id,
    key: &SecretKey,
    wanted: &[Wanted],
) -> Result<Option<Petition>> {
    let mut equal = None;
    for request in client.own_petitions()? {
        let is_own = request.page_id == page && request.author == key.public();
        if !is_own || !is_zone_file(&request.message) || !request.can_be_withdrawn() {
            continue;
        }

        if equal.is_none() && asks_for(client, &request, wanted) {
            equal = Some(request);
        } else {
            client.withdraw_request_with(&request, key)?;
            client.note(format!("withdrew the request {} for an earlier file", request.id.short()));
        }
    }
    Ok(equal)
}

fn asks_for(client: &mut Client, request: &Petition, wanted: &[Wanted]) -> bool {
    let Ok((_, parts)) = client.signed_request(&request.id.to_string()) else { return false };

    parts.len() == wanted.len()
        && parts.iter().zip(wanted).all(|(part, wanted)| {
            let asking = part.asking();
            asking.owner == wanted.owner
                && asking.sets == wanted.sets
                && Edit::read(asking).1.as_ref() == Some(&wanted.edit)
        })
}
