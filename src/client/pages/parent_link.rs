//! Asks the parent of a page to link its successor (G17), or to name a newer known seal (T9).
//!
//! A host of the subpage requests a newer seal with the member's next command other than `vote`, from the console, or from `watch`. It
//! has to see the link, which it does if it or another member's machine trusts the parent or a page above it. No request is sent while
//! one is open, or while the parent votes on the link. After a refusal, or the user's no, only `page ask-parent` asks again.
//!
//! The request to link a successor is also sent if the name's owner is among the lost members. The parent's moderators then approve it in
//! their inbox, because `requests --approve` skips it. The name keeps its owner. The new link has no known seal, so one is requested.

use djdns_api::{
    control::calls,
    error::successor::SuccessorError,
    links::{NewLink, ParentPage},
    successors::SuccessorDetailLevel,
    text::links::{describe_link_requested, describe_seal_requested, new_seal_question},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
};
use djdns_governance::{
    known_seal::KnownSeal,
    petition::{edit::Edit, message::RequestMessage, request::RequestedEntry},
    reason::Reason,
};
use djdns_page::{name::Name, record::PageLink};

use crate::{
    Client, ClientError, Petition, QuestionKind, Result,
    keys::ring::Keyring,
    links::LinkSubmission,
    participant,
    propose::{entry, proposer::Proposer},
    signing,
};

/// The message of a request for a newer known seal.
const KNOWN_SEAL_MESSAGE: &str = "a newer known seal, which protects new readers";

/// A successor, and the page that it replaces.
pub(crate) struct SuccessorToLink<'a> {
    pub old: Id,
    pub old_name: &'a Name,
    pub page: Id,
    pub name: &'a Name,
    /// The user's choice among several keys of the parent page.
    pub key_name: Option<&'a str>,
}

impl Client {
    /// Asks for the link to the successor that the user has switched to. If the parent links the page, asks for its known seal.
    ///
    /// # Errors
    /// If the user has not switched, or the parent cannot be asked.
    pub fn request_parent_link_update(
        &mut self,
        page: &str,
        key: Option<&str>,
    ) -> Result<LinkSubmission> {
        let newer_link =
            self.call_if_possible(calls::trust::BuildNewerLink { page: page.to_owned() }).flatten();
        let mut succession = self.fetch_succession(page, SuccessorDetailLevel::Summary)?;
        if let Some((parent, link)) = newer_link.filter(|_| succession.switched_to.is_none()) {
            return self.request_newer_known_seal(&parent.to_string(), link, key);
        }

        if succession.switched_to.is_none()
            && let Some(earlier) = self.find_predecessor_succession(succession.page)?
        {
            succession = earlier;
        }

        let chosen = succession.switched_to.and_then(|id| succession.successor(id));
        let Some((id, stored)) =
            chosen.and_then(|successor| Some((successor.page, successor.stored.as_ref()?)))
        else {
            return Err(SuccessorError::NotSwitched { name: succession.name }.into());
        };

        // The parent has followed the renewal, and its new link has no seal.
        let newer_link =
            self.call_if_possible(calls::trust::BuildNewerLink { page: id.to_string() }).flatten();
        if let Some((parent, link)) = newer_link {
            return self.request_newer_known_seal(&parent.to_string(), link, key);
        }

        let key = match (key, &stored.own_keys[..]) {
            (None, [only]) => signing::unlock_signer(self, Some(&only.to_string()))?,
            _ => signing::unlock_signer(self, key)?,
        };
        let new = SuccessorToLink {
            old: succession.page,
            old_name: &succession.name,
            page: id,
            name: &stored.name,
            key_name: None,
        };

        let asked = self.request_successor_link(&new, Some(&key))?;
        asked.ok_or_else(|| SuccessorError::NoLinkToChange { name: stored.name.clone() }.into())
    }

    /// Requests a newer known seal for each link that no longer protects, if a key can sign without a passphrase.
    ///
    /// A member of the parent would vote by proposing the seal, so she has to agree, and is asked only with `asks`. After a
    /// failure, the next call tries again.
    pub fn refresh_weak_link_seals(&mut self, asks: bool) {
        let keys = Keyring::open(self).and_then(|ring| ring.names()).unwrap_or_default();
        if keys.is_empty() || !self.daemon_runs().unwrap_or_default() {
            return;
        }

        for (parent, link) in self.call_if_possible(calls::trust::ListDueLinks).unwrap_or_default()
        {
            let name = link.name.clone();
            if let Err(error) = self.refresh_link_seal(&parent.to_string(), link, asks) {
                tracing::debug!(%error, %name, "a newer known seal was not requested");
            }
        }
    }

