//! Repeats a failed change of an album on the album as it is now.
//!
//! The records of an album depend on each other, so the change is compared song by song: which songs it adds, replaces, removes and
//! moves, and whether it changes the title, the artist, the date or the cover. All else stays as it is now.

use djdns_base::util::folding::fold;

use super::{
    album::{AlbumTrack, ListedAlbum},
    correction::{rename_album, renumber_tracks, track_position},
    details::{TrackDetails, TrackPosition},
    identity::{inherit_song_identities, match_to_old_songs},
    merge::sort_by_position,
};

/// A proposed change of one album. An album that is not listed has no songs.
pub(crate) struct AlbumIntent {
    pub before: ListedAlbum,
    pub after: ListedAlbum,
}

impl AlbumIntent {
    /// The album with this change. `replaced` gets the newer titles and songs that it takes away.
    pub(crate) fn repeat(&self, present: &ListedAlbum, replaced: &mut Vec<String>) -> ListedAlbum {
        let AlbumIntent { before, after } = self;
        let mut album = if present.items.is_empty() { after.clone() } else { present.clone() };
        album.owners.clone_from(&present.owners);

        // With the same records, a rejected proposal keeps its rejections.
        if present.items == before.items && present.cover == before.cover {
            return ListedAlbum { owners: album.owners, ..after.clone() };
        }

        album.items = self.repeat_songs(present, &album.title, replaced);
        inherit_song_identities(&present.items, &mut album);

        if after.items.is_empty() {
            return album;
        }
        if before.items.is_empty() {
            album.cover = album.cover.or_else(|| after.cover.clone());
            return album;
        }

        if after.title != before.title && after.title != album.title {
            if album.title != before.title {
                replaced.push(format!("the title “{}”", album.title));
            }
            rename_album(&mut album, &after.title);
        }
        if after.artist != before.artist {
            album.artist.clone_from(&after.artist);
        }
        if after.date != before.date {
            album.date.clone_from(&after.date);
        }
        album.cover =
            if after.cover == before.cover { &present.cover } else { &after.cover }.clone();
        album
    }

    fn repeat_songs(
        &self,
        present: &ListedAlbum,
        title: &str,
        replaced: &mut Vec<String>,
    ) -> Vec<AlbumTrack> {
        let before = &self.before.items;
        let after = &self.after.items;
        let origins = match_songs(before, after);
        let places = match_songs(&present.items, before);

        // Numbers that only close gaps must not undo another member's order.
        let is_moved = |(song, origin): (&AlbumTrack, &Option<usize>)| {
            origin.is_some_and(|at| track_position(&before[at]) != track_position(song))
        };
        let renumbers = after.iter().zip(&origins).any(is_moved) && has_no_gaps(after);
        let keeps_order = renumbers && origins.iter().flatten().is_sorted();

        // The present songs in their places, except the songs that she removes.
        let mut songs: Vec<Option<AlbumTrack>> = present.items.iter().cloned().map(Some).collect();
        let mut note_loss = |song: &AlbumTrack| replaced.push(format!("“{}”", song.track.title));
        for (at, old) in before.iter().enumerate().filter(|(at, _)| !origins.contains(&Some(*at))) {
            if let Some(song) = places[at].and_then(|place| songs[place].take())
                && song.track.content != old.track.content
            {
                note_loss(&song);
            }
        }

        // Another member may have added the same song, or another file for it.
        let newer: Vec<usize> =
            (0..songs.len()).filter(|at| !places.contains(&Some(*at))).collect();
        let newer_songs: Vec<AlbumTrack> =
            newer.iter().map(|at| present.items[*at].clone()).collect();
        let added: Vec<AlbumTrack> = (after.iter().zip(&origins))
            .filter(|(_, origin)| origin.is_none())
            .map(|(song, _)| song.clone())
            .collect();
        let mut twins = match_songs(&newer_songs, &added).into_iter();

        for (song, origin) in after.iter().zip(&origins) {
            let old = origin.map(|at| &before[at]);
            let place = match origin {
                Some(at) => places[*at],
                None => twins.next().flatten().map(|at| newer[at]),
            };
            let mut new = song.clone();
            title.clone_into(&mut new.track.album);

            // A song that was removed since does not come back.
            let Some(listed) = place.and_then(|place| songs[place].as_mut()) else {
                songs.extend(old.is_none().then_some(Some(new)));
                continue;
            };

            let mut position = listed.details.as_ref().map_or_default(|details| details.place);
            let is_changed = match old {
                Some(old) => !is_same_song(old, song),
                None => listed.track.content != song.track.content,
            };
            if is_changed {
                if ![Some(song), old].iter().flatten().any(|known| is_same_song(known, listed)) {
                    note_loss(listed);
                }
                *listed = new;
            }
            if is_moved((song, origin)) && !keeps_order {
                position = song.details.as_ref().map_or_default(|details| details.place);
            }
            if let Some(details) = &mut listed.details {
                details.place = position;
            }
        }

        let mut songs = sort_by_position(songs.into_iter().flatten().collect());
        if renumbers {
            renumber_tracks(&mut songs);
        }
        songs
    }
}

