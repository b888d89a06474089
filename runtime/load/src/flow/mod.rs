//! A workflow's flow, compiled when its run is prepared: requests serialised, expectations ready.

mod capture;
pub(super) mod cookies;
pub(super) mod digest;
pub(super) mod function;
pub(super) mod known;
pub(super) mod link;
pub(crate) mod look;
mod pattern;
pub(super) mod redirect;
pub(super) mod secret;
pub(super) mod sites;
pub(super) mod template;
mod verdict;
pub(super) mod wire_log;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use hyperscale_core::ids::FileHash;
use hyperscale_core::plan::expression::{Known, Term, Value};
use hyperscale_core::plan::{
    Capture, CaptureFrom, Check, DIGEST, Pause, Piece, RequestStep, Rule, Slice, Step, Talk, Word,
    grpc,
};
use hyperscale_core::stats::ErrorClass;
use memchr::memmem::Finder;

use crate::grpc::{Method, Methods};
use crate::http::failure::Failure;
use crate::http::response::{Asked, ResponseParser};
use crate::table::Table;
use capture::Found;
use cookies::Jar;
use known::{links, settled};
use look::Look;
use secret::Secrets;
use sites::Sites;
use template::{Hole, RequestParts, RequestTemplate, TemplateError};
pub(super) use verdict::Checked;

/// A compiled flow.
#[derive(Debug)]
pub(super) struct Flow {
    /// As many as the workflow has, each in its place.
    pub(super) steps: Vec<FlowStep>,
    /// Where the steps are that a VU does before its first iteration, in every iteration, and after
    /// its last one.
    pub(super) acts: [Range<usize>; 3],
    /// A VU has something to do after its last iteration: `on_stop`, or closing what it holds.
    pub(super) takes_leave: bool,
    /// How many of the steps are requests.
    pub(super) requests: usize,
    /// The places of groups.
    pub(super) groups: Vec<usize>,
    /// Slots with links that requests follow, and with what those were made of.
    pub(super) links: BTreeSet<u16>,
    /// Somebody asks where responses came from.
    pub(super) reads_url: bool,
    /// A step reads what comes on a WebSocket.
    pub(super) reads_messages: bool,
    /// Somebody asks how long certificates are valid.
    pub(super) reads_certificate: bool,
    pub(super) secrets: Secrets,
    /// Requests and responses are logged.
    pub(super) told: wire_log::Wanted,
    /// Of each data source, the rows of its stored file.
    pub(super) tables: Vec<Option<Arc<Table>>>,
    /// Where they go.
    pub(super) sites: Sites,
}

/// The stored files of a slice.
#[derive(Debug, Default)]
pub(crate) struct Supplies {
    /// Of each data source, the rows of its file.
    pub(crate) tables: Vec<Option<Arc<Table>>>,
    /// What requests carry.
    pub(crate) bodies: BTreeMap<FileHash, Bytes>,
}

/// A compiled step.
#[derive(Debug)]
pub(super) enum FlowStep {
    Request(Box<FlowRequest>),
    Think(Pause),
    /// Until the iteration has lasted so many nanoseconds.
    Pace {
        span: u64,
    },
    /// So many requests that follow are made at the same time.
    Together(usize),
    /// What the core does.
    Control,
}

/// A compiled request.
#[derive(Debug)]
pub(super) struct FlowRequest {
    /// Its place among the requests of the flow.
    pub(super) ordinal: usize,
    /// What it speaks.
    pub(super) talk: Talk,
    /// What it calls, if that is gRPC.
    pub(super) method: Option<Method>,
    /// One; of a link, one for each host that it may lead to.
    templates: Vec<RequestTemplate>,
    /// Which host it goes to, if it is no link.
    pub(super) site: usize,
    /// What gives the link that it is.
    pub(super) link: Option<Hole>,
    pub(super) asked: Asked,
    pub(super) timeout_ns: u64,
    /// Slots that it fills and that later requests follow as links.
    pub(super) links: Vec<u16>,
    /// The text that the body must contain, if it is another every time.
    pub(super) expected: Vec<Piece>,
    /// `user:password` for who asks for a digest of it.
    pub(super) credentials: Vec<Piece>,
    statuses: Vec<(u16, u16)>,
    captures: Vec<(Capture, Look)>,
    checks: Vec<Check>,
    /// What the checks look for.
    looks: Vec<(CaptureFrom, Look)>,
    max_response_size: u64,
    /// How many redirects are followed.
    pub(super) redirects: u8,
    /// Its connection carries no other request.
    pub(super) is_alone: bool,
}

