//! Finds the keys of the user who runs a backup or a restore with `sudo`, as the data directory of the system's service needs.

use std::{
    fs,
    io::ErrorKind,
    path::{Path, PathBuf},
};

use djdns_datadir::write::hand_over;
use djdns_os::{permissions, privileges, users};

use crate::{
    Client, ClientError, Result, keys::ring::Keyring, location::LocationSource,
    session::read_env_var,
};

/// The user who has run `sudo`.
pub(crate) struct SudoUser {
    home: PathBuf,
    key_dir: PathBuf,
}

impl SudoUser {
    /// `None` without `sudo`, and if the client does not use root's default key directory.
    pub(super) fn find(client: &Client) -> Option<SudoUser> {
        let id = read_env_var("SUDO_UID").filter(|_| privileges::is_root())?;
        let home = users::find(|user| id == *user.id.to_string())?.home;
        let key_dir = find_default_key_dir(&home)?;

        let own = client.key_dir().ok()?;
        let is_default = find_default_key_dir(Path::new(&read_env_var("HOME")?))? == own;
        (is_default && own != key_dir && home.is_dir()).then_some(SudoUser { home, key_dir })
    }

    /// The user who gets the keys of a backup. They stay with root if the node is root's own, or root has keys already.
    pub(crate) fn for_restore(client: &Client) -> Result<Option<SudoUser>> {
        let Some(user) = SudoUser::find(client) else { return Ok(None) };
        let is_for_root = client.location_for_file_access()?.source == LocationSource::Default
            || !Keyring::open(client)?.names()?.is_empty();
        Ok((!is_for_root).then_some(user))
    }

    /// Calls `action` with a client that has this user's key directory. What it writes there belongs to the user afterwards.
    pub(crate) fn with_own_files<T>(
        &self,
        client: &Client,
        action: impl FnOnce(&Client) -> Result<T>,
    ) -> Result<T> {
        self.create_key_dir()?;
        let outcome = action(&self.client(client));
        hand_over(&self.key_dir)?;
        outcome
    }

    /// A client with this user's key directory. Use it only to read.
    pub(super) fn client(&self, client: &Client) -> Client {
        client.new_with_key_dir(&self.key_dir)
    }

    fn create_key_dir(&self) -> Result<()> {
        let below_home = self.key_dir.ancestors().take_while(|folder| *folder != self.home);
        for folder in below_home.collect::<Vec<&Path>>().into_iter().rev() {
            let created = permissions::create_private_dir(folder).and_then(|()| {
                permissions::set_owner(folder, permissions::owner(&fs::metadata(&self.home)?))
            });
            if let Err(error) = created
                && error.kind() != ErrorKind::AlreadyExists
            {
                return Err(ClientError::from_file_error("made", folder, &error));
            }
        }
        Ok(())
    }
}

fn find_default_key_dir(home: &Path) -> Option<PathBuf> {
    djdns_config::key_dir(&|name| (name == "HOME").then(|| home.into())).ok()
}
