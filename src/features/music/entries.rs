//! The entries of a page as `track add` changes them: which albums it can rewrite, and which names new albums get.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use djdns_base::id::Id;
use djdns_page::{
    entry::{RecordSet, rdata_for_type},
    name::{Name, Owner},
    rdata::{Album, Track},
    record::RecordType,
};

use super::{
    album::{self, AlbumTrack, ListedAlbum},
    grouping::{AlbumFile, AlbumSummary},
    layout,
    library::is_audio,
    merge::MergedAlbum,
};

/// The records at each name of a page.
pub(crate) type RecordsByName = BTreeMap<Owner, Vec<RecordSet>>;

/// A name with one of these types gets no new album: it has music, or it allows no other records.
const OCCUPYING_RECORD_TYPES: [RecordType; 6] = [
    RecordType::TRACK,
    RecordType::ALBUM,
    RecordType::CNAME,
    RecordType::DNAME,
    RecordType::NS,
    RecordType::PAGE,
];

/// The albums that can be written again without a loss. An entry with several ALBUM records, or with tracks that are recorded
/// elsewhere, was written by hand and is left as it is.
pub(crate) fn read_rewritable_albums(entries: &RecordsByName) -> Vec<ListedAlbum> {
    let mut unlisted: BTreeMap<&Owner, Vec<Track>> = BTreeMap::new();
    for (owner, sets) in entries {
        let records: Vec<&[u8]> = rdata_for_type(sets, RecordType::ALBUM).collect();
        let [record] = records[..] else { continue };
        let Some(album) = Album::from_rdata(record) else { continue };
        let mut tracks = album::decode_tracks(sets);
        let recorded: BTreeSet<Id> = tracks.iter().map(|track| track.content).collect();
        let listed: BTreeSet<Id> = album.tracks.into_iter().collect();
        if listed.is_subset(&recorded) {
            tracks.retain(|track| is_audio(&track.media_type) && !listed.contains(&track.content));
            unlisted.insert(owner, tracks);
        }
    }
    let regular = entries.iter().filter(|(owner, _)| unlisted.contains_key(owner));
    let decoded = regular.map(|(owner, sets)| (owner, &sets[..], album::decode_tracks(sets)));
    let mut albums = album::read_albums(decoded, &|_| None);
    for album in &mut albums {
        // Files are matched by the whole title, which the TRACK records have.
        let mut titles = album.items.iter().map(|item| &item.track.album);
        let whole = titles.find(|title| layout::truncate_part_title(title) == album.title).cloned();
        if let Some(title) = whole {
            album.title = title;
        }
        // Version 0.2 could leave a track out of the ALBUM record of its entry.
        let tracks = album.owners.iter().filter_map(|owner| unlisted.get(owner)).flatten();
        album.items.extend(tracks.map(|track| AlbumTrack { track: track.clone(), details: None }));
    }
    albums
}

/// For each merged album, the new records at each of its names. Names that it no longer needs lose their music.
pub(crate) fn build_album_records(
    entries: &RecordsByName,
    albums: &[MergedAlbum],
    groups: &[Vec<AlbumFile>],
) -> Vec<Vec<(Owner, Vec<RecordSet>)>> {
    let before = |owner: &Owner| entries.get(owner).map_or(&[][..], Vec::as_slice);
    let write = |(merged, owners): (&MergedAlbum, Vec<Owner>)| {
        let Some(first) = owners.first() else { return Vec::new() };
        let mut records = layout::encode_album_records(&merged.album, first).into_iter();
        let entry = |owner: Owner| {
            let mut part = records.next().unwrap_or_default();
            let pictures = extra_pictures(before(&owner), &merged.album);
            part.extend(pictures.iter().map(|picture| (RecordType::TRACK, picture.to_rdata())));
            let after = layout::replace_music_records(before(&owner), part);
            (owner, after)
        };
        owners.into_iter().map(entry).collect()
    };
    albums.iter().zip(assign_album_names(entries, albums, groups)).map(write).collect()
}

/// The files of an entry that are not audio, and that neither its ALBUM record nor the `new` album's cover names.
fn extra_pictures(sets: &[RecordSet], new: &ListedAlbum) -> Vec<Track> {
    let mut named: BTreeSet<Id> = new.cover.iter().map(|cover| cover.content).collect();
    for old in rdata_for_type(sets, RecordType::ALBUM).filter_map(Album::from_rdata) {
        named.extend(old.cover);
        named.extend(old.tracks);
    }
    let mut files = album::decode_tracks(sets);
    files.retain(|file| !is_audio(&file.media_type) && !named.contains(&file.content));
    files
}

/// The names of each album: the names that it has, and free names for further parts.
pub(crate) fn assign_album_names(
    entries: &RecordsByName,
    albums: &[MergedAlbum],
    groups: &[Vec<AlbumFile>],
) -> Vec<Vec<Owner>> {
    let mut names = AlbumNameAllocator { entries, taken: BTreeSet::new(), next: HashMap::new() };
    let of_album = |merged: &MergedAlbum| {
        let mut owners = merged.album.owners.clone();
        // From the whole folder, so that the name does not depend on which file comes first.
        let files = merged.groups.first().map_or(&[][..], |group| &groups[*group][..]);
        let AlbumSummary { title, artist, date, .. } = AlbumSummary::from_files(files);
        let first = files.first().filter(|_| title.is_empty());
        let label = if files.is_empty() {
            layout::album_dns_label(&merged.album.artist, &merged.album.title)
        } else {
            layout::album_dns_label(&artist, first.map_or(&title, |file| &file.track.title))
        };
        for part in owners.len()..layout::split_into_parts(&merged.album).len() {
            let year = date.get(..4).filter(|year| year.bytes().all(|byte| byte.is_ascii_digit()));
            owners.extend(match part {
                0 => names.take_free_name(&label, year),
                _ => names.take_free_name(&format!("{label}-part-{}", part + 1), None),
            });
        }
        owners
    };
    albums.iter().map(of_album).collect()
}

struct AlbumNameAllocator<'e> {
    entries: &'e RecordsByName,
    taken: BTreeSet<Owner>,
    /// The number from which a free name is searched, for each label.
    next: HashMap<String, usize>,
}

impl AlbumNameAllocator<'_> {
    /// Takes the first free name of `label`, `label-YEAR`, `label-2`, `label-3` and so on.
    fn take_free_name(&mut self, label: &str, year: Option<&str>) -> Option<Owner> {
        let next = self.next.entry(label.to_owned()).or_insert(2);
        let numbered = (*next..).inspect(|number| *next = *number).map(|n| format!("{label}-{n}"));
        let plain =
            [label.to_owned()].into_iter().chain(year.map(|year| format!("{label}-{year}")));
        let mut owners =
            plain.chain(numbered).map_while(|name| Owner::parse(&name, &Name::root()).ok());
        owners.find(|owner| {
            let mut sets = self.entries.get(owner).into_iter().flatten();
            !sets.any(|set| OCCUPYING_RECORD_TYPES.contains(&set.rtype))
                && self.taken.insert(owner.clone())
        })
    }
}