/// A value for later steps of an iteration.
#[derive(Clone, Debug, Default)]
pub(super) struct Captured {
    pub(super) text: Vec<u8>,
    /// An empty text may be what was captured.
    pub(super) is_known: bool,
    /// It is a number, a truth value, a list or an object in JSON.
    pub(super) is_json: bool,
}

impl Flow {
    /// Compiles the flow of a slice for its hosts.
    ///
    /// # Errors
    /// The first request that could not be sent.
    pub(super) fn compile(
        slice: &Slice,
        sites: Sites,
        supplies: Supplies,
    ) -> Result<Self, TemplateError> {
        let Supplies { tables, bodies } = supplies;
        let (mut requests, links) = (0, links(&slice.workflow));
        let secrets = secret::found(slice.secrets.iter().map(String::as_str));
        let secrets = secrets.map_err(TemplateError::Language)?;
        let methods = Methods::new(&slice.http.descriptors).map_err(TemplateError::Language)?;
        let (mut groups, mut steps) = (Vec::new(), Vec::with_capacity(slice.workflow.flow.len()));
        for (place, step) in slice.workflow.flow.iter().enumerate() {
            steps.push(match step {
                Step::Request(step) => {
                    requests += 1;
                    let step = settled(step, &secrets);
                    let (links, sites, bodies) = (&links, &sites, &bodies);
                    let around = Around { slice, links, sites, bodies, methods: &methods };
                    FlowStep::Request(Box::new(compile(&step, requests - 1, around)?))
                }
                Step::Think(pause) => FlowStep::Think(*pause),
                Step::Pace(span) => FlowStep::Pace { span: nanos(span) },
                Step::Block(block) if block.rule == Rule::Parallel => {
                    FlowStep::Together(block.bodies.first().map_or(0, |body| usize::from(*body)))
                }
                Step::Block(block) => {
                    groups.extend(matches!(block.rule, Rule::Group(_)).then_some(place));
                    FlowStep::Control
                }
                Step::Set(_) | Step::Record(_) | Step::Stop(_) => FlowStep::Control,
            });
        }
        let acts = slice.workflow.acts();
        let reads =
            |known| slice.workflow.expressions().any(|of| of.0.contains(&Term::Known(known)));
        let (reads_url, reads_certificate) = (reads(Known::Url), reads(Known::CertificateDays));
        let told = wire_log::Wanted::now();
        Ok(Self {
            steps,
            takes_leave: !acts[2].is_empty() || slice.workflow.holds_sessions(),
            acts,
            requests,
            groups,
            links,
            reads_url,
            reads_messages: slice.workflow.requests().any(|step| step.talk.reads()),
            reads_certificate,
            secrets,
            told,
            tables,
            sites,
        })
    }
}

impl Flow {
    /// Whether a step calls a method at one of the hosts.
    pub(super) fn calls(&self, site: usize) -> bool {
        let is_call = |step: &FlowStep| match step {
            FlowStep::Request(request) => request.method.is_some() && request.site == site,
            _ => false,
        };
        self.steps.iter().any(is_call)
    }
}

pub(super) fn nanos(span: &std::time::Duration) -> u64 {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)
}

/// What a request is compiled with.
#[derive(Clone, Copy)]
struct Around<'a> {
    slice: &'a Slice,
    links: &'a BTreeSet<u16>,
    sites: &'a Sites,
    bodies: &'a BTreeMap<FileHash, Bytes>,
    methods: &'a Methods,
}

