//! The loop of `djdns watch`: waits for a change in the daemon, reads the news, and sends what is new.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, SystemTime},
};

use djdns_api::{
    control::calls,
    news::{ClubNews, NewsSection},
    problem::notices::NoticeProblem,
    text::news::Notice,
    user_files::UserFile,
};
use djdns_base::{id::Id, key::PublicKey, time::to_millis};
use djdns_os::{clock, desktop, lock_file::LockError, process};

use super::{
    approver::AutoApprover,
    channel::{NoticeChannel, ShowNoticeFn},
    click::{ClickableNotices, ConsoleCommand},
    health::{self, LoginWatcherLock},
    pace::{NoticeThrottle, SendAction},
    sent::SentNoticeLog,
    settings::NoticeSettings,
};
use crate::{
    Client, ClientError, ErrorKind, OutputMode, Result,
    hooks::ClientFeature,
    petition::{equal_grants, objections},
    user_files::user_file_path,
};

/// The pause before the news is read again (choice: it bounds the daemon's work while changes do not stop).
const NEWS_READ_INTERVAL: Duration = Duration::from_millis(500);
/// The pause between two attempts to reach the daemon. No event announces its start (choice).
const RECONNECT_DELAY: Duration = Duration::from_secs(2);

/// A channel with its state.
struct ChannelSender {
    channel: NoticeChannel,
    file: UserFile,
    /// `None` while another process sends through the channel.
    sent: Option<SentNoticeLog>,
    has_tried_lock: bool,
    pace: NoticeThrottle,
    /// Why the last notice was not sent.
    failure: Option<String>,
    clickable: ClickableNotices,
}

/// The file that this process was started from.
struct RunningExecutable {
    path: PathBuf,
    /// Its length and its time of change.
    stamp: Option<(u64, SystemTime)>,
}

pub struct NoticeWatcher<'c> {
    client: &'c mut Client,
    settings: NoticeSettings,
    outlets: Vec<ChannelSender>,
    /// Held by the watcher of the login, which follows the stored settings.
    login: Option<LoginWatcherLock>,
    program: Option<RunningExecutable>,
    approver: Option<AutoApprover>,
}

