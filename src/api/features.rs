//! The data of features that the reports of the core contain: problems, and the parts of reviews. Their other data is their own.

pub mod gateway;
pub mod music;
pub mod services;
pub mod sites;
pub mod system;
