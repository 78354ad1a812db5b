//! Store files, run workloads and deploy projects on a DSDN network.
//!
//! The crate calls libdsdn-sdk, which follows the log and checks every proof. docs/reference/sdk.md describes the operations and their
//! options. Keys and IDs are 64 hex digits, token amounts are base units, and paths must be UTF-8.
//!
//! ```no_run
//! let net = dsdn::connect().send()?;
//! net.put("photos", "hello.txt", b"hello").send()?;
//! let workload = net.run("count.wasm").audience(dsdn::Audience::Public).input(b"a b a").send()?;
//! let output = workload.wait().progress(|p| println!("{}%", p.percent)).send()?.output;
//! # Ok::<(), dsdn::Error>(())
//! ```
#![deny(unsafe_code)]

#[allow(unsafe_code)]
mod ffi;
pub mod prelude;
mod request;
mod task;
mod types;

pub use request::{Request, op};
pub use types::*;

use request::parse;
use std::path::Path;
use std::sync::Arc;

/// Connects with the key and the network of a home directory.
pub fn connect<'a>() -> Request<'a, op::Connect, Client> {
    let client = Client { handle: Arc::new(ffi::Handle::new()), connection: Arc::default(), warn: |text| eprintln!("dsdn: {text}") };
    Request::new(&client, "connect", |client, json, _| Ok(Client { connection: Arc::new(parse(json)?), ..client }))
}

/// A connection with one key. Clones share it, and the last one to be dropped closes it.
///
/// Its calls run one after another, except that `wait` lets later calls pass. Connect several times to work in parallel.
#[derive(Clone, Debug)]
pub struct Client {
    handle: Arc<ffi::Handle>,
    connection: Arc<Connection>,
    warn: fn(&str),
}

