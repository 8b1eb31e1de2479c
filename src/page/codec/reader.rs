//! A reader of MessagePack for serde.
//!
//! The decoder of `rmp_serde` is compiled once more, with every kind of value, for each type that it reads. Here the steps that no
//! type changes are compiled once. The encodings are the same. docs/internals/development.md has the measurement.
//!
//! A struct is an array in statements and files, and a map on the control socket. A reader accepts one of these forms. Either way it
//! gives serde the fields as a sequence, so that no type needs code to recognise their names.

mod struct_fields;

use std::{fmt, str};

use rmp::Marker;
use serde::{
    Deserialize, Deserializer,
    de::{
        DeserializeSeed, EnumAccess, Error, Expected, MapAccess, SeqAccess, Unexpected,
        VariantAccess, Visitor,
    },
};

use self::struct_fields::StructFields;

/// Lists and maps within each other (choice: more than any message has).
const DEPTH_MAX: u8 = 128;

/// Why bytes are not the encoding of a value.
#[derive(Debug)]
pub struct ReadError(String);

/// Reads a value, whose structs are arrays, from the start of these bytes.
///
/// # Errors
/// If they are not the encoding of such a value. What follows the value is ignored.
pub fn from_slice<'de, T: Deserialize<'de>>(bytes: &'de [u8]) -> Result<T, ReadError> {
    T::deserialize(&mut MessagePackReader::new(bytes, StructForm::Array))
}

/// [`from_slice`] for a value whose structs are maps with the names of their fields.
pub fn from_named_slice<'de, T: Deserialize<'de>>(bytes: &'de [u8]) -> Result<T, ReadError> {
    T::deserialize(&mut MessagePackReader::new(bytes, StructForm::Map))
}

struct MessagePackReader<'de> {
    rest: &'de [u8],
    depth: u8,
    struct_form: StructForm,
    /// Whether the next value is a field that its map leaves out. Only an `Option` can be read from it.
    is_absent: bool,
}

#[derive(Clone, Copy)]
enum StructForm {
    Array,
    Map,
}

