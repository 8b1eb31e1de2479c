//! The sentences for the problems of the gateway.

use djdns_base::{
    time::date,
    util::advice::{Advice, advice, display_advice},
};
use djdns_os::platform::Platform;

use crate::{
    features::gateway::{GatewayProblem, HttpsProblem, UncertifiableHost},
    text::shell_word::quote_page_name,
};

/// `djdns system https` with these words, as it is run with privileges on this system.
pub fn https_command(words: &str) -> String {
    match Platform::CURRENT {
        Platform::Windows => format!("`djdns system https {words}` as administrator"),
        Platform::Linux | Platform::MacOs => format!("`djdns system https {words}`"),
    }
}

impl HttpsProblem {
    #[doc(hidden)]
    pub fn advice(&self) -> Advice {
        use HttpsProblem::*;
        let on = https_command;
        let off = |label| https_command(&format!("--off {label}"));
        match self {
            SettingsUnreadable { file, cause } => advice!(
                "https is off, because {file} cannot be read";
                "Cause: {cause}\nRun {}", on("LABEL --force")
            ),
            LabelRefused { label, cause } => advice!(""; "Run {}", off(label)).quote(cause),
            KeyUnusable { label, file, cause } => advice!(
                "https is off for `{label}`, because its key cannot be used";
                "{file}: {}\n\
                 Run {}, then {}",
                cause.as_deref().unwrap_or("it does not match the certificate"), off(label), on(label)
            ),
            HelperSilent { label, cause } => advice!(
                "https is off, because the helper that opens ports 80 and 443 does not respond";
                "Cause: {cause}\nTo start it, run {}", on(label)
            ),
            PortsUnavailable { label, cause } => {
                advice!("https is off: "; "Then run {}", on(label)).quote(cause)
            }
            NotServed { cause } => advice!("https is off: ").quote(cause),
            RootExpiring { label, expires } => advice!(
                "the https root for `{label}` needs renewal; it is valid for ten years until {}", date(*expires);
                "Check the clock, then run {}", on(label)
            ),
        }
    }
}

impl GatewayProblem {
    #[doc(hidden)]
    pub fn advice(&self) -> Advice {
        match self {
            GatewayProblem::NotBound(failure) => advice!(
                "the public gateway is off: {failure}";
                "Choose another address for `listen` in [gateway], and restart the daemon. `djdns gateway` then prints the Caddyfile"
            ),
            GatewayProblem::PageMissing(page) => advice!(
                "the public gateway cannot serve {}, because this machine does not have that whole page", quote_page_name(page);
                "Check `pages` in [gateway]. To fetch a club's page, run `djdns join INVITATION --only-follow`"
            ),
        }
    }
}

impl UncertifiableHost {
    pub fn advice(&self) -> Advice {
        advice!(
            "phones cannot open {} or a name below it, because it gets no certificate", self.0;
            "Public authorities refuse a label with an underscore, or with a hyphen at either end\n\
             Use a name of letters, digits and inner hyphens"
        )
    }
}

display_advice!(HttpsProblem);

display_advice!(GatewayProblem);

display_advice!(UncertifiableHost);
