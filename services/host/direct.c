#include "services/host/direct.h"

#include "adapters/submit.h"
#include "net/clock.h"
#include "sinks/publish/direct_blob.h"

enum { PATIENCE_MS = 180000, WAIT_MS = 100 };

int direct_post(const struct follower *f, struct dsdn_view blob, uint64_t *height, struct dsdn_error *error)
{
    struct dsdn_submitter_options options = {.window = 0};
    struct dsdn_submitter *submitter = NULL;
    int rc = dsdn_submitter_new(f->da, &options, &submitter, error);
    if (!rc) rc = dsdn_submitter_post(submitter, &blob, 1, error);
    for (uint64_t begun = clock_ticks(); !rc && !dsdn_submitter_state(submitter)->returned;) {
        rc = dsdn_submitter_run(submitter, dsdn_da_head(f->da).height, WAIT_MS, error);
        const struct dsdn_submitter_trouble *trouble = dsdn_submitter_trouble(submitter);
        if (!rc && clock_ticks() - begun > PATIENCE_MS)
            rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "Celestia does not accept the blob: %s",
                           trouble->cnt ? trouble->error.message : "no answer");
    }
    if (!rc) *height = dsdn_submitter_state(submitter)->returned;
    dsdn_submitter_free(submitter);
    return rc;
}

int direct_post_bundle(const struct follower *f, struct dsdn_view bundle, uint64_t *height, struct dsdn_error *error)
{
    struct dsdn_buffer blob = {NULL, 0, 0};
    int rc = dsdn_direct_blob(&blob, f->genesis.hash, bundle, error);
    if (!rc) rc = direct_post(f, (struct dsdn_view){blob.bytes, blob.len}, height, error);
    dsdn_buffer_free(&blob);
    return rc;
}
