//! What describes methods of gRPC: the files that a plan names, put into it, and whether its calls
//! fit them.
//!
//! A `.proto` file is compiled; any other is a `FileDescriptorSet`, as `protoc -o` writes it.
//! `reflect`, or an address, asks a server. Only what the plan calls travels with it.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use data_encoding::BASE64;
use hyperscale_core::limits::DESCRIPTORS_BYTES_MAX;
use hyperscale_core::plan::raw::{RawMap, RawPlan, RawStep};
use hyperscale_core::plan::{PathPart, Piece, Plan, PlanError, RequestStep, check, judge_calls};
use protox::Compiler;
use protox::prost::Message as _;
use protox::prost_reflect::{DescriptorPool, FileDescriptor};

use crate::load::grpc::{Methods, reflection};

/// Asks the plan's own target.
const REFLECT: &str = "reflect";

/// Stands for what is not known yet, so that the rest of a plan can be checked.
const UNKNOWN: &str = "CgA=";

/// More bytes are not read of a file.
const FILE_BYTES_MAX: u64 = 64 << 20;

/// Replaces the names of files, found relative to `folder`, by what they describe.
pub(super) fn inline(raw: &mut RawPlan, folder: &Path) -> Result<(), PlanError> {
    let Some(names) = raw.proto.take() else { return Ok(()) };
    let is_asked = |name: &&String| *name == REFLECT || name.contains("://");
    let (servers, files): (Vec<_>, Vec<_>) = names.0.iter().partition(is_asked);
    let (sources, sets): (Vec<_>, Vec<_>) =
        files.into_iter().partition(|name| name.ends_with(".proto"));
    let mut pool = DescriptorPool::new();
    let services = services(raw);
    for name in servers {
        let plan = check(&RawPlan { descriptors: Some(UNKNOWN.to_owned()), ..raw.clone() })?;
        let url = if name == REFLECT { &plan.base_url } else { name };
        let refused = |why| {
            let error = wrong("proto", format!("{url} does not say what it has: {why}"));
            error.with_hint("name a `.proto` file; it is asked without what `setup` captures")
        };
        let files = reflection::ask(url, &plan, &services).map_err(refused)?;
        pool.add_file_descriptor_protos(files).map_err(|error| refused(error.to_string()))?;
    }
    for name in sets {
        let path = folder.join(name);
        let refused = |why: &dyn std::fmt::Display| {
            wrong("proto", format!("cannot read `{}`: {why}", path.display()))
        };
        let size = fs::metadata(&path).map_err(|error| refused(&error))?.len();
        if size > FILE_BYTES_MAX {
            return Err(refused(&format_args!("it has more than {FILE_BYTES_MAX} bytes")));
        }
        let bytes = fs::read(&path).map_err(|error| refused(&error))?;
        pool.decode_file_descriptor_set(&bytes[..]).map_err(|error| {
            refused(&format_args!("it is neither a `.proto` nor a descriptor set: {error}"))
        })?;
    }
    if !sources.is_empty() {
        let paths: Vec<_> = sources.iter().map(|name| folder.join(name)).collect();
        for path in &paths {
            let refused = |error| format!("cannot read `{}`: {error}", path.display());
            fs::metadata(path).map_err(|error| wrong("proto", refused(error)))?;
        }
        let compiled = compile(&paths, folder).map_err(|why| wrong("proto", why))?;
        let added = pool.add_file_descriptor_set(compiled.file_descriptor_set());
        added.map_err(|error| wrong("proto", error.to_string()))?;
    }
    let bytes = called(&services, &pool);
    if bytes.len() > DESCRIPTORS_BYTES_MAX {
        let why = format!(
            "what describes the plan's calls has {} bytes, at most {DESCRIPTORS_BYTES_MAX} fit",
            bytes.len()
        );
        return Err(wrong("proto", why));
    }
    raw.descriptors = Some(BASE64.encode(&bytes));
    Ok(())
}

