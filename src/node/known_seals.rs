//! The known seals that the user and the links give for pages, and how the stored copies relate to them (T9).
//!
//! A known seal leaves these risks, besides those in `docs/reference/security.md`:
//!
//! - A parent that has seen only a former founder's history cannot tell that it is false, if the link still has a seal under which she
//!   decided. It may then approve her newer seal.
//! - The nodes that sign a seal choose its date. If they date it back, the seven days in which a rival of former keys is a fork (T4)
//!   are over at once. An early date also makes lent votes last longer.
//!
//! A false seal in a link does not mislead a reader who has chosen the subpage herself.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{
    failure::Failure,
    limits::FOLLOW_POLICIES_MAX,
    trust::{TrustFault, TrustProblem},
};
use djdns_base::{id::Id, time::Timestamp};
use djdns_governance::{
    known_seal::{KnownSeal, KnownSealAgreement, has_former_quorum},
    seal::SealRecord,
};
use djdns_page::{Roll, name::Name, record::PageLink};
use djdns_store::{Cursor, files};

use super::{
    Node, NodeState,
    history::holes::last_snapshot_seal,
    links::pages_above,
    log::replay::{NOTE, Note},
    name_path::{label_below_page, next_link_towards},
    retention::choice::PageChooser,
    sentence,
};

pub mod recall;
pub(super) mod table;

use table::PageKnownSeals;

/// The comparisons that are remembered for a page (choice: the seals of its link and of a few invitations).
const COMPARISONS_MAX: usize = 4;

/// The seal that this machine names for a page in invitations and links.
pub fn advertised_seal(node: &Node, page: &Id) -> Option<KnownSeal> {
    node.page(page).filter(|page| !page.page().is_demonstration())?;
    node.ladder(page)?.known_seal()
}

/// The seal from which a page has to be proved before it is stored. The user's seal overrides the link's, as an anchor does (T2).
pub fn required_seal(state: &NodeState, page: &Id, name: &Name) -> Option<KnownSeal> {
    let row = state.known_seals.row(page);
    let stored = state.pages.get(page);
    let is_damaged = stored.is_some_and(|stored| stored.recovery.is_damaged_or_in_repair());
    let given = if is_damaged { row.repair_floor() } else { row.required };
    if given.is_some() || state.anchors.get(name) == Some(page) {
        return given;
    }

    let link =
        pages_above(state, name).pop().and_then(|parent| next_link_towards(state, &parent, name));
    match link.filter(|link| link.page == *page) {
        Some(link) => KnownSeal::in_link(&link.beacons),
        // The parent may have been removed during the search.
        None => stored?.unproved.as_ref().map(|(_, known)| *known),
    }
}

/// [`required_seal`] for a bundle. The parents in a tree's file arrive before the user trusts the top page, so they count too.
pub(super) fn required_seal_for_bundle(
    state: &NodeState,
    page: &Id,
    name: &Name,
) -> Option<KnownSeal> {
    let required = required_seal(state, page, name);
    if required.is_some() || state.anchors.get(name) == Some(page) {
        return required;
    }

    let above = name.parent()?;
    let parents = state.pages_named(&above).map(|parent| parent.page().id());
    let mut imported =
        parents.filter(|id| state.pages.get(id).is_some_and(|parent| !parent.is_fetched));
    imported.find_map(|parent| seal_in_link(next_link_towards(state, &parent, name)?, page))
}

/// The known seal in the sealed link to a stored page. A text that is not final replaces no copy.
pub fn seal_in_sealed_link(state: &NodeState, page: &Id) -> Option<KnownSeal> {
    let name = state.page_name(page)?;
    let parent = pages_above(state, name).pop()?;

    let link = match state.page(&parent) {
        Some(whole) => {
            whole.page().entry(&label_below_page(whole.page().name(), name)?)?.sets.page_link()
        }
        None => next_link_towards(state, &parent, name),
    };
    seal_in_link(link?, page)
}

/// The served link of a parent to a stored page.
pub fn served_link(state: &NodeState, parent: &Id, page: &Id) -> Option<PageLink> {
    next_link_towards(state, parent, state.page_name(page)?).filter(|link| link.page == *page)
}

fn seal_in_link(link: PageLink, page: &Id) -> Option<KnownSeal> {
    KnownSeal::in_link(&link.beacons).filter(|_| link.page == *page)
}

/// The known seals with which a stored copy has to be compared.
pub fn seals_to_compare(node: &Node, page: &Id) -> Vec<KnownSeal> {
    let state = node.lock_state();
    if state.page_name(page).is_none() {
        return Vec::new();
    }

    // The page may have been fetched while the file with its required seal was lost.
    let row = state.known_seals.row(page);
    let mut seals = Vec::new();
    for known in
        [row.offered, seal_in_sealed_link(&state, page), row.repair_floor()].into_iter().flatten()
    {
        if !seals.contains(&known) {
            seals.push(known);
        }
    }
    seals
}

