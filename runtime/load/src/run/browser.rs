//! What a VU has of a browser: a connection to each host, cookies, and the patience to follow where
//! it is redirected to.
//!
//! Sends a request and those that follow from it, each when the run permits it, and counts all but
//! the last, which is the step's answer and its caller's to judge. The step's `timeout` is for all
//! of them together, without what they wait for a permit.

use std::rc::Rc;

use hyperscale_core::stats::ErrorClass;

use super::Run;
use super::state::Sent as Underway;
use crate::flow::cookies::{Jar, path_of};
use crate::flow::redirect::{self, Sent};
use crate::flow::wire_log::{self, Wanted};
use crate::flow::{Checked, FlowRequest, digest};
use crate::http::connection::Connection;
use crate::http::exchange::{Exchange, Outgoing};
use crate::http::failure::Failure;
use crate::http::http2::Pool;
use crate::http::response::{Asked, ResponseParser};

/// What is said of a step whose last response led on once more.
const ENDLESS: &str =
    "it redirects on and on: raise `max_redirects`, or the step's `redirects`, if that is right";

/// A subscription that begins as its workflow ends has so long to come about, nanoseconds.
const SUBSCRIBED_MIN: u64 = 500_000_000;

/// For each host the connections that carry several requests, if it may have such.
pub(super) type Pools = Rc<[Option<Rc<Pool>>]>;

/// Connections and cookies of a VU.
#[derive(Debug)]
pub(super) struct Browser {
    /// The VU, and which of its visitors.
    of: (u32, usize),
    /// The number that plans know the VU by.
    pub(super) vu: u64,
    /// One for each host, made when it is needed.
    connections: Vec<Option<Box<Connection>>>,
    /// What those share with others of the VU.
    pub(super) pools: Pools,
    pub(super) cookies: Jar,
    /// The request with its cookies.
    wire: Vec<u8>,
    /// What the next response is read for, if its step's text is another every time.
    pub(super) asked: Option<Asked>,
    /// `user:password` for a challenge, if the step has them.
    pub(super) credentials: Vec<u8>,
    /// What is to be said of the last request, once it is judged.
    said: String,
    /// What the last request asked for whose response gives links.
    pub(super) path: Vec<u8>,
}

fn method_of(request: &[u8]) -> &[u8] {
    request.split(|b| *b == b' ').next().unwrap_or_default()
}

/// When a request starts, by the clock.
#[derive(Debug, Clone, Copy)]
pub(super) struct Times {
    /// No earlier than this.
    pub(super) started: u64,
    /// When the arrival was due whose first request it is.
    pub(super) due: Option<u64>,
}

/// The request that a response led to.
#[derive(Debug)]
struct Next {
    site: usize,
    head: usize,
    bytes: Vec<u8>,
    keeps_body: bool,
    /// It is the same request, and says who asks.
    is_answer: bool,
}

/// What a step's request came to.
#[derive(Debug)]
pub(super) struct Answer {
    /// The last exchange.
    pub(super) exchange: Exchange,
    /// It led elsewhere and was not followed.
    pub(super) lost: Option<Failure>,
    /// Which host answered.
    pub(super) site: usize,
    /// When the arrival was due, if this is its first request.
    pub(super) due: Option<u64>,
}

impl Browser {
    /// One that was nowhere yet.
    pub(super) fn new(run: &Run, of: (u32, usize), pools: Pools) -> Self {
        Self {
            of,
            vu: 0,
            connections: run.routes.iter().map(|_| None).collect(),
            pools,
            cookies: Jar::default(),
            wire: Vec::new(),
            asked: None,
            credentials: Vec::new(),
            said: String::new(),
            path: Vec::new(),
        }
    }

