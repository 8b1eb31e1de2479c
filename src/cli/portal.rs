//! `djdns portal`: uses the network's resolver for a few minutes, so that its login page opens.

use std::time::Duration;

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{
    limits::PORTAL_DURATION_DEFAULT,
    public_names::{PortalChange, PortalMode, PublicNamesProblem},
    text::public_names::PORTAL_MODE_IS_OFF,
};
use djdns_base::time;
use djdns_client::Result;
use djdns_os::clock;
use schemars::JsonSchema;
use serde::Serialize;

use super::{context::CommandContext, output};

/// Let the login page of a hotel's or train's network open.
///
/// With encrypted upstreams or DNSSEC validation, such a network (a captive portal) cannot show its login page, and no public
/// name resolves. This command turns portal mode on: public names go to the network's own resolver, without encryption
/// and validation, so the network can see and forge them. Page names and the domains in [rules] do not go there.
///
/// Portal mode ends after the duration, with --off, and when the network changes, the machine sleeps or the daemon
/// restarts. Its answers have no AD flag and are not cached. `djdns status` shows whether it is on.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns portal\n  djdns portal 15m\n  djdns portal --off")]
#[command(add = prints::<PortalJson>())]
pub(crate) struct PortalCommand {
    /// How long portal mode lasts, such as 90s or 10m. At most 30m [default: 5m]
    #[arg(value_name = "DURATION", value_parser = parse_duration)]
    duration: Option<Duration>,
    /// End portal mode now
    #[arg(long, conflicts_with = "duration")]
    off: bool,
}

/// The JSON output.
#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct PortalJson {
    on: bool,
    resolvers: Vec<String>,
    until: Option<u64>,
}

impl PortalCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let request = if self.off {
            PortalChange::End
        } else {
            PortalChange::Start(self.duration.unwrap_or(PORTAL_DURATION_DEFAULT))
        };
        let mode = context.set_portal_mode(request)?;

        if context.json {
            return output::print_json(&mode.map_or_default(portal_mode_to_json));
        }
        match mode {
            Some(mode) => output::print(&format!(
                "{}\n",
                output::format_message(&PublicNamesProblem::PortalMode(mode).message())
            )),
            None => output::print(&format!("{PORTAL_MODE_IS_OFF}\n")),
        }
    }
}

fn portal_mode_to_json(mode: PortalMode) -> PortalJson {
    let until = clock::now() + mode.time_left.as_secs();
    PortalJson { on: true, resolvers: mode.resolvers, until: Some(until) }
}

fn parse_duration(text: &str) -> std::result::Result<Duration, &'static str> {
    time::span(text).map(Duration::from_secs).ok_or("expected a duration such as 90s or 10m")
}
