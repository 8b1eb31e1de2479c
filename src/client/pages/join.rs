//! Accepts an invitation: trusts and fetches the page, and asks to become a participant.

use djdns_api::{
    control::calls,
    error::action::ActionError,
    text::{
        display_domain,
        newcomers::{advise_member_without_node, explain_unchanged_name},
    },
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::message::message,
};
use djdns_beacon::{
    Code, Invitation, InvitationRefusal, hints::ConnectionHints, web_address::WebAddress,
};
use djdns_governance::{
    known_seal::KnownSeal,
    operation,
    petition::{JoinPetition, Petition, is_namesake},
};
use djdns_os::{clock, random};
use djdns_page::{entry::Rdata, name::Name};

use crate::{
    Client, ClientError, NoteKind, Result, Silent, TrustedPage, demo_names, dht_entry,
    keys::{
        copies,
        file::KeyFile,
        people::AddressBook,
        ring::{Keyring, StoredKey},
        spelling::{DEFAULT_KEY_NAME, find_chosen_spelling, key_name_for},
    },
    pages::{
        anchor::{NewAnchor, check_name},
        known_seal,
    },
    participant, pending_join, signing,
};

/// Options for [`Client::join`].
#[derive(Clone, Debug, Default)]
pub struct JoinOptions {
    /// The name that the participants see. Default: the name of the key.
    pub name: Option<String>,
    /// The key that asks to join. Default: the user's only key. A user without a key gets a new one.
    pub key: Option<String>,
    /// Only trust and fetch the page, without asking to become a participant.
    pub only_follow: bool,
    /// Replace the page that the name comes from now, or names of the public DNS, without asking.
    pub replace: bool,
    /// Also host the page for a member who made no request here, and has signed no presence. A script may name another node.
    #[doc(hidden)]
    pub hosts_member: bool,
}

/// The result of [`Client::join`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct JoinedPage {
    /// The page, which this machine now trusts.
    pub trusted: TrustedPage,
    /// False if the node that made the invitation is known to be unreachable.
    pub is_inviter_reachable: bool,
    /// The request to become a participant. `None` for a participant, with `only_follow`, or if the page has not
    /// arrived.
    pub request: Option<JoinRequest>,
}

/// A request to become a participant, which the participants have not decided yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JoinRequest {
    /// The key that asks to join.
    pub key: PublicKey,
    /// The id of the petition.
    pub petition: Id,
}

impl Client {
    /// Accepts an invitation: [`Client::trust_invitation`], then [`Client::request_to_join`].
    pub fn join(&mut self, line: &str, options: &JoinOptions) -> Result<JoinedPage> {
        let mut joined = self.trust_invitation(line, options.replace)?;
        joined.request = self.request_to_join(&joined.trusted, options)?;
        Ok(joined)
    }

    /// Trusts the page of an invitation, as [`Client::trust_page`] does, and fetches it from the inviting node.
    pub fn trust_invitation(&mut self, line: &str, replace: bool) -> Result<JoinedPage> {
        let invitation = parse_invitation(&[line.to_owned()])?;
        check_name(&invitation.name)?;
        if self.daemon_runs()? {
            self.confirm_name_takeover(&invitation.name, replace)?;
        }
        let mut joined = self.trust_and_start_fetch(line, replace)?;
        let name = joined.trusted.name.clone();
        let anchor = NewAnchor { name: &name, page: joined.trusted.page, replaces: replace };
        anchor.wait_for_page(self, &mut joined.trusted, true)?;
        self.offer_root(&name, line, false)?;
        Ok(joined)
    }

