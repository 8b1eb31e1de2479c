//! The answers to `djdns status`, `djdns page list` and `djdns page show`.

use std::cmp::Reverse;

use super::{
    Api, attestations, beacon, clock, history, lost_nodes, operations,
    quorum::{Attendance, Seats},
    unchosen,
};
pub use crate::control::attention::{QUERY_LOG_IS_ON, in_words};
use crate::{
    control::{
        report::{
            Anchor, Counted, Following, Kept, PageReport, PageSummary, Participant, Status, Waiting,
        },
        running::{EncryptedDoors, Forwarding},
        shell_word::typed,
    },
    daemon::{attached, handle::DaemonHandle},
    governance::{Governance, Proposal, State, presence::Presence, statement::Statement},
    id::Id,
    key::{PublicKey, RawKey},
    node::{
        Node, damage::Damage, follow_policy, forks, light::LightCopies, memory::Memory,
        petitions::inbox,
    },
    node::{behind::Behind, stored_files::StoredFiles},
    os::platform::Platform,
    page::{genesis::Roster, name::Name},
    peers::{Peers, fetched_words},
    time::date,
};

/// Maximum names listed in a notice (choice: the remaining names are similar).
const NAMES_LISTED: usize = 3;

/// A notice about addresses of the configuration or the hosts file that pages override.
fn unused_addresses(node: &Node) -> Option<String> {
    let mut names = node.publisher().own_names_in_pages();
    names.sort();
    let more = names.len().saturating_sub(NAMES_LISTED);
    let mut listed: Vec<String> = names.iter().take(NAMES_LISTED).map(Name::to_string).collect();
    listed.extend((more > 0).then(|| format!("{more} more")));
    (!names.is_empty()).then(|| {
        format!(
            "the addresses in [overrides] or the hosts file are not used for {}: names in a page take precedence",
            listed.join(", ")
        )
    })
}

