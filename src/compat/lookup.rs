//! The released reports about the answer for a name.

use crate::{
    api::{
        lookup::{
            AnswerOrigin, AnswerRecord, ForwardTrace, LookupPathPage, LookupResult, NameExplanation,
        },
        report::{AnswerRow, Explanation, ForwardedStep, PageStep, Resolution},
    },
    dns::Source,
    text::people::DisplayNames,
};

pub(crate) fn resolution(lookup: LookupResult) -> Resolution {
    Resolution {
        name: lookup.name.to_string(),
        rtype: lookup.rtype.to_string(),
        rcode: lookup.code.to_string(),
        status: lookup.status_word().to_owned(),
        notes: lookup.note_texts(),
        answers: lookup.records.into_iter().map(row).collect(),
        forwarded: lookup.forwarded.map(forwarded),
        fresh: lookup.is_fresh,
        pages: lookup.pages.iter().map(step).collect(),
        referral: lookup.referral,
    }
}

pub(crate) fn explanation(explained: NameExplanation) -> Explanation {
    Explanation {
        name: explained.name.to_string(),
        why: explained.sentences(&DisplayNames::unnamed()),
        page: explained.page.as_ref().map(step),
        owner: explained.owner.map(|owner| owner.to_string()),
        status: explained.status.protocol_label().to_owned(),
        rcode: explained.code.map_or_default(|code| code.to_string()),
        operations: super::proposals::reports(&explained.operations),
    }
}

fn row(AnswerRecord { name, rtype, ttl, data }: AnswerRecord) -> AnswerRow {
    AnswerRow { name: name.to_string(), rtype: rtype.to_string(), ttl, data }
}

fn forwarded(ForwardTrace { origin, by }: ForwardTrace) -> ForwardedStep {
    let source = match origin {
        AnswerOrigin::Override => Source::Override,
        AnswerOrigin::Cache => Source::Cache,
        AnswerOrigin::Expired => Source::Stale,
        AnswerOrigin::Upstream => Source::Forwarded,
        AnswerOrigin::Failed => Source::Failed,
    };
    let (upstream, age) = by.unzip();
    ForwardedStep { source: source.word().to_owned(), upstream, age }
}

fn step(step: &LookupPathPage) -> PageStep {
    PageStep {
        name: step.name.to_string(),
        page_id: step.page.to_string(),
        height: step.height,
        seal: step.seal.to_string(),
        strength_bp: step.strength_bp,
        coherence_bp: step.coherence_bp,
        stale: step.stale.as_ref().map(ToString::to_string),
        forked: step.forked,
        proof: step.proof_text(),
        operation: step.operation.map(|operation| operation.to_string()),
    }
}
