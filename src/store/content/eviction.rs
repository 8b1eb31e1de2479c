//! Says why each content is kept, and applies the rule of [`budget`] to the contents (C2).

use std::collections::{BTreeSet, HashMap};

use djdns_base::id::Id;
use djdns_content::{
    budget,
    budget::{ItemKind, RetentionPriority, StoredItem},
    claims,
    claims::FileClaim,
};

use super::{ContentError, ContentStore, ContentTable, Pin};

impl Pin {
    /// The highest priority that gives way to a download with this pin.
    pub fn evictable_priority(self) -> RetentionPriority {
        match self {
            Pin::None => RetentionPriority::Cached,
            // Copies that displaced each other would be fetched in a loop.
            Pin::Copy => RetentionPriority::Released,
            Pin::Person | Pin::Task => RetentionPriority::Spare,
        }
    }
}

impl ContentTable {
    /// The unfinished downloads that nothing continues.
    fn abandoned_downloads(&self) -> impl Iterator<Item = StoredItem> {
        let abandoned = self
            .unfinished
            .iter()
            .filter(|(id, (_, user))| user.strong_count() == 0 && !self.lost.contains(*id));
        abandoned.map(|(id, (bytes, _))| StoredItem {
            priority: RetentionPriority::Cached,
            kind: ItemKind::Content,
            used: 0,
            id: *id,
            bytes: *bytes,
        })
    }

    fn eviction_priority(&self, content: &Id, pin: Pin) -> RetentionPriority {
        match pin {
            Pin::None => RetentionPriority::Cached,
            Pin::Copy if self.released.contains(content) => RetentionPriority::Released,
            Pin::Copy if self.spare.contains(content) => RetentionPriority::Spare,
            Pin::Task | Pin::Copy | Pin::Person => RetentionPriority::Needed,
        }
    }
}

impl ContentStore {
    /// All contents with their priorities, except the running downloads.
    pub fn stored_items(&self) -> Vec<StoredItem> {
        let contents = self.lock();
        let mut items: Vec<StoredItem> = contents.abandoned_downloads().collect();
        for (id, stored) in &contents.by_hash {
            items.push(StoredItem {
                priority: contents.eviction_priority(id, stored.pin),
                kind: ItemKind::Content,
                used: stored.used,
                id: *id,
                bytes: stored.tree.size(),
            });
        }
        items
    }

    /// What this node tells peers about each whole content, by the head of its root.
    pub fn claims_for_peers(&self) -> HashMap<[u8; 8], FileClaim> {
        let contents = self.lock();
        let mut all = HashMap::new();
        for (id, stored) in &contents.by_hash {
            let claim = match stored.pin {
                Pin::Person => FileClaim::Pinned,
                Pin::Copy if !contents.released.contains(id) => FileClaim::Copy,
                _ => FileClaim::Cached,
            };
            all.insert(claims::root_prefix(&stored.tree.root()), claim);
        }
        all
    }

    /// The bytes of all contents, also of unfinished contents.
    pub fn disk_bytes(&self) -> u64 {
        let contents = self.lock();
        contents.bytes + contents.unfinished.values().map(|(bytes, _)| bytes).sum::<u64>()
    }

    /// The bytes that the configured limit leaves if items up to the priority `highest` give way, and `reused` more bytes.
    pub fn available_bytes(&self, highest: RetentionPriority, reused: u64) -> u64 {
        let staying = self.stored_items().into_iter().filter(|item| item.priority > highest);
        let staying: u64 = staying.map(|item| item.bytes).sum();
        self.room().1.saturating_add(reused).saturating_sub(staying)
    }

    /// Ends the promise to keep exactly these copies. Writes nothing, so it works on a full disk.
    pub fn set_released_copies(&self, copies: BTreeSet<Id>) {
        self.lock().released = copies;
    }

    /// Says whether a copy can be fetched again from another keeper.
    pub fn set_refetchable(&self, content: Id, is_spare: bool) {
        let mut contents = self.lock();
        if is_spare {
            contents.spare.insert(content);
        } else {
            contents.spare.remove(&content);
        }
    }

    /// Removes what was not used for the longest time, until this many bytes fit. Returns what was removed.
    ///
    /// # Errors
    /// [`ContentError::NoRoom`], and nothing is removed.
    pub(crate) fn make_room(&self, wanted: u64) -> Result<Vec<Id>, ContentError> {
        self.make_room_for(wanted, Pin::Person)
    }

    /// [`ContentStore::make_room`] for a content with this pin.
    pub(super) fn make_room_for(&self, wanted: u64, pin: Pin) -> Result<Vec<Id>, ContentError> {
        let (held, max) = self.room();
        let abandoned: u64 = self.lock().abandoned_downloads().map(|item| item.bytes).sum();
        let lacking = (held + abandoned).saturating_add(wanted).saturating_sub(max);
        if lacking == 0 {
            return Ok(Vec::new());
        }

        let eviction =
            budget::plan_eviction(self.stored_items(), pin.evictable_priority(), lacking, 0);
        if !eviction.is_enough {
            return Err(ContentError::NoRoom { wanted, held, max });
        }

        let leaving: Vec<Id> = eviction.items.iter().map(|item| item.id).collect();
        leaving.iter().try_for_each(|content| self.evict(content))?;
        Ok(leaving)
    }

    /// Removes a content, unless it has become needed since it was selected.
    pub fn evict(&self, content: &Id) -> Result<(), ContentError> {
        let pin = self.get(content).map_or(Pin::None, |stored| stored.pin);
        if self.lock().eviction_priority(content, pin) == RetentionPriority::Needed {
            return Ok(());
        }
        self.forget_if_present(content)
    }

    /// Removes a copy that was kept for other nodes, unless the user has pinned it since it was selected.
    pub fn drop_copy(&self, root: &Id) -> Result<(), ContentError> {
        match self.by_root(root) {
            Some((content, stored)) if stored.pin == Pin::Copy => self.forget_if_present(&content),
            _ => Ok(()),
        }
    }

    pub fn forget_if_present(&self, content: &Id) -> Result<(), ContentError> {
        match self.forget(content) {
            Err(ContentError::Absent(_)) => Ok(()),
            result => result,
        }
    }
}
