/* handle.c: a handle's queue of calls, and the thread that runs them.
 *
 * The thread isolates the client from the host.  It has a large stack, and it blocks all signals, as do the threads that it starts.  So
 * no system call fails with EINTR, and a closed socket is an error instead of a SIGPIPE. */
#include "sdks/c/private.h"

#include "products/storage/client/folders/address.h"
#include "client/key_backup.h"
#include "client/money/rent.h"
#include "products/storage/buckets/reader.h"
#include "sinks/transfer/kept_sessions.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <unistd.h>

enum { STACK_BYTES = 8 << 20, FOLLOW_MS = 100 };

static int (*const operations[])(struct dsdn_sdk_call *, struct dsdn *, struct dsdn_error *) = {
#define X(NAME, name) sdk_##name,
    SDK_OPERATIONS(X)
#undef X
};

static struct timespec after(int ms)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    long ns = t.tv_nsec + ms % 1000 * 1000000L;
    return (struct timespec){t.tv_sec + ms / 1000 + ns / 1000000000, ns % 1000000000};
}

/* ---- the queue; these need the lock ---- */

static struct dsdn_sdk_call **place_of(struct dsdn_sdk *sdk, const struct dsdn_sdk_call *call)
{
    struct dsdn_sdk_call **place = &sdk->queue;
    while (*place != call) place = &(*place)->next;
    return place;
}

static void end_call(struct dsdn_sdk_call *call, int rc, const struct dsdn_error *error)
{
    struct dsdn_sdk *sdk = call->sdk;
    *place_of(sdk, call) = call->next;
    call->code = sdk_call_end(call, rc, error);
    pthread_cond_broadcast(&sdk->ended);
}

static void end_interrupted(struct dsdn_sdk_call *call)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    const char *why = call->since_ms ? "stopped waiting; the workload continues" : "stopped before anything was done";
    end_call(call, dsdn_fail(&error, DSDN_E_INTERRUPTED, "%s", why), &error);
}

/* ---- the thread; it holds the lock except while it uses the client or sleeps ---- */

static bool stores_data(const struct sdk_options *o)
{
    if (o->operation == SDK_SYNC) return !o->dry_run && folder_is_address(o->destination);
    return o->operation == SDK_UPLOAD || o->operation == SDK_PUT || o->operation == SDK_DEPLOY;
}

/* A handle may stay open for months, so the warnings about rent are repeated. */
static void add_reminders(struct dsdn_sdk *sdk, const struct dsdn_sdk_call *call, int rc)
{
    enum { RENT_WARNING_MS = 60 * 60 * 1000 };
    if (!rc && stores_data(&call->options)) client_key_backup_remind(sdk->client);
    if (!sdk->client->connected || clock_ticks() < sdk->rent_warning_ms) return;
    sdk->rent_warning_ms = clock_ticks() + RENT_WARNING_MS;
    client_rent_warn(sdk->client);
}

static void run_call(struct dsdn_sdk *sdk, struct dsdn_sdk_call *call)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    enum sdk_operation operation = call->options.operation;
    int rc;
    sdk->current = call;
    pthread_mutex_unlock(&sdk->lock);
    sdk->row_lost.code = DSDN_OK;
    if (!held_space_serves(&call->options)) held_space_close(&sdk->held);
    if ((operation == SDK_CONNECT) == !sdk->client)
        rc = operations[operation](call, sdk->client, &error);
    else
        rc = dsdn_fail(&error, DSDN_E_USAGE, "%s", sdk->client ? "the handle is already connected" : "the handle is not connected");
    if (sdk->row_lost.code) rc = client_fail(&error, &sdk->row_lost);
    if (rc) held_space_close(&sdk->held);
    if (rc != SDK_LATER && sdk->client) add_reminders(sdk, call, rc);
    pthread_mutex_lock(&sdk->lock);
    sdk->current = NULL;
    call->parked = rc == SDK_LATER;
    if (!call->parked) {
        end_call(call, rc, &error);
    } else if (call->interrupted) {
        end_interrupted(call);
    } else { /* to the back, so that slow rounds of parked calls do not starve the others */
        *place_of(sdk, call) = call->next;
        call->next = NULL;
        *place_of(sdk, NULL) = call;
    }
}

