//! Describes what people and machines hold, and the grants that have not followed a change.

use djdns_base::{
    key::PublicKey,
    util::{
        message::{Message, Step, message, step},
        people::DisplayNames,
        plural::format_count,
    },
};
use djdns_page::name::Name;

use super::{
    sentence::{format_number, words},
    shell_word::{quote_page_name, shell_quote},
};
use crate::{
    change::RosterForecast,
    grants::{
        AccessGrant, GrantHolder, GrantProblem, GrantedRight, LEFTOVER_GRANTS_DAYS,
        RemovedMemberGrants, StoredAccess,
    },
    problem::steps::{RemedyPlace, RemedyStep},
    sentence::{ChangeDescription, RichText, SentencePart},
    text::sentence::ReaderContext,
};

/// The grants that a note or a problem names (choice: `djdns people show` has the rest).
const GRANTS_NAMED_MAX: usize = 12;

/// A grant as a noun, on one line.
pub fn describe(grant: &AccessGrant, people: &DisplayNames) -> String {
    describe_granted_right(grant).line(ReaderContext::new(people))
}

/// A grant in the list of one person, whose key is `member`.
pub fn describe_member_grant(grant: &AccessGrant, member: PublicKey) -> RichText {
    let other = grant.people.first().copied().filter(|key| *key != member);

    match (&grant.right, other) {
        (GrantedRight::Machine { .. }, Some(other)) => {
            words![
                describe_granted_right(grant),
                ", which ",
                SentencePart::Person(other),
                " lists too"
            ]
        }
        _ if grant.is_sure => describe_granted_right(grant),
        _ => words![describe_granted_right(grant), " (unsure whose it is)"],
    }
}

/// The word for a kind of grant in JSON.
pub fn right_label(right: &GrantedRight) -> &'static str {
    match right {
        GrantedRight::Vote { .. } => "vote",
        GrantedRight::Machine { .. } => "machine",
        GrantedRight::ClaimedName { .. } => "claimed_name",
        GrantedRight::OwnedName { .. } => "owned_name",
        GrantedRight::Service { .. } => "service",
        GrantedRight::Agent { .. } => "agent",
        GrantedRight::Gateway { .. } => "gateway",
        GrantedRight::PublicService { .. } => "public_service",
        GrantedRight::AgentTasks { .. } => "agent_tasks",
        GrantedRight::Pass { .. } => "pass",
        GrantedRight::Secret { .. } => "secret",
        GrantedRight::PlayerPassword => "player_password",
        GrantedRight::BorrowedSeats { .. } => "borrowed_seats",
    }
}

fn describe_granted_right(grant: &AccessGrant) -> RichText {
    let host = |name: &Name| SentencePart::Name(quote_page_name(name));
    let page = grant.page.as_ref().map_or_default(|page| words![" in ", host(&page.name)]);

    match &grant.right {
        GrantedRight::Vote { power: 1 } => words!["a vote", page],
        GrantedRight::Vote { power } => {
            words![format!("{} votes", format_number(*power as usize)), page]
        }
        GrantedRight::Machine { name, is_sealing } => {
            let machine = if *is_sealing { "the sealing machine " } else { "the machine " };
            let name = match (name, grant.holder) {
                (Some(name), _) => SentencePart::Quoted(name.clone()),
                (None, GrantHolder::Node(node)) => SentencePart::Plain(node.stub()),
                (None, _) => SentencePart::Plain(String::new()),
            };
            words![machine, name, page]
        }
        GrantedRight::ClaimedName { name, .. } => words!["the claimed name ", host(name)],
        GrantedRight::OwnedName { name } => words!["the owned name ", host(name)],
        GrantedRight::Service { name } => words!["the service ", host(name)],
        GrantedRight::Agent { name } => words!["the agent ", host(name)],
        GrantedRight::Gateway { service, domain } => {
            words!["access to ", host(service), " for the gateway ", host(domain)]
        }
        GrantedRight::PublicService { name } => words!["access to ", host(name), " for strangers"],
        GrantedRight::AgentTasks { agent } => {
            let sender = match grant.holder {
                GrantHolder::Key(key) => SentencePart::Person(key),
                _ => SentencePart::Plain("anyone".to_owned()),
            };
            words!["tasks for the agent ", SentencePart::Name(agent.clone()), " from ", sender]
        }
        GrantedRight::Pass { domain } => {
            let whose = grant.people.first().map(|key| SentencePart::Possessive(*key));
            words![whose.unwrap_or(SentencePart::Plain("a".to_owned())), " pass for ", host(domain)]
        }
        GrantedRight::Secret { id, name } => {
            words!["the secret ", SentencePart::Name(id.clone()), " for ", host(name)]
        }
        GrantedRight::PlayerPassword => "the password for music players".into(),
        GrantedRight::BorrowedSeats { count } => {
            words![format_count(*count, "borrowed seat"), page]
        }
    }
}

/// Tells the voters on a removal which names end with it, and what the member would keep.
pub(crate) fn add_grant_notes(
    member: PublicKey,
    outlook: &RosterForecast,
    description: &mut ChangeDescription,
) {
    let list = |grants: &[AccessGrant]| {
        let named =
            grants.iter().take(GRANTS_NAMED_MAX).map(|grant| describe_member_grant(grant, member));
        RichText::list(named, grants.len().saturating_sub(GRANTS_NAMED_MAX), "and")
    };

    if !outlook.ending.is_empty() {
        description.warn(words![
            "The removal also ends what ",
            SentencePart::Person(member),
            " holds: ",
            list(&outlook.ending),
            "."
        ]);
    }
    if !outlook.lasting.is_empty() {
        description.warn(words![
            "Only a further vote ends what ",
            SentencePart::Person(member),
            " may hold: ",
            list(&outlook.lasting),
            "."
        ]);
    }
}

