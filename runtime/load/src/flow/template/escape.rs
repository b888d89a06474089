//! Values as the place that they are put into wants them.

/// Appends a path and query as RFC 3986 wants it: what is encoded stays so, what it has no room for
/// is encoded.
pub(crate) fn append_encoded(out: &mut Vec<u8>, path: &[u8]) {
    for (at, b) in path.iter().enumerate() {
        let code = || path.get(at + 1..at + 3).is_some_and(|c| c.iter().all(u8::is_ascii_hexdigit));
        let stays = if *b == b'%' { code() } else { b"!$&'()*+,;=:@/?".contains(b) };
        if stays {
            out.push(*b);
        } else {
            append_percent(out, &[*b]);
        }
    }
}

const HEX: &[u8; 16] = b"0123456789ABCDEF";

/// Appends a value of which only unreserved characters stand for themselves.
pub(crate) fn append_percent(out: &mut Vec<u8>, value: &[u8]) {
    for &b in value {
        if b.is_ascii_alphanumeric() || b"-._~".contains(&b) {
            out.push(b);
        } else {
            out.extend_from_slice(&[b'%', HEX[(b >> 4) as usize], HEX[(b & 15) as usize]]);
        }
    }
}

/// Appends a value as it stands between the quotes of JSON.
pub(crate) fn append_json(out: &mut Vec<u8>, value: &[u8]) {
    for &b in value {
        match b {
            b'"' | b'\\' => out.extend_from_slice(&[b'\\', b]),
            0..0x20 => {
                out.extend_from_slice(b"\\u00");
                out.extend_from_slice(&[HEX[(b >> 4) as usize], HEX[(b & 15) as usize]]);
            }
            _ => out.push(b),
        }
    }
}