impl<'c> NoticeWatcher<'c> {
    /// A watcher for the channels of the settings, and for `channels`.
    pub fn new(
        client: &'c mut Client,
        settings: NoticeSettings,
        channels: Vec<NoticeChannel>,
    ) -> Result<NoticeWatcher<'c>> {
        let outlets = create_channel_senders(client, &settings, channels)?;
        let program = RunningExecutable::current();
        Ok(NoticeWatcher { client, settings, outlets, login: None, program, approver: None })
    }

    /// Also approves the requests of owners.
    pub fn with_approver(self, approver: Option<AutoApprover>) -> NoticeWatcher<'c> {
        NoticeWatcher { approver, ..self }
    }

    /// The watcher of the login. `None` if it runs already.
    pub fn for_login(client: &'c mut Client) -> Result<Option<NoticeWatcher<'c>>> {
        let Some(login) = LoginWatcherLock::try_acquire(client)? else { return Ok(None) };

        Ok(Some(NoticeWatcher {
            client,
            settings: NoticeSettings::default(),
            outlets: Vec::new(),
            login: Some(login),
            program: RunningExecutable::current(),
            approver: None,
        }))
    }

    /// Sends what is new now. Needs no daemon. Fails if a channel has failed.
    pub fn run_once(&mut self, show: ShowNoticeFn<'_>) -> Result<()> {
        if let Some(approver) = &mut self.approver {
            approver.approve_due_requests(self.client, false)?;
        }
        equal_grants::approve_duplicate_proposals(self.client);
        objections::reject_refused_applicants(self.client);
        let (keys, clubs) = self.read_news()?;
        let mut result = Ok(());
        for outlet in &mut self.outlets {
            let sent = outlet.send_due_notices(self.client, &clubs, &keys, true, None, show);
            result = result.and(sent.map(drop));
        }
        result
    }

    /// Sends notices until the output is closed, or the start at login is removed. Outlasts any failure of the daemon.
    pub fn run(&mut self, show: ShowNoticeFn<'_>) -> Result<()> {
        let mut known = None;
        let mut timeout = Duration::MAX;
        let mut failures = 0_u32;
        loop {
            let count = self
                .client
                .call_daemon(calls::AwaitChange { known, milliseconds: to_millis(timeout) });
            if self.login.is_some() && !self.client.watches_at_login() {
                return Ok(());
            }
            self.restart_if_updated();

            match count.and_then(|count| Ok((count, self.run_round(show)?))) {
                Ok((count, wait)) => {
                    (known, timeout, failures) = (Some(count), wait, 0);
                    self.publish_problems(self.channel_problems());
                    clock::pause(NEWS_READ_INTERVAL);
                }
                Err(error) if error.kind() == ErrorKind::Cancelled => return Err(error),
                Err(error) => {
                    (known, failures) = (None, failures.saturating_add(1));
                    // A single failure is a restart of the daemon.
                    if failures == 2 {
                        self.client
                            .warn(error.message().cause("Notices continue when that is solved"));
                    }
                    // `status` names a missing or older daemon by itself.
                    let is_daemon =
                        matches!(error, ClientError::NoDaemon { .. } | ClientError::OlderDaemon);
                    if failures >= 2 && !is_daemon {
                        self.publish_problems(vec![NoticeProblem::WatcherFails {
                            cause: health::summarize_error(&error),
                        }]);
                    }
                    self.client.release_data_dir();
                    clock::pause(RECONNECT_DELAY);
                }
            }
        }
    }

    /// Continues the watcher of the login as the new program, if an update has replaced its file. Windows cannot do that.
    fn restart_if_updated(&mut self) {
        let Some(program) = self.program.as_mut().filter(|_| self.login.is_some()) else { return };
        let stamp = file_size_and_mtime(&program.path);
        if stamp.is_none() || stamp == program.stamp {
            return;
        }

        program.stamp = stamp;
        let error = process::replace_with(Command::new(&program.path).args(env::args_os().skip(1)));
        tracing::debug!(%error, "cannot continue as the updated program");
    }

    fn publish_problems(&mut self, problems: Vec<NoticeProblem>) {
        if let Some(login) = &mut self.login {
            login.publish_problems(problems);
        }
    }

    /// The failing channels. A machine without a desktop needs none if its notices go elsewhere.
    fn channel_problems(&self) -> Vec<NoticeProblem> {
        let problems = self.outlets.iter().filter_map(|outlet| {
            let cause = outlet.failure.clone().or_else(|| outlet.clickable.last_failure())?;
            let target = outlet.channel.target()?;

            let is_needed = outlet.channel != NoticeChannel::Desktop
                || self.outlets.len() == 1
                || desktop::exists();
            is_needed.then_some(NoticeProblem::NotSent { target, cause })
        });
        problems.collect()
    }

    /// Sends what is due. Returns the milliseconds until more is due.
    fn run_round(&mut self, show: ShowNoticeFn<'_>) -> Result<Duration> {
        let mut timeout = self
            .approver
            .as_mut()
            .map_or(Duration::MAX, |approver| approver.run_round(self.client));
        // A small club makes nothing final until a new key has a machine. After a failure, the next round tries again.
        let _ = self.client.finish_key_replacements();
        let _ = self.client.run_due_revocations();
        self.client.finish_admissions();
        self.client.refresh_weak_link_seals(false);
        equal_grants::approve_duplicate_proposals(self.client);
        objections::reject_refused_applicants(self.client);
        if self.login.is_some() {
            let settings = self.client.notice_settings();
            if settings != self.settings || self.outlets.is_empty() {
                self.outlets =
                    create_channel_senders(self.client, &settings, vec![NoticeChannel::Desktop])?;
                self.settings = settings;
            }
        }
        self.client.merge_machines_silently();
        let (keys, clubs) = self.read_news()?;
        let program = self.program.as_ref().map(|program| program.path.as_path());
        for outlet in &mut self.outlets {
            timeout = timeout.min(outlet.send_due_notices(
                self.client,
                &clubs,
                &keys,
                false,
                program,
                show,
            )?);
        }
        Ok(timeout)
    }

    /// The reader's keys, and the news for them.
    fn read_news(&mut self) -> Result<(Vec<PublicKey>, Vec<ClubNews>)> {
        let club = self.settings.club.as_deref();
        let keys = if club.is_some() { Vec::new() } else { self.client.own_keys()? };
        let successors = self.client.successor_notices_for_reader(&keys)?;
        // A person who only follows a club has no vote, and has asked for no notices. Only she can follow a successor.
        if keys.is_empty() && self.login.is_some() && self.settings == NoticeSettings::default() {
            return Ok((keys, successors));
        }
        let mut clubs = self.client.fetch_news(&keys, &[NewsSection::Clubs])?;
        clubs.extend(successors);
        clubs.extend(self.client.name_decision_news(&keys)?);
        clubs.extend(self.client.vote_loan_news(&keys)?);
        if !keys.is_empty() {
            clubs.extend(self.client.fetch_news(&keys, &[NewsSection::Objections])?);
            // An unreadable log must not hold up the other news.
            let outvoted = self.client.fetch_news(&keys, &[NewsSection::OutvotedObjections]);
            clubs.extend(outvoted.unwrap_or_default());
            clubs.extend(self.client.membership_news(&keys)?);
            clubs.extend(self.client.renewal_news()?);
        }
        if let Some(club) = club {
            let id = self.client.resolve_page_id(club)?;
            let successor =
                self.client.call(calls::carry_over::FindNeighbors { page: id })?.successor;
            let id = successor.map_or(id, |successor| successor.id);
            clubs.retain(|news| news.page_id == id);
        }
        if let Some(approver) = &self.approver {
            clubs
                .iter_mut()
                .for_each(|news| news.items.retain(|item| !approver.is_responsible_for(&item.id)));
        }
        Ok((keys, clubs))
    }
}

