//! The alarm that different keys are proposed in place of one member's key.

use super::{
    advice::{Advice, advice},
    bare,
    people::People,
};
use crate::{key::PublicKey, page::name::Name};

pub(crate) const REMEDY: &str = "A thief may have the old key. Ask the member in person which new key is right, and reject the other key";

pub(crate) fn contested_key(page: &Name, member: &PublicKey, people: &People) -> Advice {
    advice!("two different keys are proposed in place of the key of {} in {}", people.person(member), bare(page); "{REMEDY}")
}
