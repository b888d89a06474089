use std::rc::Rc;

use memchr::memmem::Finder;
use proptest::prelude::*;

use super::*;

const KEPT: Parsed = Parsed::Complete { reusable: true };
const LAST: Parsed = Parsed::Complete { reusable: false };

/// Holds little, so that limits are cheap to reach.
const MAX: usize = 64 << 10;

fn parser(retain: bool) -> ResponseParser {
    let mut parser = ResponseParser::new(MAX);
    parser.begin(&Asked { keep_head: retain, keep_body: retain, ..Asked::default() });
    parser
}

fn header(parser: &ResponseParser, name: &str) -> Option<String> {
    let mut value = Vec::new();
    parser.header(name, &mut value).then(|| String::from_utf8(value).unwrap())
}

/// Feeds the pieces; the result of the last that was needed.
fn fed(parser: &mut ResponseParser, pieces: &[&[u8]]) -> Result<Parsed, ResponseError> {
    let mut progress = Parsed::Partial;
    for piece in pieces {
        progress = parser.feed(piece)?;
    }
    Ok(progress)
}

fn whole(wire: &str) -> (Result<Parsed, ResponseError>, u16, String) {
    let mut parser = parser(true);
    let progress = parser.feed(wire.as_bytes());
    (progress, parser.status(), String::from_utf8_lossy(parser.body()).into_owned())
}

fn malformed(wire: &str) -> &'static str {
    match whole(wire).0.expect_err(wire) {
        ResponseError::Malformed(why) => why,
        other => panic!("{other}"),
    }
}

#[test]
fn fixed_length() {
    let wire = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello";
    assert_eq!(whole(wire), (Ok(KEPT), 200, "hello".to_owned()));
    let wire = "HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n";
    assert_eq!(whole(wire), (Ok(KEPT), 404, String::new()));
}

#[test]
fn chunked_with_extension_and_trailers() {
    let wire = "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip, Chunked\r\n\r\n\
                5;a=b\r\nhello\r\n00a\r\n, wide wor\r\n2 \r\nld\r\n0\r\nX: y\r\nZ: w\r\n\r\n";
    assert_eq!(whole(wire), (Ok(KEPT), 200, "hello, wide world".to_owned()));
}

#[test]
fn a_head_that_came_before_is_read_as_it_was_then() {
    let asked = Asked { keep_body: true, ..Asked::default() };
    let wires = [
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok",
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nno",
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nSet-Cookie: a=b\r\n\r\nok",
        "HTTP/1.0 404 Not Found\r\nContent-Length: 1\r\n\r\n.",
        "HTTP/1.1 302 Found\r\nLocation: /on\r\nContent-Length: 0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n",
    ];
    let read = |asked: &Asked, wire: &str| {
        let mut parser = ResponseParser::new(MAX);
        parser.begin(asked);
        let parsed = parser.feed(wire.as_bytes());
        let cookies: Vec<_> = parser.cookies().map(<[u8]>::to_vec).collect();
        let location = parser.location().map(<[u8]>::to_vec);
        (parsed, parser.status(), parser.body().to_vec(), cookies, location)
    };
    for first in wires {
        for second in wires {
            let alone = read(&Asked { recent: Recent::default(), ..asked.clone() }, second);
            assert!(read(&asked, first).0.is_ok());
            assert_eq!(read(&asked, second), alone, "{first} and then {second}");
            assert_eq!(read(&asked, second), alone, "{second} twice");
        }
    }
}

/// A response with this `Content-Encoding`, read for a text and for captures.
fn coded(coding: &str, body: &[u8]) -> ResponseParser {
    let mut parser = ResponseParser::new(MAX);
    let text = Some(Rc::new(Finder::new("wide").into_owned()));
    parser.begin(&Asked { keep_body: true, text, ..Asked::default() });
    let length = body.len();
    let head = format!(
        "HTTP/1.1 200 OK\r\nContent-Encoding: {coding}\r\nContent-Length: {length}\r\n\r\n"
    );
    assert_eq!(fed(&mut parser, &[head.as_bytes(), &body[..1], &body[1..]]), Ok(KEPT));
    parser
}

#[test]
fn what_came_coded_is_read_as_it_was() {
    use std::io::Write as _;
    let gzip = |text: &[u8]| {
        let mut coder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        coder.write_all(text).unwrap();
        coder.finish().unwrap()
    };
    let found = |parser: &ResponseParser| (parser.has_text(), parser.is_cut(), parser.is_damaged());
    let parser = coded("GZIP", &gzip(b"hello, wide world"));
    assert_eq!((parser.body(), found(&parser)), (&b"hello, wide world"[..], (true, false, false)));
    let parser = coded("identity", b"a wide world");
    assert_eq!((parser.body(), found(&parser)), (&b"a wide world"[..], (true, false, false)));
    let parser = coded("compress", b"a wide world");
    assert_eq!((parser.body(), found(&parser)), (&b"a wide world"[..], (true, false, false)));
    let parser = coded("br", b"a wide world");
    assert_eq!((parser.body(), found(&parser)), (&b""[..], (false, false, true)));
    let parser = coded("gzip", &gzip(&vec![b' '; 10 * MAX]));
    assert_eq!((parser.body(), found(&parser)), (&b""[..], (false, true, false)));
}

