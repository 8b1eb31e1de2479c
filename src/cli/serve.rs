//! `djdns serve`: runs the daemon.

mod admissions;

use std::{
    env,
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    time::Duration,
};

use crate::json::contract::prints_no_json;
use clap::Args;
use djdns_api::{
    files::SERVICE_DATA_DIR,
    text::{shell_word::shell_quote, steps},
};
use djdns_base::util::message::{message, step};
use djdns_client::{
    Client, ClientError, Options, Result, background,
    location::LocationSource,
    session::{LOCK_ATTEMPTS_MAX, LOCK_RETRY_DELAY, greet_daemon_at, read_env_var},
};
use djdns_config::{
    Config,
    dht::{DhtArguments, DhtListen, DhtNode},
    door::HttpListen,
    errors, last_good,
    peers::{Contact, Listen, PeerListen},
    public_address::PublicAddress,
};
use djdns_console::server::read_only;
use djdns_daemon::{
    ServeOptions, Startup, log_output, ports,
    ports::{FallbackPorts, ListenerAddresses},
    sockets,
    systemd::notify,
};
use djdns_dns::{Places, Upstream};
use djdns_node::Node;
use djdns_os::{autostart, clock, platform::Platform, process};

use super::{GlobalOptions, beginning, context::CommandContext, hooks::SystemService};

/// Run the daemon, which answers DNS on this machine.
///
/// It listens on 127.0.0.1:53 and [::1]:53 by default, and on sockets from systemd. When it
/// is ready it prints a command to try. Stop it with Ctrl-C or `djdns serve --stop`. On SIGHUP or
/// `djdns config reload` it reads its configuration again without losing a query.
///
/// If port 53 is taken or not permitted, the daemon uses port 5300. That is enough for djdns's own commands and for sites.
/// `djdns system enable` makes every program use djdns. On Linux, port 53 stays with a server that had it once, also while that
/// server is stopped. To take the port, give `--dns 127.0.0.1:53`.
///
/// DNS over TLS, HTTPS and QUIC have to be turned on. `djdns status --details` shows their certificate. Peers,
/// which are other nodes that exchange pages with this one, connect on UDP port 31415.
///
/// If another program on this machine has a default port, this daemon takes a free port and keeps it. `djdns config show`
/// lists the ports.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns serve --dns 127.0.0.1:5300 --peer 192.0.2.7:31415")]
#[command(add = prints_no_json("its addresses, as text"))]
pub(crate) struct ServeCommand {
    /// Address for DNS; may be repeated [default: the configuration, or else port 53 of localhost]
    #[arg(long, value_name = "ADDR", value_parser = errors::address)]
    dns: Vec<SocketAddr>,
    /// Address for DNS over TLS; may be repeated [default: the configuration, or else none]
    #[arg(long, value_name = "ADDR", value_parser = errors::tls_address)]
    dot: Vec<SocketAddr>,
    /// Address for DNS over HTTPS, at /dns-query; may be repeated [default: the configuration, or else none]
    #[arg(long, value_name = "ADDR", value_parser = errors::https_address)]
    doh: Vec<SocketAddr>,
    /// Address for DNS over QUIC; may be repeated [default: the configuration, or else none]
    #[arg(long, value_name = "ADDR", value_parser = errors::tls_address)]
    doq: Vec<SocketAddr>,
    /// Resolver for names outside the pages: 192.0.2.53, tls://dns.example or
    /// https://dns.example/dns-query; may be repeated [default: the configuration, or else the
    /// resolvers of this machine]
    #[allow(rustdoc::bare_urls, reason = "this is a help text, and the URL is an example")]
    #[arg(long = "upstream", value_name = "ADDR")]
    upstreams: Vec<Upstream>,
    /// Address for HTTP, with metrics and health, or `off` [default: the configuration, or else 127.0.0.1:8053]
    #[arg(long, value_name = "ADDR")]
    http: Option<HttpListen>,
    /// Address for music players, or `off` [default: the configuration, or else 127.0.0.1:8054]
    #[arg(long, value_name = "ADDR")]
    content: Option<HttpListen>,
    /// Address at which browsers open sites as NAME.localhost, or `off` [default: the configuration, or else port
    /// 8055 of localhost, unless HTTP is off]
    #[arg(long, value_name = "ADDR")]
    web: Option<HttpListen>,
    /// Address for peers, or `off`; may be repeated [default: the configuration, or else [::]:31415]
    #[arg(long, value_name = "ADDR")]
    listen: Vec<Listen>,
    /// Also connect to this peer: its address, name or beacon; may be repeated
    #[arg(long = "peer", value_name = "ADDR")]
    peers: Vec<Contact>,
    /// Address or host name at which peers on the internet reach this node, with an optional port [default:
    /// the configuration, or else found automatically]
    #[arg(long, value_name = "ADDR")]
    public_address: Option<PublicAddress>,
    /// Address for the DHT, which finds nodes on other networks, or `off` [default: the configuration,
    /// or else 0.0.0.0:31417]
    #[arg(long, value_name = "ADDR")]
    dht: Option<DhtListen>,
    /// Join the DHT through this node instead of the public bootstrap nodes; may be repeated
    #[arg(long, value_name = "ADDR")]
    dht_bootstrap: Vec<DhtNode>,
    /// Run without a terminal, and return when the daemon is ready; `djdns logs` shows its log
    #[arg(long)]
    background: bool,
    /// Stop the daemon of the data directory instead, and wait until it has ended
    #[arg(long, conflicts_with_all = START_OPTIONS)]
    stop: bool,
    /// Restart the daemon of the data directory with this version of djdns, and with its present options. This also
    /// updates a service's copy of the program, and may ask for your password
    #[arg(long, conflicts_with_all = START_OPTIONS, conflicts_with = "stop")]
    restart: bool,
    /// Run as the service of `djdns system enable`, with the log and the list of suffixes in this directory
    #[arg(long, value_name = "DIR", hide = true, conflicts_with_all = ["background", "stop", "restart"])]
    service: Option<PathBuf>,
}

