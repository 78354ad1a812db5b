//! An asynchronous interface for the common tasks. It works with any executor, because each call runs on a thread of its own.
//!
//! Dropping a future interrupts its call. [`DSDN::blocking`] has all other operations.

pub use crate::Audience;
use crate::task::run;
use crate::{Client, Outcome, Progress, Result, Workload};
use serde::Serialize;
use std::path::PathBuf;

/// A connection. Clones share it.
#[derive(Clone, Debug)]
pub struct DSDN(Client);

impl DSDN {
    /// Connects to the network with this name, and joins it if the home has none. `dev` is that of `dsdn dev start`.
    pub async fn connect(network: &str) -> Result<Self> {
        run(crate::connect().network(network), |_| {}).await.map(Self)
    }

    pub fn storage(&self) -> Storage {
        Storage(self.0.clone())
    }

    pub fn compute(&self) -> Compute {
        Compute(self.0.clone())
    }

    pub fn blocking(&self) -> &Client {
        &self.0
    }
}

impl From<Client> for DSDN {
    fn from(client: Client) -> Self {
        Self(client)
    }
}

#[derive(Clone, Debug)]
pub struct Storage(Client);

impl Storage {
    /// Stores a single file under the last part of its path.
    pub fn upload_file(&self, path: impl Into<PathBuf>) -> Upload {
        Upload { client: self.0.clone(), path: path.into(), encrypted: true }
    }

    /// Returns the file with this ID or name.
    pub async fn download(&self, id: &str) -> Result<Vec<u8>> {
        run(self.0.download(id), |_| {}).await
    }
}

#[must_use = "nothing is stored until `build` is awaited"]
#[derive(Debug)]
pub struct Upload {
    client: Client,
    path: PathBuf,
    encrypted: bool,
}

impl Upload {
    /// True by default. Anyone can read a file that is not encrypted.
    pub fn encrypted(self, encrypted: bool) -> Self {
        Self { encrypted, ..self }
    }

    /// Stores the file, and returns its ID.
    pub async fn build(self) -> Result<String> {
        let name = self.path.file_name().unwrap_or_default().to_string_lossy();
        let request = self.client.upload_file(&name, &self.path).public(!self.encrypted);
        Ok(run(request, |_| {}).await?.id)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Priority {
    /// Waits until a processor is free.
    Low,
    Normal,
    /// Two nodes must agree on the result.
    High,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Intent {
    /// The program runs once.
    Batch { priority: Priority },
}

#[derive(Clone, Debug)]
pub struct Compute(Client);

impl Compute {
    /// Runs a WebAssembly module. It needs an [`audience`](WasmDeployment::audience).
    pub fn deploy_wasm(&self, path: impl Into<PathBuf>) -> WasmDeployment {
        WasmDeployment { client: self.0.clone(), path: path.into(), args: Vec::new(), audience: None, intent: None }
    }
}

#[must_use = "nothing is submitted until `build` is awaited"]
#[derive(Debug)]
pub struct WasmDeployment {
    client: Client,
    path: PathBuf,
    args: Vec<String>,
    audience: Option<Audience>,
    intent: Option<Intent>,
}

impl WasmDeployment {
    pub fn audience(self, audience: Audience) -> Self {
        Self { audience: Some(audience), ..self }
    }

    pub fn intent(self, intent: Intent) -> Self {
        Self { intent: Some(intent), ..self }
    }

    pub fn args(self, args: &[&str]) -> Self {
        Self { args: args.iter().map(|&arg| arg.into()).collect(), ..self }
    }

    /// Submits the workload.
    pub async fn build(self) -> Result<Job> {
        let priority = self.intent.map(|Intent::Batch { priority }| priority);
        let request = self.client.run(self.path).set("audience", self.audience).set("args", self.args).set("priority", priority);
        run(request, |_| {}).await.map(|workload| Job { workload })
    }
}

/// A workload that has been submitted. It keeps running if this is dropped.
#[derive(Clone, Debug)]
pub struct Job {
    pub workload: Workload,
}

impl Job {
    /// Fails if the program does.
    pub async fn wait(&self) -> Result<Outcome> {
        self.wait_with_progress(|_| {}).await
    }

    /// Reports each change of the progress, in the task that awaits it.
    pub async fn wait_with_progress(&self, report: impl FnMut(&Progress)) -> Result<Outcome> {
        run(self.workload.wait(), report).await
    }
}
