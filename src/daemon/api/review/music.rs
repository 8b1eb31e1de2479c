//! Describes changes of music records as albums. Records that belong to no album are counted.

use std::collections::{HashMap, HashSet};

use super::records::{self, quoted};
use crate::{
    control::{
        review::{ProposedAlbum, ProposedSong},
        sentence::{Clause, Description, Text, count, words},
    },
    governance::Governance,
    id::Id,
    limits::{REVIEW_COVER_BYTES_MAX, REVIEW_PARTS_MAX, REVIEW_SONGS_MAX},
    music::{
        album::{MUSIC_TYPES, data},
        library::{Release, Shelf, Song},
    },
    node::log::versions::Changed,
    page::{
        entry::RecordSets,
        rdata::{Album, Track},
        record::RecordType,
    },
};

pub(super) fn is_music(rtype: RecordType) -> bool {
    MUSIC_TYPES.contains(&rtype)
}

/// The albums that these changes add, change and remove, and the first albums that can be played.
pub(super) fn describe<'c>(
    page: &Governance,
    entries: impl Iterator<Item = &'c Changed>,
) -> (Description, Vec<ProposedAlbum>) {
    let entries: Vec<&Changed> =
        entries.filter(|one| records::changed_types(one).into_iter().any(is_music)).collect();
    let name = page.page().name();
    let before = entries.iter().filter_map(|one| Some((name, &one.owner, one.before.as_ref()?)));
    let before = Shelf::new(before);
    let after = Shelf::new(entries.iter().map(|one| (name, &one.owner, &one.after)));

    let gone = before.releases().iter().filter(|old| after.release(&old.id).is_none());
    let differs = |new: &&Release| before.release(&new.id) != Some(*new);
    let (changed, added): (Vec<&Release>, Vec<&Release>) =
        after.releases().iter().filter(differs).partition(|new| before.release(&new.id).is_some());
    let gone: Vec<&Release> = gone.collect();
    let mut clauses: Vec<Clause> = Vec::new();
    clauses.extend(gone.iter().map(|old| Clause::act("remove", with_songs(old))));
    clauses.extend(changed.iter().filter_map(|new| Some(change(before.release(&new.id)?, new))));
    clauses.extend(added.iter().map(|new| Clause::act("add", with_songs(new))));

    let mut description = Description::default();
    let unlisted = clauses.len().saturating_sub(REVIEW_PARTS_MAX);
    if unlisted > 0 || clauses.len() > 2 {
        let songs = count(added.iter().map(|album| album.songs.len()).sum(), "song");
        description.summary = Some(match gone.len() + changed.len() {
            0 => Clause::act("add", words![count(added.len(), "album"), ", ", songs]),
            _ => Clause::act("make", words![count(clauses.len(), "change"), " to the music"]),
        });
    }
    if unlisted > 0 {
        let [added, changed, gone] = [&added, &changed, &gone].map(Vec::len);
        description.note(format!(
            "Not listed here: {}. In all: {added} added, {changed} changed, {gone} removed.",
            count(unlisted, "more album")
        ));
    }
    clauses.truncate(REVIEW_PARTS_MAX);
    description.clauses = clauses;
    let albums = || gone.iter().chain(&changed).chain(&added);
    let described: HashSet<_> = albums().flat_map(|album| &album.owners).collect();
    let rest: Vec<&Changed> =
        entries.iter().filter(|one| !described.contains(&one.owner)).copied().collect();
    if let Some((first, more)) = rest.split_first() {
        let names = Text::list([records::name(page, &first.owner).into()], more.len(), "and");
        description.clauses.push(Clause::act("change", words!["the music records at ", names]));
        description.summary = description
            .summary
            .take()
            .map(|_| Clause::act("make", words![count(entries.len(), "change"), " to the music"]));
    }
    note_strays(&entries, &after, &mut description);
    let playable = changed.iter().chain(&added).take(REVIEW_PARTS_MAX);
    (description, playable.map(|album| proposed(album, &after)).collect())
}

/// "the album “Title” by “Artist”".
fn titled(album: &Release) -> Text {
    let by = if album.artist.is_empty() {
        Text::default()
    } else {
        words![" by ", quoted(&album.artist)]
    };
    match album.title.is_empty() {
        true => words!["music without an album", by],
        false => words!["the album ", quoted(&album.title), by],
    }
}

