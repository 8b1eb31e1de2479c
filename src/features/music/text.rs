//! Describes problems of music, and changes of music records as albums. Records that belong to no album are counted.

use std::fmt::{self, Display, Formatter};

use djdns_base::util::{
    advice::{Advice, advice, display_advice},
    plural::{format_count, singular_or_plural},
};
use djdns_page::name::Name;

use super::api::{
    Album, MusicError, MusicNote, MusicProblem,
    review::{AlbumAction, AlbumChange, AlbumEdit, MusicChange, ProposedAlbum},
};
use crate::{
    api::{
        problem::BindFailure,
        sentence::{ChangeDescription, Clause, RichText, SentencePart},
        totals::ChangeCounts,
    },
    limits::WISHES_MAX,
    text::{
        change::{domain_name_part, quote_user_text},
        plain_text::sanitize,
        sentence::{format_number_with_noun, words},
        shell_word::{quote_page_name, shell_quote},
    },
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
pub(crate) fn format_song_list(album: &ProposedAlbum) -> RichText {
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

display_advice!(MusicProblem);

impl MusicProblem {
    pub(crate) fn advice(&self) -> Advice {
        match self {
            MusicProblem::PlayersExposed { address } => advice!(
                "the server for music players is off, because other machines can reach {address}";
                "List the allowed clients in the configuration, as in `allow = [\"192.0.2.0/24\"]`, or choose \
                 127.0.0.1 with --content"
            ),
            MusicProblem::NoPlayers(BindFailure { address, cause, .. }) => advice!(
                "the server for music players cannot listen on {address}: {cause}. Choose another address with --content"
            ),
            MusicProblem::StoreUnreadable { cause } => advice!(
                "music cannot be played or stored, because its files cannot be read: ";
                "Give the directory `content` in the data directory to the user that runs djdns"
            )
            .quote(cause),
            MusicProblem::NoCopy { page, tracks } => advice!(
                "{} of {} {} no known copy",
                format_count(*tracks, "track"), crate::text::display_domain(page), singular_or_plural(*tracks, "has", "have");
                "No connected machine keeps this music. Start a machine that has it, or add the files again with `djdns track add`\n\
                 `djdns track list {}` shows what this machine lacks",
                quote_page_name(page)
            ),
            MusicProblem::FilesLost { count, first } => advice!(
                "{} that you added or pinned {} missing or damaged, such as {}",
                format_count(*count, "music file"), singular_or_plural(*count, "is", "are"), first.short();
                "Add the file again, or fetch it from a peer with `djdns track get {}` and pin it\n\
                 If no machine has the file, propose to remove its album with `djdns track unlist`",
                first.short()
            ),
        }
    }
}

impl Display for MusicError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&match self {
            MusicError::TooManyKeptPages => format!(
                "content of {WISHES_MAX} pages is kept already, which is the limit\n\
                 Stop keeping the content of a page with `djdns track keep PAGE --copies 0`"
            ),
            MusicError::NoDaemon => {
                "no daemon is running, so nothing can be fetched: start `djdns serve`".into()
            }
            MusicError::NotListed { content } => {
                format!("no page here lists the content {content}. See `djdns track list`")
            }
            MusicError::UnknownTitle { name } => {
                format!("{}. `djdns track list` shows all", unknown_title_message(name))
            }
        })
    }
}

pub(crate) fn unknown_title_message(name: &str) -> String {
    format!("no track or album on this machine is called `{name}`")
}

impl Display for MusicNote {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (fact, page, proposals) = match self {
            MusicNote::ListedApart { titles } => {
                return write!(
                    f,
                    "listed apart from an album of the same title, because the date or the tracks differ: {titles}\n\
                     To keep only one of them, remove the other with `djdns track unlist`"
                );
            }
            MusicNote::StillKeeps { page } => {
                return write!(
                    f,
                    "this machine still keeps other music of {page}, which may use the free space\n\
                     To limit that: `djdns track keep {page} --max-size SIZE`"
                );
            }
            MusicNote::LastCopiesStay { count } => {
                return write!(
                    f,
                    "{} beyond the limit may be the last {}, and {} while the disk has space\n\
                     No connected member keeps this music. To delete it anyway, run the command again with --yes",
                    format_count(*count, "file"),
                    singular_or_plural(*count, "copy", "copies"),
                    singular_or_plural(*count, "stays", "stay")
                );
            }
            MusicNote::PartlyProposed { page, proposals } => {
                ("some of this music is already proposed, with other tracks", page, proposals)
            }
            MusicNote::BuildsOnProposals { page, proposals } => (
                "this adds to another participant's proposal, which has to be accepted too",
                page,
                proposals,
            ),
        };
        write!(f, "{fact}: {proposals}\n`djdns proposals {}` shows it", shell_quote(page))
    }
}

/// Title, artist, date and page of an album.
pub(crate) fn format_album_heading(album: &Album) -> String {
    let title = if album.title.is_empty() { "Single tracks" } else { &album.title };
    let page = crate::text::display_domain(&album.page);
    let parts = [title, &album.artist, &album.date, page.as_str()];
    let parts: Vec<String> =
        parts.into_iter().filter(|part| !part.is_empty()).map(sanitize).collect();
    parts.join(", ")
}
