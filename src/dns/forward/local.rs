//! Answers names from the overrides in the configuration and from the hosts file.
//!
//! They take precedence over upstreams. The caller reads the files.
//!
//! Only the overrides can have wildcards. An exact name in the hosts file wins over a wildcard, and a reverse lookup finds no
//! wildcards.

use crate::{Answer, Overrides, Source, answer::Part, limits::OWN_NAME_TTL, service::OutsideQuery};

/// Answers from the overrides, or returns `None` if they do not decide about records of this type.
pub(crate) fn answer_from_overrides(
    overrides: &Overrides,
    wanted: &OutsideQuery,
) -> Option<Answer<'static>> {
    let (rtype, rdata) = overrides.find_records(wanted.name.wire(), wanted.qtype)?;
    let answer = rdata.iter().map(|rdata| Part::made(None, rtype, OWN_NAME_TTL, rdata)).collect();
    Some(Answer { answer, source: Source::Local, ..Answer::default() })
}

#[cfg(test)]
mod tests {
    use djdns_page::{name::Name, record::RecordType};

    use super::*;
    use crate::query_name::QueryName;

    #[test]
    fn hosts_file_names_are_answered() {
        let mut overrides = Overrides::default();
        let printer = Name::parse("printer.lan").unwrap();
        overrides.add(&printer, "192.168.1.9".parse().unwrap(), true);
        let check = |name: &str, qtype, expect: Option<usize>| {
            let name = QueryName::read(Name::parse(name).unwrap().wire()).unwrap();
            let wanted = OutsideQuery { name, qtype, dnssec_ok: false, checking_disabled: false };
            let found =
                answer_from_overrides(&overrides, &wanted).map(|answer| answer.answer.len());
            assert_eq!(found, expect);
        };
        check("printer.lan", RecordType::A, Some(1));
        check("printer.lan", RecordType::AAAA, Some(0));
        check("9.1.168.192.in-addr.arpa", RecordType::PTR, Some(1));
        check("9.1.168.192.in-addr.arpa", RecordType::A, None);
        check("printer.lan", RecordType::MX, None);
        check("scanner.lan", RecordType::A, None);
    }
}
