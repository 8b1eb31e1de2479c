//! Founds a page again, after keys were lost, or a seal is overdue or was dated far ahead.

use std::{cmp::Reverse, collections::BTreeSet};

use djdns_api::{
    absence::LockRemedy,
    control::calls,
    error::{action::ActionError, successor::SuccessorError},
    report::PageReport,
    shares::PowerShares,
    successors::{SuccessorDetailLevel, TruncatedList},
    text::{
        display_domain,
        successors::{CardLine, CardWriter, warn_if_quorum_unreachable, warn_if_too_few_signers},
    },
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::{
        message::{Message, message, step},
        sort::CompactSort,
    },
};
use djdns_governance::{seal::quorum, sealing::is_far_ahead};
use djdns_os::clock;
use djdns_page::{entry::Rdata, name::Name};

use crate::{
    Client, ClientError, Page, QuestionKind, Result,
    links::LinkSubmission,
    pages::{
        anchor::NewAnchor, create, parent_link::SuccessorToLink, renaming::check_new_name, stage,
    },
    signing,
    signing::KeyNames,
};

/// The members who are named as left out before a renewal (choice: as on the card of a successor).
const LEFT_OUT_NAMED_MAX: usize = 12;

/// Options for [`Client::renew_page`].
#[derive(Clone, Debug, Default)]
pub struct RenewOptions {
    /// The participants whose keys are lost.
    pub without: Vec<PublicKey>,
    /// If the name comes from a third page, replace that page without asking.
    pub replace: bool,
    /// The key that endorses and hosts the new page. Default: the user's only key that is a participant of it.
    pub key: Option<String>,
    /// Another name for the new page. The old page may then be healthy. Subpages and claimed names are bound to their names, and
    /// stay behind.
    pub rename: Option<Name>,
    /// Rename the page without asking, although some of its names do not move by themselves.
    pub accept_leftovers: bool,
    /// Refuse if too few members can sign for the new page, or if it leaves out members who were seen within a week.
    /// Otherwise the user is asked if that is possible, and else warned.
    pub refuse_few_signers: bool,
}

/// A page that takes the place of a locked page.
#[derive(Clone, Debug)]
pub struct RenewedPage {
    /// The new page, which this machine now trusts.
    pub page: Page,
    /// The id of the previous page.
    pub previous: Id,
    /// How the parent page was asked to link the new page.
    #[doc(hidden)]
    pub link: Option<LinkSubmission>,
}

impl Client {
    /// Founds a new page with the records, parameters and remaining participants of a page, and trusts it.
    pub fn renew_page(&mut self, page: &str, options: &RenewOptions) -> Result<RenewedPage> {
        let old = self.page_info(page)?;
        let left = match remaining_participants(&old, options, clock::now(), false) {
            Err(_) if self.has_stopped(old.summary.page_id)? => {
                remaining_participants(&old, options, clock::now(), true)?
            }
            left => left?,
        };
        let parameters = old.parameters.clone();
        let old_name = old.summary.name.clone();
        let name = options.rename.clone().unwrap_or_else(|| old_name.clone());
        // The renewed page takes the name, also from a page other than the old one.
        let page = old.summary.page_id;
        let anchor = NewAnchor { name: &name, page, replaces: options.replace };
        if options.rename.is_some() {
            check_new_name(&old_name, &name)?;
            self.confirm_typed_name(&name, options.replace || options.accept_leftovers)?;
        } else if let Some(comparison) =
            anchor.compare_with_current(self)?.filter(|comparison| comparison.needs_consent)
        {
            anchor.get_consent(self, &comparison)?;
        }

        let entries = self.successor_entries(page, &name, options.accept_leftovers)?;
        self.confirm_dropped_members(page, &name, options)?;
        self.confirm_few_signers(page, &left, parameters.track2_bp, options)?;
        let key = self.unlock_renewal_key(page, &left, options.key.as_deref())?;

        let genesis = create::build_genesis(name.clone(), left, parameters)?;
        let mut renewed = stage::upload_and_found(self, Rdata(genesis.encode().into()), entries)?;

        // Every member gets the same advice, and two equal pages would wait for each other's members.
        if let Some(equal) =
            self.call(calls::successors::FindEqualSuccessor { page, renewal: renewed.page_id })?
        {
            self.forget_page_unchecked(&renewed.page_id.to_string(), false)?;
            self.show_note("another member has founded the same renewal, so you join that page");
            renewed = self.page_summary(&equal.to_string())?;
        }
        let id = renewed.page_id;
        if options.rename.is_some() {
            self.confirm_new_name(&name, id, options.replace)?;
        }

        self.finish_switch(page, id, &name, key.as_ref())?;
        self.warn_of_renewal_risks(page, id)?;

        let key_name = options.key.as_deref();
        let new =
            SuccessorToLink { old: page, old_name: &old_name, page: id, name: &name, key_name };
        let link = self.request_link_after_renewal(&new, key.as_ref());
        Ok(RenewedPage { page: Page::from_summary(renewed), previous: page, link })
    }

