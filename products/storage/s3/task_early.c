/* task_early.c: an answer that begins before its result is known, so that the client's timeout does not end
 * the wait.  S3 answers CompleteMultipartUpload so: the status 200, a prefix, spaces, and the rest at last.
 * A failure cuts the connection, which no client takes for a success. */
#include "products/storage/s3/task.h"

#include "net/clock.h"

#include <sys/param.h>

enum { PAD_MS = 1000 };

static ssize_t read_early(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    const struct task *t = r->state;
    if (t->early.failed) return DSDN_STREAM_BREAK;
    if (at == t->early.len) return t->has_ended_early ? DSDN_STREAM_END : DSDN_STREAM_WAIT;
    const size_t len = MIN(cap, t->early.len - at);
    memcpy(out, t->early.bytes + at, len);
    return (ssize_t)len;
}

void task_answer_early(struct task *t, const char *type, const char *prefix)
{
    dsdn_text_init(&t->early, SIZE_MAX / 2, 0);
    dsdn_text_put(&t->early, prefix, strlen(prefix));
    t->status = 200;
    t->padded_ms = clock_ticks();
    dsdn_answer_stream(t->request, t->status, type, DSDN_STREAM_OPEN, read_early);
}

void task_pad_early(struct task *t)
{
    if (clock_ticks() - t->padded_ms < PAD_MS) return;
    t->padded_ms = clock_ticks();
    dsdn_text_put(&t->early, " ", 1);
    dsdn_request_more(t->request);
}

int task_end_early(struct task *t, const char *rest, size_t len)
{
    dsdn_text_put(&t->early, rest, len);
    t->has_ended_early = true;
    dsdn_request_more(t->request);
    return DSDN_OK;
}
