//! Name keys: each signs for one page, and the daemon keeps it (P4, U1).
//!
//! The file `name-keys` is read when a key is first needed. A damaged file is never overwritten.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::{Node, sentence};
use crate::{
    control::{names::Scope, request::Failure},
    governance::statement::{Body, Statement, StatementRefusal},
    id::Id,
    key::{PublicKey, SecretKey},
    limits::NOTE_BYTES_MAX,
    mutex::lock,
    page::{codec, entry::Rdata, name::Name},
    store::StoreError,
};

/// The only participant of one page. The secret never leaves this type, so it cannot sign for another page (P4).
#[derive(Clone, Debug)]
pub(crate) struct NameKey {
    page: Id,
    name: Name,
    secret: SecretKey,
    /// The names of the page that follow this machine's addresses.
    followed: BTreeMap<Name, Scope>,
}

impl NameKey {
    /// The page for which the key signs.
    pub(crate) fn page(&self) -> Id {
        self.page
    }

    /// The page's name.
    pub(crate) fn name(&self) -> &Name {
        &self.name
    }

    pub(crate) fn public(&self) -> PublicKey {
        self.secret.public()
    }

    /// The names of the page that follow this machine's addresses.
    pub(crate) fn followed(&self) -> &BTreeMap<Name, Scope> {
        &self.followed
    }

    /// Signs a statement for the key's own page.
    ///
    /// # Errors
    /// If the body is invalid, or names another author.
    pub(crate) fn sign(&self, body: Body) -> Result<Statement, StatementRefusal> {
        Statement::sign_own(&self.page, body, &self.secret)
    }
}

/// A key as the file has it.
#[derive(Serialize, Deserialize)]
struct Row {
    page: Id,
    name: Name,
    seed: Rdata,
    /// Each name, and whether it follows the local addresses.
    followed: Vec<(Name, u8)>,
}

type Keys = BTreeMap<Id, Arc<NameKey>>;

/// The name keys of a node; `None` before the file is read. Lock nothing else of the node while this is locked.
#[derive(Default)]
pub(super) struct Cached(Mutex<Option<Keys>>);

/// Creates, stores and finds the name keys of a node.
#[derive(Clone, Copy)]
pub(crate) struct NameKeys<'a> {
    node: &'a Node,
}

impl Node {
    pub(crate) fn name_keys(&self) -> NameKeys<'_> {
        NameKeys { node: self }
    }
}

impl NameKeys<'_> {
    /// The name key of a page. `None` also if the file cannot be read, which [`NameKeys::list`] reports.
    pub(crate) fn get(&self, page: &Id) -> Option<Arc<NameKey>> {
        self.with_keys(|keys| Ok(keys.get(page).cloned())).ok()?
    }

    /// All name keys, in the order of their page ids.
    ///
    /// # Errors
    /// If the file is damaged or cannot be read.
    pub(crate) fn list(&self) -> Result<Vec<Arc<NameKey>>, Failure> {
        self.with_keys(|keys| Ok(keys.values().cloned().collect()))
    }

    /// The key of the deepest page at or above a name, whether the page is linked or not.
    ///
    /// # Errors
    /// If the file is damaged or cannot be read.
    pub(crate) fn covering(&self, name: &Name) -> Result<Option<Arc<NameKey>>, Failure> {
        let above = self.list()?.into_iter().filter(|key| name.is_at_or_below(&key.name));
        Ok(above.max_by_key(|key| key.name.wire().len()))
    }

    fn with_keys<T>(
        &self,
        call: impl FnOnce(&mut Keys) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let mut cached = lock(&self.node.name_keys.0);
        match &mut *cached {
            Some(keys) => call(keys),
            empty => call(empty.insert(self.read()?)),
        }
    }

    fn read(&self) -> Result<Keys, Failure> {
        let damaged = || {
            Failure::refused(
                "the file `name-keys` is damaged, so this machine cannot change its claimed names\n\
                 Take the file from a backup that was made with `--keys`. Or remove it, and claim the names again",
            )
        };
        let bytes = match self.node.store.name_keys() {
            Ok(bytes) if bytes.is_empty() => return Ok(Keys::new()),
            Ok(bytes) => Zeroizing::new(bytes),
            Err(StoreError::NoteDamaged { .. }) => return Err(damaged()),
            Err(error) => return Err(sentence(error)),
        };
        let rows: Vec<Row> = codec::decode(&bytes, NOTE_BYTES_MAX).map_err(|_| damaged())?;
        let key = |Row { page, name, seed, followed }| {
            let seed = Zeroizing::new(<[u8; 32]>::try_from(&*seed.0).ok()?);
            let scope = |is_lan| if is_lan == 0 { Scope::Public } else { Scope::Lan };
            let followed = followed.into_iter().map(|(name, is_lan)| (name, scope(is_lan)));
            let secret = SecretKey::from_seed(&seed);
            Some((page, Arc::new(NameKey { page, name, secret, followed: followed.collect() })))
        };
        rows.into_iter().map(key).collect::<Option<Keys>>().ok_or_else(damaged)
    }
}
