//! Adds files to the records of a page in many orders, and reads the albums as players do.

use djdns_page::{
    entry::RecordSets,
    name::{Name, Owner},
    rdata::{Album, Track},
    record::RecordType,
};
use proptest::prelude::*;

use super::*;
use crate::{
    details::{TrackDetails, TrackPosition},
    entries,
    entries::RecordsByName,
    layout,
    library::{AlbumRelease, Shelf},
};

/// A track of the album `Night` by X, whose bytes no other call gives with another `bytes`.
fn file(disc: u32, number: u32, title: &str, bytes: &str) -> AlbumFile {
    let track = Track {
        title: title.to_owned(),
        artist: "X".to_owned(),
        album: "Night".to_owned(),
        duration: 1,
        content: Id::hash(&[bytes.as_bytes()]),
        size: 1,
        media_type: "audio/flac".to_owned(),
        created: 0,
        root: Id::ZERO,
    };
    let details =
        TrackDetails { place: TrackPosition { disc, side: 0, number }, ..TrackDetails::default() };
    AlbumFile { source: 0, track, details, is_added: true }
}

/// Tracks with these titles, numbered from 1.
fn disc(disc: u32, titles: &[&str], rip: &str) -> Vec<AlbumFile> {
    let track = |(title, n): (&&str, u32)| file(disc, n, title, &format!("{rip} {disc} {n}"));
    titles.iter().zip(1..).map(track).collect()
}

fn with(mut files: Vec<AlbumFile>, change: impl Fn(&mut AlbumFile)) -> Vec<AlbumFile> {
    files.iter_mut().for_each(change);
    files
}

#[derive(Clone, Default)]
struct Records(RecordsByName);

impl Records {
    /// Adds folders in one command. Returns the titles of the replaced tracks.
    fn add_all(&mut self, folders: &[Vec<AlbumFile>]) -> Vec<String> {
        let groups: Vec<_> =
            folders.iter().cloned().flat_map(grouping::group_into_albums).collect();
        let albums = merge_into_albums(entries::read_rewritable_albums(&self.0), &groups);
        self.0
            .extend(entries::build_album_records(&self.0, &albums, &groups).into_iter().flatten());
        self.0.retain(|_, sets| !sets.is_empty());
        let replaced = albums.iter().flat_map(|merged| &merged.replaced);
        replaced.map(|(old, _)| old.track.title.clone()).collect()
    }

    fn add(&mut self, folder: &[AlbumFile]) -> Vec<String> {
        self.add_all(&[folder.to_vec()])
    }

    /// Lists tracks as version 0.2 did.
    fn list_without_tags(&mut self, name: &str, title: &str, files: &[AlbumFile]) {
        let tracks = files.iter().map(|file| file.track.content).collect();
        let title = title.to_owned();
        let artist = "X".to_owned();
        let date = String::new();
        let album = Album { title, artist, date, cover: None, tracks };
        let tracks = files.iter().map(|file| (RecordType::TRACK, file.track.to_rdata()));
        let records = tracks.chain([(RecordType::ALBUM, album.to_rdata())]).collect();
        self.0.insert(
            Owner::parse(name, &Name::root()).unwrap(),
            layout::replace_music_records(&[], records),
        );
    }

    fn shelf(&self) -> Shelf {
        let page = Name::parse("music.ct").unwrap();
        let admit = |(owner, sets): (&Owner, &Vec<_>)| {
            (owner.clone(), RecordSets::admit(sets.clone(), owner, &page).unwrap())
        };
        let entries: Vec<_> = self.0.iter().map(admit).collect();
        Shelf::new(entries.iter().map(|(owner, sets)| (&page, owner, sets)))
    }

    /// The titles of each album's songs; the longest album first.
    fn titles(&self) -> Vec<String> {
        let titles = |album: &AlbumRelease| {
            album.songs.iter().map(|song| &*song.track.title).collect::<Vec<_>>().join(" ")
        };
        let mut albums: Vec<String> = self.shelf().releases().iter().map(titles).collect();
        albums.sort_by_key(|titles| (std::cmp::Reverse(titles.len()), titles.clone()));
        albums
    }
}

