//! The firewall's rules from the registry, and its profiles from `INetFwPolicy2`. Every user may read both.

use std::env;

use windows_registry::LOCAL_MACHINE;

use super::PROFILES;
use crate::windows::{com, expanded};

/// The keys of the local rules, and of the rules of group policy.
const KEYS: [&str; 2] = [
    r"SYSTEM\CurrentControlSet\Services\SharedAccess\Parameters\FirewallPolicy\FirewallRules",
    r"SOFTWARE\Policies\Microsoft\WindowsFirewall\FirewallRules",
];

const POLICY_CLASS: u128 = 0xe2b3c97f_6ae1_41ac_817a_f6f92166d7dd;
const POLICY_INTERFACE: u128 = 0x98325047_c671_4174_8d81_defcd3f03186;
const GET_CURRENT_PROFILE_TYPES: usize = 7;
const GET_FIREWALL_ENABLED: usize = 8;

pub(super) fn rules() -> Vec<String> {
    let mut rules = Vec::new();
    for key in KEYS.iter().filter_map(|path| LOCAL_MACHINE.open(path).ok()) {
        let values = key.values().into_iter().flatten();
        rules.extend(values.filter_map(|(_, value)| String::try_from(value).ok()));
    }
    rules
}

/// The prompt writes a path in lower case, and the settings write it with variables.
pub(super) fn is_this_program(path: &str) -> bool {
    let paths = [expanded(path), env::current_exe().ok()];
    let [named, own] = paths.map(|path| Some(path?.to_string_lossy().to_lowercase()));
    named.is_some() && named == own
}

#[expect(unsafe_code, reason = "calls methods of a COM object")]
pub(super) fn active_profiles() -> Option<i32> {
    let read = |policy: &com::ComObject| {
        let mut active = 0_i32;
        // SAFETY: the method writes one `long`.
        unsafe { policy.call1(GET_CURRENT_PROFILE_TYPES, &raw mut active) }?;
        for (_, profile) in PROFILES {
            let mut is_on = 0_i16;
            // SAFETY: the method takes one profile, and writes one `VARIANT_BOOL`.
            unsafe { policy.call2(GET_FIREWALL_ENABLED, profile, &raw mut is_on) }?;
            if is_on == 0 {
                active &= !profile;
            }
        }
        Ok(active)
    };
    com::with_object(POLICY_CLASS, POLICY_INTERFACE, read).ok()
}
