//! Verifies signatures of RSA keys that are too short for ring (RFC 8017 section 8.2.2).
//!
//! Such a signature never makes an answer secure. It only proves that a zone uses its short key, and so counts as unsigned.

use num_bigint::BigUint;
use ring::digest;

/// The octets of a `DigestInfo` before the hash (RFC 8017 section 9.2).
const SHA1_DIGEST_INFO: &[u8] = b"\x30\x21\x30\x09\x06\x05\x2b\x0e\x03\x02\x1a\x05\x00\x04\x14";
const SHA256_DIGEST_INFO: &[u8] =
    b"\x30\x31\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x01\x05\x00\x04\x20";
const SHA512_DIGEST_INFO: &[u8] =
    b"\x30\x51\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x03\x05\x00\x04\x40";
/// The fewest octets of padding.
const PADDING_MIN: usize = 8;
/// The longest exponent (choice: keys have 3 octets, and the time grows with the length).
const EXPONENT_BYTES_MAX: usize = 8;

pub(crate) fn verify(
    algorithm: u8,
    exponent: &[u8],
    modulus: &[u8],
    message: &[u8],
    signature: &[u8],
) -> bool {
    let (prefix, hash) = match algorithm {
        5 | 7 => (SHA1_DIGEST_INFO, &digest::SHA1_FOR_LEGACY_USE_ONLY),
        8 => (SHA256_DIGEST_INFO, &digest::SHA256),
        10 => (SHA512_DIGEST_INFO, &digest::SHA512),
        _ => return false,
    };

    let padding = modulus.len().saturating_sub(3 + prefix.len() + hash.output_len());
    if padding < PADDING_MIN
        || modulus[0] == 0
        || signature.len() != modulus.len()
        || exponent.len() > EXPONENT_BYTES_MAX
    {
        return false;
    }

    let expected =
        [&[0, 1], &vec![0xff; padding][..], &[0], prefix, digest::digest(hash, message).as_ref()]
            .concat();
    let number = BigUint::from_bytes_be;
    number(signature).modpow(&number(exponent), &number(modulus)) == number(&expected)
}
