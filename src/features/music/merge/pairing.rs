//! Decides whether files belong to a listed album, and which of its tracks each file is.
//!
//! Files join a listed album of the same title if their folder also has some of its tracks. From any other folder they join it if all
//! of these hold:
//!
//! - The artist and the date agree. If both have a MusicBrainz release id, the id decides instead.
//! - Where the album has a track with a file's disc and number, the two are the same recording, judged by title and duration.
//! - No disc has a different number of tracks in the files than in the album. That keeps a single apart from the album of its name.
//!
//! After the number in a file's tags was corrected, a track of under 30 seconds may be listed twice.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use djdns_base::{
    id::Id,
    util::{folding::fold, sort::CompactSort},
};
use djdns_page::rdata::Track;

use crate::{
    album::{AlbumTrack, ListedAlbum},
    details,
    details::{TrackPosition, VARIOUS_ARTISTS},
    grouping::{AlbumFile, TrackSlotKey, lead_artist, track_slot_key},
};

/// Seconds by which two files of one recording may differ (choice: rips differ in the gap after a track).
const DURATION_TOLERANCE_SECONDS: u32 = 3;
/// Seconds from which equal durations identify a recording whose title was corrected (choice: shorter tracks often
/// have equal durations by chance).
const DISTINCTIVE_SECONDS_MIN: u32 = 30;

/// How the files of a folder relate to the tracks of an album.
pub(super) struct TrackMatcher<'a> {
    album: &'a ListedAlbum,
    files: &'a [AlbumFile],
    /// The place of each track. An album without TAGS records is assumed to be numbered through.
    slots: Vec<Option<TrackSlotKey<'a>>>,
    /// For each file, the position of the track that it is or replaces.
    pub track_of: Vec<Option<usize>>,
    is_paired: Vec<bool>,
    /// Files whose bytes the album has.
    pub shared: usize,
    /// Files at the place of another recording.
    conflicts: usize,
}

