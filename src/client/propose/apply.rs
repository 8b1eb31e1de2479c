//! Proposes the differences to a zone file as batches (G5b).

use std::path::Path;

use super::{
    diff::{self, Difference, Differing},
    open_already::{self, Approved},
    owners,
};
use crate::{
    api::{change::Line, links::NewLink, request::Draft},
    client::{
        Client, ClientError, ProposeOptions, Result,
        pages::{export, zone},
        participant, signing,
    },
    demo,
    governance::{
        ballot::Choice,
        operation::{Change, SetEntry},
        statement::Statement,
    },
    id::{Id, Kind},
    key::{PublicKey, SecretKey},
    limits::OPEN_OPERATIONS_MAX,
    page::{name::Name, zonefile::ZoneContents},
    util::plural::texts,
};

/// Entries in one draft request (choice: the response stays well below the limit of a message, unless
/// entries are unusually large).
pub const DRAFT_OWNERS: usize = 512;

/// Differences, and names without a free slot, that are listed with the result (choice: a screenful;
/// `--dry-run` lists all).
const NOTED_LINES: usize = 40;
const NOTED_OWNERS: usize = 10;

/// The result of proposing many changes of names together.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ProposedBatch {
    /// The page's name.
    pub page: Name,
    /// All changes. The changes that have a free slot come first.
    pub changes: Vec<NameChange>,
    /// The number of changes at the end of `changes` that have no free slot, and are not proposed.
    pub left_out: usize,
    /// The ids of the batches.
    pub batches: Vec<Id>,
    /// The ids of the proposals, including equal proposals that were already open.
    pub proposals: Vec<Id>,
    /// The ids that the other participants vote on. Empty if nothing was proposed.
    pub vote_on: Vec<Id>,
    /// Links to subpages that are missing from the zone file. They stay in the page.
    pub kept_links: Vec<String>,
    /// The command that gives a slot to each change, if some have none.
    pub(crate) raise: Option<String>,
    pub(crate) has_voted: bool,
    /// The changes that belong together, such as the entries of a long album, counted once: all, and the left out.
    pub(crate) groups: usize,
    pub(crate) groups_left_out: usize,
}

/// The changed records of one name.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct NameChange {
    /// The name, relative to the page.
    pub name: String,
    /// Removed records with `-`, then added records with `+`.
    pub diff: Vec<String>,
    pub(crate) lines: Vec<Line>,
}

impl NameChange {
    pub(super) fn of(entry: &Differing) -> NameChange {
        let lines = entry.lines();
        NameChange { name: entry.owner.to_string(), diff: texts(&lines), lines }
    }
}

/// Options of [`Client::apply_zone`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ApplyOptions {
    /// The signing key and the proposer's vote.
    pub propose: ProposeOptions,
    /// Only compares. Nothing is proposed, and no key is unlocked.
    pub dry_run: bool,
    /// Skips the confirmation before more than half of the page's names are deleted.
    pub yes: bool,
}

impl Client {
    /// Compares a page with the text of a zone file (RFC 1035), and proposes the differences as a batch.
    ///
    /// `file` names the text in messages; it is not read. If the [`Ui`](crate::client::Ui) can confirm, it has to
    /// confirm the deletion of more than half of the page's names.
    ///
    /// # Errors
    /// If the text is invalid, has no records of the page, or changes a link. Otherwise as [`Client::propose`].
    pub fn apply_zone(
        &mut self,
        page: &str,
        file: &Path,
        zone: &[u8],
        options: &ApplyOptions,
    ) -> Result<ProposedBatch> {
        apply(self, page, file, zone, options)
    }
}

fn apply(
    client: &mut Client,
    page: &str,
    file: &Path,
    zone: &[u8],
    options: &ApplyOptions,
) -> Result<ProposedBatch> {
    let (dry_run, yes, options) = (options.dry_run, options.yes, &options.propose);
    // First, because it may ask for a passphrase, and no connection should be open meanwhile.
    let key = match dry_run {
        true => None,
        false => Some(participant::signer(client, page, options.key.as_deref())?),
    };
    let present = export::contents(client, page)?;
    let (name, names) = (present.name, present.entries.len());
    let contents = zone::parse(client, file, zone, &name)?;
    zone::report(client, &contents);
    if contents.entries.is_empty() {
        return Err(ClientError::refused(format!(
            "{} has no records of {name}\nNothing was proposed. To empty the page, delete its names",
            file.display()
        )));
    }
    let compare = |present, contents: ZoneContents| {
        diff::compare(&name, present, contents.entries).map_err(ClientError::refused)
    };
    let mut difference = compare(present.entries, contents)?;
    if !dry_run
        && !yes
        && client.ui().can_confirm()
        && let Some(question) = question(&name, names, &difference)
    {
        if !client.confirm(&question)? {
            return Err(ClientError::refused("nothing was proposed"));
        }
        // Other participants may have changed the page meanwhile.
        let present = export::contents(client, page)?;
        difference = compare(present.entries, zone::parse(client, file, zone, &name)?)?;
    }
    offer(client, page, &name, difference, key.as_ref(), options)
}

