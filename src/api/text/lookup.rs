//! The sentences about the answer for a name.

use std::fmt::{self, Display, Formatter};

use djdns_base::util::people::{DisplayNames, DisplayWithNames};
use djdns_page::{name::Name, record::RecordType};

use super::{display_domain, shell_word::shell_quote};
use crate::{
    lookup::{
        AnswerNote, AnswerReason, AnswerStatus, LinkProofResult, LookupPathPage, LookupResult,
        NameExplanation, ResponseCode,
    },
    problem::InternalProblem,
    proposal::Proposal,
};

const FAR_WILDCARD_NOTE: &str = "the answer comes from a wildcard further up. A light copy cannot tell whether other names hide that wildcard";

/// The mnemonic.
impl Display for ResponseCode {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            ResponseCode::NoError => "NOERROR",
            ResponseCode::NxDomain => "NXDOMAIN",
            ResponseCode::ServFail => "SERVFAIL",
            ResponseCode::Other(mnemonic) => mnemonic,
        })
    }
}

impl AnswerStatus {
    /// The protocol's word, as JSON has it.
    #[doc(hidden)]
    pub fn protocol_label(self) -> &'static str {
        match self {
            AnswerStatus::Final => "sealed",
            AnswerStatus::NotFinal => "soft",
            AnswerStatus::Contested => "contested",
            AnswerStatus::NotFound => "none",
            AnswerStatus::OutsidePages => "outside",
            AnswerStatus::Unknown => "unknown",
        }
    }
}

impl LookupResult {
    /// Whether the last alias leads back to a name of the answer.
    pub fn has_alias_loop(&self) -> bool {
        let last = self.records.last().filter(|record| record.rtype == RecordType::CNAME);
        last.is_some_and(|last| {
            self.records.iter().any(|record| record.name.to_string() == last.data)
        })
    }

    /// The name at the end of the aliases, if it does not exist.
    pub fn missing_alias_target(&self) -> Option<String> {
        let last = self.records.last().filter(|record| record.rtype == RecordType::CNAME)?;
        (self.code == ResponseCode::NxDomain).then(|| display_domain(&last.data))
    }

    /// [`AnswerStatus::protocol_label`] for a query, which upstream resolvers have answered already.
    pub fn status_word(&self) -> &'static str {
        if self.status == AnswerStatus::OutsidePages {
            "forwarded"
        } else {
            self.status.protocol_label()
        }
    }

    pub fn note_texts(&self) -> Vec<String> {
        let text = |note: &AnswerNote| {
            match note {
                AnswerNote::Extended(text) => text.as_str(),
                AnswerNote::NoPage => "no page has this name",
                AnswerNote::MayBeAbsent => {
                    "a light copy cannot tell whether there are names below it"
                }
                AnswerNote::FarWildcard => FAR_WILDCARD_NOTE,
                AnswerNote::Offline => "`--offline` does not query upstream resolvers",
                AnswerNote::NoDaemon => {
                    "only a running daemon queries upstream resolvers (`djdns serve`)"
                }
            }
            .to_owned()
        };
        self.notes.iter().map(text).collect()
    }
}

impl LookupPathPage {
    /// How the page above, or the anchor, proves this page.
    pub fn proof_text(&self) -> String {
        let proof = match &self.proof {
            LinkProofResult::Anchor => "anchor: trusted on this machine".to_owned(),
            LinkProofResult::InBucket { parent } => {
                format!("linked by {parent}, in a verified bucket of its light copy")
            }
            LinkProofResult::NotFinal { parent } => {
                format!("linked by {parent}, ratified, not sealed yet")
            }
            LinkProofResult::Final { parent, state_root } => {
                format!("linked by {parent}, proved against its state root {}", state_root.short())
            }
            LinkProofResult::NoParent { parent } => {
                format!("NOT PROVED: {parent} is not a parent of this page")
            }
            LinkProofResult::OtherPage { parent } => {
                format!("NOT PROVED: {parent} links to another page")
            }
            LinkProofResult::Refused { cause } => format!("NOT PROVED: {cause}"),
        };
        if self.is_light { format!("light copy, {proof}") } else { proof }
    }
}

impl NameExplanation {
    /// Why a wildcard above the name does not answer for it.
    pub fn describe_blocked_wildcard(&self) -> Option<String> {
        self.reasons.iter().find_map(|reason| match reason {
            AnswerReason::BlockedWildcard { wildcard, existing, used } => {
                Some(describe_blocked_wildcard(wildcard, existing, used))
            }
            _ => None,
        })
    }

    /// A sentence for each reason.
    pub fn sentences(&self, people: &DisplayNames) -> Vec<String> {
        let is_hidden = matches!(
            self.reasons.first(),
            Some(AnswerReason::Problem(problem))
                if matches!(problem.as_internal(), Some(InternalProblem::RootNamesHidden { .. } | InternalProblem::ReverseNamesOffered { .. }))
        );
        self.reasons
            .iter()
            .filter_map(|reason| describe_reason(reason, &self.operations, is_hidden, people))
            .collect()
    }
}