    /// Whether a seal is overdue, or the page lacks the votes of silent members.
    fn has_stopped(&mut self, page: Id) -> Result<bool> {
        Ok(self.call(calls::successors::IsSealOverdue { page })?
            || self.call(calls::successors::IsLockedBySilence { page })?)
    }

    /// Also leaves out the members who cannot sign or have stopped voting. The user is never among them.
    ///
    /// # Errors
    /// If this machine cannot tell yet whose machines are on, or the page needs no renewal.
    pub fn leave_out_inactive(&mut self, page: &str, options: &mut RenewOptions) -> Result<()> {
        let old = self.page_info(page)?;
        let id = old.summary.page_id;
        let Some(mut inactive) = self.call(calls::successors::ListInactiveMembers { page: id })?
        else {
            return Err(ClientError::refused(
                message!("this machine cannot tell yet which members are active, so nothing was changed")
                    .step("Try again while it is online with the machines of most members, or once it has run on seven days"),
            ));
        };

        // A healthy page has lenders too, so leaving them out is no reason for a renewal.
        if !self.is_renewal_advised(id)? && !self.has_stopped(id)? {
            remaining_participants(&old, options, clock::now(), false)?;
        }

        let own = self.readable_keys();
        inactive.retain(|key| !own.contains(key) && !options.without.contains(key));
        options.without.extend(inactive);
        Ok(())
    }

    /// Whether absences have locked a page for so long that its members are told to renew it.
    fn is_renewal_advised(&mut self, page: Id) -> Result<bool> {
        let standings = self.call(calls::vote_flow::ListLoanSummaries { keys: Vec::new() })?;
        let standing = standings.into_iter().find(|standing| standing.page_id == page);
        let warning = standing.and_then(|standing| standing.lock);

        Ok(warning.is_some_and(|warning| matches!(warning.step, LockRemedy::Renew(_))))
    }

    /// The members with these names or keys. Fails if a name means no member, or several.
    pub fn resolve_members(&mut self, page: &str, names: &[String]) -> Result<Vec<PublicKey>> {
        let member = |name: &String| match PublicKey::parse(name) {
            Ok(key) => Ok(key),
            // Of several namesakes, the member whose name the user has confirmed is meant.
            Err(_) => self
                .find_member_by_name(page, name)
                .or_else(|error| signing::resolve_public_key(self, name).map_err(|_| error)),
        };
        names.iter().map(member).collect()
    }

    /// Unlocks the user's key among the remaining participants. `name` may be a key of the parent page instead.
    ///
    /// A renewal needs no key, so a key that cannot be chosen or unlocked is only an omission.
    fn unlock_renewal_key(
        &mut self,
        page: Id,
        remaining: &[(PublicKey, u32)],
        name: Option<&str>,
    ) -> Result<Option<SecretKey>> {
        let remains = |key: &PublicKey| remaining.iter().any(|(member, _)| member == key);
        let named = name.map(|name| signing::signer_public_key(self, Some(name))).transpose()?;
        let mut members =
            named.filter(remains).map_or_else(|| self.readable_keys(), |key| vec![key]);
        members.retain(remains);

        match self.unlock_switch_key(
            page,
            &members,
            name.filter(|_| named.as_ref().is_some_and(remains)),
        ) {
            Err(error @ (ClientError::WrongPassphrase { .. } | ClientError::Cancelled)) => {
                Err(error)
            }
            Err(error) => {
                self.report_omission(SuccessorError::NotSigned { page, cause: error.message() });
                Ok(None)
            }
            key => key,
        }
    }

    /// Shows the author what the other members will read about the members who are left out. A script gets only the warnings.
    fn confirm_dropped_members(
        &mut self,
        page: Id,
        name: &Name,
        options: &RenewOptions,
    ) -> Result<()> {
        let heard =
            self.call(calls::successors::ListLastHeard { page, members: options.without.clone() })?;
        if heard.is_empty() {
            return Ok(());
        }

        // The members who were seen last come first, so that thousands of lenders cannot hide an active member.
        let mut members: Vec<_> = options.without.iter().zip(heard).collect();
        members.sort_compact_by_key(|(_, seen)| Reverse(*seen));
        let left_out =
            TruncatedList::new(members.iter().map(|(key, _)| (**key, 0)), LEFT_OUT_NAMED_MAX);
        let heard: Vec<_> = members.iter().map(|(_, seen)| *seen).collect();

        let people = KeyNames::load(self);
        let writer =
            CardWriter { people: people.people(), now: clock::wall_clock_now(), is_complete: true };
        let mut card = format!("A new page would take the place of {}.", display_domain(name));
        let mut has_warning = false;
        for line in writer.describe_dropped_members(&left_out, &heard) {
            has_warning |= matches!(line, CardLine::Warning(_));
            let text = match line {
                CardLine::Fact(text) | CardLine::Record(text) => text,
                CardLine::Warning(warning) => warning.to_text(),
            };
            card += &format!("\n{text}");
        }

        if has_warning && options.refuse_few_signers {
            return Err(ClientError::refused(
                Message::new(card)
                    .cause("Nothing was changed")
                    .step("Keep these members, or agree to found the page anyway")
                    .joined(". "),
            ));
        }
        if self.may_ask(QuestionKind::Dialogue) && !options.accept_leftovers {
            if !self.confirm(&format!("{card}\nGo on without them?"))? {
                return Err(ClientError::refused("nothing was changed"));
            }
        } else if has_warning {
            self.warn(card);
        }
        Ok(())
    }

