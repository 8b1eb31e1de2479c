//! The sentences about settings.

use djdns_base::util::message::{Message, display_message, message, step};
use djdns_page::name::Name;

use super::{ConfigFault, LiteralPath, SettingProblem};
use crate::format_host;

display_message!(ConfigFault);

impl ConfigFault {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        use ConfigFault::*;
        match self {
            Unreadable { file, cause } => {
                message!("the configuration file {file} cannot be read: {cause}")
            }
            Wrong { file, line, message } => {
                message!("the configuration file {file}, line {line}: {message}")
            }
            NoHome { home, variable, option } => message!("neither {home} nor {variable} is set")
                .step(step!("Name the directory with " {"{option}"}))
                .joined(". "),
            Unusable { cause } => cause.as_str().into(),
        }
    }
}

/// Why a peer can never be found by this name.
pub fn explain_unusable_host_name(name: &Name) -> Message {
    message!("`{}` is neither an address nor a host name", name.to_host())
        .step("List each peer separately, such as \"192.0.2.7\" or \"node.example\"")
}

display_message!(LiteralPath);

impl LiteralPath {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        match self {
            LiteralPath::Unknown { path, cause } => {
                message!("`{path}` is taken literally, because {cause}").step("Write the full path")
            }
            LiteralPath::Exists { path, literal, expanded } => {
                message!("`{path}` is taken literally, because {literal} exists")
                    .step(format!("Stop djdns, and move that path to {expanded}"))
            }
        }
    }
}

display_message!(SettingProblem);

impl SettingProblem {
    /// The message, with the code of the problem.
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        use SettingProblem::*;
        match self {
            InFile(fault) => fault.message().with_code("setting-in-file"),
            PeerArgument { name } => message!("the daemon was started with a wrong peer: ")
                .because(explain_unusable_host_name(name))
                .with_code("setting-peer-argument"),
            LiteralDirectory { is_for_keys, path } => {
                message!("the {} directory ", if *is_for_keys { "key" } else { "data" })
                    .because(path.message())
                    .with_code("setting-literal-directory")
            }
            RestartNeeded { settings } => message!("changed settings need a restart: {}", settings.join(", "))
                .with_code("setting-restart-needed"),
            AllowUnused => message!("`allow` has no effect: djdns listens only on localhost")
                .step("Add an address of this machine to `dns`")
                .joined(". ")
                .with_code("setting-allow-unused"),
            OpenResolver { prefix, address } => {
                message!("`allow` has {prefix}, so {address} is an open resolver, which strangers can use for attacks")
                    .step("List only your own networks. Secondaries need only the `allow` of [transfer]")
                    .with_code("setting-open-resolver")
            }
            CertificateUnused => message!("`tls-cert` has no effect: encrypted DNS is off")
                .step("Set `dot`, `doh` or `doq`")
                .joined(". ")
                .with_code("setting-certificate-unused"),
            RuleUnused { domain } => {
                message!("the rule for {} has no effect: a page answers this domain", format_host(domain))
                    .with_code("setting-rule-unused")
            }
            PublicPageMissing { page } => {
                message!("{} in [public] has no effect: there is no page with this name", format_host(page))
                    .with_code("setting-public-page-missing")
            }
            FileUnreadable { file, cause } => {
                message!("{file} cannot be read: {cause}").with_code("setting-file-unreadable")
            }
            FileUntrusted { file } => {
                message!("{file} is not read: a user who is not an administrator can change it")
                    .with_code("setting-file-untrusted")
            }
            BrokenLink { file, target } => {
                message!("{file} is not read: it is a link to {target}, which does not exist")
                    .with_code("setting-broken-link")
            }
            FileMisnamed { file, expected } => {
                message!("{file} is not read: the configuration is {expected}").with_code("setting-file-misnamed")
            }
        }
    }
}
