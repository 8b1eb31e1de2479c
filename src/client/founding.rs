//! Founds a page alone, or for friends who join with one line (G14).

pub(crate) mod admit;
pub(crate) mod finish;
pub mod newcomer;
pub mod reminders;

use djdns_api::{
    admissions::OpenAdmissions,
    control::calls,
    error::{action::ActionError, link::LinkError},
    excerpt::{ExcerptQuery, ExcerptSubject},
    links::ParentPage,
    report::PageReport,
    text::{display_domain, shell_word::quote_page_name},
};
use djdns_base::{
    key::{PublicKey, SecretKey},
    util::message::{Message, message},
};
use djdns_governance::{founding, founding::FRIENDS_MAX};
use djdns_page::name::Name;

use super::{
    Client, ClientError, HostOptions, Invitation, NewPage, Result, ZoneFile,
    moved_names::MovedNames,
    pages::{anchor::check_name, join},
    participant,
    propose::hosts::{self, SuffixPolicy},
    signing::KeyNames,
};

/// Options of [`Client::found`].
#[derive(Clone, Debug, Default)]
pub struct FoundOptions {
    /// The founder's name, which the friends see. Default: the name of the key.
    pub name: Option<String>,
    /// The founder's key. Default: the user's only key. A user without a key gets a new key.
    pub key: Option<String>,
    /// Consents to a name that hides public or special names, or that rules out https.
    pub yes: bool,
}

/// A page for [`Client::found_page`].
pub struct FoundingSpec {
    pub name: Name,
    /// `None` if the founder stays alone.
    pub friends: Option<u32>,
    /// The first records.
    pub zone: Option<ZoneFile>,
    pub ending: SuffixPolicy,
    /// Whether the page may hide the records that a page above has for the name, without asking.
    pub replace: bool,
    /// Whether a link will be requested, so that a parent page is needed.
    pub needs_parent: bool,
}

/// The result of [`Client::found`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FoundedPage {
    /// The line for the friends, with the page's name and id.
    pub invitation: Invitation,
    /// The founder's key.
    pub founder: PublicKey,
    /// The number of friends that the page expects.
    pub friends: u32,
    /// False if the page was founded by an earlier call.
    pub is_new: bool,
}

impl Client {
    /// Founds a page, trusts it for its name, hosts it on this node, and returns the invitation.
    pub fn found(
        &mut self,
        name: &Name,
        friends: u32,
        options: &FoundOptions,
    ) -> Result<FoundedPage> {
        let founding = FoundingSpec {
            name: name.clone(),
            friends: Some(friends),
            zone: None,
            ending: SuffixPolicy::Ask,
            replace: false,
            needs_parent: false,
        };
        Ok(self.found_page(founding, options)?.0)
    }

    /// [`Client::found`] with all choices. Also returns the founder's unlocked key.
    pub fn found_page(
        &mut self,
        founding: FoundingSpec,
        options: &FoundOptions,
    ) -> Result<(FoundedPage, SecretKey)> {
        self.allow_creating_data_dir();
        self.check_founding(&founding)?;

        let earlier = self.find_earlier_founding(&founding)?;
        let mut moved = None;
        if earlier.is_none() {
            moved = self.fetch_names_to_move(&founding)?;
            self.confirm_founded_name(&founding.name, options.yes || founding.replace)?;
        }
        let key_name =
            earlier.as_ref().map(|(_, founder, _)| founder.as_str()).or(options.key.as_deref());
        let (key, _) = join::load_or_create_signer(self, key_name, options.name.as_deref())?;

        let is_new = earlier.is_none();
        let (page, friends) = if let Some((page, _, friends)) = earlier {
            self.resume_founding(&founding, &page, friends)?;
            (page, friends)
        } else {
            let friends = founding.friends.unwrap_or(0);
            (self.create_and_trust(founding, moved.as_ref(), &key)?, friends)
        };

        if !self.page_info(&page)?.has_host() {
            let host = HostOptions { name: options.name.clone(), ..HostOptions::default() };
            self.host_with_key(&page, &host, &key)?;
        }

        let invitation = self.invite(&page)?;
        Ok((FoundedPage { invitation, founder: key.public(), friends, is_new }, key))
    }

    /// The refusals that need neither a key nor a page.
    fn check_founding(&mut self, founding: &FoundingSpec) -> Result<()> {
        if let Some(friends) = founding.friends.filter(|count| !(1..=FRIENDS_MAX).contains(count)) {
            return Err(ActionError::FriendsOutOfRange { friends }.into());
        }

        let name = founding.name.clone();
        check_name(&name)?;
        if !founding.needs_parent {
            return Ok(());
        }

        match self.find_parent_page(&name)? {
            ParentPage::None => Err(LinkError::NoParent { name }.into()),
            ParentPage::Unavailable => Err(LinkError::ParentUnavailable { name }.into()),
            ParentPage::Stored { .. } => Ok(()),
        }
    }

    /// The names that the requested link will hide, and with which the page therefore starts. `None` if there are none.
    fn fetch_names_to_move(&mut self, founding: &FoundingSpec) -> Result<Option<MovedNames>> {
        if !founding.needs_parent {
            return Ok(None);
        }

        let name = founding.name.clone();
        match self.find_parent_page(&name)? {
            ParentPage::Stored { linked: Some(subpage), .. } => {
                Err(LinkError::Taken { name, subpage }.into())
            }
            ParentPage::Stored { page, linked: None } => {
                let moved = MovedNames::fetch(self, &page.to_string(), &name)?;
                Ok(Some(moved).filter(|moved| !moved.is_empty()))
            }
            ParentPage::None | ParentPage::Unavailable => Ok(None),
        }
    }

