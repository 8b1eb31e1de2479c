//! The sentences of [`ActionNote`].

use djdns_base::{
    key::PublicKey,
    util::{
        advice::{Advice, advice},
        plural::singular_or_plural,
    },
};

use crate::{
    error::note::{ActionNote, DuplicateApproval, HostingRemedy, NodeOwnership},
    text::{
        display_domain,
        shell_word::{quote_page_name, shell_quote},
    },
};

/// A note as text. `person` returns the reader's name for a key.
pub fn describe(note: &ActionNote, person: &dyn Fn(&PublicKey) -> String) -> Advice {
    use ActionNote::*;
    let machine = |node: &NodeOwnership| match node {
        NodeOwnership::This => "this machine".into(),
        NodeOwnership::Own(name) => format!("your machine {name}"),
        NodeOwnership::Of(member) => format!("{}'s machine", person(member)),
        NodeOwnership::Unknown(node) => format!("the node {}", node.stub()),
    };
    match note {
        HostedElsewhere { page } => advice!(
            "that node keeps the page's sites, requests and messages only if its operator chose the page";
            "If the page is not joined there, run on that machine: `djdns page follow {} --announce`", shell_quote(page)
        ),
        NodeNotMet { page, node } => advice!(
            "this machine has had no contact with {} in the last hour", machine(node);
            "Check the node key, and that the node has the page: `djdns page join {} …`", shell_quote(page)
        ),
        Handover { page, old, new } => advice!(
            "{} signs for you until the next final change", machine(old);
            "If that node is permanently lost and too few other nodes can sign, run \
             `djdns host {} --node {new} --old-node-lost`", shell_quote(page)
        ),
        Outlook { page, shares, quorum, step } => describe_hosting_remedy(
            &quote_page_name(page),
            &shares.describe_as_members(*quorum),
            step,
        )
        .into(),
        DelegationOutlasts { name, shares, quorum } => advice!(
            "the delegation ends only with a final change after that time";
            "Changes of {0} become final once the machines of {1} have signed\n\
             `djdns delegate {0} --back` ends it at any time", quote_page_name(name), shares.describe_as_members(*quorum)
        ),
        DelegateLeft { name, delegate } => advice!(
            "{} has left {}, so your vote is not lent to them any more",
            person(delegate),
            display_domain(name)
        ),
        AlreadyProposed { page, proposal, author, approval } => {
            let proposal = proposal.short();
            let vote = match approval {
                DuplicateApproval::NotCast => {
                    format!("To vote for it, run `djdns vote {} {proposal}`", shell_quote(page))
                }
                DuplicateApproval::Earlier => "You have approved it already".into(),
                DuplicateApproval::Cast => "You approved that proposal instead".into(),
            };
            advice!("{proposal} by {} already proposes exactly this. {vote}", person(author))
        }
        SubpageUnknown { id, name } => advice!(
            "the page {id} is not on this machine, so its name cannot be checked";
            "The link works only if the name is {name}\n\
             To get the page, run `djdns page carry FILE.bundle`"
        ),
        ReleasedNameLinked { name, parent, label } => advice!(
            "{name} stays linked to its empty page until a participant runs `djdns propose {} unlink {}`",
            quote_page_name(parent),
            shell_quote(label)
        ),
        NameNeverResolves { name } => {
            advice!(
                "{name} never resolves from a page, because every machine answers it itself (RFC 6761)"
            )
        }
        NameInPublicDns { name, top } => {
            advice!(
                "{top}. also exists in the public DNS";
                "If the root page links {name}, the page resolves only on machines whose configuration has \
                 `allow-tld = [\"{top}\"]`\n\
                 If you trust the page with `djdns page join`, it replaces the public {name} on your machine"
            )
        }
        NamesTakenOver { name, usage } => advice!(
            "{name} {}", usage.describe_use();
            "On this machine the page now replaces all {} below {name}\n\
             To undo this, run `djdns page forget {} --untrust`", usage.describe_replaced_names(), shell_quote(name)
        ),
        NameserverWithoutAddress { page, server } => advice!(
            "the nameserver `{server}` is inside the page but has no address record";
            "Other nameservers will refuse the zone.\n\
             Add an address: `djdns set {server} ADDRESS --page {}`", shell_quote(page)
        ),
        RestoreUnchecked => advice!("it is unknown what does not work yet. Run `djdns status`"),
    }
}

fn describe_hosting_remedy(page: &str, members: &str, step: &HostingRemedy) -> String {
    let so_far = |count: usize| {
        format!("so far {count} {} chosen a machine", singular_or_plural(count, "has", "have"))
    };
    let signed = format!("once the machines of {members} have signed");
    let rest = match step {
        HostingRemedy::HostAsOthers { chosen } => format!(
            "once {members} have chosen this machine; {}\nRun `djdns host {page}` as the other members, too",
            so_far(*chosen)
        ),
        HostingRemedy::OthersHost { chosen } => format!(
            "{signed}; {}\nThe other members run `djdns host {page}` on their own machines",
            so_far(*chosen)
        ),
        HostingRemedy::Wait => {
            format!(
                "{signed}\nThe machines need not be on together: `djdns status` says whose turn it is"
            )
        }
    };
    format!("changes of {page} become final {rest}")
}
