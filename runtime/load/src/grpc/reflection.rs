//! Asks a server which methods and messages it has (gRPC Server Reflection).
//!
//! Blocks, on a thread of its own: whoever reads a plan may do so within an executor. The service's
//! name ended in `v1alpha` before it ended in `v1`; its messages are the same.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::thread;
use std::time::Duration;

use data_encoding::BASE64;
use hyperscale_core::plan::{Plan, grpc, nearest};
use prost_reflect::prost::Message as _;
use prost_reflect::prost_types::FileDescriptorProto;
use protox::Compiler;
use protox::file::{File, FileResolver};
use serde::Deserialize;
use tokio::task::LocalSet;
use tokio::time::timeout;

use super::{Method, Methods};
use crate::clock::now_ns;
use crate::flow::known::metadata;
use crate::http::connection::{Connection, Shared};
use crate::http::exchange::Outgoing;
use crate::http::response::Asked;
use crate::http::target::Target;
use crate::run::routes;

const NAME: &str = "reflection.proto";
const SERVICES: [&str; 2] =
    ["grpc.reflection.v1.ServerReflection", "grpc.reflection.v1alpha.ServerReflection"];

/// All questions together take no longer.
const PATIENCE: Duration = Duration::from_secs(10);
/// No server has more files that matter to one plan.
const FILES_MAX: usize = 1_000;

/// The only file that the compiler is asked for here.
struct Own;

impl FileResolver for Own {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        File::from_source(name, include_str!("reflection.proto"))
    }
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "camelCase", default)]
struct Answer {
    file_descriptor_response: Option<Files>,
    list_services_response: Option<Services>,
    error_response: Option<Refusal>,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "camelCase", default)]
struct Files {
    file_descriptor_proto: Vec<String>,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Services {
    service: Vec<Service>,
}

#[derive(Deserialize)]
struct Service {
    name: String,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "camelCase", default)]
struct Refusal {
    error_message: String,
}

/// What describes these services at `url`, and what that needs.
///
/// # Errors
/// Why the server does not tell.
pub fn ask(
    url: &str,
    plan: &Plan,
    services: &BTreeSet<String>,
) -> Result<Vec<FileDescriptorProto>, String> {
    let asked = thread::scope(|scope| {
        let asked = scope.spawn(|| {
            let executor = tokio::runtime::Builder::new_current_thread().enable_all().build();
            let executor = executor.map_err(|error| error.to_string())?;
            let asked = async { timeout(PATIENCE, files(url, plan, services)).await };
            let asked = executor.block_on(LocalSet::new().run_until(asked));
            asked.unwrap_or_else(|_| Err(format!("no answer within {} s", PATIENCE.as_secs())))
        });
        asked.join()
    });
    asked.unwrap_or_else(|_| Err("asking ended in a panic".to_owned()))
}

async fn files(
    url: &str,
    plan: &Plan,
    services: &BTreeSet<String>,
) -> Result<Vec<FileDescriptorProto>, String> {
    let mut server = Server::new(url, plan).await?;
    let (mut files, mut wanted) = (Vec::<FileDescriptorProto>::new(), Vec::new());
    for service in services {
        let answer = server.ask("fileContainingSymbol", service).await?;
        match answer.file_descriptor_response {
            Some(found) => wanted.extend(read(found)?),
            None => return Err(server.lacks(service, answer.error_response).await),
        }
    }
    while let Some(file) = wanted.pop() {
        if files.iter().any(|known| known.name == file.name) {
            continue;
        }
        if files.len() == FILES_MAX {
            return Err(format!("it describes its services by more than {FILES_MAX} files"));
        }
        for needed in &file.dependency {
            let is_known = |one: &FileDescriptorProto| one.name.as_ref() == Some(needed);
            if !files.iter().chain(&wanted).any(is_known) && file.name.as_ref() != Some(needed) {
                let answer = server.ask("fileByFilename", needed).await?;
                wanted.extend(read(answer.file_descriptor_response.unwrap_or_default())?);
            }
        }
        files.push(file);
    }
    Ok(files)
}

