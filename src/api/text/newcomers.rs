//! Says that admissions wait for earlier newcomers (G4).

use djdns_base::util::{
    message::{Message, ToMessage, message, step},
    people::DisplayNames,
};
use djdns_page::name::Name;

use super::{
    capitalize, display_domain,
    shell_word::{quote_page_name, shell_quote},
};
use crate::{
    admissions::DelayedAdmissions,
    problem::{Remedy, steps::RemedyPlace},
};

/// For a member whose machine could not be named when she joined.
pub fn advise_member_without_node(page: &Name, cause: &dyn ToMessage) -> Message {
    let mut cause = cause.to_message();
    cause.fact = capitalize(&cause.fact);
    message!("no machine makes changes of {} final for you yet", display_domain(page))
        .then(cause)
        .step(
            Remedy::Host { selector: display_domain(page) }.to_step("To choose this machine, run "),
        )
}

/// Why the admissions wait, and what the members can do.
pub(crate) fn describe_delayed_admissions(
    held: &DelayedAdmissions,
    people: &DisplayNames,
) -> Message {
    let mut names: Vec<String> = held.newcomers.iter().map(|key| people.person(key)).collect();
    if held.more > 0 {
        names.push(format!("{} more", held.more));
    }

    let remove = step!("To remove a newcomer who is gone: " ["djdns people {} remove NAME", quote_page_name(&held.selector)]);
    message!(
        "further admissions to {} wait until earlier newcomers have finished joining", display_domain(&held.page);
        "With another member now, too few machines could make changes final. Not finished: {}\n\
         The admissions continue by themselves when these people open djdns",
        names.join(", ")
    )
    .step(remove.action(RemedyPlace::People(held.selector.clone())))
}

/// For a member who joins again under another name.
pub fn explain_unchanged_name(page: &Name, name: &str) -> Message {
    message!("joining again does not change your name in {}", display_domain(page)).step(step!(
        "To change it, run " ["djdns host {} --name {}", quote_page_name(page), shell_quote(name)]
        " on the machine that makes changes final for you"
    ))
}
