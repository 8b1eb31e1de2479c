//! Says that admissions wait for earlier newcomers (G4).

use std::fmt::Display;

use djdns_base::util::{
    advice::{Advice, advice},
    people::DisplayNames,
};
use djdns_page::name::Name;

use super::{
    capitalize, display_domain,
    shell_word::{quote_page_name, shell_quote},
};
use crate::admissions::DelayedAdmissions;

/// For a member whose machine could not be named when she joined.
pub fn advise_member_without_node(page: &Name, cause: &dyn Display) -> Advice {
    advice!(
        "no machine makes changes of {} final for you yet", display_domain(page);
        "{}\nTo choose this machine, run `djdns host {}`", capitalize(&cause.to_string()), quote_page_name(page)
    )
}

/// Why the admissions wait, and what the members can do.
pub(crate) fn describe_delayed_admissions(
    held: &DelayedAdmissions,
    people: &DisplayNames,
) -> Advice {
    let mut names: Vec<String> = held.newcomers.iter().map(|key| people.person(key)).collect();
    if held.more > 0 {
        names.push(format!("{} more", held.more));
    }

    advice!(
        "further admissions to {} wait until earlier newcomers have finished joining", display_domain(&held.page);
        "With another member now, too few machines could make changes final. Not finished: {}\n\
         The admissions continue by themselves when these people open djdns\n\
         To remove a newcomer who is gone: `djdns people {} remove NAME`",
        names.join(", "),
        quote_page_name(&held.selector)
    )
}

/// For a member who joins again under another name.
pub fn explain_unchanged_name(page: &Name, name: &str) -> Advice {
    advice!(
        "joining again does not change your name in {}", display_domain(page);
        "To change it, run `djdns host {} --name {}` on the machine that makes changes final for you",
        quote_page_name(page), shell_quote(name)
    )
}