    /// Asks before the founding if too few of the remaining members can sign. A script gets only the warning afterwards.
    fn confirm_few_signers(
        &mut self,
        page: Id,
        remaining: &[(PublicKey, u32)],
        track2_bp: u16,
        options: &RenewOptions,
    ) -> Result<()> {
        let can_ask = self.may_ask(QuestionKind::Dialogue) && !options.accept_leftovers;
        if !can_ask && !options.refuse_few_signers {
            return Ok(());
        }

        let mut able = BTreeSet::from_iter(self.call(calls::successors::ListAbleMembers { page })?);
        able.extend(self.readable_keys());

        let powers = || remaining.iter().map(|(_, power)| *power);
        let needed = quorum(track2_bp, powers().map(u64::from).sum());
        let signers = remaining.iter().filter(|(key, _)| able.contains(key));
        let able_power = signers.map(|(_, power)| u64::from(*power)).sum();
        let Some(warning) =
            warn_if_quorum_unreachable(PowerShares::of(powers()), able_power, needed)
        else {
            return Ok(());
        };

        if options.refuse_few_signers {
            Err(ClientError::refused(
                warning
                    .cause("Nothing was changed")
                    .step("Leave out more members, or agree to found the page anyway")
                    .joined(". "),
            ))
        } else if self.confirm(&format!("{}\nFound the new page anyway?", warning.to_text()))? {
            Ok(())
        } else {
            Err(ClientError::refused("nothing was changed"))
        }
    }

    /// Warns if too few members can sign for the new page, or if it has rivals.
    fn warn_of_renewal_risks(&mut self, old: Id, new: Id) -> Result<()> {
        let succession = self.fetch_succession(&old.to_string(), SuccessorDetailLevel::Summary)?;
        let stored = succession.successor(new).and_then(|successor| successor.stored.as_ref());
        if let Some(warning) = stored.and_then(warn_if_too_few_signers) {
            self.warn(warning);
        }

        if let count @ 1.. = succession.successors.count.saturating_sub(1) {
            self.warn(SuccessorError::HasRivals { page: old, count });
        }
        Ok(())
    }
}

/// The participants without the lost ones, with their power.
fn remaining_participants(
    old: &PageReport,
    options: &RenewOptions,
    now: u64,
    has_stopped: bool,
) -> Result<Vec<(PublicKey, u32)>> {
    let lost = &options.without;
    let page = &old.summary;
    if page.demonstration {
        return Err(ClientError::refused(format!(
            "{} is a demonstration page, whose keys are public",
            page.name
        )));
    }
    let held_back = page.alongside.as_ref().and_then(|peers| peers.postponed);
    let is_dated_ahead = is_far_ahead(held_back.map_or(old.sealed.0, |seal| seal.time.0), now);
    let has_other_reason = is_dated_ahead || has_stopped || options.rename.is_some();
    if lost.is_empty() && !has_other_reason {
        return Err(ClientError::invalid(
            message!(
                "{} needs no renewal: no seal is overdue, or dated more than a day ahead.",
                display_domain(&page.name)
            )
            .step(step!("If keys are lost, name each lost participant with "["--without NAME"])),
        ));
    }
    let mut left: Vec<(PublicKey, u32)> =
        old.roster.iter().map(|seat| (seat.key, seat.power)).collect();
    let members: BTreeSet<PublicKey> = left.iter().map(|(key, _)| *key).collect();
    if let Some(stranger) = lost.iter().find(|lost| !members.contains(*lost)) {
        return Err(ActionError::LostKeyNotParticipant {
            page: page.name.to_string(),
            key: *stranger,
        }
        .into());
    }
    let left_out: BTreeSet<&PublicKey> = lost.iter().collect();
    left.retain(|(key, _)| !left_out.contains(key));
    let power: u64 = left.iter().map(|(_, power)| u64::from(*power)).sum();
    let track2_bp = old.parameters.track2_bp;
    let page = page.name.to_string();
    match lost.first().copied() {
        _ if left.is_empty() => Err(ActionError::RenewalWithoutParticipants { page }.into()),
        Some(lost) if !has_other_reason && power >= quorum(track2_bp, old.total_power) => {
            Err(ActionError::RenewalNotNeeded { page, lost }.into())
        }
        _ => Ok(left),
    }
}
