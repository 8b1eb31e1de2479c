//! Tests of the user's files through damage, a backup and a restore.

use super::*;
use crate::{
    BackupOptions, Name, NewPage, Options, RestoreOptions,
    keys::copies,
    user_files::{read_file, user_file_path},
};

const SENT: UserFile = UserFile::SentNotices([0, 1, 2, 0xff]);

fn client(home: &Path) -> Client {
    fs::create_dir_all(home).unwrap();
    fs::write(home.join("djdns.toml"), "").unwrap();
    let options = Options::default().data_dir(home.join("data")).key_dir(home.join("keys"));
    Client::new(
        djdns_base::features::FeatureList::EMPTY,
        options.config_file(home.join("djdns.toml")),
    )
}

/// A user who has every file.
fn user(home: &Path) -> Client {
    let mut client = client(home);
    let old = client.new_key("ann", None).unwrap().key;
    let new = client.new_key("ann-new", None).unwrap().key;
    let name = Name::parse("club").unwrap();
    let page = client.create_page(&NewPage::new(name.clone()).participant(old, 1)).unwrap().page.id;
    client.host(&page.to_string(), &Default::default()).unwrap();
    client.save_join_reminder(&name, Id::ZERO, old, None);
    let choice = crate::seats::planned::LoanChoice::new("ben", false).ok();
    client.save_planned_loan(Id::ZERO, old, choice).unwrap();
    let replacement = copies::PendingReplacement { page, old, new, name: None };
    copies::update_recovery_state(&client, |state| state.replacements.push(replacement));
    let friend = djdns_base::key::SecretKey::from_seed(&[1; 32]).public();
    client.remember_lost_machine(friend).unwrap();
    client.write_user_file(UserFile::People, format!("{friend} ben\n").as_bytes()).unwrap();
    client.write_user_file(UserFile::NoticeSettings, br#"{"club":"club"}"#).unwrap();
    let approval = format!("9 {page} {page} {page} {page} 7 {page}\n");
    client.write_user_file(UserFile::Approvals, approval.as_bytes()).unwrap();
    let removal = format!("{page} {page} {friend} {old}\n");
    client.write_user_file(UserFile::Removals, removal.as_bytes()).unwrap();
    client.write_user_file(UserFile::Seen, format!("{page} {old} 3\n").as_bytes()).unwrap();
    client.record_folder_versions(home, &name, vec![page]);
    for file in [UserFile::Dismissed, SENT] {
        client.write_user_file(file, &format_id_lines(&[page])).unwrap();
    }
    client
}

/// The names of the files that `status` reports as damaged.
fn reported(client: &mut Client) -> Vec<String> {
    let name = |problem: &Problem| match &problem.kind {
        ProblemKind::UserFileDamaged { path, .. } => {
            Some(Path::new(path).file_name()?.display().to_string())
        }
        _ => None,
    };
    client.status().unwrap().problems().iter().filter_map(name).collect()
}

#[test]
fn only_exact_names_are_files_of_the_user() {
    for file in UserFile::FIXED.into_iter().chain([SENT]) {
        assert_eq!(UserFile::from_name(&file.name()), Some(file));
    }
    for name in
        ["", "../people", "notices/../x-00000001", "notices/sent-1", "notices/sent-+0000001"]
    {
        assert_eq!(UserFile::from_name(name), None, "{name}");
    }
}

#[test]
fn status_names_each_damaged_file() {
    let home = tempfile::tempdir().unwrap();
    let mut client = user(home.path());
    let dir = home.path().join("keys");
    assert_eq!(reported(&mut client), [""; 0]);
    assert!(list_user_files(&dir).contains(&SENT));
    for file in list_user_files(&dir) {
        let path = user_file_path(file, &dir);
        let whole = read_file(file, &dir);
        fs::write(&path, whole.get(..10).unwrap_or(b"x")).unwrap();
        assert_eq!(reported(&mut client), [path.file_name().unwrap().to_str().unwrap()]);
        fs::write(&path, whole).unwrap();
    }
}

#[test]
fn a_damaged_file_is_kept_when_it_is_replaced() {
    let home = tempfile::tempdir().unwrap();
    let mut client = user(home.path());
    let dir = home.path().join("keys");
    fs::write(dir.join("recovery"), "damage").unwrap();
    copies::stop_reminding(&client, client.key(Some("ann")).unwrap().key);
    assert_eq!(copies::read_recovery_state(&client).reminded.len(), 1);
    assert_eq!(fs::read(dir.join("recovery.damaged")).unwrap(), b"damage");
    assert_eq!(reported(&mut client), ["recovery.damaged"]);
    fs::remove_file(dir.join("recovery.damaged")).unwrap();
    assert_eq!(reported(&mut client), [""; 0]);
}

#[test]
fn a_restore_brings_back_every_file() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("old/keys");
    let mut old = user(&home.path().join("old"));
    for keys in [false, true] {
        let backup = home.path().join(format!("{keys}.backup"));
        old.backup(&backup, &BackupOptions { keys, ..Default::default() }).unwrap();
        let mut new = client(&home.path().join(keys.to_string()));
        new.restore(&backup, &RestoreOptions::default()).unwrap();
        for file in list_user_files(&dir)
            .into_iter()
            .filter(|file| file.is_backed_up() && *file != UserFile::Recovery)
        {
            let expect = if file.is_secret() && !keys { Vec::new() } else { read_file(file, &dir) };
            assert_eq!(new.read_user_file(file), expect, "{file:?}");
        }
        // A replacement belongs to its new key.
        assert_eq!(copies::read_recovery_state(&new).replacements.len(), usize::from(keys));
    }
}

#[test]
fn a_damaged_file_replaces_no_earlier_backup() {
    let home = tempfile::tempdir().unwrap();
    let mut client = user(home.path());
    let backup = home.path().join("backup");
    let options = BackupOptions { force: true, ..Default::default() };
    fs::write(home.path().join("keys/dismissed"), "damage").unwrap();
    client.backup(&backup, &options).unwrap();
    client.backup(&backup, &options).unwrap();
    fs::write(home.path().join("keys/recovery"), "damage").unwrap();
    let error = client.backup(&backup, &options).unwrap_err();
    assert!(error.to_string().contains("backup.incomplete"), "{error}");
}

#[test]
fn a_deleted_list_of_retired_keys_is_a_loss() {
    let home = tempfile::tempdir().unwrap();
    let mut client = user(home.path());
    fs::remove_file(user_file_path(UserFile::Retired, &home.path().join("keys"))).unwrap();
    assert_eq!(reported(&mut client), ["retired"]);

    assert!(client.reset_lost_file("retired".to_owned()).unwrap().wanted.is_empty());
    assert_eq!(reported(&mut client), [""; 0]);
}