/// The question before more than half of a page's names are deleted; `None` if fewer are.
fn question(page: &Name, names: usize, difference: &Difference) -> Option<String> {
    let gone = difference.entries.iter().filter(|entry| entry.after.is_empty());
    let gone: Vec<String> = gone.map(|entry| entry.owner.to_string()).collect();
    (gone.len() * 2 > names).then(|| {
        format!(
            "{} of the {names} names of {page} are missing from the file: {}\nPropose to delete them?",
            gone.len(),
            first_names(gone.iter().map(String::as_str))
        )
    })
}

/// Proposes the differences with this key. Without a key it is a dry run.
///
/// # Errors
/// The node's refusal.
pub fn offer(
    client: &mut Client,
    page: &str,
    name: &Name,
    mut difference: Difference,
    key: Option<&SecretKey>,
    options: &ProposeOptions,
) -> Result<ProposedBatch> {
    let author = match key {
        Some(key) => Some(key.public()),
        // A dry run needs no identity: without one, all slots count as free.
        None => match options.key.as_deref() {
            None => signing::identity(client, None).ok(),
            named => Some(signing::identity(client, named)?),
        },
    };

    let unlinked =
        difference.entries.iter().filter(|it| super::entry::linked(&it.before).is_none());
    let links = unlinked.filter_map(|entry| NewLink::in_records(name, &entry.owner, &entry.after));
    client.check_links(page, links.collect())?;

    owners::follow(client, page, name, &or_demo(author)?, &mut difference)?;
    let groups = difference.groups_from(0);
    let open = match key.filter(|_| !difference.entries.is_empty()) {
        Some(key) => {
            open_already::approve_some(client, page, key, options, &mut difference.entries)?
        }
        None => Approved::default(),
    };
    let free = free_slots(client, page, author, difference.entries.len())?;
    let fits = difference.fitting(free.fits);
    let mut applied = ProposedBatch {
        page: name.clone(),
        batches: open.batch.into_iter().collect(),
        proposals: open.operations.clone(),
        changes: open.entries.iter().chain(&difference.entries).map(NameChange::of).collect(),
        left_out: difference.entries.len() - fits,
        groups,
        groups_left_out: difference.groups_from(fits),
        raise: free.raise,
        kept_links: difference.kept.iter().map(ToString::to_string).collect(),
        vote_on: open.targets,
        has_voted: !options.no_vote,
    };
    if options.list_changes && key.is_some() {
        note_changes(client, &applied);
    }
    if open.operations.len() == applied.changes.len() && !applied.changes.is_empty() {
        client.note("all of these changes were already proposed, so they are not proposed again");
    } else if !open.operations.is_empty() {
        let (open, all) = (open.operations.len(), applied.changes.len());
        client.note(format!(
            "{open} of {all} changes were already proposed, so they are not proposed again"
        ));
    }
    if let Some(key) = key.filter(|_| !difference.entries.is_empty()) {
        propose(client, page, key, options, difference, &mut applied)?;
    }
    Ok(applied)
}

/// The free slots for a set of changes.
pub struct FreeSlots {
    /// The number of changes that fit.
    pub fits: usize,
    /// The command that adds enough slots, if some do not fit.
    pub raise: Option<String>,
}

/// Finds the free slots of an author; without an author, of a demonstration key.
pub fn free_slots(
    client: &mut Client,
    page: &str,
    author: Option<PublicKey>,
    changes: usize,
) -> Result<FreeSlots> {
    let author = or_demo(author)?;
    let slots = changes.min(OPEN_OPERATIONS_MAX as usize) + 1;
    let draft = signing::drafted(client, page, &author, Vec::new(), slots)?;
    let fits = signing::usable(&draft).min(changes);
    // Taken slots, one for each change, and the one that stays free.
    let max = signing::parameter(&draft, "open_operations_max") as usize;
    let wanted = max.saturating_sub(draft.slots.len()) + changes + 1;
    let wanted = u32::try_from(wanted).unwrap_or(OPEN_OPERATIONS_MAX);
    let raise = (fits < changes).then(|| signing::more_slots(page, &draft, wanted).to_string());
    Ok(FreeSlots { fits, raise })
}

