/* absent.c: what dsdn-replay calls in every run, for features that the module lacks.  Each function must be listed in absent.txt. */
#include "products/audit/derive/avail.h"
#include "products/audit/cache/derivation.h"
#include "products/audit/heights/bookmark.h"
#include "products/audit/heights/network.h"
#include "products/audit/check/run.h"
#include "log/key_guard.h"
#include "views/modules/saved_state.h"

/* Every source is a file or a folder of days. */

bool peers_named(const char *name)
{
    (void)name;
    return false;
}

bool avail_named(const char *name)
{
    (void)name;
    return false;
}

int input_await(struct input *in, const struct place *to, uint64_t age_ms, struct dsdn_error *error)
{
    (void)in, (void)to, (void)age_ms, (void)error;
    return DSDN_OK;
}

/* Nothing is uploaded. */

void dsdn_key_guard_add_file(const char *path)
{
    (void)path;
}

/* Nothing is saved. */

bool cache_home_make(char dir[INPUT_DIR_MAX], const char *name)
{
    (void)dir, (void)name;
    return false;
}

bool derivation_recall(struct answer *a, struct input *in, const struct anchor *anchor,
                       struct proofs_start *start)
{
    (void)a, (void)in, (void)anchor, (void)start;
    return false;
}

void derivation_keep(struct answer *a, const struct input *in, const struct proofs_start *start)
{
    (void)a, (void)in, (void)start;
}

int dsdn_index_open(const char *dir, const uint8_t genesis[32], bool write, struct dsdn_index **out, struct dsdn_error *error)
{
    (void)dir, (void)genesis, (void)write;
    *out = NULL;
    return dsdn_fail(error, DSDN_E_NO_SPACE, "this build keeps no index"); /* with this code, a store does not try again */
}

void dsdn_index_close(struct dsdn_index *index)
{
    (void)index;
}

void bookmark_free(struct bookmark *bookmark)
{
    (void)bookmark;
}

int resume_save(struct run *run, struct dsdn_error *error)
{
    (void)run;
    return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again");
}

int saved_state_nearest(const struct dsdn_catalogue *catalogue, const struct dsdn_checkpoint_options *options,
                            struct dsdn_store *store, const char *dir, uint64_t latest, struct dsdn_engine **engine,
                            struct dsdn_checkpoint_info *info, char path[DSDN_CHECKPOINT_PATH])
{
    (void)catalogue, (void)options, (void)store, (void)dir, (void)latest, (void)engine, (void)info, (void)path;
    return DSDN_E_NOT_FOUND;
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
