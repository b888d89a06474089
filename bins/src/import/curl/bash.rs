//! Words as bash cuts them: its three kinds of quotes, variables, here-documents. A variable that
//! the text does not set becomes `${env.NAME}`. There are no loops, functions or substitutions.

use std::collections::BTreeMap;

use super::{Command, push};
use crate::import::draft::Draft;

/// Bytes that variables may repeat: a few lines can ask for all memory.
const REPEATED_MAX: usize = 16 << 20;

/// The commands of a text. What is not run is listed in the draft.
///
/// # Errors
/// A quote that is not closed, with its line.
pub(super) fn commands(text: &str, draft: &mut Draft) -> Result<Vec<Command>, String> {
    let variables = BTreeMap::new();
    let mut reader = Reader { text: text.as_bytes(), at: 0, variables, repeated: 0, draft };
    let mut commands = vec![Command::default()];
    // Here-documents that begin on the next line: whose each is, and the word that ends it.
    let mut awaited = Vec::new();
    while let Some(byte) = reader.peek() {
        let last = commands.len() - 1;
        if reader.eat(b" ") || reader.eat(b"\t") || reader.goes_on() {
            continue;
        } else if reader.eat(b"<<<") {
            commands[last].input = Some([reader.word()?, vec![b'\n']].concat());
        } else if reader.eat(b"<<") {
            reader.eat(b"-");
            let (from, end) = (reader.at, reader.word()?);
            let is_quoted = reader.text[from..reader.at].iter().any(|of| b"'\"\\".contains(of));
            awaited.push((last, end, is_quoted));
        } else if [&b"2>"[..], b"1>", b"&>", b">", b"<"].iter().any(|sign| reader.eat(sign)) {
            let _ = reader.eat(b">") || reader.eat(b"&");
            reader.word()?;
        } else if byte == b'#' {
            reader.take_while(&|byte| byte != b'\n');
        } else if b"\n;&|()".contains(&byte) {
            reader.at += 1;
            for (of, end, is_quoted) in awaited.extract_if(.., |_| byte == b'\n') {
                commands[of].input = Some(reader.document(&end, is_quoted)?);
            }
            commands.push(Command::default());
        } else {
            if commands[last].words.is_empty() {
                commands[last].line = reader.line(reader.at);
                if reader.eat(b"export ") || reader.assignment()? {
                    continue;
                }
            }
            commands[last].words.push(reader.word()?);
        }
    }
    commands.retain(|command| !command.words.is_empty());
    Ok(commands)
}

struct Reader<'a> {
    text: &'a [u8],
    at: usize,
    variables: BTreeMap<&'a [u8], Vec<u8>>,
    repeated: usize,
    draft: &'a mut Draft,
}

impl<'a> Reader<'a> {
    fn peek(&self) -> Option<u8> {
        self.text.get(self.at).copied()
    }

    fn next(&mut self) -> Option<u8> {
        self.peek().inspect(|_| self.at += 1)
    }

    fn eat(&mut self, sign: &[u8]) -> bool {
        let is_there = self.text[self.at..].starts_with(sign);
        self.at += if is_there { sign.len() } else { 0 };
        is_there
    }

