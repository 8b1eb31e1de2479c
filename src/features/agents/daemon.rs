//! Works on the tasks of this node's agents, and fetches the results of tasks that they gave to other agents (A4).
//!
//! [`crate`] decides which task is next. This module fetches its input, runs the program that the agent's owner has chosen,
//! and reports the result.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, Read, Write},
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    thread,
};

use djdns_api::text::{plain_text::sanitize, shell_word::shell_quote};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::mutex::lock};
use djdns_content::limits::*;
use djdns_node::Node;
use djdns_os::{permissions, runtime::spawn_blocking};
use djdns_page::entry::Rdata;
use djdns_peers::{content::download::DownloadError, handle::PeersHandle, limits::*};
use djdns_sandbox::ConfinementSupport;
use djdns_store::content::Pin;
use tokio::time::timeout;
use zeroize::Zeroizing;

use super::{
    Attachment, TaskState,
    asked::WantedResult,
    attachment::{Chunks, SealedContent},
    jobs::{Assignment, Outcome},
    limits::{ATTACHMENT_INLINE_BYTES_MAX, JOBS_AT_ONCE, REPORT_WORDS_BYTES_MAX},
};
use crate::node::{
    agent_state, has_agents, look_after_agents, recipients::is_former_machine, time_until_task_due,
    unconfirmed::is_agent_unconfirmed, with_agents,
};

pub(crate) mod confine;
mod fetch;
pub(crate) mod launch;
mod secrets;

use confine::{INPUT_FILE, STDERR_FILE, STDOUT_FILE};
use fetch::fetch_attachment;
pub(crate) use launch::TaskLauncher;
use launch::{list_closed_neighbours, remove_folder};

/// The exit status by which a program says that it needs another input (`EX_DATAERR` of sysexits.h).
const NEEDS_INPUT_EXIT_CODE: i32 = 65;
/// The folder of all tasks.
const TASKS_DIR: &str = "tasks";

/// The tasks or results that a thread is working on.
type ActiveTaskIds = Mutex<BTreeSet<Id>>;

/// Works on tasks for as long as the process runs. Only a task that is being worked on has a thread.
pub(crate) async fn run_task_loop(
    node: Arc<Node>,
    peers: Arc<PeersHandle>,
    launcher: TaskLauncher,
) {
    // An interrupted run may have left files.
    let folder = node.data_dir().join(TASKS_DIR);
    let _ = spawn_blocking(move || remove_folder(&folder)).await;
    let [jobs, results] = [Arc::new(ActiveTaskIds::default()), Arc::new(ActiveTaskIds::default())];
    let working = node.clone();
    let launcher = Arc::new(launcher);
    let begin_work = move || {
        working.wait_until_loaded();
        if !has_agents(&working) {
            return IDLE_POLL_INTERVAL;
        }
        if let Err(failure) = look_after_agents(&working) {
            tracing::warn!(%failure, "cannot process agent tasks; trying again later");
        }
        start_ready_jobs(&working, &peers, &launcher, &jobs);
        fetch_results(&working, &peers, &results);
        time_until_task_due(&working)
    };
    while let Ok(pause) = spawn_blocking(begin_work.clone()).await {
        let _ = timeout(pause, agent_state(&node).work.notified()).await;
    }
}

/// Starts a thread for each task that is next.
fn start_ready_jobs(
    node: &Arc<Node>,
    peers: &Arc<PeersHandle>,
    launcher: &Arc<TaskLauncher>,
    busy: &Arc<ActiveTaskIds>,
) {
    loop {
        let running: Vec<Id> = lock(busy).iter().copied().collect();
        let now = node.now();
        let next = with_agents(node, |agents| {
            agents.reject_unauthorized_tasks(
                &|| node.current_pages(),
                &|page, machine| is_former_machine(node, page, machine),
                Timestamp(now),
            );
            agents.reject_tasks_of_closed_agents(
                &|own| is_agent_unconfirmed(node, own),
                Timestamp(now),
            );
            if running.len() < JOBS_AT_ONCE { agents.next_job(&running, now) } else { None }
        });
        let Ok(Some(assignment)) = next else { return };
        let id = assignment.id;
        let all_busy = busy;
        lock(busy).insert(id);
        let node = node.clone();
        let peers = peers.clone();
        let busy = busy.clone();
        let launcher = launcher.clone();
        let started = thread::Builder::new().spawn(move || {
            let outcome = run_job(&node, &peers, &launcher, &assignment);
            let now = node.now();
            if let Err(failure) = with_agents(&node, |agents| agents.end_job(&id, outcome, now)) {
                tracing::warn!(%failure, "the result of a task cannot be stored");
            }
            lock(&busy).remove(&id);
            agent_state(&node).work.notify_one();
        });
        // Another task may have used up the processes. The next look tries again.
        if started.is_err() {
            lock(all_busy).remove(&id);
            return;
        }
    }
}

