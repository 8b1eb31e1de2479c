//! Remembers how far a long log has been verified, so that a start need not hash these frames again.
//!
//! The start still reads every byte, and compares a CRC-32, which is several times faster. If the CRC differs, every frame is
//! verified, and the damage is found. The file may be removed at any time.

use std::path::Path;

use crc32fast::Hasher;

use super::{
    atomic_file::{self, Magic},
    disk::Disk,
    report::StoreError,
};

const VERIFIED_FILE: &str = "verified";
const MAGIC: Magic = *b"djdnsvf1";

/// The first bytes of a log, which consist of its header and of valid frames.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct VerifiedPrefix {
    pub bytes: u64,
    pub frames: u64,
    pub crc: u32,
}

impl VerifiedPrefix {
    /// Reads the file in a page's directory. Nothing is verified if the file is missing or damaged.
    pub(crate) fn read(disk: &dyn Disk, dir: &Path) -> VerifiedPrefix {
        let content = atomic_file::read(disk, &dir.join(VERIFIED_FILE), &MAGIC).ok().flatten();
        let decode = |content: Vec<u8>| {
            let ([bytes, frames], crc) = content.as_chunks::<8>() else { return None };
            let [bytes, frames] = [*bytes, *frames].map(u64::from_le_bytes);
            Some(VerifiedPrefix { bytes, frames, crc: u32::from_le_bytes(crc.try_into().ok()?) })
        };
        content.and_then(decode).unwrap_or_default()
    }

    /// Replaces the file in a page's directory.
    ///
    /// # Errors
    /// A disk error.
    pub(crate) fn write(&self, disk: &dyn Disk, dir: &Path) -> Result<(), StoreError> {
        let content =
            [&self.bytes.to_le_bytes()[..], &self.frames.to_le_bytes(), &self.crc.to_le_bytes()];
        atomic_file::write(disk, dir, VERIFIED_FILE, &MAGIC, &content.concat())
    }

    /// Adds the next bytes of the log, and the number of frames in them.
    pub(crate) fn extend(&mut self, bytes: &[u8], frames: u64) {
        let mut hasher = Hasher::new_with_initial(self.crc);
        hasher.update(bytes);
        self.crc = hasher.finalize();
        self.bytes += bytes.len() as u64;
        self.frames += frames;
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::{path::PathBuf, sync::Arc};

    use djdns_base::id::Id;

    use super::*;
    use crate::{
        LOG_FILE, Notice, Record, Store, disk::Access, fake::FakeDisk,
        limits::LOG_VERIFY_MARK_INTERVAL_BYTES,
    };

    const PAGE: Id = Id::from_bytes([7; 32]);
    const FRAMES: u64 = 4;

    fn dir() -> PathBuf {
        Path::new("/data/pages").join(PAGE.to_string())
    }

    fn open(disk: &FakeDisk) -> (Store, Vec<Notice>) {
        Store::open(Arc::new(disk.clone()), Path::new("/data"), "a test", &mut |_| {}).unwrap()
    }

    fn record(filler: u8) -> Record {
        Record::unnamed(1, vec![filler; (LOG_VERIFY_MARK_INTERVAL_BYTES / FRAMES) as usize])
    }

    /// A disk with a long log that has been opened once.
    fn verified_log() -> FakeDisk {
        let disk = FakeDisk::new();
        let (store, _) = open(&disk);
        store.found(&PAGE, [1; 8], [record(0)]).unwrap();
        (1..FRAMES).for_each(|n| store.append(&PAGE, &[record(n as u8)]).unwrap());
        drop(store);
        assert_eq!(open(&disk).1, []);
        disk
    }

    fn log_bytes(disk: &FakeDisk) -> u64 {
        disk.open(&dir().join(LOG_FILE), Access::Read).unwrap().length().unwrap()
    }

    fn overwrite(disk: &FakeDisk, name: &str, offset: u64) {
        let file = disk.open(&dir().join(name), Access::Write).unwrap();
        file.write_at(offset, b"damage").unwrap();
    }

    #[test]
    fn a_log_continues_after_its_verified_part() {
        let disk = verified_log();
        let verified = VerifiedPrefix::read(&disk, &dir());
        assert_eq!((verified.bytes, verified.frames), (log_bytes(&disk), FRAMES));
        for filler in [8, 9] {
            let (store, notices) = open(&disk);
            assert_eq!(notices, []);
            store.append(&PAGE, &[record(filler)]).unwrap();
        }
        let mut fillers = Vec::new();
        open(&disk).0.read_after(&PAGE, None, &mut |record| fillers.push(record.bytes[0])).unwrap();
        assert_eq!(fillers, [0, 1, 2, 3, 8, 9]);
        assert_eq!(VerifiedPrefix::read(&disk, &dir()), verified, "the log has grown too little");
    }

    #[test]
    fn damage_in_the_verified_part_is_found() {
        let disk = verified_log();
        overwrite(&disk, LOG_FILE, log_bytes(&disk) / 3);
        assert_matches!(open(&disk).1[..], [Notice::Damaged { page: PAGE, .. }]);
    }

    #[test]
    fn frames_of_the_verified_part_are_not_hashed() {
        let disk = verified_log();
        overwrite(&disk, LOG_FILE, log_bytes(&disk) / 3);
        let mut bytes = vec![0; log_bytes(&disk) as usize];
        disk.open(&dir().join(LOG_FILE), Access::Read).unwrap().read_at(0, &mut bytes).unwrap();
        let mut forged = VerifiedPrefix::default();
        forged.extend(&bytes, FRAMES);
        forged.write(&disk, &dir()).unwrap();
        let (store, notices) = open(&disk);
        // On this disk the index is rebuilt at every opening, and only the rebuild finds the damage.
        assert_matches!(notices[..], [Notice::NoIndex { .. }]);
        assert!(store.read_after(&PAGE, None, &mut drop).is_ok(), "a replay relies on the CRC");
        assert!(store.verify(&PAGE).is_err(), "a verification hashes each frame");
    }

    #[test]
    fn a_replay_finds_damage_since_the_opening() {
        let disk = verified_log();
        let (store, _) = open(&disk);
        overwrite(&disk, LOG_FILE, log_bytes(&disk) / 3);
        assert!(store.read_after(&PAGE, None, &mut drop).is_err());
    }

    #[test]
    fn a_long_log_is_verified_when_it_is_founded() {
        let disk = FakeDisk::new();
        open(&disk).0.found(&PAGE, [1; 8], (0..9).map(record)).unwrap();
        let founded = VerifiedPrefix::read(&disk, &dir());
        assert_eq!(founded.bytes, log_bytes(&disk));

        disk.remove(&dir().join(VERIFIED_FILE)).unwrap();
        assert_eq!(open(&disk).1, []);
        assert_eq!(VerifiedPrefix::read(&disk, &dir()), founded);
    }

    #[test]
    fn a_file_that_does_not_fit_is_replaced() {
        let disk = verified_log();
        let expect = VerifiedPrefix::read(&disk, &dir());
        let longer = VerifiedPrefix { bytes: expect.bytes + 1, ..expect };
        for wrong in [longer, VerifiedPrefix { crc: !expect.crc, frames: 99, ..expect }] {
            wrong.write(&disk, &dir()).unwrap();
            assert_eq!((open(&disk).1, VerifiedPrefix::read(&disk, &dir())), (vec![], expect));
        }
        overwrite(&disk, VERIFIED_FILE, 44);
        assert_eq!((open(&disk).1, VerifiedPrefix::read(&disk, &dir())), (vec![], expect));
    }
}
