//! The source of an answer, for counters, the query log and `djdns resolve`.

use std::sync::Arc;

/// Where an answer comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Source {
    /// None: the query was refused or malformed.
    #[default]
    Nowhere,
    /// A page.
    Page,
    /// Built-in answers for special names (RFC 6761), including `localhost.`.
    Special,
    /// A local name of the configuration or of the hosts file.
    Local,
    /// The user or a list blocks the name, or a name behind its aliases.
    Blocked,
    /// The cache of upstream answers.
    Cache,
    /// An upstream resolver.
    Forwarded,
    /// An expired answer from the cache (RFC 8767).
    Stale,
    /// No upstream resolver answered.
    Failed,
}

impl Source {
    /// All sources, in the order of their numbers.
    pub const ALL: [Source; 9] = [
        Source::Nowhere,
        Source::Page,
        Source::Special,
        Source::Local,
        Source::Blocked,
        Source::Cache,
        Source::Forwarded,
        Source::Stale,
        Source::Failed,
    ];

    /// The name in `--json` output and metrics.
    pub fn word(self) -> &'static str {
        match self {
            Source::Nowhere => "none",
            Source::Page => "page",
            Source::Special => "special",
            Source::Local => "override",
            Source::Blocked => "blocked",
            Source::Cache => "cache",
            Source::Forwarded => "forwarded",
            Source::Stale => "stale",
            Source::Failed => "failed",
        }
    }
}

/// The upstream resolver that gave an answer, and the answer's age.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UpstreamOrigin {
    /// The resolver as it is written in the configuration.
    pub by: Arc<str>,
    /// Age in seconds.
    pub age: u32,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_source_has_its_own_number_and_word() {
        for (n, source) in Source::ALL.into_iter().enumerate() {
            assert_eq!(source as usize, n);
            let same = Source::ALL.iter().filter(|other| other.word() == source.word());
            assert_eq!(same.count(), 1);
        }
    }
}
