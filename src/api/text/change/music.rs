//! Describes the albums that a batch adds, changes and removes.

use djdns_base::util::plural::singular_or_plural;
use djdns_page::name::Name;

use crate::{
    features::music::review::{AlbumAction, AlbumChange, AlbumEdit, MusicChange, ProposedAlbum},
    sentence::{ChangeDescription, Clause, RichText, SentencePart},
    text::{
        change::{domain_name_part, quote_user_text},
        sentence::{format_number_with_noun, words},
    },
    totals::ChangeCounts,
};

pub(crate) fn describe_music_change(page: &Name, music: &MusicChange) -> ChangeDescription {
    let ChangeCounts { added, changed, removed } = music.totals;
    let to_the_music =
        |n| Clause::act("make", words![format_number_with_noun(n, "change"), " to the music"]);
    let clauses = music.albums.iter().map(describe_album_change).collect();
    let mut description = ChangeDescription { clauses, ..ChangeDescription::default() };
    description.summary = (music.totals.sum() > 2).then(|| match music.other_names {
        Some(_) => to_the_music(music.names),
        None if removed + changed > 0 => to_the_music(music.totals.sum()),
        None => Clause::act(
            "add",
            words![
                format_number_with_noun(added, "album"),
                ", ",
                format_number_with_noun(music.added_songs, "song")
            ],
        ),
    });
    let unlisted = music.totals.sum().saturating_sub(music.albums.len());
    if unlisted > 0 {
        description.note(format!(
            "Not listed here: {}. In all: {added} added, {changed} changed, {removed} removed.",
            format_number_with_noun(unlisted, "more album")
        ));
    }
    if let Some((first, more)) = &music.other_names {
        let names = RichText::list([domain_name_part(page, first).into()], *more, "and");
        description.clauses.push(Clause::act("change", words!["the music records at ", names]));
    }
    if music.stray_files > 0 {
        description.warn(format!(
            "This also lists {} that cannot be played or shown here.",
            format_number_with_noun(music.stray_files, "file")
        ));
    }
    if music.missing_songs > 0 {
        description.note(format!(
            "This also refers to {} that this change does not contain.",
            format_number_with_noun(music.missing_songs, "song")
        ));
    }
    description
}

/// The songs of a proposed album, in one line.
pub fn format_song_list(album: &ProposedAlbum) -> RichText {
    let songs = album.songs.iter().map(|song| SentencePart::Quoted(song.title.clone()).into());
    let songs = RichText::list(songs, album.more, "and");
    words!["Songs of ", SentencePart::Quoted(album.title.clone()), ": ", songs]
}

fn describe_album_change(album: &AlbumChange) -> Clause {
    let with_songs =
        |songs| words![format_album_name(album), ", ", format_number_with_noun(songs, "song")];
    match &album.action {
        AlbumAction::Add { songs } => Clause::act("add", with_songs(*songs)),
        AlbumAction::Remove { songs } => Clause::act("remove", with_songs(*songs)),
        AlbumAction::Edit(edit) => {
            let edits = RichText::list(list_album_edits(album, edit), 0, "and");
            if edits.is_empty() {
                Clause::act("change", words!["the details of ", format_album_name(album)])
            } else {
                Clause::act("change", words![format_album_name(album), ": ", edits])
            }
        }
    }
}

/// What is new in an album, such as "without the song “Intro”".
fn list_album_edits(album: &AlbumChange, edit: &AlbumEdit) -> Vec<RichText> {
    let songs = |lead: &str, first: Vec<RichText>, count: usize| {
        let noun = singular_or_plural(count, "song", "songs");
        let more = count - first.len();
        (count > 0).then(|| words![format!("{lead} {noun} "), RichText::list(first, more, "and")])
    };
    let titles = |titles: &[String]| titles.iter().map(|title| quote_user_text(title)).collect();
    let instead =
        |old: &str, new: &str| words![quote_user_text(new), " instead of ", quote_user_text(old)];
    let renamed = edit.renamed.iter().map(|(old, new)| instead(old, new)).collect();

    let edits = [
        songs("without the", titles(&edit.removed), edit.songs.removed),
        songs("with the new", titles(&edit.added), edit.songs.added),
        songs("with the renamed", renamed, edit.songs.changed),
        edit.old_title.as_ref().map(|old| words!["with the title ", instead(old, &album.title)]),
        edit.old_artist.as_ref().map(|old| words!["with the artist ", instead(old, &album.artist)]),
        edit.is_cover_new.then(|| "with another cover".into()),
    ];
    edits.into_iter().flatten().collect()
}

/// "the album “Title” by “Artist”".
fn format_album_name(AlbumChange { title, artist, .. }: &AlbumChange) -> RichText {
    let by = if artist.is_empty() {
        RichText::default()
    } else {
        words![" by ", quote_user_text(artist)]
    };
    if title.is_empty() {
        words!["music without an album", by]
    } else {
        words!["the album ", quote_user_text(title), by]
    }
}
