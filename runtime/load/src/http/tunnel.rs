//! A proxy as the one that is asked: it is told where a plain request goes, and makes a tunnel for
//! everything else (RFC 9110, section 9.3.6).

use std::io::{self, ErrorKind};

use hyperscale_core::plan::Proxy;
use hyperscale_core::stats::ErrorClass;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::failure::Failure;
use super::socket::Socket;

/// The longest answer to who asks for a tunnel, bytes.
const ANSWER_MAX: usize = 16 << 10;

/// What has to be said to a proxy about a host.
#[derive(Debug)]
pub(crate) struct Via {
    /// Host and port, the port always.
    host: String,
    /// The scheme and the host of plain requests.
    base: String,
    /// A header line, if it wants to know who asks.
    who: String,
}

impl Via {
    pub(crate) fn new(proxy: &Proxy, (host, port): (&str, u16), authority: &str) -> Self {
        let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
        let who = proxy.authorization.as_ref();
        Self {
            host: format!("{host}:{port}"),
            base: format!("http://{authority}"),
            who: who.map_or(String::new(), |who| format!("Proxy-Authorization: {who}\r\n")),
        }
    }

    /// A plain request as a proxy wants it.
    pub(crate) fn told(&self, request: &[u8]) -> Vec<u8> {
        let end = |byte| request.iter().position(|b| *b == byte).map_or(request.len(), |at| at + 1);
        let (path, headers) = (end(b' '), end(b'\n'));
        let [method, target, rest] =
            [&request[..path], &request[path..headers], &request[headers..]];
        [method, self.base.as_bytes(), target, self.who.as_bytes(), rest].concat()
    }

    /// Has a tunnel made for a connection to the proxy.
    pub(super) async fn open(&self, socket: &mut Socket) -> io::Result<Result<(), Failure>> {
        let Self { host, who, .. } = self;
        let request = format!("CONNECT {host} HTTP/1.1\r\nHost: {host}\r\n{who}\r\n");
        socket.write_all(request.as_bytes()).await?;
        let mut answer = Vec::new();
        // Byte by byte: what follows belongs to the tunnel.
        while !answer.ends_with(b"\r\n\r\n") {
            if answer.len() == ANSWER_MAX {
                return Err(ErrorKind::InvalidData.into());
            }
            answer.push(socket.read_u8().await?);
        }
        let line = answer.split(|b| *b == b'\r').next().unwrap_or_default();
        let line = String::from_utf8_lossy(line);
        let status = line.split(' ').nth(1).unwrap_or_default();
        if status.starts_with('2') {
            return Ok(Ok(()));
        }
        let cause = format!("the proxy makes no tunnel to {host}: {line}");
        Ok(Err(Failure::made(ErrorClass::Refused, cause)))
    }
}

#[cfg(test)]
mod tests {
    use hyperscale_core::bounded::BoundedVec;

    use super::*;

    #[test]
    fn a_proxy_is_told_where_a_request_goes_and_who_asks() {
        let proxy = Proxy {
            url: "http://proxy:3128".to_owned(),
            authorization: Some("Basic eA==".to_owned()),
            except: BoundedVec::new(),
        };
        let via = Via::new(&proxy, ("shop", 80), "shop");
        let told = via.told(b"GET /a?b HTTP/1.1\r\nHost: shop\r\n\r\n");
        let expected = "GET http://shop/a?b HTTP/1.1\r\nProxy-Authorization: Basic eA==\r\nHost: \
                        shop\r\n\r\n";
        assert_eq!(String::from_utf8(told).unwrap(), expected);
        assert_eq!(Via::new(&proxy, ("::1", 81), "[::1]:81").host, "[::1]:81");
    }
}
