//! Real daemons on loopback. Each member has her own, which stops when she leaves. The people without a vote share one more.

use std::{
    fs,
    process::{Output, Stdio},
    time::Duration,
};

use djdns_api::control::calls::{FindPetition, ListPeers, ListProposals, ReadPage};
use djdns_os::clock;
use serde_json::Value;

use super::machines::{JOB, Machines, ZOE, key_name};
use crate::{
    changes::club::text,
    support::daemon::{Daemon, Home, back_off, program},
};

const SETTINGS: &str = "[peers]\nlan = false\nport-mapping = false\ndht = \"off\"\n";
/// The longest wait for the machines to agree. A seal can take several rounds, and a request may be sent twice.
const DEADLINE: Duration = Duration::from_secs(90);
/// Enough for a proposal and its prevotes. If it is too short, the story only takes another course.
const PREVOTE_TIME: Duration = Duration::from_secs(2);

struct Machine {
    home: Home,
    /// The daemon, and the address where peers reach it.
    running: Option<(Daemon, String)>,
}

pub struct Daemons {
    /// The members' machines, and then the machine of the people without a vote.
    machines: Vec<Machine>,
    /// The working directory of all commands.
    files: tempfile::TempDir,
    /// Everything that has happened.
    commands: Vec<String>,
}

impl Daemons {
    fn members(&self) -> usize {
        self.machines.len() - 1
    }

    fn run(&mut self, person: usize, line: &str) -> String {
        let output = self.attempt(person, line);
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }

    /// Starts a daemon on a new port. It calls the daemons that run.
    fn start(&mut self, machine: usize) {
        let home = &self.machines[machine].home;
        let mut command = home.serve_with_peers();
        command.args(["--listen", "127.0.0.1:0", "--config"]);
        command.arg(home.write("djdns.toml", SETTINGS));
        for (_, address) in self.machines.iter().filter_map(|other| other.running.as_ref()) {
            command.args(["--peer", address]);
        }

        let daemon = home.start_as(&mut command);
        let address = daemon.call(&ListPeers).unwrap().network.listening[0];
        self.machines[machine].running = Some((daemon, address.to_string()));
    }

    /// The running daemons among the first machines.
    fn online(&self, machines: usize) -> impl Iterator<Item = &Daemon> {
        self.machines[..machines].iter().filter_map(|machine| Some(&machine.running.as_ref()?.0))
    }

    fn wait_until(&self, what: &str, is_done: impl Fn(&Daemons) -> bool) {
        let begun = clock::ticks();
        while !is_done(self) {
            if Duration::from_millis(clock::ticks() - begun) >= DEADLINE {
                let views: Vec<_> = self.online(self.machines.len()).map(view).collect();
                panic!("waited in vain for {what}: {views:#?}");
            }
            back_off(begun);
        }
    }

    fn wait_for_height(&self, wanted: u64) {
        self.wait_until("a seal", |all| {
            all.online(all.machines.len()).all(|daemon| height(daemon) >= Some(wanted))
        });
    }
}

/// `None` until a daemon has the page.
fn height(daemon: &Daemon) -> Option<u64> {
    let page = daemon.call(&ReadPage { page: "ourclub".to_owned() }).ok()?.summary;
    page.awaited.is_none().then_some(page.height)
}

/// A daemon's height, and the votes on its open proposals. The control socket is much cheaper than a command.
fn view(daemon: &Daemon) -> Option<(u64, Vec<String>)> {
    let height = height(daemon)?;
    let list =
        daemon.call(&ListProposals { page: "ourclub".to_owned(), all: false, after: 0 }).ok()?;

    let mut lines = Vec::new();
    for it in list.proposals {
        lines.push(format!("{} {:?} {:?}", it.id, it.state, [it.approving, it.rejecting]));
    }
    for it in list.batches {
        // Only the serialised batch shows its ranges of power.
        let fields = serde_json::to_value(&it).unwrap();
        lines.push(format!(
            "{} {:?} {} {}",
            it.id, it.states, fields["approving"], fields["rejecting"]
        ));
    }
    lines.sort();
    Some((height, lines))
}

