//! The inbox of a key in `--json`.

use djdns_api::{
    inbox::{Inbox, PageInbox, SupersededProposal},
    report::{RemovalReport, peers::OfferedPage},
    text::quorum::describe_obstacle,
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::people::DisplayNames};
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    petitions::PetitionJson,
    proposals::{BatchJson, ProposalJson},
};
use crate::output::to_json_reports;

/// An [`Inbox`].
#[derive(Serialize, JsonSchema)]
pub(crate) struct InboxJson<'a> {
    key: PublicKey,
    pages: Vec<PageInboxJson<'a>>,
    unsealed: Vec<String>,
    unhosted: &'a [String],
    removed: &'a [RemovalReport],
    offered: &'a [OfferedPage],
}

impl<'a> From<&'a Inbox> for InboxJson<'a> {
    fn from(inbox: &'a Inbox) -> InboxJson<'a> {
        let people = &DisplayNames::unnamed();
        let obstacles = inbox.obstacles.iter().map(|obstacle| describe_obstacle(obstacle, people));
        InboxJson {
            key: inbox.key,
            pages: to_json_reports(&inbox.pages),
            unsealed: obstacles.map(|advice| advice.to_text()).collect(),
            unhosted: &inbox.unhosted,
            removed: &inbox.removed,
            offered: &inbox.offered,
        }
    }
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PageInboxJson<'a> {
    page: &'a Name,
    page_id: Id,
    selector: &'a str,
    batches: Vec<BatchJson>,
    operations: Vec<ProposalJson<'a>>,
    more_operations: usize,
    petitions: Vec<PetitionJson<'a>>,
    superseded: Vec<SupersededJson<'a>>,
}

impl<'a> From<&'a PageInbox> for PageInboxJson<'a> {
    fn from(page: &'a PageInbox) -> PageInboxJson<'a> {
        PageInboxJson {
            page: &page.name,
            page_id: page.page_id,
            selector: &page.page,
            batches: to_json_reports(&page.batches),
            operations: to_json_reports(&page.proposals),
            more_operations: page.more,
            petitions: to_json_reports(&page.petitions),
            superseded: to_json_reports(&page.superseded),
        }
    }
}

/// A [`SupersededProposal`].
#[derive(Serialize, JsonSchema)]
pub(crate) struct SupersededJson<'a> {
    page: &'a Name,
    id: Id,
    change: String,
    by: WinnerJson,
    height: Option<u64>,
    time: Option<Timestamp>,
}

/// The proposal that takes the place of another. Unknown fields are empty.
#[derive(Serialize, JsonSchema)]
pub(crate) struct WinnerJson {
    id: Id,
    author: String,
    change: String,
}

impl<'a> From<&'a SupersededProposal> for SupersededJson<'a> {
    fn from(lost: &'a SupersededProposal) -> SupersededJson<'a> {
        SupersededJson {
            page: &lost.page,
            id: lost.id,
            change: lost.subject.to_string(),
            by: WinnerJson {
                id: lost.by,
                author: lost.by_author.map_or_default(|key| key.to_string()),
                change: lost.by_subject.as_ref().map_or_default(ToString::to_string),
            },
            height: lost.sealed.map(|(height, _)| height),
            time: lost.sealed.map(|(_, time)| time),
        }
    }
}
