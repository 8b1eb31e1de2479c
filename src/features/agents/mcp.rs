//! Tools that find agents, exchange messages with them, and give them tasks.
//!
//! No tool reads or writes a file: inputs and results are part of the messages.
//!
//! Messages and results come in parts of about 20 kB, because common assistants refuse a result of more than 25,000 tokens. Text from
//! other people is in fields named `untrusted`.

use std::{
    io::{self, Write},
    time::Duration,
};

use data_encoding::BASE64;
use djdns_base::{
    time::date,
    util::{
        message::{message, step},
        mutex::lock,
    },
};
use djdns_client::{ClientError, Result};
use djdns_mcp::{
    limits::{MCP_RESULT_BYTES_MAX, MCP_ROWS_MAX},
    tools::{
        Tool, ToolCall, ToolEffect, ToolParameter, ToolParameterType, optional_parameter,
        required_parameter,
    },
};
use djdns_os::clock;
use serde_json::{Value, json};

use super::{
    client::{
        messages::DeliveryState,
        tasks::{Task, TaskInput, TaskOptions, TaskStatus},
    },
    limits::{MCP_WAIT_DEFAULT, MCP_WAIT_MAX, MESSAGE_LIFE},
};
use crate::client::{
    list_agents,
    messages::read_messages_up_to,
    tasks::{list_tasks, read_task, write_task_result},
};

const TASK_ID_PARAMETER: ToolParameter =
    required_parameter("id", ToolParameterType::Text, "The task's id");
const WAIT_PARAMETER: ToolParameter = optional_parameter(
    "wait_seconds",
    ToolParameterType::Number(MCP_WAIT_MAX.as_secs()),
    "How long to wait for the task's end. Default: 20",
);
const ENCODINGS: ToolParameterType = ToolParameterType::OneOf(&["text", "base64"]);
/// Interval at which a task is polled (choice).
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(crate) const TOOLS: &[Tool] = &[
    Tool {
        name: "find_agents",
        description: "List the agents in the pages on this machine, with their capabilities. An agent with the capability \
            `message` is a person's mailbox. `is_trusted` says whether an agent belongs to the user or to a member of the user's clubs.",
        effect: ToolEffect::Reads,
        parameters: &[optional_parameter(
            "capability",
            ToolParameterType::Text,
            "List only the agents with this capability",
        )],
        run: find_agents,
    },
    Tool {
        name: "send_message",
        description: "Send an encrypted message from the user to an agent. It waits for 14 days if the receiver is offline.",
        effect: ToolEffect::Acts,
        parameters: &[
            required_parameter("to", ToolParameterType::Text, "The agent's name or key"),
            required_parameter("text", ToolParameterType::Text, "The message, at most 16 KiB"),
        ],
        run: send_message,
    },
    Tool {
        name: "read_messages",
        description: "Read the unread messages in the mailbox that the user has given you, and mark them as read. Call again while `unread` is above 0.",
        effect: ToolEffect::Acts,
        parameters: &[optional_parameter(
            "include_read",
            ToolParameterType::Flag,
            "Also return the newest messages that were read before",
        )],
        run: read_messages,
    },
    Tool {
        name: "start_task",
        description: "Give a task to an agent with a capability. The input leaves this machine: the agent's owner can read \
            it. Returns the result, or the state `in_progress` with an id for get_task.",
        effect: ToolEffect::Acts,
        parameters: &[
            required_parameter(
                "capability",
                ToolParameterType::Text,
                "A capability from find_agents",
            ),
            optional_parameter(
                "input",
                ToolParameterType::Text,
                "The standard input of the agent's program",
            ),
            optional_parameter(
                "input_encoding",
                ENCODINGS,
                "The encoding of `input`. Default: text",
            ),
            optional_parameter(
                "to",
                ToolParameterType::Text,
                "The name or key of the agent. Name one that is not `is_trusted` only if the user has chosen it. Default: any \
                 trusted agent with the capability",
            ),
            optional_parameter(
                "deadline_seconds",
                ToolParameterType::Number(MESSAGE_LIFE.as_secs()),
                "The time after which the task fails. Default: 3600",
            ),
            WAIT_PARAMETER,
        ],
        run: start_task,
    },
    Tool {
        name: "get_task",
        description: "Get the state of a task, and its result. A long result comes in parts: pass `next_offset` as `offset`.",
        effect: ToolEffect::Reads,
        parameters: &[
            TASK_ID_PARAMETER,
            WAIT_PARAMETER,
            optional_parameter(
                "offset",
                ToolParameterType::Number(u32::MAX as u64),
                "The first byte of the result to return",
            ),
            optional_parameter(
                "encoding",
                ENCODINGS,
                "base64 returns the exact bytes. Default: text, if the result is UTF-8",
            ),
        ],
        run: get_task,
    },
    Tool {
        name: "list_tasks",
        description: "List the tasks that you gave to agents, newest first.",
        effect: ToolEffect::Reads,
        parameters: &[],
        run: report_tasks,
    },
    Tool {
        name: "cancel_task",
        description: "Cancel a task that you gave to an agent.",
        effect: ToolEffect::Destroys,
        parameters: &[TASK_ID_PARAMETER],
        run: cancel_task,
    },
];

