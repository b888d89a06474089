//! Words as Windows cuts them, in its two turns: cmd.exe takes out carets and ends commands, then
//! the program's runtime takes out quotes and backslashes. `%NAME%` stays as it is.

use super::{Command, push};

/// The commands of a text.
pub(super) fn commands(text: &str) -> Vec<Command> {
    // Browsers double every backslash, although Windows halves only those before a quote. What
    // they sent is wanted here, and not what curl would make of it.
    let is_doubled = text.contains(r"^\^\");
    let (mut commands, mut row) = (Vec::new(), Vec::new());
    let (mut is_quoted, mut line, mut first) = (false, 1, 1);
    let mut bytes = text.bytes().chain(*b"\n\n\n");
    while let Some(byte) = bytes.next() {
        line += usize::from(byte == b'\n');
        if byte == b'\n' || !is_quoted && b"&|".contains(&byte) {
            let words = words(&std::mem::take(&mut row), is_doubled);
            commands.push(Command { line: first, words, input: None });
            (is_quoted, first) = (false, line);
        } else if byte == b'^' && !is_quoted {
            // At the end of a line it escapes the first character of the next.
            let mut next = bytes.by_ref().inspect(|byte| line += usize::from(*byte == b'\n'));
            row.extend(next.next().filter(|byte| *byte != b'\n').or_else(|| next.next()));
        } else {
            is_quoted ^= byte == b'"';
            row.push(byte);
        }
    }
    commands.retain(|command| !command.words.is_empty());
    commands
}

fn words(mut row: &[u8], is_doubled: bool) -> Vec<Vec<u8>> {
    let (mut words, mut word, mut is_quoted) = (Vec::new(), None::<Vec<u8>>, false);
    while let Some(byte) = row.first() {
        let mut taken = 1;
        match byte {
            b' ' | b'\t' if !is_quoted => words.extend(word.take()),
            b'\\' => {
                let count = row.iter().take_while(|byte| **byte == b'\\').count();
                let (word, is_before_quote) =
                    (word.get_or_insert_default(), row.get(count) == Some(&b'"'));
                let kept = match (is_before_quote, is_doubled) {
                    (true, _) => count / 2,
                    (false, true) => count.div_ceil(2),
                    (false, false) => count,
                };
                word.extend(&row[..kept]);
                let escapes = is_before_quote && count % 2 == 1;
                word.extend(escapes.then_some(b'"'));
                taken = count + usize::from(escapes);
            }
            b'"' if is_quoted && row.get(1) == Some(&b'"') => {
                word.get_or_insert_default().push(b'"');
                taken = 2;
            }
            b'"' => {
                word.get_or_insert_default();
                is_quoted = !is_quoted;
            }
            _ => push(word.get_or_insert_default(), *byte),
        }
        row = &row[taken..];
    }
    words.extend(word);
    words
}