fn describe_blocked_wildcard(wildcard: &Name, existing: &Name, used: &Name) -> String {
    let cause = if used == existing {
        "that name has records of its own".to_owned()
    } else {
        format!("{} is below that name", display_domain(used))
    };
    format!(
        "the wildcard {} does not answer at or below {}, because {cause}\n\
         A wildcard answers only for unused names. `djdns add` gives a name records of its own",
        display_domain(wildcard),
        display_domain(existing)
    )
}

pub(crate) fn describe_reason(
    reason: &AnswerReason,
    operations: &[Proposal],
    is_hidden: bool,
    people: &DisplayNames,
) -> Option<String> {
    Some(match reason {
        AnswerReason::Unlinked { page, id } => format!(
            "the page {page} ({0}) is stored here, but no page links to it\n\
             Use it on this machine with `djdns page join {1} {0}`",
            id.short(),
            shell_quote(page)
        ),
        AnswerReason::Upstreams { upstreams, from } => format!(
            "{}queries go to the upstream resolvers: {} (from {from})\n\
             `djdns resolve NAME --trace` queries them",
            if is_hidden { "" } else { "no page has this name, so " },
            upstreams.join(", ")
        ),
        AnswerReason::LightCopy { page, has_records } => format!(
            "{} in the newest seal of {page}\n\
             This is a light copy, which has no open proposals. `djdns page follow {} --whole` fetches them",
            if *has_records { "the answer is final" } else { "there are no records for this name" },
            shell_quote(page)
        ),
        AnswerReason::Delegated { zone, servers, response } => {
            let servers: Vec<String> = servers.iter().map(ToString::to_string).collect();
            let response =
                response.as_ref().map(|(server, code)| format!("\n{server} responds with {code}"));
            format!("{zone} is delegated to {}{}", servers.join(", "), response.unwrap_or_default())
        }
        AnswerReason::ForeignRecords { server, name } => format!(
            "the name server {server} also answers for {name}, which is outside its zone\n\
             Such records are ignored"
        ),
        AnswerReason::Demonstration { is_only_link: false } => {
            "this answer is made up: it comes from the demonstration, whose keys are public"
                .to_owned()
        }
        AnswerReason::Demonstration { is_only_link: true } => {
            "only the demonstration links this page, and that link exists on no other machine"
                .to_owned()
        }
        AnswerReason::FarWildcard => FAR_WILDCARD_NOTE.to_owned(),
        AnswerReason::Extended(text) => text.clone(),
        AnswerReason::Dnssec { verdict, zones } => {
            super::dnssec::describe_validation_chain(verdict, zones)
        }
        AnswerReason::Inherited { page, owner } => {
            let what = if owner.is_wildcard() { "wildcard" } else { "delegation or DNAME at" };
            format!("the {what} `{owner}` of {page} provides the answer for this name")
        }
        AnswerReason::BlockedWildcard { wildcard, existing, used } => {
            describe_blocked_wildcard(wildcard, existing, used)
        }
        AnswerReason::Final { page, owner, set_by: None } => {
            format!(
                "the entry `{owner}` of {page} is final, and unchanged since the page was founded"
            )
        }
        AnswerReason::Final { page, owner, set_by: Some(operation) } => {
            format!(
                "the entry `{owner}` of {page} is final. The operation {} set it",
                operation.short()
            )
        }
        AnswerReason::NotFinal { page, owner, ttl_max } => format!(
            "the entry `{owner}` of {page} has enough ballots, but is not final yet\n\
             A change with more power can replace it, so answers are cached for at most {ttl_max} s"
        ),
        AnswerReason::Contested { page, owner } => format!(
            "several changes of the entry `{owner}` of {page} have enough ballots\n\
             The change with the most approving power is served. In a tie, the smaller id wins"
        ),
        AnswerReason::NoEntry { page, owner } => format!("{page} has no entry `{owner}`"),
        AnswerReason::Operation { index, roster_of } => {
            let Proposal { id, subject, state, cause, .. } = operations.get(*index)?;
            let of = roster_of
                .as_ref()
                .map(|page| format!("proposed change to the participants of {page}: "));
            format!(
                "{}{} ({}): {}: {}",
                of.unwrap_or_default(),
                id.short(),
                subject.named(people),
                state.as_str(),
                cause.to_string_with_names(people)
            )
        }
        AnswerReason::Stale { page, reason } => {
            format!("{page} may be out of date: {}", reason.to_string_with_names(people))
        }
        AnswerReason::LinkNotFinal { page } => {
            format!("the link from {page} to the next page is not final yet")
        }
        AnswerReason::Problem(problem) => problem.to_string_with_names(people),
    })
}
