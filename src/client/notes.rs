//! Shows typed notes with the user's names for people and machines.

use std::cell::LazyCell;

use djdns_api::{
    error::{
        note::{ActionNote, NodeOwnership},
        owner::OwnerNote,
    },
    problem::Problem,
    report::PageReport,
    text::error::note::describe,
};
use djdns_base::{
    key::PublicKey,
    util::{message::Message, people::DisplayNames},
};

use super::{
    Client, MemberMachines,
    signing::{self, KeyNames},
};

/// The most members whose machines are searched for a node (choice: more than a club has; each costs a request).
const MEMBERS_SEARCHED_MAX: usize = 100;

impl Client {
    /// Shows a note. The names of people are read only if the note has a person.
    pub(crate) fn show_action_note(&self, note: &ActionNote) {
        let known = LazyCell::new(|| KeyNames::load(&mut self.new_sharing_connection()));
        let message = describe(note, &|key| known.display_name(key));
        if note.is_warning() { self.warn(message) } else { self.show_note(message) }
    }

    /// Shows a problem of the node as a warning, with its steps.
    pub fn warn_of_problem(&self, problem: &Problem) {
        self.warn(problem.message(&DisplayNames::unnamed()));
    }

    /// The message of a note about the owner of a name.
    pub(crate) fn format_owner_note(&self, note: &OwnerNote) -> Message {
        if self.ui().names_owners() {
            note.message_with_names(KeyNames::load(&mut self.new_sharing_connection()).people())
        } else {
            note.message()
        }
    }

    /// Finds out whose machine a node is. `own` is the user's key in the page.
    pub(super) fn identify_node(
        &mut self,
        page: &PageReport,
        own: PublicKey,
        node: PublicKey,
    ) -> NodeOwnership {
        let members = page.roster.iter().map(|seat| seat.key);
        let others = members.filter(|member| *member != own).take(MEMBERS_SEARCHED_MAX);
        for member in [own].into_iter().chain(others) {
            let Ok(draft) = signing::fetch_draft_unchecked(
                self,
                &page.summary.page_id.to_string(),
                &member,
                Vec::new(),
                0,
            ) else {
                break;
            };
            if draft.node == Some(node.raw()) {
                return NodeOwnership::This;
            }
            // A machine that a member has only chosen for sealing may belong to another person.
            let mut listed = MemberMachines::from_draft(&draft, member).machines.into_iter();
            match listed.find(|machine| machine.node == node && machine.added.is_some()) {
                Some(machine) if member == own => return NodeOwnership::Own(machine.name),
                Some(_) => return NodeOwnership::Of(member),
                None => {}
            }
        }
        NodeOwnership::Unknown(node)
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;
    use crate::{AddMachineOptions, ExportFormat, ExportOptions, Name, NewPage, Options};

    #[test]
    fn a_node_is_named_by_its_owner() {
        let home = tempfile::tempdir().unwrap();
        let on = |machine: &str| {
            let options = Options::default().key_dir(home.path().join("keys"));
            Client::new(
                djdns_base::features::FeatureList::EMPTY,
                options.data_dir(home.path().join(machine)),
            )
        };
        let mut laptop = on("laptop");
        let mut other = on("other");
        let [ann, ben] = ["ann", "ben"].map(|name| laptop.new_key(name, None).unwrap().key);
        let page =
            NewPage::new(Name::parse("club").unwrap()).participant(ann, 1).participant(ben, 1);
        laptop.create_page(&page).unwrap();
        let options = AddMachineOptions { key: Some("ann".into()), name: Some("laptop".into()) };
        let node = laptop.add_this_machine("club", &options).unwrap().machines[0].node;
        let info = laptop.page_info("club").unwrap();
        assert_eq!(laptop.identify_node(&info, ann, node), NodeOwnership::This);

        let mut bundle = Vec::new();
        let export = ExportOptions { format: ExportFormat::Bundle, height: None };
        laptop.export_page("club", &export, &mut bundle).unwrap();
        other.import_bundle(&bundle, None).unwrap();
        assert_eq!(other.identify_node(&info, ann, node), NodeOwnership::Own("laptop".into()));
        let old = other.identify_node(&info, ben, node);
        let new = SecretKey::from_seed(&[1; 32]).public();
        assert_eq!(other.identify_node(&info, ben, new), NodeOwnership::Unknown(new));

        let known = KeyNames::load(&mut other);
        let note = ActionNote::Handover { page: "club".into(), old, new };
        let text = describe(&note, &|key| known.display_name(key)).to_text();
        assert!(text.starts_with("ann's machine signs for you until"), "{text}");
        assert!(
            text.ends_with(&format!("`djdns host club --node {new} --old-node-lost`")),
            "{text}"
        );
    }
}
