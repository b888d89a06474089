use std::fmt::Write as _;

use super::*;
use crate::http::http2::frame::{END_HEADERS, END_STREAM};

/// A connection whose target has said its settings, and what the client said so far.
fn settled(settings: &[u8]) -> Client {
    let mut client = Client::new(1000);
    client.out.clear();
    assert_eq!(said(&mut client, &[(Kind::Settings, 0, 0, settings)]), "");
    assert_eq!(written(&mut client), "Settings/1 on 0: ");
    client
}

fn get(client: &mut Client) -> u32 {
    client.begin(true, |out, encoder| encoder.field(out, (b":method", b"GET"), false)).0
}

/// What frames mean.
fn said(client: &mut Client, frames: &[(Kind, u8, u32, &[u8])]) -> String {
    let mut bytes = Vec::new();
    for (kind, flags, stream, payload) in frames {
        frame::write(&mut bytes, *kind, *flags, *stream, payload);
    }
    let mut log = Vec::new();
    let read = client.on_bytes(&bytes, &mut |told| {
        let event = match told.event {
            Event::Head(text) | Event::Trailers(text) => {
                String::from_utf8_lossy(text).replace("\r\n", "/")
            }
            Event::Data(data) => format!("{} bytes", data.len()),
            event => format!("{event:?}"),
        };
        log.push(format!("{}: {event}", told.stream));
    });
    if let Err(broken) = read {
        log.push(broken.to_string());
    }
    log.join(", ")
}

/// What the client has to say, and that it was written.
fn written(client: &mut Client) -> String {
    let (out, mut log) = (std::mem::take(&mut client.out), String::new());
    client.on_written();
    let mut rest = &out[..];
    while let Some(head) = FrameHead::read(rest) {
        let payload = &rest[HEAD..HEAD + head.length];
        let shown = if payload.len() > 8 {
            format!("{} bytes", payload.len())
        } else {
            data_encoding::HEXLOWER.encode(payload)
        };
        write!(log, "{:?}/{} on {}: {shown}", head.kind, head.flags, head.stream).unwrap();
        rest = &rest[HEAD + head.length..];
        log.push_str(if rest.is_empty() { "" } else { ", " });
    }
    log
}

#[test]
fn it_begins_as_the_rfc_wants() {
    let mut client = Client::new(1000);
    assert!(client.out.starts_with(PREFACE));
    client.out.drain(..PREFACE.len());
    assert_eq!(written(&mut client), "Settings/0 on 0: 18 bytes, WindowUpdate/0 on 0: 3fff0001");
}

#[test]
fn a_body_leaves_as_windows_open() {
    // The first window of a stream is 5 bytes.
    let mut client = settled(&[0, 4, 0, 0, 0, 5]);
    let (id, _) = client.begin(false, |_, _| {});
    assert_eq!((id, client.room(id)), (1, 5));
    client.send(id, b"12345", false);
    assert_eq!(client.room(id), 0);
    assert_eq!(written(&mut client), "Headers/4 on 1: , Data/0 on 1: 3132333435");
    assert_eq!(said(&mut client, &[(Kind::WindowUpdate, 0, 1, &[0, 0, 0, 9])]), "1: Room");
    assert_eq!(client.room(id), 9);
    // A smaller window takes back what was given.
    let smaller = said(&mut client, &[(Kind::Settings, 0, 0, &[0, 4, 0, 0, 0, 0])]);
    assert_eq!((smaller.as_str(), client.room(id)), ("1: Room", 4));
    client.send(id, b"6", true);
    assert_eq!(said(&mut client, &[(Kind::WindowUpdate, 0, 1, &[0, 0, 0, 9])]), "");
}

#[test]
fn a_large_head_is_cut_into_frames() {
    let mut client = settled(&[]);
    let value = vec![b'x'; 2 * PAYLOAD_MAX];
    let (_, size) = client.begin(true, |out, encoder| encoder.field(out, (b"a", &value), true));
    assert_eq!(client.out.len(), size);
    let expected = "Headers/1 on 1: 16384 bytes, Continuation/0 on 1: 16384 bytes, \
                    Continuation/4 on 1: 0000000000000000";
    let frames = written(&mut client);
    assert_eq!(frames.split(": ").count(), 4, "{frames}");
    assert_eq!(frames[..66], expected[..66]);
    assert!(frames.contains("Continuation/4 on 1"), "{frames}");
}

#[test]
fn who_leaves_early_says_so_and_hears_no_more() {
    let mut client = settled(&[]);
    let (first, second) = (get(&mut client), get(&mut client));
    written(&mut client);
    client.end(first);
    assert_eq!(written(&mut client), "Reset/0 on 1: 00000008");
    let late = [
        (Kind::Headers, END_HEADERS, first, &b"\x88\x40\x01a\x01b"[..]),
        (Kind::Data, END_STREAM, first, b"late"),
        // The table knows what was said to nobody.
        (Kind::Headers, END_HEADERS | END_STREAM, second, b"\x88\xbe"),
    ];
    assert_eq!(said(&mut client, &late), "3: HTTP/1.1 200 /a: b//, 3: Ended");
    client.end(second);
    assert_eq!(written(&mut client), "");
}

#[test]
fn windows_open_again_when_half_is_used() {
    let mut client = settled(&[]);
    let id = get(&mut client);
    said(&mut client, &[(Kind::Headers, END_HEADERS, id, b"\x88")]);
    written(&mut client);
    let data = vec![0; PAYLOAD_MAX];
    let frames = STREAM_WINDOW as usize / PAYLOAD_MAX;
    for nth in 1..=frames {
        said(&mut client, &[(Kind::Data, 0, id, &data)]);
        let opened = if nth == frames / 2 + 1 { "WindowUpdate/0 on 1: 00204000" } else { "" };
        assert_eq!(written(&mut client), opened, "{nth}");
    }
}

#[test]
fn a_farewell_names_what_was_not_processed() {
    let mut client = settled(&[0, 3, 0, 0, 0, 2]);
    assert!(client.has_room(9) && !client.has_room(0));
    get(&mut client);
    get(&mut client);
    assert!(!client.has_room(9), "the target takes two");
    let last_1 = [0, 0, 0, 1, 0, 0, 0, 0];
    assert_eq!(said(&mut client, &[(Kind::GoAway, 0, 0, &last_1)]), "3: Unprocessed");
    client.end(3);
    assert!(!client.has_room(9), "it is leaving");
    assert_eq!(client.left(), Some(Code::NO_ERROR));
    let answer = [(Kind::Headers, END_HEADERS | END_STREAM, 1, &b"\x88"[..])];
    assert_eq!(said(&mut client, &answer), "1: HTTP/1.1 200 //, 1: Ended");
}