fn find_agents(call: &mut ToolCall) -> Result<Value> {
    let capability = call.text_argument("capability");
    let offers = crate::client::find_agents(&mut call.client, capability)?;
    call.client.report_omitted_pages()?;
    let agents = offers.iter().take(MCP_ROWS_MAX).map(|offer| {
        json!({
            "name": offer.name,
            "key": offer.key.to_string(),
            "is_on_this_machine": offer.is_own,
            "is_trusted": offer.is_trusted,
            "untrusted": { "capabilities": offer.capabilities, "description": offer.description },
        })
    });
    Ok(json!({ "agents": agents.collect::<Vec<_>>(), "total": offers.len() }))
}

fn send_message(call: &mut ToolCall) -> Result<Value> {
    let to = call.required_argument("to");
    let text = call.required_argument("text");
    let from = call.toolbox.agent.as_deref();
    let delivery = crate::client::messages::send_message(&mut call.client, to, text, from)?;
    let state = match delivery.state {
        DeliveryState::Delivered => "delivered",
        DeliveryState::Stored => "stored",
        DeliveryState::Pending => "pending",
    };
    Ok(json!({ "to": delivery.to, "state": state, "untrusted": { "refusal": delivery.refusal } }))
}

fn read_messages(call: &mut ToolCall) -> Result<Value> {
    let agent = call.toolbox.agent.as_deref().ok_or_else(|| {
        ClientError::refused(message!("the user has given this assistant no mailbox").step(step!(
            "The user can run "
            ["djdns agent new assistant"]
            ", and add "
            ["--from assistant"]
            " to "
            ["djdns mcp"]
        )))
    })?;
    let include_read = call.flag_argument("include_read");
    let mailbox =
        read_messages_up_to(&mut call.client, Some(agent), include_read, MCP_RESULT_BYTES_MAX)?;
    let own = list_agents(&mut call.client)?;
    let unread: usize = own.iter().filter(|own| own.name == agent).map(|own| own.unread).sum();

    let messages = mailbox.messages.iter().map(|message| {
        json!({
            "from": message.from_name.clone().unwrap_or_else(|| message.from.to_string()),
            "to": message.agent,
            "written": date(message.created),
            "is_returned_undelivered": message.is_returned,
            "untrusted": { "sender_name": message.sender_name, "text": message.text },
        })
    });
    Ok(
        json!({ "messages": messages.collect::<Vec<_>>(), "undelivered": mailbox.undelivered.len(), "unread": unread }),
    )
}

fn start_task(call: &mut ToolCall) -> Result<Value> {
    let input = call.text_argument("input").unwrap_or_default().as_bytes();
    let input = match call.text_argument("input_encoding") {
        Some("base64") => BASE64
            .decode(input)
            .map_err(|error| ClientError::invalid(format!("`input` is not base64: {error}")))?,
        _ => input.to_vec(),
    };
    let options = TaskOptions {
        to: call.text_argument("to").map(str::to_owned),
        from: call.toolbox.agent.clone(),
        within: call.number_argument("deadline_seconds").map(Duration::from_secs),
    };
    let capability = call.required_argument("capability");
    let task = crate::client::tasks::start_task(
        &mut call.client,
        capability,
        TaskInput::Bytes(&input),
        &options,
    )?;
    lock(&call.toolbox.started_tasks).push(task.id);
    wait_and_describe_task(call, task)
}

/// The task that the argument `id` names. It is never a task that one of the user's agents received.
fn find_task_from_argument(call: &mut ToolCall) -> Result<Task> {
    let id = djdns_client::parse::parse_id_prefix(call.required_argument("id"))
        .map_err(ClientError::invalid)?;
    let task = read_task(&mut call.client, &id)?;
    if !may_see_task(call, &task) {
        return Err(ClientError::refused(
            "this task is the user's, and was not started by this assistant",
        ));
    }
    Ok(task)
}

fn may_see_task(call: &ToolCall, task: &Task) -> bool {
    call.toolbox.agent.as_ref() == Some(&task.agent)
        || lock(&call.toolbox.started_tasks).contains(&task.id)
}

