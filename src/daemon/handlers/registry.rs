//! Finds the handler of a call.
//!
//! Each module with handlers has a function `register`, which adds one closure for each of its calls. A client in the node's own
//! process passes its call as it is, and the control socket passes it encoded.

use std::{any::Any, collections::HashMap};

use super::{Api, session_state::SessionState};
use crate::{
    api::{error::daemon::DaemonError, failure::Failure},
    control::{call, call::Call},
    node::{Node, Progress},
};

#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;

/// What a handler works with.
pub(crate) struct CallContext<'a> {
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
    #[cfg(any(test, feature = "fuzzing"))]
    fn reencode(&self, arguments: &[u8]) -> Result<Vec<u8>, Failure>;
}

struct TypedHandler<C: Call>(Handler<C>);

impl<C: Call> EncodedHandler for TypedHandler<C> {
    fn handle(&self, context: CallContext<'_>, arguments: &[u8]) -> Result<Vec<u8>, Failure> {
        call::encode(&(self.0)(context, call::decode(arguments)?)?)
    }

    #[cfg(any(test, feature = "fuzzing"))]
    fn reencode(&self, arguments: &[u8]) -> Result<Vec<u8>, Failure> {
        call::encode(&call::decode::<C>(arguments)?)
    }
}

/// The handlers by the names of their calls.
#[derive(Default)]
pub(crate) struct Handlers(HashMap<&'static str, Box<dyn EncodedHandler>>);

impl Handlers {
    /// Adds the handler of the call `C`.
    ///
    /// # Panics
    /// If a call of that name has a handler already.
    pub(crate) fn add<C: Call>(&mut self, handler: Handler<C>) {
        self.insert(C::NAME, Box::new(TypedHandler(handler)));
    }

    fn insert(&mut self, name: &'static str, handler: Box<dyn EncodedHandler>) {
        assert!(self.0.insert(name, handler).is_none(), "two handlers for the call {name}");
    }

    fn find(&self, name: &str) -> Result<&dyn EncodedHandler, Failure> {
        self.0.get(name).map(Box::as_ref).ok_or_else(|| unknown_call_failure(name))
    }

    pub(super) fn handle<C: Call>(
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

    pub(super) fn handle_encoded(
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

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use crate::daemon::handlers::session::HANDLERS;

    /// Adds the names of the calls that the files below a folder declare.
    fn collect_declared_calls(path: &Path, names: &mut Vec<String>) {
        if path.is_dir() {
            for entry in fs::read_dir(path).unwrap() {
                collect_declared_calls(&entry.unwrap().path(), names);
            }
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(path).unwrap();
            let lines = text.lines().skip_while(|line| *line != "declare_calls! {").skip(1);
            let words = lines.filter_map(|line| line.strip_prefix("    ")?.split(' ').next());
            names.extend(words.filter(|word| word.starts_with(char::is_uppercase)).map(Into::into));
        }
    }

    #[test]
    fn each_call_has_one_handler() {
        let mut declared = Vec::new();
        collect_declared_calls(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), &mut declared);
        declared.sort();

        let mut handled: Vec<&str> = HANDLERS.0.keys().copied().collect();
        handled.sort_unstable();
        assert_eq!(declared, handled);
    }
}
