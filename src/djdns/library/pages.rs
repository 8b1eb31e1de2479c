//! The documented methods for pages.

use std::{io::Write, ops::ControlFlow};

use super::Client;
use crate::client::{
    Acceptance, AuditLog, ChosenSeal, ClientError, CreatedPage, ExportOptions, FollowOptions,
    FollowSettings, ForgetOptions, ForgottenPage, Freshness, HistoryEvent, HistoryOptions, Id,
    ImportedBundle, Invitation, JoinOptions, JoinRequest, JoinedPage, LightCopy, Name, NewPage,
    Page, PageChange, PageDetails, RenewOptions, RenewedPage, Result, TrustedPage, Verification,
};

impl Client {
    /// Verifies a bundle and imports its page. Creates the data directory if it is missing.
    ///
    /// With `page` (a name, or the first digits of an id), a bundle of any other page is refused. An import does
    /// not make the page trusted. After an incremental bundle, the node signs what it can of the page's next seal.
    ///
    /// # Errors
    /// If the bundle is invalid, or has another page.
    pub fn import_bundle(&mut self, bundle: &[u8], page: Option<&str>) -> Result<ImportedBundle> {
        self.0.import_bundle(bundle, page).map_err(ClientError::into_variant)
    }

    /// Agrees to become a participant. If `page` is a whole id, the page need not be on this machine.
    ///
    /// # Errors
    /// If the page is not found, or the key cannot be chosen or unlocked.
    pub fn accept_page(&mut self, page: &str, key: Option<&str>) -> Result<Acceptance> {
        self.0.accept_page(page, key).map_err(ClientError::into_variant)
    }

    /// Trusts a page for a name and all names below it, and waits up to a minute for the page to arrive.
    ///
    /// If the name comes from another page, the two pages are compared first. The other page is replaced only with
    /// `replace`, or after [`Ui::confirm`](crate::client::Ui::confirm). The same consent is needed if the page replaces names of
    /// the public DNS, or special names other than a reverse zone.
    ///
    /// # Errors
    /// [`ClientError::WouldReplacePage`] or [`ClientError::WouldReplacePublicNames`] without that consent. Also if the page was
    /// founded for another name.
    pub fn trust_page(&mut self, name: &Name, page: Id, replace: bool) -> Result<TrustedPage> {
        self.0.allow_creating_data_dir();
        djdns_client::pages::anchor::check_name(name).map_err(ClientError::into_variant)?;
        self.0.confirm_typed_name(name, replace).map_err(ClientError::into_variant)?;
        self.0.trust_page(name, page, replace).map_err(ClientError::into_variant)
    }

    /// Returns the audit log of a page.
    ///
    /// # Errors
    /// If the page is not on this machine, or its log cannot be read.
    pub fn audit_log(&mut self, page: &str) -> Result<AuditLog> {
        self.0.audit_log(page).map_err(ClientError::into_variant)
    }

    /// Founds a page, and creates the data directory if needed.
    ///
    /// The page's names resolve after [`Client::trust_page`], or once its parent page links it.
    ///
    /// # Errors
    /// If the participants, the parameters or the zone file are invalid.
    pub fn create_page(&mut self, new: &NewPage) -> Result<CreatedPage> {
        self.0.create_page(new).map_err(ClientError::into_variant)
    }

    /// Writes a page to `out`, in parts.
    ///
    /// # Errors
    /// If the page or the height is not on this machine, or `out` fails. A closed pipe is [`ClientError::Cancelled`].
    pub fn export_page(
        &mut self,
        page: &str,
        options: &ExportOptions,
        out: &mut dyn Write,
    ) -> Result<()> {
        self.0.export_page(page, options, out).map_err(ClientError::into_variant)
    }

    /// Sets whether this machine keeps the whole history of a page, or only the recent part. `None` returns to the default.
    /// Returns whether the whole history is kept from here on.
    ///
    /// # Errors
    /// If the page is not on this machine and `page` is not a whole id.
    pub fn keep_history(&mut self, page: &str, is_whole: Option<bool>) -> Result<bool> {
        self.0.keep_history(page, is_whole).map_err(ClientError::into_variant)
    }

    /// Changes how a page is updated, and returns the settings. Default options change nothing.
    ///
    /// # Errors
    /// If the page is not on this machine and `page` is not a whole id.
    pub fn follow_page(&mut self, page: &str, options: &FollowOptions) -> Result<FollowSettings> {
        self.0.follow_page(page, options).map_err(ClientError::into_variant)
    }

    /// Deletes a page from this machine. A page that is still trusted is fetched again.
    ///
    /// # Errors
    /// [`ClientError::OnlyCopy`] if data may exist nowhere else, and neither `force` nor the user allows the deletion.
    pub fn forget_page(&mut self, page: &str, options: &ForgetOptions) -> Result<ForgottenPage> {
        self.0.forget_page(page, options).map_err(ClientError::into_variant)
    }

    /// Returns the history of a page, newest first.
    ///
    /// # Errors
    /// If the page is not on this machine, or its log cannot be read.
    pub fn page_history(
        &mut self,
        page: &str,
        options: &HistoryOptions,
    ) -> Result<Vec<HistoryEvent>> {
        self.0.page_history(page, options).map_err(ClientError::into_variant)
    }

