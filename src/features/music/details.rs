//! The tags of a listed track, and their form in TAGS records (C4).

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::HEXLOWER;
use djdns_base::{id::Id, util::folding::fold};
use djdns_page::rdata::TagsRecord;

use super::limits::MUSIC_TAG_VALUES_MAX;

/// The artist of an album by several artists, in the spelling of MusicBrainz.
pub(crate) const VARIOUS_ARTISTS: &str = "Various Artists";

/// Hex digits of a content hash that name a track within one entry.
const SUBJECT_DIGITS: usize = 16;

/// Where a track is in its album. A part that is not known is 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct TrackPosition {
    pub disc: u32,
    /// The side of a record: 1 is A.
    pub side: u32,
    /// The number on the side, or on the disc if there are no sides.
    pub number: u32,
}

impl TrackPosition {
    /// The form in which places are compared: a track without a disc is on disc 1.
    pub(crate) fn normalize(self) -> TrackPosition {
        TrackPosition { disc: self.disc.max(1), ..self }
    }

    /// The place as people write it: `3`, `2-03` or `B1`. A track without a number shows its `position`.
    pub(crate) fn format_label(self, has_discs: bool, position: u32) -> String {
        let number = if self.number == 0 { position } else { self.number };
        match self.side_letter() {
            Some(side) if self.number == 0 => side.to_string(),
            Some(side) => format!("{side}{number}"),
            None if has_discs => format!("{}-{number:02}", self.normalize().disc),
            None => number.to_string(),
        }
    }

    /// The letter of the side.
    pub(crate) fn side_letter(self) -> Option<char> {
        ('A'..='Z').nth(self.side.checked_sub(1)? as usize)
    }
}

/// The details of one track in TAGS records. Each track keeps what its own file says about the album, so that the album does not
/// depend on the order in which the files were added.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TrackDetails {
    pub place: TrackPosition,
    /// For a track without a number: the name of its file, which takes the number's role.
    pub file: String,
    pub disc_title: String,
    /// Empty if the TRACK record names the only artist.
    pub artists: Vec<String>,
    /// The album's artists as one text.
    pub album_artist: String,
    /// Empty if `album_artist` names the only artist.
    pub album_artists: Vec<String>,
    pub genres: Vec<String>,
    pub date: String,
    pub is_compilation: bool,
    /// The MusicBrainz id of the release.
    pub release: String,
    /// What the song's id is made of: see [`identity`](super::identity).
    pub song: String,
    /// After a change of the album's title: `=` and the title that the album's id is made of.
    pub id_title: String,
}

/// The values of each key.
pub(super) type TagMap = BTreeMap<String, Vec<String>>;

/// A key and one of its values, as a record has them.
pub(super) type TagPair<'t> = (&'t str, &'t str);

impl TrackDetails {
    /// A key of the track's `own` tags overrides the `shared` key. Unknown keys and malformed numbers are ignored.
    pub(super) fn from_tags<'t>(own: &'t [TagPair<'t>], shared: &'t [TagPair<'t>]) -> TrackDetails {
        let found = |key: &'t str| {
            let is_own = own.iter().any(|(name, _)| *name == key);
            tag_values(if is_own { own } else { shared }, key)
        };
        let all = |key: &'t str| found(key).map(str::to_owned).collect::<Vec<String>>();
        let one = |key: &'t str| found(key).next().unwrap_or_default().to_owned();
        let number =
            |key: &'t str| found(key).next().unwrap_or_default().parse::<u32>().unwrap_or(0);
        TrackDetails {
            place: TrackPosition {
                disc: number("disc"),
                side: number("side"),
                number: number("track"),
            },
            file: one("file"),
            disc_title: one("disctitle"),
            artists: all("artists"),
            album_artist: one("albumartist"),
            album_artists: all("albumartists"),
            genres: all("genre"),
            date: one("date"),
            is_compilation: one("compilation") == "1",
            release: one("release"),
            song: one("song"),
            id_title: one("idtitle"),
        }
    }