/// Whether the calls of a plan fit what describes them.
pub(super) fn judge(plan: &Plan) -> Result<(), PlanError> {
    let methods = Methods::new(&plan.http.descriptors).map_err(|why| wrong("descriptors", why))?;
    judge_calls(plan, |step| call(step, &methods))
}

fn call(step: &RequestStep, methods: &Methods) -> Result<(), PlanError> {
    let Some(Piece::Text(path)) = step.target.0.first() else { return Ok(()) };
    let method = methods
        .find(path)
        .map_err(|unknown| PlanError { hint: unknown.hint, ..wrong("grpc", unknown.message) })?;
    let Some(body) = &step.body else { return Ok(()) };
    let pieces = body.text.0.iter().map(|piece| str::from_utf8(piece.written()?).ok());
    method.check(pieces).map_err(|(message, hint)| PlanError { hint, ..wrong("json", message) })
}

fn wrong(key: &str, message: String) -> PlanError {
    PlanError { path: vec![PathPart::Key(key.to_owned())], message, hint: None }
}

/// Compiles files whose imports are relative to their own folder or to one above it, up to the
/// plan's.
fn compile(paths: &[PathBuf], folder: &Path) -> Result<Compiler, String> {
    let mut roots: Vec<&Path> = Vec::new();
    for path in paths {
        let within = path.ancestors().skip(1).take_while(|root| root.starts_with(folder));
        let own = path.parent().into_iter();
        for root in own.chain(within) {
            if !roots.contains(&root) {
                roots.push(root);
            }
        }
    }
    let compiled = |roots: &[&Path]| {
        let roots = roots
            .iter()
            .map(|root| if root.as_os_str().is_empty() { Path::new(".") } else { root });
        let mut compiler = Compiler::new(roots)?;
        compiler.include_imports(true).include_source_info(false);
        paths.iter().try_for_each(|path| compiler.open_file(path).map(drop))?;
        Ok(compiler)
    };
    let mut said = None;
    for roots in roots.chunks(1).chain([&roots[..]]) {
        match compiled(roots) {
            Ok(compiler) => return Ok(compiler),
            Err(error) => said = said.or(Some(explained(&error))),
        }
    }
    Err(said.unwrap_or_default())
}

/// With the line, where there is one.
fn explained(error: &protox::Error) -> String {
    format!("{error:?}")
}

/// The services that a plan calls.
fn services(raw: &RawPlan) -> BTreeSet<String> {
    let mut services = BTreeSet::new();
    let workflows = raw.workflows.iter().flat_map(RawMap::iter).map(|(_, workflow)| workflow);
    let lists = workflows.flat_map(|one| [&one.on_start, &one.flow, &one.on_stop]);
    let lists = lists.chain([&raw.setup, &raw.teardown]).flatten();
    lists.for_each(|steps| named(steps, &mut services));
    services
}

/// The files that describe these services, and what those need.
fn called(services: &BTreeSet<String>, pool: &DescriptorPool) -> Vec<u8> {
    let used = pool.services().filter(|one| services.contains(one.full_name()));
    let mut files: Vec<FileDescriptor> = Vec::new();
    used.for_each(|one| add(one.parent_file(), &mut files));
    if files.is_empty() {
        // Somebody has to say which there are.
        pool.services().for_each(|one| add(one.parent_file(), &mut files));
    }
    let file = files.iter().map(|file| {
        let mut file = file.file_descriptor_proto().clone();
        file.source_code_info = None;
        file
    });
    protox::prost_reflect::prost_types::FileDescriptorSet { file: file.collect() }.encode_to_vec()
}

/// What a file needs goes before it.
fn add(file: FileDescriptor, files: &mut Vec<FileDescriptor>) {
    if !files.contains(&file) {
        file.dependencies().for_each(|needed| add(needed, files));
        files.push(file);
    }
}

fn named(steps: &[RawStep], services: &mut BTreeSet<String>) {
    for step in steps {
        let service = step.grpc.as_deref().and_then(|method| method.rsplit('/').nth(1));
        services.extend(service.map(str::to_owned));
        step.bodies().for_each(|steps| named(steps, services));
    }
}
