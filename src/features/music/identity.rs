//! What makes a song the same song after its album has changed (C4).
//!
//! The tag `song` decides. Without it, a song is known by its place, as before 0.6. `title` stands for the song's title.
//! When a correction changes that place or title, the tag records the earlier identity as `OCCURRENCE:KEY`.

use std::collections::{HashMap, HashSet};

use super::album::{Item, ListedAlbum};
use crate::{id::Id, util::folding::fold};

const BY_TITLE: &str = "title";

/// A song within its album. Songs with the same key are counted from 1.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct SongKey {
    pub key: String,
    pub occurrence: u32,
}

impl SongKey {
    pub(crate) fn id(&self, album: Id) -> Id {
        Id::hash(&[album.as_bytes(), &self.occurrence.to_be_bytes(), self.key.as_bytes()])
    }
}

fn tag(item: &Item) -> &str {
    item.details.as_ref().map_or("", |details| &details.song)
}

fn content_key(item: &Item) -> String {
    item.track.content.to_string()
}

fn title_key(item: &Item) -> String {
    Id::hash(&[fold(&item.track.title).as_bytes()]).short()
}

fn place_key(item: &Item) -> String {
    let Some(details) = &item.details else { return content_key(item) };
    let place = details.place.normal();
    format!("{} {} {} {}", place.disc, place.side, place.number, details.file)
}

fn recorded(item: &Item) -> Option<SongKey> {
    let (occurrence, key) = tag(item).split_once(':')?;
    Some(SongKey { key: key.to_owned(), occurrence: occurrence.parse().ok()? })
}

/// The key under which a node before 0.6 shows a song that is known by its title.
pub(crate) fn older_key(item: &Item) -> Option<SongKey> {
    (tag(item) == BY_TITLE).then(|| SongKey { key: place_key(item), occurrence: 1 })
}

/// The key of each song. No two songs get the same key.
pub(crate) fn keys(items: &[Item]) -> Vec<SongKey> {
    let mut taken = HashSet::new();
    let recorded: Vec<Option<SongKey>> =
        items.iter().map(|item| recorded(item).filter(|key| taken.insert(key.clone()))).collect();

    let mut counts: HashMap<String, u32> = HashMap::new();
    let mut derive = |item: &Item| {
        let key = if tag(item) == BY_TITLE { title_key(item) } else { place_key(item) };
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
pub(super) fn preserve(items: &mut [Item], earlier: &[Option<SongKey>]) {
    // A recorded key can move the count of another song. Each pass records at least one more key.
    let mut has_changed = true;
    while std::mem::take(&mut has_changed) {
        let current = keys(items);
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
pub(crate) fn carry(old: &[Item], album: &mut ListedAlbum) {
    let old_keys = keys(old);
    let id_title =
        old.iter().filter_map(|item| item.details.as_ref()).map(|tags| &tags.id_title).max();

    let origins = origins(old, &album.items);
    let mut earlier = Vec::new();
    for (item, origin) in album.items.iter_mut().zip(origins) {
        // A song that had no tags is still found by its file.
        let origin = origin.filter(|at| old[*at].details.is_some());
        earlier.push(origin.map(|at| old_keys[at].clone()));
        if let Some(details) = &mut item.details {
            origin.map_or(BY_TITLE, |at| tag(&old[at])).clone_into(&mut details.song);
            details.id_title = id_title.cloned().unwrap_or_default();
        }
    }
    preserve(&mut album.items, &earlier);
}

/// The position in `old` of each new song: by its file, or else by its title, or else by its place.
fn origins(old: &[Item], new: &[Item]) -> Vec<Option<usize>> {
    let same_place_and_file = |item: &Item| place_key(item) + &content_key(item);
    let rules: [fn(&Item) -> String; 4] = [same_place_and_file, content_key, title_key, place_key];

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