    /// [`Client::trust_invitation`], which waits only some seconds for the page. The daemon continues the search.
    ///
    /// [`Client::confirm_name_takeover`] has to come first.
    pub fn trust_and_start_fetch(&mut self, line: &str, replace: bool) -> Result<JoinedPage> {
        let invitation = parse_invitation(&[line.to_owned()])?;
        if !self.daemon_runs()? {
            return Err(ActionError::NoDaemonForJoin.into());
        }
        let Invitation { name, page, .. } = &invitation;
        dht_entry::permit_dht(self, Some(*page), false);
        let is_inviter_reachable = start_inviter_search(self, &invitation, line)?;
        require_known_seal(self, *page, line, replace)?;
        let anchor = NewAnchor { name, page: *page, replaces: replace };
        Ok(JoinedPage { trusted: anchor.trust(self)?, is_inviter_reachable, request: None })
    }

    /// Asks the participants of a trusted page to admit the user, or returns the request that already waits.
    pub fn request_to_join(
        &mut self,
        trusted: &TrustedPage,
        options: &JoinOptions,
    ) -> Result<Option<JoinRequest>> {
        if options.only_follow {
            return Ok(None);
        }
        let page = trusted.page.to_string();
        let is_here = trusted.is_here();
        if is_here {
            // With several keys, the key that is a participant or has sent a request is meant.
            let named = options
                .key
                .as_deref()
                .map(|name| signing::signer_public_key(self, Some(name)))
                .transpose()?;
            let members = participant::own_participant_keys(self, &page)?;
            if let Some(member) = members
                .iter()
                .find(|member| named.is_none_or(|named| named == member.file.public()))
            {
                self.show_note(format!(
                    "you are already a member of {}",
                    display_domain(&trusted.name)
                ));
                self.finish_invited_switch(trusted, options.key.as_deref());
                self.complete_join(trusted, member, options)?;
                return Ok(None);
            }
            // A request under another name takes the place of the waiting request.
            let has_name = |waiting: &crate::Petition| {
                let names = options.name.as_deref().zip(waiting.joins_as.as_deref());
                names.is_none_or(|(new, old)| is_namesake(new, old)) || waiting.proposal.is_some()
            };
            if let Some(waiting) =
                pending_join::find_pending_join(self, trusted.page, named)?.filter(has_name)
            {
                self.show_note(
                    "you have already sent a request, and the members have not decided yet",
                );
                return Ok(Some(JoinRequest { key: waiting.author, petition: waiting.id }));
            }
        }
        self.send_join_request(&trusted.name, trusted.page, is_here, options, None).map(Some)
    }

    /// Hosts the page for a member who has not finished her admission, or who was listed as a founder and has signed no presence.
    fn complete_join(
        &mut self,
        trusted: &TrustedPage,
        member: &StoredKey,
        options: &JoinOptions,
    ) -> Result<()> {
        let page = trusted.page.to_string();
        let presence =
            signing::fetch_draft_unchecked(self, &page, &member.file.public(), Vec::new(), 0)?
                .presence;
        let is_new = presence.as_ref().is_none_or(|own| own.sequence == 0);
        if let Some(own) = presence.filter(|own| !own.node.is_empty()) {
            if let Some(name) = options.name.as_deref().filter(|name| own.name() != Some(*name)) {
                self.warn(explain_unchanged_name(&trusted.name, name));
            }
            return Ok(());
        }
        if self.pages_to_host()?.contains(&trusted.name) {
            return self.host_for_member(trusted, member, options);
        }

        if is_new
            && options.hosts_member
            && let Err(error) = self.host_for_member(trusted, member, options)
        {
            self.warn(advise_member_without_node(&trusted.name, &error.message()));
        }
        Ok(())
    }

    fn host_for_member(
        &mut self,
        trusted: &TrustedPage,
        member: &StoredKey,
        options: &JoinOptions,
    ) -> Result<()> {
        let key = participant::unlock_participant_key(
            self,
            &trusted.page.to_string(),
            Some(&member.name),
        )?;
        let update = self.finish_admission(trusted.page, &key, options.name.clone())?;

        if update.seat_lent_to.is_none() {
            self.show_note(format!(
                "this machine now makes changes of {} final for you",
                display_domain(&trusted.name)
            ));
        }
        Ok(())
    }