fn compile(
    step: &RequestStep,
    ordinal: usize,
    Around { slice, links, sites, bodies, methods }: Around<'_>,
) -> Result<FlowRequest, TemplateError> {
    let (site, link) = match step.target.0.first() {
        Some(Piece::Text(text)) => (sites.of(text.as_bytes())?.unwrap_or(0), None),
        Some(Piece::Bytes(_) | Piece::File(_) | Piece::Index | Piece::Vu) | None => (0, None),
        Some(hole) => (0, Some(Hole::of(hole))),
    };
    let towards = if link.is_some() { sites.all() } else { &sites.all()[site..=site] };
    let credentials = step.headers.iter().filter(|(name, _)| name == DIGEST);
    let credentials: Vec<Piece> = credentials.flat_map(|(_, text)| text.0.to_vec()).collect();
    let index_header = slice.index_header.then_some(slice.workflow.name.as_str());
    let method = called(step, methods)?;
    let template = |target| {
        let method = method.as_ref();
        RequestTemplate::new(RequestParts { target, step, index_header, bodies, method })
    };
    let templates = towards.iter().map(template).collect::<Result<Vec<_>, _>>()?;
    let text = step.expect_body.as_ref().map(|text| finder(text.written().as_bytes()));
    let filled = step.expect_body.iter().filter(|text| !text.is_constant());
    let looked = step.checks.iter().flat_map(|check| check.condition.0.iter());
    let looked = looked.filter_map(|term| match term {
        Term::Found(from) => Some(from),
        _ => None,
    });
    let look = |from| Look::new(from).map_err(TemplateError::Language);
    let looks = looked.map(|from| look(from).map(|look| (from.clone(), look)));
    let looks = looks.collect::<Result<Vec<_>, _>>()?;
    let captures = step.captures.iter().map(|one| look(&one.from).map(|look| (one.clone(), look)));
    let captures = captures.collect::<Result<Vec<_>, _>>()?;
    let from = || step.captures.iter().map(|one| &one.from).chain(looks.iter().map(|(of, _)| of));
    let is_told = wire_log::Wanted::now() != wire_log::Wanted::Nothing;
    Ok(FlowRequest {
        ordinal,
        talk: step.talk,
        asked: Asked {
            is_head: templates[0].is_head(),
            upgrades: templates[0].upgrades(),
            keep_head: is_told
                || method.is_some()
                || step.talk == Talk::Events(Word::Open)
                || !credentials.is_empty()
                || from().any(|of| matches!(of, CaptureFrom::Header(_))),
            keep_body: is_told
                || method.is_some() && text.is_some()
                || from().any(CaptureFrom::is_in_body),
            text,
            ..Asked::default()
        },
        method,
        templates,
        site,
        link,
        timeout_ns: nanos(&step.timeout),
        links: step.captures.iter().map(|c| c.slot).filter(|slot| links.contains(slot)).collect(),
        expected: filled.flat_map(|text| text.0.iter().cloned()).collect(),
        credentials,
        statuses: step.expect_status.to_vec(),
        captures,
        checks: step.checks.to_vec(),
        looks,
        max_response_size: slice.http.max_response_size,
        redirects: step.redirects,
        is_alone: slice.http.no_connection_reuse,
    })
}

/// What a step of gRPC calls.
fn called(step: &RequestStep, methods: &Methods) -> Result<Option<Method>, TemplateError> {
    let path = match step.target.0.first() {
        Some(Piece::Text(path)) if step.talk == Talk::Call => path,
        _ => return Ok(None),
    };
    methods.find(path).map(Some).map_err(|unknown| TemplateError::Language(unknown.message))
}

/// What looks for a text in a body.
pub(super) fn finder(text: &[u8]) -> Rc<Finder<'static>> {
    Rc::new(Finder::new(text).into_owned())
}

impl FlowRequest {
    /// What is sent to one of the run's hosts.
    pub(super) fn template(&self, site: usize) -> &RequestTemplate {
        &self.templates[if self.link.is_some() { site } else { 0 }]
    }

    /// The status that a step knows afterwards; 0 without an answer, for which gRPC has codes.
    pub(super) fn status(&self, result: &Result<u16, Failure>) -> u16 {
        match (result, self.talk) {
            (Ok(status), _) => *status,
            (Err(failure), Talk::Call) if failure.class == ErrorClass::Timeout => {
                grpc::DEADLINE_EXCEEDED
            }
            (Err(_), Talk::Call) => grpc::UNAVAILABLE,
            (Err(_), Talk::Http | Talk::Socket(_) | Talk::Events(_)) => 0,
        }
    }

    /// Judges an ended exchange and stores what it captures; a slot whose value is not found is
    /// not known then.
    pub(super) fn judge(
        &self,
        result: &Result<u16, Failure>,
        (response, jar): (&ResponseParser, &Jar),
        captured: &mut [Captured],
    ) -> Checked {
        let mut verdict = Checked::default();
        let status = match result {
            Ok(status) => *status,
            Err(failure) => return self.fail(failure.clone(), captured),
        };
        let listed = self.statuses.iter().any(|(low, high)| (*low..=*high).contains(&status));
        let (first, last) = self.talk.good();
        let status_ok =
            if self.statuses.is_empty() { (first..=last).contains(&status) } else { listed };
        if !self.statuses.is_empty() {
            verdict.check(status_ok);
        }
        let body_ok = response.has_text();
        if self.asked.text.is_some() {
            verdict.check(body_ok);
        }
        let missing = self.capture((response, jar), captured);
        verdict.failure = match (status_ok, body_ok) {
            (false, _) => Some(Failure::answered(status)),
            (true, false) => Some(self.unread(response).unwrap_or_else(|| {
                Failure::fixed(ErrorClass::Body, "the body lacks the text that is expected")
            })),
            (true, true) => missing.map(|from| self.uncaptured(from, response)),
        };
        verdict
    }