    fn refresh_link_seal(&mut self, parent: &str, link: NewLink, asks: bool) -> Result<()> {
        let members = participant::own_participant_keys(self, &link.page.to_string())?;
        if members.is_empty() {
            return Ok(());
        }

        // A light copy of the parent has no drafts, and its participants have the whole page.
        if participant::own_participant_keys(self, parent).unwrap_or_default().is_empty() {
            let Some(key) = members.iter().find_map(|key| key.file.secret()) else { return Ok(()) };
            let name = link.name.clone();
            let link = PageLink::from(link);

            let request = self.request_relink(parent, &name, &link, &key, KNOWN_SEAL_MESSAGE)?;
            self.record_seal_requested(&link);
            self.show_note(describe_seal_requested(&name, request.id));
        } else if asks && self.may_ask(QuestionKind::Optional) {
            if self.confirm(&new_seal_question(&link.name))? {
                let _ = self
                    .request_newer_known_seal(parent, link, None)
                    .inspect_err(|error| self.warn(error.message()));
            } else {
                self.record_seal_requested(&link.into());
            }
        }
        Ok(())
    }

    /// Keeps [`Client::refresh_weak_link_seals`] from asking for the seal of this link again.
    fn record_seal_requested(&mut self, link: &PageLink) {
        if let Some(known) = KnownSeal::in_link(&link.beacons) {
            self.call_if_possible(calls::trust::MarkSealRequested { page: link.page, known });
        }
    }

    fn request_newer_known_seal(
        &mut self,
        parent: &str,
        link: NewLink,
        key: Option<&str>,
    ) -> Result<LinkSubmission> {
        let name = link.name.clone();
        let link = PageLink::from(link);

        let asked = if let Some(voter) = self.find_parent_member_key(parent, None, key)? {
            let edit = |sets: &mut entry::EntryRecordSets| entry::replace_page_record(sets, &link);
            self.request_link(parent, &name, link.page, voter, KNOWN_SEAL_MESSAGE, &edit)?
        } else {
            let member = participant::unlock_participant_key(self, &link.page.to_string(), key)?;
            LinkSubmission::Requested(Box::new(self.request_relink(
                parent,
                &name,
                &link,
                &member,
                KNOWN_SEAL_MESSAGE,
            )?))
        };

        self.record_seal_requested(&link);
        self.show_note(describe_link_requested(
            &name,
            asked.id(),
            matches!(asked, LinkSubmission::Proposed(_)),
        ));
        Ok(asked)
    }

    /// [`Client::request_successor_link`] after a renewal. The page exists already, so a failure is only an omission.
    pub(super) fn request_link_after_renewal(
        &mut self,
        new: &SuccessorToLink<'_>,
        key: Option<&SecretKey>,
    ) -> Option<LinkSubmission> {
        let name = new.name.clone();
        self.request_successor_link(new, key).unwrap_or_else(|error| {
            self.report_omission(SuccessorError::ParentNotAsked { name, cause: error.message() });
            None
        })
    }

    /// Proposes the link if the user is a participant of the parent page, and otherwise sends a request that `key` signs.
    ///
    /// `None` if there is no parent, or nothing to ask: the parent links the successor or a third page, or has never linked
    /// the name of a stranger's page.
    fn request_successor_link(
        &mut self,
        new: &SuccessorToLink<'_>,
        key: Option<&SecretKey>,
    ) -> Result<Option<LinkSubmission>> {
        let is_renamed = new.name != new.old_name;
        let (parent, linked) = match self.find_parent_of_successor(new)? {
            ParentPage::Stored { page, linked } => (page.to_string(), linked),
            ParentPage::Unavailable => return Err(SuccessorError::ParentMissing.into()),
            ParentPage::None => return Ok(None),
        };
        if linked.is_some_and(|linked| linked != new.old) {
            return Ok(None);
        }

        let voter = self.find_parent_member_key(&parent, key, new.key_name)?;
        let is_wanted = voter.is_some() || linked.is_some() || is_renamed;
        let Some(signer) = voter.as_ref().or(key).filter(|_| is_wanted) else { return Ok(None) };

        let link =
            PageLink::from(self.build_link(&parent, new.name.clone(), &new.page.to_string())?);
        let reason = format!("the successor of the page {}", new.old.short());
        let asked = if linked.is_none() {
            let edit = |sets: &mut entry::EntryRecordSets| entry::link_subpage(sets, &link);
            self.request_link(&parent, new.name, new.page, signer.clone(), &reason, &edit)?
        } else if voter.is_some() {
            let proposer =
                Proposer::new(self, &parent, signer.clone(), Some(Reason::new(&reason)))?;
            let label = new.name.relative_to(&proposer.name).map_err(ClientError::invalid)?;
            LinkSubmission::Proposed(Box::new(proposer.propose_relink(
                self,
                label,
                vec![new.page],
            )?))
        } else {
            let request = self.request_relink(&parent, new.name, &link, signer, &reason)?;
            LinkSubmission::Requested(Box::new(request))
        };

        let is_proposed = matches!(asked, LinkSubmission::Proposed(_));
        self.show_note(describe_link_requested(new.name, asked.id(), is_proposed));
        Ok(Some(asked))
    }

