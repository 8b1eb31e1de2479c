//! The sentences for the data in `api::features`.

pub mod gateway;
pub mod music;
pub mod services;
pub(crate) mod sites;
pub mod system;
