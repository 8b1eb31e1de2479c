//! Writes a response as XML or JSON, without building a tree first: a sync requests many thousands of songs.
//!
//! In XML a field is an attribute, so the fields of an object must be written before its objects and lists. The suite `players`
//! validates the XML of every call.

use std::io::Write;

use data_encoding::HEXLOWER;
use djdns_base::{id::Id, time::Timestamp};

use super::query::{Query, SubsonicError};

/// The version of the API.
const API_VERSION: &str = "1.16.1";
const ROOT_ELEMENT: &str = "subsonic-response";
/// The end of the year 9999. Dates come from other participants, and later years do not fit RFC 3339.
const DATE_MAX: Timestamp = Timestamp(253_402_300_799);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Xml,
    Json,
    /// JSON as the argument of a function call.
    Jsonp,
}

pub(super) struct SubsonicWriter {
    format: Format,
    out: Vec<u8>,
    /// In XML: the start tag has no `>` yet. In JSON: the object has no member yet.
    is_fresh: bool,
}

impl SubsonicWriter {
    pub(super) fn for_success(query: &Query) -> SubsonicWriter {
        SubsonicWriter::new(query, "ok")
    }

    pub(super) fn for_error(
        query: &Query,
        SubsonicError(code, message): &SubsonicError,
    ) -> SubsonicWriter {
        let mut out = SubsonicWriter::new(query, "failed");
        out.write_object("error", |out| {
            out.write_int("code", u64::from(*code)).write_text("message", message);
        });
        out
    }

    fn new(query: &Query, status: &str) -> SubsonicWriter {
        let is_name = |name: &&str| {
            name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_$.".contains(&byte))
        };
        let (format, start) =
            match (query.get("f"), query.get_non_empty("callback").filter(is_name)) {
                (Some("jsonp"), Some(callback)) => {
                    (Format::Jsonp, format!("/**/{callback}({{\"{ROOT_ELEMENT}\":{{"))
                }
                (Some("json" | "jsonp"), _) => (Format::Json, format!("{{\"{ROOT_ELEMENT}\":{{")),
                _ => (
                    Format::Xml,
                    format!(
                        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
                     <{ROOT_ELEMENT} xmlns=\"http://subsonic.org/restapi\""
                    ),
                ),
            };
        let mut out = SubsonicWriter { format, out: start.into_bytes(), is_fresh: true };
        out.write_text("status", status)
            .write_text("version", API_VERSION)
            .write_text("type", "djdns");
        out.write_text("serverVersion", env!("CARGO_PKG_VERSION")).write_bool("openSubsonic", true);
        out
    }

    /// The media type and the document.
    pub(super) fn finish(mut self) -> (&'static str, Vec<u8>) {
        self.close_object(ROOT_ELEMENT);
        let (media_type, end) = match self.format {
            Format::Xml => ("text/xml; charset=utf-8", ""),
            Format::Json => ("application/json", "}"),
            Format::Jsonp => ("text/javascript; charset=utf-8", "});"),
        };
        self.push_raw(end);
        (media_type, self.out)
    }

    pub(super) fn write_text(&mut self, name: &str, value: &str) -> &mut SubsonicWriter {
        self.begin_field(name);
        self.push_escaped(value);
        self.end_field()
    }

    pub(super) fn write_id(&mut self, name: &str, id: &Id) -> &mut SubsonicWriter {
        let mut digits = [0; 64];
        HEXLOWER.encode_mut(id.as_bytes(), &mut digits);
        self.begin_field(name);
        let quote = if self.is_xml() { "" } else { "\"" };
        self.push_raw(quote);
        self.out.extend_from_slice(&digits);
        self.push_raw(quote);
        self.end_field()
    }

    /// A field that the API declares as `int`. Players fail on larger values.
    pub(super) fn write_int(&mut self, name: &str, value: u64) -> &mut SubsonicWriter {
        self.write_long(name, value.min(i32::MAX as u64))
    }

    pub(super) fn write_long(&mut self, name: &str, value: u64) -> &mut SubsonicWriter {
        self.begin_field(name);
        // Writing into a Vec cannot fail.
        let _ = write!(self.out, "{}", value.min(i64::MAX as u64));
        self.end_field()
    }

    pub(super) fn write_bool(&mut self, name: &str, value: bool) -> &mut SubsonicWriter {
        self.begin_field(name);
        self.push_raw(if value { "true" } else { "false" });
        self.end_field()
    }

