//! The table's keys and values in the registry.

use std::io;

use windows_registry::{Key, LOCAL_MACHINE};

use super::NrptRule;

const TABLE: &str = r"SYSTEM\CurrentControlSet\Services\Dnscache\Parameters\DnsPolicyConfig";
const POLICY_TABLE: &str = r"SOFTWARE\Policies\Microsoft\Windows NT\DNSClient\DnsPolicyConfig";

/// The bit of `ConfigOptions` that turns on `GenericDNSServers`.
const USES_SERVERS: u32 = 8;
/// `ERROR_FILE_NOT_FOUND` as an `HRESULT`.
const NOT_FOUND: i32 = 0x8007_0002_u32.cast_signed();

/// Whether the key of the local rules exists.
pub fn exists() -> bool {
    !matches!(open(TABLE), Ok(None))
}

/// Whether group policy has a table. Windows then ignores the local rules, even if that table is empty.
pub fn is_overridden() -> bool {
    !matches!(open(POLICY_TABLE), Ok(None))
}

/// All local rules. A value that is missing or cannot be read is empty.
pub fn rules() -> io::Result<Vec<NrptRule>> {
    let Some(table) = open(TABLE)? else { return Ok(Vec::new()) };
    let read = |key: String| {
        let rule = table.open(&key).ok();
        let namespaces = rule.as_ref().and_then(|rule| rule.get_multi_string("Name").ok());
        let servers = rule.as_ref().and_then(|rule| rule.get_string("GenericDNSServers").ok());
        let namespaces = namespaces.unwrap_or_default();
        NrptRule { key, namespaces, servers: servers.unwrap_or_default() }
    };
    let rules = table.keys()?.map(read).collect();
    Ok(rules)
}

/// Creates or replaces a rule. Its key is volatile, so no rule outlives a restart of the machine.
pub fn write(rule: &NrptRule) -> io::Result<()> {
    let table = LOCAL_MACHINE.create(TABLE)?;
    let key = table.options().read().write().create().volatile().open(&rule.key)?;
    let namespaces: Vec<&str> = rule.namespaces.iter().map(String::as_str).collect();
    key.set_u32("Version", 1)?;
    key.set_string("Comment", "Written by djdns. `djdns system disable` removes it.")?;
    key.set_u32("ConfigOptions", USES_SERVERS)?;
    key.set_string("GenericDNSServers", &rule.servers)?;
    Ok(key.set_multi_string("Name", &namespaces)?)
}

pub fn remove(key: &str) -> io::Result<()> {
    remove_key(&format!(r"{TABLE}\{key}"))
}

/// Removes the key of the local rules, if it has no rules and no values.
pub fn remove_if_empty() -> io::Result<()> {
    let Some(table) = open(TABLE)? else { return Ok(()) };
    let is_empty = table.keys()?.next().is_none() && table.values()?.next().is_none();
    drop(table);
    if is_empty { remove_key(TABLE) } else { Ok(()) }
}

fn open(path: &str) -> io::Result<Option<Key>> {
    match LOCAL_MACHINE.open(path) {
        Err(error) if error.code().0 == NOT_FOUND => Ok(None),
        opened => Ok(Some(opened?)),
    }
}

fn remove_key(path: &str) -> io::Result<()> {
    match LOCAL_MACHINE.remove_tree(path) {
        Err(error) if error.code().0 == NOT_FOUND => Ok(()),
        removed => Ok(removed?),
    }
}
