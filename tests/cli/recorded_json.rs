//! Records what the stories' commands print with `--json`, and compares it with the schemas of the manual.
//!
//! The comparison is stricter than JSON Schema: a field that the schema lacks is an error.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    sync::LazyLock,
};

use serde_json::Value;

use super::reference::json::{list, list_alternatives, read_contract};
use crate::support::daemon::program;

static CONTRACT: LazyLock<Value> = LazyLock::new(read_contract);

/// Runs the program in `$DJDNS_REAL`. With `--json`, it keeps the arguments and the output in a new folder beside itself.
const RECORDER: &str = r#"#!/bin/sh
case " $* " in *" --json "*) ;; *) exec "$DJDNS_REAL" "$@" ;; esac
record=$(mktemp -d "$0.XXXXXX")
printf '%s\n' "$@" >"$record/arguments"
"$DJDNS_REAL" "$@" >"$record/output"
code=$?
cat "$record/output"
exit "$code"
"#;

/// Writes a program `djdns` into a new folder, and returns its path.
pub fn write_recorder(folder: &Path) -> PathBuf {
    let path = folder.join("djdns");
    fs::create_dir(folder).expect("a folder is made");
    fs::write(&path, RECORDER.replace("$DJDNS_REAL", &program().display().to_string()))
        .expect("the script is written");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).expect("the script can run");
    path
}

/// Panics if a recorded output fits no schema of its command.
pub fn check_records(folder: &Path) {
    let mut refusals = Vec::new();
    for entry in fs::read_dir(folder).expect("the folder exists").flatten() {
        let read = |name: &str| fs::read_to_string(entry.path().join(name)).ok();
        let Some((arguments, output)) = read("arguments").zip(read("output")) else { continue };
        let Some(command) = find_command(&arguments) else { continue };

        let results = list(&command["results"]).iter().map(|result| &result["schema"]);
        let schemas = Vec::from_iter(results.chain([&CONTRACT["failure"]]));
        for line in output.lines().filter(|_| schemas.len() > 1) {
            let value = serde_json::from_str(line).map_err(|error| format!("{error}: {line}"));
            let checked = value.and_then(|mut value: Value| {
                let warnings = value.as_object_mut().and_then(|fields| fields.remove("warnings"));
                warnings.map_or(Ok(()), |warnings| check(&CONTRACT["warning_list"], &warnings))?;
                check_any(schemas.iter().copied(), &value)
            });
            refusals.extend(
                checked.err().map(|why| format!("djdns {}: {why}", arguments.replace('\n', " "))),
            );
        }
    }
    assert!(
        refusals.is_empty(),
        "docs/reference/json.md lacks this output:\n{}",
        refusals.join("\n")
    );
}

/// The command whose words are among the arguments. A page may stand between them.
fn find_command(arguments: &str) -> Option<&'static Value> {
    let commands = list(&CONTRACT["commands"]);
    let name_of = |command: &Value| format!("{} ", command["name"].as_str().unwrap_or_default());
    let mut name = String::new();
    for word in arguments.lines() {
        let longer = format!("{name}{word} ");
        if commands.iter().any(|command| name_of(command).starts_with(&longer)) {
            name = longer;
        }
    }
    commands.iter().find(|command| name_of(command) == name)
}

fn check_any<'s>(schemas: impl Iterator<Item = &'s Value>, value: &Value) -> Result<(), String> {
    let results = Vec::from_iter(schemas.map(|schema| check(schema, value)));
    if results.is_empty() || results.contains(&Ok(())) {
        return Ok(());
    }
    Err(Vec::from_iter(results.into_iter().filter_map(Result::err)).join(", or "))
}

fn check(schema: &Value, value: &Value) -> Result<(), String> {
    if let Some(target) = schema["$ref"].as_str() {
        return check(CONTRACT.pointer(&target[1..]).expect("a reference has a target"), value);
    }
    check_any(list_alternatives(schema), value)?;

    let has_type = |kind: &Value| match value {
        Value::Null => kind == "null",
        Value::Bool(_) => kind == "boolean",
        Value::Number(number) => kind == "number" || kind == "integer" && !number.is_f64(),
        Value::String(_) => kind == "string",
        Value::Array(_) => kind == "array",
        Value::Object(_) => kind == "object",
    };
    let kinds = &schema["type"];
    if !(kinds.is_null() || has_type(kinds) || list(kinds).iter().any(has_type))
        || schema.get("const").is_some_and(|only| only != value)
        || schema["enum"].as_array().is_some_and(|values| !values.contains(value))
    {
        return Err(format!(
            "{:.40} is no {}",
            value.to_string(),
            schema.get("const").or(schema.get("enum")).unwrap_or(kinds)
        ));
    }

    for (place, item) in list(value).iter().enumerate() {
        check(schema["prefixItems"].get(place).unwrap_or(&schema["items"]), item)?;
    }
    let Some(fields) = value.as_object().filter(|_| !kinds.is_null()) else { return Ok(()) };
    if let Some(name) = list(&schema["required"])
        .iter()
        .filter_map(Value::as_str)
        .find(|name| !fields.contains_key(*name))
    {
        return Err(format!("`{name}` is missing"));
    }
    for (name, field) in fields {
        // An object without named fields is a map.
        let other = schema.get("properties").is_none().then_some(&schema["additionalProperties"]);
        let known =
            schema["properties"].get(name).or(other).ok_or(format!("`{name}` is unknown"))?;
        check(known, field).map_err(|why| format!("`{name}`: {why}"))?;
    }
    Ok(())
}

#[test]
fn a_new_a_missing_or_a_changed_field_is_refused() {
    let refusal = |fields: &str| {
        let text = format!(
            r#"{{"error": {{"code": "a", "fact": "", "cause": null, "steps": [], {fields}}}}}"#
        );
        check(&CONTRACT["failure"], &serde_json::from_str(&text).unwrap()).err().unwrap_or_default()
    };
    assert_eq!(refusal(r#""kind": "usage", "message": """#), "");
    assert_eq!(refusal(r#""kind": "usage""#), "`error`: `message` is missing");
    assert_eq!(refusal(r#""kind": "usage", "message": "", "x": 1"#), "`error`: `x` is unknown");
    assert_eq!(
        refusal(r#""kind": "usage", "message": 1"#),
        "`error`: `message`: 1 is no \"string\""
    );
    assert!(refusal(r#""kind": "odd", "message": """#).starts_with("`error`: `kind`"));
}
