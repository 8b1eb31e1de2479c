//! Trusts a page for a name, and compares it with the page that it would replace (T2).

use std::collections::BTreeSet;

use djdns_api::{
    control::calls,
    error::{files::describe_chain, page::PageError},
    failure::Failure,
    page::JoinProgress,
    problem::FetchProgress,
    report::replacement::{KeySample, NameSource, ReplacementComparison, RosterComparison},
};
use djdns_base::{id::Id, key::PublicKey, util::message::message};
use djdns_dns::{MissingPage, query_name::QueryName};
use djdns_governance::{
    Governance,
    operation::{Change, Register, RosterChange, SetRoster},
    statement::Statement,
};
use djdns_node::{Node, Progress};
use djdns_page::{Page, name::Name, record::RecordType};
use djdns_peers::PeersService;

use super::{Api, registry::Handlers, resolve};
use djdns_daemon::handle::DaemonHandle;

/// Keys that a comparison lists as signers, and as participants without a signature (choice: a line or two).
const LISTED_KEYS_MAX: usize = 12;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::TrustPage { name, page }| {
        let api = cx.api;
        let trust = || trust_and_fetch_page(api, name.clone(), page, cx.progress);
        api.node.trust_in_place_of_demonstration(&name, &page, trust)
    });
    handlers.add(|cx, calls::PrepareDemonstration| {
        cx.node.prepare_demonstration().map_err(|error| Failure::refused(describe_chain(&*error)))
    });
    handlers.add(|cx, calls::TakeDemonstrationNotice| Ok(cx.node.take_demonstration_notice()));
    handlers.add(|cx, calls::ComparePage { name, page }| {
        compare_with_current_page(cx.api, &name, page, cx.progress)
    });
    handlers.add(|cx, calls::ReplacePage { name, page, current }| {
        replace_trust_anchor(cx.api, &name, page, current)
    });
}

/// Trusts a page, and fetches it if it is missing.
fn trust_and_fetch_page(
    api: Api<'_>,
    name: Name,
    page: Id,
    progress: Progress,
) -> Result<Option<JoinProgress>, Failure> {
    let node = api.node;
    node.make_anchor_permanent(&name, page)?;

    if awaits_file_import(api, &page) {
        node.set_anchor(&name, Some(page))?;
        let cause = "this machine fetches no pages now, so a file has to bring the page".to_owned();
        let progress = FetchProgress::Failed { cause, is_retried: false };
        return Ok(Some(JoinProgress::Wanted { progress, unreached: None }));
    }
    let Some(peers) = peers_to_fetch_from(api, &name, &page)? else {
        return node.join(&name, &page).map(|()| None);
    };
    let before = node.set_anchor(&name, Some(page))?;
    let joining = peers.join(&MissingPage { page, name: name.clone() }, progress);
    joining.map(Some).map_err(|why| match node.set_anchor(&name, before) {
        Ok(_) => Failure::refused(format!("{page} is not trusted: {why}")),
        Err(failure) => Failure::refused(
            message!("{page} cannot be fetched: {why}").then(
                message!("It stays trusted for {name}, because the trust could not be withdrawn: ")
                    .because(failure.message),
            ),
        ),
    })
}

/// Compares a page with the page that its name comes from, and fetches both if they are missing. Changes no anchor.
///
/// Returns `None` if the page would replace no other page.
fn compare_with_current_page(
    api: Api<'_>,
    name: &Name,
    page: Id,
    progress: Progress,
) -> Result<Option<ReplacementComparison>, Failure> {
    let node = api.node;
    let other_source = || node.name_source(name).filter(|(current, _)| *current != page);
    let needs_consent = |current: &Id| !djdns_demo::is_demo_page(current);
    if awaits_file_import(api, &page) && !other_source().is_some_and(|(id, _)| needs_consent(&id)) {
        return Ok(None);
    }

    let peers = peers_to_fetch_from(api, name, &page)?;
    if other_source().is_some_and(|(id, _)| node.page(&id).is_none() && needs_consent(&id)) {
        resolve::fetch_missing_pages(api, &QueryName::from(name), RecordType::SOA);
    }
    let Some((current, source)) = other_source() else { return Ok(None) };
    let needs_consent = needs_consent(&current);
    if !needs_consent && matches!(source, NameSource::Records | NameSource::Unknown) {
        return Ok(None);
    }
    let lacking = MissingPage { page, name: name.clone() };
    let fetch = peers.filter(|_| needs_consent).map(|all| all.fetch_candidate(&lacking, progress));
    let fetch = fetch.transpose();
    let fetch = fetch.map_err(|why| Failure::refused(format!("{page} is not trusted: {why}")))?;
    let rosters = match (node.page(&current), node.page(&page)) {
        (Some(old), Some(new)) => Some(compare_rosters(
            old.page(),
            new.page(),
            &find_old_member_signers(node, &old, &new)?,
        )),
        _ => None,
    };
    let peers = api.peers();
    let is_temporary =
        peers.is_some_and(|all| all.is_candidate(&page)) && node.is_page_unused(&page);
    let comparison =
        ReplacementComparison { current, source, needs_consent, fetch, is_temporary, rosters };
    Ok(Some(comparison))
}

