//! Says that admissions wait for earlier newcomers (G4).

use std::fmt::Display;

use super::{
    advice::{Advice, advice},
    bare, capitalized,
    people::People,
    shell_word::{typed, typed_page},
};
use crate::{api::admissions::DelayedAdmissions, page::name::Name};

/// For a member whose machine could not be named when she joined.
pub(crate) fn member_without_node(page: &Name, cause: &dyn Display) -> Advice {
    advice!(
        "no machine makes changes of {} final for you yet", bare(page);
        "{}\nTo choose this machine, run `djdns host {}`", capitalized(&cause.to_string()), typed_page(page)
    )
}

/// Why the admissions wait, and what the members can do.
pub(crate) fn held_back(held: &DelayedAdmissions, people: &People) -> Advice {
    let mut names: Vec<String> = held.newcomers.iter().map(|key| people.person(key)).collect();
    if held.more > 0 {
        names.push(format!("{} more", held.more));
    }

    advice!(
        "further admissions to {} wait until earlier newcomers have finished joining", bare(&held.page);
        "With another member now, too few machines could make changes final. Not finished: {}\n\
         The admissions continue by themselves when these people open djdns\n\
         To remove a newcomer who is gone: `djdns people {} remove NAME`",
        names.join(", "),
        typed_page(&held.selector)
    )
}

/// For a member who joins again under another name.
pub(crate) fn name_unchanged(page: &Name, name: &str) -> Advice {
    advice!(
        "joining again does not change your name in {}", bare(page);
        "To change it, run `djdns host {} --name {}` on the machine that makes changes final for you",
        typed_page(page), typed(name)
    )
}
