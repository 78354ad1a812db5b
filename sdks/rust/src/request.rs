use crate::ffi::Call;
use crate::{Audience, Client, Error, Progress, Result};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

const POLL_MS: i32 = 20; // how soon a call notices progress or an interruption

/// Turns the JSON and the bytes of a call that has succeeded into its result.
pub(crate) type Finish<T> = fn(Client, Value, &Call) -> Result<T>;
type Report<'a> = Box<dyn FnMut(&Progress) + Send + 'a>;

/// An operation that is being set up. `Op` selects its options, and `T` is the result of [`Request::send`].
#[must_use = "a request does nothing until it is sent"]
pub struct Request<'a, Op, T> {
    client: Client,
    operation: &'static str,
    options: Result<Map<String, Value>>,
    input: Option<&'a [u8]>,
    report: Option<Report<'a>>,
    stop: Option<&'a AtomicBool>,
    deadline: Option<Instant>,
    finish: Finish<T>,
    op: PhantomData<Op>,
}

impl<'a, Op, T> Request<'a, Op, T> {
    pub(crate) fn new(client: &Client, operation: &'static str, finish: Finish<T>) -> Self {
        let (client, options) = (client.clone(), Ok(Map::new()));
        Self { client, operation, options, input: None, report: None, stop: None, deadline: None, finish, op: PhantomData }
    }

    pub(crate) fn set(mut self, name: &str, value: impl Serialize) -> Self {
        self.options = self.options.and_then(|mut options| {
            let value = serde_json::to_value(value).map_err(|error| Error::local("USAGE", format!("{name}: {error}")))?;
            options.insert(name.into(), value);
            Ok(options)
        });
        self
    }

    pub(crate) fn bytes(self, input: &'a [u8]) -> Self {
        Self { input: Some(input), ..self }
    }

    /// Reports each change of the progress, on the sending thread.
    pub fn progress(self, report: impl FnMut(&Progress) + Send + 'a) -> Self {
        Self { report: Some(Box::new(report)), ..self }
    }

    /// Ends the call with `INTERRUPTED` once the flag is true.
    pub fn interrupt_on(self, flag: &'a AtomicBool) -> Self {
        Self { stop: Some(flag), ..self }
    }

    /// Ends the call with `INTERRUPTED` at that time.
    pub fn deadline(self, deadline: Instant) -> Self {
        Self { deadline: Some(deadline), ..self }
    }

    /// Runs the operation and blocks until it has ended.
    pub fn send(mut self) -> Result<T> {
        let options = Value::Object(self.options?).to_string();
        let stopped = || self.stop.is_some_and(|flag| flag.load(Ordering::Relaxed)) || self.deadline.is_some_and(|at| at <= Instant::now());
        if stopped() {
            return Err(Error::local("INTERRUPTED", "the call was interrupted before it started".into()));
        }
        self.client.handle.with_call(self.operation, &options, self.input, |call| {
            let (mut reported, mut timeout_ms) = (String::new(), 0);
            let succeeded = loop {
                let (ended, progress) = (call.poll(timeout_ms), call.progress());
                if let Some(report) = self.report.as_mut().filter(|_| progress != reported) {
                    report(&serde_json::from_str(&progress)?);
                    reported = progress;
                }
                match ended {
                    Some(succeeded) => break succeeded,
                    None if stopped() => call.interrupt(),
                    None => {}
                }
                timeout_ms = POLL_MS;
            };
            let json: Value = serde_json::from_str(&call.json())?;
            json["warnings"].as_array().into_iter().flatten().filter_map(Value::as_str).for_each(self.client.warn);
            match succeeded {
                true => (self.finish)(self.client.clone(), json, call),
                false => Err(Error::from_call(json, call)),
            }
        })
    }
}

pub(crate) fn parse<T: DeserializeOwned>(json: Value) -> Result<T> {
    Ok(serde_json::from_value(json)?)
}

/// Declares the operations, and a setter for each of their options. A setter has the name of its option.
macro_rules! operations {
    ($($op:ident { $($option:ident: $type:ty),* })*) => {
        /// Markers that select the options of a [`Request`].
        pub mod op {
            $(#[derive(Debug)] pub enum $op {})*
        }
        $(impl<T> Request<'_, op::$op, T> {
            $(pub fn $option(self, value: $type) -> Self {
                self.set(stringify!($option).trim_start_matches("r#"), value)
            })*
        })*
    };
}

operations! {
    Plain {}
    Connect { home: impl AsRef<Path> + Serialize, join: &str, network: &str, key_file: impl AsRef<Path> + Serialize, space: u32, timeout: u32, gas_price: u64, read_budget: u64, full: bool, gateway: &str }
    Balance { owner: &str }
    Events { soft: bool }
    Upload { public: bool, allow_secrets: bool, cipher: &str, copies: u32, days: u32, r#type: &str, readers: &[&str], erasure: &str, lock: &str, tier: &str }
    Lock { max_fee: u64, dry_run: bool }
    Download { owner: &str, offset: u64, length: u64, replace: bool }
    Delete { all: bool }
    Put { public: bool, allow_secrets: bool, cipher: &str, copies: u32, days: u32, r#type: &str, flush: bool, force: bool }
    Get { offset: u64, length: u64, replace: bool, version_id: &str }
    List { bucket: &str, prefix: &str, recursive: bool }
    Remove { recursive: bool, flush: bool, version_id: &str, bypass_governance: bool }
    Versions { prefix: &str, deleted: bool }
    Undelete { version_id: &str, dry_run: bool }
    Restore { prefix: &str, delete: bool, dry_run: bool }
    Sync { public: bool, allow_secrets: bool, cipher: &str, copies: u32, days: u32, delete: bool, checksum: bool, dry_run: bool, exclude: &[&str], exclude_from: &str, no_ignore: bool, force: bool }
    Run {
        audience: Audience, on: &[&str], output: &str,
        input_path: impl AsRef<Path> + Serialize, args: &[&str], env: &BTreeMap<&str, &str>, dirs: &[&Path], nodes: u32, steps: u64, seconds: u32,
        processes: u32, memory: u32, copies: u32, days: u32, max_fee: u64, seed: &str, time: u64, priority: &str,
        mode: &str, requirements: impl AsRef<Path> + Serialize, base: &str, image_publisher: &str, allow_secrets: bool
    }
    Wait { check: bool, output: &str }
    Deploy { name: &str, public: bool, days: u32, force: bool, on: &[&str] }
}

impl<T> Request<'_, op::Connect, T> {
    /// Receives the client's warnings. By default they go to standard error.
    pub fn warnings(mut self, warn: fn(&str)) -> Self {
        self.client.warn = warn;
        self
    }
}

impl<'a, T> Request<'a, op::Run, T> {
    /// The program's standard input.
    pub fn input(self, input: &'a [u8]) -> Self {
        self.bytes(input)
    }
}
