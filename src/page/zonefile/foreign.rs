//! Finds records that are valid in a page, but for which other software refuses the whole zone.
//!
//! Each entry of a page is valid by itself (P8); Knot and BIND check a zone as a whole and refuse
//! it for one record. Such records are occluded or useless, so a server loses nothing without them:
//! they are written as comments that only djdns reads ([`COMMENTED_RECORD_PREFIX`]). The cases are those that
//! `kzonecheck` 3.2 and `named-checkzone` 9.18 refuse.

use std::collections::{HashMap, HashSet};

use super::order;
use crate::{
    apex,
    entry::{Rdata, RecordSets},
    name::{Name, Owner},
    record::RecordType,
};

/// The start of such a record's line.
pub(super) const COMMENTED_RECORD_PREFIX: &str = ";djdns ";

/// MD, MF, WKS, X25, NXT, ATMA, A6, SINK and RKEY: obsolete or never used. BIND refuses some of
/// these types altogether, and for others data that the standards allow.
const OBSOLETE_TYPES: [u16; 9] = [3, 4, 11, 19, 30, 34, 38, 40, 57];

/// The names of a page in canonical order, with the records that only their neighbours make useless.
///
/// `S` gives the record sets of an entry. They need not be decoded, so that a large page takes little memory.
pub struct Neighbours<S> {
    entries: Vec<NeighbourEntry<S>>,
    has_dname: bool,
    /// NS records whose server cannot be found, as index of the entry and of the record in the set.
    dead_ends: HashSet<(usize, usize)>,
}

struct NeighbourEntry<S> {
    /// The first octets of the owner's sort key.
    first: u128,
    owner: Owner,
    kinds: RecordTypeFlags,
    sets: S,
}

/// Record types of an entry that matter to its neighbours.
#[derive(Clone, Copy, Default)]
struct RecordTypeFlags {
    has_address: bool,
    has_ns: bool,
    has_dname: bool,
}

impl RecordTypeFlags {
    fn from_types(types: impl IntoIterator<Item = RecordType>) -> RecordTypeFlags {
        let mut kinds = RecordTypeFlags::default();
        for rtype in types {
            match rtype {
                RecordType::A | RecordType::AAAA => kinds.has_address = true,
                RecordType::NS => kinds.has_ns = true,
                RecordType::DNAME => kinds.has_dname = true,
                _ => {}
            }
        }
        kinds
    }
}

impl<S> Neighbours<S> {
    /// The neighbours in a page with these entries: owner, record types, and record sets. `servers` returns the
    /// targets of their NS records.
    pub fn new<T: IntoIterator<Item = RecordType>>(
        page: &Name,
        entries: impl Iterator<Item = (Owner, T, S)>,
        servers: &dyn Fn(&S) -> Vec<Name>,
    ) -> Neighbours<S> {
        let mut key = Vec::new();
        let mut entries: Vec<NeighbourEntry<S>> = entries
            .map(|(owner, types, sets)| {
                let first = order::sort_key_prefix(&owner, &mut key);
                NeighbourEntry { first, owner, kinds: RecordTypeFlags::from_types(types), sets }
            })
            .collect();
        entries.sort_unstable_by(|entry, other| {
            let firsts = entry.first.cmp(&other.first);
            firsts.then_with(|| order::compare_owners(&entry.owner, &other.owner))
        });
        let has_dname = entries.iter().any(|entry| entry.kinds.has_dname);
        let mut neighbours = Neighbours { entries, has_dname, dead_ends: HashSet::new() };
        let search = DeadNsSearch { page, all: &neighbours, dead_cuts: HashSet::new() };
        neighbours.dead_ends = search.find_dead_ns_records(servers);
        neighbours
    }

    /// The number of names.
    pub fn name_count(&self) -> usize {
        self.entries.len()
    }

    /// The entry with this index.
    pub fn get(&self, index: usize) -> Option<(&Owner, &S)> {
        self.entries.get(index).map(|entry| (&entry.owner, &entry.sets))
    }

    /// The index of the first name after this one.
    pub fn after(&self, owner: &Owner) -> usize {
        self.entries.partition_point(|entry| order::compare_owners(&entry.owner, owner).is_le())
    }

