//! The private items that the integration tests, the benchmarks and the fuzz targets use. None of them is promised to other programs.
//!
//! The other crates of the workspace need no such list. The modules mirror the crate's own, and list each item under its real name. Remove an item with its last user.

use djdns_dns::{View, fast_path, query_name::QueryName};
pub mod api {
    pub mod excerpt {
        pub use crate::api::excerpt::{ExcerptQuery, ExcerptSubject, HistoryQuery};
    }

    pub mod failure {
        pub use crate::api::failure::{Failure, FailureKind};
    }

    pub mod history {
        pub use crate::api::history::HistoryRow;
    }

    pub mod status {
        pub use crate::api::status::NodeStatus;
    }
}

pub mod clock {
    pub use crate::clock::{microseconds, now, pause, ticks};
}

pub mod config {
    pub use crate::config::Config;

    pub mod hosts {
        pub use crate::config::hosts::Hosts;
    }

    pub mod resolv_conf {
        pub use crate::config::resolv_conf::ResolvConf;
    }
}

pub mod control {
    pub mod call {
        pub use crate::control::call::Call;
    }

    pub mod calls {
        pub use crate::control::calls::*;
    }

    pub mod client {
        pub use crate::control::client::Client;
    }
}

pub mod daemon {
    pub mod handlers {
        pub mod session {
            pub use crate::daemon::handlers::session::NodeSession;
        }
    }
}

pub mod demo {
    pub use crate::demo::{NAMES, key};
}

pub mod features {
    pub mod gateway {
        pub mod calls {
            pub use crate::features::gateway::calls::*;
        }
    }

    pub mod music {
        pub mod calls {
            pub use crate::features::music::calls::*;
        }
    }

    pub mod services {
        pub mod calls {
            pub use crate::features::services::calls::*;
        }
    }

    pub mod sites {
        pub mod calls {
            pub use crate::features::sites::calls::*;
        }
    }

    pub mod updates {
        pub mod calls {
            pub use crate::features::updates::calls::*;
        }
    }

    pub mod agents {
        pub mod calls {
            pub use crate::features::agents::calls::*;
        }

        pub mod exchange {
            pub use crate::features::agents::exchange::{Messages, Request, Verdict};
        }
    }
}

pub mod limits {
    pub use crate::limits::{
        CONTROL_IDLE, IMAGE_NAMES_MIN, JOBS_NOTICES_BYTES_MAX, LAN_BROADCAST_PORT, SEAL_HEARING,
    };
}

pub mod node {
    pub use crate::node::Node;

    pub mod env {
        pub use crate::node::env::Environment;
    }

    pub mod log {
        pub mod replay {
            pub use crate::node::log::replay::{Check, PageLog, reopen};
        }

        pub mod verify_parallel {
            pub use crate::node::log::verify_parallel::admit_each;
        }
    }
}

pub mod random {
    pub use crate::random::words;
}

pub mod simulation {
    pub use crate::simulation::{Crowd, run};

    pub mod scale {
        pub use crate::simulation::scale::{eclipse, measure_costs};
    }

    pub mod scenario {
        pub use crate::simulation::scenario::{EMBEDDED, Scenario};
    }
}

/// Answers a common UDP query as a listener does, by the fast path. `None` for any other query.
pub fn respond_at_once(view: &View, query: &[u8]) -> Option<Vec<u8>> {
    let mut name = QueryName::ROOT;
    let mut buffer = [0; djdns_os::limits::UDP_ANSWER_BYTES_MAX as usize];
    let written = fast_path::answer(view, query, false, &mut name, &mut buffer)?;
    Some(buffer[..written.len].to_vec())
}
