//! Writes a chain of certificates into a checkpoint, and reads it back.
//!
//! All excerpts come first, each as its differences from the previous excerpt. So they share their memory again when they are read.

use std::sync::Arc;

use djdns_page::{
    Page,
    codec::fields::{FieldReader, FieldWriter},
    excerpt_parts,
};
use imbl::Vector;

use super::{CertificateChain, ContinuousRoster, Milestones, Rung, RungBaseSeats, RungProof};
use crate::{
    chain::compact::{ExcerptsByDigest, read_proof, store_excerpts, write_proof},
    seal::Seal,
};

impl CertificateChain {
    /// Writes the rungs and the milestones.
    pub fn write_checkpoint(&self, to: &mut FieldWriter) {
        to.write_bytes(&store_excerpts(&mut self.excerpts().iter()));

        to.write_list_len(self.rungs.len());
        for rung in &self.rungs {
            write_proof(rung.proof(), to);
            to.write_u64(rung.foot.height);
            to.write_bool(rung.foot.is_whole);

            let between = rung.between.as_deref().unwrap_or_default();
            to.write_list_len(between.len());
            between.iter().for_each(|steady| steady.write_diff(&self.here, to));
        }

        self.milestones.write_checkpoint(to);
    }

    /// Reads what [`CertificateChain::write_checkpoint`] wrote for this page and its newest seal.
    pub fn read_checkpoint(
        page: &Page,
        newest: Seal,
        from: &mut FieldReader,
    ) -> Option<CertificateChain> {
        let excerpts = ExcerptsByDigest::new(excerpt_parts::decode_excerpts(from.read_bytes()?)?);
        let here = ContinuousRoster::from_page(page);

        let mut rungs = Vector::new();
        for _ in 0..from.read_u64()? {
            let proof = read_proof(&excerpts, from)?;
            let excerpt = proof.known_seal_seats().clone();
            let foot =
                RungBaseSeats { height: from.read_u64()?, excerpt, is_whole: from.read_bool()? };

            let between: Vec<ContinuousRoster> = (0..from.read_u64()?)
                .map(|_| ContinuousRoster::read_diff(&here, from))
                .collect::<Option<_>>()?;
            let between = Some(between).filter(|between| !between.is_empty());

            let seal = proof.seal.clone();
            rungs.push_back(Arc::new(Rung::new(seal, foot, between, RungProof::Ready(proof))));
        }

        let milestones = Milestones::read_checkpoint(&excerpts, from)?;
        Some(CertificateChain {
            rungs,
            here,
            newest: Some(newest),
            signers: Arc::default(),
            milestones,
        })
    }
}