impl Api<'_> {
    /// The state of this node, with everything that needs attention.
    pub(crate) fn status(self) -> Status {
        let node = self.node;
        let pages = node.pages();
        let anchors = node.anchors();
        let root = anchors.get(&Name::root());
        let settings = self.daemon.into_iter().flat_map(|running| running.unused_settings(node));
        let unused = unused_addresses(node).into_iter().chain(settings).collect();
        let repairs = node.repairs().messages();
        let is_repairing = !repairs.is_empty();
        let memory = Memory::of(node, &node.state()).warnings();
        let reminders = [
            memory,
            beacon::reminders(node),
            super::names::notices(node),
            super::agent_policy::warnings(node),
            Vec::from_iter(unchosen::special_names(self)),
        ]
        .concat();
        // After the reminders, which read the log of messages.
        let files = StoredFiles::of(node).troubles();
        let has_lost_files = !files.is_empty();
        let concerning = pages.iter().filter(|page| unchosen::concerns_user(node, page));
        let behind: Vec<String> =
            concerning.filter_map(|page| Behind::of(node).message(&node.state(), page)).collect();
        let restored = super::after_restore::notices(self, &pages);
        let hidden = node.publisher().hidden();
        let notices =
            [node.notices(), files, repairs, behind.clone(), restored, hidden, reminders, unused]
                .concat();
        let demonstration = root
            .and_then(|id| pages.iter().find(|page| page.page().id() == *id))
            .is_some_and(|page| page.page().is_demonstration());
        let running = self.daemon;
        let mut doors = running.map(DaemonHandle::doors).unwrap_or_default();
        // Port 53 matters once `djdns system enable` has made djdns the nameserver.
        if !std::path::Path::new(crate::control::attention::SYSTEM_RECORD).exists() {
            doors.retain(|notice| !crate::control::attention::is_about_default_port(notice));
        }
        let query_log = running.is_some_and(|running| running.witness.is_logging());
        let dns: Vec<String> = running.map_or_else(Vec::new, |running| texts(&running.dns));
        let forwarding = running.map(DaemonHandle::forwarding);
        let peers = running.and_then(DaemonHandle::peers).map(Peers::summary);
        let is_held = |id: &Id| {
            pages.iter().any(|page| page.page().id() == *id)
                || node.loading.has(id)
                || LightCopies::of(node).has(id)
        };
        let missing = anchors.iter().find(|(_, id)| !is_held(id));
        let forked = node.fork_tracker().forked();
        let is_damaged = |id: &Id| node.damaged_pages().is_damaged(id);
        let attendance = Attendance::of(self);
        // Nothing has to be done on a page that was founded again, or on a subpage that is kept for its owner.
        let served: Vec<&Governance> = pages
            .iter()
            .filter(|page| node.name_sources().successor(page.page()).is_none())
            .filter(|page| !node.retention().is_only_subpage(page))
            .collect();
        let current: Vec<&Governance> =
            served.iter().copied().filter(|page| unchosen::concerns_user(node, page)).collect();
        let waiting = waiting(node, &current, &attendance);
        let is_current = |id: &Id| current.iter().any(|page| page.page().id() == *id);
        let held = node
            .sealer()
            .all_held_back()
            .into_iter()
            .filter(|(id, why)| is_current(id) && !behind.contains(why))
            .map(|(_, why)| why);
        let awaited = current.iter().filter_map(|page| {
            forks::awaited(page, &node.fork_tracker().decisions(&page.page().id()))
        });
        let unsealed: Vec<String> = current
            .iter()
            .filter_map(|page| unsealed_page(page, &attendance))
            .chain(held)
            .chain(awaited)
            .collect();
        let signing: Vec<String> =
            current.iter().filter_map(|page| seal_under_way(page, &attendance)).collect();
        let dated = current.iter().filter_map(|page| dated_ahead(self, page, &attendance));
        let renewable = current.iter().filter_map(|page| clock::renewal_advice(self, page));
        let dated: Vec<String> =
            clock::unconfirmed(node, &current).into_iter().chain(dated).chain(renewable).collect();
        let lost: Vec<String> =
            current.iter().filter_map(|page| lost_nodes::warning(page, &attendance)).collect();
        let stale = served.iter().filter_map(|page| stale_page(self, page));
        let stale: Vec<String> = stale.chain(super::light::stale(self)).collect();
        let is_held_up = |id: &Id| {
            running
                .and_then(DaemonHandle::peers)
                .is_some_and(|peers| peers.fetch_delay(id).is_some())
        };
        let is_too_large = |id: &Id| is_held_up(id) && node.snapshots().is_out_of_space(id);
        let health = match (root, missing, notices.is_empty()) {
            _ if node.store.is_read_only() => Health::Trouble(
                "the data directory is read-only, so changes are refused. Make it writable, then \
             restart djdns",
            ),
            _ if node.store.is_full() => Health::Trouble(
                "the disk is full, so changes are refused. Free up space on the data directory's disk",
            ),
            _ if has_lost_files => {
                Health::Trouble("a stored file is damaged, missing or not saved. See the notices")
            }
            (None, ..) => Health::Trouble(
                "no root page is configured: page names are sent to your upstream resolvers. Choose \
             one with `djdns page join . PAGE-ID`",
            ),
            _ if !node.damaged_pages().too_large().is_empty() => Health::Trouble(
                "a page is too large for a 32-bit machine: names below it do not resolve. See the notices",
            ),
            (_, Some((_, id)), _) if is_damaged(id) => Health::Trouble(
                "a trusted page is damaged: names below it do not resolve. See the notices",
            ),
            (_, Some((_, id)), _) if is_too_large(id) => Health::Trouble(
                "the disk is full and a trusted page does not fit: names below it do not resolve. See \
             the notices",
            ),
            (_, Some(_), _) => Health::Trouble(
                "a trusted page is missing: names below it do not resolve. See the notices, or import \
             it with `djdns page import`",
            ),
            _ if !node.damaged_pages().damaged().is_empty() => {
                Health::Trouble("a page is damaged: names below it do not resolve. See the notices")
            }
            _ if is_repairing => Health::Trouble(
                "a damaged page is being repaired, and its answers may be out of date. See the notices",
            ),
            _ if !forked.is_empty() => Health::Trouble(
                "a page has two histories, and is not updated until you choose one. See the notices",
            ),
            _ if !behind.is_empty() => Health::Trouble(
                "this node may be behind on a page, and takes no changes of it yet. See the notices",
            ),
            _ if forwarding.as_ref().is_some_and(|forwarding| !forwarding.works) => {
                Health::Trouble("page names resolve, but other names do not. See below")
            }
            (_, _, false) => Health::Resolves("there are notices, see below"),
            _ if !unsealed.is_empty() => {
                Health::Resolves("changes to a page cannot become final, see below")
            }
            _ if !stale.is_empty() => Health::Resolves("a page may be out of date, see below"),
            _ if !signing.is_empty() => {
                Health::Resolves("changes are waiting for signatures, see below")
            }
            _ if !waiting.is_nothing() => {
                Health::Resolves("changes are waiting for participants, see below")
            }
            _ if !doors.is_empty()
                || query_log
                || !dated.is_empty()
                || !lost.is_empty()
                || has_troubles(forwarding.as_ref())
                || peers.as_ref().is_some_and(|peers| !peers.troubles.is_empty()) =>
            {
                Health::Resolves("something needs attention, see below")
            }
            _ => Health::Well,
        };
        let resolves = root.is_some() && missing.is_none();
        let missing = missing.filter(|(_, id)| !is_damaged(id));
        let missing = missing.map(|(name, id)| missing_words(self, name, id));
        let notices: Vec<String> = notices
            .into_iter()
            .chain(missing)
            .chain(dated)
            .chain(lost)
            .chain(forked.into_iter().map(|(_, words)| words))
            .chain(unchosen::only_sealed(node))
            .collect();
        Status {
            health: health.words(running.is_some()),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            daemon: running.map(|_| std::process::id()),
            data_dir: node.data_dir().display().to_string(),
            dns,
            encrypted: running.and_then(DaemonHandle::encrypted).map(Box::new),
            http: running.and_then(DaemonHandle::http).map(|address| address.to_string()),
            doors,
            mirrors: running.and_then(DaemonHandle::mirrors),
            forwarding,
            peers,
            query_log,
            resolves,
            pages: pages.len(),
            entries: pages.iter().map(|page| page.page().entry_count()).sum(),
            open_operations: current.iter().map(|page| open_operations(page)).sum(),
            root: root.map(ToString::to_string),
            anchors: anchors
                .iter()
                .map(|(name, id)| Anchor { name: name.to_string(), page_id: id.to_string() })
                .collect(),
            demonstration,
            waiting: waiting.operations,
            waiting_more: waiting.more,
            petitions: waiting.petitions,
            unsealed: [unsealed, signing].concat(),
            stale,
            notices,
            superseded: Vec::new(),
            removed: Vec::new(),
        }
    }

    /// All pages, sorted by name from the root down.
    pub(crate) fn page_summaries(self) -> Vec<PageSummary> {
        let node = self.node;
        let sound = in_order(node);
        let alongside = self.peers().map(Peers::alongside);
        let mut alongside = alongside.unwrap_or_default();
        let kept = node.retention().all_kept();
        let sound = sound.iter().map(|page| {
            let id = page.page().id();
            let (alongside, kept) = (alongside.remove(&id), kept.get(&id).copied());
            (page.page().name().clone(), PageSummary { alongside, ..outline(self, page, kept) })
        });
        let damaged = node.damaged_pages().damaged();
        // A page whose name cannot be read is sorted like the root.
        let name = |damage: &Damage| damage.name.clone().unwrap_or(Name::root());
        let damaged = damaged.iter().map(|damage| (name(damage), damage.summary()));
        let mut rows: Vec<(Name, PageSummary)> = sound.chain(damaged).collect();
        rows.sort_by_cached_key(|(name, row)| (labels(name), row.page_id.clone()));
        rows.into_iter().map(|(_, row)| row).collect()
    }

    /// The row of a page in a list.
    pub(crate) fn page_summary(self, governance: &Governance) -> PageSummary {
        outline(self, governance, self.node.retention().kept(&governance.page().id()))
    }

    /// The details of a page.
    pub(crate) fn page_report(self, governance: &Governance) -> PageReport {
        self.page_report_with(governance, usize::MAX)
    }

    /// The details of a page with its most powerful participants.
    pub(crate) fn page_report_with(
        self,
        governance: &Governance,
        participants: usize,
    ) -> PageReport {
        let node = self.node;
        let page = governance.page();
        let total = page.roster().total();
        let picture = node.freshness().picture(governance);
        let attendance = Attendance::of(self);
        let seats = Seats::of(governance, &attendance);
        let participant = |(key, power): (&PublicKey, u32)| {
            let presence = governance.presence(key).and_then(Statement::as_presence);
            let lending = presence.filter(|_| governance.is_away(key));
            let away = lending.map(|presence| presence.away.as_slice()).unwrap_or_default();
            let to =
                |key: &RawKey| PublicKey::admit(*key).map(|k| k.to_string()).unwrap_or_default();
            let voting = governance.speaker(key).map(|speaker| speaker.node);
            Participant {
                key: key.to_string(),
                name: presence.and_then(Presence::name).map(str::to_owned),
                power,
                share_bp: (u64::from(power) * 10_000 / total) as u32,
                node: presence.and_then(Presence::node).map(|node| node.to_string()),
                voting_node: voting.map(|node| node.to_string()),
                there: voting.and_then(|node| attendance.is_there(governance, &node)),
                last_met: voting.and_then(|node| attendance.last_met(governance, &node)),
                away: away.iter().map(|(key, share)| (to(key), *share)).collect(),
                until: lending.map(|presence| presence.until).filter(|until| *until > 0),
                contradiction: governance
                    .contradiction_of(key)
                    .map(|(one, other)| [one.id().to_string(), other.id().to_string()]),
            }
        };
        let alongside = self.peers().map(Peers::alongside);
        let alongside = alongside.and_then(|mut alongside| alongside.remove(&page.id()));
        PageReport {
            summary: PageSummary { alongside, ..self.page_summary(governance) },
            seal: page.seal().to_string(),
            sealed: page.head().time,
            following: Following {
                announced: node.announcements().is_announced(&page.id()),
                ..follow_policy::following(
                    Some(page.name().to_string()),
                    &page.id(),
                    node.wishes.of(&page.id()),
                )
            },
            own_seats: seats.own,
            quorum: seats.quorum,
            hosted: seats.held,
            strength_bp: picture.strength_bp,
            coherence_bp: picture.coherence_bp,
            fresh: attestations::stale(self, governance, &picture).is_none(),
            freshness: attestations::in_words(self, governance, &picture),
            state_root: page.state_root().to_string(),
            created: page.genesis().raw().created,
            total_power: total,
            parameters: page.parameters().rows().map(|(name, n)| (name.to_owned(), n)).to_vec(),
            decided: node
                .fork_tracker()
                .decisions(&page.id())
                .iter()
                .map(history::decided)
                .collect(),
            roster: most_powerful(page.roster(), participants)
                .into_iter()
                .map(participant)
                .collect(),
        }
    }
}

