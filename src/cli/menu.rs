//! `djdns menu`: adds djdns to the menu of programs, or removes it.

use std::env;

use crate::json::contract::prints;
use clap::Args;
use djdns_base::util::message::{message, step};
use djdns_client::{ClientError, Result};
use djdns_console::assets::ICON;
use djdns_os::{desktop, menu, platform::Platform};
use schemars::JsonSchema;
use serde::Serialize;

use super::{context::CommandContext, open::OpenCommand, output};

#[derive(Serialize, JsonSchema)]
pub(crate) struct MenuJson {
    /// The file of the entry, if there is one now.
    entry: Option<std::path::PathBuf>,
}

/// Add djdns to the menu of programs.
///
/// The entry opens the console. The install scripts add it, and `djdns uninstall` removes it. Only on Linux and Windows.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns menu\n  djdns menu --off")]
#[command(add = prints::<MenuJson>())]
pub(crate) struct MenuCommand {
    /// Remove the entry
    #[arg(long)]
    off: bool,
    /// Open the console, and show a failure on the desktop. The entry on Linux runs this without a terminal
    #[arg(long, hide = true, conflicts_with = "off")]
    open: bool,
}

impl MenuCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if self.open {
            return OpenCommand::from_menu().run(context).inspect_err(show_error_on_desktop);
        }
        let program = env::current_exe().map_err(ClientError::refused)?;
        if !self.off {
            let file = menu::add(&program, ICON).map_err(|error| {
                ClientError::refused(
                    message!("cannot add djdns to the menu of programs: {error}")
                        .step(step!(["djdns open"] " opens the console too")),
                )
            })?;
            context.show_note(format!("added djdns to the menu of programs ({})", file.display()));
        } else if let Some(file) = menu::entry(&program) {
            menu::remove(&file)
                .map_err(|error| ClientError::from_file_error("removed", &file, &error))?;
            context.show_note("removed djdns from the menu of programs");
        } else {
            context.show_note("the menu of programs has no entry that this program has added");
        }
        if context.json {
            return output::print_json(&MenuJson { entry: menu::entry(&program) });
        }
        Ok(())
    }
}

fn show_error_on_desktop(error: &ClientError) {
    let title = "djdns cannot open the console";
    let text = output::sanitize(&error.to_string());
    // The first program that is installed shows it.
    let commands = desktop::notice_commands(Platform::CURRENT, title, &text);
    let _ = commands.into_iter().find_map(|mut command| command.status().ok());
}
