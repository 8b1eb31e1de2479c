//! Resolves a name, and explains its answer.

use super::{
    error::{ClientError, Result},
    report_fields as field,
    session::Client,
};
use crate::{
    api::{calls, trace::Trace},
    control::{
        report::{self, PageStep},
        states::NameStatus,
    },
    dns::Source,
    id::Id,
    page::{name::Name, record::RecordType},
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
    pub(crate) report: report::Resolution,
}

/// A DNS response code.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ResponseCode {
    /// The name exists. It may have no record of the requested type.
    NoError,
    /// The name does not exist.
    NxDomain,
    /// The name cannot be resolved now.
    ServFail,
    /// Another code, by its mnemonic.
    Other(String),
}

/// A record in an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AnswerRecord {
    /// The owner name.
    pub name: Name,
    /// The record type.
    pub rtype: RecordType,
    /// The time to live, in seconds.
    pub ttl: u32,
    /// The data as in a zone file, such as `192.0.2.1`.
    pub data: String,
}

/// Where an answer comes from, and whether it can still change without a new vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AnswerStatus {
    /// A seal has made the entry final.
    Final,
    /// The entry has enough votes, but a competing change can still replace it.
    NotFinal,
    /// Several changes of the name compete.
    Contested,
    /// No page has the name.
    NotFound,
    /// The name is outside the pages, so upstream resolvers answer it.
    OutsidePages,
    /// A status that only a newer daemon knows.
    Unknown,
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
    pub(crate) report: report::Explanation,
}

impl Client {
    /// Resolves a name as the daemon does. A name that does not exist is no error: see [`Resolution::code`].
    ///
    /// # Errors
    /// If records cannot have the type, or the node cannot be reached.
    pub fn resolve(&mut self, name: &Name, rtype: RecordType) -> Result<Resolution> {
        self.look_up(name, rtype, false)
    }

    /// Resolves a name from the pages on this machine, without querying upstream resolvers or peers.
    ///
    /// # Errors
    /// As [`Client::resolve`].
    pub fn resolve_offline(&mut self, name: &Name, rtype: RecordType) -> Result<Resolution> {
        self.look_up(name, rtype, true)
    }

    pub(crate) fn look_up(
        &mut self,
        name: &Name,
        rtype: RecordType,
        offline: bool,
    ) -> Result<Resolution> {
        if !rtype.is_data() && rtype != RecordType::ANY {
            return Err(ClientError::invalid(format!(
                "{rtype} is not a type that records can have"
            )));
        }
        let report = self.call(calls::resolve(name.clone(), rtype, offline))?;
        let forwarded = report.forwarded.as_ref();
        Ok(Resolution {
            code: response_code(&report.rcode),
            records: report.answers.iter().map(answer_record).collect::<Result<_>>()?,
            status: answer_status(&report.status),
            is_fresh: report.fresh,
            pages: report.pages.iter().map(proven_page).collect::<Result<_>>()?,
            upstream: forwarded.and_then(|step| step.upstream.clone()),
            upstream_failed: forwarded.is_some_and(|step| step.source == Source::Failed.word()),
            referral: report.referral.clone(),
            notes: report.notes.clone(),
            report,
        })
    }

    /// The steps by which a name leads to a site or a service. Empty if the daemon is too old to report that.
    pub(crate) fn trace(&mut self, name: &Name) -> Trace {
        self.call_optional(calls::trace(name.clone())).unwrap_or_default()
    }

    /// Explains the answer for a name: its page, whether it is final, and which votes are missing.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn explain(&mut self, name: &Name) -> Result<Explanation> {
        let report = self.call(calls::explain(name.clone()))?;
        let proposals = report.operations.iter().map(|operation| field::id(&operation.id));
        Ok(Explanation {
            status: answer_status(&report.status),
            code: (!report.rcode.is_empty()).then(|| response_code(&report.rcode)),
            page: report.page.as_ref().map(proven_page).transpose()?,
            reasons: report.why.clone(),
            proposals: proposals.collect::<Result<_>>()?,
            report,
        })
    }
}

fn response_code(mnemonic: &str) -> ResponseCode {
    match mnemonic {
        "NOERROR" => ResponseCode::NoError,
        "NXDOMAIN" => ResponseCode::NxDomain,
        "SERVFAIL" => ResponseCode::ServFail,
        other => ResponseCode::Other(other.to_owned()),
    }
}

fn answer_status(word: &str) -> AnswerStatus {
    match NameStatus::parse(word) {
        Some(NameStatus::Sealed) => AnswerStatus::Final,
        Some(NameStatus::Soft) => AnswerStatus::NotFinal,
        Some(NameStatus::Contested) => AnswerStatus::Contested,
        Some(NameStatus::None) => AnswerStatus::NotFound,
        Some(NameStatus::Outside) => AnswerStatus::OutsidePages,
        None if word == "forwarded" => AnswerStatus::OutsidePages,
        None => AnswerStatus::Unknown,
    }
}

fn answer_record(row: &report::AnswerRow) -> Result<AnswerRecord> {
    let rtype = row.rtype.parse().map_err(|_| ClientError::UnexpectedResponse)?;
    Ok(AnswerRecord { name: field::name(&row.name)?, rtype, ttl: row.ttl, data: row.data.clone() })
}

fn proven_page(step: &PageStep) -> Result<ProvenPage> {
    Ok(ProvenPage {
        name: field::name(&step.name)?,
        id: field::id(&step.page_id)?,
        height: step.height,
        proof: step.proof.clone(),
        stale: step.stale.clone(),
        forked_at: step.forked,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_any_type_and_name_are_read_back() {
        for (name, code) in
            [(".", 1), ("*.a.ct.", 46), ("a\\.b\\000.ct.", 65_280), ("_x.ct.", 4711)]
        {
            let (name, rtype) = (Name::parse(name).unwrap(), RecordType(code));
            let row = report::AnswerRow {
                name: name.to_string(),
                rtype: rtype.to_string(),
                ttl: 60,
                data: String::new(),
            };
            let record = answer_record(&row).unwrap();
            assert_eq!((record.name, record.rtype), (name, rtype));
        }
    }
}
