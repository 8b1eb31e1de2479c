//! `djdns config`: checks the configuration file and shows the settings in effect.
//!
//! Only `reload` needs a daemon.

mod edit;
mod rows;

use std::{
    env,
    path::{Path, PathBuf},
};

use crate::json::contract::prints;
use clap::{Args, Subcommand};
use djdns_base::util::message::step;
use djdns_client::{ConfigCheck, EffectiveConfig, Result, Setting, session::read_env_var};
use djdns_config::variables;
use djdns_os::platform::Platform;
use schemars::JsonSchema;
use serde::Serialize;

use super::{context::CommandContext, output};

#[derive(Serialize, JsonSchema)]
pub(crate) struct ConfigCheckJson {
    /// The file that was checked, if one exists.
    file: Option<String>,
    in_order: bool,
    note: Option<String>,
    /// The variables that set something.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    variables: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ConfigExampleJson {
    /// The file, in TOML.
    text: &'static str,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ReloadJson {
    requested: bool,
}

/// Show and change settings, such as upstreams and blocked names.
///
/// Each setting also has a variable, which overrides the file: DJDNS_, then the section and the name in capitals, with `_` for
/// `-`. Text needs no quotes, and a list no brackets, as in DJDNS_PEERS_CONTACT=192.0.2.7,node.example. Options override both.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns config check\n  djdns config show")]
pub(crate) struct ConfigCommand {
    #[command(subcommand)]
    what: ConfigSubcommand,
}

#[derive(Subcommand)]
enum ConfigSubcommand {
    /// Print the value of a setting.
    #[command(after_help = "EXAMPLE\n  djdns config get upstreams")]
    #[command(add = prints::<Vec<Setting>>())]
    Get {
        /// Its name, as `djdns config show --details` lists it
        setting: String,
    },
    /// Check a value, save it, and apply it to the running daemon.
    ///
    /// The file keeps its comments, owner and permissions. Write settings that need each other as several SETTING=VALUE.
    /// `rules.DOMAIN` forwards a domain to other servers. For local names see `djdns set --local`, and for blocked names `djdns block`.
    #[command(
        override_usage = "djdns config set [OPTIONS] <SETTING> <VALUE>...",
        after_help = "EXAMPLE\n  djdns config set upstreams 192.0.2.53 198.51.100.53\n  djdns config set dnssec true\n  djdns config set rules.corp.example 10.0.0.1"
    )]
    #[command(add = prints::<edit::ConfigEditJson>())]
    Set {
        /// The setting and its values
        #[arg(required = true, value_name = "SETTING")]
        words: Vec<String>,
    },
    /// Give settings their defaults again.
    #[command(after_help = "EXAMPLE\n  djdns config unset upstreams")]
    #[command(add = prints::<edit::ConfigEditJson>())]
    Unset {
        /// Their names
        #[arg(required = true, value_name = "SETTING")]
        settings: Vec<String>,
    },
    /// Check a configuration file and the variables, and report the first error.
    ///
    /// Settings that would have no effect are errors here, although the daemon starts with them.
    ///
    /// The files that it names are read as well: the certificate with its key, and the secret for zone
    /// transfers. Nothing is changed, and a running daemon is not affected.
    #[command(after_help = "EXAMPLE\n  djdns config check /etc/djdns/djdns.toml")]
    #[command(add = prints::<ConfigCheckJson>())]
    Check {
        /// The file [default: the file that djdns reads]
        file: Option<PathBuf>,
    },
    /// Show the settings that are set, and where each comes from.
    ///
    /// These are the settings that `djdns serve` would start with, without arguments. --details and --json also have all defaults.
    #[command(after_help = "EXAMPLE\n  djdns config show\n  djdns config show --details")]
    #[command(add = prints::<EffectiveConfig>())]
    Show,
    /// Print an example file that explains every setting.
    ///
    /// Its active lines are the defaults, so it changes nothing.
    #[command(after_help = match Platform::CURRENT {
        Platform::Linux => "EXAMPLE\n  djdns config example\n  mkdir -p ~/.config/djdns\n  djdns config example > ~/.config/djdns/djdns.toml",
        Platform::MacOs => "EXAMPLE\n  djdns config example\n  mkdir -p ~/'Library/Application Support/djdns'\n  djdns config example > ~/'Library/Application Support/djdns/djdns.toml'",
        Platform::Windows => "EXAMPLE\n  djdns config example\n  mkdir -Force $env:LOCALAPPDATA\\djdns\n  djdns config example > $env:LOCALAPPDATA\\djdns\\djdns.toml",
    })]
    #[command(add = prints::<ConfigExampleJson>())]
    Example,
    /// Make the running daemon read its configuration again.
    ///
    /// No query is lost. Some settings, such as addresses, need a restart. `djdns logs` shows what has changed. If the
    /// file has an error, the previous configuration stays in force, and `djdns status` says why.
    #[command(after_help = "EXAMPLE\n  djdns config reload")]
    #[command(add = prints::<ReloadJson>())]
    Reload,
}

