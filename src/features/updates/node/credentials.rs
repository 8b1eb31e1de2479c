//! Creates, stores and revokes the credentials for dynamic updates (U2).
//!
//! The file `update-secrets` is read when a credential is first needed. A damaged file is never overwritten.

use std::{
    collections::BTreeMap,
    path::Path,
    sync::{Arc, Mutex},
};

use arc_swap::ArcSwapOption;
use djdns_api::{failure::Failure, grants::StoredAccess};
use djdns_base::{
    id::Id,
    limits::NOTE_BYTES_MAX,
    util::{
        message::{message, step},
        mutex::lock,
        sort::CompactSort,
    },
};
use djdns_node::{Node, hooks::AccessFile, name_keys::NameKey, sentence};
use djdns_page::{codec, credential::Credential, entry::Rdata, name::Name, record::RecordType};
use djdns_store::{
    atomic_file,
    disk::RealDisk,
    files::{FileFormat, UPDATE_SECRETS},
};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::{
    api::SecretError,
    credential,
    limits::{CREDENTIAL_TYPES_MAX, CREDENTIALS_MAX},
};

/// A credential as the file has it.
#[derive(Serialize, Deserialize)]
struct StoredCredential {
    id: Name,
    secret: Rdata,
    page: Id,
    zone: Name,
    name: Name,
    types: Vec<RecordType>,
    created: u64,
}

type CredentialsById = BTreeMap<Name, Arc<Credential>>;

/// The credentials of a node. Listeners read them without a lock.
#[derive(Default)]
pub(crate) struct CredentialCache {
    /// `None` before the file is read.
    all: ArcSwapOption<CredentialsById>,
    /// Held while the file is read or replaced.
    file: Mutex<()>,
}

/// The credential with this id, once [`credentials`] has read the file.
pub(crate) fn find_credential(node: &Node, id: &Name) -> Option<Arc<Credential>> {
    find_open_or_closed(node, id).filter(|credential| !is_closed(node, credential))
}

/// Whether the credential with this id came from a backup, and waits for the user's confirmation.
pub(crate) fn is_credential_closed(node: &Node, id: &Name) -> bool {
    find_open_or_closed(node, id).is_some_and(|credential| is_closed(node, &credential))
}

fn find_open_or_closed(node: &Node, id: &Name) -> Option<Arc<Credential>> {
    let found =
        node.extensions.get_or_default::<CredentialCache>().all.load().as_ref()?.get(id).cloned();
    found.filter(|credential| node.name_key(&credential.page).is_some())
}

fn is_closed(node: &Node, credential: &Credential) -> bool {
    node.is_unconfirmed(UPDATE_SECRETS, &to_access(credential))
}

pub(crate) fn list_secret_access(node: &Node) -> AccessFile {
    let all = credentials(node).ok();
    let entries = all.map(|all| all.iter().map(|credential| to_access(credential)).collect());
    AccessFile { file: UPDATE_SECRETS, entries }
}

/// All credentials, in the order of their ids.
///
/// # Errors
/// If a file is damaged or cannot be read.
pub(crate) fn credentials(node: &Node) -> Result<Vec<Arc<Credential>>, Failure> {
    let _file = lock(&node.extensions.get_or_default::<CredentialCache>().file);
    Ok(valid_credentials(node)?.into_values().collect())
}

/// Creates a credential for `name` in the page of `key`. No types: all types.
///
/// # Errors
/// For a type that no update can change, at the limit, or if the file cannot be written.
pub(crate) fn create_credential(
    node: &Node,
    key: &NameKey,
    name: Name,
    mut types: Vec<RecordType>,
) -> Result<Arc<Credential>, Failure> {
    types.sort_compact();
    types.dedup();
    let is_fixed = |rtype: &&RecordType| {
        !rtype.is_data() || [RecordType::SOA, RecordType::PAGE].contains(*rtype)
    };
    if let Some(rtype) = types.iter().find(is_fixed) {
        return Err(Failure::refused(
            message!("updates cannot change {rtype} records")
                .step(step!("List types such as A,AAAA or TXT, or leave out " {"--types"} " to allow all types")),
        ));
    }
    if types.len() > CREDENTIAL_TYPES_MAX {
        return Err(Failure::refused(
            message!("a secret can list at most {CREDENTIAL_TYPES_MAX} types")
                .step(step!("Leave out " {"--types"} " to allow all types")),
        ));
    }
    let _file = lock(&node.extensions.get_or_default::<CredentialCache>().file);
    let mut all = valid_credentials(node)?;
    if all.len() >= CREDENTIALS_MAX {
        return Err(SecretError::TooMany.into());
    }
    let random = Zeroizing::new(node.random());
    let (id, secret) = credential::generate(&name, &random, &|id| all.contains_key(id));
    let page = key.page();
    let zone = key.name().clone();
    let created = node.now();
    let new = Arc::new(Credential { id, secret, page, zone, name, types, created });
    all.insert(new.id.clone(), new.clone());
    replace_credentials(node, all)?;
    Ok(new)
}

