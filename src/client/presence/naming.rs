//! Changes the name by which the other members see the user (G6).

use djdns_api::text::display_domain;
use djdns_base::{key::PublicKey, util::message::message};
use djdns_governance::petition::is_namesake;

use super::{parse_person_name, update_sealing_node};
use crate::{Client, ClientError, Result, participant, signing};

impl Client {
    /// The name by which her clubs know a member.
    pub fn chosen_name(&mut self, member: &PublicKey) -> Option<String> {
        signing::fetch_self_chosen_names(self)
            .into_iter()
            .find(|(key, _)| key == member)
            .map(|(_, name)| name)
    }

    /// Gives a member of `page` a new name in all her clubs, because people are shown by one name. Her seats stay where they are.
    pub fn rename_member(&mut self, page: &str, name: &str, key: Option<&str>) -> Result<()> {
        let name = parse_person_name(name).map_err(ClientError::invalid)?;
        let key = participant::unlock_participant_key(self, page, key)?;
        let clubs: Vec<String> =
            self.list_clubs_of_key(&key.public())?.iter().map(ToString::to_string).collect();

        for club in &clubs {
            let info = self.page_info(club)?;
            let mut others = info.roster.iter().filter(|member| member.key != key.public());
            if others
                .any(|member| member.name.as_deref().is_some_and(|taken| is_namesake(taken, &name)))
            {
                let club = display_domain(&info.summary.name);
                return Err(ClientError::refused(
                    message!("another member of {club} has this name")
                        .step("Choose another name")
                        .joined(". "),
                ));
            }
        }

        for club in &clubs {
            update_sealing_node(self, club, &key, &mut |_, presence| {
                presence.set_name(Some(&name));
                Ok(())
            })?;
        }
        Ok(())
    }
}
