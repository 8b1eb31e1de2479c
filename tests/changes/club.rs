//! A club whose members use the command line, without daemons. The machine `host` seals, and bundles carry the statements.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::{
        fs::{PermissionsExt, symlink},
        process::CommandExt,
    },
    path::PathBuf,
    process::{Child, Command, Output, Stdio},
};

use data_encoding::HEXLOWER_PERMISSIVE;
use djdns_api::control::calls::SubmitStatements;
use djdns_base::id::Id;
use djdns_client::{Client, Options, signing};
use djdns_governance::{
    ballot::{Ballot, Choice},
    reason::Reason,
    statement::{Body, Statement},
};
use djdns_page::entry::Rdata;
use serde_json::Value;

use crate::support::{
    clock::Clock,
    daemon::{Home, program},
};

pub const PEOPLE: [&str; 5] = ["ann", "ben", "cleo", "dan", "eve"];
pub const DAY: i64 = 24 * 3600;

/// A name, a type and the data.
pub type Record = [String; 3];

pub struct Club {
    home: Home,
    clock: Clock,
    seconds: i64,
    pub id: String,
    /// Everything that has happened, for a shell.
    commands: Vec<String>,
}

impl Club {
    /// Founds `ourclub` with so many of [`PEOPLE`]. All machines have all keys.
    pub fn new(members: usize, zone: &str, options: &str) -> Club {
        let home = Home::new();
        let clock = Clock::new(home.data_dir().with_file_name("clock"), 0);
        let mut club = Club { home, clock, seconds: 0, id: String::new(), commands: Vec::new() };

        let mut founding = format!("page create ourclub --zone zone {options}");
        for person in &PEOPLE[..members] {
            club.run(&format!("key new {person}"));
            founding += &format!(" --participant {person}");
        }
        club.write("zone", zone);
        club.id = club.run(&founding);

        club.run(&format!("page join ourclub {}", club.id));
        for person in &PEOPLE[..members] {
            club.run(&format!("host ourclub --as {person}"));
        }
        club.seal();
        club
    }

    pub fn path(&self, file: &str) -> PathBuf {
        self.home.data_dir().with_file_name(file)
    }

    pub fn write(&mut self, file: &str, text: &str) {
        self.commands.push(format!("printf {text:?} > {file}"));
        fs::create_dir_all(self.path(file).parent().unwrap()).unwrap();
        fs::write(self.path(file), text).unwrap();
    }

    pub fn attempt_on(&mut self, machine: &str, line: &str) -> Output {
        self.commands.push(format!("djdns --data-dir {machine} {line}"));
        self.command_on(machine, line).output().unwrap()
    }

    pub fn command_on(&self, machine: &str, line: &str) -> Command {
        let mut command = self.home.program(&program());
        command.current_dir(self.path("")).envs(self.clock.environment()).stderr(Stdio::piped());
        command.args(["--data-dir", machine]).args(line.split_whitespace());
        command
    }

    /// Runs commands with each program, on a new copy of all files. The copies have the same path and time.
    pub fn run_on_copies(
        &self,
        programs: &[PathBuf],
        machine: &str,
        lines: &[String],
    ) -> Vec<Vec<Output>> {
        let folder = tempfile::tempdir().unwrap();
        let copy = folder.path().join("home");
        let now = djdns_os::clock::now() as i64;
        let clock = Clock::stopped(folder.path().join("clock"), now + self.seconds + 1);

        let mut results = Vec::new();
        for program in programs {
            assert!(
                Command::new("cp")
                    .arg("-a")
                    .args([&self.path(""), &copy])
                    .status()
                    .unwrap()
                    .success()
            );

            // With another file as its key, a machine would only report that it is a copy.
            let key = format!("{machine}/node.key");
            fs::remove_file(copy.join(&key)).unwrap();
            symlink(self.path(&key), copy.join(&key)).unwrap();

            let run = |line: &String| {
                let mut command = self.home.program(program);
                command.arg0("djdns").current_dir(&copy).env("HOME", &copy);
                command.envs(clock.environment()).stderr(Stdio::piped());
                command
                    .args(["--data-dir", machine])
                    .args(line.split_whitespace())
                    .output()
                    .unwrap()
            };
            results.push(lines.iter().map(run).collect());
            fs::remove_dir_all(&copy).unwrap();
        }
        results
    }

