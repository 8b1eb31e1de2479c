//! `djdns backup`: everything that this machine cannot fetch again, in one file.

use std::{
    fs::File,
    io::{self, BufWriter, IsTerminal},
    path::{Path, PathBuf},
};

use crate::json::contract::prints;
use clap::Args;
use djdns_base::util::message::{message, step};
use djdns_client::{
    BackupContents, BackupOptions, ClientError, Result, limits::BACKUP_CHUNK_BYTES,
    secrets::SecretKind,
};
use djdns_os::file_system;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    context::CommandContext,
    out::is_stdout_path,
    output,
    secret_output::SecretOutput,
    stats,
    table::{TextTable, label_cell, text_cell},
};

/// Back up pages, music and settings to one file.
///
/// The file has everything that this machine cannot fetch again: its pages, the music that you added or pinned, the
/// stars and playlists of music players, the settings, the names that you gave to people, and what you decided here:
/// trusted pages, forks, and how each page is followed. The daemon may keep running. `djdns restore` restores the backup,
/// also on another machine.
///
/// At a terminal, the file also has your keys, unless you give --no-keys. Keep it where no other person can read it: anyone
/// who reads the file can use a key that has no passphrase. A script, a pipe and a file that other users can read get keys
/// only with --keys, and so do your own keys under sudo. Without either option, the command then writes the rest, and fails
/// if a key was left out.
///
/// Everything is verified. If something is damaged or missing, the command writes the rest and fails. An existing FILE is then
/// not replaced: the backup is written to FILE.incomplete. The same holds if FILE has an identity key that the new backup lacks.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns backup ~/djdns.backup\n  djdns backup --keys - | gpg -c > djdns.backup.gpg"
)]
#[command(add = prints::<BackupContentsReport>())]
pub(crate) struct BackupCommand {
    /// The new file, which only you can read; `-` is standard output
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Include your keys as they are stored, the node key, the keys of claimed names, and the password for music players
    #[arg(long)]
    keys: bool,
    /// Leave out these keys, for a file that other people may get
    #[arg(long, conflicts_with = "keys")]
    no_keys: bool,
    /// Leave out the music
    #[arg(long)]
    no_music: bool,
    /// Replace an existing file, unless it is a key
    #[arg(long)]
    force: bool,
}

/// The contents of a backup, as both commands show them.
#[derive(Serialize, JsonSchema)]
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
        let BackupContents { pages, music, music_bytes, settings, people, keys, node_key, .. } =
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
                message!("the backup and the JSON report cannot both go to standard output")
                    .step(step!("Give a file name, or omit " {"--json"})),
            ));
        }
        let options = BackupOptions {
            keys: self.keys,
            // A job may upload its file.
            keys_if_private: !self.no_keys && context.ui().can_confirm(),
            no_music: self.no_music,
            force: self.force,
        };
        let mut contents = match is_piped {
            true => write_to_stdout(context, &self.file, &options)?,
            false => context.backup(&self.file, &options)?,
        };
        let left_out = std::mem::take(&mut contents.left_out_keys);
        Self::print_report(context, &BackupContentsReport::new(&self.file, contents), is_piped)?;

        if self.no_keys || left_out.is_empty() {
            return Ok(());
        }
        Err(ClientError::refused(
            message!(
                "the backup was written, but it lacks keys that no other machine can give you"
            )
            .cause(format!("It lacks: {}", left_out.join("; ")))
            .step(step!("A script, a pipe, sudo and a file that others can read need " {"--keys"}))
            .step(step!("To leave them out, add " {"--no-keys"}))
            .joined(". "),
        ))
    }

    fn print_report(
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
        if contents.node_key || !contents.keys.is_empty() {
            context
                .show_note("this file has secret keys: keep it where no other person can read it");
        }
        Ok(())
    }
}

fn write_to_stdout(
    context: &mut CommandContext,
    name: &Path,
    options: &BackupOptions,
) -> Result<BackupContents> {
    let mut out = open_binary_stdout()?;
    let contents = context.backup_to(name, &mut out, options)?;
    file_system::sync_if_stored(out.get_ref())
        .map_err(|error| ClientError::from_file_error("written", name, &error))?;
    Ok(contents)
}

/// Standard output without line buffering, unless it is a terminal.
fn open_binary_stdout() -> Result<BufWriter<File>> {
    if io::stdout().is_terminal() {
        return Err(ClientError::invalid(
            message!("a backup is binary and cannot be shown on a terminal").step(step!(
                "Give a file name, or pipe the backup to a program: "["djdns backup - | …"]
            )),
        ));
    }
    let out = SecretOutput::open(SecretKind::Backup).into_file();
    let out =
        out.map_err(|error| ClientError::from_file_error("written", Path::new("-"), &error))?;
    Ok(BufWriter::with_capacity(BACKUP_CHUNK_BYTES, out))
}
