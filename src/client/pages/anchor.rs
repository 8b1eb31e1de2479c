//! Trusts a page for a name, and guards the page that the name came from.
//!
//! The user sees which members of the present page have signed anything on the new page (T2). A page that arrived as a snapshot lacks its
//! older votes, so she may see fewer signatures than there are.
//!
//! `--replace` trusts the new page even if it has not arrived. Its names then do not resolve until it arrives.

mod question;

use djdns_api::{
    control::calls,
    limits::{CANDIDATE_PAGE_RETENTION, JOIN_LOOKED_EVERY, JOIN_PATIENCE},
    page::{FetchState, JoinProgress},
    report::replacement::{NameSource, ReplacementComparison},
    text::display_domain,
};
use djdns_base::{
    id::Id,
    limits::MEETING_PUNCH_DURATION,
    util::message::{Message, message},
};
use djdns_os::clock;
use djdns_page::name::Name;

use crate::{Client, ClientError, Result, Risk, dht_entry, participant, signing::KeyNames};

/// A page that a name and all names below it are to come from.
pub struct NewAnchor<'a> {
    pub name: &'a Name,
    pub page: Id,
    /// Whether the user has agreed that another page is replaced (`--replace`).
    pub replaces: bool,
}

/// A page that this machine trusts for a name and all names below it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TrustedPage {
    /// The name.
    pub name: Name,
    /// The page id.
    pub page: Id,
    /// The real page that the name came from until now.
    pub replaced: Option<Id>,
    /// Whether the replaced page is above the name.
    #[doc(hidden)]
    pub replaced_is_above: bool,
    /// `None` if the page was here before.
    #[doc(hidden)]
    pub joining: Option<JoinProgress>,
}

impl TrustedPage {
    /// The state of the download when the action ended.
    pub fn state(&self) -> FetchState {
        self.joining.as_ref().map_or(FetchState::Stored, JoinProgress::state)
    }

    /// Whether the page is on this machine.
    pub fn is_here(&self) -> bool {
        matches!(self.state(), FetchState::Stored | FetchState::Fetched)
    }
}

impl Client {
    /// Trusts a page for a name and all names below it, and waits up to a minute for the page to arrive.
    pub fn trust_page(&mut self, name: &Name, page: Id, replace: bool) -> Result<TrustedPage> {
        self.allow_creating_data_dir();
        check_name(name)?;
        let anchor = NewAnchor { name, page, replaces: replace };
        let mut trusted = anchor.trust(self)?;
        anchor.wait_for_page(self, &mut trusted, false)?;
        // The other participants look for the page before any of them can host it.
        let members = participant::own_participant_keys(self, &page.to_string());
        if members.is_ok_and(|own_keys| !own_keys.is_empty()) {
            dht_entry::permit_dht(self, Some(page), true);
        }
        Ok(trusted)
    }
}

/// Refuses a name that never resolves from a page.
pub fn check_name(name: &Name) -> Result<()> {
    if name.labels().last().is_some_and(|label| label == b"localhost") {
        return Err(ClientError::refused(
            message!("{} never resolves from a page", display_domain(name))
                .cause("Every machine resolves this name locally (RFC 6761). Nothing was changed"),
        ));
    }
    Ok(())
}

