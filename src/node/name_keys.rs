//! Name keys: each signs for one page, and the daemon keeps it (P4, U1).
//!
//! The file `name-keys` is read when a key is first needed. A damaged file is never overwritten.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
};

use djdns_api::{
    error::{claim::ClaimError, seal::SealError},
    failure::Failure,
    limits::*,
    names::{AddressSource, Scope},
    problem::NameProblem,
    text::display_domain,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    limits::*,
    util::{
        message::{message, step},
        mutex::lock,
    },
};
use djdns_governance::{
    Governance,
    presence::Presence,
    statement::{Body, Statement, StatementRefusal},
};
use djdns_page::{
    codec,
    entry::{Entry, Rdata, RecordSets},
    genesis::{Genesis, Parameters, RawGenesis},
    limits::*,
    name::{Name, Owner},
    roster_rows,
};
use djdns_store::files;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::{Node, log::replay::PageLog, sentence};
use crate::limits::*;

/// The only participant of one page. The secret never leaves this type, so it cannot sign for another page (P4).
#[derive(Clone, Debug)]
pub struct NameKey {
    page: Id,
    name: Name,
    secret: SecretKey,
    /// The names of the page that follow this machine's addresses.
    followed: BTreeMap<Name, AddressSource>,
}

impl NameKey {
    /// The page for which the key signs.
    pub fn page(&self) -> Id {
        self.page
    }

    /// The page's name.
    pub fn name(&self) -> &Name {
        &self.name
    }

    pub fn public_key(&self) -> PublicKey {
        self.secret.public()
    }

    /// The names of the page that follow this machine's addresses.
    pub fn followed_names(&self) -> &BTreeMap<Name, AddressSource> {
        &self.followed
    }

    /// The followed names that take the addresses of one interface, with its name.
    pub fn followed_interfaces(&self) -> Vec<(Name, String)> {
        let followed = self.followed.iter();
        followed
            .filter_map(|(name, from)| Some((name.clone(), from.interface()?.to_owned())))
            .collect()
    }

    /// Signs a statement for the key's own page.
    ///
    /// # Errors
    /// If the body is invalid, or names another author.
    pub fn sign(&self, body: Body) -> Result<Statement, StatementRefusal> {
        Statement::sign_without_verifying(&self.page, body, &self.secret)
    }
}

/// A key as the file has it.
#[derive(Serialize, Deserialize)]
struct StoredNameKey {
    page: Id,
    name: Name,
    seed: Rdata,
    /// Each name, and whether it follows the local addresses.
    followed: Vec<(Name, u8)>,
    /// Those of them that follow one interface, with its name. Without any, the row has the form that 0.10 reads.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    interfaces: Vec<(Name, String)>,
}

/// The pages that the content of the file has keys for.
pub fn parse_page_ids(content: &[u8]) -> Vec<Id> {
    let rows: Vec<StoredNameKey> = codec::decode(content, NOTE_BYTES_MAX).unwrap_or_default();
    rows.iter().map(|row| row.page).collect()
}

type NameKeyMap = BTreeMap<Id, Arc<NameKey>>;

/// The name keys of a node.
#[derive(Default)]
pub(super) struct NameKeyCache {
    /// `None` before the file is read. Lock nothing else of the node while this is locked.
    keys: Mutex<Option<NameKeyMap>>,
    /// See [`Node::lock_name_claims`].
    claiming: Mutex<()>,
}

impl Node {
    /// The name key of a page. `None` also if the file cannot be read, which [`Node::name_keys`] reports.
    pub fn name_key(&self, page: &Id) -> Option<Arc<NameKey>> {
        self.with_name_keys(|keys| Ok(keys.get(page).cloned())).ok()?
    }

    /// All name keys, in the order of their page ids.
    ///
    /// # Errors
    /// If the file is damaged or cannot be read.
    pub fn name_keys(&self) -> Result<Vec<Arc<NameKey>>, Failure> {
        self.with_name_keys(|keys| Ok(keys.values().cloned().collect()))
    }

