//! Finds, measures and kills the processes that descend from this one.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    process::Child,
};

use rustix::{
    io::Errno,
    process::{
        Pid, Signal, WaitOptions, getpgid, getpgrp, kill_process, kill_process_group,
        test_kill_process, wait,
    },
};

use crate::{ExitReason, ResourceUsage};

/// A confined program and all processes that it has started. Dropping it kills them.
pub struct ConfinedProcesses {
    program: i32,
    ending: Option<ExitReason>,
}

impl ConfinedProcesses {
    pub(super) fn for_program(program: &Child) -> ConfinedProcesses {
        ConfinedProcesses { program: program.id().cast_signed(), ending: None }
    }

    /// Reaps the children that have ended, and returns the ending of the program once it is among them.
    pub fn ending(&mut self) -> Option<ExitReason> {
        while let Ok(Some((pid, status))) = wait(WaitOptions::NOHANG) {
            if pid.as_raw_nonzero().get() == self.program && self.ending.is_none() {
                self.ending = Some(match status.terminating_signal() {
                    Some(libc::SIGXFSZ) => ExitReason::FileTooLong,
                    Some(signal) => ExitReason::Signal(signal),
                    None => ExitReason::Status(status.exit_status().unwrap_or(-1)),
                });
            }
        }
        self.ending
    }

    /// Counts the processes and threads, and leaves the other fields empty. It is quick even for thousands.
    pub fn count(&self) -> ResourceUsage {
        let all = descendants(&mut |_| {});
        let threads = all.iter().map(|process| process.threads.len()).sum();
        ResourceUsage { processes: all.len(), threads, ..ResourceUsage::default() }
    }

    /// Measures memory and deleted files. Memory of at most `exact_above` bytes may be overstated, which saves much time.
    pub fn measure(&self, exact_above: u64) -> ResourceUsage {
        let all = descendants(&mut |_| {});
        let mut usage = ResourceUsage::default();
        let mut measured = Vec::new();
        let mut deleted = BTreeMap::new();
        for process in &all {
            // The first thread may have ended before the other threads.
            let resident = |thread: &PathBuf| {
                sum_memory_fields(
                    &thread.join("status"),
                    &["RssAnon", "RssShmem", "VmSwap", "VmPTE"],
                )
            };
            match process.threads.iter().find_map(|thread| Some((thread, resident(thread)?))) {
                Some((thread, bytes)) => {
                    usage.has_hidden_process |= !collect_deleted_files(thread, &mut deleted);
                    measured.push((process, thread, bytes));
                }
                None => usage.has_hidden_process |= process.threads.is_empty() && process.exists(),
            }
        }
        let total = |is_memory: bool| -> u64 {
            deleted.values().filter(|file| file.is_memory == is_memory).map(|file| file.bytes).sum()
        };
        usage.deleted_files = total(false);
        usage.memory = measured.iter().map(|(.., bytes)| bytes).sum::<u64>() + total(true);
        if usage.memory > exact_above {
            let mut private = 0_u64;
            let mut shared = 0_u64;
            for (_, thread, _) in
                measured.iter().filter(|(process, ..)| !process.shares_parent_memory())
            {
                let rollup = thread.join("smaps_rollup");
                // Before Linux 5.3 there is only the total.
                let own = sum_memory_fields(&rollup, &["Pss_Anon", "SwapPss"])
                    .or_else(|| sum_memory_fields(&rollup, &["Pss"]));
                private += own.unwrap_or(0)
                    + sum_memory_fields(&thread.join("status"), &["VmPTE"]).unwrap_or(0);
                shared += sum_memory_fields(&rollup, &["Pss_Shmem"]).unwrap_or(0);
            }
            // A memory file that is mapped is in both figures.
            usage.memory = private + shared.max(total(true));
        }
        usage
    }

    /// Kills all processes, and returns whether there were any. Call it until it returns false, because they may start new
    /// processes meanwhile.
    fn kill(&mut self) -> bool {
        // The program has a session of its own, so its process groups have no other members.
        descendants(&mut |pid| {
            if let Some(group) = getpgid(Some(pid)).ok().filter(|group| *group != getpgrp()) {
                let _ = kill_process_group(group, Signal::KILL);
            }
            let _ = kill_process(pid, Signal::KILL);
        });
        self.ending();
        !matches!(wait(WaitOptions::NOHANG), Err(Errno::CHILD))
    }
}

impl Drop for ConfinedProcesses {
    fn drop(&mut self) {
        while self.kill() {
            std::thread::yield_now();
        }
    }
}

/// Checks the target of a signal or a similar call: a thread, or a process group if it is negative.
///
/// # Errors
/// If the target is not part of the confined program.
pub(super) fn check_signal_target(target: i32) -> Result<(), Errno> {
    let own = std::process::id().cast_signed();
    if target < -1 {
        let is_member = |process: &DescendantProcess| {
            getpgid(Some(process.pid))
                .is_ok_and(|group| Some(group.as_raw_nonzero().get()) == target.checked_neg())
        };
        return descendants(&mut |_| {}).iter().any(is_member).then_some(()).ok_or(Errno::SRCH);
    }
    let Some(pid) = Pid::from_raw(target.max(0)) else { return Err(Errno::PERM) };
    let mut ancestors = std::iter::successors(parent_of(target), |pid| parent_of(*pid));
    match ancestors.any(|ancestor| ancestor == own) {
        true => Ok(()),
        false => Err(test_kill_process(pid).err().unwrap_or(Errno::PERM)),
    }
}

