//! The queried name in lower case, with the offsets of its labels. It needs no allocation.

use djdns_page::{limits::NAME_BYTES_MAX, name::Name};

/// An absolute name in lower-case wire form, with the offsets of its labels. Every name above it is a slice
/// of it, so lookups need no allocation.
#[derive(Clone, Copy)]
pub struct QueryName {
    wire: [u8; NAME_BYTES_MAX],
    len: u8,
    /// Offset of each label; after the last one, that of the root's zero octet.
    starts: [u8; LABELS_MAX + 1],
    labels: u8,
}

/// 127 labels of one octet and the root's zero: 255 octets.
const LABELS_MAX: usize = NAME_BYTES_MAX / 2;

impl QueryName {
    /// The root.
    pub const ROOT: QueryName =
        QueryName { wire: [0; NAME_BYTES_MAX], len: 1, starts: [0; LABELS_MAX + 1], labels: 0 };

    /// Reads an uncompressed name of any case at the start of `bytes`. `None` when it is cut short, too long,
    /// or compressed.
    pub fn read(bytes: &[u8]) -> Option<QueryName> {
        let mut path = QueryName::ROOT;
        path.read_into(bytes).then_some(path)
    }

    /// Does the same as [`QueryName::read`], and overwrites this name. After `false` its content is
    /// undefined.
    #[inline(always)]
    pub fn read_into(&mut self, bytes: &[u8]) -> bool {
        let mut at = 0;
        let mut labels = 0;
        loop {
            let Some(&len) = bytes.get(at) else { return false };
            let end = at + 1 + usize::from(len);
            if len > 63 || end > NAME_BYTES_MAX || (len > 0 && end == NAME_BYTES_MAX) {
                return false;
            }
            self.starts[labels] = at as u8;
            if len == 0 {
                let (Some(wire), Some(name)) = (self.wire.get_mut(..end), bytes.get(..end)) else {
                    return false;
                };
                copy_lowercase(wire, name);
                (self.len, self.labels) = (end as u8, labels as u8);
                return true;
            }
            (at, labels) = (end, labels + 1);
        }
    }

    /// The wire form, the root's zero octet included.
    #[inline]
    pub fn wire(&self) -> &[u8] {
        &self.wire[..usize::from(self.len)]
    }

    /// Number of labels, without the root's.
    #[inline]
    pub fn labels(&self) -> usize {
        usize::from(self.labels)
    }

    /// The name that begins at this label; 0 is the whole name.
    #[inline]
    pub fn suffix(&self, label: usize) -> &[u8] {
        &self.wire()[usize::from(self.starts[label])..]
    }

    /// The labels from `first` up to, not including, `end`: an owner name relative to the page whose name
    /// begins at `end`.
    #[inline]
    pub fn owner(&self, first: usize, end: usize) -> &[u8] {
        &self.wire()[usize::from(self.starts[first])..usize::from(self.starts[end])]
    }

    /// The label at which the name `above` begins, if this name is at or below it.
    #[inline]
    pub fn cut_at(&self, above: &[u8]) -> Option<usize> {
        let start = self.wire().len().checked_sub(above.len())?;
        let label =
            self.starts[..=self.labels()].iter().position(|at| usize::from(*at) == start)?;
        (self.suffix(label) == above).then_some(label)
    }

    /// Replaces the labels from `label` on by `target` (RFC 6672 section 2.2). `None` when the result is too
    /// long.
    pub(crate) fn graft(&self, label: usize, target: &[u8]) -> Option<QueryName> {
        QueryName::read(&[self.owner(0, label), target].concat())
    }

    /// Converts to the type of names in pages.
    ///
    /// # Panics
    /// Never: the octets were checked when the name was read.
    pub fn to_name(&self) -> Name {
        Name::from_wire(self.wire()).expect("a query name is a valid name")
    }
}

/// Copies a name in wire form in lower case, eight octets at a time. Length octets are below 64, and letters are not.
#[inline]
fn copy_lowercase(wire: &mut [u8], name: &[u8]) {
    let Some(last) = name.len().checked_sub(8) else {
        wire.copy_from_slice(name);
        return wire.make_ascii_lowercase();
    };
    let mut at = 0;
    while let (Some(to), Some(from)) = (wire[at..].first_chunk_mut(), name[at..].first_chunk()) {
        *to = lowercase_8_bytes(*from);
        if at == last {
            break;
        }
        at = last.min(at + 8);
    }
}

#[inline]
fn lowercase_8_bytes(octets: [u8; 8]) -> [u8; 8] {
    const ONE_IN_EACH_BYTE: u64 = 0x0101_0101_0101_0101;
    const TOP_BITS: u64 = 0x80 * ONE_IN_EACH_BYTE;
    let word = u64::from_le_bytes(octets);
    let low = word & !TOP_BITS;
    // The top bit of each octet says whether it is at least `A`, and whether it is above `Z`.
    let from_a = low + u64::from(0x80 - b'A') * ONE_IN_EACH_BYTE;
    let above_z = low + u64::from(0x80 - b'Z' - 1) * ONE_IN_EACH_BYTE;
    let upper = from_a & !above_z & !word & TOP_BITS;
    (word | upper >> 2).to_le_bytes()
}

impl From<&Name> for QueryName {
    fn from(name: &Name) -> QueryName {
        QueryName::read(name.wire()).expect("a name is a valid query name")
    }
}

impl std::fmt::Debug for QueryName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Path({})", self.to_name())
    }
}

/// Length in octets of the uncompressed name at the start of `bytes`.
pub(crate) fn name_len(bytes: &[u8]) -> Option<usize> {
    let mut at = 0;
    loop {
        match usize::from(*bytes.get(at)?) {
            0 => return Some(at + 1),
            len if len > 63 => return None,
            len => at += 1 + len,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn path(text: &str) -> QueryName {
        QueryName::from(&Name::parse(text).unwrap())
    }

    #[test]
    fn a_query_name_is_split_at_its_labels() {
        let path = path("www.Example.ct");
        assert_eq!(path.labels(), 3);
        assert_eq!(path.suffix(2), b"\x02ct\x00");
        assert_eq!(path.suffix(3), b"\x00");
        assert_eq!(path.owner(0, 2), b"\x03www\x07example");
        assert_eq!(path.owner(1, 1), b"");
        assert_eq!(path.cut_at(b"\x02ct\x00"), Some(2));
        assert_eq!(path.cut_at(b"\x01t\x00"), None);
    }

    #[test]
    fn only_letters_are_lowered() {
        for octet in 0..=u8::MAX {
            for len in [7, 8, 20] {
                let mut octets = vec![octet; len];
                let name = octets.clone();
                copy_lowercase(&mut octets, &name);
                assert_eq!(octets, vec![octet.to_ascii_lowercase(); len]);
            }
        }
    }

    #[test]
    fn invalid_names_are_refused() {
        let check = |bytes: &[u8], good: bool| assert_eq!(QueryName::read(bytes).is_some(), good);
        check(b"", false);
        check(b"\x01", false);
        check(b"\x01a", false);
        check(b"\xc0\x0c", false);
        check(b"\x40", false);
        check(b"\x00", true);
        check(&[b"\x01a".repeat(127), vec![0]].concat(), true);
        check(&[b"\x01a".repeat(128), vec![0]].concat(), false);
        check(&[[&[63; 64][..]; 3].concat(), vec![61; 62], vec![0]].concat(), true);
        check(&[[&[63; 64][..]; 3].concat(), vec![62; 63], vec![0]].concat(), false);
    }
}
