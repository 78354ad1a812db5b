use crate::ffi::Call;
use serde::{Deserialize, Serialize};
use std::fmt;

pub type Result<T> = std::result::Result<T, Error>;

/// Who can read a run: its program, its data and its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Audience {
    /// Anybody.
    Public,
    /// The operators of its nodes, which the option `on` chooses.
    Private,
    /// It runs on this machine.
    Local,
}

/// Declares results. A later version may add fields.
macro_rules! results {
    ($($(#[$doc:meta])* $name:ident { $($(#[$attribute:meta])* $field:ident: $type:ty),* })*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, Default, Deserialize, PartialEq)]
        #[non_exhaustive]
        pub struct $name { $($(#[$attribute])* pub $field: $type),* }
    )*};
}

results! {
    Connection { home: String, public_key: String, genesis: String }
    /// `done` and `total` are bytes of the current transfer, or 0.
    Progress { stage: String, percent: u8, done: u64, total: u64, text: String }
    /// `outcome` is `applied`, or `unknown` if `soft` names the batch that was promised. `nonce` is a decimal number.
    Sent { outcome: String, nonce: String, soft: Option<Promise> }
    Promise { sequence: u64, hash: String }
    File { id: String, name: Option<String>, size: u64, public: bool, media_type: Option<String>, sha256: Option<String> }
    FileStatus { id: String, deleted: bool, copies_wanted: u32, copies: u32, zones: u32, operators: u32, locked_ms: Option<i64> }
    /// When a retention lock ends, and the most that it cost, as a decimal number.
    Lock { id: String, locked_ms: i64, max_fee: String }
    /// A key, a single file or a bucket. `type` is `file`, `folder`, `link` or `bucket`.
    Entry {
        r#type: String, name: Option<String>, key: Option<String>, id: Option<String>, size: Option<u64>, time_ms: Option<i64>,
        etag: Option<String>, state: Option<String>, public: Option<bool>, address: Option<String>, locked_ms: Option<i64>
    }
    /// A version of a key, or a delete marker. If only a kept commit has it, there is a `generation` and no `version_id`.
    Version {
        key: String, version_id: Option<String>, latest: bool, marker: bool, size: u64, time_ms: i64, etag: Option<String>,
        generation: Option<u64>, lock_mode: Option<String>, locked_ms: Option<i64>, #[serde(default)] legal_hold: bool
    }
    /// Numbers of keys. `undo` is the moment before, for `restore`.
    Restoration { restored: u64, deleted: u64, skipped: u64, newer: u64, undo: Option<String> }
    /// What was written to or read from a bucket.
    Summary {
        bucket: String, id: Option<String>, url: Option<String>, copied: u64, bytes: u64, updated: u64, moved: u64, deleted: u64,
        unchanged: u64, failed: u64, conflicts: u64
    }
    /// `state` is `queued`, `running`, `done`, `failed` or `cancelled`.
    WorkloadStatus { id: String, state: String, reason: Option<String> }
    /// What a program produced. `failure` is set only with `check(false)`.
    Outcome { #[serde(skip)] output: Vec<u8>, #[serde(skip)] log: Vec<u8>, exit_code: Option<i64>, steps: u64, failure: Option<Failure> }
    /// `output` and `log` are set by `deploy`, for a batch project.
    Deployment {
        name: String, id: String, intent: Intent, files: u64, bytes: u64, url: Option<String>, workload: Option<String>,
        #[serde(skip)] output: Vec<u8>, #[serde(skip)] log: Vec<u8>
    }
    Intent { r#type: String, priority: String, visibility: String }
    Status { deployments: Vec<Deployment>, workloads: Vec<WorkloadStatus> }
    /// The fields of an [`Error`]. Those that end in `_id` are in Indonesian.
    Failure {
        /// Such as `NOT_FOUND`; see docs/reference/errors.md.
        code: String,
        #[serde(rename = "message_en")] message: String,
        #[serde(rename = "suggestion_en")] suggestion: String,
        message_id: String,
        suggestion_id: String,
        /// The technical cause.
        cause: String,
        #[serde(rename = "docs_link")] link: String,
        /// From `wait` and `deploy`: what the program wrote before it failed.
        #[serde(skip)] output: Vec<u8>,
        #[serde(skip)] log: Vec<u8>
    }
}

/// Why a call failed. It dereferences to a [`Failure`]. An error of the crate itself has only `code`, `message` and `cause`.
#[derive(Clone, Debug)]
pub struct Error(Box<Failure>);

impl Error {
    pub(crate) fn local(code: &str, cause: String) -> Self {
        Self(Box::new(Failure { code: code.into(), message: cause.clone(), cause, ..Failure::default() }))
    }

    pub(crate) fn from_call(json: serde_json::Value, call: &Call) -> Self {
        let with_bytes = |failure| Self(Box::new(Failure { output: call.bytes("output"), log: call.bytes("log"), ..failure }));
        serde_json::from_value(json).map_or_else(Self::from, with_bytes)
    }
}

#[doc(hidden)]
impl From<serde_json::Error> for Error {
    fn from(error: serde_json::Error) -> Self {
        Self::local("MALFORMED", format!("cannot read the library's answer: {error}"))
    }
}

impl std::ops::Deref for Error {
    type Target = Failure;
    fn deref(&self) -> &Failure {
        &self.0
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        write!(f, "{}: {}", self.code, self.cause)
    }
}

impl std::error::Error for Error {}
