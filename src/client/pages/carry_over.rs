//! Moves this machine's services, agents and settings from a page to the page that takes its place.
//!
//! A switch does this, also on a gateway and on a machine that feeds secondaries. So do `join --replace` and `page join --replace`, if
//! members of the old page founded the new page. Nothing moves by itself if only the parent's link has changed, or if the user returns to
//! the old page by its id. `status` then shows the command `page carry-over`.
//!
//! - Another machine that signs for the member signs on the successor too, if it has fetched that page. Otherwise this machine signs.
//! - Services and passes work for the successor's members, once both the visitor and the sharing machine have switched. On a machine that
//!   has not switched, they close as soon as it gets the old page from a member who knows of the user's switch.
//! - Agents keep their keys, messages and permissions. A permission for the members then means the successor's members.
//! - Sites and music stay on this machine and in its backups. Browsers keep the sites' data, unless the page is renamed.
//! - The settings of `page follow` are copied once. Notices and `watch --approve-owners` continue without a restart.
//! - The keys of claimed names and the secrets for updates stay valid. Secondaries need no change, because the serial keeps rising.

use std::time::Duration;

use djdns_api::{
    carry_over::{CarryOverReport, PageReplacement},
    control::calls,
    limits::JOIN_LOOKED_EVERY,
    text,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::message::message,
};
use djdns_governance::presence::Presence;
use djdns_os::clock;

use crate::{
    Client, Result,
    machine_list::add_this_machine,
    presence::{assign_sealing_node, update_sealing_node},
};

/// How long a connected sealing machine gets to fetch a successor (choice: an endorsement arrives within a second).
const SEALER_TIMEOUT: Duration = Duration::from_secs(8);

impl Client {
    /// Moves what this machine has bound to the page `old` to the page `new`. Both have to be stored.
    ///
    /// Afterwards only the members of the new page have access. This needs no key and changes no trust. It can be repeated,
    /// which also completes an interrupted call. A member's name and machines move with her first presence on the new page.
    pub fn carry_over(&mut self, old: Id, new: Id) -> Result<CarryOverReport> {
        self.carry_over_by_name(&old.to_string(), &new.to_string())
    }

    /// [`Client::carry_over`] for pages as the user names them.
    pub fn carry_over_by_name(&mut self, old: &str, new: &str) -> Result<CarryOverReport> {
        let carried =
            self.call(calls::carry_over::CarryOver { old: old.to_owned(), new: new.to_owned() })?;
        self.migrate_notice_settings(&carried.pages)?;
        Ok(carried)
    }

    /// Carries everything over if a page that the user has just trusted is a renewal of the page before it.
    pub(super) fn carry_over_if_renewed(&mut self, old: Id, new: Id) {
        let carried = self.call(calls::carry_over::CarryOverIfRenewed { old, new });
        self.report_carried_over(carried);
    }

    /// Tells the user what has moved, and what she has to do herself. Says nothing if there is neither.
    pub fn show_carried_over(&mut self, carried: &CarryOverReport) {
        if let Some(moved) = text::carry_over::describe_moved_items(carried) {
            self.show_note(moved);
        }
        if !carried.left.is_empty() {
            self.warn(text::carry_over::describe_leftover_items(
                &carried.pages,
                &carried.left,
                false,
            ));
        }
    }

    /// The settings from which a member's first presence on a page starts: her name and her machines on its predecessor.
    pub(crate) fn inherited_presence(&mut self, page: Id, member: PublicKey) -> Result<Presence> {
        let earlier = self.call(calls::carry_over::FindEarlierPresence { page, member })?;
        Ok(earlier.map_or_else(|| Presence::new(member.raw(), 0), |earlier| earlier.settings))
    }

    /// [`Client::carry_over`] after the trust has changed, so that a failure is only an omission. `status` names what is left.
    pub(super) fn carry_over_and_report(&mut self, old: Id, new: Id) {
        let carried = self.carry_over(old, new);
        self.report_carried_over(carried.map(Some));
    }

    fn report_carried_over(&mut self, result: Result<Option<CarryOverReport>>) {
        match result {
            Ok(Some(carried)) => self.show_carried_over(&carried),
            Ok(None) => {}
            Err(error) => {
                self.report_omission(
                    message!("some settings of this machine have not moved").then(error.message()),
                );
            }
        }
    }

    /// Lets the machine that seals the old page for a member seal the successor too. Returns false if this machine has to.
    ///
    /// A seat moves only with a seal. So a machine that is off, or does not fetch the successor, must not get the seat.
    pub(super) fn reuse_sealing_machine(&mut self, new: Id, key: &SecretKey) -> Result<bool> {
        let deadline = clock::monotonic_now() + SEALER_TIMEOUT;
        let sealer = loop {
            let earlier = self
                .call(calls::carry_over::FindEarlierPresence { page: new, member: key.public() })?;
            let Some(sealer) = earlier.and_then(|earlier| earlier.sealer) else { return Ok(false) };
            if sealer.has_page || !sealer.is_connected || clock::monotonic_now() >= deadline {
                break sealer;
            }
            clock::pause(JOIN_LOOKED_EVERY);
        };

        if !sealer.has_page {
            self.show_note(text::carry_over::describe_sealer_replaced(new, &sealer.key));
            return Ok(false);
        }

        update_sealing_node(self, &new.to_string(), key, &mut |draft, presence| {
            add_this_machine(draft, presence);
            assign_sealing_node(draft, presence, sealer.key.raw(), false)
        })?;
        Ok(true)
    }

    /// Lets the notices that start at login name a renamed club by its new name.
    fn migrate_notice_settings(&self, pages: &PageReplacement) -> Result<()> {
        let before = self.notice_settings();
        let old = pages.old.name.to_host();
        let is_old = |club: &String| club.trim_end_matches('.').eq_ignore_ascii_case(&old);
        if !pages.is_renaming() || !before.club.as_ref().is_some_and(is_old) {
            return Ok(());
        }

        let mut settings = before.clone();
        settings.club = Some(pages.new.name.to_host());
        self.save_notice_settings(&before, &settings)
    }
}
