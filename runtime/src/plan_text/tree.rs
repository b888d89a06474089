//! The text of a plan as a tree whose leaves keep their spelling: the one file that names the YAML
//! crate, its limits and its errors.
//!
//! What a spelling stands for is said in `scalar`, what a plan takes it for in `read`. Every limit
//! is checked before what exceeds it is kept, aliases included. Merge keys, a key given twice and
//! a tag outside of the core schema are errors here.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use granit_parser::{ErrorKind, Event, Marker, Parser, ScalarStyle, ScanError, Tag};

use super::error::{Position, Refusal};
use super::scalar::{self, Scalar};

/// The longest text that is read, in bytes: rows included, written as JSON.
pub const TEXT_BYTES_MAX: usize = 8 << 20;
/// The deepest nesting of maps and lists.
const DEPTH_MAX: usize = 32;
/// Values, keys and ends of a text; a row of a data source takes two and one per column.
const EVENTS_MAX: usize = 1_500_000;
/// Anchors of a text, and uses of them.
const ALIASES_MAX: usize = 64;
/// Events that anchors may hold, and that their uses may repeat.
const REPEATED_MAX: usize = 10_000;

/// A value, or a key, and where it stands.
#[derive(Clone, Debug)]
pub(super) struct Node<'a> {
    /// Where it begins; of what an alias repeats, where the alias stands.
    pub(super) at: Position,
    pub(super) value: Value<'a>,
}

#[derive(Clone, Debug)]
pub(super) enum Value<'a> {
    /// Without quotes: what it stands for is up to the core schema.
    Plain(Cow<'a, str>),
    /// In quotes or as a block: text, whatever it looks like.
    Text(Cow<'a, str>),
    List(Vec<Node<'a>>),
    Map(Vec<(Node<'a>, Node<'a>)>),
}

/// The tree of a text of one document; an empty text is an empty value.
///
/// # Errors
/// The first thing that is no YAML, that exceeds a limit, or that plans do not accept.
pub(super) fn read(text: &str) -> Result<Node<'_>, Refusal> {
    let options = granit_parser::options! {
        emit_comments: false,
        flow_nesting_limit: DEPTH_MAX,
    };
    let mut tree = Tree::default();
    for parsed in Parser::new_from_str_with_options(text, options) {
        let (event, span) = parsed.map_err(|error| unreadable(&error, text))?;
        tree.on_event(event, position(&span.start))?;
    }
    let nothing =
        || Node { at: Position { line: 1, column: 1 }, value: Value::Plain(Cow::Borrowed("")) };
    Ok(tree.root.unwrap_or_else(nothing))
}

fn unreadable(error: &ScanError, text: &str) -> Refusal {
    let message = match error.kind() {
        ErrorKind::RecursionLimitExceeded => too_deep(),
        kind => kind.to_string(),
    };
    let at = position(error.marker());
    let mut lines = (1..).zip(text.lines()).skip_while(|(line, _)| *line < at.line).take(2);
    // The parser finds a tab as it looks for the end of the value in the line before.
    let is_tabbed = |(_, line): &(u64, &str)| line.trim_start_matches(' ').starts_with('\t');
    if let Some((line, _)) = lines.clone().find(is_tabbed).filter(|_| message.contains("tab")) {
        return Refusal::at(Position { line, column: 1 }, "a tab indents").with_hint("use spaces");
    }
    let line = lines.next().map_or("", |(_, line)| line);
    let hint = match message.as_str() {
        _ if line.split_once("${").is_some_and(|(before, _)| before.contains(['{', '['])) => {
            "within `{..}` and `[..]` a value with `${..}` needs quotes"
        }
        said if said.starts_with("simple key") => "write `name: value`, with a space",
        said if said.starts_with("mapping values") => {
            "indent it as its neighbours, or quote a value that has `: ` in it"
        }
        _ => return Refusal::at(at, message),
    };
    Refusal::at(at, message).with_hint(hint)
}

fn too_deep() -> String {
    format!("nested deeper than {DEPTH_MAX} levels")
}

const TOO_MANY_ALIASES: &str = "anchors repeat too much";

fn position(marker: &Marker) -> Position {
    Position { line: marker.line() as u64, column: marker.col() as u64 + 1 }
}

/// A tree under construction.
#[derive(Default)]
struct Tree<'a> {
    root: Option<Node<'a>>,
    has_document: bool,
    open: Vec<Open<'a>>,
    events: usize,
    anchors: BTreeMap<usize, Anchored<'a>>,
    /// Events that anchors hold, uses of anchors, and events that those repeated.
    anchored: usize,
    uses: usize,
    repeated: usize,
}

/// A list or a map whose end has not come.
struct Open<'a> {
    at: Position,
    anchor: usize,
    /// Events before it.
    before: usize,
    /// Levels of lists and maps below it.
    below: usize,
    /// Of a map: keys and values in turn.
    items: Vec<Node<'a>>,
    is_map: bool,
}

/// What an anchor stands for.
struct Anchored<'a> {
    node: Node<'a>,
    events: usize,
    levels: usize,
}

