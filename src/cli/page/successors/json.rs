//! The successors of a page as JSON, for `page successors` and `inbox`.

use djdns_api::{
    reader_news::SuccessorSupport,
    successors::{Succession, Successor, SuccessorComparison, TruncatedList},
    text::successors::diff_records,
};
use djdns_base::time::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

#[derive(Serialize, JsonSchema)]
pub(crate) struct SuccessionJson {
    page: String,
    page_id: String,
    total_power: u64,
    heard_power: u64,
    switched_to: Option<String>,
    missed_changes: usize,
    /// The members of the chosen successor whom the old page no longer has.
    missed_removals: TruncatedList<String>,
    successors: Vec<SuccessorJson>,
    /// The number of endorsed pages with less power that are not listed.
    more: usize,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct SuccessorJson {
    page_id: String,
    endorsers: TruncatedList<String>,
    power: u64,
    declined: bool,
    /// What a reader is shown: `offered`, `split` or `nothing`.
    for_readers: &'static str,
    /// The remaining fields are null until the page has arrived.
    name: Option<String>,
    height: Option<u64>,
    differences: Option<DifferencesJson>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct DifferencesJson {
    left_out: TruncatedList<SuccessorMemberJson>,
    added: TruncatedList<SuccessorMemberJson>,
    changed_power: TruncatedList<ValueChangeJson>,
    parameters: Vec<ValueChangeJson>,
    /// Whether the page was founded with members, power or parameters that these lists do not show.
    founded_differently: bool,
    records: TruncatedList<RecordDifferenceJson>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct SuccessorMemberJson {
    key: String,
    power: u32,
    /// Seconds since 1970.
    last_seen: Option<Timestamp>,
}

/// A member's power or a parameter.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ValueChangeJson {
    name: String,
    old: u32,
    new: u32,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct RecordDifferenceJson {
    name: String,
    diff: Vec<String>,
    voted: bool,
}

impl SuccessionJson {
    pub(crate) fn new(succession: &Succession) -> SuccessionJson {
        SuccessionJson {
            page: succession.name.to_string(),
            page_id: succession.page.to_string(),
            total_power: succession.total_power,
            heard_power: succession.hearing.heard_power,
            switched_to: succession.switched_to.map(|id| id.to_string()),
            missed_changes: succession.missed_changes,
            missed_removals: map_sample(&succession.missed_removals, ToString::to_string),
            successors: succession
                .successors
                .first
                .iter()
                .map(|successor| SuccessorJson::new(succession, successor))
                .collect(),
            more: succession.successors.omitted_count(),
        }
    }
}

impl SuccessorJson {
    fn new(succession: &Succession, successor: &Successor) -> SuccessorJson {
        let stored = successor.stored.as_ref();

        SuccessorJson {
            page_id: successor.page.to_string(),
            endorsers: map_sample(&successor.endorsers, ToString::to_string),
            power: successor.power,
            declined: successor.is_declined,
            for_readers: match succession.hearing.classify_support(successor.page, successor.power)
            {
                SuccessorSupport::Quorum | SuccessorSupport::Remaining => "offered",
                SuccessorSupport::Split(_) => "split",
                SuccessorSupport::Few => "nothing",
            },
            name: stored.map(|stored| stored.name.to_string()),
            height: stored.map(|stored| stored.height),
            differences: stored.and_then(|stored| {
                Some(DifferencesJson::new(stored.comparison.as_ref()?, &stored.last_seen))
            }),
        }
    }
}

impl DifferencesJson {
    fn new(comparison: &SuccessorComparison, last_seen: &[Option<Timestamp>]) -> DifferencesJson {
        let [mut left_out, added] = [&comparison.left_out, &comparison.added].map(|members| {
            map_sample(members, |(key, power)| SuccessorMemberJson {
                key: key.to_string(),
                power: *power,
                last_seen: None,
            })
        });
        for (member, seen) in left_out.first.iter_mut().zip(last_seen) {
            member.last_seen = *seen;
        }

        let parameters = comparison.parameters.iter().cloned();
        DifferencesJson {
            left_out,
            added,
            changed_power: map_sample(&comparison.changed_power, |(key, old, new)| {
                ValueChangeJson { name: key.to_string(), old: *old, new: *new }
            }),
            parameters: parameters
                .map(|(name, old, new)| ValueChangeJson { name, old, new })
                .collect(),
            founded_differently: comparison.founding.is_some(),
            records: map_sample(&comparison.records, |difference| RecordDifferenceJson {
                name: difference.owner.to_string(),
                diff: diff_records(difference),
                voted: difference.is_voted,
            }),
        }
    }
}

fn map_sample<T, U>(sample: &TruncatedList<T>, item: impl Fn(&T) -> U) -> TruncatedList<U> {
    TruncatedList { first: sample.first.iter().map(item).collect(), count: sample.count }
}
