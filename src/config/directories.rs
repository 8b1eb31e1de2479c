//! Where each system has the data, the identity keys and the configuration by default.
//!
//! The keys are never inside the data directory, which the daemon can read (P4).

use std::path::PathBuf;

use djdns_os::{permissions, platform::Platform};

use super::{Environment, SYSTEM_FILE, non_empty_var};

/// The name of a configuration file.
pub(super) const CONFIG_FILE_NAME: &str = "djdns.toml";

/// The variable with the user's home directory, as messages name it.
pub(super) const HOME_VARIABLE: &str = match Platform::CURRENT {
    Platform::Linux | Platform::MacOs => "$HOME",
    Platform::Windows => "%LOCALAPPDATA%",
};

/// The default paths, as help texts name them.
pub struct DefaultPaths {
    pub data: &'static str,
    pub keys: &'static str,
    pub own_file: &'static str,
    pub system_file: &'static str,
}

/// The default paths of this system.
pub const DEFAULT_PATHS: DefaultPaths = DefaultPaths::for_platform(Platform::CURRENT);

impl DefaultPaths {
    const fn for_platform(platform: Platform) -> DefaultPaths {
        match platform {
            Platform::Linux => DefaultPaths {
                data: "~/.local/share/djdns",
                keys: "~/.config/djdns/keys",
                own_file: "~/.config/djdns/djdns.toml",
                system_file: SYSTEM_FILE,
            },
            Platform::MacOs => DefaultPaths {
                data: "~/Library/Application Support/djdns/data",
                keys: "~/Library/Application Support/djdns/keys",
                own_file: "~/Library/Application Support/djdns/djdns.toml",
                system_file: "/Library/Application Support/djdns/djdns.toml",
            },
            Platform::Windows => DefaultPaths {
                data: r"%LOCALAPPDATA%\djdns\data",
                keys: r"%LOCALAPPDATA%\djdns\keys",
                own_file: r"%LOCALAPPDATA%\djdns\djdns.toml",
                system_file: r"%ProgramData%\djdns\djdns.toml",
            },
        }
    }
}

/// The user's data directory.
pub(crate) fn data_dir(platform: Platform, env: Environment<'_>) -> Option<PathBuf> {
    dir_from_env_var(env, "XDG_DATA_HOME").or_else(|| match platform {
        Platform::Linux => Some(home_dir(platform, env)?.join(".local/share/djdns")),
        Platform::MacOs | Platform::Windows => Some(application_dir(platform, env)?.join("data")),
    })
}

/// The directory with the user's configuration file and key directory.
pub(super) fn config_dir(platform: Platform, env: Environment<'_>) -> Option<PathBuf> {
    dir_from_env_var(env, "XDG_CONFIG_HOME").or_else(|| application_dir(platform, env))
}

/// The directory with the configuration for all users.
pub(crate) fn system_config_dir(platform: Platform, env: Environment<'_>) -> PathBuf {
    match platform {
        Platform::Linux => PathBuf::from(SYSTEM_FILE).with_file_name(""),
        Platform::MacOs => "/Library/Application Support/djdns".into(),
        Platform::Windows => non_empty_var(env, "ProgramData")
            .map_or(r"C:\ProgramData".into(), PathBuf::from)
            .join("djdns"),
    }
}

/// The configuration for users without a file of their own. It need not exist.
pub fn system_file(env: Environment<'_>) -> PathBuf {
    system_config_dir(Platform::CURRENT, env).join(CONFIG_FILE_NAME)
}

/// [`system_file`], unless another ordinary user can have written it.
pub(super) fn trusted_system_file(env: Environment<'_>) -> Option<PathBuf> {
    Some(system_file(env)).filter(|file| permissions::is_from_administrator(file))
}

/// The user's home directory. Some shells for Windows set `HOME`, so it would differ from one terminal to the next.
pub(super) fn home_dir(platform: Platform, env: Environment<'_>) -> Option<PathBuf> {
    non_empty_var(env, if platform == Platform::Windows { "USERPROFILE" } else { "HOME" })
        .map(PathBuf::from)
}

/// The user's directory for djdns. On Windows it is not in the roaming profile, which is copied to servers and other machines.
fn application_dir(platform: Platform, env: Environment<'_>) -> Option<PathBuf> {
    let all = match platform {
        Platform::Linux => home_dir(platform, env)?.join(".config"),
        Platform::MacOs => home_dir(platform, env)?.join("Library/Application Support"),
        Platform::Windows => match non_empty_var(env, "LOCALAPPDATA") {
            Some(dir) => dir.into(),
            None => home_dir(platform, env)?.join("AppData").join("Local"),
        },
    };
    Some(all.join("djdns"))
}

/// `$variable/djdns`, if the variable has an absolute path.
fn dir_from_env_var(env: Environment<'_>, variable: &str) -> Option<PathBuf> {
    Some(
        non_empty_var(env, variable)
            .map(PathBuf::from)
            .filter(|dir| dir.is_absolute())?
            .join("djdns"),
    )
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;

    use super::*;

    #[test]
    fn help_texts_name_the_paths_in_use() {
        let env = |name: &str| match name {
            "HOME" => Some("~".into()),
            "LOCALAPPDATA" | "ProgramData" => Some(format!("%{name}%").into()),
            _ => None,
        };
        for platform in [Platform::Linux, Platform::MacOs, Platform::Windows] {
            let DefaultPaths { data, keys, own_file, system_file } =
                DefaultPaths::for_platform(platform);
            let shown = [data, keys, own_file, system_file]
                .map(|path| PathBuf::from(path.replace('\\', "/")));
            let own = config_dir(platform, &env).unwrap();
            let machine = system_config_dir(platform, &env);
            let data = data_dir(platform, &env).unwrap();
            assert_eq!(
                [
                    data,
                    own.join("keys"),
                    own.join(CONFIG_FILE_NAME),
                    machine.join(CONFIG_FILE_NAME)
                ],
                shown
            );
        }
    }

    #[test]
    fn each_system_has_its_own_directories() {
        let check = |platform, variables: &[(&str, &str)], expect: Option<[&str; 2]>| {
            let env = |name: &str| {
                variables.iter().find(|row| row.0 == name).map(|row| OsString::from(row.1))
            };
            let found = data_dir(platform, &env).zip(config_dir(platform, &env));
            assert_eq!(found.map(<[PathBuf; 2]>::from), expect.map(|dirs| dirs.map(PathBuf::from)));
        };
        let all = [("HOME", "/h"), ("USERPROFILE", "/u"), ("LOCALAPPDATA", "/l")];
        check(Platform::Linux, &all, Some(["/h/.local/share/djdns", "/h/.config/djdns"]));
        let support = "/h/Library/Application Support/djdns";
        check(Platform::MacOs, &all, Some([&format!("{support}/data"), support]));
        check(Platform::Windows, &all, Some(["/l/djdns/data", "/l/djdns"]));
        let local = "/u/AppData/Local/djdns";
        check(Platform::Windows, &all[..2], Some([&format!("{local}/data"), local]));
        check(Platform::Windows, &all[..1], None);

        let dir = std::env::temp_dir();
        let xdg = dir.to_str().unwrap();
        let chosen = dir.join("djdns");
        for platform in [Platform::Linux, Platform::MacOs, Platform::Windows] {
            let variables = [all[0], all[2], ("XDG_DATA_HOME", xdg), ("XDG_CONFIG_HOME", xdg)];
            check(platform, &variables, Some([chosen.to_str().unwrap(); 2]));
            check(platform, &[("XDG_DATA_HOME", "d"), ("XDG_CONFIG_HOME", "c")], None);
        }
    }
}
