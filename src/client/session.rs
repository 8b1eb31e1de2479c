//! The client and its connection to the node.

mod daemon_link;

use std::{
    ffi::OsString,
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_api::{
    control::{
        call::Call, calls, client, client::Client as Connection, greeting::Greeting, socket_path,
    },
    error::action::ActionError,
    failure::Failure,
    files::SERVICE_DATA_DIR,
    limits::CONTROL_SILENCE,
    text::error::client::OLDER_DAEMON_MESSAGE,
};
use djdns_base::{
    features::FeatureList,
    key::PublicKey,
    limits::PEERS_PORT,
    time::Tick,
    util::{
        message::{Message, message, step},
        mutex::lock,
    },
};
use djdns_beacon::limits::BEACON_RECORD_LETTERS;
use djdns_config::Config;
use djdns_handlers::session::NodeSession;
use djdns_os::{clock, path_error, privileges, users};

use self::daemon_link::DaemonLink;
use super::{
    DeferredConsent, OutputMode, QuestionKind,
    error::{ClientError, Result, config_error},
    location,
    location::{LocationSource, NodeLocation, NodeSettings, service_dir},
    options::Options,
    ui::{Passphrase, ProgressReporter, Silent, Ui},
};

/// A handle to the node of one data directory, and to the user's identity keys.
///
/// The client connects with its first request: to the daemon if one runs, or else by opening the data directory in this
/// process. In that case it holds the directory's lock until it is dropped or [`Client::disconnect`] is called. If the daemon
/// has closed the connection during a pause, the next request connects again. No request is sent twice. All methods block.
pub struct Client {
    features: FeatureList,
    options: Options,
    /// Set by [`Client::keep_settings`].
    pub(super) settings: Option<Arc<NodeSettings>>,
    ui: Arc<dyn Ui>,
    /// Decides which questions are asked.
    pub output_mode: OutputMode,
    /// Set while the client performs the action of a form.
    pub deferred_consent: Option<DeferredConsent>,
    /// What the command has left out so far. `None` unless a command collects that.
    pub(super) omissions: Mutex<Option<Vec<Message>>>,
    /// Whether the action may create the data directory.
    may_create: bool,
    /// Whether the client runs inside the daemon, where it has one lasting session and none of a user's files.
    is_in_daemon: bool,
    /// The program with which an older daemon is restarted, if the user agrees. The user is asked only once.
    restart_offer: Option<PathBuf>,
    /// Until when no further submission checks whether it can leave this machine.
    pub(super) unsent_checked_until: Tick,
    /// Shared with the clients that [`Client::new_sharing_connection`] makes.
    link: Arc<Mutex<Option<NodeConnection>>>,
}

/// Makes clients with the same features and options.
#[derive(Clone)]
pub struct ClientFactory {
    pub features: FeatureList,
    pub options: Options,
}

impl ClientFactory {
    /// A new client with the [`Silent`] user interface.
    pub fn create(&self) -> Client {
        Client::new(self.features, self.options.clone())
    }
}

/// Attempts to open a data directory that another command has locked, and the pause between them.
pub const LOCK_ATTEMPTS_MAX: usize = 100;
pub const LOCK_RETRY_DELAY: Duration = Duration::from_millis(30);

/// The failure of a daemon that listens but cannot be reached.
fn daemon_unreachable_error(dir: &Path, error: &io::Error) -> ClientError {
    let is_denied = error.kind() == io::ErrorKind::PermissionDenied;
    if is_denied && service_dir() == Some(dir) {
        let user = users::find(|user| user.id == users::effective_id());
        return ActionError::ServiceDenied { user: user.map(|user| user.name) }.into();
    }

    let obstacle = path_error::find_blocking_component(&socket_path(dir));
    let dir = dir.display();
    let remedy = step!("Run the command as the daemon's user, or join its group");
    let message = match obstacle {
        _ if client::is_silence(error) => message!(
            "the daemon for {dir} has accepted no connection for {} s",
            CONTROL_SILENCE.as_secs()
        )
        .cause("It may be stuck")
        .step("Restart it")
        .joined(". "),
        Some(cause) => {
            ActionError::DataDirUnusable { cause, remedy: is_denied.then_some(remedy) }.message()
        }
        None if is_denied => {
            message!("the daemon for {dir} does not accept this user ({error})").step(remedy)
        }
        None => message!("the daemon for {dir} cannot be reached: {error}"),
    };
    Failure::unreachable(message).into()
}

/// The data directory of the system's service.
pub const SERVICE_DIR: &str = SERVICE_DATA_DIR;

/// Where the data directory comes from without any setting.
pub const DEFAULT_DIR_SOURCE: &str = LocationSource::Default.label();

/// The refusal of a command that only reads, where there is no data yet.
fn no_data_error(dir: &Path) -> ClientError {
    if let Some(cause) = path_error::find_blocking_component(dir) {
        return ClientError::not_found(ActionError::DataDirUnusable { cause, remedy: None });
    }
    let exists = dir.try_exists().unwrap_or(true);
    ActionError::NoData { dir: dir.to_owned(), exists }.into()
}

/// The node that answers requests.
enum NodeConnection {
    /// The daemon of the data directory.
    Daemon(DaemonLink),
    /// This process, which opened the data directory itself or is the daemon.
    Direct(Box<NodeSession>),
}

/// Sends a call to the daemon of a data directory, and never opens that directory. `None` if no daemon can be reached.
pub fn call_daemon_at<C: Call>(data_dir: &Path, call: C) -> Option<Result<C::Reply>> {
    let mut connection = Connection::connect(data_dir).ok()??;
    let mut send = || {
        connection.greet()?.check_version()?;
        Ok(connection.call(&call, &mut |_, _, _| {})?)
    };
    Some(send())
}

/// The greeting of the daemon of a data directory, which may have any version. `None` if no daemon can be reached.
pub fn greet_daemon_at(data_dir: &Path) -> Option<Result<Greeting, Failure>> {
    Some(Connection::connect(data_dir).ok()??.greet())
}

impl Client {
    /// Creates a client with the [`Silent`] user interface. Opens nothing yet.
    pub fn new(features: FeatureList, options: Options) -> Client {
        let ui = Arc::new(Silent);
        let link = Arc::default();
        Client {
            features,
            options,
            settings: None,
            ui,
            output_mode: OutputMode::Text,
            deferred_consent: None,
            omissions: Mutex::default(),
            may_create: false,
            is_in_daemon: false,
            restart_offer: None,
            unsent_checked_until: Tick::START,
            link,
        }
    }

    /// A client inside the daemon. It has no keys, and reads no configuration and no other file of a user.
    pub fn new_inside_daemon(session: NodeSession) -> Client {
        let features = session.feature_list();
        let link = Arc::new(Mutex::new(Some(NodeConnection::Direct(Box::new(session)))));
        Client { is_in_daemon: true, link, ..Client::new(features, Options::default()) }
    }

    /// Fails inside the daemon. Every way to a user's files begins here.
    fn require_outside_daemon(&self) -> Result<()> {
        if self.is_in_daemon {
            return Err(ClientError::refused(
                "the daemon has no access to a user's keys and settings",
            ));
        }
        Ok(())
    }

    /// Sets the user interface for passphrases, confirmations, notes and progress.
    #[must_use]
    pub fn with_ui(self, ui: impl Ui + 'static) -> Client {
        Client { ui: Arc::new(ui), ..self }
    }

    /// The options that the client was created with.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// The features that the client was created with.
    pub fn feature_list(&self) -> FeatureList {
        self.features
    }

    /// Makes further clients for the same node and keys, such as one for each thread.
    pub fn factory(&self) -> ClientFactory {
        ClientFactory { features: self.features, options: self.options.clone() }
    }

    /// A silent client that uses this client's connection. A separate client would wait for this client's lock.
    pub(crate) fn new_sharing_connection(&self) -> Client {
        let is_in_daemon = self.is_in_daemon;
        let link = self.link.clone();
        let settings = self.settings.clone();
        Client { settings, is_in_daemon, link, ..self.factory().create() }
    }

    /// [`Client::new_sharing_connection`] with this client's user interface.
    pub fn new_sharing_connection_and_ui(&self) -> Client {
        Client { ui: self.ui.clone(), ..self.new_sharing_connection() }
    }

    /// [`Client::new_sharing_connection_and_ui`] for the keys of another user.
    pub(crate) fn new_with_key_dir(&self, dir: &Path) -> Client {
        let mut client = self.new_sharing_connection_and_ui();
        client.options.key_dir = Some(dir.to_owned());
        client
    }

    pub fn ui(&self) -> &dyn Ui {
        &*self.ui
    }

    /// The directory of identity keys.
    pub fn key_dir(&self) -> Result<PathBuf> {
        self.require_outside_daemon()?;
        match &self.options.key_dir {
            Some(dir) => Ok(dir.clone()),
            None => djdns_config::key_dir(&read_env_var).map_err(config_error),
        }
    }

    /// Reads the configuration once, for a command that often needs it, changes none of it, and ends soon.
    ///
    /// A faulty file is not kept, so that each use still reports its error.
    pub fn keep_settings(&mut self) {
        if !self.is_in_daemon {
            self.settings = NodeSettings::read(&self.options, &read_env_var).ok().map(Arc::new);
        }
    }

    /// The configuration of this client's node.
    pub fn config(&self) -> Result<Config> {
        self.require_outside_daemon()?;
        self.load_config().map_err(config_error)
    }

    /// [`Client::config`] with a typed error, for a client outside the daemon.
    pub(super) fn load_config(&self) -> Result<Config, djdns_config::ConfigError> {
        match &self.settings {
            Some(settings) => Ok(settings.config.clone()),
            None => location::load_config(&self.options, &read_env_var),
        }
    }

    /// The data directory: the named directory, or else the user's own if it has a node, or else that of the system's service on
    /// Linux if there is one, or else the user's own.
    pub fn data_dir(&self) -> Result<PathBuf> {
        Ok(self.location()?.data_dir)
    }

    /// The data directory, and the option, variable or file that names it.
    pub fn data_dir_with_source(&self) -> Result<(PathBuf, &'static str)> {
        self.location().map(|location| (location.data_dir, location.source.label()))
    }

    /// The node that this client means.
    pub fn location(&self) -> Result<NodeLocation> {
        self.require_outside_daemon()?;
        if let Some(settings) = &self.settings {
            return Ok(settings.location.clone());
        }
        NodeLocation::find(&self.options, &read_env_var).map_err(config_error)
    }

    /// The named data directory, or else the user's own, even if this client means the system's service.
    pub fn own_data_dir(&self) -> Result<PathBuf> {
        self.require_outside_daemon()?;
        Ok(NodeLocation::find_without_service(&self.options, &read_env_var)
            .map_err(ClientError::refused)?
            .data_dir)
    }

    /// The node, for a command that uses its files without the daemon.
    ///
    /// # Errors
    /// If only root and the system's service may use these files.
    pub(crate) fn location_for_file_access(&self) -> Result<NodeLocation> {
        let location = self.location()?;
        if location.is_foreign_service() && !privileges::is_root() {
            let own_dir =
                self.own_data_dir().ok().filter(|_| location.source == LocationSource::Service);
            return Err(ActionError::ServiceFilesDenied { own_dir }.into());
        }
        Ok(location)
    }

    /// The data directory, for a command that reads its files.
    ///
    /// # Errors
    /// As [`Client::location_for_file_access`], and when it has no pages.
    pub(crate) fn existing_data_dir(&self) -> Result<PathBuf> {
        let dir = self.location_for_file_access()?.data_dir;
        self.check_data_dir_mounted(&dir)?;
        if djdns_datadir::is_new(&dir) {
            return Err(no_data_error(&dir));
        }
        Ok(dir)
    }

    /// Sends a call to the daemon; when none runs, opens the data directory itself.
    ///
    /// # Errors
    /// The node's refusal, or why there is no node to ask.
    pub fn call<C: Call>(&mut self, call: C) -> Result<C::Reply> {
        self.connect_or_restart()?;

        let mut progress = self.start_progress();
        let on_progress = &mut |label: &str, done, total| progress.update(label, done, total);
        match &mut *lock(&self.link) {
            Some(NodeConnection::Daemon(daemon)) => Ok(daemon.call(&call, on_progress)?),
            Some(NodeConnection::Direct(session)) => Ok(session.call(call, on_progress)?),
            None => Err(ClientError::UnexpectedResponse),
        }
    }

    /// Sends a call for a remark. It is not worth an error, or the restart of an older daemon.
    pub(crate) fn call_if_possible<C: Call>(&mut self, call: C) -> Option<C::Reply> {
        let offer = self.restart_offer.take();
        let result = self.call(call).ok();
        self.restart_offer = offer;
        result
    }

    /// Connects to the node. If that is an older daemon, it offers the restart.
    fn connect_or_restart(&mut self) -> Result<()> {
        let result = self.connect_to_current_version();
        if !matches!(result, Err(ClientError::OlderDaemon)) || !self.may_ask(QuestionKind::Dialogue)
        {
            return result;
        }
        let Some(program) = self.restart_offer.take() else { return result };

        if !self.confirm(&format!("{OLDER_DAEMON_MESSAGE}\nRestart the daemon now?"))? {
            return result;
        }
        self.restart_daemon(&program)?;
        self.connect_to_current_version()
    }

    /// Connects to the node, and fails if it is a daemon of another version.
    pub(crate) fn connect_to_current_version(&self) -> Result<()> {
        self.drop_closed_connection();

        let mut slot = lock(&self.link);
        let mut link = match slot.take() {
            Some(link) => link,
            None => {
                let mut progress = self.start_progress();
                self.open_node_connection(&mut |label, done, total| {
                    progress.update(label, done, total);
                })?
            }
        };

        // A failure closes the connection, because the user restarts that daemon next.
        if let NodeConnection::Daemon(daemon) = &mut link {
            daemon.greet_once()?.check_version()?;
        }

        *slot = Some(link);
        Ok(())
    }

    /// Forgets a connection that the daemon has closed, so that the client connects again.
    fn drop_closed_connection(&self) {
        let is_closed = |link: &mut NodeConnection| match link {
            NodeConnection::Daemon(daemon) => !daemon.is_usable(clock::monotonic_now()),
            NodeConnection::Direct(_) => false,
        };
        lock(&self.link).take_if(is_closed);
    }

    /// The greeting of the daemon, which may have any version.
    pub fn greet_daemon(&self) -> Result<Greeting> {
        match self.connect_to_daemon()? {
            Some(mut connection) => Ok(connection.greet()?),
            None => Err(ClientError::NoDaemon { data_dir: self.data_dir()? }),
        }
    }

    /// Lets the next call offer to restart an older daemon as `program`. `None` withdraws the offer.
    pub fn set_restart_offer(&mut self, program: Option<PathBuf>) {
        self.restart_offer = program;
    }

    /// Sends a call that only a running daemon can answer.
    ///
    /// # Errors
    /// As [`Client::call`], and when no daemon runs.
    pub fn call_daemon<C: Call>(&mut self, call: C) -> Result<C::Reply> {
        self.require_daemon()?;
        self.call(call)
    }

    /// Connects to the daemon, or fails with [`ClientError::NoDaemon`].
    pub fn require_daemon(&mut self) -> Result<()> {
        match self.daemon_runs()? {
            true => Ok(()),
            false => Err(ClientError::NoDaemon { data_dir: self.data_dir()? }),
        }
    }

    /// Whether a daemon runs. Connects to it, but neither creates nor opens a data directory.
    pub fn daemon_runs(&mut self) -> Result<bool> {
        self.drop_closed_connection();

        if !self.is_in_daemon && !matches!(*lock(&self.link), Some(NodeConnection::Daemon(_))) {
            let Some(connection) = self.connect_to_daemon()? else { return Ok(false) };
            *lock(&self.link) = Some(NodeConnection::Daemon(DaemonLink::new(connection)));
        }
        Ok(true)
    }

    /// A new connection to the daemon. `None` if no daemon runs.
    pub(super) fn connect_to_daemon(&self) -> Result<Option<Connection>> {
        self.connect_at(&self.location()?)
    }

    fn connect_at(&self, location: &NodeLocation) -> Result<Option<Connection>> {
        let dir = &location.data_dir;
        self.record_data_dir_in_use(dir);

        let connection =
            Connection::connect(dir).map_err(|error| daemon_unreachable_error(dir, &error))?;

        if connection.is_some() && location.source == LocationSource::Service {
            self.show_hint(format!("using the system service, whose data is in {SERVICE_DIR}"));
        }
        Ok(connection)
    }

    /// The key of the node. `None` if the node has no usable key or cannot be reached.
    pub fn node_key(&mut self) -> Option<PublicKey> {
        let beacon = self
            .call(calls::ReadBeacon { port: PEERS_PORT, letters: BEACON_RECORD_LETTERS })
            .ok()?;
        Some(beacon.key)
    }

    /// Allows this command to create the data directory.
    pub fn allow_creating_data_dir(&mut self) {
        self.may_create = true;
    }

    /// [`Client::allow_creating_data_dir`] on a new machine: the user has chosen no directory, and there is no system service.
    pub fn allow_creating_default_dir(&mut self) -> Result<()> {
        if self.location()?.source == LocationSource::Default {
            self.allow_creating_data_dir();
        }
        Ok(())
    }

    fn open_node_connection(
        &self,
        on_progress: &mut dyn FnMut(&str, u64, u64),
    ) -> Result<NodeConnection> {
        let location = self.location()?;
        if let Some(connection) = self.connect_at(&location)? {
            return Ok(NodeConnection::Daemon(DaemonLink::new(connection)));
        }

        // Other users cannot open the service's files, and root would leave files that the service cannot open.
        let is_named_by_root = location.source != LocationSource::Service && privileges::is_root();
        if location.is_foreign_service() && !is_named_by_root {
            return Err(ClientError::NoDaemon { data_dir: location.data_dir });
        }
        self.check_data_dir_mounted(&location.data_dir)?;
        // To read from a directory that does not exist is a typing error, or comes too early.
        if !self.may_create && djdns_datadir::is_new(&location.data_dir) {
            return Err(no_data_error(&location.data_dir));
        }

        let link = self.open_data_dir(&location.data_dir, on_progress)?;
        self.record_data_dir_in_use(&location.data_dir);
        Ok(link)
    }

    /// Opens the data directory in this process.
    ///
    /// Waits for another command that has it locked, and connects to a daemon that started meanwhile.
    fn open_data_dir(
        &self,
        dir: &Path,
        on_progress: &mut dyn FnMut(&str, u64, u64),
    ) -> Result<NodeConnection> {
        let program = self.options.program.as_deref().unwrap_or("a program that uses djdns");
        let mut open = || NodeSession::open(self.features, dir, program, on_progress);
        for _ in 0..LOCK_ATTEMPTS_MAX {
            match open() {
                Err(error) if djdns_datadir::lock_holder(&error).is_some() => {}
                opened => return Ok(self.connect_in_process(opened?)),
            }
            clock::pause(LOCK_RETRY_DELAY);
            match Connection::connect(dir) {
                Ok(Some(connection)) => {
                    return Ok(NodeConnection::Daemon(DaemonLink::new(connection)));
                }
                Err(error) if client::is_silence(&error) => {
                    return Err(daemon_unreachable_error(dir, &error));
                }
                _ => {}
            }
        }
        Ok(self.connect_in_process(open()?))
    }

    /// Closes the connection, so that other commands can use the data directory. The next request
    /// connects again.
    pub fn disconnect(&mut self) {
        if !self.is_in_daemon {
            *lock(&self.link) = None;
        }
    }

    /// Lets other commands use a data directory that this process has opened. A connection to the daemon stays.
    pub fn release_data_dir(&self) {
        if !self.is_in_daemon {
            lock(&self.link).take_if(|link| matches!(link, NodeConnection::Direct(_)));
        }
    }

    /// Takes the connection to the daemon out of this client. The next request connects again.
    pub fn take_daemon_connection(&mut self) -> Option<Connection> {
        match lock(&self.link).take()? {
            NodeConnection::Daemon(daemon) => Some(daemon.into_connection()),
            NodeConnection::Direct(_) => None,
        }
    }

    /// Prepares a node that this process has just opened.
    fn connect_in_process(&self, session: NodeSession) -> NodeConnection {
        if let Ok(config) = self.config() {
            session.apply_settings(&config);
        }
        for notice in session.opening_notices() {
            self.show_hint(notice);
        }
        NodeConnection::Direct(Box::new(session))
    }

    /// Whether the user may be asked a question of this kind. An option that gives the answer, such as `--yes`, is up to the caller.
    pub fn may_ask(&self, question: QuestionKind) -> bool {
        let suits_output = match question {
            QuestionKind::Dialogue => self.output_mode != OutputMode::Json,
            QuestionKind::Optional => self.output_mode == OutputMode::Text,
        };
        suits_output && self.ui().can_confirm()
    }

    /// Asks the user a yes-or-no question. The reply may take long, so other commands can use the data directory meanwhile.
    pub fn confirm(&self, question: &str) -> Result<bool> {
        self.release_data_dir();
        self.ui.confirm(question)
    }

    /// Asks the user for the passphrase of a key. Other commands can use the data directory meanwhile.
    pub(crate) fn ask_passphrase(&self, key: &str) -> Result<Passphrase> {
        self.release_data_dir();
        self.ui.passphrase(key)
    }

    /// Begins to report the progress of a task.
    pub fn start_progress(&self) -> ProgressReporter {
        ProgressReporter::new(self.ui.clone())
    }

    /// Shows a command for copying.
    pub fn suggest_command(&self, command: &str) {
        self.ui.suggest(command);
    }
}

/// Reads a variable of the process's environment.
pub fn read_env_var(name: &str) -> Option<OsString> {
    std::env::var_os(name)
}

#[cfg(test)]
mod tests {
    use djdns_api::control::fake_daemon;

    use super::*;

    #[test]
    fn a_daemon_of_another_version_gets_no_call() {
        let count_calls = |version: &str| {
            let dir = tempfile::tempdir().unwrap();
            let daemon = fake_daemon::start(dir.path(), version, usize::MAX);

            let connection = Connection::connect(dir.path()).unwrap().unwrap();
            let mut client = Client::new(FeatureList::EMPTY, Options::default());
            *lock(&client.link) = Some(NodeConnection::Daemon(DaemonLink::new(connection)));
            client.call(calls::FlushCache).unwrap_err();
            drop(client);
            daemon.join().unwrap()
        };

        assert_eq!(count_calls("0.9.0"), 0);
        assert_eq!(count_calls("99.0.0"), 0);
        assert_eq!(count_calls(env!("CARGO_PKG_VERSION")), 1);
    }

    #[test]
    fn a_client_in_the_daemon_has_no_files() {
        let dir = tempfile::tempdir().unwrap();
        let session =
            NodeSession::open(FeatureList::EMPTY, dir.path(), "a test", &mut |_, _, _| {});
        let mut client = Client::new_inside_daemon(session.unwrap());
        for client in [&client, &client.new_sharing_connection()] {
            assert!(
                client.keys().is_err() && client.config().is_err() && client.data_dir().is_err()
            );
        }
        client.disconnect();
        assert!(client.call_daemon(calls::ListClaims).unwrap().is_empty());
    }
}