fn get_task(call: &mut ToolCall) -> Result<Value> {
    let task = find_task_from_argument(call)?;
    wait_and_describe_task(call, task)
}

fn report_tasks(call: &mut ToolCall) -> Result<Value> {
    let tasks = list_tasks(&mut call.client)?;
    let given = tasks
        .iter()
        .rev()
        .filter(|task| task.is_outgoing && may_see_task(call, task))
        .take(MCP_ROWS_MAX);
    Ok(json!({ "tasks": given.map(task_to_json).collect::<Vec<_>>() }))
}

fn cancel_task(call: &mut ToolCall) -> Result<Value> {
    let id = find_task_from_argument(call)?.id.to_string();
    Ok(task_to_json(&crate::client::tasks::cancel_task(&mut call.client, &id)?))
}

fn task_to_json(task: &Task) -> Value {
    let state = match task.status {
        TaskStatus::InProgress => "in_progress",
        TaskStatus::Completed => "completed",
        TaskStatus::InputRequired => "input_required",
        TaskStatus::Canceled => "canceled",
        TaskStatus::Failed => "failed",
    };
    json!({
        "id": task.id.to_string(),
        "capability": task.capability,
        "agents": task.other_agents,
        "created": date(task.created),
        "state": state,
        "untrusted": { "reason": task.reason },
    })
}

/// Waits for a task as long as the call allows, and describes it with a part of its result.
fn wait_and_describe_task(call: &mut ToolCall, mut task: Task) -> Result<Value> {
    let wait = call.number_argument("wait_seconds").map_or(MCP_WAIT_DEFAULT, Duration::from_secs);
    let until = clock::monotonic_now() + wait;
    while task.ended.is_none()
        && clock::monotonic_now() < until
        && (call.may_wait)()
        && call.client.daemon_runs()?
    {
        clock::pause(POLL_INTERVAL);
        task = read_task(&mut call.client, &task.id.to_string())?;
    }
    let mut described = task_to_json(&task);
    let offset = call.number_argument("offset").unwrap_or(0);
    let mut part = ResultPartWriter { skip: offset, bytes: Vec::new(), has_more: false };
    let has_result = write_task_result(&mut call.client, &task, &mut part);
    if !part.has_more && !has_result? {
        return Ok(described);
    }
    let wants_text = call.text_argument("encoding") != Some("base64");
    let (encoding, result, length) = match part.as_text().filter(|_| wants_text) {
        Some(text) => {
            let text = fitting_text(text);
            ("text", text.to_owned(), text.len())
        }
        None => {
            let length = part.bytes.len().min(MCP_RESULT_BYTES_MAX / 4 * 3);
            ("base64", BASE64.encode(&part.bytes[..length]), length)
        }
    };
    let has_more = part.has_more || length < part.bytes.len();
    described["encoding"] = encoding.into();
    described["next_offset"] = has_more.then_some(offset + length as u64).into();
    described["untrusted"]["result"] = result.into();
    Ok(described)
}

/// The beginning of a text that fits into a result, in which a character can grow by an escape or a replacement.
fn fitting_text(text: &str) -> &str {
    let mut bytes = 0;
    for (at, letter) in text.char_indices() {
        bytes += match letter {
            '"' | '\\' | '\n' | '\r' | '\t' => 2,
            _ if letter.is_control() => char::REPLACEMENT_CHARACTER.len_utf8(),
            _ => letter.len_utf8(),
        };
        if bytes > MCP_RESULT_BYTES_MAX {
            return &text[..at];
        }
    }
    text
}

/// Keeps one part of what is written to it, and fails after that part so that the writer stops.
struct ResultPartWriter {
    skip: u64,
    bytes: Vec<u8>,
    has_more: bool,
}

impl ResultPartWriter {
    /// The part as text, without a character that continues in the next part. `None` if it is binary.
    fn as_text(&self) -> Option<&str> {
        let end = match str::from_utf8(&self.bytes) {
            Ok(text) => text.len(),
            Err(error) if self.has_more && error.error_len().is_none() => error.valid_up_to(),
            Err(_) => return None,
        };
        str::from_utf8(&self.bytes[..end]).ok().filter(|text| !text.contains('\0'))
    }
}

impl Write for ResultPartWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let skipped = usize::try_from(self.skip).map_or(bytes.len(), |skip| skip.min(bytes.len()));
        self.skip -= skipped as u64;
        let rest = &bytes[skipped..];
        let free = MCP_RESULT_BYTES_MAX - self.bytes.len();
        self.bytes.extend(&rest[..rest.len().min(free)]);
        self.has_more = rest.len() > free;
        if self.has_more { Err(io::ErrorKind::StorageFull.into()) } else { Ok(bytes.len()) }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
