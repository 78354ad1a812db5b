/* absent.c: what dsdn-replay calls in every run, for features that the module lacks.  absent.txt lists what it never calls here. */
#include "audit/run.h"
#include "log/cpu.h"
#include "log/machine.h"
#include "views/saved_state.h"

struct watcher *watch_begin(struct run *run)
{
    (void)run;
    return NULL;
}

int watch_end(struct run *run, bool wanted, struct dsdn_error *error)
{
    (void)run, (void)wanted, (void)error;
    return DSDN_OK;
}

int stored_audit(struct input *in, bool kept_too, struct dsdn_error *error)
{
    (void)in, (void)kept_too, (void)error;
    return DSDN_OK; /* verifier.c adds to the verdict that Celestia proofs were not checked */
}

int saved_state_nearest(const struct dsdn_catalogue *catalogue, const struct dsdn_checkpoint_options *options,
                            struct dsdn_store *store, const char *dir, uint64_t latest, struct dsdn_engine **engine,
                            struct dsdn_checkpoint_info *info, char path[DSDN_CHECKPOINT_PATH])
{
    (void)catalogue, (void)options, (void)store, (void)dir, (void)latest, (void)engine, (void)info, (void)path;
    return DSDN_E_NOT_FOUND;
}

/* The range is always the whole archive. */
int options_place(const char *name, const char *text, unsigned allowed, struct place *place, struct dsdn_error *error)
{
    (void)name, (void)text, (void)allowed, (void)error;
    *place = (struct place){.kind = PLACE_NONE};
    return DSDN_OK;
}

int input_range(struct input *in, struct place *from, struct place *to, struct dsdn_error *error)
{
    (void)in, (void)from, (void)to, (void)error;
    return DSDN_OK;
}

int input_covers(struct input *in, uint64_t first, uint64_t next, struct dsdn_error *error)
{
    (void)in, (void)first, (void)next, (void)error;
    return DSDN_OK;
}

/* WebAssembly has no prefetch instruction. */
#define NO_PREFETCH(name, item)                                                                              \
    void name(const struct dsdn_state *s, const struct item *items, uint32_t cnt)                            \
    {                                                                                                        \
        (void)s, (void)items, (void)cnt;                                                                     \
    }
NO_PREFETCH(dsdn_storage_events_ahead, dsdn_op)
NO_PREFETCH(dsdn_receipts_events_ahead, dsdn_op)
NO_PREFETCH(dsdn_receipts_deadlines_ahead, dsdn_due)

/* The only output is the standard one. */
int output_open(struct output *out, FILE *standard, const char *path, bool force, struct dsdn_error *error)
{
    (void)path, (void)force, (void)error;
    out->file = standard;
    return DSDN_OK;
}

int output_write(struct output *out, const void *bytes, size_t len, struct dsdn_error *error)
{
    return fwrite(bytes, 1, len, out->file) == len ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
}

int output_close(struct output *out, int rc, struct dsdn_error *error)
{
    (void)out, (void)error;
    return rc;
}

int findings_open(struct run *run, struct dsdn_error *error)
{
    (void)error;
    run->events_fd = -1;
    return DSDN_OK;
}

int report_roles(const struct run *run, struct dsdn_error *error)
{
    (void)run, (void)error;
    return DSDN_OK;
}

int cosign_prepare(struct run *run, struct dsdn_error *error)
{
    (void)run, (void)error;
    return DSDN_OK;
}

void cosigners_free(struct cosigners *cosigners)
{
    (void)cosigners;
}

void receipts_free(struct receipts *receipts)
{
    (void)receipts;
}

void reexecution_free(struct reexecution *results)
{
    (void)results;
}

unsigned dsdn_cpu_usable(void)
{
    return 1;
}

unsigned dsdn_machine_threads(unsigned wanted)
{
    (void)wanted;
    return 1;
}
