//! The sentences about settings.

use djdns_base::util::advice::{Advice, advice, display_advice};
use djdns_page::name::Name;

use super::{ConfigFault, LiteralPath, SettingProblem};

display_advice!(ConfigFault);

impl ConfigFault {
    #[doc(hidden)]
    pub fn advice(&self) -> Advice {
        use ConfigFault::*;
        match self {
            Unreadable { file, cause } => {
                advice!("the configuration file {file} cannot be read: {cause}")
            }
            Wrong { file, line, message } => {
                advice!("the configuration file {file}, line {line}: ").quote(message)
            }
            NoHome { home, variable, option } => {
                advice!("neither {home} nor {variable} is set. Name the directory with {option}")
            }
            Unusable { cause } => Advice::quoting(cause),
        }
    }
}

/// Why a peer can never be found by this name.
pub fn explain_unusable_host_name(name: &Name) -> Advice {
    advice!(
        "`{}` is neither an address nor a host name", name.to_string().trim_end_matches('.');
        "List each peer separately, such as \"192.0.2.7\" or \"node.example\""
    )
}

display_advice!(LiteralPath);

impl LiteralPath {
    #[doc(hidden)]
    pub fn advice(&self) -> Advice {
        match self {
            LiteralPath::Unknown { path, cause } => {
                advice!("`{path}` is taken literally, because {cause}"; "Write the full path")
            }
            LiteralPath::Exists { path, literal, expanded } => advice!(
                "`{path}` is taken literally, because {literal} exists";
                "Stop djdns, and move that path to {expanded}"
            ),
        }
    }
}

display_advice!(SettingProblem);

impl SettingProblem {
    #[doc(hidden)]
    pub fn advice(&self) -> Advice {
        use SettingProblem::*;
        match self {
            InFile(fault) => fault.advice(),
            PeerArgument { name } => advice!("the daemon was started with a wrong peer: ")
                .because(explain_unusable_host_name(name)),
            LiteralDirectory { is_for_keys, path } => {
                advice!("the {} directory ", if *is_for_keys { "key" } else { "data" })
                    .because(path.advice())
            }
            RestartNeeded { settings } => {
                advice!("changed settings need a restart: {}", settings.join(", "))
            }
            AllowUnused => advice!(
                "`allow` has no effect: djdns listens only on localhost. Add an address of this machine to `dns`"
            ),
            OpenResolver { prefix, address } => advice!(
                "`allow` has {prefix}, so {address} is an open resolver, which strangers can use for attacks";
                "List only your own networks. Secondaries need only the `allow` of [transfer]"
            ),
            CertificateUnused => {
                advice!("`tls-cert` has no effect: encrypted DNS is off. Set `dot`, `doh` or `doq`")
            }
            RuleUnused { domain } => {
                advice!("the rule for {domain} has no effect: a page answers this domain")
            }
            PublicPageMissing { page } => {
                advice!("{page} in [public] has no effect: there is no page with this name")
            }
            FileUnreadable { file, cause } => advice!("{file} cannot be read: {cause}"),
            FileUntrusted { file } => {
                advice!("{file} is not read: a user who is not an administrator can change it")
            }
            BrokenLink { file, target } => {
                advice!("{file} is not read: it is a link to {target}, which does not exist")
            }
            FileMisnamed { file, expected } => {
                advice!("{file} is not read: the configuration is {expected}")
            }
        }
    }
}
