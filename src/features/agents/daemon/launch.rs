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

use djdns_base::key::PublicKey;
use djdns_daemon::live_config::LiveConfig;
use djdns_node::Node;
use djdns_os::{clock, permissions, process, users};

use super::secrets;
use crate::{jobs::Assignment, limits::JOB_MEASURED_EVERY, node::with_agents, policy::Policy};

/// The hidden command that runs a program within limits.
const CONFINE_SUBCOMMAND: &str = "confine";
/// Folders that are not searched for keys: they are large, and only root can put files there.
const SYSTEM_FOLDERS: [&str; 3] = ["/usr/bin", "/usr/sbin", "/bin"];
/// Folders in which all programs leave files.
const TEMP_FOLDERS: [&str; 2] = ["/tmp", "/var/tmp"];

/// Starts the programs of tasks.
pub(crate) struct TaskLauncher {
    pub config: Arc<LiveConfig>,
    /// The daemon's addresses for DNS, the only service that it offers to tasks.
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
        let own_folder = find_program_folder(&program.path, &policy);
        let Policy { mut read, write, is_offline, .. } = policy;
        read.extend(own_folder.map(Path::to_owned));
        let hidden = self.find_paths_to_hide(node, key_dirs, &[&read[..], &write[..]].concat());
        let mut command = process::command_for_this_program();
        command
            .arg(CONFINE_SUBCOMMAND)
            .arg(format!("--time={}", program.time.as_secs()))
            .arg(format!("--memory={}", program.memory))
            .arg(format!("--files={}", program.output))
            .arg(format!("--capability={}", job.order.capability))
            .args(is_offline.then_some("--no-network"))
            .args(self.dns.iter().map(|address| format!("--open-port={}", address.port())));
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
        let mut known = secrets::known_secret_paths(node.data_dir());
        known.extend(key_dirs);
        known.extend(self.config.secret_files().iter().flat_map(path::absolute));
        known.sort();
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

/// The folder of a program, if its tasks may read it. A home folder, and any folder above one, has more than the program's files.
pub(crate) fn find_program_folder<'a>(program: &'a Path, policy: &Policy) -> Option<&'a Path> {
    let folder = program.parent()?;
    let real = folder.canonicalize().ok()?;
    // These are the homes of some system accounts, and every task reads them anyway.
    if SYSTEM_FOLDERS.iter().any(|system| real == Path::new(system)) {
        return Some(folder);
    }

    // The owner's home is not the daemon's under sudo, and the list of users lacks those of a directory service.
    let key_dir_parents = policy.key_dir.iter().flat_map(|dir| dir.ancestors());
    let owner_home =
        key_dir_parents.filter(|dir| dir.ends_with(".config")).filter_map(Path::parent);
    let mut shared: Vec<PathBuf> = users::all().into_iter().map(|user| user.home).collect();
    shared.extend(std::env::home_dir());
    shared.extend(owner_home.map(Path::to_owned));
    shared.extend(TEMP_FOLDERS.map(PathBuf::from));

    let is_shared = real.join(".ssh").exists()
        || shared.iter().flat_map(|path| path.canonicalize()).any(|path| path.starts_with(&real));
    (!is_shared).then_some(folder)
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
