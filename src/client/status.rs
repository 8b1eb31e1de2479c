//! The state of the node, and what needs attention.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

use djdns_api::{
    control::calls,
    features::gateway::HttpsReport,
    inbox::SupersededProposal,
    people::{ProposalSetback, ProposalWithSetback},
    problem::{
        DaemonProblem, InternalProblem, PeerProblem, Problem, ProblemArea, ProblemKind,
        steps::RemedyStep,
    },
    quorum::NextSigner,
    report::{RemovalReport, connections::ConnectionsReport},
    seats::SeatProblem,
    status::NodeStatus,
    text::problem::{problems_in_areas, summarize_health},
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{people::DisplayWithNames, sort::CompactSort},
};
use djdns_config::paths;
use djdns_diagnostics::settings::SettingProblem;
use djdns_page::name::Name;

use super::{
    error::Result,
    keys::ring::Keyring,
    session::{Client, read_env_var},
    signing::KeyNames,
};
use crate::hooks::ClientFeature;

/// The state of a node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Status {
    /// A summary in one sentence.
    pub health: String,
    /// Problems on this machine and their remedies, as sentences.
    pub notices: Vec<String>,
    /// Whether page names resolve: a page is trusted, and all trusted pages are available.
    pub resolves: bool,
    /// The version of the daemon, or of this library if no daemon runs.
    pub version: String,
    /// The daemon's process id. `None` if no daemon runs.
    pub daemon: Option<u32>,
    /// The data directory.
    pub data_dir: PathBuf,
    /// The addresses for plain DNS.
    pub dns: Vec<SocketAddr>,
    /// The address for HTTP.
    pub http: Option<SocketAddr>,
    /// The address at which browsers open sites as `NAME.localhost`.
    pub web: Option<SocketAddr>,
    /// The number of connected peers. `None` without a daemon, or if peers are turned off.
    pub peers: Option<usize>,
    /// The number of stored pages.
    pub page_count: usize,
    /// The number of open proposals in all pages.
    pub open_proposals: usize,
    /// The trusted pages with the names that they are trusted for, including the root page.
    pub anchors: Vec<(Name, Id)>,
    /// Whether the root page is the public demonstration.
    pub is_demonstration: bool,
    problems: Vec<Problem>,
}

/// The state of the node, with the problems of the user's keys and settings.
pub struct UserStatus {
    pub node: NodeStatus,
    /// The user's proposals that other changes have replaced. Only for JSON: people read the setbacks.
    pub superseded: Vec<SupersededProposal>,
    /// The pages in which a key of the user no longer takes part.
    pub removed: Vec<RemovalReport>,
    /// The ids of the removals that the removed key has proposed itself.
    pub left: Vec<Id>,
    pub setbacks: Vec<ProposalWithSetback>,
    /// The pages on which the user lends or carries votes.
    pub standings: Vec<djdns_api::vote_flow::LoanSummary>,
    pub connections: Option<ConnectionsReport>,
    pub web: Option<SocketAddr>,
    /// `None` unless the daemon serves https.
    pub https: Option<HttpsReport>,
}

impl Status {
    /// Everything that needs attention, sorted by area. All is well if the list is empty.
    pub fn problems(&self) -> &[Problem] {
        &self.problems
    }
}

/// The seals that wait for a seat of these keys, unless another problem already offers to take that seat over.
fn find_awaited_own_seats(problems: &[Problem], keys: &[PublicKey]) -> Vec<Problem> {
    let mut found = Vec::new();
    for problem in problems {
        if let ProblemKind::SealPending(progress) = &problem.kind
            && let NextSigner::Offline { owners, .. } = &progress.next
            && owners.first.iter().any(|owner| keys.contains(owner))
        {
            let step = RemedyStep::TakeOverSeat { page: progress.page.to_string() };
            if problems.iter().all(|other| !other.actions().contains(&step)) {
                let awaited = SeatProblem::AwaitsOtherMachine { page: progress.page.clone() };
                found.push(InternalProblem::Seats(Box::new(awaited)).into());
            }
        }
    }
    found
}

impl Client {
    /// The state of the node, without what depends on the user's keys and settings.
    pub fn node_status(&mut self) -> Result<NodeStatus> {
        self.call(calls::ReadStatus)
    }

    /// The problem if this machine's system refuses to send to other nodes.
    pub fn find_send_denied_problem(&mut self) -> Option<Problem> {
        self.node_status().ok()?.problems.into_iter().find(|problem| {
            matches!(
                problem.kind,
                ProblemKind::Peers(PeerProblem::SendsRefused { .. })
                    | ProblemKind::Daemon(DaemonProblem::FirewallBlocks { is_outbound: true, .. })
            )
        })
    }

    /// [`Client::find_send_denied_problem`], or else a firewall rule that keeps other nodes out.
    pub(crate) fn find_network_problem(&mut self) -> Option<Problem> {
        self.find_send_denied_problem().or_else(|| {
            self.node_status().ok()?.problems.into_iter().find(|problem| {
                matches!(problem.kind, ProblemKind::Daemon(DaemonProblem::FirewallBlocks { .. }))
            })
        })
    }

    /// Returns the state of the node. Works without a daemon.
    pub fn status(&mut self) -> Result<Status> {
        use ProblemArea::*;
        let (UserStatus { node, web, .. }, known) = self.user_status()?;

        let areas: [&[_]; 6] =
            [&[Upstreams], &[Peers], &[Daemon], &[Sealing], &[Freshness], &[Storage, General]];
        let notices = areas.into_iter().flat_map(|areas| problems_in_areas(&node.problems, areas));
        let query_log =
            node.problems.iter().filter(|problem| problem.kind == ProblemKind::QueryLogOn);
        Ok(Status {
            health: summarize_health(&node.problems),
            notices: notices
                .chain(query_log)
                .map(|problem| problem.to_string_with_names(known.people()))
                .collect(),
            resolves: node.resolves,
            version: node.version,
            daemon: node.daemon,
            data_dir: node.data_dir.into(),
            dns: node.dns,
            http: node.http,
            web,
            peers: node.peers.map(|peers| peers.connected),
            page_count: node.pages,
            open_proposals: node.open_operations,
            anchors: node.anchors,
            is_demonstration: node.is_demonstration,
            problems: node.problems,
        })
    }