/// The options that only the start of a daemon takes.
const START_OPTIONS: [&str; 14] = [
    "background",
    "dns",
    "dot",
    "doh",
    "doq",
    "upstreams",
    "http",
    "content",
    "web",
    "listen",
    "peers",
    "public_address",
    "dht",
    "dht_bootstrap",
];

/// The daemon's name in the lock of the data directory.
const LOCK_HOLDER_NAME: &str = "djdns serve";

/// How long a service waits for the disk of its data directory (choice: less than the 90 s that systemd allows for a start).
const DISK_MOUNT_TIMEOUT: Duration = Duration::from_secs(60);
const DISK_POLL_INTERVAL: Duration = Duration::from_millis(500);

fn is_locked_by_command(error: &anyhow::Error) -> bool {
    djdns_datadir::lock_holder(error).is_some_and(|holder| !holder.starts_with(LOCK_HOLDER_NAME))
}

/// The data directory. With --data-dir it is known even if the configuration is wrong.
fn data_dir(context: &CommandContext) -> Result<PathBuf> {
    context.options().data_dir.clone().map_or_else(|| context.data_dir(), Ok)
}

/// Refuses to start if another daemon uses the same data directory.
fn check_no_daemon_running(data_dir: &Path) -> Result<()> {
    let Some(greeting) = greet_daemon_at(data_dir) else { return Ok(()) };
    let process = greeting.map_or_default(|daemon| format!(", process {}", daemon.process));
    Err(ClientError::refused(
        message!("a daemon already runs for {}{process}", data_dir.display())
            .step(steps::status_shows("its state"))
            .step(step!("A second node needs another " {"--data-dir"}))
            .joined(". "),
    ))
}

/// Waits for a data directory whose disk is not mounted yet. A service that failed at once would soon be given up.
fn wait_for_disk(context: &CommandContext, data_dir: &Path) {
    let Err(gone) = context.check_data_dir_mounted(data_dir) else { return };
    tracing::warn!("{gone}\nThe daemon waits for it for {} s", DISK_MOUNT_TIMEOUT.as_secs());

    let deadline = clock::monotonic_now() + DISK_MOUNT_TIMEOUT;
    while clock::monotonic_now() < deadline && context.check_data_dir_mounted(data_dir).is_err() {
        clock::pause(DISK_POLL_INTERVAL);
    }
}

/// Starts this command line again, without `--background`, as a process that outlives the terminal.
fn start_in_background(context: &CommandContext, data_dir: &Path) -> Result<()> {
    let mut command = process::command_without_terminal(beginning::current_exe_path()?);
    command.args(env::args_os().skip(1).filter(|word| word != "--background"));

    let process = background::start_daemon(command, data_dir)?;
    context.show_note(
        message!("the daemon runs as process {process}")
            .step(steps::status_shows("its state"))
            .joined(". "),
    );
    Ok(())
}

/// Says what has become of the machine's names, if they came from the daemon that has stopped.
fn warn_if_nameserver(context: &CommandContext) {
    let problem = context.data_dir().ok().and_then(|dir| context.find_machine_problem(&dir));
    problem.into_iter().for_each(|problem| context.warn_of_problem(&problem));
}

