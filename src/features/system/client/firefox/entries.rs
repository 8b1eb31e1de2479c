//! The entries of Firefox's policies that make page names work, as changes of JSON. Reads and writes nothing.

use djdns_base::util::sort::CompactSort;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// Followed by a domain, this preference makes the address bar open the names below it, instead of searching for them.
const KNOWN_SUFFIX_PREF_PREFIX: &str = "browser.fixup.domainsuffixwhitelist.";

/// The policy `ExcludedDomains` only sets a default, which a user's own list of exceptions replaces. This list applies anyway.
const DOH_EXCLUDED_PREF: &str = "network.trr.builtin-excluded-domains";
const DOH_EXCLUDED_PREF_DEFAULT: &str = "localhost,local";

/// The entries that djdns has added. The administrator's equal entries are not among them, so they stay after a removal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AddedPolicyEntries {
    /// Items of `DNSOverHTTPS.ExcludedDomains`.
    excluded: Vec<String>,
    /// Keys of `Preferences`.
    preferences: Vec<String>,
}

impl AddedPolicyEntries {
    /// Adds the missing entries for these domains to a policy file, and returns them. `None` if the file has another form.
    pub(crate) fn add_missing(file: &mut Value, domains: &[String]) -> Option<AddedPolicyEntries> {
        let mut added = AddedPolicyEntries::default();
        let policies = get_or_create_section(file.as_object_mut()?, "policies")?;

        let excluded = get_or_create_section(policies, "DNSOverHTTPS")?.entry("ExcludedDomains");
        let excluded = excluded.or_insert(json!([])).as_array_mut()?;
        for domain in domains {
            if !excluded.contains(&json!(domain)) {
                excluded.push(json!(domain));
                added.excluded.push(domain.clone());
            }
        }

        let always_excluded = format!("{DOH_EXCLUDED_PREF_DEFAULT},{}", domains.join(","));
        let mut wanted = vec![(DOH_EXCLUDED_PREF.to_owned(), json!(always_excluded))];
        wanted.extend(
            domains
                .iter()
                .map(|domain| (format!("{KNOWN_SUFFIX_PREF_PREFIX}{domain}"), json!(true))),
        );

        let preferences = get_or_create_section(policies, "Preferences")?;
        for (key, value) in wanted {
            if !preferences.contains_key(&key) {
                preferences.insert(key.clone(), json!({ "Value": value, "Status": "default" }));
                added.preferences.push(key);
            }
        }
        Some(added)
    }

    /// A policy file without these entries. It also loses the sections for them that are empty.
    pub(crate) fn remove_from(&self, mut file: Value) -> Value {
        if let Some(Value::Array(excluded)) =
            file.pointer_mut("/policies/DNSOverHTTPS/ExcludedDomains")
        {
            excluded.retain(|item| !self.excluded.iter().any(|domain| item == domain));
        }
        if let Some(Value::Object(preferences)) = file.pointer_mut("/policies/Preferences") {
            preferences.retain(|key, _| !self.preferences.contains(key));
        }

        for (parent, key) in [
            ("/policies/DNSOverHTTPS", "ExcludedDomains"),
            ("/policies", "DNSOverHTTPS"),
            ("/policies", "Preferences"),
        ] {
            if let Some(Value::Object(parent)) = file.pointer_mut(parent)
                && parent.get(key).is_some_and(|value| *value == json!([]) || *value == json!({}))
            {
                parent.remove(key);
            }
        }
        file
    }

    /// The entries of both.
    pub(crate) fn union(&self, other: &AddedPolicyEntries) -> AddedPolicyEntries {
        let both = |first: &[String], second: &[String]| {
            let mut all = [first, second].concat();
            all.sort_compact();
            all.dedup();
            all
        };
        AddedPolicyEntries {
            excluded: both(&self.excluded, &other.excluded),
            preferences: both(&self.preferences, &other.preferences),
        }
    }
}

/// The object at a key, which is created if it is missing.
fn get_or_create_section<'a>(
    parent: &'a mut Map<String, Value>,
    key: &str,
) -> Option<&'a mut Map<String, Value>> {
    parent.entry(key).or_insert(json!({})).as_object_mut()
}
