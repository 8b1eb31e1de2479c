//! Where notices go besides the desktop. The settings for the start at login are in a private file, because an address is a secret.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::{
    api::user_files::{NOTICES, UserFile},
    client::{Client, ClientError, Result},
    os::permissions,
};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NoticeSettings {
    /// The address of an ntfy topic.
    pub url: Option<String>,
    /// A program with its arguments.
    pub command: Option<String>,
    /// The club whose members all get the notices. `None`: the notices are for the user.
    pub club: Option<String>,
}

impl NoticeSettings {
    /// `None` if the bytes are damaged.
    pub fn parse(bytes: &[u8]) -> Option<NoticeSettings> {
        serde_json::from_slice(bytes).ok()
    }
}

impl Client {
    /// The directory of the settings and of the lists of sent notices.
    pub(super) fn create_notices_dir(&self) -> Result<PathBuf> {
        let dir = self.key_dir()?.join(NOTICES);
        permissions::create_private_dirs(&dir)
            .map_err(|error| ClientError::file("written", &dir, &error))?;
        Ok(dir)
    }

    /// The settings for the start at login. A missing or damaged file gives the defaults.
    pub(crate) fn notice_settings(&self) -> NoticeSettings {
        NoticeSettings::parse(&self.read_user_file(UserFile::NoticeSettings)).unwrap_or_default()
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
        let json = serde_json::to_vec(settings).map_err(ClientError::refused)?;
        self.write_user_file(UserFile::NoticeSettings, &json)
    }
}
