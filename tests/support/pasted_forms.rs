//! What mail and chat do to a code. The crates that parse pasted codes include this file in their tests.

/// A code as it arrives by mail or chat.
pub(crate) fn list_forms(code: &str) -> Vec<String> {
    let mut forms = vec![
        code.to_owned(),
        format!(" {code}\r\n"),
        format!("{code}."),
        format!("{code}。"),
        format!("\"{code}\","),
        format!("“{code}”"),
        format!("«\u{a0}{code}\u{a0}»"),
        format!("(`{code}`)"),
        format!("<{code}>"),
        format!("**{code}**"),
        format!("\u{feff}\u{202a}{code}\u{202c}\u{200b}"),
    ];
    for (begin, end) in (8..code.len()).map(|at| code.split_at(at)) {
        forms.push(format!("> > {begin}\r\n> > {end}."));
        forms.push(format!("{begin}\u{ad}{end}"));
    }
    forms
}