/// Whether a reader would accept the export of a subpage below its parent. True also if the subpage is not stored whole.
pub fn export_proves_link(node: &Node, parent: &Id, page: &Id, is_snapshot: bool) -> bool {
    let known =
        served_link(&node.lock_state(), parent, page).and_then(|link| seal_in_link(link, page));
    let Some((known, ladder)) = known.zip(node.ladder(page)) else { return true };

    if is_snapshot {
        known.position_in(&ladder.build_snapshot_ladder()).is_some()
    } else {
        is_proved_locally(node, page, known)
    }
}

/// When the log of a page was begun or last shortened.
pub fn log_created_at(node: &Node, page: &Id) -> Option<Timestamp> {
    let (records, _) = node.store.read_change(page, Cursor::START).ok()??;
    let note = records.iter().find(|record| record.kind == NOTE)?;
    Some(Timestamp(Note::read(&note.bytes)?.time))
}

/// Whether this machine knows another history that branches off above a height, and on which the user has not decided.
pub fn has_rival_above(node: &Node, page: &Id, height: u64) -> bool {
    let forks = node.lock_state().forks_of(page);
    let mut ignored = forks.ignored_rivals().iter().filter(|(_, is_dismissed)| !is_dismissed);
    let has_ignored = ignored
        .any(|(rival, _)| rival.seal.height > height && forks.decided(rival.seal.height).is_none());

    has_ignored
        || forks.is_open()
        || seals_to_compare(node, page).into_iter().any(|known| is_contradicted(node, page, known))
}

fn is_contradicted(node: &Node, page: &Id, known: KnownSeal) -> bool {
    compare_with_stored_copy(node, page, known) == Some(KnownSealAgreement::Contradicts)
        || has_other_seal(node, page, known)
}

/// Whether the stored copy itself shows that its newest seal is proved from a seal.
pub fn is_proved_locally(node: &Node, page: &Id, known: KnownSeal) -> bool {
    if let Some(copy) = node.light_copy(page) {
        return copy.seal.is_proved_from(known);
    }
    let Some(ladder) = node.ladder(page) else { return false };

    // A log has the record of a seal only if the page was at that seal, and went on from there.
    let logged = || SealRecord::decode(&node.store.find_in(page, &known.id).ok()??.bytes).ok();
    ladder.can_prove_seal(known)
        || logged().is_some_and(|record| record.seal.height == known.height)
}

/// Whether the stored history has another seal at that height. Without a peer's proof, either may be false.
pub fn has_other_seal(node: &Node, id: &Id, known: KnownSeal) -> bool {
    let Some(page) = node.page(id).filter(|page| page.page().height() >= known.height) else {
        return false;
    };

    match page.seal_at(known.height) {
        Some(own) => own.seal != known.id,
        None => last_snapshot_seal(node, id).is_none() && !is_proved_locally(node, id, known),
    }
}

/// How the stored copy relates to a seal. `None` if peers have to be asked.
pub fn compare_with_stored_copy(
    node: &Node,
    page: &Id,
    known: KnownSeal,
) -> Option<KnownSealAgreement> {
    if is_proved_locally(node, page, known) {
        return Some(KnownSealAgreement::Agrees);
    }

    let state = node.lock_state();
    let mut compared = state.known_seals.compared.get(page)?.iter();
    compared.find(|(seal, _)| *seal == known).map(|(_, agreement)| *agreement)
}

/// Remembers the result of a comparison until the copy is removed or the node stops.
pub fn cache_agreement(
    state: &mut NodeState,
    page: &Id,
    known: KnownSeal,
    agreement: KnownSealAgreement,
) {
    if state.page_name(page).is_none() {
        return;
    }

    let compared = state.known_seals.compared.entry(*page).or_default();
    compared.retain(|(seal, _)| *seal != known);
    compared.insert(0, (known, agreement));
    compared.truncate(COMPARISONS_MAX);
}

/// Sets or removes the user's known seal of a page, durably.
pub fn set_required_seal(node: &Node, page: &Id, known: Option<KnownSeal>) -> Result<(), Failure> {
    save_row(
        node,
        &mut node.lock_state(),
        page,
        PageKnownSeals { required: known, ..PageKnownSeals::default() },
    )
}

/// Stores a seal from which the stored copy is proved, unless a later seal is stored.
pub fn store_confirmed_seal(node: &Node, page: &Id, known: KnownSeal) -> Result<(), Failure> {
    // The user has decided for the stored history, against the seals that contradict it.
    let row = node.lock_state().known_seals.row(page);
    let fits = |seal: &KnownSeal| !is_contradicted(node, page, *seal);
    let later = row.required.filter(|seal| seal.height > known.height).filter(fits);

    let row = PageKnownSeals {
        required: later.or(Some(known)),
        offered: None,
        floor: row.floor.filter(fits),
    };
    save_row(node, &mut node.lock_state(), page, row)
}