    fn take_while(&mut self, is_part: &dyn Fn(u8) -> bool) -> &'a [u8] {
        let rest = &self.text[self.at..];
        let length = rest.iter().take_while(|byte| is_part(**byte)).count();
        self.at += length;
        &rest[..length]
    }

    fn line(&self, at: usize) -> usize {
        self.text[..at].split(|byte| *byte == b'\n').count()
    }

    /// Passes a `\` that ends a line, also where copying has left spaces behind it.
    fn goes_on(&mut self) -> bool {
        let from = self.at;
        if self.eat(b"\\") {
            self.take_while(&|byte| byte == b' ');
            if self.eat(b"\n") {
                return true;
            }
        }
        self.at = from;
        false
    }

    fn name(&mut self) -> &'a [u8] {
        let begins = self.peek().is_some_and(|byte| !byte.is_ascii_digit());
        self.take_while(&|byte| begins && (byte.is_ascii_alphanumeric() || byte == b'_'))
    }

    /// Reads `NAME=value` if that is what comes.
    fn assignment(&mut self) -> Result<bool, String> {
        let (from, name) = (self.at, self.name());
        if name.is_empty() || !self.eat(b"=") {
            self.at = from;
            return Ok(false);
        }
        let is_spaced = self.peek().is_some_and(|byte| b" \t".contains(&byte));
        let value = if is_spaced { Vec::new() } else { self.word()? };
        // What a command would have given has to come from outside.
        if value.is_empty() {
            self.variables.remove(name);
        } else {
            self.variables.insert(name, value);
        }
        Ok(true)
    }

    fn word(&mut self) -> Result<Vec<u8>, String> {
        self.take_while(&|byte| b" \t".contains(&byte));
        let mut word = Vec::new();
        while let Some(byte) = self.peek().filter(|byte| !b" \t\n;&|()<>".contains(byte)) {
            let from = self.at;
            let is_closed = if self.eat(b"'") {
                self.take_while(&|byte| byte != b'\'').iter().for_each(|of| push(&mut word, *of));
                self.eat(b"'")
            } else if self.eat(b"$'") {
                self.escaped(&mut word)
            } else if self.eat(b"\"") {
                while self.peek().is_some_and(|byte| byte != b'"') {
                    self.expanded(&mut word, b"$`\\\"")?;
                }
                self.eat(b"\"")
            } else {
                if byte != b'\\' {
                    self.expanded(&mut word, b"")?;
                } else if !self.goes_on() {
                    self.at += 1;
                    self.next().into_iter().for_each(|byte| push(&mut word, byte));
                }
                true
            };
            if !is_closed {
                let line = self.line(from);
                return Err(format!(
                    "line {line}: a quote is not closed; is it for `--shell cmd`?"
                ));
            }
        }
        Ok(word)
    }

    /// Appends the next byte, or what it begins. A `\` escapes those of `special`.
    fn expanded(&mut self, word: &mut Vec<u8>, special: &[u8]) -> Result<(), String> {
        let from = self.at;
        match (self.next(), self.peek()) {
            (Some(b'\\'), Some(b'\n')) => self.at += 1,
            (Some(b'\\'), Some(byte)) if special.contains(&byte) => {
                self.at += 1;
                push(word, byte);
            }
            (Some(b'$'), Some(b'(')) | (Some(b'`'), _) => {
                self.pass_substitution(self.text[from] == b'`');
                let line = format!("line {}", self.line(from));
                self.draft.drop("what `$(..)` would print, since no command is run", &line);
            }
            (Some(b'$'), _) => self.variable(word)?,
            (byte, _) => byte.into_iter().for_each(|byte| push(word, byte)),
        }
        Ok(())
    }

    fn pass_substitution(&mut self, is_ticked: bool) {
        let mut depth = 0;
        while let Some(byte) = self.next() {
            depth += i64::from(byte == b'(') - i64::from(byte == b')');
            if if is_ticked { byte == b'`' } else { depth == 0 } {
                break;
            }
        }
    }

    /// Appends what follows a `$`. `${NAME:-otherwise}` is what it is where nobody sets the name.
    fn variable(&mut self, word: &mut Vec<u8>) -> Result<(), String> {
        let (from, is_braced) = (self.at, self.eat(b"{"));
        let name = self.name();
        let has_default = is_braced && self.eat(b":-");
        let default = self.take_while(&|byte| has_default && byte != b'}');
        if name.is_empty() || is_braced && !self.eat(b"}") {
            self.at = from;
            push(word, b'$');
            return Ok(());
        }
        if !self.variables.contains_key(name) && has_default {
            default.iter().for_each(|byte| push(word, *byte));
            return Ok(());
        }
        let value = self.variables.get(name).cloned();
        let value = value.unwrap_or_else(|| [b"${env.", name, b"}"].concat());
        self.repeated += value.len();
        if self.repeated > REPEATED_MAX {
            let (line, most) = (self.line(from), REPEATED_MAX >> 20);
            return Err(format!("line {line}: variables repeat more than {most} MiB"));
        }
        // A `$` at the seam would escape a hole, or open one.
        if word.ends_with(b"$") && (value.starts_with(b"${") || value.starts_with(b"{")) {
            word.extend(b"{'$'}");
        }
        word.extend(value);
        Ok(())
    }

    /// Appends the rest of a `$'..'`; whether it is closed.
    fn escaped(&mut self, word: &mut Vec<u8>) -> bool {
        while let Some(byte) = self.next() {
            let bytes = match byte {
                b'\'' => return true,
                b'\\' => self.escape(),
                _ => vec![byte],
            };
            bytes.into_iter().for_each(|byte| push(word, byte));
        }
        false
    }

    /// What follows a `\` in a `$'..'` stands for.
    fn escape(&mut self) -> Vec<u8> {
        let Some(letter) = self.next() else { return Vec::new() };
        if let Some(at) = b"abefnrtv\\'\"?".iter().position(|known| *known == letter) {
            return vec![b"\x07\x08\x1b\x0c\n\r\t\x0b\\'\"?"[at]];
        }
        let (radix, most) = match letter {
            b'0'..=b'7' => (8, 3),
            b'x' => (16, 2),
            b'u' => (16, 4),
            b'U' => (16, 8),
            _ => return vec![b'\\', letter],
        };
        self.at -= usize::from(radix == 8);
        let Some(mut code) = self.number(radix, most) else { return vec![b'\\', letter] };
        // Firefox and Safari write the halves that JavaScript has of an emoji.
        if (0xd800..0xdc00).contains(&code) && self.eat(b"\\u") {
            code = 0x10000 + ((code & 0x3ff) << 10) + (self.number(16, 4).unwrap_or(0) & 0x3ff);
        }
        match letter {
            b'u' | b'U' => char::from_u32(code).unwrap_or('\u{fffd}').to_string().into_bytes(),
            _ => vec![code.to_le_bytes()[0]],
        }
    }

    fn number(&mut self, radix: u32, most: usize) -> Option<u32> {
        let digits = self.text[self.at..].iter().take(most);
        let digits: Vec<_> = digits.map_while(|byte| char::from(*byte).to_digit(radix)).collect();
        self.at += digits.len();
        digits.into_iter().reduce(|number, digit| number * radix + digit)
    }

    /// The lines up to one that is `end`.
    fn document(&mut self, end: &[u8], is_quoted: bool) -> Result<Vec<u8>, String> {
        let mut document = Vec::new();
        while self.peek().is_some() {
            let (from, line) = (self.at, self.take_while(&|byte| byte != b'\n'));
            self.eat(b"\n");
            if line.trim_ascii() == end {
                break;
            }
            if is_quoted {
                self.text[from..self.at].iter().for_each(|byte| push(&mut document, *byte));
                continue;
            }
            let next = std::mem::replace(&mut self.at, from);
            while self.at < next {
                self.expanded(&mut document, b"$`\\")?;
            }
        }
        Ok(document)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<Vec<String>> {
        let commands = commands(text, &mut Draft::default()).unwrap();
        let text = |word: Vec<u8>| String::from_utf8(word).unwrap();
        commands.into_iter().map(|command| command.words.into_iter().map(text).collect()).collect()
    }

    #[test]
    fn variables_are_those_of_the_text_or_of_the_environment() {
        let text = "export A=1 B=\"$A 2\"; T=$(login (x))\nc \"$B\" '${B}' $T ${U:-u} $5 \\$$V";
        let expected = ["c", "1 2", "$${B}", "${env.T}", "u", "$5", "${'$'}${env.V}"];
        assert_eq!(words(text), [expected]);
    }

    #[test]
    fn halves_of_a_character_are_joined() {
        assert_eq!(words(r"c $'\ud83d\ude00\u00e9\101\q'"), [["c", "😀éA\\q"]]);
    }

    #[test]
    fn an_open_quote_has_its_line() {
        let refused = commands("a\nb 'c\nd", &mut Draft::default()).unwrap_err();
        assert!(refused.starts_with("line 2: a quote is not closed"), "{refused}");
    }
}
