/* dsdn_sdk.h: stores files, runs workloads and deploys projects on a DSDN network.  Link with `pkg-config --libs dsdn-sdk`.
 * docs/reference/sdk.md lists the operations with their options and results, which are JSON objects.
 *
 *     dsdn_sdk *net = dsdn_sdk_new();
 *     dsdn_sdk_call *call = dsdn_sdk_connect(net, NULL);
 *     if (dsdn_sdk_code(call) != DSDN_SDK_OK) fprintf(stderr, "%s\n", dsdn_sdk_json(call));
 *     dsdn_sdk_free(call);
 *     call = dsdn_sdk_put(net, "{\"bucket\":\"photos\",\"key\":\"cat.jpg\"}", bytes, len);
 *     ...
 *     dsdn_sdk_close(net);
 *
 * Each handle has a thread, which follows the log and runs the handle's calls one after another.  Any thread may use a handle or a
 * call, and different handles are independent.  The library prints nothing, installs no signal handler and never exits.
 *
 * A NULL handle or call stands for a lack of memory.  Every function accepts one, so NULL needs no test. */
#ifndef DSDN_SDK_H
#define DSDN_SDK_H

#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct dsdn_sdk dsdn_sdk;
typedef struct dsdn_sdk_call dsdn_sdk_call;

/* The state of a call.  A positive number is a failure, which dsdn_sdk_json describes. */
#define DSDN_SDK_OK      0
#define DSDN_SDK_RUNNING (-1)

/* The release of the library, such as "0.1.0". */
const char *dsdn_sdk_version(void);

/* ---- handles ---- */

/* Creates a handle.  Its first operation must be `connect`. */
dsdn_sdk *dsdn_sdk_new(void);

/* Interrupts the handle's calls, waits for them to end, and frees the handle.  The calls stay valid until they are freed.
 * No other thread may pass the handle to a function at the same time, or later. */
void dsdn_sdk_close(dsdn_sdk *sdk);

/* ---- calls ---- */

/* Starts an operation by its name and returns at once.  `options` is copied; NULL means {}.  `bytes` is the content for `upload` and
 * `put` or the input for `run`, and otherwise NULL.  It is not copied, and must stay unchanged until the call has ended. */
dsdn_sdk_call *dsdn_sdk_start(dsdn_sdk *sdk, const char *operation, const char *options, const void *bytes, size_t len);

/* Waits until the call has ended, but at most timeout_ms (negative: no limit), and returns its state. */
int dsdn_sdk_poll(dsdn_sdk_call *call, int timeout_ms);

/* Returns the state without waiting. */
int dsdn_sdk_code(dsdn_sdk_call *call);

/* Returns how far the call is: {"stage":"uploading","percent":40,"done":400,"total":1000}.  The text is valid until the next
 * dsdn_sdk_progress or dsdn_sdk_free of this call. */
const char *dsdn_sdk_progress(dsdn_sdk_call *call);

/* Makes the call end soon, with the error INTERRUPTED unless it completes first.  It does not wait.  The handle remains usable. */
void dsdn_sdk_interrupt(dsdn_sdk_call *call);

/* Returns the result of a call that has succeeded or the error of one that has failed, and NULL while it is running.
 * The text is valid until dsdn_sdk_free. */
const char *dsdn_sdk_json(dsdn_sdk_call *call);

/* Returns bytes that an ended call has produced: "data" of `download` and `get`, "output" and "log" of `wait`.  If there are none, it
 * returns NULL and sets *len to 0.  They are valid until dsdn_sdk_free. */
const void *dsdn_sdk_bytes(dsdn_sdk_call *call, const char *name, size_t *len);

/* Frees a call.  If it is still running, it is first interrupted and waited for. */
void dsdn_sdk_free(dsdn_sdk_call *call);

/* ---- operations ----
 * Each is dsdn_sdk_start followed by dsdn_sdk_poll without a limit. */

dsdn_sdk_call *dsdn_sdk_connect(dsdn_sdk *sdk, const char *options);
dsdn_sdk_call *dsdn_sdk_balance(dsdn_sdk *sdk, const char *options);

/* Single files. */
dsdn_sdk_call *dsdn_sdk_upload(dsdn_sdk *sdk, const char *options, const void *bytes, size_t len);
dsdn_sdk_call *dsdn_sdk_download(dsdn_sdk *sdk, const char *options);

/* Buckets.  `list` and `remove` also work on single files. */
dsdn_sdk_call *dsdn_sdk_put(dsdn_sdk *sdk, const char *options, const void *bytes, size_t len);
dsdn_sdk_call *dsdn_sdk_get(dsdn_sdk *sdk, const char *options);
dsdn_sdk_call *dsdn_sdk_list(dsdn_sdk *sdk, const char *options);
dsdn_sdk_call *dsdn_sdk_remove(dsdn_sdk *sdk, const char *options);
dsdn_sdk_call *dsdn_sdk_sync(dsdn_sdk *sdk, const char *options);
dsdn_sdk_call *dsdn_sdk_flush(dsdn_sdk *sdk, const char *options);

/* Workloads and deployments.  `status` also works on single files. */
dsdn_sdk_call *dsdn_sdk_run(dsdn_sdk *sdk, const char *options, const void *input, size_t len);
dsdn_sdk_call *dsdn_sdk_wait(dsdn_sdk *sdk, const char *options);
dsdn_sdk_call *dsdn_sdk_cancel(dsdn_sdk *sdk, const char *options);
dsdn_sdk_call *dsdn_sdk_deploy(dsdn_sdk *sdk, const char *options);
dsdn_sdk_call *dsdn_sdk_status(dsdn_sdk *sdk, const char *options);

#ifdef __cplusplus
}
#endif

#endif
