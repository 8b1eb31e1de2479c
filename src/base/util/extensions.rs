//! A map from types to values, in which features keep their state.

use std::{any::Any, sync::OnceLock};

/// At most one value of each type. Values are never removed, and reading takes no lock.
#[derive(Default)]
pub struct Extensions(OnceLock<Box<ExtensionSlot>>);

struct ExtensionSlot {
    /// A `OnceLock<T>`, so that the list is not locked while a value is made.
    cell: Box<dyn Any + Send + Sync>,
    next: Extensions,
}

impl Extensions {
    /// The value of this type, which begins as its default.
    pub fn get_or_default<T: Any + Default + Send + Sync>(&self) -> &T {
        self.cell().get_or_init(T::default)
    }

    /// The place for the value of this type.
    pub fn cell<T: Any + Send + Sync>(&self) -> &OnceLock<T> {
        let mut list = self;
        loop {
            let entry = list.0.get_or_init(|| {
                let cell = Box::new(OnceLock::<T>::new());
                Box::new(ExtensionSlot { cell, next: Extensions::default() })
            });

            match entry.cell.downcast_ref() {
                Some(cell) => return cell,
                None => list = &entry.next,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_type_has_one_value() {
        let extensions = Extensions::default();
        assert_eq!(extensions.cell::<u8>().get(), None);
        assert_eq!(extensions.cell().set(7u8), Ok(()));
        assert_eq!(extensions.cell().set(8u8), Err(8));

        assert_eq!(*extensions.get_or_default::<u16>(), 0);
        assert_eq!(*extensions.get_or_default::<u8>(), 7);
    }

    #[test]
    fn a_value_may_be_made_from_another() {
        let extensions = Extensions::default();
        let made = extensions.cell().get_or_init(|| extensions.get_or_default::<u8>().to_string());
        assert_eq!(made, "0");
    }
}
