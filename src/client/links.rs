//! Makes links to subpages, and refuses links that cannot work (P6).
//!
//! A page works only under the name with which it was founded. To check that name, the node asks its peers for the subpage. If none
//! responds within 5 s, the user gets a warning. Each voter's node makes the same check.
//!
//! A new link has the subpage's known seal, from the invitation or from the stored copy, and the beacons of up to three of its hosts. A
//! `relink` writes neither.

use djdns_api::{
    control::calls::links,
    error::{link::LinkError, note::ActionNote},
    links::{CheckedLink, LinkCheck, LinkDefect, NewLink, ParentPage},
    text::display_domain,
};
use djdns_base::{id::Id, key::SecretKey, util::message::message};
use djdns_beacon::{Invitation, InvitationRefusal};
use djdns_page::{
    name::{Name, Owner},
    record::PageLink,
};

use super::{
    Client, ClientError, Petition, Proposal, ProposeOptions, Result, dht_entry,
    moved_names::MovedNames,
    pages::{anchor::check_name, lookup},
    parse,
    propose::entry::{self, EntryRecordSets},
};
use crate::propose::plan::{EditPlan, Submitted};

/// The unchecked links of one command that get a warning (choice: a zone file may have thousands).
const WARNINGS_MAX: usize = 3;

/// How a parent page was asked for a link.
#[derive(Clone, Debug)]
pub enum LinkSubmission {
    /// The user is a participant of the parent page.
    Proposed(Box<Proposal>),
    Requested(Box<Petition>),
}

impl LinkSubmission {
    pub fn id(&self) -> Id {
        match self {
            LinkSubmission::Proposed(proposal) => proposal.id,
            LinkSubmission::Requested(petition) => petition.id,
        }
    }
}

/// Whether a text is meant as an invitation. It may be damaged.
pub fn is_invitation(text: &str) -> bool {
    text.parse::<Invitation>() != Err(InvitationRefusal::Foreign)
}

impl Client {
    /// The page that can link a name. Fetches it if trusted pages lead to it.
    pub fn find_parent_page(&mut self, name: &Name) -> Result<ParentPage> {
        self.allow_creating_data_dir();
        self.call(links::FindParent { name: name.clone() })
    }

    /// The link for `name` in the page `parent`, with beacons. `subpage` is an invitation, a page id, its first digits, or the name itself.
    pub(crate) fn build_link(
        &mut self,
        parent: &str,
        name: Name,
        subpage: &str,
    ) -> Result<NewLink> {
        let (page, invitation) = match subpage.parse::<Invitation>() {
            Ok(Invitation { name: actual, page, .. }) if actual != name => {
                let defect = LinkDefect::OtherName(actual);
                return Err(LinkError::Defective { name, page, defect }.into());
            }
            Ok(Invitation { page, .. }) => {
                dht_entry::permit_dht(self, Some(page), false);
                (page, Some(subpage.to_owned()))
            }
            Err(InvitationRefusal::Foreign)
                if parse::parse_id_prefix(subpage).is_err()
                    && Name::parse(subpage).is_ok_and(|typed| typed == name) =>
            {
                (lookup::find_by_name(self, &name)?, None)
            }
            Err(InvitationRefusal::Foreign) => {
                let digits = parse::parse_id_prefix(subpage).map_err(|refusal| {
                    ClientError::invalid(message!("{refusal}").step(format!(
                        "Give the subpage's id, or its name: {}",
                        display_domain(&name)
                    )))
                })?;
                (lookup::find_by_id_prefix(self, &digits)?, None)
            }
            Err(damage) => return Err(ClientError::invalid(damage.message())),
        };

        let beacons =
            self.call(links::ListLinkBeacons { parent: parent.to_owned(), page, invitation })?;
        Ok(NewLink { name, page, beacons })
    }

    /// Refuses links that cannot work, and warns of links that cannot be checked.
    pub(crate) fn check_links(&mut self, parent: &str, links: Vec<NewLink>) -> Result<()> {
        if links.is_empty() {
            return Ok(());
        }
        links.iter().try_for_each(|link| check_name(&link.name))?;

        let checked = self.call(links::CheckLinks { parent: parent.to_owned(), links })?;

        let mut warnings = Vec::new();
        for CheckedLink { name, page, check, .. } in checked {
            match check {
                LinkCheck::Passed => {}
                LinkCheck::Unchecked => {
                    warnings.push(ActionNote::SubpageUnknown { id: page, name: name.to_string() });
                }
                LinkCheck::Failed(defect) => {
                    return Err(LinkError::Defective { name, page, defect }.into());
                }
            }
        }

        warnings.iter().take(WARNINGS_MAX).for_each(|warning| self.show_action_note(warning));
        Ok(())
    }

    /// Asks a parent page to link a stored page. `None` if there is no such parent, or if it has the link already.
    pub fn link_to_parent(
        &mut self,
        name: &Name,
        page: Id,
        key: SecretKey,
    ) -> Result<Option<LinkSubmission>> {
        let parent = match self.find_parent_page(name)? {
            ParentPage::Stored { page: parent, linked } if linked != Some(page) => {
                parent.to_string()
            }
            _ => return Ok(None),
        };

        let link = PageLink::from(self.build_link(&parent, name.clone(), &page.to_string())?);
        let has_moved =
            MovedNames::fetch(self, &parent, name)?.add_to_subpage(self, page, Some(&key))?;
        let edit =
            |sets: &mut EntryRecordSets| entry::link_in_place_of_moved(sets, &link, has_moved);
        self.request_link(&parent, name, page, key, "", &edit).map(Some)
    }

    /// Proposes an edit that links `page`, or sends a petition for it. An undecided petition is not sent again.
    pub(super) fn request_link(
        &mut self,
        parent: &str,
        name: &Name,
        page: Id,
        key: SecretKey,
        reason: &str,
        edit: &dyn Fn(&mut EntryRecordSets) -> Result<()>,
    ) -> Result<LinkSubmission> {
        let plan =
            EditPlan::with_key(self, parent, &key, &ProposeOptions::default().reason(reason))?;

        let is_undecided =
            |petition: &Petition| petition.link == Some(page) && petition.is_undecided();
        if plan.needs_request()
            && let Some(earlier) = self.own_petitions()?.into_iter().find(is_undecided)
        {
            return Ok(LinkSubmission::Requested(Box::new(earlier)));
        }

        let label: Owner = name.relative_to(&plan.page.name).map_err(ClientError::invalid)?;
        Ok(match plan.propose_or_request(self, &label, edit)? {
            Submitted::Proposal(proposal) => LinkSubmission::Proposed(proposal),
            Submitted::Petition(petition) => LinkSubmission::Requested(petition),
        })
    }
}
