//! Stores music, and proposes its records.

use std::{collections::BTreeSet, path::PathBuf};

use djdns_api::text::display_domain;
use djdns_base::{
    id::Id,
    util::{
        message::{Message, message, step},
        plural::{format_count, singular_or_plural, size},
    },
};
use djdns_client::{
    Client, ClientError, NoteKind, ProposeOptions, ProposedBatch, Result, Risk,
    propose::{
        batch::format_first_names,
        plan::{EditPlan, count_free_slots},
    },
};
use djdns_os::clock;
use djdns_page::{rdata, rdata::Style, zonefile::TTL_DEFAULT};

use super::{
    catalog::format_duration,
    files,
    folders::{self, GroupedFiles},
    listing::{AlbumChangeSet, ProjectedPage},
    storing::{self, format_album_heading},
};
use crate::{
    album::{AlbumTrack, ListedAlbum},
    api::MusicNote,
    entries,
    entries::RecordsByName,
    grouping::{AlbumFile, normalize_title},
    layout,
    merge::{MergedAlbum, merge_into_albums},
};

/// Replaced tracks that are named, except in a dry run (choice: a screenful).
const NAMED_REPLACEMENTS_MAX: usize = 40;

/// Options of [`add_music`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct AddOptions {
    /// The signing key and the proposer's vote.
    pub propose: ProposeOptions,
    /// Only compares. Nothing is stored or proposed, and no key is unlocked.
    pub dry_run: bool,
    /// Consents to replacing listed tracks.
    pub yes: bool,
    /// Whether a new album that has the songs of a listed album needs consent.
    pub(crate) asks_about_twins: bool,
}

/// Stores music files, and proposes to list them in a page. Folders are searched, and notes name the tracks.
pub fn add_music(
    client: &mut Client,
    page: &str,
    paths: &[PathBuf],
    options: &AddOptions,
) -> Result<Option<ProposedBatch>> {
    // First, because it may ask for a passphrase, and no connection should be open meanwhile.
    let dry_run = options.dry_run;
    let plan = match dry_run {
        true => EditPlan::dry_run(client, page, &options.propose)?,
        false => EditPlan::for_page(client, page, &options.propose)?,
    };
    let user = plan.author().or_else(|| Some(djdns_demo::key(djdns_demo::NAMES[0])?.public()));
    let user = user.ok_or(ClientError::UnexpectedResponse)?;
    let files = files::find_music_files(client, paths)?;
    let now = clock::now();

    let listing = ProjectedPage::read(client, page, &user)?;
    let listed = entries::read_rewritable_albums(&listing.entries);
    let titles = listed.iter().flat_map(ListedAlbum::titles).map(normalize_title).collect();
    let mut found = folders::group_into_albums(client, paths, files, &titles, now);
    storing::guess_hashes_from_listed(client, &mut found, &listed);
    report_albums_that_fit(client, &plan, &listing, &listed, &found)?;
    storing::store_files(client, &mut found, dry_run)?;

    // Storing can take hours, and the page may have changed.
    let listing = ProjectedPage::read(client, page, &user)?;
    let mut albums = listing.merge_files(&found.groups);
    let mut own = storing::store_covers(client, &found, &mut albums, dry_run, now)?;
    own.extend(added_files(&found.groups).map(|file| file.track.content));
    let changes = listing.compute_changes(&albums, &found.groups, &own);
    report_related_albums(client, page, &albums, &changes);
    if changes.albums.is_empty() && changes.equal.is_empty() {
        if changes.including.is_empty() {
            client.show_note(format!(
                "{} already lists all of this music",
                display_domain(&listing.name)
            ));
        }
        return Ok(None);
    }
    if options.asks_about_twins {
        confirm_twins(client, &albums, &listed)?;
    }
    confirm_replacements(client, &albums, options)?;
    plan.change_names(client, &listing.build_name_edits(changes)).map(Some)
}

