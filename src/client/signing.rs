//! Signs operations and ballots with identity keys, and submits them to the node.
//!
//! Identity keys are used only here: the node sees signed statements, never keys (P4).

use std::collections::BTreeSet;

use djdns_api::{
    control::calls,
    draft::Draft,
    error::{
        action::{ActionError, ExhaustedSlots, FinalityEstimate, SlotIncreaseProposal},
        submit::SubmitError,
    },
    excerpt::{ExcerptQuery, ExcerptSubject},
    failure::{Failure, FailureKind},
    proposal::ProposalState,
    report::PageReport,
    shares::PowerShares,
    text::{display_domain, sentence::ReaderContext, shell_word::shell_quote, steps},
};
use djdns_base::{
    id::Id,
    key::{KeyRefusal, PublicKey, SecretKey},
    util::{
        message::message,
        pasted,
        people::{DisplayNames, ReplacedKey},
        sort::CompactSort,
    },
};
use djdns_governance::{
    ballot::{Ballot, Batch, Choice},
    limits::{BALLOT_ROWS_MAX, BATCH_ROWS_MAX, BATCH_SLOTS},
    machines::{MachineLane, SEQUENCE_STEP},
    operation::{Change, Operation},
    petition::citation::RequestCitation,
    presence::is_name,
    reason::Reason,
    statement::{Body, Statement},
};
use djdns_page::{entry::Rdata, limits::OPEN_OPERATIONS_MAX, name::Owner};

use super::{
    Client, ClientError, Proposal, Result, key_prefix,
    keys::{
        file::KeyFileError,
        people::AddressBook,
        ring::{Keyring, StoredKey},
        spelling,
    },
    pending_join,
};

/// Attempts to sign statements again after another command took their slot or sequence number (choice).
const CONFLICT_RETRIES_MAX: usize = 50;

/// The prefix of demonstration identities.
const DEMO_KEY_PREFIX: &str = "demo:";

/// The secret key that `--as` names, or the user's only key.
///
/// # Errors
/// When there is no such key, or its file cannot be decrypted.
pub fn unlock_signer(client: &Client, name: Option<&str>) -> Result<SecretKey> {
    let ring = Keyring::open(client)?;
    let name = name.map(pasted::key);
    let name = name.as_deref();
    let stored = match name {
        None => Some(ring.sole_key(steps::choose_key())?),
        Some(name) => find_stored_key(client, name)?,
    };

    if let Some(stored) = stored {
        if let Some(key) = stored.file.secret() {
            return Ok(key);
        }
        let phrase = client.ask_passphrase(&stored.name)?;
        return stored.file.unlock(&phrase).map_err(|refusal| match refusal {
            KeyFileError::WrongPassphrase => ClientError::WrongPassphrase { path: stored.path },
            _ => ClientError::refused(format!("{}: {refusal}", stored.path.display())),
        });
    }

    // If there is no key file of that name, `alice` means `demo:alice`.
    let name = name.unwrap_or_default();
    let demo = name.strip_prefix(DEMO_KEY_PREFIX).unwrap_or(name);
    match djdns_demo::key(demo) {
        Some(key) => {
            client.show_note(format!("signing with the public demonstration key of {demo}"));
            Ok(key)
        }
        None => Err(ring.missing_key_error(Some(name))),
    }
}

/// The user's key that `--as` names.
pub(super) fn find_stored_key(client: &Client, name: &str) -> Result<Option<StoredKey>> {
    let ring = Keyring::open(client)?;
    if let Ok(public) = PublicKey::parse(name) {
        return ring.find_by_public_key(&public);
    }
    if let Some(stored) = ring.find(name)? {
        return Ok(Some(stored));
    }
    Ok(key_prefix::find_own_key(&ring, name)?.or_else(|| find_key_named_after(&ring, name)))
}

/// The user's only key that is named after this person, such as `cleo-2` after `Cléo`.
fn find_key_named_after(ring: &Keyring, person: &str) -> Option<StoredKey> {
    let (mut keys, _) = ring.load_all().ok()?;
    keys.retain(|key| spelling::is_named_after(&key.name, person));
    keys.pop().filter(|_| keys.is_empty() && is_name(person))
}

