//! The settings of `[peers]` that limit what this node relays for other nodes (N11).

use djdns_base::wire::RelayLimits;
use djdns_beacon::limits::{
    RELAY_PAIR_RATE, RELAY_RATE, RELAY_STRANGER_DAILY_BYTES, RELAY_STRANGER_PAIR_RATE,
    RELAY_STRANGER_RATE,
};

use super::{peers::Peers, size::Size};

impl Peers {
    /// Each limit: its name, its value, and whether it is written.
    pub fn relay_limit_values(&self) -> [(&'static str, u64, bool); 5] {
        let row = |name, set: Option<Size>, default| {
            (name, set.map_or(default, |size| size.0), set.is_some())
        };
        [
            row("relay-rate", self.relay_rate, RELAY_RATE),
            row("relay-pair-rate", self.relay_pair_rate, RELAY_PAIR_RATE),
            row("relay-stranger-rate", self.relay_stranger_rate, RELAY_STRANGER_RATE),
            row(
                "relay-stranger-pair-rate",
                self.relay_stranger_pair_rate,
                RELAY_STRANGER_PAIR_RATE,
            ),
            row("relay-stranger-daily", self.relay_stranger_daily, RELAY_STRANGER_DAILY_BYTES),
        ]
    }

    /// The limits; `None` if relaying is off.
    pub fn relay_limits(&self) -> Option<RelayLimits> {
        let [rate, pair_rate, stranger_rate, stranger_pair_rate, stranger_daily] =
            self.relay_limit_values().map(|(_, bytes, _)| bytes);
        let limits =
            RelayLimits { rate, pair_rate, stranger_rate, stranger_pair_rate, stranger_daily };
        self.relay.unwrap_or(true).then_some(limits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Config, EXAMPLE};

    #[test]
    fn relaying_is_limited_or_turned_off() {
        let limits = |text: &str| Config::parse(text).unwrap().peers.relay_limits();
        let default = limits("").unwrap();
        assert_eq!(limits(EXAMPLE), Some(default));
        assert_eq!(limits("[peers]\nrelay = false"), None);
        let set =
            limits("[peers]\nlan = false\nrelay-rate = \"none\"\nrelay-stranger-daily = \"1K\"");
        assert_eq!(set, Some(RelayLimits { rate: 0, stranger_daily: 1024, ..default }));
    }

    #[test]
    fn wrong_settings_are_refused_with_their_line() {
        let check = |setting: &str, expect: &str| {
            let (line, message) = Config::parse(&format!("[peers]\n{setting}\n")).unwrap_err();
            assert!(line == 2 && message.contains(expect), "{setting}: line {line}: {message}");
        };
        check("relay = \"off\"", "true");
        check("relay-rate = \"fast\"", "is not a size");
        check("relay-rate = \"0\"", "or `none`");
        check("relay-rat = \"1M\"", "relay-rate");
    }
}
