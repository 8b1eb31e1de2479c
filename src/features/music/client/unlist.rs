//! Proposes to correct an album, or to remove its records from its page.

use std::collections::BTreeSet;

use djdns_base::util::message::message;
use djdns_client::{
    Client, ClientError, ProposeOptions, ProposedBatch, Result,
    propose::plan::{EditPlan, NameEdit},
};

use crate::{
    album::ListedAlbum,
    client::{catalog::find_music, listing::ProjectedPage},
    correction::AlbumCorrection,
    entries, layout,
    merge::MergedAlbum,
};

/// Proposes to remove an album, or one track of it.
pub(crate) fn unlist_music(
    client: &mut Client,
    name: &str,
    options: &ProposeOptions,
) -> Result<ProposedBatch> {
    let selection = find_music(client, name)?;
    if selection.is_album || !selection.album.is_listed() {
        return unlist_album(client, name, options);
    }

    let remove = selection.album.tracks.iter().map(|track| track.hash.to_string()).collect();
    correct_album(
        client,
        &selection.album.id.to_string(),
        &AlbumCorrection { remove, ..AlbumCorrection::default() },
        options,
    )
}

/// Proposes all changes of an album together.
pub(crate) fn correct_album(
    client: &mut Client,
    name: &str,
    correction: &AlbumCorrection,
    options: &ProposeOptions,
) -> Result<ProposedBatch> {
    let selection = find_music(client, name)?;
    if !selection.is_album {
        return Err(ClientError::refused(
            message!("`{name}` is a track").step("Name its album").joined(". "),
        ));
    }

    let row = selection.album;
    let plan = EditPlan::for_page(client, &row.page, options)?;
    let user = plan.author().ok_or(ClientError::UnexpectedResponse)?;
    let listing = ProjectedPage::read(client, &row.page, &user)?;
    let is_meant =
        |album: &ListedAlbum| album.owners.first().is_some_and(|owner| row.names.contains(owner));
    let Some(old) = entries::read_rewritable_albums(&listing.entries).into_iter().find(is_meant)
    else {
        return Err(ClientError::refused(format!(
            "`{}` cannot be corrected, because its records were written by hand, or its removal is proposed",
            row.title
        )));
    };

    let served =
        entries::read_rewritable_albums(&listing.served_entries()).into_iter().find(is_meant);
    let served = served.map_or_default(|album| album.items);

    let album = correction.apply(&old, &served).map_err(ClientError::refused)?;
    for track in old.items.iter().map(|item| &item.track) {
        if album.items.iter().all(|kept| kept.track.content != track.content) {
            client.show_note(format!("this change withdraws the track `{}`", track.title));
        }
    }
    if album.items.is_empty() {
        return unlist_album(client, &row.id.to_string(), options);
    }

    let changes = listing.compute_changes(
        &[MergedAlbum { album, ..MergedAlbum::default() }],
        &[],
        &BTreeSet::new(),
    );
    plan.change_names(client, &listing.build_name_edits(changes))
}

/// Proposes to delete the TRACK, ALBUM and TAGS records of an album. Other records at its names stay, and so do the
/// files.
pub fn unlist_album(
    client: &mut Client,
    name: &str,
    options: &ProposeOptions,
) -> Result<ProposedBatch> {
    let selection = find_music(client, name)?;
    if !selection.is_album {
        return Err(ClientError::refused(format!(
            "`{name}` is a track. Only a whole album can be unlisted"
        )));
    }
    let page = selection.album.page;
    let plan = EditPlan::for_page(client, &page, options)?;

    let mut edits = Vec::new();
    for owner in selection.album.names {
        edits.push(NameEdit::new(owner, |sets| {
            *sets = layout::replace_music_records(sets, Vec::new());
            Ok(())
        }));
    }
    plan.change_names(client, &edits)
}
