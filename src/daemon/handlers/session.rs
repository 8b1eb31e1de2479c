//! Handles the requests of one client of the control socket, and responds with data.

use std::{sync::Arc, time::Duration};

use super::{
    Api, attestations, effect, excerpt, explain, forget, history,
    hooks::{FeatureSession, HandlerHooks},
    invitations, keys, open_already, proposals,
    reading::PageContentsCursor,
    resolve, statements, stats, trust,
};
use crate::{
    api::{
        copied_home::CopiedHomeAnswer,
        error::daemon::DaemonError,
        internal::{InternalAnswer, InternalRequest},
        page::{ForkChoiceResult, PageAnswer, PageCondition, PageRow},
        report::{
            Carried,
            connections::ConnectionsReport,
            peers::{OfferedPage, PEERS_OFF_MESSAGE},
        },
        request::{Answer, Failure, PageSelector, Request},
    },
    beacon::web_address::WebAddress,
    config::peers::Contact,
    control::server::{Session, Takeover},
    daemon::{attached, handle::DaemonHandle},
    governance::{Governance, statement::Statement},
    hooks::Features,
    id::Kind,
    key::{PublicKey, RawKey, Signature},
    limits::{CONTROL_PART_BYTES, FOUNDING_ENTRIES_MAX, LOG_WAIT},
    node::{
        Node, Progress,
        export_snapshot::RecordIterator,
        follow_policy,
        import::{self, BundleImportResult},
        log::{
            replay::{self, PageLog},
            snapshot::to_bundle_record,
        },
        memory,
        petitions::inbox,
        recovery::resolve_fork::{self, ForkResolution},
        root_names, sentence,
        submit::SubmitResult,
        verify,
    },
    os::{control_socket, users},
    page::{entry::Rdata, name::Owner},
    peers::PeersService,
    store::Cursor,
};

/// A client's session, with a page that is being uploaded or read in parts.
pub(crate) struct NodeSession {
    node: Arc<Node>,
    daemon: Option<Arc<DaemonHandle>>,
    staged: PageLog,
    reading: Option<PageContentsCursor>,
    /// The rest of a snapshot that is being exported.
    exporting: Option<RecordIterator>,
    /// The log that is being exported as a bundle, by its id.
    bundled_log: Option<u64>,
    features: FeatureSession,
}

impl Session for NodeSession {
    fn set_user(&mut self, user: u32) {
        self.features.user = user;
    }

    fn is_transferring(&self) -> bool {
        !self.staged.raw.genesis.is_empty()
            || self.reading.is_some()
            || self.exporting.is_some()
            || self.bundled_log.is_some()
            || Features::is_uploading(&self.features)
    }

    fn takeover(&mut self) -> Option<Takeover> {
        self.features.takeover.take()
    }

    fn handle(&mut self, request: Request, progress: Progress) -> Result<Answer, Failure> {
        // The exchange of versions does not wait for the pages.
        if let Request::Internal(InternalRequest::Hello { .. }) = request {
            return Ok(build_hello_response());
        }

        self.respond(request, progress)
    }
}

