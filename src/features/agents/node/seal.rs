//! Seals messages to the keys of their receivers (A2).

use std::convert::Infallible;

use djdns_base::id::Id;
use hpke::{
    Deserializable, Kem, OpModeS, Serializable,
    rand_core::{TryCryptoRng, TryRng},
};
use zeroize::Zeroizing;

use crate::message::{HPKE_INFO, MailAead, MailKdf, MailKem};

/// The random octets of one encapsulation, for which 32 are enough.
struct SingleUseRng(Zeroizing<[u8; 32]>);

impl TryRng for SingleUseRng {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        let mut octets = [0; 4];
        self.try_fill_bytes(&mut octets)?;
        Ok(u32::from_le_bytes(octets))
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        let mut octets = [0; 8];
        self.try_fill_bytes(&mut octets)?;
        Ok(u64::from_le_bytes(octets))
    }

    fn try_fill_bytes(&mut self, octets: &mut [u8]) -> Result<(), Infallible> {
        for part in octets.chunks_mut(32) {
            part.copy_from_slice(&self.0[..part.len()]);
            // Each part is another one, should the library want more.
            *self.0 = *Id::hash(&[b"djdns/1/next/", &*self.0]).as_bytes();
        }
        Ok(())
    }
}

impl TryCryptoRng for SingleUseRng {}

/// Seals `plain` to an X25519 key, and authenticates `associated`. `None` if the key is invalid.
pub(crate) fn encrypt_to_key(
    mail_key: &[u8; 32],
    associated: &[u8],
    plain: &[u8],
    random: [u8; 32],
) -> Option<Vec<u8>> {
    let receiver = <MailKem as Kem>::PublicKey::from_bytes(mail_key).ok()?;
    let (encapsulated, sealed) = hpke::single_shot_seal_with_rng::<MailAead, MailKdf, MailKem>(
        &OpModeS::Base,
        &receiver,
        HPKE_INFO,
        plain,
        associated,
        &mut SingleUseRng(Zeroizing::new(random)),
    )
    .ok()?;
    Some([&encapsulated.to_bytes()[..], &sealed].concat())
}