/// Makes a page that is being forgotten start again from the last seal that the user has given.
pub fn reset_to_last_user_seal(node: &Node, page: &Id) -> Result<(), Failure> {
    let row = node.lock_state().known_seals.row(page);
    set_required_seal(node, page, row.offered.or(row.required))
}

/// Stores the known seal of a chosen page for repairs, once former keys have a quorum under an earlier seal.
pub fn raise_repair_floor(node: &Node, id: &Id) -> Result<(), Failure> {
    let Some((page, ladder)) = node.page(id).zip(node.ladder(id)) else { return Ok(()) };
    let own = ladder.known_seal();
    let checked = node.lock_state().pages.get(id).and_then(|held| held.floor_checked);
    if own == checked || node.who_chose_page(id) != PageChooser::User {
        return Ok(());
    }

    let floor =
        node.lock_state().known_seals.row(id).repair_floor().map_or(0, |known| known.height);
    let founders = (floor == 0).then(|| Roll::from_genesis(page.page().genesis()));
    let mut rolls = founders.into_iter().chain(ladder.outdated_rolls(floor, page.page()));
    let is_too_low = rolls.any(|roll| has_former_quorum(&roll, &page));

    // The history may have been replaced meanwhile.
    let mut state = node.lock_state();
    if state.page(id).is_none_or(|now| now.page().seal() != page.page().seal()) {
        return Ok(());
    }
    if is_too_low {
        let row = PageKnownSeals { floor: own, ..state.known_seals.row(id) };
        save_row(node, &mut state, id, row)?;
    }
    state.entry_or_default(id).floor_checked = own;
    Ok(())
}

/// Stores a seal with which the stored copy is compared once a peer proves it. Until then it has no effect.
pub fn set_offered_seal(node: &Node, page: &Id, known: KnownSeal) -> Result<(), Failure> {
    let mut state = node.lock_state();
    let row = PageKnownSeals { offered: Some(known), ..state.known_seals.row(page) };
    save_row(node, &mut state, page, row)
}

/// Drops what is known about a page's seals from a height on, because the user leaves that history (T4).
pub(super) fn forget_seals_from_height(
    node: &Node,
    state: &mut NodeState,
    page: &Id,
    height: u64,
) -> Result<(), Failure> {
    let mut row = state.known_seals.row(page);
    row.required = row.required.filter(|known| known.height < height);
    row.floor = row.floor.filter(|known| known.height < height);
    state.known_seals.compared.remove(page);
    save_row(node, state, page, row)
}

fn save_row(
    node: &Node,
    state: &mut NodeState,
    page: &Id,
    row: PageKnownSeals,
) -> Result<(), Failure> {
    if state.known_seals.row(page) == row {
        return Ok(());
    }

    let mut rows: BTreeMap<Id, PageKnownSeals> = state.known_seals.rows.clone();
    if rows.len() >= FOLLOW_POLICIES_MAX {
        // Invitations that the user has not accepted in the end leave rows behind.
        let mut in_use: BTreeSet<Id> = BTreeSet::new();
        in_use.extend(state.anchors.values().chain(state.pages.keys()));
        rows.retain(|page, _| in_use.contains(page));
    }
    rows.insert(*page, row);
    rows.retain(|_, row| *row != PageKnownSeals::default());

    node.store.save(files::KNOWN_SEALS, table::encode(&rows).as_bytes()).map_err(sentence)?;
    state.known_seals.rows = rows;
    state.update_page(page, |held| held.unproved = None);
    node.notify_change(page);
    Ok(())
}

/// The known seal of a missing page, if a peer with the page has failed to prove that seal.
pub fn find_unproved_seal(state: &NodeState, page: &Id) -> Option<(Name, KnownSeal)> {
    let (name, known) = state.pages.get(page)?.unproved.clone()?;
    let is_current =
        state.page_name(page).is_none() && required_seal(state, page, &name) == Some(known);
    is_current.then_some((name, known))
}

/// [`find_unproved_seal`] for the user.
pub fn unproved_seal_problem(state: &NodeState, page: &Id) -> Option<TrustProblem> {
    let (name, known) = find_unproved_seal(state, page)?;
    let is_from_link = state.known_seals.row(page).repair_floor().is_none();
    Some(TrustProblem { page: *page, name, fault: TrustFault::Unproved { known, is_from_link } })
}

/// The pages that have changed since the last call, or all pages with the light copies and downloads.
pub fn take_changed_pages(node: &Node, takes_all: bool) -> BTreeSet<Id> {
    let state = node.lock_state();
    let mut pages = node.watchlists.proofs.take_pending_pages(&state);
    if takes_all {
        pages.extend(state.pages.keys().chain(state.light.copies.keys()));
    }
    pages
}
