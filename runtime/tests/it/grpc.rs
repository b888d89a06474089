//! gRPC against a server by another hand, which describes itself by reflection.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::path::Path;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::stream::{self, Stream};
use prost::Message;
use tokio_stream::StreamExt as _;
use tonic::body::Body;
use tonic::codegen::http;
use tonic::server::{Grpc, NamedService};
use tonic::{Request, Response, Status, Streaming};
use tonic_prost::ProstCodec;
use tower::{Service, service_fn};

use crate::plans::{Told, run_in};

#[derive(Clone, PartialEq, Message)]
struct Asked {
    #[prost(string, tag = "1")]
    greeting: String,
    #[prost(int64, tag = "2")]
    user_id: i64,
    #[prost(int32, tag = "3")]
    kind: i32,
    #[prost(string, repeated, tag = "4")]
    tags: Vec<String>,
}

#[derive(Clone, PartialEq, Message)]
struct Reply {
    #[prost(string, tag = "1")]
    reply: String,
    #[prost(int64, tag = "2")]
    user_id: i64,
}

async fn say(request: Request<Asked>) -> Result<Response<Reply>, Status> {
    let token = request.metadata().get("x-token").map(|token| token.to_str().unwrap().to_owned());
    let asked = request.into_inner();
    match asked.greeting.as_str() {
        "slow" => tokio::time::sleep(Duration::from_secs(5)).await,
        "nobody" => return Err(Status::not_found("there is nobody of this name")),
        _ => {}
    }
    let Asked { greeting, user_id, kind, tags } = asked;
    let reply = format!("{greeting} {kind} {} {}", tags.join("+"), token.unwrap_or_default());
    let mut response = Response::new(Reply { reply, user_id });
    response.metadata_mut().insert("x-served-by", "a".parse().unwrap());
    Ok(response)
}

type Replies = Pin<Box<dyn Stream<Item = Result<Reply, Status>> + Send>>;

async fn repeat(request: Request<Asked>) -> Result<Response<Replies>, Status> {
    let Asked { greeting, user_id, .. } = request.into_inner();
    if greeting == "tired" {
        return Err(Status::deadline_exceeded("upstream"));
    }
    let never = stream::pending().take(usize::from(greeting == "for ever"));
    let replies = (0..user_id).map(move |user_id| Ok(Reply { reply: greeting.clone(), user_id }));
    Ok(Response::new(Box::pin(stream::iter(replies).chain(never))))
}

async fn join(request: Request<Streaming<Asked>>) -> Result<Response<Reply>, Status> {
    let all: Vec<Asked> = request.into_inner().collect::<Result<_, _>>().await?;
    let greetings: Vec<&str> = all.iter().map(|one| one.greeting.as_str()).collect();
    Ok(Response::new(Reply { reply: greetings.join("+"), user_id: all.len() as i64 }))
}

async fn echo(request: Request<Streaming<Asked>>) -> Result<Response<Replies>, Status> {
    let replies = request
        .into_inner()
        .map(|one| one.map(|Asked { greeting, user_id, .. }| Reply { reply: greeting, user_id }));
    Ok(Response::new(Box::pin(replies)))
}

#[derive(Clone)]
struct Hello;

impl NamedService for Hello {
    const NAME: &'static str = "hello.Hello";
}

impl Service<http::Request<Body>> for Hello {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Infallible>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let method = request.uri().path().rsplit('/').next().unwrap().to_owned();
        Box::pin(async move {
            let mut grpc = Grpc::new(ProstCodec::<Reply, Asked>::default());
            Ok(match method.as_str() {
                "Say" => grpc.unary(service_fn(say), request).await,
                "Repeat" => grpc.server_streaming(service_fn(repeat), request).await,
                "Join" => grpc.client_streaming(service_fn(join), request).await,
                _ => grpc.streaming(service_fn(echo), request).await,
            })
        })
    }
}

fn protos() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/protos"))
}

