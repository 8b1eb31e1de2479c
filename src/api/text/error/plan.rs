//! The sentences of changes of names that cannot work.

use std::fmt;

use djdns_page::{record::RecordType, relations::NameReference};

use crate::{
    error::plan::{PlanError, PlanNote},
    text::{change::full_name, display_domain, shell_word::quote_page_name},
};

impl fmt::Display for PlanError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PlanError::NoPage { name } => {
                f.write_str(&crate::text::record_kinds::explain_name_outside_pages(name))
            }
            PlanError::PageMissing { name, page } => write!(
                f,
                "{name} belongs to the page {page}, which is not on this machine\n\
                 `djdns resolve {name}` fetches the page from peers"
            ),
            PlanError::Hidden { name, at, by: RecordType::PAGE } => write!(
                f,
                "a record at {} would never answer, because {} is a page of its own\n\
                 Change the name in that page, with `--page {page}` or `djdns request {page} …`",
                display_domain(name),
                display_domain(at),
                page = quote_page_name(at)
            ),
            PlanError::Hidden { name, at, by } => write!(
                f,
                "a record at {} would never answer, because the {by} record at {} hides it\n\
                 Add the record where the {by} record leads, or delete the {by} record first",
                display_domain(name),
                display_domain(at)
            ),
            PlanError::PublicName { name } => write!(
                f,
                "a record at {} would never answer, because the public DNS wins for that name\n\
                 Choose an ending that is not public, or found a page of that name with `djdns found`",
                display_domain(name)
            ),
            PlanError::NewTopLevelName { name, top } => write!(
                f,
                "no page has names that end in {}\n\
                 `djdns names` shows your pages. To ask for a new top-level name: `djdns request . set {} TYPE DATA`",
                display_domain(top),
                quote_page_name(name)
            ),
            PlanError::ForeignReference(found) => {
                let (page, NameReference { source, rtype, target }) = &**found;
                write!(
                    f,
                    "nothing was renamed, because the {rtype} record of {} points to {}\n\
                     That name belongs to another person. Add the new name first, and ask her to point to it",
                    full_name(page, source),
                    full_name(page, target)
                )
            }
            PlanError::ChangedMeanwhile { name } => write!(
                f,
                "{} was changed in the meantime, so nothing was proposed\n\
                 Check its present records, and try again",
                display_domain(name)
            ),
            PlanError::FollowsMachine { name } => write!(
                f,
                "{0} follows this machine's addresses, which would overwrite the change\n\
                 Run `djdns name follow {0} --stop` first",
                quote_page_name(name)
            ),
            PlanError::NotSent => f.write_str(
                "nothing was sent to the page's hosts, because no daemon runs\n\
                 The change is stored. `djdns serve --background` sends it",
            ),
        }
    }
}

impl fmt::Display for PlanNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PlanNote::DeadTarget(page, NameReference { source, rtype, target }) => write!(
                f,
                "{} still points to {}, which this change leaves without an address\n\
                 Change its {rtype} record with `djdns set`",
                full_name(page, source),
                full_name(page, target)
            ),
            PlanNote::HiddenNames(names) => write!(
                f,
                "these names would never answer, and are left out: {names}\n\
                 A page of its own or the public DNS answers for them. `djdns explain NAME` shows which"
            ),
            PlanNote::NotRenamed { below, names } => write!(
                f,
                "names below {} keep their names: {names}\n\
                 Rename each of them with `djdns names rename`",
                display_domain(below)
            ),
        }
    }
}
