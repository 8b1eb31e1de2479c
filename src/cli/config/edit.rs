//! `djdns config get`, `set` and `unset`.

use djdns_api::{problem::ProblemKind, text::shell_word::shell_quote};
use djdns_base::util::message::{message, step};
use djdns_client::{
    ClientError, Result,
    settings_file::{SettingChange, SettingsFile},
};
use djdns_config::edit::SettingName;
use djdns_diagnostics::settings::SettingProblem;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{context::CommandContext, output};

#[derive(Serialize, JsonSchema)]
pub(crate) struct ConfigEditJson {
    file: String,
    changed: bool,
}

fn parse_setting_name(text: &str) -> Result<SettingName> {
    SettingName::parse(text).map_err(|why| {
        ClientError::invalid(
            message!("{why}")
                .step(step!(["djdns config show --details"] " lists the settings"))
                .cause("`rules.DOMAIN SERVER` forwards a domain")
                .joined(". "),
        )
    })
}

pub(super) fn get(context: &CommandContext, name: &str) -> Result<()> {
    let name = parse_setting_name(name)?;
    let mut rows = context.effective_config()?.settings;
    rows.retain(|row| name.matches_row(&row.name));
    if rows.is_empty() {
        return Err(ClientError::not_found(format!("{name} is not set")));
    }
    if context.json {
        return output::print_json(&rows);
    }

    for row in super::rows::join_rule_rows(rows) {
        let label = if name.is_table() { format!("{} = ", row.name) } else { String::new() };
        output::print(&format!("{label}{}\n", row.value.join(", ")))?;
    }
    Ok(())
}

/// `words` are a setting and its values, or several `SETTING=VALUE`.
pub(super) fn set(context: &mut CommandContext, words: &[String]) -> Result<()> {
    let pairs: Option<Vec<(&str, &str)>> = words.iter().map(|word| word.split_once('=')).collect();
    let values: Vec<&str> = words
        .iter()
        .skip(1)
        .map(|word| word.trim_end_matches(','))
        .filter(|word| *word != "=")
        .collect();
    let has_several_values = pairs.is_none() && values.len() > 1;
    let values = values.join(",");
    let rows = context.effective_config().map_or_default(|report| report.settings);

    let mut changes = Vec::new();
    for (name, value) in pairs.unwrap_or_else(|| vec![(&words[0], &values)]) {
        let name = parse_setting_name(name)?;
        if has_several_values && name.takes_one_value() {
            return Err(ClientError::invalid(
                message!("{name} takes only one value")
                    .step("Put a value with spaces in quotes. To change several settings, write each as SETTING=VALUE"),
            ));
        }

        let is_flag = rows
            .iter()
            .any(|row| name.matches_row(&row.name) && row.value.concat().parse::<bool>().is_ok());
        let value = match value.trim() {
            "" => {
                return Err(ClientError::invalid(
                    message!("the value of {name} is missing")
                        .step(step!("For its default: "["djdns config unset {name}"]))
                        .joined(". "),
                ));
            }
            "on" | "yes" if is_flag => "true",
            "off" | "no" if is_flag => "false",
            value => value,
        };
        changes.push((name, Some(value)));
    }
    change_settings(context, &changes)
}

pub(super) fn unset(context: &mut CommandContext, names: &[String]) -> Result<()> {
    // `change` reports a file that cannot be read.
    let path = context.config_path()?;
    let text = djdns_config::file::read_text(&path).unwrap_or_default();

    let mut changes = Vec::new();
    for name in names {
        // A misspelt setting has to be removable too.
        let spelt = SettingName::new_unchecked(name);
        let is_in_file = spelt.remove_from_text(&text).is_ok_and(|changed| changed != text);
        changes.push((if is_in_file { spelt } else { parse_setting_name(name)? }, None));
    }
    change_settings(context, &changes)?;

    let text = djdns_config::file::read_text(&path).unwrap_or_default();
    for (name, _) in &changes {
        if let Some(entry) = name.find_overlapping_entry(&text) {
            context.warn(message!("another entry still applies to {name}").step(
                step!("To remove that entry: " ["djdns config unset {}", shell_quote(entry)]),
            ));
        }
    }
    Ok(())
}

fn change_settings(context: &mut CommandContext, changes: &[SettingChange<'_>]) -> Result<()> {
    let path = context.config_path()?;
    let is_changed = SettingsFile::open(&path)?.apply_changes(context, changes)?;

    if is_changed {
        context.show_note(format!("saved in {}", path.display()));
        reload_daemon(context)?;
    } else {
        context.show_note(format!("{} needs no change", path.display()));
    }

    if context.json {
        output::print_json(&ConfigEditJson {
            file: path.display().to_string(),
            changed: is_changed,
        })?;
    }
    Ok(())
}

/// Makes a running daemon read the file, and says what has no effect yet.
fn reload_daemon(context: &mut CommandContext) -> Result<()> {
    if let Err(remark) = context.check_config(None) {
        context.warn(remark.message());
    }
    if context.require_daemon().is_err() {
        context.show_note("it takes effect when djdns starts");
        return Ok(());
    }

    context.apply_settings()?;
    let problems = context.node_status()?.problems;
    match problems.iter().find(|problem| {
        matches!(problem.kind, ProblemKind::Setting(SettingProblem::RestartNeeded { .. }))
    }) {
        Some(restart) => context.warn_of_problem(restart),
        None => context.show_note("the daemon has read its configuration again. Its own options and variables override the file"),
    }
    Ok(())
}
