//! Dynamic updates of claimed names by RFC 2136 and dyndns2, and their secrets (U2).
//!
//! It does not know the other features, or how a name is claimed.
//!
//! `dns` and `http` turn requests into a [`DnsUpdate`], and pass it to [`UpdateBackend`], which the daemon implements.
//!
//! 1. `dns` verifies the signature and rejects replays (U3). For dyndns2, `http` checks the password.
//! 2. The update is queued, so that DNS threads wait for neither the disk nor the node's lock.
//! 3. `node` evaluates a page's waiting updates in order, and signs their operations and one ballot with the name key.
//! 4. These statements are stored like any vote, and then the response is sent.

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{future::Future, pin::Pin, sync::Arc};

use djdns_page::{
    Page,
    change::RecordUpdate,
    credential::Credential,
    entry::{EntryRefusal, RecordSets},
    name::{Name, Owner},
    record::RecordType,
};

pub mod api;
pub mod calls;
mod cli;
pub mod client;
mod credential;
mod daemon;
mod dns;
mod evaluate;
mod handlers;
mod hooks;
pub mod http;
pub(crate) mod limits;
mod node;
mod store;
mod text;

pub use self::hooks::FEATURE;

/// DNS classes (RFC 1035 section 3.2.4, RFC 2136 section 1.3).
const CLASS_IN: u16 = 1;
const CLASS_NONE: u16 = 254;
const CLASS_ANY: u16 = 255;

/// One UPDATE message. All of it is applied, or nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DnsUpdate {
    /// The name in the zone section: the name of a page, or a name above it.
    pub zone: Name,
    pub prerequisites: Vec<Prerequisite>,
    /// In the order of the message.
    pub changes: Vec<RecordUpdate>,
}

/// A record of the prerequisite or update section, as it is in the message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WireRecord {
    pub name: Name,
    pub class: u16,
    pub rtype: RecordType,
    pub ttl: u32,
    /// Wire form without name compression. Empty if RDLENGTH is 0.
    pub rdata: Vec<u8>,
}

/// A condition that must hold before the changes (RFC 2136 section 2.4).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Prerequisite {
    NameExists(Name),
    NameAbsent(Name),
    SetExists(Name, RecordType),
    SetAbsent(Name, RecordType),
    /// The record set is exactly the records that all such prerequisites give for this name and type.
    Record(Name, RecordType, Vec<u8>),
}

/// The result of an update that was accepted. Both mean NOERROR.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UpdateOutcome {
    /// The new records are on disk, and are served.
    Changed,
    /// The page had these records already. Nothing was written.
    Unchanged,
}

/// Why an update was not applied. Nothing has changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum UpdateRefusal {
    Malformed(&'static str),
    NoSuchZone(Name),
    NotServed(Name),
    NotInZone {
        name: Name,
        zone: Name,
    },
    ChangesByVote(Name),
    OutsideGrant {
        name: Name,
        granted: Name,
    },
    TypeNotGranted(RecordType),
    Revoked,
    InSubpage(Name),
    /// The daemon would overwrite the name's new addresses.
    FollowsMachine(Name),
    NameMissing(Name),
    NameInUse(Name),
    SetMissing(Name, RecordType),
    SetInUse(Name, RecordType),
    Entry(Owner, EntryRefusal),
    TooManyNames {
        names: usize,
        max: usize,
    },
    Busy,
    SealedElsewhere(Name),
    SecretsLost,
    /// The secret came from a backup, and the user has not confirmed it yet.
    SecretClosed,
    /// The disk failed, or the page cannot be changed now.
    Failed(String),
}

/// Why an update, or another message with a credential, is rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum UpdateRejection {
    NotAllowed,
    Unsigned,
    Malformed,
    EdnsVersion,
    Class,
    UnknownKey(String),
    Algorithm(String),
    WrongSecret(String),
    /// The seconds by which the signature is ahead of the clock.
    Clock(i64),
    TruncatedMac,
    Replayed,
    TransferKey,
    Update(UpdateRefusal),
}