/// Serves until the tests end.
fn server() -> SocketAddr {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        let described = protox::compile(["hello.proto"], [protos()]).unwrap();
        let reflection = tonic_reflection::server::Builder::configure()
            .register_file_descriptor_set(described)
            .build_v1()
            .unwrap();
        tokio::runtime::Runtime::new().unwrap().block_on(async {
            listener.set_nonblocking(true).unwrap();
            let listener = tokio::net::TcpListener::from_std(listener).unwrap();
            let incoming = tokio_stream::wrappers::TcpListenerStream::new(listener);
            let router = tonic::transport::Server::builder().add_service(Hello);
            router.add_service(reflection).serve_with_incoming(incoming).await.unwrap();
        });
    });
    address
}

fn run(proto: &str, flow: &str) -> Told {
    run_in(
        protos(),
        &format!(
            "base_url: http://{}
proto: {proto}
workflows:
  w:
    executor: per-vu-iterations
    vus: 2
    iterations: 3
    flow:{flow}
",
            server()
        ),
    )
}

const ALL: &str = "
      - grpc: hello.Hello/Say
        metadata: {x-token: t1}
        json:
          greeting: hi ${vu}
          userId: '${iteration * 0 + 7}'
          kind: FANCY
          tags: ['${vu}', b]
          counts: {a: 1}
          at: '2026-01-01T00:00:00Z'
          inner: {greeting: x}
        expect: {body: '+b t1'}
        check:
          ok: status == 0
          kept: 'json(\"$.reply\") == \"hi \" + vu + \" 1 \" + vu + \"+b t1\"'
          told: 'header(\"x-served-by\") == \"a\"'
        capture: {id: $.userId}
      - grpc: hello.Hello/Repeat
        json: {greeting: again, user_id: '${id}'}
        check: {seven: 'json(\"$[6].userId\") == 6'}
      - grpc: hello.Hello/Join
        json: [{greeting: a}, {greeting: '${vu}'}]
        check: {both: 'json(\"$.reply\") == \"a+\" + vu', two: 'json(\"$.userId\") == 2'}
      - grpc: hello.Hello/Echo
        json: [{greeting: a}, {}]
        check: {all: 'json(\"$[0].reply\") == \"a\"', empty: 'json(\"$[1].reply\") == \"\"'}
      - {name: lost, grpc: hello.Hello/Say, json: {greeting: nobody}, expect: {status: NOT_FOUND}}
thresholds:
  checks: [rate==1]
  grpc_reqs: [count==30]
  'grpc_reqs{status:OK}': [count==24]
  'grpc_reqs{status:NOT_FOUND}': [count==6]
  grpc_req_failed: [rate==0]
  grpc_req_duration: [max>0]
  grpc_streams: [count==18]
  grpc_streams_msgs_sent: [count==30]
  grpc_streams_msgs_received: [count==60]
";

#[test]
fn all_kinds_of_methods_are_called_by_files_and_by_reflection() {
    for proto in ["hello.proto", "reflect"] {
        let told = run(proto, ALL);
        assert!(told.is_good, "{proto}: {}", told.text);
        assert!(told.text.contains("    GRPC\n") && !told.text.contains("http_req"));
    }
}

#[test]
fn calls_that_fail_are_told_by_their_codes() {
    let told = run(
        "hello.proto",
        "
      - {name: lost, grpc: hello.Hello/Say, json: {greeting: nobody}, check: {code: status == 5}}
      - name: late
        grpc: hello.Hello/Say
        json: {greeting: slow}
        timeout: 100ms
        check: {code: status == 4, not ok: status != 0}
      - {name: text, grpc: hello.Hello/Say, json: {user_id: '${vu + \"x\"}'}}
thresholds: {checks: [rate==1]}
",
    );
    for what in [
        "✓ 'rate==1'",
        "status: lost answered NOT_FOUND   6 in w",
        "timeout: late: ",
        "unsent: text: `user_id` takes a whole number, not `\"1x\"`, so it was not sent",
    ] {
        assert!(told.text.contains(what), "{what}: {}", told.text);
    }
}

