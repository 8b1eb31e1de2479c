//! The question after a data directory was copied, and the results of its answers.

use std::fmt::Display;

use djdns_base::util::{
    advice::{Advice, advice},
    plural::format_count,
};
use djdns_page::name::Name;

use super::{display_page_name, shell_word::quote_page_name};
use crate::copied_home::{CopiedHomeStage, CopyQuestion};

const OLD_MACHINE_GONE_COMMAND: &str = "djdns machines --old-machine gone";
const OLD_MACHINE_STAYS_COMMAND: &str = "djdns machines --old-machine stays";

pub const REPLACED_OLD_MACHINE_NOTE: &str = "this machine has taken the place of the old machine\n\
    Never start djdns there again. Delete its copy of the data, or both machines can fork your pages";

pub const ADDITIONAL_MACHINE_NOTE: &str = "this machine now has a node key of its own\n\
    The old machine keeps the sealing, the claimed names and the shared services. `djdns host`, `djdns name claim` and \
    `djdns share` move them here\n\
    It lacks the changes since the copy, so connect it to this machine before you change anything there";

pub const RESTART_BY_HAND: &str =
    "your answer is stored. Restart djdns yourself, and run this command again";

pub(crate) const NOTICE: &str = "This machine's data is a copy, so it makes no change final. \
    Is the old machine gone? Answer with `djdns open` or `djdns status`.";

pub(crate) fn describe_pending_step(question: &CopyQuestion) -> Advice {
    let stopped = match &question.stopped_pages[..] {
        [] => None,
        [page] => Some(display_page_name(page)),
        [page, others @ ..] => Some(format!(
            "{} and {}",
            display_page_name(page),
            format_count(others.len(), "more page")
        )),
    };
    let meanwhile = match stopped {
        Some(pages) => format!("Until you answer, this machine signs nothing for {pages}"),
        None => "Keep djdns off there until you answer".to_owned(),
    };

    match question.stage {
        CopiedHomeStage::Unanswered => advice!(
            "this machine's data is a copy. Is the old machine gone?\n{meanwhile}";
            "Both have the same node key, so only one of them may use it\n\
             Yes, or the data has only moved on this machine: `{OLD_MACHINE_GONE_COMMAND}`\n\
             No, I use both machines: `{OLD_MACHINE_STAYS_COMMAND}`"
        ),
        CopiedHomeStage::AwaitsRestart => advice!(
            "this machine is a copy, and still has the node key of the old machine";
            "To restart with a new key: `{OLD_MACHINE_STAYS_COMMAND}`"
        ),
        CopiedHomeStage::Unlisted => advice!(
            "this machine is a copy with a new node key, which your clubs do not know yet";
            "To add it to your machines: `{OLD_MACHINE_STAYS_COMMAND}`"
        ),
    }
}

pub fn describe_machine_not_listed(club: &Name, cause: impl Display) -> String {
    let club = quote_page_name(club);
    format!(
        "this machine is not one of your machines in {club} yet\n{cause}\nThen run `djdns machines add {club}`"
    )
}
