//! The sentences of [`OwnerError`] and [`OwnerNote`].

use std::fmt;

use djdns_base::util::people::{DisplayNames, DisplayWithNames, display_unnamed};
use djdns_governance::owners::{
    AuthorRelation,
    direct::OwnerRecordChange,
    plan::RequestSkipReason,
    rule::{
        DATA_BYTES_MAX, ManualReviewReason, OWNER_APPROVALS_MAX, RECORDS_MAX, TOTAL_APPROVALS_MAX,
    },
};
use djdns_page::record::RecordType;

use crate::{
    error::owner::{OwnerError, OwnerNote},
    text::shell_word::{quote_page_name, shell_quote},
};

impl fmt::Display for OwnerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use OwnerError::*;
        f.write_str(&match self {
            LeftOut { page, request, obstacle } => {
                let page = shell_quote(page);
                let request = request.short();
                let remedy = match &**obstacle {
                    RequestSkipReason::NoFreeSlot => "Approve it when your other proposals are final".into(),
                    RequestSkipReason::Contested { proposal, .. } => format!(
                        "To prefer this request, first reject that proposal: `djdns vote {page} {} reject`",
                        proposal.short()
                    ),
                    RequestSkipReason::Rejected { proposal, .. } => format!(
                        "To refuse it: `djdns requests {page} {request} --refuse --reason TEXT`\n\
                         A member can also change her vote: `djdns vote {page} {}`",
                        proposal.short()
                    ),
                    RequestSkipReason::Linked { name, .. } => format!(
                        "Use `relink` or `unlink`, which need more votes: `djdns propose {page} unlink {}`",
                        shell_quote(name)
                    ),
                    _ => format!("To refuse it: `djdns requests {page} {request} --refuse --reason TEXT`"),
                };
                format!("the request {request} is not proposed: {}\n{remedy}", describe_obstacle(obstacle))
            }
            JoinInBatch { page, request } => format!(
                "the request {0} asks to join, and is proposed by itself: `djdns propose {1} --from-request {0}`\n\
                 `djdns admit {1} --all` admits many people with one vote",
                request.short(),
                shell_quote(page)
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

impl DisplayWithNames for OwnerNote {
    fn fmt_with_names(&self, f: &mut fmt::Formatter<'_>, people: &DisplayNames) -> fmt::Result {
        use OwnerNote::*;
        f.write_str(&match self {
            NotFromOwner { request, owner } => format!(
                "the request {} is not from the owner of the name, who is {}",
                request.short(),
                people.brief_name(owner)
            ),
            Outdated { request } => format!(
                "the request {} is not newer than the owner's last applied request",
                request.short()
            ),
            OwnerRemoved { name } => format!("this also removes the owner of `{name}`"),
            VoteCovers(OwnerRecordChange { name, after: Some(owner), .. }) => {
                format!("your vote also covers that {} owns `{name}`", people.brief_name(owner))
            }
            VoteCovers(OwnerRecordChange { name, .. }) => {
                format!("your vote also covers that `{name}` loses its owner")
            }
            Approved { page, request, name } => format!(
                "{}: approved the request {} for `{name}`, from its owner",
                quote_page_name(page),
                request.short()
            ),
            NeedsPerson { page, request, reason } => format!(
                "{}: the request {} waits for a person: {}",
                quote_page_name(page),
                request.short(),
                describe_manual_review_reason(reason)
            ),
            NoRequestsArrive { page } => format!(
                "this machine does not host {0}, so requests from other machines do not arrive here\n\
                 To host it: `djdns host {0}`",
                quote_page_name(page)
            ),
        })
    }
}

fn describe_obstacle(obstacle: &RequestSkipReason) -> String {
    match obstacle {
        RequestSkipReason::WritesOwner(name) => {
            format!("it writes the owner of `{name}`, and is not a handover by that owner")
        }
        RequestSkipReason::OutdatedHandover(name) => {
            format!("it changes the owner of `{name}`, who has made a newer request since")
        }
        RequestSkipReason::Conflict { name, request } => {
            format!(
                "the request {} of the same batch decides about `{name}` first",
                request.short()
            )
        }
        RequestSkipReason::Contested { name, proposal } => {
            format!("the open proposal {} gives `{name}` to another key", proposal.short())
        }
        RequestSkipReason::Rejected { name, .. } => {
            format!("the members have rejected this change of `{name}`")
        }
        RequestSkipReason::Unchanged(name) => format!("`{name}` already has exactly these records"),
        RequestSkipReason::Linked { name, subpage } => {
            format!("the subpage {} is linked at `{name}`", subpage.short())
        }
        RequestSkipReason::Invalid { name, cause } => format!("invalid entry at `{name}`: {cause}"),
        RequestSkipReason::NoFreeSlot => "you have no free slots for its changes".into(),
    }
}

fn describe_manual_review_reason(reason: &ManualReviewReason) -> String {
    match reason {
        ManualReviewReason::Standing(AuthorRelation::HandsOver(_)) => "it hands a name over".into(),
        ManualReviewReason::Standing(AuthorRelation::GivesUp) => "it gives a name up".into(),
        ManualReviewReason::Standing(AuthorRelation::Outdated) => {
            "it is not newer than the owner's last applied request".into()
        }
        ManualReviewReason::Standing(_) => "its author does not own all of its names".into(),
        ManualReviewReason::NewName(name) => format!("`{name}` is a new name"),
        ManualReviewReason::Wildcard(name) => format!("`{name}` is a wildcard"),
        ManualReviewReason::Redirects(name, RecordType::PAGE) => {
            format!("it concerns a link at `{name}`")
        }
        ManualReviewReason::Redirects(name, rtype) => {
            format!("it concerns {rtype} records at `{name}`")
        }
        ManualReviewReason::RemovesName(name) => format!("it removes `{name}`, and so its owner"),
        ManualReviewReason::TooLarge(name) => format!(
            "`{name}` would have more than {RECORDS_MAX} records or {DATA_BYTES_MAX} bytes of data"
        ),
        ManualReviewReason::Moderated(name) => {
            format!("the moderators have changed `{name}` since its owner's last request")
        }
        ManualReviewReason::Undecided(name) => {
            format!("another proposal for `{name}` needs a decision first")
        }
        ManualReviewReason::HandedOver(name) => {
            format!("the owner's key has asked to part with `{name}`, so a thief may have that key")
        }
        ManualReviewReason::Opposed => "a moderator has voted against it".into(),
        ManualReviewReason::OwnerRate => {
            format!("{OWNER_APPROVALS_MAX} requests of its owner were approved in the last hour")
        }
        ManualReviewReason::TotalRate => {
            format!("{TOTAL_APPROVALS_MAX} requests were approved in the last hour")
        }
        ManualReviewReason::Impossible(obstacle) => describe_obstacle(obstacle),
    }
}
