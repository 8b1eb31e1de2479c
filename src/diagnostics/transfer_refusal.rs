//! Why a zone transfer is refused.

use djdns_base::util::message::{Message, display_message, message, step};
use serde::{Deserialize, Serialize};

use crate::limits::TRANSFERS_MAX;

/// Why a request for a page or its SOA is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    NotAllowed,
    Unsigned { key: String, algorithm: String },
    OtherSecret(String),
    UnknownKey { came: String, key: String },
    OtherAlgorithm { came: String, key: String, algorithm: String },
    OtherTime(i64),
    Shortened,
    Malformed,
    NoPage,
    Busy,
}

/// A TSIG key, as messages name it.
pub struct KeyDescription {
    pub name: String,
    pub algorithm: String,
}

impl Refusal {
    /// Names of the refusals in metrics.
    #[doc(hidden)]
    pub const WORDS: [&str; 10] = [
        "not-allowed",
        "unsigned",
        "other-secret",
        "unknown-key",
        "other-algorithm",
        "other-time",
        "shortened",
        "malformed",
        "no-page",
        "busy",
    ];

    /// Index into [`Refusal::WORDS`].
    #[doc(hidden)]
    pub fn index(&self) -> usize {
        match self {
            Refusal::NotAllowed => 0,
            Refusal::Unsigned { .. } => 1,
            Refusal::OtherSecret(_) => 2,
            Refusal::UnknownKey { .. } => 3,
            Refusal::OtherAlgorithm { .. } => 4,
            Refusal::OtherTime(_) => 5,
            Refusal::Shortened => 6,
            Refusal::Malformed => 7,
            Refusal::NoPage => 8,
            Refusal::Busy => 9,
        }
    }

    /// The refusal of a request without a signature, which names the expected key.
    pub fn unsigned(key: KeyDescription) -> Refusal {
        Refusal::Unsigned { key: key.name, algorithm: key.algorithm }
    }

    #[doc(hidden)]
    pub fn message(&self) -> Message {
        use Refusal::*;
        let message = match self {
            NotAllowed => message!("its address is not in `allow` of [transfer]"),
            Unsigned { key, algorithm } => message!("its request has no TSIG signature")
                .step(format!("Use the key {key} ({algorithm})")),
            OtherSecret(key) => message!("its secret for the key {key} differs (BADSIG)")
                .step("Both servers need the secret from `secret-file`"),
            UnknownKey { came, key } => {
                message!("it signed with the unknown key {came} (BADKEY)"; "The key of [transfer] is {key}")
            }
            OtherAlgorithm { came, key, algorithm } => {
                message!("it signed with {came}, but the key {key} is for {algorithm} (BADKEY)")
                    .step("Set the same algorithm on both sides")
            }
            OtherTime(seconds) => message!(
                "its clock is {} s {} this machine's clock (BADTIME)",
                seconds.unsigned_abs(),
                if *seconds < 0 { "behind" } else { "ahead of" }
            )
            .step("Correct the clock that is wrong"),
            Shortened => message!("its MAC is truncated (BADTRUNC)")
                .step("Configure it to send the full MAC"),
            Malformed => message!("its request or signature is malformed (FORMERR)"),
            NoPage => message!(
                "no page of that name is stored here, or `pages` in [transfer] leaves it out"
            )
            .step(step!("See "["djdns page list"])),
            Busy => {
                message!("{TRANSFERS_MAX} transfers are running, which is the limit"; "The client must retry later")
            }
        };
        message.joined(". ")
    }
}

display_message!(Refusal);
