//! The sentences of [`LinkError`].

use std::fmt;

use djdns_base::{id::Id, util::plural::join_displayed};

use crate::{
    error::link::LinkError,
    links::LinkDefect,
    text::{display_domain, shell_word::quote_page_name},
};

impl fmt::Display for LinkError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use LinkError::*;
        f.write_str(&match self {
            Defective { name, page, defect: LinkDefect::OtherName(actual) } => format!(
                "the page {page} cannot be linked as {name}, because its name is {actual}\n\
                 A page keeps its name. `djdns found {} --zone FILE` founds a page that can be linked there",
                quote_page_name(name)
            ),
            Defective { name, page, defect: LinkDefect::Demonstration } => format!(
                "the page {} cannot be linked, because it is part of the demonstration\n\
                 Its keys are public, and no machine shares it. `djdns found {}` founds a real page",
                page.short(),
                quote_page_name(name)
            ),
            ChangeNotAlone => "the change of a link needs a request of its own, because it needs more votes\n\
                               Nothing was requested. Request the other changes separately".to_owned(),
            RemovedByDeletion => "a subpage is linked here, and removing a link needs more votes\n\
                                  Use `djdns propose PAGE unlink LABEL`. Without a vote, use `djdns request PAGE unlink LABEL`".to_owned(),
            NamesAwaitVotes { name, proposals } => format!(
                "{} is not linked yet, because the link would hide names that this page lacks\n\
                 They are proposed there. Run this again after its members have run `djdns vote {} {}`",
                display_domain(name),
                quote_page_name(name),
                join_displayed(proposals.iter().map(Id::short), " ")
            ),
            Taken { name, subpage } => format!(
                "no link can be requested, because {} belongs to the subpage {}\n\
                 Nothing was founded. Choose another name",
                display_domain(name),
                subpage.short()
            ),
            NoParent { name } if name.is_root() => {
                "no link can be requested for the root, because no page is above it".to_owned()
            }
            NoParent { name } => format!(
                "no link can be requested, because this machine trusts no page directly above {}\n\
                 Nothing was founded. First run `djdns join LINE --only-follow` with an invitation to that page",
                display_domain(name)
            ),
            ParentUnavailable { name } => format!(
                "no link can be requested, because a page above {} has not arrived\n\
                 Nothing was founded. `djdns explain {}` says why. Then run this command again",
                display_domain(name),
                quote_page_name(name)
            ),
        })
    }
}
