//! Samples of all problems, for the tests of the console and for the manual.
//!
//! It makes values of any type that serde can read, until every variant of every enum in it has appeared.

use std::{
    any::type_name,
    collections::{BTreeMap, BTreeSet},
};

use djdns_base::key::SecretKey;
use djdns_page::name::{Name, Owner};
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, IntoDeserializer, SeqAccess,
    VariantAccess, Visitor, value::Error,
};

use crate::problem::{InternalProblem, Problem, ProblemKind};

/// Far more attempts than the rarest variant needs.
const ATTEMPTS: u64 = 60_000;

/// Problems of every kind, about a page with this name. A text is the name of its field in capitals, and a number is 3.
pub fn sample_problems(name: &'static str) -> Vec<Problem> {
    let kinds = sample_all_variants::<ProblemKind>(name).into_iter().map(Problem::new);
    // As one variant among many, these would hardly be reached.
    let internal = sample_all_variants::<InternalProblem>(name).into_iter().map(Problem::from);
    kinds.chain(internal).collect()
}

/// Values that have every variant.
///
/// # Panics
/// If no value of some variant can be made. Its text then needs a row in [`Sampler::text`].
pub fn sample_all_variants<T: DeserializeOwned>(name: &'static str) -> Vec<T> {
    let mut values = Vec::new();
    let mut seen = BTreeSet::new();
    let mut failures = BTreeMap::new();
    for seed in 0..ATTEMPTS {
        let mut sampler =
            Sampler { state: seed, name, field: "text", wanted: "", chosen: Vec::new() };
        let value = T::deserialize(&mut sampler);
        let paths = (1..=sampler.chosen.len())
            .map(|end| format!("{}: {}", sampler.chosen[0], sampler.chosen[end - 1]));
        match value {
            Ok(value) => {
                let before = seen.len();
                seen.extend(paths);
                values.extend((seen.len() > before).then_some(value));
            }
            Err(error) => {
                failures.extend(paths.map(|path| (path, format!("{}: {error}", sampler.wanted))));
            }
        }
    }
    failures.retain(|path, _| !seen.contains(path));
    assert!(failures.is_empty(), "{failures:#?}");
    values
}

struct Sampler {
    state: u64,
    name: &'static str,
    /// The field that is being read.
    field: &'static str,
    /// The name of the type that is being read.
    wanted: &'static str,
    chosen: Vec<String>,
}

impl Sampler {
    fn pick(&mut self, count: usize) -> usize {
        self.state = self.state.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.state ^= self.state >> 29;
        (self.state >> 33) as usize % count
    }

    fn read<'de, S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        self.wanted = type_name::<S::Value>();
        seed.deserialize(self)
    }

    fn wanted_type(&self) -> &str {
        self.wanted.trim_end_matches('>').rsplit("::").next().unwrap_or_default()
    }

    fn bytes(&self) -> Vec<u8> {
        match self.wanted_type() {
            "Name" => Name::parse(self.name).expect("it is a name").wire().to_vec(),
            "Owner" => Owner::parse("www", &Name::root()).expect("it is a label").wire().to_vec(),
            _ => SecretKey::from_seed(&[1; 32]).public().raw().0.to_vec(),
        }
    }

    fn number(&self) -> u64 {
        let is_date = self.wanted_type() == "Timestamp"
            || self.wanted_type() == "u64" && ["at", "until", "expires"].contains(&self.field);
        if is_date { 1_800_000_000 } else { 3 }
    }

    fn text(&self) -> String {
        match self.wanted_type() {
            "SocketAddr" => "192.0.2.1:53".to_owned(),
            "IpAddr" | "Ipv4Addr" => "192.0.2.1".to_owned(),
            "ServiceUrl" => "http://localhost:8096".to_owned(),
            "String" if self.field == "selector" => self.name.to_owned(),
            "String" => self.field.to_uppercase(),
            _ => "text".to_owned(),
        }
    }
}

/// The number of elements that are left, and the names of all if they are fields.
struct Elements<'s>(&'s mut Sampler, usize, &'static [&'static str]);

impl<'de> SeqAccess<'de> for Elements<'_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        let Some(left) = self.1.checked_sub(1) else { return Ok(None) };
        self.1 = left;
        if let Some(field) = self.2.iter().rev().nth(left) {
            self.0.field = field;
        }
        self.0.read(seed).map(Some)
    }
}

struct Variant<'s>(&'s mut Sampler, &'static str);

impl<'de> EnumAccess<'de> for Variant<'_> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Error> {
        Ok((seed.deserialize(self.1.into_deserializer())?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant<'_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        self.0.read(seed)
    }

    fn tuple_variant<V: Visitor<'de>>(self, count: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(Elements(self.0, count, &[]))
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(Elements(self.0, fields.len(), fields))
    }
}

macro_rules! read_numbers {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            visitor.visit_u64(self.number())
        }
    )*};
}

impl<'de> Deserializer<'de> for &mut Sampler {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_string(self.text())
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_bytes(&self.bytes())
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let value = self.pick(2) == 1;
        self.chosen.push(format!("{value} in {}", self.chosen.last().map_or("", String::as_str)));
        visitor.visit_bool(value)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.pick(2) == 0 { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(Elements(self, 1, &[]))
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        count: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(Elements(self, count, &[]))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(Elements(self, fields.len(), fields))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let variant = variants[self.pick(variants.len())];
        self.chosen.push(format!("{name}::{variant}"));
        visitor.visit_enum(Variant(self, variant))
    }

    read_numbers!(deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_i32 deserialize_i64 deserialize_f64);

    serde::forward_to_deserialize_any! { i8 i16 f32 char str string byte_buf unit unit_struct tuple_struct map identifier ignored_any }
}
