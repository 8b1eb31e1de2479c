//! Runs the program of an agent confined and within limits (A7).
//!
//! The daemon starts itself once more for each task: that process starts the program in the task's folder, and measures it with
//! all its children. It ends them when a limit is reached, when the program has ended, or when its standard input is closed:
//! then the task was canceled, or the daemon has ended.
//!
//! The program runs at a low priority, and can exceed a limit for a moment. The memory limit counts the memory and swap that all its
//! processes use, without reserved memory and cached files. The size limit applies to each of these: the input, the output together
//! with the task's folder, and any single file that the task writes in an allowed folder.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::Duration,
};

use djdns_os::{clock, privileges, stdio};
use djdns_sandbox::{
    ConfinedProcesses, ConfinementRules, ExitReason, FileAccess, NetworkAccess, TaskPaths,
};

use crate::limits::{JOB_FILES_MAX, JOB_MEASURED_EVERY, JOB_PROCESSES_MAX, JOB_THREADS_MAX};

/// Files in the folder of a task.
pub(crate) const INPUT_FILE: &str = "input";
pub(crate) const STDOUT_FILE: &str = ".djdns-output";
pub(crate) const STDERR_FILE: &str = ".djdns-errors";

/// The resources that one task may use.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ResourceLimits {
    pub time: Duration,
    /// Bytes of memory of all processes.
    pub memory: u64,
    /// Bytes of all files that they write in the task's folder.
    pub files: u64,
}

/// The access of one task, besides the system and its own folder.
#[derive(Clone, Debug)]
pub(crate) struct TaskAccess {
    pub read: Vec<PathBuf>,
    pub write: Vec<PathBuf>,
    /// Paths that it can never reach.
    pub hidden: Vec<PathBuf>,
    pub network: NetworkAccess,
}

/// Why a program has no exit status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TerminationReason {
    #[error("the agent's program took longer than {} s", .0.as_secs())]
    Time(Duration),
    #[error("the agent's program used more than {} MiB of memory", .0 >> 20)]
    Memory(u64),
    #[error("the agent's program wrote more than {} MiB", .0 >> 20)]
    Output(u64),
    #[error("the agent's program created more than {JOB_FILES_MAX} files")]
    Files,
    #[error("the agent's program nested folders too deeply to be measured")]
    Nesting,
    #[error("the agent's program started more than {JOB_PROCESSES_MAX} processes")]
    Processes,
    #[error("the agent's program started more than {JOB_THREADS_MAX} threads")]
    Threads,
    #[error(
        "the agent's program started a program that it may not read, so its memory cannot be measured"
    )]
    Hidden,
    #[error("the agent's program was killed by signal 9. Its machine may have run out of memory")]
    Killed,
    #[error("the agent's program was killed by signal {0}")]
    Signal(i32),
    #[error("the agent's program was stopped")]
    Canceled,
}

/// Runs a program in the present folder, and returns its exit status. `environment`: variables in addition to the variables that every
/// program needs.
///
/// # Errors
/// When it cannot be started.
pub(crate) fn run_confined(
    program: &Path,
    limits: ResourceLimits,
    reach: TaskAccess,
    environment: &[(String, String)],
) -> io::Result<Result<i32, TerminationReason>> {
    // A system without capabilities refuses, and has none to drop.
    let _ = privileges::give_up();
    let folder = std::env::current_dir()?;
    let path = std::env::var_os("PATH").unwrap_or_else(|| "/usr/local/bin:/usr/bin:/bin".into());
    let input = File::open(INPUT_FILE)?;
    let meter = ResourceMonitor { folder: &folder, limits, input_bytes: input.metadata()?.len() };

    // A program that opens /dev/stdout would truncate a file.
    let (output, output_writer) = io::pipe()?;
    let (errors, errors_writer) = io::pipe()?;
    let pipes = [(output, File::create(STDOUT_FILE)?), (errors, File::create(STDERR_FILE)?)];

    let mut command = Command::new(program);
    command
        .env_clear()
        .env("PATH", path)
        .env("LANG", "C.UTF-8")
        .env("HOME", &folder)
        .env("TMPDIR", &folder)
        .envs(environment.iter().map(|(name, value)| (name, value)))
        .stdin(input)
        .stdout(output_writer)
        .stderr(errors_writer);
    let TaskAccess { read, write, hidden, network } = reach;
    let paths = TaskPaths { folder: &folder, program, read: &read, write: &write, hidden: &hidden };
    // The kernel's limits are above the measured limits, so that a measurement can name the limit.
    let rules = ConfinementRules {
        files: FileAccess::new(&paths),
        network,
        file_bytes: limits.files.saturating_add(1),
        threads: 2 * JOB_THREADS_MAX as u64,
    };
    let mut processes = djdns_sandbox::start(&mut command, rules)?;
    drop(command);

    let mut copiers = Vec::new();
    for (pipe, mut file) in pipes {
        let mut pipe = io::Read::take(pipe, limits.files.saturating_add(1));
        copiers.push(thread::Builder::new().spawn(move || io::copy(&mut pipe, &mut file))?);
    }

    let end = meter.watch_until_exit(&mut processes);
    drop(processes);
    for copier in copiers {
        let bytes = copier.join().map_err(|_| io::Error::other("the output was lost"))??;
        if bytes > limits.files {
            return Ok(Err(TerminationReason::Output(limits.files)));
        }
    }

    // A program that ended by itself may have written too much all the same.
    Ok(match (end, meter.check_folder_limits(0)) {
        (Ok(_) | Err(TerminationReason::Signal(_)), Err(limit)) => Err(limit),
        _ => end,
    })
}

