//! What a page should hold, and what a card has to say. It uses nothing of the library.

use std::collections::{BTreeMap, BTreeSet};

pub const DEFAULT_TTL: u32 = 3600;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordSet {
    pub ttl: u32,
    /// Addresses, texts without their quotes, or the first label of a target.
    pub values: BTreeSet<String>,
}

/// The record sets of a page, by name and type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Zone(pub BTreeMap<(String, String), RecordSet>);

pub fn type_of(value: &str) -> &'static str {
    if value.starts_with("10.") { "A" } else { "TXT" }
}

impl Zone {
    /// The addresses, texts and aliases of an export, without the records of owners.
    pub fn from_export(export: &str) -> Zone {
        let mut zone = Zone::default();
        for line in export.lines() {
            let [name, ttl, _, rtype, data] = line.split('\t').collect::<Vec<_>>()[..] else {
                continue;
            };
            let value = match rtype {
                _ if name.contains("_owners") || name == "@" => continue,
                "A" | "TXT" => data.trim_matches('"'),
                "CNAME" => data.split('.').next().unwrap(),
                _ => continue,
            };
            zone.add(name, rtype, value);
            zone.set_ttl(name, rtype, ttl.parse().unwrap());
        }
        zone
    }

    /// A zone file that says which page it is for.
    pub fn to_zone_file(&self, page: &str) -> String {
        let mut text = format!("{page}. 60 SOA ns.example. admin.example. 1 2 3 4 5\n");
        for ((name, rtype), RecordSet { ttl, values }) in &self.0 {
            text.extend(values.iter().map(|value| format!("{name} {ttl} {rtype} {value}\n")));
        }
        text
    }

    pub fn add(&mut self, name: &str, rtype: &str, value: &str) {
        let empty = RecordSet { ttl: DEFAULT_TTL, values: BTreeSet::new() };
        let set = self.0.entry((name.to_owned(), rtype.to_owned())).or_insert(empty);
        set.values.insert(value.to_owned());
    }

    pub fn remove(&mut self, name: &str, value: &str) {
        for (_, set) in self.0.iter_mut().filter(|((known, _), _)| known == name) {
            set.values.remove(value);
        }
        self.0.retain(|_, set| !set.values.is_empty());
    }

    pub fn set_ttl(&mut self, name: &str, rtype: &str, ttl: u32) {
        self.0.entry((name.to_owned(), rtype.to_owned())).and_modify(|set| set.ttl = ttl);
    }

    pub fn ttl(&self, name: &str, rtype: &str) -> Option<u32> {
        self.0.get(&(name.to_owned(), rtype.to_owned())).map(|set| set.ttl)
    }

    pub fn values(&self, name: &str) -> Vec<String> {
        let sets = self.0.iter().filter(|((known, _), _)| known == name);
        sets.flat_map(|(_, set)| set.values.iter().cloned()).collect()
    }

    pub fn remove_name(&mut self, name: &str) {
        self.0.retain(|(known, _), _| known != name);
    }

    /// The aliases of a name follow it.
    pub fn rename(&mut self, old: &str, new: &str) {
        let map = |name: String| if name == old { new.to_owned() } else { name };
        let sets = std::mem::take(&mut self.0).into_iter().map(|((name, rtype), set)| {
            let values = set.values.into_iter().map(map).collect();
            ((map(name), rtype), RecordSet { ttl: set.ttl, values })
        });
        self.0 = sets.collect();
    }

    fn records(&self) -> BTreeSet<(&str, &str)> {
        let sets = self.0.iter();
        sets.flat_map(|((name, _), set)| set.values.iter().map(move |value| (&**name, &**value)))
            .collect()
    }

    /// Checks that a card names each record that comes or goes on the way to `wanted`, with its whole name, and any cache time last.
    pub fn check_card(&self, wanted: &Zone, page: &str, card: &str) {
        let before = self.records();
        let after = wanted.records();
        for (name, value) in before.symmetric_difference(&after) {
            assert!(card.contains(value), "the card hides {value}:\n{card}");
            assert!(
                card.contains(&format!("{name}.{page}")),
                "the card hides {name}.{page}:\n{card}"
            );
        }

        let is_retimed =
            |(key, set): (_, &RecordSet)| wanted.0.get(key).is_some_and(|new| new.ttl != set.ttl);
        if self.0.iter().any(is_retimed) {
            assert!(card.contains("cache time"), "the card hides a cache time:\n{card}");
        }
    }
}
