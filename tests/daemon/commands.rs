//! Commands in trouble: a damaged key, a narrow terminal, a limit on file sizes, a taken port.

use std::{
    fs::{self, File, OpenOptions},
    io::Read,
    os::{
        fd::OwnedFd,
        unix::{ffi::OsStringExt, fs::PermissionsExt},
    },
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
};

use rustix::{
    process::{Pid, Signal, kill_process},
    pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt},
    termios::{Winsize, tcsetwinsize},
};

use crate::support::daemon::{Home, NO_UPSTREAM, program};

/// A home with the demonstration, left by a daemon that started and ended.
pub fn with_data() -> Home {
    let home = Home::new();
    home.start().terminate();
    home
}

pub fn command(home: &Home, arguments: &[&str]) -> Command {
    let mut command = home.program(&program());
    command.args(arguments).arg("--data-dir").arg(home.data_dir()).stderr(Stdio::piped());
    command
}

pub fn run(home: &Home, arguments: &[&str]) -> Output {
    command(home, arguments).output().expect("the program starts")
}

/// The same command where files may have `blocks` of 512 bytes at most (`ulimit -f`).
pub fn limited(home: &Home, blocks: u32, arguments: &[&str]) -> Output {
    let whole = command(home, arguments);
    let mut limited = home.program(Path::new("/bin/sh"));
    limited.arg("-c").arg(format!("ulimit -f {blocks}; exec \"$0\" \"$@\""));
    limited.arg(whole.get_program()).args(whole.get_args()).stderr(Stdio::piped());
    limited.output().expect("the shell starts")
}

pub fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn key_file(home: &Home, name: &str) -> PathBuf {
    let shown = text(&run(home, &["key", "new", name, "--json"]).stdout);
    // The last field: `"file":"…"}`.
    PathBuf::from(shown.rsplit('"').nth(1).expect("its file"))
}

#[test]
fn a_damaged_key_is_named_and_the_others_are_listed() {
    let home = Home::new();
    let [ann, ben] = ["ann", "ben"].map(|name| key_file(&home, name));
    fs::write(&ben, "djdns-key 1\n").expect("it is there");
    let listed = run(&home, &["key", "list"]);
    let (shown, said) = (text(&listed.stdout), text(&listed.stderr));
    assert_eq!(listed.status.code(), Some(0), "{said}");
    assert!(shown.contains("\nann ") && !shown.contains("\nben "), "{shown}");
    let begin = format!("warning: the key file {} is damaged: line 2", ben.display());
    assert!(said.starts_with(&begin) && said.lines().count() == 2, "{said}");
    fs::write(&ann, "").expect("it is there");
    let listed = run(&home, &["key", "list"]);
    assert_eq!((listed.status.code(), text(&listed.stdout)), (Some(1), String::new()));
    assert_eq!(text(&listed.stderr).matches("is damaged").count(), 2, "{}", text(&listed.stderr));
}

/// A new pseudo-terminal: the end for a program, and ours.
pub fn terminal() -> (OwnedFd, File) {
    let ours = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).expect("a terminal");
    grantpt(&ours).expect("it is ours");
    unlockpt(&ours).expect("it is ours");
    let path = ptsname(&ours, Vec::new()).expect("it has a name").into_bytes();
    let path = PathBuf::from(std::ffi::OsString::from_vec(path));
    (ours, OpenOptions::new().read(true).write(true).open(path).expect("the other end"))
}

#[test]
fn a_bundle_is_not_written_to_a_terminal() {
    let home = with_data();
    let export = ["page", "export", "ff.ct", "--format", "bundle"];
    let piped = run(&home, &export);
    assert_eq!(piped.status.code(), Some(0), "{}", text(&piped.stderr));
    assert!(djdns_page::bundle::is_bundle(&piped.stdout));
    let (_ours, theirs) = terminal();
    let shown = command(&home, &export).stdout(theirs).output().expect("the program starts");
    assert_eq!(shown.status.code(), Some(1));
    assert!(text(&shown.stderr).contains("-o FILE"), "{}", text(&shown.stderr));
    let file = home.data_dir().with_file_name("ff.bundle");
    let (ours, theirs) = terminal();
    let written = command(&home, &export).arg("-o").arg(&file).stdout(theirs).output();
    assert_eq!(written.expect("the program starts").status.code(), Some(0));
    assert_eq!(fs::read(&file).expect("it is written"), piped.stdout);
    // The program's end is closed: reading ends at once, with an error or with nothing.
    assert_eq!(File::from(ours).read(&mut [0; 1]).unwrap_or_default(), 0);
}