    /// Judges a request without a response.
    pub(super) fn fail(&self, failure: Failure, captured: &mut [Captured]) -> Checked {
        let expects_body = self.asked.text.is_some();
        let checks_failed = u64::from(!self.statuses.is_empty()) + u64::from(expects_body);
        for (capture, _) in &self.captures {
            // Without a response there is nothing that could stand for its absence.
            if let Some(value) = captured.get_mut(usize::from(capture.slot)) {
                value.clear();
            }
        }
        Checked { failure: Some(failure), checks_failed, ..Checked::default() }
    }

    fn uncaptured(&self, from: &CaptureFrom, response: &ResponseParser) -> Failure {
        let unread = self.unread(response).filter(|_| from.is_in_body());
        let missing = || format!("nothing to capture at `{}`", look::place(from));
        unread.unwrap_or_else(|| Failure::made(ErrorClass::Body, missing()))
    }

    /// Why a body could not be read.
    fn unread(&self, response: &ResponseParser) -> Option<Failure> {
        if response.is_damaged() {
            let cause = "the body is not what its `Content-Encoding` says";
            return Some(Failure::fixed(ErrorClass::Body, cause));
        }
        let max = self.max_response_size;
        let cause = format!(
            "the body has more than {max} bytes, too many to read: raise `max_response_size`"
        );
        response.is_cut().then(|| Failure::made(ErrorClass::Limit, cause))
    }

    /// Stores what the response has; the first place where it has nothing.
    fn capture(
        &self,
        (response, jar): (&ResponseParser, &Jar),
        captured: &mut [Captured],
    ) -> Option<&CaptureFrom> {
        let mut missing = None;
        for (capture, look) in &self.captures {
            let Some(value) = captured.get_mut(usize::from(capture.slot)) else { continue };
            if capture.all {
                value.set(look.all(response));
            } else {
                value.text.clear();
                let found = look.first_into(response, &mut value.text);
                (value.is_known, value.is_json) = (found.is_some(), found == Some(Found::Json));
                if found == Some(Found::Null) {
                    // It was found; whoever gave another value for nothing means this, too.
                    let is_null = capture.otherwise.is_none();
                    value.set(if is_null { Value::Json(b"null".to_vec()) } else { Value::Unknown });
                }
            }
            if !value.is_known {
                value.set(kept(&capture.from, jar));
            }
            match &capture.otherwise {
                _ if value.is_known => {}
                Some(otherwise) => value.set(Value::Text(otherwise.clone().into_bytes())),
                None => missing = missing.or(Some(&capture.from)),
            }
        }
        missing
    }

    /// The slots that it fills.
    pub(super) fn slots(&self) -> impl Iterator<Item = u16> {
        self.captures.iter().map(|(capture, _)| capture.slot)
    }

    /// Whether the step has any `check`.
    pub(super) fn has_checks(&self) -> bool {
        !self.checks.is_empty()
    }

    /// What a check looks for.
    pub(super) fn find(&self, from: &CaptureFrom, response: &ResponseParser, jar: &Jar) -> Value {
        let look = self.looks.iter().find(|(known, _)| known == from);
        let found = |look: &Look| {
            if from.is_for_many() { look.all(response) } else { look.first(response) }
        };
        match look.map_or(Value::Unknown, |(_, look)| found(look)) {
            Value::Unknown => kept(from, jar),
            value => value,
        }
    }
}

/// A cookie that the VU has, though this response did not set it: one before it did, or one that
/// led here.
fn kept(from: &CaptureFrom, jar: &Jar) -> Value {
    let CaptureFrom::Cookie(name) = from else { return Value::Unknown };
    jar.value(name).map_or(Value::Unknown, |value| Value::Text(value.as_bytes().to_vec()))
}

impl Captured {
    /// Forgets the value.
    pub(super) fn clear(&mut self) {
        self.text.clear();
        self.is_known = false;
    }

