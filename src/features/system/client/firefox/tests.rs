//! Tests on temporary directories.

use std::fs;

use serde_json::{Value, json};

use super::{
    FIREFOX_POLICIES, FilesystemRoot, FirefoxPolicyUpdater, diagnose_policy_file, disable, enable,
    plan_disable, plan_enable,
};
use crate::client::tests::{machine, picture, text};

const FIREFOX: (&str, &str) = ("/usr/bin/firefox", "");
const ADMINISTRATORS: &str = r#"{ "policies": { "DisableTelemetry": true,
    "DNSOverHTTPS": { "Enabled": true, "ExcludedDomains": ["corp", "choir"] },
    "Preferences": { "browser.fixup.domainsuffixwhitelist.choir": false } } }"#;

fn domains(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

fn policies(dir: &tempfile::TempDir) -> Value {
    let file: Value = serde_json::from_str(&text(dir.path(), FIREFOX_POLICIES)).unwrap();
    file["policies"].clone()
}

#[test]
fn the_administrators_entries_stay() {
    let dir = machine(&[FIREFOX, (FIREFOX_POLICIES, ADMINISTRATORS), ("/var/lib/other", "")]);
    let root = FilesystemRoot::new(dir.path());
    let before = picture(dir.path());

    let wanted = domains(&["ourclub", "choir", "1.168.192.in-addr.arpa"]);
    let (_, planned) = plan_enable(&root, &wanted).unwrap();
    enable(&root, &wanted, true).unwrap();
    assert_eq!(planned.to_text(), text(dir.path(), FIREFOX_POLICIES));

    let written = policies(&dir);
    let excluded = ["corp", "choir", "djdns.alt", "ourclub"];
    assert_eq!(written["DNSOverHTTPS"], json!({ "Enabled": true, "ExcludedDomains": excluded }));
    assert_eq!(written["Preferences"]["browser.fixup.domainsuffixwhitelist.choir"], false);
    assert_eq!(
        written["Preferences"]["browser.fixup.domainsuffixwhitelist.ourclub"]["Value"],
        true
    );

    assert_eq!(plan_disable(&root).unwrap().1.to_text(), ADMINISTRATORS);
    disable(&root).unwrap();
    assert_eq!(picture(dir.path()), before);
}

#[test]
fn later_edits_stay_when_pages_change() {
    let dir = machine(&[FIREFOX]);
    let root = FilesystemRoot::new(dir.path());
    enable(&root, &domains(&["ourclub"]), true).unwrap();

    let mut edited = policies(&dir);
    edited["DisablePocket"] = true.into();
    fs::write(root.real_path(FIREFOX_POLICIES), json!({ "policies": edited }).to_string()).unwrap();
    FirefoxPolicyUpdater::default().update_if_needed(&root, domains(&["choir"]));
    assert_eq!(policies(&dir)["DNSOverHTTPS"]["ExcludedDomains"], json!(["choir", "djdns.alt"]));

    disable(&root).unwrap();
    assert_eq!(policies(&dir), json!({ "DisablePocket": true }));
}

#[test]
fn the_guard_waits_for_enable_and_for_firefox() {
    let dir = machine(&[FIREFOX]);
    let root = FilesystemRoot::new(dir.path());
    FirefoxPolicyUpdater::default().update_if_needed(&root, domains(&["ourclub"]));
    assert!(!root.exists(FIREFOX_POLICIES));

    fs::remove_file(root.real_path(FIREFOX.0)).unwrap();
    assert!(enable(&root, &domains(&["ourclub"]), true).unwrap().is_none());
    assert!(!root.exists("/etc/firefox"));

    fs::write(root.real_path(FIREFOX.0), "").unwrap();
    FirefoxPolicyUpdater::default().update_if_needed(&root, domains(&["ourclub"]));
    assert!(root.exists(FIREFOX_POLICIES));
}

#[test]
fn a_file_of_another_form_is_left_alone() {
    for broken in ["{", "[]", r#"{"policies":{"Preferences":[]}}"#] {
        let dir = machine(&[(FIREFOX_POLICIES, broken)]);
        let root = FilesystemRoot::new(dir.path());
        enable(&root, &domains(&["ourclub"]), true).unwrap();
        assert!(diagnose_policy_file(&root).is_some());
        assert_eq!(text(dir.path(), FIREFOX_POLICIES), broken);

        disable(&root).unwrap();
        assert_eq!(text(dir.path(), FIREFOX_POLICIES), broken);
    }
}

#[test]
fn an_interrupted_change_of_pages_is_undone() {
    for steps in 0.. {
        let dir = machine(&[FIREFOX, ("/etc/other", ""), ("/var/lib/other", "")]);
        let root = FilesystemRoot::new(dir.path());
        let before = picture(dir.path());
        enable(&root, &domains(&["ourclub"]), true).unwrap();

        root.fuse.set(Some(steps));
        let is_finished = enable(&root, &domains(&["choir"]), true).is_ok();
        root.fuse.set(None);

        disable(&root).unwrap();
        assert_eq!(picture(dir.path()), before, "{steps}");
        if is_finished {
            break;
        }
    }
}
