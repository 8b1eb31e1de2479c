//! The sentences about DNSSEC validation.

use djdns_base::util::{
    message::{Message, message},
    plural::to_strings,
};
use djdns_page::name::Name;

use crate::lookup::DnssecVerdict;

/// The verdict on a name, and then a line for each zone on the way.
pub(super) fn describe_validation_chain(
    verdict: &DnssecVerdict,
    zones: &[(Name, Vec<u16>)],
    spell: fn(&Name) -> String,
) -> String {
    let verdict = match verdict {
        DnssecVerdict::Secure => "secure, so the answer has the AD flag".to_owned(),
        DnssecVerdict::Insecure => "insecure, so the answer has no AD flag".to_owned(),
        DnssecVerdict::Ruled => {
            "not validated, because a rule names the resolvers of this name".to_owned()
        }
        DnssecVerdict::Exempt => "not validated, because of `dnssec-exempt`".to_owned(),
        DnssecVerdict::Private => "not validated, because the name is private".to_owned(),
        DnssecVerdict::Bogus { cause } => format!("bogus, so the answer is SERVFAIL: {cause}"),
        DnssecVerdict::Unanswered => {
            "not validated, because the upstream resolvers fail or block the query".to_owned()
        }
    };
    let link = |(n, (zone, keys)): (usize, &(Name, Vec<u16>))| {
        let tags = to_strings(keys).join(", ");
        let is_root = zone.is_root();
        let zone = spell(zone);
        match n.checked_sub(1).map(|above| spell(&zones[above].0)) {
            None if keys.is_empty() => {
                format!("\n{zone} counts as unsigned: its keys are not supported")
            }
            None if !is_root => {
                format!("\n{zone} has the keys {tags}, verified by its trust anchor")
            }
            None => format!("\nthe root zone has the keys {tags}, verified by the trust anchor"),
            Some(above) if keys.is_empty() => format!("\n{zone} is unsigned, as proved by {above}"),
            Some(above) => {
                format!("\n{zone} has the keys {tags}, verified by a DS record in {above}")
            }
        }
    };
    format!("DNSSEC: {verdict}{}", zones.iter().enumerate().map(link).collect::<String>())
}

pub(super) fn describe_stripped_signatures(upstream: &str, source: &str) -> Message {
    message!("{upstream} strips DNSSEC signatures, so its answers cannot be validated").step(
        format!(
            "Name another resolver in `upstreams` (now from {source}), or set `dnssec = false`"
        ),
    )
}

pub(super) fn describe_root_failure(cause: &str, is_of_dates: bool) -> Message {
    let check = if is_of_dates {
        "Check this machine's clock. Names of time servers still resolve"
    } else {
        "Check `trust-anchor-file` and the upstream resolvers, or update djdns"
    };
    message!("public names do not resolve, because DNSSEC validation fails: {cause}").step(check)
}
