//! The history of a page in `--json`.

use djdns_api::history::{GrantedRequest, HistoryRow, SealEffect, SealSignatures};
use djdns_base::{
    id::Id,
    key::PublicKey,
    time::Timestamp,
    util::{people::DisplayNames, plural::to_strings},
};
use schemars::JsonSchema;
use serde::Serialize;

/// A [`HistoryRow`].
#[derive(Serialize, JsonSchema)]
pub(crate) struct HistoryRowJson<'a> {
    kind: &'static str,
    id: Id,
    author: Option<PublicKey>,
    /// The request that an operation carries out, as its author has cited it.
    #[serde(skip_serializing_if = "Option::is_none")]
    request: Option<GrantedRequest>,
    what: String,
    time: Option<Timestamp>,
    seal: Option<SealJson<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    diff: Vec<String>,
}

impl<'a> From<&'a HistoryRow> for HistoryRowJson<'a> {
    fn from(row: &'a HistoryRow) -> HistoryRowJson<'a> {
        HistoryRowJson {
            kind: row.kind.as_str(),
            id: row.id,
            author: row.author,
            request: row.request,
            what: row.summary(&DisplayNames::unnamed()),
            time: row.time,
            seal: row.seal.as_deref().map(SealJson::from),
            diff: to_strings(&row.diff),
        }
    }
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct SealJson<'a> {
    height: u64,
    time: Timestamp,
    #[serde(flatten)]
    signed: &'a SealSignatures,
    applied: Vec<(Id, String)>,
    contradicts: Option<ContradictedSealJson<'a>>,
    voted_twice: &'a [PublicKey],
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ContradictedSealJson<'a> {
    seal: Id,
    #[serde(flatten)]
    signed: &'a SealSignatures,
}

impl<'a> From<&'a SealEffect> for SealJson<'a> {
    fn from(seal: &'a SealEffect) -> SealJson<'a> {
        let people = &DisplayNames::unnamed();
        let applied = seal.applied.iter().map(|(id, contents)| (*id, contents.summary(people)));
        let contradicts = seal.contradicts.as_ref();
        SealJson {
            height: seal.height,
            time: seal.time,
            signed: &seal.signed,
            applied: applied.collect(),
            contradicts: contradicts
                .map(|(seal, signed)| ContradictedSealJson { seal: *seal, signed }),
            voted_twice: &seal.voted_twice,
        }
    }
}
