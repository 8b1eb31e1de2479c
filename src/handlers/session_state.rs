//! What handlers keep for one client, from one call to the next.

use std::{
    any::{Any, TypeId},
    collections::HashMap,
};

use djdns_api::{control::server::Takeover, failure::Failure};
use djdns_base::util::message::message;
use djdns_os::control_socket;

/// The state of a transfer that takes several calls. Its type belongs to the handlers of those calls.
pub trait Transfer: Any + Send {
    /// Whether the client has begun the transfer, and has not finished it.
    fn is_unfinished(&self) -> bool;
}

#[derive(Default)]
pub struct SessionState {
    /// The user of the client, by number.
    pub user: u32,
    /// Whether the control socket has named the daemon's account or root. The console in the daemon has no such client.
    pub may_read_queries: bool,
    /// The pipe that the last call has opened.
    pub takeover: Option<Takeover>,
    transfers: HashMap<TypeId, Box<dyn Transfer>>,
}

impl SessionState {
    /// The client's transfer of this type, which is created at its first use.
    pub fn transfer<T: Transfer + Default>(&mut self) -> &mut T {
        let entry = self.transfers.entry(TypeId::of::<T>());
        let transfer: &mut dyn Any = entry.or_insert_with(|| Box::new(T::default())).as_mut();
        transfer.downcast_mut().expect("a transfer is stored under its own type")
    }

    /// Refuses the other members of the daemon's group.
    pub(crate) fn require_operator(&self) -> Result<(), Failure> {
        if control_socket::is_operator(self.user) {
            return Ok(());
        }
        Err(Failure::refused(
            message!("this account may not change the daemon's settings")
                .step("Run the command as the daemon's user, or with administrator rights"),
        ))
    }

    pub(crate) fn is_transferring(&self) -> bool {
        self.transfers.values().any(|transfer| transfer.is_unfinished())
    }
}
