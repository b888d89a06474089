//! Against the server of another hand.

use std::cell::Cell;
use std::future::Future;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use h2::RecvStream;
use h2::server::{self, SendResponse};
use http::{Request, Response};
use hyperscale_core::plan::{Http, HttpVersion};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{LocalSet, spawn_local};

use crate::clock::now_ns;
use crate::http::addresses::Addresses;
use crate::http::connection::{Connection, Shared};
use crate::http::deadline::TICK_NS;
use crate::http::exchange::{Exchange, Outgoing};
use crate::http::response::Asked;
use crate::http::route::Route;

const FAR: u64 = 20_000_000_000;

/// What the server saw.
#[derive(Debug, Default)]
struct Seen {
    connections: Cell<usize>,
    requests: Cell<usize>,
    open: Cell<usize>,
    most_open: Cell<usize>,
}

/// Runs a test against a server, with the thread's deadlines ticking.
fn on_thread<F: Future>(
    max_streams: Option<u16>,
    test: impl FnOnce(Rc<Shared>, Rc<Route>, Rc<Seen>) -> F,
) -> F::Output {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    LocalSet::new().block_on(&runtime, async {
        let (shared, seen) = (Rc::new(Shared::default()), Rc::new(Seen::default()));
        let ticking = shared.clone();
        spawn_local(async move {
            loop {
                tokio::time::sleep(Duration::from_nanos(TICK_NS)).await;
                ticking.deadlines.expire(now_ns());
            }
        });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address: SocketAddr = listener.local_addr().unwrap();
        let serving = seen.clone();
        spawn_local(async move {
            while let Ok((stream, _)) = listener.accept().await {
                serving.connections.update(|count| count + 1);
                spawn_local(serve(stream, serving.clone()));
            }
        });
        let http = Http {
            version: HttpVersion::Http2,
            max_streams,
            max_response_size: 16 << 20,
            ..Http::default()
        };
        let route = Rc::new(Route::new(Addresses::fixed(vec![address]), None, &http));
        test(shared, route, seen).await
    })
}

async fn serve(stream: TcpStream, seen: Rc<Seen>) {
    let mut connection = server::handshake(stream).await.unwrap();
    while let Some(Ok((request, respond))) = connection.accept().await {
        if request.uri().path() == "/leave" {
            connection.graceful_shutdown();
        }
        seen.requests.update(|count| count + 1);
        spawn_local(answer(request, respond, seen.clone()));
    }
}

/// Says how much came, and sends as much as the path says.
async fn answer(
    request: Request<RecvStream>,
    mut respond: SendResponse<Bytes>,
    seen: Rc<Seen>,
) -> Option<()> {
    seen.open.update(|count| count + 1);
    seen.most_open.set(seen.most_open.get().max(seen.open.get()));
    let (parts, mut body) = request.into_parts();
    let mut came = 0;
    while let Some(Ok(data)) = body.data().await {
        came += data.len();
        body.flow_control().release_capacity(data.len()).ok()?;
    }
    let waits = if parts.uri.path() == "/late" { 200 } else { 2 };
    tokio::time::sleep(Duration::from_millis(waits)).await;
    let size: usize = parts.uri.path()[1..].parse().unwrap_or(2);
    let echoed = parts.headers.get("x-echo").cloned().unwrap_or(http::HeaderValue::from_static(""));
    let response = Response::builder()
        .header("x-came", came.to_string())
        .header("x-echo", echoed)
        .header("set-cookie", "a=1")
        .header("set-cookie", "b=2");
    let is_head = parts.method == http::Method::HEAD;
    let mut send = respond.send_response(response.body(()).ok()?, is_head).ok()?;
    let mut left = if is_head { 0 } else { size };
    while left > 0 {
        send.reserve_capacity(left);
        let room = std::future::poll_fn(|cx| send.poll_capacity(cx)).await?.ok()?;
        let size = room.min(left);
        left -= size;
        send.send_data(vec![b'k'; size].into(), left == 0).ok()?;
    }
    seen.open.update(|count| count - 1);
    Some(())
}

async fn asked(client: &mut Connection, request: &[u8]) -> Exchange {
    let asked = Asked {
        keep_head: true,
        keep_body: true,
        is_head: request.starts_with(b"HEAD"),
        ..Asked::default()
    };
    let out = Outgoing {
        bytes: request,
        files: &[],
        head_start: usize::MAX,
        closes: false,
        asked: &asked,
    };
    let started = now_ns();
    let exchange = client.exchange(out, (started, started + FAR), |_| true).await.unwrap();
    let phases = exchange.blocked + exchange.duration();
    assert_eq!(exchange.ended, started + phases, "every moment belongs to one phase");
    exchange
}

