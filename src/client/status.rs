//! The state of the node, and what needs attention.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

use super::{
    HttpsReport,
    error::{ErrorKind, Result},
    keys::ring::Keyring,
    report_fields as field,
    session::{Client, environment},
    signing::Acquaintances,
};
use crate::{
    api::{
        calls,
        people::{OwnProposal, Setback},
        problem::{Problem, ProblemArea, ProblemKind, Remedy, StatusWithProblems},
    },
    compat,
    config::paths,
    control::{connections::Connections, report},
    id::Id,
    limits::CONTROL_SILENCE,
    page::name::Name,
    system,
};

/// The state of a node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Status {
    /// A summary in one sentence.
    pub health: String,
    /// Problems on this machine and their remedies, as sentences.
    pub notices: Vec<String>,
    /// Whether page names resolve: the root page and all trusted pages are available.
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
    pub(crate) problems: Vec<Problem>,
    /// `None` if the daemon is too old to know them.
    pub(crate) setbacks: Option<Vec<OwnProposal>>,
    pub(crate) report: report::Status,
    pub(crate) connections: Option<Connections>,
    /// `None` unless the daemon serves https.
    pub(crate) https: Option<HttpsReport>,
}

impl Status {
    /// Everything that needs attention, sorted by area. All is well if the list is empty.
    pub fn problems(&self) -> &[Problem] {
        &self.problems
    }
}

impl Client {
    /// The status as the node reports it, without what depends on the user's keys and settings.
    pub(crate) fn node_status(&mut self) -> Result<report::Status> {
        self.call(calls::status())
    }

    /// [`Client::node_status`] with the node's problems.
    pub(crate) fn node_problems(&mut self) -> Result<StatusWithProblems> {
        let begun = system::ticks();
        let result = self.call(calls::problems());
        // An older daemon closes the connection at once. A stuck daemon must not be waited for twice.
        let was_silent = u128::from(system::ticks() - begun) >= CONTROL_SILENCE.as_millis() / 2;
        match result {
            Err(error) if error.kind() == ErrorKind::Unreachable && !was_silent => {
                self.disconnect();
                let status = self.node_status()?;
                Ok(StatusWithProblems { problems: compat::status::problems_of(&status), status })
            }
            result => result,
        }
    }

    /// Returns the state of the node. Works without a daemon.
    ///
    /// # Errors
    /// If there is no data directory, or the daemon cannot be reached.
    pub fn status(&mut self) -> Result<Status> {
        let StatusWithProblems { status: mut report, mut problems } = self.node_problems()?;
        problems.extend(own_key_problems(self, &mut report));
        let setbacks = self.setbacks(None).ok();
        problems.extend(setback_problems(setbacks.as_deref(), &report));
        let unused = unused_settings(self, &report).into_iter();
        problems.extend(unused.map(|message| Problem::other(ProblemArea::General, message)));
        problems.sort_by_key(Problem::area);
        compat::status::set_sentences(&mut report, &problems);
        let known = Acquaintances::with_keys(self);
        let connections = report.peers.as_ref().and_then(|_| self.connections(known.people()));
        let web = report.daemon.and_then(|_| self.gateway_address());
        let https = report.daemon.and_then(|_| self.https_report());
        let anchor = |one: &report::Anchor| Ok((field::name(&one.name)?, field::id(&one.page_id)?));
        Ok(Status {
            health: report.health.clone(),
            // The first sentence is the health.
            notices: compat::status::in_words(&report)
                .iter()
                .skip(1)
                .map(|one| known.named(one))
                .collect(),
            resolves: report.resolves,
            version: report.version.clone(),
            daemon: report.daemon,
            data_dir: PathBuf::from(&report.data_dir),
            dns: field::addresses(&report.dns),
            http: report.http.as_ref().and_then(|address| address.parse().ok()),
            web,
            peers: report.peers.as_ref().map(|peers| peers.connected),
            page_count: report.pages,
            open_proposals: report.open_operations,
            anchors: report.anchors.iter().map(anchor).collect::<Result<_>>()?,
            is_demonstration: report.demonstration,
            problems,
            setbacks,
            report,
            connections,
            https,
        })
    }
}

/// The problems of the user's keys. Adds the details of superseded proposals and of removals to the report.
fn own_key_problems(client: &mut Client, status: &mut report::Status) -> Vec<Problem> {
    let (keys, errors) = Keyring::open(client).and_then(|ring| ring.all()).unwrap_or_default();
    let mut problems: Vec<Problem> =
        errors.iter().map(|error| Problem::other(ProblemArea::General, error)).collect();
    for key in keys.iter().take(KEYS_MAX) {
        if let Ok(own) = client.call(calls::inbox(key.file.public().raw())) {
            status.superseded.extend(own.pages.into_iter().flat_map(|page| page.superseded));
            problems.extend(own.unhosted.iter().map(|page| super::inbox::unhosted(page)));
            status.removed.extend(own.removed);
        }
    }
    let removed =
        status.removed.iter().map(|one| ProblemKind::KeyRemoved { selector: one.page.clone() });
    problems.extend(removed.map(|kind| Problem::new(kind).with(Remedy::ShowInbox)));
    problems
}

fn setback_problems(setbacks: Option<&[OwnProposal]>, status: &report::Status) -> Vec<Problem> {
    let kind = |own: &OwnProposal| {
        let selector = own.change.page.name.to_string();
        match own.setback {
            Setback::Outranked | Setback::Superseded => {
                ProblemKind::ProposalSuperseded { selector }
            }
            _ => ProblemKind::ProposalSetBack { selector },
        }
    };
    let kinds: Vec<ProblemKind> = match setbacks {
        Some(setbacks) => setbacks.iter().map(kind).collect(),
        None => status
            .superseded
            .iter()
            .map(|one| ProblemKind::ProposalSuperseded { selector: one.page.clone() })
            .collect(),
    };
    kinds.into_iter().map(|kind| Problem::new(kind).with(Remedy::ShowInbox)).collect()
}

/// The notices that no daemon reports: a `~` in the directory of an option or variable, and the configuration while none runs.
fn unused_settings(client: &Client, status: &report::Status) -> Vec<String> {
    let (config, dir) = (client.config(), Path::new(&status.data_dir));
    let mut notices = Vec::new();
    if !config.as_ref().is_ok_and(|config| config.data_dir.as_deref() == Some(dir)) {
        let literal = paths::unexpanded(Path::new(""), dir, &environment);
        notices.extend(literal.map(|why| format!("the data directory {why}")));
    }
    let keys = environment("DJDNS_KEYS").unwrap_or_default();
    let literal = paths::unexpanded(Path::new(""), Path::new(&keys), &environment);
    notices.extend(literal.map(|why| format!("the key directory {why}")));
    match config {
        _ if status.daemon.is_some() => {}
        Ok(config) => {
            notices.extend(config.unused(&environment).iter().map(ToString::to_string));
            notices.extend(config.overlooked_files(&environment));
        }
        Err(error) => notices.push(error.to_string()),
    }
    notices
}

/// The most keys that are looked up (choice: people have a few).
const KEYS_MAX: usize = 20;
