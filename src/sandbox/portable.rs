//! Systems on which djdns cannot confine a program, and therefore starts none.

use std::{io, path::Path, process::Command};

use djdns_diagnostics::confinement::{ConfinementGap, UNSUPPORTED_REASON};

use super::{ConfinementRules, ExitReason, ResourceUsage, TaskPaths};

/// Why no program can run here.
pub fn refusal() -> Option<String> {
    Some(UNSUPPORTED_REASON.to_owned())
}

fn refused() -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, UNSUPPORTED_REASON)
}

/// Always fails.
pub fn start(_: &mut Command, _: ConfinementRules) -> io::Result<ConfinedProcesses> {
    Err(refused())
}

/// Always fails.
pub fn make_listable(_: &Path) -> io::Result<()> {
    Err(refused())
}

/// Whether writing below a path can stop other processes.
pub fn controls_processes(_: &Path) -> bool {
    false
}

/// The means of confinement, of which there are none.
pub struct ConfinementSupport;

impl ConfinementSupport {
    pub fn get() -> ConfinementSupport {
        ConfinementSupport
    }

    /// For a node whose agents got their programs on Linux.
    pub fn find_gap(&self, _has_sockets: bool) -> Option<ConfinementGap> {
        Some(ConfinementGap::System)
    }
}

/// The files that a program could reach.
pub struct FileAccess;

impl FileAccess {
    pub fn new(_: &TaskPaths<'_>) -> FileAccess {
        FileAccess
    }

    pub fn may_read(&self, _: &Path) -> bool {
        false
    }
}

/// The processes of a confined program. The type has no values.
pub struct ConfinedProcesses(std::convert::Infallible);

impl ConfinedProcesses {
    pub fn ending(&mut self) -> Option<ExitReason> {
        match self.0 {}
    }

    pub fn count(&self) -> ResourceUsage {
        match self.0 {}
    }

    pub fn measure(&self, _exact_above: u64) -> ResourceUsage {
        match self.0 {}
    }
}

/// Callers drop the value to end the processes.
impl Drop for ConfinedProcesses {
    fn drop(&mut self) {
        match self.0 {}
    }
}
