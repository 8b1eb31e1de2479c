//! Repeats a command of `djdns system` as root.

use std::{env, ffi::OsString, path, process::Command};

use djdns_api::text::shell_word::shell_quote;
use djdns_base::util::{
    message::{message, step},
    plural::join_displayed,
};
use djdns_cli::context::CommandContext;
use djdns_client::{ClientError, Result, session::read_env_var};
use djdns_os::{platform::Platform, privileges, process};

/// At a terminal the command replaces this process, and asks for the password. A script only gets the command.
pub(crate) fn run_as_root(context: &mut CommandContext) -> Result<()> {
    if Platform::CURRENT == Platform::Windows {
        return Err(ClientError::refused(
            message!("only an administrator can change this machine's settings")
                .step("Right-click Terminal or PowerShell, choose \"Run as administrator\", and repeat the command there")
                .step(step!(
                    "If the administrator is another user, add "
                    {"--data-dir"}
                    " with your data directory, which "
                    ["djdns status --details"]
                    " shows"
                )),
        ));
    }

    let words = build_root_command_line(context)?;
    let line = join_displayed(words.iter().map(|word| shell_quote(word.display())), " ");
    let refusal = |command| {
        ClientError::refused(
            ClientError::RootRequired.message().step(format!("Run: {command}")).joined(". "),
        )
    };
    let Some(tool) = privileges::find_elevation_program() else {
        return Err(refusal(format!("su -c {}", shell_quote(line))));
    };
    if !context.ui().can_confirm() {
        return Err(refusal(format!("{tool} {line}")));
    }

    context
        .show_note(format!("{}, so {tool} may ask for your password", ClientError::RootRequired));
    context.disconnect();
    let error = process::replace_with(Command::new(tool).args(words));
    Err(ClientError::refused(format!("cannot run {tool}: {error}")))
}

/// This command, with the paths that root would not find without the user's variables.
fn build_root_command_line(context: &CommandContext) -> Result<Vec<OsString>> {
    let program = env::current_exe().map_err(ClientError::refused)?;
    let mut words: Vec<OsString> =
        [program.into()].into_iter().chain(env::args_os().skip(1)).collect();
    let mut add = |option: &str, path: &path::Path| {
        words.extend([
            option.into(),
            path::absolute(path).unwrap_or_else(|_| path.to_owned()).into(),
        ]);
    };

    // Wrong settings must not keep the user from `system disable`.
    if context.options().data_dir.is_none()
        && let Ok(data_dir) = context.data_dir()
    {
        add("--data-dir", &data_dir);
    }

    let from_home = |name: &str| read_env_var(name).filter(|_| name == "HOME");
    if context.options().config_file.is_none()
        && let Ok(file) = djdns_config::own_file(&read_env_var)
        && djdns_config::own_file(&from_home).ok().as_ref() != Some(&file)
        && context.config().is_ok_and(|config| config.file.as_ref() == Some(&file))
    {
        add("--config", &file);
    }
    Ok(words)
}
