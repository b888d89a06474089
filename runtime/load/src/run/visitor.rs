//! Who makes one request after another for a VU: fills it in, sends it, judges the response, and
//! keeps what was captured.

use std::rc::Rc;

use bytes::Bytes;
use hyperscale_core::plan::expression::{Known, Value, Values as _};
use hyperscale_core::plan::{Issue, Piece, Rule, Step, Talk, Word};
use hyperscale_core::stats::ErrorClass;

use super::Run;
use super::browser::{Answer, Browser, Pools, Times};
use super::memory::{Last, Memory, Recall};
use super::sockets::{self, Stream, Tally};
use super::state;
use crate::clock::now_ns;
use crate::flow::known::source;
use crate::flow::redirect::Sent;
use crate::flow::template::{Hole, RequestTemplate, TemplateError};
use crate::flow::wire_log::{self, Wanted};
use crate::flow::{FlowRequest, FlowStep, finder};
use crate::grpc::Method;
use crate::http::exchange::Exchange;
use crate::http::failure::Failure;
use crate::http::response;
use crate::session::{Channel, Way};

/// So much is shown of what is no list, characters.
const SHOWN_MAX: usize = 40;

/// A VU, or one of several that make requests for it at the same time.
#[derive(Debug)]
pub(super) struct Visitor {
    /// The VU, and which of its visitors.
    of: (u32, usize),
    pub(super) browser: Browser,
    pub(super) memory: Memory,
    rendered: Vec<u8>,
    /// The stored files of that.
    files: Vec<(usize, Bytes)>,
    /// What it has open, once a step was about that.
    channel: Option<Box<Channel>>,
}

impl Visitor {
    /// One that knows nothing.
    pub(super) fn new(run: &Run, of: (u32, usize)) -> Self {
        Self::with(run, of, run.routes.iter().map(|route| route.pool()).collect())
    }

    /// Another one of the same VU.
    pub(super) fn beside(&self, run: &Run, of: (u32, usize)) -> Self {
        Self::with(run, of, self.browser.pools.clone())
    }

    fn with(run: &Run, of: (u32, usize), pools: Pools) -> Self {
        let memory = Memory::new(run.slice.workflow.captures);
        let browser = Browser::new(run, of, pools);
        Self { of, browser, memory, rendered: Vec::new(), files: Vec::new(), channel: None }
    }

