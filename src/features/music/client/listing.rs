//! Compares merged albums with their page, including the changes that are proposed and still open.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{message::message, sort::CompactSort},
};
use djdns_client::{
    Client, ClientError, Result,
    pages::export,
    propose::{diff::EntryDiff, plan::NameEdit},
};
use djdns_page::{
    entry::{RecordSet, rdata_for_type},
    name::{Name, Owner},
    rdata::Track,
    record::RecordType,
};

use crate::{
    api::ProposedEntry,
    entries,
    entries::RecordsByName,
    grouping::AlbumFile,
    identity, layout,
    merge::{MergedAlbum, merge_into_albums},
};

/// A page as it will be when its open proposals of music are accepted.
pub(crate) struct ProjectedPage {
    pub name: Name,
    pub entries: RecordsByName,
    /// The entries that depend on open proposals, with their ratified records.
    open: BTreeMap<Owner, (ProposedEntry, Vec<RecordSet>)>,
    /// The bytes that this node can still store.
    pub free_bytes: u64,
}

/// The changes to propose.
#[derive(Default)]
pub(crate) struct AlbumChangeSet {
    /// The changed entries of each album. Albums with fewer entries come first, so that a box does not hold up the rest.
    pub albums: Vec<Vec<EntryDiff>>,
    /// Entries that open proposals change in exactly this way. The user's vote goes to these proposals.
    pub equal: Vec<EntryDiff>,
    /// Open proposals that have the files, and more.
    pub including: Vec<Id>,
    /// Open proposals of other participants that the changes depend on.
    pub awaited: Vec<Id>,
}

impl ProjectedPage {
    /// Reads a page. Proposals that `user` has rejected are left out.
    pub(crate) fn read(client: &mut Client, page: &str, user: &PublicKey) -> Result<ProjectedPage> {
        let contents = export::fetch_all_records(client, page)?;
        let entries = contents.entries.into_iter().collect();
        let mut listing =
            ProjectedPage { name: contents.name, entries, open: BTreeMap::new(), free_bytes: 0 };
        loop {
            let after = listing.open.keys().next_back().cloned();
            let part = client.call(crate::calls::ListProposedMusic {
                page: page.to_owned(),
                user: user.raw(),
                after,
            })?;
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

    /// The entries without the open proposals.
    pub(crate) fn served_entries(&self) -> RecordsByName {
        let mut entries = self.entries.clone();
        for (owner, (_, ratified)) in &self.open {
            entries.insert(owner.clone(), ratified.clone());
        }
        entries
    }

    /// Forgets the open proposals for each entry, unless they are to be kept.
    pub(crate) fn retain_proposals(&mut self, is_kept: &dyn Fn(&ProposedEntry) -> bool) {
        for (owner, (_, ratified)) in self.open.extract_if(.., |_, (open, _)| !is_kept(open)) {
            self.entries.insert(owner, ratified);
        }
    }

    /// Merges groups of files into the listed albums, whose songs keep their ids.
    pub(crate) fn merge_files(&self, groups: &[Vec<AlbumFile>]) -> Vec<MergedAlbum> {
        let listed = entries::read_rewritable_albums(&self.entries);
        let mut albums = merge_into_albums(listed.clone(), groups);

        let by_entry: BTreeMap<_, _> =
            listed.iter().map(|album| (album.owners.first().cloned(), &album.items[..])).collect();
        for MergedAlbum { album, .. } in &mut albums {
            let old = by_entry.get(&album.owners.first().cloned()).copied().unwrap_or_default();
            identity::inherit_song_identities(old, album);
        }
        albums
    }

    /// Compares the page with the albums that `groups` of files were merged into. `own` has the contents of the user's
    /// files and pictures.
    pub(crate) fn compute_changes(
        &self,
        albums: &[MergedAlbum],
        groups: &[Vec<AlbumFile>],
        own: &BTreeSet<Id>,
    ) -> AlbumChangeSet {
        let mut changes = AlbumChangeSet::default();
        for entries in entries::build_album_records(&self.entries, albums, groups) {
            let mut changed = Vec::new();
            for (owner, after) in entries {
                let before = self.entries.get(&owner).cloned().unwrap_or_default();
                let open = self.open.get(&owner);
                if before != after {
                    changes.awaited.extend(open.iter().flat_map(|(open, _)| &open.by_others));
                    changed.push(EntryDiff { owner, before, after });
                } else if let Some((open, ratified)) = open {
                    let is_single = open.by_user.len() + open.by_others.len() == 1;
                    if is_single
                        && (open.by_others.is_empty()
                            || adds_only_own_contents(own, ratified, &after))
                    {
                        changes.equal.push(EntryDiff { owner, before: ratified.clone(), after });
                    } else {
                        changes.including.extend(open.by_user.iter().chain(&open.by_others));
                    }
                }
            }
            changes.albums.extend((!changed.is_empty()).then_some(changed));
        }
        changes.albums.sort_compact_by_cached_key(Vec::len);
        changes
    }

    /// The edits for the plan. The entries of an album are proposed together.
    pub(crate) fn build_name_edits(&self, changes: AlbumChangeSet) -> Vec<NameEdit<'static>> {
        let equal = changes.equal.into_iter().map(|entry| vec![entry]);

        let mut edits = Vec::new();
        for (group, album) in equal.chain(changes.albums).enumerate() {
            for entry in album {
                // Tracks that are added to another participant's proposed album wait for that proposal.
                let open = self.open.get(&entry.owner);
                let awaited = open.filter(|(open, ratified)| {
                    !open.by_others.is_empty() && entry.before != *ratified
                });
                let after = awaited.map(|(open, _)| (open.last, entry.before.clone()));

                let ratified = open.map_or(&entry.before, |(_, ratified)| ratified).clone();
                let edit = NameEdit::new(entry.owner.clone(), move |sets| {
                    replace_music(&entry, &ratified, sets)
                });
                edits.push(NameEdit { group: Some(group), after, ..edit });
            }
        }
        edits
    }
}

/// Gives a name the music of `entry`, unless that would overwrite music which was added since the page was read.
fn replace_music(
    entry: &EntryDiff,
    ratified: &[RecordSet],
    sets: &mut Vec<RecordSet>,
) -> Result<()> {
    let music = |sets: &[RecordSet]| -> Vec<RecordSet> {
        sets.iter().filter(|set| set.rtype.is_music()).cloned().collect()
    };

    if ![music(ratified), music(&entry.before), music(&entry.after)].contains(&music(sets)) {
        let owner = &entry.owner;
        return Err(ClientError::refused(
            message!("nothing was proposed, because `{owner}` has just changed")
                .step("Add the music again"),
        ));
    }

    sets.retain(|set| !set.rtype.is_music());
    sets.extend(music(&entry.after));
    sets.sort_compact_by_key(|set| set.rtype);
    Ok(())
}

/// Whether a change adds nothing but the contents `own` to an entry.
fn adds_only_own_contents(own: &BTreeSet<Id>, before: &[RecordSet], after: &[RecordSet]) -> bool {
    let tracks = |sets: &[RecordSet]| -> Vec<Track> {
        rdata_for_type(sets, RecordType::TRACK).filter_map(Track::from_rdata).collect()
    };
    let old = tracks(before);
    let new = tracks(after);
    layout::replace_music_records(before, Vec::new())
        == layout::replace_music_records(after, Vec::new())
        && new.iter().all(|track| own.contains(&track.content) || old.contains(track))
        && old.iter().all(|track| new.iter().any(|kept| kept.content == track.content))
}
