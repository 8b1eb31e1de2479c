//! Summarizes an operation in one line: `set www A -TXT`.

use std::fmt;

use djdns_base::{
    key::{PublicKey, RawKey},
    util::people::DisplayNames,
};
use djdns_governance::operation::RosterChange;
use djdns_page::name::Owner;

use crate::{change::OperationSubject, text::spelling::to_unicode_name};

impl OperationSubject {
    /// [`OperationSubject::named`] without types of records and names of parameters.
    pub fn in_plain_words(&self, people: &DisplayNames) -> String {
        let spelt = |owner: &Owner| {
            if owner.is_apex() {
                "the page's own name".to_owned()
            } else {
                to_unicode_name(&owner.to_string())
            }
        };
        match self {
            OperationSubject::Entry { owner, is_deletion: true, .. } => {
                format!("remove {}", spelt(owner))
            }
            OperationSubject::Entry { owner, .. } => format!("change {}", spelt(owner)),
            OperationSubject::Link { owner, page: Some(_) } => {
                format!("change the link of {}", spelt(owner))
            }
            OperationSubject::Link { owner, page: None } => {
                format!("remove the link of {}", spelt(owner))
            }
            OperationSubject::Roster(change)
                if matches!(**change, RosterChange::SetParameters(_)) =>
            {
                "change the rules".to_owned()
            }
            OperationSubject::Roster(_) => self.named(people),
        }
    }

    /// The summary with the names of people. The audit log hashes the summary without names, so the words must not change.
    pub fn named(&self, people: &DisplayNames) -> String {
        let name = |key: RawKey| {
            PublicKey::admit(key)
                .map_or_else(|refusal| refusal.to_string(), |key| people.brief_name(&key))
        };
        match self {
            OperationSubject::Entry { owner, is_deletion: true, .. } => format!("delete {owner}"),
            OperationSubject::Entry { owner, set, removed, .. } => {
                let set = set.iter().map(|rtype| format!(" {rtype}"));
                let types: String =
                    set.chain(removed.iter().map(|rtype| format!(" -{rtype}"))).collect();
                format!("set {owner}{types}")
            }
            OperationSubject::Link { owner, page: Some(page) } => {
                format!("relink {owner} to page {}", page.short())
            }
            OperationSubject::Link { owner, page: None } => format!("unlink {owner}"),
            OperationSubject::Roster(change) => match &**change {
                RosterChange::Add(new) => format!("add {} with power {}", name(new.key), new.power),
                RosterChange::Remove(key) => format!("remove {}", name(*key)),
                RosterChange::SetPower(power) => {
                    format!("set the power of {} to {}", name(power.key), power.power)
                }
                RosterChange::Replace(keys) => {
                    format!("replace {} by {}", name(keys.old), name(keys.new))
                }
                RosterChange::SetParameters(parameters) => {
                    let rows = parameters.rows().map(|(name, value)| format!("{name}={value}"));
                    format!("parameters {}", rows.join(" "))
                }
            },
        }
    }
}

impl fmt::Display for OperationSubject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.named(&DisplayNames::unnamed()))
    }
}