    /// The file of a person's key.
    pub fn key_file(&self, person: &str) -> PathBuf {
        self.path(&format!(".config/djdns/keys/{person}.key"))
    }

    /// Starts a command on the host, for a user who has only this person's key.
    pub fn start_with_only_key(&mut self, person: &str, line: &str) -> Child {
        let keys = self.path(&format!("keys-of-{person}"));
        fs::create_dir(&keys).unwrap();
        fs::set_permissions(&keys, fs::Permissions::from_mode(0o700)).unwrap();
        fs::copy(self.key_file(person), keys.join(format!("{person}.key"))).unwrap();

        let mut command = self.home.program(&program());
        command.current_dir(self.path("")).envs(self.clock.environment()).env("DJDNS_KEYS", keys);
        command.args(["--data-dir", "host"]).args(line.split_whitespace()).spawn().unwrap()
    }

    fn succeed_on(&mut self, machine: &str, line: &str) -> Output {
        let output = self.attempt_on(machine, line);
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        output
    }

    /// The standard output of a command that has to succeed.
    pub fn run_on(&mut self, machine: &str, line: &str) -> String {
        String::from_utf8(self.succeed_on(machine, line).stdout).unwrap().trim().to_owned()
    }

    /// Runs a command with arguments that contain spaces.
    pub fn run_words_on(&mut self, machine: &str, words: &[&str]) {
        self.commands.push(format!("djdns --data-dir {machine} '{}'", words.join("' '")));

        let mut command = self.home.program(&program());
        command.current_dir(self.path("")).envs(self.clock.environment());
        assert!(
            command.args(["--data-dir", machine]).args(words).output().unwrap().status.success()
        );
    }

    /// Casts a ballot with marks that no command would set there.
    pub fn forge_vote(
        &self,
        machine: &str,
        person: &str,
        on: &str,
        choice: Choice,
        reason: &Reason,
    ) {
        let options = Options::default().data_dir(self.path(machine));
        let mut client =
            Client::new(djdns::FEATURES, options.key_dir(self.path(".config/djdns/keys")));
        let key = signing::unlock_signer(&client, Some(person)).unwrap();
        let draft =
            signing::fetch_draft_unchecked(&mut client, &self.id, &key.public(), Vec::new(), 0)
                .unwrap();

        let ballot = Ballot {
            voter: key.public().raw(),
            sequence: draft.sequence,
            rows: vec![(Id::from_hex(on).unwrap(), choice)],
            reason: reason.write().unwrap(),
        };
        let ballot = Statement::sign(&draft.page, Body::Ballot(ballot), &key).unwrap();
        let statements = vec![Rdata(ballot.bytes().into())];
        client.call(SubmitStatements { statements }).unwrap().unwrap();
    }

    pub fn run(&mut self, line: &str) -> String {
        self.run_on("host", line)
    }

    /// Checks the exit code of a command, and that it says these words.
    pub fn says(&mut self, line: &str, code: i32, words: &str) {
        let output = self.attempt_on("host", line);
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(
            output.status.code() == Some(code) && said.contains(words),
            "{line}: {}\n{said}",
            output.status
        );
    }

    /// All that a command shows at a terminal of the host. It must ask no question.
    pub fn at_terminal(&mut self, line: &str) -> String {
        let (is_success, shown) = self.replying(line, "");
        assert!(is_success, "{line}: {shown}");
        shown
    }

    /// Whether a command succeeds at a terminal where the user types a reply, and all that it shows.
    pub fn replying(&mut self, line: &str, reply: &str) -> (bool, String) {
        self.commands.push(format!("djdns --data-dir host {line}  # at a terminal {reply:?}"));
        fs::write(self.path("reply"), reply).unwrap();

        let line = format!("'{}' --data-dir host {line}", program().display());
        let mut command = self.home.program("script".as_ref());
        command.current_dir(self.path("")).envs(self.clock.environment());
        command.envs([("NO_COLOR", "1"), ("PAGER", "cat"), ("COLUMNS", "200")]);
        command.stdin(fs::File::open(self.path("reply")).unwrap());
        let output = command.args(["-qec", &line, "/dev/null"]).output().unwrap();

        (output.status.success(), String::from_utf8(output.stdout).unwrap())
    }

