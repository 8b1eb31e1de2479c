//! The page of JSON, from the schemas that `djdns commands --json` prints.

use serde_json::Value;

use super::{
    markdown::{escape_text, render_table, wrap_text},
    run_command,
};
use crate::support::daemon::Home;

const INTRODUCTION: &str = "\
# JSON

This page has what each command prints with `--json`. `djdns commands --json` prints the same as JSON Schema.
[Run commands from a script](scripts.md) has the rules for exit codes and consent.

Fields keep their names and types. Later versions may add fields and values, so ignore those that you do not know. The names of the types
on this page may change, and so may every sentence. Times are seconds since 1970 (UTC). A field with `?` may be absent.

";

/// The commands with their schemas.
pub fn read_contract() -> Value {
    serde_json::from_str(&run_command(&Home::new(), &["commands", "--json"])).expect("it is JSON")
}

pub fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub fn render_page() -> String {
    let contract = read_contract();
    let failure = render_type(&contract["failure"]);
    let warnings = render_type(&contract["warning_list"]);
    let mut page = format!(
        "{INTRODUCTION}A command that fails prints {failure}, unless it has a result to print.\n\
         If a command has warned before it prints an object, the object also has the field `warnings`: a {warnings}.\n\n## Commands\n\n"
    );

    let mut commands = Vec::from_iter(list(&contract["commands"]));
    commands.sort_by_key(|command| text(&command["name"]));
    page += &render_table(["command", "prints"], commands.into_iter().map(render_command));

    page += "## Types\n\n";
    for (name, schema) in contract["$defs"].as_object().expect("there are definitions") {
        page += &format!("### {}\n\n{}", format_title(name), render_definition(schema));
    }
    page
}

fn render_command(command: &Value) -> [String; 2] {
    let result = |result: &Value| {
        format!("{} {}", render_type(&result["schema"]), escape_text(text(&result["when"])))
    };
    let mut results = Vec::from_iter(
        list(&command["results"]).iter().map(|one| result(one).trim_end().to_owned()),
    );
    results.extend(command["note"].as_str().map(escape_text));
    [format!("`{}`", text(&command["name"])), results.join("; ")]
}

fn format_title(name: &str) -> String {
    // A name that two types have ends in a number.
    name.replace("Json", "Output")
}

fn render_definition(schema: &Value) -> String {
    let description = render_description(schema);
    let mut out = if description.is_empty() { description } else { wrap_text(&description) + "\n" };

    if let Some(fields) = schema["properties"].as_object() {
        let row = |(name, field): (&String, &Value)| {
            let mark =
                if list(&schema["required"]).iter().any(|other| other == name) { "" } else { "?" };
            [format!("`{name}`{mark}"), render_type(field), render_description(field)]
        };
        out += &render_table(["field", "type", "meaning"], fields.iter().map(row));
    }

    let forms = Vec::from_iter(list_alternatives(schema));
    if !forms.is_empty() {
        let rows = forms.into_iter().map(|form| [render_type(form), render_description(form)]);
        out += &render_table(["one of", "meaning"], rows);
    } else if schema["properties"].is_null() {
        out += &(wrap_text(&format!("Its value: {}.", render_type(schema))) + "\n");
    }
    out
}

pub fn list_alternatives(schema: &Value) -> impl Iterator<Item = &Value> {
    list(&schema["anyOf"]).iter().chain(list(&schema["oneOf"]))
}

fn render_type(schema: &Value) -> String {
    let join =
        |parts: &mut dyn Iterator<Item = String>, separator| Vec::from_iter(parts).join(separator);
    if let Some((_, name)) = text(&schema["$ref"]).rsplit_once('/') {
        let title = format_title(name);
        return format!("[{title}](#{})", title.to_lowercase());
    }
    if let Some(value) = schema.get("const") {
        return format!("`{value}`");
    }
    if let Some(values) = schema["enum"].as_array() {
        return join(&mut values.iter().map(|value| format!("`{value}`")), " or ");
    }
    if list_alternatives(schema).next().is_some() {
        return join(&mut list_alternatives(schema).map(render_type), " or ");
    }

    let render = |kind: &Value| match (text(kind), schema["properties"].as_object()) {
        ("array", _) if schema["prefixItems"].is_array() => {
            format!(
                "\\[{}\\]",
                join(&mut list(&schema["prefixItems"]).iter().map(render_type), ", ")
            )
        }
        ("array", _) => format!("list of {}", render_type(&schema["items"])),
        ("object", Some(fields)) => {
            let mut fields =
                fields.iter().map(|(name, field)| format!("`{name}`: {}", render_type(field)));
            format!("{{{}}}", join(&mut fields, ", "))
        }
        ("object", None) => {
            format!("object with values of {}", render_type(&schema["additionalProperties"]))
        }
        ("null", _) => "`null`".to_owned(),
        ("", _) => "any value".to_owned(),
        (word, _) => word.to_owned(),
    };
    match schema["type"].as_array() {
        Some(kinds) => join(&mut kinds.iter().map(render), " or "),
        None => render(&schema["type"]),
    }
}

/// A comment of the source, without its links and its rules of the protocol.
fn render_description(schema: &Value) -> String {
    let paragraph = text(&schema["description"]).split("\n\n").next().unwrap_or_default();
    let mut rest = paragraph
        .replace('\n', " ")
        .replace("[`", "`")
        .replace("`]", "`")
        .replace("`None`", "`null`");
    if rest.starts_with("The JSON output") {
        return String::new();
    }

    let mut kept = String::new();
    while let Some((before, (inside, after))) =
        rest.split_once('(').and_then(|(before, open)| Some((before, open.split_once(')')?)))
    {
        let is_rule = inside.contains(|letter: char| letter.is_ascii_digit())
            && inside.starts_with(char::is_uppercase)
            && inside.len() < 12
            && !inside.starts_with("RFC");
        kept += &if is_rule || inside.contains("::") {
            before.trim_end().to_owned()
        } else {
            format!("{before}({inside})")
        };
        rest = after.to_owned();
    }
    escape_text(&(kept + &rest))
}
