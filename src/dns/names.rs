//! Name compression: offsets of the names in a message that later names can point to (RFC 1035 section
//! 4.1.4). Nothing is allocated.

/// Highest offset that a pointer can hold.
const POINTER_OFFSET_MAX: usize = 0x3fff;
/// Maximum of remembered labels: enough for every common answer, and a bound on the search.
const REMEMBERED_LABELS_MAX: usize = 64;

/// Offsets of labels that later names may point to.
pub(super) struct NameCompressor {
    offsets: [u16; REMEMBERED_LABELS_MAX],
    count: usize,
}

/// The shortest form of a name: some labels, then a pointer to the rest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CompressedName<'n> {
    pub(super) own: &'n [u8],
    pub(super) pointer: Option<[u8; 2]>,
}

impl NameCompressor {
    pub(super) fn new() -> NameCompressor {
        NameCompressor { offsets: [0; REMEMBERED_LABELS_MAX], count: 0 }
    }

    /// Remembers the labels of the name at offset `at`, up to a pointer or the root.
    pub(super) fn remember_labels(&mut self, message: &[u8], mut at: usize) {
        while let Some(&len @ 1..=63) = message.get(at) {
            if at > POINTER_OFFSET_MAX || self.count >= REMEMBERED_LABELS_MAX {
                return;
            }
            self.offsets[self.count] = at as u16;
            self.count += 1;
            at += 1 + usize::from(len);
        }
    }

    /// Compresses `name`, which is in lower case.
    pub(super) fn compress<'n>(&self, message: &[u8], name: &'n [u8]) -> CompressedName<'n> {
        let known = &self.offsets[..self.count];
        let mut at = 0;
        while name[at] != 0 {
            let found =
                known.iter().find(|known| is_name_at(message, usize::from(**known), &name[at..]));
            if let Some(found) = found {
                let pointer = Some((0xc000 | found).to_be_bytes());
                return CompressedName { own: &name[..at], pointer };
            }
            at += 1 + usize::from(name[at]);
        }
        CompressedName { own: name, pointer: None }
    }
}

impl CompressedName<'_> {
    /// Length of the compressed name in octets.
    pub(super) fn len(&self) -> usize {
        self.own.len() + self.pointer().len()
    }

    pub(super) fn pointer(&self) -> &[u8] {
        self.pointer.as_ref().map_or(&[], |pointer| &pointer[..])
    }

    /// A pointer to the owner name at `at`, for the other records of the same set. `None` where that name is
    /// a pointer itself, which can be copied.
    pub(super) fn pointer_for_repeats(&self, at: usize) -> Option<[u8; 2]> {
        (self.len() > 2 && at <= POINTER_OFFSET_MAX).then(|| (0xc000 | at as u16).to_be_bytes())
    }
}

/// Whether `name` is written at `at`, in any case, following pointers.
fn is_name_at(message: &[u8], mut at: usize, mut name: &[u8]) -> bool {
    loop {
        match message[at] {
            0 => return name == [0],
            len if len >= 0xc0 => {
                at = usize::from(u16::from_be_bytes([len & 0x3f, message[at + 1]]));
            }
            len => {
                let len = 1 + usize::from(len);
                let written = &message[at..at + len];
                if !name.get(..len).is_some_and(|label| label.eq_ignore_ascii_case(written)) {
                    return false;
                }
                (at, name) = (at + len, &name[len..]);
            }
        }
    }
}
