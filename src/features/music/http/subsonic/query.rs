//! The parameters of a request, and the errors of the API.

use std::collections::BTreeMap;

use djdns_base::id::Id;

use crate::limits::PLAYER_NAME_BYTES_MAX;

/// An error code of the API, and a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SubsonicError(pub u32, pub String);

/// The result of a handler, which has written its response if it succeeds.
pub(super) type SubsonicResult = Result<(), SubsonicError>;

impl SubsonicError {
    pub(super) fn other(message: impl Into<String>) -> SubsonicError {
        SubsonicError(0, message.into())
    }

    pub(super) fn missing_parameter(parameter: &str) -> SubsonicError {
        SubsonicError(10, format!("Required parameter is missing: {parameter}"))
    }

    /// The API has no code of its own for a wrong value.
    pub(super) fn invalid_parameter(parameter: &str, expected: &str) -> SubsonicError {
        SubsonicError(10, format!("Parameter {parameter} must be {expected}"))
    }

    pub(super) fn forbidden(message: &str) -> SubsonicError {
        SubsonicError(50, message.to_owned())
    }

    pub(super) fn not_found(what: &str) -> SubsonicError {
        SubsonicError(70, format!("The {what} was not found"))
    }
}

/// The parameters of a request.
#[derive(Debug, Default)]
pub(crate) struct Query(BTreeMap<String, Vec<String>>);

impl Query {
    /// Reads `name=value&…`. Where one value is expected, the first of several equal names counts.
    pub(crate) fn read(text: &[u8]) -> Query {
        let mut parameters: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (name, value) in form_urlencoded::parse(text) {
            parameters.entry(name.into_owned()).or_default().push(value.into_owned());
        }
        Query(parameters)
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name)?.first().map(String::as_str)
    }

    /// The values that are not empty. Some players send an empty value for a parameter that they do not use.
    pub(super) fn get_all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.get(name).into_iter().flatten().map(String::as_str).filter(|text| !text.is_empty())
    }

    pub(super) fn get_non_empty(&self, name: &str) -> Option<&str> {
        self.get_all(name).next()
    }

    pub(super) fn required(&self, name: &str) -> Result<&str, SubsonicError> {
        self.get_non_empty(name).ok_or_else(|| SubsonicError::missing_parameter(name))
    }

    pub(super) fn required_id(&self, name: &str) -> Result<Id, SubsonicError> {
        Id::from_hex(self.required(name)?).ok_or_else(|| SubsonicError::not_found("item"))
    }

    pub(super) fn number(&self, name: &str) -> Result<Option<u64>, SubsonicError> {
        self.get_non_empty(name).map(|text| parse_number(name, text)).transpose()
    }

    pub(super) fn numbers(&self, name: &str) -> Result<Vec<u64>, SubsonicError> {
        self.get_all(name).map(|text| parse_number(name, text)).collect()
    }

    /// A size or an offset. Players send `-1` and the like for the default.
    pub(super) fn count_or_default(&self, name: &str, default: usize) -> usize {
        let count = self.get(name).and_then(|text| text.parse::<u64>().ok());
        count.map_or(default, |count| usize::try_from(count).unwrap_or(usize::MAX))
    }

    pub(super) fn flag(&self, name: &str) -> Result<Option<bool>, SubsonicError> {
        let read = |text: &str| match text.to_ascii_lowercase().as_str() {
            "true" | "1" => Ok(true),
            "false" | "0" => Ok(false),
            _ => Err(SubsonicError::invalid_parameter(name, "true or false")),
        };
        self.get_non_empty(name).map(read).transpose()
    }

    /// The name of the player, shortened.
    pub(super) fn player_name(&self) -> String {
        // A character has at most four bytes.
        self.get("c").unwrap_or_default().chars().take(PLAYER_NAME_BYTES_MAX / 4).collect()
    }

    /// Refuses any music folder but the only one.
    pub(super) fn check_music_folder(&self) -> SubsonicResult {
        let mut folders = self.get_all("musicFolderId").peekable();
        match folders.peek().is_none() || folders.any(|id| id.parse() == Ok(MUSIC_FOLDER_ID)) {
            true => Ok(()),
            false => Err(SubsonicError::not_found("music folder")),
        }
    }
}

/// The id of the music folder that holds everything.
pub(super) const MUSIC_FOLDER_ID: u64 = 1;

/// Players written in JavaScript send milliseconds with a fraction.
fn parse_number(name: &str, text: &str) -> Result<u64, SubsonicError> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let number = whole.parse::<i64>().ok().filter(|_| fraction.bytes().all(|b| b.is_ascii_digit()));
    let number = number.and_then(|number| u64::try_from(number).ok());
    number.ok_or_else(|| SubsonicError::invalid_parameter(name, "a number, 0 or more"))
}
