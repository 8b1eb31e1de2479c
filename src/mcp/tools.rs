//! The tools of the MCP server: their descriptions, the check of their arguments, and the form of their results.

mod pages;
mod records;

use std::sync::{Arc, Mutex};

use serde_json::{Map, Value, json};

use crate::{
    client::{Client, ClientError, Options, Result, Ui},
    hooks::Features,
    key::SecretKey,
    text::plain_text::is_bidi_control,
    util::mutex::lock,
};

/// The tools, and what the user allows them.
pub(crate) struct Toolbox {
    pub options: Options,
    /// The key that signs proposals. Without it, no tool signs anything.
    pub proposer: Option<SecretKey>,
    /// The agent that sends messages and gives tasks. Default: the user's own agent.
    pub agent: Option<String>,
}

/// A tool.
pub(crate) struct Tool {
    pub(crate) name: &'static str,
    pub(crate) description: &'static str,
    pub(crate) effect: Effect,
    pub(crate) parameters: &'static [Parameter],
    pub(crate) run: fn(&mut Call) -> Result<Value>,
}

/// The effect of a tool. An assistant decides by this whether to ask its user first.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    Reads,
    /// It sends something to other people, or changes the state of messages and tasks.
    Acts,
    /// It ends something that cannot be resumed.
    Destroys,
    /// It needs [`Toolbox::proposer`].
    Proposes,
}

/// An argument of a tool.
pub(crate) struct Parameter {
    name: &'static str,
    kind: Kind,
    is_required: bool,
    description: &'static str,
}

pub(crate) enum Kind {
    Text,
    OneOf(&'static [&'static str]),
    /// A whole number from 0 to this maximum.
    Number(u64),
    Flag,
}

pub(crate) const fn required(
    name: &'static str,
    kind: Kind,
    description: &'static str,
) -> Parameter {
    Parameter { name, kind, is_required: true, description }
}

pub(crate) const fn optional(
    name: &'static str,
    kind: Kind,
    description: &'static str,
) -> Parameter {
    Parameter { name, kind, is_required: false, description }
}

/// One call of a tool, with checked arguments.
pub(crate) struct Call<'a> {
    pub(crate) client: Client,
    pub(crate) toolbox: &'a Toolbox,
    arguments: &'a Map<String, Value>,
    /// Returns `false` once the assistant has cancelled the call, or has gone.
    pub(crate) may_wait: &'a dyn Fn() -> bool,
}

impl<'a> Call<'a> {
    pub(crate) fn text(&self, name: &str) -> Option<&'a str> {
        self.arguments.get(name)?.as_str()
    }

    /// An argument that the tool requires.
    pub(crate) fn given(&self, name: &str) -> &'a str {
        self.text(name).unwrap_or_default()
    }

    pub(crate) fn number(&self, name: &str) -> Option<u64> {
        self.arguments.get(name)?.as_u64()
    }

    pub(crate) fn flag(&self, name: &str) -> bool {
        self.arguments.get(name).is_some_and(|value| *value == true)
    }
}

/// Collects the client's warnings for the result.
struct Notes(Arc<Mutex<Vec<String>>>);

impl Ui for Notes {
    fn note(&self, message: &str) {
        lock(&self.0).push(message.to_owned());
    }
}

impl Toolbox {
    fn tools(&self) -> impl Iterator<Item = &'static Tool> {
        let may_propose = self.proposer.is_some();
        let all = pages::TOOLS.iter().chain(Features::TOOLS.iter().copied().flatten());
        all.filter(move |tool| may_propose || tool.effect != Effect::Proposes)
    }

    /// The descriptions for `tools/list`.
    pub(super) fn list(&self) -> Value {
        self.tools().map(Tool::describe).collect()
    }

    /// Calls a tool. Returns `None` if there is no such tool.
    pub(super) fn call(
        &self,
        name: &str,
        arguments: &Map<String, Value>,
        may_wait: &dyn Fn() -> bool,
    ) -> Option<std::result::Result<Value, String>> {
        let tool = self.tools().find(|tool| tool.name == name)?;
        let arguments = &tool.normalize(arguments.clone());
        let notes: Arc<Mutex<Vec<String>>> = Arc::default();
        // Without a daemon a client locks the data directory, so it lives for one call.
        let client = Client::new(self.options.clone()).with_ui(Notes(notes.clone()));
        let mut call = Call { client, toolbox: self, arguments, may_wait };
        let result = tool.check(arguments).and_then(|()| (tool.run)(&mut call));
        let notes = lock(&notes).clone();
        Some(result.map_err(|error| visible(&error.to_string())).map(|mut value| {
            if !notes.is_empty() {
                value["warnings"] = json!({ "untrusted": notes });
            }
            make_visible(&mut value);
            value
        }))
    }
}

