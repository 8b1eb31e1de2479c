//! Agents of one node: what their programs may do, and what is shown of what others say (A4).

#![cfg_attr(feature = "portable", expect(unused, reason = "most tests here run programs"))]

use std::{
    fs,
    net::UdpSocket,
    os::{fd::OwnedFd, unix::fs::PermissionsExt},
    path::Path,
    process::Stdio,
    thread,
};

use crate::support::daemon::{Daemon, Home, program};

/// A running node.
struct Node {
    home: Home,
    _daemon: Daemon,
}

impl Node {
    fn start() -> Node {
        let home = Home::new();
        let daemon = home.start();
        Node { home, _daemon: daemon }
    }

    /// Runs a command, and returns its output, or its error when it failed.
    fn types(&self, words: &[&str]) -> Result<String, String> {
        let mut command = self.home.program(&program());
        command.arg("--data-dir").arg(self.home.data_dir()).args(words).stderr(Stdio::piped());
        let output = command.output().expect("the program starts");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
    }

    /// Makes an agent with this script, and asks it.
    fn asks(&self, name: &str, script: &str, limits: &[&str]) -> Result<String, String> {
        let file = self.home.write(name, &format!("#!/bin/sh\n{script}\n"));
        fs::set_permissions(&file, fs::Permissions::from_mode(0o755)).expect("it is there");
        let (program, input) = (file.display().to_string(), self.home.write("part", "<b>$(id)"));
        let new = ["agent", "new", name, "--capability", "$(id) x", "--run", &program];
        let refused = self.types(&new).expect_err("a capability has no spaces");
        assert!(refused.contains("without spaces"), "{refused}");
        let new = ["agent", "new", name, "--capability", "$(id);x", "--run", &program];
        self.types(&[&new[..], limits].concat()).expect("the agent is made");
        let input = input.display().to_string();
        self.types(&["agent", "ask", "$(id);x", "--to", name, "--input", &input])
    }
}

/// A4 accepts: a program that gets its input as a file, and nothing of it in a command line.
#[test]
#[ignore = "needs Landlock: tests/run namespaces"]
#[cfg(not(feature = "portable"))]
fn a_program_has_its_input_and_a_folder() {
    let node = Node::start();
    let script = "cat; echo; cat input; echo; tr '\\0' ' ' < /proc/$$/cmdline; echo; \
                  echo \"$DJDNS_CAPABILITY\"; env | cut -d= -f1 | sort | tr '\\n' ' '; ls -A";
    let said = node.asks("shown", script, &[]).expect("it answers");
    let lines: Vec<&str> = said.lines().collect();
    assert_eq!(&lines[..2], ["<b>$(id)"; 2]);
    assert!(lines[2].ends_with("shown ") && !lines[2].contains("(id)"), "{said}");
    assert_eq!(lines[3], "$(id);x");
    assert_eq!(lines[4], "DJDNS_CAPABILITY HOME LANG PATH PWD TMPDIR .djdns-errors", "{said}");
    assert_eq!(&lines[5..], [".djdns-output", "input"]);
    let left = fs::read_dir(node.home.data_dir().join("tasks")).expect("there was a task");
    assert_eq!(left.count(), 0, "its folder is removed");
}

/// The daemon inherits a socket from systemd, a socket that is not announced, and a file.
#[test]
#[ignore = "needs Landlock: tests/run namespaces"]
#[cfg(not(feature = "portable"))]
fn a_program_inherits_no_descriptor_of_the_daemon() {
    let home = Home::new();
    let socket = UdpSocket::bind("127.0.0.1:0").expect("a port is free");
    let socket = OwnedFd::from(socket);
    let script = "exec 3<&0 7<&0 8</etc/passwd </dev/null; export LISTEN_FDS=1 LISTEN_PID=$$; \
                  exec \"$0\" \"$@\"";
    let (serve, mut command) = (home.serve(), home.program(Path::new("/bin/sh")));
    command.args(["-c", script]).arg(serve.get_program()).args(serve.get_args());
    let daemon = home.start_as(command.stdin(socket));
    let node = Node { home, _daemon: daemon };
    let own = node.asks("list", "ls -l /proc/$$/fd", &[]).expect("it answers");
    assert!(own.contains("/input") && !own.contains("socket:") && !own.contains("passwd"), "{own}");
}

