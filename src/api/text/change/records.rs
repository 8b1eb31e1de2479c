//! Describes a change of one name's records, type by type. Music is described in `super::music`.

use std::collections::BTreeSet;

use djdns_base::{
    key::PublicKey,
    time::lasted,
    util::plural::{format_percent, singular_or_plural, size},
};
use djdns_page::{
    entry::RecordSets,
    name::Owner,
    rdata::{AgentEntry, ServiceRecord, SiteRecord},
    record::{PageLink, RecordType},
};

use super::{diff::format_rdata, display_domain_ascii, domain_name_part, quote_user_text};
use crate::{
    change::{EntryChange, EntryEffect, PageContext},
    limits::REVIEW_VALUES_MAX,
    sentence::{ChangeDescription, Clause, RichText, SentencePart},
    text::sentence::{format_number, format_number_with_noun, words},
};

/// A new record that is cached for longer than this many seconds gets a note (choice: a day is the longest common TTL).
const LONG_TTL_THRESHOLD: u32 = 86_400;

/// Never empty, unless only music changes. Without `lists_ttls`, another clause sums up the changed TTLs.
pub(super) fn describe(
    page: &PageContext,
    effect: &EntryEffect,
    lists_ttls: bool,
) -> ChangeDescription {
    let changed = &effect.entry;
    let entry = EntryDescriber::new(page, effect);
    let EntryDescriber { owner, after, .. } = entry;
    let types = changed.changed_types();
    let families = changed_type_families(changed);

    let mut description = ChangeDescription::default();
    let is_plain = families.iter().all(|rtype| !rtype.is_private());
    if after.is_empty() && is_plain && (!families.is_empty() || types.is_empty()) {
        let with = describe_removed_records(page, effect);
        description.clauses.push(Clause::act("remove", words![entry.name.clone(), with]));
    } else if types.is_empty() {
        let rest = words![entry.name.clone(), " with its current records"];
        description.clauses.push(Clause::act("save", rest));
    } else {
        families.iter().for_each(|rtype| entry.describe_type_change(*rtype, &mut description));
    }
    for rtype in types.iter().filter(|rtype| lists_ttls || entry.before.get(**rtype).is_none()) {
        entry.describe_ttl(*rtype, &mut description);
    }
    if let Some(above) = owner.parent().filter(|_| owner.is_wildcard()) {
        let above = domain_name_part(&page.name, &above);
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
pub(super) fn describe_removed_records(page: &PageContext, effect: &EntryEffect) -> RichText {
    let entry = EntryDescriber::new(page, effect);
    let held = changed_type_families(&effect.entry).into_iter();
    let held = held
        .map(|rtype| entry.format_records_with_noun(rtype, &records_of_type(entry.before, rtype)));

    let held = RichText::list(held, 0, "and");
    if held.is_empty() { held } else { words![", with ", held] }
}

/// The changed types, without music. Addresses of both families read as one list, so A stands for AAAA as well.
fn changed_type_families(change: &EntryChange) -> BTreeSet<RecordType> {
    let family = |rtype| if rtype == RecordType::AAAA { RecordType::A } else { rtype };
    change.changed_types().into_iter().filter(|rtype| !rtype.is_music()).map(family).collect()
}

type TypedRdata<'a> = (RecordType, &'a [u8]);

/// The records of a type. A stands for AAAA as well.
fn records_of_type(sets: &RecordSets, rtype: RecordType) -> Vec<TypedRdata<'_>> {
    let is_meant = |of: RecordType| of == rtype || (rtype, of) == (RecordType::A, RecordType::AAAA);
    let sets = sets.iter().filter(|set| is_meant(set.rtype));
    sets.flat_map(|set| set.rdata.iter().map(|data| (set.rtype, &*data.0))).collect()
}

/// The records in `all` that `other` does not have.
fn subtract_records<'a>(all: &[TypedRdata<'a>], other: &[TypedRdata<'a>]) -> Vec<TypedRdata<'a>> {
    let other: BTreeSet<&TypedRdata<'a>> = other.iter().collect();
    all.iter().filter(|record| !other.contains(record)).copied().collect()
}

/// The change of one name.
struct EntryDescriber<'a> {
    page: &'a PageContext,
    effect: &'a EntryEffect,
    owner: &'a Owner,
    name: SentencePart,
    before: &'a RecordSets,
    after: &'a RecordSets,
}

