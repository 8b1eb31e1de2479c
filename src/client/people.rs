//! The user's club, and changes of its members by name.

use std::collections::HashMap;

use djdns_api::{
    control::calls,
    error::action::ActionError,
    report::PageSummary,
    text::{display_domain_ascii, shell_word::quote_page_name},
};
use djdns_base::{
    key::PublicKey,
    util::{message::message, sort::CompactSort},
};
use djdns_governance::presence::is_name;
use djdns_page::name::Name;

use super::{
    Change, Client, ClientError, ErrorKind, KeyRef, Proposal, ProposeOptions, Result, key_prefix,
    keys::{people::AddressBook, ring::Keyring, spelling::find_chosen_spelling},
    propose::batch::format_first_names,
    signing,
};

/// A member with every name that the user may know the member by.
struct NamedMember {
    key: PublicKey,
    names: Vec<String>,
    /// The forms in which the key and the names are compared. A list from a file searches all members for each line.
    short_key: String,
    lowercase_names: Vec<String>,
}

impl NamedMember {
    fn new(key: PublicKey, names: Vec<String>) -> NamedMember {
        let lowercase_names = names.iter().map(|name| name.to_lowercase()).collect();
        NamedMember { key, names, short_key: key.short_form(), lowercase_names }
    }
}

impl Client {
    /// The ids of the pages that the user chose, and whose names resolve here.
    pub fn own_page_ids(&mut self) -> Result<Vec<String>> {
        let mut pages = super::pages::lookup::list_current_pages(self)?;
        pages.retain(|page| page.is_own() && page.damaged.is_none() && page.linked);
        Ok(pages.into_iter().map(|page| page.page_id.to_string()).collect())
    }

    /// The club that the user has named, or else the user's only club. Pages in which a key of the user takes part come
    /// before pages that are only stored for the user, and a club comes before its subpages.
    pub fn resolve_club(&mut self, named: Option<String>) -> Result<String> {
        if let Some(named) = named {
            return Ok(named);
        }

        // A subpage is a part of its club.
        let mut clubs = self.list_own_pages()?;
        let linked = clubs.iter().filter(|club| club.linked);
        let names: Vec<Name> = linked.map(|club| club.name.clone()).collect();
        clubs.retain(|club| !is_below_any(&club.name, &names));
        select_only_page(&clubs)
    }

    /// [`Client::resolve_club`] for a command that changes the page. A member of a club and of its subpage has to name one.
    pub fn resolve_only_page(&mut self, named: Option<String>) -> Result<String> {
        named.map_or_else(|| select_only_page(&self.list_own_pages()?), Ok)
    }

    /// The pages in which a key of the user takes part, or else the pages that are stored for her.
    fn list_own_pages(&mut self) -> Result<Vec<PageSummary>> {
        let mut clubs = super::pages::lookup::list_current_pages(self)?;
        clubs.retain(|page| page.is_own() && page.damaged.is_none());
        let keys =
            Keyring::open(self)?.load_all()?.0.iter().map(|key| key.file.public().raw()).collect();
        let own = self.call(calls::ListPagesOfKeys { keys })?;
        if clubs.iter().any(|club| own.contains(&club.page_id)) {
            clubs.retain(|club| own.contains(&club.page_id));
        }
        // A club that was founded again has left an older page of its name.
        let linked: Vec<Name> =
            clubs.iter().filter(|club| club.linked).map(|club| club.name.clone()).collect();
        clubs.retain(|club| club.linked || !linked.contains(&club.name));
        Ok(clubs)
    }

    /// Proposes to remove a member from a page. `name` is the name that the user or the member has chosen, or the first
    /// letters of the member's key.
    pub fn remove_member(
        &mut self,
        page: &str,
        name: &str,
        options: &ProposeOptions,
    ) -> Result<Proposal> {
        let key = self.find_member_by_name(page, name)?;
        self.propose(page, &Change::RemoveParticipant { key: key.into() }, options)
    }

    /// The key of the only member of a page who has this name.
    pub fn find_member_by_name(&mut self, page: &str, name: &str) -> Result<PublicKey> {
        let (members, club) = self.list_named_members(page)?;
        select_member(&members, name, &club)
    }

    /// The delegate whom the user means by a name or key.
    ///
    /// The user's own names for keys come first, then the names of members. The demonstration's names come last, because
    /// a real member can be called Bob too.
    pub fn find_delegate_by_name(&mut self, page: &str, name: &str) -> Result<KeyRef> {
        let known = signing::resolve_public_key(self, name).ok();
        if known.is_some_and(|key| !signing::is_demo_key(&key)) {
            return Ok(KeyRef::from(name.to_owned()));
        }

        match self.find_member_by_name(page, name) {
            Ok(member) if known.is_none() || !signing::is_demo_key(&member) => {
                Ok(KeyRef::from(member))
            }
            Err(error) if is_name(name) && error.kind() != ErrorKind::NotFound => Err(error),
            Err(error) if is_name(name) && known.is_none() => Err(ClientError::invalid(error)),
            _ => Ok(KeyRef::from(name.to_owned())),
        }
    }

