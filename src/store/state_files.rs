//! Small files with state that may be lost: known peers, follow policies, last queries and the seal clock
//! (N7, N8, N2, S6).
//!
//! They are replaced atomically. A damaged file is reported and starts empty. The content is opaque.

use std::path::Path;

use super::{
    Store,
    atomic_file::{self, Magic, NEW_SUFFIX},
    disk::{Access, Disk},
    report::{StoreError, failed},
};
use crate::{limits::NOTE_BYTES_MAX, music::listening::PlayerFile, mutex::lock};

/// The file of the seal clock. [`StateFile`] is released, and gets no new variant.
const CLOCK: &str = "clock";
const CLOCK_MAGIC: Magic = *b"djdnscl1";
/// The file of name keys (P4). It is a secret, and is not replaced if it is damaged.
const NAME_KEYS: &str = "name-keys";
const NAME_KEYS_MAGIC: Magic = *b"djdnsnk1";
/// The file of the secrets for dynamic updates (U2). It is treated like the name keys.
const UPDATE_SECRETS: &str = "update-secrets";
const UPDATE_SECRETS_MAGIC: Magic = *b"djdnsus1";
/// The file of this machine's current and lost addresses.
const ADDRESSES: &str = "addresses";
const ADDRESSES_MAGIC: Magic = *b"djdnsad1";
/// The file of the port that the router mapped last.
const PORT: &str = "port";
const PORT_MAGIC: Magic = *b"djdnspo1";
/// The file of the expiry of this node's newest beacon.
const BEACON: &str = "beacon";
const BEACON_MAGIC: Magic = *b"djdnsbe1";

/// The file of the ports that this machine shares (W4).
const SERVICES: &str = "services";
const SERVICES_MAGIC: Magic = *b"djdnssv1";

/// The file of requests to join pages that have not arrived yet.
const JOINS: &str = "joins";
const JOINS_MAGIC: Magic = *b"djdnsjo1";

/// The file of the pages that served the hosts visited through the gateway (W2).
const COPIES: &str = "copies";
const COPIES_MAGIC: Magic = *b"djdnsco1";
const VISITED: &str = "visited";
const VISITED_MAGIC: Magic = *b"djdnsvi1";
/// The files in which music players save stars, playlists and the like.
const PLAYER_MAGIC: Magic = *b"djdnspl1";

/// One of these files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StateFile {
    /// Known peers.
    Peers,
    /// The follow policy of each page.
    Wishes,
    /// When pages that were fetched for a query were last queried.
    Asked,
    /// The pages of whose content copies are kept.
    Keeps,
    /// What a person said about announcing each page.
    Announced,
    /// Nodes of the DHT.
    Dht,
}

impl StateFile {
    const ALL: [StateFile; 6] = [
        StateFile::Peers,
        StateFile::Wishes,
        StateFile::Asked,
        StateFile::Keeps,
        StateFile::Announced,
        StateFile::Dht,
    ];

    fn name(self) -> &'static str {
        match self {
            StateFile::Peers => "peers",
            StateFile::Wishes => "wishes",
            StateFile::Asked => "asked",
            StateFile::Keeps => "keeps",
            StateFile::Announced => "announced",
            StateFile::Dht => "dht",
        }
    }

    fn magic(self) -> Magic {
        match self {
            StateFile::Peers => *b"djdnspe1",
            StateFile::Wishes => *b"djdnswi1",
            StateFile::Asked => *b"djdnsas1",
            StateFile::Keeps => *b"djdnske1",
            StateFile::Announced => *b"djdnsan1",
            StateFile::Dht => *b"djdnsdh1",
        }
    }

    /// Describes the loss if the file is damaged.
    fn held(self) -> &'static str {
        match self {
            StateFile::Peers => "the peer addresses and the list of faulty peers",
            StateFile::Wishes => "the follow settings of all pages",
            StateFile::Asked => "the times when fetched pages were last queried",
            StateFile::Keeps => "the settings for keeping copies of content",
            StateFile::Announced => "the settings for announcing pages",
            StateFile::Dht => "the known DHT nodes",
        }
    }
}