/// A value, or the head of one that has elements.
#[derive(Clone, Copy)]
enum MessagePackToken<'de> {
    Nil,
    Bool(bool),
    Unsigned(u64),
    Signed(i64),
    Float(f64),
    Text(&'de str),
    Bytes(&'de [u8]),
    Array(u32),
    Map(u32),
}

impl<'de> MessagePackReader<'de> {
    fn new(bytes: &'de [u8], struct_form: StructForm) -> Self {
        MessagePackReader { rest: bytes, depth: 0, struct_form, is_absent: false }
    }

    fn read_token(&mut self) -> Result<MessagePackToken<'de>, ReadError> {
        Ok(match Marker::from_u8(self.take_bytes(1)?[0]) {
            Marker::Null => MessagePackToken::Nil,
            Marker::False => MessagePackToken::Bool(false),
            Marker::True => MessagePackToken::Bool(true),
            Marker::FixPos(number) => MessagePackToken::Unsigned(number.into()),
            Marker::U8 => MessagePackToken::Unsigned(self.read_number(1)?),
            Marker::U16 => MessagePackToken::Unsigned(self.read_number(2)?),
            Marker::U32 => MessagePackToken::Unsigned(self.read_number(4)?),
            Marker::U64 => MessagePackToken::Unsigned(self.read_number(8)?),
            Marker::FixNeg(number) => MessagePackToken::Signed(number.into()),
            Marker::I8 => MessagePackToken::Signed((self.read_number(1)? as i8).into()),
            Marker::I16 => MessagePackToken::Signed((self.read_number(2)? as i16).into()),
            Marker::I32 => MessagePackToken::Signed((self.read_number(4)? as i32).into()),
            Marker::I64 => MessagePackToken::Signed(self.read_number(8)? as i64),
            Marker::F32 => {
                MessagePackToken::Float(f32::from_bits(self.read_number(4)? as u32).into())
            }
            Marker::F64 => MessagePackToken::Float(f64::from_bits(self.read_number(8)?)),
            Marker::FixStr(len) => self.read_text(len.into())?,
            Marker::Str8 => self.read_number(1).and_then(|len| self.read_text(len))?,
            Marker::Str16 => self.read_number(2).and_then(|len| self.read_text(len))?,
            Marker::Str32 => self.read_number(4).and_then(|len| self.read_text(len))?,
            Marker::Bin8 => self
                .read_number(1)
                .and_then(|len| self.take_bytes(len))
                .map(MessagePackToken::Bytes)?,
            Marker::Bin16 => self
                .read_number(2)
                .and_then(|len| self.take_bytes(len))
                .map(MessagePackToken::Bytes)?,
            Marker::Bin32 => self
                .read_number(4)
                .and_then(|len| self.take_bytes(len))
                .map(MessagePackToken::Bytes)?,
            Marker::FixArray(len) => MessagePackToken::Array(len.into()),
            Marker::Array16 => MessagePackToken::Array(self.read_number(2)? as u32),
            Marker::Array32 => MessagePackToken::Array(self.read_number(4)? as u32),
            Marker::FixMap(len) => MessagePackToken::Map(len.into()),
            Marker::Map16 => MessagePackToken::Map(self.read_number(2)? as u32),
            Marker::Map32 => MessagePackToken::Map(self.read_number(4)? as u32),
            marker => return Err(Error::custom(format_args!("unknown marker {marker:?}"))),
        })
    }

    /// The next value, if it is nil; else nothing is read.
    #[inline]
    fn take_nil(&mut self) -> bool {
        let is_nil = self.rest.first() == Some(&Marker::Null.to_u8());
        self.rest = &self.rest[usize::from(is_nil)..];
        is_nil
    }

    /// A number of 128 bits, which is written as 16 octets.
    fn read_128_bits(&mut self) -> Result<[u8; 16], ReadError> {
        match self.read_token()? {
            MessagePackToken::Unsigned(number) => Ok(u128::from(number).to_be_bytes()),
            MessagePackToken::Signed(number) => Ok(i128::from(number).to_be_bytes()),
            MessagePackToken::Bytes(bytes) => bytes.try_into().map_err(Error::custom),
            other => Err(other.invalid_type_error(&"a number of 128 bits")),
        }
    }

    #[inline]
    fn take_bytes(&mut self, len: u64) -> Result<&'de [u8], ReadError> {
        let cut = usize::try_from(len).ok().and_then(|len| self.rest.split_at_checked(len));
        let (taken, rest) = cut.ok_or_else(|| ReadError("the data ends too early".to_owned()))?;
        self.rest = rest;
        Ok(taken)
    }

    #[inline]
    fn read_number(&mut self, width: u64) -> Result<u64, ReadError> {
        Ok(self.take_bytes(width)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    fn read_text(&mut self, len: u64) -> Result<MessagePackToken<'de>, ReadError> {
        str::from_utf8(self.take_bytes(len)?).map(MessagePackToken::Text).map_err(Error::custom)
    }

    /// Opens a list or map of this many elements.
    #[inline]
    fn open_container(&mut self, len: u32) -> Result<ContainerElements<'_, 'de>, ReadError> {
        self.descend()?;
        Ok(ContainerElements { reader: self, len, left: len })
    }

    #[inline]
    fn descend(&mut self) -> Result<(), ReadError> {
        if self.depth == DEPTH_MAX {
            return Err(ReadError(format!("nested deeper than {DEPTH_MAX} levels")));
        }
        self.depth += 1;
        Ok(())
    }

    #[inline]
    fn visit_array<V: Visitor<'de>>(
        &mut self,
        len: u32,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        let mut elements = self.open_container(len)?;
        let value = visitor.visit_seq(&mut elements)?;
        elements.close_container().map(|()| value)
    }

    #[inline]
    fn visit_map<V: Visitor<'de>>(&mut self, len: u32, visitor: V) -> Result<V::Value, ReadError> {
        let mut elements = self.open_container(len)?;
        let value = visitor.visit_map(&mut elements)?;
        elements.close_container().map(|()| value)
    }
}

