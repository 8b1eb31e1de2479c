//! The actions on a directory with the files of macOS.

use std::assert_matches;
use std::{collections::BTreeMap, fs};

use djdns_client::Options;

use super::{plan::DaemonRunConfig, *};
use crate::{
    api::SystemState,
    client::{
        system_disable, system_enable, system_pause, system_status, system_update,
        windows_or_macos_machine,
    },
    daemon::SUFFIX_LIST_FILE,
};

#[cfg(target_os = "linux")]
mod with_https;

struct Mac {
    dir: tempfile::TempDir,
    machine: ServiceMachineState,
    options: SystemOptions,
    client: Client,
}

impl Mac {
    fn new() -> Mac {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("root");
        for below in ["System/Library/CoreServices", "Library/LaunchDaemons", "etc"] {
            fs::create_dir_all(root.join(below)).unwrap();
        }
        fs::write(root.join("System/Library/CoreServices/SystemVersion.plist"), "").unwrap();
        let program = dir.path().join("djdns");
        fs::write(&program, "version 1").unwrap();
        let options = SystemOptions { force: false, root: Some(root), program: Some(program) };
        let machine = windows_or_macos_machine(&options).unwrap().unwrap();
        Mac { dir, machine, options, client: Client::new(crate::TEST_FEATURES, Options::default()) }
    }

    /// The steps of a first `enable`, whose user would come from the environment.
    fn first_steps(&self) -> Vec<InstallStep> {
        let user = Some(plan::SudoUser { name: "ann".to_owned(), id: 501, group: 20 });
        let data_dir = "/Users/ann/data".to_owned();
        let config = "/Users/ann/djdns.toml".to_owned();
        let record = InstallRecord {
            version: 1,
            is_complete: true,
            daemon: DaemonRunConfig { data_dir, config, config_dir: None, user },
            allowed: Vec::new(),
            paused_until: None,
            is_table_new: !self.machine.root.exists("/etc/resolver"),
        };
        plan::plan_install(
            &self.machine.layout,
            &record,
            program_to_install(&self.options).unwrap(),
        )
    }

    fn installed() -> Mac {
        let mac = Mac::new();
        apply::run_steps(&mac.client, &mac.machine, &mac.first_steps()).unwrap();
        mac
    }

    fn update(&self) -> Result<bool> {
        system_update(&self.client, &self.options)
    }

    fn enable(&self) -> Result<SystemChange> {
        system_enable(&self.client, &NameserverOptions::default(), &self.options)
    }

    /// Writes the daemon's list, and returns the suffixes that are then routed at this time.
    fn publish(&self, list: &str, now: u64) -> Vec<String> {
        fs::write(self.machine.daemon_file(SUFFIX_LIST_FILE), list).unwrap();
        self.machine.update_routes(now).unwrap();
        self.machine.read_route_table().unwrap().suffixes()
    }

    fn state(&self) -> SystemState {
        system_status(&self.client, &self.options).unwrap().state
    }

    fn text(&self, path: &str) -> String {
        fs::read_to_string(self.machine.root.real_path(path)).unwrap()
    }

    /// Every path below the root, with the contents of the files.
    fn tree(&self) -> BTreeMap<PathBuf, Option<String>> {
        let mut tree = BTreeMap::new();
        let mut open = vec![self.machine.root.real_path("/")];
        while let Some(path) = open.pop() {
            open.extend(path.read_dir().into_iter().flatten().map(|entry| entry.unwrap().path()));
            tree.insert(path.clone(), fs::read_to_string(path).ok());
        }
        tree
    }
}

#[test]
fn routes_follow_and_foreign_files_stay() {
    let mac = Mac::new();
    fs::create_dir(mac.machine.root.real_path("/etc/resolver")).unwrap();
    fs::write(mac.machine.root.real_path("/etc/resolver/Vpn"), "nameserver 192.0.2.1\n").unwrap();
    let before = mac.tree();
    apply::run_steps(&mac.client, &mac.machine, &mac.first_steps()).unwrap();
    assert_eq!(mac.publish("127.0.0.1:5300\nct\nvpn\nclub1\n", 0), ["club1", "ct"]);
    assert_eq!(mac.publish("[::1]:53\nct\n", 0), ["ct"]);
    assert!(mac.text("/etc/resolver/ct").ends_with("\nnameserver ::1\nport 53\nflags a aaaa\n"));
    assert!(mac.publish("192.0.2.7:53\nct\n", 0).is_empty());
    mac.publish("[::1]:53\nct\n", 0);
    system_disable(&mac.client, &mac.options).unwrap();
    assert_eq!(mac.tree(), before);
}

#[test]
fn a_route_of_0_8_is_recognised_and_updated() {
    let mac = Mac::installed();
    let list = "127.0.0.1:5300\nct\n";
    mac.publish(list, 0);
    let current = mac.text("/etc/resolver/ct");
    let old = current.strip_suffix("flags a aaaa\n").unwrap();
    fs::write(mac.machine.root.real_path("/etc/resolver/ct"), old).unwrap();
    assert_eq!(
        mac.machine.read_route_table().unwrap().servers(),
        ["127.0.0.1:5300".parse().unwrap()]
    );

    assert!(mac.machine.update_routes(0).unwrap());
    assert_eq!(mac.text("/etc/resolver/ct"), current);
    assert!(!mac.machine.update_routes(0).unwrap());
}

