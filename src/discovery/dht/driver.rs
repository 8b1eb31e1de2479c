//! Connects the [`Engine`] to a UDP socket, on a thread of its own (D3).

use std::{
    collections::HashMap,
    io,
    net::UdpSocket,
    sync::{Arc, Mutex},
    thread,
};

use tokio::sync::mpsc;

use super::{
    engine::{Engine, JobId, Output},
    krpc::Body,
    lookup::Responder,
};
use crate::{
    os::{
        udp,
        waker::{self, Waiter, Waker},
    },
    time::{Clock, Tick},
    util::mutex::lock,
};

/// Bytes of a datagram that are read (choice: an item of 1000 bytes, with nodes and signature).
const DATAGRAM_BYTES_MAX: usize = 2048;
/// Datagrams that are read before timers and jobs get their turn (choice).
const DATAGRAMS_PER_TURN: usize = 64;

/// A running engine. Its thread ends, and frees the port, when this is dropped.
pub(super) struct Driver {
    state: Arc<Mutex<State>>,
    waker: Waker,
    clock: Clock,
    pub port: u16,
}

struct State {
    engine: Engine,
    /// The queues need no limit of their own: each output answers one of a job's limited queries.
    jobs: HashMap<JobId, mpsc::UnboundedSender<Output>>,
}

/// A job of the engine, which is cancelled when this is dropped.
pub(super) struct Job<'d> {
    driver: &'d Driver,
    id: JobId,
    outputs: mpsc::UnboundedReceiver<Output>,
}

impl Driver {
    pub(crate) fn start(socket: UdpSocket, engine: Engine, clock: Clock) -> io::Result<Driver> {
        socket.set_nonblocking(true)?;
        udp::report_local_addresses(&socket)?;
        let port = socket.local_addr()?.port();
        let (waker, waiter) = waker::pair()?;
        let state = Arc::new(Mutex::new(State { engine, jobs: HashMap::new() }));
        let shared = state.clone();
        let thread = thread::Builder::new().name("dht".to_owned());
        thread.spawn(move || run(&socket, waiter, &shared, clock))?;
        Ok(Driver { state, waker, clock, port })
    }

    pub(crate) fn with_engine<T>(&self, work: impl FnOnce(&mut Engine) -> T) -> T {
        work(&mut lock(&self.state).engine)
    }

    /// Starts a job. `start` gets the engine and the time.
    pub(crate) fn job(&self, start: impl FnOnce(&mut Engine, Tick) -> JobId) -> Job<'_> {
        let (sender, outputs) = mpsc::unbounded_channel();
        let mut state = lock(&self.state);
        let id = start(&mut state.engine, self.clock.now());
        state.jobs.insert(id, sender);
        self.waker.wake();
        Job { driver: self, id, outputs }
    }

    /// Starts a job whose result is not needed.
    pub(crate) fn start_unobserved(&self, start: impl FnOnce(&mut Engine, Tick)) {
        self.with_engine(|engine| start(engine, self.clock.now()));
        self.waker.wake();
    }
}

impl Job<'_> {
    /// Passes on each response as it arrives. Returns the closest nodes of a lookup.
    pub(crate) async fn run(mut self, mut responded: impl FnMut(&Body)) -> Vec<Responder> {
        loop {
            match self.outputs.recv().await {
                Some(Output::Response(_, body)) => responded(&body),
                Some(Output::Done(_, closest)) => return closest,
                Some(Output::Send(..)) | None => return Vec::new(),
            }
        }
    }
}

impl Drop for Job<'_> {
    fn drop(&mut self) {
        let mut state = lock(&self.driver.state);
        state.engine.cancel(self.id);
        state.jobs.remove(&self.id);
    }
}

fn run(socket: &UdpSocket, mut waiter: Waiter, state: &Mutex<State>, clock: Clock) {
    let mut buffer = [0; DATAGRAM_BYTES_MAX];
    loop {
        let timeout = lock(state).engine.patience();
        if !waiter.wait(socket, timeout) {
            return;
        }
        let mut state = lock(state);
        // Responses are sent in the turn of their queries.
        let mut local_addresses = HashMap::new();
        for _ in 0..DATAGRAMS_PER_TURN {
            let Some((length, from, local)) = udp::receive(socket, &mut buffer) else { break };
            local_addresses.extend(local.map(|local| (from, local)));
            state.engine.receive(&buffer[..length], from, clock.now());
        }
        for output in state.engine.advance(clock.now()) {
            match &output {
                Output::Send(to, datagram) => {
                    udp::send(socket, datagram, *to, local_addresses.get(to));
                }
                Output::Response(id, _) | Output::Done(id, _) => {
                    if let Some(job) = state.jobs.get(id) {
                        let _ = job.send(output);
                    }
                }
            }
        }
    }
}
