//! The messages of changes of names that cannot work.

use djdns_base::util::message::{Message, message, step, to_message};
use djdns_page::{record::RecordType, relations::NameReference};

use crate::{
    error::plan::{PlanError, PlanNote},
    problem::steps::RemedyStep,
    text::{
        change::full_name, display_domain, record_kinds::explain_name_outside_pages,
        shell_word::quote_page_name,
    },
};

to_message!(PlanError);
to_message!(PlanNote);

impl PlanError {
    pub fn message(&self) -> Message {
        match self {
            PlanError::NoPage { name } => explain_name_outside_pages(name),
            PlanError::PageMissing { name, page } => message!(
                "{} belongs to the page {}, which is not on this machine",
                display_domain(name),
                display_domain(page)
            )
            .step(step!(["djdns resolve {name}"] " fetches the page from peers"))
            .with_code("page-missing"),
            PlanError::Hidden { name, at, by: RecordType::PAGE } => {
                let page = quote_page_name(at);
                message!(
                    "a record at {} would never answer, because {} is a page of its own",
                    display_domain(name),
                    display_domain(at)
                )
                .step(step!(
                    "Change the name in that page, with " ["--page {page}"] " or " ["djdns request {page} …"]
                ))
            }
            PlanError::Hidden { name, at, by } => message!(
                "a record at {} would never answer, because the {by} record at {} hides it",
                display_domain(name),
                display_domain(at)
            )
            .step(format!("Add the record where the {by} record leads, or delete the {by} record first")),
            PlanError::PublicName { name } => message!(
                "a record at {} would never answer, because the public DNS wins for that name",
                display_domain(name)
            )
            .step(step!("Choose an ending that is not public, or found a page of that name with " ["djdns found"])),
            PlanError::NewTopLevelName { name, top } => {
                message!("no page has names that end in {}", display_domain(top))
                    .step(step!(["djdns names"] " shows your pages"))
                    .step(step!(
                        "To ask for a new top-level name: " ["djdns request . set {} TYPE DATA", quote_page_name(name)]
                    ))
                    .joined(". ")
            }
            PlanError::ForeignReference(found) => {
                let (page, NameReference { source, rtype, target }) = &**found;
                message!(
                    "nothing was renamed, because the {rtype} record of {} points to {}",
                    full_name(page, source),
                    full_name(page, target);
                    "That name belongs to another person"
                )
                .step("Add the new name first, and ask her to point to it")
                .joined(". ")
            }
            PlanError::ChangedMeanwhile { name } => {
                message!("{} was changed in the meantime, so nothing was proposed", display_domain(name))
                    .step("Check its present records, and try again")
                    .with_code("changed-meanwhile")
            }
            PlanError::FollowsMachine { name } => {
                let name = quote_page_name(name);
                message!("{name} follows this machine's addresses, which would overwrite the change")
                    .step(step!("Run " ["djdns name follow {name} --stop"] " first"))
            }
            PlanError::NotSent => {
                message!("nothing was sent to the page's hosts, because no daemon runs"; "The change is stored")
                    .step(step!(["djdns serve --background"] " sends it").action(RemedyStep::StartDaemon))
                    .joined(". ")
                    .with_code("not-sent")
            }
        }
    }
}

impl PlanNote {
    pub fn message(&self) -> Message {
        match self {
            PlanNote::DeadTarget(page, NameReference { source, rtype, target }) => message!(
                "{} still points to {}, which this change leaves without an address",
                full_name(page, source),
                full_name(page, target)
            )
            .step(step!("Change its {rtype} record with "["djdns set"]))
            .with_code("dead-target"),
            PlanNote::HiddenNames(names) => message!(
                "these names would never answer, and are left out: {names}";
                "A page of its own or the public DNS answers for them"
            )
            .step(step!(["djdns explain NAME"] " shows which"))
            .joined(". "),
            PlanNote::NotRenamed { below, names } => {
                message!("names below {} keep their names: {names}", display_domain(below))
                    .step(step!("Rename each of them with "["djdns names rename"]))
            }
        }
    }
}
