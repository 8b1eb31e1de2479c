//! Connects the [`DhtEngine`] to a UDP socket, on a thread of its own (D3).

use std::{
    collections::HashMap,
    io,
    net::UdpSocket,
    sync::{Arc, Mutex},
    thread,
};

use djdns_base::{
    time::{MonotonicClock, Tick},
    util::mutex::lock,
};
use djdns_os::{
    udp, waker,
    waker::{Waiter, Waker},
};
use tokio::sync::mpsc;

use super::{
    engine::{DhtEngine, DhtOutput, JobId},
    krpc::KrpcBody,
    lookup::RespondingNode,
};

/// Bytes of a datagram that are read (choice: an item of 1000 bytes, with nodes and signature).
const DATAGRAM_BYTES_MAX: usize = 2048;
/// Datagrams that are read before timers and jobs get their turn (choice).
const DATAGRAMS_PER_TURN: usize = 64;

/// A running engine. Its thread ends, and frees the port, when this is dropped.
pub(super) struct EngineDriver {
    state: Arc<Mutex<EngineDriverState>>,
    waker: Waker,
    clock: MonotonicClock,
    pub port: u16,
}

struct EngineDriverState {
    engine: DhtEngine,
    /// The queues need no limit of their own: each output answers one of a job's limited queries.
    jobs: HashMap<JobId, mpsc::UnboundedSender<DhtOutput>>,
}

/// A job of the engine, which is cancelled when this is dropped.
pub(super) struct JobHandle<'d> {
    driver: &'d EngineDriver,
    id: JobId,
    outputs: mpsc::UnboundedReceiver<DhtOutput>,
}

impl EngineDriver {
    pub(crate) fn start(
        socket: UdpSocket,
        engine: DhtEngine,
        clock: MonotonicClock,
    ) -> io::Result<EngineDriver> {
        socket.set_nonblocking(true)?;
        udp::report_local_addresses(&socket)?;
        let port = socket.local_addr()?.port();
        let (waker, waiter) = waker::pair()?;
        let state = Arc::new(Mutex::new(EngineDriverState { engine, jobs: HashMap::new() }));
        let shared = state.clone();
        let thread = thread::Builder::new().name("dht".to_owned());
        thread.spawn(move || run_event_loop(&socket, waiter, &shared, clock))?;
        Ok(EngineDriver { state, waker, clock, port })
    }

    pub(crate) fn with_engine<T>(&self, work: impl FnOnce(&mut DhtEngine) -> T) -> T {
        work(&mut lock(&self.state).engine)
    }

    /// Starts a job. `start` gets the engine and the time.
    pub(crate) fn start_job(
        &self,
        start: impl FnOnce(&mut DhtEngine, Tick) -> JobId,
    ) -> JobHandle<'_> {
        let (sender, outputs) = mpsc::unbounded_channel();
        let mut state = lock(&self.state);
        let id = start(&mut state.engine, self.clock.now());
        state.jobs.insert(id, sender);
        self.waker.wake();
        JobHandle { driver: self, id, outputs }
    }
}

impl JobHandle<'_> {
    /// Passes on each response as it arrives. Returns the closest nodes of a lookup.
    pub(crate) async fn wait_for_responses(
        mut self,
        mut responded: impl FnMut(&KrpcBody),
    ) -> Vec<RespondingNode> {
        loop {
            match self.outputs.recv().await {
                Some(DhtOutput::Response(_, body)) => responded(&body),
                Some(DhtOutput::Done(_, closest)) => return closest,
                Some(DhtOutput::Send(..)) | None => return Vec::new(),
            }
        }
    }
}

impl Drop for JobHandle<'_> {
    fn drop(&mut self) {
        let mut state = lock(&self.driver.state);
        state.engine.cancel(self.id);
        state.jobs.remove(&self.id);
    }
}

fn run_event_loop(
    socket: &UdpSocket,
    mut waiter: Waiter,
    state: &Mutex<EngineDriverState>,
    clock: MonotonicClock,
) {
    let mut buffer = [0; DATAGRAM_BYTES_MAX];
    loop {
        let timeout = lock(state).engine.next_timeout();
        if !waiter.wait(socket, timeout) {
            return;
        }
        let mut state = lock(state);
        // Responses are sent in the turn of their queries.
        let mut local_addresses = HashMap::new();
        for _ in 0..DATAGRAMS_PER_TURN {
            let Some((length, from, local)) = udp::receive(socket, &mut buffer) else { break };
            local_addresses.extend(local.map(|local| (from, local)));
            state.engine.on_datagram(&buffer[..length], from, clock.now());
        }
        for output in state.engine.advance(clock.now()) {
            match &output {
                DhtOutput::Send(to, datagram) => {
                    udp::send(socket, datagram, *to, local_addresses.get(to));
                }
                DhtOutput::Response(id, _) | DhtOutput::Done(id, _) => {
                    if let Some(job) = state.jobs.get(id) {
                        let _ = job.send(output);
                    }
                }
            }
        }
    }
}
