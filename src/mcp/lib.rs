//! The MCP server of `djdns mcp`, which offers actions of the client to an assistant as tools.
//!
//! It knows only what the client returns, and sends no call itself.
//!
//! [`protocol`] decides what each line of input means, and [`tools`] does the work. This module reads the lines, and runs each
//! call on a thread of its own, so that a call that waits for a task delays no other request.
//!
//! A server with only tools needs five methods of the protocol. The crate `rmcp` would add about a minute of processor time
//! to every first build, and over 2 MB to the program.

#![warn(clippy::unwrap_used, unreachable_pub)]

pub mod limits;
mod protocol;
pub mod tools;

use std::{
    collections::BTreeMap,
    io::{self, BufRead, Read, Write},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use djdns_base::util::mutex::lock;
use djdns_client::json;
use protocol::{ParsedLine, ResponseBuilder, ServerAction};
use serde_json::Value;
pub use tools::Toolbox;

use crate::limits::{MCP_CALLS_MAX, MCP_LINE_BYTES_MAX, MCP_SKIPPED_BYTES_MAX};

/// Serves requests until the input ends, and then finishes the calls that are running.
///
/// # Errors
/// If the input cannot be read, or no thread can be started.
pub fn serve(
    toolbox: &Toolbox,
    input: &mut dyn BufRead,
    output: &mut (dyn Write + Send),
) -> io::Result<()> {
    let output = Mutex::new(output);
    let send = |message: &Value| {
        let line = json::to_string(message).unwrap_or_default() + "\n";
        let mut output = lock(&output);
        // A client that has gone also closes the input.
        let _ = output.write_all(line.as_bytes()).and_then(|()| output.flush());
    };
    // The running calls by request id, each with the flag that cancels it.
    let calls: Mutex<BTreeMap<String, Arc<AtomicBool>>> = Mutex::default();
    let is_closed = AtomicBool::new(false);
    thread::scope(|scope| {
        let served = (|| {
            while let Some(line) = read_line(input)? {
                let ParsedLine { steps, is_batch } =
                    protocol::parse_line(&line, &|| toolbox.describe_tools());
                let responses =
                    Arc::new(PendingResponses { ready: Mutex::default(), is_batch, send: &send });
                for step in steps {
                    match step {
                        ServerAction::Nothing => {}
                        ServerAction::Send(message) => responses.add(message),
                        ServerAction::Cancel(id) => {
                            if let Some(flag) = lock(&calls).get(&id.to_string()) {
                                flag.store(true, Ordering::Relaxed);
                            }
                        }
                        ServerAction::Call { reply, tool, arguments } => {
                            let is_cancelled = match register_call(&calls, &reply) {
                                Ok(flag) => flag,
                                Err(refusal) => {
                                    responses.add(refusal);
                                    continue;
                                }
                            };
                            let calls = &calls;
                            let responses = responses.clone();
                            let is_closed = &is_closed;
                            thread::Builder::new().spawn_scoped(scope, move || {
                                let is_cancelled = || is_cancelled.load(Ordering::Relaxed);
                                let may_wait =
                                    || !is_cancelled() && !is_closed.load(Ordering::Relaxed);
                                let result = toolbox.call_tool(&tool, &arguments, &may_wait);
                                lock(calls).remove(&reply.id.to_string());
                                if !is_cancelled() {
                                    responses.add(reply.tool_call_response(&tool, result));
                                }
                            })?;
                        }
                    }
                }
            }
            Ok(())
        })();
        is_closed.store(true, Ordering::Relaxed);
        served
    })
}

/// The responses to one line. They are sent when the last call of the line has ended, and drops this.
struct PendingResponses<'s> {
    ready: Mutex<Vec<Value>>,
    is_batch: bool,
    send: &'s (dyn Fn(&Value) + Sync),
}

impl PendingResponses<'_> {
    fn add(&self, response: Value) {
        lock(&self.ready).push(response);
    }
}

impl Drop for PendingResponses<'_> {
    fn drop(&mut self) {
        let ready = std::mem::take(&mut *lock(&self.ready));
        if self.is_batch && !ready.is_empty() {
            (self.send)(&Value::Array(ready));
        } else {
            ready.iter().for_each(self.send);
        }
    }
}

/// Registers a call, and returns the flag that cancels it.
///
/// # Errors
/// The response that refuses the call.
fn register_call(
    calls: &Mutex<BTreeMap<String, Arc<AtomicBool>>>,
    reply: &ResponseBuilder,
) -> Result<Arc<AtomicBool>, Value> {
    let mut calls = lock(calls);
    let id = reply.id.to_string();
    if calls.contains_key(&id) {
        return Err(reply.invalid_request_response("a call with this id is still running"));
    }
    if calls.len() >= MCP_CALLS_MAX {
        return Err(reply.invalid_request_response(&format!(
            "{MCP_CALLS_MAX} calls are running. Retry when one has ended"
        )));
    }
    Ok(calls.entry(id).or_default().clone())
}

/// Reads a line. A line that is too long is cut after one byte more than the limit, and its rest is skipped. An endless line is an error.
fn read_line(input: &mut dyn BufRead) -> io::Result<Option<Vec<u8>>> {
    let mut line = Vec::new();
    (&mut *input).take(MCP_LINE_BYTES_MAX as u64 + 1).read_until(b'\n', &mut line)?;
    if line.len() > MCP_LINE_BYTES_MAX && line.last() != Some(&b'\n') {
        let mut rest = input.take(MCP_SKIPPED_BYTES_MAX);
        rest.skip_until(b'\n')?;
        if rest.limit() == 0 {
            let message =
                format!("a message does not end. It may have at most {MCP_LINE_BYTES_MAX} bytes");
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
    }
    Ok(Some(line).filter(|line| !line.is_empty()))
}
