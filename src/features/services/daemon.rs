//! Opens streams to shared services for the programs of this machine: for the gateway, and for `djdns pipe` (W4).
//!
//! A caller whose user cannot be found out is a guest, and reaches only public services. On macOS 27 and later that includes root. On
//! Windows, the service gives a program that was started with "Run as different user" the rights of the signed-in user. For the system
//! service on Linux, only the members of the group `djdns` in `/etc/group` count.

use std::{
    io,
    net::SocketAddr,
    pin::pin,
    sync::{Arc, OnceLock},
};

use djdns_api::{
    control::{server::Takeover, socket_path},
    failure::Failure,
    text::capitalize,
    trace::{MachineState, ServiceMachine},
};
use djdns_base::util::message::{Message, message};
use djdns_daemon::handle::DaemonHandle;
use djdns_handlers::Api;
use djdns_node::Node;
use djdns_os::control_socket;
use djdns_page::name::Name;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf},
    runtime::Handle,
    sync::{Notify, Semaphore, mpsc},
    time::{sleep, timeout},
};

use super::{
    CallerKind, ServiceError, ServiceTarget, StreamRequest,
    control::{PipeEnd, PipeMessage},
    limits::{
        SERVICE_BUFFER_BYTES, SERVICE_BUSY_RETRY_DELAY, SERVICE_BUSY_RETRY_TIMEOUT, SERVICE_LINGER,
        SERVICE_OFFLINE_NODE_TIMEOUT, SERVICE_PIPE_CHECK_INTERVAL, SERVICE_PIPES_MAX,
        SERVICE_REQUEST_TIMEOUT,
    },
    network::ServiceStream,
    node::VisitingNode,
    origins::{self, StreamPurpose},
    peers::LocalServiceHost,
};
use crate::{node::shared_services, peers::open_service};

/// The limits on the streams that a daemon opens for its own machine.
pub(crate) struct LocalStreamLimits {
    ports: OnceLock<LocalServiceHost>,
    pipes: Arc<Semaphore>,
}

impl Default for LocalStreamLimits {
    fn default() -> LocalStreamLimits {
        LocalStreamLimits {
            ports: OnceLock::new(),
            pipes: Arc::new(Semaphore::new(SERVICE_PIPES_MAX)),
        }
    }
}

/// The rights of the program that has connected from `peer` to the gateway at `local`. A user who may use the control socket has
/// the rights of the node, since `djdns pipe` gives them to that user anyway.
pub fn classify_caller(node: &Node, peer: SocketAddr, local: SocketAddr) -> CallerKind {
    match control_socket::is_open_to_tcp_client(&socket_path(node.data_dir()), peer, local) {
        true => CallerKind::Participant,
        false => CallerKind::Guest,
    }
}

/// Why a service was not opened, and the machine that is the cause.
pub struct OpenServiceError {
    pub error: ServiceError,
    machine: Option<ServiceMachine>,
}

impl OpenServiceError {
    pub fn message(&self) -> Message {
        let error = self.error;
        let Some(machine) = &self.machine else { return message!("{error}").then(error.explain()) };
        let place = format!("the service is on {}", machine.title());
        if error == ServiceError::Unreachable {
            let cause = machine.trouble().map_or_else(|| error.explain(), Message::new);
            return message!("{place}, which cannot be reached").then(cause);
        }
        message!("{error}").cause(capitalize(&place)).then(error.explain())
    }
}

