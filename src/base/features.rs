//! The list of features, through which the core reaches them without knowing them.
//!
//! Each layer of the core declares a trait for what it needs from features, with a default for each method. A feature implements
//! the traits of the layers in which it has a part. The program makes one [`FeatureList`] and passes it to the constructors, and
//! each layer takes the parts of its own trait from it.

use std::any::Any;

/// The parts of one feature. Each is a `&'static dyn Trait`, for the trait of a layer.
pub type Feature = &'static [&'static (dyn Any + Sync)];

/// The features of a program, in the order in which they are asked.
#[derive(Clone, Copy, Default)]
pub struct FeatureList(pub &'static [Feature]);

impl FeatureList {
    /// The core alone.
    pub const EMPTY: FeatureList = FeatureList(&[]);

    /// The parts that implement the trait `T`, as in `list.parts::<dyn NodeFeature>()`.
    pub fn parts<T: ?Sized + 'static>(self) -> impl Iterator<Item = &'static T> + Clone {
        let all = self.0.iter().flat_map(|feature| feature.iter());
        all.filter_map(|&part| (part as &dyn Any).downcast_ref::<&'static T>().copied())
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::{Debug, Display};

    use super::*;

    #[test]
    fn a_layer_gets_the_parts_of_its_own_trait_in_order() {
        type Shown = dyn Display + Sync;
        const FIRST: Feature = &[&(&1 as &Shown), &(&2 as &(dyn Debug + Sync))];
        const SECOND: Feature = &[&(&3 as &Shown)];

        let parts = FeatureList(&[FIRST, SECOND]).parts::<Shown>();
        assert_eq!(parts.map(ToString::to_string).collect::<Vec<_>>(), ["1", "3"]);
    }
}
