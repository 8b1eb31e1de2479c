//! Starts the process that confines a task's program, and removes what the task leaves.

use std::{
    ffi::OsString,
    fs,
    io::{self, Read},
    net::SocketAddr,
    path::{self, Path, PathBuf},
    process::{Command, Stdio},
    sync::Arc,
};

use djdns_base::{key::PublicKey, util::sort::CompactSort};
use djdns_config::secret_paths::known_secret_paths;
use djdns_daemon::live_config::LiveConfig;
use djdns_node::Node;
use djdns_os::{clock, permissions, process};
use djdns_sandbox::{FileAccess, TaskPaths};

use super::secrets;
use crate::{
    jobs::Assignment,
    limits::{JOB_MEASURED_EVERY, JOB_SEARCHED_ENTRIES_MAX},
    node::with_agents,
    policy::Policy,
};

/// The hidden command that runs a program within limits.
const CONFINE_SUBCOMMAND: &str = "confine";
/// Folders that are not searched for keys: they are large, and only root can put files there.
const SYSTEM_FOLDERS: [&str; 3] = ["/usr/bin", "/usr/sbin", "/bin"];

/// Starts the programs of tasks.
pub(crate) struct TaskLauncher {
    pub config: Arc<LiveConfig>,
    /// The daemon's addresses for DNS, the only service of djdns that a task can be allowed.
    pub dns: Vec<SocketAddr>,
}

impl TaskLauncher {
    /// Runs the program in a folder that has the input. Returns its exit status as text, or why it has none.
    pub(super) fn run_program(
        &self,
        node: &Node,
        assignment: &Assignment,
        folder: &Path,
        is_wanted: &dyn Fn() -> bool,
    ) -> io::Result<String> {
        let mut child = self
            .build_command(node, assignment)?
            .current_dir(folder)
            // Closing it ends the program.
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()?;
        while child.try_wait()?.is_none() && is_wanted() {
            clock::pause(JOB_MEASURED_EVERY);
        }
        drop(child.stdin.take());
        child.wait()?;
        let mut said = String::new();
        child.stdout.take().map(|out| out.take(4096).read_to_string(&mut said)).transpose()?;
        Ok(said)
    }

    fn build_command(&self, node: &Node, assignment: &Assignment) -> io::Result<Command> {
        let Assignment { job, program, .. } = assignment;
        let agent = PublicKey::from_prevalidated(job.agent);
        let (policy, key_dirs) =
            with_agents(node, |agents| (agents.policy(&agent), agents.key_dirs()))
                .map_err(io::Error::other)?;
        // The system's folders are not searched for keys, apart from the folder that the owner has put her program in.
        let folder = program.path.parent();
        let folder = folder
            .filter(|folder| describe_access(&program.path, &Policy::default()).may_read(folder));
        let Policy { read, write, has_network, ports, .. } = policy;
        let mut searched = [&read[..], &write[..]].concat();
        searched.extend(folder.map(Path::to_owned));
        let hidden = self.find_paths_to_hide(node, key_dirs, &searched);
        let mut command = process::command_for_this_program();
        command
            .arg(CONFINE_SUBCOMMAND)
            .arg(format!("--time={}", program.time.as_secs()))
            .arg(format!("--memory={}", program.memory))
            .arg(format!("--files={}", program.output))
            .arg(format!("--capability={}", job.order.capability))
            .args(has_network.then_some("--network"))
            .args(ports.iter().map(|port| format!("--allow-port={port}")))
            .args(self.dns.iter().map(|address| format!("--dns-port={}", address.port())));
        for (option, paths) in
            [("--allow-read", read), ("--allow-write", write), ("--hide", hidden)]
        {
            command.args(paths.into_iter().flat_map(|path| [OsString::from(option), path.into()]));
        }
        command.arg("--").arg(&program.path);
        Ok(command)
    }

    /// The keys and data that could lie below the permitted paths.
    fn find_paths_to_hide(
        &self,
        node: &Node,
        key_dirs: Vec<PathBuf>,
        permitted: &[PathBuf],
    ) -> Vec<PathBuf> {
        let mut known = known_secret_paths(node.data_dir());
        known.extend(key_dirs);
        known.extend(self.config.secret_files().iter().flat_map(path::absolute));
        known.sort_compact();
        known.dedup();
        let mut hidden = secrets::find_symlinks(&known);
        for folder in permitted {
            let searched = match folder.parent() {
                None => std::env::home_dir(),
                Some(_) if SYSTEM_FOLDERS.iter().any(|system| folder == Path::new(system)) => None,
                Some(_) => Some(folder.clone()),
            };
            hidden.extend(
                searched.iter().flat_map(|folder| secrets::find_stray_secrets(folder, &known)),
            );
        }
        hidden.extend(known);
        hidden
    }
}

/// What the tasks of a program may read, without the secrets that are hidden from them.
fn describe_access(program: &Path, policy: &Policy) -> FileAccess {
    // A task's own folder does not matter here, and nothing lies below the program's file.
    let Policy { read, write, .. } = policy;
    FileAccess::new(&TaskPaths { folder: program, program, read, write, hidden: &[] })
}

/// The files and folders beside a program that its tasks cannot read.
pub(super) fn list_closed_neighbours(program: &Path, policy: &Policy) -> Vec<PathBuf> {
    let access = describe_access(program, policy);
    let folder = program.parent().filter(|folder| !access.may_read(folder));
    let entries = folder.into_iter().flat_map(fs::read_dir).flatten().flatten();
    let paths = entries.take(JOB_SEARCHED_ENTRIES_MAX).map(|entry| entry.path());
    paths.filter(|path| path.canonicalize().is_ok_and(|real| !access.may_read(&real))).collect()
}

/// Removes a folder, whatever modes a program has left in it, and however deeply it has nested folders.
///
/// `fs::remove_dir_all` recurses, so a deep tree would overflow the daemon's stack. Here each subfolder first moves to the top.
pub(super) fn remove_folder(top: &Path) -> io::Result<()> {
    // FAT has no modes to change.
    let _ = permissions::make_dir_private(top);
    let mut folders = vec![top.to_owned()];
    let mut moved = 0_u64;
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder)?.flatten() {
            let mut path = entry.path();
            if !entry.file_type()?.is_dir() {
                fs::remove_file(path)?;
                continue;
            }
            let _ = permissions::make_dir_private(&path);
            while path.parent() != Some(top) {
                moved += 1;
                let flat = top.join(moved.to_string());
                if flat.symlink_metadata().is_err() {
                    fs::rename(&path, &flat)?;
                    path = flat;
                }
            }
            folders.push(path);
        }
        if folder != top {
            fs::remove_dir(folder)?;
        }
    }
    fs::remove_dir(top)
}
