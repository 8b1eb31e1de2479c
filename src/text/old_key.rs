//! Describes what an old key or a stolen machine can still do.

use super::{
    advice::{Advice, advice},
    bare, page_title,
    plain_text::clean,
    shell_word::{typed, typed_page},
};
use crate::{
    api::{
        grants::{RevocationMethod, AccessGrant, GrantHolder, GrantedRight},
        old_key::OldKeyProblem,
    },
    key::PublicKey,
    util::plural::counted,
};

const RESUME: &str = "djdns key replace --resume";

/// Says which pages a replacement covers.
pub(crate) const OTHER_PAGES: &str = "this covers only the pages on this machine\n\
     Add each other club or registry in which you have a vote or a name, and djdns replaces the key there too";

impl OldKeyProblem {
    pub(crate) fn advice(&self) -> Advice {
        match self {
            OldKeyProblem::Remains { grant, is_begun } => {
                Advice::new(ability(grant), remedy(grant, *is_begun))
            }
            OldKeyProblem::Undecided { selector, is_listed, names } => {
                let word = typed(selector);
                let mut fact = if *is_listed {
                    format!("you have not said whether your machine {} was stolen", clean(selector))
                } else {
                    format!("a stolen machine may still control {}", clean(selector))
                };
                let names: Vec<String> =
                    names.iter().map(bare).filter(|name| name != selector).collect();
                if !names.is_empty() {
                    fact += &format!("\nThat machine has {}", names.join(", "));
                }

                Advice::quoting(fact).then(&format!(
                    "If it was stolen, run `{RESUME} --stolen {word}`\n\
                     If not, run `{RESUME} --keep {word}`"
                ))
            }
            OldKeyProblem::NotListed { machine } => advice!(
                "your machine {} is not listed for your new key yet", clean(machine);
                "Run `{RESUME}`"
            ),
            OldKeyProblem::Unsearched(page) => advice!(
                "your old key may own names in {}, whose light copy cannot be searched", page_title(page);
                "Run `djdns page follow {0} --whole`, and djdns hands such names over\n\
                 If it owns none, run `{RESUME} --keep {0}`", typed_page(page)
            ),
            OldKeyProblem::Unchecked { cause } => advice!(
                "djdns cannot check what your old key can still do: {}", clean(cause);
                "Solve that, and run `{RESUME}`"
            ),
            OldKeyProblem::More(count) => {
                advice!("your old key leaves {} to settle", counted(*count, "more thing"))
            }
            OldKeyProblem::NoBackup => advice!(
                "no backup has your new key yet";
                "Earlier backups restore only the old key. Run `djdns backup --keys djdns-new.backup`"
            ),
        }
    }
}

/// Says that an agent of this machine has stopped taking tasks from the old key or a stolen machine.
pub(crate) fn agent_closed(agent: &str, new: &PublicKey) -> String {
    format!(
        "your agent {} no longer takes tasks from your old key or a stolen machine\n\
         To admit your new key, name its senders again with `djdns agent restrict {} --only-from {new}`",
        clean(agent),
        typed(agent)
    )
}

fn ability(grant: &AccessGrant) -> String {
    let page = grant.page.as_ref().map_or("a page".to_owned(), |page| page_title(&page.name));
    let holder = match grant.holder {
        GrantHolder::Key(_) => "your old key",
        _ => "your stolen machine",
    };

    let ability = match &grant.right {
        GrantedRight::Vote { .. } => format!("vote in {page}"),
        GrantedRight::Machine { is_sealing: true, .. } => format!("make changes of {page} final for you"),
        GrantedRight::Machine { .. } => format!("open the services of {page}"),
        GrantedRight::ClaimedName { name, .. } => format!("publish at {}", bare(name)),
        GrantedRight::OwnedName { name } => format!("request changes as the owner of {}", bare(name)),
        GrantedRight::Service { name } | GrantedRight::PublicService { name } => {
            format!("answer the visitors of {}", bare(name))
        }
        GrantedRight::Agent { name } => format!("answer as the agent {}", bare(name)),
        GrantedRight::Gateway { service, .. } => format!("open {} as a gateway", bare(service)),
        GrantedRight::AgentTasks { agent } => format!("give tasks to the agent {}", clean(agent)),
        GrantedRight::Pass { domain } => format!("use its pass at {}", bare(domain)),
        GrantedRight::Secret { name, .. } => format!("update {}", bare(name)),
        GrantedRight::PlayerPassword => "play this machine's music".to_owned(),
        GrantedRight::BorrowedSeats { .. } => format!("sign for lent seats in {page}"),
    };
    format!("{holder} can still {ability}")
}

fn remedy(grant: &AccessGrant, is_begun: bool) -> String {
    let again = format!("If it fails, run `{RESUME}`");

    match (&grant.right, grant.right.revocation_method()) {
        (GrantedRight::AgentTasks { agent }, _) => {
            format!(
                "Name its senders again with `djdns agent restrict {} --only-from KEY`",
                typed(agent)
            )
        }
        (GrantedRight::Gateway { service, .. }, _) => format!(
            "Run `djdns unshare {} --no-propose`, and share the service without that gateway",
            typed_page(service)
        ),
        (GrantedRight::Pass { .. }, _) => "That ends when your key is replaced in its club".to_owned(),
        _ if !is_begun => format!("Run `{RESUME}`"),
        (_, RevocationMethod::ByPresence) => {
            "That ends when the members have accepted your new key".to_owned()
        }
        (GrantedRight::OwnedName { .. }, _) => {
            format!("You asked the moderators to give the name to your new key. {again}")
        }
        (GrantedRight::ClaimedName { name, .. }, _) => format!(
            "A vote has to take the name back. {again}\n\
             Afterwards, `djdns name claim {}` claims it for this machine",
            typed_page(name)
        ),
        _ => format!("A vote has to end that. {again}"),
    }
}
