//! A problem as data, for `status --json`, `/health` and MCP.

use djdns_base::util::people::DisplayNames;
use schemars::JsonSchema;
use serde::Serialize;

use super::summarize_health;
use crate::{message_json::MessagePartsJson, problem::Problem, status::NodeStatus};

/// The response of `/health`.
#[derive(Serialize)]
pub struct HealthJson {
    health: String,
    resolves: bool,
    /// `None` for a reader who may not learn page ids.
    problems: Option<Vec<ProblemJson>>,
}

impl HealthJson {
    pub fn new(status: &NodeStatus, has_details: bool) -> HealthJson {
        HealthJson {
            health: summarize_health(&status.problems),
            resolves: status.resolves,
            problems: has_details.then(|| status.problems.iter().map(ProblemJson::from).collect()),
        }
    }
}

#[derive(Serialize, JsonSchema)]
pub struct ProblemJson {
    /// Stays the same in later versions. [Problems](problems.md) has a heading for each code.
    code: String,
    /// `error`, `warning` or `info`.
    severity: &'static str,
    area: &'static str,
    message: String,
    /// The command to try first.
    remedy: Option<String>,
    #[serde(flatten)]
    parts: MessagePartsJson,
}

impl From<&Problem> for ProblemJson {
    fn from(problem: &Problem) -> ProblemJson {
        let message = problem.message(&DisplayNames::unnamed());
        ProblemJson {
            code: message.code().unwrap_or_default().to_owned(),
            severity: problem.severity.as_str(),
            area: problem.area().as_str(),
            message: message.to_text(),
            remedy: problem.remedy.as_ref().map(ToString::to_string),
            parts: MessagePartsJson::from(&message),
        }
    }
}