/// Opens a stream to a service, on this machine or another. `machine` is awaited only if that takes long or fails.
pub async fn open_stream(
    node: &Node,
    daemon: &DaemonHandle,
    target: ServiceTarget,
    caller: CallerKind,
    machine: impl Future<Output = Option<ServiceMachine>>,
) -> Result<ServiceStream, OpenServiceError> {
    use ServiceError::{NotListening, NotShared, OldNode, Unreachable};
    let mut opening = Box::pin(connect_with_retry(node, daemon, target, caller));
    let (opened, machine) = match timeout(SERVICE_OFFLINE_NODE_TIMEOUT, &mut opening).await {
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
    opened.map_err(|error| OpenServiceError { error, machine })
}

/// Opens a stream. A public gateway retries while the service is busy, since a browser does not ask for a picture again.
async fn connect_with_retry(
    node: &Node,
    daemon: &DaemonHandle,
    target: ServiceTarget,
    caller: CallerKind,
) -> Result<ServiceStream, ServiceError> {
    let mut deadline = pin!(sleep(SERVICE_BUSY_RETRY_TIMEOUT));
    loop {
        match connect_once(node, daemon, target.clone(), caller).await {
            Err(ServiceError::Busy) if matches!(caller, CallerKind::Gateway(_)) => {}
            opened => return opened,
        }
        tokio::select! {
            biased;
            () = &mut deadline => return Err(ServiceError::Busy),
            () = sleep(SERVICE_BUSY_RETRY_DELAY) => {}
        }
    }
}

async fn connect_once(
    node: &Node,
    daemon: &DaemonHandle,
    target: ServiceTarget,
    caller: CallerKind,
) -> Result<ServiceStream, ServiceError> {
    if target.node != node.key().raw() {
        let peers = daemon.peers().ok_or(ServiceError::PeersOff)?;
        return open_service(&peers.shared, target, caller, StreamPurpose::Connection).await;
    }
    let ports = daemon
        .extensions
        .get_or_default::<LocalStreamLimits>()
        .ports
        .get_or_init(|| LocalServiceHost::new(node))
        .clone();
    let admitted = Box::pin(
        ports.admit_and_connect(VisitingNode::Own(node.key()), StreamRequest::new(&target, caller)),
    )
    .await;
    admitted
        .map(ServiceStream::from_local_connection)
        .map_err(|refusal| refusal.to_service_error(caller))
}

/// The names that a service allows as origins. Its machine tells them only to a caller whom it admits.
pub async fn fetch_allowed_origins(
    node: &Node,
    daemon: &DaemonHandle,
    target: ServiceTarget,
    caller: CallerKind,
) -> Result<Vec<Name>, ServiceError> {
    if target.node == node.key().raw() {
        let table = shared_services(node).subscribe();
        return table
            .borrow()
            .allowed_origins(VisitingNode::Own(node.key()), &StreamRequest::new(&target, caller))
            .map_err(|refusal| refusal.to_service_error(caller));
    }

    let peers = daemon.peers().ok_or(ServiceError::PeersOff)?;
    let stream = open_service(&peers.shared, target, caller, StreamPurpose::Origins).await?;
    let mut stream = stream.take(origins::LIST_BYTES_MAX);
    let mut list = Vec::new();
    let Ok(Ok(_)) = timeout(SERVICE_REQUEST_TIMEOUT, stream.read_to_end(&mut list)).await else {
        return Err(ServiceError::Unreachable);
    };
    Ok(origins::decode_names(&list))
}

/// Opens a stream for `djdns pipe`. Blocks. Returns the work that connects it to the command.
pub(crate) fn open_pipe(
    node: &Node,
    daemon: &DaemonHandle,
    target: &ServiceTarget,
) -> Result<Takeover, Failure> {
    let permit = daemon
        .extensions
        .get_or_default::<LocalStreamLimits>()
        .pipes
        .clone()
        .try_acquire_owned()
        .map_err(|_| {
            Failure::refused(format!("{SERVICE_PIPES_MAX} pipes are open, which is the limit"))
        })?;
    let runtime = daemon.runtime().clone();
    let machine =
        async { super::handlers::machine::find_service_machine(Api::new(node, daemon), target) };
    let stream = runtime.block_on(open_stream(
        node,
        daemon,
        target.clone(),
        CallerKind::Participant,
        machine,
    ));
    let stream = stream.map_err(|failure| {
        let message = failure.message();
        match failure.error.http_status() {
            403 => Failure::refused(message),
            _ => Failure::unreachable(message),
        }
    })?;
    Ok(Takeover(Box::new(move |command| {
        if let Err(error) = copy_both_directions(&runtime, stream, PipeEnd::new(command)?) {
            tracing::debug!(%error, "a pipe could not be started");
        }
        drop(permit);
        Ok(())
    })))
}

/// Copies between a command and a service until the command disconnects or the stream fails. One thread blocks on each direction.
fn copy_both_directions(
    runtime: &Handle,
    stream: ServiceStream,
    mut command: PipeEnd,
) -> io::Result<()> {
    let (mut from_service, mut to_service) = tokio::io::split(stream);
    let mut from_command = command.try_clone()?;
    let gone = Notify::new();
    let (failed, failures) = mpsc::channel(1);
    let blocked = Notify::new();
    let is_complete = std::thread::scope(|scope| {
        let upload = std::thread::Builder::new().name("pipe".into()).spawn_scoped(scope, || {
            let is_complete =
                copy_to_service(runtime, &mut from_command, &mut to_service, &failed, &blocked);
            gone.notify_one();
            is_complete
        })?;
        runtime.block_on(async {
            tokio::select! {
                _ = copy_from_service(&mut from_service, &mut command, failures, &blocked) => {}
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
fn copy_to_service(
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
                sleep(SERVICE_PIPE_CHECK_INTERVAL).await;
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
async fn copy_from_service(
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