#[test]
fn a_foreign_file_can_name_another_domain() {
    let mac = Mac::installed();
    let text = "# domain ct\ndomain\tClub1.\nnameserver 192.0.2.1\n";
    fs::create_dir_all(mac.machine.root.real_path("/etc/resolver")).unwrap();
    fs::write(mac.machine.root.real_path("/etc/resolver/vpn"), text).unwrap();
    assert_eq!(mac.publish("127.0.0.1:5300\nct\nvpn\nclub1\n", 0), ["ct"]);
}

#[test]
fn a_pause_ends_by_itself() {
    let mac = Mac::installed();
    let list = "127.0.0.1:5300\nct\n";
    system_pause(&mac.client, u64::MAX, &mac.options).unwrap();
    assert_eq!(mac.state(), SystemState::Paused);
    assert!(mac.publish(list, u64::MAX - 1).is_empty());
    assert_eq!(mac.publish(list, u64::MAX), ["ct"]);
}

#[test]
fn an_interrupted_enable_is_finished_or_undone() {
    for steps in 0.. {
        let mac = Mac::new();
        let before = mac.tree();
        let first = mac.first_steps();
        mac.machine.root.fuse.set(Some(steps));
        if apply::run_steps(&mac.client, &mac.machine, &first).is_ok() {
            assert!(steps >= first.len());
            break;
        }
        if steps > 0 {
            assert_eq!(mac.state(), SystemState::Interrupted);
        }
        if steps % 2 == 1 {
            mac.enable().unwrap();
            assert_eq!(mac.state(), SystemState::Enabled);
        }
        system_disable(&mac.client, &mac.options).unwrap();
        assert_eq!(mac.tree(), before, "after {steps} steps");
    }
}

#[test]
fn an_update_replaces_the_copy_or_rolls_back() {
    let mac = Mac::installed();
    let copy = "/Library/djdns-service/djdns";
    assert_matches!(mac.enable(), Ok(SystemChange::Enabled { already: true, .. }));
    fs::write(mac.dir.path().join("djdns"), "version 2").unwrap();
    let before = mac.tree();
    let (previous, record, steps) = prepare_enable_steps(
        &mac.client,
        &mac.machine,
        &NameserverOptions::default(),
        &mac.options,
    )
    .unwrap();
    let started = steps.iter().position(|step| *step == InstallStep::AwaitDaemon).unwrap();
    apply::run_steps(&mac.client, &mac.machine, &steps[..started]).unwrap();
    assert_eq!(mac.text(copy), "version 2");
    assert_eq!(
        roll_back(&mac.client, &mac.machine, previous, &record),
        RollbackOutcome::RunsAsBefore
    );
    assert_eq!(mac.tree(), before);
    assert_matches!(mac.enable(), Ok(SystemChange::Enabled { already: false, .. }));
    assert_eq!(mac.text(copy), "version 2");
}

#[test]
fn a_first_enable_that_fails_leaves_nothing() {
    let mac = Mac::new();
    let before = mac.tree();
    apply::run_steps(&mac.client, &mac.machine, &mac.first_steps()[..7]).unwrap();
    fs::remove_file(mac.dir.path().join("djdns")).unwrap();
    let error = mac.enable().unwrap_err().to_string();
    assert!(error.starts_with("cannot copy this program"), "{error}");
    assert!(error.ends_with("The changes were undone"), "{error}");
    assert_eq!(mac.tree(), before);
}

#[test]
fn a_foreign_service_is_not_touched() {
    let mac = Mac::new();
    fs::write(mac.machine.root.real_path("/Library/LaunchDaemons/djdns.plist"), "mine").unwrap();
    let before = mac.tree();
    assert!(mac.enable().unwrap_err().to_string().contains("did not install"));
    system_disable(&mac.client, &mac.options).unwrap();
    assert_eq!(mac.tree(), before);
}

#[test]
fn a_damaged_record_needs_force() {
    let mac = Mac::installed();
    mac.publish("127.0.0.1:5300\nct\n", 0);
    fs::write(mac.machine.root.real_path(&mac.machine.layout.record_path()), "{").unwrap();
    let error = system_disable(&mac.client, &mac.options).unwrap_err().to_string();
    assert!(error.contains("disable --force"), "{error}");
    system_disable(&mac.client, &SystemOptions { force: true, ..mac.options.clone() }).unwrap();
    assert_eq!(mac.state(), SystemState::Off);
}

#[test]
fn an_update_replaces_the_copy_and_keeps_a_pause() {
    assert!(!Mac::new().update().unwrap());

    let mac = Mac::installed();
    let until = clock::now() + 600;
    system_pause(&mac.client, until, &mac.options).unwrap();
    fs::write(mac.dir.path().join("djdns"), "version 2").unwrap();

    assert!(mac.update().unwrap());
    let copy = mac.machine.root.real_path(&mac.machine.layout.program_path());
    assert_eq!(fs::read_to_string(copy).unwrap(), "version 2");
    assert_eq!(mac.machine.load_record().unwrap().unwrap().paused_until, Some(until));
}
