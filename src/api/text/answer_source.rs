//! The sentences about where the answer for a name outside the pages comes from.

use djdns_diagnostics::local_entry::{LocalEntry, LocalEntryData};
use djdns_page::name::Name;

use crate::lookup::{AnswerOrigin, ForwardTrace, LookupResult};

/// Why a name outside the pages has no answer while the daemon is stopped.
pub const NO_DAEMON_MESSAGE: &str = "no page has this name, and only a running daemon queries upstream resolvers\n\
                                    `djdns status` says how to start it";

/// What the overrides or the hosts file say about a name.
pub fn describe_local_entry(name: &Name, entry: &LocalEntry) -> String {
    let file =
        if entry.is_override { "[overrides] in the configuration" } else { "the hosts file" };
    let place = match entry.owner == *name {
        true => file.to_owned(),
        false => format!("the wildcard `{}` of {file}", entry.owner.to_host()),
    };

    match &entry.data {
        LocalEntryData::Blocked => {
            format!("the name is blocked by {place}\nNo upstream resolver is queried")
        }
        LocalEntryData::Addresses(addresses) if addresses.is_empty() => {
            format!("the name has no records, because of {place}")
        }
        LocalEntryData::Addresses(addresses) => {
            let addresses: Vec<String> = addresses.iter().map(ToString::to_string).collect();
            format!("the answer comes from {place}: {}", addresses.join(", "))
        }
        LocalEntryData::Hosts(hosts) => {
            let hosts: Vec<String> = hosts.iter().map(Name::to_host).collect();
            format!("the answer comes from {place}: {}", hosts.join(", "))
        }
    }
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
