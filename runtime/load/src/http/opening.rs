//! Opens connections: to the first address of a host that accepts one, perhaps by a proxy, secured
//! as the plan says.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::os::fd::AsRawFd as _;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::select_ok;
use hyperscale_core::plan::HttpVersion;
use hyperscale_core::stats::ErrorClass;
use rustix::io::Errno;
use rustls::ClientConfig;
use tokio::net::{TcpSocket, TcpStream, UnixStream};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::deadline::Timer;
use super::exchange::Exchange;
use super::failure::{self, Failure};
use super::route::Route;
use super::socket::Socket;
use super::stream::Stream;
use super::tls;
use crate::clock::now_ns;

/// How long it takes to find that a host has no address.
const UNRESOLVED: Duration = Duration::from_millis(50);
/// Addresses of the other kind are tried as well after so long, as k6 does it: IPv6 that is
/// configured and leads nowhere is common.
const OTHERS_AFTER: Duration = Duration::from_millis(300);
/// The next address of a kind has its turn when one has not answered for so long.
const NEXT_AFTER: Duration = Duration::from_secs(3);

/// Opens a connection before the timer's deadline. `exchange` knows how long which part of it took,
/// also of one that failed. `tunnels`: a proxy, if there is one, is asked for a tunnel.
pub(crate) async fn open(
    route: &Route,
    (client, from): (Option<&Arc<ClientConfig>>, Option<IpAddr>),
    tunnels: bool,
    timer: &Timer,
    exchange: &mut Exchange,
) -> Result<Stream, Failure> {
    let began = now_ns();
    let connected = connect(route, from, timer).await;
    exchange.connecting = now_ns().saturating_sub(began);
    let mut stream = connected?;
    if let Some(via) = route.via.as_ref().filter(|_| tunnels) {
        let tunnel = timer.in_time(via.open(&mut stream)).await;
        tunnel.map_err(|error| match error.kind() {
            ErrorKind::TimedOut => Failure::UNANSWERED,
            _ => Failure::fixed(ErrorClass::Refused, "the proxy closes without making a tunnel"),
        })??;
    }
    let (Some(client), Some(security)) = (client, &route.security) else {
        return Ok(Stream::Plain(stream));
    };
    let connector = TlsConnector::from(client.clone());
    let connected = now_ns();
    // Apart, since thousands of plain connections that open at once would have room for as many
    // handshakes.
    let handshake = Box::pin(timer.in_time(connector.connect(security.name(), stream)));
    let secured = handshake.await;
    exchange.tls_handshaking = now_ns().saturating_sub(connected);
    let secured = secured.map_err(|error| tls::handshake_failure(&error))?;
    tracing::trace!(target: super::LOG, "{}\n", tls::described(secured.get_ref().1));
    let stream = Stream::Tls(Box::new(secured));
    if route.version == HttpVersion::Http2 && !stream.agreed_on_http2() {
        let cause = "the target does not offer HTTP/2, which `http_version: 2` asks for";
        return Err(Failure::fixed(ErrorClass::Protocol, cause));
    }
    Ok(stream)
}

async fn connect(route: &Route, from: Option<IpAddr>, timer: &Timer) -> Result<Socket, Failure> {
    if let Some(path) = &route.socket {
        let opened = timer.in_time(UnixStream::connect(path)).await;
        return opened.map(Socket::Unix).map_err(|error| {
            let words = format!("nobody listens at {}: {error}", path.display());
            Failure::made(ErrorClass::Refused, words)
        });
    }
    let all = route.addresses.order();
    let Some(first) = all.first() else {
        // A resolver takes its time, too; a flow without a pause would fail a million times.
        tokio::time::sleep(UNRESOLVED).await;
        let cause = "its host has no address: is the name right?";
        return Err(Failure::fixed(ErrorClass::Refused, cause));
    };
    let (preferred, others): (Vec<_>, Vec<_>) =
        all.iter().partition(|address| address.is_ipv4() == first.is_ipv4());
    if others.is_empty() {
        return one_of(preferred, from, timer).await;
    }
    let mut preferred = Box::pin(one_of(preferred, from, timer));
    match timeout(OTHERS_AFTER, &mut preferred).await {
        Ok(Ok(socket)) => Ok(socket),
        Ok(Err(_)) => one_of(others, from, timer).await,
        Err(_) => {
            let both = [preferred, Box::pin(one_of(others, from, timer))];
            select_ok(both).await.map(|(socket, _)| socket)
        }
    }
}

/// A connection to the first of some addresses that takes one.
async fn one_of(
    all: Vec<SocketAddr>,
    from: Option<IpAddr>,
    timer: &Timer,
) -> Result<Socket, Failure> {
    let (mut failed, mut left) = (Failure::UNANSWERED, all.len());
    for address in all {
        left -= 1;
        let opening = timer.in_time(reach(address, from));
        // Who does not answer must not take the time of those that might.
        let opened = if left == 0 {
            opening.await
        } else {
            timeout(NEXT_AFTER, opening).await.unwrap_or_else(|_| Err(Errno::TIMEDOUT.into()))
        };
        match opened.and_then(prepared) {
            Ok(stream) => return Ok(Socket::Tcp(stream)),
            Err(error) => failed = Failure::opening(&error, address.ip()),
        }
    }
    Err(failed)
}

async fn reach(address: SocketAddr, from: Option<IpAddr>) -> io::Result<TcpStream> {
    let Some(from) = from else { return TcpStream::connect(address).await };
    let socket = if from.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.bind(SocketAddr::new(from, 0))?;
    socket.connect(address).await
}

/// A connection for small writes, unless it is one of the last files that the process may open.
fn prepared(stream: TcpStream) -> io::Result<TcpStream> {
    if u64::from(stream.as_raw_fd().unsigned_abs()) + failure::SPARE >= failure::open_files_max() {
        return Err(Errno::MFILE.into());
    }
    stream.set_nodelay(true).map(|()| stream)
}
