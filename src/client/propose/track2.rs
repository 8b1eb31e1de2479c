//! Builds Track 2 operations: participants, parameters, and links of subpages (G4).

use djdns_api::{draft::Draft, error::action::ActionError};
use djdns_base::{
    id::Id,
    key::Signature,
    util::{message::message, pasted},
};
use djdns_governance::operation::{Change, RosterChange, SetLink, SetRoster, read_acceptance};
use djdns_page::name::Owner;

use super::entry;
use crate::{ClientError, Result};

/// Parses an acceptance code. The node checks its key and page.
pub(crate) fn parse_acceptance_code(code: &str) -> Result<Signature> {
    read_acceptance(&pasted::code(code))
        .ok_or_else(|| ActionError::NotAnAcceptance { code: code.to_owned() }.into())
}

/// The operation for a roster change.
pub(crate) fn build_roster_change(draft: &Draft, change: RosterChange) -> Change {
    let parent = match change {
        RosterChange::Add(_) => draft.newcomer_version,
        _ => draft.roster_version,
    };
    Change::SetRoster(SetRoster { parent, change })
}

/// A change of some of the page's parameters.
///
/// # Errors
/// A usage error for values that break G1.
pub(crate) fn build_parameter_change(draft: &Draft, values: &[(String, String)]) -> Result<Change> {
    let mut parameters = draft.parameters.clone();
    for (name, value) in values {
        parameters.set(name, value).map_err(ClientError::invalid)?;
    }
    parameters.check().map_err(ClientError::invalid)?;
    Ok(build_roster_change(draft, RosterChange::SetParameters(parameters)))
}

/// Links another subpage at a linked name, or none. The draft has only that entry.
///
/// # Errors
/// When no subpage is linked there, or it is the same one.
pub(crate) fn build_relink_change(draft: &Draft, owner: Owner, page: Vec<Id>) -> Result<Change> {
    let (parent, sets) = draft.entries.first().ok_or(ClientError::UnexpectedResponse)?;
    let Some(present) = entry::linked_page(sets) else {
        return Err(ClientError::not_found(
            message!("no subpage is linked at `{owner}`").step("Use `link`").joined(". "),
        ));
    };
    if page == [present] {
        return Err(ClientError::refused(format!("this subpage is already linked at `{owner}`")));
    }
    Ok(Change::SetLink(SetLink { owner, parent: *parent, page }))
}

#[cfg(test)]
mod tests {
    use djdns_governance::operation::NewParticipant;
    use djdns_page::{genesis::Parameters, name::Name};

    use super::*;
    use crate::ErrorKind;

    fn draft() -> Draft {
        let mut sets = Vec::new();
        entry::link_page_id(&mut sets, Id::hash(&[b"present"])).unwrap();
        Draft {
            page: Id::ZERO,
            name: Name::parse("ct").unwrap(),
            seal: Id::ZERO,
            slots: vec![0],
            batch_slots: vec![0],
            roster_version: Id::hash(&[b"roster"]),
            newcomer_version: Id::hash(&[b"open addition"]),
            entries: vec![(Id::hash(&[b"entry"]), sets)],
            parameters: Parameters { track1_bp: 4000, soft_ttl_max: 60, ..Parameters::default() },
            ..crate::signing::tests::draft(1)
        }
    }

    #[test]
    fn parameters_that_are_not_named_stay() {
        let values = [("track1_bp".to_owned(), "5000".to_owned())];
        let expect = Parameters { track1_bp: 5000, soft_ttl_max: 60, ..Parameters::default() };
        let Change::SetRoster(set) = build_parameter_change(&draft(), &values).unwrap() else {
            panic!()
        };
        assert_eq!(set.change, RosterChange::SetParameters(expect));
        assert_eq!(set.parent, draft().roster_version);
        let values = [("track1_bp".to_owned(), "9000".to_owned())];
        assert_eq!(
            build_parameter_change(&draft(), &values).unwrap_err().kind(),
            ErrorKind::InvalidInput
        );
    }

    #[test]
    fn additions_build_on_each_other() {
        let key = djdns_base::key::SecretKey::from_seed(&[9; 32]);
        let acceptance = djdns_governance::operation::accept(&Id::ZERO, &key);
        let new = NewParticipant { key: key.public().raw(), power: 1, acceptance };
        let parent = |draft: &Draft, change| build_roster_change(draft, change).parent();
        let add = || RosterChange::Add(new.clone());
        assert_eq!(parent(&draft(), add()), Id::hash(&[b"open addition"]));
        assert_eq!(parent(&draft(), RosterChange::Remove(new.key)), draft().roster_version);
    }

    #[test]
    fn only_a_linked_name_can_be_relinked() {
        let owner = || Owner::parse("ff", &draft().name).unwrap();
        let other = Id::hash(&[b"other"]);
        let Change::SetLink(link) = build_relink_change(&draft(), owner(), vec![other]).unwrap()
        else {
            panic!()
        };
        assert_eq!((link.parent, link.page), (draft().entries[0].0, vec![other]));
        assert!(build_relink_change(&draft(), owner(), vec![]).is_ok());
        assert!(build_relink_change(&draft(), owner(), vec![Id::hash(&[b"present"])]).is_err());
        let unlinked = Draft { entries: vec![(Id::ZERO, Vec::new())], ..draft() };
        assert_eq!(
            build_relink_change(&unlinked, owner(), vec![]).unwrap_err().kind(),
            ErrorKind::NotFound
        );
    }
}
