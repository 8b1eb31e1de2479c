//! Compares what two programs print about the same machine, if `DJDNS_COMPARED_PROGRAM` names the second program.

use std::{collections::BTreeSet, path::PathBuf, process::Output};

use serde_json::Value;

use crate::{changes::club::Club, support::daemon::program};

pub fn compared_program() -> Option<PathBuf> {
    std::env::var_os("DJDNS_COMPARED_PROGRAM").map(PathBuf::from)
}

/// The commands that only read, as text and as JSON.
pub fn list_reports(keys: &[&str], ids: &[&str], names: &BTreeSet<&str>) -> Vec<String> {
    let mut lines = Vec::from(
        [
            "status",
            "proposals ourclub",
            "proposals ourclub --all",
            "requests ourclub",
            "request status",
            "page history ourclub",
            "audit ourclub --format table",
            "names ourclub",
        ]
        .map(String::from),
    );
    lines.extend(keys.iter().map(|key| format!("inbox --as {key}")));
    lines.extend(ids.iter().map(|id| format!("proposals ourclub {id}")));
    lines.extend(names.iter().map(|name| format!("page history ourclub --name {name}")));

    let json = lines.iter().map(|line| line.replace(" --format table", "") + " --json");
    json.chain(lines.iter().cloned()).collect()
}

/// Describes each command whose result differs. `-` marks the compared program, and `+` the tested one.
pub fn find_differences(club: &Club, machine: &str, lines: &[String]) -> Vec<String> {
    let Some(compared) = compared_program() else { return Vec::new() };
    let results = club.run_on_copies(&[compared, program()], machine, lines);

    let mut differences = Vec::new();
    for ((line, old), new) in lines.iter().zip(&results[0]).zip(&results[1]) {
        let old = list_facts(old);
        let new = list_facts(new);
        if old == new {
            continue;
        }

        let mut found = format!("djdns --data-dir {machine} {line}");
        let mut is_only_order = true;
        for (sign, own, other) in [("-", &old, &new), ("+", &new, &old)] {
            let mut other = other.clone();
            for fact in own {
                if let Some(place) = other.iter().position(|it| it == fact) {
                    other.remove(place);
                } else {
                    found += &format!("\n{sign} {fact}");
                    is_only_order = false;
                }
            }
        }
        if is_only_order {
            found += &format!("\n- {}\n+ {}", old.join("\n- "), new.join("\n+ "));
        }
        differences.push(found);
    }
    differences
}

/// The exit code and the printed lines. A line of JSON becomes one line for each of its values.
fn list_facts(output: &Output) -> Vec<String> {
    let mut facts = vec![output.status.to_string()];
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        match serde_json::from_str(line) {
            Ok(value) => list_values("", &value, &mut facts),
            Err(_) => facts.push(line.to_owned()),
        }
    }
    let errors = String::from_utf8_lossy(&output.stderr);
    facts.extend(errors.lines().map(|line| format!("stderr: {line}")));
    facts
}

fn list_values(path: &str, value: &Value, facts: &mut Vec<String>) {
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            for (name, field) in fields {
                list_values(&format!("{path}.{name}"), field, facts);
            }
        }
        Value::Array(items) if !items.is_empty() => {
            for (place, item) in items.iter().enumerate() {
                list_values(&format!("{path}[{place}]"), item, facts);
            }
        }
        _ => facts.push(format!("{path} = {value}")),
    }
}
