//! Reads the lines of a zone file: directives and records (RFC 1035 section 5.1).

use std::net::IpAddr;

use djdns_base::util::text_file::{find_control_character, look_alike};

use super::{
    EntryCallback, FaultAtOffset, GENERATED_MAX, TTL_DEFAULT, WARNINGS_MAX, ZoneContents,
    ZoneFault,
    foreign::server,
    generate::{self, GenerateRange},
    include::{BEGIN_DIRECTIVE, END_DIRECTIVE, Place},
    is_conflict_marker,
    records::RecordCollector,
};
use crate::{
    apex,
    limits::TTL_SECONDS_MAX,
    name::{Name, NameRefusal},
    rdata,
    rdata::Token,
    record::RecordType,
};

/// The state after the lines read so far.
pub(super) struct ZoneFileParser<'a> {
    /// Whether the line is a comment that djdns wrote for itself: all its records are stored.
    pub marked: bool,
    page: &'a Name,
    origin: Name,
    /// The origin and the owner, in wire form, that come back at the end of each included file.
    outer: Vec<(Name, Vec<u8>)>,
    /// The current `$TTL`, and its offset.
    default_ttl: Option<(u32, usize)>,
    /// The last TTL that a record stated (RFC 1035 section 5.1).
    stated_ttl: Option<u32>,
    soa_minimum: Option<u32>,
    /// Whether a record has had an owner name.
    named: bool,
    /// Offset of an owner that stands alone on its line. The next one must have its record.
    alone: Option<usize>,
    /// The first owner that is not below the page, and whether the current one is not.
    stranger: Option<FaultAtOffset>,
    is_stranger: bool,
    /// The offset of the current owner, if it is not below the page and no warning has said so.
    unreported_stranger: Option<usize>,
    /// The owner of the last SOA record, in wire form.
    soa_owner: Vec<u8>,
    /// The meaning of the current owner, if its text suggests something else.
    doubt: Option<String>,
    /// The first TTL over the limit.
    long_ttl: Option<(u32, usize)>,
    /// Lines that `$GENERATE` stood for.
    generated: usize,
    /// Warnings with their offsets. Those about a name that is missing may have become wrong at the end.
    notes: Vec<(usize, String, Option<ReferencedName>)>,
    /// Whether a comment begins right behind the last word of the line.
    pub is_cut: bool,
    /// The text of the last owner name, since many lines repeat it.
    owner_text: Vec<u8>,
    /// The owner's wire form, lower-case and absolute.
    owner_wire: Vec<u8>,
    /// The addresses of the root page's own server seen so far (see [`apex::server_addresses`]).
    made_seen: [bool; 2],
    records: RecordCollector,
    contents: ZoneContents,
}

/// A relative name that a record names, as labels in lower-case wire form.
type ReferencedName = Vec<u8>;

/// The part of a line before its data.
struct RecordLineHeader {
    rtype: RecordType,
    ttl: Option<(u32, usize)>,
    /// Index of the first token of data.
    data: usize,
}

