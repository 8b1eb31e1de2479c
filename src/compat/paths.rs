//! The released paths of modules and types that have moved or were renamed.
//!
//! Each module here has the name of the module that re-exports all of it.

pub(crate) mod root {
    pub use self::system as ambient;
    pub use crate::simulation as world;

    pub mod system {
        pub use crate::{
            clock::*,
            random::{bytes as random, words as random_words},
        };

        pub fn resident_bytes() -> Option<u64> {
            crate::os::process::resident_bytes()
        }

        pub fn outlive_file_size_limit() -> std::io::Result<()> {
            crate::os::signals::survive_file_size_limit()
        }
    }

    pub mod text_file {
        pub use crate::util::text_file::*;
    }

    pub mod agent {
        pub use crate::features::agents::{
            AgentRefusal, Agents, Asked, Attachment, Attempt, Body, Capability, Card, Change, Job,
            Message, NodeContact, Outgoing, OwnAgent, Received, Recipient, Row, SealedMessage,
            TaskState, asked, attachment, card, exchange, holding, jobs, message, outgoing, own,
            policy, receiving, task,
        };
    }
}

/// The types that features add to [`crate::client`].
pub(crate) mod client {
    pub use crate::features::{
        agents::client::{
            Agent, AgentOffer, AgentOptions, AgentProgram,
            messages::{AgentMessage, Delivery, DeliveryState, Mailbox},
            permissions::AgentPermissions,
            tasks::{Task, TaskInput, TaskOptions, TaskStatus},
        },
        gateway::api::{https::HttpsProblem, public::GatewayProblem},
        music::{api::MusicProblem, client as music},
        services::{
            client::{
                PipeReader, PipeWriter, ShareChange, ShareOptions, SharedService,
                forward::Forwarding,
            },
            share::{AdmittedGateway, Proxy, Share},
            url::{InvalidUrl, ServiceUrl},
            visit::{KnownApplication, Rejection, ServiceFault, Visit},
        },
        sites::{
            api::MissingPart,
            client::{LeftOut, LeftOutReason, PublishOptions, PublishedSite, Site, SiteList},
        },
        system::{
            api::{ChangedFile, FileState, HttpsStatus, ServiceStatus, SystemState, SystemStatus},
            client::{
                NameserverOptions, SystemChange, SystemOptions, SystemPlan, https::HttpsOptions,
            },
        },
        updates::api::{NewSecret, UpdateSecret},
    };
}

pub(crate) mod content {
    pub use crate::features::music::library as shelf;
}

pub(crate) mod control {

    pub use crate::features::{agents::api as agents, music::api as content};

    pub mod effect {
        pub use crate::api::report::effect::*;
    }

    pub mod history {
        pub use crate::api::report::history::*;
    }

    pub mod peers {
        pub use crate::api::report::peers::*;
    }

    pub mod report {
        pub use crate::api::report::*;
    }

    pub mod request {
        pub use crate::api::request::*;
    }

    pub mod running {
        pub use crate::api::report::running::*;
    }
}

pub(crate) mod daemon {
    pub use crate::{
        daemon::{handle as running, handlers::beacon, log_buffer as recent, sockets as doors},
        node::{
            self, env as surroundings, follow_policy as wishes, freshness,
            log::verify_parallel as many, publish as shown,
        },
    };

    pub mod api {
        pub use crate::daemon::handlers::{beacon, petitions, status};
    }

    pub mod adopt {
        pub use crate::node::install_snapshot::*;

        /// How the message of a full disk begins.
        pub const NO_ROOM: &str = "the disk is full";
    }

    pub mod whole {
        pub use crate::node::log::replay::*;

        /// Causes of notes, as the log has them.
        pub const FETCHED: &str = "fetched";
        pub const CARRIED: &str = "carried";
        pub const SUBMITTED: &str = "submitted";
    }

    #[deprecated(note = "renamed to `Startup`")]
    pub type Ground = crate::daemon::Startup;
}

pub(crate) mod node {
    pub use crate::features::{agents::node as agents, music::node as content};
}
