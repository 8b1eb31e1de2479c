//! Answers requests about albums: their tracks, and the open proposals that list music.

use std::{collections::BTreeMap, time::Duration};

use djdns_base::{id::Id, key::RawKey, util::sort::CompactSort};
use djdns_governance::{
    Governance, Proposal, State,
    ballot::Choice,
    operation::{Change, Register},
};
use djdns_handlers::{Api, limits::CONTROL_PART_BYTES};
use djdns_page::{name::Owner, record::RecordType};
use djdns_store::content::{ContentStore, Pin};

use crate::{
    api::{Album, ProposedEntry, ProposedMusic, Track, TrackState, catalog::DiscTitle},
    library::{AlbumRelease, Song},
};

pub(super) fn report_album(api: Api<'_>, album: &AlbumRelease) -> Album {
    let titled = |(disc, title): &(u32, String)| DiscTitle { disc: *disc, title: title.clone() };
    Album {
        id: album.id,
        page: album.page.to_string(),
        title: album.title.clone(),
        artist: album.artist.clone(),
        date: album.date.clone(),
        cover: album.cover,
        names: album.owners.clone(),
        tracks: album.songs.iter().map(|song| report_track(api, song)).collect(),
        artists: album.artists.clone(),
        genres: album.genres.clone(),
        is_compilation: album.is_compilation,
        added: album.added,
        disc_titles: album.disc_titles.iter().map(titled).collect(),
    }
}

fn report_track(api: Api<'_>, song: &Song) -> Track {
    let track = &song.track;
    Track {
        title: track.title.clone(),
        artist: track.artist.clone(),
        duration: Duration::from_secs(track.duration.into()),
        size: track.size,
        media_type: track.media_type.clone(),
        hash: track.content,
        state: find_track_state(api, &track.content),
        disc: song.disc,
        number: song.number,
        side: song.side.clone(),
        artists: song.artists.clone(),
        genres: song.genres.clone(),
        file_name: String::new(),
    }
}

fn find_track_state(api: Api<'_>, content: &Id) -> TrackState {
    let held = api.node.content().ok().and_then(|store| store.get(content));
    let is_coming = || api.peers().is_some_and(|peers| peers.transfer(content).is_some());
    match held.map(|held| held.pin) {
        Some(Pin::None | Pin::Task) => TrackState::Stored,
        Some(Pin::Person) => TrackState::Pinned,
        Some(Pin::Copy) => TrackState::Copy,
        None if is_coming() => TrackState::Fetching,
        None => TrackState::Absent,
    }
}

/// The entries after `after` whose music open proposals would change.
pub(crate) fn list_proposed_entries(
    page: &Governance,
    store: &ContentStore,
    user: &RawKey,
    after: Option<&Owner>,
) -> ProposedMusic {
    let mut open: BTreeMap<&Owner, Vec<&Proposal>> = BTreeMap::new();
    for proposal in page.proposals() {
        if let Change::SetEntry(set) = &proposal.operation().change
            && after.is_none_or(|after| set.owner > *after)
            && is_base_for_next_change(page, proposal, &set.owner, user)
        {
            open.entry(&set.owner).or_default().push(proposal);
        }
    }
    let mut entries = Vec::new();
    let mut bytes = 0;
    let mut chains =
        open.into_iter().filter_map(|(owner, open)| follow_proposal_chain(page, owner, open, user));
    while bytes < CONTROL_PART_BYTES
        && let Some(entry) = chains.next()
    {
        let data = entry.sets.iter().flat_map(|set| &set.rdata);
        bytes += data.map(|data| data.0.len()).sum::<usize>();
        entries.push(entry);
    }
    let free_bytes = store.available_bytes(Pin::Person.evictable_priority(), 0);
    ProposedMusic { entries, has_more: chains.next().is_some(), free_bytes }
}

/// Whether the user's next change of music builds on this proposal: it is open, the user has not rejected it, and it lists
/// an album or is the user's own removal of an album.
fn is_base_for_next_change(
    page: &Governance,
    proposal: &Proposal,
    owner: &Owner,
    user: &RawKey,
) -> bool {
    let has_album = proposal.sets().is_some_and(|sets| sets.get(RecordType::ALBUM).is_some());
    let is_own = proposal.statement().author().raw() == *user;
    let mut own_ballots = proposal.cast().filter(|(voter, _)| voter.raw() == *user);
    (has_album || is_own && page.ratified(owner).0.get(RecordType::ALBUM).is_some())
        && matches!(page.state(proposal), State::Open | State::Waiting)
        && !page.is_abandoned(proposal)
        && !own_ballots.any(|(_, cast)| cast.choice == Choice::Reject)
}

/// Follows open proposals from the ratified version of an entry. Among rivals, the user's own comes first.
fn follow_proposal_chain(
    page: &Governance,
    owner: &Owner,
    mut open: Vec<&Proposal>,
    user: &RawKey,
) -> Option<ProposedEntry> {
    let is_own = |proposal: &Proposal| proposal.statement().author().raw() == *user;
    open.sort_compact_by_cached_key(|proposal| (!is_own(proposal), proposal.statement().id()));
    let mut last = page.version(&Register::Entry(owner.clone()));
    let mut by_user = Vec::new();
    let mut by_others = Vec::new();
    let mut sets = None;
    while let Some(next) = open.iter().find(|next| next.operation().change.parent() == last) {
        last = next.statement().id();
        if is_own(next) { &mut by_user } else { &mut by_others }.push(last);
        sets = next.sets();
    }
    let sets = sets?.as_slice().to_vec();
    Some(ProposedEntry { owner: owner.clone(), sets, last, by_user, by_others })
}