    pub(super) fn write_date(&mut self, name: &str, time: Timestamp) -> &mut SubsonicWriter {
        self.write_text(name, &time.min(DATE_MAX).to_string())
    }

    /// The text of an XML element, which JSON calls `value`.
    pub(super) fn write_element_value(&mut self, text: &str) {
        if self.is_xml() {
            self.finish_start_tag();
        } else {
            self.begin_field("value");
        }
        self.push_escaped(text);
    }

    /// A field that is an element in XML.
    pub(super) fn write_text_element(&mut self, name: &str, text: &str) {
        if self.is_xml() {
            self.write_object(name, |out| out.write_element_value(text));
        } else {
            self.write_text(name, text);
        }
    }

    pub(super) fn write_object(&mut self, name: &str, write: impl FnOnce(&mut SubsonicWriter)) {
        if !self.is_xml() {
            self.begin_field(name);
        }
        self.open_object(name);
        write(self);
        self.close_object(name);
    }

    pub(super) fn write_list<T>(
        &mut self,
        name: &str,
        items: impl IntoIterator<Item = T>,
        mut write: impl FnMut(&mut SubsonicWriter, T),
    ) {
        self.open_list(name);
        for item in items {
            self.open_object(name);
            write(self, item);
            self.close_object(name);
        }
        self.close_list();
    }

    pub(super) fn write_empty_list(&mut self, name: &str) {
        self.open_list(name);
        self.close_list();
    }

    /// A list with one number.
    pub(super) fn write_single_number_list(&mut self, name: &str, value: u64) {
        self.open_list(name);
        if self.is_xml() {
            self.finish_start_tag();
            self.push_raw(&format!("<{name}>{value}</{name}>"));
        } else {
            self.push_raw(&value.to_string());
        }
        self.close_list();
    }

    fn is_xml(&self) -> bool {
        self.format == Format::Xml
    }

    fn push_raw(&mut self, text: &str) {
        self.out.extend_from_slice(text.as_bytes());
    }

    fn begin_field(&mut self, name: &str) {
        let (before, after) = if self.is_xml() {
            (" ", "=\"")
        } else {
            (if std::mem::take(&mut self.is_fresh) { "\"" } else { ",\"" }, "\":")
        };
        self.push_raw(before);
        self.push_raw(name);
        self.push_raw(after);
    }

    fn end_field(&mut self) -> &mut SubsonicWriter {
        if self.is_xml() {
            self.push_raw("\"");
        }
        self
    }

    fn push_escaped(&mut self, text: &str) {
        if !self.is_xml() {
            let _ = serde_json::to_writer(&mut self.out, text);
            return;
        }
        let mut written = 0;
        for (at, character) in text.char_indices() {
            let escaped = match character {
                '&' => "&amp;",
                '<' => "&lt;",
                '>' => "&gt;",
                '"' => "&quot;",
                '\t' => "&#9;",
                '\n' => "&#10;",
                '\r' => "&#13;",
                // XML cannot hold these at all (XML 1.0 section 2.2).
                '\0'..='\u{1f}' | '\u{fffe}' | '\u{ffff}' => "\u{fffd}",
                _ => continue,
            };
            self.push_raw(&text[written..at]);
            self.push_raw(escaped);
            written = at + character.len_utf8();
        }
        self.push_raw(&text[written..]);
    }

    /// Ends the start tag of the current XML element.
    fn finish_start_tag(&mut self) {
        if std::mem::take(&mut self.is_fresh) {
            self.push_raw(">");
        }
    }

    fn open_object(&mut self, name: &str) {
        if self.is_xml() {
            self.finish_start_tag();
            self.push_raw("<");
            self.push_raw(name);
        } else {
            self.push_raw(if self.out.ends_with(b"}") { ",{" } else { "{" });
        }
        self.is_fresh = true;
    }

    fn close_object(&mut self, name: &str) {
        match (self.is_xml(), std::mem::take(&mut self.is_fresh)) {
            (false, _) => self.push_raw("}"),
            (true, true) => self.push_raw("/>"),
            (true, false) => ["</", name, ">"].iter().for_each(|part| self.push_raw(part)),
        }
    }

    fn open_list(&mut self, name: &str) {
        if !self.is_xml() {
            self.begin_field(name);
            self.push_raw("[");
        }
    }

    fn close_list(&mut self) {
        if !self.is_xml() {
            self.push_raw("]");
        }
    }
}
