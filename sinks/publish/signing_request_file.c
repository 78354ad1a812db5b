/* signing_request_file.c: writes a request where the user says.  That may be standard output. */
#include "sinks/output/output.h"
#include "sinks/publish/signing_request.h"

#include <string.h>

int signing_request_create(const char *path, const struct dsdn_genesis *genesis,
                           const struct dsdn_draft *draft, struct dsdn_error *error)
{
    return signing_request_save(path, genesis, &(struct signing_request){.draft = *draft}, error);
}

int signing_request_save(const char *path, const struct dsdn_genesis *genesis,
                         const struct signing_request *r, struct dsdn_error *error)
{
    struct signing_request whole = *r;
    struct dsdn_text t;
    whole.genesis = *genesis;
    dsdn_text_init(&t, DSDN_DRAFT_TEXT_MAX, 2);
    signing_request_write(&whole, &t);
    int rc = dsdn_text_status(&t, error);
    /* The SDK links this, and must not use the streams of stdio. */
    const char *target = !path || strcmp(path, "-") == 0 ? "/dev/stdout" : path;
    const struct dsdn_view content = {(const uint8_t *)t.bytes, t.len};
    if (!rc) rc = dsdn_output_whole(target, DSDN_OUTPUT_TYPED, content, NULL, error);
    dsdn_text_free(&t);
    return rc;
}