impl Machines for Daemons {
    fn found(members: usize, voters: usize, zone: &str) -> Daemons {
        let machines = (0..=members).map(|_| Machine { home: Home::new(), running: None });
        let files = tempfile::tempdir().unwrap();
        let mut all = Daemons { machines: machines.collect(), files, commands: Vec::new() };

        let mut founding = format!(
            "page create ourclub --zone zone --param seal_interval=1 --param min_voters={voters}"
        );
        for person in (0..members).chain([ZOE, JOB]) {
            let made = all.run(person, &format!("key new {} --json", key_name(person)));
            let made: Value = serde_json::from_str(&made).unwrap();
            if person < members {
                founding += &format!(" --participant {}", text(&made["key"]));
            }
        }

        all.write("zone", zone);
        let id = all.run(0, &founding);
        for machine in 0..=members {
            all.start(machine);
            all.run(machine, &format!("page join ourclub {id}"));
        }
        all.sync();

        for member in 0..members {
            all.run(member, &format!("host ourclub --as {}", key_name(member)));
        }
        all.wait_for_height(1);
        all
    }

    /// In a small club, one stopped machine often keeps a seal waiting.
    fn members_max() -> usize {
        4
    }

    fn attempt(&mut self, person: usize, line: &str) -> Output {
        let machine = person.min(self.members());
        self.commands.push(format!("machine{machine}$ djdns {line}"));

        let home = &self.machines[machine].home;
        let mut command = home.program(&program());
        command.current_dir(self.files.path()).stderr(Stdio::piped());
        command.arg("--data-dir").arg(home.data_dir());
        command.args(line.split_whitespace()).output().unwrap()
    }

    fn write(&mut self, file: &str, text: &str) {
        self.commands.push(format!("printf {text:?} > {file}"));

        let path = self.files.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn remark(&mut self, text: &str) {
        *self.commands.last_mut().unwrap() += &format!("  # {text}");
    }

    fn sync(&mut self) {
        self.wait_until("equal pages", |all| {
            let mut views = all.online(all.machines.len()).map(view);
            let first = views.next().unwrap();
            first.is_some() && views.all(|other| other == first)
        });
    }

    fn deliver(&mut self, request: &str) {
        let request = FindPetition { prefix: request.to_owned() };
        self.wait_until("the delivery of a request", |all| {
            all.online(all.members()).any(|daemon| daemon.call(&request).is_ok())
        });
    }

    fn leave(&mut self, member: usize) {
        self.commands.push(format!("# machine{member} stops"));
        self.machines[member].running.take().unwrap().0.terminate();
    }

    fn come_back(&mut self, member: usize) {
        self.commands.push(format!("# machine{member} starts"));
        self.start(member);
        self.sync();
    }

    fn rejoin(&mut self, _: usize) {}

    fn begin_seal(&mut self) {
        clock::pause(PREVOTE_TIME);
    }

    fn seal(&mut self) {
        if self.online(self.members()).count() * 10 < self.members() * 7 {
            return;
        }

        // A new display name is something to seal.
        let member = self.machines.iter().position(|machine| machine.running.is_some()).unwrap();
        let before = self.online(self.members()).filter_map(height).max().unwrap();
        let name = key_name(member);
        self.run(member, &format!("host ourclub --name {name}{before} --as {name}"));
        self.wait_for_height(before + 1);
        self.sync();
    }

    fn has_clock(&self) -> bool {
        false
    }

    fn let_days_pass(&mut self, _: i64) {}

    fn news_delay(&self) -> Duration {
        DEADLINE
    }
}

impl Drop for Daemons {
    fn drop(&mut self) {
        if std::thread::panicking() {
            println!("{}", self.commands.join("\n"));
        }

        // The daemons end before their directories are removed.
        for machine in &mut self.machines {
            machine.running = None;
        }
    }
}
