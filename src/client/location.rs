//! The rule that decides which node a command means, and which configuration belongs to that node.
//!
//! The first of these applies:
//!
//! 1. the directory that `--data-dir`, `$DJDNS_DATA_DIR` or the setting `data-dir` names;
//! 2. the user's own node, if it exists;
//! 3. the system's service on Linux, if it is installed or running;
//! 4. a new node of the user.
//!
//! `djdns serve` and `djdns uninstall` skip step 3.

use std::path::{Path, PathBuf};

use djdns_api::{
    control::{client::Client as Connection, socket_path},
    files::SERVICE_DATA_DIR,
};
use djdns_config::{Config, ConfigError, Environment, paths};
use djdns_os::{permissions, platform::Platform, systemd, users};

use super::options::Options;

/// The data directory of a node, and why a command means that node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeLocation {
    pub data_dir: PathBuf,
    pub source: LocationSource,
}

/// The step of the rule that has applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LocationSource {
    Option,
    Variable,
    Configuration,
    /// The user's own node, which need not exist yet.
    Default,
    Service,
}

impl LocationSource {
    /// The source as `config show` names it.
    pub const fn label(self) -> &'static str {
        match self {
            LocationSource::Option => "--data-dir",
            LocationSource::Variable => "$DJDNS_DATA_DIR",
            LocationSource::Configuration => "the configuration",
            LocationSource::Default => "the default",
            LocationSource::Service => "the system service",
        }
    }
}

/// [`SERVICE_DATA_DIR`], on Linux. Elsewhere the service runs on its user's data directory, and on Windows any user can create that
/// path.
pub fn service_dir() -> Option<&'static Path> {
    (Platform::CURRENT == Platform::Linux).then(|| Path::new(SERVICE_DATA_DIR))
}

impl NodeLocation {
    /// Applies the rule for a user with these options and this environment. That may be another user, such as the one who ran `sudo`.
    pub fn find(options: &Options, env: Environment<'_>) -> Result<NodeLocation, ConfigError> {
        NodeLocation::find_with_service(options, env, None, find_service_dir)
    }

    /// The rule without the system's service: the named directory, or else the user's own.
    pub(crate) fn find_without_service(
        options: &Options,
        env: Environment<'_>,
    ) -> Result<NodeLocation, ConfigError> {
        NodeLocation::find_with_service(options, env, None, || None)
    }

    /// `config` is the user's configuration, if it was read already. `service` returns the data directory of the system's service.
    fn find_with_service(
        options: &Options,
        env: Environment<'_>,
        config: Option<&Config>,
        service: impl FnOnce() -> Option<&'static Path>,
    ) -> Result<NodeLocation, ConfigError> {
        if let Some(named) = NodeLocation::find_explicit(options, env, config)? {
            return Ok(named);
        }

        let own = djdns_config::default_data_dir(env);
        // A directory that systemd has prepared for a unit is that unit's node, even while it is empty.
        let is_prepared = env("STATE_DIRECTORY").is_some_and(|dir| !dir.is_empty());
        let has_own = is_prepared || own.as_ref().is_ok_and(|dir| !djdns_datadir::is_new(dir));
        if !has_own && let Some(dir) = service() {
            return Ok(NodeLocation { data_dir: dir.to_owned(), source: LocationSource::Service });
        }

        Ok(NodeLocation { data_dir: own?, source: LocationSource::Default })
    }

    fn find_explicit(
        options: &Options,
        env: Environment<'_>,
        config: Option<&Config>,
    ) -> Result<Option<NodeLocation>, ConfigError> {
        // A configuration file named with --config is always read, so that errors in it are reported.
        let config = match (config, &options.config_file) {
            (None, Some(file)) => Some(Config::load(Some(file), env)?),
            (config, _) => config.cloned(),
        };

        if let Some(dir) = &options.data_dir {
            return Ok(Some(NodeLocation {
                data_dir: dir.clone(),
                source: LocationSource::Option,
            }));
        }
        if let Some(dir) = env("DJDNS_DATA_DIR").filter(|dir| !dir.is_empty()) {
            let data_dir = paths::resolve(Path::new(""), Path::new(&dir), env);
            return Ok(Some(NodeLocation { data_dir, source: LocationSource::Variable }));
        }

        let config = config.map_or_else(|| Config::load(None, env), Ok)?;
        Ok(config
            .data_dir
            .map(|data_dir| NodeLocation { data_dir, source: LocationSource::Configuration }))
    }

