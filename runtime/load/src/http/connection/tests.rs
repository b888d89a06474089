use std::future::Future;
use std::net::SocketAddr;
use std::time::Duration;

use hyperscale_core::plan::Http;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::LocalSet;

use super::*;
use crate::http::addresses::Addresses;
use crate::http::deadline::TICK_NS;
use crate::http::response::Asked;
use crate::http::socket::Socket;

const OK: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
const FAR: u64 = 20_000_000_000;

/// Runs a test against a listener, with the thread's deadlines ticking.
fn on_thread<F: Future>(test: impl FnOnce(Rc<Shared>, TcpListener) -> F) -> F::Output {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    LocalSet::new().block_on(&runtime, async {
        let shared = Rc::new(Shared::default());
        let ticking = shared.clone();
        tokio::task::spawn_local(async move {
            loop {
                tokio::time::sleep(Duration::from_nanos(TICK_NS)).await;
                ticking.deadlines.expire(now_ns());
            }
        });
        test(shared, TcpListener::bind("127.0.0.1:0").await.unwrap()).await
    })
}

fn route(addresses: &[SocketAddr]) -> Rc<Route> {
    let http = Http { max_response_size: 1 << 20, ..Http::default() };
    Rc::new(Route::new(Addresses::fixed(addresses.to_vec()), None, &http))
}

fn connection(shared: Rc<Shared>, listener: &TcpListener) -> Connection {
    Connection::new(shared, route(&[listener.local_addr().unwrap()]))
}

fn outgoing<'a>(bytes: &'a [u8], asked: &'a Asked) -> Outgoing<'a> {
    Outgoing { bytes, files: &[], head_start: usize::MAX, closes: false, asked }
}

fn class(exchange: &Exchange) -> Result<u16, ErrorClass> {
    exchange.result.clone().map_err(|failure| failure.class)
}

async fn get(connection: &mut Connection, timeout: u64) -> Exchange {
    let asked = Asked { keep_body: true, ..Asked::default() };
    sent(connection, outgoing(b"GET / HTTP/1.1\r\n\r\n", &asked), timeout).await
}

async fn sent(connection: &mut Connection, out: Outgoing<'_>, timeout: u64) -> Exchange {
    let started = now_ns();
    let exchange = connection.exchange(out, (started, started + timeout), |_| true).await.unwrap();
    let phases = exchange.blocked + exchange.duration();
    assert_eq!(exchange.ended, started + phases, "every moment belongs to one phase");
    exchange
}

async fn read_request(stream: &mut TcpStream) -> usize {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        if stream.read_buf(&mut request).await.unwrap_or(0) == 0 {
            break;
        }
    }
    request.len()
}

/// Serves the answers one after another on one connection, then closes it.
async fn serve(listener: &TcpListener, answers: &[&[u8]]) {
    let mut stream = listener.accept().await.unwrap().0;
    for answer in answers {
        assert_eq!(read_request(&mut stream).await, 18);
        stream.write_all(answer).await.unwrap();
    }
}

#[test]
fn one_connection_serves_many_exchanges() {
    on_thread(|shared, listener| async move {
        let mut client = connection(shared, &listener);
        let server = serve(&listener, &[OK, OK, OK]);
        let exchanges = async {
            let first = get(&mut client, FAR).await;
            assert_eq!((class(&first), first.sent), (Ok(200), 18));
            assert_eq!(first.received, OK.len() as u64);
            assert!(first.connecting > 0 && first.blocked >= first.connecting);
            assert_eq!(client.response().body(), b"ok");
            for _ in 0..2 {
                let next = get(&mut client, FAR).await;
                assert_eq!((class(&next), next.connecting, next.blocked), (Ok(200), 0, 0));
            }
        };
        tokio::join!(server, exchanges);
    });
}