impl NodeSession {
    fn respond(&mut self, request: Request, progress: Progress) -> Result<Answer, Failure> {
        let node = self.node.clone();
        let daemon = self.daemon.clone();
        let api = Api { node: &node, daemon: daemon.as_deref() };
        // Answers must cover whole pages, so the session waits for their logs.
        node.wait_until_loaded();
        if let Some(page) = super::linked_page::page_needed_by(&request) {
            api.fetch_linked_pages(page)?;
        }

        Ok(match request {
            Request::Problems => {
                node.check_files();
                Answer::Problems(Box::new(api.node_status()))
            }
            Request::Files(request) => Answer::Files(super::files::handle(api, request)?),
            Request::KeepHistory { page, is_whole } => {
                Answer::KeepsHistory(node.set_keep_full_history(&page, is_whole)?)
            }
            Request::Confirm { page } => {
                Answer::Confirmed(node.confirm_not_behind(&node.select(&page)?)?)
            }
            Request::ConfirmClock => {
                node.confirm_clock()?;
                Answer::Problems(Box::new(api.node_status()))
            }
            Request::Stats => {
                Answer::Stats(Box::new(stats::collect_stats(&node, require_daemon(api)?)))
            }
            Request::Day => {
                Answer::Day(crate::daemon::hours::report_last_day(require_daemon(api)?, node.now()))
            }
            Request::PeerList => Answer::PeerList(Box::new(require_peers(api)?.peers()?)),
            Request::Connections => Answer::Connections(report_connections(require_peers(api)?)),
            Request::Connect { to } => {
                let peers = require_peers(api)?;
                Answer::Connected(match PublicKey::parse(&to) {
                    Ok(key) => peers.connect_known(&key)?,
                    Err(_) if WebAddress::looks_like_url(&to) => {
                        peers.connect_to_web_address(to.parse().map_err(Failure::refused)?)?
                    }
                    Err(_) => {
                        let to: Contact = to.parse().map_err(Failure::refused)?;
                        peers.connect(&to)?
                    }
                })
            }
            Request::Log { from, wait } => {
                let patience = if wait { LOG_WAIT } else { Duration::ZERO };
                Answer::Log(require_daemon(api)?.recent.read(from, patience))
            }
            Request::FlushCache => Answer::CacheFlushed {
                removed: require_daemon(api)?.forward().flush_cache() as u64,
            },
            Request::Pages => Answer::PageRows(api.page_rows()),
            Request::Page { page } => {
                PageAnswer::Details(Box::new(api.page_details(&node.select(&page)?, usize::MAX)))
                    .into()
            }
            Request::Excerpt(of) => excerpt::read_excerpt(api, &node.select(&of.page)?, &of)?,
            Request::History { page } => {
                Answer::History(history::read_full_history(&node, &node.select(&page)?)?)
            }
            Request::HistoryDiff { page, after } => {
                history::read_history_with_diffs(&node, &node.select(&page)?, after)?
            }
            Request::Audit { page, after } => {
                history::read_audit_rows(&node, &node.select(&page)?, after)?
            }
            Request::Verify { page, full } => {
                let page = node.select(&page)?;
                super::proofs::check_history(api, &page, full)?;
                let report = Box::new(verify::verify_page(&node, &page, full, progress)?);
                let id = page.page().id();
                let cut = node.torn_log_notice(&id);
                let fork = node.fork_problem(&id).map(Box::new);
                PageAnswer::Verified { report, cut, fork }.into()
            }
            Request::Contents { page, after } => {
                self.read_contents_part(&page, None, after, progress)?
            }
            Request::ContentsAt { page, height, after } => {
                self.read_contents_part(&page, Some(height), after, progress)?
            }
            Request::Bundle { page, from } => {
                self.export_bundle_part(&node.select(&page)?, from)?
            }
            Request::Snapshot { page, from } => self.export_snapshot_part(&page, from)?,
            Request::Draft { page, author, owners, slots } => Answer::Draft(
                statements::prepare_draft(&node, &node.select(&page)?, author, &owners, slots)?,
            ),
            Request::Decisions(request) => Answer::Decisions(proposals::handle(api, request)?),
            Request::Effect { page, prefix, after } => {
                let effect =
                    effect::report_effect(&node, &node.select(&page)?, &prefix, after, progress)?;
                Answer::EffectData(Box::new(effect))
            }
            Request::OpenAlready { page, changes } => Answer::OpenAlready(
                open_already::find_equal_open_operations(&node.select(&page)?, &changes),
            ),
            Request::Submit { statements } => {
                let statements = statements::verify_statements(&node, &statements)?;
                report_submission(&statements, node.try_submit(&statements)?)
            }
            Request::TakeUp { petition, statements } => {
                let statements = statements::verify_statements(&node, &statements)?;
                report_submission(
                    &statements,
                    inbox::try_propose_petition(&node, &petition, &statements, node.now())?,
                )
            }
            Request::Beacon { port, letters } => Answer::Beacon(api.beacon_report(port, letters)?),
            Request::Keys { prefix } => Answer::Keys(keys::find_by_prefix(api, &prefix)),
            Request::Names => Answer::Names(keys::list_key_names(&node)),
            Request::Admissions { page } => {
                Answer::Admissions(super::admissions::list_open_admissions(&node.select(&page)?))
            }
            Request::AskOnArrival { petition } => {
                crate::node::petitions::early::store_join_request(&node, &petition.0)?;
                Answer::Staged
            }
            Request::Name(request) => super::names::handle(api, request)?,
            Request::Machines(of) => Answer::Machines(super::machines::report_machines(api, &of)?),
            Request::Light(request) => super::light::handle(api, request, progress)?,
            Request::Trace { name } => Answer::Trace(Features::browser_destination(api, &name)),
            Request::Undo { page, authors } => Answer::Undo(super::undo::find_latest_undoable(
                api,
                page.as_deref(),
                &authors,
                progress,
            )?),
            Request::AwaitChange { known, milliseconds } => {
                Answer::ChangeCount(super::news::await_change(&node, known, milliseconds))
            }
            Request::News { keys } => Answer::News(super::news::collect_news(api, &keys)?),
            Request::Owners(request) => Answer::Owners(super::owners::handle(&node, request)?),
            Request::People(request) => Answer::People(super::people::handle(api, request)?),
            Request::OfferedPages { keys } => Answer::OfferedPages(offered_pages(api, keys)?),
            Request::Stage { genesis, entries, said } => {
                self.stage_upload(genesis, entries, said)?
            }
            Request::Commit => {
                let page = node.admit_page(std::mem::take(&mut self.staged), progress)?;
                PageAnswer::Committed(Box::new(api.page_row(&page))).into()
            }
            Request::Carry => {
                let (carried, condition) =
                    import_and_report(api, std::mem::take(&mut self.staged), progress)?;
                PageAnswer::Carried(Box::new(carried), condition).into()
            }
            Request::Follow { page, change } => {
                Answer::Following(follow_policy::follow(&node, &page, &change)?)
            }
            Request::Choose { page, seal } => {
                PageAnswer::Chosen(Box::new(resolve_fork_and_report(api, &page, &seal)?)).into()
            }
            Request::Forget { page, untrust } => {
                Answer::Forgotten(forget::forget_page(api, &page, untrust)?)
            }
            Request::Found => {
                let page = node.found_page(std::mem::take(&mut self.staged), progress)?;
                PageAnswer::Committed(Box::new(api.page_row(&page))).into()
            }
            Request::Join { name, page } => trust::trust_and_fetch_page(api, name, page, progress)?,
            Request::Compare { name, page } => {
                trust::compare_with_current_page(api, &name, page, progress)?
            }
            Request::Replace { name, page, current } => {
                trust::replace_trust_anchor(api, &name, page, current)?;
                Answer::Joined
            }
            Request::EnterDht { page, is_shared } => {
                invitations::permit_public_dht(api, page, is_shared)?
            }
            Request::Invite { page } => invitations::create_invitation(api, &page)?,
            Request::Accept { line } => invitations::accept_invitation(api, &line)?,
            Request::Lookup { name, rtype, offline } => {
                Answer::Lookup(Box::new(resolve::resolve_name(api, &name, rtype, offline)))
            }
            Request::Reasons { name } => {
                Answer::Reasons(Box::new(explain::explain_name(api, &name)))
            }
            Request::Field { page } => {
                let (report, freshness) = attestations::build_report(api, &node.select(&page)?);
                PageAnswer::Attestations(Box::new(report), freshness).into()
            }
            Request::Internal(request) => {
                respond_internal(api, &mut self.features, request, progress)?
            }
            request => Features::handle(api, &mut self.features, request, progress)?,
        })
    }
}

