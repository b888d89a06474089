//! A document with the files that its `$ref`s name. Only files below its own folder or the current
//! one are read, since what they hold may end up in a request; nothing is fetched.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use percent_encoding::percent_decode_str;

use crate::import::json::Json;
use crate::import::yaml;

/// References that may lead to each other before a value comes.
const HOPS_MAX: usize = 32;

pub(super) struct References {
    /// The document, then other files. Each `$ref` in them that leads to one begins with its place
    /// in this list: `2#/Pet`.
    files: Vec<(PathBuf, Json)>,
    /// Those that were asked for in vain.
    missed: RefCell<BTreeSet<String>>,
}

impl References {
    /// `path` is where the document was read.
    pub(super) fn new(root: Json, path: &Path) -> Self {
        let here = std::env::current_dir().and_then(fs::canonicalize).unwrap_or_default();
        let path = fs::canonicalize(path).unwrap_or_else(|_| here.join("-"));
        let allowed = [path.parent().unwrap_or(&here).to_owned(), here];
        let mut files = vec![(path, root)];
        let mut at = 0;
        while at < files.len() {
            let (own, mut json) = (files[at].0.clone(), std::mem::take(&mut files[at].1));
            each_reference(&mut json, &mut |reference| {
                let (file, pointer) = reference.split_once('#').unwrap_or((reference, ""));
                let path = own.with_file_name(&*percent_decode_str(file).decode_utf8_lossy());
                let place =
                    if file.is_empty() { Some(at) } else { load(&mut files, &path, &allowed) };
                if let Some(place) = place {
                    *reference = format!("{place}#{pointer}");
                }
            });
            files[at].1 = json;
            at += 1;
        }
        Self { files, missed: RefCell::default() }
    }

    pub(super) fn root(&self) -> &Json {
        &self.files[0].1
    }

    /// What a value stands for; `Null` if its references lead nowhere.
    pub(super) fn resolved<'a>(&'a self, mut value: &'a Json) -> &'a Json {
        for _ in 0..HOPS_MAX {
            match self.target(value) {
                Some(target) => value = target,
                None => return value,
            }
        }
        &Json::Null
    }

    /// What the `$ref` of a value names, if it has one.
    pub(super) fn target(&self, value: &Json) -> Option<&Json> {
        let Json::Text(reference) = &value["$ref"] else { return None };
        let file = reference.split_once('#').and_then(|(place, pointer)| {
            Some((self.files.get(place.parse::<usize>().ok()?)?, pointer))
        });
        let found = file.and_then(|((_, json), pointer)| find(json, pointer));
        if found.is_none() {
            let written = file.map_or(reference.clone(), |((path, _), pointer)| {
                let name = path.file_name().filter(|_| *path != self.files[0].0);
                format!("{}#{pointer}", name.unwrap_or_default().display())
            });
            self.missed.borrow_mut().insert(written);
        }
        Some(found.unwrap_or(&Json::Null))
    }

    /// The references that were needed and lead nowhere.
    pub(super) fn missed(&self) -> BTreeSet<String> {
        self.missed.take()
    }
}

/// The place of a file among those that are read.
fn load(files: &mut Vec<(PathBuf, Json)>, path: &Path, allowed: &[PathBuf]) -> Option<usize> {
    let path = fs::canonicalize(path).ok().filter(|path| path.is_file())?;
    if let Some(place) = files.iter().position(|(known, _)| *known == path) {
        return Some(place);
    }
    // Hidden files and folders are where a home has its credentials.
    let is_open = |below: &Path| below.iter().all(|part| !part.to_string_lossy().starts_with('.'));
    allowed.iter().find(|folder| path.strip_prefix(folder).is_ok_and(is_open))?;
    let json = yaml::parse(&crate::import::read(&path).ok()?).ok()?;
    files.push((path, json));
    Some(files.len() - 1)
}

fn each_reference(json: &mut Json, look: &mut dyn FnMut(&mut String)) {
    match json {
        Json::List(items) => items.iter_mut().for_each(|item| each_reference(item, look)),
        Json::Map(members) => members.iter_mut().for_each(|(name, member)| match member {
            Json::Text(reference) if name == "$ref" => look(reference),
            _ => each_reference(member, look),
        }),
        _ => {}
    }
}

/// RFC 6901, as the fragment of an address has it.
fn find<'a>(json: &'a Json, pointer: &str) -> Option<&'a Json> {
    let pointer = percent_decode_str(pointer).decode_utf8_lossy();
    let mut keys = pointer.split('/');
    keys.next().filter(|anchor| anchor.is_empty())?;
    keys.try_fold(json, |json, key| match json {
        Json::List(items) => items.get(key.parse::<usize>().ok()?),
        _ => json[key.replace("~1", "/").replace("~0", "~").as_str()].given(),
    })
}