/// The public key that a text names, as [`resolve_public_key`], with a remark if it is a demonstration key.
///
/// # Errors
/// As [`resolve_public_key`].
pub(crate) fn resolve_key_with_demo_note(client: &mut Client, text: &str) -> Result<PublicKey> {
    let key = resolve_public_key(client, text)?;
    if djdns_demo::key(text).is_some_and(|demo| demo.public() == key) {
        client.show_note(format!("`{text}` is the public demonstration key of {text}"));
    }
    Ok(key)
}

/// The public key that a text names.
///
/// Accepted are `did:key:…`, `z6Mk…`, the first letters of a known key, the name of a local key, and
/// `demo:alice`, or `alice` if no local key has that name.
///
/// # Errors
/// When it is none of these.
pub fn resolve_public_key(client: &mut Client, text: &str) -> Result<PublicKey> {
    let text: &str = &pasted::key(text);
    if let Some(name) = text.strip_prefix(DEMO_KEY_PREFIX) {
        let known = djdns_demo::key(name).map(|key| key.public());
        return known
            .ok_or_else(|| ClientError::invalid(format!("the demonstration has no key `{name}`")));
    }
    match PublicKey::parse(text) {
        Ok(key) => Ok(key),
        Err(refusal) => match find_key_by_local_name(client, text)? {
            Some(key) => Ok(key),
            None => match key_prefix::find_known_key(client, text)? {
                Some(key) => Ok(key),
                None => Err(self_chosen_name_error(client, text)
                    .unwrap_or_else(|| invalid_key_error(text, &refusal))),
            },
        },
    }
}

/// The refusal of a name that only its owner uses: anyone can choose any name.
fn self_chosen_name_error(client: &mut Client, name: &str) -> Option<ClientError> {
    let mut keys = fetch_self_chosen_names(client);
    keys.retain(|(_, known)| known == name);
    let mut keys: Vec<String> = keys.into_iter().map(|(key, _)| key.to_string()).collect();
    keys.sort_compact();
    keys.dedup();
    (!keys.is_empty())
        .then(|| ActionError::UnconfirmedName { person: name.to_owned(), keys }.into())
}

/// The names that participants of stored pages give themselves, with their keys.
pub(crate) fn fetch_self_chosen_names(client: &mut Client) -> Vec<(PublicKey, String)> {
    client.call(calls::ListKeyNames).unwrap_or_default().0
}

fn invalid_key_error(text: &str, refusal: &KeyRefusal) -> ClientError {
    if let Some(too_short) = key_prefix::prefix_too_short_error(text) {
        return too_short;
    }
    if text.starts_with("did:") {
        return ClientError::invalid(refusal);
    }
    ActionError::NotAKey { text: text.to_owned() }.into()
}

/// The user's key with this name, or else another person's, or the demonstration's.
fn find_key_by_local_name(client: &Client, name: &str) -> Result<Option<PublicKey>> {
    let own = Keyring::open(client)?.find(name)?.map(|stored| stored.file.public());
    let friend = AddressBook::open(client)?.key_for_name(name);
    if let (Some(own), Some(friend)) = (own, friend)
        && own != friend
    {
        client.show_hint(format!("`{name}` is your own key here, and also your name for {friend}"));
    }
    let own = own.or(friend);
    Ok(own.or_else(|| djdns_demo::key(name).map(|key| key.public())))
}

/// The public key that `--as` names, or the user's only key. Needs no passphrase.
///
/// # Errors
/// When there is no such key.
pub fn signer_public_key(client: &mut Client, name: Option<&str>) -> Result<PublicKey> {
    let Some(name) = name else {
        return Ok(Keyring::open(client)?.sole_key(steps::choose_key())?.file.public());
    };
    resolve_public_key(client, name)
}

/// Whether this is a demonstration key, whose secret half is public.
pub fn is_demo_key(key: &PublicKey) -> bool {
    djdns_demo::participants().any(|(_, demo)| demo == *key)
}

