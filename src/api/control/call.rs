//! A call: a request to the node, together with the type of its reply.
//!
//! [`declare_calls`] defines a call once. `Client::call` sends it, and `handlers::registry` finds its one handler.

use djdns_page::codec;
use serde::{Serialize, de::DeserializeOwned};

use crate::{error::daemon::DaemonError, failure::Failure};

/// The arguments of a call.
pub trait Call: Serialize + DeserializeOwned + 'static {
    /// The name on the control socket.
    const NAME: &'static str;

    type Reply: Serialize + DeserializeOwned;

    /// Fills in the fields of a reply that the client's process derives from the other fields.
    fn complete(reply: Self::Reply) -> Self::Reply {
        reply
    }
}

/// Defines a struct that implements [`Call`] for each `Name { argument: Type } -> Reply;`.
///
/// After the reply and a comma, a function can stand for [`Call::complete`].
#[macro_export]
macro_rules! declare_calls {
    ($(
        $(#[$doc:meta])* $name:ident $({ $($argument:ident: $type:ty),+ })? -> $reply:ty $(, $complete:expr)?;
    )*) => {$(
        $crate::control::call::declare_calls!(@struct $(#[$doc])* $name $({ $($argument: $type),+ })?);

        impl $crate::control::call::Call for $name {
            const NAME: &'static str = stringify!($name);

            type Reply = $reply;

            $(fn complete(reply: $reply) -> $reply {
                let complete: fn($reply) -> $reply = $complete;
                complete(reply)
            })?
        }
    )*};
    (@struct $(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(::serde::Serialize, ::serde::Deserialize)]
        pub struct $name;
    };
    (@struct $(#[$doc:meta])* $name:ident { $($argument:ident: $type:ty),+ }) => {
        $(#[$doc])*
        #[derive(::serde::Serialize, ::serde::Deserialize)]
        pub struct $name {
            $(pub $argument: $type),+
        }
    };
}
pub use declare_calls;

/// Encodes the arguments or the reply of a call.
pub fn encode<T: Serialize>(value: &T) -> Result<Vec<u8>, Failure> {
    rmp_serde::to_vec_named(value).map_err(Failure::refused)
}

/// Decodes the arguments or the reply of a call.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Failure> {
    codec::reader::from_named_slice(bytes)
        .map_err(|error| DaemonError::UnreadableMessage { cause: error.to_string() }.into())
}
