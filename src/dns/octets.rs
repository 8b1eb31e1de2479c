//! Compares and copies short strings of octets by whole words.
//!
//! Names and records have some dozen octets. A call of `memcmp` or `memcpy` costs more than their work.

/// Whether two strings are equal.
#[inline(always)]
pub(super) fn equal(one: &[u8], other: &[u8]) -> bool {
    match one.len() {
        len if len != other.len() => false,
        4..8 => ends_equal::<4>(one, other),
        8..=16 => ends_equal::<8>(one, other),
        _ => one == other,
    }
}

/// Copies a string to a place of the same length.
#[inline(always)]
pub(super) fn copy(to: &mut [u8], from: &[u8]) {
    let (Some(first), Some(last), ..=32) =
        (from.first_chunk::<16>(), from.last_chunk::<16>(), from.len())
    else {
        // Unlike `copy_from_slice`, a loop becomes single moves wherever the length is a constant.
        for (to, from) in to.iter_mut().zip(from) {
            *to = *from;
        }
        return;
    };
    if let Some(to) = to.first_chunk_mut() {
        *to = *first;
    }
    if let Some(to) = to.last_chunk_mut() {
        *to = *last;
    }
}

#[inline(always)]
fn ends_equal<const N: usize>(one: &[u8], other: &[u8]) -> bool {
    one.first_chunk::<N>() == other.first_chunk() && one.last_chunk::<N>() == other.last_chunk()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_octet_is_copied_and_compared() {
        for len in 0..40 {
            let from: Vec<u8> = (1..=len).collect();
            let mut to = vec![0; from.len()];
            copy(&mut to, &from);
            assert!(to == from && equal(&to, &from));
            assert!(!equal(&to, &[&from[..], &from, &[len]].concat()));
            for at in 0..to.len() {
                to[at] ^= 1;
                assert!(!equal(&to, &from), "{at} of {len}");
                to[at] ^= 1;
            }
        }
    }
}