impl MessagePackToken<'_> {
    fn invalid_type_error(self, expected: &dyn Expected) -> ReadError {
        let found = match self {
            MessagePackToken::Nil => Unexpected::Unit,
            MessagePackToken::Bool(value) => Unexpected::Bool(value),
            MessagePackToken::Unsigned(number) => Unexpected::Unsigned(number),
            MessagePackToken::Signed(number) => Unexpected::Signed(number),
            MessagePackToken::Float(number) => Unexpected::Float(number),
            MessagePackToken::Text(text) => Unexpected::Str(text),
            MessagePackToken::Bytes(bytes) => Unexpected::Bytes(bytes),
            MessagePackToken::Array(_) => Unexpected::Seq,
            MessagePackToken::Map(_) => Unexpected::Map,
        };
        Error::invalid_type(found, expected)
    }
}

/// One method for all types of numbers: their visitors check the range.
macro_rules! numbers {
    ($($method:ident)+) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
            match self.read_token()? {
                MessagePackToken::Unsigned(number) => visitor.visit_u64(number),
                MessagePackToken::Signed(number) => visitor.visit_i64(number),
                MessagePackToken::Float(number) => visitor.visit_f64(number),
                other => Err(other.invalid_type_error(&visitor)),
            }
        }
    )+};
}

macro_rules! texts {
    ($($method:ident)+) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
            match self.read_token()? {
                MessagePackToken::Text(text) => visitor.visit_borrowed_str(text),
                other => Err(other.invalid_type_error(&visitor)),
            }
        }
    )+};
}

impl<'de> Deserializer<'de> for &mut MessagePackReader<'de> {
    type Error = ReadError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match self.read_token()? {
            MessagePackToken::Nil => visitor.visit_unit(),
            MessagePackToken::Bool(value) => visitor.visit_bool(value),
            MessagePackToken::Unsigned(number) => visitor.visit_u64(number),
            MessagePackToken::Signed(number) => visitor.visit_i64(number),
            MessagePackToken::Float(number) => visitor.visit_f64(number),
            MessagePackToken::Text(text) => visitor.visit_borrowed_str(text),
            MessagePackToken::Bytes(bytes) => visitor.visit_borrowed_bytes(bytes),
            MessagePackToken::Array(len) => self.visit_array(len, visitor),
            MessagePackToken::Map(len) => self.visit_map(len, visitor),
        }
    }

    numbers! {
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64
        deserialize_f32 deserialize_f64
    }

    texts! { deserialize_char deserialize_str deserialize_string deserialize_identifier }

    fn deserialize_u128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        visitor.visit_u128(u128::from_be_bytes(self.read_128_bits()?))
    }

    fn deserialize_i128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        visitor.visit_i128(i128::from_be_bytes(self.read_128_bits()?))
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match self.read_token()? {
            MessagePackToken::Bool(value) => visitor.visit_bool(value),
            other => Err(other.invalid_type_error(&visitor)),
        }
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match self.read_token()? {
            MessagePackToken::Bytes(bytes) => visitor.visit_borrowed_bytes(bytes),
            other => Err(other.invalid_type_error(&visitor)),
        }
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        if self.is_absent || self.take_nil() {
            return visitor.visit_none();
        }
        visitor.visit_some(self)
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match self.read_token()? {
            MessagePackToken::Nil => visitor.visit_unit(),
            other => Err(other.invalid_type_error(&visitor)),
        }
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        match self.read_token()? {
            MessagePackToken::Nil | MessagePackToken::Array(0) => visitor.visit_unit(),
            other => Err(other.invalid_type_error(&visitor)),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match self.read_token()? {
            MessagePackToken::Array(len) => self.visit_array(len, visitor),
            other => Err(other.invalid_type_error(&visitor)),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        _len: usize,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        _len: usize,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match self.read_token()? {
            MessagePackToken::Map(len) => self.visit_map(len, visitor),
            other => Err(other.invalid_type_error(&visitor)),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        names: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        let mut fields = StructFields::open(self, names, &visitor)?;
        let value = visitor.visit_seq(&mut fields)?;
        fields.close()?;
        Ok(value)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _name: &'static str,
        _variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        let start = self.rest;
        match self.read_token()? {
            MessagePackToken::Map(1) => {
                visitor.visit_enum(EnumVariantAccess { reader: self, has_content: true })
            }
            MessagePackToken::Text(_) => {
                self.rest = start;
                visitor.visit_enum(EnumVariantAccess { reader: self, has_content: false })
            }
            other => Err(other.invalid_type_error(&visitor)),
        }
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        self.deserialize_any(visitor)
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

/// The remaining elements of a list or map.
struct ContainerElements<'a, 'de> {
    reader: &'a mut MessagePackReader<'de>,
    len: u32,
    left: u32,
}

impl ContainerElements<'_, '_> {
    #[inline]
    fn advance(&mut self) -> bool {
        let has_next = self.left > 0;
        self.left -= u32::from(has_next);
        has_next
    }

    #[inline]
    fn close_container(self) -> Result<(), ReadError> {
        self.reader.depth -= 1;
        let read = self.len - self.left;
        match self.left {
            0 => Ok(()),
            _ => Err(ReadError(format!("array had incorrect length, expected {read}"))),
        }
    }
}

impl<'de> SeqAccess<'de> for ContainerElements<'_, 'de> {
    type Error = ReadError;

    #[inline]
    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, ReadError> {
        match self.advance() {
            true => seed.deserialize(&mut *self.reader).map(Some),
            false => Ok(None),
        }
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.left as usize)
    }
}

impl<'de> MapAccess<'de> for ContainerElements<'_, 'de> {
    type Error = ReadError;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, ReadError> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, ReadError> {
        seed.deserialize(&mut *self.reader)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.left as usize)
    }
}

/// A variant of an enum: its name alone, or a map of its name to its content.
struct EnumVariantAccess<'a, 'de> {
    reader: &'a mut MessagePackReader<'de>,
    has_content: bool,
}

impl<'a, 'de> EnumVariantAccess<'a, 'de> {
    fn content_reader(self, expected: &str) -> Result<&'a mut MessagePackReader<'de>, ReadError> {
        match self.has_content {
            true => Ok(self.reader),
            false => Err(Error::invalid_type(Unexpected::UnitVariant, &expected)),
        }
    }
}

impl<'de> EnumAccess<'de> for EnumVariantAccess<'_, 'de> {
    type Error = ReadError;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), ReadError> {
        Ok((seed.deserialize(&mut *self.reader)?, self))
    }
}

