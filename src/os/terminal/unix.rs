//! Terminals on Unix.

use std::{
    fs::{File, OpenOptions},
    io::{self, BufRead, BufReader, IsTerminal, Read, Write},
    os::fd::AsFd,
};

use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcgetwinsize, tcsetattr};
use zeroize::Zeroizing;

use super::{Size, TerminalOutput};
use crate::limits::PROMPT_BYTES_MAX;

/// The controlling terminal of this process (tty(4)).
const CONTROLLING_TTY_PATH: &str = "/dev/tty";

impl<T: IsTerminal + AsFd> TerminalOutput for T {
    fn size(&self) -> Option<Size> {
        let size = tcgetwinsize(self).ok()?;
        Some(Size { columns: size.ws_col.into(), rows: size.ws_row.into() })
    }

    fn shows_colours(&self) -> bool {
        self.is_terminal()
    }
}

/// Whether the terminal closes when this process ends, before the user can read it. Terminal.app keeps its window.
pub fn closes_with_process() -> bool {
    false
}

/// Whether this process has a controlling terminal.
pub(crate) fn is_attached() -> bool {
    File::open(CONTROLLING_TTY_PATH).is_ok()
}

/// Opens the controlling terminal, which is available even if standard input and output are redirected.
pub fn open() -> io::Result<File> {
    OpenOptions::new().read(true).write(true).open(CONTROLLING_TTY_PATH)
}

/// Prints a prompt on a terminal, and reads a line without echo. The line ending is removed.
pub fn read_hidden(mut tty: &File, prompt: &str) -> io::Result<Zeroizing<String>> {
    let _shown_again = EchoOffGuard::new(tty)?;
    tty.write_all(prompt.as_bytes())?;
    let mut line = Zeroizing::new(String::new());
    let read = BufReader::new(tty.take(PROMPT_BYTES_MAX)).read_line(&mut line);
    tty.write_all(b"\n")?;
    read?;
    let typed = line.trim_end_matches(['\r', '\n']).len();
    line.truncate(typed);
    Ok(line)
}

/// Turns a terminal's echo off until dropped.
struct EchoOffGuard<'t> {
    tty: &'t File,
    before: Termios,
}

impl<'t> EchoOffGuard<'t> {
    fn new(tty: &'t File) -> io::Result<EchoOffGuard<'t>> {
        let before = tcgetattr(tty)?;
        let mut hidden = before.clone();
        hidden.local_modes.remove(LocalModes::ECHO);
        tcsetattr(tty, OptionalActions::Flush, &hidden)?;
        Ok(EchoOffGuard { tty, before })
    }
}

impl Drop for EchoOffGuard<'_> {
    fn drop(&mut self) {
        // An error here cannot be handled: the terminal refuses its own earlier settings.
        let _ = tcsetattr(self.tty, OptionalActions::Flush, &self.before);
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use rustix::{
        fs::{Mode, OFlags, open},
        pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt},
    };

    use super::*;

    #[test]
    fn a_typed_passphrase_is_not_shown() {
        let typist = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
        grantpt(&typist).unwrap();
        unlockpt(&typist).unwrap();
        let name = ptsname(&typist, Vec::new()).unwrap();
        let tty = File::from(open(name, OFlags::RDWR | OFlags::NOCTTY, Mode::empty()).unwrap());
        let mut typist = File::from(typist);
        let reading = std::thread::spawn(move || {
            let read = read_hidden(&tty, "phrase: ");
            (read, tcgetattr(&tty).unwrap().local_modes.contains(LocalModes::ECHO))
        });
        // Input before the prompt is discarded, so wait for the prompt.
        let mut seen = vec![0; 8];
        typist.read_exact(&mut seen).unwrap();
        typist.write_all(b"correct horse\n").unwrap();
        let mut after = [0; 2];
        typist.read_exact(&mut after).unwrap();
        let (read, echoes) = reading.join().unwrap();
        assert_eq!(read.unwrap().as_str(), "correct horse");
        assert!(echoes);
        assert_eq!((&seen[..], &after[..]), (&b"phrase: "[..], &b"\r\n"[..]));
    }
}
