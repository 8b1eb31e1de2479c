//! Compares merged albums with their page, including the changes that are proposed and still open.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    client::{
        Client, ClientError, Result,
        pages::export,
        propose::{
            apply::DRAFT_OWNERS,
            diff::{Constraint, Difference, Differing},
        },
        signing,
    },
    features::music::{
        api::ProposedEntry,
        entries::{self, Entries},
        grouping::File,
        layout,
        merge::Merged,
    },
    id::Id,
    key::PublicKey,
    page::{
        entry::{RecordSet, RecordSets, data},
        name::{Name, Owner},
        rdata::Track,
        record::RecordType,
    },
    util::sort::Order as _,
};

/// A page as it will be when its open proposals of music are accepted.
pub struct Listing {
    pub name: Name,
    pub entries: Entries,
    /// The entries that depend on open proposals, with their ratified records.
    open: BTreeMap<Owner, (ProposedEntry, Vec<RecordSet>)>,
    /// The bytes that this node can still store.
    pub free_bytes: u64,
}

/// The changes to propose.
#[derive(Default)]
pub struct Changes {
    /// The changed entries of each album. Albums with fewer entries come first, so that a box does not hold up the rest.
    pub albums: Vec<Vec<Differing>>,
    /// Entries that open proposals change in exactly this way. The user's vote goes to these proposals.
    pub equal: Vec<Differing>,
    /// Open proposals that have the files, and more.
    pub including: Vec<Id>,
    /// Open proposals of other participants that the changes depend on.
    pub awaited: Vec<Id>,
}

impl Listing {
    /// Reads a page. Proposals that `user` has rejected are left out.
    pub fn read(client: &mut Client, page: &str, user: &PublicKey) -> Result<Listing> {
        let contents = export::contents(client, page)?;
        let entries = contents.entries.into_iter().collect();
        let mut listing =
            Listing { name: contents.name, entries, open: BTreeMap::new(), free_bytes: 0 };
        loop {
            let after = listing.open.keys().next_back().cloned();
            let part =
                client.call(crate::features::music::calls::proposed(page, user.raw(), after))?;
            listing.free_bytes = part.free_bytes;
            for mut entry in part.entries {
                let sets = std::mem::take(&mut entry.sets);
                let ratified = listing.entries.insert(entry.owner.clone(), sets);
                listing.open.insert(entry.owner.clone(), (entry, ratified.unwrap_or_default()));
            }
            if !part.has_more {
                return Ok(listing);
            }
        }
    }

    /// Compares the page with the albums that `groups` of files were merged into. `own` has the contents of the user's
    /// files and pictures.
    pub fn changes(&self, albums: &[Merged], groups: &[Vec<File>], own: &BTreeSet<Id>) -> Changes {
        let mut changes = Changes::default();
        for entries in entries::write(&self.entries, albums, groups) {
            let mut changed = Vec::new();
            for (owner, after) in entries {
                let before = self.entries.get(&owner).cloned().unwrap_or_default();
                let open = self.open.get(&owner);
                if before != after {
                    changes.awaited.extend(open.iter().flat_map(|(open, _)| &open.by_others));
                    changed.push(Differing { owner, before, after });
                } else if let Some((open, ratified)) = open {
                    let is_single = open.by_user.len() + open.by_others.len() == 1;
                    if is_single && (open.by_others.is_empty() || adds_only(own, ratified, &after))
                    {
                        changes.equal.push(Differing { owner, before: ratified.clone(), after });
                    } else {
                        changes.including.extend(open.by_user.iter().chain(&open.by_others));
                    }
                }
            }
            changes.albums.extend((!changed.is_empty()).then_some(changed));
        }
        changes.albums.order_by_key(Vec::len);
        changes
    }

    /// Binds each change to the version of its entry that it was made from, so that it cannot overwrite a later change.
    pub fn difference(
        &self,
        client: &mut Client,
        page: &str,
        user: &PublicKey,
        changes: Changes,
    ) -> Result<Difference> {
        let mut difference = Difference::default();
        let equal = changes.equal.into_iter().map(|entry| vec![entry]);
        let albums = equal.chain(changes.albums).enumerate();
        let all: Vec<(usize, Differing)> =
            albums.flat_map(|(n, album)| album.into_iter().map(move |entry| (n, entry))).collect();
        for part in all.chunks(DRAFT_OWNERS) {
            let owners = part.iter().map(|(_, entry)| entry.owner.clone()).collect();
            let draft = signing::drafted(client, page, user, owners, 0)?;
            for ((group, entry), (version, sets)) in part.iter().zip(draft.entries) {
                let owner = &entry.owner;
                RecordSets::admit(entry.after.clone(), owner, &self.name).map_err(|why| {
                    ClientError::refused(format!("the album cannot be listed at `{owner}`\n{why}"))
                })?;
                let (parent, earlier) = match self.open.get(owner) {
                    _ if sets == entry.before => (version, Vec::new()),
                    Some((open, ratified)) if sets == *ratified => {
                        (open.last, open.by_user.clone())
                    }
                    _ => {
                        return Err(ClientError::refused(format!(
                            "nothing was proposed, because `{owner}` has just changed\nAdd the music again"
                        )));
                    }
                };
                let constraint = Constraint { group: *group, parent, earlier };
                difference.constraints.insert(owner.clone(), constraint);
            }
        }
        difference.entries = all.into_iter().map(|(_, entry)| entry).collect();
        Ok(difference)
    }
}

/// Whether a change adds nothing but the contents `own` to an entry.
fn adds_only(own: &BTreeSet<Id>, before: &[RecordSet], after: &[RecordSet]) -> bool {
    let tracks = |sets: &[RecordSet]| -> Vec<Track> {
        data(sets, RecordType::TRACK).filter_map(Track::from_rdata).collect()
    };
    let (old, new) = (tracks(before), tracks(after));
    layout::entry(before, Vec::new()) == layout::entry(after, Vec::new())
        && new.iter().all(|track| own.contains(&track.content) || old.contains(track))
        && old.iter().all(|track| new.iter().any(|kept| kept.content == track.content))
}
