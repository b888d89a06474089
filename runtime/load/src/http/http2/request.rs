//! A request as HTTP/1.1 writes it, as fields of HTTP/2 (RFC 9113, section 8.3).

use memchr::{memchr, memchr_iter};

use super::hpack::Encoder;
use crate::http::response::lists;

/// Headers that are about an HTTP/1.1 connection.
const LEFT_OUT: [&str; 6] =
    ["connection", "host", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"];
/// Headers that are another with every request.
const CHANGING: [&str; 2] = ["content-length", "x-hyperscale-index"];

/// How long the head of a request is.
pub(super) fn head_len(request: &[u8]) -> usize {
    let mut breaks = memchr_iter(b'\n', request);
    breaks.find(|at| request[..*at].ends_with(b"\r\n\r")).map_or(request.len(), |end| end + 1)
}

/// Appends the fields of a request whose head is given.
pub(super) fn write(head: &[u8], is_secure: bool, out: &mut Vec<u8>, encoder: &mut Encoder) {
    let mut lines = head.split(|b| *b == b'\n').map(|line| line.trim_ascii_end());
    let mut first = lines.next().unwrap_or_default().split(|b| *b == b' ');
    let (method, path) = (first.next().unwrap_or_default(), first.next().unwrap_or_default());
    let headers = lines.filter_map(|line| {
        let (name, value) = line.split_at(memchr(b':', line)?);
        Some((name, value[1..].trim_ascii_start()))
    });
    let is = |name: &[u8], other: &str| name.eq_ignore_ascii_case(other.as_bytes());
    let scheme: &[u8] = if is_secure { b"https" } else { b"http" };
    encoder.field(out, (b":method", method), false);
    encoder.field(out, (b":scheme", scheme), false);
    for (_, host) in headers.clone().filter(|(name, _)| is(name, "host")).take(1) {
        encoder.field(out, (b":authority", host), false);
    }
    encoder.field(out, (b":path", path), true);
    for (name, value) in headers {
        // Of what a client bears beside the answer, trailers are all that there is here.
        let is_left_out = LEFT_OUT.iter().any(|other| is(name, other))
            || is(name, "te") && !lists(value, b"trailers");
        if !is_left_out {
            encoder.header(out, (name, value), CHANGING.iter().any(|other| is(name, other)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::http2::hpack::Decoder;

    #[test]
    fn what_is_about_a_connection_is_left_out() {
        let request = b"POST /a?b HTTP/1.1\r\nX-A: 1: 2\r\nHost: shop:81\r\nConnection: close\r\n\
                        TE: gzip\r\nte: trailers\r\nContent-Length: 2\r\n\r\nok";
        let (mut block, mut text) = (Vec::new(), String::new());
        write(&request[..head_len(request)], true, &mut block, &mut Encoder::default());
        let read = Decoder::default().decode(&block, |name, value| {
            text.push_str(&String::from_utf8_lossy(&[name, b"=", value, b" "].concat()));
        });
        assert_eq!(read, Ok(()));
        let expected = ":method=POST :scheme=https :authority=shop:81 :path=/a?b x-a=1: 2 \
                        te=trailers content-length=2 ";
        assert_eq!(text, expected);
    }
}
