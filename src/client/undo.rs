//! Undoes the user's latest proposal.
