//! The sentences of [`OwnerError`] and [`OwnerNote`].

use std::fmt;

use crate::{
    api::error::owner::{OwnerError, OwnerNote},
    governance::owners::{
        Standing,
        direct::Companion,
        plan::Obstacle,
        rule::{DATA_BYTES_MAX, PER_OWNER_MAX, RECORDS_MAX, Reason, TOTAL_MAX},
    },
    page::record::RecordType,
    text::{
        people::{Describe, People, display_unnamed},
        shell_word::{typed, typed_page},
    },
};

impl fmt::Display for OwnerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use OwnerError::*;
        f.write_str(&match self {
            LeftOut { page, request, obstacle } => {
                let page = typed(page);
                let request = request.short();
                let remedy = match &**obstacle {
                    Obstacle::NoFreeSlot => "Approve it when your other proposals are final".into(),
                    Obstacle::Contested { proposal, .. } => format!(
                        "To prefer this request, first reject that proposal: `djdns vote {page} {} reject`",
                        proposal.short()
                    ),
                    Obstacle::Rejected { proposal, .. } => format!(
                        "To refuse it: `djdns request refuse {request} --reason TEXT`\n\
                         A member can also change her vote: `djdns vote {page} {}`",
                        proposal.short()
                    ),
                    Obstacle::Linked { name, .. } => format!(
                        "Use `relink` or `unlink`, which need more votes: `djdns propose {page} unlink {}`",
                        typed(name)
                    ),
                    _ => format!("To refuse it: `djdns request refuse {request} --reason TEXT`"),
                };
                format!("the request {request} is not proposed: {}\n{remedy}", cause(obstacle))
            }
            JoinInBatch { page, request } => format!(
                "the request {0} asks to join, and is proposed by itself: `djdns propose {1} --from-request {0}`\n\
                 `djdns admit {1} --all` admits many people with one vote",
                request.short(),
                typed(page)
            ),
            NoSlotForOwner { name } => format!(
                "nothing was proposed: this change also removes the owner of `{name}`, and you have only one free slot\n\
                 Run this again when your other proposals are final"
            ),
            NotOwner { name, owner: Some(owner) } => format!(
                "you do not own `{name}`: its owner is {}\nIf that key is yours, choose it with --as",
                owner.stub()
            ),
            NotOwner { name, owner: None } => format!(
                "`{name}` has no recorded owner\n\
                 A name below an owned name goes with that name. To remove only its records, request `delete`"
            ),
            AlreadyOwner { name } => format!("you already own `{name}`. Give the key of the new owner"),
        })
    }
}

display_unnamed!(OwnerNote);

impl Describe for OwnerNote {
    fn describe(&self, f: &mut fmt::Formatter<'_>, people: &People) -> fmt::Result {
        use OwnerNote::*;
        f.write_str(&match self {
            NotFromOwner { request, owner } => format!(
                "the request {} is not from the owner of the name, who is {}",
                request.short(),
                people.brief(owner)
            ),
            Outdated { request } => format!(
                "the request {} is not newer than the owner's last applied request",
                request.short()
            ),
            OwnerRemoved { name } => format!("this also removes the owner of `{name}`"),
            VoteCovers(Companion { name, after: Some(owner), .. }) => {
                format!("your vote also covers that {} owns `{name}`", people.brief(owner))
            }
            VoteCovers(Companion { name, .. }) => {
                format!("your vote also covers that `{name}` loses its owner")
            }
            Approved { page, request, name } => format!(
                "{}: approved the request {} for `{name}`, from its owner",
                typed_page(page),
                request.short()
            ),
            NeedsPerson { page, request, reason } => format!(
                "{}: the request {} waits for a person: {}",
                typed_page(page),
                request.short(),
                why(reason)
            ),
            NoRequestsArrive { page } => format!(
                "this machine does not host {0}, so requests from other machines do not arrive here\n\
                 To host it: `djdns host {0}`",
                typed_page(page)
            ),
        })
    }
}

fn cause(obstacle: &Obstacle) -> String {
    match obstacle {
        Obstacle::WritesOwner(name) => {
            format!("it writes the owner of `{name}`, and is not a handover by that owner")
        }
        Obstacle::OutdatedHandover(name) => {
            format!("it changes the owner of `{name}`, who has made a newer request since")
        }
        Obstacle::Conflict { name, request } => {
            format!(
                "the request {} of the same batch decides about `{name}` first",
                request.short()
            )
        }
        Obstacle::Contested { name, proposal } => {
            format!("the open proposal {} gives `{name}` to another key", proposal.short())
        }
        Obstacle::Rejected { name, .. } => {
            format!("the members have rejected this change of `{name}`")
        }
        Obstacle::Unchanged(name) => format!("`{name}` already has exactly these records"),
        Obstacle::Linked { name, subpage } => {
            format!("the subpage {} is linked at `{name}`", subpage.short())
        }
        Obstacle::Invalid { name, cause } => format!("invalid entry at `{name}`: {cause}"),
        Obstacle::NoFreeSlot => "you have no free slots for its changes".into(),
    }
}

fn why(reason: &Reason) -> String {
    match reason {
        Reason::Standing(Standing::HandsOver(_)) => "it hands a name over".into(),
        Reason::Standing(Standing::GivesUp) => "it gives a name up".into(),
        Reason::Standing(Standing::Outdated) => {
            "it is not newer than the owner's last applied request".into()
        }
        Reason::Standing(_) => "its author does not own all of its names".into(),
        Reason::NewName(name) => format!("`{name}` is a new name"),
        Reason::Wildcard(name) => format!("`{name}` is a wildcard"),
        Reason::Redirects(name, RecordType::PAGE) => format!("it concerns a link at `{name}`"),
        Reason::Redirects(name, rtype) => format!("it concerns {rtype} records at `{name}`"),
        Reason::RemovesName(name) => format!("it removes `{name}`, and so its owner"),
        Reason::TooLarge(name) => format!(
            "`{name}` would have more than {RECORDS_MAX} records or {DATA_BYTES_MAX} bytes of data"
        ),
        Reason::Moderated(name) => {
            format!("the moderators have changed `{name}` since its owner's last request")
        }
        Reason::Undecided(name) => format!("another proposal for `{name}` needs a decision first"),
        Reason::HandedOver(name) => {
            format!("the owner's key has asked to part with `{name}`, so a thief may have that key")
        }
        Reason::Opposed => "a moderator has voted against it".into(),
        Reason::OwnerRate => {
            format!("{PER_OWNER_MAX} requests of its owner were approved in the last hour")
        }
        Reason::TotalRate => format!("{TOTAL_MAX} requests were approved in the last hour"),
        Reason::Impossible(obstacle) => cause(obstacle),
    }
}
