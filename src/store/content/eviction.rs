//! Applies the rule of [`budget`] to the stored contents (C2).

use std::collections::BTreeMap;

use super::{ContentError, ContentStore, Contents, Pin};
use crate::{
    content::budget::{self, ItemKind, Priority, StoredItem},
    id::Id,
};

impl Contents {
    /// The unfinished downloads that nothing continues.
    fn abandoned(&self) -> impl Iterator<Item = StoredItem> {
        let abandoned = self
            .unfinished
            .iter()
            .filter(|(id, (_, user))| user.strong_count() == 0 && !self.lost.contains(*id));
        abandoned.map(|(id, (bytes, _))| StoredItem {
            priority: Priority::Cached,
            kind: ItemKind::Content,
            used: 0,
            id: *id,
            bytes: *bytes,
        })
    }
}

impl ContentStore {
    /// All contents with their priorities, except the running downloads.
    pub(crate) fn items(&self) -> Vec<StoredItem> {
        let contents = self.lock();
        let mut items: Vec<StoredItem> = contents.abandoned().collect();
        for (id, stored) in &contents.by_hash {
            let priority = match stored.pin {
                Pin::None => Priority::Cached,
                Pin::Task => Priority::Unlisted,
                Pin::Copy => contents.released.get(id).copied().unwrap_or(Priority::Needed),
                Pin::Person => Priority::Needed,
            };
            items.push(StoredItem {
                priority,
                kind: ItemKind::Content,
                used: stored.used,
                id: *id,
                bytes: stored.tree.size(),
            });
        }
        items
    }

    /// The bytes of all contents, also of unfinished contents.
    pub(crate) fn disk_bytes(&self) -> u64 {
        let contents = self.lock();
        contents.bytes + contents.unfinished.values().map(|(bytes, _)| bytes).sum::<u64>()
    }

    /// The bytes that the configured limit leaves beside the contents that never give way.
    pub(crate) fn available_bytes(&self) -> u64 {
        let needed = self.items().into_iter().filter(|item| item.priority == Priority::Needed);
        self.room().1.saturating_sub(needed.map(|item| item.bytes).sum())
    }

    /// Lets exactly these copies give way. Writes nothing, so it works on a full disk.
    pub(crate) fn release(&self, copies: BTreeMap<Id, Priority>) {
        self.lock().released = copies;
    }

    /// Removes what was not used for the longest time, until this many bytes fit. Returns what was removed.
    ///
    /// # Errors
    /// [`ContentError::NoRoom`], and nothing is removed.
    pub fn make_room(&self, wanted: u64) -> Result<Vec<Id>, ContentError> {
        let (held, max) = self.room();
        let abandoned: u64 = self.lock().abandoned().map(|item| item.bytes).sum();
        let lacking = (held + abandoned).saturating_add(wanted).saturating_sub(max);
        if lacking == 0 {
            return Ok(Vec::new());
        }

        let eviction = budget::evict(self.items(), Priority::Unlisted, lacking, 0);
        if !eviction.is_enough {
            return Err(ContentError::NoRoom { wanted, held, max });
        }

        let leaving: Vec<Id> = eviction.items.iter().map(|item| item.id).collect();
        leaving.iter().try_for_each(|content| self.evict(content))?;
        Ok(leaving)
    }

    /// Removes a content, unless it was pinned since it was selected.
    pub(crate) fn evict(&self, content: &Id) -> Result<(), ContentError> {
        let pin = self.get(content).map(|stored| stored.pin);
        if pin == Some(Pin::Person)
            || pin == Some(Pin::Copy) && !self.lock().released.contains_key(content)
        {
            return Ok(());
        }
        match self.forget(content) {
            Err(ContentError::Absent(_)) => Ok(()),
            result => result,
        }
    }
}