/// The keys of the demonstration, each with the name by which `--key` chooses it.
pub fn list_demo_keys() -> impl Iterator<Item = (PublicKey, String)> {
    djdns_demo::participants().map(|(name, key)| (key, format!("{DEMO_KEY_PREFIX}{name}")))
}

/// Names for public keys in tables and messages.
pub struct KeyNames(pub DisplayNames);

impl KeyNames {
    /// The names of the user's keys, of people, and of the demonstration's keys. Participants whom this user has not
    /// named have the name that they give themselves, with their key if that name could be mistaken for another name.
    /// Unreadable files are skipped.
    pub fn load(client: &mut Client) -> KeyNames {
        KeyNames::load_with_key_suffixes(client).without_key_suffixes()
    }

    /// As [`KeyNames::load`], but every name that a participant has chosen comes with the key.
    pub fn load_with_key_suffixes(client: &mut Client) -> KeyNames {
        let names = fetch_self_chosen_names(client);
        client.move_names_to_new_keys(&names);
        KeyNames::from_chosen_names(client, names)
    }

    pub fn without_key_suffixes(self) -> KeyNames {
        KeyNames(self.0.shortened())
    }

    /// [`KeyNames::load`] for reports about these operations of a page, at a cost that other pages do not raise.
    pub fn for_operations(client: &mut Client, page: &str, operations: &[Proposal]) -> KeyNames {
        // A change of participants may name a person who is known only from another page.
        let suffices = operations.iter().all(Proposal::changes_records);
        let known = suffices.then(|| KeyNames::for_page(client, page)).flatten();
        known.unwrap_or_else(|| KeyNames::load(client))
    }

    /// [`KeyNames::load`] for these keys. Other pages are searched only if a key has no name on this page.
    pub fn for_keys(client: &mut Client, page: &str, keys: &BTreeSet<PublicKey>) -> KeyNames {
        let suffices = |known: &KeyNames| keys.iter().all(|key| known.0.known(key).is_some());
        let known = KeyNames::for_page(client, page).filter(suffices);
        known.unwrap_or_else(|| KeyNames::load(client))
    }

    /// The user's names, and the people of one page.
    fn for_page(client: &mut Client, page: &str) -> Option<KeyNames> {
        let excerpt = client
            .call(calls::ReadExcerpt { query: ExcerptQuery::only(page, ExcerptSubject::People) })
            .ok()?;
        Some(KeyNames::from_chosen_names(client, excerpt.people?.0).without_key_suffixes())
    }

    /// The names that this user knows, and then the names that people give themselves.
    pub fn from_chosen_names(client: &Client, names: Vec<(PublicKey, String)>) -> KeyNames {
        let own = Keyring::open(client).and_then(|ring| ring.load_all()).unwrap_or_default();
        let own = spelling::own_key_display_names(&own.0, &names).into_iter();
        let people =
            AddressBook::open(client).map_or_default(|people| people.display_names(client, &names));
        let known = own.chain(people).chain(list_demo_keys());

        let chosen = names.into_iter().map(|(key, name)| (key, format!("{name} ({})", key.stub())));
        KeyNames(DisplayNames::new(known.chain(chosen)))
    }

    /// See [`DisplayNames::with_replaced_keys`].
    pub fn with_replaced_keys(&self, replaced: &[ReplacedKey]) -> KeyNames {
        KeyNames(self.0.with_replaced_keys(replaced).into_owned())
    }

    /// The names, for sentences.
    pub fn people(&self) -> &DisplayNames {
        &self.0
    }

    /// The context of a reader who knows these names.
    pub fn reader(&self) -> ReaderContext<'_> {
        ReaderContext::new(&self.0)
    }

    /// A short text for a key: its name, or its first letters.
    pub fn display_name(&self, key: &PublicKey) -> String {
        self.0.person(key)
    }

    /// The name of a key, if it has one.
    pub fn name(&self, key: &PublicKey) -> Option<&str> {
        self.0.known(key)
    }
}

