//! Shares ports and URLs under names, and connects to the services that other machines share.

pub mod forward;

use std::io::{self, Read, Write};

use djdns_api::{
    features::services::{share::Share, visit::ServiceFault},
    links::ParentPage,
    text::features::services::visit::describe_skipped_login,
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{message::message, sort::CompactSort},
};
use djdns_client::{
    Client, ClientError, Proposal, ProposeOptions, Result, Risk,
    propose::{
        entry,
        entry::EntryRecordSets,
        plan::{EditPlan, locate_record, records_with_open_changes},
    },
};
use djdns_page::{
    delta::find_record_set,
    entry::{Rdata, rdata_for_type},
    name::Name,
    rdata::ServiceRecord,
    record::RecordType,
};

use super::{
    api::{NamedService, ShareError, ShareReport},
    control::{PipeEnd, PipeMessage},
    limits::SERVICE_BUFFER_BYTES,
    text::visit::describe_name_without_share,
    visit::Visit,
};

/// Options of [`share`] and [`unshare`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ShareOptions {
    /// Admits every node, and not only the nodes of the page's participants.
    pub public: bool,
    /// Changes only this machine, and leaves the SERVICE record to a participant.
    pub no_propose: bool,
    /// The key, vote and reason for the proposal.
    pub propose: ProposeOptions,
}

impl ShareOptions {
    fn propose_options(&self) -> Option<&ProposeOptions> {
        (!self.no_propose).then_some(&self.propose)
    }
}

/// A service that this machine shares, and its state. [`SharedService::share`] has all its options.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SharedService {
    /// The name under which it is shared.
    pub name: Name,
    /// The page that has the name, and whose participants are admitted.
    pub page: Id,
    /// That page's name. `None` if the page is no longer stored here.
    pub page_name: Option<Name>,
    /// The TCP port on the loopback address, or 0 for a URL.
    pub port: u16,
    /// Whether every node is admitted.
    pub public: bool,
    /// The key of this node, which the SERVICE record has to name.
    pub node: PublicKey,
    /// Whether the name leads to this node.
    pub is_named: bool,
    /// Whether a program listens on the port. For a URL: whether no connection is known to have failed.
    pub is_listening: bool,
    share: Share,
    visit: Option<Visit>,
}

impl SharedService {
    fn from_report(report: ShareReport) -> Result<SharedService> {
        let ShareReport { share, page_name, node, is_named, is_listening, visit } = report;
        Ok(SharedService {
            name: share.name.clone(),
            page: share.page,
            page_name,
            port: share.port,
            public: share.is_public,
            node: PublicKey::admit(node).map_err(|_| ClientError::UnexpectedResponse)?,
            is_named,
            is_listening,
            share,
            visit,
        })
    }

    /// The shared service, with its options.
    pub fn share(&self) -> &Share {
        &self.share
    }

    /// The result of the trial in [`share_service`] or [`try_services`]. `None` if the service was not tried, or nothing listens on its port.
    pub fn visit(&self) -> Option<&Visit> {
        self.visit.as_ref()
    }
}

/// The result of sharing or unsharing a service.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ShareChange {
    /// The service.
    pub service: SharedService,
    /// The proposal that changes the SERVICE record, if one was made.
    pub proposal: Option<Proposal>,
}

/// [`share_service`] for a TCP port of this machine.
pub fn share(
    client: &mut Client,
    port: u16,
    name: &Name,
    options: &ShareOptions,
) -> Result<ShareChange> {
    let share = Share { is_public: options.public, ..Share::of_port(name.clone(), port) };
    share_service(client, share, options.propose_options())
}

/// Shares a service. With `propose`, also proposes the SERVICE record, unless the name leads here already.
pub fn share_service(
    client: &mut Client,
    share: Share,
    propose: Option<&ProposeOptions>,
) -> Result<ShareChange> {
    share_service_with_consent(client, share, propose, false)
}

