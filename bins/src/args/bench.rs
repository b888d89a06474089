//! The flags of `bench` and `ping`. Where other load testers disagree, a letter is oha's.

use std::path::PathBuf;

use clap::Args;

use super::{Local, Shown};
use crate::commands::bench;

pub(super) const EXAMPLES: &str = "Examples:
  hyperscale bench localhost:8080              200 requests over 50 connections
  hyperscale bench -c 100 -z 30s http://host/  all that 100 get in 30 s
  hyperscale bench -q 500 -z 1m http://host/   500 a second, however slow it is
  hyperscale bench -d '{\"a\":1}' -T application/json http://host/items
  hyperscale bench --rand-regex-url 'http://host/items/[0-9]{3}'
  hyperscale bench --plan http://host/ > plan.yaml";

#[derive(Args, Debug)]
pub(crate) struct Bench {
    /// Connections that are open at once [default: 50, and up to 1000 if -q needs them]
    #[arg(short = 'c', value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) connections: Option<u32>,
    /// How many requests, exactly: 200, 10k, 1m [default: 200]
    #[arg(short = 'n', value_name = "N", value_parser = bench::count)]
    pub(crate) requests: Option<u64>,
    /// For how long, in place of -n: 30s, 5m
    #[arg(short = 'z', value_name = "TIME", value_parser = bench::span)]
    pub(crate) duration: Option<String>,
    /// Wait for requests that are open when the time is over
    #[arg(short = 'w', long = "wait-ongoing-requests-after-deadline")]
    pub(crate) waits: bool,
    /// Requests a second over all connections, however slow the answers are; for 10s unless -z.
    /// With -n, at most so many
    #[arg(short = 'q', value_name = "RATE", value_parser = bench::rate)]
    pub(crate) rate: Option<String>,
    /// Count times from the planned start, too, as http_req_latency; -q without -n always does
    #[arg(long, requires = "rate")]
    pub(crate) latency_correction: bool,
    /// Send in bursts, so far apart
    #[arg(long, value_name = "TIME", value_parser = bench::span, conflicts_with = "rate")]
    pub(crate) burst_delay: Option<String>,
    /// Requests of a burst, each on a connection of its own [default: 1]
    #[arg(long, value_name = "N", requires = "burst_delay")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) burst_rate: Option<u32>,
    /// Requests at a time on each connection, with --http2 [default: 1]
    #[arg(short = 'p', value_name = "N", value_parser = bench::streams)]
    pub(crate) parallel: Option<u16>,
    /// Print the plan that does the same, and load nothing
    #[arg(long)]
    pub(crate) plan: bool,
    /// No progress, only the summary
    #[arg(long)]
    pub(crate) quiet: bool,
    #[command(flatten)]
    pub(crate) request: Request,
    #[command(flatten)]
    pub(crate) shown: Shown,
    #[command(flatten)]
    pub(crate) local: Local,
}

#[derive(Args, Debug)]
#[command(next_help_heading = "Request")]
pub(crate) struct Request {
    /// Where to: host:port/path; http:// may be left out
    pub(crate) url: String,
    /// The path of URL is a regular expression, of which each request draws a text; . is a dot
    #[arg(long, conflicts_with = "urls_from_file")]
    pub(crate) rand_regex_url: bool,
    /// URL is a file with an address on each line, of which each request draws one
    #[arg(long)]
    pub(crate) urls_from_file: bool,
    /// Method [default: GET, with a body POST]
    #[arg(short = 'm', long, value_name = "METHOD", value_parser = method)]
    pub(crate) method: Option<String>,
    /// Header, 'Name: value'; repeat it for more
    #[arg(short = 'H', value_name = "HEADER")]
    pub(crate) headers: Vec<String>,
    /// Body
    #[arg(short = 'd', value_name = "TEXT", group = "content")]
    pub(crate) body: Option<String>,
    /// Body from a file
    #[arg(short = 'D', value_name = "FILE", group = "content")]
    pub(crate) body_file: Option<PathBuf>,
    /// A part of a multipart body, name=value or name=@file; repeat it for more
    #[arg(short = 'F', long = "form", value_name = "PART", group = "content")]
    pub(crate) parts: Vec<String>,
    /// Content-Type of the body
    #[arg(short = 'T', value_name = "TYPE", value_parser = bench::content_type)]
    pub(crate) content_type: Option<String>,
    /// Accept header
    #[arg(short = 'A', value_name = "TYPE", value_parser = bench::accept)]
    pub(crate) accept: Option<String>,
    /// Basic authentication
    #[arg(short = 'a', value_name = "USER:PASSWORD")]
    pub(crate) basic: Option<String>,
    /// Host header
    #[arg(long, value_name = "HOST")]
    pub(crate) host: Option<String>,
    /// When a request has failed for want of an answer: 500ms, 10s [default: 60s]
    #[arg(short = 't', value_name = "TIME", value_parser = bench::timeout)]
    pub(crate) timeout: Option<String>,
    /// How many redirects are followed, each a request of its own
    #[arg(short = 'r', long, value_name = "N", default_value = "0")]
    #[arg(value_parser = bench::redirects)]
    pub(crate) redirect: u8,
    #[command(flatten)]
    pub(crate) connection: Connection,
}

#[derive(Args, Debug)]
#[command(next_help_heading = "Connection")]
pub(crate) struct Connection {
    /// Speak HTTP/2, without TLS from the first byte on
    #[arg(long, conflicts_with = "http_version")]
    pub(crate) http2: bool,
    /// 1.1, 2, or auto: what an https:// host offers [default: 1.1, of ping auto]
    #[arg(long, value_name = "VERSION")]
    pub(crate) http_version: Option<String>,
    /// A connection for every request
    #[arg(long)]
    pub(crate) disable_keepalive: bool,
    /// Changes nothing: no compression is asked for unless a header does
    #[arg(long, hide = true)]
    pub(crate) disable_compression: bool,
    /// HTTP proxy, user:password@host:port
    #[arg(short = 'x', value_name = "PROXY")]
    pub(crate) proxy: Option<String>,
    /// Where connections to a host go; repeat it for more
    #[arg(long, value_name = "HOST:PORT:IP:PORT")]
    pub(crate) connect_to: Vec<String>,
    /// Connect to this socket, whatever the host is called
    #[arg(long, value_name = "PATH", conflicts_with = "connect_to")]
    pub(crate) unix_socket: Option<String>,
    /// Only addresses of IPv4
    #[arg(long, conflicts_with = "ipv6")]
    pub(crate) ipv4: bool,
    /// Only addresses of IPv6
    #[arg(long)]
    pub(crate) ipv6: bool,
    /// Accept any certificate of an https:// host
    #[arg(long)]
    pub(crate) insecure: bool,
    /// Trust the authorities of this PEM file, too
    #[arg(long, value_name = "FILE")]
    pub(crate) cacert: Option<String>,
    /// Client certificate, PEM
    #[arg(long, value_name = "FILE", requires = "key")]
    pub(crate) cert: Option<String>,
    /// Its key, PEM
    #[arg(long, value_name = "FILE", requires = "cert")]
    pub(crate) key: Option<String>,
}

fn method(text: &str) -> Result<String, String> {
    let is_word = !text.is_empty() && text.chars().all(|c| c.is_ascii_alphabetic());
    let streams = if text.parse::<u32>().is_ok() { "; streams (h2load) are `-p`" } else { "" };
    let wrong = || format!("`{text}` is not a method like GET or POST{streams}");
    is_word.then(|| text.to_ascii_uppercase()).ok_or_else(wrong)
}
