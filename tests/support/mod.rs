//! Shared by several test programs: daemons, networks, messages, and programs of other projects.

#![allow(dead_code, reason = "several tests share it, and each uses a part")]

pub mod browser;
pub mod clock;
pub mod daemon;
pub mod grown;
pub mod homes;
pub mod lan;
pub mod message;
pub mod miniupnpd;
pub mod people;
pub mod public_dht;
pub mod random;
pub mod relay;
pub mod tls;
pub mod tools;