/// Trusts a page in place of `current`, to which the user has agreed. A missing page is fetched later.
pub(crate) fn replace_trust_anchor(
    api: Api<'_>,
    name: &Name,
    page: Id,
    current: Id,
) -> Result<(), Failure> {
    let node = api.node;
    if let Some((other, _)) = node.name_source(name).filter(|(id, _)| ![current, page].contains(id))
    {
        return Err(Failure::refused(message!("the page in use has changed since the comparison, so nothing was replaced"; "{name} now comes from the page {other}").step("Run the command again")));
    }
    node.make_anchor_permanent(name, page)?;

    let peers = peers_to_fetch_from(api, name, &page)?;
    node.trust_in_place_of_demonstration(name, &page, || node.set_anchor(name, Some(page)))?;
    if let Some(peers) = peers {
        peers.fetch_anchors();
    }
    Ok(())
}

/// Whether the user has given the known seal of a missing page that cannot be fetched now. A file can then bring the page (T9).
fn awaits_file_import(api: Api<'_>, page: &Id) -> bool {
    let state = api.node.lock_state();
    let has_seal = state.known_seals.row(page).required.is_some();
    has_seal && state.page_name(page).is_none() && api.peers().is_none()
}

/// The peers, if a page has to be fetched. `None` if it is stored and can be trusted for the name.
fn peers_to_fetch_from<'n>(
    api: Api<'n>,
    name: &Name,
    page: &Id,
) -> Result<Option<&'n PeersService>, Failure> {
    let node = api.node;
    // Joining replaces a light copy by the whole page, unless the user chose the light copy.
    let is_light = node.has_light_copy(page) && node.light_choice(page) == Some(true);
    let is_absent = node.page(page).is_none() && !node.is_damaged(page) && !is_light;
    match api.daemon.filter(|_| is_absent).map(DaemonHandle::peers) {
        Some(Some(peers)) => Ok(Some(peers)),
        Some(None) => Err(PageError::MissingWithoutPeers { page: *page }.into()),
        None => node.check_page_has_name(name, page).map(|()| None),
    }
}

/// The participants of `old` that have signed a statement or an acceptance which this node holds of `new`.
fn find_old_member_signers(
    node: &Node,
    old: &Governance,
    new: &Governance,
) -> Result<BTreeSet<PublicKey>, Failure> {
    let id = new.page().id();
    let mut signers = SignerCollector { old: old.page(), new: id, found: BTreeSet::new() };
    new.presences().chain(new.open_set()).for_each(|statement| signers.add_statement(statement));

    // Only a founder can have signed, or a person whom a change of members names.
    let records = node.records(&id)?;
    let founders = new.page().genesis().roster().iter();
    let mut people: BTreeSet<PublicKey> =
        founders.chain(new.page().roster().iter()).map(|(key, _)| *key).collect();
    for record in records.on_register(&Register::Roster) {
        let record = record?;
        signers.add_statement(&record.statement);
        if let Some(Change::SetRoster(SetRoster { change: RosterChange::Remove(key), .. })) =
            record.change()
        {
            people.extend(PublicKey::admit(*key));
        }
    }

    for key in people {
        if !signers.is_unseen_old_member(&key) {
            continue;
        }
        let presence = records.presences_of(&key).next().transpose()?.map(|it| it.statement);
        let proposal = records.proposals_by(&key).next().transpose()?.map(|it| it.statement);
        let vote = records.votes_by(&key).next().transpose()?;
        let ballot = vote.and_then(|vote| node.stored_statement(&id, &vote.ballot));
        for statement in [presence, proposal, ballot].iter().flatten() {
            signers.add_statement(statement);
        }
    }
    Ok(signers.found)
}