/// Starts a thread for each result that is content and not here yet.
fn fetch_results(node: &Arc<Node>, peers: &Arc<PeersHandle>, busy: &Arc<ActiveTaskIds>) {
    let wanted = with_agents(node, |agents| agents.wanted_results()).unwrap_or_default();
    for WantedResult { asked, content, from } in wanted {
        if !lock(busy).insert(asked) {
            continue;
        }
        let all_busy = busy;
        let node = node.clone();
        let peers = peers.clone();
        let busy = busy.clone();
        let started = thread::Builder::new().spawn(move || {
            let is_wanted = || {
                let wanted = with_agents(&node, |agents| agents.wanted_results());
                wanted.is_ok_and(|wanted| wanted.iter().any(|wanted_result| wanted_result.asked == asked))
            };
            let fetched = match fetch_attachment(&node, &peers, &content, from.as_ref(), None, &is_wanted)
            {
                Ok(()) => Some(Ok(())),
                Err(DownloadError::Failed(why)) => Some(Err(why)),
                // The other node may be off. It is tried again.
                Err(DownloadError::Stalled(why)) => {
                    tracing::info!("cannot fetch the result of a task yet: {why}");
                    None
                }
            };
            let now = node.now();
            if let Some(fetched) = fetched
                && let Err(failure) =
                    with_agents(&node, |agents| agents.note_result(&asked, fetched, now))
            {
                tracing::warn!(%failure, "cannot record that the download of a task result has ended");
            }
            lock(&busy).remove(&asked);
        });
        // As in `start_ready_jobs`.
        if started.is_err() {
            lock(all_busy).remove(&asked);
        }
    }
}

/// Works on a task, in a folder of its own that is removed afterwards.
fn run_job(
    node: &Node,
    peers: &PeersHandle,
    launcher: &TaskLauncher,
    assignment: &Assignment,
) -> Outcome {
    let folder = node.data_dir().join(TASKS_DIR).join(&assignment.id.to_string()[..16]);
    let worked = run_job_in_folder(node, peers, launcher, assignment, &folder);
    if let Err(error) = remove_folder(&folder) {
        tracing::warn!(%error, "cannot remove the task folder {}", folder.display());
    }
    worked.unwrap_or_else(|error| {
        let words = "an error occurred on the agent's machine".to_owned();
        let note = error.to_string();
        Outcome { state: TaskState::Failed, words, note, result: None }
    })
}

fn run_job_in_folder(
    node: &Node,
    peers: &PeersHandle,
    launcher: &TaskLauncher,
    assignment: &Assignment,
    folder: &Path,
) -> io::Result<Outcome> {
    let Assignment { id, job, program } = assignment;
    let failed = |words: &str| {
        let note = words.to_owned();
        let words = words.to_owned();
        Ok(Outcome { state: TaskState::Failed, words, note, result: None })
    };
    // The agent may have come from another machine, or the kernel may have changed.
    let agent = PublicKey::from_prevalidated(job.agent);
    let policy = with_agents(node, |agents| agents.policy(&agent)).map_err(io::Error::other)?;
    if let Some(gap) = ConfinementSupport::get().find_gap(policy.has_sockets()) {
        return failed(&djdns_sandbox::refusal().unwrap_or_else(|| gap.message().fact));
    }
    let is_wanted = || with_agents(node, |agents| agents.is_wanted(id)).unwrap_or(true);
    let _ = remove_folder(folder);
    permissions::create_private_dirs(folder)?;
    let input = folder.join(INPUT_FILE);
    match &job.order.input {
        Attachment::Inline(bytes) => fs::write(&input, &bytes.0)?,
        input if input.length() > program.output => {
            let most = program.output >> 20;
            return failed(&format!(
                "the input is longer than the {most} MiB that the agent accepts"
            ));
        }
        Attachment::Content(content) => {
            let giver = PublicKey::from_prevalidated(job.from);
            let from =
                with_agents(node, |agents| agents.card_of(&giver).map(|card| card.home().clone()));
            let from = from.unwrap_or_default();
            let deadline = Some(Timestamp(job.order.deadline));
            match fetch_attachment(node, peers, content, from.as_ref(), deadline, &is_wanted) {
                Ok(()) => decrypt_to_file(node, content, &input)?,
                Err(DownloadError::Stalled(why) | DownloadError::Failed(why)) => {
                    return failed(&format!("the input cannot be fetched: {why}"));
                }
            }
        }
    }
    let said = launcher.run_program(node, assignment, folder, &is_wanted)?;
    let output = folder.join(STDOUT_FILE);
    let errors = read_excerpt(&folder.join(STDERR_FILE), true);
    let note = |words: &str| match errors.trim() {
        "" => words.to_owned(),
        errors => format!("{words}. It wrote: {errors}"),
    };
    match said.trim().parse::<i32>() {
        Ok(0 | NEEDS_INPUT_EXIT_CODE)
            if !fs::symlink_metadata(&output).is_ok_and(|file| file.is_file()) =>
        {
            failed("the agent's program deleted its own output file")
        }
        Ok(0) => {
            let words = String::new();
            let result = Some(attach_result_file(node, &output)?);
            Ok(Outcome { state: TaskState::Completed, note: words.clone(), words, result })
        }
        Ok(NEEDS_INPUT_EXIT_CODE) => {
            let words = read_excerpt(&output, false);
            let words = if words.trim().is_empty() {
                "the agent's program gave no details"
            } else {
                words.trim()
            };
            let words = words.to_owned();
            let state = TaskState::InputRequired;
            Ok(Outcome { state, note: words.clone(), words, result: None })
        }
        Ok(status) => {
            let mut words = format!("the agent's program ended with exit status {status}");
            // The kernel does not say which file it has denied, so the program's errors have to.
            let closed = list_closed_neighbours(&program.path, &policy);
            if !closed.is_empty() {
                words += ". If it needs a file beside the program, its owner opens that with --allow-read";
            }
            let mut note = note(&words);
            if let Some(path) = find_named_path(&closed, &errors) {
                let path = sanitize(&path.to_string_lossy());
                note += &format!("\nit may need --allow-read {}", shell_quote(&path));
            }
            Ok(Outcome { state: TaskState::Failed, note, words, result: None })
        }
        Err(_) => {
            let words = match said.trim() {
                "" => "the agent's program was killed".to_owned(),
                said => sanitize(said),
            };
            Ok(Outcome { state: TaskState::Failed, note: note(&words), words, result: None })
        }
    }
}

