//! The sentences of [`SuccessorError`].

use std::fmt;

use djdns_base::{id::Id, util::plural::format_count};

use crate::{
    error::successor::SuccessorError,
    text::{
        display_domain,
        shell_word::{quote_page_name, shell_quote},
    },
};

impl fmt::Display for SuccessorError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use SuccessorError::*;
        f.write_str(&match self {
            NoSuccessor { name } => format!(
                "no member of {} endorses a successor\n\
                 An endorsement arrives from a connected member's machine. `djdns page renew` founds a successor",
                display_domain(name)
            ),
            Rivals { selector, successors } => {
                let ids: Vec<String> = successors.iter().map(Id::short).collect();
                format!(
                    "the members endorse different successors: {}\n\
                     Compare them with `djdns page successors {}`, which also prints the command for each",
                    ids.join(", "), quote_page_name(selector)
                )
            }
            NotEndorsed { page, successor } => format!(
                "no member endorses the page {successor}\n\
                 `djdns page successors {}` lists the endorsed pages",
                page.short()
            ),
            NotArrived { successor, has_daemon: true } => format!(
                "the new page {} has not arrived, so nothing was changed\n\
                 No connected machine has it. The search continues: try again while a member who has switched is online",
                successor.short()
            ),
            NotArrived { successor, has_daemon: false } => format!(
                "the new page {} has not arrived, so nothing was changed\n\
                 Only a running daemon fetches pages. Start it with `djdns serve`, and try again",
                successor.short()
            ),
            NotOffered { selector, successor, power, shares, hearing } => format!(
                "the page is split, so nothing was changed: the successor is endorsed by {}\n{}\n\
                 Check its id with members you know. To follow it anyway: `djdns page switch {} {} --replace`",
                shares.describe_as_members(*power),
                crate::text::reader_news::explain_support(hearing, *shares, *successor, *power).join("\n"),
                quote_page_name(selector),
                successor.short()
            ),
            NoLinkToChange { name } => format!(
                "no parent page on this machine links the old page of {}\n\
                 The parent links the successor already, links another page, or is not followed here",
                display_domain(name)
            ),
            ParentMissing => "the parent page has not arrived".to_owned(),
            ParentNotAsked { name, cause } => format!(
                "the parent page was not asked for the new link\n{cause}\n\
                 To try again: `djdns page ask-parent {}`",
                quote_page_name(name)
            ),
            NotMemberOfBoth { key } => {
                format!("the key {} is not a member of both the old and the new page", key.stub())
            }
            NoPlace { page } => format!(
                "your endorsement does not fit beside your list of machines\n\
                 The other members do not see that you have switched. Remove a machine in `djdns machines {0}`, \
                 and run `djdns page switch {0}` again",
                page.short()
            ),
            NotSigned { page, cause } => format!(
                "the new page is not endorsed, so the other members do not see it yet\n{cause}\n\
                 Then run `djdns page switch {}`",
                page.short()
            ),
            HasRivals { page, count } => format!(
                "members endorse {} already, so your new page is a rival\n\
                 Compare them with `djdns page successors {}`",
                format_count(*count, "other page"),
                page.short()
            ),
            NoMissedChanges { name } => {
                format!("no change of an old page of {} waits to be proposed again", display_domain(name))
            }
            LinkChanged { successor, owner } => format!(
                "the change of the link `{owner}` is left out, because it needs more votes\n\
                 Propose it by itself, with `djdns propose {0} relink {1} PAGE-ID` or `djdns propose {0} unlink {1}`",
                successor.short(),
                shell_quote(owner)
            ),
            NotSwitched { name } => {
                format!("you have not switched to a successor of {}", display_domain(name))
            }
        })
    }
}