    /// Whether other software would refuse the zone because of the `nth` record of this type at an entry, given the
    /// other entries.
    pub fn refuse(&self, index: usize, rtype: RecordType, nth: usize) -> bool {
        rtype == RecordType::NS && self.dead_ends.contains(&(index, nth))
            || self.has_dname
                && self.get(index).is_some_and(|(owner, _)| self.is_below_dname(owner))
    }

    fn find_index(&self, owner: &Owner) -> Option<usize> {
        self.entries.binary_search_by(|entry| order::compare_owners(&entry.owner, owner)).ok()
    }

    fn type_flags_at(&self, owner: &Owner) -> RecordTypeFlags {
        self.find_index(owner)
            .map_or_else(RecordTypeFlags::default, |index| self.entries[index].kinds)
    }

    /// Whether a name lies below a DNAME, where no record is ever found (RFC 6672 section 2.4).
    fn is_below_dname(&self, owner: &Owner) -> bool {
        let stands = |above: Owner| {
            let kinds = self.type_flags_at(&above);
            kinds.has_dname && !kinds.has_ns
        };
        self.has_dname && ancestor_names(owner).any(stands)
    }

    /// Whether an entry exists at this name or below it.
    fn name_exists(&self, owner: &Owner) -> bool {
        let at = self
            .entries
            .partition_point(|entry| order::compare_owners(&entry.owner, owner).is_lt());
        self.get(at).is_some_and(|(there, _)| {
            let surplus = there.label_count().checked_sub(owner.label_count());
            surplus.is_some_and(|surplus| there.labels().skip(surplus).eq(owner.labels()))
        })
    }

    /// The types at the wildcard that answers for a name that does not exist (RFC 4592 section 3.3.1).
    fn wildcard_type_flags(&self, owner: &Owner) -> RecordTypeFlags {
        if self.name_exists(owner) {
            return RecordTypeFlags::default();
        }
        let encloser =
            ancestor_names(owner).find(|above| self.name_exists(above)).unwrap_or_default();
        let wildcard = [b"\x01*", encloser.wire()].concat();
        // A wildcard that would be too long has no entry.
        Owner::from_wire(&wildcard)
            .map_or_else(|_| RecordTypeFlags::default(), |owner| self.type_flags_at(&owner))
    }
}

/// The names above, the lowest first, without the page itself.
fn ancestor_names(owner: &Owner) -> impl Iterator<Item = Owner> {
    let parents = std::iter::successors(owner.parent(), Owner::parent);
    parents.take_while(|above| !above.is_apex())
}

/// A search for NS records that lead nowhere.
struct DeadNsSearch<'a, S> {
    page: &'a Name,
    all: &'a Neighbours<S>,
    /// Delegations (indices of entries) without a usable NS record.
    dead_cuts: HashSet<usize>,
}

/// Whether the server that an NS record names can be found.
enum NsTargetStatus {
    Found,
    Nowhere,
    /// It lies below the delegation at the entry with this index.
    Through(usize),
}

impl<S> DeadNsSearch<'_, S> {
    /// Checks every NS record. One whose server lies below a delegation is checked again when that
    /// delegation turns out to be useless.
    fn find_dead_ns_records(
        mut self,
        servers: &dyn Fn(&S) -> Vec<Name>,
    ) -> HashSet<(usize, usize)> {
        // Only servers within the page can be missing.
        let mut open: Vec<(usize, usize, Owner)> = Vec::new();
        let mut left: HashMap<usize, usize> = HashMap::new();
        let entries = self.all.entries.iter().enumerate();
        for (index, entry) in entries.filter(|(_, entry)| entry.kinds.has_ns) {
            let known = open.len();
            let targets = servers(&entry.sets);
            for (nth, target) in targets.iter().enumerate() {
                if let Ok(target) = target.relative_to(self.page) {
                    open.push((index, nth, target));
                }
            }
            if open.len() > known {
                left.insert(index, targets.len());
            }
        }
        let mut dead_ends = HashSet::new();
        let mut relying: HashMap<usize, Vec<(usize, usize, Owner)>> = HashMap::new();
        while let Some((index, nth, target)) = open.pop() {
            match self.check_ns_target(index, &target) {
                NsTargetStatus::Found => {}
                NsTargetStatus::Through(cut) => {
                    relying.entry(cut).or_default().push((index, nth, target));
                }
                NsTargetStatus::Nowhere => {
                    dead_ends.insert((index, nth));
                    let left = left.entry(index).or_default();
                    *left -= 1;
                    if *left == 0 {
                        self.dead_cuts.insert(index);
                        open.extend(relying.remove(&index).unwrap_or_default());
                    }
                }
            }
        }
        dead_ends
    }

    fn check_ns_target(&self, index: usize, target: &Owner) -> NsTargetStatus {
        if self.page.is_root() && target.wire() == server() {
            return NsTargetStatus::Found;
        }
        if self.all.is_below_dname(target) {
            return NsTargetStatus::Nowhere;
        }
        let cut = self.find_delegation_above(target);
        match cut {
            Some(cut) if cut != index => NsTargetStatus::Through(cut),
            _ if self.all.type_flags_at(target).has_address => NsTargetStatus::Found,
            None if self.all.wildcard_type_flags(target).has_address => NsTargetStatus::Found,
            _ => NsTargetStatus::Nowhere,
        }
    }

    /// The highest delegation above a name.
    fn find_delegation_above(&self, owner: &Owner) -> Option<usize> {
        let is_cut = |i: &usize| self.all.entries[*i].kinds.has_ns && !self.dead_cuts.contains(i);
        ancestor_names(owner).filter_map(|above| self.all.find_index(&above)).filter(is_cut).last()
    }
}

