//! The failures and notes of actions on sites. The feature's `text` has their sentences.

use std::path::PathBuf;

use djdns_api::{
    failure::Failure,
    features::sites::{ExternalHosts, ListExcerpt},
    plan::RecordLocation,
};
use djdns_page::{
    name::{Name, Owner},
    rdata::SiteRecord,
    record::RecordType,
};

use crate::{
    compression::CopyFault,
    findings::{BadLink, BasePath, MisnamedFile},
    rules::IgnoredRule,
};

/// Why a site cannot be published, removed or copied.
#[derive(Clone, Debug)]
pub(crate) enum SiteActionError {
    /// The name has a CNAME or SERVICE record. `page` is the page as commands name it.
    Excluded {
        name: Name,
        page: String,
        owner: Owner,
        by: RecordType,
    },
    EmptyFolder {
        folder: PathBuf,
        has_left_out: bool,
    },
    FalseCopies(ListExcerpt<FalseCopy>),
    NoSite {
        name: Name,
    },
    NoVersions {
        name: Name,
    },
    /// No version has the given id, or none was accepted.
    NoSuchVersion {
        name: Name,
        has_id: bool,
    },
    /// The manifest or the index of a version is missing.
    VersionMissing {
        daemon_runs: bool,
    },
    ArchiveTooLarge,
}

/// A file such as `app.js.gz` that cannot stand for `app.js`.
#[derive(Clone, Debug)]
pub(crate) struct FalseCopy {
    pub copy: String,
    pub original: String,
    pub fault: CopyFault,
}

impl From<SiteActionError> for Failure {
    fn from(error: SiteActionError) -> Failure {
        use SiteActionError::*;
        match error {
            Excluded { .. } | EmptyFolder { .. } | FalseCopies(_) | ArchiveTooLarge => {
                Failure::refused(error)
            }
            VersionMissing { .. } => Failure::unreachable(error),
            _ => Failure::not_found(error),
        }
    }
}

/// A remark for the publisher of a site.
pub(crate) enum SiteNote<'a> {
    NoDaemon,
    /// The command with which a user who is no participant requests a version.
    Request {
        place: &'a RecordLocation,
        record: SiteRecord,
    },
    OtherHosts(&'a ExternalHosts),
    BlockedHosts(&'a ListExcerpt<String>),
    IgnoredRules(&'a ListExcerpt<IgnoredRule>),
    BrokenLinks(&'a ListExcerpt<BadLink>),
    WrongCaseLinks(&'a ListExcerpt<BadLink>),
    BuiltFor(&'a BasePath),
    ServiceWorkers(&'a ListExcerpt<String>),
    Misnamed(&'a MisnamedFile),
}
