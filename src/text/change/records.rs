//! Describes a change of one name's records, type by type. Music is described in `crate::features::music::text`.

use std::collections::BTreeSet;

use super::{bare_ascii, diff::data_text, key_text, name, quoted};
use crate::{
    api::{
        change::{EntryChange, EntryEffect, PageContext},
        sentence::{Clause, ChangeDescription, RichText, SentencePart},
    },
    key::PublicKey,
    limits::REVIEW_VALUES_MAX,
    page::{
        entry::RecordSets,
        name::Owner,
        rdata::{AgentEntry, ServiceRecord, SiteRecord},
        record::{PageLink, RecordType},
    },
    text::sentence::{count, number, words},
    time::lasted,
    util::{
        collect::CollectTree as _,
        plural::{agree, percent, size},
    },
};

/// A new record that is cached for longer than this many seconds gets a note (choice: a day is the longest common TTL).
const TTL_NOTED: u32 = 86_400;

/// Never empty, unless only music changes.
pub(super) fn describe(page: &PageContext, effect: &EntryEffect) -> ChangeDescription {
    let changed = &effect.entry;
    let entry = Entry::new(page, effect);
    let Entry { owner, after, .. } = entry;
    let types = changed.changed_types();
    let families = families(changed);

    let mut description = ChangeDescription::default();
    let is_plain = families.iter().all(|rtype| !rtype.is_private());
    if after.is_empty() && is_plain && (!families.is_empty() || types.is_empty()) {
        let with = with_records(page, effect);
        description.clauses.push(Clause::act("remove", words![entry.name.clone(), with]));
    } else if types.is_empty() {
        let rest = words![entry.name.clone(), " with its current records"];
        description.clauses.push(Clause::act("save", rest));
    } else {
        families.iter().for_each(|rtype| entry.describe(*rtype, &mut description));
    }
    types.iter().for_each(|rtype| entry.describe_ttl(*rtype, &mut description));
    if let Some(above) = owner.parent().filter(|_| owner.is_wildcard()) {
        let above = name(&page.name, &above);
        description.note(words![
            "This applies to every name below ",
            above,
            " that has no records."
        ]);
    }
    if changed.before.is_none() {
        description.warn(words![
            "This machine does not have the previous records of ",
            entry.name,
            ". The change replaces all of them."
        ]);
    }
    description
}

/// The records of a removed name, as words that follow the name: ", with the address 192.0.2.1".
pub(super) fn with_records(page: &PageContext, effect: &EntryEffect) -> RichText {
    let entry = Entry::new(page, effect);
    let held = families(&effect.entry).into_iter();
    let held = held.map(|rtype| entry.things(rtype, &records(entry.before, rtype)));

    let held = RichText::list(held, 0, "and");
    if held.is_empty() { held } else { words![", with ", held] }
}

/// The changed types, without music. Addresses of both families read as one list, so A stands for AAAA as well.
fn families(change: &EntryChange) -> BTreeSet<RecordType> {
    let family = |rtype| if rtype == RecordType::AAAA { RecordType::A } else { rtype };
    change.changed_types().into_iter().filter(|rtype| !rtype.is_music()).map(family).collect_tree()
}

type Record<'a> = (RecordType, &'a [u8]);

/// The records of a type. A stands for AAAA as well.
fn records(sets: &RecordSets, rtype: RecordType) -> Vec<Record<'_>> {
    let is_meant = |of: RecordType| of == rtype || (rtype, of) == (RecordType::A, RecordType::AAAA);
    let sets = sets.iter().filter(|set| is_meant(set.rtype));
    sets.flat_map(|set| set.rdata.iter().map(|data| (set.rtype, &*data.0))).collect()
}

/// The records in `all` that `other` does not have.
fn without<'a>(all: &[Record<'a>], other: &[Record<'a>]) -> Vec<Record<'a>> {
    let other: BTreeSet<&Record<'a>> = other.iter().collect_tree();
    all.iter().filter(|record| !other.contains(record)).copied().collect()
}

/// The change of one name.
struct Entry<'a> {
    page: &'a PageContext,
    effect: &'a EntryEffect,
    owner: &'a Owner,
    name: SentencePart,
    before: &'a RecordSets,
    after: &'a RecordSets,
}