/// Whether other software would refuse a whole zone because of this record of an entry, whatever
/// the rest of the zone.
pub fn refused_alone(
    page: &Name,
    owner: &Owner,
    sets: &RecordSets,
    rtype: RecordType,
    data: &Rdata,
) -> bool {
    is_refused_given_ns(page, owner, sets.get(RecordType::NS).is_some(), rtype, data)
}

/// As [`refused_alone`], where it is known whether the entry has NS records.
pub(super) fn is_refused_given_ns(
    page: &Name,
    owner: &Owner,
    has_ns: bool,
    rtype: RecordType,
    data: &Rdata,
) -> bool {
    OBSOLETE_TYPES.contains(&rtype.0)
        // A zone with only some of its signatures is broken, and reading skips these records
        // anyway.
        || rtype.is_dnssec_made()
        || match rtype {
            // A delegation hides the DNAME beside it (RFC 6672 section 2.4).
            RecordType::DNAME => has_ns,
            // The parent holds a zone's DS (RFC 4035 section 2.4); Knot knows four digests.
            RecordType::DS => owner.is_apex() || !matches!(data.0.get(3), Some(1..=4)),
            // The root page's server has addresses of its own there.
            RecordType::CNAME => page.is_root() && owner.wire() == server(),
            // Without a key: BIND reads no such line, though RFC 4025 section 3.1 has it.
            RecordType::IPSECKEY => data.0.get(2) == Some(&0),
            // "No key" with a key after it (RFC 2535 section 3.1.2).
            RecordType::KEY => data.0.first().is_some_and(|flags| flags >> 6 == 3),
            _ => false,
        }
}

/// The names that the NS records of an entry point to.
pub fn servers_of(sets: &RecordSets) -> Vec<Name> {
    let records = sets.get(RecordType::NS).map_or(&[][..], |set| &set.rdata);
    records.iter().map(|data| Name::from_wire(&data.0).unwrap_or_else(|_| Name::root())).collect()
}

