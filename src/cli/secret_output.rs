//! The one way by which a command prints a secret.

use std::{fs::File, io};

use djdns_client::{Result, secrets::SecretKind};
use djdns_os::{permissions, platform::Platform, stdio};
use schemars::JsonSchema;
use serde::Serialize;

use crate::output;

/// Standard output, after it was made ready for a secret.
pub struct SecretOutput(());

impl SecretOutput {
    /// Closes the file to other users if standard output is redirected to one.
    ///
    /// A shell creates such a file with the user's umask, which usually lets everyone read it.
    pub fn open(kind: SecretKind) -> SecretOutput {
        // The user has chosen the place, which may have no permissions, like a USB stick. Some secrets are shown only once.
        if let Ok(file) = stdio::output_file()
            && let Err(error) = make_private(&file)
        {
            output::print_note(&format!(
                "warning: other users may read the file that gets {kind}\n\
                 Its permissions cannot be changed: {error}"
            ));
        }
        SecretOutput(())
    }

    /// As [`output::print`].
    pub fn print(&self, text: &str) -> Result<()> {
        output::print(text)
    }

    /// As [`output::print_json`].
    pub fn print_json<T: Serialize + JsonSchema>(&self, value: &T) -> Result<()> {
        output::print_json(value)
    }

    /// The output without line buffering, for binary data.
    pub(crate) fn into_file(self) -> io::Result<File> {
        stdio::output_file()
    }
}

fn make_private(file: &File) -> io::Result<()> {
    // A pipe or a terminal keeps nothing.
    let Some(metadata) = file.metadata().ok().filter(std::fs::Metadata::is_file) else {
        return Ok(());
    };
    let mode = permissions::mode(&metadata);
    // Windows shows the same mode for every file, and keeps the access list that the file has inherited.
    if Platform::CURRENT == Platform::Windows || mode & 0o077 == 0 {
        return Ok(());
    }
    permissions::set_mode(file, mode & 0o700)
}