impl ConfigCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        match self.what {
            ConfigSubcommand::Check { file } => check(context, file.as_deref()),
            ConfigSubcommand::Get { setting } => edit::get(context, &setting),
            ConfigSubcommand::Set { words } => edit::set(context, &words),
            ConfigSubcommand::Unset { settings } => edit::unset(context, &settings),
            ConfigSubcommand::Show => show(context),
            ConfigSubcommand::Example if context.json => {
                output::print_json(&ConfigExampleJson { text: djdns_config::EXAMPLE })
            }
            ConfigSubcommand::Example => output::print(djdns_config::EXAMPLE),
            ConfigSubcommand::Reload => reload(context),
        }
    }
}

fn check(context: &CommandContext, file: Option<&Path>) -> Result<()> {
    warn_of_misspelt_variables(context);
    let ConfigCheck { file, note, .. } = context.check_config(file)?;
    let file = file.map(|file| file.display().to_string());
    let names: Vec<String> =
        variables::list_set_variables(&read_env_var).into_iter().map(|(name, _)| name).collect();

    if context.json {
        return output::print_json(&ConfigCheckJson {
            file,
            in_order: true,
            note,
            variables: names,
        });
    }

    let mut text = match file {
        Some(file) => format!("{file} has no errors\n"),
        None => "no configuration file exists, and none is needed\n\
                 `djdns config example --help` shows how to create one\n"
            .to_owned(),
    };
    if !names.is_empty() {
        text += &format!("settings from variables have no errors: {}\n", names.join(", "));
    }
    if let Some(note) = note {
        text += &format!("note: {note}\n");
    }
    output::print(&text)
}

fn warn_of_misspelt_variables(context: &CommandContext) {
    for name in env::vars_os().filter_map(|(name, _)| name.into_string().ok()) {
        if let Some(meant) = variables::suggest_variable_name(&name) {
            context.warn(format!("${name} is not a setting. Did you mean ${meant}?"));
        }
    }
}

fn reload(context: &mut CommandContext) -> Result<()> {
    context.reload_config()?;
    match context.json {
        true => output::print_json(&ReloadJson { requested: true }),
        false => output::print(
            "the daemon reads its configuration again. `djdns logs` shows the result\n",
        ),
    }
}

fn show(context: &mut CommandContext) -> Result<()> {
    warn_of_misspelt_variables(context);
    let report = context.effective_config()?;
    if context.json {
        return output::print_json(&report);
    }
    let mut text = rows::render(report.settings, context.details);
    report.notes.iter().for_each(|note| text += &format!("note: {note}\n"));
    context.print_paged(&text)?;
    if !context.details {
        context.show_hint(step!(
            "all other settings have their defaults, which "
            ["djdns config show --details"]
            " lists"
        ));
    }
    Ok(())
}