impl<'a> Entry<'a> {
    fn new(page: &'a PageContext, effect: &'a EntryEffect) -> Entry<'a> {
        let EntryChange { owner, after, .. } = &effect.entry;
        let before = effect.entry.known_before();
        Entry { page, effect, owner, name: name(&page.name, owner), before, after }
    }

    fn describe(&self, rtype: RecordType, description: &mut ChangeDescription) {
        let before = records(self.before, rtype);
        let after = records(self.after, rtype);
        let removed = without(&before, &after);
        let added = without(&after, &before);
        if removed.is_empty() && added.is_empty() {
            return;
        }
        let is_kept = before.len() > removed.len();
        let clause = match (rtype, &added[..]) {
            (RecordType::SITE, [(_, data)]) if !is_kept => self.site(data, removed.is_empty()),
            (RecordType::PAGE, [(_, data)]) if !is_kept => self.link(data, description),
            _ => None,
        };
        let clause = clause.unwrap_or_else(|| self.clause(rtype, &removed, &added, is_kept));
        description.clauses.push(clause);
        let name = self.name.clone();
        match rtype {
            _ if added.is_empty() => {}
            RecordType::A if is_kept && !removed.is_empty() => {
                let kept = self.values(&without(&after, &added));
                description.note(words![name, " also keeps pointing to ", kept, "."]);
            }
            RecordType::NS if !self.owner.is_apex() => description.warn(words![
                "The operator of these name servers then controls ",
                name,
                " and all names below it, without a vote."
            ]),
            RecordType::DNAME => description.warn(words![
                "All names below ",
                name,
                " then follow the other domain, without a vote."
            ]),
            RecordType::TLSA => {
                description.note("TLSA records decide which certificates clients accept.");
            }
            _ => {}
        }
    }

    fn clause(
        &self,
        rtype: RecordType,
        removed: &[Record<'_>],
        added: &[Record<'_>],
        is_kept: bool,
    ) -> Clause {
        let name = self.name.clone();
        if added.is_empty() {
            return Clause::act("remove", words![self.things(rtype, removed), " from ", name]);
        }
        let new = self.values(added);
        let old = self.values(removed);
        if new == old {
            // The records differ in a field that sentences leave out, such as the address of a service's machine.
            let things = self.things(rtype, added);
            return Clause::act("update", words!["the details of ", things, " at ", name]);
        }
        let verb = match rtype {
            RecordType::A | RecordType::CNAME => Some(("point", "to ")),
            RecordType::MX => Some(("receive", "mail at ")),
            RecordType::SERVICE => Some(("lead", "to a service ")),
            _ => None,
        };
        match (verb, removed.is_empty()) {
            (Some((verb, to)), true) => {
                Clause::about(name, verb, words![to, new, if is_kept { " as well" } else { "" }])
            }
            (Some((verb, to)), false) => {
                Clause::about(name, verb, words![to, new, " instead of ", old])
            }
            (None, true) => Clause::act("add", words![self.things(rtype, added), " to ", name]),
            (None, false) => {
                let things = self.things(rtype, removed);
                Clause::act("replace", words![things, " at ", name, " with ", new])
            }
        }
    }

    fn site(&self, data: &[u8], is_new: bool) -> Option<Clause> {
        let site = SiteRecord::read(data)?;
        let (verb, which) =
            if is_new { ("publish", "a site at ") } else { ("update", "the site at ") };
        let files = format!(", {} ({})", count(site.files as usize, "file"), size(site.bytes));
        Some(Clause::act(verb, words![which, self.name.clone(), files]))
    }

    /// `None` if the name keeps its page, and only the beacons change.
    fn link(&self, data: &[u8], description: &mut ChangeDescription) -> Option<Clause> {
        let link = PageLink::from_rdata(data)?;
        if self.before.page_link().is_some_and(|old| old.page == link.page) {
            return None;
        }
        warn_of_link(self.page, self.owner, description);
        Some(match self.effect.linked_participants.filter(|people| *people > 1) {
            Some(people) => Clause::act(
                "link",
                words![self.name.clone(), " to a page with ", count(people, "member")],
            ),
            None => Clause::act("claim", words![self.name.clone(), " as a separate page"]),
        })
    }

    fn describe_ttl(&self, rtype: RecordType, description: &mut ChangeDescription) {
        let Some(after) = self.after.get(rtype) else { return };
        let which = words![format!("the {rtype} records of "), self.name.clone()];
        match self.before.get(rtype) {
            Some(before) if before.ttl != after.ttl => {
                let times = format!(" from {} to {}", exactly(before.ttl), exactly(after.ttl));
                let rest = words!["the cache time of ", which, times];
                description.clauses.push(Clause::act("change", rest));
            }
            None if after.ttl > TTL_NOTED => description.note(words![
                "Other machines may cache ",
                which,
                format!(" for {}, so a later change takes that long.", exactly(after.ttl))
            ]),
            _ => {}
        }
    }

    /// Records with their noun: "the addresses 192.0.2.1 and 192.0.2.2".
    fn things(&self, rtype: RecordType, records: &[Record<'_>]) -> RichText {
        let noun = match rtype {
            RecordType::A => agree(records.len(), "address", "addresses").to_owned(),
            RecordType::CNAME => "alias for".to_owned(),
            RecordType::DNAME => "redirection to".to_owned(),
            RecordType::PAGE => "link to".to_owned(),
            _ => noun(rtype) + agree(records.len(), "", "s"),
        };
        words![format!("the {noun} "), self.values(records)]
    }

    fn values(&self, records: &[Record<'_>]) -> RichText {
        let listed = records.iter().take(REVIEW_VALUES_MAX).map(|(rtype, data)| {
            self.value(*rtype, data).unwrap_or_else(|| quoted(&data_text(*rtype, data)))
        });
        RichText::list(listed, records.len().saturating_sub(REVIEW_VALUES_MAX), "and")
    }

    /// The data of a record in words. `None` for a type without words, and for malformed data.
    fn value(&self, rtype: RecordType, data: &[u8]) -> Option<RichText> {
        let text = data_text(rtype, data);
        let fields: Vec<&str> = text.split(' ').collect();
        let host = |name: &str| SentencePart::Name(bare_ascii(name));
        Some(match (rtype, &fields[..]) {
            (RecordType::A | RecordType::AAAA, [address]) => host(address).into(),
            (RecordType::CNAME | RecordType::DNAME | RecordType::NS | RecordType::PTR, [name]) => {
                host(name).into()
            }
            (RecordType::MX, [_, "."]) => "no server".into(),
            (RecordType::MX, [priority, name]) => {
                words![host(name), format!(" (priority {priority})")]
            }
            (RecordType::SRV, [priority, weight, port, name]) => {
                words![host(name), format!(" (port {port}, priority {priority}, weight {weight})")]
            }
            (RecordType::TXT | RecordType::SPF, _) => quoted(&strings(data)?.concat()),
            (RecordType::BEACON, _) => quoted(&strings(data)?.join(" ")),
            (RecordType::PAGE, _) => {
                format!("page {}", PageLink::from_rdata(data)?.page.short()).into()
            }
            (RecordType::SITE, _) => {
                format!("with {}", count(SiteRecord::read(data)?.files as usize, "file")).into()
            }
            (RecordType::SERVICE, _) => {
                let node = PublicKey::admit(ServiceRecord::read(data)?.node).ok()?;
                words!["on ", self.machine(&node)]
            }
            (RecordType::AGENT, _) => {
                let agent = AgentEntry::from_rdata(data)?;
                let offers = match agent.capabilities.is_empty() {
                    true => RichText::default(),
                    false => words![" (offers ", quoted(&agent.capabilities.join(", ")), ")"],
                };
                words![agent.agent.stub(), offers]
            }
            _ => return None,
        })
    }

    /// A node by the participant who hosts the page on it.
    fn machine(&self, node: &PublicKey) -> RichText {
        match self.effect.hosts.iter().find(|(host, _)| *host == node.raw()) {
            Some((_, owner)) => words![SentencePart::Possessive(key_text(*owner)), " machine"],
            None => {
                format!("a machine that hosts this page for no member ({})", node.stub()).into()
            }
        }
    }
}

/// Says what a link to a subpage grants (U1).
pub(super) fn warn_of_link(page: &PageContext, owner: &Owner, description: &mut ChangeDescription) {
    let votes = percent(page.track2_bp);
    description.warn(words![
        "The owner of that page then controls ",
        name(&page.name, owner),
        format!(
            " and all names below it, without a vote. Taking them back needs {votes} of the votes."
        ),
    ]);
}

fn noun(rtype: RecordType) -> String {
    match rtype {
        RecordType::MX => "mail server",
        RecordType::NS => "name server",
        RecordType::TXT => "text",
        RecordType::SRV => "server",
        RecordType::PTR => "reverse name",
        RecordType::CAA => "certificate authority rule",
        RecordType::SSHFP => "SSH fingerprint",
        RecordType::SITE => "site",
        RecordType::SERVICE => "service",
        RecordType::AGENT => "agent",
        RecordType::BEACON => "machine beacon",
        _ => return format!("{rtype} record"),
    }
    .to_owned()
}

/// The character-strings of a record (RFC 1035 section 3.3). `None` unless they are UTF-8 without control characters.
fn strings(mut data: &[u8]) -> Option<Vec<&str>> {
    let mut strings = Vec::new();
    while let Some((length, rest)) = data.split_first() {
        let (text, rest) = rest.split_at_checked(usize::from(*length))?;
        strings.push(str::from_utf8(text).ok().filter(|text| !text.contains(char::is_control))?);
        data = rest;
    }
    Some(strings)
}

/// A duration in the largest unit that does not round it.
pub(super) fn exactly(seconds: u32) -> String {
    let unit = [86_400, 3600, 60].into_iter().find(|unit| seconds >= *unit).unwrap_or(1);
    match seconds.is_multiple_of(unit) {
        true => lasted(seconds.into()),
        false => format!("{} seconds", number(seconds as usize)),
    }
}