/// An album with few different titles, gaps in its numbers, and tags that only some files have.
fn any_album() -> impl Strategy<Value = Vec<AlbumFile>> {
    let tags = (0..3usize, 0..3usize, any::<[bool; 3]>());
    let tracks = prop::collection::btree_map((1..=3u32, 1..=5u32), tags, 1..9);
    (tracks, 0..4u8).prop_map(|(tracks, numbering)| {
        let track =
            |((disc, number), (title, artist, has)): ((u32, u32), (usize, usize, [bool; 3]))| {
                let name = format!("{disc} {number}");
                let mut file = file(disc, number, ["Intro", "Allegro", "Largo"][title], &name);
                file.track.artist = ["X", "Y", "Z"][artist].to_owned();
                let details = &mut file.details;
                match numbering {
                    0 => details.place = TrackPosition { disc: 0, side: disc, number },
                    1 => {
                        (details.place, details.file) =
                            (TrackPosition { disc, side: 0, number: 0 }, name);
                    }
                    _ => {}
                }
                details.album_artist = if has[0] { "X" } else { "" }.to_owned();
                details.date = if has[1] { "1982" } else { "1982-11-30" }.to_owned();
                details.genres = Vec::from_iter(has[2].then(|| "Jazz".to_owned()));
                file
            };
        tracks.into_iter().map(track).collect()
    })
}

/// Commands that each add some files, as sets of bits, and then every file alone in any order.
fn any_steps() -> impl Strategy<Value = Vec<u8>> {
    let singly = Just((0..8).map(|bit| 1u8 << bit).collect::<Vec<_>>()).prop_shuffle();
    (prop::collection::vec(any::<u8>(), 0..4), singly).prop_map(|(some, all)| [some, all].concat())
}

fn chosen(album: &[AlbumFile], bits: u8) -> Vec<AlbumFile> {
    let choose =
        |(file, at): (&AlbumFile, u32)| AlbumFile { is_added: bits >> at & 1 == 1, ..file.clone() };
    album.iter().zip(0..).map(choose).collect()
}

/// Adds an album step by step. With `has_folder`, each command sees the files that it does not add.
fn check_steps(album: &[AlbumFile], steps: &[u8], has_folder: bool) {
    let mut whole = Records::default();
    let mut page = Records::default();
    let mut added = 0u8;
    whole.add(album);
    for bits in steps {
        let mut files = chosen(album, *bits);
        files.retain(|file| has_folder || file.is_added);
        assert_eq!(page.add(&files), [""; 0]);
        added |= bits;
        let expected = chosen(album, added).iter().filter(|file| file.is_added).count();
        assert_eq!(page.shelf().songs().count(), expected);
    }
    assert_eq!(page.0, whole.0);
    assert_eq!(page.shelf().releases().len(), 1);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// C4 accepts: files that are added in any order, and any number of times, give the same records.
    #[test]
    fn any_order_gives_the_same_album(album in any_album(), steps in any_steps()) {
        check_steps(&album, &steps, true);
    }

    /// As when the files are uploaded: only the tags show that they are one album.
    #[test]
    fn tags_alone_join_the_parts(album in any_album(), steps in any_steps()) {
        let album = with(album, |file| file.track.artist = "X".to_owned());
        check_steps(&album, &steps, false);
    }
}

#[test]
fn a_file_replaces_the_track_at_its_place() {
    let mut page = Records::default();
    let mut album = [disc(1, &["Intro", "Dya"], "a"), disc(2, &["Intro", "End"], "a")].concat();
    page.add(&album);
    let ids = |page: &Records| page.shelf().songs().map(|(_, song)| song.id).collect::<Vec<_>>();
    let before = ids(&page);
    album[1] = file(1, 2, "Day", "corrected");
    assert_eq!(page.add(&album), ["Dya"]);
    assert_eq!(page.add(&disc(2, &["Intro", "End"], "b")), ["Intro", "End"]);
    assert_eq!((page.titles(), ids(&page)), (vec!["Intro Day Intro End".to_owned()], before));
}

#[test]
fn files_that_gain_numbers_are_not_doubled() {
    let mut page = Records::default();
    page.add(&with(disc(0, &["b", "a"], "bare"), |file| {
        (file.details.place.number, file.details.file) = (0, file.track.title.clone());
    }));
    assert_eq!(page.titles(), ["a b"]);
    assert_eq!(page.add(&disc(1, &["b", "a"], "tagged")).len(), 2);
    assert_eq!(page.titles(), ["b a"]);
}

