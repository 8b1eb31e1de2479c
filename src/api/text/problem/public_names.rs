//! Describes login pages, portal mode and forged answers.

use djdns_base::{
    time::lasted,
    util::{
        message::{Message, message, step},
        plural::format_count,
    },
};

use super::description::{Description, error, info, warning};
use crate::{
    limits::PORTAL_DURATION_DEFAULT,
    problem::{ProblemArea, steps::RemedyStep},
    public_names::PublicNamesProblem,
};

const SOME_FAIL: &str = "some answers fail validation. See below";

impl PublicNamesProblem {
    pub fn message(&self) -> Message {
        self.describe().message
    }

    pub(super) fn describe(&self) -> Description {
        use PublicNamesProblem::*;
        let description = match self {
            MayBePortal => error(
                "public-names-may-be-portal",
                message!("this network may have a login page (a captive portal), as in hotels and trains"),
            )
            .step(
                step!(
                    "To open it, run " ["djdns portal"]
                    (". Public names then go to the network's resolver for {}, unencrypted and unchecked", lasted(PORTAL_DURATION_DEFAULT.as_secs()))
                )
                .action(RemedyStep::SetPortalMode { is_on: true }),
            )
            .cause("If you expect no login page here, do not run it: the network could then forge any public name")
            .headline(14, "page names resolve, but other names do not: this network may have a login page. See below"),
            PortalMode(mode) => warning("public-names-portal-mode", mode.describe().into())
                .step("Open any http:// address in the browser, and log in")
                .step(step!("Then run " ["djdns portal --off"]).action(RemedyStep::SetPortalMode { is_on: false }))
                .joined(". ")
                .headline(14, "portal mode is on, so public names are not protected. See below"),
            NoValidAnswers => error(
                "public-names-no-valid-answers",
                message!("public names do not resolve, because no upstream resolver sends answers that pass validation"),
            )
            .button(RemedyStep::ReloadSettings)
            .blocks_public_names(),
            OnlyServfail { upstreams } => error(
                "public-names-only-servfail",
                message!(
                    "public names do not resolve: the last queries for several domains all got SERVFAIL from {}", upstreams.join(", ");
                    "A resolver responds like that when its own connection to the internet is down"
                ),
            )
            .button(RemedyStep::ReloadSettings)
            .blocks_public_names(),
            Forging { upstream } => warning(
                "public-names-forging",
                message!(
                    "{upstream} has sent forged addresses for several signed domains, and djdns has refused them";
                    "A login page, a filter or an attacker changes its answers. Names in unsigned domains cannot be checked"
                ),
            )
            .step("If that lasts, name an encrypted resolver in `upstreams`")
            .button(RemedyStep::ReloadSettings)
            .headline(14, "an upstream resolver forges answers. See below"),
            KeysWithheld { upstream } => warning(
                "public-names-keys-withheld",
                message!("{upstream} does not answer the query for the root's DNSSEC keys, so its answers cannot be validated"),
            )
            .step("If that lasts, name another resolver in `upstreams`")
            .button(RemedyStep::ReloadSettings)
            .headline(14, SOME_FAIL),
            AnswersRefused { count, ago } => info(
                "public-names-answers-refused",
                message!(
                    "refused {} with forged or broken signatures in this network, the last {} ago",
                    format_count(*count, "answer"),
                    lasted(ago.as_secs())
                ),
            )
            .headline(14, SOME_FAIL),
        };
        description.area(ProblemArea::Upstreams).needs_user()
    }
}
