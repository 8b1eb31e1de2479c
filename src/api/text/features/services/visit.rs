//! Says what a trial visit has found, and which setting or option mends it.

use djdns_base::util::message::{Message, Step, message, step};

use crate::{
    features::services::{
        share::Share,
        visit::{KnownApplication, Rejection, ServiceFault},
    },
    problem::Remedy,
};

/// What a share exposes if its application takes visitors for local users.
pub fn describe_skipped_login(share: &Share) -> Message {
    explain_skipped_login(
        message!(
            "the application at {} lets visitors in without a login",
            share.describe_port_or_url()
        ),
        share,
    )
}

fn explain_skipped_login(fact: Message, share: &Share) -> Message {
    let visitors = if share.is_public { "Everybody who uses djdns" } else { "Every member" };
    fact.cause(format!("It takes visitors of {} for local users. {visitors} could use it as you do", share.name.to_host()))
        .step("Set a password in the application, and turn off the setting that lets local users in without it")
}

impl ServiceFault {
    /// The fault and its remedy. If [`ServiceFault::suggest_fixed_share`] has a share, the text leads up to its command.
    #[doc(hidden)]
    pub fn message(&self, share: &Share) -> Message {
        self.describe(share, None)
    }

    /// [`ServiceFault::message`] with its command, for the list of problems.
    #[doc(hidden)]
    pub fn message_with_command(&self, share: &Share) -> Message {
        let fix = self
            .suggest_fixed_share(share)
            .map(|mended| Remedy::Share(Box::new(mended)).to_step(" "));
        self.describe(share, fix).step(step!(["djdns share list"] " tries the service again"))
    }

    fn describe(&self, share: &Share, fix: Option<Step>) -> Message {
        use ServiceFault::*;
        let name = share.name.to_host();
        let url = share.url();
        let place = share.describe_port_or_url();
        let host = &url.host;
        match self {
            NotListening => message!("no program listens on {place} of 127.0.0.1 or ::1 yet"),
            Unreachable(error) => message!("the server of {name}, {url}, cannot be reached: {error}")
                .step("Start the application, and let it accept connections from this machine"),
            NoAddress => message!("the server of {name}, {url}, cannot be reached: {host} has no address")
                .step("Give the whole host name, since no search domain is added, or give the IP address"),
            NameInPage => message!("{name} cannot lead to {url}, because a page answers for {host}, or for the target of its alias")
                .step("A vote could point that name at any machine in your network. Give the IP address"),
            ForbiddenAddress(address) => message!("{name} cannot lead to {url}, because {address} is a link-local, multicast or unspecified address")
                .step("Give the server's ordinary address, or 127.0.0.1 for this machine"),
            OwnPort(port) => super::djdns_port_advice(*port),
            UnknownOwner => message!("{name} is closed to visitors, because the system does not show which program has {place}")
                .step("The port might belong to djdns itself. Let the daemon read the system's list of sockets"),
            Handshake(error) => message!("the TLS handshake with the server of {name}, {url}, fails: {error}")
                .step("The server needs TLS 1.2 or 1.3. If it speaks plain HTTP, give its URL with http://"),
            OtherKey(_) => {
                let fault = if share.proxy.as_ref().is_some_and(|proxy| proxy.pin.is_some()) {
                    "has another key than the pinned key"
                } else {
                    "is no longer valid, or not from an authority that this machine trusts"
                };
                message!(
                    "{name} is closed to visitors, because the certificate of {url} {fault}";
                    "Either the certificate was replaced, or another machine answers there"
                )
                .step(step!("If you know that the new certificate is right, pin its key with:").and(fix))
                .joined(". ")
            }
            NoResponse => message!("the server of {name}, {url}, accepts connections but sends no HTTP response")
                .step("Check that the URL opens on this machine. For other protocols, share a port of this machine"),
            NeedsTls(_) => message!("{name} does not open in a browser, because {place} wants TLS")
                .step(step!("Share it as an https URL:").and(fix)),
            RedirectLoop => message!("{name} does not open in a browser, because its front page redirects to itself")
                .step("Turn off the application's redirect to https, since djdns encrypts the visit already"),
            SkipsLogin => {
                let fact = message!("{name} is closed to visitors, because its application would skip its login");
                explain_skipped_login(fact, share)
                    .step(step!("To share it all the same: " ["{} --yes", share.to_command_line()]))
            }
            Rejected(rejection) => rejection.describe(share, fix),
            RefusesGateway { host, status } => message!("visitors of https://{host} get status {status}, because the application refuses this host name")
                .step(format!("Add {host} to the application's allowed hosts")),
        }
    }
}

impl Rejection {
    fn describe(&self, share: &Share, fix: Option<Step>) -> Message {
        let name = share.name.to_host();
        let status = self.status;
        let address = match (self.below_localhost, self.with_https) {
            (true, false) => format!("http://{name}.localhost"),
            (false, true) => format!("https://{name}"),
            _ => name.clone(),
        };
        let fact = format!("visitors of {address} get status {status}");
        let (cause, effect) = match (self.checks_host, self.refuses_forwarding) {
            (true, false) => ("refuses this host name", "send the application's own host name"),
            (false, true) => ("refuses X-Forwarded-For", "leave out the forwarding headers"),
            (true, true) => {
                ("refuses this host name and X-Forwarded-For", "send only its own host name")
            }
            (false, false) => {
                return message!("{fact}, also with the application's own host name and without forwarding headers")
                    .step("See the application's log")
                    .step(step!("If it is meant to have no front page, share it with " {"--no-check"}))
                    .joined(". ");
            }
        };
        let by_djdns = step!(
            "Or let djdns {effect}. The application may then take every visitor for a local user, so it needs a password:"
        );
        message!("{fact}, because the application {cause}")
            .step(self.application_setting_hint(&name))
            .step(by_djdns.and(fix))
    }

    /// The application's own setting.
    fn application_setting_hint(&self, name: &str) -> Step {
        use KnownApplication::*;
        let words = match (self.application, self.checks_host, self.refuses_forwarding) {
            (Some(Django), true, false) => format!(
                "In Django's settings.py, add `ALLOWED_HOSTS += [\"{name}\", \"{name}.localhost\", \"localhost\"]` and \
                 `CSRF_TRUSTED_ORIGINS = [\"https://{name}\"]`"
            ),
            (Some(Jupyter), true, false) => {
                return step!("Start Jupyter with " ["--ServerApp.allow_remote_access=True"] ", and keep its token or password");
            }
            (Some(Syncthing), true, false) => {
                "In Syncthing, first set a GUI user and password under Settings. Then turn \
                 on `insecureSkipHostcheck` under Advanced, GUI"
                    .to_owned()
            }
            (Some(Vite), true, false) => {
                format!("In vite.config.js, add `server: {{ allowedHosts: [\"{name}\"] }}`")
            }
            (Some(HomeAssistant), false, true) => {
                "In Home Assistant's configuration.yaml, add `use_x_forwarded_for: true` \
                 below `http:`, and this machine's address to `trusted_proxies`"
                    .to_owned()
            }
            (_, true, false) => {
                format!("Add {name} and {name}.localhost to the application's allowed hosts")
            }
            (_, false, _) => "Add this machine to the application's trusted proxies".to_owned(),
            (_, true, true) => format!(
                "Add {name} and {name}.localhost to the application's allowed hosts, and this machine to its trusted proxies"
            ),
        };
        words.into()
    }
}
