//! Shares the public gateway's connections and streams among its clients, so that slow requests cannot take them all (W6).

use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Mutex, OnceLock},
};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::{features::gateway::limits::public::*, key::PublicKey, util::mutex::lock};

/// The unit that the limits count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Client {
    Guest(IpAddr),
    Member(PublicKey),
    /// An address, while the passes of its request are checked. It is no guest, so that guests cannot shut members out.
    Unchecked(IpAddr),
}

/// The open requests.
pub(super) struct Load {
    open: Mutex<Open>,
    guest_streams: Arc<Semaphore>,
}

#[derive(Default)]
struct Open {
    /// The number of requests of each client that has any, and its free streams to services.
    clients: HashMap<Client, (usize, Arc<Semaphore>)>,
    of_guests: usize,
}

/// Counts a request, until this is dropped.
pub(crate) struct Ticket {
    load: Arc<Load>,
    client: Client,
    own_streams: Arc<Semaphore>,
    stream: OnceLock<(OwnedSemaphorePermit, Option<OwnedSemaphorePermit>)>,
}

impl Load {
    pub fn new() -> Arc<Load> {
        let guest_streams = Arc::new(Semaphore::new(PUBLIC_ALL_GUEST_STREAMS_MAX));
        Arc::new(Load { open: Mutex::default(), guest_streams })
    }

    /// Counts a new request. `None` at a limit.
    pub fn admit(self: &Arc<Self>, client: Client) -> Option<Ticket> {
        let mut open = lock(&self.open);
        let (requests_max, streams) = match (client, open.of_guests) {
            (Client::Member(_), _) => (PUBLIC_CLIENT_REQUESTS_MAX, PUBLIC_MEMBER_STREAMS_MAX),
            (Client::Unchecked(_), _) => (PUBLIC_CLIENT_REQUESTS_MAX, 0),
            (_, PUBLIC_GUEST_REQUESTS_MAX..) => return None,
            (_, PUBLIC_CROWDED_FROM..) => (PUBLIC_CROWDED_REQUESTS_MAX, PUBLIC_GUEST_STREAMS_MAX),
            _ => (PUBLIC_CLIENT_REQUESTS_MAX, PUBLIC_GUEST_STREAMS_MAX),
        };
        let (count, own_streams) =
            open.clients.entry(client).or_insert_with(|| (0, Arc::new(Semaphore::new(streams))));
        if *count >= requests_max {
            return None;
        }
        *count += 1;
        let own_streams = own_streams.clone();
        open.of_guests += usize::from(matches!(client, Client::Guest(_)));
        Some(Ticket { load: self.clone(), client, own_streams, stream: OnceLock::new() })
    }
}

impl Ticket {
    /// Waits until the request may have a stream to a service.
    pub(super) async fn take_stream(&self) {
        let Ok(own) = self.own_streams.clone().acquire_owned().await else { return };
        let shared = match self.client {
            Client::Guest(_) => self.load.guest_streams.clone().acquire_owned().await.ok(),
            Client::Member(_) | Client::Unchecked(_) => None,
        };
        let _ = self.stream.set((own, shared));
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut open = lock(&self.load.open);
        open.of_guests -= usize::from(matches!(self.client, Client::Guest(_)));
        match open.clients.get_mut(&self.client) {
            Some((count @ 2.., _)) => *count -= 1,
            _ => drop(open.clients.remove(&self.client)),
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;
    use crate::key::SecretKey;

    fn guest(number: u8) -> Client {
        Client::Guest([192, 0, 2, number].into())
    }

    fn all_of(load: &Arc<Load>, client: Client) -> Vec<Ticket> {
        std::iter::from_fn(|| load.admit(client)).collect()
    }

    #[test]
    fn greedy_guests_leave_requests_to_others() {
        let load = Load::new();
        let held: Vec<_> = (0..40).map(|number| all_of(&load, guest(number))).collect();
        assert_eq!([0, 1, 32, 33].map(|number| held[number].len()), [128, 8, 8, 0]);
        let member = Client::Member(SecretKey::from_seed(&[1; 32]).public());
        assert_eq!(all_of(&load, member).len(), PUBLIC_CLIENT_REQUESTS_MAX);
        let unchecked = Client::Unchecked([192, 0, 2, 0].into());
        assert_eq!(all_of(&load, unchecked).len(), PUBLIC_CLIENT_REQUESTS_MAX);
        drop(held);
        let open = lock(&load.open);
        assert_eq!((open.clients.len(), open.of_guests), (0, 0));
    }

    #[test]
    fn a_guest_gets_only_a_part_of_the_streams() {
        let load = Load::new();
        let has_stream = |ticket: &&Ticket| ticket.take_stream().now_or_never().is_some();
        let tickets = all_of(&load, guest(1));
        assert_eq!(tickets.iter().filter(has_stream).count(), PUBLIC_GUEST_STREAMS_MAX);
        assert!(has_stream(&&load.admit(guest(2)).unwrap()));
    }
}
