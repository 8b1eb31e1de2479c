//! Finds out whether this machine's programs use djdns, and which line of commands would set that up as root.

use std::{env, path::Path};

use djdns_client::{Client, options::SystemOptions, session::DEFAULT_DIR_SOURCE};
use djdns_console::{MachineDnsSetup, shell_quote_line};
use djdns_gateway::client::https_report;
use djdns_os::{platform::Platform, systemd};
use djdns_page::name::Name;

use crate::client::{https::system_https_candidates, system_status};

/// The directories in which `sudo` finds a program on every distribution.
const SUDO_SEARCH_DIRS: [&str; 2] = ["/usr/bin", "/usr/sbin"];

/// The set-up on which the commands depend.
struct SetupCommandContext {
    platform: Platform,
    /// How root starts this program.
    program: String,
    /// The data directory, unless root finds it without help.
    data_dir: Option<String>,
    asks_djdns: bool,
    has_port_53: bool,
    /// Whether `djdns system enable` installs a service.
    has_services: bool,
    /// The labels of the user's pages that have no https yet.
    labels: Vec<String>,
}

/// `None` without a daemon, or if the machine's resolver is unknown.
pub(crate) fn inspect_machine(client: &mut Client) -> Option<MachineDnsSetup> {
    let dns = client.greet_daemon().ok()?.dns;
    let options = SystemOptions::default();
    let system = system_status(client, &options).ok()?;
    let asks_djdns = system.uses_nameserver_at(&dns)?;
    let has_port_53 = dns.iter().any(|address| address.port() == 53);
    let (data_dir, from) = client.data_dir_with_source().ok()?;
    let labels = system_https_candidates(client, &options);
    // The administrator of Windows may be another user, who has another default.
    let names_dir = from != DEFAULT_DIR_SOURCE || Platform::CURRENT == Platform::Windows;
    let setup = SetupCommandContext {
        platform: Platform::CURRENT,
        program: env::current_exe().ok()?.to_str()?.to_owned(),
        data_dir: names_dir.then(|| data_dir.display().to_string()),
        asks_djdns,
        has_port_53,
        has_services: Platform::CURRENT != Platform::Linux || systemd::is_running(),
        labels: labels.iter().map(Name::to_host).collect(),
    };
    let mut https_labels = https_report(client).ok()?.map_or(Vec::new(), |report| report.labels);
    https_labels.retain(|label| asks_djdns && system.routes_label_to_djdns(label));
    Some(MachineDnsSetup { asks_djdns, https_labels, root_line: setup.to_command_line() })
}

impl SetupCommandContext {
    /// The commands, which are empty if nothing is missing.
    fn to_command_line(&self) -> String {
        if self.asks_djdns {
            // `system enable` asks about https itself, and its answer may have been no.
            let labels = self.labels.iter().map(String::as_str);
            let words: Vec<&str> = ["https"].into_iter().chain(labels).collect();
            return if self.labels.is_empty() {
                String::new()
            } else {
                self.format_root_command(&words)
            };
        }

        let enable = self.format_root_command(&["enable"]);
        if self.has_services || self.has_port_53 {
            return enable;
        }

        let allow =
            shell_quote_line(&["sudo", "setcap", "cap_net_bind_service=+ep", &self.program]);
        let mut restart = vec![self.program.as_str(), "serve", "--restart"];
        restart.extend(self.data_dir.iter().flat_map(|dir| ["--data-dir", dir.as_str()]));
        [allow, shell_quote_line(&restart), enable].join(" && ")
    }

    /// A subcommand of `djdns system`.
    fn format_root_command(&self, words: &[&str]) -> String {
        let program = Path::new(&self.program);
        let is_in_path = SUDO_SEARCH_DIRS.iter().any(|dir| program == Path::new(dir).join("djdns"));
        let mut line = vec!["sudo", if is_in_path { "djdns" } else { &self.program }, "system"];
        line.extend(words);
        line.extend(self.data_dir.iter().flat_map(|dir| ["--data-dir", dir.as_str()]));
        if self.platform != Platform::Windows {
            return shell_quote_line(&line);
        }
        // PowerShell takes typographic quotes for quotes too, and each kind is escaped by doubling.
        let escaped =
            |c| if "'\u{2018}\u{2019}\u{201a}\u{201b}".contains(c) { vec![c, c] } else { vec![c] };
        let word = |word: &&str| match word.chars().all(|c| c.is_ascii_alphabetic() || c == '-') {
            true => (*word).to_owned(),
            false => format!("'{}'", word.chars().flat_map(escaped).collect::<String>()),
        };
        format!("& {}", line[1..].iter().map(word).collect::<Vec<_>>().join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_for_root_fits_the_machine() {
        let check = |change: &dyn Fn(&mut SetupCommandContext), expect: &str| {
            let mut setup = SetupCommandContext {
                platform: Platform::Linux,
                program: "/usr/bin/djdns".to_owned(),
                data_dir: None,
                asks_djdns: false,
                has_port_53: false,
                has_services: true,
                labels: vec!["ourclub".to_owned()],
            };
            change(&mut setup);
            assert_eq!(setup.to_command_line().replace('\'', ""), expect);
        };
        let allow = "sudo setcap cap_net_bind_service=+ep /usr/bin/djdns";
        let enable = "sudo djdns system enable";
        check(&|_| {}, enable);
        check(&|s| s.platform = Platform::MacOs, enable);
        check(
            &|s| {
                (s.platform, s.program) = (Platform::Windows, r"C:\a b.exe".into());
            },
            r"& C:\a b.exe system enable",
        );
        check(&|s| (s.has_services, s.has_port_53) = (false, true), enable);
        let restart = "/usr/bin/djdns serve --restart";
        check(&|s| s.has_services = false, &format!("{allow} && {restart} && {enable}"));
        check(&|s| (s.asks_djdns, s.labels) = (true, Vec::new()), "");
        check(
            &|s| {
                (s.asks_djdns, s.program, s.data_dir) =
                    (true, "/a/djdns".into(), Some("/d".into()));
            },
            "sudo /a/djdns system https ourclub --data-dir /d",
        );
    }
}
