//! Gives the files of a site names that a system allows, and that stay inside one folder.
//!
//! The index has checked that no segment is empty, `.` or `..`, and that none has a backslash or a control character (W1).

use std::collections::{HashMap, HashSet};

use unicode_normalization::UnicodeNormalization;

/// Bytes of a name on common file systems.
const NAME_BYTES_MAX: usize = 255;
/// Bytes of a longer name that are kept (choice: space for a number and an extension).
const TRUNCATED_STEM_BYTES: usize = 200;
/// Bytes of an extension that stays at the end of a changed name (choice: longer endings are no extensions).
const EXTENSION_BYTES_MAX: usize = 16;

/// Chooses the paths of one site. Different files never get the same path.
pub(crate) struct SafePathMapper<'r> {
    /// Replaces a name that the system does not allow.
    allowed: &'r dyn Fn(&str) -> String,
    /// Whether names that differ only in case or in Unicode normalization are the same file.
    ignores_case: bool,
    /// The chosen path for each path of a file or folder.
    chosen: HashMap<String, String>,
    taken: HashSet<String>,
    /// The number of names that got a number.
    numbered: usize,
}

impl<'r> SafePathMapper<'r> {
    pub(crate) fn new(
        allowed: &'r dyn Fn(&str) -> String,
        ignores_case: bool,
    ) -> SafePathMapper<'r> {
        let chosen = Default::default();
        let taken = Default::default();
        SafePathMapper { allowed, ignores_case, chosen, taken, numbered: 0 }
    }

    /// The path for a file or folder of the site, with `/` between its segments.
    pub(crate) fn map_path(&mut self, path: &str) -> String {
        if let Some(chosen) = self.chosen.get(path) {
            return chosen.clone();
        }
        let (folder, name) = match path.rsplit_once('/') {
            Some((folder, name)) => (self.map_path(folder) + "/", name),
            None => (String::new(), path),
        };
        let name = (self.allowed)(name);
        let dot = name.rfind('.').filter(|at| *at > 0 && name.len() - at <= EXTENSION_BYTES_MAX);
        let (stem, extension) = name.split_at(dot.unwrap_or(name.len()));
        let stem = &stem[..stem.floor_char_boundary(TRUNCATED_STEM_BYTES)];
        let mut chosen = format!("{folder}{name}");
        let mut fits = name.len() <= NAME_BYTES_MAX;
        while !fits || !self.taken.insert(self.collision_key(&chosen)) {
            self.numbered += 1;
            (chosen, fits) = (format!("{folder}{stem} ({}){extension}", self.numbered), true);
        }
        self.chosen.insert(path.to_owned(), chosen.clone());
        chosen
    }

    fn collision_key(&self, path: &str) -> String {
        if self.ignores_case { path.to_uppercase().nfd().collect() } else { path.to_owned() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_are_one_file_get_a_number() {
        let paths = ["A/x.css", "a/x.css", "a/y", "e\u{301}.txt", "\u{e9}.txt"];
        let mut names = SafePathMapper::new(&str::to_owned, true);
        let expected = ["A/x.css", "a (1)/x.css", "a (1)/y", "e\u{301}.txt", "\u{e9} (2).txt"];
        assert_eq!(paths.map(|path| names.map_path(path)), expected);
        let mut names = SafePathMapper::new(&str::to_owned, false);
        assert_eq!(paths.map(|path| names.map_path(path)), paths);
    }

    #[test]
    fn a_long_name_is_cut_and_keeps_its_extension() {
        let name = SafePathMapper::new(&str::to_owned, false)
            .map_path(&format!("x{}.html", "ä".repeat(200)));
        assert_eq!(name, format!("x{} (1).html", "ä".repeat(99)));
    }
}
