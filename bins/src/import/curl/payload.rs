//! The body and the query that curl makes of `-d`, `-F`, `-T` and their kin.

use std::fs;
use std::path::Path;

use super::flags::Flags;
use super::push;
use crate::import::body::{Body, Content, FORM, JSON, Part};
use crate::import::draft::Draft;
use crate::import::template::{Piece, encoded, literal, mapped, recorded};

/// Types that curl knows by the end of a file's name.
const TYPES: [(&str, &str); 10] = [
    (".gif", "image/gif"),
    (".jpg", "image/jpeg"),
    (".jpeg", "image/jpeg"),
    (".png", "image/png"),
    (".svg", "image/svg+xml"),
    (".txt", "text/plain"),
    (".htm", "text/html"),
    (".html", "text/html"),
    (".pdf", "application/pdf"),
    (".xml", "application/xml"),
];

/// What all requests of a transfer carry.
#[derive(Default)]
pub(super) struct Payload {
    /// With the `Content-Type` that curl gives it.
    pub(super) body: Option<(Data, &'static str)>,
    /// Fields to append to the address.
    pub(super) query: Vec<String>,
}

pub(super) enum Data {
    Whole(Content),
    Parts(Vec<Part>),
}

impl Data {
    /// As a body of this `Content-Type`.
    pub(super) fn shaped(&self, kind: &str) -> Body {
        match self {
            Self::Whole(Content::Text(text)) => Body::of(text, kind),
            Self::Whole(content) => Body::Whole(content.clone()),
            Self::Parts(parts) => Body::Parts(parts.clone()),
        }
    }
}

/// Reads what flags name. A file that is not there is taken as empty, and listed.
pub(super) struct Reader<'a> {
    /// What the file `-` holds.
    pub(super) input: Option<&'a [u8]>,
    /// Where the plan will be.
    pub(super) folder: &'a Path,
    pub(super) draft: &'a mut Draft,
}

