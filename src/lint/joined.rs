//! Owns a configuration that HAProxy reads from several files. They are judged as one, because a
//! proxy inherits the `defaults` of an earlier file; each defect then goes back to its own file.

use super::{Defect, Source};

/// The files of one HAProxy, in the order in which it reads them.
pub(super) struct Joined(pub(super) Vec<Source>);

impl Joined {
    /// The text of all files, under the name of the first.
    pub(super) fn whole(&self) -> Source {
        Source {
            name: self.name().to_owned(),
            text: self.0.iter().map(|part| part.text.as_str()).collect(),
        }
    }

    /// Puts the files in the place of the whole.
    pub(super) fn split(self, sources: &mut Vec<Source>, defects: &mut [Defect]) {
        for defect in defects.iter_mut().filter(|it| it.file == self.name()) {
            let (file, line) = self.place(defect.line);
            (defect.file, defect.line) = (file.to_owned(), line);
            // The words may begin with another line of the same section.
            let other = defect.words.strip_prefix("line ");
            if let Some((number, rest)) = other.and_then(|it| it.split_once(' '))
                && let Ok(number) = number.parse()
            {
                defect.words = format!("line {} {rest}", self.place(number).1);
            }
        }
        if let Some(at) = sources.iter().position(|it| it.name == self.name()) {
            sources.splice(at..=at, self.0);
        }
    }

    fn name(&self) -> &str {
        self.0.first().map_or("", |first| &first.name)
    }

    /// The file that has this line of the whole, and its number there.
    fn place(&self, line: usize) -> (&str, usize) {
        let mut left = line;
        for part in &self.0 {
            let length = part.text.lines().count();
            if left <= length {
                return (&part.name, left);
            }
            left -= length;
        }
        (self.name(), line)
    }
}