impl Store {
    /// The content that was written last, or none.
    ///
    /// # Errors
    /// [`StoreError::NoteDamaged`], after which [`Store::set_note`] starts with an empty file, or a disk
    /// error.
    pub fn note(&self, note: StateFile) -> Result<Vec<u8>, StoreError> {
        self.read_state_file(note.name(), &note.magic(), note.held())
    }

    /// [`Store::note`] for the seal clock.
    pub(crate) fn seal_clock(&self) -> Result<Vec<u8>, StoreError> {
        self.read_state_file(CLOCK, &CLOCK_MAGIC, "the last trusted clock readings")
    }

    /// [`Store::note`] for requests to join pages that have not arrived yet.
    pub(crate) fn early_petitions(&self) -> Result<Vec<u8>, StoreError> {
        self.read_state_file(
            JOINS,
            &JOINS_MAGIC,
            "the requests to join pages that have not arrived",
        )
    }

    /// [`Store::set_note`] for these requests.
    pub(crate) fn set_early_petitions(&self, content: &[u8]) -> Result<(), StoreError> {
        self.write_state_file(JOINS, &JOINS_MAGIC, content)
    }

    /// [`Store::note`] for the name keys.
    pub(crate) fn name_keys(&self) -> Result<Vec<u8>, StoreError> {
        self.read_state_file(NAME_KEYS, &NAME_KEYS_MAGIC, "the name keys")
    }

    /// [`Store::set_note`] for the name keys.
    pub(crate) fn set_name_keys(&self, content: &[u8]) -> Result<(), StoreError> {
        self.write_state_file(NAME_KEYS, &NAME_KEYS_MAGIC, content)
    }

    /// [`Store::note`] for the secrets of dynamic updates.
    pub(crate) fn update_secrets(&self) -> Result<Vec<u8>, StoreError> {
        self.read_state_file(UPDATE_SECRETS, &UPDATE_SECRETS_MAGIC, "the secrets for updates")
    }

    /// [`Store::set_note`] for these secrets.
    pub(crate) fn set_update_secrets(&self, content: &[u8]) -> Result<(), StoreError> {
        self.write_state_file(UPDATE_SECRETS, &UPDATE_SECRETS_MAGIC, content)
    }

    /// [`Store::note`] for this machine's addresses.
    pub(crate) fn addresses(&self) -> Result<Vec<u8>, StoreError> {
        self.read_state_file(ADDRESSES, &ADDRESSES_MAGIC, "this machine's earlier addresses")
    }

    /// [`Store::set_note`] for this machine's addresses.
    pub(crate) fn set_addresses(&self, content: &[u8]) -> Result<(), StoreError> {
        self.write_state_file(ADDRESSES, &ADDRESSES_MAGIC, content)
    }

    /// [`Store::note`] for the shared services.
    pub(crate) fn shared_services(&self) -> Result<Vec<u8>, StoreError> {
        self.read_state_file(SERVICES, &SERVICES_MAGIC, "the ports of shared services")
    }

    /// [`Store::set_note`] for the shared services.
    pub(crate) fn set_shared_services(&self, content: &[u8]) -> Result<(), StoreError> {
        self.write_state_file(SERVICES, &SERVICES_MAGIC, content)
    }

    /// [`Store::note`] for the mapped port.
    pub(crate) fn mapped_port(&self) -> Result<Vec<u8>, StoreError> {
        self.read_state_file(PORT, &PORT_MAGIC, "the saved port mappings")
    }

    /// [`Store::set_note`] for the mapped port.
    pub(crate) fn set_mapped_port(&self, content: &[u8]) -> Result<(), StoreError> {
        self.write_state_file(PORT, &PORT_MAGIC, content)
    }

    /// The expiry of this node's newest beacon, unless the file is missing or damaged.
    pub(crate) fn beacon_expiry(&self) -> Option<u64> {
        let bytes = self.read_state_file(BEACON, &BEACON_MAGIC, "the dates of beacons").ok()?;
        bytes.try_into().ok().map(u64::from_be_bytes)
    }

