//! Writes a chain of certificates into a checkpoint, and reads it back.
//!
//! All excerpts come first, each as its differences from the previous excerpt. So they share their memory again when they are read.

use std::sync::Arc;

use imbl::Vector;

use super::{CertificateChain, RungBaseSeats, Milestones, Rung, RungProof, ContinuousRoster};
use crate::{
    governance::{
        chain::compact::{ExcerptsByDigest, read_proof, store_excerpts, write_proof},
        seal::Seal,
    },
    page::{
        Page,
        codec::fields::{Reader, Writer},
        excerpt_parts,
    },
};

impl CertificateChain {
    /// Writes the rungs and the milestones.
    pub(crate) fn write_checkpoint(&self, to: &mut Writer) {
        to.bytes(&store_excerpts(&mut self.excerpts().iter()));

        to.count(self.rungs.len());
        for rung in &self.rungs {
            write_proof(rung.proof(), to);
            to.number(rung.foot.height);
            to.flag(rung.foot.is_whole);

            let between = rung.between.as_deref().unwrap_or_default();
            to.count(between.len());
            between.iter().for_each(|steady| steady.write_diff(&self.here, to));
        }

        self.milestones.write_checkpoint(to);
    }

    /// Reads what [`CertificateChain::write_checkpoint`] wrote for this page and its newest seal.
    pub(crate) fn read_checkpoint(page: &Page, newest: Seal, from: &mut Reader) -> Option<CertificateChain> {
        let excerpts = ExcerptsByDigest::new(excerpt_parts::read_all(from.bytes()?)?);
        let here = ContinuousRoster::from_page(page);

        let mut rungs = Vector::new();
        for _ in 0..from.number()? {
            let proof = read_proof(&excerpts, from)?;
            let excerpt = proof.known_seal_seats().clone();
            let foot = RungBaseSeats { height: from.number()?, excerpt, is_whole: from.flag()? };

            let between: Vec<ContinuousRoster> =
                (0..from.number()?).map(|_| ContinuousRoster::read_diff(&here, from)).collect::<Option<_>>()?;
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