    /// Takes another value, or none.
    pub(super) fn set(&mut self, value: Value) {
        self.is_json = matches!(value, Value::Json(_));
        self.is_known = value != Value::Unknown;
        self.text = match value {
            Value::Unknown => Vec::new(),
            Value::Text(text) | Value::Json(text) => text,
        };
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use hyperscale_core::plan::{Body, BodyKind, JsonKey, Piece, Template};

    use super::*;

    fn request() -> FlowRequest {
        let path = Template(vec![Piece::Text("/".to_owned())].try_into().unwrap());
        let body = Body { kind: BodyKind::Text, text: Template::default(), coding: None };
        let token = JsonKey::Key("token".to_owned());
        let from_body = CaptureFrom::Json(vec![token].try_into().unwrap());
        let from_head = CaptureFrom::Header("location".to_owned());
        let captures = vec![
            Capture::new(1, from_body),
            Capture::new(0, from_head),
            Capture::new(9, CaptureFrom::Header("location".to_owned())),
        ];
        let step = RequestStep {
            target: path,
            body: Some(body),
            expect_status: vec![(201, 201), (301, 303)].try_into().unwrap(),
            expect_body: Some(Template(vec![Piece::Text("tok".to_owned())].try_into().unwrap())),
            captures: captures.try_into().unwrap(),
            timeout: Duration::from_millis(5),
            ..RequestStep::new("login", "POST", "/")
        };
        let slice = |step| hyperscale_core::plan::Slice {
            late_max: Duration::ZERO,
            ..hyperscale_core::plan::Slice::new(
                hyperscale_core::plan::Workflow {
                    when: hyperscale_core::plan::When::Ok,
                    graceful_stop: Duration::ZERO,
                    captures: 2,
                    ..hyperscale_core::plan::Workflow::new(
                        "w",
                        hyperscale_core::plan::Executor::ConstantVus(
                            hyperscale_core::plan::ConstantVus {
                                vus: 1,
                                duration: Duration::from_secs(1),
                            },
                        ),
                        vec![Step::Request(Box::new(step))].try_into().unwrap(),
                    )
                },
                hyperscale_core::plan::Share {
                    vu_first: 0,
                    vus: 1,
                    stripe: hyperscale_core::plan::Stripe::plain(0, 1),
                },
                String::new(),
            )
        };
        let slice = slice(step);
        let sites = Sites::named(&slice, "http://shop").unwrap();
        let flow = Flow::compile(&slice, sites, Supplies::default()).unwrap();
        let Some(FlowStep::Request(request)) = flow.steps.into_iter().next() else { panic!() };
        assert_eq!((flow.requests, request.timeout_ns), (1, 5_000_000));
        *request
    }

    fn judged(wire: &str) -> (Judged, [Option<Vec<u8>>; 2]) {
        let request = request();
        let mut response = ResponseParser::new(1 << 20);
        response.begin(&request.asked);
        let result = response.feed(wire.as_bytes()).map(|_| response.status());
        let old = Captured { text: b"old".to_vec(), is_known: true, is_json: false };
        let mut captured = [old.clone(), old];
        let result = result.map_err(|_| Failure::fixed(ErrorClass::Reset, ""));
        let Checked { failure, checks_passed, checks_failed, .. } =
            request.judge(&result, (&response, &Jar::default()), &mut captured);
        ((failure.map(|failure| failure.class), checks_passed, checks_failed), captured.map(text))
    }

    fn text(captured: Captured) -> Option<Vec<u8>> {
        captured.is_known.then_some(captured.text)
    }

    /// The class, and how many checks passed and failed.
    type Judged = (Option<ErrorClass>, u64, u64);

    fn verdict(failure: Option<ErrorClass>, checks_passed: u64, checks_failed: u64) -> Judged {
        (failure, checks_passed, checks_failed)
    }

    #[test]
    fn judges_and_captures() {
        let answer = |status, body: &str| {
            let length = body.len();
            judged(&format!(
                "HTTP/1.1 {status} x\r\nLocation: /1\r\nContent-Length: {length}\r\n\r\n{body}"
            ))
        };
        let body = "{\"token\":\"t\"}";
        let (good, captured) = answer(302, body);
        assert_eq!(good, verdict(None, 2, 0));
        assert_eq!(captured, [Some(b"/1".to_vec()), Some(b"t".to_vec())]);
        assert_eq!(answer(200, body).0, verdict(Some(ErrorClass::Status), 1, 1));
        assert_eq!(answer(304, "").0, verdict(Some(ErrorClass::Status), 0, 2));
        let (missing, captured) = answer(201, "{\"tok\":1}");
        assert_eq!(missing, verdict(Some(ErrorClass::Body), 2, 0));
        assert_eq!(captured, [Some(b"/1".to_vec()), None]);
        assert_eq!(answer(201, "{}").0, verdict(Some(ErrorClass::Body), 1, 1));
        let (broken, captured) = judged("garbage\r\n");
        assert_eq!(broken, verdict(Some(ErrorClass::Reset), 0, 2));
        assert_eq!(captured, [None, None]);
    }
}