    /// The tags that have a value, cut to what a record holds.
    pub(super) fn to_tags(&self) -> TagMap {
        let number = |n: u32| Vec::from_iter((n > 0).then(|| n.to_string()));
        let text = |text: &String| vec![text.clone()];
        let tags = [
            ("disc", number(self.place.disc)),
            ("side", number(self.place.side)),
            ("track", number(self.place.number)),
            ("file", text(&self.file)),
            ("disctitle", text(&self.disc_title)),
            ("artists", self.artists.clone()),
            ("albumartist", text(&self.album_artist)),
            ("albumartists", self.album_artists.clone()),
            ("genre", self.genres.clone()),
            ("date", text(&self.date)),
            ("compilation", number(self.is_compilation.into())),
            ("release", text(&self.release)),
            ("song", text(&self.song)),
            ("idtitle", text(&self.id_title)),
        ];
        let cut = |(key, mut values): (&str, Vec<String>)| {
            values.retain(|value| !value.is_empty());
            values.truncate(MUSIC_TAG_VALUES_MAX);
            for value in &mut values {
                value.truncate(value.floor_char_boundary(usize::from(u8::MAX) - key.len() - 1));
            }
            (!values.is_empty()).then(|| (key.to_owned(), values))
        };
        tags.into_iter().filter_map(cut).collect()
    }

    /// The details as they are read from their record.
    pub(crate) fn truncate_as_stored(&self) -> TrackDetails {
        TrackDetails::from_tags(&to_tag_pairs(&self.to_tags()), &[])
    }
}

/// The values of a key that are not empty.
pub(super) fn tag_values<'t>(
    tags: &'t [TagPair<'t>],
    key: &'t str,
) -> impl Iterator<Item = &'t str> {
    let found = tags.iter().filter(move |(name, value)| *name == key && !value.is_empty());
    found.map(|(_, value)| *value).take(MUSIC_TAG_VALUES_MAX)
}

fn to_tag_pairs(tags: &TagMap) -> Vec<TagPair<'_>> {
    let mut pairs = Vec::new();
    for (key, values) in tags {
        pairs.extend(values.iter().map(|value| (key.as_str(), value.as_str())));
    }
    pairs
}

/// The data of the record with these tags.
pub(super) fn encode_tags_record(subject: &str, tags: &TagMap) -> Vec<u8> {
    TagsRecord { subject, tags: to_tag_pairs(tags) }.to_rdata()
}

/// The subject of each track of an ALBUM record: the start of its hash, with `.2` for the second track with the same file.
pub(super) fn track_subjects(tracks: &[Id]) -> Vec<String> {
    let mut seen: BTreeMap<&Id, u32> = BTreeMap::new();
    let mut subjects = Vec::new();
    for content in tracks {
        let count = seen.entry(content).or_default();
        *count += 1;
        let subject = HEXLOWER.encode(&content.as_bytes()[..SUBJECT_DIGITS / 2]);
        subjects.push(if *count == 1 { subject } else { format!("{subject}.{count}") });
    }
    subjects
}

/// An album's artist, with one spelling for all ways to write "Various Artists".
pub(crate) fn normalize_album_artist(name: &str) -> &str {
    let spellings = ["various artists", "various artist", "various", "va", "v a"];
    if spellings.contains(&fold(name).as_str()) { VARIOUS_ARTISTS } else { name }
}

/// The texts without repeats in other spellings, in the order of their first occurrence.
pub(super) fn deduplicate_spellings<'t>(texts: impl Iterator<Item = &'t String>) -> Vec<String> {
    let mut texts: Vec<&String> = texts.collect();
    // Most tracks repeat the previous track's text, which need not be folded again.
    texts.dedup();
    let mut seen = BTreeSet::new();
    texts.into_iter().filter(|text| !text.is_empty() && seen.insert(fold(text))).cloned().collect()
}
