//! Remembers the pages that the user has requested or agreed to join, so that a later command can finish the admission.
//!
//! The file is in the key directory. Each line has a page id, a key, and the time of the request. The page's name may follow,
//! and then the petition's id if the console is to host the page, or `unattended` if a command has left that to the daemon. The last word names the node on which the line was written,
//! because a backup takes the file to other machines. Without the file, the user gets a notice and hosts the page herself.

use djdns_api::user_files::UserFile;
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::presence::Presence;
use djdns_os::clock;
use djdns_page::name::Name;

use crate::{Client, Result, signing};

/// The most requests that are remembered (choice).
const REMINDERS_MAX: usize = 64;

/// Seconds after which a request is forgotten (choice: a newcomer may open her laptop months after the admission).
const REMINDER_LIFETIME_SECS: u64 = 365 * 86_400;

/// Precedes the node's key. The word is longer than a label, so version 0.4 does not take it for a name.
const NODE_KEY_PREFIX: &str = " node:";

/// Marks a request of a command that the daemon may finish.
const UNATTENDED_WORD: &str = "unattended";

/// A request to join, until the page is hosted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinReminder {
    pub page: Id,
    pub key: PublicKey,
    requested: u64,
    pub name: Option<Name>,
    /// The petition, if the request was made in the console. The console then hosts the page after the admission.
    pub console_petition: Option<Id>,
    /// Whether the daemon may finish the admission. A script may want to name another node.
    pub is_unattended: bool,
    /// The node on which the row was written. `None` for a row of version 0.4, or if the machine had no node yet.
    pub node: Option<RawKey>,
}

/// A key that a page has admitted, and for which no node seals.
pub(super) struct UnfinishedAdmission {
    pub page: Id,
    pub name: Name,
    pub key: PublicKey,
    /// Whether the request or the acceptance was made on this machine.
    pub is_from_here: bool,
}

impl JoinReminder {
    pub fn parse(line: &str) -> Option<JoinReminder> {
        let marked = line
            .rsplit_once(NODE_KEY_PREFIX)
            .and_then(|(rest, node)| Some((rest, RawKey(*Id::from_hex(node)?.as_bytes()))));

        let mut words = marked.map_or(line, |(rest, _)| rest).split(' ');
        let page = Id::from_hex(words.next()?)?;
        let key = PublicKey::parse(words.next()?).ok()?;
        let requested = words.next()?.parse().ok()?;
        let name = words.next().and_then(|name| Name::parse(name).ok());
        let finisher = words.next().unwrap_or_default();
        let console_petition = Id::from_hex(finisher);
        Some(JoinReminder {
            page,
            key,
            requested,
            name,
            console_petition,
            is_unattended: console_petition.is_some() || finisher == UNATTENDED_WORD,
            node: marked.map(|(_, node)| node),
        })
    }

    fn to_line(&self) -> String {
        let mut words =
            vec![self.page.to_string(), self.key.to_string(), self.requested.to_string()];
        if let Some(name) = &self.name {
            words.push(name.to_string());
            let mark = self.is_unattended.then(|| UNATTENDED_WORD.to_owned());
            words.extend(self.console_petition.map(|id| id.to_string()).or(mark));
        }

        let node = self.node.map(|node| format!("{NODE_KEY_PREFIX}{}", Id::from_bytes(node.0)));
        format!("{}{}\n", words.join(" "), node.unwrap_or_default())
    }
}

/// Whether a member has chosen a node, or has chosen to have none. The loan of a vote alone is no such choice.
fn has_chosen_node(presence: &Presence) -> bool {
    !presence.node.is_empty() || (presence.sequence > 0 && presence.away.is_empty())
}

impl Client {
    /// The pages that have admitted the user after [`Client::join`] or [`Client::accept_page`], and that still need [`Client::host`].
    pub fn pages_to_host(&mut self) -> Result<Vec<Name>> {
        let mut names: Vec<Name> = Vec::new();
        for admission in self.unfinished_admissions()? {
            if !names.contains(&admission.name) {
                names.push(admission.name);
            }
        }
        Ok(names)
    }

    /// The remembered keys that are admitted and have no node. Forgets the finished and the expired requests.
    pub(super) fn unfinished_admissions(&mut self) -> Result<Vec<UnfinishedAdmission>> {
        let rows = self.read_join_reminders();
        if rows.is_empty() || !self.daemon_runs()? {
            return Ok(Vec::new());
        }

        let mut unfinished = Vec::new();
        let mut ended = Vec::new();
        for row in rows {
            match signing::fetch_draft_unchecked(
                self,
                &row.page.to_string(),
                &row.key,
                Vec::new(),
                0,
            ) {
                Ok(draft)
                    if draft.takes_part && draft.presence.as_ref().is_some_and(has_chosen_node) =>
                {
                    ended.push(row);
                }
                Ok(draft) if draft.takes_part => {
                    unfinished.push(UnfinishedAdmission {
                        page: row.page,
                        name: draft.name,
                        key: row.key,
                        is_from_here: row.node.is_some() && row.node == draft.node,
                    });
                }
                _ if clock::now() > row.requested.saturating_add(REMINDER_LIFETIME_SECS) => {
                    ended.push(row);
                }
                _ => {}
            }
        }

        self.update_join_reminders(&|rows| rows.retain(|row| !ended.contains(row)));
        Ok(unfinished)
    }

