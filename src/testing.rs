//! The private items that the integration tests, the benchmarks and the fuzz targets use. None of them is promised to other programs.
//!
//! The modules mirror the crate's own, and list each item under its real name. Remove an item with its last user.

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

pub mod beacon {
    pub use crate::beacon::{Beacon, Code, Short, texts_of_record};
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

pub mod discovery {
    pub use crate::discovery::{
        Discovery, DiscoveryError, Options, Packet, Sighting, own_addresses,
    };

    pub mod dht {
        pub use crate::discovery::dht::{Dht, DhtRole};

        pub mod topic {
            pub use crate::discovery::dht::topic::Topic;
        }
    }
}

pub mod dns {
    pub use crate::dns::{
        access::Access,
        answer::{Answer, Rcode},
        bind::is_present,
        cookie::Cookies,
        encrypted::{EncryptedListeners, Places, Tls},
        face::Face,
        fetch::{Fetch, MissingPage},
        forward::Forward,
        listeners::{ListenError, Listeners, RunningListeners},
        options::Client,
        query::Query,
        query_observer::QueryObserver,
        respond::respond,
        service::{LookupFuture, OutsideQuery, Reply, Resolver, Service},
        source::Source,
        special::Special,
        upstream::{Overrides, Upstream, Upstreams},
        view::{PageMeta, PageView, Trouble, View},
        wire::Transport,
    };

    /// Answers a common UDP query as a listener does, by the fast path. `None` for any other query.
    pub fn respond_at_once(view: &View, query: &[u8]) -> Option<Vec<u8>> {
        let mut name = query_name::QueryName::ROOT;
        let mut buffer = [0; crate::limits::UDP_ANSWER_BYTES_MAX as usize];
        let written = fast_path::answer(view, query, false, &mut name, &mut buffer)?;
        Some(buffer[..written.len].to_vec())
    }

    pub mod answer {
        pub use crate::dns::answer::Part;
    }

    pub mod cookie {
        pub use crate::dns::cookie::Cookie;
    }

    pub mod fast_path {
        pub use crate::dns::fast_path::answer;
    }

    pub mod fetch {
        pub use crate::dns::fetch::FetchFuture;
    }

    pub mod forward {
        pub use crate::dns::forward::{Ambient, Roots, Rules};

        pub mod exchange {
            pub use crate::dns::forward::exchange::Question;
        }

        pub mod reply {
            pub use crate::dns::forward::reply::{Response, SentQuestion, read};
        }

        pub mod secure {
            pub mod dot {
                pub use crate::dns::forward::secure::dot::Pipeline;
            }
        }
    }

    pub mod packed_name {
        pub use crate::dns::packed_name::PackedName;
    }

    pub mod query_name {
        pub use crate::dns::query_name::QueryName;
    }

    pub mod service {
        pub use crate::dns::service::{LookupFuture, OutsideQuery};
    }

    pub mod transfer {
        pub use crate::dns::transfer::{
            Algorithm, Key, Notifier, NotifyOutcome, Rules, SealedZone, Transfers,
        };

        pub mod tsig {
            pub use crate::dns::transfer::tsig::{Signer, take};
        }
    }

    pub mod wire {
        pub use crate::dns::wire::write;
    }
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

pub mod governance {
    pub use crate::governance::Governance;

    pub mod attest {
        pub use crate::governance::attest::{Attestation, AttestationRefusal};
    }

    pub mod attestations {
        pub use crate::governance::attestations::Attestations;
    }

    pub mod ballot {
        pub use crate::governance::ballot::{Ballot, Batch, Choice};
    }

    pub mod chain {
        pub use crate::governance::chain::ChainProof;
    }

    pub mod height {
        pub use crate::governance::height::{Clocks, OpenHeight};
    }

    pub mod lending {
        pub use crate::governance::lending::{Flow, Lending, Row, Rows};
    }

    pub mod operation {
        pub use crate::governance::operation::{
            Change, NewParticipant, Operation, Power, Register, Replacement, RosterChange,
            SetEntry, SetLink, SetRoster, Track, accept,
        };
    }

    pub mod petition {
        pub use crate::governance::petition::{
            Petition, PetitionBody, PetitionRefusal, Refusal, RefusalBody,
        };

        pub mod inbox {
            pub use crate::governance::petition::inbox::{Inbox, Row, Source, Verdict};
        }
    }

    pub mod presence {
        pub use crate::governance::presence::Presence;
    }

    pub mod rounds {
        pub mod messages {
            pub use crate::governance::rounds::messages::RoundMessages;
        }
    }

    pub mod seal {
        pub use crate::governance::seal::{Certificate, Commit, Contents, Seal, SealRecord};
    }

    pub mod snapshot {
        pub use crate::governance::snapshot::{Snapshot, Window};
    }