/// Tells the voters on a removal that the list of what the member would keep may be incomplete.
pub(crate) fn add_skipped_page_note(member: PublicKey, description: &mut ChangeDescription) {
    description.warn(words![
        "Very large pages were not searched for what ",
        SentencePart::Person(member),
        " holds. The list of members shows it."
    ]);
}

/// A way into this machine as a noun.
pub fn describe_stored_access(access: &StoredAccess) -> String {
    match access {
        StoredAccess::Share { name } => format!("the service {}", quote_page_name(name)),
        StoredAccess::Secret { id } => format!("the update secret {id}"),
        StoredAccess::Agent { name, .. } => format!("the agent {name}"),
        StoredAccess::PlayerPassword => "the password for music players".to_owned(),
        StoredAccess::Passes => "the members' passes for the public gateway".to_owned(),
    }
}

/// How the user gets rid of a way into this machine.
fn suggest_removal(access: &StoredAccess) -> Step {
    match access {
        StoredAccess::Share { name } => {
            step!("To remove it: " ["djdns unshare {}", quote_page_name(name)])
        }
        StoredAccess::Secret { id } => {
            step!("To remove it: " ["djdns name revoke {}", shell_quote(id)])
        }
        StoredAccess::Agent { name, .. } => {
            step!("To remove it: " ["djdns agent remove {}", shell_quote(name)])
        }
        StoredAccess::PlayerPassword => {
            step!("For a new one, delete `player-password` in the data directory")
        }
        StoredAccess::Passes => {
            step!("Once they are open, a replaced pass works until its member uses the newer one")
        }
    }
}

pub(crate) fn reopen_all() -> Step {
    step!("To open those that you still want: "["djdns repair --reopen"])
}

pub(crate) fn end_grants(RemovedMemberGrants { page, member, .. }: &RemovedMemberGrants) -> Step {
    step!("To end that: " ["djdns people {} end {member}", quote_page_name(page)])
        .action(RemedyPlace::People(page.to_string()))
}

/// Says what is still closed after a restore.
pub fn describe_unconfirmed(closed: &[StoredAccess]) -> Message {
    let mut message = message!(
        "the shares and secrets from a backup stay closed, because you may have closed them since"
    );
    for access in closed {
        message = message
            .cause(format!("* {}", describe_stored_access(access)))
            .step(suggest_removal(access))
            .joined(". ")
            .step(Step::button(RemedyStep::Reopen(access.clone())));
    }
    message.step(reopen_all())
}

fn format_grant_list(
    grants: &[AccessGrant],
    max: usize,
    line: &dyn Fn(&AccessGrant) -> String,
) -> String {
    let mut lines: Vec<String> =
        grants.iter().take(max).map(|grant| format!("* {}", line(grant))).collect();
    if grants.len() > max {
        lines.push(format!("* {} more", format_number(grants.len() - max)));
    }
    lines.join("\n")
}

impl GrantProblem {
    /// `share_again` has the command that shares a service without a gateway that it refuses.
    pub(crate) fn message(&self, share_again: Step, people: &DisplayNames) -> Message {
        let dismiss = |lead: &str| {
            step!("{lead}"["djdns repair --dismiss"]).action(RemedyStep::DismissRestore)
        };

        match self {
            GrantProblem::Left(left @ RemovedMemberGrants { page, member, grants }) => {
                let line = |grant: &AccessGrant| {
                    describe_member_grant(grant, *member).line(ReaderContext::new(people))
                };
                message!("{} is no longer a member of {}, but still holds:", people.brief_name(member), quote_page_name(page))
                    .cause(format_grant_list(grants, GRANTS_NAMED_MAX, &line))
                    .step(end_grants(left))
                    .cause(format!("This notice ends {LEFTOVER_GRANTS_DAYS} days after the removal"))
            }
            GrantProblem::GatewayClosed { service, domain, member } => message!(
                "{} refuses the gateway {}, which is no longer a member's machine", quote_page_name(service), quote_page_name(domain);
                "It was {}'s machine", people.brief_name(member)
            )
            .step(step!("To go on without it: ").and(share_again))
            .joined(". ")
            .step(step!("After that, " {"--gateway"} " admits a gateway again. " ["djdns gateway"] " on that machine shows its key")),
            GrantProblem::Unconfirmed(closed) => describe_unconfirmed(closed),
            GrantProblem::OldMachineListed { page, machine } => {
                let name = quote_page_name(page);
                let remove = step!("If you no longer have it: " ["djdns machines remove {} {name}", shell_quote(machine)]);
                message!("the machine of the restored backup still opens the services of {name}")
                    .step(remove.action(RemedyPlace::People(page.to_string())))
                    .step(dismiss("If you keep it: "))
            }
            GrantProblem::GatewayMoved { domain, node } => {
                message!("the gateway {} has a new key, and services admit only its old key", quote_page_name(domain))
                    .step(step!("Ask their owners to share them again with " {"--gateway {}={node}", domain.to_host()}))
                    .step(dismiss("Then run "))
            }
            GrantProblem::AgentsCopied(agents) => {
                let names: Vec<_> = agents.iter().map(quote_page_name).collect();
                message!(
                    "the machine of the restored backup may still receive the messages of your agents";
                    "Both machines have the keys of {}, and each message reaches only one machine", names.join(", ")
                )
                .step(step!("If the old machine still runs, use " ["djdns agent remove NAME"] " there"))
                .step(dismiss("Then run ").and(" here"))
            }
        }
    }
}
