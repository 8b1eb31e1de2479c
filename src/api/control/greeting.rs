//! The one exchange on the control socket that is the same in all versions.
//!
//! The client sends the message `"Status"`, and reads three fields of the response. That is enough to find, check, stop and restart
//! any daemon. Calls are sent only within one minor version.

use std::{cmp::Ordering, net::SocketAddr};

use djdns_base::util::{serde_text, version::compare_minor_versions};
use serde::{Deserialize, Serialize};

use crate::error::{client::ClientError, daemon::DaemonError};

/// What a daemon of any version says about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Greeting {
    pub version: String,
    /// The id of the daemon's process.
    #[serde(rename = "daemon")]
    pub process: u32,
    /// The addresses for plain DNS.
    #[serde(with = "serde_text::addresses")]
    pub dns: Vec<SocketAddr>,
}

impl Greeting {
    /// The greeting of this process.
    pub fn new(dns: Vec<SocketAddr>) -> Greeting {
        Greeting { version: env!("CARGO_PKG_VERSION").to_owned(), process: std::process::id(), dns }
    }

    /// Whether the daemon has a later minor version than this program.
    pub fn is_newer(&self) -> bool {
        compare_minor_versions(&self.version, env!("CARGO_PKG_VERSION")).is_gt()
    }

    /// Fails unless the daemon understands this program's calls.
    pub fn check_version(&self) -> Result<(), ClientError> {
        match compare_minor_versions(&self.version, env!("CARGO_PKG_VERSION")) {
            Ordering::Equal => Ok(()),
            Ordering::Less => Err(ClientError::OlderDaemon),
            Ordering::Greater => {
                let error = DaemonError::NewerDaemon { version: self.version.clone() };
                Err(ClientError::Failed(error.into()))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use serde_json::{Value, json};

    use super::*;
    use crate::control::{Reply, Request, Response, read_message, write_message};

    fn encode(message: &impl Serialize) -> Vec<u8> {
        let mut bytes = Vec::new();
        write_message(&mut bytes, message).unwrap();
        bytes
    }

    #[test]
    fn the_greeting_has_the_form_of_all_versions() {
        assert_eq!(encode(&Request::Greeting), b"\0\0\0\x07\xa6Status");

        let dns = vec!["127.0.0.1:53".parse().unwrap(), "[::1]:5353".parse().unwrap()];
        let greeting = Greeting { version: "0.9.0".to_owned(), process: 7, dns };
        let mut fields =
            json!({"version": "0.9.0", "daemon": 7, "dns": ["127.0.0.1:53", "[::1]:5353"]});
        let wrap = |fields: &Value| json!({"Done": {"Ok": {"Status": fields}}});

        let sent = encode(&Reply::Done(Ok(Response::Greeting(greeting.clone()))));
        assert_eq!(rmp_serde::from_slice::<Value>(&sent[4..]).unwrap(), wrap(&fields));

        // Up to 0.9 the response was the whole status.
        fields["anchors"] = json!([{"name": ".", "page_id": "5f0c"}]);
        fields["peers"] = Value::Null;
        let received = read_message(&mut &encode(&wrap(&fields))[..]).unwrap();
        assert_matches!(
            received,
            Some(Reply::Done(Ok(Response::Greeting(read)))) if read == greeting
        );
    }

    #[test]
    fn only_the_same_minor_version_gets_calls() {
        let check =
            |version: String| Greeting { version, ..Greeting::new(Vec::new()) }.check_version();
        let major = env!("CARGO_PKG_VERSION_MAJOR");
        let minor: u32 = env!("CARGO_PKG_VERSION_MINOR").parse().unwrap();

        assert!(check(format!("{major}.{minor}.0")).is_ok());
        assert!(check(format!("{major}.{minor}.99")).is_ok());
        assert_matches!(check("0.9.0".to_owned()), Err(ClientError::OlderDaemon));

        let newer = check(format!("{major}.{}.0", minor + 1)).unwrap_err();
        assert!(!matches!(newer, ClientError::OlderDaemon), "a restart would be a downgrade");
        assert!(newer.to_string().contains("newer"), "{newer}");
    }
}