impl RunningExecutable {
    fn current() -> Option<RunningExecutable> {
        let path = env::current_exe().ok()?;
        Some(RunningExecutable { stamp: file_size_and_mtime(&path), path })
    }
}

fn file_size_and_mtime(path: &Path) -> Option<(u64, SystemTime)> {
    let metadata = fs::metadata(path).ok()?;
    Some((metadata.len(), metadata.modified().ok()?))
}

fn create_channel_senders(
    client: &mut Client,
    settings: &NoticeSettings,
    mut channels: Vec<NoticeChannel>,
) -> Result<Vec<ChannelSender>> {
    let club = settings.club.as_deref().map(|club| client.page_summary(club)).transpose()?;
    let club_id = club.map(|club| club.page_id.to_string());

    channels.extend(settings.ntfy_channel()?);
    channels.extend(settings.command.clone().map(NoticeChannel::Command));
    client.create_notices_dir()?;

    let outlet = |channel: NoticeChannel| ChannelSender {
        file: sent_notices_file(&channel, club_id.as_deref()),
        channel,
        sent: None,
        has_tried_lock: false,
        pace: NoticeThrottle::default(),
        failure: None,
        clickable: ClickableNotices::default(),
    };
    Ok(channels.into_iter().map(outlet).collect())
}

/// The list of a channel's sent notices. The watchers of several clubs can share a channel, so each club has its own list.
fn sent_notices_file(channel: &NoticeChannel, club_id: Option<&str>) -> UserFile {
    let mut identity = channel.unique_key();
    if let Some(club_id) = club_id {
        identity = format!("club {club_id} {identity}");
    }

    let [a, b, c, d, ..] = *Id::hash(&[identity.as_bytes()]).as_bytes();
    UserFile::SentNotices([a, b, c, d])
}