    pub mod statement {
        pub use crate::governance::statement::{Body, Statement, StatementRefusal};
    }
}

pub mod id {
    pub use crate::id::{Id, Kind};
}

pub mod key {
    pub use crate::key::{KnownKeys, PublicKey, RawKey, SecretKey, Signature};
}

pub mod limits {
    pub use crate::limits::{
        ANSWER_BYTES_MAX, ATTESTATION_BYTES_MAX, BALLOT_BYTES_MAX, BALLOT_ROWS_MAX,
        BATCH_BYTES_MAX, BATCH_ROWS_MAX, BATCH_SLOTS, BEACON_PHASES, CNAME_CHAIN_MAX,
        CODEC_DEPTH_MAX, CONTROL_IDLE, DHT_SLOT, DNS_STREAM_QUERY_BYTES_MAX,
        DNS_TCP_CONNECTIONS_MAX, DNS_TCP_IDLE, DNS_TCP_IN_FLIGHT_MAX, DNS_TCP_MESSAGE,
        DNS_TLS_HANDSHAKES_MAX, DNS_WORKERS_MAX, DUE_MAX, DUE_PER_PEER_MAX, ENTRY_BYTES_MAX,
        ENVELOPE_BYTES, FOLLOW_ROWS_MAX, FORWARD_DEADLINE, FORWARD_WAITING_MAX,
        FOUNDING_ENTRIES_MAX, GENESIS_BYTES_MAX, HTTP_CONNECTIONS_MAX, HTTP_REQUEST_BYTES_MAX,
        IMAGE_NAMES_MIN, IMAGE_SPARES, JOBS_NOTICES_BYTES_MAX, JOURNAL_KEYS_MAX,
        LAN_BROADCAST_PORT, LOG_FRAME_BYTES_MAX, MISS_PATIENCE, NETWORK_ANSWERS_BYTES_PER_PEER,
        NETWORK_NOTICES_QUEUED_BYTES, NETWORK_NOTICES_TAKEN_BYTES, NETWORK_REQUEST_BYTES_MAX,
        NETWORK_STREAMS_MAX, NETWORK_WINDOW_BYTES, NETWORK_WORKED_ON_PER_PEER_MAX, NEWS_IDS_MAX,
        OPEN_FILES_MAX, OPEN_OPERATIONS_DEFAULT, OPERATION_BYTES_MAX, PAGE_BEACONS_MAX,
        PARTICIPANTS_MAX, PEERS_MAX, PETITION_BYTES_MAX, PIECE_BYTES_MAX, PIECE_SHOWN_BYTES_MAX,
        RDATA_BYTES_MAX, REASON_BYTES_MAX, REFUSAL_BYTES_MAX, SEAL_HEARING, STATEMENTS_IDS_MAX,
        UDP_ANSWER_BYTES_MAX,
    };
}

pub mod network {
    pub use crate::network::{
        Bounds, ConnectionHandler, Misbehaviour, Network, Options, Peer, quic,
    };

    pub mod wire {
        pub use crate::network::wire::{AnswerHead, Head, Intake, NoticeHead, RequestHead, Status};
    }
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

pub mod os {
    pub mod interfaces {
        pub use crate::os::interfaces::NetworkChanges;
    }
}

pub mod page {
    pub use crate::page::{
        Head, Page, PageRefusal, RawPage, entry_key, origin_version, roster_rows,
    };

    pub mod apex {
        pub use crate::page::apex::soa_rdata;
    }

    pub mod bundle {
        pub use crate::page::bundle::{
            ENTRIES, JUMP, LEAVES, PASSAGE, SnapshotLanding, is_bundle, read, read_landing,
            read_leaves, write, write_entries, write_landing, write_leaves,
        };
    }

    pub mod codec {
        pub use crate::page::codec::{CodecRefusal, decode, encode};
    }

    pub mod entry {
        pub use crate::page::entry::{
            Entry, EntryError, EntryRefusal, Rdata, RecordSet, RecordSets,
        };
    }

    pub mod genesis {
        pub use crate::page::genesis::{
            Genesis, GenesisRefusal, Parameters, RawGenesis, Roster, RosterRefusal,
        };
    }

    pub mod name {
        pub use crate::page::name::{Name, Owner, parse_labels};
    }

    pub mod rdata {
        pub use crate::page::rdata::{RdataRefusal, Style, check, parse_text, write_text};
    }

    pub mod record {
        pub use crate::page::record::{PageLink, RecordType};
    }

    pub mod trie {
        pub use crate::page::trie::{Fetch, Path, Trie};
    }

    pub mod trie_codec {
        pub use crate::page::trie_codec::{read, write};
    }

    pub mod zonefile {
        pub use crate::page::zonefile::{ZoneContents, ZoneError, read, write};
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

pub mod store {
    pub use crate::store::{
        Cursor, FaultKind, LogFault, Notice, PetitionBox, Record, Store, StoreError, VerifiedLog,
        Vote,
    };

    pub mod disk {
        pub use crate::store::disk::{Access, Disk, DiskFile, RealDisk};
    }

    pub mod fake {
        pub use crate::store::fake::{Bytes, FakeDisk, Names, Operation, Survival};
    }
}

pub mod sync {
    pub use crate::sync::{
        Book, How, Input, LookupTerms, Moment, Output, Replica, Source, SyncEngine, Verdict, answer,
    };

    pub mod delta_codec {
        pub use crate::sync::delta_codec::{Common, pack, unpack};
    }

    pub mod message {
        pub use crate::sync::message::{
            Address, CertificatesRequest, Follow, Hello, News, Notice, OpenAnswer, Part, Parts,
            PetitionAnswer, PetitionStateRequest, Request, SealsRequest, Standing,
            StatementsRequest, VERSION, WindowRequest, write_items,
        };
    }

    pub mod outbox {
        pub use crate::sync::outbox::{Outbox, SentPetition};
    }
}

pub mod time {
    pub use crate::time::MonotonicClock;
}

pub mod util {
    pub use crate::util::crypto_provider::crypto_provider;
}
