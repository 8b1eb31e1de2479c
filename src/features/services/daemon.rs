//! Opens streams to shared services for the programs of this machine: for the gateway, and for `djdns pipe` (W4).

use std::{
    io,
    net::SocketAddr,
    pin::pin,
    sync::{Arc, OnceLock},
};

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf},
    runtime::Handle,
    sync::{Notify, Semaphore, mpsc},
    time::{sleep, timeout},
};

use super::{
    Caller, ServiceError, StreamRequest, Target,
    control::{PipeEnd, PipeMessage},
    limits::{
        SERVICE_AWAY_PATIENCE, SERVICE_BUFFER_BYTES, SERVICE_BUSY_PAUSE, SERVICE_BUSY_TIME,
        SERVICE_LINGER, SERVICE_PIPE_CHECK, SERVICE_PIPES_MAX, SERVICE_REQUEST_TIME,
    },
    network::ServiceStream,
    node::Visiting,
    origins::{self, Purpose},
    peers::LocalPorts,
};
use crate::{
    api::{
        request::Failure,
        trace::{MachineState, ServiceMachine},
    },
    control::{server::Takeover, socket_path},
    daemon::{handle::DaemonHandle, handlers::Api},
    node::Node,
    os::{control_socket, tcp_owner},
    page::name::Name,
    text::capitalize,
};

/// The limits on the streams that a daemon opens for its own machine.
pub(crate) struct Streams {
    ports: OnceLock<LocalPorts>,
    pipes: Arc<Semaphore>,
}

impl Default for Streams {
    fn default() -> Streams {
        Streams { ports: OnceLock::new(), pipes: Arc::new(Semaphore::new(SERVICE_PIPES_MAX)) }
    }
}

/// The rights of the program that has connected from `peer` to the gateway at `local`. A user who may use the control socket has
/// the rights of the node, since `djdns pipe` gives them to that user anyway.
pub(crate) fn caller(node: &Node, peer: SocketAddr, local: SocketAddr) -> Caller {
    let may_control = |user| control_socket::is_open_to(&socket_path(node.data_dir()), user);
    match tcp_owner::connected_user(peer, local).is_some_and(may_control) {
        true => Caller::Participant,
        false => Caller::Guest,
    }
}

/// Why a service was not opened, and the machine that is the cause.
pub(crate) struct OpenError {
    pub error: ServiceError,
    machine: Option<ServiceMachine>,
}

impl OpenError {
    /// The failure, and the cause with its remedy.
    pub(crate) fn lines(&self) -> (String, String) {
        let error = self.error;
        let advice = self.error.advice();
        let Some(machine) = &self.machine else { return (error.to_string(), advice.to_owned()) };
        let place = format!("the service is on {}", machine.title());
        if error == ServiceError::Unreachable {
            let cause = machine.trouble().unwrap_or_else(|| advice.to_owned());
            return (format!("{place}, which cannot be reached"), cause);
        }
        (error.to_string(), format!("{}. {advice}", capitalize(&place)))
    }
}

/// Opens a stream to a service, on this machine or another. `machine` is awaited only if that takes long or fails.
pub(crate) async fn open(
    node: &Node,
    daemon: &DaemonHandle,
    target: Target,
    caller: Caller,
    machine: impl Future<Output = Option<ServiceMachine>>,
) -> Result<ServiceStream, OpenError> {
    use ServiceError::{NotListening, NotShared, OldNode, Unreachable};
    let mut opening = Box::pin(connect(node, daemon, target, caller));
    let (opened, machine) = match timeout(SERVICE_AWAY_PATIENCE, &mut opening).await {
        Ok(Err(error @ (NotListening | NotShared | OldNode | Unreachable))) => {
            (Err(error), machine.await)
        }
        Ok(opened) => (opened, None),
        Err(_) => match machine.await {
            away @ Some(ServiceMachine { state: MachineState::Away { .. }, .. }) => {
                (Err(Unreachable), away)
            }
            machine => (opening.await, machine),
        },
    };
    opened.map_err(|error| OpenError { error, machine })
}

/// Opens a stream. A public gateway retries while the service is busy, since a browser does not ask for a picture again.
async fn connect(
    node: &Node,
    daemon: &DaemonHandle,
    target: Target,
    caller: Caller,
) -> Result<ServiceStream, ServiceError> {
    let mut deadline = pin!(sleep(SERVICE_BUSY_TIME));
    loop {
        match connect_once(node, daemon, target.clone(), caller).await {
            Err(ServiceError::Busy) if matches!(caller, Caller::Gateway { .. }) => {}
            opened => return opened,
        }
        tokio::select! {
            biased;
            () = &mut deadline => return Err(ServiceError::Busy),
            () = sleep(SERVICE_BUSY_PAUSE) => {}
        }
    }
}

async fn connect_once(
    node: &Node,
    daemon: &DaemonHandle,
    target: Target,
    caller: Caller,
) -> Result<ServiceStream, ServiceError> {
    if target.node != node.key().raw() {
        let peers = daemon.peers().ok_or(ServiceError::PeersOff)?;
        return peers.open_service(target, caller, Purpose::Connection).await;
    }
    let ports =
        daemon.features.get_or_default::<Streams>().ports.get_or_init(|| LocalPorts::new(node)).clone();
    let admitted =
        Box::pin(ports.open(Visiting::Own(node.key()), StreamRequest::new(&target, caller))).await;
    admitted.map(ServiceStream::local).map_err(|refusal| refusal.error(caller))
}

