//! Describes problems of music, and changes of music records as albums. Records that belong to no album are counted.

use std::fmt::{self, Display, Formatter};

use djdns_api::{
    limits::FOLLOW_POLICIES_MAX,
    text::{plain_text::sanitize, shell_word::shell_quote},
};
use djdns_base::util::plural::{format_count, singular_or_plural};

use super::api::{Album, MusicError, MusicNote};

impl Display for MusicError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&match self {
            MusicError::TooManyKeptPages => format!(
                "content of {FOLLOW_POLICIES_MAX} pages is kept already, which is the limit\n\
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
    let page = djdns_api::text::display_domain(&album.page);
    let parts = [title, &album.artist, &album.date, page.as_str()];
    let parts: Vec<String> =
        parts.into_iter().filter(|part| !part.is_empty()).map(sanitize).collect();
    parts.join(", ")
}
