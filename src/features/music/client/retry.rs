//! Finds the albums in a failed proposal, and repeats their changes on the albums that the page lists now.

use std::collections::BTreeSet;

use djdns_client::{
    Client, ClientError, Result,
    hooks::RepeatedEdits,
    propose::{diff::EntryDiff, plan::EditPlan},
};
use djdns_page::{delta::EntryDelta, entry::RecordSet, name::Owner};

use super::listing::ProjectedPage;
use crate::{
    album::ListedAlbum,
    entries::{RecordsByName, read_rewritable_albums},
    grouping::normalize_title,
    intent::AlbumIntent,
    layout,
    merge::MergedAlbum,
};

pub(crate) fn repeat_album_edits(
    client: &mut Client,
    plan: &EditPlan,
    edits: &mut [(Owner, EntryDelta)],
) -> Result<RepeatedEdits> {
    let intents = take_album_intents(edits);
    if intents.is_empty() {
        return Ok(RepeatedEdits::default());
    }

    // A retry waits for no other member's proposal, but it must not drop her own.
    let user = plan.author().ok_or(ClientError::UnexpectedResponse)?;
    let mut listing = ProjectedPage::read(client, &plan.page.selector, &user)?;
    listing.retain_proposals(&|open| {
        let mut all = open.by_user.iter().chain(&open.by_others);
        !open.by_user.is_empty() && !all.any(|id| plan.retried.contains_key(id))
    });
    let listed = read_rewritable_albums(&listing.entries);

    let mut replaced = Vec::new();
    let mut albums = Vec::new();
    let mut removals = Vec::new();
    for intent in &intents {
        let present = find_present_album(intent, &listed, &listing.entries);
        let album = intent.repeat(&present, &mut replaced);
        if !album.items.is_empty() {
            albums.push(MergedAlbum { album, ..MergedAlbum::default() });
        } else if !present.items.is_empty() {
            let clear = |owner: Owner| {
                let before = listing.entries.get(&owner).cloned().unwrap_or_default();
                EntryDiff {
                    owner,
                    after: layout::replace_music_records(&before, Vec::new()),
                    before,
                }
            };
            removals.push(present.owners.into_iter().map(clear).collect());
        }
    }

    let mut changes = listing.compute_changes(&albums, &[], &BTreeSet::new());
    changes.albums.append(&mut removals);
    Ok(RepeatedEdits { edits: listing.build_name_edits(changes), replaced })
}

/// The changes of albums, whose records leave the edits. Music that was written by hand stays in them.
fn take_album_intents(edits: &mut [(Owner, EntryDelta)]) -> Vec<AlbumIntent> {
    let mut before = RecordsByName::new();
    let mut after = RecordsByName::new();
    for (owner, delta) in edits.iter().filter(|(_, it)| it.types().iter().any(|it| it.is_music())) {
        before.entry(owner.clone()).or_insert_with(|| delta.before.clone());
        after.insert(owner.clone(), delta.after.clone());
    }

    let mut old_albums = read_rewritable_albums(&before);
    let mut intents = Vec::new();
    for new in read_rewritable_albums(&after) {
        let place = new.owners.iter().find_map(|owner| find_album_at(&old_albums, owner));
        let old = place.map_or_default(|place| old_albums.remove(place));
        intents.push(AlbumIntent { before: old, after: new });
    }

    // An album may have been joined to another.
    let kept: Vec<Owner> = intents.iter().flat_map(|it| it.after.owners.clone()).collect();
    let is_free = |owner: &Owner| kept.contains(owner) || !has_music(after.get(owner));
    for old in old_albums.into_iter().filter(|old| old.owners.iter().all(is_free)) {
        intents.push(AlbumIntent { before: old, after: ListedAlbum::default() });
    }

    let taken: BTreeSet<&Owner> =
        intents.iter().flat_map(|it| it.before.owners.iter().chain(&it.after.owners)).collect();
    for (_, delta) in edits.iter_mut().filter(|(owner, _)| taken.contains(owner)) {
        delta.before.retain(|set| !set.rtype.is_music());
        delta.after.retain(|set| !set.rtype.is_music());
    }
    intents
}

/// The album that a change means. If it is not listed, the result has no songs, and the proposed names if they are free.
fn find_present_album(
    intent: &AlbumIntent,
    listed: &[ListedAlbum],
    entries: &RecordsByName,
) -> ListedAlbum {
    let AlbumIntent { before, after } = intent;
    let is_new = before.owners.is_empty();
    let names = if is_new { &after.owners } else { &before.owners };

    // Another album can have taken the name of a new one.
    let has_title = |title: &str| normalize_title(title) == normalize_title(&after.title);
    let found = names.iter().find_map(|owner| find_album_at(listed, owner)).map(|at| &listed[at]);
    if let Some(album) = found.filter(|album| !is_new || album.titles().any(has_title)) {
        return album.clone();
    }

    let owners = after.owners.iter().take_while(|owner| !has_music(entries.get(*owner)));
    ListedAlbum { owners: owners.cloned().collect(), ..ListedAlbum::default() }
}

fn find_album_at(albums: &[ListedAlbum], owner: &Owner) -> Option<usize> {
    albums.iter().position(|album| album.owners.contains(owner))
}

fn has_music(sets: Option<&Vec<RecordSet>>) -> bool {
    sets.into_iter().flatten().any(|set| set.rtype.is_music())
}
