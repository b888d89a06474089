//! Whether values are what the fields of a message take, said by the names that plans have for
//! them.

use hyperscale_core::plan::nearest;
use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};
use serde_json::Value;

/// Stands for what is filled in later, and may be anything.
pub(super) const HOLE: char = '\u{1}';

/// Messages of the protocol's own are written in other ways than by their fields.
const WELL_KNOWN: &str = "google.protobuf.";

/// Brings a message into the form that its fields take: a text field is given numbers as text.
///
/// # Errors
/// The first value that its field does not take, and a hint.
pub(super) fn message(
    value: &mut Value,
    of: &MessageDescriptor,
) -> Result<(), (String, Option<String>)> {
    if of.full_name().starts_with(WELL_KNOWN) || is_hole(value) {
        return Ok(());
    }
    let Value::Object(fields) = value else {
        return Err((format!("`{value}` is no message `{}`", of.full_name()), None));
    };
    for (name, value) in fields {
        let found = of.get_field_by_json_name(name).or_else(|| of.get_field_by_name(name));
        match found {
            Some(found) => field((name, value), &found)?,
            None if name.contains(HOLE) || name.starts_with('[') => {}
            None => return Err(unknown(name, of)),
        }
    }
    Ok(())
}

fn unknown(name: &str, of: &MessageDescriptor) -> (String, Option<String>) {
    let names: Vec<String> = of.fields().map(|field| field.name().to_owned()).collect();
    let nearest = nearest(name, names.iter().map(String::as_str));
    let known = || format!("there is `{}`", names.join("`, `"));
    let hint = nearest.map(|name| format!("did you mean `{name}`?"));
    let hint = hint.or_else(|| (!names.is_empty()).then(known));
    (format!("`{}` has no field `{name}`", of.full_name()), hint)
}

fn field(
    (name, value): (&str, &mut Value),
    of: &FieldDescriptor,
) -> Result<(), (String, Option<String>)> {
    if value.is_null() || is_hole(value) {
        return Ok(());
    }
    match (of.is_map(), of.is_list(), value) {
        (true, _, Value::Object(all)) => {
            let Kind::Message(entry) = of.kind() else { return Ok(()) };
            let of = entry.map_entry_value_field();
            all.values_mut().try_for_each(|value| one((name, value), &of))
        }
        (_, true, Value::Array(all)) => all.iter_mut().try_for_each(|value| one((name, value), of)),
        (true, _, value) => Err((format!("`{name}` takes an object, not `{value}`"), None)),
        (_, true, value) => Err((format!("`{name}` takes a list, not `{value}`"), None)),
        (false, false, value) => one((name, value), of),
    }
}

fn one(
    (name, value): (&str, &mut Value),
    of: &FieldDescriptor,
) -> Result<(), (String, Option<String>)> {
    let takes = match of.kind() {
        _ if is_hole(value) => return Ok(()),
        Kind::Message(message_of) => return message(value, &message_of),
        Kind::String => {
            if matches!(value, Value::Number(_) | Value::Bool(_)) {
                *value = Value::String(value.to_string());
            }
            value.is_string().then_some(()).ok_or("a text")
        }
        Kind::Bytes => value.is_string().then_some(()).ok_or("base64"),
        Kind::Bool => {
            if let Some(is) = value.as_str().and_then(|text| text.parse().ok()) {
                *value = Value::Bool(is);
            }
            value.is_boolean().then_some(()).ok_or("`true` or `false`")
        }
        Kind::Enum(names) => {
            let is_known = match &*value {
                Value::String(name) => names.get_value_by_name(name).is_some(),
                other => other.is_i64(),
            };
            if !is_known {
                let names: Vec<String> = names.values().map(|one| one.name().to_owned()).collect();
                let hint = format!("there is `{}`", names.join("`, `"));
                return Err((format!("`{name}` does not take `{value}`"), Some(hint)));
            }
            Ok(())
        }
        Kind::Double | Kind::Float => {
            let is_number = |text: &str| text.parse::<f64>().is_ok() || text == "Infinity";
            let is = value.is_number() || value.as_str().is_some_and(is_number);
            is.then_some(()).ok_or("a number")
        }
        Kind::Int32
        | Kind::Int64
        | Kind::Uint32
        | Kind::Uint64
        | Kind::Sint32
        | Kind::Sint64
        | Kind::Fixed32
        | Kind::Fixed64
        | Kind::Sfixed32
        | Kind::Sfixed64 => {
            let is_whole = |number: f64| number.fract() == 0.0;
            let number = value.as_f64().or_else(|| value.as_str()?.parse().ok());
            number.is_some_and(is_whole).then_some(()).ok_or("a whole number")
        }
    };
    takes.map_err(|what| (format!("`{name}` takes {what}, not `{value}`"), None))
}

fn is_hole(value: &Value) -> bool {
    value.as_str().is_some_and(|text| text.contains(HOLE))
}