impl<'de> VariantAccess<'de> for EnumVariantAccess<'_, 'de> {
    type Error = ReadError;

    fn unit_variant(self) -> Result<(), ReadError> {
        match self.has_content && !self.reader.take_nil() {
            true => Err(ReadError("a value that must be empty has unexpected content".to_owned())),
            false => Ok(()),
        }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, ReadError> {
        seed.deserialize(self.content_reader("newtype variant")?)
    }

    fn tuple_variant<V: Visitor<'de>>(
        self,
        _len: usize,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        self.content_reader("tuple variant")?.deserialize_seq(visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        self.content_reader("struct variant")?.deserialize_struct("", fields, visitor)
    }
}

impl Error for ReadError {
    fn custom<T: fmt::Display>(message: T) -> ReadError {
        ReadError(message.to_string())
    }
}

impl std::error::Error for ReadError {}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;
    use serde::Serialize;

    use super::*;

    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    enum Shape {
        Plain,
        One(i64),
        Two(u8, Option<bool>),
        Named { text: String, list: Vec<u32>, real: f64 },
    }

    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    struct Sample {
        shapes: Vec<Shape>,
        map: BTreeMap<String, u64>,
        nothing: (),
        letter: char,
        wide: (u128, i128),
    }

    fn shape() -> impl Strategy<Value = Shape> {
        prop_oneof![
            Just(Shape::Plain),
            any::<i64>().prop_map(Shape::One),
            any::<(u8, Option<bool>)>().prop_map(|(number, option)| Shape::Two(number, option)),
            (".*", any::<Vec<u32>>(), -1e9..1e9).prop_map(|(text, list, real)| Shape::Named {
                text,
                list,
                real
            }),
        ]
    }