/// Stores and serves music files without proposing them. Returns their records as lines of a zone file.
pub fn store_music(client: &mut Client, paths: &[PathBuf]) -> Result<Vec<String>> {
    let files = files::find_music_files(client, paths)?;
    let now = clock::now();
    let mut found = folders::group_into_albums(client, paths, files, &BTreeSet::new(), now);
    storing::store_files(client, &mut found, false)?;
    let mut albums = merge_into_albums(Vec::new(), &found.groups);
    storing::store_covers(client, &found, &mut albums, false, now)?;
    let names = entries::assign_album_names(&RecordsByName::new(), &albums, &found.groups);
    let mut lines = Vec::new();
    for (merged, owners) in albums.iter().zip(names) {
        let Some(first) = owners.first() else { continue };
        for (owner, records) in
            owners.iter().zip(layout::encode_album_records(&merged.album, first))
        {
            for (rtype, data) in records {
                let mut line = format!("{owner} {TTL_DEFAULT} {rtype}");
                rdata::write_text(rtype, &data, Style::Mnemonic, &mut line);
                lines.push(line);
            }
        }
    }
    Ok(lines)
}

fn added_files(groups: &[Vec<AlbumFile>]) -> impl Iterator<Item = &AlbumFile> {
    groups.iter().flatten().filter(|file| file.is_added)
}

/// Says how many albums fit in the free slots and on the disk, before any file is stored.
fn report_albums_that_fit(
    client: &mut Client,
    plan: &EditPlan,
    listing: &ProjectedPage,
    listed: &[ListedAlbum],
    found: &GroupedFiles,
) -> Result<()> {
    let known: BTreeSet<Id> =
        listed.iter().flat_map(|album| &album.items).map(|item| item.track.content).collect();
    let albums = listing.merge_files(&found.groups);
    let changed = listing.compute_changes(&albums, &found.groups, &BTreeSet::new()).albums;
    let slots = count_free_slots(client, plan, changed.iter().map(Vec::len).sum())?;
    let fitting = count_that_fit(changed.iter().map(|album| album.len() as u64), slots.fits as u64);
    if albums.len() > 1 {
        let bytes: u64 = added_files(&found.groups).map(|file| file.track.size).sum();
        let tracks = format_count(added_files(&found.groups).count(), "track");
        let state = match changed.len() {
            0 => String::new(),
            count if count == albums.len() => String::new(),
            count => format!(
                ". {count} {} new or changed",
                singular_or_plural(count, "album is", "albums are")
            ),
        };
        let all_fit = match fitting == changed.len() && fitting > 1 {
            true => format!(". All {fitting} fit in your free slots"),
            false => String::new(),
        };
        let albums = albums.len();
        client.show_note(format!(
            "found {albums} albums with {tracks} ({}){state}{all_fit}",
            size(bytes)
        ));
    }
    if let Some(raise) = slots.raise {
        client.show_note(
            message!(
                "{fitting} of {} {} in your free slots, and can be proposed now",
                format_count(changed.len(), "album"),
                singular_or_plural(fitting, "fits", "fit")
            )
            .step(raise.step("To get more slots: ")),
        );
    }
    let new_bytes = |merged: &MergedAlbum| -> u64 {
        let tracks = merged.album.items.iter().map(|item| &item.track);
        tracks.filter(|track| !known.contains(&track.content)).map(|track| track.size).sum()
    };
    let needed: u64 = albums.iter().map(new_bytes).sum();
    let free = listing.free_bytes;
    if free < needed {
        client.warn(
            message!(
                "the new files need {}, and the storage limit leaves {}: enough for {}",
                size(needed),
                size(free),
                format_count(count_that_fit(albums.iter().map(new_bytes), free), "album")
            )
            .step("Unless the files are already stored, raise `max-size` in [content] of the configuration first"),
        );
    }
    Ok(())
}

/// How many of the first sizes fit in a capacity together.
fn count_that_fit(sizes: impl Iterator<Item = u64>, capacity: u64) -> usize {
    let left =
        sizes.scan(capacity, |left, size| left.checked_sub(size).inspect(|now| *left = *now));
    left.count()
}

fn album_heading(album: &ListedAlbum) -> String {
    format_album_heading(&album.title, &album.artist, &album.date)
}

