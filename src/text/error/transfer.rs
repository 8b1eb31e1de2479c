//! Says why a secondary is refused, with a remedy for the operator.

use std::fmt::{self, Display, Formatter};

use crate::{dns::transfer::refusal::Refusal, limits::TRANSFERS_MAX};

impl Display for Refusal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use Refusal::*;
        match self {
            NotAllowed => write!(f, "its address is not in `allow` of [transfer]"),
            Unsigned { key, algorithm } => {
                write!(f, "its request has no TSIG signature. Use the key {key} ({algorithm})")
            }
            OtherSecret(key) => write!(
                f,
                "its secret for the key {key} differs (BADSIG). Both servers need the secret from `secret-file`"
            ),
            UnknownKey { came, key } => write!(
                f,
                "it signed with the unknown key {came} (BADKEY). The key of [transfer] is {key}"
            ),
            OtherAlgorithm { came, key, algorithm } => write!(
                f,
                "it signed with {came}, but the key {key} is for {algorithm} (BADKEY). Set the same algorithm on \
                 both sides"
            ),
            OtherTime(seconds) => write!(
                f,
                "its clock is {} s {} this machine's clock (BADTIME). Correct the clock that is wrong",
                seconds.unsigned_abs(),
                if *seconds < 0 { "behind" } else { "ahead of" }
            ),
            Shortened => {
                write!(f, "its MAC is truncated (BADTRUNC). Configure it to send the full MAC")
            }
            Malformed => write!(f, "its request or signature is malformed (FORMERR)"),
            NoPage => write!(
                f,
                "no page of that name is stored here, or `pages` in [transfer] leaves it out. See `djdns page list`"
            ),
            Busy => write!(
                f,
                "{TRANSFERS_MAX} transfers are running, which is the limit. The client must retry later"
            ),
        }
    }
}
