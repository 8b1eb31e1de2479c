//! What the query log tells: single queries, and the most frequent names and clients.

use std::{fmt, net::IpAddr};

use djdns_base::{time::Timestamp, util::serde_text};
use djdns_page::{name::Name, record::RecordType};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How a query was answered.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum QueryOutcome {
    /// You or a list block the name, or a name behind its aliases.
    Blocked,
    /// By a local name, or from the hosts file.
    Local,
    /// From a page.
    Page,
    /// By djdns itself, for a special name such as `localhost`.
    Special,
    /// From the cache.
    Cached,
    /// By an upstream resolver.
    Forwarded,
    /// With an expired answer from the cache, because no upstream resolver responded.
    Stale,
    /// No upstream resolver gave a usable answer.
    Failed,
    /// The query was refused or malformed.
    Refused,
}

impl QueryOutcome {
    /// All outcomes.
    pub const ALL: &[QueryOutcome] = &[
        QueryOutcome::Blocked,
        QueryOutcome::Local,
        QueryOutcome::Page,
        QueryOutcome::Special,
        QueryOutcome::Cached,
        QueryOutcome::Forwarded,
        QueryOutcome::Stale,
        QueryOutcome::Failed,
        QueryOutcome::Refused,
    ];

    /// The word that users read and type.
    pub fn word(self) -> &'static str {
        match self {
            QueryOutcome::Blocked => "blocked",
            QueryOutcome::Local => "local",
            QueryOutcome::Page => "page",
            QueryOutcome::Special => "special",
            QueryOutcome::Cached => "cached",
            QueryOutcome::Forwarded => "forwarded",
            QueryOutcome::Stale => "stale",
            QueryOutcome::Failed => "failed",
            QueryOutcome::Refused => "refused",
        }
    }

    /// The outcome with this [`word`](Self::word).
    pub fn from_word(word: &str) -> Option<QueryOutcome> {
        QueryOutcome::ALL.iter().copied().find(|outcome| outcome.word() == word)
    }

    /// The name of its counter: the label `source` in the metrics.
    pub fn source_word(self) -> &'static str {
        match self {
            QueryOutcome::Local => "override",
            QueryOutcome::Cached => "cache",
            QueryOutcome::Refused => "none",
            _ => self.word(),
        }
    }
}

impl fmt::Display for QueryOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.word())
    }
}

/// Whether a client can read the query log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QueryLogState {
    /// The setting `query-log` is off.
    Off,
    /// The log is on, and this client can read it.
    Readable,
    /// The log is on, but only for the daemon's account and root.
    Private,
}

/// Selects the queries that meet all its conditions. The default selects all queries.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct QueryFilter {
    /// The address that has sent the query.
    pub client: Option<IpAddr>,
    /// The queried name is this name, or below it.
    pub name: Option<Name>,
    /// The queried name contains this text, in any letter case.
    pub text: Option<String>,
    /// The query has one of these outcomes, unless the list is empty.
    pub outcomes: Vec<QueryOutcome>,
}

/// A query in the log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LoggedQuery {
    /// When it was answered.
    pub time: Timestamp,
    /// The address that has sent it.
    #[schemars(with = "String")]
    pub client: IpAddr,
    /// `udp`, `tcp`, `dot`, `doh` or `doq`.
    pub transport: String,
    /// `None` if the message had no readable question.
    pub name: Option<Name>,
    /// The record type, such as `AAAA`.
    #[serde(rename = "type", serialize_with = "serde_text::optional")]
    #[schemars(with = "Option<String>")]
    pub rtype: Option<RecordType>,
    /// The response code, such as `NOERROR`.
    pub rcode: String,
    /// How it was answered.
    pub outcome: QueryOutcome,
    /// The time from its arrival to its answer.
    pub duration_seconds: f64,
}

/// The place between two queries of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueryPosition {
    /// Differs after each start of the daemon, and each time that the log is turned on.
    pub log: u64,
    /// The number of queries that this log had got.
    pub number: u64,
}

/// Queries that a filter has selected.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct QueryList {
    /// Oldest first.
    pub queries: Vec<LoggedQuery>,
    /// Their number without the limit.
    pub matching: u64,
    /// The end of the log, from which a follower continues.
    pub next: QueryPosition,
    /// Queries after the follower's position that the log had dropped already, whether or not they matched.
    pub missed: u64,
    /// Whether the follower's position was in an earlier log, whose last queries are lost.
    pub is_new_log: bool,
}

/// The most frequent names and clients of the selected queries. Each list begins with its highest count.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct TopQueries {
    /// The time of the oldest query in the log. `None` if the log is empty.
    pub since: Option<Timestamp>,
    /// The number of selected queries.
    pub queries: u64,
    /// How many of them were blocked.
    pub blocked: u64,
    /// The names of the queries that were not blocked.
    pub names: Vec<NameCount>,
    /// The names of the queries that were blocked.
    pub blocked_names: Vec<NameCount>,
    /// The addresses that have sent the queries.
    pub clients: Vec<ClientCount>,
}

/// How often a name was queried.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NameCount {
    /// The queried name.
    pub name: Name,
    /// Its queries of all types.
    pub queries: u64,
}

/// How many queries a client has sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClientCount {
    /// The client's address.
    #[schemars(with = "String")]
    pub client: IpAddr,
    /// All its selected queries.
    pub queries: u64,
    /// How many of them were blocked.
    pub blocked: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_and_the_command_line_have_the_same_words() {
        for outcome in QueryOutcome::ALL {
            assert_eq!(serde_json::to_value(outcome).unwrap(), outcome.word());
            assert_eq!(QueryOutcome::from_word(outcome.word()), Some(*outcome));
        }
    }
}