/// Reports a missing trusted page and its download progress.
fn missing_words(api: Api<'_>, name: &Name, id: &Id) -> String {
    let words = format!("the page {id}, trusted for {name}, is missing");
    let Some(peers) = api.peers() else { return words };
    match (peers.fetch_failure(id), peers.progress(id)) {
        (Some(why), _) => format!("{words}: {why}"),
        (None, Some(progress)) if progress.fetched_bytes > 0 => {
            format!("{words}: it is being fetched, {}", fetched_words(&progress))
        }
        _ => format!("{words}: {}", peers.no_source()),
    }
}

/// The health of a node.
enum Health {
    Well,
    /// Page names resolve, but something needs attention.
    Resolves(&'static str),
    /// Some names do not resolve, or changes cannot be stored.
    Trouble(&'static str),
}

impl Health {
    /// The health as a sentence. Without a daemon, that comes first.
    fn words(&self, has_daemon: bool) -> String {
        let no_daemon = match Platform::CURRENT {
            Platform::Linux => {
                "no daemon is running, so DNS is not served: `sudo systemctl start djdns` or `djdns serve`"
            }
            _ => "no daemon is running, so DNS is not served: `djdns serve`",
        };
        match (self, has_daemon) {
            (Health::Well, true) => "all is well".to_owned(),
            (Health::Well, false) => no_daemon.to_owned(),
            (Health::Resolves(why), true) => format!("names resolve; {why}"),
            (Health::Trouble(why), true) => (*why).to_owned(),
            (Health::Resolves(why) | Health::Trouble(why), false) => format!("{no_daemon}; {why}"),
        }
    }
}

/// Whether there are problems with upstream resolvers.
fn has_troubles(forwarding: Option<&Forwarding>) -> bool {
    forwarding.is_some_and(|forwarding| !forwarding.troubles.is_empty())
}

fn texts(list: &[impl ToString]) -> Vec<String> {
    list.iter().map(ToString::to_string).collect()
}

/// The addresses of DNS over TLS, HTTPS and QUIC, and the certificate to trust.
pub fn encrypted_words(doors: &EncryptedDoors) -> Vec<String> {
    let ways = [("DoT", &doors.dot), ("DoH", &doors.doh), ("DoQ", &doors.doq)];
    let ways = ways.into_iter().filter(|(_, places)| !places.is_empty());
    let ways: Vec<String> =
        ways.map(|(way, places)| format!("{way} on {}", places.join(", "))).collect();
    let EncryptedDoors { certificate, pin, own, .. } = doors;
    let trust = match own {
        true => "clients must trust",
        false => "with",
    };
    vec![format!("also {}", ways.join("; ")), format!("{trust} {certificate} (pin sha256 {pin})")]
}

/// The labels of a name from the root down.
fn labels(name: &Name) -> Vec<Vec<u8>> {
    name.labels().rev().map(<[u8]>::to_vec).collect()
}

/// All pages, sorted by name from the root down.
pub fn in_order(node: &Node) -> Vec<Governance> {
    let mut pages = node.pages();
    pages.sort_by_cached_key(|page| (labels(page.page().name()), page.page().id()));
    pages
}

fn outline(api: Api<'_>, governance: &Governance, kept: Option<Kept>) -> PageSummary {
    let node = api.node;
    let page = governance.page();
    PageSummary {
        name: page.name().to_string(),
        page_id: page.id().to_string(),
        height: page.height(),
        entries: page.entry_count(),
        participants: page.roster().len(),
        open_operations: open_operations(governance),
        soft_entries: governance.soft_owners().count(),
        linked: node.is_linked(page),
        forked: node.fork_tracker().forked_at(&page.id()),
        damaged: node.repairs().summary(&page.id()),
        demonstration: page.is_demonstration(),
        stale: attestations::stale(api, governance, &node.freshness().picture(governance))
            .is_some(),
        awaited: node.freshness().awaited_words(governance),
        alongside: None,
        kept,
    }
}

/// Why a page is stale. Forked and damaged pages have a notice of their own.
fn stale_page(api: Api<'_>, page: &Governance) -> Option<String> {
    let node = api.node;
    let id = page.page().id();
    let picture = node.freshness().picture(page);
    let has_notice =
        node.fork_tracker().forked_at(&id).is_some() || node.repairs().summary(&id).is_some();
    let why = attestations::stale(api, page, &picture).filter(|_| !has_notice)?;
    let is = match attestations::is_ahead(node, page) {
        true => "is served as stale",
        false => "may be out of date",
    };
    let name = page.page().name();
    Some(format!("{name} {is}: {why}. See `djdns attestations {}`", typed(name)))
}

/// Participants in the order of their keys. If there are more, the most powerful first.
fn most_powerful(roster: &Roster, most: usize) -> Vec<(&PublicKey, u32)> {
    let mut all: Vec<(&PublicKey, u32)> = roster.iter().collect();
    if all.len() > most {
        all.sort_by_key(|(_, power)| Reverse(*power));
        all.truncate(most);
    }
    all
}

/// Operations of a page that are listed as waiting (choice: a few lines, so that a batch does not
/// hide other pages).
const WAITING_MAX: usize = 5;

/// Operations and petitions that wait for participants.
#[derive(Default)]
struct WaitingItems {
    operations: Vec<Waiting>,
    more: Vec<Counted>,
    petitions: Vec<Counted>,
}

impl WaitingItems {
    fn is_nothing(&self) -> bool {
        self.operations.is_empty() && self.petitions.is_empty()
    }
}

/// Operations that wait for votes, and petitions that wait for an answer. Demonstration pages are
/// left out.
fn waiting(node: &Node, pages: &[&Governance], attendance: &Attendance) -> WaitingItems {
    let mut waiting = WaitingItems::default();
    for page in pages.iter().filter(|page| !page.page().is_demonstration()) {
        let seats = Seats::of(page, attendance);
        let is_open = |one: &&Proposal| page.state(one) == State::Open && !one.is_taken_back();
        let open = page.proposals().filter(is_open);
        let open: Vec<&Proposal> = open.collect();
        let name = node.name_sources().selector(page.page());
        let counted = |count| Counted { page: name.clone(), count };
        let shown = open.iter().take(WAITING_MAX);
        waiting.operations.extend(shown.map(|proposal| waiting_one(page, &name, &seats, proposal)));
        waiting.more.extend(open.len().checked_sub(WAITING_MAX).filter(|n| *n > 0).map(counted));
        // An unreadable inbox is reported when it is opened.
        let petitions = inbox::waiting(node, page, node.now()).unwrap_or(0);
        waiting.petitions.extend(Some(petitions).filter(|n| *n > 0).map(counted));
    }
    waiting
}

fn waiting_one(page: &Governance, name: &str, seats: &Seats, proposal: &Proposal) -> Waiting {
    let report = operations::operation(page, seats, proposal);
    Waiting {
        page: name.to_owned(),
        id: report.id,
        change: report.change,
        reason: report.reason,
        awaited: report.awaited,
        awaited_more: report.awaited_more,
        awaited_away: report.awaited_away,
    }
}

/// A warning that the newest seal of a page is dated ahead.
///
/// It is given if this node seals the page alone and no peer has reported the same. Then either the date
/// or this machine's clock may be wrong.
fn dated_ahead(api: Api<'_>, page: &Governance, attendance: &Attendance) -> Option<String> {
    let node = api.node;
    let id = page.page().id();
    let peers = api.peers();
    let is_reported = peers.is_some_and(|peers| peers.postponed(&id).is_some());
    page.check_clock(node.now()).err().filter(|_| !is_reported)?;
    let seats = Seats::of(page, attendance);
    if seats.own < seats.quorum {
        return None;
    }
    Some(format!(
        "the newest final state of {} is dated {}, but this machine's clock says {}\n\
         One of the two times is wrong: check the clock\n\
         Changes still become final here, but peers accept them only after that date",
        page.page().name(),
        date(page.page().head().time),
        date(node.now())
    ))
}

/// Why changes of a page do not become final: too few nodes of its participants can sign (S8). Only
/// reported if this node votes on the page, or a change waits.
pub fn unsealed_page(page: &Governance, attendance: &Attendance) -> Option<String> {
    let waits = !page.page().is_demonstration() && waits_for_a_seal(page);
    let seats = Seats::of(page, attendance);
    let is_wanted = seats.own > 0 || waits;
    (!seats.are_enough() && is_wanted).then(|| seats.missing(page))
}

fn waits_for_a_seal(page: &Governance) -> bool {
    let has_passed = |proposal| page.state(proposal) == State::Passed;
    page.soft_owners().next().is_some() || page.proposals().any(has_passed)
}

/// The progress of a waiting change's seal, unless it is expected within seconds (S8).
fn seal_under_way(page: &Governance, attendance: &Attendance) -> Option<String> {
    let seats = waits_for_a_seal(page).then(|| Seats::of(page, attendance));
    seats.filter(Seats::are_enough)?.progress(page)
}

/// The number of open operations (G10), as in `djdns proposals`.
fn open_operations(page: &Governance) -> usize {
    page.proposals().filter(|proposal| !proposal.is_taken_back()).count()
}

#[doc(hidden)]
#[deprecated(note = "use `djdns::client`")]
pub fn status(node: &Node) -> Status {
    attached::api(node).status()
}

#[doc(hidden)]
#[deprecated(note = "use `djdns::client`")]
pub fn pages(node: &Node) -> Vec<PageSummary> {
    attached::api(node).page_summaries()
}

#[doc(hidden)]
#[deprecated(note = "use `djdns::client`")]
pub fn summary(node: &Node, governance: &Governance) -> PageSummary {
    attached::api(node).page_summary(governance)
}

#[doc(hidden)]
#[deprecated(note = "use `djdns::client`")]
pub fn page(node: &Node, governance: &Governance) -> PageReport {
    attached::api(node).page_report(governance)
}

#[doc(hidden)]
#[deprecated(note = "use `djdns::client`")]
pub fn page_with(node: &Node, governance: &Governance, participants: usize) -> PageReport {
    attached::api(node).page_report_with(governance, participants)
}
