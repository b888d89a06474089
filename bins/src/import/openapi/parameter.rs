//! A parameter: its value, and how its style writes that into a path, a query or a header.

use super::references::References;
use super::sample::Sampler;
use crate::import::json::Json;
use crate::import::template::encoded;

#[derive(Clone, Copy)]
pub(super) struct Parameter<'a> {
    pub(super) references: &'a References,
    pub(super) raw: &'a Json,
}

impl<'a> Parameter<'a> {
    pub(super) fn name(self) -> &'a str {
        self.raw["name"].text()
    }

    /// `path`, `query`, `header` or `cookie`; in Swagger also `body` and `formData`.
    pub(super) fn place(self) -> &'a str {
        self.raw["in"].text()
    }

    /// Whether it is sent: it has to be, or its authors have shown how.
    pub(super) fn is_wanted(self) -> bool {
        self.raw["required"].is_true() || example(self.references, self.raw).is_some()
    }

    pub(super) fn value(self) -> Json {
        let media = self.raw["content"].members().first().map(|(_, media)| media);
        let value = described(self.references, media.unwrap_or(self.raw));
        if media.is_some() { Json::Text(value.plain()) } else { value }
    }

    /// What stands for `{name}` in a path.
    pub(super) fn in_path(self) -> String {
        let (name, explodes) = (encoded(self.name()), self.raw["explode"].is_true());
        let joined = |joint| self.joined(joint, &encoded);
        match self.raw["style"].text() {
            "label" => format!(".{}", joined(if explodes { "." } else { "," })),
            "matrix" if explodes => format!(";{}", written(&self.fields()).join(";")),
            "matrix" => format!(";{name}={}", joined(",")),
            _ => joined(","),
        }
    }

    pub(super) fn in_header(self) -> String {
        self.joined(",", &str::to_owned)
    }

    /// The `name=value`s of a query.
    pub(super) fn in_query(self) -> Vec<String> {
        match self.joint() {
            // A comma between values is no part of one, and so not encoded.
            Some(",") => vec![format!("{}={}", encoded(self.name()), self.joined(",", &encoded))],
            _ => written(&self.fields()),
        }
    }

    /// Names and values, as a form has them.
    pub(super) fn fields(self) -> Vec<(String, String)> {
        match self.joint() {
            Some(joint) => vec![(self.name().to_owned(), self.joined(joint, &str::to_owned))],
            None => exploded(self.name(), &self.value(), self.raw["style"].text() == "deepObject"),
        }
    }

    /// What stands between the values of a list, unless each is a field of its own.
    fn joint(self) -> Option<&'static str> {
        let is_swagger = self.raw["type"].given().is_some();
        let (style, explode) = (self.raw["style"].text(), &self.raw["explode"]);
        match if is_swagger { self.raw["collectionFormat"].text() } else { style } {
            _ if explode.is_true() => None,
            "ssv" | "spaceDelimited" => Some(" "),
            "pipes" | "pipeDelimited" => Some("|"),
            "tsv" => Some("\t"),
            "multi" | "deepObject" => None,
            _ => (is_swagger || explode.given().is_some()).then_some(","),
        }
    }

    fn joined(self, joint: &str, write: &dyn Fn(&str) -> String) -> String {
        let assigns = if self.raw["explode"].is_true() { "=" } else { joint };
        let all = match self.value() {
            Json::List(items) => items.iter().map(|item| write(&item.plain())).collect(),
            Json::Map(members) => members
                .iter()
                .map(|(name, of)| [write(name), write(&of.plain())].join(assigns))
                .collect(),
            value => vec![write(&value.plain())],
        };
        all.join(joint)
    }
}

/// The value for a parameter or a body: its example, or one for its schema. A parameter of Swagger
/// is its own schema.
pub(super) fn described(references: &References, of: &Json) -> Json {
    let made = || Sampler::of_request(references, of["schema"].given().unwrap_or(of));
    example(references, of).cloned().unwrap_or_else(made)
}

/// A field for each item of a list and each member of a map; `is_deep` calls those `name[member]`.
pub(super) fn exploded(name: &str, value: &Json, is_deep: bool) -> Vec<(String, String)> {
    match value {
        Json::List(items) => items.iter().map(|item| (name.to_owned(), item.plain())).collect(),
        Json::Map(members) => Vec::from_iter(members.iter().flat_map(|(member, value)| {
            let name = if is_deep { format!("{name}[{member}]") } else { member.clone() };
            exploded(&name, value, true)
        })),
        _ => vec![(name.to_owned(), value.plain())],
    }
}

/// Fields as a query has them.
pub(super) fn written(fields: &[(String, String)]) -> Vec<String> {
    fields.iter().map(|(name, value)| format!("{}={}", encoded(name), encoded(value))).collect()
}

fn example<'a>(references: &'a References, of: &'a Json) -> Option<&'a Json> {
    let named = of["examples"].members().iter().map(|(_, example)| references.resolved(example));
    let mut named =
        named.filter_map(|example| example["value"].given().or(example["dataValue"].given()));
    let example = of["example"].given().or(of["x-example"].given()).or_else(|| named.next());
    example.and_then(|example| references.resolved(example).given())
}