/// The data of a page that a participant's next statement refers to.
///
/// # Errors
/// When the key is not a participant, no slot is free, or the node refuses.
pub(crate) fn fetch_participant_draft(
    client: &mut Client,
    page: &str,
    author: &PublicKey,
    owners: Vec<Owner>,
    slots: usize,
) -> Result<Draft> {
    let draft = fetch_draft_unchecked(client, page, author, owners, slots)?;
    require_participant(client, page, author, &draft)?;

    if slots > 0 && draft.slots.is_empty() {
        return Err(no_free_slot_error(client, page, &draft)?);
    }
    Ok(draft)
}

/// Fails unless the author of a draft is a participant.
pub(super) fn require_participant(
    client: &mut Client,
    page: &str,
    author: &PublicKey,
    draft: &Draft,
) -> Result<()> {
    if draft.takes_part {
        return Ok(());
    }

    if let Some(waiting) = pending_join::find_pending_join(client, draft.page, Some(*author))? {
        let petition = waiting.id;
        return Err(ClientError::AdmissionPending { page: draft.name.to_string(), petition });
    }

    Err(ClientError::NotParticipant {
        key: KeyNames::load(client).name(author).map_or_else(|| author.to_string(), str::to_owned),
        page: draft.name.to_string(),
        command_page: shell_quote(page).to_string(),
    })
}

/// [`fetch_participant_draft`] for changes of names, which never take the author's last free slot.
///
/// That slot stays free for a change of `open_operations_max`, which gives more slots.
///
/// # Errors
/// As [`fetch_participant_draft`].
pub(crate) fn fetch_draft_for_names(
    client: &mut Client,
    page: &str,
    author: &PublicKey,
    owners: Vec<Owner>,
    slots: usize,
) -> Result<Draft> {
    let mut draft = fetch_participant_draft(client, page, author, owners, slots + 1)?;
    let usable = count_usable_slots(&draft).min(slots);
    if usable == 0 {
        return Err(no_free_slot_error(client, page, &draft)?);
    }
    draft.slots.truncate(usable);
    Ok(draft)
}

/// The number of free slots in a draft that changes of names may take.
pub(crate) fn count_usable_slots(draft: &Draft) -> usize {
    // With one slot per participant, none could be left free.
    let kept = usize::from(draft.parameters.open_operations_max > 1);
    draft.slots.len().saturating_sub(kept)
}

/// [`fetch_participant_draft`] without its checks, for keys that are not participants.
///
/// # Errors
/// The node's refusal.
pub fn fetch_draft_unchecked(
    client: &mut Client,
    page: &str,
    author: &PublicKey,
    owners: Vec<Owner>,
    slots: usize,
) -> Result<Draft> {
    client.call(calls::PrepareDraft { page: page.to_owned(), author: author.raw(), owners, slots })
}

/// The proposal that gives every participant this many slots.
pub(crate) fn suggest_slot_increase(page: &str, draft: &Draft, slots: u32) -> SlotIncreaseProposal {
    let slots = slots.min(OPEN_OPERATIONS_MAX);
    let needed_bp = draft.parameters.track2_bp.into();
    SlotIncreaseProposal { page: page.to_owned(), slots, needed_bp }
}

/// The refusal when no slot is free.
pub(super) fn no_free_slot_error(
    client: &mut Client,
    page: &str,
    draft: &Draft,
) -> Result<ClientError> {
    let full = describe_exhausted_slots(page, draft, &client.page_info(page)?);
    Ok(ClientError::explained(full.message(), |message| ClientError::NoFreeSlot {
        slots: full.slots,
        message,
    }))
}

