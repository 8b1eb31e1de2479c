//! Remembers the notices that the user has dismissed.
//!
//! The file `dismissed` in the key directory has one id on each line, newest first. It is a cache: without it, the notices
//! appear again.

use std::{
    fs,
    io::{self, Read},
    path::Path,
    sync::Mutex,
};

use super::submission::{AtField, Parsed, Refusal, Submission, action};
use crate::{
    client::{Client, Id},
    os::{file_system, permissions},
    util::mutex::lock,
};

const FILE_NAME: &str = "dismissed";
/// The most notices that are remembered (choice: a notice every working day for a year).
const IDS_MAX: usize = 256;
/// An id in hexadecimal, and a line break.
const LINE_BYTES: usize = 65;

/// Held while the file is changed, because forms are handled in several threads.
static FILE: Mutex<()> = Mutex::new(());

/// The ids of the dismissed notices.
pub fn all(client: &Client) -> Vec<Id> {
    client.key_dir().map(|dir| read(&dir)).unwrap_or_default()
}

/// The action that dismisses a notice. It has no result to show.
pub fn parse(form: &mut Submission<'_>) -> Parsed {
    if form.get("act") != "dismiss" {
        return Ok(None);
    }
    let id = Id::from_hex(form.get("notice")).ok_or("the form names no notice").at("notice")?;
    form.back = String::new();
    action(move |client, _| {
        let dir = client.key_dir()?;
        add(&dir, id).map_err(|error| {
            Refusal::new(format!("the notice cannot be dismissed\n{}: {error}", dir.display()))
        })?;
        Ok(String::new())
    })
}

fn read(dir: &Path) -> Vec<Id> {
    let mut bytes = Vec::new();
    if let Ok(file) = fs::File::open(dir.join(FILE_NAME)) {
        // The lines before an error are still usable.
        let _ = file.take((IDS_MAX * LINE_BYTES) as u64).read_to_end(&mut bytes);
    }
    String::from_utf8_lossy(&bytes).lines().filter_map(Id::from_hex).collect()
}

fn add(dir: &Path, id: Id) -> io::Result<()> {
    let _file = lock(&FILE);
    let mut ids = read(dir);
    ids.retain(|known| *known != id);
    ids.insert(0, id);
    ids.truncate(IDS_MAX);
    let text: String = ids.iter().map(|id| format!("{id}\n")).collect();
    let (path, new) = (dir.join(FILE_NAME), dir.join(FILE_NAME).with_extension("new"));
    permissions::create_private_dirs(dir)?;
    fs::write(&new, text)?;
    file_system::rename(&new, &path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_ids_stay_despite_damage() {
        let dir = tempfile::tempdir().unwrap();
        let id = |n: usize| Id::hash(&[n.to_string().as_bytes()]);
        fs::write(dir.path().join(FILE_NAME), b"\xff\xfe damaged\n").unwrap();
        for n in 0..=IDS_MAX {
            add(dir.path(), id(n)).unwrap();
        }
        add(dir.path(), id(7)).unwrap();
        let ids = read(dir.path());
        assert_eq!((ids.len(), ids[0], ids[1]), (IDS_MAX, id(7), id(IDS_MAX)));
        assert!(ids.contains(&id(1)) && !ids.contains(&id(0)));
    }
}
