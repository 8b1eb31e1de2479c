//! Names that this user has given to the keys of other people.
//!
//! Participants name themselves on their pages, and two may choose the same name. Only a name from this file works in
//! place of a key. Each line is a key and its name.

use std::{collections::BTreeMap, io, path::PathBuf};

use djdns_api::{error::action::ActionError, user_files::UserFile};
use djdns_base::{
    key::PublicKey,
    util::{pasted, sort::CompactSort, text_file},
};

use super::{copies, ring::check_name};
use crate::{
    Client, ClientError, Result,
    limits::PEOPLE_MAX,
    user_files::{lock::UserFilesLock, replace_file, try_read_file, user_file_path},
};

/// The names, in the order of their keys.
pub(crate) struct AddressBook {
    dir: PathBuf,
    pub rows: Vec<(PublicKey, String)>,
}

impl AddressBook {
    /// Reads the names. There are none without the file.
    ///
    /// # Errors
    /// When the file cannot be read as text.
    pub(crate) fn open(client: &Client) -> Result<AddressBook> {
        AddressBook::read_from(client.key_dir()?)
    }

    fn read_from(dir: PathBuf) -> Result<AddressBook> {
        let failed = |error| {
            ClientError::from_file_error("read", &user_file_path(UserFile::People, &dir), &error)
        };
        let bytes = try_read_file(UserFile::People, &dir).map_err(failed)?.unwrap_or_default();
        let text = text_file::read(&bytes).map_err(|error| failed(io::Error::other(error)))?;
        Ok(AddressBook { dir, rows: parse_rows(&text) })
    }

    /// The names to show. `chosen` are the names that members give themselves, by key.
    ///
    /// A name from an admission gives way when its person chooses another name. It still means the same key in commands.
    pub(crate) fn display_names(
        self,
        client: &Client,
        chosen: &[(PublicKey, String)],
    ) -> Vec<(PublicKey, String)> {
        let mut rows = self.rows;
        if rows.is_empty() {
            return rows;
        }

        let admitted = copies::read_recovery_state(client).admitted;
        let mut chosen_names: BTreeMap<&PublicKey, Vec<&str>> = BTreeMap::new();
        for (key, name) in chosen {
            chosen_names.entry(key).or_default().push(name);
        }

        rows.retain(|row| {
            let names = chosen_names.get(&row.0);
            names.is_none_or(|names| names.contains(&row.1.as_str())) || !admitted.contains(row)
        });
        rows
    }

    /// The file's text.
    pub(crate) fn to_text(&self) -> String {
        self.rows.iter().map(|(key, name)| format!("{key} {name}\n")).collect()
    }

    /// Adds the names of a backup. Names and keys that are here stay as they are.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub(crate) fn merge_from_backup(&mut self, text: &str) -> Result<()> {
        self.add_rows(parse_rows(text)).map(drop)
    }

    /// Adds the valid names for which both the name and the key are new, and returns them.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub(crate) fn add_rows(
        &mut self,
        rows: Vec<(PublicKey, String)>,
    ) -> Result<Vec<(PublicKey, String)>> {
        let _lock = self.lock()?;

        let mut added = Vec::new();
        for (key, name) in rows {
            let is_new = self.rows.iter().all(|(known, other)| *known != key && *other != name);
            if is_new && self.rows.len() < PEOPLE_MAX && check_name(&name).is_ok() {
                self.rows.push((key, name.clone()));
                added.push((key, name));
            }
        }

        if !added.is_empty() {
            self.save()?;
        }
        Ok(added)
    }

    /// The key with this name.
    pub(crate) fn key_for_name(&self, name: &str) -> Option<PublicKey> {
        self.rows.iter().find(|(_, known)| known == name).map(|(key, _)| *key)
    }

    /// Checks that a name does not mean the key of another person.
    ///
    /// # Errors
    /// Whose name it is.
    pub(crate) fn check_name_available(&self, name: &str, key: &PublicKey) -> Result<()> {
        match self.key_for_name(name).filter(|other| other != key) {
            None => Ok(()),
            Some(other) => {
                Err(ActionError::PersonNameTaken { person: name.to_owned(), key: other }.into())
            }
        }
    }

    /// Names a key, in place of its earlier name.
    ///
    /// # Errors
    /// When another key has the name, or the file cannot be written.
    pub(crate) fn set_name(&mut self, key: PublicKey, name: &str) -> Result<()> {
        check_name(name)?;
        let _lock = self.lock()?;
        self.check_name_available(name, &key)?;
        if self.rows.len() >= PEOPLE_MAX {
            return Err(ClientError::refused(format!(
                "you have names for {PEOPLE_MAX} people, which is the limit"
            )));
        }
        self.rows.retain(|(known, _)| *known != key);
        self.rows.push((key, name.to_owned()));
        self.save()
    }

    /// Removes a name.
    ///
    /// # Errors
    /// When no key has it, or the file cannot be written.
    pub(crate) fn forget(&mut self, name: &str) -> Result<PublicKey> {
        let _lock = self.lock()?;
        let key = self.key_for_name(name).ok_or_else(|| {
            ClientError::not_found(format!("you have not named any key `{name}`"))
        })?;
        self.rows.retain(|(known, _)| *known != key);
        self.save().map(|()| key)
    }

    /// Begins a change. Other commands may have changed the file since it was opened.
    fn lock(&mut self) -> Result<UserFilesLock> {
        let lock = UserFilesLock::acquire_or_explain(&self.dir)?;
        *self = AddressBook::read_from(self.dir.clone())?;
        Ok(lock)
    }

    fn save(&mut self) -> Result<()> {
        self.rows.sort_compact();
        let written = replace_file(UserFile::People, &self.dir, self.to_text().as_bytes());
        written.map_err(|error| {
            ClientError::from_file_error(
                "written",
                &user_file_path(UserFile::People, &self.dir),
                &error,
            )
        })
    }
}

/// Reads a key and its name.
pub(crate) fn parse_row(line: &str) -> Option<(PublicKey, String)> {
    let (key, name) = line.trim().split_once(char::is_whitespace)?;
    let key = PublicKey::parse(&pasted::key(key)).ok()?;
    let name = name.trim_start();
    check_name(name).is_ok().then(|| (key, name.to_owned()))
}

/// Reads lines of a key and its name. Unusable lines are skipped.
fn parse_rows(text: &str) -> Vec<(PublicKey, String)> {
    let row = |(n, line): (usize, &str)| {
        parse_row(line).or_else(|| {
            tracing::warn!(
                line = n + 1,
                "skipped a line in the `people` file: expected a key and a name"
            );
            None
        })
    };
    let lines = text.lines().map(str::trim).enumerate();
    lines.filter(|(_, line)| !line.is_empty()).filter_map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blanks_around_keys_and_names_do_not_count() {
        let key = djdns_base::key::SecretKey::from_seed(&[1; 32]).public();
        let text = format!("\n  {key}\u{200b}\t ben  \r\nno key\n");
        assert_eq!(parse_rows(&text), [(key, "ben".to_owned())]);
    }
}