    /// Sends a step's request and, as often as the step allows, what it is redirected to.
    pub(super) async fn fetch(
        &mut self,
        run: &Rc<Run>,
        request: &FlowRequest,
        first: Sent<'_>,
        Times { mut started, mut due }: Times,
    ) -> Answer {
        let (mut site, mut head, mut hops) = (first.site, first.head, 0);
        let mut is_answer = false;
        let (mut followed, mut left, mut files) = (Vec::new(), request.timeout_ns, first.files);
        loop {
            let bytes = if followed.is_empty() { first.bytes } else { &followed[..] };
            let sent = Sent { site, bytes, head, files };
            started = run.turn(started).await;
            let exchange = self.send(run, (request, first.site), sent, (started, left)).await;
            let next = match self.answer(&exchange, sent).filter(|_| !is_answer) {
                Some(answer) if site == first.site => Some(Ok(answer)),
                _ => self.on_response(run, &exchange, sent, request.redirects, hops),
            };
            let (next, lost) = match next {
                Some(Ok(next)) => (Some(next), None),
                Some(Err(failure)) => (None, Some(failure)),
                None => (None, None),
            };
            let Some(next) = next else {
                if !request.links.is_empty() || run.flow.reads_url {
                    self.path.clear();
                    self.path.extend_from_slice(path_of(sent.bytes));
                }
                return Answer { exchange, lost, site, due };
            };
            run.on_exchange(self.of, &exchange, &Checked::default(), due.take());
            self.on_judged(run, "", true);
            left = left.saturating_sub(exchange.ended.saturating_sub(started));
            started = run.permitted().await;
            if !next.keeps_body {
                files = &[];
            }
            (site, head, followed) = (next.site, next.head, next.bytes);
            is_answer = next.is_answer;
            hops += u8::from(!is_answer);
        }
    }

    async fn send(
        &mut self,
        run: &Rc<Run>,
        (request, first): (&FlowRequest, usize),
        sent: Sent<'_>,
        (mut started, left): (u64, u64),
    ) -> Exchange {
        let host = &run.flow.sites.all()[sent.site];
        let with = self.cookies.add((sent.bytes, sent.head), host, started, &mut self.wire);
        let (bytes, head) = with.map_or((sent.bytes, sent.head), |head| (&self.wire[..], head));
        let template = request.template(first);
        let out = Outgoing {
            bytes,
            files: sent.files,
            head_start: template.head_start(head),
            closes: request.is_alone || template.closes(&bytes[..head]),
            asked: self.asked.as_ref().unwrap_or(&request.asked),
        };
        let connection = self.connections[sent.site].get_or_insert_with(|| {
            let (route, pool) = (run.routes[sent.site].clone(), self.pools[sent.site].clone());
            let connection = Connection::sharing(run.shared.clone(), route, pool);
            Box::new(connection.from(run.sources.of(self.vu)))
        });
        loop {
            run.on_request(self.of, Some(Underway::new(request.ordinal, started)));
            let mut span = (started, started.saturating_add(left));
            if request.subscribes() {
                // Else it would take all of `graceful_stop`, and its checks would see nothing.
                span.1 = span.1.min(run.issuing_ends().max(started + SUBSCRIBED_MIN));
            }
            let ended = connection.exchange(out, span, |now| run.permits(now)).await;
            if let Some(mut exchange) = ended {
                let method = request.method.as_ref();
                if let Some(method) = method {
                    let response = connection.response_mut();
                    method.read(&mut exchange, response, out.asked, request.subscribes());
                }
                if run.flow.told != Wanted::Nothing {
                    let who = wire_log::who(&run.slice.workflow, self.vu, request.ordinal);
                    let response = connection.response();
                    let said = method.map(|method| method.shown((bytes, head)));
                    let (said, secrets) = (said.as_deref().unwrap_or(bytes), &run.flow.secrets);
                    self.said = wire_log::said(&who, said, &exchange, response, secrets);
                }
                return exchange;
            }
            run.on_request(self.of, None);
            started = run.permitted().await;
        }
    }

    /// Something was said on a WebSocket by the step at this place.
    pub(super) fn tell(
        &mut self,
        run: &Run,
        (ordinal, said): (usize, &[u8]),
        exchange: &Exchange,
        response: &ResponseParser,
    ) {
        let who = wire_log::who(&run.slice.workflow, self.vu, ordinal);
        self.said = wire_log::said(&who, said, exchange, response, &run.flow.secrets);
    }