fn read(files: Files) -> Result<Vec<FileDescriptorProto>, String> {
    let read = files.file_descriptor_proto.iter().map(|file| {
        let bytes = BASE64.decode(file.as_bytes()).map_err(|error| error.to_string())?;
        FileDescriptorProto::decode(&bytes[..]).map_err(|error| error.to_string())
    });
    read.collect()
}

struct Server {
    connection: Connection,
    target: Target,
    method: Method,
    /// Header lines that say who asks.
    metadata: String,
    /// Which of the names it knows.
    name: usize,
}

impl Server {
    async fn new(url: &str, plan: &Plan) -> Result<Self, String> {
        let target = Target::parse(url).map_err(|error| error.to_string())?;
        let route = routes::to(&target, &plan.http).await?.speaking_http2();
        let mut compiler = Compiler::with_file_resolver(Own);
        compiler.open_file(NAME).map_err(|error| error.to_string())?;
        let methods = Methods::of(compiler.descriptor_pool());
        let method = methods.find(&format!("/{}/ServerReflectionInfo", SERVICES[0]));
        let method = method.map_err(|unknown| unknown.message)?;
        let connection = Connection::new(Rc::new(Shared::default()), Rc::new(route));
        // What is meant for the target is told to no other server.
        let metadata = if url == plan.base_url { metadata(plan) } else { String::new() };
        Ok(Self { connection, target, method, metadata, name: 0 })
    }

    async fn ask(&mut self, field: &str, value: &str) -> Result<Answer, String> {
        let json = serde_json::json!({ field: value }).to_string();
        loop {
            let (status, body) = self.call(json.as_bytes()).await?;
            match status {
                grpc::OK => {
                    let answers: Vec<Answer> =
                        serde_json::from_slice(&body).map_err(|error| error.to_string())?;
                    return Ok(answers.into_iter().next().unwrap_or_default());
                }
                grpc::UNIMPLEMENTED if self.name + 1 < SERVICES.len() => self.name += 1,
                grpc::UNIMPLEMENTED => return Err("it has no reflection".to_owned()),
                status => return Err(format!("it answers {}", grpc::shown(status))),
            }
        }
    }

    async fn call(&mut self, json: &[u8]) -> Result<(u16, Vec<u8>), String> {
        let mut message = Vec::new();
        self.method.write(json, &mut message).map_err(|(why, _)| why)?;
        let Target { prefix, authority, .. } = &self.target;
        let head = format!(
            "POST {prefix}/{}/ServerReflectionInfo HTTP/1.1\r\nHost: {authority}\r\n{}\
             Content-Type: application/grpc\r\nTE: trailers\r\nContent-Length: {}\r\n\r\n",
            SERVICES[self.name],
            self.metadata,
            message.len()
        );
        let asked = Asked { keep_head: true, keep_body: true, ..Asked::default() };
        let bytes = [head.as_bytes(), &message].concat();
        let out = Outgoing {
            bytes: &bytes,
            files: &[],
            head_start: usize::MAX,
            closes: false,
            asked: &asked,
        };
        let exchange = self.connection.exchange(out, (now_ns(), u64::MAX), |_| true).await;
        let mut exchange = exchange.ok_or("nothing was sent")?;
        let response = self.connection.response_mut();
        self.method.read(&mut exchange, response, &asked, false);
        let status = exchange.result.map_err(|failure| failure.cause.as_ref().to_owned())?;
        Ok((status, response.body().to_vec()))
    }

    /// Why there is nothing about a service.
    async fn lacks(&mut self, service: &str, refusal: Option<Refusal>) -> String {
        let all = self.ask("listServices", "*").await.unwrap_or_default();
        let all = all.list_services_response.unwrap_or_default().service;
        let near = nearest(service, all.iter().map(|one| one.name.as_str()));
        let names: Vec<&str> = all.iter().map(|one| one.name.as_str()).collect();
        let why = refusal.unwrap_or_default().error_message;
        match near {
            Some(near) => format!("it has no service `{service}`, did you mean `{near}`?"),
            None if names.is_empty() => format!("it has no service `{service}`: {why}"),
            None => format!("it has no service `{service}`, there is `{}`", names.join("`, `")),
        }
    }
}
