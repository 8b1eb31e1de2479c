//! Every example in `--help` works as it is written.
//!
//! The examples of a command run in order in one home, with the demonstration's keys. Examples with
//! placeholders are left out, as are those that need a daemon, a terminal or removable media, or change the
//! machine.

use std::{
    path::Path,
    process::{Output, Stdio},
    sync::Mutex,
    thread,
};

use super::commands::with_data;
use crate::support::daemon::{Home, program};

/// Examples with one of these parts cannot run in a test.
const ELSEWHERE: &[&str] = &[
    "…",
    "/media/",
    "--passphrase",
    "--follow",
    "djdns serve",
    // This needs a shared port: tests/suites/web/test_services.py runs it.
    "djdns unshare",
    // These need a daemon.
    "djdns stats",
    "djdns cache",
    "djdns portal",
    "djdns config reload",
    "djdns logs",
    "djdns queries",
    "djdns open",
    "djdns peers",
    "djdns connect",
    "djdns pipe",
    "djdns forward",
    "djdns gateway",
    "djdns track player",
    "beacon publish",
    "| man",
    ". ./djdns.bash",
    "ct.bundle",
    "register",
    "/etc/djdns",
    "status 4c5d6e",
    "--height 41",
    "gpg",
    "djdns restore",
    // These need a lost file, or a restore: tests/suites/files runs them.
    "djdns repair --from",
    "djdns repair --reopen share:",
    // This asks before it deletes the only copy: tests/cli/music.md runs it.
    "djdns track forget",
    // Demonstration pages never leave their machine.
    "djdns page invite",
    "djdns page carry-over",
    "djdns page renew",
    // This needs an endorsed successor: tests/suites/absence runs it.
    "djdns page switch",
    "djdns page ask-parent",
    // These need a user with one key, and friends: `lan::founding` runs them.
    "djdns found",
    "djdns admit",
    // These need a club: tests/suites/club and tests/cli run them.
    "djdns invite",
    "djdns people",
    "djdns retry",
    "djdns undo",
    "djdns machines",
    "djdns key code",
    "djdns key replace",
    "www.ourclub",
    // This needs a delegate with a machine: tests/suites/absence runs it.
    "djdns delegate ourclub",
    // This needs an owned name: tests/cli/owners.md runs it.
    "give-up",
    // These keep running, and may post to a server.
    "djdns watch",
    "djdns autostart",
    // These need agents.
    "cad.model",
    "modeller",
    // These change the machine that runs the tests.
    "sudo ",
    "djdns menu",
    "djdns system",
];

/// Commands that prepare what the examples use. Each runs for the examples that have one of its words.
const BEFORE: &[(&[&str], &str)] = &[
    (
        &["track", "music"],
        "mkdir Album && { printf 'RIFF\\044\\020\\0\\0WAVEfmt \\020\\0\\0\\0\\001\\0\\001\\0\\100\\037\\0\\0\\100\\037\\0\\0\\001\\0\\010\\0data\\0\\020\\0\\0'; \
         head -c 4096 /dev/zero; } > 'Album/Blue Train.wav' \
         && { head -c -1 Album/*; printf x; } > second && mv second Album/Harbour.wav \
         && djdns -q vote ct $(djdns -q track add Album --page ct --as alice) --as bob",
    ),
    (
        &["site"],
        "mkdir public && echo hello > public/index.html \
         && djdns -q vote ff.ct $(djdns -q site publish public old.ff.ct --as alice) --as bob",
    ),
    (&["frank"], "djdns -q key new frank"),
    (&["zoe"], "djdns -q key new zoe"),
    (&["host", "peers", "attest", "lend", "seal"], "djdns -q host ff.ct --as alice"),
    (&["shop.zone"], "echo 'shop 300 A 192.0.2.8' > shop.zone"),
    (&["ff.ct.zone"], "djdns -q page export ff.ct > ff.ct.zone"),
    (&["members.csv"], "djdns -q key new yara | grep -o 'did:key:.*' > members.csv"),
    (&["friends.zone"], "printf 'www A 192.0.2.1\\n' > friends.zone"),
];