struct ResourceMonitor<'a> {
    folder: &'a Path,
    limits: ResourceLimits,
    input_bytes: u64,
}

impl ResourceMonitor<'_> {
    fn watch_until_exit(
        &self,
        processes: &mut ConfinedProcesses,
    ) -> Result<i32, TerminationReason> {
        const SIGKILL: i32 = 9;
        let begun = clock::monotonic_now();
        loop {
            // The daemon never writes to standard input, it only closes it.
            if stdio::wait_for_input(JOB_MEASURED_EVERY) {
                return Err(TerminationReason::Canceled);
            }
            // First, because a program may give up when the kernel refuses it a process.
            check_process_counts(processes)?;
            match processes.ending() {
                Some(ExitReason::Status(status)) => return Ok(status),
                Some(ExitReason::FileTooLong) => {
                    return Err(TerminationReason::Output(self.limits.files));
                }
                Some(ExitReason::Signal(SIGKILL)) => return Err(TerminationReason::Killed),
                Some(ExitReason::Signal(signal)) => return Err(TerminationReason::Signal(signal)),
                None => {}
            }
            if clock::monotonic_now().since(begun) > self.limits.time {
                return Err(TerminationReason::Time(self.limits.time));
            }
            // Processes that end during a measurement pass their share of memory on, so it can count twice.
            self.check_usage(processes).or_else(|_| self.check_usage(processes))?;
        }
    }

    fn check_usage(&self, processes: &ConfinedProcesses) -> Result<(), TerminationReason> {
        let usage = processes.measure(self.limits.memory);
        if usage.has_hidden_process {
            return Err(TerminationReason::Hidden);
        }
        if usage.memory > self.limits.memory {
            return Err(TerminationReason::Memory(self.limits.memory));
        }
        self.check_folder_limits(usage.deleted_files)
    }

    /// Measures the folder. Links are not followed.
    fn check_folder_limits(&self, deleted_bytes: u64) -> Result<(), TerminationReason> {
        let mut bytes = deleted_bytes;
        let mut count = 0;
        let mut folders = vec![self.folder.to_owned()];
        while let Some(folder) = folders.pop() {
            if djdns_sandbox::make_listable(&folder)
                .is_err_and(|error| error.kind() == io::ErrorKind::InvalidFilename)
            {
                return Err(TerminationReason::Nesting);
            }
            for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
                count += 1;
                match entry.metadata() {
                    _ if count > JOB_FILES_MAX => return Err(TerminationReason::Files),
                    Ok(metadata) if metadata.is_dir() => folders.push(entry.path()),
                    Ok(metadata) => bytes = bytes.saturating_add(metadata.len()),
                    Err(_) => {}
                }
            }
        }
        match bytes.saturating_sub(self.input_bytes) > self.limits.files {
            true => Err(TerminationReason::Output(self.limits.files)),
            false => Ok(()),
        }
    }
}

fn check_process_counts(processes: &mut ConfinedProcesses) -> Result<(), TerminationReason> {
    // Processes that have ended stay listed until they are reaped.
    processes.ending();
    match processes.count() {
        usage if usage.processes > JOB_PROCESSES_MAX => Err(TerminationReason::Processes),
        usage if usage.threads > JOB_THREADS_MAX => Err(TerminationReason::Threads),
        _ => Ok(()),
    }
}