    pub fn json_on(&mut self, machine: &str, line: &str) -> Value {
        serde_json::from_str(&self.run_on(machine, &format!("{line} --json"))).unwrap()
    }

    /// Adds a comment to the last command of the story.
    pub fn remark(&mut self, text: &str) {
        *self.commands.last_mut().unwrap() += &format!("  # {text}");
    }

    pub fn add_machine(&mut self, machine: &str) {
        self.carry("host", machine);
        self.run_on(machine, &format!("page join ourclub {}", self.id));
    }

    pub fn carry(&mut self, from: &str, to: &str) {
        let bundle = self.succeed_on(from, "page export ourclub --format bundle").stdout;
        fs::write(self.path("bundle"), bundle).unwrap();
        *self.commands.last_mut().unwrap() += " > bundle";

        self.run_on(to, "page carry bundle");
    }

    /// Lets time pass. Without peers, these machines need a person to confirm a gap of days.
    pub fn wait(&mut self, seconds: i64, machines: &[&str]) {
        self.seconds += seconds;
        self.clock.set(self.seconds);
        self.commands.push(format!("sleep {seconds}"));

        for machine in machines {
            self.run_on(machine, "clock confirm");
        }
    }

    /// Without a daemon, the host seals when it takes a statement.
    pub fn seal(&mut self) {
        self.wait(61, &[]);
        self.run("host ourclub --as ann");
    }

    /// The ids that a person's inbox offers for a vote, and the ids of her proposals that it reports as failed.
    pub fn inbox(&mut self, machine: &str, person: &str) -> (Vec<String>, Vec<String>) {
        let inbox = self.json_on(machine, &format!("inbox --as {person}"));
        let page = &inbox["pages"][0];

        let offered = items(&page["batches"]).iter().chain(items(&page["operations"]));
        let failed =
            items(&inbox["setbacks"]).iter().filter(|setback| setback["can_retry"] == true);
        (offered.map(|it| text(&it["id"])).collect(), failed.map(|it| text(&it["id"])).collect())
    }

    /// Approves all that a person's inbox offers, and returns how much that was.
    pub fn approve_all(&mut self, machine: &str, person: &str) -> usize {
        let (offered, _) = self.inbox(machine, person);
        if !offered.is_empty() {
            self.run_on(machine, &format!("vote ourclub {} --as {person}", offered.join(" ")));
        }
        offered.len()
    }

    /// The records that a machine serves.
    pub fn records(&mut self, machine: &str) -> BTreeSet<Record> {
        parse_records(&self.run_on(machine, "page export ourclub"))
    }

    /// The host's records as sorted lines.
    pub fn zone(&mut self) -> String {
        zone_text(&self.records("host"))
    }
}

impl Drop for Club {
    fn drop(&mut self) {
        if std::thread::panicking() {
            println!("{}", self.commands.join("\n"));
        }
    }
}

/// The records of an exported page. The data of a site is its version.
pub fn parse_records(export: &str) -> BTreeSet<Record> {
    let mut records = BTreeSet::new();
    for line in export.lines() {
        match line.trim_start_matches(";djdns ").split('\t').collect::<Vec<_>>()[..] {
            ["@", ..] => continue,
            [name, _, _, "TYPE65285", data] => {
                let digits: String = data.split(' ').skip(2).collect();
                let octets = HEXLOWER_PERMISSIVE.decode(digits.as_bytes()).unwrap();
                records.insert(
                    [name, "SITE", str::from_utf8(&octets[1..65]).unwrap()].map(String::from),
                )
            }
            [name, _, _, rtype, data] => records.insert([name, rtype, data].map(String::from)),
            _ => continue,
        };
    }
    records
}

/// The path and the bytes of a short WAV file with the title `songN`. The number has one digit.
pub fn song_file(folder: &str, number: usize) -> (String, String) {
    let head = "RIFFd\0\0\0WAVEfmt \x10\0\0\0\x01\0\x01\0@\x1f\0\0@\x1f\0\0\x01\0\x08\0data@\0\0\0";
    (
        format!("{folder}/0{number}-song{number}.wav"),
        head.to_owned() + &number.to_string().repeat(64),
    )
}

pub fn zone_text(records: &BTreeSet<Record>) -> String {
    records.iter().map(|record| record.join(" ") + "\n").collect()
}

pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}
