//! Finds the rule of Windows Firewall that keeps peers from this program. Other systems have no such rules.
//!
//! Windows adds block rules when its prompt is cancelled, or is answered by a user who is not an administrator. It never asks
//! again, a block rule overrides every other rule, and the program gets no error.

#[cfg(windows)]
mod windows;

#[cfg(windows)]
use windows::{active_profiles, is_this_program, rules};

/// The profiles with their bits in `NET_FW_PROFILE_TYPE2`. Each network has one profile.
const PROFILES: [(&str, i32); 3] = [("Domain", 1), ("Private", 2), ("Public", 4)];
const ALL_PROFILES: i32 = 7;

/// The number of UDP, over which peers talk.
const UDP: &str = "17";

/// How the fields begin that limit a rule to some addresses, ports, interfaces or services.
const LIMITS: [&str; 8] = ["LA4", "LA6", "RA4", "RA6", "LPort", "RPort", "IF", "Svc"];

/// A rule that blocks all UDP of a program in one direction.
#[derive(Debug, PartialEq, Eq)]
pub struct BlockRule {
    pub name: String,
    pub is_outbound: bool,
    profiles: i32,
}

/// A rule that blocks this program on a network to which the machine is connected.
pub fn block_rule() -> Option<BlockRule> {
    find(&rules(), is_this_program, active_profiles)
}

/// `active` returns the profiles in use whose firewall is on. It is called only if a rule names the program.
fn find(
    rules: &[String],
    is_program: impl Fn(&str) -> bool,
    active: impl FnOnce() -> Option<i32>,
) -> Option<BlockRule> {
    let mut blocks = rules.iter().filter_map(|rule| parse(rule, &is_program)).peekable();
    blocks.peek()?;
    let active = active().unwrap_or(ALL_PROFILES);
    blocks.find(|rule| rule.profiles & active != 0)
}

/// Reads a rule as the registry has it (MS-GPFAS). A field that is left out matches everything.
fn parse(rule: &str, is_program: impl Fn(&str) -> bool) -> Option<BlockRule> {
    let fields = || rule.split('|').filter_map(|field| field.split_once('='));
    let value = |name: &str| fields().find(|(key, _)| *key == name).map(|(_, value)| value);
    let is = |name, wanted| value(name).is_some_and(|value| value.eq_ignore_ascii_case(wanted));
    let blocks = is("Action", "Block")
        && is("Active", "TRUE")
        && value("Protocol").is_none_or(|protocol| protocol == UDP)
        && !fields().any(|(key, _)| LIMITS.iter().any(|limit| key.starts_with(limit)))
        && value("App").is_some_and(is_program);
    let is_named = |profile: &str| fields().any(|field| field == ("Profile", profile));
    let named = PROFILES.iter().filter(|(profile, _)| is_named(profile)).map(|(_, bit)| bit);
    blocks.then(|| BlockRule {
        name: value("Name").unwrap_or_default().to_owned(),
        is_outbound: is("Dir", "Out"),
        profiles: value("Profile").map_or(ALL_PROFILES, |_| named.sum()),
    })
}

#[cfg(unix)]
fn rules() -> Vec<String> {
    Vec::new()
}

#[cfg(unix)]
fn is_this_program(_path: &str) -> bool {
    false
}

#[cfg(unix)]
fn active_profiles() -> Option<i32> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rule that a cancelled prompt leaves.
    const CANCELLED: &str = r"v2.10|Action=Block|Active=TRUE|Dir=In|Protocol=17|Profile=Public|App=C:\djdns.exe|Name=djdns.exe|Desc=djdns.exe|";

    fn found(rule: &str, active: Option<i32>) -> Option<BlockRule> {
        let allowed = CANCELLED.replace("Block", "Allow");
        find(&[allowed, rule.to_owned()], |path| path == r"C:\djdns.exe", || active)
    }

    #[test]
    fn a_block_rule_counts_on_its_networks() {
        let rule = BlockRule { name: "djdns.exe".to_owned(), is_outbound: false, profiles: 4 };
        assert_eq!(found(CANCELLED, Some(4 | 2)), Some(rule));
        assert!(found(CANCELLED, None).is_some());
        // A private network, and a firewall that is off.
        assert_eq!((found(CANCELLED, Some(2)), found(CANCELLED, Some(0))), (None, None));
        for fields in ["", "Profile=Public|Profile=Private|"] {
            let rule = CANCELLED.replace("Protocol=17|Profile=Public|", fields);
            assert!(found(&rule.replace("=In", "=Out"), Some(2)).unwrap().is_outbound, "{rule}");
        }
    }

    #[test]
    fn rules_that_let_peers_through_are_ignored() {
        for (field, other) in [
            ("Active=TRUE", "Active=FALSE"),
            ("Protocol=17", "Protocol=6"),
            ("Protocol=17", "Protocol=17|LPort=5353"),
            ("Protocol=17", "RA4=10.0.0.0/255.0.0.0"),
            (r"App=C:\djdns.exe", r"App=C:\other.exe"),
            (r"App=C:\djdns.exe|", ""),
            (CANCELLED, "|=|Action"),
        ] {
            assert_eq!(found(&CANCELLED.replace(field, other), None), None, "{other}");
        }
    }
}
