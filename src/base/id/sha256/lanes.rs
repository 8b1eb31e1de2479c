//! SHA-256 of several messages at once, each in one lane of the processor's vectors (FIPS 180-4 section 6.2.2).
//!
//! The code is a plain loop over the messages, which the compiler vectorises once for each instruction set. It has no
//! intrinsics, so its result is the same on every processor. On a Skylake processor, SSE2, AVX2 and AVX-512 are 2.5, 6 and 10
//! times as fast as plain code, and ring's assembly is 1.9 times as fast.

use super::{Block, Midstate};

/// Messages that are hashed at once: one vector of AVX-512, two of AVX2, or four of SSE2 or NEON.
pub(super) const LANES: usize = 16;

/// One word of each message.
type LaneWords = [u32; LANES];

/// The constants of the rounds (FIPS 180-4 section 4.2.2).
#[rustfmt::skip]
const ROUND_CONSTANTS: [u32; 64] = [
    0x428a_2f98, 0x7137_4491, 0xb5c0_fbcf, 0xe9b5_dba5, 0x3956_c25b, 0x59f1_11f1, 0x923f_82a4, 0xab1c_5ed5,
    0xd807_aa98, 0x1283_5b01, 0x2431_85be, 0x550c_7dc3, 0x72be_5d74, 0x80de_b1fe, 0x9bdc_06a7, 0xc19b_f174,
    0xe49b_69c1, 0xefbe_4786, 0x0fc1_9dc6, 0x240c_a1cc, 0x2de9_2c6f, 0x4a74_84aa, 0x5cb0_a9dc, 0x76f9_88da,
    0x983e_5152, 0xa831_c66d, 0xb003_27c8, 0xbf59_7fc7, 0xc6e0_0bf3, 0xd5a7_9147, 0x06ca_6351, 0x1429_2967,
    0x27b7_0a85, 0x2e1b_2138, 0x4d2c_6dfc, 0x5338_0d13, 0x650a_7354, 0x766a_0abb, 0x81c2_c92e, 0x9272_2c85,
    0xa2bf_e8a1, 0xa81a_664b, 0xc24b_8b70, 0xc76c_51a3, 0xd192_e819, 0xd699_0624, 0xf40e_3585, 0x106a_a070,
    0x19a4_c116, 0x1e37_6c08, 0x2748_774c, 0x34b0_bcb5, 0x391c_0cb3, 0x4ed8_aa4a, 0x5b9c_ca4f, 0x682e_6ff3,
    0x748f_82ee, 0x78a5_636f, 0x84c8_7814, 0x8cc7_0208, 0x90be_fffa, 0xa450_6ceb, 0xbef9_a3f7, 0xc671_78f2,
];

/// An instruction set that this processor has.
#[derive(Clone, Copy, Debug)]
pub(super) struct SimdSupport(InstructionSet);

#[derive(Clone, Copy, Debug)]
enum InstructionSet {
    #[cfg(target_arch = "x86_64")]
    Avx512,
    #[cfg(target_arch = "x86_64")]
    Avx2,
    /// SSE2 or NEON, which every processor of its architecture has.
    Baseline,
}

impl SimdSupport {
    /// The instruction sets of this processor, the fastest first.
    pub(crate) fn detect() -> impl Iterator<Item = SimdSupport> {
        let sets = [
            #[cfg(target_arch = "x86_64")]
            (InstructionSet::Avx512, is_x86_feature_detected!("avx512f")),
            #[cfg(target_arch = "x86_64")]
            (InstructionSet::Avx2, is_x86_feature_detected!("avx2")),
            (InstructionSet::Baseline, cfg!(any(target_feature = "sse2", target_feature = "neon"))),
        ];
        sets.into_iter().filter(|(_, is_present)| *is_present).map(|(set, _)| SimdSupport(set))
    }

    /// Whether full lanes are faster than SHA instructions. On an Ice Lake processor, AVX-512 is twice as fast.
    pub(crate) fn beats_sha_instructions(self) -> bool {
        self.messages_min(false) <= LANES
    }

    /// The fewest messages that are faster in lanes than one by one, with ring or with SHA instructions. An unused lane takes as
    /// long as a used lane.
    pub(crate) fn messages_min(self, uses_ring: bool) -> usize {
        let beside_ring = match self.0 {
            #[cfg(target_arch = "x86_64")]
            InstructionSet::Avx512 => 3,
            #[cfg(target_arch = "x86_64")]
            InstructionSet::Avx2 => 5,
            InstructionSet::Baseline => 12,
        };
        if uses_ring { beside_ring } else { 4 * beside_ring }
    }
}

/// The states of [`LANES`] hashes.
#[repr(align(64))]
pub(super) struct LaneStates([LaneWords; 8]);

impl LaneStates {
    pub(crate) fn new() -> LaneStates {
        LaneStates(Midstate::INITIAL.0.map(|word| [word; LANES]))
    }

