//! The web gateway: serves the sites and services that pages name to the browsers of this machine (W2).

mod body;
mod pages;
mod visitor;

pub(crate) use body::{Body, BodyError, full};
pub(crate) use pages::error_page;
pub(crate) use visitor::{Scheme, Stream, Visitor};
