//! Mends the framing of a chunked body: lines without a carriage return, and a missing last line.

/// Follows a chunked body as it arrives. hyper still checks the result.
#[derive(Default)]
pub(super) struct ChunkedBodyRepairer {
    /// The bytes that are left of a chunk's data.
    data: u64,
    /// The number with which the current line begins.
    size: Option<u64>,
    is_past_size: bool,
    has_return: bool,
    /// Whether the last line was that of the last chunk.
    lacks_end: bool,
}

impl ChunkedBodyRepairer {
    /// The next bytes of the body in mended form, or `None` if they need no change. No bytes mean the end of the connection.
    pub(crate) fn repair_bytes(&mut self, bytes: &[u8]) -> Option<Vec<u8>> {
        if bytes.is_empty() {
            return std::mem::take(&mut self.lacks_end).then(|| b"\r\n".to_vec());
        }
        let mut mended = Vec::new();
        let mut copied = 0;
        let mut at = 0;
        while let Some(&byte) = bytes.get(at) {
            if self.data > 0 {
                let skipped = self.data.min((bytes.len() - at) as u64);
                self.data -= skipped;
                at += skipped as usize;
                continue;
            }
            if byte == b'\n' && !self.has_return {
                mended.extend_from_slice(&bytes[copied..at]);
                mended.push(b'\r');
                copied = at;
            }
            self.on_framing_byte(byte);
            at += 1;
        }
        (!mended.is_empty()).then(|| [&mended[..], &bytes[copied..]].concat())
    }

    /// Notes a byte outside of the data.
    fn on_framing_byte(&mut self, byte: u8) {
        if byte == b'\n' {
            let data = self.size.unwrap_or(0);
            let lacks_end = self.size == Some(0);
            *self = ChunkedBodyRepairer { data, lacks_end, ..ChunkedBodyRepairer::default() };
            return;
        }
        (self.has_return, self.lacks_end) = (byte == b'\r', false);
        match char::from(byte).to_digit(16).filter(|_| !self.is_past_size) {
            Some(digit) => {
                self.size = Some(self.size.unwrap_or(0).saturating_mul(16) | u64::from(digit));
            }
            None => self.is_past_size = true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_framing_of_chunks_changes() {
        let mut chunks = ChunkedBodyRepairer::default();
        assert_eq!(chunks.repair_bytes(b"a;b\r\n\n\n\n\n\n"), None);
        assert_eq!(
            chunks.repair_bytes(b"\n\n\n\n\n\n1\n\n\n0\n").unwrap(),
            b"\n\n\n\n\n\r\n1\r\n\n\r\n0\r\n"
        );
        assert_eq!(chunks.repair_bytes(b"").unwrap(), b"\r\n");
        assert_eq!(chunks.repair_bytes(b""), None);
    }
}
