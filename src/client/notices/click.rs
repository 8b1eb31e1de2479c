//! Desktop notices that open the console when they are clicked.
//!
//! The desktop reports a click only to the program that sent the notice. So one `notify-send` waits for each open notice.

use std::{
    collections::VecDeque,
    io::{self, Read},
    path::{Path, PathBuf},
    process::{Child, Stdio},
    sync::{Arc, Mutex},
    thread,
};

use anyhow::anyhow;
use djdns_api::text::news::Notice;
use djdns_base::util::mutex::lock;
use djdns_os::{autostart, desktop};

use super::{channel::NoticeChannel, health};
use crate::{Client, Result, autostart::to_absolute_path};

/// The most notices that wait for a click (choice: a desktop can keep notices for ever, and each takes a process).
const WAITING_NOTICES_MAX: usize = 16;

/// The command that opens the console for the watcher's node and keys.
#[derive(Clone)]
pub(super) struct ConsoleCommand {
    words: Vec<String>,
    key_dir: PathBuf,
}

/// The notices that wait for a click.
#[derive(Default)]
pub(super) struct ClickableNotices {
    /// Oldest first.
    waiting: VecDeque<WaitingNotice>,
    /// Why the newest notice was not shown. Its thread learns that after [`ClickableNotices::show`] has returned.
    failure: Arc<Mutex<Option<String>>>,
}

/// The process of a notice, which ends with this value.
struct WaitingNotice(Arc<Mutex<Child>>);

impl ConsoleCommand {
    pub(crate) fn new(client: &Client, program: &Path) -> Result<ConsoleCommand> {
        let mut words = client.login_command(program, "menu", true)?;
        words.push("--open".to_owned());

        Ok(ConsoleCommand { words, key_dir: to_absolute_path(&client.key_dir()?)?.into() })
    }

    fn run(&self) -> io::Result<()> {
        let mut console = autostart::detached(&self.words)?;
        console.env("DJDNS_KEYS", &self.key_dir).envs(desktop::session_variables());
        console.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status().map(drop)
    }
}

impl ClickableNotices {
    /// Shows a notice. Returns false if this desktop reports no clicks, so that the caller has to show it.
    pub(crate) fn show(&mut self, notice: &Notice, console: &ConsoleCommand) -> bool {
        self.failure = Arc::default();
        if !desktop::can_report_clicks() {
            return false;
        }

        let mut command = desktop::clickable_notice(&notice.title(), &notice.body());
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        let Ok(child) = command.spawn() else { return false };

        let waiting = WaitingNotice(Arc::new(Mutex::new(child)));
        let child = waiting.0.clone();
        let notice = notice.clone();
        let console = console.clone();
        let failure = self.failure.clone();
        let thread = thread::Builder::new().spawn(move || match wait_for_click(&child, &notice) {
            Ok(false) => {}
            Ok(true) => {
                if let Err(error) = console.run() {
                    tracing::warn!(%error, "cannot open the console");
                }
            }
            Err(error) => *lock(&failure) = Some(health::summarize_error(&error)),
        });

        self.waiting.retain(|notice| matches!(lock(&notice.0).try_wait(), Ok(None)));
        if self.waiting.len() == WAITING_NOTICES_MAX {
            self.waiting.pop_front();
        }
        self.waiting.push_back(waiting);
        thread.is_ok()
    }

    /// Why the newest notice was not shown.
    pub(crate) fn last_failure(&self) -> Option<String> {
        lock(&self.failure).clone()
    }
}

/// Returns whether the notice was clicked.
fn wait_for_click(child: &Mutex<Child>, notice: &Notice) -> anyhow::Result<bool> {
    let mut action = String::new();
    let output = lock(child).stdout.take();
    if let Some(mut output) = output {
        output.read_to_string(&mut action)?;
    }
    let status = lock(child).wait()?;

    let is_clicked = action.trim() == desktop::DEFAULT_CLICK_ACTION;
    if !is_clicked && status.code().is_some_and(|code| code != 0) {
        // Before version 0.7.10, notify-send has no actions.
        NoticeChannel::Desktop.send(notice, &mut |_| Ok(())).map_err(|error| anyhow!("{error}"))?;
    }
    Ok(is_clicked)
}

impl Drop for WaitingNotice {
    fn drop(&mut self) {
        // It may have ended already. The notice stays on the desktop.
        let _ = lock(&self.0).kill();
    }
}
