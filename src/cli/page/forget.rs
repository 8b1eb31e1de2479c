//! `djdns page forget`: deletes a page from this machine.

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{draft::PageSelector, report::ForgetReport, text::shell_word::shell_quote};
use djdns_base::util::message::{Message, message, step};
use djdns_client::{ForgetOptions, Result};

use crate::{args, context::CommandContext, output};

/// Delete a page from this machine.
///
/// A page that you trust is fetched again from other nodes, unless you give --untrust. Other
/// pages are fetched again when a client queries one of their names. Decisions of `djdns page choose`
/// are deleted as well.
///
/// Data that was made on this machine may exist nowhere else. Then the command asks first; in a script it
/// needs --yes.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page forget music.ct")]
#[command(add = prints::<ForgetReport>())]
pub(crate) struct ForgetPageCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// Also stop trusting the page (undoes `djdns page join`)
    #[arg(long)]
    untrust: bool,
    /// Do not ask, even if this may be the only copy
    #[arg(long)]
    yes: bool,
}

impl ForgetPageCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let options = ForgetOptions { untrust: self.untrust, force: self.yes };
        let forgotten = context.forget_with_report(&self.page, &options)?;
        if context.json {
            output::print_json(&forgotten)?;
        } else {
            output::print(&describe_deleted_page(&forgotten))?;
        }
        if let Some(warning) = describe_unresolvable_names(&forgotten) {
            context.show_note(warning);
        }
        Ok(())
    }
}

/// The deleted page, in a line.
fn describe_deleted_page(forgotten: &ForgetReport) -> String {
    let ForgetReport { name, page_id, .. } = forgotten;
    match (name, forgotten.unfinished) {
        (Some(name), false) => format!("{name} ({page_id}) is deleted\n"),
        (None, false) => format!("a damaged page ({page_id}) is deleted\n"),
        (Some(name), true) => format!("the incomplete copy of {name} ({page_id}) is deleted\n"),
        (None, true) => format!("the incomplete copy of the page {page_id} is deleted\n"),
    }
}

/// A warning about names that do not resolve without the deleted page.
fn describe_unresolvable_names(forgotten: &ForgetReport) -> Option<Message> {
    let add_way_back = |warning: Message| {
        if forgotten.demonstration {
            warning.step(step!(["djdns demo"] " creates the page again"))
        } else {
            warning.cause("The page is fetched again from a node that has it")
        }
    };
    if let Some(trusted) = &forgotten.trusted {
        let warning = message!(
            "warning: names below {trusted} do not resolve now, because you still trust the deleted page"
        );
        let name = shell_quote(trusted);
        return Some(
            add_way_back(warning)
                .and(".")
                .step(step!("To stop trusting the page: "["djdns page forget {name} --untrust"]))
                .step(step!("To trust another page: "["djdns page join {name} PAGE-ID"])),
        );
    }
    let name = forgotten.name.as_ref().filter(|_| forgotten.linked)?;
    let warning = message!(
        "warning: names below {name} do not resolve now: the parent page still links the deleted page"
    );
    let when = if forgotten.demonstration { "" } else { " when a client queries such a name" };
    Some(add_way_back(warning).and(when))
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;
    use djdns_page::name::Name;

    use super::*;

    #[test]
    fn deleting_a_used_page_gives_a_warning() {
        let check_of = |demonstration, trusted: Option<&str>, linked, expect: Option<&str>| {
            let forgotten = ForgetReport {
                page_id: Id::ZERO,
                name: Name::parse("ct").ok(),
                trusted: trusted.map(|name| Name::parse(name).unwrap()),
                linked,
                demonstration,
                unfinished: false,
            };
            let warning = describe_unresolvable_names(&forgotten);
            assert_eq!(warning.is_some(), expect.is_some());
            assert!(
                expect.is_none_or(|expect| warning.unwrap_or_default().to_text().contains(expect))
            );
        };
        let check = |trusted, linked, expect| check_of(false, trusted, linked, expect);
        check(None, false, None);
        check_of(true, None, true, Some("`djdns demo`"));
        check(None, true, Some("fetched again from a node that has it when a client queries"));
        check(Some("ct."), true, Some("fetched again from a node that has it.\nTo stop"));
        check_of(true, Some("ct."), true, Some("`djdns demo`"));
    }

    #[test]
    fn an_incomplete_copy_is_not_called_damaged() {
        let check = |name: Option<&str>, unfinished, expect: &str| {
            let forgotten = ForgetReport {
                page_id: Id::ZERO,
                name: name.map(|name| Name::parse(name).unwrap()),
                trusted: name.map(|name| Name::parse(name).unwrap()),
                linked: false,
                demonstration: false,
                unfinished,
            };
            assert!(
                describe_deleted_page(&forgotten)
                    .starts_with(&expect.replace("ID", &Id::ZERO.to_string())),
                "{forgotten:?}"
            );
            let is_fetched = describe_unresolvable_names(&forgotten)
                .is_some_and(|said| said.to_text().contains("fetched again"));
            assert_eq!(is_fetched, name.is_some());
        };
        check(Some("ct."), false, "ct. (ID) is deleted");
        check(None, false, "a damaged page (ID) is deleted");
        check(Some("ct."), true, "the incomplete copy of ct. (ID) is deleted");
        check(None, true, "the incomplete copy of the page ID is deleted");
    }
}