fn build_hello_response() -> Answer {
    Answer::Internal(InternalAnswer::Hello { version: env!("CARGO_PKG_VERSION").to_owned() })
}

fn respond_internal(
    api: Api<'_>,
    features: &mut FeatureSession,
    request: InternalRequest,
    progress: Progress,
) -> Result<Answer, Failure> {
    Ok(Answer::Internal(match request {
        InternalRequest::Hello { .. } => return Ok(build_hello_response()),
        InternalRequest::Agents(_) | InternalRequest::Copies(_) => {
            return Features::handle(api, features, Request::Internal(request), progress);
        }
        InternalRequest::Review(request) => return super::review::respond(api, request),
        InternalRequest::MembershipNews(keys) => {
            return Ok(Answer::News(super::membership_news::collect_news(api.node, &keys)));
        }
        InternalRequest::Objections(keys) => {
            return Ok(Answer::News(super::objections::collect_news(api.node, &keys)));
        }
        InternalRequest::OutvotedObjections(keys) => {
            return Ok(Answer::News(super::objections::collect_outvoted(api.node, &keys)?));
        }
        InternalRequest::UndoProposal { page, id } => {
            let page = api.node.select(&page.to_string())?;
            return Ok(Answer::Undo(super::undo::by_id(api, &page, id, progress)?));
        }
        InternalRequest::OverriddenVotes(keys) => {
            return Ok(Answer::News(super::overridden_votes::collect_news(api.node, &keys)));
        }
        InternalRequest::Withdraw(signed) => {
            return Ok(Answer::Decisions(super::petitions::withdraw_request(api.node, &signed)?));
        }
        InternalRequest::WithdrawnHandovers(page) => {
            return Ok(Answer::Owners(super::owners::withdrawn_handovers(api.node, &page)?));
        }
        InternalRequest::BatchToApprove(page, newcomer) => InternalAnswer::BatchToApprove(
            api.select_or_fetch_page(&page)?.batch_to_approve(&newcomer),
        ),
        InternalRequest::CarryOver(request) => {
            InternalAnswer::CarryOver(super::carry_over::handle(api, request, progress)?)
        }
        InternalRequest::Connections => {
            InternalAnswer::Connections(api.peers().map(report_connections))
        }
        InternalRequest::Copy(request) => {
            InternalAnswer::Copy(CopiedHomeAnswer(api.node.apply_copy_answer(request)?))
        }
        InternalRequest::Drafts(authors) => {
            InternalAnswer::Drafts(statements::prepare_drafts(api, authors))
        }
        InternalRequest::Grants(of) => InternalAnswer::Grants(super::grants::list_grants(api, &of)),
        InternalRequest::MemberGrants(request) => {
            InternalAnswer::MemberGrants(super::member_grants::handle(api, request)?)
        }
        InternalRequest::Links(request) => {
            InternalAnswer::Links(super::links::handle(api, request, progress)?)
        }
        InternalRequest::Portal(request) => InternalAnswer::Portal(
            require_daemon(api)?.handle_portal_request(request).map_err(Failure::refused)?,
        ),
        InternalRequest::Plan(request) => InternalAnswer::Plan(super::plan::handle(api, request)?),
        InternalRequest::Seats(request) => {
            InternalAnswer::Seats(super::seats::handle(api, request)?)
        }
        InternalRequest::Successors(request) => {
            InternalAnswer::Successors(super::successors::handle(api, request)?)
        }
        InternalRequest::Space(always) => InternalAnswer::Space(api.node.space_report(always)),
        InternalRequest::Timeline(request) => {
            InternalAnswer::Timeline(super::review::timeline::handle(api, request)?)
        }
        InternalRequest::Transfer(request) => {
            InternalAnswer::Transfer(super::transfer::handle(api, request)?)
        }
        InternalRequest::Trust(request) => {
            InternalAnswer::Trust(super::proofs::handle(api, request, progress)?)
        }
        InternalRequest::Tree(request) => InternalAnswer::Tree(super::tree::handle(api, request)?),
        InternalRequest::RootNames(root, agrees) => {
            if let Some(agrees) = agrees {
                root_names::set_reverse_name_consent(api.node, root, agrees)?;
            }
            InternalAnswer::RootNames(root_names::find_unserved_entries(api.node, root))
        }
        InternalRequest::Validates => {
            InternalAnswer::Validates(api.daemon.is_some_and(DaemonHandle::is_validating_dnssec))
        }
        InternalRequest::Vote(request) => InternalAnswer::Vote(super::vote::handle(api, request)?),
        InternalRequest::VoteFlow(request) => {
            InternalAnswer::VoteFlow(super::vote_flow::handle(api, request)?)
        }
    }))
}