/// Collects the participants of an old page whose signatures are on a new page.
struct SignerCollector<'p> {
    old: &'p Page,
    new: Id,
    found: BTreeSet<PublicKey>,
}

impl SignerCollector<'_> {
    /// Verifies each signature again: a snapshot is certified only by the participants of the new page.
    fn add_statement(&mut self, statement: &Statement) {
        let author = statement.author();
        if self.is_unseen_old_member(&author)
            && Statement::admit(statement.bytes()).is_ok_and(|verified| verified.page() == self.new)
        {
            self.found.insert(author);
        }
        let Some(Change::SetRoster(SetRoster { change, .. })) =
            statement.as_operation().map(|operation| &operation.change)
        else {
            return;
        };
        let newcomer = match change {
            RosterChange::Add(new) => new.key,
            RosterChange::Replace(replacement) => replacement.new,
            _ => return,
        };
        if let Ok(newcomer) = PublicKey::admit(newcomer)
            && self.is_unseen_old_member(&newcomer)
            && change.check_acceptance(&self.new).is_ok()
        {
            self.found.insert(newcomer);
        }
    }

    fn is_unseen_old_member(&self, key: &PublicKey) -> bool {
        self.old.roster().power(key).is_some() && !self.found.contains(key)
    }
}

fn compare_rosters(old: &Page, new: &Page, signers: &BTreeSet<PublicKey>) -> RosterComparison {
    let (mut signed, mut unsigned) = <(KeySample, KeySample)>::default();
    for (key, _) in old.roster().iter() {
        let keys = if signers.contains(key) { &mut signed } else { &mut unsigned };
        keys.count += 1;
        if keys.first.len() < LISTED_KEYS_MAX {
            keys.first.push(*key);
        }
    }
    RosterComparison {
        signed,
        unsigned,
        listed: new.roster().iter().count(),
        shared: new.roster().iter().filter(|(key, _)| old.roster().power(key).is_some()).count(),
        is_older: new.genesis().raw().created < old.genesis().raw().created,
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;
    use djdns_governance::{presence::Presence, statement::Body};
    use djdns_page::{
        genesis::{Parameters, RawGenesis},
        roster_rows,
    };

    use super::*;

    fn key(n: u8) -> SecretKey {
        SecretKey::from_seed(&[n; 32])
    }

    fn page(participants: impl Iterator<Item = u8>, created: u64) -> Page {
        let roster = roster_rows(participants.map(|n| (key(n).public(), 1)));
        let name = Name::parse("club").unwrap();
        let raw = RawGenesis::new(name, roster, Parameters::default(), created, Id::ZERO);
        Page::found(raw, []).unwrap().0
    }

    /// T2 refuses: a signature for another page, a forged signature and a stranger's signature as evidence.
    #[test]
    fn only_valid_signatures_on_the_new_page_count() {
        let old = page(1..=3, 7);
        let new = page(1..=4, 8);
        let presence = |n: u8, page: &Page| {
            let body = Body::Presence(Presence::new(key(n).public().raw(), 1));
            Statement::sign(&page.id(), body, &key(n)).unwrap()
        };
        let mut forged = presence(3, &new).bytes().to_vec();
        *forged.last_mut().unwrap() ^= 1;
        let forged = Statement::reopen(&forged).unwrap();
        let mut signers = SignerCollector { old: &old, new: new.id(), found: BTreeSet::new() };
        for statement in [presence(1, &new), presence(2, &old), forged, presence(4, &new)] {
            signers.add_statement(&statement);
        }
        assert_eq!(signers.found, [key(1).public()].into());
    }

    #[test]
    fn long_rosters_are_counted_and_cut() {
        let found =
            compare_rosters(&page(1..=40, 7), &page(39..=41, 6), &[key(40).public()].into());
        assert_eq!(found.signed, KeySample { count: 1, first: vec![key(40).public()] });
        assert_eq!((found.unsigned.count, found.unsigned.first.len()), (39, LISTED_KEYS_MAX));
        assert_eq!((found.listed, found.shared, found.is_older), (3, 2, true));
    }
}