    /// A request with its cookies, for a host.
    pub(super) fn dressed<'a>(
        &'a mut self,
        run: &Run,
        (site, bytes, head): (usize, &'a [u8], usize),
        now: u64,
    ) -> &'a [u8] {
        let host = &run.flow.sites.all()[site];
        match self.cookies.add((bytes, head), host, now, &mut self.wire) {
            Some(_) => &self.wire,
            None => bytes,
        }
    }

    /// The same request once more, with the digest that the response asks for.
    fn answer(&self, exchange: &Exchange, sent: Sent<'_>) -> Option<Next> {
        if self.credentials.is_empty() || !matches!(exchange.result, Ok(401)) {
            return None;
        }
        let challenges = self.response(sent.site)?.values("www-authenticate");
        let (mut bytes, fresh) = (Vec::new(), exchange.ended ^ self.vu.rotate_left(48));
        let head = digest::answer(sent, &self.credentials, &challenges, fresh, &mut bytes)?;
        Some(Next { site: sent.site, head, bytes, keeps_body: true, is_answer: true })
    }

    /// Keeps the cookies of a response. The request that it leads to, with its host and the length
    /// of its head, or why that is not sent.
    fn on_response(
        &mut self,
        run: &Run,
        exchange: &Exchange,
        sent: Sent<'_>,
        most: u8,
        hops: u8,
    ) -> Option<Result<Next, Failure>> {
        let status = *exchange.result.as_ref().ok()?;
        let sites = &run.flow.sites;
        let response = self.connections[sent.site].as_deref()?.response();
        for line in response.cookies() {
            let host = &sites.all()[sent.site];
            self.cookies.set(line, host, path_of(sent.bytes), exchange.ended);
        }
        let location = response.location().filter(|_| most > 0 && redirect::leads_on(status))?;
        if hops == most {
            return Some(Err(Failure::fixed(ErrorClass::Limit, ENDLESS)));
        }
        let mut bytes = Vec::new();
        let followed = redirect::follow(sent, (status, location), sites, &mut bytes);
        Some(match followed {
            Ok((site, head)) => {
                let keeps_body = method_of(&bytes) == method_of(sent.bytes);
                Ok(Next { site, head, bytes, keeps_body, is_answer: false })
            }
            Err(error) => {
                Err(Failure::made(ErrorClass::Limit, format!("it redirects, and {error}")))
            }
        })
    }

    /// Logs the last request with what was made of it, if somebody wants to read such a one.
    pub(super) fn on_judged(&self, run: &Run, judged: &str, is_good: bool) {
        if run.flow.told == Wanted::All || run.flow.told == Wanted::Failed && !is_good {
            wire_log::tell(&format!("{}{judged}", self.said));
        }
    }

    /// Where the last response came from.
    pub(super) fn url(&self, run: &Run, site: usize) -> String {
        let host = &run.flow.sites.all()[site];
        let scheme = if host.is_secure { "https" } else { "http" };
        format!("{scheme}://{}{}", host.authority, String::from_utf8_lossy(&self.path))
    }

    /// When the certificate of a host ends, in seconds since 1970.
    pub(super) fn certificate_ends(&self, site: usize) -> Option<i64> {
        self.connections[site].as_deref().and_then(Connection::certificate_ends)
    }

    /// What a host answered last, as far as it was kept.
    pub(super) fn response(&self, site: usize) -> Option<&ResponseParser> {
        self.connections[site].as_deref().map(Connection::response)
    }

    /// Frees what the last response of a host left behind.
    pub(super) fn forget_response(&mut self, site: usize) {
        self.connections[site].iter_mut().for_each(|connection| connection.forget_response());
    }

    /// Closes all connections; the next requests open others.
    pub(super) fn close(&mut self) {
        self.connections.iter_mut().flatten().for_each(|connection| connection.close());
    }
}
