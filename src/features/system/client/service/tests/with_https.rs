//! https on a directory with the files of macOS, and with mocks of its programs.

use djdns_os::file_system;
use djdns_page::name::Name;

use super::*;
use crate::client::{https::HttpsOptions, system_disable};

impl Mac {
    /// The service is installed for a data directory that exists.
    fn with_programs() -> Mac {
        let mac = Mac::installed();
        let mock = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/cli/mock-macos");
        for program in ["/usr/bin/security", "/bin/launchctl", "/sbin/ifconfig"] {
            let link = mac.machine.root.real_path(program);
            fs::create_dir_all(link.parent().unwrap()).unwrap();
            file_system::create_link(&mock, &link).unwrap();
        }
        let data_dir = mac.dir.path().join("data");
        let mut record = mac.machine.load_record().unwrap().unwrap();
        fs::create_dir_all(data_dir.join("pages/x")).unwrap();
        record.daemon.data_dir = data_dir.display().to_string();
        apply::run_steps(&mac.client, &mac.machine, &[InstallStep::Save(record)]).unwrap();
        Mac {
            client: Client::new(crate::TEST_FEATURES, Options::default().data_dir(data_dir)),
            ..mac
        }
    }

    fn https_on(&self) -> Result<SystemChange> {
        let options = HttpsOptions { labels: vec![Name::parse("ourclub").unwrap()], address: None };
        https::enable(&self.client, &self.machine, &options, &self.options)
    }

    /// The numbers of certificates, trusted certificates, aliases and jobs.
    fn counts(&self) -> [usize; 4] {
        let entries = |name| self.dir.path().join("state").join(name).read_dir();
        ["keychain", "trusted", "lo0", "jobs"].map(|name| entries(name).map_or(0, Iterator::count))
    }
}

#[test]
fn an_interrupted_change_is_finished_or_undone() {
    let mac = Mac::with_programs();
    let before = mac.tree();
    let fuse = &mac.machine.root.fuse;
    let off = || https::disable(&mac.client, &mac.machine, &[], false);
    for steps in 0.. {
        fuse.set(Some(steps));
        let is_on = mac.https_on().is_ok();
        fuse.set(None);
        if steps % 2 == 0 {
            mac.https_on().unwrap();
            assert_eq!(
                (mac.counts(), https::read_https_status(&mac.machine).1),
                ([1; 4], Vec::new())
            );
        }
        fuse.set(Some(steps));
        let is_off = off().is_ok();
        fuse.set(None);
        off().unwrap();
        assert_eq!((mac.counts(), mac.tree()), ([0; 4], before.clone()), "after {steps} steps");
        if is_on && is_off {
            assert!(steps > 4);
            break;
        }
    }
}

#[test]
fn damaged_settings_are_removed_by_force() {
    let mac = Mac::with_programs();
    let before = mac.tree();
    mac.https_on().unwrap();
    fs::write(mac.machine.root.real_path("/Library/djdns-service/https/gateway.json"), "{")
        .unwrap();
    assert!(https::read_https_status(&mac.machine).1[0].contains("--off --force"));
    assert!(system_disable(&mac.client, &mac.options).is_err());
    let removed = https::disable(&mac.client, &mac.machine, &[], true).unwrap();
    assert_eq!((removed, mac.counts(), mac.tree()), (vec!["ourclub".to_owned()], [0; 4], before));
}

#[test]
fn a_root_is_removed_even_without_its_file() {
    let mac = Mac::with_programs();
    mac.https_on().unwrap();
    let files = mac.tree().into_keys();
    files
        .filter(|file| file.extension() == Some("crt".as_ref()))
        .for_each(|file| fs::remove_file(file).unwrap());
    assert!(
        https::read_https_status(&mac.machine).1[0].starts_with("files for https were removed")
    );
    system_disable(&mac.client, &mac.options).unwrap();
    assert_eq!(mac.counts(), [0; 4]);
}