/// An address that leads nowhere costs a moment, and not the request.
#[test]
fn addresses_of_the_other_kind_are_tried_soon() {
    use rustix::net::{AddressFamily, SocketType, bind, connect, getsockname, listen, socket};
    on_thread(|shared, listener| async move {
        let full = socket(AddressFamily::INET6, SocketType::STREAM, None).unwrap();
        if bind(&full, &"[::1]:0".parse::<SocketAddr>().unwrap()).is_err() {
            println!("not covered: there is no IPv6 here");
            return;
        }
        // With no room for another connection it does not answer.
        listen(&full, 0).unwrap();
        let nowhere: SocketAddr = getsockname(&full).unwrap().try_into().unwrap();
        let filler = socket(AddressFamily::INET6, SocketType::STREAM, None).unwrap();
        connect(&filler, &nowhere).unwrap();
        let addresses = [nowhere, listener.local_addr().unwrap()];
        let mut client = Connection::new(shared, route(&addresses));
        let (_, exchange) = tokio::join!(serve(&listener, &[OK]), get(&mut client, FAR));
        assert_eq!(class(&exchange), Ok(200));
        assert!((300_000_000..2_000_000_000).contains(&exchange.connecting), "{exchange:?}");
    });
}

/// A server that dies with a request in hand is no keep-alive race.
#[test]
fn a_connection_that_breaks_late_had_the_request() {
    on_thread(|shared, listener| async move {
        let mut client = connection(shared, &listener);
        let server = async {
            let mut stream = listener.accept().await.unwrap().0;
            read_request(&mut stream).await;
            stream.write_all(OK).await.unwrap();
            read_request(&mut stream).await;
            tokio::time::sleep(Duration::from_millis(100)).await;
        };
        let exchanges = async {
            assert_eq!(class(&get(&mut client, FAR).await), Ok(200));
            let failure = get(&mut client, FAR).await.result.unwrap_err();
            assert_eq!(failure.class, ErrorClass::Reset);
            assert!(failure.cause.as_ref().contains("without a response"), "{failure:?}");
        };
        tokio::join!(server, exchanges);
    });
}

#[test]
fn every_framing() {
    let chunked: &[u8] =
        b"HTTP/1.1 201 x\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n";
    let last: &[u8] = b"HTTP/1.1 200 x\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok";
    let closed: &[u8] = b"HTTP/1.1 202 x\r\n\r\nok";
    on_thread(|shared, listener| async move {
        let mut client = connection(shared, &listener);
        let server = async {
            serve(&listener, &[chunked, last]).await;
            serve(&listener, &[closed]).await;
            serve(&listener, &[OK]).await;
        };
        let exchanges = async {
            for (status, connects) in [(201, true), (200, false), (202, true), (200, true)] {
                let exchange = get(&mut client, FAR).await;
                assert_eq!((class(&exchange), client.response().body()), (Ok(status), &b"ok"[..]));
                assert_eq!(exchange.connecting > 0, connects);
            }
        };
        tokio::join!(server, exchanges);
    });
}

#[test]
fn nobody_listens() {
    on_thread(|shared, listener| async move {
        let mut client = connection(shared.clone(), &listener);
        let address = listener.local_addr().unwrap();
        drop(listener);
        let exchange = get(&mut client, FAR).await;
        assert_eq!((class(&exchange), exchange.sent), (Err(ErrorClass::Refused), 0));
        assert_eq!(exchange.duration(), 0);
        let listening = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addresses = [address, listening.local_addr().unwrap()];
        let mut client = Connection::new(shared, route(&addresses));
        let (exchange, ()) = tokio::join!(get(&mut client, FAR), serve(&listening, &[OK]));
        assert_eq!(class(&exchange), Ok(200), "the second address answers");
    });
}