    /// The trusted parent. Otherwise the parent that another member has reported, or a stored parent in which the user takes part.
    fn find_parent_of_successor(&mut self, new: &SuccessorToLink<'_>) -> Result<ParentPage> {
        let mut found = self.find_parent_page(new.name)?;
        if found == ParentPage::None && new.name == new.old_name {
            found = self.call(calls::links::FindWatchedParent { page: new.old })?;
        }
        let Some(above) = new.name.parent().filter(|_| found == ParentPage::None) else {
            return Ok(found);
        };

        let selector = above.to_string();
        let members = participant::own_participant_keys(self, &selector).unwrap_or_default();
        let Some(member) = members.first() else { return Ok(ParentPage::None) };

        let label = new.name.relative_to(&above).map_err(ClientError::invalid)?;
        let draft = signing::fetch_participant_draft(
            self,
            &selector,
            &member.file.public(),
            vec![label],
            0,
        )?;
        let linked = draft.entries.first().and_then(|(_, sets)| entry::linked_page(sets));
        Ok(ParentPage::Stored { page: draft.page, linked })
    }

    /// The user's key that is a participant of the parent page: the named key, or else `unlocked`, which needs no passphrase.
    fn find_parent_member_key(
        &mut self,
        parent: &str,
        unlocked: Option<&SecretKey>,
        name: Option<&str>,
    ) -> Result<Option<SecretKey>> {
        // A light copy of the parent has no drafts, and its participants have the whole page.
        let members = participant::own_participant_keys(self, parent).unwrap_or_default();
        let members: Vec<PublicKey> = members.iter().map(|member| member.file.public()).collect();

        let named = name.map(|name| signing::signer_public_key(self, Some(name))).transpose()?;
        let preferred = named.into_iter().chain(unlocked.map(SecretKey::public));
        let Some(chosen) = preferred.chain(members.clone()).find(|key| members.contains(key))
        else {
            return Ok(None);
        };

        match unlocked.filter(|key| key.public() == chosen) {
            Some(key) => Ok(Some(key.clone())),
            None => participant::unlock_participant_key(self, parent, Some(&chosen.to_string()))
                .map(Some),
        }
    }

    /// Any member may ask, because the owner of the name may be among the lost members. The voters see who asks (G15).
    fn request_relink(
        &mut self,
        parent: &str,
        name: &Name,
        link: &PageLink,
        key: &SecretKey,
        reason: &str,
    ) -> Result<Petition> {
        let above = name.parent().unwrap_or_else(Name::root);
        let owner = name.relative_to(&above).map_err(ClientError::invalid)?;
        let draft = self.draft_request(parent, key, vec![owner.clone()])?;
        let seen = draft.entries.first().ok_or(ClientError::UnexpectedResponse)?;

        // A request that moves the link loses its seal when it is granted, so there any seal will do.
        let keeps_page = entry::linked_page(seen) == Some(link.page);
        let known = KnownSeal::in_link(&link.beacons).filter(|_| keeps_page);
        if let Some(earlier) = self.find_open_link_request(link.page, known)? {
            return Ok(earlier);
        }

        // The beacons beside a link belong to its page.
        let mut sets = if keeps_page { seen.clone() } else { Vec::new() };
        entry::replace_page_record(&mut sets, link)?;
        let wanted = RequestedEntry { owner, edit: Edit::from_diff(seen, &sets, false), sets };
        self.sign_and_submit_request(&draft, key, &RequestMessage::new(reason), &[wanted])
    }

    /// This machine's undecided request for a link to a page, with this known seal if one is given.
    fn find_open_link_request(
        &mut self,
        page: Id,
        known: Option<KnownSeal>,
    ) -> Result<Option<Petition>> {
        for request in self.own_petitions()? {
            if request.link != Some(page) || !request.is_undecided() {
                continue;
            }

            let (_, signed) = self.fetch_verified_petition(&request.id.to_string())?;
            if known.is_none() || known == KnownSeal::from_entry(&signed.asking().sets) {
                return Ok(Some(request));
            }
        }
        Ok(None)
    }
}
