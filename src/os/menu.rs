//! The entry in the menu of programs that opens the console: a desktop entry on Linux, and a shortcut in the Start menu of Windows.

use std::{
    io,
    path::{Path, PathBuf},
};

cfg_select! {
    unix => {
        mod unix;
        use self::unix as system;
    }
    windows => {
        mod windows;
        use self::windows as system;
    }
}

pub use system::remove;

/// Adds or replaces the entry, and returns its file. `icon` is an SVG image, which Windows cannot show.
pub fn add(program: &Path, icon: &str) -> io::Result<PathBuf> {
    let file = system::file(program)?;
    system::write(&file, program, icon)?;
    Ok(file)
}

/// The file of the entry, if it starts this program. Another entry belongs to another installation.
pub fn entry(program: &Path) -> Option<PathBuf> {
    system::file(program).ok().filter(|file| system::starts(file, program))
}
