//! The checkpoint of a page: the result of replaying its log up to some position.
//!
//! The file has the format of an [image](super::image), with the magic "djdnscp1". Unlike an image, it stays valid while the log
//! grows. The chain digest at its position covers all bytes before it, so it fits no other log. It may be removed at any time.

use bytes::Bytes;
use djdns_base::{id::Id, util::mutex::lock};

use super::{
    Cursor, Mark, Record, Store,
    atomic_file::{Magic, remove_if_exists},
    disk::Access,
    image, read_records,
    report::{FaultKind, StoreError},
    scan::{POINT_READ_BYTES, SEQUENTIAL_READ_BYTES},
    verified::VerifiedPrefix,
};
use crate::limits::{IMAGE_WRITE_BYTES, LOG_VERIFY_MARK_INTERVAL_BYTES};

pub(super) const CHECKPOINT_FILE: &str = "checkpoint";
const MAGIC: Magic = *b"djdnscp1";

impl Store {
    /// Whether a page has a checkpoint file.
    pub fn has_checkpoint(&self, page: &Id) -> bool {
        self.disk.exists(&self.page_dir(page).join(CHECKPOINT_FILE)).unwrap_or(false)
    }

    /// The position and the content of a page's checkpoint. None if it is missing, damaged or larger than `bytes_max`.
    pub fn read_checkpoint(&self, page: &Id, bytes_max: u64) -> Option<(Mark, Bytes)> {
        let path = self.has_checkpoint(page).then(|| self.page_dir(page).join(CHECKPOINT_FILE))?;
        let file = self.disk.open(&path, Access::Read).ok()?;
        file.length().ok().filter(|length| *length <= bytes_max)?;
        let mark = image::read_log_position(&*file, &MAGIC, page)?;
        Some((Mark(mark), image::read_content(&*file).ok()??))
    }

    /// Replaces the checkpoint of a page atomically.
    ///
    /// # Errors
    /// As for [`Store::set_image`]. The old checkpoint remains.
    pub fn set_checkpoint(&self, page: &Id, mark: &Mark, content: &[u8]) -> Result<(), StoreError> {
        let owner = self.require_writer()?;
        let _one_at_a_time = lock(&owner.images);
        owner.page(page)?;
        let head = image::encode_header(&MAGIC, page, &mark.0);
        let mut parts = content.chunks(IMAGE_WRITE_BYTES);
        image::replace(&*self.disk, &self.page_dir(page), CHECKPOINT_FILE, head, &mut parts)
    }

    /// Removes the checkpoint of a page, and what an interrupted write has left. The removal is not synced.
    ///
    /// # Errors
    /// A disk error.
    pub fn remove_checkpoint(&self, page: &Id) -> Result<(), StoreError> {
        let _one_at_a_time = lock(&self.require_writer()?.images);
        let dir = self.page_dir(page);
        remove_if_exists(&*self.disk, &dir.join(CHECKPOINT_FILE))?;
        remove_if_exists(&*self.disk, &image::temp_path(&dir, CHECKPOINT_FILE))
    }

    /// Whether the present log of a page has passed through this state.
    ///
    /// # Errors
    /// As for [`Store::read`].
    pub fn has_mark(&self, page: &Id, mark: &Mark) -> Result<bool, StoreError> {
        let mut scan = self.open_scan(page, POINT_READ_BYTES)?;
        if mark.offset() > scan.length() {
            return Ok(false);
        }
        scan.seek(mark.offset())?;
        Ok(scan.position().digest == mark.0.digest)
    }

    /// [`Store::read`] from the start or after a checkpoint. Returns the position for the next checkpoint.
    ///
    /// From the start, frames that were [verified](super::verified) before are checked by their CRC.
    ///
    /// # Errors
    /// As for [`Store::read`], also if `after` is no position of this log.
    pub fn read_after(
        &self,
        page: &Id,
        after: Option<&Mark>,
        visit: &mut dyn FnMut(Record),
    ) -> Result<Mark, StoreError> {
        self.read_changes(page, after, u64::MAX, &mut |_, record| visit(record))
    }

    /// [`Store::read_after`] up to the offset `end`, which also gives the position of each record's change.
    ///
    /// # Errors
    /// As for [`Store::read_after`], also if `end` is inside a change.
    pub fn read_changes(
        &self,
        page: &Id,
        after: Option<&Mark>,
        end: u64,
        visit: &mut dyn FnMut(Cursor, Record),
    ) -> Result<Mark, StoreError> {
        // The first read is at the file's header, so a large one would be in vain if little follows the mark.
        let rest = end.saturating_sub(after.map_or(0, |mark| mark.offset()));
        let chunk = rest.clamp(POINT_READ_BYTES as u64, SEQUENTIAL_READ_BYTES as u64);
        let mut scan = self.open_scan(page, chunk as usize)?;
        if end < scan.length() {
            scan.set_end(end)?;
        }

        if let Some(Mark(after)) = after {
            scan.seek(after.offset)?;
            if scan.position().digest != after.digest {
                return Err(scan.fault_at_position(FaultKind::Content).into());
            }
        } else if scan.length() >= LOG_VERIFY_MARK_INTERVAL_BYTES {
            scan.trust_verified_prefix(&VerifiedPrefix::read(&*self.disk, &self.page_dir(page)));
        }
        read_records(&mut scan, |offset, record| visit(Cursor::at(offset), record))?;

        // A scan learns the sequence number only from a frame.
        let end = scan.position();
        Ok(Mark(
            after
                .map(|mark| mark.0)
                .filter(|position| position.offset == end.offset)
                .unwrap_or(end),
        ))
    }
}
