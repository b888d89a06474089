//! One method of one path, and the request for it.

use super::parameter::Parameter;
use super::references::References;
use super::sample::Sampler;
use super::{payload, security};
use crate::import::draft::Draft;
use crate::import::guesses::{self, Offer};
use crate::import::json::Json;
use crate::import::request::Request;
use crate::import::template::{encoded, literal};

/// Characters of a summary that are kept as a comment.
const SUMMARY_CHARS: usize = 200;

pub(super) struct Operation<'a> {
    pub(super) references: &'a References,
    /// With its `{parameters}`.
    pub(super) path: &'a str,
    /// As the document spells it.
    pub(super) method: &'a str,
    /// What is said of all methods of the path, and of this one.
    pub(super) item: &'a Json,
    pub(super) raw: &'a Json,
}

impl<'a> Operation<'a> {
    pub(super) fn title(&self) -> String {
        format!("{} {}", self.method.to_ascii_uppercase(), self.path)
    }

    /// A field of the operation, else of its path, else of the document.
    pub(super) fn nearest(&self, field: &str) -> &'a Json {
        let root = self.references.root();
        self.raw[field].given().or(self.item[field].given()).unwrap_or(&root[field])
    }

    /// Its request. What that needs and lacks is noted in the draft.
    ///
    /// # Errors
    /// Why its server has no address.
    pub(super) fn request(&self, draft: &mut Draft) -> Result<Request, &'static str> {
        let (parameters, server) = (self.parameters(), self.server(draft));
        let below = Request::new("", &literal(&server))?;
        let (wanted, optional): (Vec<_>, Vec<_>) = parameters
            .iter()
            .copied()
            .filter(|of| matches!(of.place(), "query" | "header" | "cookie"))
            .partition(|parameter| parameter.is_wanted());
        let url = format!("{}{}", below.base, literal(&self.target(&parameters, &wanted)));
        let mut request = Request::new(self.method, &url)?;
        request.base.push_str(below.path.trim_end_matches('/'));
        request.name = Some(self.title()).filter(|_| request.path != self.path);
        let summary = self.raw["summary"].text().lines().next().unwrap_or_default().trim();
        request
            .notes
            .extend((!summary.is_empty()).then(|| summary.chars().take(SUMMARY_CHARS).collect()));
        if !optional.is_empty() {
            let names = Vec::from_iter(optional.iter().map(|of| of.name())).join(", ");
            request.notes.push(format!("Optional, and not sent: {names}."));
        }
        for parameter in wanted {
            let value = literal(&parameter.in_header());
            match parameter.place() {
                "header" => request.add_header(parameter.name(), &value),
                "cookie" => {
                    request.add_header("Cookie", &format!("{}={value}", literal(parameter.name())))
                }
                _ => {}
            }
        }
        if let Some((body, kind)) = payload::body(self, &parameters) {
            request.remove_header("content-type");
            request.carry(body, &kind);
        }
        let (status, response) = self.success();
        let kinds = response["content"].members().iter().map(|(kind, _)| kind.as_str());
        let kinds = kinds.chain(self.nearest("produces").items().iter().map(Json::text));
        if let Some(kind) = kinds.min_by_key(|kind| payload::rank(kind)) {
            request.remove_header("accept");
            request.add_header("Accept", &literal(kind));
        }
        // Where it leads is not described, and a VU goes to no host that the plan does not name.
        request.fields.extend(status.starts_with('3').then(|| ("redirects", 0.into())));
        security::add(self, &mut request, draft);
        Ok(request)
    }

    /// The values that its answer is said to have.
    pub(super) fn offers(&self) -> Vec<Offer> {
        let (response, mut offers) = (self.success().1, Vec::new());
        let media =
            response["content"].members().iter().min_by_key(|(kind, _)| payload::rank(kind));
        let schema = &media.map_or(response, |(_, media)| media)["schema"];
        guesses::of_json(&Sampler::of_response(self.references, schema), "$", "", &mut offers);
        offers
    }

    /// The lowest status that it answers with, and that response.
    fn success(&self) -> (&'a str, &'a Json) {
        let good =
            self.raw["responses"].members().iter().filter(|(of, _)| of.starts_with(['2', '3']));
        let first = good.min_by_key(|(status, _)| status);
        first.map_or(("", &Json::Null), |(status, of)| (status, self.references.resolved(of)))
    }

    /// Those of its path that it does not say anew, then its own.
    fn parameters(&self) -> Vec<Parameter<'a>> {
        let (references, mut all) = (self.references, Vec::<Parameter<'a>>::new());
        for raw in self.item["parameters"].items().iter().chain(self.raw["parameters"].items()) {
            let parameter = Parameter { references, raw: references.resolved(raw) };
            all.retain(|of| (of.name(), of.place()) != (parameter.name(), parameter.place()));
            all.push(parameter);
        }
        all
    }

    /// Its path and query.
    fn target(&self, all: &[Parameter<'_>], wanted: &[Parameter<'_>]) -> String {
        // Some tell operations of one path apart by a fragment.
        let mut path = filled(self.path.split('#').next().unwrap_or_default(), &|name| {
            let found = all.iter().find(|of| of.place() == "path" && of.name() == name);
            found
                .map(|of| of.in_path())
                .filter(|of| !of.is_empty())
                .unwrap_or_else(|| encoded(name))
        });
        for field in wanted.iter().filter(|of| of.place() == "query").flat_map(|of| of.in_query()) {
            path.extend([if path.contains('?') { "&" } else { "?" }, &field]);
        }
        if path.starts_with('/') { path } else { format!("/{path}") }
    }

    /// The address that its path is below: the first that is named.
    fn server(&self, draft: &mut Draft) -> String {
        let root = self.references.root();
        let lists = [self.raw, self.item, root].map(|of| of["servers"].items());
        let servers = lists.into_iter().find(|list| !list.is_empty()).unwrap_or_default();
        let address = |server: &Json| {
            filled(server["url"].text().trim(), &|name| {
                let variable = &server["variables"][name];
                let value = variable["default"].given().or(variable["enum"].items().first());
                value.map_or(name.to_owned(), Json::plain)
            })
        };
        if let [_, others @ ..] = root["servers"].items()
            && !others.is_empty()
        {
            let others = Vec::from_iter(others.iter().map(address)).join(", ");
            draft.note(format!("`-e BASE_URL=..` chooses another server: {others}"));
        }
        let schemes = self.nearest("schemes").items();
        let is_plain = schemes.contains(&"http".into()) && !schemes.contains(&"https".into());
        let scheme = if is_plain { "http" } else { "https" };
        let url = servers.first().map(address).unwrap_or_else(|| {
            let host = root["host"].given().map(|host| format!("//{}", host.text()));
            format!("{}{}", host.unwrap_or_default(), root["basePath"].text())
        });
        if url.starts_with("//") {
            return format!("{scheme}:{url}");
        }
        if !url.is_empty() && !url.starts_with(['/', '.']) {
            return url;
        }
        let path = format!("/{}", url.trim_start_matches(['.', '/']));
        let path = path.trim_end_matches('/');
        draft.note(format!(
            "the document names no host: give it as `-e BASE_URL=https://HOST{path}`"
        ));
        format!("http://localhost{path}")
    }
}

/// A text with a value for each `{name}`.
fn filled(text: &str, value: &dyn Fn(&str) -> String) -> String {
    let (mut out, mut rest) = (String::new(), text);
    while let Some((before, (name, after))) =
        rest.split_once('{').and_then(|(before, more)| Some((before, more.split_once('}')?)))
    {
        out.extend([before, &value(name)]);
        rest = after;
    }
    out + rest
}