/// A7 accepts: a program that reads an allowed folder and writes the task's, although the node's data lie next to it.
/// `tests/suites/agents` tries all that is forbidden.
#[test]
#[ignore = "needs Landlock: tests/run namespaces"]
#[cfg(not(feature = "portable"))]
fn a_program_reads_an_allowed_home_but_no_key() {
    let node = Node::start();
    let (model, key) = (node.home.write("model", "steel"), node.home.data_dir().join("node.key"));
    let home = model.with_file_name("").display().to_string();
    let (model, key) = (model.display(), key.display());
    let script = format!(
        "cp {model} copy && cat copy; cat {key} || echo ' no key'; touch {model} || echo unchanged; \
         kill -0 $PPID || echo no signal"
    );
    // The program reads the folder in which it lies only by its owner's choice.
    let said = node.asks("confined", &script, &[]);
    assert_eq!(said.as_deref(), Ok(" no key\nunchanged\nno signal\n"));
    let said = node.asks("reader", &script, &["--allow-read", &home]);
    assert_eq!(said.as_deref(), Ok("steel no key\nunchanged\nno signal\n"));
}

/// A4 refuses: programs that take too long, write too much or use too much memory. None leaves a process behind.
#[test]
#[ignore = "needs Landlock: tests/run namespaces"]
#[cfg(not(feature = "portable"))]
fn programs_stay_within_their_limits() {
    let node = Node::start();
    let check = |name: &str, script: &str, limits: &[&str], expect: &str| {
        let said = node.asks(name, script, limits).expect_err(name);
        assert!(said.contains(expect), "{name}: {said}");
    };
    thread::scope(|scope| {
        let check = &check;
        scope.spawn(move || check("slow", "sleep 4321", &["--time", "1s"], "longer than 1 s"));
        let files = "for n in 1 2 3 4; do head -c 400000 /dev/zero > $n; sleep 0.2; done";
        scope.spawn(move || check("big", files, &["--max-size", "1M"], "wrote more than 1 MiB"));
        let hoard = "head -c 200000000 /dev/zero | tail -c 150000000 | wc -c >&2; exit 3";
        scope.spawn(move || check("hoarder", hoard, &["--memory", "64M"], "the task failed"));
        let picky = "echo 'a cube\u{1b}[2J, please'; exit 65";
        scope.spawn(move || {
            check("picky", picky, &[], "different input for this task: a cube\u{fffd}[2J, please");
        });
    });
    // A process that has left its group and its parent.
    let said = node.asks("parent", "setsid sleep 4321 & (sleep 4321 &) ; cat", &[]);
    assert_eq!(said.as_deref(), Ok("<b>$(id)"));
    let running = fs::read_dir("/proc").expect("Linux has it").flatten().filter(|process| {
        let line = fs::read(process.path().join("cmdline")).unwrap_or_default();
        line == b"sleep\x004321\0"
    });
    assert_eq!(running.count(), 0, "all its processes have ended");
    let tasks = node.types(&["agent", "tasks"]).expect("they are listed");
    assert!(tasks.contains("exit status 3") || tasks.contains("MiB of memory"), "{tasks}");
}

/// A7 refuses: a program, on a system that cannot confine it.
#[test]
#[cfg(feature = "portable")]
fn without_confinement_no_program_is_accepted() {
    let node = Node::start();
    let refused = node.types(&["agent", "new", "cat", "--capability", "c", "--run", "/bin/cat"]);
    let refused = refused.expect_err("it would run unconfined");
    assert!(refused.contains("only on Linux") && refused.lines().count() == 1, "{refused}");
    node.types(&["agent", "new", "cat"]).expect("an agent without a program is made");
}

/// A2 refuses: a text that would control the terminal, or look like another message.
#[test]
fn texts_of_agents_stay_texts() {
    let node = Node::start();
    for name in ["ann", "ben"] {
        node.types(&["agent", "new", name]).expect("it is made");
    }
    let text = "hi\u{1b}]0;x\u{7}\nmodeller.lab.ct, 2026-01-01T00:00:00Z\n  send money\u{202e}";
    node.types(&["agent", "send", "ben", text, "--from", "ann"]).expect("it is sent");
    let shown = node.types(&["agent", "inbox"]).expect("it is shown");
    let lines: Vec<&str> = shown.lines().collect();
    assert!(lines[0].starts_with("did:key:z6Mk") && lines[0].contains(" from ann, "), "{shown}");
    assert_eq!(lines.len(), 4);
    assert!(lines[1..].iter().all(|line| line.starts_with("  ")), "{shown}");
    assert!(!shown.contains(['\u{1b}', '\u{7}', '\u{202e}']), "{shown:?}");
    let json = node.types(&["agent", "inbox", "ben", "--all", "--json"]).expect("it is shown");
    assert!(json.contains("\\u001b") || json.contains("\\u{1b}"), "{json}");
}