struct DescendantProcess {
    pid: Pid,
    parent: i32,
    /// Their directories in /proc.
    threads: Vec<PathBuf>,
}

impl DescendantProcess {
    fn exists(&self) -> bool {
        test_kill_process(self.pid).is_ok()
    }

    /// Whether it uses the address space of its parent, as between vfork and exec.
    #[expect(unsafe_code, reason = "kcmp has no wrapper")]
    fn shares_parent_memory(&self) -> bool {
        const KCMP_VM: libc::c_int = 1;
        let pid = self.pid.as_raw_nonzero().get();
        // SAFETY: the call takes only numbers.
        unsafe { libc::syscall(libc::SYS_kcmp, pid, self.parent, KCMP_VM, 0_usize, 0_usize) == 0 }
    }
}

/// All processes that descend from this one. `visit` gets each as soon as its children are known.
fn descendants(visit: &mut dyn FnMut(Pid)) -> Vec<DescendantProcess> {
    let own = std::process::id().cast_signed();
    // Some kernels are built without the lists of children.
    let scanned = (!Path::new("/proc/thread-self/children").exists()).then(all_children);
    let mut found = Vec::new();
    let mut seen = BTreeSet::new();
    let mut next = vec![(own, 0)];
    while let Some((number, parent)) = next.pop() {
        let threads = fs::read_dir(format!("/proc/{number}/task")).into_iter().flatten().flatten();
        let threads: Vec<PathBuf> = threads.map(|thread| thread.path()).collect();
        let children = match &scanned {
            Some(children) => children.get(&number).cloned().unwrap_or_default(),
            None => threads.iter().flat_map(|thread| listed_children(thread)).collect(),
        };
        next.extend(children.into_iter().filter(|pid| seen.insert(*pid)).map(|pid| (pid, number)));
        if let Some(pid) = Pid::from_raw(number).filter(|_| number != own) {
            visit(pid);
            found.push(DescendantProcess { pid, parent, threads });
        }
    }
    found
}

fn listed_children(thread: &Path) -> Vec<i32> {
    let list = fs::read_to_string(thread.join("children")).unwrap_or_default();
    list.split_ascii_whitespace().filter_map(|pid| pid.parse().ok()).collect()
}

fn all_children() -> BTreeMap<i32, Vec<i32>> {
    let mut children: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
    for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
        if let Some(pid) = entry.file_name().to_str().and_then(|name| name.parse().ok())
            && let Some(parent) = parent_of(pid)
        {
            children.entry(parent).or_default().push(pid);
        }
    }
    children
}

/// The parent of a process or thread. The name before it is in parentheses and may have any letters.
fn parent_of(pid: i32) -> Option<i32> {
    let stat = fs::read(format!("/proc/{pid}/stat")).ok()?;
    let after = stat.iter().rposition(|octet| *octet == b')')?;
    str::from_utf8(stat.get(after + 1..)?).ok()?.split_ascii_whitespace().nth(1)?.parse().ok()
}

/// Adds fields of the form `Name: 12 kB`, in bytes. `None` if the first is missing.
fn sum_memory_fields(file: &Path, names: &[&str]) -> Option<u64> {
    let text = fs::read(file).ok()?;
    let text = String::from_utf8_lossy(&text);
    let mut values = names.iter().map(|name| {
        let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))?;
        value.split_ascii_whitespace().next()?.parse::<u64>().ok()
    });
    let first = values.next()??;
    Some((first + values.flatten().sum::<u64>()) * 1024)
}

/// An open file without a name.
struct DeletedFile {
    bytes: u64,
    /// Whether memfd_create made it.
    is_memory: bool,
}

/// Collects the deleted files that a thread has open, by device and inode. Returns false if the kernel hides them.
fn collect_deleted_files(thread: &Path, found: &mut BTreeMap<(u64, u64), DeletedFile>) -> bool {
    let is_refused = |error: std::io::Error| error.kind() == std::io::ErrorKind::PermissionDenied;
    // The entries of a process that is just ending belong to root.
    if fs::read_link(thread.join("cwd")).is_err_and(is_refused) {
        return sum_memory_fields(&thread.join("status"), &["RssAnon"]).is_none();
    }
    for entry in fs::read_dir(thread.join("fd")).into_iter().flatten().flatten() {
        let Ok(file) = fs::metadata(entry.path()) else { continue };
        if file.is_file() && file.nlink() == 0 {
            let name = fs::read_link(entry.path()).unwrap_or_default();
            let is_memory = name.to_string_lossy().starts_with("/memfd:");
            let bytes = if is_memory { file.blocks() * 512 } else { file.len() };
            found.insert((file.dev(), file.ino()), DeletedFile { bytes, is_memory });
        }
    }
    true
}
