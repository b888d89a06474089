//! Looks at descriptors before a pool is built of them. They come with a plan, from anybody who may
//! submit one, and the pool's builder has no bounds: it follows imports in circles, parses options
//! by recursion, and writes out the whole name of everything.

use prost_reflect::prost::Message as _;
use prost_reflect::prost_types::{DescriptorProto, FileDescriptorSet};
use prost_reflect::{DynamicMessage, ReflectMessage as _, Value};

/// In all files: the builder walks every path that they make.
const PUBLIC_IMPORTS_MAX: usize = 32;
const NAME_BYTES_MAX: usize = 200;
const DEPTH_MAX: usize = 16;

/// Refuses what no compiler of `.proto` files writes, or nobody needs.
pub(super) fn vet(descriptors: &[u8]) -> Result<(), String> {
    let set = FileDescriptorSet::decode(descriptors).map_err(|error| error.to_string())?;
    if set.file.iter().map(|file| file.public_dependency.len()).sum::<usize>() > PUBLIC_IMPORTS_MAX
    {
        return Err(format!("they have more than {PUBLIC_IMPORTS_MAX} of `import public`"));
    }
    for (place, file) in set.file.iter().enumerate() {
        let public = file.public_dependency.iter();
        let mut public = public.filter_map(|ix| file.dependency.get(usize::try_from(*ix).ok()?));
        let follows = |name: &&String| set.file[place..].iter().any(|of| of.name() == *name);
        if let Some(name) = public.find(follows) {
            return Err(format!("`{name}` has to come before `{}`, which imports it", file.name()));
        }
    }
    walk(&set.transcode_to_dynamic(), 0)?;
    set.file.iter().flat_map(|file| &file.message_type).try_for_each(vet_maps)
}

fn vet_maps(message: &DescriptorProto) -> Result<(), String> {
    let has = |number| message.field.iter().any(|field| field.number() == number);
    if message.options.as_ref().is_some_and(|of| of.map_entry()) && !(has(1) && has(2)) {
        return Err(format!("`{}` is an entry of a map without key or value", message.name()));
    }
    message.nested_type.iter().try_for_each(vet_maps)
}

fn walk(message: &DynamicMessage, depth: usize) -> Result<(), String> {
    if depth > DEPTH_MAX {
        return Err(format!("they are nested deeper than {DEPTH_MAX} levels"));
    }
    message.fields().try_for_each(|(field, value)| match (field.name(), value) {
        ("uninterpreted_option", _) => Err("they have options that were not compiled".to_owned()),
        ("name" | "package", Value::String(name)) if name.len() > NAME_BYTES_MAX => {
            Err(format!("a name has {} bytes, and may have {NAME_BYTES_MAX}", name.len()))
        }
        (_, Value::Message(inner)) => walk(inner, depth + 1),
        (_, Value::List(all)) => {
            all.iter().filter_map(Value::as_message).try_for_each(|inner| walk(inner, depth + 1))
        }
        _ => Ok(()),
    })
}

#[cfg(test)]
mod tests {
    use prost_reflect::prost_types::{
        FileDescriptorProto, FileOptions, MessageOptions, UninterpretedOption,
    };

    use super::*;

    #[test]
    fn what_would_end_the_process_is_refused() {
        let plain = FileDescriptorProto { name: Some("a".to_owned()), ..Default::default() };
        let vetted = |file| vet(&FileDescriptorSet { file: vec![file] }.encode_to_vec());
        assert_eq!(vetted(plain.clone()), Ok(()));
        let options = Some(MessageOptions { map_entry: Some(true), ..Default::default() });
        let message_type = vec![DescriptorProto { options, ..Default::default() }];
        let empty = FileDescriptorProto { message_type, ..plain.clone() };
        assert!(vetted(empty).unwrap_err().contains("without key or value"));
        let (mut circle, mut long, mut raw) = (plain.clone(), plain.clone(), plain);
        (circle.dependency, circle.public_dependency) = (vec!["a".to_owned()], vec![0]);
        long.package = Some("a".repeat(1000));
        let uninterpreted_option = vec![UninterpretedOption::default()];
        raw.options = Some(FileOptions { uninterpreted_option, ..Default::default() });
        for (file, why) in [(circle, "come before"), (long, "1000 bytes"), (raw, "not compiled")] {
            assert!(vetted(file).unwrap_err().contains(why), "{why}");
        }
    }
}
