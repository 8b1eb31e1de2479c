//! Describes what an old key or a stolen machine can still do.

use djdns_base::{
    key::PublicKey,
    util::{
        message::{Message, message, step},
        plural::format_count,
    },
};

use super::{
    display_domain, display_page_name,
    plain_text::sanitize,
    shell_word::{quote_page_name, shell_quote},
};
use crate::{
    grants::{AccessGrant, GrantHolder, GrantedRight, RevocationMethod},
    old_key::OldKeyProblem,
};

const RESUME_COMMAND: &str = "djdns key replace --resume";

/// Says which pages a replacement covers.
pub fn warn_of_other_pages() -> Message {
    message!("this covers only the pages on this machine")
        .step("Add each other club or registry in which you have a vote or a name, and djdns replaces the key there too")
}

impl OldKeyProblem {
    pub fn message(&self) -> Message {
        match self {
            OldKeyProblem::Remains { grant, is_begun } => {
                advise_on_grant(describe_remaining_access(grant).into(), grant, *is_begun)
            }
            OldKeyProblem::Undecided { selector, is_listed, names } => {
                let word = shell_quote(selector);
                let fact = if *is_listed {
                    format!(
                        "you have not said whether your machine {} was stolen",
                        sanitize(selector)
                    )
                } else {
                    format!("a stolen machine may still control {}", sanitize(selector))
                };
                let names: Vec<String> =
                    names.iter().map(display_domain).filter(|name| name != selector).collect();
                let held = if names.is_empty() {
                    String::new()
                } else {
                    format!("That machine has {}", names.join(", "))
                };

                Message::new(fact)
                    .cause(held)
                    .step(step!("If it was stolen, run " ["{RESUME_COMMAND} --stolen {word}"]))
                    .step(step!("If not, run " ["{RESUME_COMMAND} --keep {word}"]))
            }
            OldKeyProblem::NotListed { machine } => {
                message!("your machine {} is not listed for your new key yet", sanitize(machine))
                    .step(step!("Run " ["{RESUME_COMMAND}"]))
            }
            OldKeyProblem::Unsearched(page) => {
                let word = quote_page_name(page);
                message!(
                    "your old key may own names in {}, whose light copy cannot be searched",
                    display_page_name(page)
                )
                .step(step!("Run " ["djdns page follow {word} --whole"] ", and djdns hands such names over"))
                .step(step!("If it owns none, run " ["{RESUME_COMMAND} --keep {word}"]))
            }
            OldKeyProblem::Unchecked { cause } => {
                message!("djdns cannot check what your old key can still do: {}", sanitize(cause))
                    .step(step!("Solve that, and run " ["{RESUME_COMMAND}"]))
            }
            OldKeyProblem::More(count) => {
                message!("your old key leaves {} to settle", format_count(*count, "more thing"))
            }
            OldKeyProblem::NoBackup => {
                message!("no backup has your new key yet"; "Earlier backups restore only the old key")
                    .step(step!("Run " ["djdns backup --keys djdns-new.backup"]))
                    .joined(". ")
            }
        }
    }
}

/// Says that an agent of this machine has stopped taking tasks from the old key or a stolen machine.
pub fn describe_agent_revocation(agent: &str, new: &PublicKey) -> Message {
    message!(
        "your agent {} no longer takes tasks from your old key or a stolen machine",
        sanitize(agent)
    )
    .step(step!(
        "To admit your new key, name its senders again with "
        ["djdns agent restrict {} --only-from {new}", shell_quote(agent)]
    ))
}

fn describe_remaining_access(grant: &AccessGrant) -> String {
    let page =
        grant.page.as_ref().map_or("a page".to_owned(), |page| display_page_name(&page.name));
    let holder = match grant.holder {
        GrantHolder::Key(_) => "your old key",
        _ => "your stolen machine",
    };

    let ability = match &grant.right {
        GrantedRight::Vote { .. } => format!("vote in {page}"),
        GrantedRight::Machine { is_sealing: true, .. } => {
            format!("make changes of {page} final for you")
        }
        GrantedRight::Machine { .. } => format!("open the services of {page}"),
        GrantedRight::ClaimedName { name, .. } => format!("publish at {}", display_domain(name)),
        GrantedRight::OwnedName { name } => {
            format!("request changes as the owner of {}", display_domain(name))
        }
        GrantedRight::Service { name } | GrantedRight::PublicService { name } => {
            format!("answer the visitors of {}", display_domain(name))
        }
        GrantedRight::Agent { name } => format!("answer as the agent {}", display_domain(name)),
        GrantedRight::Gateway { service, .. } => {
            format!("open {} as a gateway", display_domain(service))
        }
        GrantedRight::AgentTasks { agent } => {
            format!("give tasks to the agent {}", sanitize(agent))
        }
        GrantedRight::Pass { domain } => format!("use its pass at {}", display_domain(domain)),
        GrantedRight::Secret { name, .. } => format!("update {}", display_domain(name)),
        GrantedRight::PlayerPassword => "play this machine's music".to_owned(),
        GrantedRight::BorrowedSeats { .. } => format!("sign for lent seats in {page}"),
    };
    format!("{holder} can still {ability}")
}

fn advise_on_grant(fact: Message, grant: &AccessGrant, is_begun: bool) -> Message {
    let again = step!("If it fails, run "["{RESUME_COMMAND}"]);

    match (&grant.right, grant.right.revocation_method()) {
        (GrantedRight::AgentTasks { agent }, _) => {
            fact.step(step!(
                "Name its senders again with "
                ["djdns agent restrict {} --only-from KEY", shell_quote(agent)]
            ))
        }
        (GrantedRight::Gateway { service, .. }, _) => fact.step(step!(
            "Run " ["djdns unshare {} --no-propose", quote_page_name(service)] ", and share the service without that gateway"
        )),
        (GrantedRight::Pass { .. }, _) => fact.cause("That ends when your key is replaced in its club"),
        _ if !is_begun => fact.step(step!("Run " ["{RESUME_COMMAND}"])),
        (_, RevocationMethod::ByPresence) => {
            fact.cause("That ends when the members have accepted your new key")
        }
        (GrantedRight::OwnedName { .. }, _) => {
            fact.cause("You asked the moderators to give the name to your new key").step(again).joined(". ")
        }
        (GrantedRight::ClaimedName { name, .. }, _) => fact
            .cause("A vote has to take the name back")
            .step(again)
            .joined(". ")
            .step(step!(
                "Afterwards, "
                ["djdns name claim {}", quote_page_name(name)]
                " claims it for this machine"
            )),
        _ => fact.cause("A vote has to end that").step(again).joined(". "),
    }
}
