//! Describes problems of music, and changes of music records as albums. Records that belong to no album are counted.

use djdns_api::{
    limits::FOLLOW_POLICIES_MAX,
    problem::steps::RemedyPlace,
    text::{plain_text::sanitize, shell_word::shell_quote, steps},
};
use djdns_base::util::{
    message::{Message, message, step, to_message},
    plural::{format_count, singular_or_plural},
};

use super::api::{Album, MusicError, MusicNote};

to_message!(MusicError);

impl MusicError {
    pub(crate) fn message(&self) -> Message {
        match self {
            MusicError::TooManyKeptPages => message!(
                "content of {FOLLOW_POLICIES_MAX} pages is kept already, which is the limit"
            )
            .step(step!(
                "Stop keeping the content of a page with "["djdns track keep PAGE --copies 0"]
            )),
            MusicError::NoDaemon => message!("no daemon is running, so nothing can be fetched")
                .step(steps::start_daemon_with("start "))
                .joined(": "),
            MusicError::NotListed { content } => {
                message!("no page here lists the content {content}")
                    .step(step!("See "["djdns track list"]).action(RemedyPlace::Music))
                    .joined(". ")
            }
            MusicError::UnknownTitle { name } => message!("{}", unknown_title_message(name))
                .step(step!(["djdns track list"] " shows all").action(RemedyPlace::Music))
                .joined(". "),
        }
    }
}

pub(crate) fn unknown_title_message(name: &str) -> String {
    format!("no track or album on this machine is called `{name}`")
}

to_message!(MusicNote);

impl MusicNote {
    pub(crate) fn message(&self) -> Message {
        let (fact, page, proposals) = match self {
            MusicNote::ListedApart { titles } => {
                return message!(
                    "listed apart from an album of the same title, because the date or the tracks differ: {titles}"
                )
                .step(step!("To keep only one of them, remove the other with " ["djdns track unlist"]));
            }
            MusicNote::StillKeeps { page } => {
                return message!(
                    "this machine still keeps other music of {page}, which may use the free space"
                )
                .step(step!("To limit that: "["djdns track keep {page} --max-size SIZE"]));
            }
            MusicNote::LastCopiesStay { count } => {
                return message!(
                    "{} beyond the limit may be the last {}, and {} while the disk has space",
                    format_count(*count, "file"),
                    singular_or_plural(*count, "copy", "copies"),
                    singular_or_plural(*count, "stays", "stay")
                )
                .cause("No connected member keeps this music")
                .step(step!("To delete it anyway, run the command again with " {"--yes"}))
                .joined(". ");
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
        message!("{fact}: {proposals}").step(
            step!(["djdns proposals {}", shell_quote(page)] " shows it")
                .action(RemedyPlace::Proposals(page.clone())),
        )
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