    /// Adds the next blocks of each message. All messages have the same number of blocks.
    #[cfg_attr(
        target_arch = "x86_64",
        expect(unsafe_code, reason = "the instruction set is chosen at run time")
    )]
    pub(crate) fn update(&mut self, vectors: SimdSupport, messages: &[&[Block]; LANES]) {
        match vectors.0 {
            #[cfg(target_arch = "x86_64")]
            // SAFETY: only `SimdSupport::detect` creates this value, and only if the processor has AVX-512F.
            InstructionSet::Avx512 => unsafe { update_avx512(self, messages) },
            #[cfg(target_arch = "x86_64")]
            // SAFETY: only `SimdSupport::detect` creates this value, and only if the processor has AVX2.
            InstructionSet::Avx2 => unsafe { update_avx2(self, messages) },
            InstructionSet::Baseline => update_baseline(self, messages),
        }
    }

    /// The state of one message.
    #[inline(always)]
    pub(crate) fn lane_state(&self, lane: usize) -> Midstate {
        let mut state = [0; 8];
        for (n, words) in self.0.iter().enumerate() {
            state[n] = words[lane];
        }
        Midstate(state)
    }
}

#[cfg(target_arch = "x86_64")]
#[target_feature(enable = "avx512f")]
fn update_avx512(states: &mut LaneStates, messages: &[&[Block]; LANES]) {
    update_generic(states, messages);
}

#[cfg(target_arch = "x86_64")]
#[target_feature(enable = "avx2")]
fn update_avx2(states: &mut LaneStates, messages: &[&[Block]; LANES]) {
    update_generic(states, messages);
}

#[inline(never)]
fn update_baseline(states: &mut LaneStates, messages: &[&[Block]; LANES]) {
    update_generic(states, messages);
}

/// One block of each message, word by word.
#[repr(align(64))]
struct LaneBlocks([LaneWords; 16]);

#[inline(always)]
fn update_generic(states: &mut LaneStates, messages: &[&[Block]; LANES]) {
    let mut words = LaneBlocks([[0; LANES]; 16]);
    for block in 0..messages[0].len() {
        for (lane, message) in messages.iter().enumerate() {
            // Without link-time optimisation, `zip` and `array::from_fn` are calls, which cost more than the copying.
            for (n, word) in message[block].as_chunks().0.iter().enumerate() {
                words.0[n][lane] = u32::from_ne_bytes(*word);
            }
        }

        for lane in 0..LANES {
            compress(states, &words, lane);
        }
    }
}

/// Repeats a statement for each number. The compiler vectorises only a loop that contains no other loop.
macro_rules! unrolled {
    ($name:ident in [$($number:literal)*] $body:block) => {
        $({
            let $name: usize = $number;
            $body
        })*
    };
}

#[inline(always)]
fn compress(states: &mut LaneStates, words: &LaneBlocks, lane: usize) {
    let mut state = [0; 8];
    let mut schedule = [0; 16];
    unrolled!(n in [0 1 2 3 4 5 6 7] { state[n] = states.0[n][lane] });

    unrolled!(n in [0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15] {
        schedule[n] = u32::from_be(words.0[n][lane]);
        state = compression_round(state, schedule[n].wrapping_add(ROUND_CONSTANTS[n]));
    });
    unrolled!(first in [16 32 48] {
        unrolled!(n in [0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15] {
            schedule[n] = next_schedule_word(&schedule, n);
            state = compression_round(state, schedule[n].wrapping_add(ROUND_CONSTANTS[first + n]));
        });
    });

    unrolled!(n in [0 1 2 3 4 5 6 7] {
        states.0[n][lane] = states.0[n][lane].wrapping_add(state[n]);
    });
}

/// The word that replaces word `n` among the last 16 words of the message schedule.
#[inline(always)]
fn next_schedule_word(schedule: &[u32; 16], n: usize) -> u32 {
    let early = schedule[(n + 1) % 16];
    let late = schedule[(n + 14) % 16];
    let sigma0 = early.rotate_right(7) ^ early.rotate_right(18) ^ (early >> 3);
    let sigma1 = late.rotate_right(17) ^ late.rotate_right(19) ^ (late >> 10);
    schedule[n].wrapping_add(sigma0).wrapping_add(schedule[(n + 9) % 16]).wrapping_add(sigma1)
}

/// `input` is the sum of the round's word and constant.
#[inline(always)]
fn compression_round([a, b, c, d, e, f, g, h]: [u32; 8], input: u32) -> [u32; 8] {
    let sum1 = e.rotate_right(6) ^ e.rotate_right(11) ^ e.rotate_right(25);
    let choice = g ^ (e & (f ^ g));
    let t1 = h.wrapping_add(input).wrapping_add(choice).wrapping_add(sum1);

    let sum0 = a.rotate_right(2) ^ a.rotate_right(13) ^ a.rotate_right(22);
    let majority = b ^ ((a ^ b) & (b ^ c));
    let t2 = sum0.wrapping_add(majority);

    [t1.wrapping_add(t2), a, b, c, d.wrapping_add(t1), e, f, g]
}
