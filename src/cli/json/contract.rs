//! What each command prints with `--json`, and the JSON of failures.
//!
//! A command declares its types with `#[command(add = prints::<T>())]`. `djdns commands --json` lists their schemas, from which the
//! manual's page is generated.

use clap::{Command, builder::CommandExt};
use djdns_api::message_json::MessageJson;
use djdns_client::{ClientError, ErrorKind};
use schemars::{JsonSchema, Schema, SchemaGenerator, generate::SchemaSettings};
use serde::Serialize;
use serde_json::{Map, Value};

use crate::output;

/// The values that a command can print.
#[derive(Clone, Debug, Default)]
pub struct JsonOutput {
    shapes: Vec<Shape>,
    note: Option<&'static str>,
}

#[derive(Clone, Debug)]
struct Shape {
    when: Option<&'static str>,
    describe: fn(&mut SchemaGenerator) -> Schema,
}

impl CommandExt for JsonOutput {}

/// The usual result of a command.
pub fn prints<T: JsonSchema>() -> JsonOutput {
    JsonOutput {
        shapes: vec![Shape { when: None, describe: SchemaGenerator::subschema_for::<T> }],
        note: None,
    }
}

/// A command that prints JSON only if it fails. `note` says what it prints otherwise.
pub fn prints_no_json(note: &'static str) -> JsonOutput {
    JsonOutput { shapes: Vec::new(), note: Some(note) }
}

impl JsonOutput {
    /// Another result, and when it is printed.
    pub fn or<T: JsonSchema>(mut self, when: &'static str) -> JsonOutput {
        self.shapes.push(Shape { when: Some(when), describe: SchemaGenerator::subschema_for::<T> });
        self
    }

    /// For a command that runs on, and prints a value for each event.
    pub fn on_each_line(self) -> JsonOutput {
        self.with_note("one on each line")
    }

    pub fn with_note(self, note: &'static str) -> JsonOutput {
        JsonOutput { note: Some(note), ..self }
    }
}

/// All commands with their JSON.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ContractJson {
    commands: Vec<CommandJson>,
    /// The schema of a failure.
    failure: Schema,
    /// The schema of the field `warnings`, which any printed object can have.
    warning_list: Schema,
    /// The schemas to which the others refer (JSON Schema 2020-12).
    #[serde(rename = "$defs")]
    definitions: Map<String, Value>,
}

#[derive(Serialize, JsonSchema)]
struct CommandJson {
    /// Its words after `djdns`.
    name: String,
    summary: String,
    results: Vec<ResultJson>,
    note: Option<&'static str>,
}

#[derive(Serialize, JsonSchema)]
struct ResultJson {
    /// `null` for the usual result.
    when: Option<&'static str>,
    schema: Schema,
}

/// What a command prints if it fails without a result.
#[derive(Serialize, JsonSchema)]
pub(crate) struct FailureJson {
    error: ErrorJson,
}

#[derive(Serialize, JsonSchema)]
struct ErrorJson {
    kind: FailureKindJson,
    /// As on standard error. It may change between versions.
    message: String,
    #[serde(flatten)]
    parts: MessageJson,
}

/// Later versions may add kinds.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum FailureKindJson {
    /// The command was refused, or has failed. Exit code 1.
    Refused,
    /// The step needs `--yes`, or the option that the message names. Exit code 1.
    NoConsent,
    /// The arguments are wrong. Exit code 2.
    Usage,
    /// Exit code 3.
    NotFound,
    /// The command needs the daemon, which does not run. Exit code 4.
    NoDaemon,
    /// A peer or the daemon cannot be reached. Exit code 4.
    Unreachable,
}

impl From<&ClientError> for FailureJson {
    fn from(error: &ClientError) -> FailureJson {
        use ClientError::*;
        let kind = match (error.variant(), error.kind()) {
            (
                NoConsent { .. }
                | OnlyCopy { .. }
                | WouldReplacePage { .. }
                | WouldReplacePublicNames { .. },
                _,
            ) => FailureKindJson::NoConsent,
            (NoDaemon { .. }, _) => FailureKindJson::NoDaemon,
            (_, ErrorKind::InvalidInput) => FailureKindJson::Usage,
            (_, ErrorKind::NotFound) => FailureKindJson::NotFound,
            (_, ErrorKind::Unreachable) => FailureKindJson::Unreachable,
            (_, ErrorKind::Refused | ErrorKind::Cancelled) => FailureKindJson::Refused,
        };
        let message = output::describe_error(error);
        let parts = MessageJson::for_error(error, &message);
        FailureJson { error: ErrorJson { kind, message: message.to_text(), parts } }
    }
}

/// The commands that help lists, with their schemas.
pub(crate) fn describe_commands(program: &Command) -> ContractJson {
    let mut generator = SchemaSettings::draft2020_12().for_serialize().into_generator();
    let mut commands = Vec::new();
    collect_commands(program, "", &mut generator, &mut commands);

    let failure = generator.subschema_for::<FailureJson>();
    let warning_list = generator.subschema_for::<Vec<MessageJson>>();
    ContractJson { commands, failure, warning_list, definitions: generator.take_definitions(true) }
}

fn collect_commands(
    parent: &Command,
    above: &str,
    generator: &mut SchemaGenerator,
    found: &mut Vec<CommandJson>,
) {
    for command in parent.get_subcommands().filter(|command| !command.is_hide_set()) {
        let name = format!("{above}{}", command.get_name());
        if let Some(JsonOutput { shapes, note }) = command.get() {
            let results = shapes
                .iter()
                .map(|shape| ResultJson { when: shape.when, schema: (shape.describe)(generator) });
            let summary = command.get_about().map_or_default(ToString::to_string);
            found.push(CommandJson {
                name: name.clone(),
                summary,
                results: results.collect(),
                note: *note,
            });
        }
        collect_commands(command, &(name + " "), generator, found);
    }
}
