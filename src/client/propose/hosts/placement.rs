//! Puts the answers of a list into a page. A page has one ending where a list may have several, so different names can meet there.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write,
    iter::successors,
};

use djdns_page::{
    limits::TTL_SECONDS_MAX,
    name::{Name, Owner},
    record::RecordType,
    zonefile::TTL_DEFAULT,
};

use super::{
    endings::SuffixMapping,
    list::{ListAnswers, ListRecord, RdataField},
    omissions::{OmissionReason, Omissions},
};

/// The records that a list gives to the names of a page.
pub(super) struct Placement<'a> {
    endings: &'a SuffixMapping<'a>,
    records: BTreeMap<Owner, Vec<ListRecord>>,
    /// The names of the list whose place another name has.
    displaced: BTreeSet<Name>,
    /// The records that another name of the same machine has too.
    repeats: Vec<ListRecord>,
    pub omissions: Omissions,
}

impl<'a> Placement<'a> {
    pub(super) fn new(mut answers: ListAnswers, endings: &'a SuffixMapping<'a>) -> Placement<'a> {
        let mut placement = Placement {
            endings,
            records: BTreeMap::new(),
            displaced: BTreeSet::new(),
            repeats: Vec::new(),
            omissions: std::mem::take(&mut answers.omissions),
        };
        for name in answers.names() {
            placement.place(name, &answers.records[name]);
        }
        placement.report_narrowed_wildcards(&answers);

