//! `djdns backup`: everything that this machine cannot fetch again, in one file.

use std::{
    fs::File,
    io::{self, BufWriter, IsTerminal},
    path::{Path, PathBuf},
};

use clap::Args;
use serde::Serialize;

use crate::{
    cli::{
        context::CommandContext,
        out::is_stdout_path,
        output, stats,
        table::{TextTable, label_cell, text_cell},
    },
    client::{BackupContents, BackupOptions, ClientError, Result, keys::ring::Keyring},
    limits::BACKUP_CHUNK_BYTES,
    os::stdio,
};

/// Back up pages, music and settings to one file.
///
/// The file has everything that this machine cannot fetch again: its pages, the music that you added or pinned, the
/// stars and playlists of music players, the settings, the names that you gave to people, and what you decided here:
/// trusted pages, forks, and how each page is followed. The daemon may keep running. `djdns restore` restores the backup,
/// also on another machine.
///
/// Everything is verified. If something is damaged or missing, an existing FILE is not replaced: the backup is written to
/// FILE.incomplete, and the command fails. The same holds if FILE has an identity key that the new backup lacks.
///
/// Keys are in the file only with --keys. Keep such a file where no other person can read it: anyone who reads the file
/// can use a key that has no passphrase.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns backup ~/djdns.backup\n  djdns backup --keys - | gpg -c > djdns.backup.gpg"
)]
pub(crate) struct BackupCommand {
    /// The new file, which only you can read; `-` is standard output
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Include your keys as they are stored, the node key, the keys of claimed names, and the password for music players
    #[arg(long)]
    keys: bool,
    /// Leave out the music
    #[arg(long)]
    no_music: bool,
    /// Replace an existing file
    #[arg(long)]
    force: bool,
}

/// The contents of a backup, as both commands show them.
#[derive(Serialize)]
pub(crate) struct BackupContentsReport {
    pub file: String,
    pub pages: usize,
    pub music: usize,
    pub music_bytes: u64,
    /// The configuration file.
    pub settings: Option<String>,
    /// Names that the user gave to the keys of others.
    pub people: usize,
    /// The names of identity keys.
    pub keys: Vec<String>,
    pub node_key: bool,
}

impl BackupContentsReport {
    pub(crate) fn new(file: &Path, contents: BackupContents) -> BackupContentsReport {
        let BackupContents { pages, music, music_bytes, settings, people, keys, node_key } =
            contents;
        let settings = settings.map(|path| path.display().to_string());
        BackupContentsReport {
            file: file.display().to_string(),
            pages,
            music,
            music_bytes,
            settings,
            people,
            keys,
            node_key,
        }
    }

    /// A table of a few lines.
    pub(crate) fn to_table(&self) -> TextTable {
        let music = match self.music {
            0 => "none".to_owned(),
            count => format!("{count}, {}", stats::size(self.music_bytes)),
        };
        let keys = match (self.keys.is_empty(), self.node_key) {
            (true, false) => "none".to_owned(),
            (true, true) => "the node key".to_owned(),
            (false, is_node) => {
                self.keys.join(", ") + if is_node { ", and the node key" } else { "" }
            }
        };
        let settings = self.settings.clone().unwrap_or_else(|| "the defaults".to_owned());
        let mut table = TextTable::new(["", ""]);
        for (what, value) in [
            ("pages", self.pages.to_string()),
            ("music", music),
            ("settings", settings),
            ("people", self.people.to_string()),
            ("keys", keys),
        ] {
            table.add_row([label_cell(what), text_cell(value)]);
        }
        table
    }
}

impl BackupCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let is_piped = is_stdout_path(&self.file);
        if is_piped && context.json {
            return Err(ClientError::invalid(
                "the backup and the JSON report cannot both go to standard output\nGive a file name, or omit --json",
            ));
        }
        let options = BackupOptions { keys: self.keys, no_music: self.no_music, force: self.force };
        let contents = match is_piped {
            true => context.backup_to(&self.file, &mut open_binary_stdout()?, &options)?,
            false => context.backup(&self.file, &options)?,
        };
        self.print_report(context, &BackupContentsReport::new(&self.file, contents), is_piped)
    }

    fn print_report(
        &self,
        context: &CommandContext,
        contents: &BackupContentsReport,
        is_piped: bool,
    ) -> Result<()> {
        if context.json {
            return output::print_json(contents);
        }
        let table = contents.to_table().render(context.style);
        match is_piped {
            true => context.show_note(table.trim_end()),
            false => output::print(&table)?,
        }
        if self.keys {
            context
                .show_note("this file has secret keys: keep it where no other person can read it");
        } else if let Some(name) = Keyring::open(context)?.names()?.first() {
            context.show_note(format!(
                "your keys are not in this file, and without them you lose your votes\n\
                 Keep copies with `djdns key export {name} -o FILE`, or include the keys with --keys"
            ));
        }
        Ok(())
    }
}

/// Standard output without line buffering, unless it is a terminal.
fn open_binary_stdout() -> Result<BufWriter<File>> {
    if io::stdout().is_terminal() {
        return Err(ClientError::invalid(
            "a backup is binary and cannot be shown on a terminal\n\
             Give a file name, or pipe the backup to a program: `djdns backup - | …`",
        ));
    }
    let out = stdio::output_file();
    let out =
        out.map_err(|error| ClientError::from_file_error("written", Path::new("-"), &error))?;
    Ok(BufWriter::with_capacity(BACKUP_CHUNK_BYTES, out))
}