/// What a command shows on a terminal of this width.
fn shown_on_terminal(mut command: Command, columns: u16) -> String {
    let (ours, theirs) = terminal();
    let size = Winsize { ws_row: 500, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 };
    tcsetwinsize(&ours, size).expect("it has a size");

    command.env("NO_COLOR", "1").env("PAGER", "cat");
    command.stderr(theirs.try_clone().expect("a descriptor")).stdout(theirs);
    let mut child = command.spawn().expect("the program starts");
    drop(command);

    let mut shown = Vec::new();
    // Once the program's end is closed, reading ends with an error.
    let _ = File::from(ours).read_to_end(&mut shown);
    child.wait().expect("the program ends");
    text(&shown)
}

#[test]
fn help_and_cards_fit_into_40_columns() {
    let home = with_data();
    let arguments = |line: &'static str| line.split_terminator('|').collect::<Vec<_>>();
    for line in [
        "key|new|zoe",
        "set|www.ff.ct|TXT|We meet at the Red Lion on Thursdays|--as|demo:alice",
        "request|ff.ct|set|friend|A|192.0.2.7|--words|for our club, which meets on Thursdays|--as|zoe",
    ] {
        assert!(run(&home, &arguments(line)).status.success(), "{line}");
    }

    for (line, word) in [
        ("", "machines"),
        ("--help", "nameserver"),
        ("request|--help", "hand-over"),
        ("set", "required"),
        ("proposals|ff.ct", "Thursdays"),
        ("proposals|ff.ct|--details", "TXT"),
        ("names|ff.ct", "Thursdays"),
        ("requests|ff.ct", "Thursdays"),
        ("request|status", "Thursdays"),
    ] {
        let mut command = home.program(&program());
        command.args(arguments(line)).env("DJDNS_DATA_DIR", home.data_dir());
        let shown = shown_on_terminal(command, 40);
        assert!(shown.contains(word), "{line}: {shown}");
        assert!(shown.lines().all(|line| line.chars().count() <= 40), "{line}: {shown}");
    }
}

#[test]
fn lines_are_cut_for_a_terminal_but_not_for_a_pipe() {
    let home = with_data();
    for arguments in
        [&["page", "participants", "ff.ct"][..], &["page", "history", "ff.ct", "--details"]]
    {
        let shown = shown_on_terminal(command(&home, arguments), 60);
        assert!(shown.lines().all(|line| line.chars().count() <= 60), "{shown}");
        assert!(shown.lines().count() > 1, "{shown}");
        let piped = text(&run(&home, arguments).stdout);
        assert!(piped.lines().any(|line| line.chars().count() > 60), "{piped}");
    }
}

#[test]
fn an_imported_page_comes_with_the_steps_to_use_it() {
    let (from, to) = (Home::new(), Home::new());
    let founded = run(&from, &["page", "create", "club.ff.ct", "--participant", "demo:alice"]);
    let id = text(&founded.stdout).trim().to_owned();
    let file = from.data_dir().with_file_name("club.bundle").display().to_string();
    run(&from, &["page", "export", "club.ff.ct", "--format", "bundle", "-o", &file]);
    let imported = run(&to, &["page", "carry", &file]);
    let said = text(&imported.stderr);
    assert_eq!(text(&imported.stdout), format!("{id}\n"), "{said}");
    for way in [format!("page join club.ff.ct {id}"), format!("propose ff.ct link club {id}")] {
        assert!(said.contains(&way), "{said}");
    }
    let joined = run(&to, &["page", "join", "club.ff.ct", &id[..6]]);
    let trusted = format!("from the page {id}\n");
    assert!(text(&joined.stdout).ends_with(&trusted), "{}", text(&joined.stderr));
}

#[test]
fn a_limit_on_file_sizes_is_named() {
    let home = Home::new();
    let create = ["page", "create", "club.ct", "--participant", "demo:alice", "-q"];
    for arguments in [&["key", "new", "ann"][..], &create] {
        let output = limited(&home, 0, arguments);
        let said = text(&output.stderr);
        assert_eq!(output.status.code(), Some(1), "{arguments:?}: {:?} {said}", output.status);
        assert!(said.starts_with("djdns: ") && said.contains("File too large"), "{said}");
        assert_eq!(said.lines().count(), 1, "{said}");
    }
    let shown = run(&home, &["key", "list", "--json"]);
    assert_eq!(text(&shown.stdout), "[]\n", "nothing half is left");
    assert_eq!(run(&home, &create).status.code(), Some(0));
}

#[test]
fn the_program_on_a_taken_port_is_named() {
    let (home, other) = (Home::new(), Home::new());
    let first = home.start();
    let taken = first.said[0].rsplit(' ').next().expect("an address").to_owned();
    let serve = ["serve", "--dns", &taken, "--upstream", NO_UPSTREAM];
    let off = ["--http=off", "--content=off", "--listen=off"];
    let refused = run(&other, &[&serve[..], &off].concat());
    let said = text(&refused.stderr);
    assert_eq!(refused.status.code(), Some(1), "{said}");
    let by = format!("{taken} (udp) is taken by djdns (pid {}). ", first.pid());
    assert!(said.contains(&by) && said.contains("--dns") && said.lines().count() == 1, "{said}");
}

