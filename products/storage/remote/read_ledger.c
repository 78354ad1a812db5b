#include "products/storage/remote/read_ledger.h"

#include "log/io.h"
#include "log/small_file.h"
#include "sinks/transfer/credit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

enum {
    FILE_MAX = 64 << 20,
    IN_TRANSIT = 16 << 20, /* leaves that a node has counted and we have not, or the reverse */
    EXCUSED_SHARE = 16,    /* of what we read: for cancelled leaves, and payments that failed unseen */
};

/* ---- the file: the totals, the debts, and a checksum ---- */

static uint64_t month_of(uint64_t time_ms)
{
    time_t seconds = (time_t)(time_ms / 1000);
    struct tm tm;
    return gmtime_r(&seconds, &tm) ? (uint64_t)tm.tm_year * 12 + (uint64_t)tm.tm_mon : 0;
}

static const struct dsdn_small_file ledger_file = {
    .what = "the record of payments for downloads",
    .remedy = "remove the file reads.* to count the month's budget anew",
    .len = sizeof((struct read_ledger){}).totals,
    .len_max = FILE_MAX,
    .checksum = DSDN_CHECKSUM_SHA256,
    .begins_empty = true};

static int load(struct read_ledger *l, struct dsdn_error *error)
{
    struct dsdn_buffer content;
    int rc = dsdn_small_file_read(&dsdn_io_system, &ledger_file, l->path, &content, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    memcpy(&l->totals, content.bytes, sizeof l->totals);
    rc = dsdn_buffer_add(&l->debts, content.bytes + sizeof l->totals, content.len - sizeof l->totals, error);
    dsdn_buffer_free(&content);
    return rc;
}

int read_ledger_open(struct read_ledger *l, const char *path, uint64_t now_ms, struct dsdn_error *error)
{
    *l = (struct read_ledger){.now_ms = now_ms, .path = path, .fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600)};
    if (l->fd < 0) return dsdn_fail_errno(error, errno, "opening %s", path);
    int rc = dsdn_io_lock(&dsdn_io_system, l->fd, path, error);
    if (!rc) rc = load(l, error);
    if (l->totals.month != month_of(now_ms)) l->totals.spent = 0;
    l->totals.month = month_of(now_ms);
    if (rc) read_ledger_close(l);
    return rc;
}

/* The space is reserved first, so that a full disk leaves the old content.  The length stays until the write, so that a kill does too. */
int read_ledger_save(const struct read_ledger *l, struct dsdn_error *error)
{
    enum { CHECKSUM_LEN = 32 };
    struct dsdn_buffer content = {.bytes = NULL};
    int rc = dsdn_buffer_add(&content, (const uint8_t *)&l->totals, sizeof l->totals, error);
    if (!rc) rc = dsdn_buffer_add(&content, l->debts.bytes, l->debts.len, error);
    if (!rc && fallocate(l->fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)(content.len + CHECKSUM_LEN)) != 0 && errno != EOPNOTSUPP)
        rc = dsdn_fail_errno(error, errno, "recording the payments for downloads");
    if (!rc) rc = dsdn_small_file_overwrite(&dsdn_io_system, &ledger_file, l->fd, l->path, content.bytes, content.len, error);
    dsdn_buffer_free(&content);
    return rc;
}

void read_ledger_close(struct read_ledger *l)
{
    close(l->fd);
    dsdn_buffer_free(&l->debts);
}

/* ---- debts ---- */

struct read_debt *read_ledger_debt(struct read_ledger *l, const uint8_t node[32])
{
    struct read_debt fresh = {.period = l->now_ms / READ_PAYMENT_VALID_MS};
    size_t at = 0;
    memcpy(fresh.node, node, 32);
    while (at < l->debts.len && !dsdn_equal32(l->debts.bytes + at, node)) at += sizeof fresh;
    if (at == l->debts.len && dsdn_buffer_add(&l->debts, (const uint8_t *)&fresh, sizeof fresh, NULL))
        return NULL;
    struct read_debt *d = (void *)(l->debts.bytes + at);
    if (d->period == fresh.period) return d;
    d->sent[1] = d->period + 1 == fresh.period ? d->sent[0] : 0;
    d->sent[0] = 0;
    d->period = fresh.period;
    return d;
}

void read_debt_add(struct read_debt *d, int64_t charged)
{
    d->owed += charged;
    d->believed = MAX(d->believed - charged / EXCUSED_SHARE, -DSDN_ADVANCE_BYTES);
}

void read_debt_reconcile(struct read_debt *d, int64_t stated)
{
    int64_t excess = stated - d->owed - d->sent[0] - d->sent[1];
    if (stated < d->owed - IN_TRANSIT) d->owed = stated;
    if (excess <= IN_TRANSIT) return;
    excess = MIN(excess, 2 * DSDN_PAYMENT_BYTES - d->believed);
    d->owed += excess;
    d->believed += excess;
}

void read_debt_pay(struct read_debt *d, int64_t bytes)
{
    d->owed -= bytes;
    d->sent[0] += bytes;
}

void read_debt_end_payment(struct read_debt *d, int64_t bytes, bool failed)
{
    int64_t earlier = MIN(bytes, d->sent[1]);
    d->sent[1] -= earlier;
    d->sent[0] = MAX(d->sent[0] - (bytes - earlier), 0);
    if (failed) d->owed += bytes;
}

/* ---- nonces ----
 * A writer takes the nonces after the highest, and the log accepts unused ones up to 63 below it.  So the
 * first payment of a block jumps ahead, and the others fill the gap from its top.
 *
 * A space relies on its transactions taking effect only on the state that they were made from
 * (bucket_submit.c).  Its jump is therefore so long that it cancels all earlier nonces, is the same for all
 * processes, and must be applied before the gap is used. */

enum { JUMP = 40, BLOCK = 16, SPACE_JUMP = 4096, DEPTH_MAX = 48 /* below the highest */ };

uint64_t read_nonces_take(struct read_nonces *n, struct dsdn_nonces used, bool of_space, uint64_t now_ms)
{
    const uint64_t highest = used.highest;
    uint64_t block = of_space ? DEPTH_MAX : BLOCK;
    if (n->top > highest && now_ms < n->begun_ms + READ_PAYMENT_VALID_MS)
        return of_space || n->used >= block ? 0 : n->top - n->used++;
    while (n->top && n->top <= highest && n->used < block) {
        uint64_t nonce = n->top - n->used++, depth = highest - nonce;
        if (depth < DEPTH_MAX && !dsdn_nonce_is_spent(used, nonce)) return nonce;
    }
    *n = (struct read_nonces){.top = of_space ? (highest / SPACE_JUMP + 2) * SPACE_JUMP : highest + JUMP,
                              .used = 1,
                              .begun_ms = now_ms};
    return n->top;
}