    /// The key of this machine's node, if it has one. This opens no data directory.
    pub fn existing_node_key(&mut self) -> Option<RawKey> {
        let key = if self.daemon_runs().ok()? {
            self.node_key()?
        } else {
            djdns_datadir::read_node_key(&self.location().ok()?.data_dir)?
        };
        Some(key.raw())
    }

    /// Remembers that a key has agreed to join a page. An earlier request to join stays as it is.
    pub(crate) fn remember_acceptance(&mut self, page: Id, key: PublicKey) {
        let node = self.existing_node_key();
        let requested = clock::now();
        let new = JoinReminder {
            page,
            key,
            requested,
            name: None,
            console_petition: None,
            is_unattended: false,
            node,
        };

        self.update_join_reminders(&|rows| {
            if rows.iter().all(|row| (row.page, row.key) != (page, key)) {
                rows.insert(0, new.clone());
                rows.truncate(REMINDERS_MAX);
            }
        });
    }

    /// Forgets one key's request to join a page.
    pub(crate) fn forget_reminder(&self, page: Id, key: PublicKey) {
        self.update_join_reminders(&|rows| rows.retain(|row| (row.page, row.key) != (page, key)));
    }

    /// Remembers a request to join.
    pub fn save_join_reminder(
        &mut self,
        name: &Name,
        page: Id,
        key: PublicKey,
        console_petition: Option<Id>,
    ) {
        let requested = clock::now();
        let name = Some(name.clone());
        let node = self.existing_node_key();
        let is_unattended = console_petition.is_some();
        let new =
            JoinReminder { page, key, requested, name, console_petition, is_unattended, node };
        self.update_join_reminders(&|rows| {
            rows.retain(|row| (row.page, row.key) != (page, key));
            rows.insert(0, new.clone());
            rows.truncate(REMINDERS_MAX);
        });
    }

    /// Lets the daemon finish the admission that a key has requested.
    pub fn leave_admission_to_daemon(&self, page: Id, key: PublicKey) {
        self.update_join_reminders(&|rows| {
            for row in rows.iter_mut().filter(|row| (row.page, row.key) == (page, key)) {
                row.is_unattended = true;
            }
        });
    }

    /// Forgets the requests to join a page.
    pub fn forget_reminders(&self, page: Id) {
        self.update_join_reminders(&|rows| rows.retain(|row| row.page != page));
    }

    /// The remembered requests, newest first.
    pub fn read_join_reminders(&self) -> Vec<JoinReminder> {
        let bytes = self.read_user_file(UserFile::Joining);
        let text = String::from_utf8_lossy(&bytes);
        text.lines().filter_map(JoinReminder::parse).take(REMINDERS_MAX).collect()
    }

    fn update_join_reminders(&self, change: &dyn Fn(&mut Vec<JoinReminder>)) {
        let changed = || {
            let before = self.read_join_reminders();
            let mut rows = before.clone();
            change(&mut rows);
            (rows != before).then_some(rows)
        };

        // Most calls change nothing, and need no lock.
        if changed().is_some()
            && let Some(_lock) = self.try_to_lock_user_files()
            && let Some(rows) = changed()
        {
            let text: String = rows.iter().map(JoinReminder::to_line).collect();
            self.try_to_write_user_file(UserFile::Joining, text.as_bytes());
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn short_and_long_lines_are_read_back() {
        let page = Id::hash(&[b"page"]);
        let key = SecretKey::from_seed(&[1; 32]).public();
        let short = JoinReminder::parse(&format!("{page} {key} 7")).unwrap();
        assert_eq!((&short.name, short.console_petition), (&None, None));
        let name = Name::parse(r"our\032club").ok();
        let long = JoinReminder { name, is_unattended: true, ..short.clone() };
        let of_console = JoinReminder { console_petition: Some(page), ..long.clone() };
        assert_eq!(short.node, None);

        for row in [short, long, of_console] {
            let with_node = JoinReminder { node: Some(key.raw()), ..row.clone() };
            assert_eq!(JoinReminder::parse(row.to_line().trim_end()), Some(row));
            assert_eq!(JoinReminder::parse(with_node.to_line().trim_end()), Some(with_node));
        }
    }

    #[test]
    fn a_withdrawn_node_is_a_choice() {
        let key = SecretKey::from_seed(&[1; 32]).public().raw();
        assert!(!has_chosen_node(&Presence::new(key, 0)));
        assert!(has_chosen_node(&Presence::new(key, 2)));
        assert!(!has_chosen_node(&Presence { away: vec![(key, 1)], ..Presence::new(key, 2) }));
    }
}