/// The last of these paths that a program's errors name in full.
fn find_named_path<'a>(paths: &'a [PathBuf], errors: &str) -> Option<&'a PathBuf> {
    let find_end = |path: &'a PathBuf| {
        let text = path.to_str()?;
        let end = errors.rfind(text)? + text.len();
        let is_whole = !errors[end..].starts_with(|next: char| next.is_alphanumeric());
        is_whole.then_some((end, path))
    };
    paths.iter().filter_map(find_end).max().map(|(_, path)| path)
}

/// The first bytes of a text file, or its last ones, as many as fit in a report.
fn read_excerpt(path: &Path, from_end: bool) -> String {
    let mut bytes = Vec::new();
    // The program may have left a link to a key, or a pipe that blocks.
    if fs::symlink_metadata(path).is_ok_and(|file| file.is_file())
        && let Ok(mut file) = File::open(path)
    {
        let length = file.metadata().map_or(0, |metadata| metadata.len());
        let skipped = length.saturating_sub(REPORT_WORDS_BYTES_MAX as u64);
        if from_end && skipped > 0 {
            let _ = io::Seek::seek(&mut file, io::SeekFrom::Start(skipped));
        }
        let _ = file.take(REPORT_WORDS_BYTES_MAX as u64).read_to_end(&mut bytes);
    }
    let text = sanitize(&String::from_utf8_lossy(&bytes));
    text[..text.floor_char_boundary(REPORT_WORDS_BYTES_MAX)].to_owned()
}

/// Writes encrypted content to a file.
fn decrypt_to_file(node: &Node, content: &SealedContent, to: &Path) -> io::Result<()> {
    let store = node.content().map_err(io::Error::other)?;
    let mut from = store.read(&content.content, node.now()).map_err(io::Error::other)?;
    let key = <[u8; 32]>::try_from(&*content.key.0).map_err(io::Error::other)?;
    let mut chunks = Chunks::open(&Zeroizing::new(key));
    let mut file = File::create(to)?;
    let mut part = vec![0; CONTENT_PIECE_BYTES];
    loop {
        match from.read(&mut part)? {
            0 => break,
            count => file.write_all(&chunks.push(&part[..count]).map_err(io::Error::other)?)?,
        }
    }
    file.write_all(&chunks.finish().map_err(io::Error::other)?)
}

/// A file as the result of a task: a long one becomes encrypted content.
fn attach_result_file(node: &Node, path: &PathBuf) -> io::Result<Attachment> {
    let mut file = File::open(path)?;
    if file.metadata()?.len() <= ATTACHMENT_INLINE_BYTES_MAX as u64 {
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        return Ok(Attachment::Inline(Rdata(bytes.into())));
    }
    let store = node.content().map_err(io::Error::other)?;
    let key = Zeroizing::new(node.random());
    let mut chunks = Chunks::seal(&key);
    let mut part = vec![0; CONTENT_PIECE_BYTES];
    let mut incoming = store.add(node.new_log_nonce()).map_err(io::Error::other)?;
    loop {
        let count = file.read(&mut part)?;
        if count == 0 {
            break;
        }
        let sealed = chunks.push(&part[..count]).map_err(io::Error::other)?;
        incoming.write(&sealed).map_err(io::Error::other)?;
    }
    incoming.write(&chunks.finish().map_err(io::Error::other)?).map_err(io::Error::other)?;
    let stored = store.finish(incoming, node.now()).map_err(io::Error::other)?;
    store.pin(&stored.content, Pin::Task).map_err(io::Error::other)?;
    let size = stored.tree.size();
    let root = stored.tree.root();
    let key = Rdata((*key).into());
    Ok(Attachment::Content(SealedContent { content: stored.content, size, root, key }))
}
