//! Text for a terminal: tones, and lines that are folded before the terminal would wrap them.

use textwrap::core::display_width;
use textwrap::{Options, WordSplitter};

/// No line of a [`Sheet`] is wider.
pub const COLUMNS: usize = 80;

/// What something means for whoever ran the test.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tone {
    /// As it should be.
    Good,
    /// Worth a look.
    Doubtful,
    /// Not as it should be.
    Bad,
    /// Neither.
    Plain,
}

impl Tone {
    /// Says it to those who see no color.
    pub const fn mark(self) -> &'static str {
        match self {
            Self::Good => "✓",
            Self::Doubtful => "!",
            Self::Bad => "✗",
            Self::Plain => "-",
        }
    }

    /// What style sheets and the API call it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Good => "good",
            Self::Doubtful => "doubtful",
            Self::Bad => "bad",
            Self::Plain => "plain",
        }
    }

    /// A text in its color, if there is to be `color`.
    pub fn paint(self, text: &str, color: bool) -> String {
        let code = match self {
            Self::Good if color => 32,
            Self::Doubtful if color => 33,
            Self::Bad if color => 31,
            _ => return text.to_owned(),
        };
        format!("\x1b[{code}m{text}\x1b[0m")
    }
}

/// Lines of at most [`COLUMNS`].
#[derive(Debug)]
pub struct Sheet {
    text: String,
    color: bool,
}

impl Sheet {
    /// An empty one.
    pub const fn new(color: bool) -> Self {
        Self { text: String::new(), color }
    }

    /// Adds a line, indented. What a target said may be in it, and must not steer the terminal.
    pub fn line(&mut self, tone: Tone, line: &str) {
        let line = format!("  {}", line.replace(char::is_control, " "));
        for part in folded(line.trim_end(), COLUMNS).lines() {
            self.text += &tone.paint(part, self.color);
            self.text.push('\n');
        }
    }

    /// Adds a line behind the mark of its tone.
    pub fn marked(&mut self, tone: Tone, line: &str) {
        self.line(tone, &format!("{} {line}", tone.mark()));
    }

    /// Ends a paragraph, if one is open.
    pub fn gap(&mut self) {
        if !self.text.ends_with("\n\n") {
            self.text.push('\n');
        }
    }

    /// All of it.
    pub fn into_text(mut self) -> String {
        self.text.truncate(self.text.trim_end().len());
        self.text + "\n"
    }
}

/// Every line that is too wide, folded between words and indented below its own begin.
pub fn folded(text: &str, columns: usize) -> String {
    let fold = |line: &str| {
        let indent = " ".repeat(line.len() - line.trim_start().len() + 2);
        let options = Options::new(columns).subsequent_indent(&indent);
        textwrap::fill(line, options.word_splitter(WordSplitter::NoHyphenation)) + "\n"
    };
    text.lines().map(fold).collect()
}

/// A text in exactly so many columns. A longer one loses its middle: names differ at their ends.
pub fn fitted(text: &str, columns: usize) -> String {
    let all: Vec<char> = text.chars().collect();
    let (mut kept, mut shown) = (columns.min(all.len()), text.to_owned());
    while display_width(&shown) > columns && kept > 0 {
        kept -= 1;
        let (head, tail) = (&all[..kept / 2], &all[all.len() - kept.div_ceil(2)..]);
        shown = head.iter().chain(&['…']).chain(tail).collect();
    }
    let lacks = columns.saturating_sub(display_width(&shown));
    shown + &" ".repeat(lacks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_those_of_a_terminal() {
        assert_eq!(fitted("ab", 4), "ab  ");
        assert_eq!(fitted("GET /items/17", 8), "GET…s/17");
        assert_eq!(display_width(&fitted("商品の一覧を見る", 8)), 8);
        assert_eq!(folded("  one two three", 10), "  one two\n    three\n");
    }

    #[test]
    fn what_a_target_said_steers_no_terminal() {
        let mut sheet = Sheet::new(false);
        sheet.line(Tone::Bad, "a\x1b[2Jb");
        assert_eq!(sheet.into_text(), "  a [2Jb\n");
    }
}
