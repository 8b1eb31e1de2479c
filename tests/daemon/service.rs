//! The daemon as a service: its lock, signals, stopping and reloading.

use std::{fs, net::Ipv4Addr, process::Stdio};

use rustix::process::Signal;

use crate::support::daemon::Home;

#[test]
fn a_second_daemon_names_the_first() {
    let home = Home::new();
    let first = home.start();
    let second = home.serve().stderr(Stdio::piped()).output().expect("it starts");
    assert_eq!(second.status.code(), Some(1));
    let said = String::from_utf8_lossy(&second.stderr);
    let pid = first.pid().to_string();
    assert!(super::commands::is_one_message(&said) && said.contains(&pid), "{pid} in {said}");
    assert!(said.contains("already runs") && said.contains("--data-dir"), "{said}");
    assert_eq!(first.resolver().addresses("localhost."), [Ipv4Addr::LOCALHOST]);
}

#[test]
fn sigterm_removes_the_socket_and_exits_with_0() {
    let home = Home::new();
    let socket = home.data_dir().join("control.sock");
    let daemon = home.start();
    assert!(socket.exists());
    assert_eq!(daemon.terminate().code(), Some(0));
    assert!(!socket.exists());
    let daemon = home.start();
    assert!(!daemon.said.iter().any(|line| line.starts_with("note:")), "{:?}", daemon.said);
}

#[test]
fn only_an_unoptimised_daemon_says_so() {
    let home = Home::new();
    let mut serve = home.program(env!("CARGO_BIN_EXE_djdns").as_ref());
    let daemon = home.start_as(serve.args(home.serve().get_args()));

    let says_so = daemon.said.iter().any(|line| line.contains("unoptimised"));
    assert_eq!(says_so, !djdns_base::IS_OPTIMISED, "{:?}", daemon.said);
}

#[test]
fn commands_reload_and_stop_the_daemon() {
    let home = Home::new();
    let config = home.write("djdns.toml", "hosts = true\n");
    let mut serve = home.serve();
    let _daemon = home.start_as(serve.arg("--config").arg(&config));
    let exit_code = |words: [&str; 2]| {
        let mut command = home.program(serve.get_program().as_ref());
        command.arg("--data-dir").arg(home.data_dir()).args(words).stderr(Stdio::piped());
        command.output().expect("it starts").status.code()
    };
    home.write("djdns.toml", "host = false\n");
    assert_eq!(exit_code(["config", "reload"]), Some(0));
    home.errors_until("configuration not reloaded");
    assert_eq!(exit_code(["serve", "--stop"]), Some(0));
    assert!(!home.data_dir().join("control.sock").exists());
    assert_eq!([["serve", "--stop"], ["config", "reload"]].map(exit_code), [Some(4); 2]);
}

/// The secret file is read after the control socket is bound.
#[test]
fn a_failed_background_start_says_why() {
    let home = Home::new();
    let config =
        home.write("djdns.toml", "[transfer]\nkey = \"a\"\nsecret-file = \"absent.key\"\n");
    let mut serve = home.serve();
    serve.args(["--background", "--config"]).arg(&config).stderr(Stdio::piped());
    let output = serve.output().expect("it starts");
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(said.contains("cannot start the daemon") && said.contains("absent.key"), "{said}");
}

#[test]
fn a_socket_left_by_a_killed_daemon_is_replaced() {
    let home = Home::new();
    home.start().kill();
    assert!(home.data_dir().join("control.sock").exists());
    home.start().client();
}

/// New values replace the old ones, and every question meanwhile is answered.
#[test]
fn no_question_is_lost_during_a_reload() {
    let home = Home::new();
    let text = |n: u8| {
        format!(
            "hosts = false\nallow-tld = [\"dev\"]\n[overrides]\n\"printer.example\" = [\"192.0.2.{n}\"]\n"
        )
    };
    let config = home.write("djdns.toml", &text(0));
    let mut command = home.serve();
    command.arg("--config").arg(&config);
    let daemon = home.start_as(&mut command);
    let resolver = daemon.resolver();
    let mut asked = 0;
    for n in 1..=20 {
        home.write("djdns.toml", &text(n));
        daemon.signal(Signal::HUP);
        // Each of these panics without an answer.
        while resolver.addresses("printer.example.") != [Ipv4Addr::new(192, 0, 2, n)] {
            assert_eq!(resolver.addresses("localhost."), [Ipv4Addr::LOCALHOST]);
            asked += 1;
            assert!(asked < 100_000, "the new value never came");
        }
    }
    // A fault changes nothing, and the daemon goes on.
    home.write("djdns.toml", "[overrides]\n\"printer.example\" = [\"x\"]\n");
    daemon.signal(Signal::HUP);
    let log_until = |words: &str| home.errors_until(words);
    let said = log_until("configuration not reloaded");
    assert!(said.contains("line 2") && said.contains("is not an IP address"), "{said}");
    // Listeners stay as they are.
    home.write("djdns.toml", "dns = [\"127.0.0.1:5353\"]\n");
    daemon.signal(Signal::HUP);
    log_until("needs a restart: dns");
    assert!(resolver.addresses("printer.example.").is_empty());
}

/// Reading a pipe would block, and with it everything that waits for the reload.
#[test]
fn a_configuration_that_became_a_pipe_is_refused() {
    let home = Home::new();
    let config = home.write("djdns.toml", "hosts = false\n");
    let mut command = home.serve();
    command.arg("--config").arg(&config);
    let daemon = home.start_as(&mut command);
    fs::remove_file(&config).expect("it is there");
    let kind = rustix::fs::FileType::Fifo;
    rustix::fs::mknodat(rustix::fs::CWD, &config, kind, 0o600.into(), 0).expect("a pipe");
    daemon.signal(Signal::HUP);
    home.errors_until("it is not a regular file");
    assert_eq!(daemon.resolver().addresses("localhost."), [Ipv4Addr::LOCALHOST]);
    assert_eq!(daemon.terminate().code(), Some(0));
}

/// capabilities(7): no thread of a ready daemon has more rights than its user.
#[test]
#[cfg(not(feature = "portable"))]
fn a_ready_daemon_has_dropped_its_capabilities() {
    let home = Home::new();
    let daemon = home.start();
    let root = rustix::process::geteuid().is_root();
    let threads = fs::read_dir(format!("/proc/{}/task", daemon.pid())).expect("it runs");
    let mut seen = 0;
    for thread in threads {
        let status = thread.expect("a thread").path().join("status");
        // One that has ended meanwhile has no rights either.
        let Ok(status) = fs::read_to_string(status) else { continue };
        for line in status.lines() {
            match line.split_once(":\t") {
                Some(("NoNewPrivs", value)) => assert_eq!(value, "1"),
                // Only root can narrow the bounding set, which has no effect after no_new_privs.
                Some(("CapBnd", _)) if !root => {}
                Some((name, mask)) if name.starts_with("Cap") => {
                    assert!(mask.bytes().all(|digit| digit == b'0'), "{line}");
                    seen += 1;
                }
                _ => {}
            }
        }
    }
    assert!(seen >= 8, "two threads at least");
    if root {
        let said = home.errors_until("does not need root");
        assert!(said.contains("as a service"), "{said}");
    }
}
