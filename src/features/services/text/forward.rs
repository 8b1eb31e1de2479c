//! The sentences about a forwarded port.

use djdns_api::text::shell_word::quote_page_name;
use djdns_base::util::message::{Message, message, step, to_message};

use crate::forward::ForwardError;

to_message!(ForwardError);

impl ForwardError {
    pub(crate) fn message(&self) -> Message {
        match self {
            ForwardError::Bind(address, error) => message!("cannot listen on {address}: {error}")
                .step("Choose another port above 1023, or 0 for any free port"),
            ForwardError::UsersUnknown(name) => {
                message!(
                    "this system does not tell which user opens a connection, so the port would be open to all users"
                )
                .step(step!(["djdns pipe {}", quote_page_name(name)] " reaches the service without a port"))
            }
            ForwardError::OtherUser => {
                message!("a connection was refused, because it is not an open connection of this user")
            }
            ForwardError::Browser(name) => {
                message!(
                    "a connection was refused, because it began with HTTP, TLS or WebRTC, as a web page's would"
                )
                .step(step!(["djdns open {}", quote_page_name(name)] " opens a web application"))
                .step("Turn TLS off in other programs: djdns encrypts the way")
                .joined(". ")
            }
            ForwardError::Broken(error) => message!("a connection broke: {error}"),
        }
    }
}