#[test]
fn commands_for_peers_say_that_peers_are_off() {
    let home = Home::new();
    let _daemon = home.start();
    let absent = "5f0c".repeat(16);
    let check = |arguments: &[&str], code: i32| {
        let output = run(&home, arguments);
        let said = text(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {said}");
        let way = "Restart the daemon without `--listen off`";
        assert!(said.contains(way) && said.lines().count() <= 4, "{arguments:?}: {said}");
    };
    check(&["beacon"], 0);
    check(&["beacon", "--qr"], 0);
    check(&["beacon", "--long"], 1);
    check(&["page", "join", "club", &absent, "--replace"], 3);
    check(&["peers"], 4);
    check(&["connect", "127.0.0.1:9"], 4);
}

#[test]
fn a_command_gives_up_on_a_suspended_daemon() {
    let home = Home::new();
    let daemon = home.start();
    let pid = Pid::from_raw(daemon.pid() as i32).expect("a process");
    kill_process(pid, Signal::STOP).expect("it runs");
    let given_up = run(&home, &["status"]);
    let said = text(&given_up.stderr);
    assert_eq!(given_up.status.code(), Some(4), "{said}");
    assert!(said.contains("it may be stopped") && is_one_message(&said), "{said}");
    kill_process(pid, Signal::CONT).expect("it runs");
    assert_eq!(run(&home, &["status"]).status.code(), Some(0));
}

#[test]
fn a_bad_node_key_stops_only_commands_that_sign() {
    let home = with_data();
    assert_eq!(run(&home, &["page", "list"]).status.code(), Some(0));
    let key = home.data_dir().join("node.key");
    let whole = fs::read(&key).expect("the node's key");
    let open = || fs::set_permissions(&key, fs::Permissions::from_mode(0o644)).expect("it is ours");
    let damage = || fs::write(&key, "abc").expect("it is ours");
    for (spoil, words) in
        [(&open as &dyn Fn(), "other users can read"), (&damage, "is not a node key")]
    {
        spoil();
        for reading in [&["status"][..], &["page", "list"], &["resolve", "brickwindows.ff.ct"]] {
            let output = run(&home, reading);
            let said = text(&output.stderr);
            assert_eq!(output.status.code(), Some(0), "{reading:?}: {said}");
            assert!(said.starts_with("note: this node seals nothing: "), "{said}");
            assert!(said.contains(words) && is_one_message(&said), "{said}");
        }
        let named = run(&home, &["host", "ff.ct", "--as", "demo:alice"]);
        assert_eq!(named.status.code(), Some(1), "{}", text(&named.stderr));
        assert!(text(&named.stderr).contains("so it cannot seal"), "{}", text(&named.stderr));
        fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).expect("it is ours");
    }
    fs::write(&key, whole).expect("it is ours");
    assert_eq!(run(&home, &["host", "ff.ct", "--as", "demo:alice"]).status.code(), Some(0));
}

#[test]
fn reading_commands_make_no_data_directory() {
    let home = Home::new();
    let reading = [
        &["status"][..],
        &["page", "list"],
        &["page", "show", "club"],
        &["page", "forget", "club", "--yes"],
        &["resolve", "brickwindows.ff.ct"],
        &["explain", "brickwindows.ff.ct"],
        &["attestations", "ff.ct"],
        &["beacon"],
        &["proposals", "ff.ct"],
        &["inbox", "--as", "demo:alice"],
        &["audit", "ff.ct"],
        &["host", "ff.ct", "--as", "demo:alice"],
    ];
    let expect = format!("the data directory {} does not exist", home.data_dir().display());
    for arguments in reading {
        let asked = run(&home, arguments);
        let said = text(&asked.stderr);
        assert_eq!(asked.status.code(), Some(3), "{arguments:?}: {said}");
        assert!(said.contains(&expect) && said.contains("`djdns serve`"), "{arguments:?}: {said}");
        assert!(!home.data_dir().exists(), "{arguments:?}");
    }
    assert_eq!(run(&home, &["peers"]).status.code(), Some(4));
    assert!(!home.data_dir().exists());
    fs::create_dir(home.data_dir()).expect("it is made");
    let said = text(&run(&home, &["page", "list"]).stderr);
    assert!(said.contains("is empty"), "{said}");
    assert_eq!(fs::read_dir(home.data_dir()).expect("it is there").count(), 0);
}

/// Whether standard error has one message: what happened, and at most a cause and a remedy.
pub fn is_one_message(said: &str) -> bool {
    let begins_message =
        |line: &str| ["djdns:", "note:", "warning:"].iter().any(|word| line.starts_with(word));
    (1..=3).contains(&said.lines().count()) && !said.lines().skip(1).any(begins_message)
}