#[test]
fn broken_in_the_middle() {
    let heads: [&[u8]; 3] = [b"", b"HTTP/1.1 2", b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nok"];
    for head in heads {
        on_thread(|shared, listener| async move {
            let mut client = connection(shared, &listener);
            let answers = [head];
            let (exchange, ()) = tokio::join!(get(&mut client, FAR), serve(&listener, &answers));
            assert_eq!(class(&exchange), Err(ErrorClass::Reset));
            assert_eq!(exchange.received, head.len() as u64);
        });
    }
}

#[test]
fn malformed() {
    on_thread(|shared, listener| async move {
        let mut client = connection(shared, &listener);
        let server = async {
            serve(&listener, &[b"SSH-2.0-x\r\n"]).await;
            serve(&listener, &[OK]).await;
        };
        let exchanges = async {
            assert_eq!(class(&get(&mut client, FAR).await), Err(ErrorClass::Protocol));
            assert_eq!(class(&get(&mut client, FAR).await), Ok(200), "on a new connection");
        };
        tokio::join!(server, exchanges);
    });
}

#[test]
fn late() {
    const TIMEOUT: u64 = 30_000_000;
    let answers: [&[u8]; 2] = [b"", b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nok"];
    for answer in answers {
        on_thread(|shared, listener| async move {
            let mut client = connection(shared, &listener);
            let server = async {
                let mut stream = listener.accept().await.unwrap().0;
                read_request(&mut stream).await;
                stream.write_all(answer).await.unwrap();
                assert_eq!(stream.read(&mut [0]).await.unwrap_or(0), 0, "the client hangs up");
            };
            let exchanges = async {
                let exchange = get(&mut client, TIMEOUT).await;
                assert_eq!(class(&exchange), Err(ErrorClass::Timeout));
                assert!(exchange.duration() + exchange.blocked >= TIMEOUT);
            };
            tokio::join!(server, exchanges);
        });
    }
}

#[test]
fn a_connection_seen_closed_is_opened_again() {
    on_thread(|shared, listener| async move {
        let mut client = connection(shared, &listener);
        let (first, ()) = tokio::join!(get(&mut client, FAR), serve(&listener, &[OK]));
        assert_eq!(class(&first), Ok(200));
        // The server has closed; one turn of the reactor makes that known.
        let closed = poll_fn(|cx| match &client.single.stream {
            Some(Stream::Plain(Socket::Tcp(stream))) => {
                stream.poll_read_ready(cx).map(|ready| ready.is_ok())
            }
            _ => Poll::Ready(true),
        });
        assert!(closed.await);
        let (next, ()) = tokio::join!(get(&mut client, FAR), serve(&listener, &[OK]));
        assert_eq!(class(&next), Ok(200));
        assert!(next.connecting > 0);
    });
}

#[test]
fn a_written_request_is_never_sent_again() {
    on_thread(|shared, listener| async move {
        let mut client = connection(shared, &listener);
        let server = async {
            let mut stream = listener.accept().await.unwrap().0;
            read_request(&mut stream).await;
            stream.write_all(OK).await.unwrap();
            assert_eq!(read_request(&mut stream).await, 18);
        };
        let exchanges = async {
            assert_eq!(class(&get(&mut client, FAR).await), Ok(200));
            let stale = get(&mut client, FAR).await;
            assert_eq!((class(&stale), stale.sent), (Err(ErrorClass::Reset), 18));
        };
        tokio::join!(server, exchanges);
        let again = tokio::time::timeout(Duration::from_millis(20), listener.accept()).await;
        assert!(again.is_err(), "no second connection");
    });
}

#[test]
fn a_large_request_is_written_in_pieces() {
    const BODY: usize = 8 << 20;
    on_thread(|shared, listener| async move {
        let mut client = connection(shared, &listener);
        let server = async {
            let mut stream = listener.accept().await.unwrap().0;
            let (mut seen, mut buffer) = (0, vec![0; 1 << 16]);
            while seen < BODY {
                seen += stream.read(&mut buffer).await.unwrap();
            }
            stream.write_all(OK).await.unwrap();
            seen
        };
        let exchanges = async {
            let bytes = vec![b'x'; BODY];
            let started = now_ns();
            let asked = Asked::default();
            let out = outgoing(&bytes, &asked);
            client.exchange(out, (started, started + FAR), |_| true).await.unwrap()
        };
        let (seen, exchange) = tokio::join!(server, exchanges);
        assert_eq!((seen, class(&exchange), exchange.sent), (BODY, Ok(200), BODY as u64));
    });
}

#[test]
fn a_permit_that_ends_while_connecting_is_obeyed() {
    on_thread(|shared, listener| async move {
        let mut client = connection(shared, &listener);
        let bytes = b"GET / HTTP/1.1\r\n\r\n";
        let asked = Asked::default();
        let out = outgoing(bytes, &asked);
        let started = now_ns();
        let held = client.exchange(out, (started, started + FAR), |now| now < started).await;
        assert_eq!(held, None);
        let (next, ()) = tokio::join!(get(&mut client, FAR), serve(&listener, &[OK]));
        assert_eq!((class(&next), next.connecting), (Ok(200), 0), "on the connection that is open");
    });
}

const LARGE: usize = 12 << 20;

/// A listener whose connections buffer little, so that a side that does not read is noticed.
fn narrow() -> TcpListener {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.set_recv_buffer_size(8192).unwrap();
    socket.set_send_buffer_size(8192).unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    socket.listen(16).unwrap()
}

/// A refusal that comes before the body does is the answer, whatever becomes of the connection.
#[test]
fn a_response_that_comes_before_the_request_is_written_is_taken() {
    let closing = "HTTP/1.1 413 x\r\nConnection: close\r\nContent-Length: 7\r\n\r\ntoo big";
    let keeping = "HTTP/1.1 413 x\r\nContent-Length: 7\r\n\r\ntoo big";
    let until_close = "HTTP/1.1 413 x\r\n\r\ntoo big";
    for (answer, closes) in
        [(closing, false), (closing, true), (keeping, false), (keeping, true), (until_close, true)]
    {
        on_thread(|shared, _| async move {
            let listener = narrow();
            let mut client = connection(shared, &listener);
            let server = async {
                let mut stream = listener.accept().await.unwrap().0;
                stream.read_exact(&mut [0; 100]).await.unwrap();
                stream.write_all(answer.as_bytes()).await.unwrap();
                // A close with unread bytes resets the connection.
                let held = (!closes).then_some(stream);
                serve(&listener, &[OK]).await;
                drop(held);
            };
            let exchanges = async {
                let asked = Asked { keep_body: true, ..Asked::default() };
                let bytes = vec![b'x'; LARGE];
                let exchange = sent(&mut client, outgoing(&bytes, &asked), FAR).await;
                assert_eq!(class(&exchange), Ok(413), "{answer:?} {closes}");
                assert_eq!(client.response().body(), b"too big");
                assert!(exchange.sent < LARGE as u64 && exchange.duration() < FAR / 10);
                let next = get(&mut client, FAR).await;
                assert!(class(&next) == Ok(200) && next.connecting > 0, "half a request was sent");
            };
            tokio::join!(server, exchanges);
        });
    }
}

#[test]
fn request_and_response_flow_at_the_same_time() {
    on_thread(|shared, _| async move {
        let listener = narrow();
        let mut client = connection(shared, &listener);
        let server = async {
            let mut stream = listener.accept().await.unwrap().0;
            let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {LARGE}\r\n\r\n");
            stream.write_all(head.as_bytes()).await.unwrap();
            let (mut left, mut buffer) = (LARGE, [0; 4096]);
            while left > 0 {
                let bytes = stream.read(&mut buffer).await.unwrap();
                stream.write_all(&buffer[..bytes]).await.unwrap();
                left -= bytes;
            }
            assert_eq!(read_request(&mut stream).await, 18);
            stream.write_all(OK).await.unwrap();
        };
        let exchanges = async {
            let bytes = vec![b'x'; LARGE];
            let echo = sent(&mut client, outgoing(&bytes, &Asked::default()), FAR).await;
            assert_eq!((class(&echo), echo.sent), (Ok(200), LARGE as u64));
            assert!(echo.received > LARGE as u64);
            let next = get(&mut client, FAR).await;
            assert_eq!((class(&next), next.connecting), (Ok(200), 0), "both were complete");
        };
        tokio::join!(server, exchanges);
    });
}

const HEAD: &[u8] = b"POST / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n";

/// What a server that got the head says, whether the body then comes, and the status.
async fn expected(answer: &'static str, within: Duration) -> (Result<u16, ErrorClass>, bool, u64) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let shared = Rc::new(Shared::default());
    let mut client = connection(shared.clone(), &listener);
    let server = async {
        let mut stream = listener.accept().await.unwrap().0;
        stream.read_exact(&mut [0; HEAD.len()]).await.unwrap();
        let mut body = [0; 4];
        let early = tokio::time::timeout(Duration::from_millis(50), stream.read(&mut body));
        assert!(early.await.is_err(), "the body waits");
        stream.write_all(answer.as_bytes()).await.unwrap();
        let read = tokio::time::timeout(within, stream.read_exact(&mut body)).await;
        let came = read.is_ok_and(|read| read.is_ok());
        if came {
            stream.write_all(OK).await.unwrap();
        }
        came
    };
    let ticking = async {
        loop {
            tokio::time::sleep(Duration::from_nanos(TICK_NS)).await;
            shared.deadlines.expire(now_ns());
        }
    };
    let exchanges = async {
        let asked = Asked::default();
        let bytes = [HEAD, b"body"].concat();
        let out = Outgoing { head_start: HEAD.len(), ..outgoing(&bytes, &asked) };
        let exchange = sent(&mut client, out, FAR).await;
        (class(&exchange), exchange.sent, client.single.stream.is_some())
    };
    tokio::select! {
        () = ticking => panic!(),
        (came, (result, sent, is_open)) = async { tokio::join!(server, exchanges) } => {
            assert_eq!(came, is_open, "a connection whose request was not whole is closed");
            (result, came, sent)
        }
    }
}

#[tokio::test]
async fn a_body_waits_for_100_continue() {
    let whole = HEAD.len() as u64 + 4;
    let long = Duration::from_secs(10);
    let go = expected("HTTP/1.1 100 Continue\r\n\r\n", Duration::from_millis(500)).await;
    assert_eq!(go, (Ok(200), true, whole));
    let hints = expected("HTTP/1.1 103 x\r\n\r\n", long).await;
    assert_eq!(hints, (Ok(200), true, whole), "other interim responses do not matter");
    assert_eq!(expected("", long).await, (Ok(200), true, whole), "some servers never say it");
    let refusal = "HTTP/1.1 417 x\r\nContent-Length: 0\r\n\r\n";
    let refused = expected(refusal, Duration::from_millis(100)).await;
    assert_eq!(refused, (Ok(417), false, HEAD.len() as u64));
}

#[test]
fn a_connection_ends_as_announced() {
    let idle = b"HTTP/1.1 200 x\r\nKeep-Alive: timeout=1, max=9\r\nContent-Length: 0\r\n\r\n";
    let surplus = b"HTTP/1.1 200 x\r\nContent-Length: 0\r\n\r\n\r\n";
    on_thread(|shared, listener| async move {
        let mut client = connection(shared, &listener);
        let server = async {
            let mut held = Vec::new();
            for answers in [&[OK][..], &[idle, idle], &[surplus], &[OK]] {
                let mut stream = listener.accept().await.unwrap().0;
                for answer in answers {
                    assert_eq!(read_request(&mut stream).await, 18);
                    stream.write_all(answer).await.unwrap();
                }
                // Whoever announced the end, the server leaves it to the client.
                held.push(stream);
            }
        };
        let exchanges = async {
            let asked = Asked::default();
            let last = Outgoing { closes: true, ..outgoing(b"GET / HTTP/1.1\r\n\r\n", &asked) };
            let connects = async |client: &mut Connection| {
                let exchange = get(client, FAR).await;
                assert_eq!(class(&exchange), Ok(200));
                exchange.connecting > 0
            };
            assert_eq!(class(&sent(&mut client, last, FAR).await), Ok(200));
            assert!(connects(&mut client).await, "the request said so");
            assert!(!connects(&mut client).await);
            tokio::time::sleep(Duration::from_millis(600)).await;
            assert!(connects(&mut client).await, "the server was about to close it");
            assert!(connects(&mut client).await, "there was more than the response");
        };
        tokio::join!(server, exchanges);
    });
}

#[test]
fn failures_have_a_cause_in_words() {
    on_thread(|shared, listener| async move {
        let mut client = connection(shared, &listener);
        let answers: [(&[u8], &str); 3] = [
            (b"", "without a response"),
            (b"HTTP/1.1 2", "before the end"),
            (b"SSH-2.0-x\r\n", "not HTTP/1.1"),
        ];
        for (answer, words) in answers {
            let answers = [answer];
            let (exchange, ()) = tokio::join!(get(&mut client, FAR), serve(&listener, &answers));
            let failure = exchange.result.unwrap_err();
            assert!(failure.cause.as_ref().contains(words), "{failure:?}");
        }
    });
}