    pub(super) fn recall<'a>(&'a mut self, run: &'a Run, issue: &'a Issue) -> Recall<'a> {
        Recall { run, issue, memory: &mut self.memory, response: None }
    }

    /// Takes over what another one's request captured, and its cookies. Of several requests, what
    /// is said of the last one is about the first that failed.
    pub(super) fn hear(&mut self, other: &Self, request: &FlowRequest) {
        for slot in request.slots() {
            let slot = usize::from(slot);
            self.memory.captured[slot].clone_from(&other.memory.captured[slot]);
            self.memory.asked[slot].clone_from(&other.memory.asked[slot]);
        }
        if !self.memory.last.has_failed {
            self.memory.last.clone_from(&other.memory.last);
        }
        self.browser.cookies.take_over(&other.browser.cookies);
    }

    /// Sends one request, judges its response and counts it; when it ended, and whether it was
    /// good.
    pub(super) async fn request(
        &mut self,
        run: &Rc<Run>,
        request: &FlowRequest,
        issue: &Issue,
        times: Times,
    ) -> (u64, bool) {
        self.browser.vu = run.slice.vu_base.saturating_add(issue.vu);
        let (site, head) = match self.prepare(run, request, issue) {
            Ok(rendered) => rendered,
            Err(error) => {
                self.unsent(run, request, issue, (times, error));
                // A loop of such requests must not keep the thread either.
                tokio::task::coop::consume_budget().await;
                return (times.started, false);
            }
        };
        let answer = if let Some(word) = request.talk.word() {
            // Apart, since whoever speaks HTTP would keep room for it.
            Box::pin(self.speak(run, (request, word), (site, head), times)).await
        } else {
            let template = request.template(site);
            let bytes = template.constant().unwrap_or(&self.rendered);
            if request.method.as_ref().is_some_and(Method::has_streams) {
                let stream = Stream::begin(run, self.of, request, Method::count(&bytes[head..]));
                self.browser.asked.get_or_insert_with(|| request.asked.clone()).tap = Some(stream);
            }
            let sent = Sent { site, bytes, head, files: &self.files };
            self.browser.fetch(run, request, sent, times).await
        };
        let Answer { exchange, lost, site, due } = answer;
        let of_socket = self.channel.as_deref().filter(|_| request.talk.word().is_some());
        let response = of_socket.map(Channel::response).or_else(|| self.browser.response(site));
        let Some(response) = response else { return (exchange.ended, false) };
        let mut verdict = request.judge(
            &exchange.result,
            (response, &self.browser.cookies),
            &mut self.memory.captured,
        );
        verdict.failure = lost.or(verdict.failure);
        for slot in &request.links {
            let asked = &mut self.memory.asked[*slot as usize];
            asked.site = site;
            asked.path.clone_from(&self.browser.path);
        }
        let has_failed = verdict.failure.is_some();
        let size = of_socket.map_or(exchange.received, Channel::size);
        self.memory.last = self.last(run, request, (site, size), &exchange);
        self.memory.last.has_failed = has_failed;
        if request.has_checks() {
            let memory = &mut self.memory;
            let jar = &self.browser.cookies;
            let response = exchange.result.is_ok().then_some((response, request, jar));
            let known = Recall { run, issue, memory, response };
            verdict.ask(request, &known, &run.flow.secrets);
        }
        self.memory.last.passed = verdict.checks_failed == 0;
        if run.flow.told != Wanted::Nothing {
            let judged =
                wire_log::judged(request, &verdict, &self.memory.captured, &run.flow.secrets);
            self.browser.on_judged(run, &judged, !has_failed && self.memory.last.passed);
        }
        self.browser.forget_response(site);
        self.channel.iter_mut().for_each(|channel| channel.forget_response());
        run.on_exchange(self.of, &exchange, &verdict, due);
        (exchange.ended, !has_failed)
    }

    /// What the next steps know of a request that a host answered with so many bytes.
    fn last(
        &self,
        run: &Run,
        request: &FlowRequest,
        (site, size): (usize, u64),
        exchange: &Exchange,
    ) -> Last {
        Last {
            status: request.status(&exchange.result),
            duration: exchange.duration(),
            waiting: exchange.waiting,
            size,
            certificate_ends: self.browser.certificate_ends(site),
            url: if run.flow.reads_url { self.browser.url(run, site) } else { String::new() },
            ..Last::default()
        }
    }

    /// Renders what is to be said, and what is expected of the answer; where it goes, and how long
    /// its head is.
    fn prepare(
        &mut self,
        run: &Run,
        request: &FlowRequest,
        issue: &Issue,
    ) -> Result<(usize, usize), TemplateError> {
        let site = self.site(run, request, issue)?;
        let head = self.render(run, request.template(site), issue)?;
        self.expect(run, request, issue).map(|()| (site, head))
    }

    /// Says something on what is open, or opens it.
    async fn speak(
        &mut self,
        run: &Rc<Run>,
        (request, word): (&FlowRequest, Word),
        (site, head): (usize, usize),
        Times { started, due }: Times,
    ) -> Answer {
        let most = run.routes[site].max_response_size;
        let channel = self.channel.get_or_insert_with(|| Box::new(Channel::new(&run.shared, most)));
        let asked = &self.browser.asked.take().unwrap_or_else(|| request.asked.clone());
        let bytes = request.template(site).constant().unwrap_or(&self.rendered);
        let message = &bytes[head..];
        let mut started = run.turn(started).await;
        let exchange = loop {
            run.on_request(self.of, Some(state::Sent::new(request.ordinal, started)));
            let span = (started, started.saturating_add(request.timeout_ns));
            let permits = |now| run.permits(now);
            let ended = if word == Word::Open {
                channel.part().await;
                let way = Way {
                    shared: &run.shared,
                    route: &run.routes[site],
                    from: run.sources.of(self.browser.vu),
                    is_read: run.flow.reads_messages,
                    listens: matches!(request.talk, Talk::Events(_)),
                    listener: Box::new(Tally::new(run, self.of.0, request)),
                };
                let bytes = self.browser.dressed(run, (site, bytes, head), started);
                channel.open(way, (bytes, asked), span, permits).await
            } else if permits(now_ns()) {
                Some(channel.speak((word, message), asked, span).await)
            } else {
                None
            };
            if let Some(exchange) = ended {
                break exchange;
            }
            run.on_request(self.of, None);
            started = run.permitted().await;
        };
        if run.flow.told != Wanted::Nothing {
            let said = match word {
                Word::Open => self.browser.dressed(run, (site, bytes, head), started).to_vec(),
                _ => message.to_vec(),
            };
            self.browser.tell(run, (request.ordinal, &said), &exchange, channel.response());
        }
        sockets::on_spoken(run, self.of.0, request, &exchange);
        if matches!(word, Word::Close(_)) {
            channel.part().await;
        }
        Answer { exchange, lost: None, site, due }
    }

    /// The VU's `on_start` is over: what it opened lasts as long as its session. Whether there is
    /// any such thing.
    pub(super) fn settle(&mut self) -> bool {
        self.channel.as_mut().is_some_and(|channel| channel.keep())
    }

    /// Whether that was ended by the target, or as the VU was cut off.
    pub(super) fn has_lost_channel(&self) -> bool {
        self.channel.as_deref().is_none_or(Channel::is_lost)
    }

    /// Whether a request that failed did so again because nothing is open.
    pub(super) fn is_stuck_at(&mut self, request: &FlowRequest) -> bool {
        let needs_one = request.talk.word().is_some_and(|word| word != Word::Open);
        needs_one && self.channel.as_mut().is_some_and(|of| of.is_stuck_at(request.ordinal))
    }

    /// An iteration is over, or the session: closes the WebSocket that was its own.
    pub(super) async fn hang_up(&mut self, is_over: bool) {
        if let Some(channel) = self.channel.as_mut().filter(|one| is_over || !one.is_settled) {
            channel.part().await;
        }
    }

    /// Counts the first request of a `for_each` that was given no list: it was to be sent.
    pub(super) fn missed(&mut self, run: &Run, place: usize, issue: &Issue, times: Times) {
        let Some(Step::Block(block)) = run.slice.workflow.flow.get(place) else { return };
        let Rule::ForEach { list, .. } = &block.rule else { return };
        let value = list.value(&self.recall(run, issue));
        let shown = value.bytes().map_or("nothing that is known".into(), String::from_utf8_lossy);
        let shown: String = shown.chars().take(SHOWN_MAX).collect();
        let steps = run.flow.steps.iter().skip(place + 1);
        let first = steps.take(block.bodies.iter().map(|of| usize::from(*of)).sum());
        let first = first.filter_map(|step| match step {
            FlowStep::Request(request) => Some(request),
            _ => None,
        });
        for request in first.take(1) {
            self.unsent(run, request, issue, (times, TemplateError::NoList(shown.clone())));
        }
    }

    /// Counts a request that could not be made.
    fn unsent(
        &mut self,
        run: &Run,
        request: &FlowRequest,
        issue: &Issue,
        (times, error): (Times, TemplateError),
    ) {
        let sent = state::Sent::new(request.ordinal, times.started);
        run.on_request(self.of, Some(sent));
        if run.flow.told != Wanted::Nothing {
            let who = wire_log::who(&run.slice.workflow, self.browser.vu, request.ordinal);
            wire_log::tell(&format!("{who} sent nothing: {error}"));
        }
        let failure = Failure::made(ErrorClass::Unsent, error.to_string());
        let mut verdict = request.fail(failure.clone(), &mut self.memory.captured);
        let exchange = Exchange::unsent(failure, times.started);
        self.memory.last = Last { has_failed: true, ..Last::default() };
        // What was never sent passes no check.
        let known = Recall { run, issue, memory: &mut self.memory, response: None };
        verdict.ask(request, &known, &run.flow.secrets);
        run.on_exchange(self.of, &exchange, &verdict, times.due);
    }

    /// Which of the run's hosts a request goes to: a link may lead to any of them.
    fn site(
        &mut self,
        run: &Run,
        request: &FlowRequest,
        issue: &Issue,
    ) -> Result<usize, TemplateError> {
        let sites = &run.flow.sites;
        let Some(hole) = request.link.as_ref().filter(|_| sites.all().len() > 1) else {
            return Ok(request.site);
        };
        let (recall, mut link) = (self.recall(run, issue), Vec::new());
        let is_known = recall.append(hole, &mut link);
        let wrong = (!is_known).then(|| missing(&recall, hole));
        let found_at = hole.base().map_or(0, |slot| recall.memory.asked[usize::from(slot)].site);
        wrong.map_or(Ok(()), Err)?;
        Ok(sites.of(&link)?.unwrap_or(found_at))
    }

    /// Makes the text that the response is to contain, if it is another every time, and what a
    /// challenge is answered with.
    fn expect(
        &mut self,
        run: &Run,
        request: &FlowRequest,
        issue: &Issue,
    ) -> Result<(), TemplateError> {
        self.browser.asked = None;
        self.browser.credentials.clear();
        if !request.credentials.is_empty() {
            self.browser.credentials = self.filled(run, &request.credentials, issue)?;
        }
        if request.expected.is_empty() {
            return Ok(());
        }
        let text = Some(finder(&self.filled(run, &request.expected, issue)?));
        self.browser.asked = Some(response::Asked { text, ..request.asked.clone() });
        Ok(())
    }

    /// A text with its holes filled.
    fn filled(
        &mut self,
        run: &Run,
        pieces: &[Piece],
        issue: &Issue,
    ) -> Result<Vec<u8>, TemplateError> {
        let (recall, mut text) = (self.recall(run, issue), Vec::new());
        for piece in pieces {
            if let Some(written) = piece.written() {
                text.extend_from_slice(written);
                continue;
            }
            let hole = Hole::of(piece);
            if !recall.append(&hole, &mut text) {
                return Err(missing(&recall, &hole));
            }
        }
        Ok(text)
    }

    /// Renders the request; the length of its head. A captured value may be missing, break a
    /// header's line, or lead to another host.
    fn render(
        &mut self,
        run: &Run,
        template: &RequestTemplate,
        issue: &Issue,
    ) -> Result<usize, TemplateError> {
        self.files.clear();
        if template.constant().is_some() {
            return Ok(template.constant_head());
        }
        let recall = Recall { run, issue, memory: &mut self.memory, response: None };
        let mut lacks = None;
        let fill = |hole: &Hole, out: &mut Vec<u8>| {
            if !recall.append(hole, out) && lacks.is_none() {
                lacks = Some(missing(&recall, hole));
            }
        };
        let mut scratch = run.scratch.borrow_mut();
        let head = template.render(&mut self.rendered, &mut scratch, fill);
        if template.has_files() {
            self.files = scratch.files(template);
        }
        lacks.map_or(head, Err)
    }
}

/// Why there is nothing that could stand for a hole.
fn missing(recall: &Recall<'_>, hole: &Hole) -> TemplateError {
    let value = match hole {
        Hole::Captured(slot) | Hole::CapturedJson(slot) => recall.read(Known::Captured(*slot)),
        Hole::Row { source, column } | Hole::RowJson { source, column } => {
            recall.read(Known::Row { source: *source, column: *column })
        }
        Hole::Computed { expression, .. } => expression.value(recall),
        Hole::File(_) | Hole::Index | Hole::Vu | Hole::Asked(_) => Value::Unknown,
    };
    let source = source(&recall.run.slice, hole);
    let is_part = || match hole {
        Hole::Computed { expression, .. } => expression
            .captured()
            .is_some_and(|slot| recall.read(Known::Captured(slot)) != Value::Unknown),
        _ => false,
    };
    match value {
        Value::Json(_) => TemplateError::Null(source),
        Value::Unknown if is_part() => TemplateError::Missing(source),
        Value::Unknown | Value::Text(_) => TemplateError::Uncaptured(source),
    }
}
