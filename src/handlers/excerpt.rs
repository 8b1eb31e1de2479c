//! Reads a bounded part of a page, in a time that hardly grows with it.

use std::net::IpAddr;

use djdns_api::{
    control::calls::ReadExcerpt,
    excerpt::{ExcerptQuery, ExcerptSubject, NameRow, PageExcerpt, RecordRow},
    people::ChosenNames,
    search::SearchText,
    text::change::diff::format_rdata,
};
use djdns_base::{
    key::PublicKey,
    util::{plural::join_displayed, sort::CompactSort},
};
use djdns_beacon::Code;
use djdns_governance::{
    Governance, RatifiedSets, owners::owned_name_for_record, statement::Statement,
};
use djdns_node::{Node, addresses::addresses_in_records};
use djdns_page::{
    entry::{Rdata, RecordSet},
    name::Owner,
    rdata::{AgentEntry, Album},
    record::{PageLink, RecordType},
    zonefile::canonical,
};

use super::{keys, registry::Handlers};

/// Participants that are listed as signers of the newest seal (choice: a line).
const LISTED_SIGNERS_MAX: usize = 8;
/// Records of one name and type that are listed (choice: more than the console's table shows).
const LISTED_RECORDS_MAX: usize = 8;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, ReadExcerpt { query }| {
        let page = cx.api.select_or_fetch_page(&query.page)?;
        let mut excerpt = Box::<PageExcerpt>::default();
        match query.subject {
            ExcerptSubject::Overview => {
                if query.names > 0 {
                    (excerpt.names, excerpt.more) = list_names(cx.node, &page, &query);
                }
                (excerpt.sealed_by, excerpt.sealed_by_count) = list_seal_signers(cx.node, &page);
                excerpt.page = Some(cx.api.page_details(&page, query.participants));
            }
            ExcerptSubject::People => {
                excerpt.people = Some(ChosenNames(keys::list_key_names_on_page(cx.node, &page)));
            }
        }
        Ok(excerpt)
    });
}

/// The first names after a given name, and the number of remaining names. The names below a link belong to its subpage.
fn list_names(node: &Node, page: &Governance, of: &ExcerptQuery) -> (Vec<NameRow>, usize) {
    let view = node.view().load_full();
    let served = view.page(&page.page().id());
    let is_below_link = |owner: &Owner| {
        let above = std::iter::successors(owner.parent(), Owner::parent);
        let top = above.take_while(|name| !name.is_apex()).last();
        top.and_then(|top| served?.node(top.wire())?.link()).is_some()
    };

    let search = TextSearch::new(&of.find, node, page);
    let mut found: Vec<(Owner, RatifiedSets)> = page
        .outline()
        .filter(|(owner, ..)| of.after.as_ref().is_none_or(|after| canonical(owner, after).is_gt()))
        .filter(|(owner, ..)| !of.hides_owner_records || owned_name_for_record(owner).is_none())
        .filter(|(owner, ..)| !is_below_link(owner))
        .filter(|(owner, types, entry)| search.matches(owner, types, entry))
        .map(|(owner, _, entry)| (owner, entry))
        .collect();
    let more = found.len().saturating_sub(of.names);
    let by_name = |first: &(Owner, RatifiedSets), other: &(Owner, RatifiedSets)| {
        canonical(&first.0, &other.0)
    };
    if more > 0 {
        found.select_nth_unstable_by(of.names - 1, by_name);
    }
    found.truncate(of.names);
    found.sort_compact_by(by_name);
    (
        found.into_iter().map(|(owner, entry)| build_name_row(node, page, owner, &entry)).collect(),
        more,
    )
}

/// A text that is looked for in names and in the readable data of their records.
struct TextSearch<'p> {
    text: SearchText,
    node: &'p Node,
    page: &'p Governance,
}

