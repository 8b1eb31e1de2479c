//! Plans the files that make Chromium, Firefox and the system's store trust the roots (W3).

use djdns_base::util::message::message;
use djdns_client::{ClientError, Result};
use djdns_gateway::daemon::https::authority::LabelAuthority;
use serde_json::{Value, json};

use crate::client::{
    files::{FilesystemRoot, PathEntry},
    firefox,
    firefox::policies::{FIREFOX_POLICIES, build_replacement_file, effective_policies, read_text},
    plan::SetupPlan,
    record::RecordedFileChange,
};

/// The stores of Debian, Fedora, Arch and openSUSE: the directory of added roots, and the commands that apply an
/// addition and a removal. Without `--fresh`, Debian's command leaves broken links.
const SYSTEM_TRUST_STORES: [(&str, &str, &str); 4] = [
    (
        "/usr/local/share/ca-certificates",
        "update-ca-certificates",
        "update-ca-certificates --fresh",
    ),
    ("/etc/pki/ca-trust/source/anchors", "update-ca-trust", "update-ca-trust"),
    ("/etc/ca-certificates/trust-source/anchors", "update-ca-trust", "update-ca-trust"),
    ("/etc/pki/trust/anchors", "update-ca-certificates", "update-ca-certificates"),
];

/// Policy directories, each with a path that shows that its browser is installed. Chromium may be installed later.
const CHROMIUM_POLICY_DIRS: [(&str, &str); 2] = [
    ("/etc/chromium/policies/managed", "/"),
    ("/etc/opt/chrome/policies/managed", "/opt/google/chrome"),
];
const CHROMIUM_POLICY_FILE: &str = "djdns.json";

/// How the paths of the roots for Firefox begin. Firefox in a snap can read only below /etc/firefox.
const FIREFOX_ROOT_PATH_PREFIX: &str = "/etc/firefox/policies/djdns-";

/// Adds the roots to the system's store.
pub(crate) fn plan_system_store(
    root: &FilesystemRoot,
    authorities: &[LabelAuthority],
    plan: &mut SetupPlan,
) {
    let Some((dir, ..)) = SYSTEM_TRUST_STORES.iter().find(|(dir, ..)| root.exists(dir)) else {
        return plan.add_note(
            message!("this system has no known certificate store, so only browsers trust the root")
                .step("Install the package ca-certificates, then run this command again"),
        );
    };
    for authority in authorities {
        plan.add_file(&format!("{dir}/djdns-{}.crt", authority.label), authority.root_pem());
    }
}

/// The command that applies a change of this file, if the file is in the system's store.
pub(crate) fn store_refresh_command(path: &str, is_removal: bool) -> Option<&'static str> {
    let (_, add, remove) = SYSTEM_TRUST_STORES.iter().find(|(dir, ..)| path.starts_with(dir))?;
    Some(if is_removal { remove } else { add })
}

/// Adds the roots to the policies of Chromium and Chrome.
///
/// Chromium takes each policy from one file alone, so djdns uses a policy that no other file sets.
pub(crate) fn plan_chromium_policies(
    root: &FilesystemRoot,
    authorities: &[LabelAuthority],
    plan: &mut SetupPlan,
) {
    for (dir, _) in CHROMIUM_POLICY_DIRS.iter().filter(|(_, installed)| root.exists(installed)) {
        let others = root.list_dir(dir).into_iter().filter(|name| name != CHROMIUM_POLICY_FILE);
        let others: String =
            others.filter_map(|name| read_text(root, &format!("{dir}/{name}"))).collect();
        let is_free = |policy: &str| !others.contains(&format!("\"{policy}\""));
        let policy = if is_free("CACertificates") {
            json!({ "CACertificates": authorities.iter().map(|authority| &authority.root).collect::<Vec<_>>() })
        } else if is_free("CACertificatesWithConstraints") {
            let entry = |authority: &LabelAuthority| {
                let constraints = json!({ "permitted_dns_names": [authority.label] });
                json!({ "certificate": authority.root, "constraints": constraints })
            };
            let entries: Vec<Value> = authorities.iter().map(entry).collect();
            json!({ "CACertificatesWithConstraints": entries })
        } else {
            plan.add_note(
                message!("the browser with policies in {dir} will not trust the root")
                    .cause("Other files there set both policies for certificates, and djdns does not override them")
                    .step(format!(
                        "Add the root from {FIREFOX_ROOT_PATH_PREFIX}LABEL.crt to CACertificates yourself"
                    )),
            );
            continue;
        };
        plan.add_file(&format!("{dir}/{CHROMIUM_POLICY_FILE}"), format!("{policy:#}\n"));
    }
}

