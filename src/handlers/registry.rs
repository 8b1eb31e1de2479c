//! Finds the handler of a call.
//!
//! Each module with handlers has a function `register`, which adds one closure for each of its calls. A client in the node's own
//! process passes its call as it is, and the control socket passes it encoded.

use std::{any::Any, collections::HashMap};

use djdns_api::{
    control::{call, call::Call},
    error::daemon::DaemonError,
    failure::Failure,
};
use djdns_node::{Node, Progress};

use super::{Api, session_state::SessionState};

pub mod fuzz;

/// What a handler works with.
pub struct CallContext<'a> {
    pub node: &'a Node,
    pub api: Api<'a>,
    pub session: &'a mut SessionState,
    pub progress: Progress<'a>,
}

type Handler<C> = fn(CallContext<'_>, C) -> Result<<C as Call>::Reply, Failure>;

/// A [`Handler`] of any call.
trait EncodedHandler: Any + Send + Sync {
    fn handle(&self, context: CallContext<'_>, arguments: &[u8]) -> Result<Vec<u8>, Failure>;

    /// Decodes arguments as `handle` does, and encodes them again.
    fn reencode(&self, arguments: &[u8]) -> Result<Vec<u8>, Failure>;
}

struct TypedHandler<C: Call>(Handler<C>);

impl<C: Call> EncodedHandler for TypedHandler<C> {
    fn handle(&self, context: CallContext<'_>, arguments: &[u8]) -> Result<Vec<u8>, Failure> {
        call::encode(&(self.0)(context, call::decode(arguments)?)?)
    }

    fn reencode(&self, arguments: &[u8]) -> Result<Vec<u8>, Failure> {
        call::encode(&call::decode::<C>(arguments)?)
    }
}

/// The handlers by the names of their calls.
#[derive(Default)]
pub struct Handlers(HashMap<&'static str, Box<dyn EncodedHandler>>);

impl Handlers {
    /// The names of the calls that have a handler.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        self.0.keys().copied()
    }

    /// Adds the handler of the call `C`.
    ///
    /// # Panics
    /// If a call of that name has a handler already.
    pub fn add<C: Call>(&mut self, handler: Handler<C>) {
        self.insert(C::NAME, Box::new(TypedHandler(handler)));
    }

    fn insert(&mut self, name: &'static str, handler: Box<dyn EncodedHandler>) {
        assert!(self.0.insert(name, handler).is_none(), "two handlers for the call {name}");
    }

    fn find(&self, name: &str) -> Result<&dyn EncodedHandler, Failure> {
        self.0.get(name).map(Box::as_ref).ok_or_else(|| unknown_call_failure(name))
    }

    pub(crate) fn handle<C: Call>(
        &self,
        context: CallContext<'_>,
        call: C,
    ) -> Result<C::Reply, Failure> {
        let handler: &dyn Any = self.find(C::NAME)?;
        match handler.downcast_ref::<TypedHandler<C>>() {
            Some(TypedHandler(handler)) => handler(context, call),
            None => Err(unknown_call_failure(C::NAME)),
        }
    }

    pub(crate) fn handle_encoded(
        &self,
        context: CallContext<'_>,
        name: &str,
        arguments: &[u8],
    ) -> Result<Vec<u8>, Failure> {
        self.find(name)?.handle(context, arguments)
    }
}

fn unknown_call_failure(name: &str) -> Failure {
    DaemonError::UnreadableMessage { cause: format!("the call {name} is unknown") }.into()
}
