//! Gives the names of a list their places in a page, and finds the public domain in which most of them end.

use std::{collections::BTreeMap, iter::successors};

use djdns_page::{
    icann,
    name::{Name, Owner},
};

use crate::pages::file_format::is_reverse_zone;

/// The endings of a home network's names. The page's name takes their place.
const LOCAL_SUFFIXES: [&str; 7] =
    ["home.arpa", "fritz.box", "lan", "local", "home", "internal", "localdomain"];
/// No home network uses these top-level domains as its own ending.
const PUBLIC_TLDS: [&str; 3] = ["com.", "net.", "org."];

/// The endings that a page's name replaces.
pub(super) struct SuffixMapping<'a> {
    pub page: &'a Name,
    /// The ending that the user has chosen, besides the local endings.
    pub chosen: Option<Name>,
}

impl SuffixMapping<'_> {
    /// `None` for a name outside of the page.
    pub(crate) fn map_to_page_name(&self, name: &Name) -> Option<Owner> {
        if let Ok(owner) = name.relative_to(self.page) {
            return Some(owner);
        }
        if let Some(owner) = self.chosen.as_ref().and_then(|ending| name.relative_to(ending).ok()) {
            return Some(owner);
        }
        if is_reverse_zone(self.page) {
            return None;
        }

        for ending in LOCAL_SUFFIXES {
            if let Ok(owner) = Name::parse(ending).and_then(|ending| name.relative_to(&ending))
                && !owner.is_apex()
            {
                return Some(owner);
            }
        }

        let is_public = name.labels().skip(1).last().is_some_and(icann::is_delegated);
        name.relative_to(&Name::root()).ok().filter(|_| !is_public)
    }
}

/// A public domain in which names of a list end.
pub(crate) struct CommonSuffix {
    pub ending: Name,
    /// The number of these names.
    pub count: usize,
    /// One of these names, and what it would become.
    pub example: (Name, Name),
}

impl CommonSuffix {
    /// The longest ending that the most of the left-out names share. A single name counts only if the list has no other name.
    pub(super) fn find(left_out: &[&Name], has_others: bool, page: &Name) -> Option<CommonSuffix> {
        if is_reverse_zone(page) {
            return None;
        }

        // For each ending: the number of names below it, and the first of them.
        let mut endings: BTreeMap<Name, (usize, &Name)> = BTreeMap::new();
        for name in left_out.iter().filter(|name| !is_reverse_zone(name)) {
            let is_short = name.labels().count() == 2;
            for ending in successors(name.parent(), Name::parent) {
                // `nas.box` may end in `box`, but `nas.example.de` does not end in `de`.
                let is_candidate = match ending.labels().count() {
                    0 => false,
                    1 => is_short && !PUBLIC_TLDS.contains(&ending.to_string().as_str()),
                    _ => true,
                };
                if is_candidate {
                    endings.entry(ending).or_insert((0, *name)).0 += 1;
                }
            }
        }
        for name in left_out {
            if let Some((count, _)) = endings.get_mut(*name) {
                *count += 1;
            }
        }

        let rank =
            |(ending, (count, _)): &(Name, (usize, &Name))| (*count, ending.labels().count());
        let (ending, (count, first)) = endings.into_iter().max_by_key(rank)?;
        if count < 2 && has_others {
            return None;
        }
        let renamed = first.relative_to(&ending).and_then(|owner| owner.at(page)).ok()?;
        Some(CommonSuffix { ending, count, example: (first.clone(), renamed) })
    }
}
