//! Settings, paths and codes as people write them.

use std::{
    fs,
    net::Ipv4Addr,
    os::unix::fs::{PermissionsExt, symlink},
    process::Stdio,
};

use rustix::process::Signal;

use super::commands::{command, run, text, with_data};
use crate::support::daemon::{Daemon, Home, program};

/// Runs djdns in the home directory. Returns its exit code and all output.
fn djdns(home: &Home, arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = home.program(&program());
    command.args(arguments).current_dir(home.data_dir().with_file_name("")).stderr(Stdio::piped());
    let output = command.output().expect("the program starts");
    (output.status.code(), text(&output.stdout) + &text(&output.stderr))
}

#[test]
fn unused_settings_start_and_are_named() {
    let home = Home::new();
    let settings = "hosts = false\nallow = ['192.0.2.0/24']\n[rules]\n'corp.*' = ['127.0.0.1:9']\n\
                    'ff.ct' = ['127.0.0.1:9']\n[public]\n'example.org' = ['ns.example.net']\n\
                    [overrides]\n'*.home.example' = ['192.0.2.9']\n";
    let config = home.write("djdns.toml", settings).display().to_string();
    let daemon = home.start_as(home.serve().args(["--config", &config]));
    assert_eq!(daemon.resolver().addresses("a.b.home.example."), [Ipv4Addr::new(192, 0, 2, 9)]);
    let rule = "line 4: the rule `corp.*` has no effect";
    let (code, said) = djdns(&home, &["config", "check", &config]);
    assert!(code == Some(1) && said.contains(rule), "{said}");
    let status = || text(&run(&home, &["status", "--config", &config]).stdout);
    let said = status();
    for notice in [rule, "`allow` has no effect", "rule for ff.ct ", "example.org in [public]"] {
        assert!(said.contains(notice), "{notice}: {said}");
    }
    home.write("djdns.toml", "hosts = false\ndoq = ['127.0.0.1:0']\n");
    daemon.signal(Signal::HUP);
    home.errors_until("needs a restart: doq");
    let said = status();
    assert!(
        said.contains("changed settings need a restart: doq") && !said.contains(rule),
        "{said}"
    );
    daemon.terminate();
    home.write("djdns.toml", settings);
    assert!(status().contains(rule), "also without a daemon");
}

#[test]
fn a_tilde_in_an_option_is_the_home_directory() {
    let home = with_data();
    let (code, said) = djdns(&home, &["--data-dir=~/data", "backup", "$HOME/b"]);
    assert!(code == Some(0) && home.data_dir().with_file_name("b").is_file(), "{said}");
    let literal = home.data_dir().with_file_name("~");
    fs::create_dir(&literal).expect("the home exists");
    fs::rename(home.data_dir(), literal.join("data")).expect("the data exists");
    let (code, said) = djdns(&home, &["status", "--data-dir=~/data"]);
    assert!(code == Some(0) && said.contains("`~/data` is taken literally"), "{said}");
}

#[test]
fn an_unusable_data_directory_is_explained() {
    let home = Home::new();
    let check = |dir: &str, expect: &str| {
        let off = ["--http=off", "--content=off", "--listen=off", "--dht=off"];
        let serve = ["serve", "--dns=127.0.0.1:0", "--upstream=127.0.0.1:9", "--data-dir", dir];
        let (code, said) = djdns(&home, &[&serve[..], &off].concat());
        assert!(code == Some(1) && said.contains(expect), "{said}");
    };
    let file = home.write("file", "");
    check("file", "file is not a directory");
    symlink("/mnt/none/djdns", file.with_file_name("link")).expect("the home exists");
    check("link", "link is a symbolic link to /mnt/none/djdns, which does not exist");
    assert!(djdns(&home, &["status", "--data-dir=link"]).1.contains("is a symbolic link"));
    let closed = file.with_file_name("closed");
    fs::create_dir(&closed).expect("the home exists");
    // The daemon gives up root's privileges first. POSIX has no way to do that.
    if cfg!(feature = "portable") && rustix::process::geteuid().is_root() {
        return;
    }
    for (mode, expect) in [(0o400, "may not enter the"), (0o500, "may not write in the")] {
        fs::set_permissions(&closed, fs::Permissions::from_mode(mode)).expect("it exists");
        check("closed/a/b", &format!("{expect} directory closed, which belongs to user"));
    }
}

