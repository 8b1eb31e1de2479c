//! Backups beside a running daemon and on a full disk, and restores that are killed.

use std::{fs, io::Write, path::PathBuf, process::Stdio, thread, time::Duration};

use djdns_os::clock;

use super::commands::{command, limited, run, text, with_data};
use crate::support::daemon::{Home, PATIENCE};

fn file(home: &Home) -> PathBuf {
    home.data_dir().with_file_name("djdns.backup")
}

/// Writes a backup of this home and returns its bytes.
fn backup(home: &Home) -> Vec<u8> {
    let file = file(home);
    let done = run(home, &["backup", "--force", "--keys", &file.display().to_string()]);
    assert_eq!(done.status.code(), Some(0), "{}", text(&done.stderr));
    fs::read(file).expect("it is written")
}

/// Restores a backup in this home, and returns the exit code and standard error.
fn restore(home: &Home, bytes: &[u8]) -> (Option<i32>, String) {
    fs::write(file(home), bytes).expect("the directory is there");
    let done = run(home, &["restore", &file(home).display().to_string()]);
    (done.status.code(), text(&done.stderr))
}

#[test]
fn a_backup_beside_a_busy_daemon_is_whole() {
    let home = Home::new();
    let daemon = home.start();
    let propose = |n: usize| {
        let name = format!("busy{n}");
        let set = ["set", "--page", "ff.ct", &name, "A", "192.0.2.1", "--as", "demo:alice"];
        run(&home, &set).status.code()
    };
    assert_eq!(propose(0), Some(0));
    let backups: Vec<Vec<u8>> = thread::scope(|scope| {
        let busy = scope.spawn(|| (1..8).map(propose).collect::<Vec<_>>());
        let backups = (0..4).map(|_| backup(&home)).collect();
        assert_eq!(busy.join().expect("it proposes"), [Some(0); 7]);
        backups
    });
    daemon.terminate();
    for bytes in backups {
        let new = Home::new();
        let step = "djdns ran on the old machine, and does not run here\nStart it with `djdns autostart`\n";
        assert_eq!(restore(&new, &bytes), (Some(0), step.to_owned()));
        let verified = run(&new, &["page", "verify", "ff.ct", "--full"]);
        assert_eq!(verified.status.code(), Some(0), "{}", text(&verified.stderr));
        let proposals = text(&run(&new, &["proposals", "ff.ct"]).stdout);
        assert!(proposals.contains("busy0"), "{proposals}");
    }
}

#[test]
fn a_full_disk_leaves_no_half_backup() {
    let home = with_data();
    let path = file(&home).display().to_string();
    fs::write(file(&home), "the last one").expect("the directory is there");
    let full = limited(&home, 8, &["backup", "--force", &path]);
    let said = text(&full.stderr);
    assert_eq!(
        (full.status.code(), super::commands::is_one_message(&said)),
        (Some(1), true),
        "{said}"
    );
    assert!(said.contains("does not allow a file of this size"), "{said}");
    assert_eq!(fs::read(file(&home)).expect("it is there"), b"the last one");
    backup(&home);
    let new = Home::new();
    let full = limited(&new, 1, &["restore", &path]);
    let said = text(&full.stderr);
    assert_eq!(full.status.code(), Some(1), "{said}");
    assert!(said.starts_with("djdns: the disk is full: nothing was restored"), "{said}");
    assert!(!new.data_dir().exists());
}

#[test]
fn a_killed_restore_runs_again() {
    let bytes = backup(&with_data());
    let new = Home::new();
    let mut killed = command(&new, &["restore", "-"]);
    let mut killed = killed.stdin(Stdio::piped()).spawn().expect("the program starts");
    let mut stdin = killed.stdin.take().expect("it is piped");
    stdin.write_all(&bytes[..bytes.len() / 2]).expect("it reads");
    let part = new.data_dir().join("restore.part/pages");
    let begun = clock::ticks();
    while fs::read_dir(&part).map_or(0, Iterator::count) == 0 {
        assert!(Duration::from_millis(clock::ticks() - begun) < PATIENCE, "nothing is restored");
        clock::pause(Duration::from_millis(5));
    }
    killed.kill().expect("it runs");
    killed.wait().expect("it has ended");
    assert_eq!(restore(&new, &bytes), (Some(0), String::new()));
    assert!(!new.data_dir().join("restore.part").exists());
    assert!(text(&run(&new, &["page", "list"]).stdout).contains("ff.ct "));
}

#[test]
fn a_restore_replaces_only_an_unused_demonstration() {
    let old = with_data();
    let set = ["set", "--page", "ff.ct", "kept", "A", "192.0.2.1", "--as", "demo:alice"];
    assert_eq!(run(&old, &set).status.code(), Some(0));
    let (bytes, new) = (backup(&old), with_data());
    let cut = restore(&new, &bytes[..bytes.len() / 2]);
    assert!(cut.1.contains("is damaged or not complete"), "{cut:?}");
    assert!(text(&run(&new, &["page", "list"]).stdout).contains("ff.ct "), "it is still there");
    assert_eq!(restore(&new, &bytes), (Some(0), String::new()));
    let proposals = text(&run(&new, &["proposals", "ff.ct"]).stdout);
    assert!(proposals.contains("wants kept.ff.ct"), "{proposals}");
    let (code, said) = restore(&new, &bytes);
    assert_eq!(code, Some(1), "a key has signed something in this one");
    assert!(said.contains("is not empty"), "{said}");
}

#[test]
fn keys_and_settings_that_are_here_stay() {
    let [old, new] = [with_data(), with_data()];
    let at = |home: &Home, name: &str| home.data_dir().with_file_name(".config/djdns").join(name);
    for (home, settings) in [(&old, "hosts = false\n"), (&new, "hosts = true\n")] {
        assert_eq!(run(home, &["key", "new", "ann"]).status.code(), Some(0));
        fs::write(at(home, "djdns.toml"), settings).expect("the directory is there");
    }
    let read = |home: &Home, name: &str| fs::read_to_string(at(home, name)).expect("it is there");
    let before = read(&new, "keys/ann.key");
    fs::remove_dir_all(new.data_dir()).expect("it is there");
    let (code, said) = restore(&new, &backup(&old));
    assert_eq!(code, Some(0), "{said}");
    assert!(said.contains("so the key from the backup is named `ann-2`"), "{said}");
    assert!(said.contains("djdns.toml stay as they are\n`tar -xOf "), "{said}");
    assert_eq!(read(&new, "djdns.toml"), "hosts = true\n");
    assert_eq!(read(&new, "keys/ann.key"), before);
    assert_eq!(read(&new, "keys/ann-2.key"), read(&old, "keys/ann.key"));
}
