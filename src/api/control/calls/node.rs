//! The calls about the node, its daemon and its peers.

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::{name::Name, record::RecordType};

use crate::{
    control::call::declare_calls,
    copied_home::{CopiedHomeAnswer, CopiedHomeStage},
    lookup::{LookupResult, NameExplanation},
    peers::PeerList,
    people::ChosenNames,
    public_names::{PortalChange, PortalMode},
    queries::{QueryFilter, QueryList, QueryLogState, QueryPosition, TopQueries},
    report::{
        BeaconReport,
        connections::ConnectionsReport,
        day::HourReport,
        machines::{MachinesQuery, MachinesReport},
        peers::ConnectReport,
        running::{LogPart, Stats},
    },
    space::SpaceReport,
    status::NodeStatus,
    trace::WebTarget,
};

declare_calls! {
    /// The health of the node.
    ReadStatus -> NodeStatus;
    /// Reloads the configuration, and replies when it is applied. Only the daemon's user and root may ask for that.
    ReloadConfig -> ();
    /// Confirms this machine's clock (S6).
    ConfirmClock -> ();
    /// Stores the demonstration's missing pages before the user starts it again. Replies with its root.
    PrepareDemonstration -> Id;
    /// Whether a start has stopped the demonstration, and the user has not been told. It is true once.
    TakeDemonstrationNotice -> bool;
    /// The counters of the daemon.
    ReadStats -> Box<Stats>;
    /// The counts of each hour of the last day.
    ReadLastDay -> Vec<HourReport>;
    /// The daemon's log lines from number `from` on. With `wait`, it waits a while for the first line.
    ReadLog { from: u64, wait: bool } -> LogPart;
    /// Whether this client is the daemon's account or root.
    IsOperator -> bool;
    /// Whether the query log is on, and this client may read it.
    ReadQueryLogState -> QueryLogState;
    /// The newest queries that match.
    ListQueries { filter: QueryFilter, limit: usize } -> QueryList;
    /// The matching queries after a position. It waits a while for the first query.
    FollowQueries { filter: QueryFilter, next: QueryPosition } -> QueryList;
    /// The most frequent names and clients of the queries that match.
    RankQueries { filter: QueryFilter, limit: usize } -> TopQueries;
    /// What uses the disk. Without `always_measures`, only a small disk is measured.
    MeasureSpace { always_measures: bool } -> SpaceReport;
    /// Answers the question after a copied data directory (S5). Replies with what is left to do.
    AnswerCopiedHome { answer: CopiedHomeAnswer } -> Option<CopiedHomeStage>;

    /// Empties the cache of forwarded answers. Replies with their number.
    FlushCache -> u64;
    /// Removes one name from that cache. Replies with the number of its answers.
    FlushName { name: Name } -> u64;
    /// Resolves a name like the DNS server, with the sources. `offline` excludes upstream resolvers and peers.
    ResolveName { name: Name, rtype: RecordType, offline: bool } -> LookupResult;
    /// Explains the answer for a name.
    ExplainName { name: Name } -> NameExplanation;
    /// The site or service of a name.
    FindWebTarget { name: Name } -> Option<WebTarget>;
    /// Whether a daemon runs and validates answers by DNSSEC.
    IsValidating -> bool;
    /// Turns portal mode on or off. Replies with the mode if it is on afterwards.
    ChangePortal { change: PortalChange } -> Option<PortalMode>;

    /// The peers of the daemon.
    ListPeers -> PeerList;
    /// Connects to a peer by its address, name or beacon.
    ConnectPeer { to: String } -> ConnectReport;
    /// Whose node each peer is, and whether this node can be reached. `None` without a daemon, or if peers are off.
    ListConnections -> Option<ConnectionsReport>;
    /// The people of pages with their machines, and the progress of seals.
    ListMachines { query: MachinesQuery } -> MachinesReport;
    /// The beacon of this node in at most `letters` letters. The short form has `port` if no address is known (D1).
    ReadBeacon { port: u16, letters: usize } -> BeaconReport;
    /// Known keys whose short form starts with `prefix`. A long list is cut.
    FindKeys { prefix: String } -> Vec<PublicKey>;
    /// The participants of stored pages, with the names that they give themselves. A long list is cut.
    ListKeyNames -> ChosenNames;

    /// Permits entering the public DHT, unless the page is a demonstration. With `is_shared` the page is announced (D3).
    /// Replies with a notice that the user has to see once, and whether the node is in the DHT.
    EnterDht { page: Option<Id>, is_shared: bool } -> (Option<String>, bool);
    /// The line that invites to a page, and whether it has an address of this node.
    CreateInvitation { page: String } -> (String, bool);
    /// Begins to meet the node that made an invitation (D8). Replies whether the node searches for it.
    AcceptInvitation { line: String } -> bool;
}