/// Adds the roots to the policies of Firefox. `base` is the policy file without djdns.
pub(crate) fn plan_firefox_policies(
    root: &FilesystemRoot,
    base: &PathEntry,
    authorities: &[LabelAuthority],
    plan: &mut SetupPlan,
) -> Result<()> {
    let unusable = || {
        ClientError::refused(
            message!("nothing was changed, because the policies of Firefox cannot be read")
                .cause(format!(
                    "{FIREFOX_POLICIES} is not JSON of the form {{\"policies\": {{…}}}}"
                ))
                .step("Correct or remove it")
                .joined(". "),
        )
    };
    let mut policies = effective_policies(root, base).ok_or_else(unusable)?;
    let list = certificate_install_list(&mut policies).ok_or_else(unusable)?;
    for authority in authorities {
        let path = format!("{FIREFOX_ROOT_PATH_PREFIX}{}.crt", authority.label);
        plan.add_file(&path, authority.root_pem());
        list.push(path.into());
    }
    plan.files.push((FIREFOX_POLICIES.to_owned(), build_replacement_file(base, &policies)));
    Ok(())
}

/// The policy file of Firefox without the entries of djdns. `change` is what djdns last did to it.
///
/// This is the earlier file, byte for byte, unless the policies were edited since. Then the edits stay.
pub(crate) fn firefox_policies_without_djdns(
    root: &FilesystemRoot,
    change: Option<&RecordedFileChange>,
) -> Result<PathEntry> {
    let now = firefox::read_without_page_entries(root)?;
    if let Some(change) = change.filter(|change| now.has_same_content(&change.after)) {
        return Ok(change.before.clone());
    }
    let Some(present) =
        effective_policies(root, &now).filter(|_| matches!(now, PathEntry::File { .. }))
    else {
        return Ok(now);
    };
    if !present.to_string().contains(FIREFOX_ROOT_PATH_PREFIX) {
        return Ok(now);
    }
    let rest = remove_djdns_roots(present);
    let is_unedited = |change: &&RecordedFileChange| {
        effective_policies(root, &change.before)
            .is_some_and(|before| remove_djdns_roots(before) == rest)
    };
    Ok(change
        .filter(is_unedited)
        .map_or_else(|| build_replacement_file(&now, &rest), |old| old.before.clone()))
}

/// The list `policies.Certificates.Install`, which is created if it is missing.
fn certificate_install_list(policies: &mut Value) -> Option<&mut Vec<Value>> {
    let policies = policies.as_object_mut()?.entry("policies").or_insert(json!({}));
    let certificates = policies.as_object_mut()?.entry("Certificates").or_insert(json!({}));
    certificates.as_object_mut()?.entry("Install").or_insert(json!([])).as_array_mut()
}

fn remove_djdns_roots(mut policies: Value) -> Value {
    let Some(list) = certificate_install_list(&mut policies) else { return policies };
    list.retain(|path| {
        !path.as_str().is_some_and(|path| path.starts_with(FIREFOX_ROOT_PATH_PREFIX))
    });
    for (parent, key, empty) in
        [("/policies/Certificates", "Install", json!([])), ("/policies", "Certificates", json!({}))]
    {
        if let Some(Value::Object(parent)) = policies.pointer_mut(parent)
            && parent.get(key) == Some(&empty)
        {
            parent.remove(key);
        }
    }
    policies
}
