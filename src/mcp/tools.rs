//! The tools of the MCP server: their descriptions, the check of their arguments, and the form of their results.

mod pages;
mod records;

use std::sync::{Arc, Mutex};

use djdns_api::{message_json::MessageJson, text::plain_text::is_bidi_control};
use djdns_base::{
    id::Id,
    key::SecretKey,
    util::{message::Message, mutex::lock},
};
use djdns_client::{Client, ClientError, NoteKind, Result, Ui, session::ClientFactory};
use serde_json::{Map, Value, json};

/// The tools, and what the user allows them.
pub struct Toolbox {
    pub clients: ClientFactory,
    /// The key that signs proposals. Without it, no tool signs anything.
    pub proposer: Option<SecretKey>,
    /// The agent whose messages and tasks the assistant may read. Without one it sends as the user's own agent, and reads no messages.
    pub agent: Option<String>,
    /// The tasks that the assistant has started since the server did.
    pub started_tasks: Mutex<Vec<Id>>,
}

/// A tool.
pub struct Tool {
    pub name: &'static str,
    pub description: &'static str,
    pub effect: ToolEffect,
    pub parameters: &'static [ToolParameter],
    pub run: fn(&mut ToolCall) -> Result<Value>,
}

/// The effect of a tool. An assistant decides by this whether to ask its user first.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ToolEffect {
    Reads,
    /// It sends something to other people, or changes the state of messages and tasks.
    Acts,
    /// It ends something that cannot be resumed.
    Destroys,
    /// It needs [`Toolbox::proposer`].
    Proposes,
}

/// An argument of a tool.
pub struct ToolParameter {
    name: &'static str,
    kind: ToolParameterType,
    is_required: bool,
    description: &'static str,
}

pub enum ToolParameterType {
    Text,
    OneOf(&'static [&'static str]),
    /// A whole number from 0 to this maximum.
    Number(u64),
    Flag,
}

pub const fn required_parameter(
    name: &'static str,
    kind: ToolParameterType,
    description: &'static str,
) -> ToolParameter {
    ToolParameter { name, kind, is_required: true, description }
}

pub const fn optional_parameter(
    name: &'static str,
    kind: ToolParameterType,
    description: &'static str,
) -> ToolParameter {
    ToolParameter { name, kind, is_required: false, description }
}

/// One call of a tool, with checked arguments.
pub struct ToolCall<'a> {
    pub client: Client,
    pub toolbox: &'a Toolbox,
    arguments: &'a Map<String, Value>,
    /// Returns `false` once the assistant has cancelled the call, or has gone.
    pub may_wait: &'a dyn Fn() -> bool,
}

impl<'a> ToolCall<'a> {
    pub fn text_argument(&self, name: &str) -> Option<&'a str> {
        self.arguments.get(name)?.as_str()
    }

    /// An argument that the tool requires.
    pub fn required_argument(&self, name: &str) -> &'a str {
        self.text_argument(name).unwrap_or_default()
    }

    pub fn number_argument(&self, name: &str) -> Option<u64> {
        self.arguments.get(name)?.as_u64()
    }

    pub fn flag_argument(&self, name: &str) -> bool {
        self.arguments.get(name).is_some_and(|value| *value == true)
    }
}

/// Collects the client's warnings for the result.
struct WarningCollector(Arc<Mutex<Vec<(NoteKind, Message)>>>);

impl Ui for WarningCollector {
    fn note(&self, message: &str) {
        self.show(NoteKind::Detail, &message.into());
    }

    fn show(&self, kind: NoteKind, message: &Message) {
        lock(&self.0).push((kind, message.clone()));
    }
}

/// A failed call of a tool.
pub(crate) struct ToolFailure {
    pub text: String,
    /// The code, the fact, the cause and the steps.
    pub data: Value,
}

impl From<ClientError> for ToolFailure {
    fn from(error: ClientError) -> ToolFailure {
        let message = error.message().map_texts(&reveal_hidden_chars);
        ToolFailure {
            text: message.to_text(),
            data: json!(MessageJson::for_error(&error, &message)),
        }
    }
}

/// The notes of a call as text, and its warnings also as data. Both can quote other people.
fn describe_notes(notes: &[(NoteKind, Message)]) -> Value {
    let texts = notes.iter().map(|(kind, note)| format!("{}{}", kind.label(), note.to_text()));
    let warnings = notes.iter().filter(|(kind, _)| *kind == NoteKind::Warning);
    json!({
        "untrusted": Vec::from_iter(texts),
        "untrusted_parts": Vec::from_iter(warnings.map(|(_, warning)| MessageJson::from(warning))),
    })
}

