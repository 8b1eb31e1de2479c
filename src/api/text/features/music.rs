//! The sentences for the problems of music.

use djdns_base::util::{
    message::{Message, display_message, message, step},
    plural::{format_count, singular_or_plural},
};

use crate::{
    features::music::MusicProblem,
    problem::{
        BindFailure, ProblemArea,
        steps::{RemedyPlace, RemedyStep},
    },
    text::{
        display_domain,
        problem::description::{Description, warning},
        shell_word::quote_page_name,
    },
};

impl MusicProblem {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        self.describe().message
    }

    pub(crate) fn describe(&self) -> Description {
        match self {
            MusicProblem::PlayersExposed { address } => warning(
                "music-players-exposed",
                message!("the server for music players is off, because other machines can reach {address}"),
            )
            .step(step!(
                "List the allowed clients in the configuration, as in `allow = [\"192.0.2.0/24\"]`, or choose 127.0.0.1 with " {"--content"}
            ))
            .area(ProblemArea::Daemon),
            MusicProblem::NoPlayers(BindFailure { address, cause, .. }) => warning(
                "music-no-players",
                message!("the server for music players cannot listen on {address}: {cause}"),
            )
            .step(step!("Choose another address with " {"--content"}))
            .joined(". ")
            .button(RemedyStep::RestartDaemon)
            .area(ProblemArea::Daemon),
            MusicProblem::StoreUnreadable { cause } => warning(
                "music-store-unreadable",
                message!("music cannot be played or stored, because its files cannot be read: {cause}"),
            )
            .step("Give the directory `content` in the data directory to the user that runs djdns"),
            MusicProblem::NoCopy { page, tracks } => warning(
                "music-no-copy",
                message!(
                    "{} of {} {} no known copy",
                    format_count(*tracks, "track"), display_domain(page), singular_or_plural(*tracks, "has", "have");
                    "No connected machine keeps this music"
                ),
            )
            .step(step!("Start a machine that has it, or add the files again with " ["djdns track add"]))
            .joined(". ")
            .step(step!(["djdns track list {}", quote_page_name(page)] " shows what this machine lacks").action(RemedyPlace::Music)),
            MusicProblem::FilesLost { count, first } => warning(
                "music-files-lost",
                message!(
                    "{} that you added or pinned {} missing or damaged, such as {}",
                    format_count(*count, "music file"), singular_or_plural(*count, "is", "are"), first.short()
                ),
            )
            .step(step!("Add the file again, or fetch it from a peer with " ["djdns track get {}", first.short()] " and pin it"))
            .step(step!("If no machine has the file, propose to remove its album with " ["djdns track unlist"]))
            .button(RemedyPlace::Music),
        }
    }
}

display_message!(MusicProblem);