/// The context for a first node of the user beside the system's service. To serve is the one way to ask for such a node.
fn context_for_user_node(context: &CommandContext) -> Result<CommandContext> {
    let service = context.data_dir()?;
    let own = context.own_data_dir()?;
    context.warn(
        message!("this starts a separate node beside the system service, and your commands now mean that node")
            .cause("The service's clubs stay in the service")
            .step(step!("To reach them, add " ["--data-dir {}", service.display()]))
            .joined(". ")
            .step(step!(
                "To go back for good, run "
                ["djdns serve --stop"]
                " and "
                ["mv {} {}", shell_quote(own.display()), shell_quote(own.with_extension("old").display())]
            )),
    );

    let config = context.options().config_file.clone();
    let global = GlobalOptions {
        data_dir: Some(own),
        config,
        quiet: context.quiet,
        ..GlobalOptions::default()
    };
    Ok(CommandContext::new(
        context.feature_list(),
        &global,
        LOCK_HOLDER_NAME,
        context.recent.clone(),
    ))
}

impl ServeCommand {
    pub(crate) fn run(mut self, context: &mut CommandContext) -> Result<()> {
        if self.stop {
            context.stop_daemon()?;
            context.show_note("the daemon has stopped");
            warn_if_nameserver(context);
            return Ok(());
        }
        if self.restart {
            let program = env::current_exe().map_err(ClientError::refused)?;
            return context.restart_daemon(&program);
        }

        let features = context.feature_list();
        let service = features.parts::<dyn SystemService>().next();
        self.service = self.service.or_else(|| service?.dir_from_environment());
        if let (Some(service), Some(dir)) = (service, self.service.clone()) {
            let recent = context.recent.clone();
            let Options { data_dir, config_file, .. } = context.options().clone();
            // On Windows and macOS the service names the user's configuration file, which need not exist.
            let config = config_file.filter(|file| {
                Platform::CURRENT == Platform::Linux || !matches!(file.try_exists(), Ok(false))
            });
            let global =
                GlobalOptions { data_dir, config, quiet: true, ..GlobalOptions::default() };
            let serve = move || {
                self.serve(&CommandContext::new(features, &global, LOCK_HOLDER_NAME, recent))
            };
            return service.run(&dir, Box::new(serve));
        }
        let Some(log) = autostart::launch_agent_log().filter(|_| autostart::is_launch_agent())
        else {
            return self.serve_unless_running(context);
        };
        log_output::redirect_to_file(log);
        let result = self.serve_unless_running(context);
        if let Err(error) = &result {
            tracing::error!("the daemon has failed: {error}");
            // The command that has asked launchd for this daemon waits for the file. Without it, that command names the log.
            if let Some(file) = autostart::launch_agent_failure_file() {
                let _ = std::fs::write(file, error.to_string());
            }
        }
        log_output::flush();
        result
    }

    fn serve_unless_running(self, context: &mut CommandContext) -> Result<()> {
        if context.options().data_dir.is_none()
            && context.location()?.source == LocationSource::Service
        {
            return self.serve_unless_running(&mut context_for_user_node(context)?);
        }

        let data_dir = data_dir(context)?;
        let Err(refusal) = context.check_may_serve(&data_dir) else { return self.serve(context) };

        // Many messages say to start a missing daemon with this command.
        if context.ui().can_confirm()
            && Platform::CURRENT != Platform::Windows
            && !context.daemon_runs()?
        {
            context.show_note(
                "starting the service, which serves this data directory with its own options",
            );
            let program = env::current_exe().map_err(ClientError::refused)?;
            context.restart_service(&program)?;
            context.show_note("the service runs");
            return Ok(());
        }

        // The start at login stays set up for the time after `djdns system disable`. Its manager would repeat a start that fails.
        let is_login = self.background
            || autostart::is_launch_agent()
            || env::var_os("NOTIFY_SOCKET").is_some();
        if !is_login {
            return Err(refusal);
        }
        context.show_note(refusal.message());
        notify::report_ready("the system service serves this data directory");
        notify::flush();
        Ok(())
    }

    /// The addresses that the options or else the configuration give.
    fn listener_addresses(&self, config: &Config) -> Result<ListenerAddresses> {
        let configured = ListenerAddresses::new(config, &read_env_var);
        let peers = match &self.listen[..] {
            [] => configured.peers,
            given => Some(PeerListen::of(given).map_err(ClientError::invalid)?),
        };

        Ok(ListenerAddresses {
            http: self.http.or(configured.http),
            content: self.content.or(configured.content),
            peers,
            dht: self.dht.or(configured.dht),
        })
    }

