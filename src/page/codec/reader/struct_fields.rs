//! Gives serde the fields of a struct in the order of their declaration, from an array or from a map of their names.
//!
//! A map usually has the same order, and is then read straight through. At the first difference, the reader notes where each
//! remaining value begins. A field with `#[serde(alias)]` cannot be read from a map, because serde lists its aliases as fields.

use serde::{
    Deserialize,
    de::{DeserializeSeed, Error, Expected, IgnoredAny, SeqAccess},
};

use super::{MessagePackReader, MessagePackToken, ReadError, StructForm};

pub(super) struct StructFields<'a, 'de> {
    reader: &'a mut MessagePackReader<'de>,
    names: &'static [&'static str],
    /// The fields that serde has taken.
    taken: usize,
    /// The elements or entries that have not been passed yet.
    left: u32,
    index: Option<FieldIndex<'de>>,
}

/// Where the values of a map begin.
struct FieldIndex<'de> {
    /// By the position of the field.
    values: Vec<Option<&'de [u8]>>,
    after_map: &'de [u8],
}

impl<'a, 'de> StructFields<'a, 'de> {
    pub(super) fn open(
        reader: &'a mut MessagePackReader<'de>,
        names: &'static [&'static str],
        expected: &dyn Expected,
    ) -> Result<Self, ReadError> {
        let left = match (reader.read_token()?, reader.struct_form) {
            (MessagePackToken::Array(len), StructForm::Array)
            | (MessagePackToken::Map(len), StructForm::Map) => len,
            (other, _) => return Err(other.invalid_type_error(expected)),
        };
        reader.descend()?;
        Ok(StructFields { reader, names, taken: 0, left, index: None })
    }

    /// Moves the reader behind the struct. A map may have further fields, but an array may not.
    pub(super) fn close(mut self) -> Result<(), ReadError> {
        if self.left > 0 {
            if let StructForm::Array = self.reader.struct_form {
                let message = format!("array had incorrect length, expected {}", self.taken);
                return Err(ReadError(message));
            }
            self.build_index()?;
        }
        if let Some(index) = self.index {
            self.reader.rest = index.after_map;
        }
        self.reader.depth -= 1;
        Ok(())
    }

    /// Moves the reader to the value of the next field. Returns false at the end of an array.
    fn advance(&mut self) -> Result<bool, ReadError> {
        match self.reader.struct_form {
            StructForm::Array if self.left == 0 => return Ok(false),
            StructForm::Array => self.left -= 1,
            StructForm::Map => self.find_value()?,
        }
        self.taken += 1;
        Ok(true)
    }

    fn find_value(&mut self) -> Result<(), ReadError> {
        if self.left > 0 {
            let entry = self.reader.rest;
            if Some(&<&str>::deserialize(&mut *self.reader)?) == self.names.get(self.taken) {
                self.left -= 1;
                return Ok(());
            }
            self.reader.rest = entry;
        }

        if self.index.is_none() {
            self.build_index()?;
        }
        let value = self.index.as_ref().and_then(|index| *index.values.get(self.taken)?);
        self.reader.is_absent = value.is_none();
        self.reader.rest = value.unwrap_or_default();
        Ok(())
    }

    /// Passes the remaining entries of the map.
    fn build_index(&mut self) -> Result<(), ReadError> {
        let mut values = vec![None; self.names.len()];
        while self.left > 0 {
            let key = <&str>::deserialize(&mut *self.reader)?;
            if let Some(position) = self.names.iter().position(|name| *name == key) {
                let earlier = values[position].replace(self.reader.rest);
                if position < self.taken || earlier.is_some() {
                    return Err(Error::duplicate_field(self.names[position]));
                }
            }
            IgnoredAny::deserialize(&mut *self.reader)?;
            self.left -= 1;
        }
        self.index = Some(FieldIndex { values, after_map: self.reader.rest });
        Ok(())
    }

    /// An absent field that is no `Option` ends like an array: serde then takes its default, or fails.
    fn forgive_absence(&mut self, error: ReadError) -> Result<(), ReadError> {
        if self.reader.is_absent { Ok(()) } else { Err(error) }
    }
}

impl<'de> SeqAccess<'de> for StructFields<'_, 'de> {
    type Error = ReadError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, ReadError> {
        if !self.advance()? {
            return Ok(None);
        }
        let field = match seed.deserialize(&mut *self.reader) {
            Ok(value) => Some(value),
            Err(error) => {
                self.forgive_absence(error)?;
                None
            }
        };
        self.reader.is_absent = false;
        Ok(field)
    }
}
