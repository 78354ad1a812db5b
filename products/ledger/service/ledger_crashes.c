#include "products/ledger/service/ledger_crashes.h"

#include "products/ledger/service/ledger.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

enum { HANDLER_STACK = 1 << 16, FILE_MAX = 1 << 26 };

struct crash {
    uint8_t module[32], transaction[32];
};

/* What the signal handler reads. */
static struct {
    char path[PATH_MAX];
    struct crash record;
    bool is_private; /* the names of its events must not be shown */
    const struct dsdn_prepared *volatile batch; /* NULL: none is being applied */
    const struct dsdn_op *volatile op; /* the event of a pool transaction that is being reduced, or NULL */
    uint32_t op_end;                   /* of that transaction; 0: it is not from the pool */
} watch;

static bool say(const char *text)
{
    return write(STDERR_FILENO, text, strlen(text)) >= 0;
}

static bool record_crash(void)
{
    int fd = open(watch.path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    return fd >= 0 && write(fd, &watch.record, sizeof watch.record) == sizeof watch.record;
}

static void on_signal(int number)
{
    char id[65];
    if (watch.batch && watch.op) {
        bool recorded = record_crash();
        dsdn_hex_encode(watch.record.transaction, 32, id);
        (void)(say("dsdn-coordinator: the module crashed in the reducer of ") &&
               say(watch.is_private ? "an event" : watch.batch->catalogue->events->events[watch.op->event].name) &&
               say(", on transaction ") && say(id) &&
               say(recorded
                       ? ". Start the coordinator again: with the same module, it drops that transaction\n"
                       : ". Fix the module, and start the coordinator again\n"));
    } else if (watch.batch) {
        (void)say("dsdn-coordinator: the module crashed in a deadline, a migration or a forced-inclusion "
                  "transaction. "
                  "The batch was not signed; fix the module, and start the coordinator again\n");
    }
    (void)raise(number);
}

static void on_step(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    const struct dsdn_prepared *batch = self;
    uint32_t next = step->kind == DSDN_STEP_EVENT ? step->number + 1 : UINT32_MAX;
    if (step->kind == DSDN_STEP_NONCE) {
        const struct dsdn_prepared_bundle *b = &batch->bundles[step->number];
        next = b->first_op;
        watch.op_end = b->bundle.kind == DSDN_BUNDLE_POOL ? next + b->op_cnt : 0;
        if (watch.op_end) dsdn_bundle_message(dsdn_head(s)->genesis, &b->bundle, watch.record.transaction);
    }
    watch.op = next < watch.op_end ? &batch->ops[next] : NULL;
}

void ledger_crashes_watch(struct dsdn_engine *e, struct dsdn_prepared *batch)
{
    watch.batch = batch;
    watch.op = NULL;
    dsdn_engine_observe(e, batch ? on_step : NULL, batch);
}

int ledger_crashes_apply(struct dsdn_engine *e, struct dsdn_prepared *batch, struct dsdn_error *error)
{
    ledger_crashes_watch(e, batch);
    int rc = dsdn_engine_apply(e, batch, error);
    ledger_crashes_watch(e, NULL);
    return rc;
}

static void catch_signals(void)
{
    static const int fatal[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT};
    static char stack[HANDLER_STACK]; /* the reducer may have overflowed its own */
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = (int)(SA_RESETHAND | SA_ONSTACK)};
    (void)sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    for (size_t i = 0; i < sizeof fatal / sizeof *fatal; i++) (void)sigaction(fatal[i], &action, NULL);
}

int ledger_crashes_open(struct ledger *l, struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    char id[65] = "";
    (void)snprintf(watch.path, sizeof watch.path, "%s/crashes", l->seq.options->host.data);
    memcpy(watch.record.module, ledger_module_hash(l->seq.catalogue), 32);
    watch.is_private = ledger_is_private(l);
    catch_signals();
    if (access(watch.path, F_OK) != 0) return DSDN_OK;
    int rc = dsdn_io_read_file(&dsdn_io_system, watch.path, FILE_MAX, &bytes, &len, error);
    if (rc) return rc;
    const struct crash *crashes = (const void *)bytes;
    for (size_t i = 0; !rc && i < len / sizeof *crashes; i++) {
        if (!dsdn_equal32(crashes[i].module, watch.record.module)) continue;
        dsdn_hex_encode(crashes[i].transaction, 32, id);
        rc = dsdn_pool_bar(l->seq.pool, crashes[i].transaction, error);
    }
    free(bytes);
    if (*id)
        dsdn_line(l->seq.lines, DSDN_WARN, "catalogue",
                  "this module has crashed on transaction %s, which is dropped. To do: fix its reducer, "
                  "because others like it will crash it too",
                  id);
    return rc;
}