#[test]
fn until_close() {
    let mut parser = parser(true);
    let wire = b"HTTP/1.1 200 OK\r\nX: y\r\n\r\nhel";
    assert_eq!(fed(&mut parser, &[wire, b"lo"]), Ok(Parsed::Partial));
    assert!(parser.on_close());
    assert_eq!(parser.body(), b"hello");
    assert_eq!(header(&parser, "x").as_deref(), Some("y"));
    assert_eq!(header(&parser, "z"), None);
}

#[test]
fn statuses_and_methods_without_a_body() {
    for status in ["204 No Content", "304 Not Modified"] {
        let wire = format!("HTTP/1.1 {status}\r\nContent-Length: 9\r\n\r\n");
        assert_eq!(whole(&wire).0, Ok(KEPT));
    }
    let mut parser = ResponseParser::new(MAX);
    parser.begin(&Asked { is_head: true, ..Asked::default() });
    assert_eq!(parser.feed(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n"), Ok(KEPT));
}

#[test]
fn interim_responses_are_skipped() {
    let wire = "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\n\
                HTTP/1.1 201 Created\r\nContent-Length: 1\r\nLocation: /1\r\n\r\nx";
    assert_eq!(whole(wire), (Ok(KEPT), 201, "x".to_owned()));
    for torn in [3, 25, 30, 70] {
        let mut parser = parser(true);
        let (a, b) = wire.as_bytes().split_at(torn);
        assert_eq!(fed(&mut parser, &[a, b]), Ok(KEPT));
        assert_eq!(header(&parser, "location").as_deref(), Some("/1"));
        assert_eq!(header(&parser, "link"), None);
        assert!(parser.continues());
    }
    let switching = "HTTP/1.1 101 Switching Protocols\r\n\r\n";
    assert!(malformed(switching).contains("switches"));
    let mut asked = ResponseParser::new(MAX);
    asked.begin(&Asked { upgrades: true, ..Asked::default() });
    assert_eq!((asked.feed(switching.as_bytes()), asked.status()), (Ok(LAST), 101));
}

#[test]
fn when_the_connection_may_be_reused() {
    let reusable = |version: &str, connection: &str| {
        let wire = format!("HTTP/{version} 200 OK\r\n{connection}Content-Length: 0\r\n\r\n");
        whole(&wire).0.unwrap()
    };
    assert_eq!(reusable("1.1", ""), KEPT);
    assert_eq!(reusable("1.1", "Connection: x, CLOSE\r\n"), LAST);
    assert_eq!(reusable("1.0", ""), LAST);
    assert_eq!(reusable("1.0", "Connection: Keep-Alive\r\n"), KEPT);
    let surplus = "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nxy";
    assert_eq!(whole(surplus), (Ok(LAST), 200, "x".to_owned()));
    let both =
        "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n";
    assert_eq!(whole(both).0, Ok(LAST));
}

#[test]
fn what_is_malformed() {
    assert_eq!(malformed("SSH-2.0-OpenSSH_9\r\n"), "not an HTTP/1.1 head");
    assert_eq!(malformed("HTTP/1.1 099 Low\r\n\r\n"), "status below 100");
    for length in ["-1", "+1", "5,", "99999999999999999999", "", "0x1"] {
        let wire = format!("HTTP/1.1 200 OK\r\nContent-Length:\t{length}\r\n\r\n");
        assert_eq!(malformed(&wire), "bad content length", "{length}");
    }
    let two = "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n";
    assert_eq!(malformed(two), "two content lengths");
    for body in ["\r\n", "g\r\n", "1\n", "fffffffffffffffff\r\n", "1;x\ny\r\n", "5 5\rx"] {
        let wire = format!("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{body}");
        assert_eq!(malformed(&wire), "bad chunk size", "{body}");
    }
    for body in ["1\r\nxx", "1\r\nx\rx", "0\r\n\rx"] {
        let wire = format!("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{body}");
        assert_eq!(malformed(&wire), "bad chunk framing", "{body}");
    }
}

/// RFC 9112 tells a client to bear these of old servers.
#[test]
fn old_syntax_is_borne() {
    let heads = [
        "HTTP/1.1 200 OK\nContent-Length: 2\n\n",
        "HTTP/1.1 200\r\nContent-Length: 2\r\n\r\n",
        "HTTP/1.1 200 \r\nContent-Length: 2\r\n\r\n",
        "HTTP/1.1 200 \u{e4}\u{f6}\r\nContent-Length: 2\r\n\r\n",
        "\r\n\r\n\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n",
        "HTTP/1.1  200  OK\r\nContent-Length: 2\r\n\r\n",
        "HTTP/1.1 200 OK\r\n X: y\r\nContent-Length: 2\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length : 2\r\n\r\n",
        "HTTP/1.1 200 OK\r\nX: a\r\n\tb\r\n  c\r\nContent-Length:\r\n 2\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\ncontent-length: 2\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 2, 2\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 000000000000000000000000002\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: identity\r\nContent-Length: 2\r\n\r\n",
    ];
    for head in heads {
        let wire = format!("{head}ok");
        assert_eq!(whole(&wire), (Ok(KEPT), 200, "ok".to_owned()), "{head:?}");
        for torn in 1..wire.len() {
            let (mut parser, (a, b)) = (parser(true), wire.as_bytes().split_at(torn));
            assert_eq!(fed(&mut parser, &[a, b]), Ok(KEPT), "{head:?} torn at {torn}");
        }
    }
    let mut folded = parser(true);
    folded.feed(b"HTTP/1.1 200 OK\r\nX: a\r\n\t b \r\n  c\r\nContent-Length: 0\r\n\r\n").unwrap();
    assert_eq!(header(&folded, "x").as_deref(), Some("a b c"));
}

/// RFC 9112 section 6.3: the first rule that applies frames the response.
#[test]
fn a_wrong_length_matters_where_it_frames() {
    let wrong = "Content-Length: x\r\n";
    let chunked = format!("HTTP/1.1 200 OK\r\n{wrong}Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n");
    assert_eq!(whole(&chunked).0, Ok(LAST));
    assert_eq!(whole(&format!("HTTP/1.1 204 x\r\n{wrong}\r\n")).0, Ok(KEPT));
    assert_eq!(malformed(&format!("HTTP/1.1 200 x\r\n{wrong}\r\n")), "bad content length");
    let old = "HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n";
    assert_eq!(whole(&format!("{old}1\r\nx\r\n0\r\n\r\n")), (Ok(LAST), 200, "x".to_owned()));
}

#[test]
fn chunks_of_old_servers() {
    let body =
        |body: &str| whole(&format!("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{body}"));
    let ok = (Ok(KEPT), 200, "ok".to_owned());
    assert_eq!(body("0000000000000000000000000000000002\r\nok\r\n00\r\n\r\n"), ok);
    assert_eq!(body("2  \r\nok\r\n0\r\nX: y\n\n"), ok, "field lines may end with a bare line feed");
    assert_eq!(body("2\r\nok\r\n0\r\n\n"), ok);
}

#[test]
fn a_head_has_any_number_of_lines() {
    for lines in [99, 100, 101, 5_000] {
        let head =
            format!("HTTP/1.1 200 OK\r\n{}Content-Length: 2\r\n\r\n", "A: b\r\n".repeat(lines));
        assert_eq!(whole(&format!("{head}ok")), (Ok(KEPT), 200, "ok".to_owned()), "{lines}");
    }
}

#[test]
fn a_head_that_comes_byte_by_byte_is_parsed_a_few_times() {
    let mut parser = parser(false);
    let wire = format!("HTTP/1.1 200 OK\r\n{}\r\n", "Abc: def\r\n".repeat(5_000));
    let began = std::time::Instant::now();
    for byte in wire.as_bytes() {
        assert_eq!(parser.feed(&[*byte]), Ok(Parsed::Partial));
    }
    assert!(parser.on_close() && parser.status() == 200);
    // Parsed anew for every byte it would take minutes.
    assert!(began.elapsed() < std::time::Duration::from_secs(5), "{:?}", began.elapsed());
}

#[test]
fn every_length_is_bounded_and_named() {
    let mut endless = parser(false);
    assert_eq!(endless.feed(b"HTTP/1.1 200 OK\r\nA: "), Ok(Parsed::Partial));
    let fed = (0..100).try_for_each(|_| endless.feed(&[b'a'; 1000]).map(|_| ()));
    assert_eq!(fed, Err(ResponseError::TooLarge { part: "head", max: MAX }));
    assert!(fed.unwrap_err().to_string().contains("`max_response_size`"));
    assert!(endless.head.capacity() <= 4 * MAX);

    let mut torn = parser(false);
    assert_eq!(torn.feed(b"HTTP/1.1 200 OK\r\n"), Ok(Parsed::Partial));
    let rest = [&b"Content-Length: 80000\r\n\r\n"[..], &[b'x'; 80_000]].concat();
    assert_eq!(torn.feed(&rest), Ok(KEPT), "a long body behind a torn head is not a long head");

    let mut big = parser(true);
    big.feed(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
    big.feed(&vec![b'x'; MAX]).unwrap();
    assert_eq!((big.body().len(), big.is_cut()), (MAX, false));
    big.feed(b"x").unwrap();
    assert!(big.on_close() && big.is_cut());
    assert_eq!((big.body().len(), big.body.capacity()), (0, 0));

    for line in ["1;", "0\r\nX"] {
        let mut parser = parser(false);
        parser.feed(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n").unwrap();
        parser.feed(line.as_bytes()).unwrap();
        assert!(parser.feed(&vec![b'x'; MAX - 2]).is_ok());
        let error = ResponseError::TooLarge { part: "framing", max: MAX };
        assert_eq!(parser.feed(b"xxx"), Err(error), "{line}");
        assert!(parser.feed(b"x").is_err(), "out of step until begin");
    }
}

#[test]
fn a_text_is_found_wherever_it_is_in_a_body_of_any_length() {
    let text = Some(std::rc::Rc::new(Finder::new("THE-END")));
    let mut parser = ResponseParser::new(MAX);
    parser.begin(&Asked { text, ..Asked::default() });
    let length = 3 * MAX + 7;
    parser.feed(format!("HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n").as_bytes()).unwrap();
    parser.feed(&[&vec![b'x'; 3 * MAX][..], b"THE"].concat()).unwrap();
    assert!(!parser.has_text());
    assert_eq!(parser.feed(b"-END"), Ok(KEPT));
    assert!(parser.has_text() && parser.body().is_empty());
}

#[test]
fn a_close_before_the_end_does_not_end_a_response() {
    let heads = ["", "HTTP/1.1 200 OK\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nx"];
    for head in heads {
        let mut parser = parser(false);
        assert_eq!(parser.feed(head.as_bytes()), Ok(Parsed::Partial));
        assert!(!parser.on_close(), "{head}");
    }
}

fn response() -> impl Strategy<Value = (Vec<u8>, Vec<u8>, bool)> {
    let body = proptest::collection::vec(any::<u8>(), 0..300);
    (body, 0..3_u8, 1..40_usize).prop_map(|(body, framing, chunk)| {
        let mut wire = b"HTTP/1.1 200 OK\r\nX-A: some value\r\n".to_vec();
        match framing {
            0 => {
                wire.extend(format!("Content-Length: {}\r\n\r\n", body.len()).as_bytes());
                wire.extend(&body);
            }
            1 => {
                wire.extend(b"Transfer-Encoding: chunked\r\n\r\n");
                for data in body.chunks(chunk) {
                    wire.extend(format!("{:x}\r\n", data.len()).as_bytes());
                    wire.extend(data);
                    wire.extend(b"\r\n");
                }
                wire.extend(b"0\r\n\r\n");
            }
            _ => {
                wire.extend(b"\r\n");
                wire.extend(&body);
            }
        }
        (wire, body, framing == 2)
    })
}

proptest! {
    #[test]
    fn any_chunking_gives_the_same_response(
        (wire, body, closes) in response(),
        cuts in proptest::collection::vec(1..60_usize, 1..40),
        retain in any::<bool>(),
    ) {
        let mut parser = parser(retain);
        let (mut rest, mut progress) = (&wire[..], Parsed::Partial);
        for cut in cuts.iter().cycle() {
            let (piece, tail) = rest.split_at((*cut).min(rest.len()));
            progress = parser.feed(piece).unwrap();
            rest = tail;
            if rest.is_empty() {
                break;
            }
            prop_assert_eq!(progress, Parsed::Partial);
        }
        if closes {
            prop_assert_eq!(progress, Parsed::Partial);
            prop_assert!(parser.on_close());
        } else {
            prop_assert_eq!(progress, KEPT);
        }
        prop_assert_eq!(parser.status(), 200);
        prop_assert_eq!(parser.body(), if retain { &body[..] } else { &[] });
        prop_assert_eq!(header(&parser, "x-a").is_some(), retain);
    }

    #[test]
    fn hostile_bytes_never_panic_and_never_grow_memory(
        prefix in 0..3_usize,
        noise in proptest::collection::vec(any::<u8>(), 0..400),
        digits in "[0-9a-fA-F;\r\n]{0,60}",
    ) {
        let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
        let heads = ["", "HTTP/1.1 200 OK\r\n", chunked];
        let mut parser = parser(true);
        let mut failed = parser.feed(heads[prefix].as_bytes()).is_err();
        for piece in [digits.as_bytes(), &noise] {
            let fed = parser.feed(piece);
            prop_assert!(!failed || fed.is_err(), "a failed parser stays failed");
            failed |= fed.is_err();
        }
        prop_assert!(!(failed && parser.on_close()));
        prop_assert!(parser.head.len() + parser.body.len() <= 600);
    }
}
