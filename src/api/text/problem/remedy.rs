//! The command and the console's action of each documented remedy.

use std::fmt::{self, Display, Formatter};

use djdns_base::util::message::{Step, step};

use crate::{
    problem::{
        OtherRemedy, Remedy,
        steps::{RemedyPlace, RemedyStep},
    },
    text::{
        absence,
        shell_word::{quote_page_name, shell_quote},
    },
};

impl Display for Remedy {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use Remedy::*;
        match self {
            StartAtLogin => write!(f, "djdns autostart"),
            StartDaemon => write!(f, "djdns serve"),
            JoinPage { name, page: Some(id) } => {
                write!(f, "djdns page join {} {id}", shell_quote(name))
            }
            JoinPage { name, page: None } => {
                write!(f, "djdns page join {} PAGE-ID", shell_quote(name))
            }
            CarryPage => write!(f, "djdns page carry FILE"),
            ConfirmPage { page } => write!(f, "djdns page confirm {}", shell_quote(page)),
            ChooseSeal { page } => write!(f, "djdns page choose {} SEAL", page.short()),
            RenewPage { selector, without } if without.len() > absence::RENEWAL_NAMES_MAX => {
                f.write_str(&absence::active_renewal_command(selector))
            }
            RenewPage { selector, without } => {
                write!(f, "djdns page renew {}", quote_page_name(selector))?;
                without.iter().try_for_each(|key| write!(f, " --without {key}"))
            }
            AnnouncePage { selector } => {
                write!(f, "djdns page follow {} --announce", shell_quote(selector))
            }
            FetchWholePage { page } => write!(f, "djdns page follow {} --whole", shell_quote(page)),
            Host { selector } => write!(f, "djdns host {}", shell_quote(selector)),
            RemoveParticipant { page, key } => {
                write!(f, "djdns propose {} participant remove {key}", quote_page_name(page))
            }
            ConfirmClock => write!(f, "djdns clock confirm"),
            PublishBeacon { page, owner } => {
                write!(
                    f,
                    "djdns beacon publish {} --owner {}",
                    shell_quote(page),
                    shell_quote(owner)
                )
            }
            SetAddress { page, owner, address, is_request } => {
                let page = quote_page_name(page);
                let owner = shell_quote(owner);
                let rtype = if address.is_ipv4() { "A" } else { "AAAA" };
                if *is_request {
                    write!(f, "djdns request {page} set {owner} {rtype} {address}")
                } else {
                    write!(f, "djdns set {owner} {rtype} {address} --page {page}")
                }
            }
            Share(share) => f.write_str(&share.to_command_line()),
            Unshare { service } => write!(f, "djdns unshare {}", quote_page_name(service)),
            RepairFromBackup => write!(f, "djdns repair --from BACKUP"),
            EnableNameserver => write!(f, "djdns system enable"),
            EnableHttps => write!(f, "djdns system https CLUB"),
            ShowAttestations { page } => write!(f, "djdns attestations {}", quote_page_name(page)),
            ShowPeers => write!(f, "djdns peers"),
            ShowProposals { selector } => write!(f, "djdns proposals {}", shell_quote(selector)),
            ShowRequests { selector } => write!(f, "djdns requests {}", shell_quote(selector)),
            ShowInbox => write!(f, "djdns inbox"),
            Other(OtherRemedy(step)) => f.write_str(step.command().unwrap_or_default()),
        }
    }
}

impl Remedy {
    /// A step with a command, as a remedy that has no variant.
    pub(crate) fn other(step: Step) -> Remedy {
        Remedy::Other(OtherRemedy(step))
    }

    /// These words and the command, with the action.
    pub(crate) fn to_step(&self, lead: &str) -> Step {
        let command = self.to_string();
        step!("{lead}"["{command}"]).and(self.action().map(Step::button))
    }

    /// `None` if the remedy needs an administrator.
    pub(crate) fn action(&self) -> Option<RemedyStep> {
        use Remedy::*;
        use RemedyStep::Open;
        Some(match self {
            EnableNameserver | EnableHttps => return None,
            Other(OtherRemedy(step)) => return RemedyStep::of(step),
            StartDaemon => RemedyStep::StartDaemon,
            StartAtLogin => RemedyStep::StartAtLogin,
            JoinPage { name, page: Some(page) } => {
                RemedyStep::TrustPage { name: name.clone(), page: *page }
            }
            JoinPage { page: None, .. } => Open(RemedyPlace::Joining),
            CarryPage => Open(RemedyPlace::PageFile),
            ConfirmPage { page } => RemedyStep::ConfirmPage { page: page.to_string() },
            ChooseSeal { page } => Open(RemedyPlace::Fork(*page)),
            RenewPage { selector, .. } => Open(RemedyPlace::Renewal(selector.clone())),
            AnnouncePage { selector } => RemedyStep::AnnouncePage { page: selector.clone() },
            FetchWholePage { page } => RemedyStep::FetchWholePage { page: page.to_string() },
            Host { selector } => RemedyStep::Host { page: selector.clone() },
            RemoveParticipant { page, key } => {
                RemedyStep::RemoveMembers { page: page.to_string(), members: vec![*key] }
            }
            ConfirmClock => RemedyStep::ConfirmClock,
            PublishBeacon { page, owner } => {
                RemedyStep::PublishBeacon { page: page.to_string(), owner: owner.clone() }
            }
            SetAddress { page, owner, address, .. } => RemedyStep::SetAddress {
                page: page.to_string(),
                owner: owner.clone(),
                address: *address,
            },
            Share(share) => RemedyStep::Share(share.clone()),
            Unshare { service } => RemedyStep::Unshare { service: service.clone() },
            RepairFromBackup => Open(RemedyPlace::BackupFile),
            ShowAttestations { page } => Open(RemedyPlace::People(page.to_string())),
            ShowPeers => Open(RemedyPlace::Network),
            ShowProposals { selector } | ShowRequests { selector } => {
                Open(RemedyPlace::Proposals(selector.clone()))
            }
            ShowInbox => Open(RemedyPlace::Inbox),
        })
    }
}

/// The command that shares a service again. Only the remedy that was named with the problem has the share's options.
pub(super) fn share_again(lead: &str, named: Option<&Remedy>) -> Step {
    named.map_or_else(|| step!("{lead}"["djdns share"]), |remedy| remedy.to_step(lead))
}