    /// Checks the stored copy of a page. With `full`, checks every entry, signature and certificate.
    ///
    /// # Errors
    /// If the page is missing or damaged. A fork is reported in the result.
    pub fn verify_page(&mut self, page: &str, full: bool) -> Result<Verification> {
        self.0.verify_page(page, full).map_err(ClientError::into_variant)
    }

    /// Reports whether other nodes confirm that a page is up to date.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn attestations(&mut self, page: &str) -> Result<Freshness> {
        self.0.attestations(page).map_err(ClientError::into_variant)
    }

    /// Decides between two histories of a forked page. `seal` is at least six digits of the id of the seal to keep.
    ///
    /// # Errors
    /// If the page has no fork with such a seal.
    pub fn choose_seal(&mut self, page: &str, seal: &str) -> Result<ChosenSeal> {
        self.0.choose_seal(page, seal).map_err(ClientError::into_variant)
    }

    /// Makes an invitation to a page, and announces the page in the DHT. The line leads to this node only if a daemon runs.
    ///
    /// Requests to join go to the nodes that host a page. If there is no such node, this node hosts the page for the user.
    ///
    /// # Errors
    /// If the page is not on this machine or is a demonstration page, or if no node hosts it and the user is no participant.
    pub fn invite(&mut self, page: &str) -> Result<Invitation> {
        self.0.invite(page).map_err(ClientError::into_variant)
    }

    /// Accepts an invitation: [`Client::trust_invitation`], then [`Client::request_to_join`].
    ///
    /// Calling it again is harmless. After the admission it hosts the page, as [`Client::wait_for_admission`] does.
    ///
    /// # Errors
    /// The errors of these two steps.
    pub fn join(&mut self, line: &str, options: &JoinOptions) -> Result<JoinedPage> {
        self.0.join(line, options).map_err(ClientError::into_variant)
    }

    /// Trusts the page of an invitation, as [`Client::trust_page`] does, and fetches it from the inviting node.
    ///
    /// # Errors
    /// If the line is not an invitation, no daemon runs, or another page would be replaced without consent.
    /// [`ClientError::WouldReplacePublicNames`] for a name of the public DNS or a special name, without `replace` or
    /// [`Ui::confirm`](crate::client::Ui::confirm).
    pub fn trust_invitation(&mut self, line: &str, replace: bool) -> Result<JoinedPage> {
        self.0.trust_invitation(line, replace).map_err(ClientError::into_variant)
    }

    /// Asks the participants of a trusted page to admit the user, or returns the request that already waits.
    ///
    /// If the page has not arrived, the daemon sends the request when it does. Returns `None` for a participant, or with
    /// [`JoinOptions::only_follow`].
    ///
    /// # Errors
    /// If the key cannot be chosen or unlocked, or the node refuses the petition.
    pub fn request_to_join(
        &mut self,
        trusted: &TrustedPage,
        options: &JoinOptions,
    ) -> Result<Option<JoinRequest>> {
        self.0.request_to_join(trusted, options).map_err(ClientError::into_variant)
    }

    /// The light copies of this node. [`Client::pages`] lists only whole pages.
    ///
    /// # Errors
    /// When the daemon cannot be reached.
    pub fn light_copies(&mut self) -> Result<Vec<LightCopy>> {
        self.0.light_copies().map_err(ClientError::into_variant)
    }

    /// [`Client::trust_page`] with a light copy. A page that is stored whole stays whole.
    ///
    /// # Errors
    /// As [`Client::trust_page`]. Also for the root page, and if the configuration forbids light copies.
    pub fn trust_light_copy(
        &mut self,
        name: &Name,
        page: Id,
        replace: bool,
    ) -> Result<TrustedPage> {
        self.0.trust_light_copy(name, page, replace).map_err(ClientError::into_variant)
    }

    /// Founds a new page with the records, parameters and remaining participants of a page, and trusts it.
    ///
    /// If the user is one of these participants, she also hosts the new page and endorses it on the old page, where the other
    /// participants see it.
    ///
    /// # Errors
    /// If the page needs no renewal, no participant would be left, or another page would be replaced without consent.
    pub fn renew_page(&mut self, page: &str, options: &RenewOptions) -> Result<RenewedPage> {
        self.0.renew_page(page, options).map_err(ClientError::into_variant)
    }

    /// Lists the pages on this machine.
    ///
    /// # Errors
    /// If the data directory does not exist or cannot be opened.
    pub fn pages(&mut self) -> Result<Vec<Page>> {
        self.0.pages().map_err(ClientError::into_variant)
    }

    /// Returns a page with its participants. `page` is the page's name, or at least six digits of its id.
    ///
    /// # Errors
    /// If no page on this machine matches, or several do.
    pub fn page(&mut self, page: &str) -> Result<PageDetails> {
        self.0.page(page).map_err(ClientError::into_variant)
    }

    /// Calls `report` with each change of a page from now on, until it returns [`ControlFlow::Break`].
    ///
    /// Polls a daemon twice a second. Without a daemon, opens the data directory every two seconds, and unlocks it
    /// before each call of `report` and each pause.
    ///
    /// # Errors
    /// If the page is not on this machine or is deleted, or the daemon cannot be reached even with a new connection.
    pub fn watch_page(
        &mut self,
        page: &str,
        report: impl FnMut(PageChange) -> ControlFlow<()>,
    ) -> Result<()> {
        self.0.watch_page(page, report).map_err(ClientError::into_variant)
    }
}