/// Names the albums that stay apart from a namesake or are joined, and the open proposals that matter.
fn report_related_albums(
    client: &Client,
    page: &str,
    albums: &[MergedAlbum],
    changes: &AlbumChangeSet,
) {
    let apart = albums.iter().filter(|merged| merged.has_namesake);
    let apart: Vec<String> = apart.map(|merged| format!("`{}`", merged.album.title)).collect();
    if !apart.is_empty() {
        client.show_hint(MusicNote::ListedApart {
            titles: format_first_names(apart.iter().map(String::as_str)),
        });
    }
    let joined = albums.iter().filter(|merged| merged.joined > 0);
    let joined: Vec<String> = joined.map(|merged| format!("`{}`", merged.album.title)).collect();
    if !joined.is_empty() {
        client.show_hint(format!(
            "tracks that are listed separately are joined into one album: {}",
            format_first_names(joined.iter().map(String::as_str))
        ));
    }
    if let Some(proposals) = format_first_ids(&changes.including) {
        client.show_note(MusicNote::PartlyProposed { page: page.to_owned(), proposals });
    }
    if let Some(proposals) = format_first_ids(&changes.awaited) {
        let note = MusicNote::BuildsOnProposals { page: page.to_owned(), proposals };
        client.show_note_of_kind(NoteKind::Result, note);
    }
}

fn format_first_ids<'i>(ids: impl IntoIterator<Item = &'i Id>) -> Option<String> {
    let ids: Vec<String> = ids.into_iter().map(Id::short).collect();
    (!ids.is_empty()).then(|| format_first_names(ids.iter().map(String::as_str)))
}

/// Gets consent to a new album whose files were probably tagged again to correct a listed album.
fn confirm_twins(client: &Client, albums: &[MergedAlbum], listed: &[ListedAlbum]) -> Result<()> {
    let songs = |album: &ListedAlbum| -> BTreeSet<(String, u32)> {
        album
            .items
            .iter()
            .map(|item| (normalize_title(&item.track.title), item.track.duration))
            .collect()
    };
    let listed: Vec<_> = listed.iter().map(|album| (album, songs(album))).collect();
    let mut lines = Vec::new();
    for new in albums.iter().map(|merged| &merged.album).filter(|album| album.owners.is_empty()) {
        let own = songs(new);
        let twin = listed
            .iter()
            .find(|(_, other)| 2 * own.intersection(other).count() > own.len().max(other.len()));
        lines.extend(twin.map(|(twin, _)| {
            format!("“{}” has the songs of “{}”, which is listed already", new.title, twin.title)
        }));
    }
    if lines.is_empty() {
        return Ok(());
    }

    let facts = Message::new(lines.join("\n"))
        .step("To correct a title, open that album under Music, and choose “Correct the title, or remove songs”");
    client.require_consent(&Risk::new(facts, "Add it as a second album?"), false)
}

/// Names the tracks that are replaced, and gets consent.
fn confirm_replacements(
    client: &Client,
    albums: &[MergedAlbum],
    options: &AddOptions,
) -> Result<()> {
    let count: usize = albums.iter().map(|merged| merged.replaced.len()).sum();
    if count == 0 {
        return Ok(());
    }
    let track = |item: &AlbumTrack| {
        let track = &item.track;
        let hash = item.track.content.to_string();
        format!("{} ({}, {})", track.title, format_duration(track.duration), &hash[..12])
    };
    let mut lines = Vec::new();
    for MergedAlbum { album, replaced, .. } in albums {
        let has_discs = album.items.iter().flat_map(|item| &item.details).any(|d| d.place.disc > 1);
        for (old, new) in replaced {
            let place = new.details.as_ref().filter(|details| details.place.number > 0);
            let place = place
                .map(|details| format!(", track {}", details.place.format_label(has_discs, 0)));
            let album = album_heading(album);
            let place = place.unwrap_or_default();
            lines.push(format!("  {album}{place}: {} -> {}", track(old), track(new)));
        }
    }
    let mut more = None;
    if !options.dry_run && count > NAMED_REPLACEMENTS_MAX {
        lines.truncate(NAMED_REPLACEMENTS_MAX);
        more = Some(
            step!(("  and {} more; ", count - NAMED_REPLACEMENTS_MAX) {"--dry-run"} " shows all"),
        );
    }
    let text = message!("{} would be replaced:", format_count(count, "track"))
        .cause(lines.join("\n"))
        .step(more);
    let is_given = options.dry_run || options.yes;
    if is_given {
        client.show_note_of_kind(NoteKind::Result, &text);
    }
    client.require_consent(&Risk::new(text, "Propose this?"), is_given)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_albums_fit() {
        assert_eq!(count_that_fit([1, 1, 3, 1].into_iter(), 4), 2);
        assert_eq!(count_that_fit([1, 1].into_iter(), 2), 2);
        assert_eq!(count_that_fit([5].into_iter(), 4), 0);
    }
}
