//! The sentences about the answer for a name.

use std::fmt::{self, Display, Formatter};

use djdns_base::util::{
    message::{Message, message, step},
    people::{DisplayNames, DisplayWithNames},
};
use djdns_page::{name::Name, record::RecordType};

use super::{display_domain, shell_word::shell_quote};
use crate::{
    lookup::{
        AnswerNote, AnswerReason, AnswerStatus, LinkProofResult, LookupPathPage, LookupResult,
        NameExplanation, ResponseCode,
    },
    problem::{InternalProblem, steps::RemedyStep},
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
        self.note_messages().iter().map(Message::to_text).collect()
    }

    pub fn note_messages(&self) -> Vec<Message> {
        let describe = |note: &AnswerNote| match note {
            AnswerNote::Extended(text) => text.as_str().into(),
            AnswerNote::NoPage => message!("no page has this name"),
            AnswerNote::MayBeAbsent => {
                message!("a light copy cannot tell whether there are names below it")
            }
            AnswerNote::FarWildcard => FAR_WILDCARD_NOTE.into(),
            AnswerNote::Offline => {
                Message::default().step(step!(["--offline"] " does not query upstream resolvers"))
            }
            AnswerNote::NoDaemon => message!("only a running daemon queries upstream resolvers")
                .step(step!("(" ["djdns serve"] ")").action(RemedyStep::StartDaemon))
                .joined(" "),
        };
        self.notes.iter().map(describe).collect()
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
    pub fn describe_blocked_wildcard(&self) -> Option<Message> {
        self.reasons.iter().find_map(|reason| match reason {
            AnswerReason::BlockedWildcard { wildcard, existing, used } => {
                Some(describe_blocked_wildcard(wildcard, existing, used))
            }
            _ => None,
        })
    }

    /// A sentence for each reason, with names as the DNS writes them.
    pub fn sentences(&self, people: &DisplayNames) -> Vec<String> {
        self.messages(people, Name::to_string).iter().map(Message::to_text).collect()
    }

    /// A message for each reason. `spell` writes its names.
    pub fn messages(&self, people: &DisplayNames, spell: fn(&Name) -> String) -> Vec<Message> {
        let is_hidden = matches!(
            self.reasons.first(),
            Some(AnswerReason::Problem(problem))
                if matches!(problem.as_internal(), Some(InternalProblem::RootNamesHidden { .. } | InternalProblem::ReverseNamesOffered { .. }))
        );
        self.reasons
            .iter()
            .filter_map(|reason| {
                describe_reason(reason, &self.operations, is_hidden, people, spell)
            })
            .collect()
    }
}

fn describe_blocked_wildcard(wildcard: &Name, existing: &Name, used: &Name) -> Message {
    let cause = if used == existing {
        "that name has records of its own".to_owned()
    } else {
        format!("{} is below that name", display_domain(used))
    };
    message!(
        "the wildcard {} does not answer at or below {}, because {cause}", display_domain(wildcard), display_domain(existing);
        "A wildcard answers only for unused names"
    )
    .step(step!(["djdns add"] " gives a name records of its own"))
    .joined(". ")
}

fn describe_reason(
    reason: &AnswerReason,
    operations: &[Proposal],
    is_hidden: bool,
    people: &DisplayNames,
    spell: fn(&Name) -> String,
) -> Option<Message> {
    Some(match reason {
        AnswerReason::Unlinked { page, id } => {
            let id = id.short();
            message!("the page {} ({id}) is stored here, but no page links to it", spell(page))
                .step(step!("Use it on this machine with " ["djdns page join {} {id}", shell_quote(page)]))
        }
        AnswerReason::Upstreams { upstreams, from } => message!(
            "{}queries go to the upstream resolvers: {} (from {from})",
            if is_hidden { "" } else { "no page has this name, so " },
            upstreams.join(", ")
        )
        .step(step!(["djdns resolve NAME --trace"] " queries them")),
        AnswerReason::LightCopy { page, has_records } => {
            let answer = if *has_records {
                "the answer is final"
            } else {
                "there are no records for this name"
            };
            message!("{answer} in the newest seal of {}", spell(page); "This is a light copy, which has no open proposals")
                .step(step!(["djdns page follow {} --whole", shell_quote(page)] " fetches them"))
                .joined(". ")
        }
        AnswerReason::Delegated { zone, servers, response } => {
            let servers: Vec<String> = servers.iter().map(spell).collect();
            message!("{} is delegated to {}", spell(zone), servers.join(", ")).cause(
                response
                    .as_ref()
                    .map_or_default(|(server, code)| format!("{server} responds with {code}")),
            )
        }
        AnswerReason::ForeignRecords { server, name } => message!(
            "the name server {server} also answers for {}, which is outside its zone", spell(name);
            "Such records are ignored"
        ),
        AnswerReason::Demonstration { is_only_link: false } => {
            message!(
                "this answer is made up: it comes from the demonstration, whose keys are public"
            )
        }
        AnswerReason::Demonstration { is_only_link: true } => {
            message!(
                "only the demonstration links this page, and that link exists on no other machine"
            )
        }
        AnswerReason::FarWildcard => FAR_WILDCARD_NOTE.into(),
        AnswerReason::Extended(text) => text.as_str().into(),
        AnswerReason::Dnssec { verdict, zones } => {
            super::dnssec::describe_validation_chain(verdict, zones, spell).into()
        }
        AnswerReason::Inherited { page, owner } => {
            let what = if owner.is_wildcard() { "wildcard" } else { "delegation or DNAME at" };
            message!("the {what} `{owner}` of {} provides the answer for this name", spell(page))
        }
        AnswerReason::BlockedWildcard { wildcard, existing, used } => {
            describe_blocked_wildcard(wildcard, existing, used)
        }
        AnswerReason::Final { page, owner, set_by: None } => {
            message!(
                "the entry `{owner}` of {} is final, and unchanged since the page was founded",
                spell(page)
            )
        }
        AnswerReason::Final { page, owner, set_by: Some(operation) } => {
            message!(
                "the entry `{owner}` of {} is final. The operation {} set it",
                spell(page),
                operation.short()
            )
        }
        AnswerReason::NotFinal { page, owner, ttl_max } => message!(
            "the entry `{owner}` of {} has enough ballots, but is not final yet", spell(page);
            "A change with more power can replace it, so answers are cached for at most {ttl_max} s"
        ),
        AnswerReason::Contested { page, owner } => message!(
            "several changes of the entry `{owner}` of {} have enough ballots", spell(page);
            "The change with the most approving power is served. In a tie, the smaller id wins"
        ),
        AnswerReason::NoEntry { page, owner } => message!("{} has no entry `{owner}`", spell(page)),
        AnswerReason::Operation { index, roster_of } => {
            let Proposal { id, subject, state, cause, .. } = operations.get(*index)?;
            let of = roster_of
                .as_ref()
                .map(|page| format!("proposed change to the participants of {}: ", spell(page)));
            message!(
                "{}{} ({}): {}: {}",
                of.unwrap_or_default(),
                id.short(),
                subject.named(people),
                state.as_str(),
                cause.to_string_with_names(people)
            )
        }
        AnswerReason::Stale { page, reason } => {
            message!("{} may be out of date: {}", spell(page), reason.to_string_with_names(people))
        }
        AnswerReason::LinkNotFinal { page } => {
            message!("the link from {} to the next page is not final yet", spell(page))
        }
        AnswerReason::Problem(problem) => problem.message(people),
    })
}