/// The names that a service allows as origins. Its machine tells them only to a caller whom it admits.
pub(crate) async fn allowed_origins(
    node: &Node,
    daemon: &DaemonHandle,
    target: Target,
    caller: Caller,
) -> Result<Vec<Name>, ServiceError> {
    if target.node == node.key().raw() {
        let table = node.services().watch();
        return table
            .borrow()
            .origins(Visiting::Own(node.key()), &StreamRequest::new(&target, caller))
            .map_err(|refusal| refusal.error(caller));
    }

    let peers = daemon.peers().ok_or(ServiceError::PeersOff)?;
    let stream = peers.open_service(target, caller, Purpose::Origins).await?;
    let mut stream = stream.take(origins::LIST_BYTES_MAX);
    let mut list = Vec::new();
    let Ok(Ok(_)) = timeout(SERVICE_REQUEST_TIME, stream.read_to_end(&mut list)).await else {
        return Err(ServiceError::Unreachable);
    };
    Ok(origins::read(&list))
}

/// Opens a stream for `djdns pipe`. Blocks. Returns the work that connects it to the command.
pub(crate) fn open_pipe(
    node: &Node,
    daemon: &DaemonHandle,
    target: &Target,
) -> Result<Takeover, Failure> {
    let permit =
        daemon.features.get_or_default::<Streams>().pipes.clone().try_acquire_owned().map_err(|_| {
            Failure::refused(format!("{SERVICE_PIPES_MAX} pipes are open, which is the limit"))
        })?;
    let runtime = daemon.runtime().clone();
    let machine = async { super::handlers::machine::of(Api::new(node, daemon), target) };
    let stream = runtime.block_on(open(node, daemon, target.clone(), Caller::Participant, machine));
    let stream = stream.map_err(|failure| {
        let (fact, cause) = failure.lines();
        let message = format!("{fact}\n{cause}");
        match failure.error.http_status() {
            403 => Failure::refused(message),
            _ => Failure::unreachable(message),
        }
    })?;
    Ok(Takeover(Box::new(move |command| {
        if let Err(error) = carry(&runtime, stream, PipeEnd::new(command)?) {
            tracing::debug!(%error, "a pipe could not be started");
        }
        drop(permit);
        Ok(())
    })))
}

/// Copies between a command and a service until the command disconnects or the stream fails. One thread blocks on each direction.
fn carry(runtime: &Handle, stream: ServiceStream, mut command: PipeEnd) -> io::Result<()> {
    let (mut from_service, mut to_service) = tokio::io::split(stream);
    let mut from_command = command.try_clone()?;
    let gone = Notify::new();
    let (failed, failures) = mpsc::channel(1);
    let blocked = Notify::new();
    let is_complete = std::thread::scope(|scope| {
        let upload = std::thread::Builder::new().name("pipe".into()).spawn_scoped(scope, || {
            let is_complete =
                upload(runtime, &mut from_command, &mut to_service, &failed, &blocked);
            gone.notify_one();
            is_complete
        })?;
        runtime.block_on(async {
            tokio::select! {
                _ = download(&mut from_service, &mut command, failures, &blocked) => {}
                () = gone.notified() => {}
            }
        });
        command.close();
        io::Result::Ok(upload.join().unwrap_or(false))
    })?;
    if !is_complete {
        from_service.unsplit(to_service).abort();
    }
    Ok(())
}

/// Copies from the command to the service, until the command disconnects. Returns whether the command's input was complete.
/// A failed write is reported to `failures`, which closes when the download has ended. A write that takes long notifies
/// `blocked` again and again.
fn upload(
    runtime: &Handle,
    command: &mut PipeEnd,
    service: &mut WriteHalf<ServiceStream>,
    failures: &mpsc::Sender<io::Error>,
    blocked: &Notify,
) -> bool {
    let mut is_complete = false;
    let mut has_failed = false;
    while let Ok(Some(message)) = command.receive() {
        is_complete |= matches!(message, PipeMessage::End);
        let write = async {
            match &message {
                _ if has_failed => Ok(()),
                PipeMessage::Data(bytes) => service.write_all(bytes).await,
                _ => service.shutdown().await,
            }
        };
        let remind = async {
            sleep(SERVICE_LINGER).await;
            loop {
                blocked.notify_one();
                sleep(SERVICE_PIPE_CHECK).await;
            }
        };
        let written = runtime.block_on(async {
            tokio::select! {
                written = write => Some(written),
                () = failures.closed() => None,
                () = remind => None,
            }
        });
        match written {
            Some(Ok(())) => {}
            Some(Err(error)) => {
                has_failed = true;
                let _ = failures.try_send(error);
            }
            None => return false,
        }
    }
    is_complete
}

/// Copies from the service to the command, and reports the upload's failure. Returns only if the stream or the command fails.
async fn download(
    service: &mut ReadHalf<ServiceStream>,
    command: &mut PipeEnd,
    mut failures: mpsc::Receiver<io::Error>,
    blocked: &Notify,
) -> io::Result<()> {
    let mut buffer = vec![0; SERVICE_BUFFER_BYTES];
    let mut has_ended = false;
    loop {
        let message = tokio::select! {
            biased;
            read = service.read(&mut buffer), if !has_ended => match read {
                Ok(0) => PipeMessage::End,
                Ok(count) => PipeMessage::Data(buffer[..count].to_vec()),
                Err(error) => PipeMessage::Failed(error.to_string()),
            },
            failure = failures.recv() => match failure {
                Some(error) if error.kind() != io::ErrorKind::BrokenPipe => {
                    PipeMessage::Failed(error.to_string())
                }
                _ => PipeMessage::Stopped,
            },
            // The end of the connection waits behind the command's unread data, but sending fails once the command is gone.
            () = blocked.notified() => PipeMessage::Data(Vec::new()),
        };
        // This blocks, but the thread runs nothing else.
        command.send(&message)?;
        match message {
            PipeMessage::Failed(_) => return Ok(()),
            PipeMessage::End => has_ended = true,
            _ => {}
        }
    }
}