/// Imports a bundle, and reports what changed (N8).
pub(crate) fn import_and_report(
    api: Api<'_>,
    whole: PageLog,
    progress: Progress,
) -> Result<(Carried, PageCondition), Failure> {
    let imported = import::import_bundle(api.node, whole, progress)?;
    let BundleImportResult { page, outcome, statements, seals, bundle_height: brought } = imported;
    let PageRow { summary: page, condition } = api.page_row(&page);
    Ok((Carried { page, outcome: outcome.into(), statements, seals, brought }, condition))
}

/// Decides a fork, and reports the resulting page (T4).
pub(crate) fn resolve_fork_and_report(
    api: Api<'_>,
    page: &PageSelector,
    digits: &str,
) -> Result<ForkChoiceResult, Failure> {
    let ForkResolution { page, decision, gone } =
        resolve_fork::resolve_fork(api.node, page, digits)?;
    Ok(ForkChoiceResult {
        page: api.page_row(&page),
        at: history::report_fork_decision(&decision),
        gone,
    })
}

impl NodeSession {
    /// A part of a bundle. All parts have to come from one log.
    fn export_bundle_part(&mut self, page: &Governance, from: u64) -> Result<Answer, Failure> {
        let log_id = || self.node.store.log_id(&page.page().id()).map_err(sentence);
        let first = self.bundled_log.filter(|_| from > 0).map_or_else(log_id, Ok)?;
        let part = read_bundle_part(&self.node, page, from);
        if log_id()? != first {
            return Err(Failure::refused(
                "the page's log was rewritten while it was exported\nRun the command again",
            ));
        }
        let has_more = matches!(part, Ok(Answer::Bundle { next: Some(_), .. }));
        self.bundled_log = has_more.then_some(first);
        part
    }

