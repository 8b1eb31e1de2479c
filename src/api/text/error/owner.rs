//! The messages of [`OwnerError`] and [`OwnerNote`].

use djdns_base::{
    id::Id,
    util::{
        message::{Message, message, step, to_message},
        people::DisplayNames,
    },
};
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
    problem::steps::RemedyStep,
    text::shell_word::{quote_page_name, shell_quote},
};

to_message!(OwnerError);
to_message!(OwnerNote);

impl OwnerError {
    pub fn message(&self) -> Message {
        use OwnerError::*;
        match self {
            LeftOut { page, request, obstacle } => describe_left_out_request(page, *request, obstacle),
            JoinInBatch { page, request } => {
                let page = shell_quote(page);
                let request = request.short();
                message!("the request {request} asks to join, and is proposed by itself")
                    .step(step!(["djdns propose {page} --from-request {request}"]))
                    .joined(": ")
                    .step(step!(["djdns admit {page} --all"] " admits many people with one vote"))
            }
            NoSlotForOwner { name } => message!(
                "nothing was proposed: this change also removes the owner of `{name}`, and you have only one free slot"
            )
            .step("Run this again when your other proposals are final")
            .with_code("no-free-slot"),
            NotOwner { name, owner: Some(owner) } => {
                message!("you do not own `{name}`: its owner is {}", owner.stub())
                    .step(step!("If that key is yours, choose it with " {"--as"}))
                    .with_code("not-owner")
            }
            NotOwner { name, owner: None } => {
                message!("`{name}` has no recorded owner"; "A name below an owned name goes with that name")
                    .step("To remove only its records, request `delete`")
                    .joined(". ")
                    .with_code("not-owner")
            }
            AlreadyOwner { name } => {
                message!("you already own `{name}`").step("Give the key of the new owner").joined(". ")
            }
        }
    }
}

fn describe_left_out_request(page: &str, request: Id, obstacle: &RequestSkipReason) -> Message {
    let page = shell_quote(page);
    let request = request.short();
    let left_out =
        message!("the request {request} is not proposed: {}", describe_obstacle(obstacle));
    let refuse = step!("To refuse it: "["djdns requests {page} {request} --refuse --reason TEXT"]);
    match obstacle {
        RequestSkipReason::NoFreeSlot => left_out.step("Approve it when your other proposals are final"),
        RequestSkipReason::Contested { proposal, .. } => left_out.step(step!(
            "To prefer this request, first reject that proposal: " ["djdns vote {page} {} reject", proposal.short()]
        )),
        RequestSkipReason::Rejected { proposal, .. } => left_out
            .step(refuse)
            .step(step!("A member can also change her vote: " ["djdns vote {page} {}", proposal.short()])),
        RequestSkipReason::Linked { name, .. } => left_out.step(step!(
            "Use `relink` or `unlink`, which need more votes: " ["djdns propose {page} unlink {}", shell_quote(name)]
        )),
        _ => left_out.step(refuse),
    }
}

impl OwnerNote {
    /// The note with the first letters of each key.
    pub fn message(&self) -> Message {
        self.message_with_names(&DisplayNames::unnamed())
    }

    pub fn message_with_names(&self, people: &DisplayNames) -> Message {
        use OwnerNote::*;
        match self {
            NotFromOwner { request, owner } => message!(
                "the request {} is not from the owner of the name, who is {}",
                request.short(),
                people.brief_name(owner)
            ),
            Outdated { request } => message!(
                "the request {} is not newer than the owner's last applied request",
                request.short()
            ),
            OwnerRemoved { name } => message!("this also removes the owner of `{name}`"),
            VoteCovers(OwnerRecordChange { name, after: Some(owner), .. }) => {
                message!("your vote also covers that {} owns `{name}`", people.brief_name(owner))
            }
            VoteCovers(OwnerRecordChange { name, .. }) => {
                message!("your vote also covers that `{name}` loses its owner")
            }
            Approved { page, request, name } => message!(
                "{}: approved the request {} for `{name}`, from its owner",
                quote_page_name(page),
                request.short()
            ),
            NeedsPerson { page, request, reason } => message!(
                "{}: the request {} waits for a person: {}",
                quote_page_name(page),
                request.short(),
                describe_manual_review_reason(reason)
            ),
            NoRequestsArrive { page } => {
                let host = RemedyStep::Host { page: page.to_string() };
                let page = quote_page_name(page);
                message!("this machine does not host {page}, so requests from other machines do not arrive here")
                    .step(step!("To host it: " ["djdns host {page}"]).action(host))
            }
        }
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