/// The position in `old` of each new song. Another song with the same number is no match, so that no one's song is lost.
fn match_songs(old: &[AlbumTrack], new: &[AlbumTrack]) -> Vec<Option<usize>> {
    let mut origins = match_to_old_songs(old, new);
    for (origin, AlbumTrack { track, .. }) in origins.iter_mut().zip(new) {
        origin.take_if(|at| {
            let known = &old[*at].track;
            known.content != track.content && fold(&known.title) != fold(&track.title)
        });
    }
    origins
}

fn has_no_gaps(songs: &[AlbumTrack]) -> bool {
    let mut numbered = songs.to_vec();
    renumber_tracks(&mut numbered);
    songs.iter().map(track_position).eq(numbered.iter().map(track_position))
}

/// Whether two songs differ only in what a correction of their album changes.
fn is_same_song(one: &AlbumTrack, other: &AlbumTrack) -> bool {
    let strip = |song: &AlbumTrack| {
        let mut track = song.track.clone();
        track.album.clear();
        let details = TrackDetails {
            place: TrackPosition::default(),
            file: String::new(),
            song: String::new(),
            id_title: String::new(),
            ..song.details.clone().unwrap_or_default()
        };
        (track, details)
    };
    strip(one) == strip(other)
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;
    use djdns_page::rdata::Track;

    use super::*;

    /// `Blue: 1a 2B` has the songs `a` and `b` with their numbers. A capital is another file for the song.
    fn parse(text: &str) -> ListedAlbum {
        let (title, songs) = text.split_once(':').unwrap_or_default();
        let song = |word: &str| AlbumTrack {
            track: Track {
                title: word[1..].to_lowercase(),
                album: title.to_owned(),
                content: Id::hash(&[&word.as_bytes()[1..]]),
                ..Track::default()
            },
            details: Some(TrackDetails {
                place: TrackPosition { number: word[..1].parse().unwrap(), ..Default::default() },
                ..TrackDetails::default()
            }),
        };
        let items = songs.split_whitespace().map(song).collect();
        ListedAlbum { title: title.to_owned(), items, ..ListedAlbum::default() }
    }

    fn check([before, after, present]: [&str; 3], expected: &str, losses: &[&str]) {
        let intent = AlbumIntent { before: parse(before), after: parse(after) };
        let mut replaced = Vec::new();
        let album = intent.repeat(&parse(present), &mut replaced);

        let songs = |album: &ListedAlbum| -> Vec<(u32, Track)> {
            album.items.iter().map(|it| (track_position(it).number, it.track.clone())).collect()
        };
        assert_eq!(songs(&album), songs(&parse(expected)), "{before} to {after} on {present}");
        assert_eq!(replaced, losses);
    }

    #[test]
    fn a_removal_leaves_the_title_alone() {
        check(["Red: 1a 2b", "Red: 1a", "Blue: 1a 2b"], "Blue: 1a", &[]);
        check(["Red: 1a 2b", "Red: 1a", ""], "", &[]);
        check(["Blue: 1a 2b", "", "Blue: 1a 2b 3c"], "Blue: 3c", &[]);
    }

    #[test]
    fn a_title_leaves_the_songs_alone() {
        check(["Blue: 1a 2b", "Red: 1a 2b", "Blue: 2b 3c"], "Red: 2b 3c", &[]);
        check(["Blue: 1a", "Red: 1a", "Green: 1a"], "Red: 1a", &["the title “Green”"]);
    }

    #[test]
    fn added_songs_join_the_present_album() {
        check(["Blue: 1a", "Blue: 1a 2b", "Red: 1a 3c"], "Red: 1a 2b 3c", &[]);
        check(["", "Blue: 1a 2b", "Blue: 2b 3c"], "Blue: 1a 2b 3c", &[]);
        check(["Blue: 1a", "Blue: 1a 2b", ""], "Blue: 2b", &[]);
    }

    #[test]
    fn a_newer_file_is_replaced_only_with_consent() {
        check(["Blue: 1a 2b", "Blue: 1A 2b", "Red: 1a"], "Red: 1A", &[]);
        check(["Blue: 1a", "Blue: 1a 2B", "Blue: 1a 2b"], "Blue: 1a 2B", &["“b”"]);
        check(["Blue: 1a 2b", "Blue: 1a", "Blue: 1a 2B"], "Blue: 1a", &["“b”"]);
    }

    #[test]
    fn an_order_is_repeated_and_closed_gaps_keep_another() {
        let before = "Blue: 1a 2b 3c";
        check([before, "Blue: 1c 2a 3b", "Blue: 1b 2c 3d"], "Blue: 1c 2b 3d", &[]);
        check([before, "Blue: 1b 2c", "Blue: 1c 2a 3b"], "Blue: 1c 2b", &[]);
    }
}
