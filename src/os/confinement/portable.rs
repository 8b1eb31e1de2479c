//! Systems on which djdns cannot confine a program, and therefore starts none.

use std::{io, path::Path, process::Command};

use super::{Ending, Gap, Paths, REFUSAL, Rules, Usage};

/// Why no program can run here.
pub(crate) fn refusal() -> Option<String> {
    Some(REFUSAL.to_owned())
}

fn refused() -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, REFUSAL)
}

/// Always fails.
pub(crate) fn start(_: &mut Command, _: Rules) -> io::Result<Processes> {
    Err(refused())
}

/// Always fails.
pub(crate) fn make_listable(_: &Path) -> io::Result<()> {
    Err(refused())
}

/// Whether writing below a path can stop other processes.
pub(crate) fn controls_processes(_: &Path) -> bool {
    false
}

/// The means of confinement, of which there are none.
pub(crate) struct Support;

impl Support {
    pub(crate) fn get() -> Support {
        Support
    }

    /// For a node whose agents got their programs on Linux.
    pub(crate) fn gaps(&self) -> Vec<Gap> {
        vec![Gap::System]
    }
}

/// The files that a program could reach.
pub(crate) struct FileAccess;

impl FileAccess {
    pub(crate) fn new(_: &Paths<'_>) -> FileAccess {
        FileAccess
    }
}

/// The processes of a confined program. The type has no values.
pub(crate) struct Processes(std::convert::Infallible);

impl Processes {
    pub(crate) fn ending(&mut self) -> Option<Ending> {
        match self.0 {}
    }

    pub(crate) fn count(&self) -> Usage {
        match self.0 {}
    }

    pub(crate) fn measure(&self, _exact_above: u64) -> Usage {
        match self.0 {}
    }
}

/// Callers drop the value to end the processes.
impl Drop for Processes {
    fn drop(&mut self) {
        match self.0 {}
    }
}