fn typed(home: &Home, line: &str) -> Output {
    let program = program();
    let folder = program.parent().expect("a program is in a directory").display();
    let mut shell = home.program(Path::new("/bin/sh"));
    shell.env("PATH", format!("{folder}:/usr/bin:/bin")).stderr(Stdio::piped());
    shell.env("DJDNS_DATA_DIR", home.data_dir()).args(["-c", line]);
    shell.current_dir(home.data_dir().parent().expect("a home"));
    shell.output().expect("the shell starts")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn help(home: &Home, command: &str) -> String {
    // The first screen leaves most commands out.
    let list = if command.is_empty() { "commands" } else { "help" };
    text(&typed(home, &format!("djdns {list} {command}")).stdout)
}

/// This command and all its subcommands.
fn commands(home: &Home, command: &str) -> Vec<String> {
    let help = help(home, command);
    // The top-level help has several groups of commands.
    let (begin, end) = if command.is_empty() {
        ("\nStart here:\n", "\nOptions:")
    } else {
        ("\nCommands:\n", "\n\n")
    };
    let list = help.split(begin).nth(1).unwrap_or_default();
    let names = list.split(end).next().unwrap_or_default().lines();
    let names = names.filter(|line| line.starts_with("  ") && !line.starts_with("   "));
    let names: Vec<&str> = names.filter_map(|line| line.split_whitespace().next()).collect();
    let below = names.into_iter().filter(|name| *name != "help");
    let below = below.flat_map(|name| commands(home, format!("{command} {name}").trim()));
    std::iter::once(command.to_owned()).chain(below).collect()
}

/// Whether a word is the beginning of an id, which differs on every machine.
fn has_an_id(line: &str) -> bool {
    let is_id = |word: &str| {
        (6..=8).contains(&word.len())
            && word.bytes().all(|byte| byte.is_ascii_hexdigit())
            && word.bytes().any(|byte| byte.is_ascii_digit())
    };
    line.split([' ', '-']).any(is_id)
}

fn examples(help: &str) -> Vec<&str> {
    let after = help.split("EXAMPLE\n").nth(1).unwrap_or_default();
    let lines = after.lines().take_while(|line| line.starts_with("  "));
    let here = |line: &&str| !has_an_id(line) && ELSEWHERE.iter().all(|word| !line.contains(word));
    lines.map(str::trim).filter(here).collect()
}

/// Runs the examples of a command in a home of their own. Returns their number, and what failed.
fn run(command: &str, examples: &[&str]) -> (usize, Vec<String>) {
    let home = with_data();
    let all = examples.concat();
    for (words, line) in BEFORE {
        if words.iter().any(|word| all.contains(word)) {
            let before = typed(&home, line);
            assert_eq!(before.status.code(), Some(0), "{}", text(&before.stderr));
        }
    }
    let mut failed = Vec::new();
    for example in examples {
        let output = typed(&home, example);
        if output.status.code() != Some(0) {
            failed.push(format!("{command}: `{example}`: {}", text(&output.stderr)));
        }
    }
    (examples.len(), failed)
}

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn examples_work_as_they_are_written() {
    let shown = Home::new();
    let commands = Mutex::new(commands(&shown, ""));
    let next = || commands.lock().expect("no example runs while it is locked").pop();
    let work = || {
        let (mut count, mut failed) = (0, Vec::new());
        while let Some(command) = next() {
            let help = help(&shown, &command);
            let examples = examples(&help);
            if !examples.is_empty() {
                let (run, wrong) = run(&command, &examples);
                count += run;
                failed.extend(wrong);
            }
        }
        (count, failed)
    };
    let done = thread::scope(|scope| {
        let workers = [(); WORKERS].map(|()| scope.spawn(work));
        workers.map(|worker| worker.join().expect("no example ends the test"))
    });
    let run: usize = done.iter().map(|(run, _)| run).sum();
    let failed: Vec<String> = done.into_iter().flat_map(|(_, failed)| failed).collect();
    assert!(failed.is_empty(), "{}", failed.join("\n"));
    assert!(run > 30, "{run} examples were run");
}

/// Commands whose examples run at the same time (choice: they wait for disks and other processes).
const WORKERS: usize = 3;
