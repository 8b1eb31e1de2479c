//! Where notices go besides the desktop. The settings for the start at login are in a private file, because an address is a secret.

use std::{
    fs,
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

use crate::{
    client::{Client, ClientError, Result},
    os::{file_system, permissions},
};

const FILE: &str = "login.json";
/// The most bytes of the file that are read (choice: more than a command line).
const FILE_BYTES_MAX: u64 = 1 << 20;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NoticeSettings {
    /// The address of an ntfy topic.
    pub url: Option<String>,
    /// A program with its arguments.
    pub command: Option<String>,
    /// The club whose members all get the notices. `None`: the notices are for the user.
    pub club: Option<String>,
}

impl Client {
    /// The directory of the settings and of the lists of sent notices.
    pub(crate) fn notices_dir(&self) -> Result<PathBuf> {
        Ok(self.key_dir()?.join("notices"))
    }

    pub(super) fn create_notices_dir(&self) -> Result<PathBuf> {
        let dir = self.notices_dir()?;
        permissions::create_private_dirs(&dir)
            .map_err(|error| ClientError::file("written", &dir, &error))?;
        Ok(dir)
    }

    /// The settings for the start at login. A missing or damaged file gives the defaults.
    pub(crate) fn notice_settings(&self) -> NoticeSettings {
        let read = || {
            let (file, mut text) = (self.notices_dir().ok()?.join(FILE), String::new());
            fs::File::open(file).ok()?.take(FILE_BYTES_MAX).read_to_string(&mut text).ok()?;
            serde_json::from_str::<NoticeSettings>(&text).ok()
        };
        read().unwrap_or_default()
    }

    /// Stores the settings. A new address gets a test notice first, and is refused if that fails.
    pub(crate) fn save_notice_settings(&self, settings: &NoticeSettings) -> Result<()> {
        let before = self.notice_settings();
        if *settings == before {
            return Ok(());
        }
        if let Some(url) = settings.url.as_ref().filter(|_| settings.url != before.url) {
            let address = super::post::parse(url)?;
            let notice = crate::text::news::Notice::test();
            super::channel::Channel::Url(address).send(&notice, &mut |_| Ok(()))?;
        }
        let file = self.create_notices_dir()?.join(FILE);
        let text = serde_json::to_string(settings).map_err(ClientError::refused)?;
        replace_file(&file, &text).map_err(|error| ClientError::file("written", &file, &error))
    }
}

/// Replaces a file in one step. Only its owner can read it.
pub(super) fn replace_file(file: &Path, text: &str) -> io::Result<()> {
    let new = file.with_extension("new");
    let mut opened =
        permissions::private_options().write(true).create(true).truncate(true).open(&new)?;
    opened.write_all(text.as_bytes())?;
    file_system::sync(&opened)?;
    drop(opened);
    file_system::rename(&new, file)
}
