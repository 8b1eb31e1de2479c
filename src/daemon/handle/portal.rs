//! Starts portal mode at the user's request, and ends it in time or when the machine's routes change.
//!
//! A new `resolv.conf` and a sleep give the forwarder new rules, which end portal mode too.

use std::time::Duration;

use djdns_api::{
    limits::PORTAL_DURATION_MAX,
    public_names::{PortalChange, PortalError, PortalMode},
};
use djdns_base::{time::Tick, util::plural::to_strings};
use djdns_dns::{Forward, forward::PortalUnavailable};
use djdns_os::{
    clock,
    interfaces::{DefaultRoute, default_routes},
    runtime::spawn_blocking,
};
use tokio::time::sleep;

use super::DaemonHandle;
use crate::limits::PORTAL_CHECK_INTERVAL;

const PORTAL_ENDED_MESSAGE: &str = "portal mode has ended";

impl DaemonHandle {
    /// Turns portal mode on or off. Returns the mode if it is on afterwards.
    pub fn change_portal_mode(
        &self,
        change: PortalChange,
    ) -> Result<Option<PortalMode>, PortalError> {
        match change {
            PortalChange::Start(duration) => self.start_portal(duration)?,
            PortalChange::End => {
                if self.forward.end_portal_mode_if(|_| true) {
                    tracing::info!("{PORTAL_ENDED_MESSAGE}");
                    self.find_loops();
                }
            }
        }
        Ok(self.portal_mode())
    }

    pub(super) fn portal_mode(&self) -> Option<PortalMode> {
        let (resolvers, until) = self.forward.portal_mode_status()?;
        let time_left = until.since(clock::boot_clock_now());
        Some(PortalMode { resolvers: to_strings(&resolvers), time_left })
    }

    fn start_portal(&self, duration: Duration) -> Result<(), PortalError> {
        if duration.is_zero() || duration > PORTAL_DURATION_MAX {
            return Err(PortalError::Duration);
        }

        // This clock includes sleep, and cannot be set from the network.
        let until = clock::boot_clock_now() + duration;
        let routes = default_routes();
        self.forward.start_portal_mode(until).map_err(|reason| match reason {
            PortalUnavailable::NoResolver => PortalError::NoResolver,
            PortalUnavailable::NotNeeded => PortalError::NotNeeded,
        })?;
        tracing::warn!(
            seconds = duration.as_secs(),
            "portal mode is on: public names go to the network's resolver, unencrypted and unchecked"
        );

        self.dns_runtime.spawn(end_when_due(self.forward.clone(), until, routes));
        self.find_loops();
        Ok(())
    }
}

/// Ends the portal mode with this deadline. Returns early if it has ended or was extended.
async fn end_when_due(forward: Forward, until: Tick, routes: [Option<DefaultRoute>; 2]) {
    loop {
        let time_left = until.since(clock::boot_clock_now());
        if time_left.is_zero() {
            break;
        }

        sleep(time_left.min(PORTAL_CHECK_INTERVAL)).await;
        if forward.portal_mode_status().is_none_or(|(_, deadline)| deadline != until) {
            return;
        }
        if spawn_blocking(default_routes).await.ok() != Some(routes) {
            break;
        }
    }

    if forward.end_portal_mode_if(|deadline| deadline == until) {
        tracing::info!("{PORTAL_ENDED_MESSAGE}");
        forward.find_loops().await;
    }
}
