//! Recognises discs and sides in the names of folders and albums: `CD1`, `Disc 01 (Studio)`, `Box [Disc 2]`, `Side B`.

/// The words for a disc. A longer word comes before its prefix.
const DISC_WORDS: [&str; 6] = ["cd", "disc", "disk", "disque", "lp", "vinyl"];
const NUMBER_WORDS: [&str; 10] =
    ["one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten"];
/// The separators between the parts of a name.
const SEPARATORS: [char; 14] =
    [' ', '-', '–', '—', '_', '.', ',', ':', '(', ')', '[', ']', '{', '}'];

/// A name that stands for a disc or a side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DiscName<'n> {
    /// The text before the disc: the album's name, or nothing.
    pub album: &'n str,
    /// 0 if only a side is named.
    pub disc: u32,
    /// 1 is A; 0 if only a disc is named.
    pub side: u32,
    /// The text after the disc.
    pub title: &'n str,
}

/// Reads the name of a folder.
pub(crate) fn parse_folder_name(name: &str) -> Option<DiscName<'_>> {
    let starts_word = |at: &usize| name[..*at].chars().next_back().is_none_or(is_separator);
    let mut starts = name.char_indices().map(|(at, _)| at).filter(starts_word);
    starts.find_map(|at| {
        let (disc, side, rest) =
            parse_leading_disc(&name[at..]).or_else(|| parse_leading_side(&name[at..]))?;
        let album = name[..at].trim_end_matches(|c| is_separator(c) && !")]}.".contains(c));
        // `Mix CD 2 Go` is a title, and so is `The Dark Side A Live Tribute`.
        let is_set_off = !rest.trim_start().starts_with(char::is_alphanumeric);
        (album.is_empty() && side == 0 || is_set_off).then(|| DiscName {
            album,
            disc,
            side,
            title: extract_subtitle(rest),
        })
    })
}

/// Reads the title of an album. A title that is nothing but `CD 1` stays a title, and so does `The Marshall Mathers LP 2`.
pub(crate) fn parse_album_title(title: &str) -> Option<DiscName<'_>> {
    parse_folder_name(title).filter(|name| {
        let word = title[name.album.len()..].trim_start_matches(is_separator);
        let is_disc =
            ["cd", "dis"].iter().any(|start| strip_prefix_ignore_case(word, start).is_some());
        !name.album.is_empty() && is_disc
    })
}

/// The title of an album without the name of a disc.
pub(crate) fn strip_disc_name(title: &str) -> &str {
    parse_album_title(title).map_or(title, |name| name.album)
}

fn is_separator(c: char) -> bool {
    SEPARATORS.contains(&c)
}

/// The text after a prefix in any case.
fn strip_prefix_ignore_case<'t>(text: &'t str, prefix: &str) -> Option<&'t str> {
    let (head, rest) = text.split_at_checked(prefix.len())?;
    head.eq_ignore_ascii_case(prefix).then_some(rest)
}

/// The number at the start of a text, and the rest.
fn parse_leading_number(text: &str) -> Option<(u32, &str)> {
    let end = text.find(|c: char| !c.is_alphanumeric()).unwrap_or(text.len());
    let (word, rest) = text.split_at(end);
    let spelled = NUMBER_WORDS.iter().position(|known| word.eq_ignore_ascii_case(known));
    let number = spelled.map(|at| at as u32 + 1).or_else(|| word.parse().ok())?;
    (1..1000).contains(&number).then_some((number, rest))
}

fn parse_leading_disc(text: &str) -> Option<(u32, u32, &str)> {
    DISC_WORDS.iter().find_map(|word| {
        let number =
            strip_prefix_ignore_case(text, word)?.trim_start_matches([' ', '-', '_', '.', '#']);
        let (disc, rest) = parse_leading_number(number)?;
        let total =
            strip_prefix_ignore_case(rest.trim_start(), "of").or_else(|| rest.strip_prefix('/'));
        let total = total.and_then(|total| parse_leading_number(total.trim_start()));
        Some((disc, 0, total.map_or(rest, |(_, rest)| rest)))
    })
}

fn parse_leading_side(text: &str) -> Option<(u32, u32, &str)> {
    let rest = strip_prefix_ignore_case(text, "side")?.strip_prefix([' ', '-', '_'])?;
    let letter = rest.bytes().next().filter(u8::is_ascii_alphabetic)?;
    let rest = &rest[1..];
    let side = u32::from(letter.to_ascii_uppercase() - b'A') + 1;
    rest.chars().next().is_none_or(is_separator).then_some((0, side, rest))
}

/// `Studio` of ` (Studio)`, and `Live (1970)` of ` - Live (1970)`.
fn extract_subtitle(rest: &str) -> &str {
    let title = rest.trim_start_matches(is_separator).trim_end();
    let closes_more = |open, close| title.matches(close).count() > title.matches(open).count();
    match closes_more('(', ')') || closes_more('[', ']') {
        true => title.strip_suffix([')', ']']).unwrap_or(title),
        false => title,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folders_of_discs_and_sides_are_recognised() {
        for (name, album, disc, side, title) in [
            ("CD1", "", 1, 0, ""),
            ("disc-02", "", 2, 0, ""),
            ("Disc 01 (Studio)", "", 1, 0, "Studio"),
            ("CD 2 - Live (1970)", "", 2, 0, "Live (1970)"),
            ("Disk 3 Rarities", "", 3, 0, "Rarities"),
            ("Disc Two", "", 2, 0, ""),
            ("Disc 1 of 2", "", 1, 0, ""),
            ("LP2", "", 2, 0, ""),
            ("Box (1999) [CD 142]", "Box (1999)", 142, 0, ""),
            ("Größe (Disc 2: Später)", "Größe", 2, 0, "Später"),
            ("Side B", "", 0, 2, ""),
        ] {
            assert_eq!(
                parse_folder_name(name),
                Some(DiscName { album, disc, side, title }),
                "{name}"
            );
        }
    }

    #[test]
    fn other_names_are_no_discs() {
        for name in ["cdr", "Disco 2", "Disc 1999", "CD100Hits", "Mix CD 2 Go", "Side Effects", "é"]
        {
            assert_eq!(parse_folder_name(name), None, "{name}");
        }
        for title in ["CD 1", "The Marshall Mathers LP 2", "Tape Side A"] {
            assert_eq!(strip_disc_name(title), title);
        }
        assert_eq!(strip_disc_name("The Wall (Disc 2)"), "The Wall");
    }
}
