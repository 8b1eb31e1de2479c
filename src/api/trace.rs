//! The site or the service that a name leads to.

use serde::{Deserialize, Serialize};

/// The site or the service that a name leads to.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct WebTarget {
    /// The address at the gateway's own port. `None` if the gateway is off.
    pub url: Option<String>,
    pub kind: WebTargetKind,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum WebTargetKind {
    Site { files: u32, bytes: u64, is_complete: bool, is_invalid: bool },
    Service(ServiceMachine),
}

/// The machine that shares a service.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ServiceMachine {
    /// The name of the member whose machine it is.
    pub owner: Option<String>,
    pub state: MachineState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MachineState {
    /// It is this machine.
    Here {
        is_shared: bool,
        is_listening: bool,
    },
    On,
    /// It is on, and says that the program does not run, or that it no longer shares it.
    Closed {
        is_shared: bool,
    },
    /// It is off or offline. `seconds` have passed since it was last seen.
    Away {
        seconds: Option<u64>,
    },
    Unknown,
}