        for (reason, lines) in [
            (OmissionReason::Unshareable, answers.unshareable),
            (OmissionReason::Exception, answers.exceptions),
        ] {
            // Blocked names of the internet are no loss.
            for (_, line) in
                lines.iter().filter(|(name, _)| endings.map_to_page_name(name).is_some())
            {
                placement.omissions.add(reason.clone(), *line);
            }
        }
        placement
    }

    /// `nas` and `nas.lan` are one machine if one of them has all records of the other. Otherwise the first name keeps the place.
    fn place(&mut self, name: &Name, records: &[ListRecord]) {
        let Some(owner) = self.endings.map_to_page_name(name) else { return };
        let placed = self.format_set(self.records.get(&owner).map_or(&[], Vec::as_slice));
        let new = self.format_set(records);

        if new.is_subset(&placed) {
            self.repeats.extend_from_slice(records);
            return;
        }
        if placed.is_subset(&new) {
            self.repeats.extend(self.records.insert(owner, records.to_vec()).unwrap_or_default());
            return;
        }
        self.displaced.insert(name.clone());
        for record in records {
            self.omissions.add(OmissionReason::Collision, record.line);
        }
    }

    /// Reports the wildcards that lose a name to a name with another ending.
    fn report_narrowed_wildcards(&mut self, answers: &ListAnswers) {
        let mut children: BTreeMap<Owner, BTreeSet<Owner>> = BTreeMap::new();
        for owner in self.records.keys().flat_map(with_parents) {
            if let Some(parent) = owner.parent().filter(|_| !owner.is_wildcard()) {
                children.entry(parent).or_default().insert(owner);
            }
        }

        for (name, records) in &answers.records {
            let wildcard = self.endings.map_to_page_name(name).filter(Owner::is_wildcard);
            let (Some(parent), Some(domain)) =
                (wildcard.and_then(|owner| owner.parent()), name.parent())
            else {
                continue;
            };
            // A domain such as `lan` is itself a name beside its wildcard.
            let own = self.endings.map_to_page_name(&domain);
            let is_foreign = |child: &Owner| {
                let label = &child.wire()[..child.wire().len() - parent.wire().len()];
                let source = Name::from_wire(&[label, domain.wire()].concat());
                own.as_ref() != Some(child)
                    && source.is_ok_and(|source| !answers.known.contains(&source))
            };
            if children.get(&parent).is_some_and(|children| children.iter().any(is_foreign)) {
                for record in records {
                    self.omissions.add(OmissionReason::NarrowedWildcard, record.line);
                }
            }
        }
    }

    /// The names that would give records to the renamed targets which the list lacks.
    pub(super) fn list_wanted_targets(&self) -> Vec<Owner> {
        let targets =
            self.records.values().flatten().flat_map(|record| self.renamed_targets(record));
        let missing = targets.filter(|(_, owner)| !self.records.contains_key(owner));
        let wanted: BTreeSet<Owner> =
            missing.flat_map(|(_, owner)| with_wildcards(&owner)).collect();
        wanted.into_iter().collect()
    }

    /// Leaves out the records whose target only the new ending has changed, and that then lead nowhere or to another machine.
    /// `present` has those of [`Placement::list_wanted_targets`] that the page has already.
    pub(super) fn drop_dead_targets(&mut self, present: &BTreeSet<Owner>) {
        // An alias may lead to another alias.
        loop {
            let exists =
                |owner: &Owner| self.records.contains_key(owner) || present.contains(owner);
            let is_dead = |(name, owner): (&Name, Owner)| {
                self.displaced.contains(name) || !with_wildcards(&owner).iter().any(exists)
            };
            let mut kept: BTreeMap<Owner, Vec<ListRecord>> = BTreeMap::new();
            let mut lines = Vec::new();
            for (owner, records) in &self.records {
                for record in records {
                    if self.renamed_targets(record).any(is_dead) {
                        lines.push(record.line);
                    } else {
                        kept.entry(owner.clone()).or_default().push(record.clone());
                    }
                }
            }
            let is_settled = lines.is_empty();
            let repeats = self.repeats.iter();
            let dead_repeats = repeats.filter(|record| self.renamed_targets(record).any(is_dead));
            lines.extend(dead_repeats.map(|record| record.line));

            self.records = kept;
            for line in lines {
                self.omissions.add(OmissionReason::DeadTarget, line);
            }
            if is_settled {
                return;
            }
        }
    }

    /// The names in a record's data that get the page's ending, each with its place.
    fn renamed_targets<'r>(
        &self,
        record: &'r ListRecord,
    ) -> impl Iterator<Item = (&'r Name, Owner)> {
        record.data.iter().filter_map(|field| match field {
            RdataField::Name(name) if !name.is_at_or_below(self.endings.page) => {
                Some((name, self.endings.map_to_page_name(name)?))
            }
            _ => None,
        })
    }

    /// The text of a zone file, and for each of its lines the line of the list.
    pub(super) fn format_zone_file(&self) -> (String, Vec<usize>) {
        let mut zone = String::new();
        let mut sources = Vec::new();
        for (owner, records) in &self.records {
            // The records of a type share one TTL (RFC 2181 section 5.2).
            let mut ttls: BTreeMap<RecordType, u32> = BTreeMap::new();
            for record in records {
                let ttl = ttls.entry(record.rtype).or_insert(TTL_SECONDS_MAX);
                *ttl = record.ttl.unwrap_or(TTL_DEFAULT).min(*ttl);
            }
            for record in records {
                let _ = writeln!(
                    zone,
                    "{owner} {} {}",
                    ttls[&record.rtype],
                    self.format_record(record)
                );
                sources.push(record.line);
            }
        }
        (zone, sources)
    }

    fn format_set(&self, records: &[ListRecord]) -> BTreeSet<String> {
        records.iter().map(|record| self.format_record(record)).collect()
    }

    /// The type and the data, as in a zone file.
    fn format_record(&self, record: &ListRecord) -> String {
        let mut text = record.rtype.to_string();
        for field in &record.data {
            let _ = match field {
                RdataField::Address(address) => write!(text, " {address}"),
                RdataField::Text(word) => write!(text, " {word}"),
                RdataField::Name(name) => {
                    let owner = self.endings.map_to_page_name(name);
                    let renamed = owner.and_then(|owner| owner.at(self.endings.page).ok());
                    write!(text, " {}", renamed.as_ref().unwrap_or(name))
                }
            };
        }
        text
    }
}

fn with_parents(owner: &Owner) -> impl Iterator<Item = Owner> + use<> {
    successors(Some(owner.clone()), Owner::parent)
}

/// A name, and the wildcards that may answer for it.
fn with_wildcards(owner: &Owner) -> Vec<Owner> {
    let below = |parent: Owner| Owner::from_wire(&[b"\x01*", parent.wire()].concat()).ok();
    with_parents(owner).skip(1).filter_map(below).chain([owner.clone()]).collect()
}