#[test]
fn namesakes_stay_apart() {
    let album = with(disc(0, &["Night", "Day"], "lp"), |file| file.details.date = "1982".into());
    let same_titles = || disc(0, &["Night", "Day"], "other");
    for other in [
        disc(0, &["Night", "Other"], "single"),
        disc(0, &["Night"], "single"),
        with(same_titles(), |file| file.details.date = "1990".into()),
        with(same_titles(), |file| file.track.artist = "Y".into()),
        with(same_titles(), |file| file.track.duration = 200),
    ] {
        let (mut apart, mut together, mut flat) = <(Records, Records, Records)>::default();
        let replaced = [&other, &album, &other, &album].map(|files| apart.add(files)).concat();
        together.add_all(&[album.clone(), other.clone()]);
        assert_eq!((replaced.len(), apart.titles().len()), (0, 2), "{other:?}");
        assert_eq!(apart.titles(), together.titles());
        flat.add(&[album.clone(), other].concat());
        assert_eq!(flat.titles(), together.titles());
    }
}

#[test]
fn the_artist_of_an_album_follows_its_tracks() {
    let check = |artists: [&str; 2], album_artist: &str, expect: &str| {
        let mut page = Records::default();
        let mut files = disc(1, &["a", "b"], "");
        files.iter_mut().zip(artists).for_each(|(file, name)| file.track.artist = name.into());
        files[1].details.album_artist = album_artist.to_owned();
        page.add(&files);
        let shelf = page.shelf();
        let [album] = shelf.releases() else { panic!("{:?}", shelf.releases()) };
        assert_eq!(album.artists, [expect]);
    };
    check(["X", "X feat. Y"], "", "X");
    check(["X", "Y"], "Z", "Z");
    check(["X", "Y"], "", "Various Artists");
    check(["X", "Y"], "V.A.", "Various Artists");
}

#[test]
fn a_box_of_1000_tracks_is_one_album() {
    let titles = ["Concerto for two violins in D minor"; 250];
    let discs = [1, 2, 3, 4].map(|number| disc(number, &titles, ""));
    let mut page = Records::default();
    let mut whole = Records::default();
    page.add(&discs[2][..100]);
    let id = page.shelf().releases()[0].id;
    page.add(&discs[0]);
    page.add(&discs.concat());
    whole.add(&discs.concat());
    assert!(page.0.len() > 3 && page.0 == whole.0);
    let shelf = page.shelf();
    let [album] = shelf.releases() else { panic!("{} albums", shelf.releases().len()) };
    let places = album.songs.iter().map(|song| (song.disc, song.number));
    assert!(places.eq((1..=4).flat_map(|disc| (1..=250).map(move |number| (disc, number)))));
    assert_eq!((album.id, &*album.title), (id, "Night"));
}

#[test]
fn one_file_can_be_several_songs() {
    let mut page = Records::default();
    let twice = vec![file(1, 1, "First", "same"), file(1, 2, "Second", "same")];
    let other = with(vec![file(1, 1, "Elsewhere", "same")], |file| file.track.album = "B".into());
    page.add_all(&[twice.clone(), other]);
    page.add(&twice);
    assert_eq!(page.titles(), ["First Second", "Elsewhere"]);
    let shelf = page.shelf();
    assert!(shelf.songs().all(|(_, song)| shelf.find_song(&song.id).unwrap().1 == song));
}

#[test]
fn numbers_artists_and_genres_are_kept() {
    let mut files = disc(0, &["Zebra", "Mango", "Apple"], "");
    for (file, (side, number)) in files.iter_mut().zip([(1, 1), (1, 2), (2, 1)]) {
        file.details.place = TrackPosition { disc: 0, side, number };
        file.details.genres = vec!["Jazz".to_owned()];
    }
    files[2].details.artists = vec!["X".to_owned(), "Bob".to_owned()];
    files[2].details.genres.push("Dub".to_owned());
    files.push(file(2, 7, "Bonus", "bonus"));
    let mut page = Records::default();
    page.add(&files);
    let shelf = page.shelf();
    let album = &shelf.releases()[0];
    let places: Vec<_> =
        album.songs.iter().map(|song| (song.disc, song.number, song.side.as_deref())).collect();
    assert_eq!(places, [(1, 1, Some("A1")), (1, 2, Some("A2")), (1, 3, Some("B1")), (2, 7, None)]);
    assert_eq!(album.genres, ["Jazz", "Dub"]);
    assert_eq!(album.songs[2].artists, ["X", "Bob"]);
}