    /// A session for a client in the node's own process. While a daemon runs for the node, it also reports on that daemon.
    pub(crate) fn in_process(node: &Arc<Node>) -> NodeSession {
        NodeSession::new(node.clone(), attached::find_daemon(node).cloned())
    }

    pub(crate) fn new(node: Arc<Node>, daemon: Option<Arc<DaemonHandle>>) -> NodeSession {
        let user = control_socket::user_number(users::real_id());
        NodeSession {
            node,
            daemon,
            staged: PageLog::default(),
            reading: None,
            exporting: None,
            bundled_log: None,
            features: FeatureSession::new(user),
        }
    }

    fn stage_upload(
        &mut self,
        genesis: Option<Rdata>,
        entries: Vec<Rdata>,
        said: Vec<(u8, Rdata)>,
    ) -> Result<Answer, Failure> {
        if let Some(genesis) = genesis {
            self.staged = PageLog::default();
            self.staged.raw.genesis = genesis.0.into();
        } else if self.staged.raw.genesis.is_empty() {
            // The first parts went to another connection.
            return Err(Failure::refused(
                "the connection to the daemon was interrupted while the page was being sent\nRun the command again",
            ));
        }
        let staged = &mut self.staged;
        staged.raw.entries.extend(entries.into_iter().map(|entry| entry.0));
        for (kind, bytes) in said {
            let is_said = Kind::from_tag(kind).is_some_and(replay::is_said);
            if !is_said && !crate::page::bundle::is_of_jump(kind) {
                return Err(Failure::refused(
                    "the page cannot be imported: its data has a kind of log record that pages do not use",
                ));
            }
            staged.take(kind, bytes.0.into()).map_err(Failure::refused)?;
        }
        if staged.raw.entries.len() > FOUNDING_ENTRIES_MAX {
            self.staged = PageLog::default();
            return Err(Failure::refused(format!(
                "a page is founded with at most {FOUNDING_ENTRIES_MAX} entries"
            )));
        }
        if let Err(refusal) = memory::check_staged_page_fits(&self.node, staged) {
            self.staged = PageLog::default();
            return Err(refusal.into());
        }
        Ok(Answer::Staged)
    }