    /// [`Client::find_member_by_name`] for each name. A member who is named twice comes once.
    pub fn find_members_by_name(&mut self, page: &str, names: &[String]) -> Result<Vec<PublicKey>> {
        let (members, club) = self.list_named_members(page)?;

        let mut keys = Vec::new();
        for name in names {
            let key = select_member(&members, name, &club)?;
            if !keys.contains(&key) {
                keys.push(key);
            }
        }
        Ok(keys)
    }

    /// The first name of each member who has one.
    pub fn member_names(&mut self, page: &str) -> Result<Vec<String>> {
        let (members, _) = self.list_named_members(page)?;
        Ok(members.into_iter().filter_map(|member| member.names.into_iter().next()).collect())
    }

    /// The members of a page, and the page's name for messages.
    fn list_named_members(&mut self, page: &str) -> Result<(Vec<NamedMember>, String)> {
        let info = self.page_info(page)?;
        let chosen = signing::fetch_self_chosen_names(self);

        // Messages show a member's first name in this list, so "Ann Lee" comes before her key's name "ann-lee".
        let mut own = Vec::new();
        for stored in Keyring::open(self)?.load_all()?.0 {
            let key = stored.file.public();
            own.extend(find_chosen_spelling(&key, &stored.name, &chosen).map(|name| (key, name)));
            own.push((key, stored.name));
        }

        let shown = AddressBook::open(self)?.display_names(self, &chosen);

        let mut known: HashMap<PublicKey, Vec<String>> = HashMap::new();
        for (key, name) in
            own.into_iter().chain(shown).chain(chosen).chain(AddressBook::open(self)?.rows)
        {
            known.entry(key).or_default().push(name);
        }
        if info.summary.demonstration {
            for (name, key) in djdns_demo::participants() {
                known.entry(key).or_default().push(name.to_owned());
            }
        }

        let mut members = Vec::new();
        for seat in &info.roster {
            members.push(NamedMember::new(seat.key, known.remove(&seat.key).unwrap_or_default()));
        }
        Ok((members, quote_page_name(&info.summary.name)))
    }
}

fn select_only_page(clubs: &[PageSummary]) -> Result<String> {
    match clubs {
        [club] if club.linked => Ok(display_domain_ascii(&club.name)),
        [club] => Ok(club.page_id.to_string()),
        [] => Err(ClientError::not_found(
            message!("you are not in a club yet")
                .step("Found a club, or join one with an invitation"),
        )),
        _ => {
            let pages = clubs.iter().map(|club| quote_page_name(&club.name)).collect();
            Err(ActionError::SeveralClubs { pages }.into())
        }
    }
}

fn is_below_any(name: &Name, pages: &[Name]) -> bool {
    name.parent().is_some_and(|parent| pages.iter().any(|page| parent.is_at_or_below(page)))
}

/// The one member with this name, or whose key begins with it.
fn select_member(members: &[NamedMember], name: &str, club: &str) -> Result<PublicKey> {
    let prefix = key_prefix::parse_key_prefix(name);
    let lowercase = name.to_lowercase();
    let matches = |member: &&NamedMember| match prefix {
        Some(prefix) => member.short_key.starts_with(prefix),
        None => member.lowercase_names.contains(&lowercase),
    };
    match members.iter().filter(matches).collect::<Vec<_>>()[..] {
        [member] => Ok(member.key),
        [] => {
            let mut names: Vec<String> = members
                .iter()
                .map(|member| member.names.first().cloned().unwrap_or_else(|| member.key.stub()))
                .collect();
            names.sort_compact();
            let names = format_first_names(names.iter().map(String::as_str));
            Err(ClientError::not_found(
                message!("{club} has no member called {name}"; "Its members are {names}"),
            ))
        }
        ref several => {
            let keys: Vec<String> = several.iter().map(|member| member.key.stub()).collect();
            Err(ClientError::refused(
                message!(
                    "several members of {club} are called {name}: {}",
                    format_first_names(keys.iter().map(String::as_str))
                )
                .step("Ask the person how their key begins, and give these letters in place of the name"),
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn a_name_has_to_mean_one_member() {
        let member = |n: u8, names: &[&str]| {
            let names = names.iter().map(|name| (*name).to_owned()).collect();
            NamedMember::new(SecretKey::from_seed(&[n; 32]).public(), names)
        };
        let members = [member(1, &["Ann"]), member(2, &["boss", "ben"]), member(3, &["ben"])];
        let found =
            |name: &str| select_member(&members, name, "club").map_err(|error| error.to_string());
        assert_eq!(found("ann"), Ok(members[0].key));
        assert_eq!(found("boss"), Ok(members[1].key));
        assert_eq!(found(&members[2].key.stub()), Ok(members[2].key));
        assert!(found("ben").unwrap_err().contains(&members[2].key.stub()));
        assert!(found("zoe").unwrap_err().ends_with("Its members are Ann, ben, boss"));
    }
}
