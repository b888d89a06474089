//! The flags of curl, by their long names. All that fit HTTP are known here, if only to tell their
//! values from addresses.

use hyperscale_core::plan::nearest;

/// Flags that are imported. A letter stands before its name, and `=` behind one with a value.
const IMPORTED: &str = "A:user-agent= b:cookie= d:data= E:cert= e:referer= F:form= G:get \
    g:globoff H:header= I:head k:insecure L:location m:max-time= r:range= T:upload-file= \
    U:proxy-user= u:user= X:request= x:proxy= 4:ipv4 6:ipv6 ::next basic cacert= compressed \
    connect-to= data-ascii= data-binary= data-raw= data-urlencode= digest form-string= http1.1 \
    http2-prior-knowledge json= key= location-trusted max-redirs= noproxy= oauth2-bearer= resolve= \
    tlsv1.3 unix-socket= url= url-query=";
/// Those that change nothing in what is sent, or ask for what a plan does anyway.
const IDLE: &str = "c:cookie-jar= D:dump-header= f:fail i:include J:remote-header-name N:no-buffer \
    O:remote-name o:output= q:disable R:remote-time S:show-error s:silent v:verbose w:write-out= \
    #:progress-bar 1:tlsv1 create-dirs fail-early fail-with-body http2 no-clobber no-keepalive \
    no-progress-meter output-dir= path-as-is raw remote-name-all remove-on-error show-headers \
    ssl-no-revoke stderr= styled-output tcp-nodelay tlsv1.0 tlsv1.1 tlsv1.2 trace= trace-ascii= \
    trace-time xattr";
/// Those for which a plan has no word.
const DROPPED: &str = "C:continue-at= j:junk-session-cookies K:config= n:netrc p:proxytunnel \
    Y:speed-limit= y:speed-time= Z:parallel z:time-cond= 0:http1.0 2:sslv2 3:sslv3 \
    abstract-unix-socket= alt-svc= anyauth aws-sigv4= ca-native capath= cert-status cert-type= \
    ciphers= connect-timeout= crlf crlfile= curves= delegation= dns-servers= doh-url= \
    etag-compare= etag-save= expect100-timeout= false-start form-escape= haproxy-protocol hsts= \
    http0.9 http3 http3-only ignore-content-length interface= keepalive-time= key-type= libcurl= \
    limit-rate= local-port= max-filesize= negotiate netrc-file= netrc-optional no-alpn no-npn \
    no-sessionid ntlm ntlm-wb parallel-immediate parallel-max= pass= pinnedpubkey= post301 post302 \
    post303 preproxy= proto= proto-default= proto-redir= proxy-anyauth proxy-basic proxy-cacert= \
    proxy-cert= proxy-digest proxy-header= proxy-insecure proxy-key= proxy-negotiate proxy-ntlm \
    rate= request-target= retry= retry-all-errors retry-connrefused retry-delay= retry-max-time= \
    socks4= socks4a= socks5= socks5-hostname= ssl ssl-reqd tcp-fastopen tls-max= tls13-ciphers= \
    tr-encoding variable=";

/// The flags of one transfer in their order, each with its value. Addresses are those of `url`.
#[derive(Default, Debug)]
pub(super) struct Flags(pub(super) Vec<(&'static str, Vec<u8>)>);

impl Flags {
    pub(super) fn has(&self, name: &str) -> bool {
        self.0.iter().any(|(known, _)| *known == name)
    }

    pub(super) fn all(&self, name: &str) -> Vec<String> {
        let values = self.0.iter().filter(|(known, _)| *known == name);
        values.map(|(_, value)| String::from_utf8_lossy(value).into_owned()).collect()
    }

    /// The value that counts.
    pub(super) fn last(&self, name: &str) -> Option<String> {
        self.all(name).pop()
    }

    /// The names of those for which a plan has no word.
    pub(super) fn dropped(&self) -> impl Iterator<Item = &'static str> {
        self.0.iter().map(|(name, _)| *name).filter(|name| of(DROPPED).any(|of| of.name == *name))
    }
}

/// The transfers of a command, which `--next` divides.
///
/// # Errors
/// A flag that is not known, or that lacks its value.
pub(super) fn parse(words: &[Vec<u8>]) -> Result<Vec<Flags>, String> {
    let (mut all, mut flags) = (Vec::new(), Flags::default());
    let mut words = words.iter().map(Vec::as_slice);
    while let Some(word) = words.next() {
        let mut found = Vec::new();
        if word == b"--" {
            flags.0.extend(words.by_ref().map(|url| ("url", url.to_vec())));
        } else if let Some(long) = word.strip_prefix(b"--") {
            let at = long.iter().position(|byte| *byte == b'=').unwrap_or(long.len());
            let name = String::from_utf8_lossy(&long[..at]);
            match (named(&name), name.strip_prefix("no-").and_then(named)) {
                (Some(flag), _) => found.push((flag, long.get(at + 1..))),
                (None, Some(undone)) => flags.0.retain(|(name, _)| *name != undone.name),
                (None, None) => return Err(unknown(&name)),
            }
        } else if let Some(letters) = word.strip_prefix(b"-") {
            for (at, letter) in letters.iter().enumerate() {
                let flag = known().find(|flag| flag.letter == Some(*letter));
                let letter = char::from(*letter).escape_default();
                let flag = flag.ok_or_else(|| format!("`-{letter}` is not known: leave it out"))?;
                found.push((flag, Some(&letters[at + 1..]).filter(|rest| !rest.is_empty())));
                if flag.has_value {
                    break;
                }
            }
        } else {
            flags.0.push(("url", word.to_vec()));
        }
        for (Flag { name, has_value, .. }, attached) in found {
            let value = if has_value { attached.or_else(|| words.next()) } else { Some(&[][..]) };
            let value = value.ok_or_else(|| format!("`--{name}` needs a value"))?;
            flags.0.push((name, value.to_vec()));
            all.extend((name == "next").then(|| std::mem::take(&mut flags)));
        }
    }
    all.push(flags);
    Ok(all)
}

#[derive(Clone, Copy)]
struct Flag {
    letter: Option<u8>,
    name: &'static str,
    has_value: bool,
}

fn of(list: &'static str) -> impl Iterator<Item = Flag> {
    list.split(' ').map(|word| {
        let (letter, rest) = word.rsplit_once(':').unwrap_or(("", word));
        let name = rest.trim_end_matches('=');
        Flag { letter: letter.bytes().next(), name, has_value: name != rest }
    })
}

fn known() -> impl Iterator<Item = Flag> {
    [IMPORTED, IDLE, DROPPED].into_iter().flat_map(of)
}

/// The flag of this name, or the only one that begins so.
fn named(name: &str) -> Option<Flag> {
    let mut longer = known().filter(|flag| flag.name.starts_with(name));
    known().find(|flag| flag.name == name).or(longer.next().filter(|_| longer.next().is_none()))
}

fn unknown(name: &str) -> String {
    let near = nearest(name, known().map(|flag| flag.name));
    let fix = near.map_or("leave it out".to_owned(), |near| format!("did you mean `--{near}`?"));
    format!("`--{}` is not known: {fix}", name.escape_debug())
}