    /// Does the part of [`Client::join`] that needs the user's key, without waiting for the page. [`Client::trust_and_start_fetch`]
    /// has to follow.
    ///
    /// Returns `None` if the page is here already or would replace another page. Only [`Client::join`] handles these cases.
    pub fn request_join_before_fetch(
        &mut self,
        line: &str,
        options: &JoinOptions,
    ) -> Result<Option<JoinRequest>> {
        let invitation = parse_invitation(&[line.to_owned()])?;
        let Invitation { name, page, .. } = &invitation;
        check_name(name)?;
        self.require_daemon()?;
        let pages = self.call(calls::ListPages)?;
        if pages.iter().any(|stored| stored.page_id == *page) {
            return Ok(None);
        }
        dht_entry::permit_dht(self, Some(*page), false);
        // A comparison fetches the page, which only the inviting node may have.
        start_inviter_search(
            &mut self.new_sharing_connection().with_ui(Silent),
            &invitation,
            line,
        )?;
        require_known_seal(self, *page, line, options.replace)?;
        let comparison =
            NewAnchor { name, page: *page, replaces: false }.compare_with_current(self)?;
        if comparison.is_some_and(|comparison| comparison.needs_consent) {
            return Ok(None);
        }
        self.send_join_request(name, *page, false, options, None).map(Some)
    }

    /// Signs a request to join, and hands it to the daemon. With `lost`, the key asks to take the place of that key.
    pub fn send_join_request(
        &mut self,
        page_name: &Name,
        page: Id,
        is_here: bool,
        options: &JoinOptions,
        lost: Option<PublicKey>,
    ) -> Result<JoinRequest> {
        let (key, key_name) =
            load_or_create_signer(self, options.key.as_deref(), options.name.as_deref())?;
        let name = options
            .name
            .clone()
            .unwrap_or_else(|| self.preferred_name_spelling(&key.public(), key_name));
        let author = key.public();
        let joining = JoinPetition { acceptance: operation::accept(&page, &key), name };
        // Only the newest request of a key counts (G13).
        let waiting = pending_join::find_pending_join(self, page, Some(author))?;
        let created = clock::now().max(waiting.map_or(0, |waiting| waiting.created.0 + 1));
        let asking = match lost {
            Some(lost) => joining.build_key_replacement_request(&lost, author.raw(), created),
            None => joining.asking(author.raw(), created),
        };
        let petition = Petition::sign(&page, &asking, &key).map_err(ClientError::refused)?;
        let signed = Rdata(petition.bytes().into());
        if is_here {
            self.call(calls::SendRequest { parts: vec![signed] })?;
        } else {
            self.call(calls::SendPetitionOnArrival { petition: signed })?;
        }

        // By this key, the daemon knows when to fetch the whole history (N18).
        self.send_own_keys_to_node();
        self.save_join_reminder(page_name, page, key.public(), None);
        copies::update_recovery_state(self, |state| {
            state.early_requests.retain(|row| row.0 != page);
            state.early_requests.extend((!is_here).then_some((page, author, joining.name)));
        });
        Ok(JoinRequest { key: key.public(), petition: petition.id() })
    }

    /// The name of a key as the user has spelt it in a club, or in a request to join.
    pub(crate) fn preferred_name_spelling(&mut self, key: &PublicKey, key_name: String) -> String {
        let mut chosen = signing::fetch_self_chosen_names(self);
        for request in self.own_petitions().unwrap_or_default() {
            chosen.extend(request.joins_as.map(|name| (request.author, name)));
        }

        find_chosen_spelling(key, &key_name, &chosen).unwrap_or(key_name)
    }
}

/// The lines of versions before 0.7 have no known seal.
fn require_known_seal(client: &mut Client, page: Id, line: &str, replace: bool) -> Result<()> {
    match KnownSeal::find(line).map_err(ClientError::invalid)? {
        Some(known) => known_seal::require_known_seal(client, page, known, replace),
        None => Ok(()),
    }
}