#[test]
fn albums_of_version_0_2_gain_their_details() {
    let discs = [disc(1, &["Intro", "a"], ""), disc(2, &["Intro", "b"], "")];
    let mut old = Records::default();
    let mut whole = Records::default();
    whole.add(&discs.concat());
    old.list_without_tags("x-night", "Night", &discs.concat());
    let before = old.shelf().releases()[0].clone();
    for order in [[0, 1], [1, 0]] {
        let mut page = old.clone();
        for at in order {
            assert_eq!(page.add(&discs[at]), [""; 0]);
            assert_eq!(page.titles(), ["Intro a Intro b"]);
        }
        assert_eq!(page.0, whole.0);
        let shelf = page.shelf();
        let (album, song) = shelf.find_song(&before.songs[3].id).unwrap();
        assert_eq!((album.id, song.disc, song.number), (before.id, 2, 2));
    }
}

#[test]
fn albums_that_version_0_2_broke_are_repaired() {
    let discs = [disc(1, &["Intro", "a"], ""), disc(2, &["Intro", "b"], "")];
    let mut page = Records::default();
    page.list_without_tags("x-night", "Night", &[&discs[0][..], &discs[0][..1]].concat());
    page.list_without_tags("disc-2", "Disc 2 (Live)", &discs[1]);
    page.add(&discs.concat());
    assert_eq!((page.titles(), page.0.len()), (vec!["Intro a Intro b".to_owned()], 1));
}

#[test]
fn a_corrected_number_moves_the_track() {
    let long = |disc: u32, number: u32, title: &str, bytes: &str| {
        let mut file = file(disc, number, title, bytes);
        file.track.duration = 200;
        file
    };
    let mut page = Records::default();
    page.add(&[long(1, 1, "a", "a"), long(1, 4, "c", "c"), long(1, 13, "b", "wrong")]);
    let mut album = vec![long(1, 1, "a", "a"), long(1, 3, "b", "right"), long(1, 4, "c", "c")];
    assert_eq!(page.add(&album), ["b"]);
    assert_eq!(page.titles(), ["a b c"]);
    // The same title and duration again: while the first file is there, and on another disc.
    album.push(long(1, 5, "b", "reprise"));
    assert_eq!(page.add(&album), [""; 0]);
    assert_eq!(page.add(&[long(1, 1, "a", "a"), long(2, 1, "b", "mono")]), [""; 0]);
    assert_eq!(page.titles(), ["a b c b b"]);
}

#[test]
fn a_new_rip_replaces_a_disc_without_tags() {
    let discs = |rip: &str| [disc(1, &["Intro", "a"], rip), disc(2, &["Intro", "b"], rip)];
    for (tagged, ripped) in [(0, 1), (1, 0)] {
        let mut page = Records::default();
        page.list_without_tags("x-night", "Night", &discs("old").concat());
        page.add(&discs("old")[tagged]);
        assert_eq!(page.add(&discs("new")[ripped]).len(), 2);
        assert_eq!(page.titles(), ["Intro a Intro b"]);
    }
    let mut page = Records::default();
    page.list_without_tags("x-night", "Night", &disc(1, &["Intro", "a"], "stereo"));
    assert_eq!(page.add(&disc(2, &["Intro", "a"], "mono")), [""; 0]);
    assert_eq!(page.shelf().songs().count(), 4);
}

#[test]
fn a_box_with_a_long_title_is_found_again() {
    let files = with(disc(1, &["a"; 200], ""), |file| file.track.album = "n".repeat(250));
    let mut page = Records::default();
    page.add(&files);
    let before = page.0.clone();
    page.add(&files);
    assert!(before.len() > 1 && page.0 == before);
}

#[test]
fn extra_pictures_stay_in_their_entry() {
    let mut page = Records::default();
    let files = disc(1, &["a", "b"], "");
    page.add(&files[..1]);
    let mut back = file(0, 0, "Back", "back").track;
    back.media_type = "image/png".to_owned();
    let (owner, before) = page.0.pop_first().unwrap();
    let mut records = vec![(RecordType::TRACK, back.to_rdata())];
    for set in &before {
        records.extend(set.rdata.iter().map(|data| (set.rtype, data.0.to_vec())));
    }
    page.0.insert(owner, layout::replace_music_records(&[], records));
    page.add(&files);
    assert_eq!(page.titles(), ["a b"]);
    assert!(page.shelf().track(&back.content).is_some());
}

#[test]
fn single_tracks_are_listed_once() {
    let [x, y, z] = ["x", "y", "z"].map(|title| {
        let mut single = file(0, 0, title, title);
        (single.track.album, single.details.file) = (String::new(), title.to_owned());
        single
    });
    let mut page = Records::default();
    for files in [vec![x.clone()], vec![y.clone(), z], vec![x, y]] {
        page.add(&files);
    }
    assert_eq!(page.shelf().songs().count(), 3);
}
