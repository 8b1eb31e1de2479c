//! The sentences for the problems of the gateway.

use djdns_base::{
    time::date,
    util::message::{Message, Step, display_message, message, step},
};
use djdns_os::platform::Platform;

use crate::{
    features::gateway::{GatewayProblem, HttpsProblem, UncertifiableHost},
    problem::ProblemArea,
    text::{
        display_domain,
        problem::description::{Description, warning},
    },
};

/// `djdns system https` with these words, as it is run with privileges on this system.
pub fn https_command(words: &str) -> Step {
    let role = if Platform::CURRENT == Platform::Windows { " as administrator" } else { "" };
    step!(["djdns system https {words}"] "{role}")
}

impl HttpsProblem {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        self.describe().message
    }

    pub(crate) fn describe(&self) -> Description {
        use HttpsProblem::*;
        let run = |lead: &str, words: &str| Step::from(lead).and(https_command(words));
        let turn_off = |label: &str| run("Run ", &format!("--off {label}"));

        let description = match self {
            SettingsUnreadable { file, cause } => warning(
                "https-settings-unreadable",
                message!("https is off, because {file} cannot be read"; "Cause: {cause}"),
            )
            .step(run("Run ", "LABEL --force")),
            LabelRefused { label, cause } => {
                warning("https-label-refused", cause.as_str().into()).step(turn_off(label))
            }
            KeyUnusable { label, file, cause } => warning(
                "https-key-unusable",
                message!(
                    "https is off for `{label}`, because its key cannot be used";
                    "{file}: {}", cause.as_deref().unwrap_or("it does not match the certificate")
                ),
            )
            .step(turn_off(label).and(run(", then ", label))),
            HelperSilent { label, cause } => warning(
                "https-helper-silent",
                message!("https is off, because the helper that opens ports 80 and 443 does not respond"; "Cause: {cause}"),
            )
            .step(run("To start it, run ", label)),
            PortsUnavailable { label, cause } => {
                warning("https-ports-unavailable", message!("https is off: {cause}")).step(run("Then run ", label))
            }
            NotServed { cause } => warning("https-not-served", message!("https is off: {cause}")),
            RootExpiring { label, expires } => warning(
                "https-root-expiring",
                message!("the https root for `{label}` needs renewal; it is valid for ten years until {}", date(*expires)),
            )
            .step(run("Check the clock, then run ", label)),
        };
        description.area(ProblemArea::Daemon)
    }
}

impl GatewayProblem {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        self.describe().message
    }

    pub(crate) fn describe(&self) -> Description {
        let description = match self {
            GatewayProblem::NotBound(failure) => {
                warning("public-gateway-not-bound", message!("the public gateway is off: ").because(failure.message()))
                    .step("Choose another address for `listen` in [gateway], and restart the daemon")
                    .step(step!(["djdns gateway"] " then prints the Caddyfile"))
                    .joined(". ")
            }
            GatewayProblem::PageMissing(page) => warning(
                "public-gateway-page-missing",
                message!("the public gateway cannot serve {}, because this machine does not have that whole page", display_domain(page)),
            )
            .step("Check `pages` in [gateway]")
            .step(step!("To fetch a club's page, run " ["djdns join INVITATION --only-follow"]))
            .joined(". "),
        };
        description.area(ProblemArea::Daemon)
    }
}

impl UncertifiableHost {
    pub fn message(&self) -> Message {
        message!(
            "phones cannot open {} or a name below it, because it gets no certificate", self.0;
            "Public authorities refuse a label with an underscore, or with a hyphen at either end"
        )
        .step("Use a name of letters, digits and inner hyphens")
    }
}

display_message!(HttpsProblem);

display_message!(GatewayProblem);

display_message!(UncertifiableHost);
