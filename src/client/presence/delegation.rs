//! Lends the user's vote to delegates, and takes it back (G6).

use djdns_api::{error::note::ActionNote, shares::PowerShares, text, text::display_domain};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey, SecretKey},
    time,
    util::{message::message, sort::CompactSort},
};
use djdns_os::clock;

use super::{
    seats::{SeatControl, pick_seat_delegate, take_seat_back},
    update::{PresenceUpdate, update_presence},
};
use crate::{
    Client, ClientError, KeyRef, Result, dht_entry, participant, signing, signing::KeyNames,
};

/// Options of [`Client::delegate`].
#[derive(Clone, Debug, Default)]
pub struct DelegateOptions {
    /// The signing key. Default: the user's only key that is a participant.
    pub key: Option<String>,
    /// The delegation ends with the first seal after this time, in seconds since 1970 (UTC). Default: no end.
    pub until: Option<u64>,
    /// Also lends the seat, so that the user's machine may go off after the next seal. The node of the first delegate with the
    /// largest share then signs for the user. Default: the seat stays where it is.
    pub seat: bool,
    /// Lends the seat without asking, even if that node can then stall the page.
    pub allow_concentration: bool,
}

impl Client {
    /// Lends a participant's vote to delegates. Each has a share in basis points (100 are 1 %); the rest abstains.
    pub fn delegate(
        &mut self,
        page: &str,
        to: &[(KeyRef, u16)],
        options: &DelegateOptions,
    ) -> Result<PresenceUpdate> {
        let to = self.resolve_delegates(to)?;
        let key = participant::unlock_participant_key(self, page, options.key.as_deref())?;
        if !to.is_empty()
            && let Some(departure) = self.forecast_departure(page, key.public(), Some(&to))?
        {
            let known = KeyNames::load(self);
            self.warn(text::seats::describe_departure(&departure, known.people()));
        }
        self.delegate_with_key(page, &to, options, &key, SeatControl::Flag)
    }

    /// Looks up the keys of delegates, and keeps their order.
    pub fn resolve_delegates(&mut self, to: &[(KeyRef, u16)]) -> Result<Vec<(PublicKey, u16)>> {
        let mut delegates: Vec<(PublicKey, u16)> = Vec::new();
        for (key, share) in to {
            let delegate = key.resolve(self)?;
            if delegates.iter().any(|(other, _)| *other == delegate) {
                return Err(ClientError::invalid(
                    message!("`{}` is named twice", key.0).step("Give it one share").joined(". "),
                ));
            }
            delegates.push((delegate, *share));
        }
        Ok(delegates)
    }

    /// [`Client::delegate`] with an unlocked key, which replaces `options.key`.
    pub fn delegate_with_key(
        &mut self,
        page: &str,
        to: &[(PublicKey, u16)],
        options: &DelegateOptions,
        key: &SecretKey,
        seat_control: SeatControl,
    ) -> Result<PresenceUpdate> {
        if to.is_empty() {
            return self.take_back_vote(page, key);
        }

        let lender = key.public();
        let loan = pick_seat_delegate(to)
            .filter(|delegate| options.seat && *delegate != lender)
            .map(|delegate| {
                self.check_seat_loan(page, lender, delegate, options.allow_concentration)
            })
            .transpose()?;
        let mut away: Vec<(RawKey, u16)> =
            to.iter().map(|(delegate, share)| (delegate.raw(), *share)).collect();
        away.sort_compact();

        let mut page_id = Id::ZERO;
        let updated = update_presence(self, page, key, &mut |draft, presence| {
            page_id = draft.page;
            if let Some(until) = options.until {
                check_end_in_future(until, draft.seal_time, clock::now())
                    .map_err(ClientError::invalid)?;
            }
            presence.away.clone_from(&away);
            presence.until = options.until.unwrap_or_default();
            loan.as_ref().map_or(Ok(()), |loan| loan.apply(draft, presence))
        })?;

        self.save_planned_loan(page_id, lender, None)?;

        match (&loan, updated.seat_lent_to) {
            (Some(loan), _) => self.report_seat_loan(loan, updated.until.is_some()),
            (None, Some(delegate)) => {
                let delegate = KeyNames::load(self).display_name(&delegate);
                self.show_note(
                    seat_control.adapt(text::seats::explain_seat_loan_unchanged(&delegate)),
                );
            }
            (None, None) if updated.node.is_some() && !signing::is_demo_key(&lender) => {
                self.show_note(seat_control.adapt(text::seats::explain_seat_not_lent()));
            }
            (None, None) => {}
        }
        if updated.until.is_some() {
            let info = self.page_info(page)?;
            if info.hosted_power < info.quorum {
                let name = updated.page.clone();
                let shares = PowerShares::of(info.roster.iter().map(|seat| seat.power));
                self.show_action_note(&ActionNote::DelegationOutlasts {
                    name,
                    shares,
                    quorum: info.quorum,
                });
            }
        }
        Ok(updated)
    }

    /// Ends the loan of the vote, and names this node for a lent seat.
    pub(super) fn take_back_vote(&mut self, page: &str, key: &SecretKey) -> Result<PresenceUpdate> {
        let mut returned_in = None;
        let updated = update_presence(self, page, key, &mut |draft, presence| {
            let is_lent = presence.is_seat_lent();
            let returns = is_lent && take_seat_back(draft, presence)?;
            if presence.away.is_empty() && !returns {
                return Err(if is_lent {
                    ClientError::refused(text::seats::explain_delayed_return())
                } else {
                    ClientError::refused(format!(
                        "your vote on {} is not lent",
                        display_domain(&draft.name)
                    ))
                });
            }

            returned_in = returns.then_some(draft.page);
            presence.away.clear();
            presence.until = 0;
            Ok(())
        })?;

        if returned_in.is_some() {
            dht_entry::permit_dht(self, returned_in, false);
            self.show_note(text::seats::describe_seat_return(&updated.page));
        } else if updated.seat_lent_to.is_some() {
            self.warn(text::seats::explain_delayed_return());
        }
        Ok(updated)
    }
}

/// Checks that lending ends in the future.
///
/// That is after the page's newest seal, whose time counts (G10), and after now.
fn check_end_in_future(until: u64, seal_time: u64, now: u64) -> Result<(), String> {
    match until {
        _ if until > seal_time.max(now) => Ok(()),
        _ if until > now => Err(format!(
            "the delegation cannot end at {}: that time has already passed on this page\nIts newest final change is dated {}, ahead of this \
             machine's clock",
            time::date(until),
            time::date(seal_time)
        )),
        _ => Err(format!("{} has already passed", time::date(until))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lending_ends_after_the_newest_seal_and_after_now() {
        let check = |until: u64, expect: Option<&str>| {
            let said = check_end_in_future(until, 200, 100).err();
            assert!(said.is_some() == expect.is_some(), "{until}: {said:?}");
            assert!(said.is_none_or(|said| said.contains(expect.unwrap_or_default())));
        };
        check(201, None);
        check(200, Some("has already passed on this page"));
        check(101, Some("1970-01-01T00:03:20Z, ahead of this machine's clock"));
        check(100, Some("1970-01-01T00:01:40Z has already passed"));
        assert_eq!(check_end_in_future(101, 50, 100), Ok(()));
        assert!(!check_end_in_future(100, 50, 100).unwrap_err().contains("on this page"));
    }
}
