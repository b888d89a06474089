//! A value that fits a schema: its example, or one that is made up within its bounds, and always
//! the same. Of alternatives the first is taken; `not` and conditions are not looked at.

use super::pattern;
use super::references::References;
use crate::import::json::Json;

/// Below so many levels only what is required is made, and below the second nothing.
const OPTIONAL_LEVELS: usize = 3;
const LEVELS_MAX: usize = 16;
/// Schemas that are looked at for one value: those that name each other make trees without end.
const VISITS_MAX: usize = 5000;
/// Items of a list and characters of a text, whatever least number a schema asks for.
const LENGTH_MAX: f64 = 256.0;

const FORMATS: [(&str, &str); 14] = [
    ("date", "2025-01-31"),
    ("date-time", "2025-01-31T12:00:00Z"),
    ("time", "12:00:00Z"),
    ("duration", "PT1H"),
    ("email", "user@example.com"),
    ("hostname", "example.com"),
    ("ipv4", "192.0.2.1"),
    ("ipv6", "2001:db8::1"),
    ("uri", "https://example.com/"),
    ("url", "https://example.com/"),
    ("uuid", "00000000-0000-4000-8000-000000000001"),
    ("byte", "c3RyaW5n"),
    ("int64", "1"),
    ("decimal", "1.0"),
];

/// All that is said of one value, by a schema and by those that it names, each before its own.
pub(super) struct Schema<'a>(Vec<&'a Json>);

impl<'a> Schema<'a> {
    pub(super) fn new(references: &'a References, schemas: &[&'a Json]) -> Self {
        let (mut parts, mut next) = (schemas.to_vec(), 0);
        while let Some(part) = parts.get(next).copied() {
            let is_something = |of: &&Json| of["type"].text() != "null";
            let chosen = ["oneOf", "anyOf"].map(|of| part[of].items().iter().find(is_something));
            let named = references.target(part).into_iter().chain(part["allOf"].items());
            next += 1;
            let mut at = next;
            for more in named.chain(chosen.into_iter().flatten()) {
                if !parts.iter().any(|known| std::ptr::eq(*known, more)) {
                    parts.insert(at, more);
                    at += 1;
                }
            }
        }
        Self(parts)
    }

    /// The nearest value of a keyword.
    pub(super) fn said(&self, keyword: &str) -> &'a Json {
        self.0.iter().find_map(|part| part[keyword].given()).unwrap_or(&Json::Null)
    }

    /// The names of its properties, each with the schemas that speak of it.
    pub(super) fn properties(&self) -> Vec<(&'a str, Vec<&'a Json>)> {
        let mut all: Vec<(&str, Vec<&Json>)> = Vec::new();
        for (name, schema) in self.0.iter().flat_map(|part| part["properties"].members()) {
            match all.iter_mut().find(|(known, _)| known == name) {
                Some((_, schemas)) => schemas.push(schema),
                None => all.push((name, vec![schema])),
            }
        }
        all
    }

    /// Whether it is the content of a file.
    pub(super) fn is_file(&self) -> bool {
        self.said("format").text() == "binary"
            || self.said("type").text() == "file"
            || self.said("contentMediaType").given().is_some()
    }

    /// What the first `$ref` to it calls it.
    pub(super) fn name(&self) -> Option<&'a str> {
        self.said("$ref").text().rsplit_once('/').map(|(_, name)| name)
    }

    fn kind(&self) -> &'a str {
        let kind = self.said("type");
        let mut kinds = kind.items().iter().chain([kind]).map(Json::text);
        let has = |keywords: &[&str]| keywords.iter().any(|of| self.said(of).given().is_some());
        match kinds.find(|kind| !matches!(*kind, "" | "null")) {
            Some(kind) => kind,
            None if has(&["properties", "additionalProperties"]) => "object",
            None if has(&["items", "prefixItems"]) => "array",
            None if has(&["minimum", "maximum"]) => "number",
            None => kind.text(),
        }
    }

    /// The value that its authors have written for it, and not for one of its parts.
    fn example(&self) -> Option<&'a Json> {
        let is_composed =
            |part: &&Json| part["allOf"].items().len() > 1 || part["properties"].given().is_some();
        let whole = self.0.iter().position(is_composed).filter(|_| self.kind() == "object");
        let whole = Self(self.0[..whole.map_or(self.0.len(), |at| at + 1)].to_vec());
        let first = |keyword| whole.said(keyword).items().first();
        let one = |keyword| whole.said(keyword).given();
        one("const").or(one("example")).or(first("examples")).or(one("default")).or(first("enum"))
    }

    fn length(&self, keyword: &str) -> Option<usize> {
        self.said(keyword).number().map(|length| length.min(LENGTH_MAX) as usize)
    }

    fn text(&self) -> String {
        let (least, most) = (self.length("minLength").unwrap_or(0), self.length("maxLength"));
        let format = FORMATS.iter().find(|(name, _)| *name == self.said("format").text());
        let pattern = self.said("pattern").given();
        let matching = || pattern::matching(pattern?.text(), least.max(1));
        format.map(|(_, text)| (*text).to_owned()).or_else(matching).unwrap_or_else(|| {
            "string".chars().cycle().take(least.max(6).min(most.unwrap_or(usize::MAX))).collect()
        })
    }

    /// 1, or the nearest that its bounds allow.
    fn number(&self, is_whole: bool) -> f64 {
        // A bound that is excluded is a flag beside it up to OpenAPI 3.0, and a number from 3.1 on.
        let bound = |plain, excluded| match self.said(excluded).number() {
            Some(bound) => (Some(bound), true),
            None => (self.said(plain).number(), self.said(excluded).is_true()),
        };
        let (least, is_above) = bound("minimum", "exclusiveMinimum");
        let (most, is_below) = bound("maximum", "exclusiveMaximum");
        let (least, most) = (least.unwrap_or(f64::MIN), most.unwrap_or(f64::MAX));
        let step = self.said("multipleOf").number().filter(|step| *step > 0.0);
        let (unit, middle) = (step.unwrap_or(1.0), least.midpoint(most));
        let [one, low, high] = [(1.0 / unit).ceil(), (least / unit).ceil(), (most / unit).floor()];
        let fits = |of: &f64| {
            (least < *of || least == *of && !is_above) && (*of < most || *of == most && !is_below)
        };
        let near = if least >= 1.0 { [low, low + 1.0] } else { [high, high - 1.0] };
        let found = [one].into_iter().chain(near).map(|count| count * unit).find(fits);
        found.unwrap_or(if is_whole { middle.round() } else { middle })
    }
}