static void follow(struct dsdn_sdk *sdk)
{
    pthread_mutex_unlock(&sdk->lock);
    held_space_expire(&sdk->held);
    if (sdk->client && !sdk->held.space) agent_idle(sdk->client); /* writes read the log themselves */
    pthread_mutex_lock(&sdk->lock);
    for (struct dsdn_sdk_call *call = sdk->queue; call; call = call->next) call->parked = false;
}

static void *serve(void *self)
{
    struct dsdn_sdk *sdk = self;
    (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL); /* the host may exit while this thread follows the log */
    pthread_mutex_lock(&sdk->lock);
    for (uint64_t due_ms = 0; !sdk->closing;) {
        struct dsdn_sdk_call *call = sdk->queue;
        while (call && call->parked) call = call->next;
        uint64_t now = clock_ticks();
        if (now >= due_ms) {
            follow(sdk);
            due_ms = clock_ticks() + FOLLOW_MS;
        } else if (call) {
            run_call(sdk, call);
        } else {
            const struct timespec until = after((int)(due_ms - now));
            pthread_cond_timedwait(&sdk->started, &sdk->lock, &until);
        }
    }
    while (sdk->queue) end_interrupted(sdk->queue);
    pthread_mutex_unlock(&sdk->lock);
    held_space_close(&sdk->held);
    sdk_local_forget_all(sdk);
    sdk_output_forget_all(sdk);
    kept_journal_free(sdk->journal);
    kept_sessions_free(sdk->space_sessions);
    kept_sessions_free(sdk->file_sessions);
    dsdn_close(sdk->client);
    free(sdk->gateway);
    return NULL;
}

/* ---- handles ---- */

const char *dsdn_sdk_version(void)
{
    return DSDN_VERSION;
}

static bool start_thread(struct dsdn_sdk *sdk)
{
    pthread_attr_t attributes;
    sigset_t all, before;
    if (pthread_attr_init(&attributes)) return false;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* sanitizers ignore a mask in the attributes */
    bool started = !pthread_attr_setstacksize(&attributes, STACK_BYTES) && !pthread_create(&sdk->thread, &attributes, serve, sdk);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    return started;
}

static bool watches_forks;

static void watch_forks(void)
{
    watches_forks = pthread_atfork(held_space_before_fork, held_space_in_parent, held_space_in_child) == 0;
}

dsdn_sdk *dsdn_sdk_new(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_condattr_t monotonic;
    pthread_once(&once, watch_forks);
    struct dsdn_sdk *sdk = watches_forks ? calloc(1, sizeof *sdk) : NULL;
    if (!sdk) return NULL;
    sdk->process = getpid();
    sdk->users = 1;
    pthread_mutex_init(&sdk->lock, NULL);
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&sdk->started, &monotonic);
    pthread_cond_init(&sdk->ended, &monotonic);
    pthread_condattr_destroy(&monotonic);
    if (start_thread(sdk)) return sdk;
    sdk_release(sdk);
    return NULL;
}

bool sdk_is_forked(const struct dsdn_sdk *sdk)
{
    return sdk->process != getpid();
}

void sdk_release(struct dsdn_sdk *sdk)
{
    if (--sdk->users) return;
    pthread_cond_destroy(&sdk->started);
    pthread_cond_destroy(&sdk->ended);
    pthread_mutex_destroy(&sdk->lock);
    free(sdk);
}

void dsdn_sdk_close(dsdn_sdk *sdk)
{
    if (!sdk || sdk_is_forked(sdk)) return;
    pthread_mutex_lock(&sdk->lock);
    sdk->closing = true;
    pthread_cond_signal(&sdk->started);
    pthread_mutex_unlock(&sdk->lock);
    pthread_join(sdk->thread, NULL);
    sdk_release(sdk);
}

