//! The names of people who are joining a page, and have no presence with a name there yet (G13).

use std::collections::BTreeMap;

use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    Governance,
    operation::{Register, RosterChange},
    petition::inbox::Fate,
    statement::Statement,
};
use djdns_node::{Node, log::rewrite::decode_seal_record, petitions::inbox};
use djdns_store::Cursor;

/// The newest changes of the roster in which names are looked for, and the ballots of each (choice: a newcomer has a
/// presence within days, and a club has few voters).
const CHANGES_READ_MAX: usize = 8;
const BALLOTS_READ_MAX: usize = 32;

/// Keys with their names. The request to join has the name. A node without the request finds it in the proposer's vote.
pub(super) fn list_newcomer_names(
    node: &Node,
    page: &Governance,
) -> impl Iterator<Item = (PublicKey, String)> + use<> {
    let mut names: BTreeMap<RawKey, String> = list_admitted_names(node, page).into_iter().collect();
    for proposal in page.proposals_on(&Register::Roster) {
        if let Some(RosterChange::Add(new)) = proposal.roster_change() {
            let author = proposal.statement().author();
            let id = proposal.statement().id();
            names.extend(
                proposal
                    .vote_by(&author)
                    .and_then(|cast| read_name_from_ballot(&cast.ballot, &id))
                    .map(|name| (new.key, name)),
            );
        }
    }
    // A proposal that adds a member again must not rename that member.
    names.retain(|key, _| PublicKey::admit(*key).is_ok_and(|key| page.presence(&key).is_none()));
    let now = node.timestamp();
    for row in inbox::list_rows(node, &page.page().id(), true, now).unwrap_or_default() {
        let author = row.petition.author();
        let is_coming = if page.page().roster().power(&author).is_some() {
            page.presence(&author).is_none()
        } else {
            now.0 < row.expires() && !matches!(row.fate(now.0), Fate::Refused(_))
        };
        let name = is_coming.then(|| row.petition.joining()).flatten().map(|joining| joining.name);
        names.extend(name.filter(|name| !name.is_empty()).map(|name| (author.raw(), name)));
    }
    names.into_iter().filter_map(|(key, name)| Some((PublicKey::admit(key).ok()?, name)))
}

/// The participants without a presence, with the names in the votes that their seals list.
fn list_admitted_names(node: &Node, page: &Governance) -> Vec<(RawKey, String)> {
    let id = page.page().id();
    let roster = page.page().roster();
    let is_nameless = |key: &PublicKey| roster.power(key).is_some() && page.presence(key).is_none();
    let has_changed = page.outcome(&page.page().roster_version()).is_some();
    if !has_changed || page.presences().count() >= roster.len() {
        return Vec::new();
    }
    let named = node.roster_changes(page).take(CHANGES_READ_MAX).filter_map(|sealed| {
        let key = match &sealed.change {
            RosterChange::Add(new) => new.key,
            RosterChange::Replace(keys) => keys.new,
            _ => return None,
        };
        PublicKey::admit(key).ok().filter(is_nameless)?;
        let head = page.known_seals().find(|head| Some(head.height) == sealed.height)?;
        let ballots =
            decode_seal_record(&node.store.find_in(&id, &head.seal).ok()??)?.contents.ballots;
        let mut ballots = ballots
            .iter()
            .take(BALLOTS_READ_MAX)
            .filter_map(|ballot| node.stored_statement(&id, ballot));
        Some((key, ballots.find_map(|ballot| read_name_from_ballot(&ballot, &sealed.id))?))
    });
    named.collect()
}

/// The name in the proposer's vote on an admission that may have ended. Reads the whole log.
pub(super) fn find_name_in_log(node: &Node, page: &Id, operation: &Id) -> Option<String> {
    let proposer = node.stored_statement(page, operation)?.author();
    let mut name = None;
    let read = node.store.read(page, Cursor::START, &mut |record| {
        if name.is_none()
            && Kind::from_tag(record.kind) == Some(Kind::Ballot)
            && let Ok(ballot) = Statement::reopen(&record.bytes)
            && ballot.author() == proposer
        {
            name = read_name_from_ballot(&ballot, operation);
        }
    });
    read.ok().and(name)
}

fn read_name_from_ballot(statement: &Statement, operation: &Id) -> Option<String> {
    statement.as_ballot()?.choice(operation)?;
    statement.reason().marks.newcomer
}