fn with_songs(album: &Release) -> Text {
    words![titled(album), ", ", count(album.songs.len(), "song")]
}

fn change(old: &Release, new: &Release) -> Clause {
    let only_in = |one: &Release, other: &Release| {
        let other: HashSet<Id> = other.songs.iter().map(|song| song.track.content).collect();
        one.songs.iter().filter(|song| !other.contains(&song.track.content)).count()
    };
    let (added, removed) = (only_in(new, old), only_in(old, new));
    let old_songs: HashMap<Id, &Song> =
        old.songs.iter().rev().map(|song| (song.track.content, song)).collect();
    let is_retagged = |song: &Song| {
        old_songs.get(&song.track.content).is_some_and(|known| {
            (&known.track.title, &known.track.artist) != (&song.track.title, &song.track.artist)
        })
    };
    let renamed = new.songs.iter().filter(|song| is_retagged(song)).count();
    let what = [
        (added > 0).then(|| count(added, "new song")),
        (removed > 0).then(|| count(removed, "removed song")),
        (renamed > 0).then(|| count(renamed, "renamed song")),
        (old.cover != new.cover).then(|| "another cover".to_owned()),
        (old.title != new.title).then(|| "another title".to_owned()),
        (old.artist != new.artist).then(|| "another artist".to_owned()),
    ];
    let what = Text::list(what.into_iter().flatten().map(Text::from), 0, "and");
    match what.is_empty() {
        true => Clause::act("change", words!["the details of ", titled(new)]),
        false => Clause::act("change", words![titled(new), ": ", what]),
    }
}

/// Warns of new records that the albums do not show: other files, and albums of songs that other entries list.
fn note_strays(entries: &[&Changed], after: &Shelf, description: &mut Description) {
    let shown = after.releases().iter().flat_map(|album| {
        album.songs.iter().map(|song| song.track.content).chain(cover(album, after))
    });
    let shown: HashSet<Id> = shown.collect();
    let new = |rtype: RecordType| {
        let of_entry = |one: &&Changed| {
            let before = one.before.as_ref().map_or(&[][..], RecordSets::as_slice);
            let known: HashSet<&[u8]> = data(before, rtype).collect();
            let new = data(one.after.as_slice(), rtype).filter(|record| !known.contains(record));
            new.map(<[u8]>::to_vec).collect::<Vec<_>>()
        };
        entries.iter().flat_map(of_entry).collect::<Vec<_>>()
    };
    let is_stray = |record: &&Vec<u8>| {
        Track::from_rdata(record).is_none_or(|track| !shown.contains(&track.content))
    };
    let files = new(RecordType::TRACK).iter().filter(is_stray).count();
    if files > 0 {
        description.warn(format!(
            "This also lists {} that cannot be played or shown here.",
            count(files, "file")
        ));
    }
    let albums = new(RecordType::ALBUM);
    let tracks =
        albums.iter().filter_map(|record| Album::from_rdata(record)).flat_map(|it| it.tracks);
    let elsewhere = tracks.filter(|content| after.track(content).is_none()).count();
    if elsewhere > 0 {
        description.note(format!(
            "This also refers to {} that this change does not contain.",
            count(elsewhere, "song")
        ));
    }
}

/// The cover of an album, if it is a picture of a size that may be fetched without a click.
fn cover(album: &Release, shelf: &Shelf) -> Option<Id> {
    album.cover.filter(|cover| {
        shelf.track(cover).is_some_and(|listed| {
            listed.track.media_type.starts_with("image/")
                && listed.track.size <= REVIEW_COVER_BYTES_MAX
        })
    })
}

fn proposed(album: &Release, shelf: &Shelf) -> ProposedAlbum {
    let song = |Song { track, .. }: &Song| ProposedSong {
        content: track.content,
        title: track.title.clone(),
        artist: track.artist.clone(),
        seconds: track.duration,
    };
    ProposedAlbum {
        title: album.title.clone(),
        artist: album.artist.clone(),
        cover: cover(album, shelf),
        songs: album.songs.iter().take(REVIEW_SONGS_MAX).map(song).collect(),
        more: album.songs.len().saturating_sub(REVIEW_SONGS_MAX),
    }
}
