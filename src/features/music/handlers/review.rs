//! Groups changes of music records into albums. Records that belong to no album are counted.

use std::collections::{HashMap, HashSet};

use djdns_api::{
    change::EntryChange,
    features::music::review::{
        AlbumAction, AlbumChange, AlbumEdit, MusicChange, ProposedAlbum, ProposedSong,
    },
    limits::{REVIEW_PARTS_MAX, REVIEW_VALUES_MAX},
    totals::ChangeCounts,
};
use djdns_base::id::Id;
use djdns_governance::Governance;
use djdns_page::{
    entry::rdata_for_type,
    rdata::{Album, Track},
    record::RecordType,
};

use crate::{
    library::{AlbumRelease, Shelf, Song},
    limits::{REVIEW_COVER_BYTES_MAX, REVIEW_SONGS_MAX},
};

/// The albums that these changes add, change and remove.
pub(crate) fn summarize_album_changes(page: &Governance, entries: &[&EntryChange]) -> MusicChange {
    let entries: Vec<&EntryChange> = entries
        .iter()
        .copied()
        .filter(|entry| entry.changed_types().into_iter().any(RecordType::is_music))
        .collect();
    let name = page.page().name();
    let before =
        entries.iter().filter_map(|entry| Some((name, &entry.owner, entry.before.as_ref()?)));
    let before = Shelf::new(before);
    let after = Shelf::new(entries.iter().map(|entry| (name, &entry.owner, &entry.after)));

    let gone = before.releases().iter().filter(|old| after.find_release(&old.id).is_none());
    let differs = |new: &&AlbumRelease| before.find_release(&new.id) != Some(*new);
    let (changed, added): (Vec<&AlbumRelease>, Vec<&AlbumRelease>) = after
        .releases()
        .iter()
        .filter(differs)
        .partition(|new| before.find_release(&new.id).is_some());
    let gone: Vec<&AlbumRelease> = gone.collect();
    let albums = || gone.iter().chain(&changed).chain(&added);
    let album_change = |album: &&AlbumRelease| {
        let songs = album.songs.len();
        let action = match (before.find_release(&album.id), after.find_release(&album.id)) {
            (Some(old), Some(new)) => describe_album_edit(old, new),
            (Some(_), None) => AlbumAction::Remove { songs },
            (None, _) => AlbumAction::Add { songs },
        };
        AlbumChange { title: album.title.clone(), artist: album.artist.clone(), action }
    };
    let in_albums: HashSet<_> = albums().flat_map(|album| &album.owners).collect();
    let mut others = entries.iter().filter(|entry| !in_albums.contains(&entry.owner));
    let (stray_files, missing_songs) = count_records_outside_albums(&entries, &after);
    let playable = changed.iter().chain(&added).take(REVIEW_PARTS_MAX);
    MusicChange {
        names: entries.len(),
        albums: albums().take(REVIEW_PARTS_MAX).map(album_change).collect(),
        totals: ChangeCounts { added: added.len(), changed: changed.len(), removed: gone.len() },
        added_songs: added.iter().map(|album| album.songs.len()).sum(),
        other_names: others.next().map(|first| (first.owner.clone(), others.count())),
        stray_files,
        missing_songs,
        playable: playable.map(|album| to_proposed_album(album, &after)).collect(),
    }
}

fn describe_album_edit(old: &AlbumRelease, new: &AlbumRelease) -> AlbumAction {
    let only_in = |release: &AlbumRelease, other: &AlbumRelease| -> Vec<String> {
        let other: HashSet<Id> = other.songs.iter().map(|song| song.track.content).collect();
        let own = release.songs.iter().filter(|song| !other.contains(&song.track.content));
        own.map(|song| song.track.title.clone()).collect()
    };
    let mut added = only_in(new, old);
    let mut removed = only_in(old, new);

    let old_tracks: HashMap<Id, &Track> =
        old.songs.iter().rev().map(|song| (song.track.content, &song.track)).collect();
    let rename = |Song { track, .. }: &Song| {
        let known = old_tracks.get(&track.content)?;
        let label = |one: &Track| match known.artist == track.artist {
            true => one.title.clone(),
            false => format!("{} – {}", one.artist, one.title),
        };
        Some((label(known), label(track))).filter(|(before, after)| before != after)
    };
    let mut renamed: Vec<(String, String)> = new.songs.iter().filter_map(rename).collect();

    let songs = ChangeCounts { added: added.len(), changed: renamed.len(), removed: removed.len() };
    added.truncate(REVIEW_VALUES_MAX);
    removed.truncate(REVIEW_VALUES_MAX);
    renamed.truncate(REVIEW_VALUES_MAX);
    AlbumAction::Edit(Box::new(AlbumEdit {
        songs,
        added,
        removed,
        renamed,
        is_cover_new: old.cover != new.cover,
        old_title: (old.title != new.title).then(|| old.title.clone()),
        old_artist: (old.artist != new.artist).then(|| old.artist.clone()),
    }))
}

/// Counts the new records that the albums do not show: other files, and songs of albums that other entries list.
fn count_records_outside_albums(entries: &[&EntryChange], after: &Shelf) -> (usize, usize) {
    let shown = after.releases().iter().flat_map(|album| {
        album.songs.iter().map(|song| song.track.content).chain(previewable_cover(album, after))
    });
    let shown: HashSet<Id> = shown.collect();
    let new = |rtype: RecordType| {
        let of_entry = |entry: &&EntryChange| {
            let known: HashSet<&[u8]> =
                rdata_for_type(entry.known_before().as_slice(), rtype).collect();
            let new = rdata_for_type(entry.after.as_slice(), rtype)
                .filter(|record| !known.contains(record));
            new.map(<[u8]>::to_vec).collect::<Vec<_>>()
        };
        entries.iter().flat_map(of_entry).collect::<Vec<_>>()
    };
    let is_stray = |record: &&Vec<u8>| {
        Track::from_rdata(record).is_none_or(|track| !shown.contains(&track.content))
    };
    let files = new(RecordType::TRACK).iter().filter(is_stray).count();
    let albums = new(RecordType::ALBUM);
    let tracks =
        albums.iter().filter_map(|record| Album::from_rdata(record)).flat_map(|album| album.tracks);
    (files, tracks.filter(|content| after.track(content).is_none()).count())
}

/// The cover of an album, if it is a picture of a size that may be fetched without a click.
fn previewable_cover(album: &AlbumRelease, shelf: &Shelf) -> Option<Id> {
    album.cover.filter(|cover| {
        shelf.track(cover).is_some_and(|listed| {
            listed.track.media_type.starts_with("image/")
                && listed.track.size <= REVIEW_COVER_BYTES_MAX
        })
    })
}

fn to_proposed_album(album: &AlbumRelease, shelf: &Shelf) -> ProposedAlbum {
    let song = |Song { track, .. }: &Song| ProposedSong {
        content: track.content,
        title: track.title.clone(),
        artist: track.artist.clone(),
        seconds: track.duration,
    };
    ProposedAlbum {
        title: album.title.clone(),
        artist: album.artist.clone(),
        cover: previewable_cover(album, shelf),
        songs: album.songs.iter().take(REVIEW_SONGS_MAX).map(song).collect(),
        more: album.songs.len().saturating_sub(REVIEW_SONGS_MAX),
    }
}
