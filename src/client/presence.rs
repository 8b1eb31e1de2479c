//! A participant's sealing node, name and lent votes (G6).

mod delegation;
mod hosting;
pub(super) mod merge;
mod naming;
mod old_node;
pub mod seats;
mod update;

pub use self::{
    delegation::DelegateOptions, hosting::HostOptions, naming::parse_person_name,
    update::PresenceUpdate,
};
pub(crate) use self::{
    hosting::HostingCause,
    update::{assign_sealing_node, update_sealing_node},
};
