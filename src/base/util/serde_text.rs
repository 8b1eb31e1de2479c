//! Serde attributes for fields that are text in JSON. MessagePack, which the control socket uses, keeps their data.
//!
//! Do not use them on a field with `#[serde(flatten)]`, whose serializer claims that every format is human-readable.

use std::{fmt::Display, path::Path};

use serde::{Serialize, Serializer};

pub fn one<T: Display + Serialize, S: Serializer>(
    value: &T,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    if serializer.is_human_readable() {
        serializer.collect_str(value)
    } else {
        value.serialize(serializer)
    }
}

pub fn optional<T: Display + Serialize, S: Serializer>(
    value: &Option<T>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    if serializer.is_human_readable() {
        return value.as_ref().map(T::to_string).serialize(serializer);
    }
    value.serialize(serializer)
}

pub fn list<T: Display + Serialize, S: Serializer>(
    values: &[T],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    if serializer.is_human_readable() {
        return serializer.collect_seq(values.iter().map(T::to_string));
    }
    values.serialize(serializer)
}

/// A socket address is text in every format, because serde's binary form lacks the scope of an IPv6 address.
pub mod address {
    use std::net::SocketAddr;

    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub fn serialize<S: Serializer>(
        address: &SocketAddr,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.collect_str(address)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<SocketAddr, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

/// A list of [`address`].
pub mod addresses {
    use std::net::SocketAddr;

    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub fn serialize<S: Serializer>(all: &[SocketAddr], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(all.iter().map(ToString::to_string))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Vec<SocketAddr>, D::Error> {
        let texts = Vec::<String>::deserialize(deserializer)?;
        texts.iter().map(|text| text.parse().map_err(D::Error::custom)).collect()
    }
}

/// Writes a path also if it is not UTF-8, as text in every format.
pub fn path<S: Serializer>(path: &Path, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&path.display())
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use serde::{Deserialize, Serialize};

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Sample {
        #[serde(serialize_with = "super::one")]
        one: u8,
        #[serde(serialize_with = "super::optional")]
        optional: Option<u8>,
        #[serde(serialize_with = "super::list")]
        list: Vec<u8>,
        #[serde(with = "super::address")]
        address: SocketAddr,
    }

    #[test]
    fn json_has_text_and_messagepack_keeps_the_data() {
        let address = "[fe80::1%2]:53";
        let sample =
            Sample { one: 1, optional: Some(2), list: vec![3], address: address.parse().unwrap() };

        let text =
            serde_json::json!({ "one": "1", "optional": "2", "list": ["3"], "address": address });
        assert_eq!(serde_json::to_value(&sample).unwrap(), text);

        let bytes = rmp_serde::to_vec_named(&sample).unwrap();
        assert_eq!(rmp_serde::from_slice::<Sample>(&bytes).unwrap(), sample);
    }
}
