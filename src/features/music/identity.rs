//! What makes a song the same song after its album has changed (C4).
//!
//! The tag `song` decides. Without it, a song is known by its place, as before 0.6. `title` stands for the song's title.
//! When a correction changes that place or title, the tag records the earlier identity as `OCCURRENCE:KEY`.

use std::collections::{HashMap, HashSet};

use djdns_base::{id::Id, util::folding::fold};

use super::album::{AlbumTrack, ListedAlbum};

const BY_TITLE_TAG_VALUE: &str = "title";

/// A song within its album. Songs with the same key are counted from 1.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct SongKey {
    pub key: String,
    pub occurrence: u32,
}

impl SongKey {
    pub(crate) fn to_song_id(&self, album: Id) -> Id {
        Id::hash(&[album.as_bytes(), &self.occurrence.to_be_bytes(), self.key.as_bytes()])
    }
}

fn identity_tag(item: &AlbumTrack) -> &str {
    item.details.as_ref().map_or("", |details| &details.song)
}

fn content_key(item: &AlbumTrack) -> String {
    item.track.content.to_string()
}

fn title_key(item: &AlbumTrack) -> String {
    Id::hash(&[fold(&item.track.title).as_bytes()]).short()
}

fn position_key(item: &AlbumTrack) -> String {
    let Some(details) = &item.details else { return content_key(item) };
    let place = details.place.normalize();
    format!("{} {} {} {}", place.disc, place.side, place.number, details.file)
}

fn recorded_key(item: &AlbumTrack) -> Option<SongKey> {
    let (occurrence, key) = identity_tag(item).split_once(':')?;
    Some(SongKey { key: key.to_owned(), occurrence: occurrence.parse().ok()? })
}

/// The key under which a node before 0.6 shows a song that is known by its title.
pub(crate) fn legacy_key(item: &AlbumTrack) -> Option<SongKey> {
    (identity_tag(item) == BY_TITLE_TAG_VALUE)
        .then(|| SongKey { key: position_key(item), occurrence: 1 })
}

/// The key of each song. No two songs get the same key.
pub(crate) fn assign_song_keys(items: &[AlbumTrack]) -> Vec<SongKey> {
    let mut taken = HashSet::new();
    let recorded: Vec<Option<SongKey>> = items
        .iter()
        .map(|item| recorded_key(item).filter(|key| taken.insert(key.clone())))
        .collect();

    let mut counts: HashMap<String, u32> = HashMap::new();
    let mut derive = |item: &AlbumTrack| {
        let key = if identity_tag(item) == BY_TITLE_TAG_VALUE {
            title_key(item)
        } else {
            position_key(item)
        };
        let count = counts.entry(key.clone()).or_default();
        let mut song = SongKey { key, occurrence: *count + 1 };
        while taken.contains(&song) {
            song.occurrence += 1;
        }
        *count = song.occurrence;
        song
    };
    items.iter().zip(recorded).map(|(item, key)| key.unwrap_or_else(|| derive(item))).collect()
}

/// Records the `earlier` key of each song that would otherwise get another key.
pub(super) fn preserve_song_keys(items: &mut [AlbumTrack], earlier: &[Option<SongKey>]) {
    // A recorded key can move the count of another song. Each pass records at least one more key.
    let mut has_changed = true;
    while std::mem::take(&mut has_changed) {
        let current = assign_song_keys(items);
        for ((item, current), earlier) in items.iter_mut().zip(current).zip(earlier) {
            if let (Some(details), Some(earlier)) = (&mut item.details, earlier)
                && *earlier != current
            {
                let tag = format!("{}:{}", earlier.occurrence, earlier.key);
                has_changed |= details.song != tag;
                details.song = tag;
            }
        }
    }
}

/// Gives the songs of an album with added files the identities that they have in `old`.
pub(crate) fn inherit_song_identities(old: &[AlbumTrack], album: &mut ListedAlbum) {
    let old_keys = assign_song_keys(old);
    let id_title =
        old.iter().filter_map(|item| item.details.as_ref()).map(|tags| &tags.id_title).max();

    let origins = match_to_old_songs(old, &album.items);
    let mut earlier = Vec::new();
    for (item, origin) in album.items.iter_mut().zip(origins) {
        // A song that had no tags is still found by its file.
        let origin = origin.filter(|at| old[*at].details.is_some());
        earlier.push(origin.map(|at| old_keys[at].clone()));
        if let Some(details) = &mut item.details {
            origin
                .map_or(BY_TITLE_TAG_VALUE, |at| identity_tag(&old[at]))
                .clone_into(&mut details.song);
            details.id_title = id_title.cloned().unwrap_or_default();
        }
    }
    preserve_song_keys(&mut album.items, &earlier);
}

/// The position in `old` of each new song: by its file, or else by its title, or else by its place.
pub(crate) fn match_to_old_songs(old: &[AlbumTrack], new: &[AlbumTrack]) -> Vec<Option<usize>> {
    let same_place_and_file = |item: &AlbumTrack| position_key(item) + &content_key(item);
    let rules: [fn(&AlbumTrack) -> String; 4] =
        [same_place_and_file, content_key, title_key, position_key];

    let mut origins = vec![None; new.len()];
    for rule in rules {
        let taken: HashSet<usize> = origins.iter().flatten().copied().collect();
        let mut free: HashMap<String, Vec<usize>> = HashMap::new();
        for at in (0..old.len()).rev().filter(|at| !taken.contains(at)) {
            free.entry(rule(&old[at])).or_default().push(at);
        }
        for (item, origin) in new.iter().zip(&mut origins) {
            *origin = origin.or_else(|| free.get_mut(&rule(item))?.pop());
        }
    }
    origins
}