/// Starts the search for the node that invited. False if that node is known to be out of reach.
fn start_inviter_search(client: &mut Client, invitation: &Invitation, line: &str) -> Result<bool> {
    if invitation.beacon.is_some() {
        client.show_note("looking for the machine that invited you");
    }
    let web = WebAddress::find_in_text(line).map_or_default(|address| address.to_invitation_word());
    let line = format!("{invitation} {} {web}", ConnectionHints::find_in_text(line));
    if client.call(calls::AcceptInvitation { line })? {
        return Ok(true);
    }
    let Some(beacon) = &invitation.beacon else { return Ok(false) };
    let connected = client.call(calls::ConnectPeer { to: Code::Long(beacon.clone()).to_string() });
    // The wait for the page reports a refusal of this machine.
    if let Err(error) = &connected
        && client.find_send_denied_problem().is_none()
    {
        client.show_hint(format!(
            "the machine that invited you cannot be reached ({error}). Other machines may have the page"
        ));
    }
    Ok(connected.is_ok())
}

/// The key named `key`, or the user's only key, with its name. A user without a key gets a new key, named after `person`.
pub(crate) fn load_or_create_signer(
    client: &mut Client,
    key: Option<&str>,
    person: Option<&str>,
) -> Result<(SecretKey, String)> {
    let ring = Keyring::open(client)?;
    if key.is_some() || !ring.names()?.is_empty() {
        let key = demo_names::unlock_applicant(client, key, None)?;
        let name =
            ring.find_by_public_key(&key.public())?.map_or_else(String::new, |stored| stored.name);
        return Ok((key, name));
    }
    let name = &new_key_name(client, person)?;
    let key = SecretKey::from_seed(&random::bytes());
    AddressBook::open(client)?.check_name_available(name, &key.public())?;
    let stored = ring.add(name, KeyFile::plain(&key))?;
    client.show_note_of_kind(
        NoteKind::NewKey,
        message!("you have a new key, {name}: {}", stored.path.display())
            .step("Keep this file secret, and keep a copy in a safe place")
            .cause("You cannot vote without it")
            .joined(". "),
    );
    Ok((key, name.to_owned()))
}

/// The name of a first key for this person.
pub(crate) fn new_key_name(client: &Client, person: Option<&str>) -> Result<String> {
    let name = key_name_for(person.unwrap_or(DEFAULT_KEY_NAME));
    // A name that means a friend's key cannot mean this one.
    let is_free = !name.is_empty() && AddressBook::open(client)?.key_for_name(&name).is_none();
    Ok(if is_free { name } else { DEFAULT_KEY_NAME.to_owned() })
}

/// Reads an invitation from the arguments of a command.
///
/// # Errors
/// If they are not an invitation.
pub fn parse_invitation(words: &[String]) -> Result<Invitation> {
    let line = words.join(" ");
    let invitation = line.parse().map_err(|refusal| wrong_command_error(words, refusal))?;

    KnownSeal::find(&line)
        .map_err(|_| ClientError::invalid(InvitationRefusal::Damaged.message()))?;
    Ok(invitation)
}

/// The refusal of a text that belongs to another command.
fn wrong_command_error(words: &[String], refusal: InvitationRefusal) -> ClientError {
    let last = djdns_base::util::pasted::code(words.last().map_or("", String::as_str)).to_string();
    let is_foreign = refusal == InvitationRefusal::Foreign;
    if is_foreign && Id::from_hex(&last).is_some() {
        let page = words.first().filter(|_| words.len() == 2).cloned();
        ActionError::PageIdAsInvitation { page, id: last }.into()
    } else if is_foreign && last.parse::<Code>().is_ok() {
        ActionError::BeaconAsInvitation { code: last }.into()
    } else {
        ClientError::invalid(refusal.message())
    }
}