/// [`share_service`]. `yes`: the user consents in advance, should the application skip its login now.
pub(crate) fn share_service_with_consent(
    client: &mut Client,
    share: Share,
    propose: Option<&ProposeOptions>,
    yes: bool,
) -> Result<ShareChange> {
    let mut checked = client.call(super::calls::PrepareShare { share })?;
    if checked.visit == Some(Visit::Fails(ServiceFault::SkipsLogin)) {
        let risk = Risk::new(describe_skipped_login(&checked.share), "Share it anyway?");
        client.require_consent(&risk, yes)?;
        let share = Share { allows_skipped_login: true, ..checked.share };
        checked = client.call(super::calls::PrepareShare { share })?;
    }

    let data = Rdata(ServiceRecord { node: checked.node }.to_rdata().into());
    let edit = |sets: &mut EntryRecordSets| {
        if sets.iter().any(|set| set.rtype == RecordType::SITE) {
            return Err(ClientError::refused(ShareError::IsSite(checked.share.name.clone())));
        }
        entry::set_record(sets, RecordType::SERVICE, None, data.clone())
    };

    let mut proposal = None;
    let mut proposer = None;
    if let Some(options) = propose
        && !(checked.is_named && will_name_lead_here(client, &checked, options))
    {
        let (plan, owner) = EditPlan::for_name(client, &checked.share.name, options)?;
        proposal = Some(plan.change_name(client, &owner, &edit)?);
        proposer = plan.author();
    }
    let name = checked.share.name.clone();
    let shared = client.call(super::calls::StartShare {
        share: checked.share,
        proposer,
        visit: checked.visit,
    });
    let shared = shared.inspect_err(|_| {
        if proposal.is_some() {
            client.show_note(describe_name_without_share(&name));
        }
    })?;
    Ok(ShareChange { service: SharedService::from_report(shared)?, proposal })
}

/// Stops sharing a service, which ends its open connections. Then proposes to delete the SERVICE record, if that names
/// this node. A failure of that proposal is only a note or a warning.
pub fn unshare(client: &mut Client, name: &Name, options: &ShareOptions) -> Result<ShareChange> {
    let removed = client.call(super::calls::EndShare { name: name.clone() })?;
    let mut proposal = None;
    if let Some(options) = options.propose_options()
        && (removed.is_named || will_name_lead_here(client, &removed, options))
    {
        match propose_record_removal(client, &removed, options) {
            Ok(proposed) => proposal = Some(proposed),
            Err(error) => {
                let message = message!(
                    "the service is off, but the deletion of its SERVICE record was not proposed"
                )
                .then(error.message());
                // Without a member's key, or on a full disk, closing is all that this machine can do.
                match error.variant() {
                    ClientError::NoFreeSlot { .. } | ClientError::WrongPassphrase { .. } => {
                        client.report_omission(message);
                    }
                    _ => client.show_hint(message),
                }
            }
        }
    }
    Ok(ShareChange { service: SharedService::from_report(removed)?, proposal })
}

/// The page that links the page of a name, for [`Share::club`].
pub(crate) fn find_club_above(client: &mut Client, name: &Name) -> Result<Id> {
    let page = locate_record(client, name, RecordType::SERVICE)?.page;
    let page_name = client.page_name(&page.to_string())?;
    match client.find_parent_page(&page_name)? {
        ParentPage::Stored { page: club, linked } if linked == Some(page) => Ok(club),
        _ => Err(ClientError::refused(ShareError::NoClub(name.clone()))),
    }
}

/// Stops admitting a gateway to a service, and keeps its other options.
pub(crate) fn revoke_gateway(client: &mut Client, name: &Name, gateway: &PublicKey) -> Result<()> {
    let shares = client.call(super::calls::ListShares)?.into_iter().map(|report| report.share);

    for mut share in shares.filter(|share| share.name == *name) {
        share.gateways.retain(|admitted| admitted.node != *gateway);
        client.call(super::calls::StartShare { share, proposer: None, visit: None })?;
    }
    Ok(())
}

/// The services that this machine shares.
pub fn shared_services(client: &mut Client) -> Result<Vec<SharedService>> {
    client.call(super::calls::ListShares)?.into_iter().map(SharedService::from_report).collect()
}

/// Tries the service of a name, or all services of this machine, as a visitor would. That takes up to 30 seconds.
pub fn try_services(client: &mut Client, name: Option<&Name>) -> Result<Vec<SharedService>> {
    let tried = client.call(super::calls::TryShares { name: name.cloned() })?;
    tried.into_iter().map(SharedService::from_report).collect()
}