#[test]
fn commands_reach_a_daemon_without_a_socket_file() {
    let home = Home::new();
    fs::create_dir_all(home.data_dir().join("control.sock")).expect("the home exists");
    let daemon = home.start();
    let said = text(&run(&home, &["status", "--details"]).stdout);
    assert!(said.contains(&format!("running, process {}", daemon.pid())), "{said}");
}

#[test]
fn commands_take_pasted_keys_and_ids() {
    let home = with_data();
    let pasted = |code: &str| format!("> “{}\n> {}\u{200b}”.", &code[..30], &code[30..]);
    let output = |arguments: &[&str]| {
        let done = run(&home, arguments);
        assert!(done.status.success(), "{arguments:?}: {}", text(&done.stderr));
        text(&done.stdout)
    };
    let shown = output(&["key", "new", "ann"]);
    let key = shown.split_whitespace().find(|word| word.starts_with("did:")).expect("a key");
    let page = output(&["page", "create", "club", "--participant", &pasted(key)]);
    let page = page.lines().next().expect("an id");
    output(&["page", "join", "club", &pasted(page), "--replace"]);
    output(&["host", &pasted(page), "--as", &pasted(key)]);
    assert!(output(&["page", "show", "club", "--json"]).contains(key));
}

#[test]
fn variables_override_the_file_and_outlast_a_reload() {
    let home = Home::new();
    let config = home.write("djdns.toml", "[overrides]\n'a.example' = ['192.0.2.1']\n");
    let variables = [
        ("DJDNS_OVERRIDES", "{ 'a.example' = ['192.0.2.2'] }"),
        ("DJDNS_DNS", "127.0.0.2:0"),
        ("DJDNS_PEERS_RELAY", "false"),
    ];

    let daemon = home.start_as(home.serve().args(["-v", "--config"]).arg(&config).envs(variables));
    assert_eq!(daemon.dns().ip(), Ipv4Addr::LOCALHOST, "the option wins");
    daemon.signal(Signal::HUP);
    home.errors_until("configuration reloaded: nothing changed");
    assert_eq!(daemon.resolver().addresses("a.example."), [Ipv4Addr::new(192, 0, 2, 2)]);

    let shown = command(&home, &["config", "show"]).envs(variables).output().expect("it starts");
    let shown = text(&shown.stdout);
    assert!(shown.contains("from $DJDNS_PEERS_RELAY\n  peers.relay = false\n"), "{shown}");
    let overrides = "from $DJDNS_OVERRIDES\n  overrides.\"a.example.\" = 192.0.2.2\n";
    assert!(shown.contains(overrides), "{shown}");

    let mut check = command(&home, &["config", "check"]);
    let refused = check.env("DJDNS_WEB", "0.0.0.0:8055").output().expect("it starts");
    assert!(text(&refused.stderr).contains("the variable $DJDNS_WEB: 0.0.0.0:8055 can be reached"));
}

#[test]
fn a_service_starts_with_its_last_good_settings() {
    let home = Home::new();
    let good = "[overrides]\n'a.example' = ['192.0.2.1']\n";
    let config = home.write("djdns.toml", good).display().to_string();
    let copy = home.data_dir().join("last-good.toml");
    let service = || {
        let mut command = home.serve();
        command
            .args(["-v", "--config", &config])
            .env("NOTIFY_SOCKET", home.data_dir().join("none"));
        command
    };
    let reload = |daemon: &Daemon| {
        daemon.signal(Signal::HUP);
        home.errors_until("configuration reloaded");
    };
    let status = || text(&run(&home, &["status", "--config", &config]).stdout);

    let daemon = home.start_as(&mut service());
    reload(&daemon);
    daemon.terminate();
    assert_eq!(fs::metadata(&copy).expect("it is saved").permissions().mode() & 0o077, 0);

    home.write("djdns.toml", "\nhost = true\n");
    let by_hand = home.serve().args(["--config", &config]).status().expect("it starts");
    assert_eq!(by_hand.code(), Some(1));

    let daemon = home.start_as(&mut service());
    home.errors_until("the last good settings are in use");
    assert_eq!(daemon.resolver().addresses("a.example."), [Ipv4Addr::new(192, 0, 2, 1)]);
    let shown = status();
    assert!(shown.contains("last good settings") && shown.contains("line 2: `host`"), "{shown}");

    let corrected = good.replace("2.1", "2.3");
    home.write("djdns.toml", &corrected);
    reload(&daemon);
    assert_eq!(daemon.resolver().addresses("a.example."), [Ipv4Addr::new(192, 0, 2, 3)]);
    assert_eq!(fs::read_to_string(&copy).expect("it is saved"), corrected);
    assert!(!status().contains("last good settings"));
}
