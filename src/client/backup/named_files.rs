//! The certificates and keys that the settings name.
//!
//! Those in the folder of the settings are part of a backup. A file elsewhere belongs to another program, such as a client of Let's
//! Encrypt, and a backup must not be able to make a restore write there.

use std::{
    fs,
    io::{self, Write},
    path::{Component, Path, PathBuf},
};

use djdns_config::{Config, file::read_text};
use djdns_os::{
    pending_file::{PendingFile, parent_folder},
    permissions, privileges,
};
use zeroize::Zeroizing;

use crate::{Client, ClientError, Result};

/// The settings that name a file.
pub(crate) const SETTINGS: [&str; 3] = ["tls-cert", "tls-key", "secret-file"];

/// A file that a setting names.
pub(super) struct NamedFile {
    pub setting: &'static str,
    pub path: PathBuf,
    pub is_beside_settings: bool,
}

pub(super) fn list(config: &Config) -> Vec<NamedFile> {
    let Some(folder) = config.file.as_deref().map(parent_folder) else { return Vec::new() };
    let paths = [&config.tls_cert, &config.tls_key, &config.transfer.secret_file];

    let mut files = Vec::new();
    for (setting, path) in SETTINGS.into_iter().zip(paths) {
        let Some(path) = path.clone() else { continue };
        let is_beside_settings = path
            .strip_prefix(folder)
            .is_ok_and(|rest| rest.components().all(|part| matches!(part, Component::Normal(_))));
        files.push(NamedFile { setting, path, is_beside_settings });
    }
    files
}

/// Writes the files of a backup that are missing, if its `settings` are in use.
pub(crate) fn restore(
    client: &Client,
    data_dir: &Path,
    settings: &str,
    saved: &[(String, Zeroizing<Vec<u8>>)],
) -> Result<()> {
    let config = client.config()?;
    if !config
        .file
        .as_deref()
        .is_some_and(|file| read_text(file).is_ok_and(|text| text == settings))
    {
        return Ok(());
    }

    for NamedFile { setting, path, is_beside_settings } in list(&config) {
        if let Some((_, bytes)) = saved.iter().find(|(saved, _)| saved == setting)
            && is_beside_settings
            && path.symlink_metadata().is_err()
        {
            write_for_daemon(&path, bytes, data_dir)
                .map_err(|error| ClientError::from_file_error("written", &path, &error))?;
        }
    }
    Ok(())
}

fn write_for_daemon(path: &Path, bytes: &[u8], data_dir: &Path) -> io::Result<()> {
    permissions::create_public_dirs(parent_folder(path))?;
    let mut file = PendingFile::begin(path, permissions::create_private)?;
    file.write_all(bytes)?;
    file.finish_new()?;

    if privileges::is_root() {
        permissions::set_owner(path, permissions::owner(&fs::metadata(data_dir)?))?;
    }
    Ok(())
}
