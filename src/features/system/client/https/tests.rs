//! Tests on temporary directories with the files of real machines.

use std::assert_matches;
use std::fs;

use djdns_client::Options;
use serde_json::{Value, json};

use super::*;
use crate::client::{
    filesystem_root,
    https::{plan_https_enable, plan_system_https, system_https, system_https_off},
    system_disable,
    tests::{machine, picture, text},
};

const ADMINISTRATORS: &str = "{ \"policies\":{\"DisableTelemetry\":true,\n\"Certificates\":{\"Install\":[\"/etc/work.crt\"]}}}";
const CHROMIUM: &str = "/etc/chromium/policies/managed/djdns.json";

/// A machine with a store, a data directory, and these files.
struct Fixture {
    dir: tempfile::TempDir,
    client: Client,
    options: SystemOptions,
}

impl Fixture {
    fn with(files: &[(&str, &str)]) -> Fixture {
        let base = [("/usr/local/share/ca-certificates/other.crt", ""), ("/data/pages/x", "")];
        let dir = machine(&[&base[..], files].concat());
        let client =
            Client::new(crate::TEST_FEATURES, Options::default().data_dir(dir.path().join("data")));
        let options =
            SystemOptions { root: Some(dir.path().to_owned()), ..SystemOptions::default() };
        Fixture { dir, client, options }
    }

    fn on(&self, label: &str) -> Result<SystemChange> {
        system_https(&self.client, &https_options(label), &self.options)
    }

    fn off(&self, labels: &[&str]) -> Result<SystemChange> {
        let labels: Vec<Name> = labels.iter().map(|label| Name::parse(label).unwrap()).collect();
        system_https_off(&self.client, &labels, &self.options)
    }

    fn json(&self, path: &str) -> Value {
        serde_json::from_str(&text(self.dir.path(), path)).unwrap()
    }

    fn write(&self, path: &str, text: &str) {
        fs::write(filesystem_root(&self.options).real_path(path), text).unwrap();
    }
}

fn https_options(label: &str) -> HttpsOptions {
    HttpsOptions { labels: vec![Name::parse(label).unwrap()], address: None }
}

/// W3 accepts: a root for each label that was asked for; undoing restores every file and removes the keys.
#[test]
fn labels_are_added_and_removed_one_by_one() {
    let fixture = Fixture::with(&[(FIREFOX_POLICIES, ADMINISTRATORS)]);
    let path = fixture.dir.path();
    let before = picture(path);
    fixture.on("OurClub").unwrap();
    let one = picture(path);
    assert_matches!(fixture.on("ourclub"), Ok(SystemChange::HttpsEnabled { already: true, .. }));
    let secret: Vec<&String> = one.values().filter(|file| file.contains("PRIVATE KEY")).collect();
    assert_matches!(secret[..], [key] if key.starts_with("100600 "), "one key, the intermediate's");
    fixture.on("choir").unwrap();
    assert_eq!(fixture.json(CHROMIUM)["CACertificates"].as_array().unwrap().len(), 2);
    let ours = |label| format!("/etc/firefox/policies/djdns-{label}.crt");
    let install = json!({ "Install": ["/etc/work.crt", ours("choir"), ours("ourclub")] });
    let merged = json!({ "policies": { "DisableTelemetry": true, "Certificates": install } });
    assert_eq!(fixture.json(FIREFOX_POLICIES), merged);
    fixture.off(&["choir"]).unwrap();
    assert_eq!(picture(path), one);
    system_disable(&fixture.client, &fixture.options).unwrap();
    assert_eq!(picture(path), before);
    assert_eq!(fixture.off(&[]).unwrap(), SystemChange::HttpsDisabled { labels: Vec::new() });
}

#[test]
fn a_dry_run_shows_every_file_and_no_key() {
    let fixture = Fixture::with(&[]);
    let before = picture(fixture.dir.path());
    let plan =
        plan_system_https(&fixture.client, &https_options("ourclub"), &fixture.options).unwrap();
    assert_eq!(picture(fixture.dir.path()), before);
    assert!(!plan.to_string().contains("PRIVATE KEY"));
    fixture.on("ourclub").unwrap();
    let mut written = picture(fixture.dir.path());
    written.retain(|path, what| {
        !before.contains_key(path) && what != "directory" && !path.ends_with(HTTPS_RECORD)
    });
    assert_eq!(written.len(), plan.files.len(), "{written:#?}");
}