/* ---- starting, awaiting and interrupting calls ---- */

dsdn_sdk_call *dsdn_sdk_start(dsdn_sdk *sdk, const char *operation, const char *options, const void *bytes, size_t len)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_sdk_call *call = sdk ? sdk_call_new(sdk) : NULL;
    if (!call) return NULL;
    call->input = (struct dsdn_view){bytes ? bytes : "", len};
    int rc = sdk_options_read(&call->options, operation, options, len > 0, &error);
    if (!rc && !bytes && len) rc = dsdn_fail(&error, DSDN_E_USAGE, "the bytes are NULL, and their length is not 0");
    if (!rc && sdk_is_forked(sdk)) rc = dsdn_fail(&error, DSDN_E_USAGE, "the handle belongs to the parent process; connect again after a fork");
    if (rc) {
        call->code = sdk_call_end(call, rc, &error);
        return call;
    }
    pthread_mutex_lock(&sdk->lock);
    *place_of(sdk, NULL) = call;
    pthread_cond_signal(&sdk->started);
    pthread_mutex_unlock(&sdk->lock);
    return call;
}

int dsdn_sdk_poll(dsdn_sdk_call *call, int timeout_ms)
{
    int code = dsdn_sdk_code(call), waited = 0;
    if (code != DSDN_SDK_RUNNING || !timeout_ms) return code;
    struct dsdn_sdk *sdk = call->sdk;
    const struct timespec until = after(timeout_ms > 0 ? timeout_ms : 0);
    pthread_mutex_lock(&sdk->lock);
    while (call->code == DSDN_SDK_RUNNING && waited != ETIMEDOUT)
        waited = timeout_ms < 0 ? pthread_cond_wait(&sdk->ended, &sdk->lock) : pthread_cond_timedwait(&sdk->ended, &sdk->lock, &until);
    pthread_mutex_unlock(&sdk->lock);
    return call->code;
}

void dsdn_sdk_interrupt(dsdn_sdk_call *call)
{
    if (dsdn_sdk_code(call) != DSDN_SDK_RUNNING) return;
    struct dsdn_sdk *sdk = call->sdk;
    pthread_mutex_lock(&sdk->lock);
    call->interrupted = true;
    if (call->code == DSDN_SDK_RUNNING && call != sdk->current) end_interrupted(call);
    pthread_mutex_unlock(&sdk->lock);
}

/* ---- operations by name ---- */

static dsdn_sdk_call *finished(dsdn_sdk_call *call)
{
    (void)dsdn_sdk_poll(call, -1);
    return call;
}

#define WITH_BYTES(name)                                                                              \
    dsdn_sdk_call *dsdn_sdk_##name(dsdn_sdk *sdk, const char *options, const void *bytes, size_t len) \
    {                                                                                                 \
        return finished(dsdn_sdk_start(sdk, #name, options, bytes, len));                             \
    }
#define WITHOUT_BYTES(name)                                            \
    dsdn_sdk_call *dsdn_sdk_##name(dsdn_sdk *sdk, const char *options) \
    {                                                                  \
        return finished(dsdn_sdk_start(sdk, #name, options, NULL, 0)); \
    }

WITH_BYTES(send)
WITH_BYTES(upload)
WITH_BYTES(put)
WITH_BYTES(run)
WITHOUT_BYTES(connect)
WITHOUT_BYTES(balance)
WITHOUT_BYTES(download)
WITHOUT_BYTES(get)
WITHOUT_BYTES(list)
WITHOUT_BYTES(remove)
WITHOUT_BYTES(lock)
WITHOUT_BYTES(sync)
WITHOUT_BYTES(flush)
WITHOUT_BYTES(versioning)
WITHOUT_BYTES(versions)
WITHOUT_BYTES(undelete)
WITHOUT_BYTES(restore)
WITHOUT_BYTES(wait)
WITHOUT_BYTES(cancel)
WITHOUT_BYTES(deploy)
WITHOUT_BYTES(status)
