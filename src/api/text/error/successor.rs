//! The messages of [`SuccessorError`].

use djdns_base::{
    id::Id,
    util::{
        message::{Message, Step, message, step, to_message},
        plural::format_count,
    },
};

use crate::{
    error::successor::SuccessorError,
    problem::steps::RemedyPlace,
    text::{
        display_domain,
        reader_news::explain_support,
        shell_word::{quote_page_name, shell_quote},
        steps,
    },
};

fn compare_successors(selector: &str) -> Step {
    step!("Compare them with " ["djdns page successors {}", quote_page_name(selector)])
        .action(RemedyPlace::Settings(selector.to_owned()))
}

to_message!(SuccessorError);

impl SuccessorError {
    pub fn message(&self) -> Message {
        use SuccessorError::*;
        match self {
            NoSuccessor { name } => message!(
                "no member of {} endorses a successor", display_domain(name);
                "An endorsement arrives from a connected member's machine"
            )
            .step(step!(["djdns page renew"] " founds a successor"))
            .joined(". "),
            Rivals { selector, successors } => {
                let ids: Vec<String> = successors.iter().map(Id::short).collect();
                message!("the members endorse different successors: {}", ids.join(", ")).step(
                    compare_successors(selector).and(", which also prints the command for each"),
                )
            }
            NotEndorsed { page, successor } => message!("no member endorses the page {successor}")
                .step(
                    step!(["djdns page successors {}", page.short()] " lists the endorsed pages"),
                ),
            NotArrived { successor, has_daemon } => {
                let missing = message!(
                    "the new page {} has not arrived, so nothing was changed",
                    successor.short()
                )
                .with_code("page-missing");
                let missing = if *has_daemon {
                    missing.cause("No connected machine has it").step(
                        "The search continues: try again while a member who has switched is online",
                    )
                } else {
                    missing
                        .cause("Only a running daemon fetches pages")
                        .step(steps::start_daemon().and(", and try again"))
                };
                missing.joined(". ")
            }
            NotOffered { selector, successor, power, shares, hearing } => message!(
                "the page is split, so nothing was changed: the successor is endorsed by {}",
                shares.describe_as_members(*power)
            )
            .cause(explain_support(hearing, *shares, *successor, *power).join("\n"))
            .step("Check its id with members you know")
            .step(step!(
                "To follow it anyway: "
                ["djdns page switch {} {} --replace", quote_page_name(selector), successor.short()]
            ))
            .joined(". "),
            NoLinkToChange { name } => message!(
                "no parent page on this machine links the old page of {}", display_domain(name);
                "The parent links the successor already, links another page, or is not followed here"
            ),
            ParentMissing => message!("the parent page has not arrived"),
            ParentNotAsked { name, cause } => {
                message!("the parent page was not asked for the new link").then(cause).step(
                    step!("To try again: " ["djdns page ask-parent {}", quote_page_name(name)]),
                )
            }
            NotMemberOfBoth { key } => {
                message!("the key {} is not a member of both the old and the new page", key.stub())
            }
            NoPlace { page } => {
                let page = page.short();
                message!(
                    "your endorsement does not fit beside your list of machines";
                    "The other members do not see that you have switched"
                )
                .step(step!(
                    "Remove a machine in " ["djdns machines {page}"] ", and run " ["djdns page switch {page}"] " again"
                ))
                .joined(". ")
            }
            NotSigned { page, cause } => {
                message!("the new page is not endorsed, so the other members do not see it yet")
                    .then(cause)
                    .step(step!("Then run " ["djdns page switch {}", page.short()]))
            }
            HasRivals { page, count } => message!(
                "members endorse {} already, so your new page is a rival",
                format_count(*count, "other page")
            )
            .step(compare_successors(&page.short())),
            NoMissedChanges { name } => {
                message!(
                    "no change of an old page of {} waits to be proposed again",
                    display_domain(name)
                )
            }
            LinkChanged { successor, owner } => {
                let page = successor.short();
                let label = shell_quote(owner);
                message!(
                    "the change of the link `{owner}` is left out, because it needs more votes"
                )
                .step(step!(
                    "Propose it by itself, with " ["djdns propose {page} relink {label} PAGE-ID"]
                    " or " ["djdns propose {page} unlink {label}"]
                ))
            }
            NotSwitched { name } => {
                message!("you have not switched to a successor of {}", display_domain(name))
            }
        }
    }
}