    /// [`Client::status`] with all that the node reports, and the names that the user knows.
    pub fn user_status(&mut self) -> Result<(UserStatus, KeyNames)> {
        let mut node = self.node_status()?;
        self.drop_reader_problems_of_members(&mut node.problems)?;
        let mut superseded = Vec::new();
        let mut removed = Vec::new();
        let mut left = Vec::new();

        let (keys, errors) =
            Keyring::open(self).and_then(|ring| ring.load_all()).unwrap_or_default();
        let missing = self.missing_keys().into_iter().map(InternalProblem::KeyMissing);
        node.problems.extend(missing.map(Problem::from));
        let unusable = errors.iter().map(|error| {
            let cause = error.message();
            Problem::new(ProblemKind::KeyUnusable { cause: cause.fact.clone() })
                .with_parts_of(&cause)
        });
        node.problems.extend(unusable.chain(self.user_file_problems()));
        for key in keys.iter().take(KEYS_MAX) {
            if let Ok(own) = self.inbox_for_key(key.file.public().raw()) {
                superseded.extend(own.pages.into_iter().flat_map(|page| page.superseded));
                node.problems
                    .extend(own.unhosted.iter().map(|page| super::inbox::unhosted_problem(page)));
                let author = key.file.public();
                let own_removals = own.removed.iter().filter(|removal| removal.by == author);
                left.extend(own_removals.map(|removal| removal.id));
                removed.extend(own.removed);
            }
        }
        let public: Vec<_> = keys.iter().take(KEYS_MAX).map(|key| key.file.public()).collect();
        let standings = self.fetch_loan_summaries(&public)?;
        super::vote_flow::apply_to_status(&standings, &mut node);
        let setbacks =
            self.list_setbacks_for_keys(keys.iter().map(|key| key.file.public().raw()).collect())?;
        node.problems.retain(|problem| match &problem.kind {
            ProblemKind::VotesAwaited { selector, .. }
            | ProblemKind::RequestsWaiting { selector, .. } => {
                removed.iter().all(|removal: &RemovalReport| removal.page.to_string() != *selector)
            }
            _ => true,
        });
        let news = removed.iter().map(|removal: &RemovalReport| ProblemKind::KeyRemoved {
            selector: removal.page.to_string(),
        });
        let news = news.chain(setbacks.iter().map(setback_problem));
        node.problems.extend(news.map(Problem::new));
        let old_keys = self.old_key_problems().into_iter();
        node.problems.extend(old_keys.map(InternalProblem::OldKey).map(Problem::from));
        node.problems.extend(self.seat_problems());
        node.problems.extend(find_awaited_own_seats(&node.problems, &public));
        if !keys.is_empty() {
            self.add_renewal_problems(&mut node.problems)?;
        }
        let unused = find_ineffective_settings(self, &node);
        node.problems.extend(unused.into_iter().map(Problem::from));
        if node.daemon.is_some() {
            node.problems.extend(self.notice_problems());
        }
        node.problems.extend(self.find_machine_problem(node.data_dir.as_ref()));
        node.problems.sort_compact_by_key(Problem::area);
        let known = KeyNames::load_with_key_suffixes(self);
        let connections = self.connections(known.people())?;
        let web = self.ask_features(<dyn ClientFeature>::web_address)?;
        let https = self.ask_features(<dyn ClientFeature>::https_report)?;
        Ok((
            UserStatus {
                node,
                superseded,
                removed,
                left,
                setbacks,
                standings,
                connections,
                web,
                https,
            },
            known,
        ))
    }
}

fn setback_problem(own: &ProposalWithSetback) -> ProblemKind {
    let selector = own.change.page.name.to_string();
    match own.setback {
        ProposalSetback::Outranked | ProposalSetback::Superseded => {
            ProblemKind::ProposalSuperseded { selector }
        }
        _ => ProblemKind::ProposalSetBack { selector },
    }
}

/// The notices that no daemon reports: a `~` in the directory of an option or variable, and the configuration while none runs.
fn find_ineffective_settings(client: &Client, status: &NodeStatus) -> Vec<SettingProblem> {
    let config = client.config();
    let dir = Path::new(&status.data_dir);
    let mut notices = Vec::new();
    if !config.as_ref().is_ok_and(|config| config.data_dir.as_deref() == Some(dir)) {
        let literal = paths::explain_unexpanded(Path::new(""), dir, &read_env_var);
        notices.extend(
            literal.map(|path| SettingProblem::LiteralDirectory { is_for_keys: false, path }),
        );
    }
    let keys = read_env_var("DJDNS_KEYS").unwrap_or_default();
    let literal = paths::explain_unexpanded(Path::new(""), Path::new(&keys), &read_env_var);
    notices
        .extend(literal.map(|path| SettingProblem::LiteralDirectory { is_for_keys: true, path }));
    match status.daemon.is_none().then(|| client.load_config()) {
        None => {}
        Some(Ok(config)) => notices.extend(config.problems(&read_env_var)),
        Some(Err(error)) => notices.push(SettingProblem::InFile((&error).into())),
    }
    notices
}

/// The most keys that are looked up (choice: people have a few).
const KEYS_MAX: usize = 20;