impl ChannelSender {
    /// Sends what is due, and returns the milliseconds until more is due. With `is_last` everything is due, and a failure
    /// of the channel is an error. A click on a desktop notice opens the console of `program`.
    fn send_due_notices(
        &mut self,
        client: &mut Client,
        clubs: &[ClubNews],
        keys: &[PublicKey],
        is_last: bool,
        program: Option<&Path>,
        show: ShowNoticeFn<'_>,
    ) -> Result<Duration> {
        self.try_lock_channel(client)?;
        let ChannelSender { channel, file, sent: Some(sent), pace, failure, clickable, .. } = self
        else {
            return Ok(Duration::MAX);
        };
        let path = user_file_path(*file, &client.key_dir()?);
        let save = |sent: &mut SentNoticeLog, client: &Client| {
            if let Err(error) = sent.save(clubs) {
                client.warn(ClientError::from_file_error("written", &path, &error));
            }
        };
        let now = clock::boot_clock_now();
        let mut unsent = sent.unsent_items(clubs);
        // A script needs the id of each notice, and is not disturbed by many.
        let is_for_script =
            *channel == NoticeChannel::Output && client.output_mode == OutputMode::Json;
        if !is_for_script && pace.should_defer_decisions(now) {
            unsent.retain(|(_, item)| !item.kind.is_decision_of_others());
        }
        save(sent, client);
        let (notices, items_each) = match pace.next_action(unsent.len(), now, is_last) {
            SendAction::Idle => return Ok(Duration::MAX),
            _ if is_for_script => (client.build_notices(&unsent, keys)?, 1),
            SendAction::Wait(time) => return Ok(time),
            SendAction::SendEach => (client.build_notices(&unsent, keys)?, 1),
            SendAction::SendSummary => (vec![Notice::summarize_items(&unsent)], unsent.len()),
        };
        let link_for = client
            .ask_features::<dyn ClientFeature, _>(|feature, client| feature.club_links(client))?;
        let program = program.filter(|_| *channel == NoticeChannel::Desktop);
        let console = program.and_then(|program| ConsoleCommand::new(client, program).ok());

        for (mut notice, items) in notices.into_iter().zip(unsent.chunks(items_each)) {
            notice.link = items.iter().find_map(|(club, _)| link_for.as_ref()?(&club.page_id));

            let is_shown = console.as_ref().is_some_and(|console| clickable.show(&notice, console));
            let result = if is_shown { Ok(Ok(())) } else { channel.try_send(&notice, show) };
            *failure = None;
            let result = result.and_then(|sent| {
                sent.map_err(|cause| {
                    *failure = Some(health::summarize_error(&cause));
                    channel.to_send_error(&cause)
                })
            });

            if let Err(error) = result {
                if is_last || error.kind() == ErrorKind::Cancelled {
                    return Err(error);
                }
                if pace.record_failure(clock::boot_clock_now()) {
                    client.warn(error.message().cause("djdns tries again later"));
                }
                return Ok(Duration::ZERO);
            }
            pace.record_sent(items.len(), now);
            if items.iter().any(|(_, item)| item.kind.is_decision_of_others()) {
                pace.record_decisions_sent(now);
            }
            for (_, item) in items {
                sent.mark_sent(item);
            }
            save(sent, client);
        }
        Ok(Duration::MAX)
    }

    /// Takes the channel, unless another process has it.
    fn try_lock_channel(&mut self, client: &Client) -> Result<()> {
        if self.sent.is_some() {
            return Ok(());
        }
        let dir = client.key_dir()?;
        match SentNoticeLog::open(&dir, self.file) {
            Ok(mut sent) => {
                // Version 0.4 had one list for all clubs.
                sent.seed_from_file(sent_notices_file(&self.channel, None));
                self.sent = Some(sent);
            }
            Err(LockError::Held(_)) if self.has_tried_lock => {}
            Err(LockError::Held(_)) => client.show_hint(format!(
                "another watcher already sends the notices to {}",
                self.channel.name()
            )),
            Err(LockError::Io(error)) => {
                return Err(ClientError::from_file_error(
                    "written",
                    &user_file_path(self.file, &dir),
                    &error,
                ));
            }
        }
        self.has_tried_lock = true;
        Ok(())
    }
}
