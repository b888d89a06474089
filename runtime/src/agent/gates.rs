//! A machine's calls of the gates' API.

use std::time::Duration;

use reqwest::{Client, StatusCode};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::api::Problem;
use crate::trust::{self, Anchor, Secret, TrustError};

/// A gate that is cut off says so within this time.
const ANSWER_WITHIN: Duration = Duration::from_secs(4);

/// Calls with one secret, which it shows to gates of that secret's cluster alone.
#[derive(Clone, Debug)]
pub(super) struct Gates {
    http: Client,
    secret: Secret,
}

/// Why a call gave nothing.
#[derive(Clone, Debug)]
pub(super) struct Miss {
    /// None if no gate answered.
    pub(super) status: Option<StatusCode>,
    pub(super) why: String,
}

impl Gates {
    pub(super) fn new(secret: Secret) -> Result<Self, TrustError> {
        // A proxy of the environment is for the load: nodes reach each other directly.
        let builder = trust::client_of_gates(Anchor::Pinned(secret.pin()))?.no_proxy();
        let http = builder.timeout(ANSWER_WITHIN).build();
        Ok(Self { http: http.or(Err(TrustError::Malformed("no client of HTTPS")))?, secret })
    }

    /// POSTs a body, or GETs.
    pub(super) async fn call<T: DeserializeOwned>(
        &self,
        url: String,
        body: Option<&impl Serialize>,
    ) -> Result<T, Miss> {
        let silent = |error: reqwest::Error| Miss { status: None, why: trust::explained(&error) };
        let request = body.map_or_else(|| self.http.get(&url), |of| self.http.post(&url).json(of));
        let response = request.bearer_auth(self.secret.reveal()).send().await.map_err(silent)?;
        let status = response.status();
        if status.is_success() {
            return response.json().await.map_err(silent);
        }
        let Problem { title, detail, .. } = response.json().await.map_err(silent)?;
        Err(Miss { status: Some(status), why: format!("{title}: {detail}") })
    }
}

impl Miss {
    /// Whether asking again would change nothing.
    pub(super) fn is_final(&self) -> bool {
        let is_refusal =
            |of: StatusCode| of.is_client_error() && of != StatusCode::TOO_MANY_REQUESTS;
        self.status.is_some_and(is_refusal) || self.why == trust::FOREIGN
    }
}