#[test]
fn calls_that_cannot_be_are_refused_with_what_there_is() {
    for (call, error) in [
        ("grpc: hello.Helo/Say", "`proto` has no service `hello.Helo`, did you mean `hello.Hello`"),
        ("grpc: hello.Hello/Sy", "`hello.Hello` has no method `Sy`, did you mean `Say`"),
        ("grpc: Say", "write `grpc: package.Service/Method`"),
        ("{grpc: hello.Hello/Say, json: {greting: a}}", "has no field `greting`, did you mean"),
        (
            "{grpc: hello.Hello/Say, json: {user_id: a}}",
            "`user_id` takes a whole number, not `\"a\"`",
        ),
        ("{grpc: hello.Hello/Say, json: {tags: a}}", "`tags` takes a list, not `\"a\"`"),
        ("{grpc: hello.Hello/Say, json: {counts: [a]}}", "`counts` takes an object, not"),
        (
            "{grpc: hello.Hello/Say, json: {inner: {kind: x, greeting: '${vu}'}}}",
            "there is `PLAIN`",
        ),
        ("{grpc: hello.Hello/Say, json: [{}]}", "`Say` takes one message, write `json: {field"),
        ("{grpc: hello.Hello/Say, body: a}", "a `grpc` has no `body`"),
        ("{grpc: hello.Hello/Say, expect: {status: 17}}", "go up from 0 to 16"),
        ("{grpc: hello.Hello/Say, get: /}", "`grpc` is given too"),
    ] {
        let told = run("hello.proto", &format!("\n      - {call}"));
        assert!(told.text.contains(error), "{call}: {}", told.text);
    }
    for (proto, error) in [
        ("helo.proto", "helo.proto`: No such file"),
        ("grpc.rs", "grpc.rs`: No such file"),
        ("reflct", "reflct`: No such file"),
        ("http://127.0.0.1:1", "http://127.0.0.1:1 does not say what it has: nobody listens"),
    ] {
        let told = run(proto, "\n      - grpc: hello.Hello/Say");
        assert!(told.text.contains(error), "{proto}: {}", told.text);
    }
}

#[test]
fn a_subscription_ends_with_its_workflow_and_keeps_what_it_heard() {
    let plan = format!(
        "base_url: http://hello.invalid
hosts: {{hello.invalid: '{}'}}
proto: reflect
workflows:
  w:
    executor: constant-vus
    vus: 2
    duration: 1s
    flow:
      - grpc: hello.Hello/Repeat
        json: {{greeting: for ever, user_id: 3}}
        expect: {{status: DEADLINE_EXCEEDED}}
        check: {{last: 'json(\"$[2].userId\") == 2'}}
      - think: 200ms
thresholds:
  checks: [rate==1]
  grpc_req_duration: [max<10000]
  grpc_streams_msgs_received: [count==6]
",
        server()
    );
    let told = run_in(protos(), &plan);
    assert!(told.is_good, "{}", told.text);
}

#[test]
fn a_subscription_that_is_cut_off_is_good_unless_its_target_said_nothing() {
    let frozen = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let cases = [(server(), "60s", 6, 0), (frozen.local_addr().unwrap(), "300ms", 0, 1)];
    for (address, timeout, messages, failed) in cases {
        let plan = format!(
            "base_url: http://{address}
proto: hello.proto
workflows:
  w:
    executor: ramping-vus
    start_vus: 2
    stages: 1s:2, 1ms:0, 500ms:0
    graceful_ramp_down: 0s
    flow:
      - grpc: hello.Hello/Repeat
        json: {{greeting: for ever, user_id: 3}}
        timeout: {timeout}
        expect: {{status: DEADLINE_EXCEEDED}}
thresholds:
  grpc_req_failed: [rate=={failed}]
  grpc_streams_msgs_received: [count=={messages}]
"
        );
        let told = run_in(protos(), &plan);
        assert_eq!(told.text.matches("✓ '").count(), 2, "{}", told.text);
    }
}

#[test]
fn a_subscription_has_failed_that_its_target_ends_with_the_expected_code() {
    let call = "grpc: hello.Hello/Repeat, json: {greeting: tired}";
    let told = run("hello.proto", &format!(" [{{{call}, expect: {{status: DEADLINE_EXCEEDED}}}}]"));
    assert!(told.text.contains("by a deadline of its own   6 in w"), "{}", told.text);
}
