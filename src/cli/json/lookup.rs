//! The JSON of `resolve` and `explain`.

use djdns_api::lookup::{
    AnswerOrigin, AnswerRecord, ForwardTrace, LookupPathPage, LookupResult, NameExplanation,
};
use djdns_base::{id::Id, util::people::DisplayNames};
use djdns_client::Result;
use djdns_dns::Source;
use djdns_page::name::{Name, Owner};
use schemars::JsonSchema;
use serde::Serialize;

use super::proposals::ProposalJson;
use crate::output::print_json;

#[derive(Serialize, JsonSchema)]
pub(crate) struct LookupJson<'r> {
    name: &'r Name,
    #[serde(rename = "type")]
    rtype: String,
    rcode: String,
    answers: Vec<RecordJson<'r>>,
    /// `sealed`, `soft`, `forwarded` or `none`.
    status: &'r str,
    forwarded: Option<ForwardingJson<'r>>,
    fresh: bool,
    pages: Vec<PathPageJson<'r>>,
    referral: &'r [String],
    notes: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ExplanationJson<'r> {
    name: &'r Name,
    page: Option<PathPageJson<'r>>,
    owner: Option<&'r Owner>,
    /// `sealed`, `soft`, `contested` or `none`; `outside` if upstream resolvers are asked.
    status: &'r str,
    /// Empty if upstream resolvers are asked.
    rcode: String,
    why: Vec<String>,
    operations: Vec<ProposalJson<'r>>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct RecordJson<'r> {
    name: &'r Name,
    #[serde(rename = "type")]
    rtype: String,
    ttl: u32,
    data: &'r str,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ForwardingJson<'r> {
    /// `override`, `cache`, `forwarded`, `stale` or `failed`.
    source: &'static str,
    upstream: Option<&'r str>,
    /// In seconds.
    age: Option<u32>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PathPageJson<'r> {
    name: &'r Name,
    page_id: Id,
    height: u64,
    seal: Id,
    strength_bp: u16,
    coherence_bp: u16,
    stale: Option<String>,
    forked: Option<u64>,
    proof: String,
    operation: Option<Id>,
}

pub(crate) fn print_lookup(lookup: &LookupResult) -> Result<()> {
    print_json(&LookupJson {
        name: &lookup.name,
        rtype: lookup.rtype.to_string(),
        rcode: lookup.code.to_string(),
        answers: lookup.records.iter().map(RecordJson::from).collect(),
        status: lookup.status_word(),
        forwarded: lookup.forwarded.as_ref().map(ForwardingJson::from),
        fresh: lookup.is_fresh,
        pages: lookup.pages.iter().map(PathPageJson::from).collect(),
        referral: &lookup.referral,
        notes: lookup.note_texts(),
    })
}

pub(crate) fn print_explanation(explained: &NameExplanation) -> Result<()> {
    print_json(&ExplanationJson {
        name: &explained.name,
        page: explained.page.as_ref().map(PathPageJson::from),
        owner: explained.owner.as_ref(),
        status: explained.status.protocol_label(),
        rcode: explained.code.as_ref().map_or_default(ToString::to_string),
        why: explained.sentences(&DisplayNames::unnamed()),
        operations: explained.operations.iter().map(ProposalJson::from).collect(),
    })
}

impl<'r> From<&'r AnswerRecord> for RecordJson<'r> {
    fn from(AnswerRecord { name, rtype, ttl, data }: &'r AnswerRecord) -> Self {
        RecordJson { name, rtype: rtype.to_string(), ttl: *ttl, data }
    }
}

impl<'r> From<&'r ForwardTrace> for ForwardingJson<'r> {
    fn from(ForwardTrace { origin, by }: &'r ForwardTrace) -> Self {
        let source = match origin {
            AnswerOrigin::Override => Source::Local,
            AnswerOrigin::Blocked => Source::Blocked,
            AnswerOrigin::Cache => Source::Cache,
            AnswerOrigin::Expired => Source::Stale,
            AnswerOrigin::Upstream => Source::Forwarded,
            AnswerOrigin::Failed => Source::Failed,
        };
        let (upstream, age) = by.as_ref().map(|(upstream, age)| (upstream.as_str(), *age)).unzip();
        ForwardingJson { source: source.word(), upstream, age }
    }
}

impl<'r> From<&'r LookupPathPage> for PathPageJson<'r> {
    fn from(step: &'r LookupPathPage) -> Self {
        PathPageJson {
            name: &step.name,
            page_id: step.page,
            height: step.height,
            seal: step.seal,
            strength_bp: step.strength_bp,
            coherence_bp: step.coherence_bp,
            stale: step.stale.as_ref().map(ToString::to_string),
            forked: step.forked,
            proof: step.proof_text(),
            operation: step.operation,
        }
    }
}