/// Removes a credential. Updates that it signed and that still wait are refused.
///
/// # Errors
/// If there is no such credential, or the file cannot be written. The credential is then revoked in memory.
pub(crate) fn revoke_credential(node: &Node, id: &str) -> Result<Arc<Credential>, Failure> {
    let _file = lock(&node.extensions.get_or_default::<CredentialCache>().file);
    let mut all = valid_credentials(node)?;
    let Some(revoked) = Name::parse(id).ok().and_then(|id| all.remove(&id)) else {
        return Err(SecretError::Unknown { id: id.to_owned() }.into());
    };
    let stored = node.save_restrictive_change(UPDATE_SECRETS, &encode_credentials(&all));
    node.extensions.get_or_default::<CredentialCache>().all.store(Some(Arc::new(all)));
    stored.map(|()| revoked)
}

/// The credentials whose pages have a name key. The caller holds the file's lock.
fn valid_credentials(node: &Node) -> Result<CredentialsById, Failure> {
    let cached = &node.extensions.get_or_default::<CredentialCache>().all;
    let mut all = match cached.load_full() {
        Some(all) => CredentialsById::clone(&all),
        None => {
            let all = read_credentials(node)?;
            cached.store(Some(Arc::new(all.clone())));
            all
        }
    };
    if !all.is_empty() {
        let keys = node.name_keys()?;
        all.retain(|_, credential| keys.iter().any(|key| key.page() == credential.page));
    }
    Ok(all)
}

fn read_credentials(node: &Node) -> Result<CredentialsById, Failure> {
    decode_credentials(
        &node.store.load_secret(UPDATE_SECRETS).map_err(|lost| Failure::refused(lost.message()))?,
    )
}

/// The passwords in a data directory that need not be open. A file that cannot be read has none.
pub(crate) fn read_passwords(data_dir: &Path) -> Vec<Zeroizing<String>> {
    let FileFormat::Framed(magic) = UPDATE_SECRETS.format else { return Vec::new() };
    let bytes = atomic_file::read(&RealDisk, &data_dir.join(UPDATE_SECRETS.name), &magic);
    let bytes = Zeroizing::new(bytes.ok().flatten().unwrap_or_default());

    let all = decode_credentials(&bytes).unwrap_or_default();
    all.values().map(|credential| credential.password()).collect()
}

fn decode_credentials(bytes: &[u8]) -> Result<CredentialsById, Failure> {
    let damaged = || Failure::from(SecretError::FileDamaged);
    if bytes.is_empty() {
        return Ok(CredentialsById::new());
    }
    let rows: Vec<StoredCredential> =
        codec::decode(bytes, NOTE_BYTES_MAX).map_err(|_| damaged())?;
    let entry = |StoredCredential { id, secret, page, zone, name, types, created }| {
        let secret = Zeroizing::new(secret.0.into_vec());
        let credential = Credential { id, secret, page, zone, name, types, created };
        (credential.id.clone(), Arc::new(credential))
    };
    Ok(rows.into_iter().map(entry).collect())
}

fn replace_credentials(node: &Node, all: CredentialsById) -> Result<(), Failure> {
    node.store.save(UPDATE_SECRETS, &encode_credentials(&all)).map_err(sentence)?;
    node.extensions.get_or_default::<CredentialCache>().all.store(Some(Arc::new(all)));
    Ok(())
}

fn to_access(credential: &Credential) -> StoredAccess {
    StoredAccess::Secret { id: credential.id.to_string().trim_end_matches('.').to_owned() }
}

fn encode_credentials(all: &CredentialsById) -> Zeroizing<Vec<u8>> {
    let row = |credential: &Arc<Credential>| {
        let Credential { id, secret, page, zone, name, types, created } =
            Credential::clone(credential);
        StoredCredential {
            id,
            secret: Rdata(secret.as_slice().into()),
            page,
            zone,
            name,
            types,
            created,
        }
    };
    Zeroizing::new(codec::encode(&all.values().map(row).collect::<Vec<StoredCredential>>()))
}