impl<'a> TrackMatcher<'a> {
    /// A track whose file is among the contents `on_disk` is never replaced by another file.
    pub(super) fn new(
        album: &'a ListedAlbum,
        files: &'a [AlbumFile],
        on_disk: &HashSet<Id>,
    ) -> TrackMatcher<'a> {
        let has_no_places = album.items.iter().all(|item| item.details.is_none());
        let slots = (1..).zip(&album.items).map(|(number, item)| match &item.details {
            Some(details) => Some(track_slot_key(details)),
            None => has_no_places.then_some((TrackPosition { disc: 1, side: 0, number }, "")),
        });
        let mut pairing = TrackMatcher {
            album,
            files,
            slots: slots.collect(),
            track_of: vec![None; files.len()],
            is_paired: vec![false; album.items.len()],
            shared: 0,
            conflicts: 0,
        };
        pairing.pair_by_bytes();
        pairing.pair_retagged(on_disk);
        // The same recordings first, in case several tracks have one place.
        pairing.pair_by_position(on_disk, true);
        pairing.pair_renumbered(on_disk);
        pairing.pair_discs_without_positions(on_disk);
        pairing.pair_by_position(on_disk, false);
        pairing
    }

    fn pair(&mut self, file: usize, track: usize) {
        self.track_of[file] = Some(track);
        self.is_paired[track] = true;
    }

    fn unpaired_files(&self) -> Vec<(usize, &'a AlbumFile)> {
        self.files.iter().enumerate().filter(|(at, _)| self.track_of[*at].is_none()).collect()
    }

    fn pair_by_bytes(&mut self) {
        let items = &self.album.items;
        let mut by_content: BTreeMap<Id, Vec<usize>> = BTreeMap::new();
        for (at, item) in items.iter().enumerate() {
            by_content.entry(item.track.content).or_default().push(at);
        }
        let contents: BTreeSet<Id> = self.files.iter().map(|file| file.track.content).collect();
        self.shared = contents.iter().filter(|content| by_content.contains_key(content)).count();
        let taken: BTreeSet<TrackSlotKey> =
            self.files.iter().map(|file| track_slot_key(&file.details)).collect();
        // Equal bytes at another place are a second track, such as silence, unless the folder shows that the file was renamed.
        for may_move in [false, true] {
            for (at, file) in self.unpaired_files() {
                let is_it = |track: &&usize| match &items[**track].details {
                    _ if self.is_paired[**track] => false,
                    Some(listed) if !may_move => {
                        track_slot_key(listed) == track_slot_key(&file.details)
                    }
                    Some(listed) => {
                        self.shared > 1
                            || items.len() == 1
                            || taken.contains(&track_slot_key(listed))
                    }
                    None => true,
                };
                let tracks = by_content.get(&file.track.content);
                if let Some(track) = tracks.and_then(|tracks| tracks.iter().find(is_it)) {
                    self.pair(at, *track);
                }
            }
        }
    }

    /// Pairs by title if that accounts for the whole album: its files were given numbers, or other numbers.
    fn pair_retagged(&mut self, on_disk: &HashSet<Id>) {
        let taken: BTreeSet<TrackSlotKey> =
            self.files.iter().map(|file| track_slot_key(&file.details)).collect();
        let has_first_disc = taken.iter().any(|(place, _)| place.disc == 1);
        let mut by_title: BTreeMap<String, Vec<(usize, &AlbumFile)>> = BTreeMap::new();
        for (at, file) in self.unpaired_files().into_iter().filter(|(_, file)| file.is_added) {
            by_title.entry(fold(&file.track.title)).or_default().push((at, file));
        }
        let mut pairs = Vec::new();
        for (track, item) in self.album.items.iter().enumerate() {
            if self.is_paired[track] {
                continue;
            }
            let is_it = |(_, file): &(usize, &AlbumFile)| {
                let may_be_there = match &item.details {
                    Some(listed) if taken.contains(&track_slot_key(listed)) => true,
                    Some(listed) => listed.place.number == 0 && file.details.place.number != 0,
                    None => has_first_disc,
                };
                may_be_there && has_same_duration(&item.track, &file.track)
            };
            let Some(files) = by_title.get_mut(&fold(&item.track.title)) else { return };
            let is_here = |(_, file): &(usize, &AlbumFile)| {
                self.slots[track] == Some(track_slot_key(&file.details))
            };
            let found = files.iter().position(is_here).or_else(|| files.iter().position(is_it));
            match found.map(|at| files.remove(at)) {
                Some(file) if is_it(&file) && !on_disk.contains(&item.track.content) => {
                    pairs.push((file.0, track));
                }
                _ => return,
            }
        }
        pairs.into_iter().for_each(|(file, track)| self.pair(file, track));
    }

    /// Pairs a file whose number was corrected with the track of its disc that has its title and duration, and whose file is gone.
    fn pair_renumbered(&mut self, on_disk: &HashSet<Id>) {
        // Without the album's other files, a missing file says nothing.
        if !self.is_paired.contains(&true) {
            return;
        }
        let items = &self.album.items;
        for (at, file) in self.unpaired_files() {
            let new = &file.track;
            let here = track_slot_key(&file.details);
            // Another order of the same recordings can be another album, unless the folder has some of the album's bytes.
            let may_move = self.shared > 0 || !self.slots.contains(&Some(here));
            if !file.is_added || !may_move || new.duration < DISTINCTIVE_SECONDS_MIN {
                continue;
            }
            let is_it = |track: &usize| {
                let AlbumTrack { track: listed, details } = &items[*track];
                !self.is_paired[*track]
                    && listed.duration == new.duration
                    && details.as_ref().is_some_and(|old| old.place.normalize().disc == here.0.disc)
                    && !on_disk.contains(&listed.content)
                    && fold(&listed.title) == fold(&new.title)
            };
            let found = (0..items.len()).find(is_it);
            if let Some(track) = found {
                self.pair(at, track);
            }
        }
    }

    /// Pairs a disc with consecutive tracks without TAGS records, if all of its titles and durations agree.
    fn pair_discs_without_positions(&mut self, on_disk: &HashSet<Id>) {
        let items = &self.album.items;
        let files = self.files;
        let mut discs: BTreeMap<u32, Vec<usize>> = BTreeMap::new();
        for (at, file) in files.iter().enumerate() {
            discs.entry(file.details.place.normalize().disc).or_default().push(at);
        }
        // One title, such as "Intro", can be on every disc.
        for (disc, run) in discs.into_iter().filter(|(_, run)| run.len() > 1) {
            let fits = |at: usize, track: usize| match self.track_of[at] {
                Some(paired) => paired == track,
                None => items.get(track).is_some_and(|item| {
                    item.details.is_none()
                        && !self.is_paired[track]
                        && !on_disk.contains(&item.track.content)
                        && has_same_duration(&item.track, &files[at].track)
                        && fold(&item.track.title) == fold(&files[at].track.title)
                }),
            };
            // Only the first disc begins the album: a later disc can have the same titles in another mix.
            let mut starts = if disc == 1 { 0..1 } else { 1..items.len() };
            let found =
                starts.find(|start| run.iter().zip(*start..).all(|(at, track)| fits(*at, track)));
            if let Some(start) = found {
                run.into_iter().zip(start..).for_each(|(at, track)| self.pair(at, track));
            }
        }
    }

    /// With `is_same`, a file is paired only with the same recording.
    fn pair_by_position(&mut self, on_disk: &HashSet<Id>, is_same: bool) {
        let items = &self.album.items;
        let mut by_slot: BTreeMap<TrackSlotKey, Vec<usize>> = BTreeMap::new();
        for (at, slot) in self.slots.iter().enumerate() {
            slot.inspect(|slot| by_slot.entry(*slot).or_default().push(at));
        }
        for (at, file) in self.unpaired_files() {
            let Some(tracks) = by_slot.get(&track_slot_key(&file.details)) else { continue };
            let is_free = |track: &usize| !self.is_paired[*track];
            let is_gone = |track: &usize| !on_disk.contains(&items[*track].track.content);
            let mut free = tracks.iter().copied().filter(is_free).peekable();
            self.conflicts += usize::from(!is_same && free.peek().is_some());
            let found = free.filter(is_gone).find(|track| match is_same {
                true => is_same_recording(&items[*track].track, &file.track),
                // An assumed place is no reason to remove a track.
                false => items[*track].details.is_some(),
            });
            if let Some(track) = found {
                self.pair(at, track);
            }
        }
    }

    /// Whether the files are tracks of this album. Otherwise they are another album of the same title.
    pub(super) fn is_same_album(&self) -> bool {
        if self.shared > 0 {
            return self.shared >= self.conflicts;
        }
        let is_overlapping = self.track_of.iter().any(Option::is_some);
        // Without an artist, or without a title, only places can show that two folders are one album.
        let is_anonymous = self.album.artist.is_empty()
            && self.files.iter().any(|file| file.details.place.number == 0);
        if !is_overlapping && (is_anonymous || self.album.title.is_empty()) {
            return false;
        }
        match self.same_release_id() {
            Some(is_same) => is_same && self.conflicts == 0,
            None => {
                self.conflicts == 0
                    && self.has_same_artist()
                    && self.has_same_date()
                    && !self.differs_in_track_count()
            }
        }
    }

    fn listed_details(&self) -> impl Iterator<Item = &'a details::TrackDetails> {
        self.album.items.iter().filter_map(|item| item.details.as_ref())
    }

    /// `None` unless both have a MusicBrainz id.
    fn same_release_id(&self) -> Option<bool> {
        let listed = non_empty_values(self.listed_details().map(|tags| tags.release.clone()));
        let new = non_empty_values(self.files.iter().map(|file| file.details.release.clone()));
        (!listed.is_empty() && !new.is_empty()).then(|| !listed.is_disjoint(&new))
    }

    pub(super) fn has_same_artist(&self) -> bool {
        let name = |name: &str| fold(details::normalize_album_artist(name));
        let mut listed =
            non_empty_values(self.listed_details().map(|tags| name(&tags.album_artist)));
        let mut new =
            non_empty_values(self.files.iter().map(|file| name(&file.details.album_artist)));
        if !listed.is_empty() && !new.is_empty() {
            return !listed.is_disjoint(&new);
        }
        listed.insert(name(&self.album.artist));
        for AlbumTrack { track, details } in &self.album.items {
            listed.insert(name(
                details.as_ref().map_or(&track.artist, |tags| lead_artist(track, tags)),
            ));
        }
        let leads = non_empty_values(
            self.files.iter().map(|file| name(lead_artist(&file.track, &file.details))),
        );
        let various = fold(VARIOUS_ARTISTS);
        let is_sampler = new.contains(&various)
            || new.is_empty() && leads.len() > 1
            || self.files.iter().any(|file| file.details.is_compilation);
        let is_listed_sampler =
            listed.contains(&various) || self.listed_details().any(|tags| tags.is_compilation);
        new.extend(self.files.iter().map(|file| name(&file.track.artist)));
        new.extend(leads);
        is_sampler || is_listed_sampler || !listed.is_disjoint(&new)
    }

    /// `1982` agrees with `1982-11-30`, and a missing date with every date.
    fn has_same_date(&self) -> bool {
        let dates = self.listed_details().map(|tags| tags.date.clone());
        let listed = non_empty_values(dates.chain([self.album.date.clone()]));
        let new = non_empty_values(self.files.iter().map(|file| file.details.date.clone()));
        let agree = |a: &str, b: &str| a.starts_with(b) || b.starts_with(a);
        listed.is_empty()
            || new.is_empty()
            || listed.iter().any(|a| new.iter().any(|b| agree(a, b)))
    }

    /// Whether both have a disc that is numbered from 1 without gaps, but to different ends: an album and its single.
    fn differs_in_track_count(&self) -> bool {
        let listed = count_tracks_per_disc(self.slots.iter().flatten().map(|(place, _)| *place));
        let new =
            count_tracks_per_disc(self.files.iter().map(|file| file.details.place.normalize()));
        self.files.len() != self.album.items.len()
            && new.iter().any(|(disc, length)| listed.get(disc).is_some_and(|old| old != length))
    }
}