impl Toolbox {
    fn tools(&self) -> impl Iterator<Item = &'static Tool> {
        let may_propose = self.proposer.is_some();
        let all = pages::TOOLS
            .iter()
            .chain(self.clients.features.parts::<dyn ToolFeature>().flat_map(ToolFeature::tools));
        all.filter(move |tool| may_propose || tool.effect != ToolEffect::Proposes)
    }

    /// The descriptions for `tools/list`.
    pub(super) fn describe_tools(&self) -> Value {
        self.tools().map(Tool::describe).collect()
    }

    /// Calls a tool. Returns `None` if there is no such tool.
    pub(super) fn call_tool(
        &self,
        name: &str,
        arguments: &Map<String, Value>,
        may_wait: &dyn Fn() -> bool,
    ) -> Option<Result<Value, ToolFailure>> {
        let tool = self.tools().find(|tool| tool.name == name)?;
        let arguments = &tool.normalize_arguments(arguments.clone());
        let notes = Arc::new(Mutex::new(Vec::new()));
        // Without a daemon a client locks the data directory, so it lives for one call.
        let client = self.clients.create().with_ui(WarningCollector(notes.clone()));
        let mut call = ToolCall { client, toolbox: self, arguments, may_wait };
        let result = tool.validate_arguments(arguments).and_then(|()| (tool.run)(&mut call));
        let notes = lock(&notes).clone();
        Some(result.map_err(ToolFailure::from).map(|mut value| {
            if !notes.is_empty() {
                value["warnings"] = describe_notes(&notes);
            }
            reveal_hidden_chars_in_json(&mut value);
            value
        }))
    }
}

impl Tool {
    fn describe(&self) -> Value {
        let property = |parameter: &ToolParameter| {
            let mut schema = match parameter.kind {
                ToolParameterType::Text => json!({ "type": "string" }),
                ToolParameterType::OneOf(words) => json!({ "type": "string", "enum": words }),
                ToolParameterType::Number(most) => {
                    json!({ "type": "integer", "minimum": 0, "maximum": most })
                }
                ToolParameterType::Flag => json!({ "type": "boolean" }),
            };
            schema["description"] = parameter.description.into();
            (parameter.name.to_owned(), schema)
        };
        let properties: Map<String, Value> = self.parameters.iter().map(property).collect();
        let required = self.parameters.iter().filter(|parameter| parameter.is_required);
        json!({
            "name": self.name,
            "description": self.description,
            "inputSchema": {
                "type": "object",
                "properties": properties,
                "required": required.map(|parameter| parameter.name).collect::<Vec<_>>(),
                "additionalProperties": false,
            },
            "annotations": {
                "readOnlyHint": self.effect == ToolEffect::Reads,
                "destructiveHint": self.effect == ToolEffect::Destroys,
                "openWorldHint": true,
            },
        })
    }

    /// Reads arguments as assistants write them: `""` for an omitted argument, and `0.0` or `"0"` for an integer.
    fn normalize_arguments(&self, mut arguments: Map<String, Value>) -> Map<String, Value> {
        for ToolParameter { name, kind, is_required, .. } in self.parameters {
            let Some(value) = arguments.get_mut(*name) else { continue };
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            let meant = match kind {
                _ if text.is_empty() && !is_required => Some(Value::Null),
                ToolParameterType::Number(_) => {
                    text.strip_suffix(".0").unwrap_or(&text).parse::<u64>().ok().map(Value::from)
                }
                ToolParameterType::Flag => text.parse::<bool>().ok().map(Value::from),
                ToolParameterType::Text | ToolParameterType::OneOf(_) => None,
            };
            if let Some(meant) = meant {
                *value = meant;
            }
        }
        arguments
    }

    /// Checks arguments against the schema of [`Tool::describe`]. `null` counts as left out.
    fn validate_arguments(&self, arguments: &Map<String, Value>) -> Result<()> {
        let names: Vec<&str> = self.parameters.iter().map(|parameter| parameter.name).collect();
        if let Some(name) = arguments.keys().find(|name| !names.contains(&name.as_str())) {
            let known = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
            return Err(ClientError::invalid(format!(
                "{} has no argument `{name}`. Its arguments: {known}",
                self.name
            )));
        }
        for ToolParameter { name, kind, is_required, .. } in self.parameters {
            let value = arguments.get(*name).unwrap_or(&Value::Null);
            let expected = match kind {
                _ if value.is_null() && !is_required => continue,
                ToolParameterType::Text if !value.is_string() => "a string".to_owned(),
                ToolParameterType::OneOf(words) if !words.iter().any(|word| value == word) => {
                    format!("one of {}", words.join(", "))
                }
                ToolParameterType::Number(most)
                    if value.as_u64().is_none_or(|number| number > *most) =>
                {
                    format!("a whole number from 0 to {most}")
                }
                ToolParameterType::Flag if !value.is_boolean() => "true or false".to_owned(),
                _ => continue,
            };
            return Err(ClientError::invalid(format!("the argument `{name}` must be {expected}")));
        }
        Ok(())
    }
}

fn reveal_hidden_chars_in_json(value: &mut Value) {
    match value {
        Value::String(text) => *text = reveal_hidden_chars(text),
        Value::Array(values) => values.iter_mut().for_each(reveal_hidden_chars_in_json),
        Value::Object(fields) => fields.values_mut().for_each(reveal_hidden_chars_in_json),
        _ => {}
    }
}

/// Replaces the characters that an assistant would read but its user cannot see: controls, bidi marks, zero-width spaces
/// and operators, Unicode tags and the supplementary variation selectors. Scripts and emoji need the joiners.
fn reveal_hidden_chars(text: &str) -> String {
    let is_hidden = |c: char| {
        c.is_control() && !matches!(c, '\n' | '\r' | '\t')
            || is_bidi_control(c)
            || matches!(c, '\u{200b}' | '\u{2060}'..='\u{2064}' | '\u{e0000}'..='\u{e01ef}')
    };
    text.replace(is_hidden, "\u{fffd}")
}

/// The part of a feature in `djdns mcp`.
pub trait ToolFeature: Sync {
    fn tools(&self) -> &'static [Tool];
}
