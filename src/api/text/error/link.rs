//! The messages of [`LinkError`].

use djdns_base::{
    id::Id,
    util::{
        message::{Message, message, step, to_message},
        plural::join_displayed,
    },
};

use crate::{
    error::link::LinkError,
    links::LinkDefect,
    text::{display_domain, shell_word::quote_page_name},
};

const NOTHING_FOUNDED: &str = "Nothing was founded";

to_message!(LinkError);

impl LinkError {
    pub fn message(&self) -> Message {
        use LinkError::*;
        match self {
            Defective { name, page, defect: LinkDefect::OtherName(actual) } => message!(
                "the page {} cannot be linked as {}, because its name is {}",
                page.short(),
                display_domain(name),
                display_domain(actual);
                "A page keeps its name"
            )
            .step(step!(
                ["djdns found {} --zone FILE", quote_page_name(name)] " founds a page that can be linked there"
            ))
            .joined(". "),
            Defective { name, page, defect: LinkDefect::Demonstration } => message!(
                "the page {} cannot be linked, because it is part of the demonstration", page.short();
                "Its keys are public, and no machine shares it"
            )
            .step(step!(["djdns found {}", quote_page_name(name)] " founds a real page"))
            .joined(". "),
            ChangeNotAlone => message!(
                "the change of a link needs a request of its own, because it needs more votes";
                "Nothing was requested"
            )
            .step("Request the other changes separately")
            .joined(". "),
            RemovedByDeletion => message!("a subpage is linked here, and removing a link needs more votes")
                .step(step!("Use " ["djdns propose PAGE unlink LABEL"]))
                .step(step!("Without a vote, use " ["djdns request PAGE unlink LABEL"]))
                .joined(". "),
            NamesAwaitVotes { name, proposals } => {
                let ids = join_displayed(proposals.iter().map(Id::short), " ");
                message!(
                    "{} is not linked yet, because the link would hide names that this page lacks",
                    display_domain(name);
                    "They are proposed there"
                )
                .step(step!(
                    "Run this again after its members have run " ["djdns vote {} {ids}", quote_page_name(name)]
                ))
                .joined(". ")
            }
            Taken { name, subpage } => message!(
                "no link can be requested, because {} belongs to the subpage {}",
                display_domain(name),
                subpage.short()
            )
            .cause(NOTHING_FOUNDED)
            .step("Choose another name")
            .joined(". ")
            .with_code("name-taken"),
            NoParent { name } if name.is_root() => {
                message!("no link can be requested for the root, because no page is above it")
            }
            NoParent { name } => message!(
                "no link can be requested, because this machine trusts no page directly above {}",
                display_domain(name)
            )
            .cause(NOTHING_FOUNDED)
            .step(step!("First run " ["djdns join LINE --only-follow"] " with an invitation to that page"))
            .joined(". "),
            ParentUnavailable { name } => {
                message!("no link can be requested, because a page above {} has not arrived", display_domain(name))
                    .cause(NOTHING_FOUNDED)
                    .step(step!(["djdns explain {}", quote_page_name(name)] " says why. Then run this command again"))
                    .joined(". ")
            }
        }
    }
}
