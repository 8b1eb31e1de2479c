//! Gives the node the known seal of a page, and guards the stored history (T9).

use djdns_api::{
    control::calls::trust,
    text::trust::warn_before_history_switch,
    trust::{KnownSealComparison, TrustFault, TrustProblem},
};
use djdns_base::{id::Id, util::people::DisplayNames};
use djdns_governance::known_seal::{KnownSeal, KnownSealAgreement};

use crate::{Client, ClientError, Result, Risk};

/// Makes the node prove a page from a known seal. Call it before the page is trusted or fetched.
///
/// # Errors
/// If the seal contradicts the stored history and the user does not agree to replace it. Also if a stored copy that is not yet
/// served is not proved from the seal.
pub fn require_known_seal(
    client: &mut Client,
    page: Id,
    known: KnownSeal,
    replaces: bool,
) -> Result<()> {
    let offered = client.call(trust::OfferKnownSeal { page: page.to_string(), known })?;
    let Some(copy) = offered else { return Ok(()) };

    match copy.agreement {
        KnownSealAgreement::Agrees => Ok(()),
        KnownSealAgreement::Contradicts => switch_with_consent(client, &copy, known, replaces),
        KnownSealAgreement::Behind | KnownSealAgreement::Unproved => {
            let problem =
                TrustProblem { page, name: copy.name, fault: TrustFault::Unconfirmed(known) };
            let message = problem.message(&DisplayNames::unnamed());
            if !copy.is_in_use {
                return Err(ClientError::refused(message));
            }
            client.warn(message);
            Ok(())
        }
    }
}

fn switch_with_consent(
    client: &mut Client,
    copy: &KnownSealComparison,
    known: KnownSeal,
    replaces: bool,
) -> Result<()> {
    let risk = Risk::new(warn_before_history_switch(copy), "Replace the history on this machine?");
    client.require_consent(&risk.with_option("--replace"), replaces).map_err(|error| {
        error
            .map_no_consent(|message| ClientError::WouldReplacePage { current: copy.page, message })
    })?;

    client.call(trust::SwitchHistory { page: copy.page, known })?;
    client.show_note("the stored history contradicted the known seal, and was removed");
    Ok(())
}

/// Keeps or fetches the history that has a known seal. Returns the copy as it was before, if one was stored.
///
/// # Errors
/// If neither the stored copy nor a peer proves the seal.
pub fn choose_history(
    client: &mut Client,
    page: &str,
    known: KnownSeal,
    has_consent: bool,
) -> Result<Option<KnownSealComparison>> {
    let Some(copy) = client.call(trust::OfferKnownSeal { page: page.to_owned(), known })? else {
        return Ok(None);
    };
    if copy.agreement == KnownSealAgreement::Contradicts {
        let risk =
            Risk::new(warn_before_history_switch(&copy), "Replace the history on this machine?");
        client.require_consent(&risk, has_consent)?;
    }

    client.call(trust::SwitchHistory { page: copy.page, known })?;
    Ok(Some(copy))
}

/// The known seal that this machine names. `None` before the first seal.
pub fn fetch_own_known_seal(client: &mut Client, page: &str) -> Option<KnownSeal> {
    client.call_if_possible(trust::ReadKnownSeal { page: page.to_owned() }).flatten()
}