impl Client {
    fn request<'a, Op, T: serde::de::DeserializeOwned>(&self, operation: &'static str) -> Request<'a, Op, T> {
        Request::new(self, operation, |_, json, _| parse(json))
    }

    pub fn connection(&self) -> &Connection {
        &self.connection
    }

    /// Returns what an account can spend.
    pub fn balance<'a>(&self) -> Request<'a, op::Balance, u64> {
        Request::new(self, "balance", |_, mut json, _| Ok(serde_json::from_str(&parse::<String>(json["balance"].take())?)?))
    }

    /// Submits events, a JSON object or an array of them, as one transaction. With `soft(true)` it ends at the sequencer's promise.
    pub fn send_events<'a>(&self, events: &'a str) -> Request<'a, op::Events, Sent> {
        self.request("send").bytes(events.as_bytes())
    }

    /// Stores a single file, encrypted unless `public` is set.
    pub fn upload<'a>(&self, name: &str, data: &'a [u8]) -> Request<'a, op::Upload, File> {
        self.request("upload").set("name", name).bytes(data)
    }

    pub fn upload_file<'a>(&self, name: &str, path: impl AsRef<Path>) -> Request<'a, op::Upload, File> {
        self.request("upload").set("name", name).set("path", path.as_ref())
    }

    /// Returns the single file with this name or ID.
    pub fn download<'a>(&self, name: &str) -> Request<'a, op::Download, Vec<u8>> {
        Request::new(self, "download", |_, _, call| Ok(call.bytes("data"))).set("name", name)
    }

    pub fn download_file<'a>(&self, name: &str, path: impl AsRef<Path>) -> Request<'a, op::Download, File> {
        self.request("download").set("name", name).set("path", path.as_ref())
    }

    /// Deletes a single file, and returns the number of versions deleted.
    pub fn delete<'a>(&self, name: &str) -> Request<'a, op::Delete, u64> {
        Request::new(self, "remove", |_, mut json, _| parse(json["deleted"].take())).set("name", name)
    }

    /// Prepays a single file's rent and keeps anyone from deleting it, for a duration such as `90d`. It cannot be undone.
    pub fn lock<'a>(&self, name: &str, duration: &str) -> Request<'a, op::Lock, Lock> {
        self.request("lock").set("name", name).set("duration", duration)
    }

    pub fn file_status<'a>(&self, name: &str) -> Request<'a, op::Plain, FileStatus> {
        self.request("status").set("file", name)
    }

    /// Stores data under a key. A missing bucket is created.
    pub fn put<'a>(&self, bucket: &str, key: &str, data: &'a [u8]) -> Request<'a, op::Put, Summary> {
        self.request("put").set("bucket", bucket).set("key", key).bytes(data)
    }

    pub fn put_file<'a>(&self, bucket: &str, key: &str, path: impl AsRef<Path>) -> Request<'a, op::Put, Summary> {
        self.request("put").set("bucket", bucket).set("key", key).set("path", path.as_ref())
    }

    pub fn get<'a>(&self, bucket: &str, key: &str) -> Request<'a, op::Get, Vec<u8>> {
        Request::new(self, "get", |_, _, call| Ok(call.bytes("data"))).set("bucket", bucket).set("key", key)
    }

    pub fn get_file<'a>(&self, bucket: &str, key: &str, path: impl AsRef<Path>) -> Request<'a, op::Get, Entry> {
        self.request("get").set("bucket", bucket).set("key", key).set("path", path.as_ref())
    }

    /// Lists the keys of a bucket or, without one, the client's single files and buckets.
    pub fn list<'a>(&self) -> Request<'a, op::List, Vec<Entry>> {
        Request::new(self, "list", |_, mut json, _| parse(json["entries"].take()))
    }

    /// Removes a key, and returns the number of keys removed.
    pub fn remove<'a>(&self, bucket: &str, key: &str) -> Request<'a, op::Remove, u64> {
        Request::new(self, "remove", |_, mut json, _| parse(json["deleted"].take())).set("bucket", bucket).set("key", key)
    }

    /// Sets versioning to `on` or `suspended`. With `on`, a missing bucket is created.
    pub fn set_versioning<'a>(&self, bucket: &str, state: &str) -> Request<'a, op::Plain, ()> {
        Request::new(self, "versioning", |_, _, _| Ok(())).set("bucket", bucket).set("state", state)
    }

    /// Lists versions and delete markers by key, the newest first, or with `deleted` the last version of each deleted key.
    pub fn versions<'a>(&self, bucket: &str) -> Request<'a, op::Versions, Vec<Version>> {
        Request::new(self, "versions", |_, mut json, _| parse(json["entries"].take())).set("bucket", bucket)
    }

    /// Brings back a deleted key, the deleted keys of a folder that ends with a slash, or with "" a whole bucket.
    pub fn undelete<'a>(&self, bucket: &str, key: &str) -> Request<'a, op::Undelete, Restoration> {
        self.request("undelete").set("bucket", bucket).set("key", key)
    }

    /// Makes an earlier state current again, in one commit. `at` is a time, a snapshot, `seq:N` or `commit:N`.
    pub fn restore<'a>(&self, bucket: &str, at: &str) -> Request<'a, op::Restore, Restoration> {
        self.request("restore").set("bucket", bucket).set("at", at)
    }

    /// Copies what differs between a folder and an address such as `dsdn://photos/2026`.
    pub fn sync<'a>(&self, source: impl AsRef<Path>, destination: impl AsRef<Path>) -> Request<'a, op::Sync, Summary> {
        self.request("sync").set("source", source.as_ref()).set("destination", destination.as_ref())
    }

    /// Publishes the writes that were made with `flush(false)`, and returns how many lost to another writer.
    pub fn flush<'a>(&self) -> Request<'a, op::Plain, u64> {
        Request::new(self, "flush", |_, mut json, _| parse(json["conflicts"].take()))
    }

    /// Like `flush`, but only warns of an S3 gateway that cannot be asked.
    pub fn force_flush<'a>(&self) -> Request<'a, op::Plain, u64> {
        self.flush().set("force", true)
    }

    /// Starts the program at this path. The request needs an `audience`.
    pub fn run<'a>(&self, program: impl AsRef<Path>) -> Request<'a, op::Run, Workload> {
        Request::new(self, "run", |client, mut json, _| Ok(Workload { id: parse(json["id"].take())?, client }))
            .set("program", program.as_ref())
    }

    pub fn workload(&self, id: &str) -> Workload {
        Workload { id: id.into(), client: self.clone() }
    }

    /// Builds and deploys the project in a folder.
    pub fn deploy<'a>(&self, path: impl AsRef<Path>) -> Request<'a, op::Deploy, Deployment> {
        Request::new(self, "deploy", |_, json, call| {
            Ok(Deployment { output: call.bytes("output"), log: call.bytes("log"), ..parse(json)? })
        })
        .set("path", path.as_ref())
    }

    pub fn deployment<'a>(&self, name: &str) -> Request<'a, op::Plain, Deployment> {
        self.request("status").set("deployment", name)
    }

    pub fn status<'a>(&self) -> Request<'a, op::Plain, Status> {
        self.request("status")
    }
}

/// A program that has been submitted.
#[derive(Clone, Debug)]
pub struct Workload {
    pub id: String,
    client: Client,
}

impl Workload {
    /// Fails if the program does, unless `check` is false. An interruption ends the waiting, not the workload.
    pub fn wait<'a>(&self) -> Request<'a, op::Wait, Outcome> {
        Request::new(&self.client, "wait", |_, json, call| {
            Ok(Outcome { output: call.bytes("output"), log: call.bytes("log"), ..parse(json)? })
        })
        .set("workload", &self.id)
    }

    pub fn status<'a>(&self) -> Request<'a, op::Plain, WorkloadStatus> {
        self.client.request("status").set("workload", &self.id)
    }

    /// Cancels a workload that no node has taken yet.
    pub fn cancel<'a>(&self) -> Request<'a, op::Plain, WorkloadStatus> {
        self.client.request("cancel").set("workload", &self.id)
    }
}
