//! The sentences about a forwarded port.

use std::fmt::{self, Display, Formatter};

use djdns_api::text::shell_word::quote_page_name;

use crate::forward::ForwardError;

impl Display for ForwardError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            ForwardError::Bind(address, error) => write!(
                f,
                "cannot listen on {address}: {error}\nChoose another port above 1023, or 0 for any free port"
            ),
            ForwardError::UsersUnknown(name) => write!(
                f,
                "this system does not tell which user opens a connection, so the port would be open to all users\n\
                 `djdns pipe {}` reaches the service without a port",
                quote_page_name(name)
            ),
            ForwardError::OtherUser => write!(
                f,
                "a connection was refused, because it is not an open connection of this user"
            ),
            ForwardError::Browser(name) => write!(
                f,
                "a connection was refused, because it began with HTTP, TLS or WebRTC, as a web page's would\n\
                 `djdns open {}` opens a web application. Turn TLS off in other programs: djdns encrypts the way",
                quote_page_name(name)
            ),
            ForwardError::Broken(error) => write!(f, "a connection broke: {error}"),
        }
    }
}
