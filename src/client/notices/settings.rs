//! Where notices go besides the desktop. The settings for the start at login are in a private file, because an address is a secret.

use std::path::PathBuf;

use data_encoding::HEXLOWER;
use djdns_api::user_files::{NOTICES_DIR, UserFile};
use djdns_base::util::message::message;
use djdns_os::{permissions, random};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    channel::NoticeChannel,
    post::{self, NtfyTopic},
};
use crate::{Client, ClientError, Result, user_files::lock::UserFilesLock};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NoticeSettings {
    /// The address of an ntfy topic.
    pub url: Option<String>,
    /// The access token for the server of `url`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// A program with its arguments.
    pub command: Option<String>,
    /// The club whose members all get the notices. `None`: the notices are for the user.
    pub club: Option<String>,
}

/// The server on which anyone can subscribe to any topic that no account has reserved.
const PUBLIC_SERVER: &str = "ntfy.sh";
/// Characters that a topic there needs, and that it needs if it has no digit (choice: more than most names of clubs have).
const TOPIC_CHARS_MIN: usize = 14;
const WORDS_TOPIC_CHARS_MIN: usize = 20;

fn is_guessable(topic: &str) -> bool {
    let has_digit = topic.bytes().any(|byte| byte.is_ascii_digit());
    topic.len() < if has_digit { TOPIC_CHARS_MIN } else { WORDS_TOPIC_CHARS_MIN }
}

/// Stands for a secret in output.
const SECRET_PLACEHOLDER: &str = "HIDDEN";

/// An address without the value of `auth`, in which ntfy takes a password or a token.
pub fn redact_url(url: &str) -> String {
    let Some((topic, query)) = url.split_once('?') else { return url.to_owned() };

    let parameters = query.split('&').map(|parameter| match parameter.split_once('=') {
        Some((name, _)) if name.to_ascii_lowercase().starts_with("auth") => {
            format!("{name}={SECRET_PLACEHOLDER}")
        }
        _ => parameter.to_owned(),
    });
    format!("{topic}?{}", parameters.collect::<Vec<_>>().join("&"))
}

impl NoticeSettings {
    /// The settings as they may be shown.
    pub fn without_secrets(&self) -> NoticeSettings {
        NoticeSettings {
            url: self.url.as_deref().map(redact_url),
            token: self.token.as_ref().map(|_| SECRET_PLACEHOLDER.to_owned()),
            ..self.clone()
        }
    }

    /// Sets the address. The address as it was shown keeps its secret, and the token is never sent to another server.
    pub fn set_url(&mut self, url: Option<String>) {
        if url == self.url.as_deref().map(redact_url) {
            return;
        }

        let server = |url: Option<&str>| {
            let url = post::parse_topic_url(url?).ok()?;
            Some((url.scheme().cloned(), url.authority().cloned()))
        };
        if server(url.as_deref()) != server(self.url.as_deref()) {
            self.token = None;
        }
        self.url = url;
    }

    /// Refuses a new topic of the public ntfy server that strangers could guess, and then read. A stored topic stays.
    pub fn check_new_topic(&self, before: &NoticeSettings) -> Result<()> {
        let Some(url) = self.url.as_deref().filter(|_| self.url != before.url) else {
            return Ok(());
        };
        let has_account = self.token.is_some() || redact_url(url) != url;
        let url = post::parse_topic_url(url)?;
        let topic = url.path().trim_matches('/');
        let is_public = url.host().is_some_and(|host| host.eq_ignore_ascii_case(PUBLIC_SERVER));
        if !is_public || has_account || !is_guessable(topic) {
            return Ok(());
        }

        let suffix = HEXLOWER.encode(&random::bytes::<8>());
        Err(ClientError::invalid(
            message!("strangers could guess this topic, and read your notices at {PUBLIC_SERVER}")
                .step(format!(
                    "Choose a longer topic, such as https://{PUBLIC_SERVER}/{topic}-{suffix}"
                )),
        ))
    }

    /// The channel for the address.
    pub(super) fn ntfy_channel(&self) -> Result<Option<NoticeChannel>> {
        match (&self.url, &self.token) {
            (Some(url), token) => {
                Ok(Some(NoticeChannel::Url(NtfyTopic::new(url, token.as_deref())?)))
            }
            (None, Some(_)) => {
                Err(ClientError::invalid("an access token needs the address of a topic"))
            }
            (None, None) => Ok(None),
        }
    }

    /// `None` if the bytes are damaged.
    pub fn parse(bytes: &[u8]) -> Option<NoticeSettings> {
        serde_json::from_slice(bytes).ok()
    }
}

impl Client {
    /// The directory of the settings and of the lists of sent notices.
    pub(super) fn create_notices_dir(&self) -> Result<PathBuf> {
        let dir = self.key_dir()?.join(NOTICES_DIR);
        permissions::create_private_dirs(&dir)
            .map_err(|error| ClientError::from_file_error("written", &dir, &error))?;
        Ok(dir)
    }

    /// The settings for the start at login. A missing or damaged file gives the defaults.
    pub fn notice_settings(&self) -> NoticeSettings {
        NoticeSettings::parse(&self.read_user_file(UserFile::NoticeSettings)).unwrap_or_default()
    }

    /// Stores what differs from `before`, and keeps the changes of other commands meanwhile.
    ///
    /// A new address or token gets a test notice first, and is refused if that fails.
    pub fn save_notice_settings(
        &self,
        before: &NoticeSettings,
        settings: &NoticeSettings,
    ) -> Result<()> {
        if settings == before {
            return Ok(());
        }
        settings.check_new_topic(before)?;
        let has_new_topic = settings.url != before.url || settings.token != before.token;
        if has_new_topic && let Some(channel) = settings.ntfy_channel()? {
            channel.send(&djdns_api::text::news::Notice::test_notice(), &mut |_| Ok(()))?;
        }

        let _lock = UserFilesLock::acquire_or_explain(&self.key_dir()?)?;
        let mut stored = self.notice_settings();
        if has_new_topic {
            stored.url.clone_from(&settings.url);
            stored.token.clone_from(&settings.token);
        }
        if settings.command != before.command {
            stored.command.clone_from(&settings.command);
        }
        if settings.club != before.club {
            stored.club.clone_from(&settings.club);
        }

        let json = serde_json::to_vec(&stored).map_err(ClientError::refused)?;
        self.write_user_file(UserFile::NoticeSettings, &json)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_neither_shown_nor_sent_elsewhere() {
        let url = Some("https://ntfy.example/a?p=4&auth=secret".to_owned());
        let stored = NoticeSettings { url, token: Some("tk_1".to_owned()), ..Default::default() };
        let shown = stored.without_secrets();
        assert_eq!(shown.url.as_deref(), Some("https://ntfy.example/a?p=4&auth=HIDDEN"));

        let mut settings = stored.clone();
        settings.set_url(shown.url);
        assert_eq!(settings, stored);
        settings.set_url(Some("https://ntfy.example/b".to_owned()));
        assert_eq!(settings.token, stored.token);
        settings.set_url(Some("http://ntfy.example/b".to_owned()));
        assert_eq!(settings.token, None);
    }
}
