//! The node key: signs seals and attestations, and identifies the node (P4).
//!
//! It belongs to the data directory and to no person. A participant authorises the node by naming
//! its public key (G6).

use std::{
    io,
    path::{Path, PathBuf},
};

use anyhow::{Context, bail};
use djdns_api::error::seal::SealError;
use djdns_base::{
    key::{PublicKey, SecretKey},
    util::text_file,
};
use djdns_os::permissions;
use djdns_store::disk::{Access, Disk, RealDisk};
use zeroize::Zeroizing;

use super::env::Environment;

pub(super) const KEY_FILE_NAME: &str = "node.key";

/// Bytes of the file that are read at most (choice). The seed takes 64 digits and a line end.
const FILE_BYTES_MAX: usize = 1024;

/// The node key of a data directory. It is created at the first call.
///
/// # Errors
/// When the key cannot be read or written, is damaged, or is readable by other users.
pub(crate) fn load_or_create(env: &Environment, data_dir: &Path) -> anyhow::Result<SecretKey> {
    let disk = &*env.disk;
    let path = data_dir.join(KEY_FILE_NAME);
    match read_text(disk, &path) {
        Ok(text) => parse_key_file(disk.on_host(&path), &path, &text),
        Err(error) if error.kind() == io::ErrorKind::NotFound => create(env, &path),
        Err(error) => Err(error).with_context(|| format!("reading {}", path.display())),
    }
}

/// The public half of an existing key. `None` if there is none, or it cannot be used.
pub fn read_existing_public_key(data_dir: &Path) -> Option<PublicKey> {
    let path = data_dir.join(KEY_FILE_NAME);
    let text = read_text(&RealDisk, &path).ok()?;
    Some(parse_key_file(Some(path.clone()), &path, &text).ok()?.public())
}

fn read_text(disk: &dyn Disk, path: &Path) -> io::Result<Zeroizing<String>> {
    let file = disk.open(path, Access::Read)?;
    let mut bytes = Zeroizing::new(vec![0; FILE_BYTES_MAX]);
    let count = file.read_at(0, &mut bytes)?;
    // A file that is not text is refused as an invalid key.
    Ok(Zeroizing::new(text_file::read(&bytes[..count]).unwrap_or_default()))
}

/// Checks and reads a key file. `host` is its path in the operating system, if it has one.
fn parse_key_file(host: Option<PathBuf>, path: &Path, text: &str) -> anyhow::Result<SecretKey> {
    if let Some(host) = host
        && permissions::exposed_mode(&host)?.is_some()
    {
        bail!(SealError::KeyExposed { path: path.to_owned() });
    }
    let seed = data_encoding::HEXLOWER.decode(text.trim().as_bytes()).ok();
    match seed.and_then(|seed| <[u8; 32]>::try_from(Zeroizing::new(seed).as_slice()).ok()) {
        Some(seed) => Ok(SecretKey::from_seed(&Zeroizing::new(seed))),
        None => bail!(SealError::KeyInvalid { path: path.to_owned() }),
    }
}

/// Creates a key file. It is written under another name and renamed, so that it is never
/// incomplete.
fn create(env: &Environment, path: &Path) -> anyhow::Result<SecretKey> {
    let disk = &*env.disk;
    let seed = Zeroizing::new((env.random)());
    let temporary = path.with_extension("key.new");
    let write = || {
        // A file of an interrupted start may be readable by other users.
        if disk.exists(&temporary)? {
            disk.remove(&temporary)?;
        }
        let file = disk.open(&temporary, Access::Create)?;
        let digits = Zeroizing::new(data_encoding::HEXLOWER.encode(&*seed) + "\n");
        file.write_at(0, digits.as_bytes())?;
        file.sync()?;
        drop(file);
        disk.rename(&temporary, path)?;
        path.parent().map_or(Ok(()), |dir| disk.sync_dir(dir))
    };
    write().with_context(|| format!("writing the node's key {}", path.display()))?;
    Ok(SecretKey::from_seed(&seed))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_key_that_other_users_can_read_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let of = |dir: &Path| {
            load_or_create(&Environment::real(djdns_base::features::FeatureList::EMPTY), dir)
        };
        let key = of(dir.path()).unwrap();
        assert_eq!(of(dir.path()).unwrap().public(), key.public());
        let path = dir.path().join(KEY_FILE_NAME);
        permissions::make_public(&path).unwrap();
        assert!(of(dir.path()).unwrap_err().to_string().contains("other users can read"));
        fs::remove_file(&path).unwrap();
        permissions::create_private(&path).unwrap();
        fs::write(&path, "abc").unwrap();
        assert!(of(dir.path()).unwrap_err().to_string().contains("is not a node key"));
    }
}
