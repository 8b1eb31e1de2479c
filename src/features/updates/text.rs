//! The sentences of refused updates and secrets.

use std::fmt::{self, Display, Formatter};

use djdns_api::text::{display_domain, shell_word::shell_quote};
use djdns_base::util::message::{Message, message, step, to_message};

use super::{UpdateRefusal, UpdateRejection, api::SecretError, limits::CREDENTIALS_MAX};

impl Display for UpdateRefusal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use UpdateRefusal::*;
        f.write_str(&match self {
            Malformed(why) => format!("the update is malformed: {why}"),
            NoSuchZone(zone) => format!("{zone} is not a page on this node"),
            NotServed(zone) => format!(
                "{zone} does not lead to the page of this secret: the claim is not granted, or was taken back"
            ),
            NotInZone { name, zone } => format!("{name} is not in the zone {zone}"),
            ChangesByVote(zone) => format!(
                "{zone} changes only by vote: this node has no name key that is its only participant"
            ),
            OutsideGrant { name, granted } => {
                format!("the secret is for {granted} and the names below it, not for {name}")
            }
            TypeNotGranted(rtype) => format!("the secret does not allow {rtype} records"),
            Revoked => "the secret was revoked, or its name was released".into(),
            InSubpage(name) => format!("{name} is in a subpage, which has its own participants"),
            FollowsMachine(name) => format!(
                "{name} follows this machine's addresses. To update it yourself: `djdns name follow {} --stop`",
                shell_quote(name)
            ),
            NameMissing(name) => format!("prerequisite failed: {name} has no records"),
            NameInUse(name) => format!("prerequisite failed: {name} has records"),
            SetMissing(name, rtype) => format!(
                "prerequisite failed: the {rtype} records of {name} are missing or different"
            ),
            SetInUse(name, rtype) => format!("prerequisite failed: {name} has {rtype} records"),
            Entry(owner, why) => format!("`{owner}` cannot have these records: {why}"),
            TooManyNames { names, max } => {
                format!("the update changes {names} names. The limit of this page is {max}")
            }
            Busy => "too many updates are waiting: try again".into(),
            SealedElsewhere(zone) => format!("another node seals {zone}: see `djdns name list`"),
            SecretsLost => {
                "the secrets are lost, so no password can be checked. See `djdns status`".into()
            }
            SecretClosed => "the secret is closed since a restore. Open it with `djdns repair --reopen`".into(),
            Failed(why) => why.clone(),
        })
    }
}

impl Display for UpdateRejection {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use UpdateRejection::*;
        f.write_str(&match self {
            NotAllowed => "the client's address is not in the server's `allow` setting".into(),
            Unsigned => {
                "an update needs a TSIG signature. `djdns name secret` creates a key".into()
            }
            Malformed => "the message or its TSIG record is malformed".into(),
            EdnsVersion => "only EDNS version 0 is supported".into(),
            Class => "only class IN is served".into(),
            UnknownKey(key) => format!("the TSIG key {key} is unknown or was revoked (BADKEY)"),
            Algorithm(name) => {
                format!("the TSIG algorithm {name} is not supported (BADKEY). Use hmac-sha256")
            }
            WrongSecret(key) => {
                format!("the signature does not match the secret of the key {key} (BADSIG)")
            }
            Clock(seconds) => format!(
                "the signature's time is {} s {} the server's clock (BADTIME). Correct the clock that is wrong",
                seconds.unsigned_abs(),
                if *seconds < 0 { "behind" } else { "ahead of" }
            ),
            TruncatedMac => "the MAC is truncated (BADTRUNC). Send the full MAC".into(),
            Replayed => {
                "the update is a replay, or is older than another update with this key (BADTIME). \
                 Sign it again".into()
            }
            TransferKey => {
                "the transfer key cannot sign updates. `djdns name secret` creates a key that can".into()
            }
            Update(refusal) => refusal.to_string(),
        })
    }
}

to_message!(SecretError);

impl SecretError {
    pub(crate) fn message(&self) -> Message {
        match self {
            SecretError::NotClaimed { name } => {
                message!("this machine has not claimed {}", display_domain(name))
                    .cause("Other names change only by vote")
                    .step(
                        step!("Claim the name first: " ["djdns name claim {}", shell_quote(name)]),
                    )
                    .joined(". ")
            }
            SecretError::TooMany => {
                message!("this node has {CREDENTIALS_MAX} secrets, which is the limit").step(step!(
                    ["djdns name secrets"]
                    " lists them, and "
                    ["djdns name revoke ID"]
                    " removes a secret"
                ))
            }
            SecretError::Unknown { id } => message!("there is no secret with the id `{id}`")
                .step(step!(["djdns name secrets"] " lists the ids")),
            SecretError::FileDamaged => {
                message!("the file `update-secrets` is damaged, so all dynamic updates are refused")
                    .step(step!("Take the file from a backup that was made with "["--keys"]))
                    .step(step!("Or remove it, and run " ["djdns name secret"] " again"))
                    .joined(". ")
            }
        }
    }
}
