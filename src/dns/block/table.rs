//! The rules of all lists in one sorted array, and the lookup of a name in it.

use std::fmt;

use super::{
    list::CompiledList,
    rule::{Depths, Rank, Reach, Rule},
};
use crate::{limits::BLOCK_LISTS_MAX, query_name::QueryName};

/// The mean number of rules in a bucket: one or two cache lines, for a quarter of a byte of index a rule.
const BUCKET_RULES: usize = 16;

/// All lists. It never changes: a refresh makes another.
#[derive(Default)]
pub struct BlockTable {
    rules: Vec<Rule>,
    /// The position of each bucket's first rule, and the end of the last bucket. The buckets divide the hashes evenly.
    bucket_starts: Vec<u32>,
    depths: Depths,
    sources: Vec<String>,
}

/// The rule that decides about a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListMatch {
    /// The position of its list, for [`BlockTable::source`].
    pub list: usize,
    /// `name.suffix(label)` is the name that the list has.
    pub label: usize,
    pub is_exception: bool,
}

impl BlockTable {
    /// Merges lists, each with its URL or path.
    ///
    /// # Panics
    /// If there are more than [`BLOCK_LISTS_MAX`].
    pub fn merge(lists: Vec<(String, CompiledList)>) -> BlockTable {
        assert!(lists.len() <= BLOCK_LISTS_MAX, "the settings limit the number of lists");
        let total: usize = lists.iter().map(|(_, list)| list.rules.len()).sum();

        // The first list is moved, and each further one is freed as soon as it is copied.
        let mut table = BlockTable::default();
        for (number, (source, list)) in (0..=u8::MAX).zip(lists) {
            if number == 0 {
                table.rules = list.rules;
                table.rules.reserve_exact(total - table.rules.len());
            } else {
                table.rules.extend(list.rules.iter().map(|rule| rule.in_list(number)));
            }
            table.depths.extend(list.depths);
            table.sources.push(source);
        }

        // Lists overlap much. Of equal rules, that of the first list stays.
        if table.sources.len() > 1 {
            table.rules.sort_unstable();
            table.rules.dedup_by_key(|rule| rule.meaning());
        }
        table.rules.shrink_to_fit();
        table.bucket_starts = index_buckets(&table.rules);
        table
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.rules.is_empty()
    }

    /// The URL or path of a list.
    pub fn source(&self, list: usize) -> &str {
        &self.sources[list]
    }

    /// Finds the rule that decides about a name. An exception beats a block, unless only the block is marked as important.
    /// Among equals, the longest name wins.
    pub fn find(&self, name: &QueryName) -> Option<ListMatch> {
        let labels = name.labels();
        let own_depth = 1 << labels;
        let mut depths = self.depths.name & own_depth | self.depths.below & (own_depth - 1);
        let mut best: Option<(Rank, ListMatch)> = None;
        while let Some(depth) = depths.checked_ilog2() {
            depths ^= 1 << depth;
            let label = labels - depth as usize;
            let reach = if label == 0 { Reach::Name } else { Reach::Below };
            for rule in self.rules_of(name.suffix(label)) {
                let rank = rule.rank();
                if rule.covers(reach) && best.is_none_or(|(best, _)| rank > best) {
                    let is_exception = rank.is_exception();
                    best = Some((rank, ListMatch { list: rule.list(), label, is_exception }));
                    // A plain block of a shorter name can no longer win.
                    depths &= self.depths.outranking;
                }
            }
        }
        best.map(|(_, found)| found)
    }

    fn rules_of(&self, wire: &[u8]) -> impl Iterator<Item = Rule> {
        let least = Rule::least_of(wire);
        let bucket = bucket_of(least, self.bucket_starts.len() - 1);
        let (start, end) = (self.bucket_starts[bucket], self.bucket_starts[bucket + 1]);
        let rules = &self.rules[start as usize..end as usize];

        // The author of a list could fill one bucket, so the search in it is binary.
        let first = rules.partition_point(|rule| *rule < least);
        rules[first..].iter().copied().take_while(move |rule| rule.name_hash() == least.name_hash())
    }
}

fn index_buckets(rules: &[Rule]) -> Vec<u32> {
    let buckets = rules.len() / BUCKET_RULES + 1;
    let mut starts = vec![0; buckets + 1];
    for rule in rules {
        starts[bucket_of(*rule, buckets) + 1] += 1;
    }
    for bucket in 0..buckets {
        starts[bucket + 1] += starts[bucket];
    }
    starts
}

/// Scales the top 32 bits of the hash to the number of buckets.
fn bucket_of(rule: Rule, buckets: usize) -> usize {
    (((rule.0 >> 32) * buckets as u64) >> 32) as usize
}

impl fmt::Debug for BlockTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BlockTable({} rules of {:?})", self.rules.len(), self.sources)
    }
}