/// Makes one value.
pub(super) struct Sampler<'a> {
    references: &'a References,
    /// `readOnly` for a request, `writeOnly` for a response.
    unwanted: &'static str,
    /// What describes the properties of the objects around the value that is being made.
    around: Vec<&'a Json>,
    visits: usize,
}

impl<'a> Sampler<'a> {
    pub(super) fn of_request(references: &'a References, schema: &'a Json) -> Json {
        Self::sample(references, schema, "readOnly")
    }

    pub(super) fn of_response(references: &'a References, schema: &'a Json) -> Json {
        Self::sample(references, schema, "writeOnly")
    }

    fn sample(references: &'a References, schema: &'a Json, unwanted: &'static str) -> Json {
        let mut sampler = Self { references, unwanted, around: Vec::new(), visits: 0 };
        sampler.value(&Schema::new(references, &[schema]), 0).unwrap_or_default()
    }

    /// `None` where a schema holds itself, or the value has grown too large.
    fn value(&mut self, schema: &Schema<'a>, level: usize) -> Option<Json> {
        self.visits += 1;
        if level > LEVELS_MAX || self.visits > VISITS_MAX {
            return None;
        }
        let kind = schema.kind();
        Some(match (schema.example(), kind) {
            // YAML reads `example: 12345` as a number, whatever the type says.
            (Some(Json::Number(digits)), "string") => digits.as_str().into(),
            (Some(example), _) => self.references.resolved(example).clone(),
            (None, "object") => return self.object(schema, level),
            (None, "array") => Json::List(self.items(schema, level)),
            (None, "integer" | "number") => {
                Json::Number(schema.number(kind == "integer").to_string())
            }
            (None, "boolean") => Json::Bool(true),
            (None, "null") => Json::Null,
            (None, _) => Json::Text(schema.text()),
        })
    }

    fn items(&mut self, schema: &Schema<'a>, level: usize) -> Vec<Json> {
        let mut schemas: Vec<_> = schema.said("prefixItems").items().iter().collect();
        let least = schema.length("minItems").unwrap_or(0).max(schemas.len()).max(1);
        schemas.resize(least.min(schema.length("maxItems").unwrap_or(least)), schema.said("items"));
        let references = self.references;
        schemas
            .iter()
            .map_while(|of| self.value(&Schema::new(references, &[of]), level + 1))
            .collect()
    }

    fn object(&mut self, schema: &Schema<'a>, level: usize) -> Option<Json> {
        let own = schema.said("properties");
        if own.given().is_some() && self.around.iter().any(|known| std::ptr::eq(*known, own)) {
            return None;
        }
        self.around.push(own);
        let required: Vec<_> =
            schema.0.iter().flat_map(|of| of["required"].items()).map(Json::text).collect();
        let mut properties = schema.properties();
        for name in required.iter().filter(|name| !name.is_empty()) {
            if properties.iter().all(|(known, _)| known != name) {
                properties.push((name, vec![schema.said("additionalProperties")]));
            }
        }
        // What is optional must not use up the visits that what is required needs.
        let mut members = vec![None; properties.len()];
        for is_required in [true, false] {
            for (at, (name, schemas)) in properties.iter().enumerate() {
                let has_room =
                    self.around.len() <= OPTIONAL_LEVELS && self.visits < VISITS_MAX / 20;
                if required.contains(name) != is_required || !is_required && !has_room {
                    continue;
                }
                let property = Schema::new(self.references, schemas);
                if property.said(self.unwanted).is_true() {
                    continue;
                }
                let value = variant(schema, name).or_else(|| self.value(&property, level + 1));
                let value = value.or(is_required.then_some(Json::Null));
                members[at] = value.map(|value| ((*name).to_owned(), value));
            }
        }
        self.around.pop();
        Some(Json::Map(members.into_iter().flatten().collect()))
    }
}

/// The value of the property that says which alternative an object is.
fn variant(schema: &Schema<'_>, property: &str) -> Option<Json> {
    let discriminator = schema.said("discriminator");
    if ![discriminator["propertyName"].text(), discriminator.text()].contains(&property) {
        return None;
    }
    let chosen = ["oneOf", "anyOf"].iter().find_map(|of| schema.said(of).items().first());
    let name =
        chosen.map_or(schema.name(), |of| of["$ref"].text().rsplit_once('/').map(|of| of.1))?;
    let mut mapping = discriminator["mapping"].members().iter();
    let mapped = mapping.find(|(_, to)| to.text().rsplit('/').next() == Some(name));
    // Without a mapping the property's own values know better than the name of its schema.
    let has_values = |(known, schemas): &(&str, Vec<&Json>)| {
        *known == property
            && schemas.iter().any(|of| of["enum"].given().or(of["const"].given()).is_some())
    };
    let name = (!schema.properties().iter().any(has_values)).then_some(name);
    mapped.map(|(value, _)| value.as_str()).or(name).map(Json::from)
}