impl<'a> EntryDescriber<'a> {
    fn new(page: &'a PageContext, effect: &'a EntryEffect) -> EntryDescriber<'a> {
        let EntryChange { owner, after, .. } = &effect.entry;
        let before = effect.entry.known_before();
        EntryDescriber {
            page,
            effect,
            owner,
            name: domain_name_part(&page.name, owner),
            before,
            after,
        }
    }

    fn describe_type_change(&self, rtype: RecordType, description: &mut ChangeDescription) {
        let before = records_of_type(self.before, rtype);
        let after = records_of_type(self.after, rtype);
        let removed = subtract_records(&before, &after);
        let added = subtract_records(&after, &before);
        if removed.is_empty() && added.is_empty() {
            return;
        }
        let is_kept = before.len() > removed.len();
        let clause = match (rtype, &added[..]) {
            (RecordType::SITE, [(_, data)]) if !is_kept => {
                self.describe_site(data, removed.is_empty())
            }
            (RecordType::PAGE, [(_, data)]) if !is_kept => self.describe_link(data, description),
            _ => None,
        };
        let clause = clause.unwrap_or_else(|| self.build_clause(rtype, &removed, &added, is_kept));
        description.clauses.push(clause);
        let name = self.name.clone();
        match rtype {
            _ if added.is_empty() => {}
            RecordType::A if is_kept && !removed.is_empty() => {
                let kept = self.format_values(&subtract_records(&after, &added));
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
            RecordType::SERVICE if self.effect.restores_service => description.note(
                "The name alone shares nothing. The service stays closed until its owner shares it again.",
            ),
            RecordType::TLSA => {
                description.note("TLSA records decide which certificates clients accept.");
            }
            _ => {}
        }
    }

    fn build_clause(
        &self,
        rtype: RecordType,
        removed: &[TypedRdata<'_>],
        added: &[TypedRdata<'_>],
        is_kept: bool,
    ) -> Clause {
        let name = self.name.clone();
        if added.is_empty() {
            return Clause::act(
                "remove",
                words![self.format_records_with_noun(rtype, removed), " from ", name],
            );
        }
        let new = self.format_values(added);
        let old = self.format_values(removed);
        if new == old {
            // The records differ in a field that sentences leave out, such as the address of a service's machine.
            let things = self.format_records_with_noun(rtype, added);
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
            (None, true) => Clause::act(
                "add",
                words![self.format_records_with_noun(rtype, added), " to ", name],
            ),
            (None, false) => {
                let things = self.format_records_with_noun(rtype, removed);
                Clause::act("replace", words![things, " at ", name, " with ", new])
            }
        }
    }

    fn describe_site(&self, data: &[u8], is_new: bool) -> Option<Clause> {
        let site = SiteRecord::from_rdata(data)?;
        let (verb, which) =
            if is_new { ("publish", "a site at ") } else { ("update", "the site at ") };
        let files = format!(
            ", {} ({})",
            format_number_with_noun(site.files as usize, "file"),
            size(site.bytes)
        );
        Some(Clause::act(verb, words![which, self.name.clone(), files]))
    }

    /// `None` if the name keeps its page, and only the beacons change.
    fn describe_link(&self, data: &[u8], description: &mut ChangeDescription) -> Option<Clause> {
        let link = PageLink::from_rdata(data)?;
        if self.before.page_link().is_some_and(|old| old.page == link.page) {
            return None;
        }
        warn_of_link(self.page, self.owner, description);
        Some(match self.effect.linked_participants.filter(|people| *people > 1) {
            Some(people) => Clause::act(
                "link",
                words![
                    self.name.clone(),
                    " to a page with ",
                    format_number_with_noun(people, "member")
                ],
            ),
            None => Clause::act("claim", words![self.name.clone(), " as a separate page"]),
        })
    }

    fn describe_ttl(&self, rtype: RecordType, description: &mut ChangeDescription) {
        let Some(after) = self.after.get(rtype) else { return };
        let which = words![format!("the {rtype} records of "), self.name.clone()];
        match self.before.get(rtype) {
            Some(before) if before.ttl != after.ttl => {
                let times = format!(
                    " from {} to {}",
                    format_exact_duration(before.ttl),
                    format_exact_duration(after.ttl)
                );
                let rest = words!["the cache time of ", which, times];
                description.clauses.push(Clause::act("change", rest));
            }
            None if after.ttl > LONG_TTL_THRESHOLD => description.note(words![
                "Other machines may cache ",
                which,
                format!(
                    " for {}, so a later change takes that long.",
                    format_exact_duration(after.ttl)
                )
            ]),
            _ => {}
        }
    }

    /// Records with their noun: "the addresses 192.0.2.1 and 192.0.2.2".
    fn format_records_with_noun(&self, rtype: RecordType, records: &[TypedRdata<'_>]) -> RichText {
        let noun = match rtype {
            RecordType::A => singular_or_plural(records.len(), "address", "addresses").to_owned(),
            RecordType::CNAME => "alias for".to_owned(),
            RecordType::DNAME => "redirection to".to_owned(),
            RecordType::PAGE => "link to".to_owned(),
            _ => record_type_noun(rtype) + singular_or_plural(records.len(), "", "s"),
        };
        words![format!("the {noun} "), self.format_values(records)]
    }

    fn format_values(&self, records: &[TypedRdata<'_>]) -> RichText {
        let listed = records.iter().take(REVIEW_VALUES_MAX).map(|(rtype, data)| {
            self.format_value(*rtype, data)
                .unwrap_or_else(|| quote_user_text(&format_rdata(*rtype, data)))
        });
        RichText::list(listed, records.len().saturating_sub(REVIEW_VALUES_MAX), "and")
    }

    /// The data of a record in words. `None` for a type without words, and for malformed data.
    fn format_value(&self, rtype: RecordType, data: &[u8]) -> Option<RichText> {
        let text = format_rdata(rtype, data);
        let fields: Vec<&str> = text.split(' ').collect();
        let host = |name: &str| SentencePart::Name(display_domain_ascii(name));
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
            (RecordType::TXT | RecordType::SPF, _) => {
                quote_user_text(&parse_character_strings(data)?.concat())
            }
            (RecordType::BEACON, _) => quote_user_text(&parse_character_strings(data)?.join(" ")),
            (RecordType::PAGE, _) => {
                format!("page {}", PageLink::from_rdata(data)?.page.short()).into()
            }
            (RecordType::SITE, _) => format!(
                "with {}",
                format_number_with_noun(SiteRecord::from_rdata(data)?.files as usize, "file")
            )
            .into(),
            (RecordType::SERVICE, _) => {
                let node = PublicKey::admit(ServiceRecord::from_rdata(data)?.node).ok()?;
                words!["on ", self.describe_machine(&node)]
            }
            (RecordType::AGENT, _) => {
                let agent = AgentEntry::from_rdata(data)?;
                let offers = match agent.capabilities.is_empty() {
                    true => RichText::default(),
                    false => {
                        words![" (offers ", quote_user_text(&agent.capabilities.join(", ")), ")"]
                    }
                };
                words![agent.agent.stub(), offers]
            }
            _ => return None,
        })
    }

    /// A node by the participant who hosts the page on it.
    fn describe_machine(&self, node: &PublicKey) -> RichText {
        match self.effect.hosts.iter().find(|(host, _)| *host == node.raw()) {
            Some((_, owner)) => words![SentencePart::for_owner(*owner), " machine"],
            None => {
                format!("a machine that hosts this page for no member ({})", node.stub()).into()
            }
        }
    }
}

/// Says what a link to a subpage grants (U1).
pub(super) fn warn_of_link(page: &PageContext, owner: &Owner, description: &mut ChangeDescription) {
    let votes = format_percent(page.track2_bp);
    description.warn(words![
        "The owner of that page then controls ",
        domain_name_part(&page.name, owner),
        format!(
            " and all names below it, without a vote. Taking them back needs {votes} of the votes."
        ),
    ]);
}

fn record_type_noun(rtype: RecordType) -> String {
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
fn parse_character_strings(mut data: &[u8]) -> Option<Vec<&str>> {
    let mut strings = Vec::new();
    while let Some((length, rest)) = data.split_first() {
        let (text, rest) = rest.split_at_checked(usize::from(*length))?;
        strings.push(str::from_utf8(text).ok().filter(|text| !text.contains(char::is_control))?);
        data = rest;
    }
    Some(strings)
}

/// A duration in the largest unit that does not round it.
pub(super) fn format_exact_duration(seconds: u32) -> String {
    let unit = [86_400, 3600, 60].into_iter().find(|unit| seconds >= *unit).unwrap_or(1);
    match seconds.is_multiple_of(unit) {
        true => lasted(seconds.into()),
        false => format!("{} seconds", format_number(seconds as usize)),
    }
}
