//! The context of a command: the client, and the options that shape the output.

use std::{
    io::{self, IsTerminal},
    mem,
    ops::{Deref, DerefMut},
};

use djdns_base::features::FeatureList;
use djdns_client::{
    Client, Options, OutputMode, Proposal, Result, attendance::MemberListLength, signing::KeyNames,
};
use djdns_daemon::log_buffer::LogBuffer;

use super::{
    GlobalOptions,
    output::{self, TerminalStyle},
    terminal::TerminalUi,
};

/// A [`Client`] that talks to the terminal.
pub struct CommandContext {
    pub json: bool,
    /// Whether to show keys, ids, records and vote power too.
    pub details: bool,
    pub quiet: bool,
    pub style: TerminalStyle,
    /// The newest log lines, kept if this process is a daemon.
    pub recent: LogBuffer,
    /// Whether `--exit-code` has found a difference.
    pub(crate) has_differences: bool,
    client: Client,
}

impl CommandContext {
    /// The context of the command with this name. Opens nothing.
    pub(super) fn new(
        features: FeatureList,
        global: &GlobalOptions,
        command: &str,
        recent: LogBuffer,
    ) -> CommandContext {
        let options = Options {
            data_dir: global.data_dir.clone(),
            config_file: global.config.clone(),
            key_dir: None,
            program: Some(command.to_owned()),
        };
        let mut client = Client::new(features, options).with_ui(TerminalUi::new(global.quiet));
        client.output_mode = match (global.json, global.quiet) {
            (true, _) => OutputMode::Json,
            (false, true) => OutputMode::Quiet,
            (false, false) => OutputMode::Text,
        };

        let json = global.json;
        let quiet = global.quiet;
        let style = TerminalStyle::for_stdout();
        CommandContext {
            json,
            details: global.details,
            quiet,
            style,
            recent,
            has_differences: false,
            client,
        }
    }

    /// From now on the command asks nothing, and acts as it does in a script.
    pub(super) fn stop_asking(&mut self) {
        let placeholder = self.factory().create();
        let client = mem::replace(&mut self.client, placeholder);
        self.client = client.with_ui(TerminalUi::without_questions(self.quiet));
    }

    /// The names of people. With `--details`, a name that a person has chosen comes with the key.
    pub(crate) fn load_key_names(&mut self) -> KeyNames {
        if self.details { KeyNames::load_with_key_suffixes(self) } else { KeyNames::load(self) }
    }

    /// [`CommandContext::load_key_names`] for these operations of a page, at a cost that other pages do not raise.
    pub(crate) fn key_names_for_proposals(
        &mut self,
        page: &str,
        operations: &[Proposal],
    ) -> KeyNames {
        if self.details {
            self.load_key_names()
        } else {
            KeyNames::for_operations(self, page, operations)
        }
    }

    /// Long lists are cut on a terminal. A script gets them whole, and so does `--details`.
    pub(crate) fn list_length(&self) -> MemberListLength {
        let is_whole = self.json || self.details || !io::stdout().is_terminal();
        if is_whole { MemberListLength::All } else { MemberListLength::Short }
    }

    /// Shows text, through a pager if it is long. Other commands can use the data directory while the user reads.
    pub fn print_paged(&mut self, text: &str) -> Result<()> {
        self.release_data_dir();
        output::print_paged(text)
    }
}

impl Deref for CommandContext {
    type Target = Client;

    fn deref(&self) -> &Client {
        &self.client
    }
}

impl DerefMut for CommandContext {
    fn deref_mut(&mut self) -> &mut Client {
        &mut self.client
    }
}

/// An enum that `commands!` has declared.
pub trait CommandEnum: clap::Subcommand {
    /// The heading and the variant of each command that has a group.
    const GROUPS: &[(&str, &str)];

    fn run(self, context: &mut CommandContext) -> Result<()>;
}

/// Declares an enum of commands, whose `run` calls the `run` of the variant's value.
///
/// `in "Group"` lists a command under that heading of `djdns --help`, where `cli::help` has a place for features.
#[macro_export]
macro_rules! commands {
    ($visibility:vis enum $name:ident {
        $($(#[$attribute:meta])* $variant:ident($command:ty) $(in $group:literal)?,)*
    }) => {
        #[derive(clap::Subcommand)]
        $visibility enum $name {
            $($(#[$attribute])* $variant($command),)*
        }

        impl $crate::context::CommandEnum for $name {
            const GROUPS: &[(&str, &str)] = &[$($(($group, stringify!($variant)),)?)*];

            fn run(self, context: &mut $crate::context::CommandContext) -> djdns_client::Result<()> {
                match self {
                    $($name::$variant(command) => command.run(context),)*
                }
            }
        }
    };
}
pub use commands;