    fn sample() -> impl Strategy<Value = Sample> {
        let map = proptest::collection::btree_map(".{0,40}", any::<u64>(), 0..20);
        let rest = any::<(char, (u128, i128))>();
        (proptest::collection::vec(shape(), 0..20), map, rest).prop_map(
            |(shapes, map, (letter, wide))| Sample { shapes, map, nothing: (), letter, wide },
        )
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(48))]

        #[test]
        #[ignore = "computes for long: tests/run heavy"]
        fn encoded_values_are_read(sample in sample()) {
            let arrays = rmp_serde::to_vec(&sample).unwrap();
            prop_assert_eq!(from_slice::<Sample>(&arrays).unwrap(), sample.clone());
            let named = rmp_serde::to_vec_named(&sample).unwrap();
            prop_assert_eq!(from_named_slice::<Sample>(&named).unwrap(), sample);
            for len in 0..named.len() {
                prop_assert!(from_named_slice::<Sample>(&named[..len]).is_err());
            }
        }

        /// Damaged bytes are read as `rmp_serde` reads them.
        #[test]
        fn damage_is_refused_or_read_alike(sample in sample(), at: prop::sample::Index, byte: u8) {
            let mut bytes = rmp_serde::to_vec_named(&sample).unwrap();
            *at.get_mut(&mut bytes) = byte;
            if let Ok(read) = from_named_slice::<Sample>(&bytes) {
                let expected: Sample = rmp_serde::from_slice(&bytes).unwrap();
                prop_assert_eq!(format!("{read:?}"), format!("{expected:?}"));
            }
        }
    }

    #[test]
    fn unknown_fields_are_ignored() {
        let newer = BTreeMap::from([("new", vec![Some(1.5), None]), ("old", vec![])]);
        #[derive(Deserialize)]
        struct Older {
            old: Vec<u8>,
        }
        let bytes = rmp_serde::to_vec_named(&newer).unwrap();
        assert!(from_named_slice::<Older>(&bytes).unwrap().old.is_empty());
    }

    #[derive(Debug, PartialEq, Deserialize)]
    struct Sparse {
        first: u8,
        optional: Option<u8>,
        #[serde(default)]
        list: Vec<u8>,
        last: u8,
    }

    /// Reads a map with these keys and numbers, and then a further value.
    fn read_sparse(entries: &[(&str, u8)]) -> Result<(Sparse, u8), ReadError> {
        let mut bytes = vec![0x92, 0x80 + entries.len() as u8];
        for (key, number) in entries {
            bytes.extend(rmp_serde::to_vec(key).unwrap());
            bytes.push(*number);
        }
        bytes.push(99);
        from_named_slice(&bytes)
    }

    #[test]
    fn fields_may_be_absent_or_in_any_order() {
        let sparse = |optional| (Sparse { first: 1, optional, list: Vec::new(), last: 2 }, 99);
        assert_eq!(read_sparse(&[("first", 1), ("last", 2)]).unwrap(), sparse(None));

        let shuffled = [("last", 2), ("new", 7), ("optional", 3), ("first", 1), ("newer", 7)];
        assert_eq!(read_sparse(&shuffled).unwrap(), sparse(Some(3)));
    }

    #[test]
    fn a_missing_repeated_or_wrong_field_is_refused() {
        assert!(read_sparse(&[("first", 1)]).is_err());
        assert!(read_sparse(&[("first", 1), ("first", 1), ("last", 2)]).is_err());
        assert!(read_sparse(&[("last", 2), ("first", 1), ("last", 2)]).is_err());
        // A field with a default does not fall back to it.
        assert!(read_sparse(&[("first", 1), ("list", 7), ("last", 2)]).is_err());
    }

    #[test]
    fn nesting_is_limited() {
        let nested = [0x91; 100_000];
        let error = from_slice::<serde::de::IgnoredAny>(&nested).unwrap_err();
        assert!(error.to_string().contains("128 levels"), "{error}");
    }
}
