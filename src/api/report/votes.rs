//! Voting power, and the delegates of an absent voter.

use djdns_base::key::PublicKey;
use djdns_governance::limits::POWER_UNITS;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};

/// Voting power in millionths. JSON has it as a number of whole powers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, schemars::JsonSchema)]
#[schemars(with = "f64", description = "Vote power. Lent power can have a fraction.")]
pub struct Power(pub u128);

/// An absent participant and the delegates of its ballot power, with their shares in basis points (G6).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Away {
    pub participant: PublicKey,
    pub to: Vec<(PublicKey, u16)>,
}

impl Serialize for Power {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return self.0.serialize(serializer);
        }
        match u64::try_from(self.0 / POWER_UNITS) {
            Ok(whole) if self.0.is_multiple_of(POWER_UNITS) => serializer.serialize_u64(whole),
            _ => serializer.serialize_f64(self.0 as f64 / POWER_UNITS as f64),
        }
    }
}

impl<'de> Deserialize<'de> for Power {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        u128::deserialize(deserializer).map(Power)
    }
}

impl std::fmt::Display for Power {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.0.is_multiple_of(POWER_UNITS) {
            return f.pad(&(self.0 / POWER_UNITS).to_string());
        }
        f.pad(&format!("{:.2}", self.0 as f64 / POWER_UNITS as f64))
    }
}