impl<'a> Tree<'a> {
    fn on_event(&mut self, event: Event<'a>, at: Position) -> Result<(), Refusal> {
        self.count(1, at)?;
        match event {
            Event::DocumentStart(..) if self.has_document => {
                return Err(Refusal::at(at, "a second document begins"));
            }
            Event::DocumentStart(..) => self.has_document = true,
            Event::Scalar(text, style, anchor, tag) => {
                let node = Node { at, value: leaf(text, style, tag.as_deref(), at)? };
                self.on_node(node, Extent { anchor, events: 1, levels: 0 })?;
            }
            Event::SequenceStart(_, anchor, _) => self.on_start(at, anchor, false)?,
            Event::MappingStart(_, anchor, _) => self.on_start(at, anchor, true)?,
            Event::SequenceEnd | Event::MappingEnd => self.on_end()?,
            Event::Alias(anchor) => self.on_alias(anchor, at)?,
            _ => {}
        }
        Ok(())
    }

    fn count(&mut self, events: usize, at: Position) -> Result<(), Refusal> {
        self.events += events;
        refuse_if(self.events > EVENTS_MAX, at, "the text holds too much")
    }

    fn on_start(&mut self, at: Position, anchor: usize, is_map: bool) -> Result<(), Refusal> {
        refuse_if(self.open.len() == DEPTH_MAX, at, too_deep())?;
        let before = self.events - 1;
        self.open.push(Open { at, anchor, before, below: 0, items: Vec::new(), is_map });
        Ok(())
    }

    fn on_end(&mut self) -> Result<(), Refusal> {
        let Some(ended) = self.open.pop() else { return Ok(()) };
        let Open { at, anchor, before, below, items, is_map } = ended;
        let value = if is_map { Value::Map(entries(items)?) } else { Value::List(items) };
        let extent = Extent { anchor, events: self.events - before, levels: below + 1 };
        self.on_node(Node { at, value }, extent)
    }

    fn on_alias(&mut self, anchor: usize, at: Position) -> Result<(), Refusal> {
        let Some(Anchored { node, events, levels }) = self.anchors.get(&anchor) else {
            return Err(Refusal::at(at, "an anchor holds itself"));
        };
        let (events, levels) = (*events, *levels);
        self.uses += 1;
        self.repeated += events;
        let too_many = self.uses > ALIASES_MAX || self.repeated > REPEATED_MAX;
        refuse_if(too_many, at, TOO_MANY_ALIASES)?;
        refuse_if(self.open.len() + levels > DEPTH_MAX, at, too_deep())?;
        let node = Node { at, value: node.value.clone() };
        // The alias itself was counted.
        self.count(events - 1, at)?;
        self.on_node(node, Extent { anchor: 0, events, levels })
    }

    /// A node is whole: it goes to the list or map around it.
    fn on_node(&mut self, node: Node<'a>, extent: Extent) -> Result<(), Refusal> {
        let Extent { anchor, events, levels } = extent;
        if anchor != 0 {
            self.anchored += events;
            let too_many = self.anchors.len() == ALIASES_MAX || self.anchored > REPEATED_MAX;
            refuse_if(too_many, node.at, TOO_MANY_ALIASES)?;
            self.anchors.insert(anchor, Anchored { node: node.clone(), events, levels });
        }
        match self.open.last_mut() {
            Some(around) => {
                around.below = around.below.max(levels);
                around.items.push(node);
            }
            None => self.root = Some(node),
        }
        Ok(())
    }
}

/// How much a node holds, itself included.
struct Extent {
    /// 0 without one.
    anchor: usize,
    events: usize,
    levels: usize,
}

fn refuse_if(wrong: bool, at: Position, message: impl Into<String>) -> Result<(), Refusal> {
    if wrong { Err(Refusal::at(at, message)) } else { Ok(()) }
}

/// A scalar; a tag of the core schema must fit what is written.
fn leaf<'a>(
    text: Cow<'a, str>,
    style: ScalarStyle,
    tag: Option<&Tag>,
    at: Position,
) -> Result<Value<'a>, Refusal> {
    let Some(tag) = tag else {
        let is_plain = style == ScalarStyle::Plain;
        return Ok(if is_plain { Value::Plain(text) } else { Value::Text(text) });
    };
    let fits = match (tag.core_suffix(), scalar::resolve(&text)) {
        (Some("str"), _) => return Ok(Value::Text(text)),
        (None, _) if tag.original() == "!" => return Ok(Value::Text(text)),
        (Some("null"), Scalar::Null) | (Some("bool"), Scalar::Bool(_)) => true,
        (Some("int" | "float"), Scalar::Number(_)) => true,
        (Some("float"), Scalar::Beyond(_)) => true,
        _ => false,
    };
    let message = || format!("`{text}` is no value of the tag `{}`", tag.original());
    if fits { Ok(Value::Plain(text)) } else { Err(Refusal::at(at, message())) }
}

/// Keys with their values; a key is one value and is given once.
fn entries(items: Vec<Node<'_>>) -> Result<Vec<(Node<'_>, Node<'_>)>, Refusal> {
    let mut entries = Vec::with_capacity(items.len() / 2);
    let mut items = items.into_iter();
    while let (Some(key), Some(value)) = (items.next(), items.next()) {
        if matches!(&key.value, Value::Plain(name) if name == "<<") {
            return Err(Refusal::at(key.at, "merge keys are not accepted"));
        }
        entries.push((key, value));
    }
    let mut seen = BTreeSet::new();
    for (key, _) in &entries {
        let (Value::Plain(name) | Value::Text(name)) = &key.value else {
            return Err(Refusal::at(key.at, "expected a single value"));
        };
        refuse_if(!seen.insert(name.as_ref()), key.at, format!("`{name}` is given twice"))?;
    }
    Ok(entries)
}
