//! Finds the album or track that a NAME on the command line means.
//!
//! Commands delete and unlist what they find, so a NAME must have the whole title. A part of a title only gives suggestions.

use djdns_api::text::plain_text::sanitize;
use djdns_base::{
    id::Id,
    util::{folding::fold, message::message},
};
use djdns_client::{ClientError, Result, parse, parse::PREFIX_DIGITS_MIN};
use unicode_normalization::UnicodeNormalization;

use crate::{
    api::{Album, Catalog, MusicError, Track, catalog::abbreviate_hash},
    search::SearchQuery,
    text::{format_album_heading, unknown_title_message},
};

/// Matches that an error lists (choice: half a screen).
const LISTED_MAX: usize = 10;

/// An album that matches a name, or an album reduced to the matching track.
pub(crate) struct NameMatch {
    pub album: Album,
    /// Whether the album itself was named.
    pub is_album: bool,
}

/// An album, or one of its tracks.
#[derive(Clone, Copy)]
struct AlbumOrTrack<'a> {
    album: &'a Album,
    track: Option<&'a Track>,
}

impl<'a> AlbumOrTrack<'a> {
    fn title(self) -> &'a str {
        self.track.map_or(&self.album.title, |track| &track.title)
    }

    fn id(self) -> Id {
        self.track.map_or(self.album.id, |track| track.hash)
    }

    fn searchable_texts(self) -> [&'a str; 4] {
        let artist = self.track.map_or("", |track| &track.artist);
        [self.title(), artist, &self.album.title, &self.album.artist]
    }

    fn to_line(self) -> String {
        let text = match self.track {
            Some(track) => sanitize(&format!("{}, {}", track.title, track.artist)),
            None => format_album_heading(self.album),
        };
        format!("\n- {} {text}", abbreviate_hash(self.id()))
    }
}

/// Finds an album by its title or id, a track by its title or hash, or a file that no page lists by its hash.
pub(crate) fn find_album_or_track(all: &Catalog, name: &str) -> Result<NameMatch> {
    let digits = parse::parse_id_prefix(name).unwrap_or_else(|_| name.to_ascii_lowercase());
    let is_hash =
        digits.len() >= PREFIX_DIGITS_MIN && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    let files = all.unlisted.iter().filter(|file| is_hash && file.hash.has_hex_prefix(&digits));
    let unlisted = Album::for_unlisted(files.cloned().collect());

    let lower = |text: &str| text.to_lowercase().nfc().collect::<String>();
    let exact = lower(name);
    let folded = fold(name);
    let query = SearchQuery::new(name);
    let is_similar =
        |item: AlbumOrTrack| !query.is_empty() && query.matches(&item.searchable_texts());
    let has_title = |item: AlbumOrTrack| {
        let title = fold(item.title());
        !title.is_empty()
            && title.split(' ').all(|word| folded.split(' ').any(|typed| typed == word))
    };
    // From the closest match to the loosest.
    let rules: [&dyn Fn(AlbumOrTrack) -> bool; 3] = [
        &|item| is_hash && item.id().has_hex_prefix(&digits) || lower(item.title()) == exact,
        &|item| fold(item.title()) == folded,
        &|item| has_title(item) && is_similar(item),
    ];
    let albums =
        || all.albums.iter().chain(Some(&unlisted).filter(|album| !album.tracks.is_empty()));
    let found =
        rules.iter().map(|rule| find_matches(albums(), *rule)).find(|found| !found.is_empty());
    let Some(found) = found else {
        let similar = find_matches(albums(), &is_similar);
        if similar.is_empty() {
            return Err(ClientError::not_found(MusicError::UnknownTitle { name: name.to_owned() }));
        }
        return Err(ClientError::not_found(message!("{}", unknown_title_message(name)).step(
            format!(
                "Give a whole title, or the first digits of an id:{}",
                format_matches(&similar)
            ),
        )));
    };
    // One file may be in several albums.
    let AlbumOrTrack { album, track } = found[0];
    if found.iter().any(|other| other.id() != found[0].id()) {
        return Err(ClientError::refused(
            message!("`{name}` matches several albums or tracks")
                .step(format!("Give the first digits of an id:{}", format_matches(&found)))
                .joined(". "),
        ));
    }
    let tracks = track.map_or_else(|| album.tracks.clone(), |track| vec![track.clone()]);
    Ok(NameMatch { album: Album { tracks, ..album.clone() }, is_album: track.is_none() })
}