impl From<UpdateRefusal> for UpdateRejection {
    fn from(refusal: UpdateRefusal) -> UpdateRejection {
        UpdateRejection::Update(refusal)
    }
}

/// The result of [`UpdateBackend::apply`], once it is known.
pub(crate) type UpdateFuture =
    Pin<Box<dyn Future<Output = Result<UpdateOutcome, UpdateRefusal>> + Send>>;

/// Applies updates. No method waits for the disk, except where it says so.
pub(crate) trait UpdateBackend: Send + Sync {
    /// The credential with this TSIG key name or HTTP user name.
    fn find_credential(&self, id: &Name) -> Option<Arc<Credential>>;

    /// Why a credential that is not found may work again later.
    fn temporary_refusal(&self, _id: &Name) -> Option<UpdateRefusal> {
        None
    }

    /// Records whether the time of a signed update could be stored. Without that, signed updates are refused.
    fn record_time_error(&self, _error: Option<String>) {}

    /// Queues an update whose sender has proved the credential. Updates are applied in the order of
    /// the calls, also if the result is never awaited.
    fn apply(&self, credential: Arc<Credential>, update: DnsUpdate) -> UpdateFuture;

    /// The unsealed entries of a credential's page that may answer a query for `name`. Waits for the node's lock.
    fn unsealed_entries(&self, _credential: &Credential, _name: &Name) -> Vec<(Owner, RecordSets)> {
        Vec::new()
    }

    /// The page `zone` with its changes that are not sealed yet, for a zone transfer. Its height is
    /// that of the newest seal, so an incremental transfer from that height is not empty. Waits
    /// for the node's lock.
    ///
    /// # Errors
    /// The credential is not for the whole of this page.
    fn page_with_unsealed_changes(
        &self,
        credential: &Credential,
        zone: &Name,
    ) -> Result<Page, UpdateRefusal>;
}

impl DnsUpdate {
    /// Reads the sections of a message (RFC 2136 sections 3.2 and 3.4.1).
    ///
    /// # Errors
    /// [`UpdateRefusal::Malformed`].
    pub(crate) fn from_sections(
        zone: Name,
        prerequisites: Vec<WireRecord>,
        changes: Vec<WireRecord>,
    ) -> Result<DnsUpdate, UpdateRefusal> {
        Ok(DnsUpdate {
            zone,
            prerequisites: prerequisites
                .into_iter()
                .map(Prerequisite::from_wire_record)
                .collect::<Result<_, _>>()?,
            changes: changes.into_iter().map(parse_record_update).collect::<Result<_, _>>()?,
        })
    }

    /// The name of the page that the sender means. A zone above the credential's page stands for that page: the public
    /// DNS shows a claimed name as a part of its domain, and ddclient sends `.` for a zone of one label.
    ///
    /// # Errors
    /// The zone is above the credential's page, and a name is outside that page.
    pub(crate) fn target_page_name<'a>(
        &'a self,
        credential: &'a Credential,
    ) -> Result<&'a Name, UpdateRefusal> {
        let page = &credential.zone;
        if self.zone == *page || !page.is_at_or_below(&self.zone) {
            return Ok(&self.zone);
        }
        let required = self.prerequisites.iter().map(Prerequisite::name);
        let mut names = required.chain(self.changes.iter().map(RecordUpdate::name));
        names.find(|name| !name.is_at_or_below(page)).map_or(Ok(page), |name| {
            Err(UpdateRefusal::OutsideGrant {
                name: name.clone(),
                granted: credential.name.clone(),
            })
        })
    }
}