#[test]
fn later_edits_of_firefox_policies_stay() {
    let default = "/usr/lib/firefox-esr/distribution/policies.json";
    let fixture = Fixture::with(&[(default, r#"{"policies":{"DisableAppUpdate":true}}"#)]);
    fixture.on("ourclub").unwrap();
    let mut policies = fixture.json(FIREFOX_POLICIES);
    assert_eq!(policies["policies"]["DisableAppUpdate"], true, "the new file hides the default");
    policies["policies"]["DisablePocket"] = true.into();
    fixture.write(FIREFOX_POLICIES, &policies.to_string());
    fixture.off(&[]).unwrap();
    let kept = json!({ "policies": { "DisableAppUpdate": true, "DisablePocket": true } });
    assert_eq!(fixture.json(FIREFOX_POLICIES), kept);
}

#[test]
fn roots_and_names_in_firefox_are_undone_alone() {
    for names_come_first in [true, false] {
        let fixture = Fixture::with(&[("/usr/bin/firefox", "")]);
        let root = filesystem_root(&fixture.options);
        let before = picture(fixture.dir.path());
        let add_names = || firefox::enable(&root, &["ourclub".to_owned()], true).unwrap();
        let has = |policy: &str| fixture.json(FIREFOX_POLICIES)["policies"].get(policy).is_some();

        if names_come_first {
            add_names();
        }
        fixture.on("ourclub").unwrap();
        add_names();
        assert!(has("Certificates") && has("DNSOverHTTPS"));
        let (https, _) = read_https_status(&root).unwrap().unwrap();
        assert!(https.changes.iter().all(|file| file.state == FileState::AsWritten));

        fixture.off(&[]).unwrap();
        assert!(!has("Certificates") && has("DNSOverHTTPS"));
        system_disable(&fixture.client, &fixture.options).unwrap();
        assert_eq!(picture(fixture.dir.path()), before);
    }
}

#[test]
fn other_chromium_policies_are_not_overridden() {
    let fixture =
        Fixture::with(&[("/etc/chromium/policies/managed/a.json", r#"{"CACertificates":[]}"#)]);
    fixture.on("ourclub").unwrap();
    let policy = fixture.json(CHROMIUM);
    assert!(policy.get("CACertificates").is_none());
    assert!(policy["CACertificatesWithConstraints"][0]["certificate"].is_string());
}

#[test]
fn bad_input_changes_nothing() {
    let fixture = Fixture::with(&[(FIREFOX_POLICIES, r#"{"policies":[]}"#)]);
    let before = picture(fixture.dir.path());
    let check = |https: HttpsOptions, why: &str| {
        let error =
            system_https(&fixture.client, &https, &fixture.options).unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
        assert_eq!(picture(fixture.dir.path()), before);
    };
    check(https_options("com"), "top-level domain of the public DNS");
    check(https_options("www.ourclub"), "give `ourclub`");
    check(https_options("."), "all names");
    check(https_options("ourclub"), "the policies of Firefox cannot be read");
    let near = [[127, 0, 0, 2], [169, 254, 0, 1], [192, 168, 1, 1], [100, 64, 0, 1]];
    for address in near.into_iter().chain([[0, 0, 0, 0], [224, 0, 0, 1]]) {
        check(
            HttpsOptions { address: Some(address.into()), ..https_options("ourclub") },
            "cannot be",
        );
    }
}

#[test]
fn an_edited_file_needs_force() {
    let mut fixture = Fixture::with(&[]);
    let before = picture(fixture.dir.path());
    fixture.on("ourclub").unwrap();
    fixture.write(CHROMIUM, "{}");
    assert!(fixture.off(&[]).unwrap_err().to_string().contains("djdns.json was edited since"));
    fixture.options.force = true;
    fixture.off(&[]).unwrap();
    assert_eq!(picture(fixture.dir.path()), before);
}

#[test]
fn an_interrupted_change_is_finished_or_undone() {
    for steps in 0.. {
        let fixture = Fixture::with(&[(FIREFOX_POLICIES, ADMINISTRATORS)]);
        let root = filesystem_root(&fixture.options);
        let before = picture(fixture.dir.path());
        let (_, on) =
            plan_https_enable(&fixture.client, &root, &https_options("ourclub"), &fixture.options)
                .unwrap();
        root.fuse.set(Some(steps));
        let is_finished = on.apply(&root, &mut |_| Vec::new()).is_ok();
        if steps % 2 == 0 {
            fixture.on("ourclub").unwrap();
            let (https, advice) =
                read_https_status(&filesystem_root(&fixture.options)).unwrap().unwrap();
            let is_whole = https.changes.iter().all(|file| file.state == FileState::AsWritten);
            assert!(is_whole && advice.is_empty(), "{steps}: {https:?} {advice:?}");
            let (_, off, _) = plan_https_off(&root, &[], &fixture.options).unwrap().unwrap();
            root.fuse.set(Some(steps));
            let _ = off.apply(&root, &mut |_| Vec::new());
        }
        fixture.off(&[]).unwrap();
        assert_eq!(picture(fixture.dir.path()), before, "{steps}");
        if is_finished {
            break;
        }
    }
}