/// The albums that match, and the tracks that match in the other albums.
fn find_matches<'a>(
    albums: impl Iterator<Item = &'a Album>,
    rule: &dyn Fn(AlbumOrTrack) -> bool,
) -> Vec<AlbumOrTrack<'a>> {
    let mut found = Vec::new();
    for album in albums {
        let whole = AlbumOrTrack { album, track: None };
        if album.is_listed() && rule(whole) {
            found.push(whole);
        } else {
            let tracks =
                album.tracks.iter().map(|track| AlbumOrTrack { album, track: Some(track) });
            found.extend(tracks.filter(|track| rule(*track)));
        }
    }
    found
}

fn format_matches(items: &[AlbumOrTrack]) -> String {
    let listed: String = items.iter().take(LISTED_MAX).map(|item| item.to_line()).collect();
    match items.len().saturating_sub(LISTED_MAX) {
        0 => listed,
        more => format!("{listed}\n- and {more} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::TrackState;

    fn found(name: &str) -> String {
        let album = |artist: &str, title: &str, tracks: &[&str]| {
            let track = |title: &&str| {
                let file =
                    Track::for_unlisted(Id::hash(&[title.as_bytes()]), 1, TrackState::Stored);
                Track { title: (*title).to_owned(), artist: artist.to_owned(), ..file }
            };
            let id = Id::hash(&[artist.as_bytes(), title.as_bytes()]);
            let artist = artist.to_owned();
            let title = title.to_owned();
            Album { id, artist, title, ..Album::for_unlisted(tracks.iter().map(track).collect()) }
        };
        let albums = vec![
            album("Björk", "Homogénic", &["Jóga", "All Is Full of Love"]),
            album("Björk", "Greatest Hits", &["Jóga"]),
            album("Queen", "Greatest Hits", &["Don’t Stop Me Now", "Résumé", "Resume"]),
        ];
        let all = Catalog { albums, unlisted: Vec::new(), stored_bytes: 0, capacity_bytes: 0 };
        match find_album_or_track(&all, name) {
            Ok(NameMatch { album, is_album: true }) => format!("{}: {}", album.artist, album.title),
            Ok(NameMatch { album, .. }) => album.tracks[0].title.clone(),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn names_are_found_as_people_type_them() {
        for name in ["homogenic", "Homoge\u{301}nic", "bjork homogenic", "Homogénic Björk"] {
            assert_eq!(found(name), "Björk: Homogénic", "{name}");
        }
        assert_eq!(found("greatest hits queen"), "Queen: Greatest Hits");
        assert_eq!(found("dont stop me now"), "Don’t Stop Me Now");
        assert_eq!(found("joga"), "Jóga");
        assert_eq!(found("bjork homogenic joga"), "Jóga");
        assert_eq!((found("resume"), found("Re\u{301}sumé")), ("Resume".into(), "Résumé".into()));
        assert_eq!(found(&Id::hash(&[b"Resume"]).to_string()[..8]), "Resume");
    }

    #[test]
    fn a_part_of_a_title_is_only_suggested() {
        let said = found("full of");
        assert!(
            said.starts_with("no track or album") && said.contains("All Is Full of Love"),
            "{said}"
        );
        assert!(found("queen").starts_with("no track or album"));
        assert!(found("Greatest Hits").contains("matches several"));
        assert!(found("*").ends_with("shows all"));
    }
}