impl Prerequisite {
    fn from_wire_record(record: WireRecord) -> Result<Prerequisite, UpdateRefusal> {
        let WireRecord { name, class, rtype, ttl, rdata } = record;
        if ttl != 0 {
            return Err(UpdateRefusal::Malformed("a prerequisite has a TTL"));
        }
        match (class, rtype) {
            (CLASS_IN, _) => Ok(Prerequisite::Record(name, rtype, rdata)),
            (CLASS_ANY | CLASS_NONE, _) if !rdata.is_empty() => {
                Err(UpdateRefusal::Malformed("a prerequisite of class ANY or NONE has data"))
            }
            (CLASS_ANY, RecordType::ANY) => Ok(Prerequisite::NameExists(name)),
            (CLASS_ANY, _) => Ok(Prerequisite::SetExists(name, rtype)),
            (CLASS_NONE, RecordType::ANY) => Ok(Prerequisite::NameAbsent(name)),
            (CLASS_NONE, _) => Ok(Prerequisite::SetAbsent(name, rtype)),
            _ => Err(UpdateRefusal::Malformed("a prerequisite has an unknown class")),
        }
    }

    /// The name that it is about.
    pub(crate) fn name(&self) -> &Name {
        match self {
            Prerequisite::NameExists(name)
            | Prerequisite::NameAbsent(name)
            | Prerequisite::SetExists(name, _)
            | Prerequisite::SetAbsent(name, _)
            | Prerequisite::Record(name, ..) => name,
        }
    }
}

fn parse_record_update(record: WireRecord) -> Result<RecordUpdate, UpdateRefusal> {
    let WireRecord { name, class, rtype, ttl, rdata } = record;
    match class {
        CLASS_ANY | CLASS_NONE if ttl != 0 => Err(UpdateRefusal::Malformed("a deletion has a TTL")),
        CLASS_ANY if !rdata.is_empty() => {
            Err(UpdateRefusal::Malformed("the deletion of a record set has data"))
        }
        CLASS_ANY if rtype == RecordType::ANY => Ok(RecordUpdate::DeleteName(name)),
        _ if !rtype.is_data() => Err(UpdateRefusal::Malformed("a change has a query type")),
        CLASS_IN => Ok(RecordUpdate::Add { name, rtype, ttl, rdata }),
        CLASS_ANY => Ok(RecordUpdate::DeleteSet(name, rtype)),
        CLASS_NONE => Ok(RecordUpdate::DeleteRecord(name, rtype, rdata)),
        _ => Err(UpdateRefusal::Malformed("a change has an unknown class")),
    }
}

impl UpdateRefusal {
    /// The response code (RFC 2136 section 2.2).
    pub(crate) fn rcode(&self) -> u16 {
        const FORMERR: u16 = 1;
        const SERVFAIL: u16 = 2;
        const NXDOMAIN: u16 = 3;
        const REFUSED: u16 = 5;
        const YXDOMAIN: u16 = 6;
        const YXRRSET: u16 = 7;
        const NXRRSET: u16 = 8;
        const NOTAUTH: u16 = 9;
        const NOTZONE: u16 = 10;
        match self {
            UpdateRefusal::Malformed(_) | UpdateRefusal::Entry(_, EntryRefusal::Rdata { .. }) => {
                FORMERR
            }
            UpdateRefusal::Busy
            | UpdateRefusal::SealedElsewhere(_)
            | UpdateRefusal::SecretsLost
            | UpdateRefusal::SecretClosed
            | UpdateRefusal::Failed(_) => SERVFAIL,
            UpdateRefusal::NameMissing(_) => NXDOMAIN,
            UpdateRefusal::NameInUse(_) => YXDOMAIN,
            UpdateRefusal::SetInUse(..) => YXRRSET,
            UpdateRefusal::SetMissing(..) => NXRRSET,
            UpdateRefusal::NoSuchZone(_) | UpdateRefusal::NotServed(_) => NOTAUTH,
            UpdateRefusal::NotInZone { .. } | UpdateRefusal::InSubpage(_) => NOTZONE,
            UpdateRefusal::ChangesByVote(_)
            | UpdateRefusal::OutsideGrant { .. }
            | UpdateRefusal::TypeNotGranted(_)
            | UpdateRefusal::Revoked
            | UpdateRefusal::Entry(..)
            | UpdateRefusal::FollowsMachine(_)
            | UpdateRefusal::TooManyNames { .. } => REFUSED,
        }
    }
}

#[cfg(test)]
const TEST_FEATURES: djdns_base::features::FeatureList =
    djdns_base::features::FeatureList(&[FEATURE]);
