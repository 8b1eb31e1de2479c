//! `djdns pipe`: connects standard input and output to a shared service.
//!
//! It exits with 1 if this machine is not admitted, and with 4 if the connection fails or breaks.

use std::{
    io::{self, IsTerminal, Read, Write},
    sync::mpsc,
    thread,
};

use clap::Args;
use djdns_api::failure::Failure;
use djdns_cli::json::contract::prints_no_json;
use djdns_cli::{args, context::CommandContext};
use djdns_client::{ClientError, Name, Result};
use djdns_os::stdio;

use crate::{
    client::{PipeReader, pipe},
    limits::SERVICE_BUFFER_BYTES,
};

/// Connect standard input and output to a shared service.
///
/// For ssh: `ssh -o ProxyCommand='djdns pipe %h' shell.ourclub`. The end of the input is passed on to the service, which
/// can still respond. The command ends when both directions have ended. It needs a running daemon.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns pipe shell.ourclub")]
#[command(add = prints_no_json("nothing, because it refuses --json"))]
pub(crate) struct PipeCommand {
    /// The name of the service
    #[arg(value_parser = args::parse_name)]
    name: Name,
}

/// The result of a copying thread.
enum ClosedDirection {
    Input,
    Output,
    /// The service accepts no more input, or the output's reader is gone.
    Both,
}

impl PipeCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if context.json {
            return Err(ClientError::invalid(
                "a pipe carries the service's bytes, and has no --json",
            ));
        }
        let (reader, mut writer) = pipe(context, &self.name)?;
        let (input_ended, events) = mpsc::channel();
        let output_ended = input_ended.clone();
        thread::spawn(move || {
            // If the pipe fails, the other thread learns the reason.
            match stdio::input_file().and_then(|mut input| copy_unbuffered(&mut input, &mut writer))
            {
                Ok(true) if writer.finish().is_ok() => {
                    drop(input_ended.send(Ok(ClosedDirection::Input)));
                }
                Ok(_) => {}
                Err(error) => drop(input_ended.send(Err(error))),
            }
        });
        thread::spawn(move || output_ended.send(copy_to_stdout(reader, &output_ended)));
        // A person at a terminal does not end the input after the service has closed.
        let mut is_input_done = io::stdin().is_terminal();
        let mut is_output_done = false;
        while !(is_input_done && is_output_done) {
            match events.recv().unwrap_or(Ok(ClosedDirection::Both)) {
                Ok(ClosedDirection::Input) => is_input_done = true,
                Ok(ClosedDirection::Output) => is_output_done = true,
                Ok(ClosedDirection::Both) => break,
                Err(error) => {
                    return Err(Failure::unreachable(format!("the pipe broke: {error}")).into());
                }
            }
        }
        Ok(())
    }
}

/// Copies the service's bytes to standard output, closes it, and waits until the service stops reading as well.
fn copy_to_stdout(
    mut reader: PipeReader,
    ended: &mpsc::Sender<io::Result<ClosedDirection>>,
) -> io::Result<ClosedDirection> {
    if copy_unbuffered(&mut reader, &mut stdio::output_file()?)? {
        stdio::close_output()?;
        let _ = ended.send(Ok(ClosedDirection::Output));
        reader.wait_until_stopped()?;
    }
    Ok(ClosedDirection::Both)
}

/// Copies without buffering, until the input ends. False: the output was closed before that.
fn copy_unbuffered(input: &mut dyn Read, output: &mut dyn Write) -> io::Result<bool> {
    use io::ErrorKind::{ConnectionReset, Interrupted};
    let mut buffer = vec![0; SERVICE_BUFFER_BYTES];
    loop {
        let written = match input.read(&mut buffer) {
            Ok(0) => return Ok(true),
            Ok(count) => output.write_all(&buffer[..count]),
            Err(error) if error.kind() == Interrupted => Ok(()),
            Err(error) => return Err(error),
        };
        match written {
            Err(error) if stdio::is_reader_gone(&error) || error.kind() == ConnectionReset => {
                return Ok(false);
            }
            written => written?,
        }
    }
}