    /// [`Store::set_note`] for that expiry.
    pub(crate) fn set_beacon_expiry(&self, expires: u64) -> Result<(), StoreError> {
        self.write_state_file(BEACON, &BEACON_MAGIC, &expires.to_be_bytes())
    }

    /// [`Store::note`] for the hosts visited through the gateway.
    pub(crate) fn visited_hosts(&self) -> Result<Vec<u8>, StoreError> {
        self.read_state_file(VISITED, &VISITED_MAGIC, "the pages of visited sites")
    }

    /// [`Store::set_note`] for these hosts.
    pub(crate) fn set_visited_hosts(&self, content: &[u8]) -> Result<(), StoreError> {
        self.write_state_file(VISITED, &VISITED_MAGIC, content)
    }

    /// The user's choices between light and whole copies (N12).
    pub(crate) fn copy_choices(&self) -> Result<Vec<u8>, StoreError> {
        self.read_state_file(COPIES, &COPIES_MAGIC, "the choices between light and whole copies")
    }

    pub(crate) fn set_copy_choices(&self, content: &[u8]) -> Result<(), StoreError> {
        self.write_state_file(COPIES, &COPIES_MAGIC, content)
    }

    /// [`Store::note`] for what music players have saved.
    pub(crate) fn player_file(&self, file: PlayerFile) -> Result<Vec<u8>, StoreError> {
        self.read_state_file(file.name(), &PLAYER_MAGIC, "the data of music players")
    }

    /// [`Store::set_note`] for these files.
    pub(crate) fn set_player_file(
        &self,
        file: PlayerFile,
        content: &[u8],
    ) -> Result<(), StoreError> {
        self.write_state_file(file.name(), &PLAYER_MAGIC, content)
    }

    fn read_state_file(
        &self,
        name: &str,
        magic: &Magic,
        held: &'static str,
    ) -> Result<Vec<u8>, StoreError> {
        let path = self.dir.join(name);
        if !self.disk.exists(&path).map_err(failed("read", &path))? {
            return Ok(Vec::new());
        }
        let length = self.disk.open(&path, Access::Read).and_then(|file| file.length());
        let fits = length.map_err(failed("read", &path))? <= NOTE_BYTES_MAX as u64;
        let content = if fits { atomic_file::read(&*self.disk, &path, magic)? } else { None };
        content.ok_or(StoreError::NoteDamaged { path, held })
    }

    /// Replaces the content durably.
    ///
    /// # Errors
    /// [`StoreError`]. The old content remains, unless only the last sync failed.
    pub fn set_note(&self, note: StateFile, content: &[u8]) -> Result<(), StoreError> {
        self.write_state_file(note.name(), &note.magic(), content)
    }

    /// [`Store::set_note`] for the seal clock.
    pub(crate) fn set_seal_clock(&self, content: &[u8]) -> Result<(), StoreError> {
        self.write_state_file(CLOCK, &CLOCK_MAGIC, content)
    }

    fn write_state_file(
        &self,
        name: &str,
        magic: &Magic,
        content: &[u8],
    ) -> Result<(), StoreError> {
        let _one_at_a_time = lock(&self.owner()?.structure);
        if content.len() + 40 > NOTE_BYTES_MAX {
            return Err(StoreError::NoteTooLarge(content.len()));
        }
        atomic_file::write(&*self.disk, &self.dir, name, magic, content)
    }
}

/// Removes the temporary files of interrupted writes.
///
/// # Errors
/// A disk error.
pub fn tidy(disk: &dyn Disk, dir: &Path) -> Result<(), StoreError> {
    for name in StateFile::ALL.map(StateFile::name).into_iter().chain(PlayerFile::NAMES).chain([
        CLOCK,
        NAME_KEYS,
        ADDRESSES,
        UPDATE_SECRETS,
        PORT,
        BEACON,
        SERVICES,
        COPIES,
    ]) {
        let new = dir.join(format!("{name}{NEW_SUFFIX}"));
        if disk.exists(&new).map_err(failed("look for", &new))? {
            disk.remove(&new).map_err(failed("remove", &new))?;
        }
    }
    Ok(())
}