/// The generated name server of the root page, as the wire form of an owner.
pub fn server() -> &'static [u8] {
    apex::SERVER.strip_suffix(&[0]).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::{
        super::{read, write},
        *,
    };

    /// Owners and types of the records that are written as comments, for a page with these records.
    /// Read with its comments, the text gives the same page.
    fn marked(page: &str, lines: &[&str]) -> Vec<String> {
        let page = Name::parse(page).unwrap();
        let contents = read(lines.join("\n").as_bytes(), &page, &mut |_| {}).unwrap();
        let mut text = String::new();
        let entries = contents.entries.iter().map(|(owner, sets)| (owner.clone(), sets));
        write(&page, 1, entries, &mut text);
        let again = read(text.as_bytes(), &page, &mut |_| {}).unwrap();
        assert_eq!(again.entries, contents.entries, "{text}");
        let words = |line: &str| line.split('\t').map(str::to_owned).collect::<Vec<_>>();
        let lines =
            text.lines().filter_map(|line| line.strip_prefix(COMMENTED_RECORD_PREFIX)).map(words);
        lines.map(|words| format!("{} {}", words[0], words[3])).collect()
    }

    /// Checks that exactly the records whose lines begin with `!` are marked.
    fn check(page: &str, lines: &[&str]) {
        let plain: Vec<&str> = lines.iter().map(|line| line.trim_start_matches('!')).collect();
        let mut expect: Vec<String> = lines
            .iter()
            .filter_map(|line| line.strip_prefix('!'))
            .map(|line| line.split(' ').take(2).collect::<Vec<_>>().join(" "))
            .collect();
        let mut found = marked(page, &plain);
        expect.sort();
        found.sort();
        assert_eq!(found, expect, "{lines:?}");
    }

    #[test]
    fn a_record_is_judged_by_its_type_and_its_data() {
        check("ct", &["a A 192.0.2.1", "!c TYPE3 \\# 1 00", "!b TYPE19 \\# 2 0161"]);
        let digest = |len: usize| "11".repeat(len);
        check(
            "ct",
            &[
                &format!("!@ DS 1 8 2 {}", digest(32)),
                &format!("a DS 1 8 1 {}", digest(20)),
                &format!("b DS 1 8 4 {}", digest(48)),
                "!c DS 1 8 5 11",
                "!d DS 1 8 0 11",
            ],
        );
        check("ct", &["!a IPSECKEY 10 0 0 .", "b IPSECKEY 10 0 2 . AQNR"]);
        check("ct", &["!a KEY 49152 3 5 AQID", "b KEY 256 3 5 AQID", "c KEY 32768 3 5 AQID"]);
    }

    #[test]
    fn records_below_a_visible_dname_are_marked() {
        check("ct", &["d DNAME x.", "!a.d A 192.0.2.1", "!a.b.d A 192.0.2.1", "dd A 192.0.2.1"]);
        check("ct", &["!d DNAME x.", "d NS ns.x.", "a.d A 192.0.2.1"]);
        check("ct", &["d DNAME x.", "!a NS n.d", "!n.d A 192.0.2.1"]);
    }

    #[test]
    fn the_root_page_has_a_server_of_its_own() {
        check(".", &["!localhost CNAME x.", "a CNAME x.", "b NS localhost."]);
        check("ct", &["localhost CNAME x.", "!b NS localhost.ct."]);
    }

    #[test]
    fn a_delegation_leads_to_an_address_or_nowhere() {
        check(
            "ct",
            &["!a NS b", "c NS ns.other.", "d NS v4", "e NS v6", "v4 A 192.0.2.1", {
                "v6 AAAA 2001:db8::1"
            }],
        );
        // A delegation with its own glue, and one whose server below it has none.
        check("ct", &["a NS ns.a", "ns.a A 192.0.2.1", "!b NS ns.b", "ns.b TXT x"]);
        check("ct", &["!a NS b", "a NS c", "c A 192.0.2.1"]);
    }

    #[test]
    fn a_delegation_depends_on_the_one_it_leads_through() {
        check("ct", &["a NS ns.b", "b NS ns.other."]);
        check("ct", &["!a NS ns.b", "!b NS nowhere"]);
        check("ct", &["a NS ns.b", "!b NS nowhere", "b NS ns.other."]);
        // The useless delegation occludes nothing.
        check("ct", &["a NS ns.b", "!b NS nowhere", "ns.b A 192.0.2.1"]);
        check("ct", &["!z NS x.a", "!a NS x.b", "!b NS nowhere"]);
        check("ct", &["!a NS x.b", "!b NS x.c", "!c NS nowhere"]);
        // The highest delegation above a name is the one that counts.
        check("ct", &["!a NS x.y.b", "!b NS nowhere", "!y.b NS nowhere"]);
    }

    #[test]
    fn a_wildcard_stands_for_names_that_do_not_exist() {
        check("ct", &["a NS x.w", "*.w A 192.0.2.1"]);
        check("ct", &["a NS q.r", "* A 192.0.2.1"]);
        check("ct", &["a NS \\000x", "* A 192.0.2.1", "\\000y TXT x"]);
        check("ct", &["!a NS x.w", "*.w A 192.0.2.1", "x.w TXT x"]);
        check("ct", &["!a NS e", "* A 192.0.2.1", "y.e TXT x"]);
        check("ct", &["!a NS q.w", "* A 192.0.2.1", "*.w TXT x"]);
        check("ct", &["!a NS q.w", "* A 192.0.2.1", "w TXT x"]);
        check("ct", &["a NS q.w", "* TXT x", "*.w A 192.0.2.1", "w TXT x", "wx TXT x"]);
    }
}