fn non_empty_values(texts: impl Iterator<Item = String>) -> BTreeSet<String> {
    texts.filter(|text| !text.is_empty()).collect()
}

/// The number of tracks on each disc and side that is numbered from 1 without gaps.
fn count_tracks_per_disc(
    places: impl Iterator<Item = TrackPosition>,
) -> BTreeMap<(u32, u32), usize> {
    let mut discs: BTreeMap<(u32, u32), Vec<u32>> = BTreeMap::new();
    places.for_each(|place| discs.entry((place.disc, place.side)).or_default().push(place.number));
    let length = |(disc, mut numbers): ((u32, u32), Vec<u32>)| {
        numbers.sort_compact();
        numbers.iter().copied().eq(1..=numbers.len() as u32).then_some((disc, numbers.len()))
    };
    discs.into_iter().filter_map(length).collect()
}

fn has_same_duration(listed: &Track, new: &Track) -> bool {
    listed.duration.abs_diff(new.duration) <= DURATION_TOLERANCE_SECONDS
}

fn is_same_recording(listed: &Track, new: &Track) -> bool {
    match fold(&listed.title) == fold(&new.title) {
        true => has_same_duration(listed, new),
        false => listed.duration == new.duration && new.duration >= DISTINCTIVE_SECONDS_MIN,
    }
}
