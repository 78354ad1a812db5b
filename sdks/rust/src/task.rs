//! Runs a blocking request as a future.

use crate::{Error, Progress, Request, Result};
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::task::{Poll, Waker};
use std::thread;

enum Event<T> {
    Progress(Progress),
    Ended(thread::Result<Result<T>>),
}

#[derive(Default)]
struct Shared {
    stop: AtomicBool,
    waker: Mutex<Option<Waker>>,
}

impl Shared {
    fn swap_waker(&self, waker: Option<Waker>) -> Option<Waker> {
        std::mem::replace(&mut self.waker.lock().expect("nothing panics with this lock"), waker)
    }
}

struct StopOnDrop(Arc<Shared>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.stop.store(true, Ordering::Relaxed);
    }
}

pub(crate) async fn run<Op: Send + 'static, T: Send + 'static>(
    request: Request<'static, Op, T>,
    mut report: impl FnMut(&Progress),
) -> Result<T> {
    let shared = Arc::new(Shared::default());
    let guard = &StopOnDrop(shared.clone());
    let (sender, events) = mpsc::channel();
    let work = move || {
        let post = |event| {
            if let (Ok(()), Some(waker)) = (sender.send(event), shared.swap_waker(None)) {
                waker.wake();
            }
        };
        let request = request.interrupt_on(&shared.stop).progress(|progress| post(Event::Progress(progress.clone())));
        post(Event::Ended(catch_unwind(AssertUnwindSafe(|| request.send()))));
    };
    thread::Builder::new().spawn(work).map_err(|error| Error::local("NO_MEMORY", format!("cannot start a thread: {error}")))?;
    poll_fn(move |context| {
        guard.0.swap_waker(Some(context.waker().clone())); // first, so that no event is missed
        for event in events.try_iter() {
            match event {
                Event::Progress(progress) => report(&progress),
                Event::Ended(result) => return Poll::Ready(result.unwrap_or_else(|panic| resume_unwind(panic))),
            }
        }
        Poll::Pending
    })
    .await
}
