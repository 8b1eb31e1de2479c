//! Resolves a name, and explains its answer.

use djdns_api::{
    control::calls,
    lookup::{
        AnswerOrigin, AnswerRecord, AnswerStatus, LookupPathPage, LookupResult, NameExplanation,
        ResponseCode,
    },
    trace::WebTarget,
};
use djdns_base::{id::Id, util::people::DisplayNames};
use djdns_page::{name::Name, record::RecordType};

use super::{
    error::{ClientError, Result},
    session::Client,
};

/// The response to a query.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Resolution {
    /// The DNS response code.
    pub code: ResponseCode,
    /// The records of the answer section.
    pub records: Vec<AnswerRecord>,
    /// Whether the answer comes from a page, and is final there.
    pub status: AnswerStatus,
    /// Whether the answer is known to be current.
    pub is_fresh: bool,
    /// The pages from the anchor down to the name.
    pub pages: Vec<ProvenPage>,
    /// The upstream resolver that answered, for a name outside the pages.
    pub upstream: Option<String>,
    /// Whether the query failed because no upstream resolver responded.
    pub upstream_failed: bool,
    /// The name servers of a delegation. They are not queried.
    pub referral: Vec<String>,
    /// Extended DNS errors (RFC 8914) as text.
    pub notes: Vec<String>,
}

/// A page on the path from an anchor to a name.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ProvenPage {
    /// The page name.
    pub name: Name,
    /// The page id.
    pub id: Id,
    /// The height of its newest seal.
    pub height: u64,
    /// How the parent page or the anchor proves this page, as text.
    pub proof: String,
    /// Why the page may be out of date. `None` if it is current.
    pub stale: Option<String>,
    /// The lowest height at which two of its seals contradict each other.
    pub forked_at: Option<u64>,
}

/// Why a name is answered as it is.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Explanation {
    /// Whether the answer comes from a page, and is final there.
    pub status: AnswerStatus,
    /// The DNS response code. `None` for a name outside the pages.
    pub code: Option<ResponseCode>,
    /// The page that is responsible for the name.
    pub page: Option<ProvenPage>,
    /// The explanation in sentences.
    pub reasons: Vec<String>,
    /// The ids of the proposals that concern the name, or the participants of its page.
    pub proposals: Vec<Id>,
}

impl Client {
    /// Resolves a name as the daemon does. A name that does not exist is no error: see [`Resolution::code`].
    pub fn resolve(&mut self, name: &Name, rtype: RecordType) -> Result<Resolution> {
        self.look_up(name, rtype, false).map(to_resolution)
    }

    /// Resolves a name from the pages on this machine, without querying upstream resolvers or peers.
    pub fn resolve_offline(&mut self, name: &Name, rtype: RecordType) -> Result<Resolution> {
        self.look_up(name, rtype, true).map(to_resolution)
    }

    pub fn look_up(
        &mut self,
        name: &Name,
        rtype: RecordType,
        offline: bool,
    ) -> Result<LookupResult> {
        if !rtype.is_data() && rtype != RecordType::ANY {
            return Err(ClientError::invalid(format!(
                "{rtype} is not a type that records can have"
            )));
        }
        self.call(calls::ResolveName { name: name.clone(), rtype, offline })
    }

    /// The site or the service that a name leads to.
    pub fn find_web_target(&mut self, name: &Name) -> Result<Option<WebTarget>> {
        self.call(calls::FindWebTarget { name: name.clone() })
    }

    /// Explains the answer for a name: its page, whether it is final, and which votes are missing.
    pub fn explain(&mut self, name: &Name) -> Result<Explanation> {
        let explained = self.fetch_explanation(name)?;
        let proposals = explained.operations.iter().map(|operation| operation.id);
        Ok(Explanation {
            status: explained.status,
            page: explained.page.as_ref().map(to_proven_page),
            reasons: explained.sentences(&DisplayNames::unnamed()),
            proposals: proposals.collect(),
            code: explained.code,
        })
    }

    /// The answer that `resolve` gets, with its reasons. The reasons come first, since the query fills the cache.
    pub fn look_up_and_explain(
        &mut self,
        name: &Name,
        rtype: RecordType,
        offline: bool,
    ) -> Result<(LookupResult, NameExplanation)> {
        let explained = self.fetch_explanation(name)?;
        Ok((self.look_up(name, rtype, offline)?, explained))
    }

    /// The served records of the entry that answers for a name. Empty for a light copy.
    pub fn entry_records(
        &mut self,
        explained: &NameExplanation,
    ) -> Vec<djdns_page::entry::RecordSet> {
        let (Some(step), Some(owner)) = (&explained.page, &explained.owner) else {
            return Vec::new();
        };
        let drafts = self.call_if_possible(calls::plan::DraftEntries {
            page: step.page,
            author: None,
            owners: vec![owner.clone()],
            retried: Vec::new(),
        });
        drafts.into_iter().flatten().flat_map(|draft| draft.ratified).collect()
    }

    /// [`Client::explain`] as data.
    pub fn fetch_explanation(&mut self, name: &Name) -> Result<NameExplanation> {
        self.call(calls::ExplainName { name: name.clone() })
    }
}

fn to_resolution(lookup: LookupResult) -> Resolution {
    Resolution {
        notes: lookup.note_texts(),
        code: lookup.code,
        records: lookup.records,
        status: lookup.status,
        is_fresh: lookup.is_fresh,
        pages: lookup.pages.iter().map(to_proven_page).collect(),
        upstream_failed: lookup
            .forwarded
            .as_ref()
            .is_some_and(|step| step.origin == AnswerOrigin::Failed),
        upstream: lookup.forwarded.and_then(|step| step.by).map(|(upstream, _)| upstream),
        referral: lookup.referral,
    }
}

fn to_proven_page(step: &LookupPathPage) -> ProvenPage {
    ProvenPage {
        name: step.name.clone(),
        id: step.page,
        height: step.height,
        proof: step.proof_text(),
        stale: step.stale.as_ref().map(ToString::to_string),
        forked_at: step.forked,
    }
}
