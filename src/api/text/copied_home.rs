//! The question after a data directory was copied, and the results of its answers.

use djdns_base::util::{
    message::{Message, message, step},
    plural::format_count,
};
use djdns_page::name::Name;

use super::{display_page_name, shell_word::quote_page_name};
use crate::{
    copied_home::{CopiedHomeStage, CopyQuestion},
    problem::steps::RemedyStep,
};

pub fn describe_replaced_machine() -> Message {
    message!("this machine has taken the place of the old machine")
        .step("Never start djdns there again. Delete its copy of the data, or both machines can fork your pages")
}

pub fn describe_additional_machine() -> Message {
    message!("this machine now has a node key of its own")
        .cause("The old machine keeps the sealing, the claimed names and the shared services")
        .step(step!(["djdns host"] ", " ["djdns name claim"] " and " ["djdns share"] " move them here"))
        .joined(". ")
        .cause("It lacks the changes since the copy, so connect it to this machine before you change anything there")
}

pub const RESTART_BY_HAND: &str =
    "your answer is stored. Restart djdns yourself, and run this command again";

pub(crate) const NOTICE: &str = "This machine's data is a copy, so it makes no change final. \
    Is the old machine gone? Answer with `djdns open` or `djdns status`.";

pub(crate) fn describe_pending_step(question: &CopyQuestion) -> Message {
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

    let answer = |lead: &str, is_old_gone: bool| {
        step!("{lead}: " ["djdns machines --old-machine {}", if is_old_gone { "gone" } else { "stays" }])
            .action(RemedyStep::AnswerCopiedHome { is_old_gone })
    };
    match question.stage {
        CopiedHomeStage::Unanswered => message!(
            "this machine's data is a copy. Is the old machine gone?";
            "{meanwhile}\nBoth have the same node key, so only one of them may use it"
        )
        .step(answer("Yes, or the data has only moved on this machine", true))
        .step(answer("No, I use both machines", false)),
        CopiedHomeStage::AwaitsRestart => {
            message!("this machine is a copy, and still has the node key of the old machine")
                .step(answer("To restart with a new key", false))
        }
        CopiedHomeStage::Unlisted => {
            message!("this machine is a copy with a new node key, which your clubs do not know yet")
                .step(answer("To add it to your machines", false))
        }
    }
}

pub fn describe_machine_not_listed(club: &Name, cause: &Message) -> Message {
    let club = quote_page_name(club);
    message!("this machine is not one of your machines in {club} yet")
        .then(cause)
        .step(step!("Then run "["djdns machines add {club}"]))
}
