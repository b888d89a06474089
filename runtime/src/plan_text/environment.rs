//! `${env.NAME}` and `${env.NAME:-otherwise}` in any value of a plan.
//!
//! Filled in where the plan is read, before anything else looks at it: what is submitted says what
//! was meant. A value comes from the command line, else from the plan's own `env`, else from the
//! process; only one that stands in the plan may have holes itself. `$${` is left alone.

use std::borrow::Cow;
use std::cell::Cell;
use std::collections::BTreeMap;

use hyperscale_core::plan::nearest;

use super::error::Refusal;
use super::tree::{Node, TEXT_BYTES_MAX, Value};

/// Where names get their values.
#[derive(Clone, Debug, Default)]
pub struct Environment {
    /// What was said for this run.
    pub given: BTreeMap<String, String>,
    /// Variables of this process count, too.
    pub of_process: bool,
}

const OPENING: &str = "${env.";

impl Environment {
    /// What was said and has no place in a plan, in words: mistyped, it leaves a default in force.
    pub(super) fn unused(&self, text: &str) -> Vec<String> {
        let holes = text.split(OPENING).skip(1);
        let used: Vec<_> =
            holes.filter_map(|of| Some(of.split(['}', ':']).next()?.trim())).collect();
        let told = self.given.keys().filter(|name| !used.contains(&name.as_str())).map(|name| {
            let near =
                nearest(name, used.iter().copied()).map(|of| format!("; did you mean `{of}`?"));
            format!("`-e {name}` changes nothing: no `${{env.{name}}}`{}", near.unwrap_or_default())
        });
        told.collect()
    }
}

/// Fills in every value of a plan.
///
/// # Errors
/// The first name without a value, or that all values together are too long.
pub(super) fn fill(root: &mut Node<'_>, environment: &Environment) -> Result<(), Refusal> {
    let mut defaults = BTreeMap::new();
    if let Value::Map(entries) = &root.value {
        let own = entries.iter().find(|(key, _)| text(key) == Some("env"));
        if let Some((_, Node { value: Value::Map(entries), .. })) = own {
            let named = entries.iter().filter_map(|(key, value)| text(key).zip(text(value)));
            defaults.extend(named.map(|(name, value)| (name.to_owned(), value.to_owned())));
        }
    }
    let literal = |value: String| value.replace("${", "$${");
    let find = |name: &str| {
        let of_process = || std::env::var(name).ok().filter(|_| environment.of_process);
        let given = environment.given.get(name).cloned().map(literal);
        given.or_else(|| defaults.get(name).cloned()).or_else(|| of_process().map(literal))
    };
    let put = Cell::new(0);
    let find = |name: &str| {
        // A long value in many holes would else make more than a gate has memory.
        let value = if put.get() > TEXT_BYTES_MAX { Some(String::new()) } else { find(name) };
        value.inspect(|value| put.set(put.get() + value.len()))
    };
    each(root, &find)?;
    if put.get() > TEXT_BYTES_MAX {
        let message = format!("values of `env` come to more than {TEXT_BYTES_MAX} bytes");
        return Err(Refusal::at(root.at, message));
    }
    Ok(())
}

fn text<'a>(node: &'a Node<'_>) -> Option<&'a str> {
    match &node.value {
        Value::Plain(text) | Value::Text(text) => Some(text),
        Value::List(_) | Value::Map(_) => None,
    }
}

fn each(node: &mut Node<'_>, find: &impl Fn(&str) -> Option<String>) -> Result<(), Refusal> {
    let at = node.at;
    match &mut node.value {
        Value::List(items) => items.iter_mut().try_for_each(|item| each(item, find)),
        Value::Map(entries) => entries.iter_mut().try_for_each(|(_, value)| each(value, find)),
        Value::Plain(text) | Value::Text(text) => {
            if text.contains(OPENING) {
                let filled = filled(text, find).map_err(|name| {
                    let refusal = Refusal::at(at, format!("`{name}` has no value"));
                    refusal.with_hint(format!(
                        "give it one with `-e {name}=VALUE`, or write `${{env.{name}:-VALUE}}`"
                    ))
                })?;
                *text = Cow::Owned(filled);
            }
            Ok(())
        }
    }
}

/// The text with its values, or the first name that has none.
fn filled(text: &str, find: &impl Fn(&str) -> Option<String>) -> Result<String, String> {
    let (mut out, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once(OPENING) {
        out.push_str(before);
        let Some((hole, tail)) = after.split_once('}').filter(|_| !before.ends_with('$')) else {
            out.push_str(OPENING);
            rest = after;
            continue;
        };
        let (name, otherwise) = match hole.split_once(":-") {
            Some((name, otherwise)) => (name, Some(otherwise)),
            None => (hole, None),
        };
        let name = name.trim();
        let value = find(name).or_else(|| otherwise.map(str::to_owned));
        out.push_str(&value.ok_or_else(|| name.to_owned())?);
        rest = tail;
    }
    Ok(out + rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_nothing_reads_is_told() {
        let given = ["BASEURL", "N"].map(|name| (name.to_owned(), String::new())).into();
        let told = Environment { given, of_process: false }.unused("${env.BASE_URL:-a} ${env.N}");
        assert!(matches!(&told[..], [one] if one.ends_with("mean `BASE_URL`?")), "{told:?}");
    }

    #[test]
    fn a_long_value_in_many_holes_is_refused_before_it_is_made() {
        let text =
            format!("env: {{A: {}}}\nname: '{}'", "a".repeat(1 << 20), "${env.A}".repeat(1 << 16));
        let error = crate::plan_text::parse_and_check(&text, "plan").unwrap_err();
        assert!(error.message.contains("values of `env`"), "{}", error.message);
    }

    #[test]
    fn names_are_filled_in_and_escaped_ones_are_not() {
        let find = |name: &str| (name == "HOST").then(|| "shop".to_owned());
        let cases = [
            ("http://${env.HOST}:80/", Ok("http://shop:80/")),
            ("${env.PORT:-80}${env.HOST}", Ok("80shop")),
            ("$${env.HOST}", Ok("$${env.HOST}")),
            ("${env.HOST", Ok("${env.HOST")),
            ("${ env.HOST }", Ok("${ env.HOST }")),
            ("a${env.PORT}", Err("PORT")),
        ];
        for (text, expected) in cases {
            let filled = filled(text, &find);
            assert_eq!(filled.as_deref().map_err(String::as_str), expected, "{text}");
        }
    }
}