fn describe_exhausted_slots(page: &str, draft: &Draft, info: &PageReport) -> ExhaustedSlots {
    let holds = |state: ProposalState| draft.occupied.iter().any(|(held, _)| *held == state);
    let slots = draft.parameters.open_operations_max;
    let seconds = draft.parameters.seal_interval;
    let shares = PowerShares::of(info.roster.iter().map(|seat| seat.power));
    let quorum = info.quorum;
    let sealing = if info.own_power >= quorum {
        FinalityEstimate::Alone { seconds }
    } else if info.hosted_power >= quorum {
        FinalityEstimate::WhileOnline { seconds, shares, quorum }
    } else {
        FinalityEstimate::AfterSignatures { shares, quorum }
    };
    let has_accepted = holds(ProposalState::Ratified) || holds(ProposalState::Passed);
    ExhaustedSlots {
        name: draft.name.clone(),
        slots,
        reserved: draft.slots.len(),
        occupied: draft.occupied.clone(),
        sealing: has_accepted.then_some(sealing),
        has_open: holds(ProposalState::Open),
        more: suggest_slot_increase(page, draft, slots.saturating_mul(2)),
    }
}

/// Signs one operation.
///
/// # Errors
/// When it is not a valid statement.
pub(crate) fn sign_operation(
    draft: &Draft,
    key: &SecretKey,
    slot: u32,
    change: Change,
) -> Result<Statement> {
    let operation = Operation { author: key.public().raw(), slot, base: draft.seal, change };
    sign_statement(&draft.page, Body::Operation(operation), key)
}

/// Signs batches of the author's own operations, as few as possible (G5b).
///
/// # Errors
/// When all of the author's slots for batches are taken.
pub(crate) fn sign_batches(
    draft: &Draft,
    key: &SecretKey,
    mut operations: Vec<Id>,
) -> Result<Vec<Statement>> {
    operations.sort_compact();
    operations.dedup();
    let batch = |(n, operations): (usize, &[Id])| {
        let Some(slot) = draft.batch_slots.get(n).copied() else {
            return Err(ClientError::refused(
                message!(
                    "you have {BATCH_SLOTS} open batches on {}, which is the limit",
                    display_domain(&draft.name)
                )
                .step("Wait until a batch is final")
                .joined(". "),
            ));
        };
        let author = key.public().raw();
        let operations = operations.to_vec();
        let batch = Batch { author, slot, base: draft.seal, operations };
        sign_statement(&draft.page, Body::Batch(batch), key)
    };
    operations.chunks(BATCH_ROWS_MAX).enumerate().map(batch).collect()
}

/// Signs one choice on several operations, as ballots with ascending sequence numbers.
///
/// # Errors
/// When a ballot is not a valid statement, for example because the reason is too long.
pub(crate) fn sign_ballots(
    draft: &Draft,
    key: &SecretKey,
    mut targets: Vec<Id>,
    choice: Choice,
    reason: &Reason,
) -> Result<Vec<Statement>> {
    targets.sort_compact();
    targets.dedup();
    let parts = targets.chunks(BALLOT_ROWS_MAX).map(|part| (part.to_vec(), reason.clone()));
    sign_ballot_sequence(draft, key, choice, parts)
}

/// Signs the approval of requests: for each request, a ballot on its operations that cites it (G13).
///
/// # Errors
/// When a ballot is not a valid statement.
pub(crate) fn sign_citing_ballots(
    draft: &Draft,
    key: &SecretKey,
    requests: &[(RequestCitation, Vec<Id>)],
    reason: &Reason,
) -> Result<Vec<Statement>> {
    let parts = requests.iter().flat_map(|(citation, operations)| {
        operations
            .chunks(BALLOT_ROWS_MAX)
            .map(|part| (part.to_vec(), reason.clone().with_citation(citation.clone())))
    });
    sign_ballot_sequence(draft, key, Choice::Approve, parts)
}

