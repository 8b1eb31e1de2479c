//! Commands that are given huge files, pipes and arguments, or text that would control a terminal.

use std::{fs::File, path::Path, process::Stdio};

use super::commands::{run, text, with_data};
use crate::support::daemon::{Home, program};

/// Runs a shell command with 1.5 GB of address space, expects exit code 1, and returns standard error.
fn refusal(home: &Home, script: &str) -> String {
    let script = format!("ulimit -v 1500000; djdns() {{ \"$0\" \"$@\"; }}; cd; {script}");
    let mut shell = home.program(Path::new("/bin/sh"));
    shell.args(["-c", &script]).arg(program()).stderr(Stdio::piped());
    let output = shell.env("DJDNS_DATA_DIR", home.data_dir()).output().expect("the shell starts");
    let said = text(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{script}: {said}");
    said
}

/// Makes a sparse file: this text, then zeros.
fn sparse(home: &Home, name: &str, head: &str, bytes: u64) {
    let file = File::options().write(true).open(home.write(name, head));
    file.and_then(|file| file.set_len(bytes)).expect("a sparse file");
}

const BUNDLE: &str = "djdns bundle 1\n";
const CREATE: &str = "djdns page create x --participant demo:alice --zone";

#[test]
fn huge_files_are_refused_by_their_length() {
    let home = with_data();
    sparse(&home, "huge.toml", BUNDLE, 3 << 30);
    let check = |command: &str, limit: &str| {
        let said = refusal(&home, command);
        assert!(said.contains("is too large\nThe limit for") && said.contains(limit), "{said}");
    };
    for file in ["huge.toml", "- < huge.toml"] {
        check(&format!("djdns page carry {file}"), "is 2 GiB");
        check(&format!("djdns names ct import {file}"), "is 2 GiB");
        check(&format!("{CREATE} {file}"), "is 2 GiB");
        check(&format!("djdns audit ct --check {file}"), "is 17 MiB");
    }
    check("djdns simulate huge.toml", "is 16 MiB");
    check("djdns vote ct - < huge.toml", "is 16 MiB");
    check("djdns agent send a.ct - < huge.toml", "is 16 KiB");
}

#[test]
fn endless_pipes_are_refused() {
    let home = with_data();
    let check = |command: &str, expect: &str| {
        let said = refusal(&home, &format!("(echo djdns bundle 1; cat /dev/zero) | {command}"));
        assert!(said.contains("is too large") && said.contains(expect), "{said}");
    };
    check("djdns page carry -", "does not fit in the memory");
    check(&format!("{CREATE} -"), "does not fit in the memory");
    check("djdns audit ct --check /dev/stdin", "is 17 MiB");
    check("djdns vote ct -", "is 16 MiB");
    check("djdns agent send a.ct -", "is 16 KiB");
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn files_within_the_limit_do_not_cause_an_abort() {
    let home = with_data();
    for megabytes in [600, 1900] {
        sparse(&home, "zone", "", megabytes << 20);
        let said = refusal(&home, &format!("{CREATE} zone"));
        assert!(said.contains("does not fit in the memory"), "{said}");
    }
    // Every five zeros are a record.
    sparse(&home, "bundle", BUNDLE, 200 << 20);
    assert!(refusal(&home, "djdns page carry bundle").contains("the bundle is cut off"));
}

#[test]
fn a_huge_file_in_the_data_directory_is_damaged() {
    let home = with_data();
    sparse(&home, "data/anchors", "", 3 << 30);
    let said = refusal(&home, "djdns resolve ct A --offline");
    assert!(said.contains("anchors") && said.contains("damaged"), "{said}");
}

#[test]
#[ignore = "needs Landlock: tests/run namespaces"]
#[cfg(not(feature = "portable"))]
fn a_task_input_is_checked_before_it_is_stored() {
    use std::{fs, os::unix::fs::PermissionsExt};

    let home = Home::new();
    let _daemon = home.start();
    let program = home.write("count", "#!/bin/sh\nwc -c\n");
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("it is there");
    let program = program.display().to_string();
    let new = ["agent", "new", "count", "--capability", "c", "--max-size", "1M", "--run", &program];
    assert!(run(&home, &new).status.success());
    sparse(&home, "huge", "", 3 << 30);
    let huge = home.data_dir().with_file_name("huge").display().to_string();
    let unknown = run(&home, &["agent", "ask", "other", "--input", &huge]);
    assert_eq!(unknown.status.code(), Some(3), "{}", text(&unknown.stderr));
    for command in [
        "djdns agent ask c --to count --input huge",
        "head -c 1048577 huge | djdns agent ask c --to count --input -",
    ] {
        let said = refusal(&home, command);
        assert!(said.contains("The limit for the input of this task is 1 MiB"), "{said}");
    }
    assert_eq!(text(&run(&home, &["agent", "tasks", "--json"]).stdout), "[]\n");
    let fits = home.write("fits", &"x".repeat(1 << 20)).display().to_string();
    let done = run(&home, &["agent", "ask", "c", "--to", "count", "--input", &fits]);
    assert_eq!(text(&done.stdout), "1048576\n", "{}", text(&done.stderr));
}

#[test]
fn a_huge_argument_gets_a_short_refusal() {
    let home = with_data();
    let key = format!("did:key:z{}", "6".repeat(130_000));
    for words in [&["key", "show"][..], &["page", "create", "x", "--participant"], &["connect"]] {
        let done = run(&home, &[words, &[&key]].concat());
        let said = text(&done.stderr);
        assert!(!done.status.success() && said.contains("did:key:z666"), "{words:?}");
        assert!(said.len() < 1000, "{words:?}: {} bytes", said.len());
    }
}

#[test]
fn json_escapes_c1_controls_and_bidi_marks() {
    let home = with_data();
    let config = home.write("a\u{9b}\u{202e}b.toml", "").display().to_string();
    let shown = text(&run(&home, &["config", "check", &config, "--json"]).stdout);
    assert!(shown.contains("a\\u009b\\u202eb.toml"), "{shown:?}");
}
