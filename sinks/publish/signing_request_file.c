/* signing_request_file.c: writes a request where the user says.  That may be standard output, so the client
 * library must not link this file. */
#include "sinks/files/output.h"
#include "sinks/publish/signing_request.h"

int signing_request_create(const char *path, const struct dsdn_genesis *genesis,
                           const struct dsdn_draft *draft, struct dsdn_error *error)
{
    struct dsdn_text t;
    dsdn_text_init(&t, DSDN_DRAFT_TEXT_MAX, 2);
    signing_request_write(&(struct signing_request){.genesis = *genesis, .draft = *draft}, &t);
    int rc = dsdn_text_status(&t, error);
    if (!rc) rc = dsdn_output_write_file(path, t.bytes, t.len, error);
    dsdn_text_free(&t);
    return rc;
}