impl NewAnchor<'_> {
    /// Trusts the page. If the name comes from another page, the new page is fetched and compared first, and the user
    /// has to agree (T2).
    ///
    /// # Errors
    /// The node's refusal; and when the page would replace another page, and the user did not agree.
    pub fn trust(&self, client: &mut Client) -> Result<TrustedPage> {
        let trusted = self.install_anchor(client)?;
        client.warn_of_name_takeover(self.name);
        if self.name.is_root() {
            client.offer_reverse_names(self.page, self.replaces)?;
        }
        if let Some(old) = trusted.replaced.filter(|_| !trusted.replaced_is_above) {
            client.carry_over_if_renewed(old, self.page);
        }
        Ok(trusted)
    }

    fn install_anchor(&self, client: &mut Client) -> Result<TrustedPage> {
        dht_entry::permit_dht(client, Some(self.page), false);
        client.send_own_keys_to_node();
        let Some(comparison) = self.compare_with_current(client)? else {
            let joining = self.send_trust_request(client)?;
            return Ok(TrustedPage {
                name: self.name.clone(),
                page: self.page,
                joining,
                replaced: None,
                replaced_is_above: false,
            });
        };
        let ReplacementComparison { current, source, .. } = comparison;
        let joining = if comparison.needs_consent {
            self.get_consent(client, &comparison)?;
            client.call(calls::ReplacePage {
                name: self.name.clone(),
                page: self.page,
                current,
            })?;
            comparison.fetch
        } else {
            self.send_trust_request(client)?
        };
        let replaced_is_above = matches!(source, NameSource::Records | NameSource::Unknown);
        Ok(TrustedPage {
            name: self.name.clone(),
            page: self.page,
            joining,
            // The demonstration is nothing to go back to.
            replaced: Some(current).filter(|current| !djdns_demo::is_demo_page(current)),
            replaced_is_above,
        })
    }

    /// Compares the page with the page that the name comes from, if that is another one. Waits as long as the
    /// download makes progress.
    ///
    /// # Errors
    /// When the page cannot be trusted for the name.
    pub fn compare_with_current(
        &self,
        client: &mut Client,
    ) -> Result<Option<ReplacementComparison>> {
        let mut last_progress = None;
        loop {
            let call = calls::ComparePage { name: self.name.clone(), page: self.page };
            let comparison = client.call(call)?;
            let fetch = comparison.as_ref().and_then(|comparison| comparison.fetch.clone());
            let progress = fetch.filter(|fetch| fetch.state() == FetchState::Fetching);
            if progress.is_none() || progress == last_progress {
                return Ok(comparison);
            }
            last_progress = progress;
        }
    }

    /// Gets consent to the replacement. With `replaces`, only reports the comparison.
    ///
    /// # Errors
    /// When the user has not agreed.
    pub fn get_consent(
        &self,
        client: &mut Client,
        comparison: &ReplacementComparison,
    ) -> Result<()> {
        let facts = self.describe_comparison(client, comparison);
        let missing =
            comparison.fetch.as_ref().filter(|fetch| fetch.state() != FetchState::Fetched);
        if self.replaces {
            client.show_note(facts);
            if missing.is_some() {
                client.warn(format!(
                    "names below {} do not resolve until the new page arrives",
                    display_domain(self.name)
                ));
            }
            return Ok(());
        }
        let risk = match missing {
            Some(fetch) => Risk::new(
                Message::new(facts)
                    .then(message!("State of the download: ").because(fetch.message()))
                    .cause(format!(
                        "The search continues for {} minutes: run this command again",
                        CANDIDATE_PAGE_RETENTION.as_secs() / 60
                    )),
                "Trust the page without a comparison?",
            ),
            None => Risk::new(
                Message::new(facts).step("Check the new page id with participants you know"),
                "Replace the page on this machine?",
            ),
        };
        let Err(error) = client.require_consent(&risk.with_option("--replace"), false) else {
            return Ok(());
        };
        if comparison.is_temporary && missing.is_none() {
            // If this fails, the daemon removes the page later.
            let _ = client.call(calls::ForgetPage { page: self.page.to_string(), untrust: false });
        }
        let current = comparison.current;
        Err(error.map_no_consent(|message| ClientError::WouldReplacePage { current, message }))
    }

    /// The comparison as lines of text.
    pub fn describe_comparison(
        &self,
        client: &mut Client,
        comparison: &ReplacementComparison,
    ) -> String {
        // Without readable keys the user is no participant of any page.
        let members = participant::own_participant_keys(client, &comparison.current.to_string());
        let is_participant = members.is_ok_and(|keys| !keys.is_empty());
        let people = KeyNames::load_with_key_suffixes(client);
        question::describe_replacement(self, comparison, is_participant, &people)
    }

    /// Waits up to a minute for a trusted page while the DHT may still find it. `is_shared`: the page is announced
    /// there.
    ///
    /// # Errors
    /// When the page turns out not to be usable for the name.
    pub(crate) fn wait_for_page(
        &self,
        client: &mut Client,
        trusted: &mut TrustedPage,
        is_shared: bool,
    ) -> Result<()> {
        let time_limit = MEETING_PUNCH_DURATION.saturating_sub(JOIN_PATIENCE);
        let gives_up_at = clock::monotonic_now() + time_limit;
        let is_expected = |client: &mut Client, state| {
            let is_searching = dht_entry::permit_dht(client, Some(self.page), is_shared);
            state == FetchState::Fetching || (state == FetchState::Wanted && is_searching)
        };
        let mut refused = None;
        while is_expected(client, trusted.state()) && clock::monotonic_now() < gives_up_at {
            // The user can change the setting while the search continues.
            if refused.is_none() {
                refused = client
                    .find_network_problem()
                    .inspect(|problem| client.warn_of_problem(problem));
            }
            // The node waits for the page, unless it cannot be stored.
            clock::pause(JOIN_LOOKED_EVERY);
            trusted.joining = self.send_trust_request(client)?;
        }
        Ok(())
    }

    fn send_trust_request(&self, client: &mut Client) -> Result<Option<JoinProgress>> {
        client.call(calls::TrustPage { name: self.name.clone(), page: self.page })
    }
}
