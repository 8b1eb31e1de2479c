//! Describes what an old key or a stolen machine can still do.

use djdns_base::{
    key::PublicKey,
    util::{
        advice::{Advice, advice},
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
pub const OTHER_PAGES_NOTE: &str = "this covers only the pages on this machine\n\
     Add each other club or registry in which you have a vote or a name, and djdns replaces the key there too";

impl OldKeyProblem {
    pub fn advice(&self) -> Advice {
        match self {
            OldKeyProblem::Remains { grant, is_begun } => {
                Advice::new(describe_remaining_access(grant), suggest_remedy(grant, *is_begun))
            }
            OldKeyProblem::Undecided { selector, is_listed, names } => {
                let word = shell_quote(selector);
                let mut fact = if *is_listed {
                    format!(
                        "you have not said whether your machine {} was stolen",
                        sanitize(selector)
                    )
                } else {
                    format!("a stolen machine may still control {}", sanitize(selector))
                };
                let names: Vec<String> =
                    names.iter().map(display_domain).filter(|name| name != selector).collect();
                if !names.is_empty() {
                    fact += &format!("\nThat machine has {}", names.join(", "));
                }

                Advice::quoting(fact).then(&format!(
                    "If it was stolen, run `{RESUME_COMMAND} --stolen {word}`\n\
                     If not, run `{RESUME_COMMAND} --keep {word}`"
                ))
            }
            OldKeyProblem::NotListed { machine } => advice!(
                "your machine {} is not listed for your new key yet", sanitize(machine);
                "Run `{RESUME_COMMAND}`"
            ),
            OldKeyProblem::Unsearched(page) => advice!(
                "your old key may own names in {}, whose light copy cannot be searched", display_page_name(page);
                "Run `djdns page follow {0} --whole`, and djdns hands such names over\n\
                 If it owns none, run `{RESUME_COMMAND} --keep {0}`", quote_page_name(page)
            ),
            OldKeyProblem::Unchecked { cause } => advice!(
                "djdns cannot check what your old key can still do: {}", sanitize(cause);
                "Solve that, and run `{RESUME_COMMAND}`"
            ),
            OldKeyProblem::More(count) => {
                advice!("your old key leaves {} to settle", format_count(*count, "more thing"))
            }
            OldKeyProblem::NoBackup => advice!(
                "no backup has your new key yet";
                "Earlier backups restore only the old key. Run `djdns backup --keys djdns-new.backup`"
            ),
        }
    }
}

/// Says that an agent of this machine has stopped taking tasks from the old key or a stolen machine.
pub fn describe_agent_revocation(agent: &str, new: &PublicKey) -> String {
    format!(
        "your agent {} no longer takes tasks from your old key or a stolen machine\n\
         To admit your new key, name its senders again with `djdns agent restrict {} --only-from {new}`",
        sanitize(agent),
        shell_quote(agent)
    )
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

fn suggest_remedy(grant: &AccessGrant, is_begun: bool) -> String {
    let again = format!("If it fails, run `{RESUME_COMMAND}`");

    match (&grant.right, grant.right.revocation_method()) {
        (GrantedRight::AgentTasks { agent }, _) => {
            format!(
                "Name its senders again with `djdns agent restrict {} --only-from KEY`",
                shell_quote(agent)
            )
        }
        (GrantedRight::Gateway { service, .. }, _) => format!(
            "Run `djdns unshare {} --no-propose`, and share the service without that gateway",
            quote_page_name(service)
        ),
        (GrantedRight::Pass { .. }, _) => {
            "That ends when your key is replaced in its club".to_owned()
        }
        _ if !is_begun => format!("Run `{RESUME_COMMAND}`"),
        (_, RevocationMethod::ByPresence) => {
            "That ends when the members have accepted your new key".to_owned()
        }
        (GrantedRight::OwnedName { .. }, _) => {
            format!("You asked the moderators to give the name to your new key. {again}")
        }
        (GrantedRight::ClaimedName { name, .. }, _) => format!(
            "A vote has to take the name back. {again}\n\
             Afterwards, `djdns name claim {}` claims it for this machine",
            quote_page_name(name)
        ),
        _ => format!("A vote has to end that. {again}"),
    }
}