    /// Continues with the page of an earlier call, which may have been interrupted.
    fn resume_founding(&mut self, founding: &FoundingSpec, page: &str, friends: u32) -> Result<()> {
        let name = display_domain(&founding.name);
        if founding.friends.unwrap_or(0) != friends {
            self.show_hint(format!(
                "{name} was founded for {friends} friends, and that number stays"
            ));
        }
        if founding.zone.is_some() {
            self.warn(format!("{name} exists already, so the zone file is not read"));
        }

        let summary = self.page_summary(page)?;
        if !summary.linked {
            self.trust_page(&founding.name, summary.page_id, founding.replace)?;
        }
        Ok(())
    }

    /// Says who decides alone while a page is being founded, and what has to happen next.
    pub fn founding_notice(&mut self, page: &str) -> Result<Option<Message>> {
        // The two most powerful participants show it, however large the page is.
        let strongest =
            ExcerptQuery { participants: 2, ..ExcerptQuery::only(page, ExcerptSubject::Overview) };
        let excerpt = match self.call(calls::ReadExcerpt { query: strongest }) {
            // The page has not arrived yet, or is a light copy.
            Err(error) if error.is_refusal() => return Ok(None),
            excerpt => excerpt?,
        };
        if excerpt.page.as_ref().and_then(PageReport::find_founder).is_none() {
            return Ok(None);
        }

        let info = self.page_info(page)?;
        let is_ending = self.is_founding_ending(&info)?;
        let known = KeyNames::load(self);
        Ok(info.founding_progress().map(|progress| {
            djdns_api::text::founding::founding_notice(&progress, is_ending, known.people())
        }))
    }

    /// Whether the founder has proposed the end of the founding.
    pub(super) fn is_founding_ending(&mut self, page: &PageReport) -> Result<bool> {
        if page.find_founder().is_none() {
            return Ok(false);
        }
        Ok(self.open_admissions(&page.summary.page_id.to_string())?.handover.is_some())
    }

    /// Shows [`Client::founding_notice`] as a note.
    pub fn show_founding_notice(&mut self, page: &str) -> Result<()> {
        if let Some(notice) = self.founding_notice(page)? {
            self.show_note(notice);
        }
        Ok(())
    }

    /// The open operations that admit participants or end the founding.
    pub fn open_admissions(&mut self, page: &str) -> Result<OpenAdmissions> {
        self.call(calls::ListAdmissions { page: page.to_owned() })
    }

    /// The page of this name that the user is founding, or has founded alone: its id, the founder's key and the number of friends.
    fn find_earlier_founding(
        &mut self,
        founding: &FoundingSpec,
    ) -> Result<Option<(String, String, u32)>> {
        let name = &founding.name;
        let pages = self.call(calls::ListPages)?;
        let mut in_use = None;
        for page in pages.into_iter().filter(|page| page.name == *name && !page.demonstration) {
            let info = self.page_info(&page.page_id.to_string())?;
            let alone = match &info.roster[..] {
                [only] if founding.friends.is_none() && page.linked => Some((only.key, 0)),
                _ => None,
            };
            if let Some((founder, friends)) = info.find_founder().or(alone) {
                let own = participant::own_participant_keys(self, &page.page_id.to_string())?;
                if own.iter().any(|key| key.file.public() == founder) {
                    return Ok(Some((page.page_id.to_string(), founder.to_string(), friends)));
                }
            }
            in_use = in_use.or(page.linked.then(|| quote_page_name(name)));
        }
        in_use.map_or(Ok(None), |name| Err(ClientError::NameInUse { name }))
    }

    /// Warns of a page that one lost key would lock (G12).
    fn warn_of_few_friends(&self, friends: u32) {
        if friends < 3 {
            self.warn(
                message!(
                    "with {} members, all of them are needed to change the members and to make changes final",
                    friends + 1
                )
                .step("Ask every member to save their recovery code, because one lost key would lock the list of members"),
            );
        }
    }

    /// Creates and trusts the page, and returns its id. A page that cannot be trusted is removed again.
    fn create_and_trust(
        &mut self,
        founding: FoundingSpec,
        moved: Option<&MovedNames>,
        key: &SecretKey,
    ) -> Result<String> {
        let FoundingSpec { name, friends, mut zone, ending, replace, .. } = founding;
        if let Some(file) = &mut zone
            && let Some(text) =
                hosts::convert_to_zone_file(self, &file.path, &file.text, &name, None, &ending)?
        {
            file.text = text.into_bytes();
        }

        let power = friends.map_or(1, founding::founder_power);
        let mut new = NewPage { zone, ..NewPage::new(name).participant(key.public(), power) };
        if friends.is_some() {
            new.parameters = founding::founding_parameters();
        }
        let page =
            self.create_page_with_slots(&new, &founding::slots_for_zone, moved, true)?.page.id;

        // A page that has taken the names along hides none of them.
        if let Err(refusal) = self.trust_page(&new.name, page, replace || moved.is_some()) {
            if let Err(error) = self.forget_page_unchecked(&page.to_string(), true) {
                self.warn(
                    message!("the new page {} is not removed: ", page.short())
                        .because(error.message()),
                );
            }
            return Err(refusal);
        }

        if let Some(friends) = friends {
            self.warn_of_few_friends(friends);
        }
        Ok(page.to_string())
    }
}
