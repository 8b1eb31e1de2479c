//! The notices before and during the founding of a page.

use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{
        message::{Message, Step, message, step},
        people::DisplayNames,
        plural::format_count,
    },
};
use djdns_governance::known_seal::KnownSeal;
use djdns_page::{
    name::Name,
    outside_use::{OutsideUse, allows_https, is_reverse_zone},
};

use super::{display_domain, display_page_name, shell_word::quote_page_name};
use crate::report::PageReport;

/// How far the founding of a page has come (G14).
pub struct FoundingProgress<'p> {
    pub page: &'p Name,
    pub founder: PublicKey,
    /// The number of expected friends, and of admitted friends.
    pub friends: u32,
    pub admitted: usize,
    /// The members who have not named a node yet.
    pub without_node: Vec<PublicKey>,
    /// Whether the founder still decides alone.
    pub is_open: bool,
}

impl PageReport {
    /// `None` if the page is not being founded.
    pub fn founding_progress(&self) -> Option<FoundingProgress<'_>> {
        let (founder, friends) = self.find_founder()?;
        let without_node = self.roster.iter().filter(|member| member.node.is_none());

        Some(FoundingProgress {
            page: &self.summary.name,
            founder,
            friends,
            admitted: self.summary.participants - 1,
            without_node: without_node.map(|member| member.key).collect(),
            is_open: self.parameters.min_voters == 1,
        })
    }
}

/// Says who decides alone while a page is being founded, and what has to happen next.
///
/// `is_ending`: the founder has proposed the end of the founding.
pub fn founding_notice(
    progress: &FoundingProgress<'_>,
    is_ending: bool,
    people: &DisplayNames,
) -> Message {
    let FoundingProgress { page, friends, admitted, is_open, .. } = *progress;
    let founder = people.person(&progress.founder);
    let page_name = quote_page_name(page);
    let without_node: Vec<String> =
        progress.without_node.iter().map(|key| people.person(key)).collect();

    let rule = if is_open { "decides alone" } else { "still has the deciding vote" };
    let fact = message!("{} is being founded, and {founder} {rule}", display_page_name(page));
    let notice = if !is_ending && is_open && admitted < friends as usize {
        fact.cause(format!("{admitted} of {} admitted so far", format_count(friends, "friend")))
    } else if !is_ending {
        fact.step(step!("The founder ends the founding with "["djdns admit {page_name} --done"]))
    } else if without_node.is_empty() {
        fact.cause("All votes become equal about a minute after a friend has voted for that, while the founder's machine is on")
    } else {
        fact.cause(format!(
            "All votes become equal once these friends have opened djdns again: {}",
            without_node.join(", ")
        ))
    };
    notice.joined(". ")
}

/// The warning before a page is founded whose sites can have no https. `None` for other names, and for reverse zones.
pub fn warn_if_https_impossible(name: &Name) -> Option<Message> {
    let top = name.labels().next_back()?;

    // A page cannot have a name below `localhost` at all.
    if allows_https(name) || is_reverse_zone(name) || top == b"localhost" {
        return None;
    }

    let page = display_domain(name);
    let cause = match OutsideUse::for_name(name) {
        Some(usage) => {
            format!("{page} {}, so djdns makes no certificates for it", usage.describe_use())
        }
        None => "Browsers accept no certificate for a name with this ending".to_owned(),
    };
    Some(
        message!("djdns can never give https to the sites of {page}")
            .cause(cause)
            .step(step!(
                "A browser opens its sites and services only with "
                ["djdns open"]
                " or through a public gateway, and not by their names"
            ))
            .cause("To rename a page later, every member has to switch. A made-up name, such as ourclub, has no such limit"),
    )
}

/// Why a page with so many founders is refused. `signers` of them would have to sign its first seal.
pub fn explain_too_many_founders(founders: usize, signers: usize) -> Message {
    message!("nothing was founded, because a page with {founders} founders could never make a change final")
        .cause(format!("Its first seal has to hold the settings of {signers} members, and about 90,000 fit"))
        .step(step!(
            "A page grows by votes: found it with fewer members, and admit the others after its first seal, with "
            ["djdns admit"]
            " or "
            ["djdns propose PAGE participant add"]
        ))
}

/// How to follow the root page that an invitation offers.
pub fn suggest_following_root(page: Id, seal: Option<KnownSeal>) -> Step {
    let seal = seal.map_or_default(|seal| format!(" {seal}"));
    step!("To follow it: "["djdns page join . {page}{seal}"])
}
