use dsdn::prelude::*;
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::future::Future;
use std::os::unix::ffi::OsStrExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::task::{Context, Poll, Wake};
use std::time::Instant;

#[test]
fn can_cross_threads() {
    fn shared<T: Send + Sync + 'static>() {}
    fn sent<T: Send>() {}
    shared::<(dsdn::Client, dsdn::Workload, dsdn::Error)>();
    sent::<dsdn::Request<dsdn::op::Put, dsdn::Summary>>();
}

#[test]
#[ignore = "tests/e2e/test_sdks.sh runs it with a network, in a folder that has count.wasm and site/"]
fn operations() -> dsdn::Result<()> {
    let binary = [0, 255, 1, 254];
    let net = dsdn::connect().send()?;
    assert_eq!(net.connection().public_key.len(), 64);
    assert!(std::thread::scope(|scope| scope.spawn(|| net.balance().send()).join().unwrap())? > 0);
    let gift = r#"{"type": "Transfer", "payload": {"to": "1111111111111111111111111111111111111111111111111111111111111111",
        "amount": {"asset": 0, "units": "1"}, "max_fee": {"asset": 0, "units": "100000000"}}}"#;
    assert_eq!(net.send_events(gift).send()?.outcome, "applied");
    assert!(net.send_events(gift).soft(true).send().unwrap_err().cause.contains("not joined"));

    net.put("box", "empty", &[]).flush(false).send()?;
    net.put("box", "view", &binary[1..3]).flush(false).send()?;
    net.put_file("box", "folder/module", "count.wasm").flush(false).send()?;
    assert_eq!(net.flush().send()?, 0);
    assert_eq!(net.get("box", "empty").send()?, b"");
    assert_eq!(net.get("box", "folder/module").offset(1).length(3).send()?, b"asm");
    assert_eq!(net.get_file("box", "view", "view").send()?.size, Some(2));
    let keys: Vec<_> = net.list().bucket("box").recursive(true).send()?.into_iter().filter_map(|entry| entry.key).collect();
    assert_eq!(keys, ["empty", "folder/module", "view"]);
    assert_eq!(net.sync("dsdn://box", "copy").dry_run(true).send()?.copied, 3);
    assert_eq!(net.remove("box", "empty").flush(false).send()?, 1);

    net.set_versioning("box", "on").send()?;
    net.put("box", "view", b"new").flush(false).send()?;
    let versions = net.versions("box").prefix("view").send()?;
    assert_eq!((versions.len(), versions[0].latest, versions[1].version_id.as_deref()), (2, true, Some("null")));
    assert_eq!(net.get("box", "view").version_id("null").send()?, binary[1..3]);
    assert_eq!(net.remove("box", "view").version_id(versions[0].version_id.as_ref().unwrap()).flush(false).send()?, 1);
    let gone = &net.versions("box").deleted(true).send()?[0];
    assert_eq!(net.restore("box", &format!("commit:{}", gone.generation.unwrap())).dry_run(true).send()?.restored, 1);
    assert_eq!(net.undelete("box", &gone.key).send()?.restored, 1);

    let file = net.upload_file("view", "view").public(true).r#type("text/plain").send()?;
    assert_eq!(net.download_file(&file.id, "view").replace(true).send()?.media_type.unwrap(), "text/plain");
    assert_eq!(std::fs::read("view").unwrap(), binary[1..3]);
    assert!(net.file_status("view").send()?.copies_wanted > 0);
    assert!(net.list().send()?.iter().any(|entry| entry.r#type == "bucket"));
    assert_eq!(net.delete("view").send()?, 1);

    let run = net.run("count.wasm").env(&BTreeMap::from([("LANG", "C")])).max_fee(10_000_000_000).steps(1_000_000);
    let workload = net.workload(&run.audience(Audience::Public).send()?.id);
    let error = workload.wait().send().unwrap_err();
    assert_eq!((&*error.code, &*error.log), ("INCOMPLETE", &b"usage: count WORD\n"[..]));
    assert_eq!(workload.wait().check(false).send()?.exit_code, Some(2));
    assert_eq!(workload.status().send()?.state, "failed");
    assert_eq!(net.run("count.wasm").send().unwrap_err().code, "USAGE");
    assert_eq!(net.run("count.wasm").audience(Audience::Public).on(&["any"]).send().unwrap_err().code, "USAGE");
    let local = net.run("count.wasm").audience(Audience::Local).args(&["a"]).input(b"a b").send()?;
    assert_eq!(local.wait().send()?.output, b"1 of 2 words are \"a\"\n");

    assert_eq!(net.deploy("site").name("page").send()?.intent.r#type, "static");
    assert_eq!(net.deployment("page").send()?.name, "page");
    assert_eq!(net.status().send()?.deployments[0].name, "page");

    assert_eq!(net.upload_file("x", OsStr::from_bytes(b"\xff")).send().unwrap_err().code, "USAGE");
    assert_eq!(net.download("a\0b").send().unwrap_err().code, "USAGE");
    assert_eq!(net.upload("x", &binary).deadline(Instant::now()).send().unwrap_err().code, "INTERRUPTED");
    drop((net, workload));
    block_on(asynchronous())?;

    // Last, because a transaction of the interrupted upload could take the nonce of a later one.
    let net = dsdn::connect().send()?;
    assert!(catch_unwind(AssertUnwindSafe(|| net.upload("y", &binary).progress(|_| panic!("in the callback")).send())).is_err());
    assert!(net.balance().send()? > 0);
    Ok(())
}

async fn asynchronous() -> dsdn::Result<()> {
    assert_eq!(DSDN::connect("mainnet").await.unwrap_err().code, "WRONG_GENESIS");
    let client = DSDN::connect("dev").await?;
    std::fs::write("my_data.csv", "1,2").unwrap();
    let cid = client.storage().upload_file("./my_data.csv").encrypted(true).build().await?;
    assert_eq!(client.storage().download(&cid).await?, b"1,2");
    assert!(!client.blocking().download_file("my_data.csv", "my_copy.csv").send()?.public);
    assert_eq!(client.blocking().run("count.wasm").audience(Audience::Public).priority("urgent").send().unwrap_err().code, "USAGE");
    for priority in [Priority::Low, Priority::Normal, Priority::High] {
        let run = client.compute().deploy_wasm("./count.wasm").audience(Audience::Public);
        let job = run.args(&["a"]).intent(Intent::Batch { priority }).build().await?;
        let mut percent = 0;
        let outcome = job.wait_with_progress(|p| percent = p.percent).await?;
        assert_eq!((outcome.exit_code, percent), (Some(0), 100));
    }
    Ok(())
}

fn block_on<T>(future: impl Future<Output = T> + Send) -> T {
    struct Unpark(std::thread::Thread);
    impl Wake for Unpark {
        fn wake(self: Arc<Self>) {
            self.0.unpark();
        }
    }
    let (mut future, waker) = (Box::pin(future), Arc::new(Unpark(std::thread::current())).into());
    loop {
        match future.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(result) => return result,
            Poll::Pending => std::thread::park(),
        }
    }
}
