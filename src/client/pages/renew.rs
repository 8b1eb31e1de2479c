//! Founds a page again, after keys were lost or a seal was dated far ahead.

use crate::{
    api::{error::action::ActionError, report::PageReport},
    client::{
        Client, ClientError, Page, Result,
        pages::{anchor::NewAnchor, create, export, stage},
        report_fields as field,
    },
    clock,
    control::calls,
    governance::{seal::quorum, sealing::is_far_ahead},
    id::Id,
    key::PublicKey,
    page::{
        entry::{Entry, Rdata, RecordSets},
        genesis::Parameters,
        name::Name,
    },
};

/// Options for [`Client::renew_page`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RenewOptions {
    /// The participants whose keys are lost.
    pub without: Vec<PublicKey>,
    /// If the name comes from a third page, replace that page without asking.
    pub replace: bool,
}

/// A page that takes the place of a locked page.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RenewedPage {
    /// The new page, which this machine now trusts.
    pub page: Page,
    /// The id of the previous page.
    pub previous: Id,
}

impl Client {
    /// Founds a new page with the records, parameters and remaining participants of a page, and trusts it.
    ///
    /// Other machines change to the new page with an invitation from [`Client::invite`].
    ///
    /// # Errors
    /// If the page needs no renewal, no participant would be left, or another page would be replaced without consent.
    pub fn renew_page(&mut self, page: &str, options: &RenewOptions) -> Result<RenewedPage> {
        let old = self.page_report(page)?;
        let (left, parameters) = (left(&old, &options.without, clock::now())?, parameters(&old)?);
        let name = Name::parse(&old.summary.name).map_err(ClientError::refused)?;
        // The renewed page takes the name, also from a page other than the old one.
        let page = field::id(&old.summary.page_id)?;
        let anchor = NewAnchor { name: &name, page, replaces: options.replace };
        if let Some(comparison) = anchor.compare(self)?.filter(|one| one.needs_consent) {
            anchor.get_consent(self, &comparison)?;
        }
        let contents = export::contents(self, &old.summary.page_id)?;
        let genesis = create::genesis(name.clone(), left, parameters)?;
        let entry = |(owner, sets)| {
            let sets = RecordSets::admit(sets, &owner, &name).map_err(ClientError::refused)?;
            Ok(Rdata(Entry::initial(owner, sets)))
        };
        let entries = contents.entries.into_iter().map(entry).collect::<Result<Vec<Rdata>>>()?;
        let renewed = stage::found(self, Rdata(genesis.encode().into()), entries)?;
        let id = field::id(&renewed.page_id)?;
        self.call(calls::trust(name.clone(), id))?;
        self.warn_of_takeover(&name);
        Ok(RenewedPage { page: Page::of(renewed)?, previous: page })
    }
}

/// The participants without the lost ones, with their power.
fn left(old: &PageReport, lost: &[PublicKey], now: u64) -> Result<Vec<(PublicKey, u32)>> {
    let page = &old.summary;
    if page.demonstration {
        return Err(ClientError::refused(format!(
            "{} is a demonstration page, whose keys are public",
            page.name
        )));
    }
    let held_back = page.alongside.as_ref().and_then(|peers| peers.postponed);
    let is_dated_ahead = is_far_ahead(held_back.map_or(old.sealed, |seal| seal.time), now);
    if lost.is_empty() && !is_dated_ahead {
        return Err(ClientError::invalid(format!(
            "{} needs no renewal: its newest seal is not dated more than a day ahead.\n\
             If keys are lost, name each lost participant with `--without KEY`",
            page.name
        )));
    }
    let mut left = Vec::new();
    for seat in &old.roster {
        left.push((PublicKey::parse(&seat.key).map_err(ClientError::refused)?, seat.power));
    }
    if let Some(stranger) = lost.iter().find(|lost| left.iter().all(|(key, _)| key != *lost)) {
        return Err(
            ActionError::LostKeyNotParticipant { page: page.name.clone(), key: *stranger }.into()
        );
    }
    left.retain(|(key, _)| !lost.contains(key));
    let power: u64 = left.iter().map(|(_, power)| u64::from(*power)).sum();
    let track2_bp = parameters(old)?.track2_bp;
    let page = page.name.clone();
    match lost.first().copied() {
        _ if left.is_empty() => Err(ActionError::RenewalWithoutParticipants { page }.into()),
        Some(lost) if !is_dated_ahead && power >= quorum(track2_bp, old.total_power) => {
            Err(ActionError::RenewalNotNeeded { page, lost }.into())
        }
        _ => Ok(left),
    }
}

fn parameters(old: &PageReport) -> Result<Parameters> {
    let mut parameters = Parameters::default();
    for (name, value) in &old.parameters {
        parameters.set(name, &value.to_string()).map_err(ClientError::refused)?;
    }
    Ok(parameters)
}