/// Opens a byte stream to the service of a name. Its two halves may be used by different threads.
pub fn pipe(client: &mut Client, name: &Name) -> Result<(PipeReader, PipeWriter)> {
    client.require_daemon()?;
    client.call(super::calls::OpenPipe { name: name.clone() })?;
    let connection = client.take_daemon_connection().ok_or(ClientError::UnexpectedResponse)?;
    let ends = PipeEnd::new(connection.into_stream()).and_then(|end| Ok((end.try_clone()?, end)));
    let (reading, writing) = ends.map_err(ClientError::refused)?;
    let reader = PipeReader {
        end: reading,
        unread: io::Cursor::default(),
        has_ended: false,
        is_stopped: false,
    };
    Ok((reader, PipeWriter(writing)))
}

/// Whether the name leads to this node once the user's open changes have taken effect.
fn will_name_lead_here(
    client: &mut Client,
    report: &ShareReport,
    options: &ProposeOptions,
) -> bool {
    let Ok(records) = records_with_open_changes(client, &report.share.name, options) else {
        return report.is_named;
    };
    let own = ServiceRecord { node: report.node }.to_rdata();
    rdata_for_type(&records, RecordType::SERVICE).any(|record| *record == own[..])
}

fn propose_record_removal(
    client: &mut Client,
    report: &ShareReport,
    options: &ProposeOptions,
) -> Result<Proposal> {
    let (plan, owner) = EditPlan::for_name(client, &report.share.name, options)?;
    if report.is_named {
        return plan.change_name(client, &owner, &|sets| {
            entry::delete_records(sets, Some(RecordType::SERVICE))
        });
    }

    // The record is only proposed. The record of another machine that it would replace stays.
    let draft = plan
        .fetch_entry_drafts(client, std::slice::from_ref(&owner))?
        .pop()
        .ok_or(ClientError::UnexpectedResponse)?;
    plan.change_name(client, &owner, &|sets| {
        sets.retain(|set| set.rtype != RecordType::SERVICE);
        sets.extend(find_record_set(&draft.ratified, RecordType::SERVICE).cloned());
        sets.sort_compact_by_key(|set| set.rtype);
        Ok(())
    })
}

/// The bytes that a service sends. Reading returns 0 once the service has finished sending.
pub struct PipeReader {
    end: PipeEnd,
    unread: io::Cursor<Vec<u8>>,
    has_ended: bool,
    /// Whether the service accepts no more data.
    is_stopped: bool,
}

impl PipeReader {
    /// Waits until the service accepts no more data, and discards what it still sends.
    ///
    /// # Errors
    /// If the stream fails.
    pub fn wait_until_stopped(&mut self) -> io::Result<()> {
        while !self.is_stopped {
            self.receive()?;
        }
        Ok(())
    }

    fn receive(&mut self) -> io::Result<()> {
        match self.end.receive()? {
            Some(PipeMessage::Data(bytes)) => self.unread = io::Cursor::new(bytes),
            Some(PipeMessage::End) => self.has_ended = true,
            Some(PipeMessage::Stopped) => self.is_stopped = true,
            Some(PipeMessage::Failed(why)) => return Err(io::Error::other(why)),
            None => return Err(io::Error::other("this machine's daemon has stopped")),
        }
        Ok(())
    }
}

impl Read for PipeReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.unread.read(buffer)?;
            if count > 0 || self.has_ended || buffer.is_empty() {
                return Ok(count);
            }
            self.receive()?;
        }
    }
}

/// The bytes for a service. If both halves of a pipe are dropped without [`PipeWriter::finish`], the service sees a reset.
pub struct PipeWriter(PipeEnd);

impl PipeWriter {
    /// Notifies the service that no more data follows. The service can still send.
    ///
    /// # Errors
    /// If the stream has failed.
    pub fn finish(mut self) -> io::Result<()> {
        self.0.send(&PipeMessage::End)
    }
}

impl Write for PipeWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let part = &bytes[..bytes.len().min(SERVICE_BUFFER_BYTES)];
        self.0.send(&PipeMessage::Data(part.to_vec())).map(|()| part.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The services of all machines that the stored pages name.
pub(crate) fn list_named_services(client: &mut Client) -> Result<Vec<NamedService>> {
    client.call(super::calls::ListServices)
}
