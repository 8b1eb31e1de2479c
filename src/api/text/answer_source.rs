//! The sentences about where the answer for a name outside the pages comes from.

use djdns_diagnostics::local_entry::{
    DecisionStep, LocalEntry, LocalRecord, StepCause, StepOutcome,
};
use djdns_page::{name::Name, record::RecordType};

use crate::{
    lookup::{AnswerOrigin, ForwardTrace, LookupResult},
    text::{change::diff::format_rdata, shell_word::shell_quote},
};

/// Why a name outside the pages has no answer while the daemon is stopped.
pub const NO_DAEMON_MESSAGE: &str = "no page has this name, and only a running daemon queries upstream resolvers\n\
                                    `djdns status` says how to start it";

/// Follows the steps if a local name takes the place of a page's name.
pub const PAGE_ELSEWHERE_MESSAGE: &str =
    "the page is unchanged, and other resolvers give its records";

/// One step of the decision about a name. `subject` is "the name", or the name behind an alias.
pub fn describe_step(name: &Name, subject: &str, step: &DecisionStep) -> String {
    let cause = describe_cause(name, &step.cause);
    let blocks = match &step.cause {
        StepCause::Entry(entry) => entry.is_block,
        StepCause::Block(_) => true,
        StepCause::List { is_exception, .. } => !is_exception,
        StepCause::Exception(_) | StepCause::Rule(_) | StepCause::NeededHost => false,
    };
    let verb = if blocks { "blocks" } else { "covers" };

    match (step.outcome, &step.cause) {
        (StepOutcome::Decides, _) if blocks => format!(
            "{subject} is blocked by {cause}\nTo allow it: `djdns block allow {}`",
            shell_quote(name.to_host())
        ),
        (StepOutcome::Decides, StepCause::Entry(entry)) if entry.records.is_empty() => {
            format!("{subject} has no records, because of {cause}")
        }
        (StepOutcome::Decides, StepCause::Entry(entry)) => {
            format!("the answer comes from {cause}: {}", list_records(entry))
        }
        (StepOutcome::Decides, StepCause::NeededHost) => {
            format!(
                "no list can block {subject}, because it is the host of an upstream or of a list"
            )
        }
        (StepOutcome::Decides, StepCause::Rule(_)) => format!("{subject} is forwarded by {cause}"),
        (StepOutcome::Decides, _) => format!("{subject} is allowed by {cause}"),
        (StepOutcome::Paused, _) => format!("{cause} blocks {subject}, but blocking is paused"),
        (StepOutcome::LosesToPage, _) => format!("{cause} {verb} {subject}, but the page wins"),
        (StepOutcome::Overruled | StepOutcome::NotForAsker, _) => {
            format!("{cause} {verb} {subject}, but is overruled")
        }
    }
}

fn describe_cause(name: &Name, cause: &StepCause) -> String {
    match cause {
        StepCause::Entry(entry) => {
            let file = if entry.is_configured {
                "[overrides] in the configuration"
            } else {
                "the hosts file"
            };
            let kind = if entry.owner.labels().next() == Some(b"*") { "wildcard" } else { "entry" };
            if entry.owner == *name {
                return file.to_owned();
            }
            format!("the {kind} `{}` of {file}", entry.owner.to_host())
        }
        StepCause::Exception(domain) => format!("your exception for {}", domain.to_host()),
        StepCause::Block(domain) => format!("your block of {}", domain.to_host()),
        StepCause::Rule(domain) => format!("the rule for {}", domain.to_host()),
        StepCause::NeededHost => "the exception for the hosts of upstreams and lists".to_owned(),
        StepCause::List { source, listed, .. } if listed == name => format!("the list {source}"),
        StepCause::List { source, listed, .. } => {
            format!("the entry {} of the list {source}", listed.to_host())
        }
    }
}

/// Addresses and host names stand alone, and other records with their type.
fn list_records(entry: &LocalEntry) -> String {
    let describe = |LocalRecord { rtype, rdata, .. }: &LocalRecord| {
        let data = format_rdata(*rtype, rdata);
        match *rtype {
            RecordType::A | RecordType::AAAA => data,
            RecordType::PTR => data.trim_end_matches('.').to_owned(),
            _ => format!("{rtype} {data}"),
        }
    };
    entry.records.iter().map(describe).collect::<Vec<String>>().join(", ")
}

/// The resolvers for a name of the home.
pub fn describe_home_resolvers(resolvers: &[String]) -> String {
    format!(
        "the name belongs to the home, so queries go to this network's resolver: {}\n\
         Its answers are not validated",
        resolvers.join(", ")
    )
}

/// The prefixes of the addresses that DNS64 makes, and the resolver that has named them.
pub fn describe_dns64(prefixes: &[String], from: Option<&str>) -> String {
    format!(
        "there is no IPv4 route, and the name has no IPv6 address, so DNS64 answers queries for AAAA\n\
         The addresses are in the NAT64 prefix {} (from {})",
        prefixes.join(", "),
        from.unwrap_or("an upstream resolver")
    )
}

/// The upstream resolver or cache that has answered.
pub fn describe_origin(step: &ForwardTrace) -> String {
    let upstream = step.by.as_ref().map_or("an upstream resolver", |(upstream, _)| upstream);
    let ago = step.by.as_ref().map_or_else(String::new, |(_, age)| format!(", {age} s ago"));
    match step.origin {
        AnswerOrigin::Override => "from this machine's overrides or hosts file".to_owned(),
        AnswerOrigin::Blocked => "blocked on this machine".to_owned(),
        AnswerOrigin::Cache => format!("from the cache: answered by {upstream}{ago}"),
        AnswerOrigin::Expired => format!("from the cache, expired: answered by {upstream}{ago}"),
        AnswerOrigin::Upstream => format!("answered by {upstream}"),
        AnswerOrigin::Failed => "no upstream resolver responds".to_owned(),
    }
}

/// The result of a query, its origin and its extended errors, each on one line.
pub fn describe_query_result(lookup: &LookupResult) -> String {
    let data: Vec<&str> = lookup.records.iter().map(|record| record.data.as_str()).collect();
    let colon = if data.is_empty() { "" } else { ": " };
    let result =
        format!("a query for {} gets {}{colon}{}", lookup.rtype, lookup.code, data.join(", "));

    // The extended error of a failure has the exact cause.
    let answered = lookup.forwarded.as_ref().filter(|step| step.origin != AnswerOrigin::Failed);
    let mut lines = vec![result];
    lines.extend(answered.map(describe_origin));
    lines.extend(lookup.note_texts());
    lines.join("\n")
}