fn or_demo(author: Option<PublicKey>) -> Result<PublicKey> {
    let author = author.or_else(|| Some(demo::key(demo::NAMES[0])?.public()));
    author.ok_or(ClientError::UnexpectedResponse)
}

/// Reports the first changed records that will be proposed.
fn note_changes(client: &Client, applied: &ProposedBatch) {
    let fits = applied.changes.len() - applied.left_out;
    let lines = || applied.changes[..fits].iter().flat_map(|change| &change.diff);
    lines().take(NOTED_LINES).for_each(|line| client.note(line));
    let more = lines().count().saturating_sub(NOTED_LINES);
    if more > 0 {
        client.note(format!("and {more} more lines; --dry-run shows all"));
    }
}

/// The first of these names, and how many more there are.
pub fn first_names<'n>(mut names: impl ExactSizeIterator<Item = &'n str>) -> String {
    let mut first: Vec<&str> = names.by_ref().take(NOTED_OWNERS).collect();
    let more = format!("{} more", names.len());
    if names.len() > 0 {
        first.push(&more);
    }
    first.join(", ")
}

fn propose(
    client: &mut Client,
    page: &str,
    key: &SecretKey,
    options: &ProposeOptions,
    difference: Difference,
    applied: &mut ProposedBatch,
) -> Result<()> {
    let made = signing::submit_made(client, &mut |client| {
        statements(client, page, key, options, &difference)
    })?;
    let ids = |kind: Kind| -> Vec<Id> {
        let of_kind = made.iter().filter(|statement| statement.kind() == kind);
        of_kind.map(Statement::id).collect()
    };
    let (operations, batches) = (ids(Kind::Operation), ids(Kind::Batch));
    // Another command may have taken slots in the meantime.
    applied.left_out = difference.entries.len() - operations.len();
    applied.groups_left_out = difference.groups_from(operations.len());
    applied.proposals.extend(operations);
    applied.vote_on.extend(&batches);
    applied.batches.extend(batches);
    Ok(())
}

/// Signs an operation for each difference that has a free slot, their batches, and a ballot on these.
fn statements(
    client: &mut Client,
    page: &str,
    key: &SecretKey,
    options: &ProposeOptions,
    difference: &Difference,
) -> Result<Vec<Statement>> {
    let differing = &difference.entries;
    let wanted = differing.len().min(OPEN_OPERATIONS_MAX as usize);
    let draft = signing::draft_names(client, page, &key.public(), Vec::new(), wanted)?;
    let taken = &differing[..difference.fitting(draft.slots.len())];
    if taken.is_empty() {
        return Err(ClientError::refused(
            "nothing was proposed, because the changes belong together and need more free slots\n\
             Run this again when your other proposals are final, or after a vote for more slots",
        ));
    }
    let (mut statements, mut ids) = (Vec::new(), Vec::new());
    let mut slots = draft.slots.iter();
    for part in taken.chunks(DRAFT_OWNERS) {
        let owners = part.iter().map(|entry| entry.owner.clone()).collect();
        let parents = signing::draft(client, page, &key.public(), owners, 0)?;
        for ((entry, slot), (parent, _)) in part.iter().zip(&mut slots).zip(parents.entries) {
            let (owner, sets) = (entry.owner.clone(), entry.after.clone());
            let constraint = difference.constraints.get(&owner);
            let parent = constraint.map_or(parent, |constraint| constraint.parent);
            ids.extend(constraint.iter().flat_map(|constraint| constraint.earlier.clone()));
            let change = Change::SetEntry(SetEntry { owner, parent, sets });
            statements.push(signing::operation(&draft, key, *slot, change)?);
        }
    }
    ids.extend(statements.iter().map(Statement::id));
    let batches = signing::batches(&draft, key, ids)?;
    let batch_ids = batches.iter().map(Statement::id).collect();
    statements.extend(batches);
    if !options.no_vote {
        statements.extend(approval(&draft, key, batch_ids, options)?);
    }
    Ok(statements)
}

fn approval(
    draft: &Draft,
    key: &SecretKey,
    batches: Vec<Id>,
    options: &ProposeOptions,
) -> Result<Vec<Statement>> {
    let reason = options.reason.as_deref().unwrap_or_default();
    signing::ballots(draft, key, batches, Choice::Approve, reason)
}
