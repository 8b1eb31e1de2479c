//! The sentences of [`ActionNote`].

use djdns_base::{
    key::PublicKey,
    util::{
        message::{Message, message, step},
        plural::singular_or_plural,
    },
};

use crate::{
    error::note::{ActionNote, DuplicateApproval, HostingRemedy, NodeOwnership},
    problem::steps::RemedyPlace,
    text::{
        display_domain,
        shell_word::{quote_page_name, shell_quote},
        steps,
    },
};

/// A note as text. `person` returns the reader's name for a key.
pub fn describe(note: &ActionNote, person: &dyn Fn(&PublicKey) -> String) -> Message {
    use ActionNote::*;
    let machine = |node: &NodeOwnership| match node {
        NodeOwnership::This => "this machine".into(),
        NodeOwnership::Own(name) => format!("your machine {name}"),
        NodeOwnership::Of(member) => format!("{}'s machine", person(member)),
        NodeOwnership::Unknown(node) => format!("the node {}", node.stub()),
    };
    match note {
        HostedElsewhere { page } => message!(
            "that node keeps the page's sites, requests and messages only if its operator chose the page"
        )
        .step(step!(
            "If the page is not joined there, run on that machine: "
            ["djdns page follow {} --announce", shell_quote(page)]
        )),
        NodeNotMet { page, node } => message!(
            "this machine has had no contact with {} in the last hour",
            machine(node)
        )
        .step(step!(
            "Check the node key, and that the node has the page: "
            ["djdns page join {} …", shell_quote(page)]
        )),
        Handover { page, old, new } => {
            message!("{} signs for you until the next final change", machine(old))
                .step(step!(
                    "If that node is permanently lost and too few other nodes can sign, run "
                    ["djdns host {} --node {new} --old-node-lost", shell_quote(page)]
                ))
        }
        Outlook { page, shares, quorum, step } => describe_hosting_remedy(
            &quote_page_name(page),
            &shares.describe_as_members(*quorum),
            step,
        ),
        DelegationOutlasts { name, shares, quorum } => {
            message!("the delegation ends only with a final change after that time")
                .cause(format!(
                    "Changes of {} become final once the machines of {} have signed",
                    quote_page_name(name),
                    shares.describe_as_members(*quorum)
                ))
                .step(
                    step!(["djdns delegate {} --back", quote_page_name(name)] " ends it at any time")
                        .action(RemedyPlace::Lending(name.to_string())),
                )
        }
        DelegateLeft { name, delegate } => {
            message!(
                "{} has left {}, so your vote is not lent to them any more",
                person(delegate),
                display_domain(name)
            )
        }
        AlreadyProposed { page, proposal, author, approval } => {
            let proposal = proposal.short();
            let fact = message!("{proposal} by {} already proposes exactly this", person(author));
            let said = match approval {
                DuplicateApproval::NotCast => fact.step(
                    step!("To vote for it, run " ["djdns vote {} {proposal}", shell_quote(page)])
                        .action(RemedyPlace::Inbox),
                ),
                DuplicateApproval::Earlier => fact.cause("You have approved it already"),
                DuplicateApproval::Cast => fact.cause("You approved that proposal instead"),
            };
            said.joined(". ")
        }
        SubpageUnknown { id, name } => {
            message!("the page {} is not on this machine, so its name cannot be checked", id.short())
                .cause(format!("The link works only if the name is {}", display_domain(name)))
                .step(
                    step!("To get the page, run " ["djdns page carry FILE.bundle"])
                        .action(RemedyPlace::PageFile),
                )
        }
        ReleasedNameLinked { name, parent, label } => {
            message!("{} stays linked to its empty page", display_domain(name))
                .step(step!(
                    "A participant removes the link with "
                    ["djdns propose {} unlink {}", quote_page_name(parent), shell_quote(label)]
                ))
        }
        NameNeverResolves { name } => {
            message!(
                "{} never resolves from a page, because every machine answers it itself (RFC 6761)",
                display_domain(name)
            )
        }
        NameInPublicDns { name, top } => message!("{top} also exists in the public DNS")
            .cause(format!(
                "If the root page links {}, the page resolves only on machines whose configuration has `allow-tld = [\"{top}\"]`",
                display_domain(name)
            ))
            .step(step!(
                "If you trust the page with "
                ["djdns page join"]
                (", it replaces the public {} on your machine", display_domain(name))
            )),
        NamesTakenOver { name, usage } => {
            message!("{} {}", display_domain(name), usage.describe_use())
                .cause(format!(
                    "On this machine the page now replaces all {} below {}",
                    usage.describe_replaced_names(),
                    display_domain(name)
                ))
                .step(step!("To undo this, run " ["djdns page forget {} --untrust", shell_quote(name)]))
        }
        NameserverWithoutAddress { page, server } => {
            message!("the nameserver `{server}` is inside the page but has no address record")
                .cause("Other nameservers will refuse the zone.")
                .step(step!("Add an address: " ["djdns set {server} ADDRESS --page {}", shell_quote(page)]))
        }
        RestoreUnchecked => message!("it is unknown what does not work yet")
            .step(step!("Run " ["djdns status"]))
            .joined(". "),
    }
}

fn describe_hosting_remedy(page: &str, members: &str, step: &HostingRemedy) -> Message {
    let so_far = |count: usize| {
        format!("so far {count} {} chosen a machine", singular_or_plural(count, "has", "have"))
    };
    let signed = format!("once the machines of {members} have signed");
    let rest = match step {
        HostingRemedy::HostAsOthers { chosen } => {
            message!("once {members} have chosen this machine; {}", so_far(*chosen))
                .step(step!("Run " ["djdns host {page}"] " as the other members, too"))
        }
        HostingRemedy::OthersHost { chosen } => message!("{signed}; {}", so_far(*chosen))
            .step(step!("The other members run " ["djdns host {page}"] " on their own machines")),
        HostingRemedy::Wait => message!("{signed}").step(steps::see_whose_turn("The machines")),
    };
    message!("changes of {page} become final ").because(rest)
}