/// Signs a ballot for each list of targets, with its reason.
pub(super) fn sign_ballot_sequence(
    draft: &Draft,
    key: &SecretKey,
    choice: Choice,
    parts: impl Iterator<Item = (Vec<Id>, Reason)>,
) -> Result<Vec<Statement>> {
    // Each machine of a key has its own sequences, so two machines never sign the same sequence (G11).
    let (first, step) = match (&draft.presence, &draft.node) {
        (Some(presence), Some(node)) => (
            MachineLane::for_machine(&draft.page, presence, node).next_sequence(draft.sequence),
            SEQUENCE_STEP,
        ),
        _ => (draft.sequence, 1),
    };

    let ballot = |(n, (mut targets, reason)): (usize, (Vec<Id>, Reason))| {
        targets.sort_compact();
        targets.dedup();
        let ballot = Ballot {
            voter: key.public().raw(),
            sequence: first.saturating_add(n as u64 * step),
            rows: targets.iter().map(|target| (*target, choice)).collect(),
            reason: write_reason(&reason)?,
        };
        sign_statement(&draft.page, Body::Ballot(ballot), key)
    };
    parts.enumerate().map(ballot).collect()
}

/// The text of a ballot or a refusal.
pub(crate) fn write_reason(reason: &Reason) -> Result<String> {
    reason.write().map_err(ClientError::refused)
}

fn sign_statement(page: &Id, body: Body, key: &SecretKey) -> Result<Statement> {
    Statement::sign(page, body, key).map_err(ClientError::refused)
}

/// Submits statements. When this returns, all are on disk, or none was accepted.
pub(super) fn submit_statements(client: &mut Client, statements: &[Statement]) -> Result<()> {
    submit_for_petition(client, None, statements)
}

/// [`submit_statements`] for statements that take up a petition, if there is one.
fn submit_for_petition(
    client: &mut Client,
    petition: Option<Id>,
    statements: &[Statement],
) -> Result<()> {
    let encoded = encode_statements(statements);
    let result = match petition {
        Some(petition) => client.call(calls::TakeUpPetition { petition, statements: encoded })?,
        None => client.call(calls::SubmitStatements { statements: encoded })?,
    };

    result.map_err(|error| explain_refusal(client, &error))?;
    if let Some(first) = statements.first() {
        client.warn_once_if_unsent(first.page());
    }
    Ok(())
}

pub(super) fn encode_statements(statements: &[Statement]) -> Vec<Rdata> {
    statements.iter().map(|statement| Rdata(statement.bytes().into())).collect()
}

/// The error of a refused submission, with the names of people.
pub(super) fn explain_refusal(client: &mut Client, error: &SubmitError) -> ClientError {
    error.to_failure(KeyNames::load(client).people()).into()
}

/// Makes and submits statements, again if another command of the same author was faster.
///
/// # Errors
/// The refusal of `make` or of the node.
pub(crate) fn build_and_submit(
    client: &mut Client,
    make: &mut dyn FnMut(&mut Client) -> Result<Vec<Statement>>,
) -> Result<Vec<Statement>> {
    build_and_submit_for_petition(client, None, make)
}

/// [`build_and_submit`] for statements that take up a petition, if there is one (G13).
///
/// # Errors
/// The refusal of `make` or of the node.
pub(crate) fn build_and_submit_for_petition(
    client: &mut Client,
    petition: Option<Id>,
    make: &mut dyn FnMut(&mut Client) -> Result<Vec<Statement>>,
) -> Result<Vec<Statement>> {
    retry_on_conflict(|| {
        let statements = make(client)?;
        submit_for_petition(client, petition, &statements)?;
        Ok(statements)
    })
}

/// Repeats an attempt to submit statements while another command of the same author is faster.
pub(super) fn retry_on_conflict<T>(mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    for _ in 1..CONFLICT_RETRIES_MAX {
        match attempt() {
            Err(ClientError::Failed(Failure { kind: FailureKind::Overtaken, .. })) => {}
            result => return result,
        }
    }
    attempt()
}

#[cfg(test)]
pub(crate) mod tests {
    use djdns_page::genesis::Parameters;

    use super::*;

    pub(crate) fn draft(sequence: u64) -> Draft {
        Draft {
            page: Id::hash(&[b"page"]),
            name: djdns_page::name::Name::root(),
            seal: Id::hash(&[b"page"]),
            takes_part: true,
            batch_slots: Vec::new(),
            slots: Vec::new(),
            occupied: Vec::new(),
            sequence,
            presence: None,
            presence_sequence: 1,
            delegates_gone: Vec::new(),
            sealed_node: None,
            unsealed_node: None,
            node: None,
            seal_time: 0,
            roster_version: Id::ZERO,
            newcomer_version: Id::ZERO,
            entries: Vec::new(),
            parameters: Parameters::default(),
        }
    }

