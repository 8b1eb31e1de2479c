//! Corrects a listed album without its files, so that its songs keep their ids (C4).

use std::collections::BTreeSet;

use djdns_base::util::{folding::fold, sort::CompactSort};

use super::{
    album::{AlbumTrack, ListedAlbum},
    details::{TrackDetails, TrackPosition},
    identity,
};

/// The fewest digits of a hash that name a track.
const HASH_DIGITS_MIN: usize = 6;

/// The changes of one album. A track is named by its number as lists show it, its title, or the first digits of its hash.
#[derive(Clone, Debug, Default)]
pub(crate) struct AlbumCorrection {
    pub title: Option<String>,
    pub remove: Vec<String>,
    /// The tracks that come first. The other tracks follow in their present order.
    pub order: Vec<String>,
    /// Whether each disc is numbered from 1, without gaps.
    pub renumber: bool,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum CorrectionError {
    #[error("the album has no track `{0}`. Give its number or its whole title")]
    UnknownTrack(String),
    #[error("`{0}` matches several tracks of the album. Give the track's number")]
    AmbiguousTrack(String),
    #[error("the title of an album has 1 to 255 bytes, and no control characters")]
    Title,
}

impl AlbumCorrection {
    /// Corrects `old`, which has the open proposals. Tracks are looked for in `served` first, because lists show that album.
    pub(crate) fn apply(
        &self,
        old: &ListedAlbum,
        served: &[AlbumTrack],
    ) -> Result<ListedAlbum, CorrectionError> {
        let find_all = |names: &[String]| find_track_indices(names, &old.items, served);
        let mut skipped: BTreeSet<usize> = find_all(&self.remove)?.into_iter().collect();
        let mut positions = find_all(&self.order)?;
        positions.extend(0..old.items.len());
        positions.retain(|at| skipped.insert(*at));
        // A track stays on its disc and side.
        positions.sort_compact_by_key(|at| TrackPosition {
            number: 0,
            ..track_position(&old.items[*at])
        });

        let mut album = old.clone();
        album.items = positions.iter().map(|at| old.items[*at].clone()).collect();
        if self.renumber || !self.order.is_empty() {
            renumber_tracks(&mut album.items);
        }
        if let Some(title) =
            self.title.as_deref().map(str::trim).filter(|title| *title != old.title)
        {
            if title.is_empty()
                || title.len() > usize::from(u8::MAX)
                || title.contains(char::is_control)
            {
                return Err(CorrectionError::Title);
            }
            rename_album(&mut album, title);
        }

        let keys = identity::assign_song_keys(&old.items);
        let earlier: Vec<_> = positions.iter().map(|at| Some(keys[*at].clone())).collect();
        identity::preserve_song_keys(&mut album.items, &earlier);
        Ok(album)
    }
}

pub(crate) fn track_position(item: &AlbumTrack) -> TrackPosition {
    item.details.as_ref().map_or_default(|details| details.place).normalize()
}

/// The positions in `items` of the named tracks. A served track that is missing from `items` is left out.
fn find_track_indices(
    names: &[String],
    items: &[AlbumTrack],
    served: &[AlbumTrack],
) -> Result<Vec<usize>, CorrectionError> {
    let keys = identity::assign_song_keys(items);
    let served_keys = identity::assign_song_keys(served);

    let mut positions = Vec::new();
    for name in names {
        match find_track_index(served, name) {
            Ok(at) => positions.extend(keys.iter().position(|key| *key == served_keys[at])),
            Err(CorrectionError::UnknownTrack(_)) => positions.push(find_track_index(items, name)?),
            Err(error) => return Err(error),
        }
    }
    Ok(positions)
}

fn find_track_index(items: &[AlbumTrack], name: &str) -> Result<usize, CorrectionError> {
    let has_discs = items.iter().any(|item| track_position(item).disc > 1);
    let rules: [&dyn Fn(usize) -> bool; 3] = [
        &|at| {
            track_position(&items[at])
                .format_label(has_discs, at as u32 + 1)
                .eq_ignore_ascii_case(name.trim().trim_start_matches('0'))
        },
        &|at| fold(&items[at].track.title) == fold(name),
        &|at| {
            name.len() >= HASH_DIGITS_MIN && items[at].track.content.to_string().starts_with(name)
        },
    ];
    for rule in rules {
        let found: Vec<usize> = (0..items.len()).filter(|at| rule(*at)).collect();
        match found[..] {
            [] => {}
            [at] => return Ok(at),
            _ => return Err(CorrectionError::AmbiguousTrack(name.to_owned())),
        }
    }
    Err(CorrectionError::UnknownTrack(name.to_owned()))
}

pub(crate) fn renumber_tracks(items: &mut [AlbumTrack]) {
    let mut last = TrackPosition::default();
    for item in items {
        let is_same_side =
            (track_position(item).disc, track_position(item).side) == (last.disc, last.side);
        let details = item.details.get_or_insert_with(TrackDetails::default);
        details.place.number = if is_same_side { last.number + 1 } else { 1 };
        details.file.clear();
        last = details.place.normalize();
    }
}

pub(crate) fn rename_album(album: &mut ListedAlbum, title: &str) {
    title.clone_into(&mut album.title);
    for item in &mut album.items {
        title.clone_into(&mut item.track.album);
        item.details.get_or_insert_with(TrackDetails::default).id_title =
            format!("={}", album.id_title);
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;
    use djdns_page::rdata::Track;
    use proptest::{collection::vec, prelude::*};

    use super::*;

    /// Six songs with three titles. Without a tag they are listed as by 0.5, and without details as by 0.2.
    fn album(tag: Option<&str>) -> ListedAlbum {
        let item = |number: u8| AlbumTrack {
            track: Track {
                title: format!("Song {}", number % 3),
                content: Id::hash(&[&[number]]),
                ..Track::default()
            },
            details: tag.map(|tag| TrackDetails {
                place: TrackPosition { number: number.into(), ..TrackPosition::default() },
                song: tag.to_owned(),
                ..TrackDetails::default()
            }),
        };
        ListedAlbum { items: (1..=6).map(item).collect(), ..ListedAlbum::default() }
    }

    fn songs(album: &ListedAlbum) -> Vec<(Id, identity::SongKey)> {
        album
            .items
            .iter()
            .map(|item| item.track.content)
            .zip(identity::assign_song_keys(&album.items))
            .collect()
    }

    #[test]
    fn numbers_count_in_the_served_album() {
        let served = album(Some("title"));
        let remove = |album: &ListedAlbum, number: &str| {
            let remove = vec![number.to_owned()];
            let correction =
                AlbumCorrection { remove, renumber: true, ..AlbumCorrection::default() };
            correction.apply(album, &served.items).unwrap()
        };

        let proposed = remove(&remove(&remove(&served, "1"), "3"), "3");
        let kept = [1, 3, 4, 5].map(|at| songs(&served)[at].clone());
        assert_eq!(songs(&proposed), kept);
    }

    proptest! {
        #[test]
        fn songs_of_every_version_keep_their_keys(version in 0..3usize, steps in vec(("[1-3]", vec("[1-3]", 0..3)), 1..4)) {
            let mut album = album([None, Some(""), Some("title")][version]);
            let before = songs(&album);
            for (removed, order) in steps {
                let count = album.items.len();
                album = AlbumCorrection { title: Some(removed.clone()), remove: vec![removed], order, renumber: true }.apply(&album, &album.items).unwrap();
                prop_assert_eq!(songs(&album).iter().filter(|song| before.contains(song)).count(), count - 1);
            }
        }
    }
}
