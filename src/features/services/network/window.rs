//! Enlarges the receive window of a visitor's connection for each stalled upload (W4).
//!
//! The unread bytes of all streams share that window. A few uploads to a service that has stopped reading would fill it, and
//! no request could reach another service.

use std::sync::{Arc, Mutex};

use djdns_base::util::mutex::lock;
use quinn::Connection;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::{StreamCounter, StreamGuard};
use crate::limits::SERVICE_UPLOAD_WINDOW_BYTES;

/// The receive window of one connection.
pub(super) struct ReceiveWindow {
    connection: Connection,
    /// Its size without stalled uploads.
    bytes: u32,
    stalled: StreamCounter,
    /// The enlargements that the node's connections may still make.
    reserve: Arc<Semaphore>,
    /// Kept until the connection ends, because QUIC cannot take credit back.
    taken: Mutex<Vec<OwnedSemaphorePermit>>,
}

impl ReceiveWindow {
    pub(crate) fn new(
        connection: Connection,
        bytes: u32,
        reserve: Arc<Semaphore>,
    ) -> ReceiveWindow {
        connection.set_receive_window(bytes.into());
        ReceiveWindow {
            connection,
            bytes,
            stalled: StreamCounter::default(),
            reserve,
            taken: Mutex::default(),
        }
    }

    /// Counts an upload as stalled until the result is dropped.
    pub(crate) fn mark_upload_stalled(&self) -> StreamGuard {
        let stall = self.stalled.track_stream();
        let mut taken = lock(&self.taken);
        if self.stalled.count() > taken.len()
            && let Ok(permit) = self.reserve.clone().try_acquire_owned()
        {
            taken.push(permit);
            let added = SERVICE_UPLOAD_WINDOW_BYTES * taken.len() as u32;
            self.connection.set_receive_window((self.bytes + added).into());
        }
        stall
    }
}
