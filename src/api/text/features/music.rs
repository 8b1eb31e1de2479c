//! The sentences for the problems of music.

use djdns_base::util::{
    advice::{Advice, advice, display_advice},
    plural::{format_count, singular_or_plural},
};

use crate::{
    features::music::MusicProblem, problem::BindFailure, text::shell_word::quote_page_name,
};

impl MusicProblem {
    #[doc(hidden)]
    pub fn advice(&self) -> Advice {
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

display_advice!(MusicProblem);
