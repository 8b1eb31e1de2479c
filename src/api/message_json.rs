//! A message as data, for `--json` and for MCP.

use djdns_base::util::message::Message;
use schemars::JsonSchema;
use serde::Serialize;

use crate::error::client::{ClientError, ErrorKind};

/// A failure or a warning.
#[derive(Debug, Serialize, JsonSchema)]
pub struct MessageJson {
    /// A word such as `no-daemon`. Every failure has one. [Run commands from a script](scripts.md#read-a-failure) lists them.
    code: Option<String>,
    #[serde(flatten)]
    parts: MessagePartsJson,
}

/// The parts of a failure, a warning or a problem.
#[derive(Debug, Serialize, JsonSchema)]
pub struct MessagePartsJson {
    /// What has happened.
    fact: String,
    /// Why, and with what consequences. It may have several lines.
    cause: Option<String>,
    /// What the user can do, in order.
    steps: Vec<StepJson>,
}

/// One thing that the user can do.
#[derive(Debug, Serialize, JsonSchema)]
pub struct StepJson {
    /// The step as a sentence.
    text: String,
    /// The first command in the sentence. A word in capitals, such as `FILE`, has to be replaced.
    command: Option<String>,
}

impl From<&Message> for MessagePartsJson {
    fn from(message: &Message) -> MessagePartsJson {
        let causes: Vec<&str> = message.causes().collect();
        let steps = message.steps().map(|step| StepJson {
            text: step.to_text(),
            command: step.command().map(str::to_owned),
        });
        MessagePartsJson {
            fact: message.fact.clone(),
            cause: (!causes.is_empty()).then(|| causes.join("\n")),
            // A step without words is a button of the console.
            steps: steps.filter(|step| !step.text.is_empty()).collect(),
        }
    }
}

impl From<&Message> for MessageJson {
    fn from(message: &Message) -> MessageJson {
        MessageJson { code: message.code().map(str::to_owned), parts: message.into() }
    }
}

impl MessageJson {
    /// `message` is the message of `error`, as the face shows it. Without a code of its own, it gets the code of the error's class.
    pub fn for_error(error: &ClientError, message: &Message) -> MessageJson {
        let class = match (error.variant(), error.kind()) {
            (ClientError::NoConsent { .. }, _) => "no-consent",
            (_, ErrorKind::InvalidInput) => "usage",
            (_, ErrorKind::NotFound) => "not-found",
            (_, ErrorKind::Unreachable) => "unreachable",
            (_, ErrorKind::Refused | ErrorKind::Cancelled) => "refused",
        };
        MessageJson {
            code: Some(message.code().unwrap_or(class).to_owned()),
            parts: message.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::util::message::{message, step};
    use serde_json::json;

    use super::*;

    #[test]
    fn a_documented_variant_keeps_its_text_and_the_faces_get_its_steps() {
        let said = message!("bad name"; "It is empty").step(step!("See "["djdns names"]));
        let error = ClientError::invalid(said);
        assert_eq!(
            json!(MessageJson::for_error(&error, &error.message())),
            json!({
                "code": "usage",
                "fact": "bad name",
                "cause": "It is empty",
                "steps": [{ "text": "See `djdns names`", "command": "djdns names" }],
            })
        );

        let text = "bad name\nIt is empty\nSee `djdns names`";
        assert!(matches!(error.into_variant(), ClientError::InvalidInput(said) if said == text));
    }
}