    #[test]
    fn many_operations_take_several_ballots() {
        let check = |targets: usize, expect: &[(u64, usize)]| {
            let ids = (0..targets).map(|n| Id::hash(&[&n.to_be_bytes()])).rev().collect();
            let key = SecretKey::from_seed(&[1; 32]);
            let ballots =
                sign_ballots(&draft(7), &key, ids, Choice::Approve, &Reason::default()).unwrap();
            let shapes: Vec<(u64, usize)> = ballots
                .iter()
                .map(|ballot| ballot.as_ballot().unwrap())
                .map(|ballot| (ballot.sequence, ballot.rows.len()))
                .collect();
            assert_eq!(shapes, expect);
        };
        check(1, &[(7, 1)]);
        check(BALLOT_ROWS_MAX - 1, &[(7, BALLOT_ROWS_MAX - 1)]);
        check(BALLOT_ROWS_MAX, &[(7, BALLOT_ROWS_MAX)]);
        check(BALLOT_ROWS_MAX + 1, &[(7, BALLOT_ROWS_MAX), (8, 1)]);
    }

    #[test]
    fn a_refusal_without_free_slots_names_the_ways_out() {
        let draft = |states: &[(ProposalState, usize)], slots: &[u32]| Draft {
            occupied: states.to_vec(),
            slots: slots.to_vec(),
            parameters: Parameters {
                open_operations_max: 256,
                track2_bp: 7000,
                seal_interval: 60,
                ..Parameters::default()
            },
            ..draft(1)
        };
        let check = |draft: Draft, own: u64, expect: &[&str], never: &str| {
            let page = PageReport { own_power: own, ..PageReport::example() };
            let said = describe_exhausted_slots("ct", &draft, &page).message().to_text();
            assert!(expect.iter().all(|words| said.contains(words)), "{said}");
            assert!(!said.contains(never), "{said}");
        };
        let raise = "`djdns propose ct params open_operations_max=512`, which needs 70 %";
        let host = "once the machines of 4 of 5 members have signed: `djdns proposals ct` shows";
        check(
            draft(&[(ProposalState::Ratified, 255)], &[255]),
            1,
            &["all but 1", host, raise],
            "wait for votes",
        );
        let own = "become final within 60 s";
        check(
            draft(&[(ProposalState::Passed, 256)], &[]),
            5,
            &["all of your 256", own, "Another"],
            "are on",
        );
        let open = "Open changes wait for votes: see `djdns proposals ct`";
        check(draft(&[(ProposalState::Open, 256)], &[]), 0, &["256 open", open], "become final");
        assert_eq!(count_usable_slots(&draft(&[], &[0])), 0, "the last is for the parameters");
        assert_eq!(count_usable_slots(&draft(&[], &[0, 1, 2])), 2);
    }

    #[test]
    fn a_name_that_several_chose_shows_all_their_keys() {
        let message = |keys: &[&str]| {
            let keys = keys.iter().map(|key| (*key).to_owned()).collect();
            ActionError::UnconfirmedName { person: "fay".into(), keys }.message().to_text()
        };
        assert!(message(&["did:key:a"]).contains("`djdns key name fay did:key:a`"));
        let several = message(&["did:key:a", "did:key:b"]);
        assert!(several.contains("did:key:a, did:key:b") && several.contains("key name fay KEY`"));
    }

    #[test]
    fn the_same_operation_twice_is_one_row() {
        let id = Id::hash(&[b"operation"]);
        let key = SecretKey::from_seed(&[1; 32]);
        let ballots =
            sign_ballots(&draft(1), &key, vec![id, id], Choice::Reject, &Reason::new("no"))
                .unwrap();
        assert_eq!(ballots[0].as_ballot().unwrap().rows, [(id, Choice::Reject)]);
    }
}
