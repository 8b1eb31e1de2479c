//! `djdns config get`, `set` and `unset`.

use std::{
    fs,
    io::{self, Write as _},
    path::Path,
    time::Duration,
};

use super::environment;
use crate::{
    api::problem::{ProblemKind, SettingProblem},
    cli::{context::Context, out::Out, output},
    client::{ClientError, Result},
    clock,
    config::{self, Config, ConfigError, edit::SettingName, variables},
    os::permissions,
};

/// The time for the daemon to read its file again (measured: a few milliseconds).
const RELOAD_TIME: Duration = Duration::from_millis(300);

fn setting(text: &str) -> Result<SettingName> {
    SettingName::parse(text).map_err(|why| {
        ClientError::invalid(format!("{why}\n`djdns config show` lists the settings. `overrides.NAME 0.0.0.0` blocks a name, and `rules.DOMAIN SERVER` forwards a domain"))
    })
}

pub(super) fn get(context: &Context, name: &str) -> Result<()> {
    let name = setting(name)?;
    let mut rows = context.effective_config()?.settings;
    rows.retain(|row| name.covers(&row.name));
    if rows.is_empty() {
        return Err(ClientError::not_found(format!("{name} is not set")));
    }
    if context.json {
        return output::print_json(&rows);
    }

    for row in rows {
        let label = if name.is_table() { format!("{} = ", row.name) } else { String::new() };
        output::print(&format!("{label}{}\n", row.value.join(", ")))?;
    }
    Ok(())
}

/// `words` are a setting and its values, or several `SETTING=VALUE`.
pub(super) fn set(context: &mut Context, words: &[String]) -> Result<()> {
    let pairs: Option<Vec<(&str, &str)>> = words.iter().map(|word| word.split_once('=')).collect();
    let values: Vec<&str> = words
        .iter()
        .skip(1)
        .map(|word| word.trim_end_matches(','))
        .filter(|word| *word != "=")
        .collect();
    let values = values.join(",");
    let rows = context.effective_config().map(|report| report.settings).unwrap_or_default();

    let mut changes = Vec::new();
    for (name, value) in pairs.unwrap_or_else(|| vec![(&words[0], &values)]) {
        let name = setting(name)?;
        let is_flag = rows
            .iter()
            .any(|row| name.covers(&row.name) && row.value.concat().parse::<bool>().is_ok());
        let value = match value.trim() {
            "" => {
                return Err(ClientError::invalid(format!(
                    "the value of {name} is missing. For its default: `djdns config unset {name}`"
                )));
            }
            "on" | "yes" if is_flag => "true",
            "off" | "no" if is_flag => "false",
            value => value,
        };
        changes.push((name, Some(value)));
    }
    change(context, &changes)
}

pub(super) fn unset(context: &mut Context, names: &[String]) -> Result<()> {
    // `change` reports a file that cannot be read.
    let text = config::file::read_text(&context.config_path()?).unwrap_or_default();

    let mut changes = Vec::new();
    for name in names {
        // A misspelt setting has to be removable too.
        let spelt = SettingName::unchecked(name);
        let is_in_file = spelt.unset(&text).is_ok_and(|changed| changed != text);
        changes.push((if is_in_file { spelt } else { setting(name)? }, None));
    }
    change(context, &changes)
}

fn change(context: &mut Context, changes: &[(SettingName, Option<&str>)]) -> Result<()> {
    let path = context.config_path()?;
    let before = match config::file::read_text(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
        text => text.map_err(|error| ClientError::file("read", &path, &error))?,
    };

    let mut text = before.clone();
    for (name, value) in changes {
        let changed = value.map_or_else(|| name.unset(&text), |value| name.set(&text, value));
        text = changed.map_err(|why| {
            ClientError::invalid(format!("{name} was not changed in {}: {why}", path.display()))
        })?;
        if let Some(variable) = variables::origin(&name.to_string(), &environment) {
            context.warn(format!("{variable} overrides this setting"));
        }
    }

    if text == before {
        context.note(format!("{} needs no change", path.display()));
    } else {
        save(&path, &text)?;
        context.note(format!("saved in {}", path.display()));
        apply(context)?;
    }

    if context.json {
        output::print_json(
            &serde_json::json!({ "file": path.display().to_string(), "changed": text != before }),
        )?;
    }
    Ok(())
}

/// Replaces the file, unless the daemon would refuse the new text.
fn save(path: &Path, text: &str) -> Result<()> {
    let failed = |error: io::Error| ClientError::file("written", path, &error);
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    folder.map_or(Ok(()), permissions::create_private_dirs).map_err(failed)?;

    // Relative paths in the text need a file in the same folder.
    let draft = path.with_extension(format!("{}.draft", std::process::id()));
    let written =
        permissions::create_private(&draft).and_then(|mut file| file.write_all(text.as_bytes()));
    let checked = written.map_err(failed).and_then(|()| {
        check(&draft).map_err(|why| {
            let why = why.replace(&*draft.to_string_lossy(), &path.to_string_lossy());
            ClientError::invalid(format!(
                "nothing was changed, because {} would have an error: {why}",
                path.display()
            ))
        })
    });
    let _ = fs::remove_file(&draft);
    checked?;

    let mut out = Out::open(Some(path))?;
    out.write(text.as_bytes())?;
    out.finish()
}

fn check(file: &Path) -> Result<(), String> {
    // A variable must not hide a wrong value.
    let overrides = variables::list(&environment);
    let without_overrides =
        |name: &str| environment(name).filter(|_| overrides.iter().all(|(set, _)| set != name));
    let config = Config::load(Some(file), &without_overrides).map_err(|error| match error {
        ConfigError::Wrong { message, .. } => message,
        other => other.to_string(),
    })?;

    config.check_reach().map_err(|error| error.to_string())?;
    config.transfer_rules().map_err(|error| error.to_string())?;
    config::dnssec::load(&config, &without_overrides).map(drop).map_err(|error| error.to_string())
}

/// Makes a running daemon read the file, and says what has no effect yet.
fn apply(context: &mut Context) -> Result<()> {
    if let Err(remark) = context.check_config(None) {
        context.warn(remark);
    }
    if context.require_daemon().is_err() {
        context.note("it takes effect when djdns starts");
        return Ok(());
    }

    context.reload_config()?;
    clock::pause(RELOAD_TIME);
    let problems = context.node_status()?.problems;
    match problems.iter().find(|problem| {
        matches!(problem.kind, ProblemKind::Setting(SettingProblem::RestartNeeded { .. }))
    }) {
        Some(restart) => context.warn(restart),
        None => context.note("the daemon has read its configuration again. Its own options and variables override the file"),
    }
    Ok(())
}