impl Reader<'_> {
    /// # Errors
    /// Flags for two kinds of bodies, or a part without a name.
    pub(super) fn payload(&mut self, flags: &Flags) -> Result<Payload, String> {
        let is_data = |name: &str| name.starts_with("data") || name == "json";
        let data: Vec<_> = flags.0.iter().filter(|(name, _)| is_data(name)).collect();
        let mut parts = Vec::new();
        for (flag, part) in
            flags.0.iter().filter(|(name, _)| matches!(*name, "form" | "form-string"))
        {
            parts.push(self.part(&String::from_utf8_lossy(part), *flag == "form")?);
        }
        let mut uploads = flags.all("upload-file");
        let upload = uploads.pop();
        uploads.iter().for_each(|file| self.draft.drop("only the last `-T` is sent", file));
        if [!data.is_empty(), !parts.is_empty(), upload.is_some()].iter().filter(|is| **is).count()
            > 1
        {
            return Err("a request has one body: choose among `-d`, `-F` and `-T`".to_owned());
        }
        let mut payload = Payload::default();
        let kind = if flags.has("json") { JSON } else { FORM };
        payload.body = match &data[..] {
            [] if parts.is_empty() => upload.map(|file| (Data::Whole(self.file(&file)), "")),
            [] => Some((Data::Parts(parts), "")),
            _ if flags.has("get") => {
                payload.query.push(String::from_utf8_lossy(&self.joined(&data)).into_owned());
                None
            }
            [("data-binary" | "json", file)] if file.starts_with(b"@") => {
                Some((Data::Whole(self.file(&String::from_utf8_lossy(&file[1..]))), kind))
            }
            _ => Some((Data::Whole(content(self.joined(&data))), kind)),
        };
        // curl takes the query of `-G` for all of it.
        for field in if payload.query.is_empty() { flags.all("url-query") } else { Vec::new() } {
            let plain = field.strip_prefix('+').map(str::to_owned);
            payload.query.push(plain.unwrap_or_else(|| self.field(&field)));
        }
        Ok(payload)
    }

    fn joined(&mut self, data: &[&(&'static str, Vec<u8>)]) -> Vec<u8> {
        let mut all = Vec::new();
        for (flag, value) in data {
            let text = String::from_utf8_lossy(value);
            let mut more = match (*flag, text.strip_prefix('@')) {
                ("data-urlencode", _) => self.field(&text).into_bytes(),
                ("data-raw", _) | (_, None) => value.clone(),
                (flag, Some(file)) => self.read(file, matches!(flag, "data" | "data-ascii")),
            };
            all.extend((!all.is_empty() && *flag != "json").then_some(b'&'));
            all.extend((all.ends_with(b"$") && more.starts_with(b"{")).then_some(b'$'));
            all.append(&mut more);
        }
        all
    }

    /// `name=text`, `=text`, `text`, `name@file` or `@file`, with the text encoded.
    fn field(&mut self, field: &str) -> String {
        let (name, text) = match (field.split_once('='), field.split_once('@')) {
            (Some((name, text)), _) => (name, text.to_owned()),
            (None, Some((name, file))) => {
                (name, String::from_utf8_lossy(&self.read(file, false)).into())
            }
            (None, None) => ("", field.to_owned()),
        };
        let text = mapped(&text, &mut |piece| match piece {
            Piece::Text(text) => Some(encoded(&recorded(text)?).replace("%20", "+")),
            Piece::Hole(hole) => {
                let name = hole.strip_prefix("env.")?;
                self.draft.note(format!("give `{name}` percent-encoded: it is sent as it is"));
                None
            }
        });
        if name.is_empty() { text } else { format!("{name}={text}") }
    }

    /// `name=text`, `name=@file` or `name=<file`, each with `;type=` and `;filename=`.
    fn part(&mut self, part: &str, has_syntax: bool) -> Result<Part, String> {
        let (name, value) = part.split_once('=').ok_or("a `-F` has no name: write `name=value`")?;
        let mut part = Part::text(name.to_owned(), value.to_owned());
        if !has_syntax {
            return Ok(part);
        }
        let (sign, value) = value.split_at(usize::from(value.starts_with(['@', '<'])));
        let (value, mut rest) = word(value);
        while let Some((key, more)) = rest.strip_prefix(';').and_then(|of| of.split_once('=')) {
            let (said, more) = word(more);
            match (key.trim(), &mut part.kind) {
                ("filename", _) => part.filename = Some(said),
                ("type", kind) => *kind = Some(said),
                (_, Some(kind)) => kind.push_str(&format!(";{key}={said}")),
                (_, None) => {}
            }
            rest = more;
        }
        if sign == "@" {
            let own = value.rsplit(['/', '\\']).next().unwrap_or_default();
            let name = part.filename.get_or_insert_with(|| own.to_owned());
            let known = [name.as_str(), own].into_iter().find_map(|name| {
                TYPES.iter().find(|(end, _)| name.to_ascii_lowercase().ends_with(end))
            });
            part.kind.get_or_insert(known.map_or("application/octet-stream", |of| of.1).into());
        }
        part.content = match sign {
            "@" => self.file(&value),
            "<" => content(self.read(&value, false)),
            _ => Content::Text(value),
        };
        Ok(part)
    }

    /// A file that the plan names in its turn.
    fn file(&mut self, name: &str) -> Content {
        if name != "-" && Path::new(name).is_file() {
            Content::File(seen_from(self.folder, name))
        } else {
            content(self.read(name, false))
        }
    }

    /// What a file holds, as a template; `is_joined` leaves out the ends of its lines.
    fn read(&mut self, name: &str, is_joined: bool) -> Vec<u8> {
        let is_kept = |byte: &u8| !is_joined || !b"\r\n".contains(byte);
        let bytes = match self.input {
            Some(input) if name == "-" => return input.iter().copied().filter(is_kept).collect(),
            // A device may never end.
            _ => Path::new(name).is_file().then(|| fs::read(name).ok()).flatten(),
        };
        let Some(bytes) = bytes else {
            self.draft.drop("a file cannot be read, and is sent as empty", name);
            return Vec::new();
        };
        let mut template = Vec::new();
        bytes.into_iter().filter(is_kept).for_each(|byte| push(&mut template, byte));
        template
    }
}

/// The path by which a plan in `folder` finds a file that curl would find from here.
pub(super) fn seen_from(folder: &Path, name: &str) -> String {
    let is_here = folder.as_os_str().is_empty();
    let whole = std::path::absolute(name).ok().filter(|_| !is_here);
    whole.map_or(name.to_owned(), |whole| literal(&whole.to_string_lossy()))
}

/// Bytes have no holes, and so no escapes.
fn content(template: Vec<u8>) -> Content {
    String::from_utf8(template).map(Content::Text).unwrap_or_else(|error| {
        let bytes = error.as_bytes();
        let kept = (0..bytes.len()).filter(|at| !bytes[*at..].starts_with(b"$${"));
        Content::Bytes(kept.map(|at| bytes[at]).collect())
    })
}

/// A value of `-F`, between quotes or up to a `;`, and what follows it.
fn word(text: &str) -> (String, &str) {
    if let Some(quoted) = text.strip_prefix('"') {
        let (mut word, mut chars) = (String::new(), quoted.chars());
        while let Some(c) = chars.next() {
            match c {
                '"' => return (word, chars.as_str()),
                '\\' if chars.as_str().starts_with(['"', '\\']) => word.extend(chars.next()),
                c => word.push(c),
            }
        }
    }
    let (word, rest) = text.split_at(text.find(';').unwrap_or(text.len()));
    (word.trim().to_owned(), rest)
}