    /// The next part of a bundle without history. All parts come from the same state.
    fn export_snapshot_part(
        &mut self,
        selector: &PageSelector,
        from: u64,
    ) -> Result<Answer, Failure> {
        let page = self.node.select(selector)?;
        let mut rest = match self.exporting.take() {
            Some(rest) if from > 0 => rest,
            // A page without a seal has no history to leave out.
            _ if page.page().height() == 0 => return read_bundle_part(&self.node, &page, from),
            _ if from == 0 => self.node.export_snapshot(&page)?,
            _ => return Err(Failure::refused("the page changed during its export: try again")),
        };
        let mut records = Vec::new();
        let mut bytes = 0;
        while bytes < CONTROL_PART_BYTES {
            let Some(record) = rest.next() else {
                return Ok(Answer::Bundle { records, next: None });
            };
            bytes += record.bytes.len();
            records.push((record.kind, Rdata(record.bytes.into())));
        }
        self.exporting = Some(rest);
        Ok(Answer::Bundle { records, next: from.checked_add(1) })
    }

    /// The next part of a page's contents. All parts come from the same state.
    fn read_contents_part(
        &mut self,
        selector: &String,
        height: Option<u64>,
        after: Option<Owner>,
        progress: Progress,
    ) -> Result<Answer, Failure> {
        // A client that reads a part again gets it from the page as it is now.
        let goes_on =
            |reading: &PageContentsCursor| reading.continues_at(selector, height, after.as_ref());
        let mut reading = match self.reading.take().filter(goes_on) {
            Some(reading) => reading,
            None => {
                let mut page = self.node.select(selector)?;
                if let Some(height) = height {
                    page = self.node.page_at(&page, height, progress)?;
                }
                PageContentsCursor::new(selector.clone(), height, &page, after.as_ref())
            }
        };
        let part = reading.read_next_part();
        self.reading = (!reading.is_done()).then_some(reading);
        Ok(part)
    }
}

/// Pages that peers have but this node does not. None without a daemon or peers.
fn offered_pages(
    api: Api<'_>,
    keys: Vec<(RawKey, Signature)>,
) -> Result<Vec<OfferedPage>, Failure> {
    let admit = |(key, mandate)| PublicKey::admit(key).map(|key| (key, mandate));
    let keys: Result<Vec<(PublicKey, Signature)>, _> = keys.into_iter().map(admit).collect();
    let keys = keys.map_err(Failure::refused)?;
    let peers = api.peers();
    Ok(peers.map_or_default(|peers| peers.offered_pages(&keys)))
}

fn report_connections(peers: &PeersService) -> ConnectionsReport {
    peers.network_state().to_connections_report(peers.routes())
}

/// The peers of the daemon.
fn require_peers(api: Api<'_>) -> Result<&PeersService, Failure> {
    let peers = require_daemon(api)?.peers();
    peers.ok_or_else(|| Failure::unreachable(PEERS_OFF_MESSAGE))
}

/// The running daemon.
pub(crate) fn require_daemon(api: Api<'_>) -> Result<&DaemonHandle, Failure> {
    api.daemon.ok_or_else(|| DaemonError::NotRunning.into())
}

/// Bits of a log position that number the records of one change.
const RECORD_BITS: u32 = 24;

/// The next part of a page's log. `from` is 0, or the place that the last answer named.
fn read_bundle_part(node: &Node, page: &Governance, from: u64) -> Result<Answer, Failure> {
    let id = page.page().id();
    let mut records = Vec::new();
    let mut bytes = 0;
    let mut change = Cursor::at(from >> RECORD_BITS);
    let mut skipped = (from & ((1 << RECORD_BITS) - 1)) as usize;
    while let Some((found, after)) = node.store.read_change(&id, change).map_err(sentence)? {
        for (n, record) in found.into_iter().enumerate().skip(skipped) {
            if replay::is_local(record.kind) {
                continue;
            }
            if bytes >= CONTROL_PART_BYTES {
                let next = Some(change.offset() << RECORD_BITS | n as u64);
                return Ok(Answer::Bundle { records, next });
            }
            let record = to_bundle_record(record);
            bytes += record.bytes.len();
            records.push((record.kind, Rdata(record.bytes.into())));
        }
        (change, skipped) = (after, 0);
    }
    Ok(Answer::Bundle { records, next: None })
}

fn report_submission(statements: &[Statement], result: SubmitResult) -> Answer {
    match result {
        Ok(()) => Answer::Submitted { ids: statements.iter().map(Statement::id).collect() },
        Err(error) => Answer::NotSubmitted(Box::new(error)),
    }
}
