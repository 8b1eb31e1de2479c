//! Indexes over all pages of a node, so that a command about one page does not visit the other pages.

use std::collections::{BTreeMap, BTreeSet, VecDeque, btree_map::Entry};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Tick,
};
use djdns_governance::{Governance, statement::Statement};
use djdns_page::name::Name;
use imbl::OrdSet;

use super::Node;
use crate::limits::NODES_SOUGHT_FOR;

/// The pages by name, the new pages, and the names of participants.
#[derive(Default)]
pub struct PageDirectory {
    pages: BTreeMap<Id, PageIndexEntry>,
    by_name: BTreeSet<(Name, Id)>,
    /// Pages that were added less than [`NODES_SOUGHT_FOR`] ago.
    new_pages: OrdSet<Id>,
    /// The same pages, oldest first, with the time of their arrival.
    arrivals: VecDeque<(Tick, Id)>,
    /// The names that participants give themselves, and on which page.
    people: BTreeSet<(RawKey, String, Id)>,
    /// Pages that have changed since their participants' names were read.
    changed: BTreeSet<Id>,
}

/// The index entries of one page.
struct PageIndexEntry {
    name: Name,
    people: Vec<(RawKey, String)>,
}

impl PageDirectory {
    /// Notes a new or changed page.
    pub fn put(&mut self, id: Id, name: &Name, now: Tick) {
        self.changed.insert(id);
        self.expire_new_pages(now);
        if let Entry::Vacant(entry) = self.pages.entry(id) {
            entry.insert(PageIndexEntry { name: name.clone(), people: Vec::new() });
            self.by_name.insert((name.clone(), id));
            self.new_pages.insert(id);
            self.arrivals.push_back((now, id));
        }
    }

    /// Removes a page from all indexes.
    pub fn remove(&mut self, id: &Id) {
        self.set_participant_names(id, Vec::new());
        let Some(listed) = self.pages.remove(id) else { return };
        self.by_name.remove(&(listed.name, *id));
        self.changed.remove(id);
        if self.new_pages.remove(id).is_some() {
            self.arrivals.retain(|(_, page)| page != id);
        }
    }

    /// The pages with this name, in the order of their ids.
    pub fn pages_named<'a>(&'a self, name: &'a Name) -> impl Iterator<Item = &'a Id> {
        let rest = self.by_name.range((name.clone(), Id::ZERO)..);
        rest.take_while(move |(other, _)| other == name).map(|(_, id)| id)
    }

    fn expire_new_pages(&mut self, now: Tick) {
        while let Some((since, id)) = self.arrivals.front()
            && now.since(*since) >= NODES_SOUGHT_FOR
        {
            self.new_pages.remove(id);
            self.arrivals.pop_front();
        }
    }

    fn set_participant_names(&mut self, id: &Id, people: Vec<(RawKey, String)>) {
        let Some(listed) = self.pages.get_mut(id) else { return };
        if listed.people == people {
            return;
        }
        for (key, name) in std::mem::replace(&mut listed.people, people) {
            self.people.remove(&(key, name, *id));
        }
        self.people.extend(listed.people.iter().map(|(key, name)| (*key, name.clone(), *id)));
    }

    /// The first name, in alphabetical order, that a participant gives itself on any page.
    fn participant_name(&self, key: RawKey) -> Option<&str> {
        let (found, name, _) = self.people.range((key, String::new(), Id::ZERO)..).next()?;
        (*found == key).then_some(name)
    }
}

impl Node {
    /// Pages that this process has had for less than [`NODES_SOUGHT_FOR`].
    ///
    /// The nodes of their participants may not be connected yet.
    pub fn recently_added_pages(&self) -> OrdSet<Id> {
        let directory = &mut self.lock_state().directory;
        directory.expire_new_pages(self.tick());
        directory.new_pages.clone()
    }

    /// The participants of a page that give themselves a name, on this page or on another page.
    pub fn named_participants(&self, page: &Governance) -> Vec<(PublicKey, String)> {
        let mut state = self.lock_state();
        for id in std::mem::take(&mut state.directory.changed) {
            let people = state.page(&id).map_or_default(chosen_names);
            state.directory.set_participant_names(&id, people);
        }
        let named =
            |key: &PublicKey| Some((*key, state.directory.participant_name(key.raw())?.to_owned()));
        let roster = page.page().roster().iter();
        roster.filter_map(|(key, _)| named(key)).collect()
    }
}

/// The names that the participants of a page give themselves there.
fn chosen_names(page: &Governance) -> Vec<(RawKey, String)> {
    let presences = page.presences().filter_map(Statement::as_presence);
    presences
        .filter_map(|presence| Some((presence.participant, presence.name()?.to_owned())))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removed_page_leaves_every_index() {
        let [one, two] = [1, 2].map(|n| Id::from_bytes([n; 32]));
        let club = Name::parse("club").unwrap();
        let ann = RawKey([7; 32]);
        let mut directory = PageDirectory::default();
        for (id, name) in [(one, "ann"), (two, "anna")] {
            directory.put(id, &club, Tick::START);
            directory.set_participant_names(&id, vec![(ann, name.to_owned())]);
        }
        assert!(directory.pages_named(&club).eq([&one, &two]));
        assert_eq!(directory.pages_named(&Name::root()).count(), 0);
        assert_eq!(directory.participant_name(ann), Some("ann"));
        assert_eq!(directory.participant_name(RawKey([6; 32])), None);
        directory.remove(&one);
        assert!(directory.pages_named(&club).eq([&two]));
        assert_eq!(directory.participant_name(ann), Some("anna"));
        directory.remove(&two);
        assert!(directory.pages.is_empty() && directory.people.is_empty());
        assert!(directory.arrivals.is_empty() && directory.changed.is_empty());
    }

    #[test]
    fn a_change_does_not_make_a_page_new_again() {
        let id = Id::ZERO;
        let limit = NODES_SOUGHT_FOR.as_millis() as u64;
        let mut directory = PageDirectory::default();
        for (ticks, is_new) in [(5, true), (4 + limit, true), (5 + limit, false)] {
            directory.put(id, &Name::root(), Tick(ticks));
            assert_eq!(directory.new_pages.contains(&id), is_new, "{ticks}");
        }
    }
}
