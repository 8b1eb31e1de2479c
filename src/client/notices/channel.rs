//! The ways in which a notice reaches a person.

use std::{
    io,
    process::{Command, Stdio},
    time::Duration,
};

use djdns_api::{problem::notices::NoticeTarget, text::news::Notice};
use djdns_base::util::message::message;
use djdns_os::{clock, desktop, platform::Platform, process};

use super::post::{self, NtfyTopic};
use crate::{ClientError, Result};

/// The time after which a program is ended, and the pause between two checks of it (choice).
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(20);
const PROGRAM_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Shows a notice to the user who started the watcher.
pub(crate) type ShowNoticeFn<'a> = &'a mut dyn FnMut(&Notice) -> Result<()>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoticeChannel {
    /// The caller's [`ShowNoticeFn`].
    Output,
    Desktop,
    Url(NtfyTopic),
    Command(String),
}

impl NoticeChannel {
    /// The channel in a sentence. It leaves out the topic of an address, which is a secret.
    pub(super) fn name(&self) -> &str {
        match self {
            NoticeChannel::Output => "the terminal",
            NoticeChannel::Desktop => "the desktop",
            NoticeChannel::Url(topic) => topic.url.host().unwrap_or_default(),
            NoticeChannel::Command(_) => "the command",
        }
    }

    /// A text that differs between any two channels.
    pub(super) fn unique_key(&self) -> String {
        match self {
            NoticeChannel::Output => "output".to_owned(),
            NoticeChannel::Desktop => "desktop".to_owned(),
            NoticeChannel::Url(topic) => format!("url {}", topic.url),
            NoticeChannel::Command(line) => format!("command {line}"),
        }
    }

    /// The channel in a report of its failure. `None` for the output, whose reader sees a failure herself.
    pub(super) fn target(&self) -> Option<NoticeTarget> {
        match self {
            NoticeChannel::Output => None,
            NoticeChannel::Desktop => Some(NoticeTarget::Desktop),
            NoticeChannel::Url(_) => Some(NoticeTarget::Server { host: self.name().to_owned() }),
            NoticeChannel::Command(_) => Some(NoticeTarget::Command),
        }
    }

    pub(super) fn send(&self, notice: &Notice, show: ShowNoticeFn<'_>) -> Result<()> {
        self.try_send(notice, show)?.map_err(|cause| self.to_send_error(&cause))
    }

    /// [`NoticeChannel::send`] with the bare cause if a desktop, a server or a command fails.
    pub(super) fn try_send(
        &self,
        notice: &Notice,
        show: ShowNoticeFn<'_>,
    ) -> Result<anyhow::Result<()>> {
        Ok(match self {
            NoticeChannel::Output => return show(notice).map(Ok),
            NoticeChannel::Desktop => show_on_desktop(notice).map_err(anyhow::Error::from),
            NoticeChannel::Url(topic) => post::post_notice(topic, notice),
            NoticeChannel::Command(line) => {
                run_with_timeout(&mut build_notice_command(line, notice))
                    .map_err(anyhow::Error::from)
            }
        })
    }

    pub(super) fn to_send_error(&self, cause: &anyhow::Error) -> ClientError {
        ClientError::refused(message!("cannot send a notice to {}", self.name(); "Cause: {cause}"))
    }
}

fn show_on_desktop(notice: &Notice) -> io::Result<()> {
    for mut command in desktop::notice_commands(Platform::CURRENT, &notice.title(), &notice.body())
    {
        match run_with_timeout(command.stderr(Stdio::null())) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            result => return result,
        }
    }
    Err(io::Error::other("no program for desktop notices, such as notify-send, is installed"))
}

/// The user's command. It gets the notice in variables, so that no shell reads the text as a command.
fn build_notice_command(line: &str, notice: &Notice) -> Command {
    let mut command = process::from_command_line(line);
    command.env("DJDNS_TITLE", notice.title()).env("DJDNS_TEXT", &notice.text);
    command.env("DJDNS_KIND", notice.kind);
    command.env("DJDNS_CLUB", notice.club.as_deref().unwrap_or_default());
    command.env("DJDNS_ID", notice.id.as_deref().unwrap_or_default());
    command.env("DJDNS_LINK", notice.link.as_deref().unwrap_or_default());
    command
}

fn run_with_timeout(command: &mut Command) -> io::Result<()> {
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::null()).spawn()?;
    let program = command.get_program().to_string_lossy();
    for _ in 0..PROGRAM_TIMEOUT.as_millis() / PROGRAM_POLL_INTERVAL.as_millis() {
        match child.try_wait()? {
            Some(status) if status.success() => return Ok(()),
            Some(status) => return Err(io::Error::other(format!("{program} ended with {status}"))),
            None => clock::pause(PROGRAM_POLL_INTERVAL),
        }
    }
    child.kill()?;
    child.wait()?;
    Err(io::Error::other(format!("{program} did not end within {} s", PROGRAM_TIMEOUT.as_secs())))
}
