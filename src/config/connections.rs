//! The settings `udp` and `max-inbound` of `[peers]`.

use djdns_beacon::limits::PEERS_MAX;
use serde::Deserialize;

#[derive(Clone, Copy, Default)]
pub struct ConnectionSettings {
    pub udp: Option<bool>,
    pub max_inbound: Option<InboundLimit>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "i64")]
pub struct InboundLimit(usize);

impl TryFrom<i64> for InboundLimit {
    type Error = String;

    fn try_from(count: i64) -> Result<InboundLimit, String> {
        let valid = usize::try_from(count).ok().filter(|count| (1..=PEERS_MAX).contains(count));
        valid.map(InboundLimit).ok_or_else(|| {
            format!("`max-inbound` cannot be {count}. Write a number from 1 to {PEERS_MAX}")
        })
    }
}

impl ConnectionSettings {
    pub fn has_udp(self) -> bool {
        self.udp.unwrap_or(true)
    }

    pub fn inbound_limit(self) -> usize {
        self.max_inbound.map_or(PEERS_MAX, |places| places.0)
    }

    /// The names of the settings that differ. Both need a restart.
    pub fn changed_settings(
        self,
        before: ConnectionSettings,
    ) -> impl Iterator<Item = &'static str> {
        let udp = (self.has_udp() != before.has_udp()).then_some("peers.udp");
        udp.into_iter()
            .chain((self.inbound_limit() != before.inbound_limit()).then_some("peers.max-inbound"))
    }
}