fn get(path: &str) -> Vec<u8> {
    format!("GET {path} HTTP/1.1\r\nHost: shop\r\nX-Echo: {path}\r\n\r\n").into()
}

#[test]
fn requests_and_responses_of_every_size_arrive_whole() {
    on_thread(None, |shared, route, seen| async move {
        let mut client = Connection::new(shared, route);
        for size in [1, 2, 20_000, 5 << 20, 3] {
            let exchange = asked(&mut client, &get(&format!("/{size}"))).await;
            assert_eq!(exchange.result, Ok(200));
            assert_eq!(client.response().body().len(), size);
            assert!(exchange.received > size as u64 && exchange.sent > 9, "{exchange:?}");
            let mut echoed = Vec::new();
            assert!(client.response().header("x-echo", &mut echoed));
            assert_eq!(String::from_utf8(echoed), Ok(format!("/{size}")));
            assert_eq!(client.response().cookies().collect::<Vec<_>>(), [b"a=1", b"b=2"]);
        }
        for size in [0, 1, 16 << 10, 3 << 20] {
            let head = format!("POST /1 HTTP/1.1\r\nHost: a\r\nContent-Length: {size}\r\n\r\n");
            let request = [head.as_bytes(), &vec![b'x'; size]].concat();
            let exchange = asked(&mut client, &request).await;
            assert_eq!(exchange.result, Ok(200));
            assert!(exchange.sent > size as u64 && exchange.sent < size as u64 * 11 / 10 + 200);
            let mut came = Vec::new();
            client.response().header("x-came", &mut came);
            assert_eq!(String::from_utf8(came), Ok(size.to_string()));
        }
        assert_eq!(
            asked(&mut client, b"HEAD /9 HTTP/1.1\r\nHost: a\r\n\r\n").await.result,
            Ok(200)
        );
        assert_eq!((seen.connections.get(), seen.requests.get()), (1, 10));
    });
}

#[test]
fn vus_share_as_many_connections_as_they_need() {
    on_thread(Some(10), |shared, route, seen| async move {
        let mut clients: Vec<_> =
            (0..45).map(|_| Connection::new(shared.clone(), route.clone())).collect();
        for round in 1..=3 {
            let request = get("/100");
            let all = join_all(clients.iter_mut().map(|client| asked(client, &request))).await;
            assert!(all.iter().all(|exchange| exchange.result == Ok(200)), "{all:?}");
            assert_eq!((seen.connections.get(), seen.requests.get()), (5, round * 45));
        }
        assert!(seen.most_open.get() > 40, "at the same time: {seen:?}");
        route.close();
        tokio::time::sleep(Duration::from_millis(5)).await;
        let request = get("/1");
        assert_eq!(asked(&mut clients[0], &request).await.result, Ok(200));
        assert_eq!(seen.connections.get(), 6);
    });
}

/// A server that ends its connections in order costs nobody a request.
#[test]
fn a_farewell_loses_no_request() {
    on_thread(Some(20), |shared, route, seen| async move {
        let mut clients: Vec<_> =
            (0..20).map(|_| Connection::new(shared.clone(), route.clone())).collect();
        for _ in 0..5 {
            let all = join_all(clients.iter_mut().enumerate().map(|(place, client)| async move {
                let request = get(if place == 7 { "/leave" } else { "/10" });
                asked(client, &request).await.result
            }));
            assert_eq!(all.await, vec![Ok(200); 20]);
        }
        assert!(seen.connections.get() >= 5, "{seen:?}");
        assert_eq!(seen.requests.get(), 100, "and none is processed twice");
    });
}

/// Who is late has only its own request ended.
#[test]
fn a_timeout_ends_one_stream() {
    on_thread(Some(20), |shared, route, seen| async move {
        let mut clients: Vec<_> =
            (0..3).map(|_| Connection::new(shared.clone(), route.clone())).collect();
        let request = get("/1");
        assert_eq!(asked(&mut clients[0], &request).await.result, Ok(200));
        let (first, rest) = clients.split_at_mut(1);
        let late = async {
            let (asked, request) = (Asked::default(), get("/late"));
            let out = Outgoing {
                bytes: &request,
                files: &[],
                head_start: usize::MAX,
                closes: false,
                asked: &asked,
            };
            let now = now_ns();
            first[0].exchange(out, (now, now + 50_000_000), |_| true).await.unwrap()
        };
        let others = join_all(rest.iter_mut().map(|client| asked(client, &request)));
        let (late, others) = tokio::join!(late, others);
        assert_eq!(late.result.unwrap_err().class.name(), "timeout");
        assert!(others.iter().all(|exchange| exchange.result == Ok(200)));
        assert_eq!(asked(&mut clients[0], &request).await.result, Ok(200));
        assert_eq!(seen.connections.get(), 1);
    });
}