impl<'a> ZoneFileParser<'a> {
    pub(crate) fn new(page: &'a Name, text: &[u8]) -> ZoneFileParser<'a> {
        ZoneFileParser {
            marked: false,
            page,
            origin: page.clone(),
            outer: Vec::new(),
            default_ttl: None,
            stated_ttl: None,
            soa_minimum: None,
            named: false,
            alone: None,
            stranger: None,
            is_stranger: false,
            unreported_stranger: None,
            soa_owner: Vec::new(),
            doubt: None,
            long_ttl: None,
            generated: 0,
            notes: Vec::new(),
            is_cut: false,
            owner_text: Vec::new(),
            owner_wire: Vec::new(),
            made_seen: [false; 2],
            records: RecordCollector::try_reserve_for_text(text).unwrap_or_default(),
            contents: ZoneContents::default(),
        }
    }

    /// Reads one line of at least one token; `blank` when it starts with white space.
    pub(crate) fn process_line(
        &mut self,
        line: &[Token<'_>],
        blank: bool,
    ) -> Result<(), FaultAtOffset> {
        let first = line[0];
        let is_comment = !first.quoted && first.raw.starts_with(b"#");
        self.read_line(line, blank).map_err(|fault| match is_comment {
            true => (first.at, ZoneFault::Comment),
            false => fault,
        })?;
        if is_comment {
            let text = to_lossy_string(first.raw);
            self.add_warning(first.at, || {
                format!("`{text}` is read as a name: comments begin with `;`")
            });
        }
        Ok(())
    }

    fn read_line(&mut self, line: &[Token<'_>], blank: bool) -> Result<(), FaultAtOffset> {
        let first = line[0];
        for token in line.iter().filter(|token| !token.quoted) {
            if is_conflict_marker(token.raw) {
                return Err((token.at, ZoneFault::ConflictMarker));
            }
            if let Some(found) = look_alike(token.raw).or_else(|| find_control_character(token.raw))
            {
                return Err((token.at, ZoneFault::LookAlike(found)));
            }
        }
        // Quoted data may have any octet, but a quoted owner is still a name.
        if first.quoted
            && !blank
            && let Some(found) = find_control_character(first.raw)
        {
            return Err((first.at, ZoneFault::LookAlike(found)));
        }
        if let Some(at) = self.alone.take().filter(|_| !blank) {
            return Err((at, ZoneFault::NoType));
        }
        if !blank && !first.quoted && first.raw.starts_with(b"$") {
            return self.read_directive(line);
        }
        if blank && !self.named {
            // An SOA can only be the origin's record, and NSD reads it so.
            let rtype = line.iter().find(|token| !is_ttl_or_class(token));
            if !rtype.is_some_and(|token| token.raw.eq_ignore_ascii_case(b"SOA")) {
                return Err((first.at, ZoneFault::NoOwner));
            }
            self.set_current_owner(Token { raw: b"@", quoted: false, at: first.at })?;
        }
        if !blank {
            self.set_current_owner(first)?;
            if line.len() == 1 {
                self.alone = Some(line_end_offset(line));
                return Ok(());
            }
        }
        let head = if blank { line } else { &line[1..] };
        self.read_record(head, line)
    }

    /// Checks all records, passes the entries to `each`, and returns the rest of the contents.
    pub(crate) fn finish(
        mut self,
        text: &[u8],
        each: EntryCallback,
    ) -> Result<ZoneContents, FaultAtOffset> {
        if let Some(at) = self.alone {
            return Err((at, ZoneFault::NoType));
        }
        // Where nothing else is left, the file is that of another page.
        if let Some(stranger) = self.stranger.take().filter(|_| self.records.is_empty()) {
            return Err(stranger);
        }
        if let Some((ttl, at)) = self.long_ttl {
            self.add_warning(at, || {
                format!(
                    "a TTL of {ttl} s is reduced to the maximum of {TTL_SECONDS_MAX} s, as is every other TTL above \
                     it"
                )
            });
        }
        let mut contents = self.contents;
        self.notes.sort();
        for (at, note, missing) in self.notes {
            if missing.is_none_or(|name| !self.records.has_owner(&name)) {
                contents.warnings.push(format!("{}: {note}", Place::find(text, at)));
            }
        }
        self.records.sort_and_emit_entries(self.page, text, &mut contents, each)?;
        Ok(contents)
    }

    /// Keeps a warning about the line at this offset.
    fn add_warning(&mut self, at: usize, words: impl FnOnce() -> String) {
        self.warn_unless_name_exists(at, None, words);
    }

    /// Keeps a warning that counts unless the file has the name.
    fn warn_unless_name_exists(
        &mut self,
        at: usize,
        name: Option<ReferencedName>,
        words: impl FnOnce() -> String,
    ) {
        match self.notes.len() < WARNINGS_MAX {
            true => self.notes.push((at, words(), name)),
            false => self.contents.more_warnings += 1,
        }
    }

    fn read_directive(&mut self, line: &[Token<'_>]) -> Result<(), FaultAtOffset> {
        let word = to_lossy_string(line[0].raw);
        if word.eq_ignore_ascii_case("$GENERATE") {
            return self.read_generate_directive(line);
        }
        let value = match line {
            [_, value] => Ok(*value),
            _ => Err((line[0].at, ZoneFault::DirectiveValue(word.clone()))),
        };
        match word.to_ascii_uppercase().as_str() {
            "$ORIGIN" => self.set_origin(value?),
            "$TTL" => {
                let value = value?;
                let ttl = rdata::seconds(value.raw)
                    .ok_or_else(|| (value.at, ZoneFault::DefaultTtl(to_lossy_string(value.raw))))?;
                self.default_ttl = Some((ttl, value.at));
                Ok(())
            }
            BEGIN_DIRECTIVE => {
                self.outer.push((self.origin.clone(), self.owner_wire.clone()));
                line.get(2).map_or(Ok(()), |origin| self.set_origin(*origin))
            }
            END_DIRECTIVE if let Some((origin, owner)) = self.outer.pop() => {
                self.origin = origin;
                self.restore_owner(owner, line[0].at);
                Ok(())
            }
            "$INCLUDE" => Err((line[0].at, ZoneFault::Include)),
            _ => Err((line[0].at, ZoneFault::Directive(word))),
        }
    }

    /// Reads the lines that `$GENERATE range name [TTL] [class] type data` stands for.
    fn read_generate_directive(&mut self, line: &[Token<'_>]) -> Result<(), FaultAtOffset> {
        let at = line[0].at;
        let [_, range, record @ ..] = line else { return Err((at, ZoneFault::Generate)) };
        if record.len() < 3 {
            return Err((at, ZoneFault::Generate));
        }
        let range =
            GenerateRange::parse(&to_lossy_string(range.raw)).map_err(|fault| (range.at, fault))?;
        self.generated += range.line_count();
        if self.generated > GENERATED_MAX {
            return Err((at, ZoneFault::TooManyGenerated));
        }

        // BIND takes the data as one word, so several fields need quotes around them. It removes these before it reads the fields.
        let (record, quoted_data) = match record {
            [head @ .., data] if data.quoted && count_fields(&record[1..]) == 1 => {
                (head, Some(generate::unquote(data.raw)))
            }
            _ => (record, None),
        };
        let owner = self.owner_wire.clone();
        for number in range.numbers() {
            let expand =
                |raw: &[u8]| generate::expand_template(raw, number).map_err(|fault| (at, fault));
            let words =
                record.iter().map(|token| expand(token.raw)).collect::<Result<Vec<_>, _>>()?;
            let data = expand(quoted_data.as_deref().unwrap_or_default())?;

            let with = |(raw, token): (_, &Token<'_>)| Token { raw, quoted: token.quoted, at };
            let mut tokens: Vec<Token<'_>> =
                words.iter().map(Vec::as_slice).zip(record).map(with).collect();
            generate::push_fields(&data, at, &mut tokens).map_err(|fault| (at, fault))?;
            self.set_current_owner(tokens[0])?;
            self.read_record(&tokens[1..], &tokens)?;
        }
        self.restore_owner(owner, at);
        Ok(())
    }

    fn set_origin(&mut self, value: Token<'_>) -> Result<(), FaultAtOffset> {
        let text = to_lossy_string(value.raw);
        if let Some(doubt) = rdata::of_target(&text, &self.origin) {
            self.add_warning(value.at, || doubt);
        }
        let mut wire = Vec::new();
        let origin = rdata::push_name(value.raw, &self.origin, &mut wire)
            .and_then(|()| Name::from_wire(&wire))
            .map_err(|refusal| (value.at, ZoneFault::Origin(refusal)))?;
        self.origin = origin;
        // The same text means another owner under the new origin.
        self.owner_text.clear();
        Ok(())
    }

    /// Makes the line's owner the current one.
    fn set_current_owner(&mut self, token: Token<'_>) -> Result<(), FaultAtOffset> {
        if self.named && !self.owner_text.is_empty() && self.owner_text == token.raw {
            return Ok(());
        }
        let refuse = |refusal| (token.at, ZoneFault::Owner(refusal));
        self.owner_wire.clear();
        // Exports of GoDaddy have the origin within names: `_sip._tls.@`.
        let raw = token.raw.strip_suffix(b".@").filter(|raw| !raw.is_empty()).unwrap_or(token.raw);
        rdata::push_name(raw, &self.origin, &mut self.owner_wire).map_err(refuse)?;
        self.owner_wire.make_ascii_lowercase();
        self.named = true;
        self.owner_text.clear();
        self.owner_text.extend_from_slice(token.raw);
        let Some(labels) = strip_page_suffix(&self.owner_wire, self.page) else {
            self.is_stranger = true;
            self.unreported_stranger = Some(token.at);
            return Ok(());
        };
        if self.is_stranger || self.records.current_owner() != Some(labels) {
            self.records.start_run(labels);
        }
        self.is_stranger = false;
        self.doubt = match raw.last() {
            None | Some(b'.') => None,
            Some(_) => {
                str::from_utf8(raw).ok().and_then(|text| rdata::of_owner(text, &self.origin))
            }
        };
        Ok(())
    }

    /// Makes an earlier owner the current one again. It is empty if there was none.
    fn restore_owner(&mut self, owner: Vec<u8>, at: usize) {
        let labels = strip_page_suffix(&owner, self.page);
        if let Some(labels) = labels {
            self.records.start_run(labels);
        }
        self.is_stranger = labels.is_none();
        self.unreported_stranger = self.is_stranger.then_some(at);
        self.named = !owner.is_empty();
        self.owner_text.clear();
        self.owner_wire = owner;
    }

    /// Passes over a record whose owner is not below the page. The SOA record and the NS records beside it are no loss: no page stores them.
    fn leave_out_stranger(&mut self, tokens: &[Token<'_>]) {
        // The line is not checked, but later records inherit its TTL.
        let head = read_ttl_class_and_type(tokens, 0).ok();
        if let Some((ttl, _)) = head.as_ref().and_then(|head| head.ttl) {
            self.stated_ttl = Some(ttl);
        }
        let rtype = head.map(|head| head.rtype);
        if rtype == Some(RecordType::SOA) {
            self.soa_owner.clone_from(&self.owner_wire);
        }
        let is_generated = matches!(rtype, Some(RecordType::SOA | RecordType::NS))
            && self.owner_wire == self.soa_owner;

        if let Some(at) = self.unreported_stranger {
            let refusal = name_outside_page_error(&self.owner_wire, self.page);
            if !is_generated {
                self.unreported_stranger = None;
                self.contents.left_out += 1;
                self.add_warning(at, || format!("{refusal} and is left out"));
            }
            self.stranger.get_or_insert((at, ZoneFault::Owner(refusal)));
        }
        if let Some(rtype) = rtype.filter(|_| is_generated) {
            self.count_skipped_record(rtype);
        }
    }

    /// Reads `[TTL] [class] type data` of the current owner.
    fn read_record(
        &mut self,
        tokens: &[Token<'_>],
        line: &[Token<'_>],
    ) -> Result<(), FaultAtOffset> {
        if self.is_stranger {
            self.leave_out_stranger(tokens);
            return Ok(());
        }
        // Windows DNS marks records of its clients with their age.
        let tokens = match tokens.split_first() {
            Some((first, rest)) if first.raw.starts_with(b"[AGE:") => rest,
            _ => tokens,
        };
        let rtype = tokens.iter().find(|token| !is_ttl_or_class(token));
        if let Some(wins) = rtype.filter(|token| is_wins_type(token.raw)) {
            self.add_warning(line[0].at, || {
                format!("{} is specific to Windows and is left out", to_lossy_string(wins.raw))
            });
            return Ok(());
        }
        let head = read_ttl_class_and_type(tokens, line_end_offset(line))?;
        let rtype = head.rtype;
        if let Some((ttl, _)) = head.ttl {
            self.stated_ttl = Some(ttl);
        }
        if rtype.is_dnssec_made() && !self.marked {
            self.count_skipped_record(rtype);
            return Ok(());
        }
        let data = &tokens[head.data..];
        let start = self.records.rdata.len();
        rdata::parse_into(rtype, data, &self.origin, &mut self.records.rdata).map_err(
            |(index, refusal)| {
                let at = data.get(index).map_or_else(|| line_end_offset(line), |token| token.at);
                (at, ZoneFault::Rdata { rtype, refusal })
            },
        )?;
        if self.is_generated_record(rtype, start) {
            if rtype == RecordType::SOA && head.ttl.is_none() && self.stated_ttl.is_none() {
                // As BIND does.
                let minimum = self.soa_minimum.map(|ttl| (ttl, line[0].at));
                self.default_ttl = self.default_ttl.or(minimum);
            }
            self.records.discard_pending_rdata();
            self.count_skipped_record(rtype);
            return Ok(());
        }
        if rtype == RecordType::DNAME && self.records.current_owner().is_some_and(<[u8]>::is_empty)
        {
            self.records.discard_pending_rdata();
            self.contents.left_out += 1;
            self.add_warning(line[0].at, || {
                "a DNAME at the page's own name is left out: a page cannot be an alias".to_owned()
            });
            return Ok(());
        }
        if let Some(doubt) = rdata::doubt(rtype, data, &self.origin) {
            let target = rdata::target(rtype, &self.records.rdata[start..]);
            let target = target.map(<[u8]>::to_ascii_lowercase);
            let name =
                target.and_then(|target| strip_page_suffix(&target, self.page).map(<[u8]>::to_vec));
            self.warn_unless_name_exists(line[0].at, name, || doubt);
        }
        let is_text = [RecordType::TXT, RecordType::SPF].contains(&rtype);
        if let Some(last) = data.last().filter(|last| self.is_cut && is_text && !last.quoted) {
            let word = to_lossy_string(last.raw);
            self.add_warning(line[0].at, || {
                format!("the text ends at `{word}`, since `;` begins a comment: put it in quotes")
            });
        }
        if let Some(doubt) = self.doubt.take() {
            self.add_warning(line[0].at, || doubt);
        }
        let (mut ttl, at) = self.resolve_ttl(head.ttl, line[0].at);
        if ttl > TTL_SECONDS_MAX {
            self.long_ttl.get_or_insert((ttl, at));
            ttl = TTL_SECONDS_MAX;
        }
        self.records.push(rtype, ttl, line[0].at);
        Ok(())
    }

    /// The record's TTL: its own, else `$TTL` (RFC 2308 section 4), else the last one stated (RFC
    /// 1035 section 5.1), else the SOA's minimum (as servers before `$TTL` did).
    fn resolve_ttl(&self, own: Option<(u32, usize)>, at: usize) -> (u32, usize) {
        let inherited = || self.stated_ttl.or(self.soa_minimum).unwrap_or(TTL_DEFAULT);
        own.or(self.default_ttl).unwrap_or_else(|| (inherited(), at))
    }

    fn count_skipped_record(&mut self, rtype: RecordType) {
        *self.contents.left_aside.entry(rtype).or_default() += 1;
    }

    /// Whether the page generates this record, so that it is not stored (P8). For the addresses of
    /// the root page's own server, that is only the first of each: a second one belongs to an
    /// entry.
    fn is_generated_record(&mut self, rtype: RecordType, start: usize) -> bool {
        let owner = self.records.current_owner().unwrap_or_default();
        let rdata = &self.records.rdata[start..];
        // Exports of some providers lack the final dot of its owner.
        if rtype == RecordType::SOA {
            // A checked SOA ends in its minimum.
            self.soa_minimum = rdata.last_chunk().map(|octets| u32::from_be_bytes(*octets));
            return true;
        }
        if owner.is_empty() && rtype == RecordType::NS {
            return true;
        }
        if !self.page.is_root() || owner != server() {
            return false;
        }
        let made = apex::server_addresses().iter().position(|(t, r)| *t == rtype && r == rdata);
        made.is_some_and(|i| !std::mem::replace(&mut self.made_seen[i], true))
    }
}

/// Reads TTL and class in either order, and the type after them; `end` is the end of the line.
fn read_ttl_class_and_type(
    tokens: &[Token<'_>],
    end: usize,
) -> Result<RecordLineHeader, FaultAtOffset> {
    let mut ttl = None;
    let mut class = false;
    for (i, token) in tokens.iter().enumerate() {
        let raw = token.raw;
        let refuse = |fault| (token.at, fault);
        if raw.first().is_some_and(u8::is_ascii_digit) && ttl.is_none() {
            let is_address = str::from_utf8(raw).is_ok_and(|raw| raw.parse::<IpAddr>().is_ok());
            if is_address {
                return Err(refuse(ZoneFault::NoType));
            }
            let seconds =
                rdata::seconds(raw).ok_or_else(|| refuse(ZoneFault::Ttl(to_lossy_string(raw))))?;
            ttl = Some((seconds, token.at));
        } else if !class && is_class(raw) {
            if !raw.eq_ignore_ascii_case(b"IN") && !raw.eq_ignore_ascii_case(b"CLASS1") {
                return Err(refuse(ZoneFault::Class(to_lossy_string(raw))));
            }
            class = true;
        } else {
            return Ok(RecordLineHeader {
                rtype: parse_record_type(raw).map_err(refuse)?,
                ttl,
                data: i + 1,
            });
        }
    }
    Err((end, ZoneFault::NoType))
}

/// The number of tokens after the type in `[TTL] [class] type data`.
fn count_fields(tokens: &[Token<'_>]) -> usize {
    tokens.iter().skip_while(|token| is_ttl_or_class(token)).skip(1).count()
}

/// Whether a word is a TTL or a class.
fn is_ttl_or_class(token: &Token<'_>) -> bool {
    token.raw.first().is_some_and(u8::is_ascii_digit) || is_class(token.raw)
}

fn is_wins_type(raw: &[u8]) -> bool {
    raw.eq_ignore_ascii_case(b"WINS") || raw.eq_ignore_ascii_case(b"WINSR")
}

fn is_class(raw: &[u8]) -> bool {
    let known = [&b"IN"[..], b"CH", b"HS", b"CS", b"NONE"];
    known.iter().any(|class| class.eq_ignore_ascii_case(raw))
        || raw.get(..5).is_some_and(|word| word.eq_ignore_ascii_case(b"CLASS"))
}

fn parse_record_type(raw: &[u8]) -> Result<RecordType, ZoneFault> {
    match raw {
        b"A" => Ok(RecordType::A),
        b"AAAA" => Ok(RecordType::AAAA),
        b"NS" => Ok(RecordType::NS),
        b"DS" => Ok(RecordType::DS),
        b"TXT" => Ok(RecordType::TXT),
        b"CNAME" => Ok(RecordType::CNAME),
        _ => Ok(to_lossy_string(raw).parse()?),
    }
}

/// The labels that `name` has below `page`; `None` when it is not below.
fn strip_page_suffix<'n>(name: &'n [u8], page: &Name) -> Option<&'n [u8]> {
    let cut = name.len().checked_sub(page.wire().len())?;
    let mut at = 0;
    while at < cut {
        at += 1 + usize::from(name[at]);
    }
    (at == cut && name[cut..] == *page.wire()).then_some(&name[..cut])
}

fn name_outside_page_error(name: &[u8], page: &Name) -> NameRefusal {
    let mut text = String::new();
    rdata::write_name(name, &mut text);
    NameRefusal::NotBelow(text, page.to_string())
}

/// The offset after the last token of a line.
fn line_end_offset(line: &[Token<'_>]) -> usize {
    line.last().map_or(0, |token| token.at + token.raw.len() + 2 * usize::from(token.quoted))
}

fn to_lossy_string(raw: &[u8]) -> String {
    String::from_utf8_lossy(raw).into_owned()
}
