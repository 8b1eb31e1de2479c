//! Remembers the notices that the user has dismissed.
//!
//! The file `dismissed` in the key directory has one id on each line, newest first. It is a cache: without it, the notices
//! appear again.
//!
//! A notice stays hidden in all browsers until it changes. A hidden problem is still listed under "This machine", and by `djdns status`.

use std::{io, path::Path};

use djdns_api::user_files::UserFile;
use djdns_client::{
    Client, Id, user_files,
    user_files::{lock::UserFilesLock, read_file, replace_file},
};

use super::submission::{
    FieldErrorExt, FormParseResult, FormRefusal, FormSubmission, accept_with_action,
};

/// The most notices that are remembered (choice: a notice every working day for a year).
const IDS_MAX: usize = 256;

/// The ids of the dismissed notices.
pub(crate) fn load_dismissed_ids(client: &Client) -> Vec<Id> {
    client.key_dir().map_or_default(|dir| read_ids(&dir))
}

/// The action that dismisses a notice. It has no result to show.
pub(crate) fn parse(form: &mut FormSubmission<'_>) -> FormParseResult {
    if form.get("act") != "dismiss" {
        return Ok(None);
    }
    let id =
        Id::from_hex(form.get("notice")).ok_or("the form names no notice").at_field("notice")?;
    form.back = String::new();
    accept_with_action(move |client, _| {
        let dir = client.key_dir()?;
        add_id(&dir, id).map_err(|error| {
            FormRefusal::new(format!("the notice cannot be dismissed\n{}: {error}", dir.display()))
        })?;
        Ok(String::new())
    })
}

fn read_ids(dir: &Path) -> Vec<Id> {
    user_files::parse_id_lines(&read_file(UserFile::Dismissed, dir))
}

fn add_id(dir: &Path, id: Id) -> io::Result<()> {
    let _lock = UserFilesLock::acquire(dir)?;
    let mut ids = read_ids(dir);
    ids.retain(|known| *known != id);
    ids.insert(0, id);
    ids.truncate(IDS_MAX);
    replace_file(UserFile::Dismissed, dir, &user_files::format_id_lines(&ids))
}

#[cfg(test)]
mod tests {
    use djdns_client::user_files::user_file_path;

    use super::*;

    #[test]
    fn the_newest_ids_stay_despite_damage() {
        let dir = tempfile::tempdir().unwrap();
        let id = |n: usize| Id::hash(&[n.to_string().as_bytes()]);
        std::fs::write(user_file_path(UserFile::Dismissed, dir.path()), b"\xff\xfe damaged\n")
            .unwrap();
        for n in 0..=IDS_MAX {
            add_id(dir.path(), id(n)).unwrap();
        }
        add_id(dir.path(), id(7)).unwrap();
        let ids = read_ids(dir.path());
        assert_eq!((ids.len(), ids[0], ids[1]), (IDS_MAX, id(7), id(IDS_MAX)));
        assert!(ids.contains(&id(1)) && !ids.contains(&id(0)));
    }
}