impl<'p> TextSearch<'p> {
    fn new(text: &str, node: &'p Node, page: &'p Governance) -> TextSearch<'p> {
        TextSearch { text: SearchText::new(text), node, page }
    }

    fn matches(&self, owner: &Owner, types: &[RecordType], entry: &RatifiedSets) -> bool {
        let text = self.text.as_str();
        // Decoding the records costs most, and most names have only addresses.
        let may_match = |rtype: &RecordType| match *rtype {
            RecordType::A => text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.'),
            RecordType::AAAA => {
                text.bytes().all(|byte| byte.is_ascii_hexdigit() || b":.".contains(&byte))
            }
            _ => true,
        };
        text.is_empty()
            || self.is_in_name(owner)
            || types.iter().any(may_match)
                && entry
                    .sets()
                    .iter()
                    .any(|set| set.rdata.iter().any(|data| self.is_in_data(set.rtype, &data.0)))
    }

    fn is_in_name(&self, owner: &Owner) -> bool {
        // The page's own name would match every name, so it counts only after a dot.
        let name = match owner.at(self.page.page().name()) {
            Ok(name) if owner.is_apex() || self.text.as_str().contains('.') => name.to_string(),
            _ => owner.to_string(),
        };
        self.text.is_in(&name)
            || name.contains("xn--") && self.text.is_in(&idna::domain_to_unicode(&name).0)
    }

    fn is_in_data(&self, rtype: RecordType, data: &[u8]) -> bool {
        let text = match rtype {
            RecordType::TXT => {
                String::from_utf8_lossy(data.get(1..).unwrap_or_default()).into_owned()
            }
            RecordType::ALBUM => match Album::from_rdata(data) {
                Some(album) => format!("{}, {}", album.title, album.artist),
                None => return false,
            },
            RecordType::AGENT => {
                let Some(agent) = AgentEntry::from_rdata(data) else { return false };
                let owner = find_agent_owner(self.page, &agent)
                    .and_then(|presence| presence.as_presence()?.name());
                format!("agent, {}, {}", agent.capabilities.join(", "), owner.unwrap_or_default())
            }
            RecordType::PAGE => join_displayed(find_claimed_addresses(self.node, data), " "),
            // Hashes and keys would match by chance.
            _ if rtype.is_private() => return false,
            _ => format_rdata(rtype, data),
        };
        self.text.is_in(&text.to_lowercase())
    }
}

/// The presence of the only member who has the machine of an agent. A member can list any machine, so several prove nothing.
fn find_agent_owner<'p>(page: &'p Governance, agent: &AgentEntry) -> Option<&'p Statement> {
    let node = match agent.beacon.parse().ok()? {
        Code::Short(short) => short,
        Code::Long(beacon) => beacon.short(),
    };
    let has_node = |statement: &&Statement| {
        page.page().roster().power(&statement.author()).is_some()
            && statement.as_presence().is_some_and(|presence| {
                let is_borrowed = |machine: &PublicKey| {
                    presence.is_seat_lent() && presence.node.contains(&machine.raw())
                };
                presence
                    .machines()
                    .iter()
                    .any(|machine| node.matches(machine) && !is_borrowed(machine))
            })
    };
    let mut owners = page.presences().filter(has_node);
    owners.next().filter(|_| owners.next().is_none())
}

/// The addresses of a linked name in its subpage, if that is stored and has one member, as the page of a claimed name has.
fn find_claimed_addresses(node: &Node, link: &[u8]) -> Vec<IpAddr> {
    let subpage = PageLink::from_rdata(link).and_then(|link| node.page(&link.page));
    let Some(subpage) = subpage.filter(|subpage| subpage.page().roster().len() == 1) else {
        return Vec::new();
    };
    addresses_in_records(&subpage.ratified(&Owner::apex()).0).collect()
}

fn build_name_row(node: &Node, page: &Governance, owner: Owner, entry: &RatifiedSets) -> NameRow {
    let sets = entry.sets();
    let line = |set: &RecordSet| {
        let rtype = set.rtype;
        let ttl = set.ttl;
        let row = move |data: &Rdata| RecordRow { rtype, ttl, data: data.clone() };
        set.rdata.iter().take(LISTED_RECORDS_MAX).map(row).collect::<Vec<_>>()
    };
    let count: usize = sets.iter().map(|set| set.rdata.len()).sum();
    let records: Vec<RecordRow> = sets.iter().flat_map(line).collect();
    let more = count - records.len();
    let agent = records
        .iter()
        .find(|record| record.rtype == RecordType::AGENT)
        .and_then(|record| AgentEntry::from_rdata(&record.data.0));
    let agent_owner = agent.and_then(|agent| find_agent_owner(page, &agent)).map(Statement::author);
    let link = records.iter().find(|record| record.rtype == RecordType::PAGE);
    let subpage_addresses = link.map_or_default(|link| find_claimed_addresses(node, &link.data.0));
    let soft = matches!(entry, RatifiedSets::Soft(_));
    NameRow { agent_owner, owner, soft, records, more, subpage_addresses }
}

/// Some of the participants whose seats signed the newest seal, and their number.
fn list_seal_signers(node: &Node, page: &Governance) -> (Vec<PublicKey>, usize) {
    let certificates = node.lock_state().certificates(page);
    let newest =
        certificates.newest_seal_signers().filter(|(seal, _)| seal.id() == page.page().seal());
    let signers = newest.map_or(&[][..], |(_, signers)| signers);

    let strongest = page.strongest_participants(signers.iter().copied(), LISTED_SIGNERS_MAX);
    (strongest, signers.len())
}