impl Tool {
    fn describe(&self) -> Value {
        let property = |parameter: &Parameter| {
            let mut schema = match parameter.kind {
                Kind::Text => json!({ "type": "string" }),
                Kind::OneOf(words) => json!({ "type": "string", "enum": words }),
                Kind::Number(most) => json!({ "type": "integer", "minimum": 0, "maximum": most }),
                Kind::Flag => json!({ "type": "boolean" }),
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
                "readOnlyHint": self.effect == Effect::Reads,
                "destructiveHint": self.effect == Effect::Destroys,
                "openWorldHint": true,
            },
        })
    }

    /// Reads arguments as assistants write them: `""` for an omitted argument, and `0.0` or `"0"` for an integer.
    fn normalize(&self, mut arguments: Map<String, Value>) -> Map<String, Value> {
        for Parameter { name, kind, is_required, .. } in self.parameters {
            let Some(value) = arguments.get_mut(*name) else { continue };
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            let meant = match kind {
                _ if text.is_empty() && !is_required => Some(Value::Null),
                Kind::Number(_) => {
                    text.strip_suffix(".0").unwrap_or(&text).parse::<u64>().ok().map(Value::from)
                }
                Kind::Flag => text.parse::<bool>().ok().map(Value::from),
                Kind::Text | Kind::OneOf(_) => None,
            };
            if let Some(meant) = meant {
                *value = meant;
            }
        }
        arguments
    }

    /// Checks arguments against the schema of [`Tool::describe`]. `null` counts as left out.
    fn check(&self, arguments: &Map<String, Value>) -> Result<()> {
        let names: Vec<&str> = self.parameters.iter().map(|parameter| parameter.name).collect();
        if let Some(name) = arguments.keys().find(|name| !names.contains(&name.as_str())) {
            let known = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
            return Err(ClientError::invalid(format!(
                "{} has no argument `{name}`. Its arguments: {known}",
                self.name
            )));
        }
        for Parameter { name, kind, is_required, .. } in self.parameters {
            let value = arguments.get(*name).unwrap_or(&Value::Null);
            let expected = match kind {
                _ if value.is_null() && !is_required => continue,
                Kind::Text if !value.is_string() => "a string".to_owned(),
                Kind::OneOf(words) if !words.iter().any(|word| value == word) => {
                    format!("one of {}", words.join(", "))
                }
                Kind::Number(most) if value.as_u64().is_none_or(|number| number > *most) => {
                    format!("a whole number from 0 to {most}")
                }
                Kind::Flag if !value.is_boolean() => "true or false".to_owned(),
                _ => continue,
            };
            return Err(ClientError::invalid(format!("the argument `{name}` must be {expected}")));
        }
        Ok(())
    }
}

fn make_visible(value: &mut Value) {
    match value {
        Value::String(text) => *text = visible(text),
        Value::Array(values) => values.iter_mut().for_each(make_visible),
        Value::Object(fields) => fields.values_mut().for_each(make_visible),
        _ => {}
    }
}

/// Replaces the characters that an assistant would read but its user cannot see: controls, bidi marks, zero-width spaces
/// and operators, Unicode tags and the supplementary variation selectors. Scripts and emoji need the joiners.
fn visible(text: &str) -> String {
    let is_hidden = |c: char| {
        c.is_control() && !matches!(c, '\n' | '\r' | '\t')
            || is_bidi_control(c)
            || matches!(c, '\u{200b}' | '\u{2060}'..='\u{2064}' | '\u{e0000}'..='\u{e01ef}')
    };
    text.replace(is_hidden, "\u{fffd}")
}

/// What `djdns mcp` needs from features.
pub(crate) trait ToolHooks {
    /// The tools of each feature.
    const TOOLS: &[&[Tool]];
}