    /// The key of the deepest page at or above a name, whether the page is linked or not.
    ///
    /// # Errors
    /// If the file is damaged or cannot be read.
    pub fn name_key_covering(&self, name: &Name) -> Result<Option<Arc<NameKey>>, Failure> {
        let above = self.name_keys()?.into_iter().filter(|key| name.is_at_or_below(&key.name));
        Ok(above.max_by_key(|key| key.name.wire().len()))
    }

    /// A lock for the steps of a claim or a release, so that no name gets two keys. Take it before any other lock.
    pub fn lock_name_claims(&self) -> MutexGuard<'_, ()> {
        lock(&self.name_keys.claiming)
    }

    /// Founds a page whose only participant is a new name key. `entries` are its first records.
    ///
    /// # Errors
    /// [`Failure`], and neither the page nor the key is stored.
    pub fn found_name_page(
        &self,
        name: &Name,
        entries: Vec<(Owner, RecordSets)>,
    ) -> Result<Arc<NameKey>, Failure> {
        if self.name_keys()?.len() >= NAME_KEYS_MAX {
            return Err(ClaimError::TooMany.into());
        }
        let secret = SecretKey::from_seed(&Zeroizing::new(self.random()));
        let parameters = Parameters {
            seal_interval: NAME_SEAL_INTERVAL_SECONDS,
            soft_ttl_max: FOLLOW_TTL_SECONDS,
            open_operations_max: OPEN_OPERATIONS_MAX,
            ..Parameters::default()
        };
        let roster = roster_rows([(secret.public(), 1)]);
        let salt = Id::from_bytes(self.random());
        let genesis = RawGenesis::new(name.clone(), roster, parameters, self.now(), salt);
        let mut log = PageLog::default();
        log.raw.genesis = Genesis::admit(genesis).map_err(Failure::refused)?.encode();
        log.raw
            .entries
            .extend(entries.into_iter().map(|(owner, sets)| Entry::initial(owner, sets)));
        let page = self.found_page(log, &mut |_, _, _| {})?.page().id();
        let key = Arc::new(NameKey { page, name: name.clone(), secret, followed: BTreeMap::new() });
        let stored = self.change_name_keys(&|keys| {
            keys.insert(page, key.clone());
            Ok(())
        });
        if stored.is_err() {
            // Without its key the page could never change.
            let _ = self.remove_page(&page);
        }
        stored.map(|()| key)
    }

    /// Names this node as the node that seals a key's page (G6). Another node that was named before counts as lost.
    ///
    /// # Errors
    /// If the page is missing, or this node has no usable key.
    pub fn host_name_page(&self, key: &NameKey) -> Result<(), Failure> {
        let page = self.page_of_name_key(key).map_err(Failure::refused)?;
        let author = key.public_key();
        let own = self.nameable_key().ok_or(SealError::NoKey)?;
        let named = sealing_node(&page, key);
        if named == Some(own) {
            return Ok(());
        }
        let mut presence = Presence {
            node: vec![own.raw()],
            ..Presence::new(author.raw(), page.next_presence(&author).max(self.milliseconds()))
        };
        presence.set_old_node_lost(named.is_some());
        self.submit(&[key.sign(Body::Presence(presence)).map_err(Failure::refused)?])?;
        // The user says that the name goes on from here (S5).
        let page = self.page_of_name_key(key).map_err(Failure::refused)?;
        self.confirm_not_behind(&page).map(drop)
    }

    /// The page of a key, if this node seals it. After a restore, two machines may have the key.
    ///
    /// # Errors
    /// Why this machine must not change the page, and what to do.
    pub fn require_hosted_name_page(&self, key: &NameKey) -> Result<Governance, NameProblem> {
        let page = self.page_of_name_key(key)?;
        if sealing_node(&page, key) == Some(self.key()) {
            return Ok(page);
        }
        let is_trusted = self.anchors().get(&key.name) == Some(&key.page);
        Err(NameProblem::SealedElsewhere { name: key.name.clone(), is_trusted })
    }

    fn page_of_name_key(&self, key: &NameKey) -> Result<Governance, NameProblem> {
        self.page(&key.page)
            .ok_or_else(|| NameProblem::PageMissing { name: key.name.clone(), page: key.page })
    }

    /// Lets a name of a key's page follow this machine's addresses, or stops that.
    ///
    /// # Errors
    /// If the page has [`FOLLOWED_NAMES_MAX`] followed names, or the disk fails.
    pub fn follow_name(
        &self,
        page: &Id,
        name: &Name,
        source: Option<&AddressSource>,
    ) -> Result<(), Failure> {
        self.change_name_keys(&|keys| {
            let key = keys.get_mut(page).map(Arc::make_mut);
            let key = key.ok_or_else(|| Failure::not_found(format!("{name} was released")))?;
            match source {
                Some(source) => key.followed.insert(name.clone(), source.clone()),
                None => key.followed.remove(name),
            };
            if key.followed.len() > FOLLOWED_NAMES_MAX {
                return Err(Failure::refused(message!("{FOLLOWED_NAMES_MAX} names of {} follow this machine's addresses, which is the limit", display_domain(&key.name)).step("Give further names a CNAME record, or follow a wildcard name")));
            }
            Ok(())
        })
    }

    /// Deletes the name key of a page, durably.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn remove_name_key(&self, page: &Id) -> Result<(), Failure> {
        self.change_name_keys(&|keys| {
            keys.remove(page);
            Ok(())
        })
    }

    /// Changes a copy of the keys, stores it, and only then uses it.
    fn change_name_keys(
        &self,
        edit: &dyn Fn(&mut NameKeyMap) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        self.with_name_keys(|keys| {
            let mut changed = keys.clone();
            edit(&mut changed)?;
            let row = |key: &Arc<NameKey>| StoredNameKey {
                page: key.page,
                name: key.name.clone(),
                seed: Rdata(key.secret.seed().into()),
                followed: (key.followed.iter())
                    .map(|(name, source)| (name.clone(), u8::from(source.scope() == Scope::Lan)))
                    .collect(),
                interfaces: key.followed_interfaces(),
            };
            let rows: Vec<StoredNameKey> = changed.values().map(row).collect();
            let bytes = Zeroizing::new(codec::encode(&rows));
            self.store.save(files::NAME_KEYS, &bytes).map_err(sentence)?;
            *keys = changed;
            Ok(())
        })
    }

    fn with_name_keys<T>(
        &self,
        call: impl FnOnce(&mut NameKeyMap) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let mut cached = lock(&self.name_keys.keys);
        match &mut *cached {
            Some(keys) => call(keys),
            empty => call(empty.insert(self.read_name_keys()?)),
        }
    }

    fn read_name_keys(&self) -> Result<NameKeyMap, Failure> {
        let damaged = || {
            Failure::refused(message!("the file `name-keys` is damaged, so this machine cannot change its claimed names").step(step!("Take the file from a backup that was made with " ["--keys"])).step("Or remove it, and claim the names again").joined(". "))
        };
        let bytes = self
            .store
            .load_secret(files::NAME_KEYS)
            .map_err(|error| Failure::refused(error.message()))?;
        if bytes.is_empty() {
            return Ok(NameKeyMap::new());
        }
        let rows: Vec<StoredNameKey> =
            codec::decode(&bytes, NOTE_BYTES_MAX).map_err(|_| damaged())?;
        let key = |StoredNameKey { page, name, seed, followed, interfaces }| {
            let seed = Zeroizing::new(<[u8; 32]>::try_from(&*seed.0).ok()?);
            let source =
                |is_lan| if is_lan == 0 { AddressSource::Public } else { AddressSource::Lan };
            let mut followed: BTreeMap<Name, AddressSource> =
                followed.into_iter().map(|(name, is_lan)| (name, source(is_lan))).collect();
            for (name, interface) in interfaces {
                followed.insert(name, AddressSource::Interface(interface));
            }
            let secret = SecretKey::from_seed(&seed);
            Some((page, Arc::new(NameKey { page, name, secret, followed })))
        };
        rows.into_iter().map(key).collect::<Option<NameKeyMap>>().ok_or_else(damaged)
    }
}

/// The node that a key's newest presence names.
pub fn sealing_node(page: &Governance, key: &NameKey) -> Option<PublicKey> {
    page.presence(&key.public_key()).and_then(Statement::as_presence).and_then(Presence::node)
}