    /// The ports that this daemon leaves to other programs.
    fn ports_left_to_others(&self, config: &Config, data_dir: &Path) -> FallbackPorts {
        let mut ports = FallbackPorts::load(data_dir);

        // The service and the package's socket unit add port 53 to any configured addresses.
        let is_service = self.service.is_some();
        let is_default = self.dns.is_empty() && config.dns.is_empty();
        if is_default || is_service || data_dir == Path::new(SERVICE_DATA_DIR) {
            ports.port_53.find_other_servers(data_dir);
        }

        // The machine's nameserver needs port 53. Behind another server, it keeps the port to which that server forwards.
        if is_service && !ports.port_53.belongs_to_other_server(Ipv4Addr::LOCALHOST.into()) {
            ports.forget(ports::DNS_LISTENER);
        }
        ports
    }

    fn serve(self, context: &CommandContext) -> Result<()> {
        let data_dir = data_dir(context)?;
        let is_service = self.service.is_some() || last_good::has_service_manager(&read_env_var);
        if is_service || autostart::is_launch_agent() {
            wait_for_disk(context, &data_dir);
        }
        context.check_data_dir_mounted(&data_dir)?;
        check_no_daemon_running(&data_dir)?;

        let mut config = if is_service {
            let file = context.options().config_file.as_deref();
            last_good::load_with_fallback(file, &data_dir, &read_env_var)
                .map_err(ClientError::refused)?
        } else {
            context.config()?
        };
        if self.background {
            return start_in_background(context, &data_dir);
        }

        let mut listeners = self.listener_addresses(&config)?;
        let mut ports = self.ports_left_to_others(&config, &data_dir);
        ports.assign_free_ports(&mut listeners);

        config.content.argument = listeners.content;
        config.peers.dht_arguments = DhtArguments { door: self.dht, nodes: self.dht_bootstrap };
        let mut dns = if self.dns.is_empty() { config.dns.clone() } else { self.dns };
        let features = context.feature_list();
        let service = features.parts::<dyn SystemService>().next().zip(self.service);
        if let Some((service, _)) = &service {
            service.add_addresses(&mut dns, &ports.port_53);
        }
        let or = |said: Vec<SocketAddr>, configured: &[SocketAddr]| match said.is_empty() {
            true => configured.to_vec(),
            false => said,
        };
        let encrypted = Places {
            dot: or(self.dot, &config.dot),
            doh: or(self.doh, &config.doh),
            doq: or(self.doq, &config.doq),
        };
        let upstreams = self.upstreams;
        let quiet = context.quiet;
        let http = listeners.http.unwrap_or_default();
        let listen = listeners.peers.unwrap_or_default();
        let peers = self.peers;
        let recent = context.recent.clone();
        let options = ServeOptions {
            dns,
            encrypted,
            upstreams,
            http,
            web: self.web,
            listen,
            public_address: self.public_address,
            peers,
            config,
            is_service,
            quiet,
            recent,
        };
        // Sockets come first: opening them drops privileges, and threads inherit those of their parent.
        let bound = sockets::bind_all(features, &options, &mut ports)?;
        let _log = log_output::start_thread().map_err(anyhow::Error::from)?;
        let startup = Startup::begin()?;
        let node = {
            let mut progress = context.start_progress();
            let mut tries = 0;
            loop {
                let opened = Node::open_to_serve(
                    features,
                    &data_dir,
                    LOCK_HOLDER_NAME,
                    &mut |label, done, total| {
                        progress.update(label, done, total);
                    },
                );
                // A command has the lock only briefly, so that waiting helps; a daemon keeps it.
                if tries == LOCK_ATTEMPTS_MAX || !opened.as_ref().is_err_and(is_locked_by_command) {
                    break opened.map_err(sockets::about_rights)?;
                }
                tries += 1;
                clock::pause(LOCK_RETRY_DELAY);
            }
        };
        context.record_data_dir_in_use(&data_dir);
        ports.save(&node.store);
        for notice in node.notices() {
            tracing::warn!("{notice}");
        }
        // A service of the system cannot read the keys of users.
        if service.is_none() {
            admissions::finish_in_background(context, &node)?;
        }
        let _service = service
            .map(|(service, dir)| {
                service.start(&node, startup.daemon.clone(), &bound.dns_addresses(), &dir)
            })
            .transpose()
            .map_err(anyhow::Error::from)?;
        Ok(djdns_daemon::serve_until_shutdown(
            &node,
            bound,
            &options,
            std::sync::Arc::new(djdns_handlers::reporter::NodeReporter {
                console: |session, asked, now| {
                    read_only::serve_path(Client::new_inside_daemon(session), asked, now)
                },
            }),
            startup,
        )?)
    }
}