    /// Whether this is the system's service, and that runs as another user than this process.
    pub(crate) fn is_foreign_service(&self) -> bool {
        let is_foreign = |dir: std::fs::Metadata| {
            permissions::owner(&dir).0.to_string() != users::effective_id().to_string()
        };

        service_dir() == Some(self.data_dir.as_path())
            && self.data_dir.metadata().is_ok_and(is_foreign)
    }
}

/// The configuration of the node that [`NodeLocation::find`] finds. The system's service sees no user's files or variables.
pub(crate) fn load_config(options: &Options, env: Environment<'_>) -> Result<Config, ConfigError> {
    let is_of_service = options.config_file.is_none()
        && NodeLocation::find(options, env).is_ok_and(|location| location.is_foreign_service());

    match is_of_service {
        true => Config::load(None, &|_| None),
        false => Config::load(options.config_file.as_deref(), env),
    }
}

/// A node and its configuration, as they were at one moment.
pub(crate) struct NodeSettings {
    pub location: NodeLocation,
    pub config: Config,
    /// Whether the user's file has the setting `data-dir`.
    pub names_data_dir: bool,
}

impl NodeSettings {
    /// [`NodeLocation::find`] and [`load_config`] with one reading of the user's file.
    pub(crate) fn read(options: &Options, env: Environment<'_>) -> Result<Self, ConfigError> {
        let mut config = Config::load(options.config_file.as_deref(), env)?;
        let location =
            NodeLocation::find_with_service(options, env, Some(&config), find_service_dir)?;
        let names_data_dir = config.data_dir.is_some();
        if options.config_file.is_none() && location.is_foreign_service() {
            config = Config::load(None, &|_| None)?;
        }
        Ok(NodeSettings { location, config, names_data_dir })
    }
}

fn find_service_dir() -> Option<&'static Path> {
    service_dir().filter(|dir| has_service(dir))
}

/// Whether a service uses this directory. The directory alone says nothing, because it remains after the package is removed.
fn has_service(dir: &Path) -> bool {
    dir.exists()
        && (systemd::is_installed(Path::new("/"), systemd::SYSTEM_SERVICE)
            || systemd::has_listener(&socket_path(dir))
            // A daemon in a container has its own table of sockets.
            || matches!(Connection::connect(dir), Ok(Some(_))))
}

#[cfg(test)]
mod tests {
    use std::{ffi::OsString, fs};

    use super::*;

    struct User {
        home: tempfile::TempDir,
        options: Options,
        variables: Vec<(&'static str, OsString)>,
    }

    impl User {
        fn new() -> User {
            let home = tempfile::tempdir().unwrap();
            let variables = vec![
                ("XDG_DATA_HOME", home.path().join("data").into()),
                ("XDG_CONFIG_HOME", home.path().join("config").into()),
            ];
            User { home, options: Options::default(), variables }
        }

        fn source(&self, has_service: bool) -> LocationSource {
            let env = |name: &str| {
                self.variables.iter().find(|row| row.0 == name).map(|row| row.1.clone())
            };
            let service = || has_service.then_some(Path::new("/service"));

            let location =
                NodeLocation::find_with_service(&self.options, &env, None, service).unwrap();
            assert_eq!(
                location.data_dir == Path::new("/service"),
                location.source == LocationSource::Service
            );
            location.source
        }

        fn create(&self, dir: &str) -> PathBuf {
            let dir = self.home.path().join(dir);
            fs::create_dir_all(&dir).unwrap();
            dir
        }
    }

    #[test]
    fn each_step_comes_before_the_later_steps() {
        let mut user = User::new();
        assert_eq!(user.source(false), LocationSource::Default);
        assert_eq!(user.source(true), LocationSource::Service);

        user.create("data/djdns");
        assert_eq!(user.source(true), LocationSource::Service, "an empty directory is no node");
        user.create("data/djdns/pages");
        assert_eq!(user.source(true), LocationSource::Default);

        fs::write(user.create("config/djdns").join("djdns.toml"), "data-dir = 'a'").unwrap();
        assert_eq!(user.source(true), LocationSource::Configuration);
        user.variables.push(("DJDNS_DATA_DIR", "b".into()));
        assert_eq!(user.source(true), LocationSource::Variable);
        user.options.data_dir = Some("c".into());
        assert_eq!(user.source(true), LocationSource::Option);
    }

    #[test]
    fn a_unit_keeps_its_empty_state_directory() {
        let mut user = User::new();
        user.variables.push(("STATE_DIRECTORY", "state".into()));

        assert_eq!(user.source(true), LocationSource::Default);
    }

    #[test]
    fn a_user_without_a_home_gets_the_service() {
        let mut user = User::new();
        user.variables.clear();

        assert_eq!(user.source(true), LocationSource::Service);
    }
}
