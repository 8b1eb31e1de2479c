//! A box that hides the fields of its value from the compiler's proofs of `Send` and `Sync`.
//!
//! The compiler repeats these proofs for many futures that hold a node, and walks every nested type each time. Behind a trait
//! object the proof is made once. Each access costs an indirect call, so the DNS path does not use this box.

use std::{
    borrow::BorrowMut,
    ops::{Deref, DerefMut},
};

pub struct OpaqueBox<T>(Box<dyn BorrowMut<T> + Send + Sync>);

impl<T: Send + Sync + 'static> OpaqueBox<T> {
    pub fn new(value: T) -> OpaqueBox<T> {
        OpaqueBox(Box::new(value))
    }
}

impl<T: Default + Send + Sync + 'static> Default for OpaqueBox<T> {
    fn default() -> OpaqueBox<T> {
        OpaqueBox::new(T::default())
    }
}

impl<T> Deref for OpaqueBox<T> {
    type Target = T;

    fn deref(&self) -> &T {
        (*self.0).borrow()
    }
}

impl<T> DerefMut for OpaqueBox<T> {
    fn deref_mut(&mut self) -> &mut T {
        (*self.0).borrow_mut()
    }
}
